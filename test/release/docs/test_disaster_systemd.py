#!/usr/bin/python3
"""usage: test_disaster_systemd.py PACKAGES ROOT

Tells the story of test_disaster.py with the package in the folder PACKAGES, under systemd, and adds
the backup timer, a rotation, an upgrade and reboots. ROOT is a Debian system with systemd and the
package's dependencies; it stays unchanged. `./dev check disaster` prepares both.
"""

import os
import pathlib
import sys
import unittest

from hosts import SystemdHosts
from support import network
from support.case import main
from support.servers import wait_until
from test_disaster import MEMBERS, Story, section

BACKUPS = "/var/lib/troupe-backup/"


class DisasterUnderSystemd(Story, unittest.TestCase):

    def setUp(self):
        (package,) = PACKAGES.glob("troupe_*.deb")
        self.hosts = SystemdHosts(self, (*MEMBERS, "vault"), package, SYSTEM)

    def run_block(self, page, heading):
        """Runs a section's first block, which has no marker."""
        self.hosts.run(section(page, heading).split("```sh\n")[1].split("```")[0])

    def await_all_members(self):
        wait_until(lambda: self.hosts.run("troupe member list || true").count("synced") == 3,
                   "three members", 90)

    def backups(self):
        return self.hosts.ssh("vault", f"ls {BACKUPS}", code=None).count(".backup")

    def rotate_and_upgrade(self):
        def state():
            return self.hosts.ssh("db-1", "systemctl show -p MainPID troupe",
                                  "cat /etc/troupe/*.secret").split()

        pid, old = state()
        self.run_block("security.md", "A site's peer secret")
        self.run_block("security.md", "A site's peer secret")
        new = (self.home / "site/peer.secret").read_text().strip()
        self.assertNotEqual(new, old)
        self.assertEqual(state(), [pid, new])
        self.hosts.install_package("db-3")  # The restarted member has only the new secret.
        self.await_all_members()

    def schedule_backups(self):
        self.hosts.provide("vault")
        self.hosts.ssh("vault", "systemctl start troupe-backup", code=1)
        self.assertEqual(self.backups(), 0, "without a login, it must not save the local server")
        self.run_block("production.md", "6. Schedule backups")
        self.hosts.ssh("vault", "cd /etc/systemd/system", "mkdir troupe-backup.timer.d",
                       r"printf '[Timer]\nOnActiveSec=1\nRandomizedDelaySec=0\nAccuracySec=1\n' "
                       "> troupe-backup.timer.d/soon.conf",
                       "systemctl daemon-reload", "systemctl restart troupe-backup.timer")
        wait_until(lambda: self.backups() >= 2, "a backup by the timer", 90)
        self.hosts.run(f"ssh vault 'cat $(ls {BACKUPS}* | tail -n 1)' > latest.backup")

    def boot_a_lost_member(self):
        self.hosts.boot("db-2")
        wait_until(lambda: "superseded" in self.hosts.ssh("db-2", "ls /var/lib/troupe"),
                   "the former member's stop", 90)
        self.hosts.power_off("db-2")

    def restore_on_the_same_hosts(self):
        self.hosts.run("troupe init site --restore latest.backup")
        for name in MEMBERS[-3:]:
            self.hosts.ssh(name, "systemctl stop troupe")
        for name in MEMBERS[-3:]:
            self.hosts.run(f"scp -r site/{name} {name}:; ssh {name} sh {name}/install.sh")
        self.work("again")
        self.assertLess(*self.tokens[-2:])
        self.assertEqual(set(self.mirror.snapshot()), {"/flags", "/flags/first", "/flags/again"})

    def tell(self):
        self.found()
        self.rotate_and_upgrade()
        self.work("first")
        self.schedule_backups()
        self.lose_two()
        self.work("lost")
        self.boot_a_lost_member()
        self.lose_all()
        self.work("last")
        self.check_outcome()
        self.hosts.run("troupe doctor --ignore disk --ignore memory")
        earlier = self.backups()
        self.run_block("production.md", "6. Schedule backups")
        self.assertGreater(self.backups(), earlier)
        self.hosts.power_off("new-1")
        self.hosts.boot("new-1")
        self.hosts.run("troupe --server new-1:2190 stat /flags/last")
        self.restore_on_the_same_hosts()


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    os.umask(0o022)
    network.enter()
    SYSTEM, PACKAGES = (pathlib.Path(sys.argv.pop()).resolve() for _ in range(2))
    main()
