#!/usr/bin/python3
"""Loses all hosts of hosts.py with their backups, and follows "Restore from a copy"."""

import os
import pathlib
import unittest

from hosts import Hosts
from page import read_examples
from support import network, programs
from support.case import main
from test_disaster import section

OLD, NEW = ("db-1", "db-2", "db-3"), ("new-1", "new-2", "new-3")


@programs.needs("rclone")
class LostSite(unittest.TestCase):

    def found(self, hosts: Hosts, remote: pathlib.Path) -> None:
        hosts.provide(*OLD)
        for heading in ("1. Create the site", "2. Start the members"):
            for example in read_examples(section("production.md", heading)):
                hosts.execute(example)
        hosts.run(f"rclone config create --config site/admin/rclone.conf s3 alias remote={remote}")

    def back_up(self, hosts: Hosts, name: str) -> None:
        hosts.run(f"troupe create /saved-by-{name}; scp -r site/admin {name}:")
        hosts.ssh(name, "export TROUPE_SECURITY_DIR=$PWD/admin RCLONE_CONFIG=admin/rclone.conf",
                  "troupe backup rotate /var/lib/troupe-backup --keep 2 --copy-to s3:bucket/troupe")

    def test_the_ensemble_returns_from_the_remote_copy(self) -> None:
        hosts = Hosts(self, (*OLD, *NEW))
        remote = hosts.folder / "remote"
        try:
            self.found(hosts, remote)
            for name in OLD:
                self.back_up(hosts, name)
            self.assertEqual(len(list(remote.glob("bucket/troupe/*"))), 2)
            hosts.run("troupe create /unsaved")
            for name in OLD:
                hosts.power_off(name)  # Its /var/lib is a tmpfs, which ends with it.

            hosts.provide(*NEW)
            commands = section("backup.md", "Restore from a copy").split("```sh\n")[1]
            hosts.run(commands.split("```")[0], "Any write between ... is lost...",
                      "...states of entities...", "... leader ...")
            self.assertEqual([name for name in hosts.run("troupe ls /").split() if "saved" in name],
                             [f"saved-by-{name}" for name in OLD])

            self.back_up(hosts, NEW[0])
            self.assertEqual(len(list(remote.glob("bucket/troupe/*"))), 3)
        except Exception:
            hosts.print_journals()
            raise


if __name__ == "__main__":
    os.umask(0o022)
    network.enter()
    main()
