#!/usr/bin/python3
"""`troupe init`. test/release/docs/test_production.py installs its members on hosts."""

import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import yaml

from support import isolation, programs, servers
from support.case import main
from support.secure import environment, run_troupe

SHARED = ("ca-key.pem", "disk.key", "peer.secret")


class Init(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.home / "my site"

    def init(self, members=None, *words, code=0):
        return run_troupe("init", self.site, *(("--members", members) if members is not None
                                               else ()), *words, code=code)

    def files(self):
        return {str(file.relative_to(self.site)): file.read_bytes()
                for file in self.site.rglob("*") if file.is_file()}

    def secrets(self):
        return {name: text for name, text in self.files().items()
                if name.endswith(("-key.pem", ".key", ".secret"))}

    def deployment(self, host):
        run_troupe("check", self.site / host / "troupe.yaml")
        return yaml.safe_load((self.site / host / "troupe.yaml").read_text())

    def verifies(self, name, *checks):
        return subprocess.run(["openssl", "verify", "-x509_strict", "-CAfile", self.site / "ca.pem",
                               *checks, self.site / name], capture_output=True,
                              check=False).returncode == 0

    def test_names_and_addresses(self):
        report = json.loads(
            self.init("DB-1,10.0.0.2,[FD00:0::3]", "--host", "lb.example", "--json").stdout)
        self.assertIn(f"scp -r '{self.site}/fd00::3' '[fd00::3]:'", report["next"])
        self.assertEqual(self.files()["admin/servers"], b"db-1:2190,10.0.0.2:2190,[fd00::3]:2190\n")
        for number, (host, check, listen) in enumerate((("db-1", "-verify_hostname", "[::]"),
                                                        ("10.0.0.2", "-verify_ip", "0.0.0.0"),
                                                        ("fd00::3", "-verify_ip", "[::]")), 1):
            file = self.deployment(host)
            self.assertEqual(file["node"]["id"], number)
            self.assertEqual(file["components"]["native"]["listen"], f"{listen}:2190")
            self.assertIn("lb.example", file["components"]["http"]["allowed_hosts"])
            self.assertTrue(self.verifies(f"{host}/server.pem", check, host))
            self.assertTrue(self.verifies(f"{host}/server.pem", "-verify_hostname", "lb.example"))
        self.assertFalse(self.verifies("10.0.0.2/server.pem", "-verify_hostname", "db-1"))
        run_troupe("init-security", self.site, "--issue-client", "ann")

    def test_each_private_key_exists_once_and_is_closed(self):
        self.addCleanup(os.umask, os.umask(0))
        self.init("a,b,c")
        keys = [text for text in self.files().values() if b"PRIVATE KEY" in text]
        self.assertEqual((len(keys), len(set(keys))), (5, 5))
        for name in self.secrets():
            self.assertEqual((self.site / name).stat().st_mode & 0o777, 0o600, name)
        for name in (".", "a", "admin"):
            self.assertEqual((self.site / name).stat().st_mode & 0o777, 0o700, name)

    def test_later_calls_keep_secrets_ids_and_edits(self):
        self.init("a,b,c", "--host", "lb")
        edited = self.site / "a/troupe.yaml"
        edited.write_text(edited.read_text() + "  mail: { type: recipe.queue, mount: /mail }\n")
        before, secrets = self.files(), self.secrets()
        self.init()
        self.assertEqual({name for name, text in self.files().items() if text != before[name]},
                         {"a/server.pem", "b/server.pem", "c/server.pem", "admin/admin.pem"})
        self.assertIn("troupe member add 4 d:2888", self.init("d,c,b,a").stdout)
        self.assertIn("mail", self.deployment("d")["components"])
        self.assertIn("troupe member remove 4", self.init("a,b,c,e", code=2).stderr)
        shutil.rmtree(self.site / "d")
        self.init("a,b,c,e")
        self.assertEqual(self.deployment("b")["components"]["peers"]["members"],
                         {1: "a:2888", 2: "b:2888", 3: "c:2888", 5: "e:2888"})
        self.assertTrue(self.verifies("e/server.pem", "-verify_hostname", "lb"))
        self.assertLessEqual(secrets.items(), self.secrets().items())

    @programs.needs("strace")
    def test_a_killed_call_is_completed(self):
        for renames in (1, 2, 4, 6, 13, 33):
            shutil.rmtree(self.site, ignore_errors=True)
            killed = subprocess.run(
                ["strace", "-o", os.devnull, "-e", f"inject=/^rename:signal=KILL:when={renames}",
                 servers.troupe_program(), "init", self.site, "--members", "a,b,c"],
                capture_output=True, check=False)
            self.assertEqual(killed.returncode, -9, killed.stderr)
            secrets = self.secrets()
            self.assertIn("Created", self.init("a,b,c").stdout)
            self.assertLessEqual(secrets.items(), self.secrets().items())
            self.assertFalse(list(self.site.rglob(".*")))
            self.deployment("a")

    def test_a_damaged_site_is_left_alone(self):
        self.init("a,b,c")
        for name, text, message in (*((name, None, "is missing") for name in SHARED),
                                    ("site.json", "{", "is corrupt"),
                                    ("c/disk.key", "other", "differs from"),
                                    ("c/server-key.pem", "junk", "not in PEM format"),
                                    ("c/troupe.yaml", "troupe: 1\n", "ends with `# init`")):
            with self.subTest(name):
                file = self.site / name
                file.rename(self.home / "intact")
                if text:
                    file.write_text(text)
                before = self.files()
                self.assertIn(message, self.init("a,b,c,d", code=2).stderr)
                self.assertEqual(self.files(), before)
                (self.home / "intact").rename(file)
        directory = os.open(self.site, os.O_RDONLY)
        self.addCleanup(os.close, directory)
        fcntl.flock(directory, fcntl.LOCK_EX)
        self.assertIn("another command", self.init(code=1).stderr)

    def test_bad_input(self):
        for members, message in ((None, "has no members yet"), ("a,,b", "not a host name"),
                                 ("a:2888", "without a port"), ("../a", "not a host name"),
                                 ("a;b", "not a host name"), ("a,b,A", "twice"),
                                 ("fd00::1,fd00:0::1", "twice"), ("Admin", "reserved"),
                                 ("ca.pem", "reserved"), ("*.a", "one host"), ("::", "one host"),
                                 ("a,localhost", "cannot reach")):
            self.assertIn(message, self.init(members, code=2).stderr)
        self.assertFalse(self.site.exists())

    def test_moved_members_are_closed_from_their_first_start(self):
        try:
            isolation.enter_network_namespace()  # The members have the default ports.
        except OSError as error:
            self.skipTest(f"cannot create a network namespace: {error.strerror}")
        hosts = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
        self.init(",".join(hosts))
        run_troupe("init-security", self.site, "--issue-client", "ann")
        for host in hosts:
            (self.site / host).rename(self.home / host)
            server = self.enterContext(subprocess.Popen(
                [servers.troupe_program(), "run", f"{host}/troupe.yaml"], cwd=self.home,
                env=environment({}), stderr=subprocess.DEVNULL))
            self.addCleanup(server.terminate)
        login = {"TROUPE_SECURITY_DIR": self.site / "admin"}
        ann = ("--tls-certificate", self.site / "ann.pem", "--tls-key", self.site / "ann-key.pem")
        refused = run_troupe("--timeout", "20", *ann, "create", "/a", variables=login, code=3)
        self.assertIn("CN=ann", refused.stderr)
        run_troupe("create", "/a", variables=login)
        run_troupe("changes", "/a", "--since", "1m", variables=login)  # It needs disk.key.
        self.assertTrue((self.home / hosts[2] / "data").is_dir())


if __name__ == "__main__":
    main()
