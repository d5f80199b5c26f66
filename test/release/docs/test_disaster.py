#!/usr/bin/python3
"""Follows "Restoring lost data" through the loss of two hosts, and then of all.

test_disaster_systemd.py tells the same story with the real package under systemd.
"""

import os
import re
import subprocess
import sys
import time
import unittest
from datetime import datetime

from hosts import Hosts
from page import read_examples
from support import network
from support.case import main
from support.servers import ROOT, wait_until

sys.path.insert(0, str(ROOT / "runtime/client/python"))
import troupe  # noqa: E402

MEMBERS = ("db-1", "db-2", "db-3", "db-4", "db-5", "new-1", "new-2", "new-3")
PAYOUT = """name: payout
schedule: "@every 1s"
misfire: fire_all
max_missed: 100
overlap: allow
max_active: 3000
tasks: [ {{ name: pay, command: 'echo $TROUPE_FIRE_TIME $TROUPE_FENCE >> {ledger}' }} ]
"""


def section(page, heading):
    text = (ROOT / "docs/operate" / page).read_text()
    return re.split(r"\n#+ ", text.split(f"# {heading}\n")[1])[0]


class Story:
    """The steps of both tests. `ledger` and `tokens` are the outside store."""

    def follow(self, page, heading):
        examples = read_examples(section(page, heading))
        self.assertTrue(examples)
        for example in examples:
            self.hosts.execute(example)

    def found(self):
        self.hosts.provide("db-1", "db-2", "db-3")
        self.follow("production.md", "1. Create the site")
        receiver = "receivers: { ops: { url_file: /etc/troupe/ops.url } }"
        self.hosts.run("echo http://127.0.0.1:1/ > site/ops.url; "
                       f"sed -i 's|webhook_hosts: ..|{receiver}|' site/troupe.yaml")
        self.hosts.run("echo '  mail: { type: recipe.queue, mount: /troupe/mail }' "
                       ">> site/troupe.yaml; troupe init site")
        self.follow("production.md", "2. Start the members")
        self.home = self.hosts.page.scratch
        self.ledger, self.tokens, self.fences = self.home / "ledger", [], []
        self.ledger.touch()
        self.ids = []
        (self.home / "payout.yaml").write_text(PAYOUT.format(ledger=self.ledger))
        self.hosts.run("troupe create /flags; troupe tasks define payout.yaml")
        os.environ["TROUPE_TLS_CA"] = str(self.home / "site/ca.pem")
        client = self.enterContext(troupe.connect(
            [f"https://{name}:2180" for name in MEMBERS],
            tls_certificate=self.home / "site/admin/admin.pem",
            tls_key=self.home / "site/admin/admin-key.pem"))
        self.mirror = self.enterContext(client.mirror("/flags"))

    def payouts(self):
        rows = map(str.split, self.ledger.read_text().splitlines())
        return [(datetime.fromisoformat(due).timestamp(), int(fence)) for due, fence in rows]

    def work(self, flag):
        """Takes an id and a lock, sets a flag, and runs a worker until it has made a new payout."""
        if self.ids:  # A restore precedes each further call.
            self.hosts.run("troupe counter add orders 2>&1 || true", "...a restore has set...")
            self.hosts.run(f"troupe counter set orders {self.ids[-1]}")
        self.ids.append(int(self.hosts.run("troupe counter add orders").split()[-1]))
        began, earlier = time.time(), len(self.payouts())
        login = ["--tls-certificate", self.home / "site/admin/admin.pem",
                 "--tls-key", self.home / "site/admin/admin-key.pem"]
        with subprocess.Popen(["troupe", "worker", "--shell", *login], stderr=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL, env=self.hosts.page.environment) as worker:
            try:
                self.tokens.append(int(self.hosts.run(
                    "troupe lock store -- printenv TROUPE_LOCK_TOKEN").split()[-1]))
                self.hosts.run(f"troupe create /flags/{flag}")
                wait_until(lambda: any(due > began for due, _ in self.payouts()), "a payout", 90)
            finally:
                worker.terminate()
        self.fences.append([fence for _, fence in self.payouts()[earlier:]])
        wait_until(lambda: self.mirror.get(f"/flags/{flag}"), "the flag in the mirror", 90)

    def lose_two(self):
        self.hosts.run("troupe --server db-1:2190 sync /")
        self.hosts.power_off("db-2")
        self.hosts.power_off("db-3")
        self.hosts.provide("db-4", "db-5")
        self.follow("disaster.md", "Recover from a survivor")
        self.hosts.run("troupe stat /flags/first")

    def lose_all(self):
        for name in MEMBERS:
            self.hosts.power_off(name)
        self.hosts.provide("new-1", "new-2", "new-3")
        self.follow("disaster.md", "Restore a backup")

    def check_outcome(self):
        self.hosts.run("troupe tasks explain payout || true", "...held...")
        self.follow("disaster.md", "After a restore")
        self.assertEqual(self.tokens, sorted(set(self.tokens)))
        for before, after in zip(self.fences, self.fences[1:]):
            self.assertLess(max(before), min(after))
        self.assertEqual(self.ids, [1, 2, 3])
        paid = sorted(due for due, _ in self.payouts())
        self.assertEqual(paid, sorted(set(paid)))
        self.hosts.ssh("new-3", "test -s /etc/troupe/ops.url")
        self.assertIn("is updated", self.hosts.ssh("new-1", "sh new-1/install.sh"))
        self.assertEqual(re.findall(r"\w+", self.hosts.run("troupe ls /flags")), ["first", "last"])
        self.assertEqual(set(self.mirror.snapshot()), {"/flags", "/flags/first", "/flags/last"})
        self.hosts.run("troupe --server new-3:2190 recipe list", ".../troupe/mail...")
        self.hosts.run("troupe init site --restore latest.backup; scp -r site/new-2 new-2:")
        self.assertIn("running member", self.hosts.ssh("new-2", "sh new-2/install.sh", code=1))

    def test_the_page(self):
        try:
            self.tell()
        except Exception:
            self.hosts.print_journals()
            raise


class Disaster(Story, unittest.TestCase):

    def setUp(self):
        self.hosts = Hosts(self, MEMBERS)

    def tell(self):
        """Two restores follow each other within a minute, and the second has the older data."""
        self.found()
        self.work("first")
        self.hosts.run("troupe backup rotate backups; cp backups/* latest.backup")
        self.lose_two()
        self.work("lost")
        self.lose_all()
        self.work("last")
        self.check_outcome()
        self.restore_on_the_same_hosts()

    def restore_on_the_same_hosts(self) -> None:
        """Only a follower's replaced data is reported, not that of the package's single server."""
        def doctor() -> str:
            return self.hosts.run("troupe doctor || true")

        self.assertNotIn("troupe.old.", doctor())
        for name in MEMBERS[-3:]:
            self.hosts.ssh(name, "systemctl stop troupe")
        self.follow("disaster.md", "Restore a backup")
        wait_until(lambda: "/var/lib/troupe.old." in doctor(), "the finding", poll_s=0.5)


class Effort(unittest.TestCase):

    def test_eight_commands_restore_on_new_hosts(self):
        """A loop counts once for each of its hosts."""
        lines = [line for example in read_examples(section("disaster.md", "Restore a backup"))
                 for line in example.text.splitlines() if not line.startswith(("for ", "done"))]
        self.assertIn(sum(3 if line.startswith(" ") else 1 for line in lines), range(1, 9))


if __name__ == "__main__":
    os.umask(0o022)
    network.enter()
    main()
