#!/usr/bin/python3
"""usage: test_second_site.py [PACKAGES ROOT]

Follows "A copy in another site" over a delayed link, from the set-up to the old site's return.
Without arguments, the hosts run the build. With those of test_disaster_systemd.py, they run the
package under systemd.
"""

import json
import os
import pathlib
import re
import sys
import time
import unittest

from hosts import Hosts, SystemdHosts
from page import read_examples
from support import network
from support.case import main
from support.far_link import FarLink
from support.servers import wait_until
from test_disaster import section

OLD, NEW = ("db-1", "db-2", "db-3"), ("dr-1", "dr-2", "dr-3")
DELAY_S, CONGESTED_DELAY_S = 0.02, 1.5
DEADLINE_S = 120


class SecondSite(unittest.TestCase):
    """The administrator's machine is in the second site."""

    systemd: tuple[pathlib.Path, pathlib.Path] | None = None  # The package, and a Debian root.

    def setUp(self) -> None:
        if not os.access("/dev/net/tun", os.W_OK):
            self.skipTest("the delayed link needs /dev/net/tun")
        self.hosts = (SystemdHosts(self, OLD + NEW, *self.systemd) if self.systemd
                      else Hosts(self, OLD + NEW))
        self.link = FarLink([self.hosts.numbers[name] for name in OLD], DELAY_S)
        self.addCleanup(self.link.close)

    def follow(self, heading: str, page: str = "second-site.md") -> str:
        examples = read_examples(section(page, heading))
        self.assertTrue(examples)
        return "".join(self.hosts.execute(example) for example in examples)

    def await_members(self, **roles: int) -> None:
        def synced() -> bool:
            listed = self.hosts.run("troupe member list || true")
            return all(len(re.findall(rf"{role} +synced", listed)) == count
                       for role, count in roles.items())
        wait_until(synced, f"synced members: {roles}", DEADLINE_S, poll_s=0.5)

    def staleness(self, name: str = "dr-1") -> float:
        text = self.hosts.run(f"curl -s --cacert site/ca.pem https://{name}:2180/metrics")
        return float(re.findall(r"(?m)^troupe_broadcast_observer_staleness\S+ (\S+)", text)[0])

    def await_current(self, names: tuple[str, ...]) -> None:
        """Returns when these observers have everything that was written before the call."""
        began = time.monotonic()
        for name in names:
            def is_current(name: str = name) -> bool:
                elapsed = time.monotonic() - began
                return self.staleness(name) + DELAY_S < elapsed
            wait_until(is_current, f"a current copy on {name}", DEADLINE_S, poll_s=0.3)

    def findings(self, name: str) -> set[str]:
        report = json.loads(self.hosts.run(f"troupe --server {name}:2190 --json doctor || true"))
        return {found["name"] for found in report["findings"]}

    def in_old_site(self, command: str) -> str:
        return self.hosts.ssh("db-1", "export TROUPE_SECURITY_DIR=$PWD/admin",
                              f"troupe --server db-1:2190,db-2:2190,db-3:2190 {command}")

    def orders(self, name: str) -> list[str]:
        self.hosts.run(f"troupe --server {name}:2190 sync /")
        return re.findall(r"\w+", self.hosts.run(f"troupe --server {name}:2190 ls /orders"))

    def set_up_both_sites(self) -> None:
        self.hosts.provide(*OLD, *NEW)
        self.follow("1. Create the site", "production.md")
        self.follow("2. Start the members", "production.md")
        self.follow("Add the observers")
        self.await_members(observer=3)
        self.hosts.run("scp -r site/admin db-1:; troupe create /orders; troupe create /orders/kept")
        self.await_current(NEW)
        self.follow("Watch the copy")
        self.assertNotIn("observer_stale", self.findings("dr-1"))

    def congest_the_link(self) -> None:
        """The heartbeats keep arriving, but late. The ensemble's clock adapts to that in 5 s."""
        self.link.delay_s = CONGESTED_DELAY_S
        wait_until(lambda: self.staleness() > CONGESTED_DELAY_S, "the delay", poll_s=0.3)
        began = time.monotonic()
        while time.monotonic() - began < 10:
            self.assertGreater(self.staleness(), CONGESTED_DELAY_S - 0.5)
        self.link.delay_s = DELAY_S
        self.await_members(observer=3)
        self.await_current(NEW)

    def lose_the_old_site(self) -> int:
        """The link fails first. Returns the last fencing token of the old site."""
        self.link.is_cut = True
        cut_at = time.monotonic()
        self.in_old_site("create /orders/lost")
        token = int(self.in_old_site("lock store -- printenv TROUPE_LOCK_TOKEN").split()[-1])
        for name in OLD:
            self.hosts.ssh(name, "systemctl stop troupe")
        wait_until(lambda: self.staleness() > 31, "a stale copy", DEADLINE_S, poll_s=1)
        self.hosts.ssh("dr-1", "systemctl stop troupe", "systemctl start troupe")
        for name in NEW:
            outage_s = time.monotonic() - cut_at
            self.assertGreater(self.staleness(name), outage_s - 1)
            self.assertLess(self.staleness(name), time.monotonic() - cut_at + 30)
        return token

    def let_the_old_site_return(self) -> None:
        """Its power returns before its link, so for a while both ensembles accept writes."""
        for name in OLD:
            self.hosts.ssh(name, "systemctl start troupe")
        self.in_old_site("create /orders/split")
        self.hosts.run("troupe create /orders/new")
        self.link.is_cut = False
        for name in OLD:
            def has_stopped(name: str = name) -> bool:
                return "stopped" in self.hosts.ssh(
                    name, "test -e /var/lib/troupe/superseded",
                    "! systemctl is-active --quiet troupe", "echo stopped", code=None)
            wait_until(has_stopped, f"the stop of {name}", DEADLINE_S, poll_s=0.5)
            self.assertIn("so this server stops", self.hosts.ssh(name, self.hosts.JOURNAL))

    def tell(self) -> None:
        self.set_up_both_sites()
        self.congest_the_link()
        old_token = self.lose_the_old_site()
        self.follow("What can be lost")

        self.follow("Promote the observers")
        self.await_members(leader=1, follower=2)
        self.assertEqual(self.orders("dr-3"), ["kept"])
        token = self.hosts.run("troupe lock store -- printenv TROUPE_LOCK_TOKEN").split()[-1]
        self.assertGreater(int(token), old_token)

        self.let_the_old_site_return()
        self.assertEqual(re.findall(r'(?m)^> .*"/orders/(\w+)"',
                                    self.follow("When the old site returns")), ["lost", "split"])
        for name in NEW:
            self.assertEqual(self.orders(name), ["kept", "new"])
        self.follow("Make the old hosts the new observers")
        self.await_members(leader=1, follower=2, observer=3)
        self.await_current(OLD)
        self.assertEqual(self.orders("db-2"), ["kept", "new"])
        self.move_the_voters_back()

    def move_the_voters_back(self) -> None:
        planned = self.hosts.run(f"troupe --json init site --observers {','.join(NEW)}")
        for command in json.loads(planned)["next"]:
            self.hosts.run(command)
        self.await_members(leader=1, follower=2, observer=3)
        self.await_current(NEW)
        self.assertEqual(self.orders("dr-2"), ["kept", "new"])
        wait_until(lambda: not self.findings("db-1") & {"history_conflict", "observer_stale"},
                   "the end of the conflict", DEADLINE_S, poll_s=0.5)

    def test_the_page(self) -> None:
        try:
            self.tell()
        except Exception:
            self.hosts.print_journals()
            raise


if __name__ == "__main__":
    os.umask(0o022)
    network.enter()
    if len(sys.argv) == 3 and os.path.isdir(sys.argv[1]):
        system, packages = (pathlib.Path(sys.argv.pop()).resolve() for _ in range(2))
        (package,) = packages.glob("troupe_*.deb")
        SecondSite.systemd = package, system
    main()
