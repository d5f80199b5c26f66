#!/usr/bin/python3
"""Calendar time follows a lasting step of the wall clocks. Durations do not notice it."""

import pathlib
import time

from support.case import main
from support.machine_case import MachineCase
from support.machine_faults import Clocks

DAY_S = 86_400
FOLLOWED_AFTER_S = 60


class Steps(MachineCase):

    def start_with_clocks(self, file):
        self.clocks = Clocks(self.prepare(file))
        self.start()
        self.app.write_snapshots()

    def check_unharmed(self, offset_s):
        self.app.check()
        self.app.check_undo_history()
        with self.app.short_durations(), self.subTest("calendar time"):
            self.assertAlmostEqual(self.app.calendar_offset_s(), offset_s, delta=30)
            self.assertEqual(self.app.token_is_valid(), offset_s < 0)

    def stop_all(self):
        for member in self.ensemble.running:
            self.ensemble.end(member)

    def lasting_step(self, file, offset_s):
        self.start_with_clocks(file)
        members, began = list(self.ensemble.running), time.monotonic()
        self.clocks.set(offset_s, *members)
        self.expect(self.app.calendar_offset_s, lambda seen: abs(seen - offset_s) < 30,
                    "the new calendar time", 2 * FOLLOWED_AFTER_S, poll_s=2)
        with self.subTest("a minute's delay"):
            self.assertGreater(time.monotonic() - began, FOLLOWED_AFTER_S - 2)
        self.expect_finding("clock_stepped", *members)
        self.expect_no_finding("clock_skew")
        self.check_unharmed(offset_s)
        self.stop_all()
        self.app.home = self.ensemble.start_all()
        self.expect_finding("clock_stepped", *members)
        self.check_unharmed(offset_s)

    def test_three_members_step_forwards_and_restart(self):
        self.lasting_step("ensemble-3.yaml", 2 * DAY_S)

    def test_a_single_server_steps_backwards_and_restarts(self):
        self.lasting_step("single.yaml", -2 * DAY_S)

    def test_a_single_server_restarts_30_days_ahead(self):
        self.start_with_clocks("single.yaml")
        self.stop_all()
        self.clocks.set(30 * DAY_S, 1)
        self.ensemble.start_all()
        # A long downtime looks the same, so it is logged, but is no finding.
        self.assertIn("clock_stepped", pathlib.Path(self.ensemble.log_path(1)).read_text())
        self.check_unharmed(30 * DAY_S)


if __name__ == "__main__":
    main()
