"""A base class for tests that give servers a faulty machine, under the eyes of `doctor` and
Prometheus. A failed check is a subtest, so one run shows all consequences of a fault."""

import json
import sys
import unittest

from . import application, programs
from .ensemble import Ensemble
from .prometheus import Prometheus
from .secure import run_troupe
from .servers import wait_until

DEADLINE_S = 30.0
POLL_S = 0.5


@programs.needs("prometheus")
class MachineCase(unittest.TestCase):
    """Call `prepare`, attach the faults to `self.ensemble`, and call `start`."""

    def prepare(self, file, settings=application.SETTINGS):
        self.ensemble = Ensemble(file, settings)
        self.addCleanup(self.ensemble.remove)
        return self.ensemble

    def start(self):
        """Returns the leader. `self.app` is the application."""
        self.prometheus = Prometheus(self, self.ensemble)
        leader = self.ensemble.start_all()
        self.addCleanup(self._report_ended_members)
        self.app = application.Application(self, self.ensemble)
        wait_until(lambda: self.prometheus.scraped_members() == set(self.ensemble.members),
                   "Prometheus's first scrapes", 2 * DEADLINE_S, POLL_S)
        return leader

    def _report_ended_members(self):
        if ended := self.ensemble.ended():
            print(self.ensemble.tails(), file=sys.stderr)
            self.fail(f"members {ended} have ended")

    def followers(self):
        return sorted(set(self.ensemble.running) - {self.ensemble.wait()})

    def status(self, member, route):
        return self.ensemble.http(member).get(route)[0]

    def expect(self, observe, condition, what, timeout_s=DEADLINE_S, poll_s=POLL_S):
        """Waits until `condition(observe())` holds. A failure shows the last observation."""
        seen = []

        def holds():
            seen[:] = [observe()]
            return condition(seen[0])
        with self.subTest(what):
            try:
                wait_until(holds, what, timeout_s, poll_s)
            except AssertionError as error:
                raise AssertionError(f"{error}; the last observation: {seen}") from None

    def expect_status(self, member, route, status):
        self.expect(lambda: self.status(member, route), lambda seen: seen == status,
                    f"{status} from {route} of member {member}")

    def diagnose(self):
        """The findings of `troupe doctor`, which gets the addresses of all running members."""
        ports = (self.ensemble.native_ports[number] for number in self.ensemble.running)
        done = run_troupe("--server", ",".join(f"127.0.0.1:{port}" for port in ports), "--json",
                          "doctor", code=None)
        return json.loads(done.stdout)["findings"]

    def diagnosed_members(self, name):
        return {member for found in self.diagnose() if found.get("name") == name
                for member in found["members"]}

    def expect_finding(self, name, *members):
        """Waits until `doctor` and a firing alert report `name` for exactly these members."""
        for source, observe in (("doctor", self.diagnosed_members),
                                ("Prometheus", self.prometheus.alerted_members)):
            self.expect(lambda: observe(name), lambda seen: seen == set(members),
                        f"{source} to report {name} for members {list(members)}")

    def expect_no_finding(self, name):
        self.expect_finding(name)
