#!/usr/bin/python3
"""Runs the commands of "Going to production" as printed, on the hosts of hosts.py."""

import json
import os
import socket
import ssl
import subprocess
import unittest

from hosts import Hosts
from page import read_examples
from support import network, programs
from support.case import main
from support.servers import ROOT, wait_until


class Production(unittest.TestCase):

    def setUp(self):
        self.hosts = Hosts(self, [f"db-{number}" for number in range(1, 6)])
        self.hosts.provide("db-1", "db-2", "db-3", "db-4")
        self.hosts.boot("db-5")  # It has no package.
        self.page, self.run_script = self.hosts.page, self.hosts.run

    def ssh(self, number, *commands, code=0):
        return self.hosts.ssh(f"db-{number}", *commands, code=code)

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
                 "cp /usr/local/package/troupe.yaml /etc/troupe")  # As an earlier upgrade could.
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
            self.hosts.print_journals()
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
