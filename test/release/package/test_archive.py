"""Runs the relocatable archive on minimal systems.

usage: test_archive.py ARCHIVE DEBIAN_12 DEBIAN_13 EL9 EL9_SASL
The last two are directories with packages of conda-forge, which
runtime/tooling/dev/archive.sh lists.

`./dev check archive` runs this script as root, in a private mount namespace. An overlay over a
Debian takes all changes. The server runs in that overlay, and the KDC and kazoo on this machine.
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

from kazoo.client import KazooClient
from kazoo.security import CREATOR_ALL_ACL

from support import kerberos, pki
from support.case import main
from support.ports import free_port
from support.servers import wait_until

ARCHIVE, DEBIAN_12, DEBIAN_13, EL9, EL9_SASL = (
    pathlib.Path(sys.argv.pop(1)).resolve() for _ in range(5))
PREFIX = "/opt/with a space"
TROUPE = f"{PREFIX}/bin/troupe"
NOBODY = 65534
# The packages that docs/operate/install.md names.
REQUIRED = ("libssl3", "tzdata")
FOR_SASL = ("libsasl2-2", "libsasl2-modules", "libsasl2-modules-gssapi-mit")


class Debian12(unittest.TestCase):
    """Each test has a new system, with only the required packages and the unpacked archive."""

    base = DEBIAN_12
    library_dir = "usr/lib/x86_64-linux-gnu"

    def setUp(self):
        scratch = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.mount("-t", "tmpfs", "tmpfs", scratch)
        self.root, self.home = scratch / "root", scratch / "home"
        for name in ("root", "home", "upper", "work"):
            (scratch / name).mkdir()
        self.mount("-t", "overlay", "overlay", "-o",
                   f"lowerdir={self.base},upperdir={scratch}/upper,workdir={scratch}/work",
                   self.root)
        for shared in (pathlib.Path("/proc"), pathlib.Path("/dev"), self.home):
            inside = self.root / shared.relative_to("/")
            inside.mkdir(parents=True, exist_ok=True)
            self.mount("--rbind", "--make-rprivate", shared, inside)
        for name in ("resolv.conf", "hosts"):
            shutil.copy(f"/etc/{name}", self.root / "etc")
        self.environment = {"PATH": "/usr/sbin:/usr/bin", "DEBIAN_FRONTEND": "noninteractive"}
        self.execute("apt-get", "update", user=0)
        self.install(*REQUIRED)
        shutil.copy(ARCHIVE, self.home / "archive.tar.gz")
        self.execute("mkdir", PREFIX, user=0)
        self.unpacked_at = time.monotonic()
        self.execute("tar", "-xf", "archive.tar.gz", "--strip-components=1", "-C", PREFIX, user=0)
        self.ports = {name: free_port() for name in ("clients", "native", "http")}
        self.environment["TROUPE_SERVER"] = f"127.0.0.1:{self.ports['native']}"

    def mount(self, *arguments):
        subprocess.run(["mount", *arguments], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", arguments[-1]], check=True)

    def start(self, *command, user=NOBODY, output=subprocess.PIPE):
        return subprocess.Popen(
            ["chroot", f"--userspec={user}:{user}", self.root, "env", "-C", self.home, *command],
            env=self.environment, stdout=output, stderr=subprocess.STDOUT, text=True)

    def execute(self, *command, user=NOBODY, expect=0):
        with self.start(*command, user=user) as process:
            output, _ = process.communicate()
        self.assertEqual(process.returncode, expect, f"{command}:\n{output}")
        return output

    def install(self, *packages):
        self.execute("apt-get", "install", "--yes", "--no-install-recommends", *packages, user=0)

    def install_sasl(self):
        self.install(*FOR_SASL)

    def copy_libraries(self, *folders):
        subprocess.run(["cp", "--archive", "--remove-destination", *(f"{f}/." for f in folders),
                        self.root / self.library_dir], check=True)

    def check_deployment(self, *settings, expect):
        return self.execute(TROUPE, "check", f"{PREFIX}/share/troupe/configs/single.yaml",
                            *self.overrides(*settings), expect=expect)

    def overrides(self, *settings):
        """Returns the arguments that move single.yaml to free loopback ports."""
        subprocess.run(["chown", "-R", str(NOBODY), self.home], check=True)
        listeners = [f"{name}.listen=127.0.0.1:{port}" for name, port in self.ports.items()]
        return [word for setting in (*listeners, *settings) for word in ("--set", setting)]

    @contextlib.contextmanager
    def server(self, *settings):
        log = self.home / "server.log"
        with log.open("w") as output:
            process = self.start(TROUPE, "run", *self.overrides(*settings), output=output)

        def serves():
            self.assertIsNone(process.poll(), log.read_text())
            with self.start(TROUPE, "get", "/") as client:
                client.communicate()
            return client.returncode == 0

        try:
            wait_until(serves, "the server", timeout_s=60, poll_s=0.1)
            yield
        finally:
            process.terminate()
            process.wait(60)
        self.assertEqual(process.returncode, 0, log.read_text())

    def identity(self, **options):
        """Returns the identities that kazoo gets with these options."""
        client = KazooClient(f"127.0.0.1:{self.ports['clients']}", **options)
        client.start(timeout=60)
        try:
            path = client.create("/kazoo-", acl=CREATOR_ALL_ACL, sequence=True)
            return [":".join(acl.id) for acl in client.get_acls(path)[0]]
        finally:
            client.stop()
            client.close()

    def test_recipes_and_tls_without_sasl(self):
        with self.server():
            print(f"served {time.monotonic() - self.unpacked_at:.1f} s after unpacking began; "
                  f"the archive has {ARCHIVE.stat().st_size / 1e6:.1f} MB", flush=True)
            self.assertEqual(self.execute(TROUPE, "lock", "a", "--", "echo", "held"), "held\n")
            (self.home / "job.yaml").write_text(
                'name: etl\nschedule: "0 3 * * *"\ntimezone: Europe/Berlin\n'
                "tasks: [ { name: a, command: echo done } ]\n")
            self.execute(TROUPE, "tasks", "define", "job.yaml")
            with self.start(TROUPE, "worker", "--shell") as worker:
                try:
                    self.execute("timeout", "60", TROUPE, "tasks", "run", "etl", "--key", "first",
                                 "--wait")
                finally:
                    worker.terminate()
            self.assertEqual(self.execute(TROUPE, "tasks", "result", "etl", "first", "a"), "done\n")
        self.assertLess(ARCHIVE.stat().st_size, 25e6)
        self.execute("env", "-C", PREFIX, "sha256sum", "--check", "--quiet", "SHA256SUMS")
        loaded = self.execute("sh", "-ec", 'for file in "$0"/bin/* "$0"/lib/*.so* '
                              '"$0"/lib/troupe/plugins/*.so; do $1 --list "$file"; done',
                              PREFIX, "/lib64/ld-linux-x86-64.so.2")
        self.assertNotIn("not found", loaded)
        self.assertRegex(loaded, rf"libmimalloc\S+ => {PREFIX}/")
        licences = self.root / PREFIX[1:] / "share/doc/troupe/licenses"
        self.assertTrue(any(licences.glob("libmimalloc*")))
        self.assertIn("RUNTIME LIBRARY EXCEPTION", (licences / "libstdcxx.txt").read_text())

        authority = pki.Authority(self.home, "ca")
        own, ann = authority.issue("server"), authority.issue("ann")
        options = ("tls=required", f"tls_ca={authority.pem}", f"tls_certificate={own.pem}",
                   f"tls_key={own.key_file}")
        self.environment.update(TROUPE_TLS_CA=str(authority.pem), TROUPE_TLS_KEY=str(ann.key_file),
                                TROUPE_TLS_CERTIFICATE=str(ann.pem))
        with self.server(*(f"{name}.{option}" for name in ("clients", "native")
                           for option in options)):
            self.assertRegex(self.execute(TROUPE, "whoami"), "x509 +CN=ann")
            self.assertEqual(self.identity(use_ssl=True, ca=str(authority.pem),
                                           certfile=str(ann.pem), keyfile=str(ann.key_file)),
                             ["x509:CN=ann"])

    def test_sasl_logins(self):
        (self.home / "users").write_text("ann:secret\n")
        passwords = f"clients.sasl_users_file={self.home}/users"
        self.assertIn("install libsasl2-2", self.check_deployment(passwords, expect=2))
        self.install_sasl()
        service = "zookeeper/127.0.0.1"
        kdc = self.enterContext(kerberos.Kdc(self.home, [service, "bob"]))
        self.environment.update(kdc.environment)
        self.enterContext(mock.patch.dict(os.environ,
                                          kdc.environment | kdc.client_environment("bob")))
        with self.server(passwords, f"clients.sasl_keytab={kdc.keytab(service)}"):
            login = {"mechanism": "DIGEST-MD5", "username": "ann", "password": "secret"}
            self.assertEqual(self.identity(sasl_options=login), ["sasl:ann"])
            self.assertEqual(self.identity(sasl_options={"mechanism": "GSSAPI"}),
                             [f"sasl:bob@{kerberos.REALM}"])

    def test_the_hosts_libstdcxx_is_used_once_it_is_newer(self):
        def loaded():
            with self.server():
                self.assertNotRegex(self.execute(TROUPE, "lock", "a", "--", "env"), "LD_|PRELOAD")
                maps = self.execute(TROUPE, "lock", "a", "--", "sh", "-c", "cat /proc/$PPID/maps")
            return "\n".join(line for line in maps.splitlines() if "libstdc++" in line)

        self.assertIn(PREFIX, loaded())
        # No GCC is newer than the archive's, so the host gets a copy under a later version.
        newer = self.root / self.library_dir / "libstdc++.so.6.0.100"
        shutil.copy(self.root / PREFIX[1:] / "lib/libstdc++.so.6", newer)
        newer.with_name("libstdc++.so.6").unlink(missing_ok=True)
        newer.with_name("libstdc++.so.6").symlink_to(newer.name)
        maps = loaded()
        self.assertIn(newer.name, maps)
        self.assertNotIn(PREFIX, maps)


class Debian13(Debian12):
    base = DEBIAN_13


class Rhel9Libraries(Debian12):
    """Replaces all of Debian's libraries. Its dash and most of its coreutils still run."""

    library_dir = "usr/lib64"

    def setUp(self):
        super().setUp()
        shutil.rmtree(self.root / Debian12.library_dir)
        (self.root / "etc/ld.so.cache").unlink()
        self.copy_libraries(EL9 / "x86_64-conda-linux-gnu/sysroot/lib64", EL9 / "lib")
        self.assertIn("version 2.34", self.execute("/lib64/libc.so.6"))

    def install_sasl(self):
        self.copy_libraries(EL9_SASL / "lib")
        self.environment["SASL_PATH"] = f"/{self.library_dir}/sasl2"

    def test_the_hosts_libstdcxx_is_too_old(self):
        (self.root / PREFIX[1:] / "lib/libstdc++.so.6").unlink()
        self.assertIn("GLIBCXX_3.4.3", self.execute(TROUPE, "version", expect=1))


if __name__ == "__main__":
    main()
