#!/usr/bin/python3
"""A wall clock that is wrong for less than a minute, or on a minority, changes nothing."""

from support import application, servers
from support.case import main
from support.machine_case import MachineCase
from support.machine_faults import Clocks

DAY_S = 86_400
YEAR_S = 365 * DAY_S
SETTINGS = [*application.SETTINGS, f"native.super_digest={servers.SUPER_DIGEST}"]


class Glitches(MachineCase):

    def start_with_clocks(self, file):
        self.clocks = Clocks(self.prepare(file, SETTINGS))
        leader = self.start()
        self.app.write_snapshots()
        return leader

    def check_unharmed(self):
        self.app.check()
        self.app.check_undo_history()
        with self.subTest("calendar time"):
            self.assertAlmostEqual(self.app.calendar_offset_s(), 0, delta=30)
            self.assertTrue(self.app.token_is_valid())

    def glitch(self, offset_s, member):
        """Short durations span both steps: to the wrong time, and back."""
        with self.subTest(offset_s=offset_s):
            with self.app.short_durations():
                self.clocks.set(offset_s, member)
            self.expect_finding("clock_skew", member)
            self.check_unharmed()
            with self.app.short_durations():
                self.clocks.set(0, member)
            self.expect_no_finding("clock_skew")

    def test_the_leader_steps_by_a_minute_and_by_a_year(self):
        leader = self.start_with_clocks("ensemble-3.yaml")
        for offset_s in (60, -60, YEAR_S):
            self.glitch(offset_s, leader)
        self.check_unharmed()

    def test_a_single_server_is_30_days_ahead_and_then_restarts(self):
        self.start_with_clocks("single.yaml")
        self.glitch(30 * DAY_S, 1)
        self.app.check()
        self.ensemble.end(1)
        self.ensemble.start_all()
        self.check_unharmed()
        self.expect_no_finding("clock_stepped")

    def test_a_follower_is_a_year_behind_and_then_leads(self):
        self.start_with_clocks("ensemble-3.yaml")
        follower = self.followers()[0]
        self.clocks.set(-YEAR_S, follower)
        self.expect_finding("clock_skew", follower)
        with self.app.short_durations():
            self.app.troupe("--auth", f"digest:{servers.SUPER_LOGIN}", "member", "transfer-leader",
                            follower)
            self.assertEqual(self.ensemble.wait(), follower)
            self.app.home = follower
        self.check_unharmed()
        self.expect_finding("clock_skew", follower)


if __name__ == "__main__":
    main()
