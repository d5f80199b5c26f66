#!/usr/bin/python3
"""Runs the commands of "Going to production" as printed, on hosts with private networks and files.

The hosts are namespaces, so ssh, scp, sudo and systemctl are small stand-ins. All changes to /etc
and /usr go to overlays that end with this process.
"""

import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import tempfile
import unittest

from page import Example, read_examples
from run_page import PageRunner
from support import isolation, network, programs
from support.case import main
from support.servers import ROOT, troupe_program, wait_until

PACKAGE = ROOT / "runtime/packaging"
# The files of a machine that differ between the hosts.
OWN_FOLDERS = ("/etc/troupe", "/etc/systemd/system", "/var/lib", "/var/log", "/run", "/home")
STAND_INS = {
    "sudo": 'exec "$@"',
    "ssh": '[ "$1" != -t ] || shift; host=$1; shift\n'
           'exec nsenter -n -m -t "$(cat /usr/local/hosts/$host)" '
           'env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin sh -c "cd /home && $*"',
    "scp": 'exec cp "$1" "$2" "/proc/$(cat /usr/local/hosts/${3%:})/root/home"',
}


def shell(script, *words):
    subprocess.run(["sh", "-ec", script, "sh", *words], check=True)


class Production(unittest.TestCase):

    def setUp(self):
        if reason := network.impossible():
            self.skipTest(reason)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.install_package()
        isolation.adopt_orphans()
        self.addCleanup(isolation.end_descendants)
        self.network = network.Network(range(1, 6))
        self.addCleanup(self.network.remove)
        for number in range(1, 5):
            self.boot(number)
            self.ssh(number, "mkdir -p /run/systemd/system",
                     "cp /usr/local/package/troupe.service /run/systemd/system",
                     "cp /usr/local/package/troupe.yaml /etc/troupe", "systemctl start troupe")
        self.boot(5)  # It has no package.
        self.page = PageRunner(self.folder, pathlib.Path("/usr/bin/troupe"))
        self.page.environment["PATH"] = "/usr/local/bin:/usr/bin:/bin"

    def install_package(self):
        """Puts the build where the user troupe can run it, as the package does."""
        build = pathlib.Path(troupe_program()).resolve().parent.parent
        isolation.enter_mount_namespace()
        layers = self.folder / "layers"
        layers.mkdir()
        shell('mount -t tmpfs tmpfs "$1"', layers)
        self.addCleanup(shell, 'umount -l "$1"', layers)
        try:
            shell('cd "$1"; for top in etc usr; do mkdir $top $top.work; mount -t overlay overlay '
                  '-o "lowerdir=/$top,upperdir=$PWD/$top,workdir=$PWD/$top.work" /$top; done',
                  layers)
        except subprocess.CalledProcessError:
            self.skipTest("this system allows no overlay")
        shell('cd /usr/local; mkdir -p hosts troupe /etc/troupe /etc/systemd/system\n'
              'mount --bind "$1" troupe; ln -sf "$PWD/troupe/bin/troupe" /usr/bin\n'
              'cp -r "$2" package; mkdir -p ../share/troupe; cp -r "$3" ../share/troupe\n'
              'getent passwd troupe >/dev/null || useradd --system --no-log-init troupe',
              build, PACKAGE, ROOT / "configs")
        tools = pathlib.Path("/usr/local/bin")
        shutil.copy(pathlib.Path(__file__).with_name("systemctl.py"), tools / "systemctl")
        for name, script in STAND_INS.items():
            (tools / name).write_text(f"#!/bin/sh\n{script}\n")
        for name in (*STAND_INS, "systemctl"):
            (tools / name).chmod(0o755)
        pathlib.Path("/etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{network.Network.host(number)} db-{number}\n" for number in range(1, 6)))

    def boot(self, number):
        mounts = "".join(f"mount -t tmpfs -o mode=755 none {name}; " for name in OWN_FOLDERS)
        host = subprocess.Popen([*self.network.inside(number), "unshare", "-m", "sh", "-ec",
                                 mounts + "echo up; exec cat"],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(host.communicate)
        self.assertEqual(host.stdout.readline(), b"up\n")
        pathlib.Path(f"/usr/local/hosts/db-{number}").write_text(str(host.pid))

    def ssh(self, number, *commands, code=0):
        done = subprocess.run(["/usr/local/bin/ssh", f"db-{number}", " && ".join(commands)],
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def run_script(self, text, *expected):
        self.page.execute(Example(0, "run", language="sh", text=text, expected=list(expected)))
        (self.folder / "line-0.log").unlink()

    def served_certificate(self, number):
        context = ssl.create_default_context(cafile=self.page.scratch / "site/ca.pem")
        with socket.create_connection((f"db-{number}", 2180), timeout=20) as plain, \
                context.wrap_socket(plain, server_hostname=f"db-{number}") as secure:
            return secure.getpeercert(binary_form=True)

    def check_first_start(self):
        self.run_script("troupe auth status", "...mode on")
        self.ssh(1, "test -d /var/lib/troupe.old.*/log")
        self.assertEqual(self.ssh(2, "cd /etc/troupe", "stat -c '%a %U' *.key *-key.pem *.secret"),
                         "600 troupe\n" * 3)

    def check_quota(self):
        self.run_script(
            "echo 'teams: { small: { quota: 64KiB } }' > small.yaml\n"
            "troupe auth apply small.yaml; troupe token create small > small.token\n"
            "put() { troupe --token-file $1 queue put $2 $(printf %030000d 0); }\n"
            "for i in 1 2 3 4 5; do put small.token small-q || true; done 2>&1 | grep -i quota\n"
            "put site/search.token search-q\n")

    def check_alerts(self):
        def ask(route):
            return json.loads(programs.try_get(9090, f"/api/v1/{route}") or "{}").get("data", {})

        prometheus = subprocess.Popen(
            [programs.find("prometheus"), "--config.file", "prometheus.yml", "--log.level", "error",
             "--storage.tsdb.path", "tsdb", "--web.listen-address", "127.0.0.1:9090"],
            cwd=self.page.scratch)
        with prometheus:
            try:
                wait_until(lambda: [target["health"] for target in ask("targets").get(
                    "activeTargets", [])] == ["up"] * 3, "three scraped members", 60)
                self.assertTrue(ask("rules")["groups"])
            finally:
                prometheus.terminate()

    def check_installer(self):
        self.run_script("scp -r site/db-2 db-1:; troupe init other --members db-1,b,c\n"
                        "scp -r other/db-1 db-1:\n")
        before = self.ssh(1, "cat /run/troupe.pid /etc/troupe/*")
        self.assertIn("this host is member 1", self.ssh(1, "sh db-2/install.sh", code=1))
        self.assertIn("another ensemble", self.ssh(1, "sh db-1/install.sh", code=1))
        self.run_script("scp -r site/db-1 db-1:\n")
        self.assertIn("nothing was changed", self.ssh(
            1, "echo '  x: { type: typo }' >> db-1/troupe.yaml", "sh db-1/install.sh", code=1))
        self.run_script("scp -r site/db-1 db-1:\n")
        self.ssh(1, "mv /etc/troupe/troupe.yaml .",
                 "cp /usr/local/package/troupe.yaml /etc/troupe")  # As a package upgrade can.
        self.assertIn("restore that file", self.ssh(1, "sh db-1/install.sh", code=1))
        self.ssh(1, "mv troupe.yaml /etc/troupe")
        self.assertEqual(self.ssh(1, "cat /run/troupe.pid /etc/troupe/*"), before)

    def check_archive(self):
        self.run_script(
            "troupe init site --members db-1,db-2,db-3,db-4,db-5\n"
            "troupe member add 5 db-5:2888; scp -r site/db-5 db-5:\n"
            "ssh db-5 sh db-5/install.sh /usr/local/troupe/bin/troupe; troupe member promote 5\n"
            "scp -r site/db-1 db-1:; ssh db-1 sh db-1/install.sh\n"
            "troupe --server db-5:2190 --token-file site/billing.token queue take billing-invoices",
            "Member 5 is started.", "Member 1 is updated, and reloads...", "...hello...")
        self.assertIn("ExecStart=/usr/local/troupe/bin/troupe run",
                      self.ssh(5, "cat /etc/systemd/system/troupe.service"))

    @programs.needs("prometheus")
    def test_the_page(self):
        examples = read_examples((ROOT / "docs/operate/production.md").read_text())
        checks = {"export TROUPE_SECURITY_DIR": self.check_first_start,
                  "troupe doctor": self.check_quota, "scrape_configs": self.check_alerts}
        try:
            for example in examples:
                if renews := example.text.startswith("troupe init site\n"):
                    old, pid = self.served_certificate(1), self.ssh(1, "cat /run/troupe.pid")
                self.page.execute(example)
                for words in [words for words in checks if words in example.text]:
                    checks.pop(words)()
                if renews:
                    wait_until(lambda: self.served_certificate(1) != old, "the new certificate")
                    self.assertEqual(self.ssh(1, "cat /run/troupe.pid"), pid)
            self.assertEqual(checks, {})
            self.check_installer()
            self.check_archive()
            self.assertIn("CN=admin", self.ssh(1, "cat /var/log/troupe/audit.log")
                          + self.ssh(2, "cat /var/log/troupe/audit.log")
                          + self.ssh(3, "cat /var/log/troupe/audit.log"))
        except Exception:
            for number in range(1, 6):
                print(self.ssh(number, "tail -n 15 /var/log/journal.txt || true"))
            raise


class Effort(unittest.TestCase):

    def test_twelve_commands_lead_to_two_teams(self):
        """A loop counts once for each of its hosts, and saving a file counts too."""
        page = (ROOT / "docs/operate/production.md").read_text()
        lines = [line for example in read_examples(page[:page.index("## 4.")])
                 for line in (example.text.splitlines() if example.action == "run" else ["save"])]
        self.assertLessEqual(sum(3 if line.startswith(" ") else 1 for line in lines
                                 if not line.startswith(("for ", "done"))), 12)


if __name__ == "__main__":
    os.umask(0o022)
    network.enter()
    main()
