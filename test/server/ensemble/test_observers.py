#!/usr/bin/python3
"""The time since an observer was last current. docs:second_site has the slow link and the alarm."""

import math
import pathlib
import signal
import time

from support.case import main
from support.doctor import DoctorCase
from support.ensemble import Ensemble
from support.servers import wait_until

METRIC = "troupe_broadcast_observer_staleness_seconds"
VOTERS, OBSERVER = (1, 2, 3), 4


class Staleness(DoctorCase):

    def setUp(self) -> None:
        self.members = Ensemble("observers.yaml")
        self.addCleanup(self.members.remove)
        self.native = f"127.0.0.1:{self.members.native_ports[OBSERVER]}"

    def staleness(self, number: int = OBSERVER) -> float:
        (value,) = self.members.http(number).metrics()[METRIC][2].values()
        return float(value)

    def findings(self) -> dict[str, str]:
        health = self.members.http(OBSERVER).json("/health", 503)
        return {found["name"]: found["message"] for found in health["findings"]}

    def start_observer(self) -> None:
        self.members.start(OBSERVER)
        wait_until(lambda: self.members.http(OBSERVER).answers()
                   and not math.isnan(self.staleness()), "the observer's metric")

    def start_voters(self) -> None:
        for number in VOTERS:
            self.members.start(number)
        self.members.wait()

    def await_confirmation(self) -> None:
        began = time.monotonic()
        wait_until(lambda: time.monotonic() - began > self.staleness(), "a current copy")

    def test_it_is_unknown_at_first_and_survives_a_restart(self) -> None:
        self.start_observer()
        self.assertEqual(self.staleness(), math.inf)
        self.assertIn("does not know", self.findings()["observer_stale"])
        self.start_voters()
        self.await_confirmation()  # Nothing is written.
        self.assertEqual(self.staleness(1), 0)

        (note,) = wait_until(lambda: list(pathlib.Path(self.members.folder).rglob("last-current")),
                             "the stored time")
        for number in VOTERS:
            self.members.end(number)
        lost_at = time.monotonic()
        self.members.end(OBSERVER)
        # The observer has been switched off for two hours.
        stored_ms, last = map(int, note.read_text().split())
        note.write_text(f"{stored_ms - 7_200_000} {last}\n")
        self.start_observer()
        self.assertLess(7200 + time.monotonic() - lost_at - 1, self.staleness())
        self.assertIn("last current 2 hours ago", self.findings()["observer_stale"])
        self.assertIn("last current 2 hours ago", self.troupe("doctor", code=2).stdout)
        self.start_voters()
        self.await_confirmation()

    def test_it_grows_while_the_disk_is_behind(self) -> None:
        slow = self.members.add_slow_disks(6000)[OBSERVER]
        self.start_observer()
        self.start_voters()
        self.await_confirmation()
        slow.touch()
        self.native = f"127.0.0.1:{self.members.native_ports[1]}"
        self.troupe("create", "/order")
        wait_until(lambda: self.staleness() > 3 and self.members.mode(OBSERVER) == "observer",
                   "a connected observer that is behind")
        slow.unlink()
        self.await_confirmation()
        self.assertEqual(self.members.end(OBSERVER, signal.SIGTERM), 0)


if __name__ == "__main__":
    main()
