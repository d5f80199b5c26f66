#!/usr/bin/python3
"""Runs depot.py and centre.py of configs/parcels on three members, through faults."""

import collections
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
from typing import Any

from support.case import main
from support.ensemble import Ensemble
from support.python_package import PACKAGE, troupe
from support.secure import environment
from support.servers import ROOT, wait_until

EXAMPLE = ROOT / "configs" / "parcels"
CENTRES = ("north", "south", "east")
SLOTS = 10
DEADLINE_S = 240


class Depot(unittest.TestCase):

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        leader = self.ensemble.start_all()
        numbers = sorted(self.ensemble.members, key=lambda number: number != leader)
        self.servers = ",".join(f"127.0.0.1:{self.ensemble.members[number].http_port}"
                                for number in numbers)
        self.client = self.enterContext(troupe.connect(self.servers, timeout=60))
        self.tasks = self.client.recipe("tasks")
        self.centres = {name: self.start("centre.py", name) for name in CENTRES}
        self.load_only("north")
        self.depot = self.start("depot.py")

    def start(self, script: str, *arguments: str) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", EXAMPLE / script, self.servers, *arguments], cwd=self.folder,
            env=environment({"PYTHONPATH": str(PACKAGE)}), text=True, stdin=subprocess.PIPE,
            stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        return process

    def of_centres(self, field: str) -> dict[str, int]:
        return {worker["worker"].split("-")[0]: int(worker[field])
                for worker in self.tasks.list_workers()["workers"]}

    def load_only(self, loaded: str) -> None:
        loads = {name: 50 if name == loaded else 0 for name in CENTRES}
        for name, load in loads.items():
            (self.folder / f"{name}.load").write_text(str(load))
        wait_until(lambda: self.of_centres("load") == loads, f"the loads {loads}", DEADLINE_S)

    def submit(self, parcels: range, await_first: bool = False) -> None:
        """Returns when the last parcel has its run, or else the first."""
        print(*parcels, sep="\n", file=self.depot.stdin, flush=True)
        path = f"/troupe/tasks/runs/deliver/k-parcel-{parcels[0 if await_first else -1]}"
        wait_until(lambda: self.depot.poll() is not None or self.client.exists(path), path,
                   DEADLINE_S)
        self.assertIsNone(self.depot.poll())

    def await_delivery(self, parcels: range) -> None:
        for parcel in parcels:
            self.client.job("deliver").run(f"parcel-{parcel}").wait(timeout=DEADLINE_S)

    def trickle(self, parcels: range) -> None:
        """Leaves free slots in every centre, so that the scheduler has a choice."""
        for start in range(0, len(parcels), SLOTS):
            self.submit(parcels[start:start + SLOTS])
            self.await_delivery(parcels[start:start + SLOTS])

    def pile_up(self, parcels: range) -> None:
        self.tasks.control(action="pause_all")
        self.submit(parcels)
        self.tasks.control(action="resume_all")

    def finish(self, parcels: range) -> tuple[list[str], list[list[dict[str, Any]]]]:
        """Checks that each parcel has one result. Returns each parcel's centre and attempts."""
        lines = self.depot.communicate(timeout=DEADLINE_S)[0].splitlines()
        self.assertEqual(self.depot.returncode, 0)
        self.assertEqual(len(self.client.children("/troupe/tasks/runs/deliver")), len(parcels))
        centres, attempts = [], []
        for parcel, line in zip(parcels, lines, strict=True):
            [task] = self.tasks.describe_run(job="deliver", run=f"k-parcel-{parcel}")["tasks"]
            [completed] = [each for each in task["attempts"] if each["reason"] == "completed"]
            centres.append(completed["worker"].split("-")[0])
            attempts.append(task["attempts"])
            self.assertEqual(line, f"parcel {parcel} delivered by {centres[-1]}")
        return centres, attempts

    def check_overtaking(self, backlog: range, attempts: list[list[dict[str, Any]]]) -> None:
        assigned = {parcel: attempts[parcel][0]["assigned_ms"] for parcel in backlog}
        urgent = [assigned.pop(parcel) for parcel in backlog[::10]]
        self.assertLessEqual(max(urgent), min(assigned.values()))
        self.assertLess(max(urgent), max(assigned.values()))

    def play(self, count: int) -> None:
        parcels = range(count)
        backlog, early, late = (parcels[:count // 3], parcels[count // 3:count // 2],
                                parcels[count // 2:])
        self.pile_up(backlog)
        self.await_delivery(backlog)
        self.trickle(early)
        self.load_only("south")

        self.submit(late[:SLOTS], await_first=True)
        self.ensemble.end(self.ensemble.wait())
        self.trickle(late[SLOTS:-SLOTS])

        self.centres["east"].send_signal(signal.SIGSTOP)
        self.submit(late[-SLOTS:])
        wait_until(lambda: self.of_centres("tasks")["east"], "a parcel at east", DEADLINE_S)
        self.centres["east"].kill()

        centres, attempts = self.finish(parcels)
        self.check_overtaking(backlog, attempts)
        self.assertTrue(any(len(each) > 1 for each in attempts[-SLOTS:]))
        for span, loaded in ((early, "north"), (late, "south"), (parcels, "south")):
            totals = collections.Counter(centres[parcel] for parcel in span)
            print(f"parcels {span[0]} to {span[-1]}: {dict(totals)}")
            self.assertLess(totals[loaded], min(totals[name] for name in CENTRES if name != loaded))

    def test_small(self) -> None:
        self.assertLess(sum(len((EXAMPLE / name).read_text().splitlines())
                            for name in ("depot.py", "centre.py")), 60)
        for name in ("depot.py", "centre.py"):
            done = subprocess.run([sys.executable, "-B", EXAMPLE / name], capture_output=True,
                                  env=environment({"PYTHONPATH": str(PACKAGE)}), text=True,
                                  timeout=60, check=False)
            self.assertRegex(done.stderr, "^Usage: ")
        self.play(240)

    def test_full_size(self) -> None:
        self.play(3000)

    def test_all_parcels_wait_at_once(self) -> None:
        parcels = range(3000)
        self.pile_up(parcels)
        self.await_delivery(parcels[:2])
        self.ensemble.end(self.ensemble.wait())
        self.centres["east"].kill()
        self.check_overtaking(parcels, self.finish(parcels)[1])


if __name__ == "__main__":
    main()
