#!/usr/bin/python3
"""Parcels of four regions, three tenants and three priorities are submitted in bulk, and delivered
once each. Meanwhile centres join, drain and die, and two leaders are killed.

TROUPE_PARCELS replaces the full size of 100,000.
"""

import concurrent.futures
import dataclasses
import itertools
import json
import os
import pathlib
import statistics
import subprocess
import sys
import threading
import time
import unittest
from typing import Any

from support.case import main
from support.ensemble import Ensemble
from support.python_package import troupe
from support.servers import wait_until

TENANTS = ("acme", "baker", "florist")
REGIONS = ("north", "east", "south", "west")
URGENT, ORDINARY, PATIENT = 9, 5, 1
PATIENCE_S = {URGENT: 0, ORDINARY: 2, PATIENT: 86_400}
TENANT_LIMIT = 10  # The tenants together can use 30 of the centres' 32 slots.


@dataclasses.dataclass
class Parcel:
    number: int
    tenant: str
    region: str
    priority: int
    run: Any = None
    attempts: Any = None

    @property
    def key(self) -> str:
        return f"order:{self.number}"

    @property
    def is_local(self) -> bool:
        return str(self.attempts[-1]["worker"]).startswith(self.region)


def most_at_once(parcels: list[Parcel]) -> int:
    """Within one millisecond, the ends count first."""
    changes = sorted(change for parcel in parcels for change in (
        (parcel.attempts[0]["assigned_ms"], 1), (parcel.attempts[-1]["ended_ms"], -1)))
    return max(itertools.accumulate(step for _, step in changes))


class BulkParcels(unittest.TestCase):

    deadline_s = 0

    def setUp(self) -> None:
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        self.servers = ",".join(f"127.0.0.1:{member.http_port}"
                                for member in self.ensemble.members.values())
        self.client = self.enterContext(troupe.connect(self.servers, timeout=90))
        self.tasks, self.deliver = self.client.recipe("tasks"), self.client.job("deliver")
        self.deliver.define(backlog=1_000_000, tenant_limit=TENANT_LIMIT)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(TENANTS)))
        self.leader_is_dead = threading.Event()
        self.addCleanup(self.leader_is_dead.set)

    def start(self, parcels: list[Parcel]) -> None:
        runs = self.deliver.start_many(
            [{"id": each.key, "parcel": each.number, "region": each.region,
              "priority": each.priority} for each in parcels],
            key=lambda item: item["id"], tenant=parcels[0].tenant,
            priority=lambda item: item["priority"],
            costs=lambda item: dict.fromkeys(REGIONS, 5) | {item["region"]: 0},
            patience=lambda item: PATIENCE_S[item["priority"]])
        for parcel, run in zip(parcels, runs, strict=True):
            parcel.run = run

    def submit(self, parcels: list[Parcel]) -> None:
        """The last tenth waits for the leader's death, so no machine is too fast for this test."""
        split = len(parcels) * 9 // 10
        self.start(parcels[:split])
        self.leader_is_dead.wait()
        self.start(parcels[split:])

    def unfinished(self) -> int:
        [job] = self.tasks.list_jobs()["jobs"]
        return int(job["active_runs"] + (job.get("backlog") or {"runs": 0})["runs"])

    def open_centre(self, region: str, number: int) -> subprocess.Popen[bytes]:
        script = pathlib.Path(__file__).with_name("centre.py")
        centre = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", script, self.servers, f"{region}{number}", region]))
        self.addCleanup(centre.kill)
        return centre

    def drain(self, prefix: str) -> tuple[str, int]:
        """Returns the worker's name, and a time at which it was drained."""
        def find() -> Any:
            return next((facts for facts in self.tasks.list_workers()["workers"]
                         if facts["worker"].startswith(prefix)), None)
        name = wait_until(find, f"the centre {prefix}", self.deadline_s, 0.1)["worker"]
        self.tasks.drain_worker(worker=name)
        drained_ms = int(time.time() * 1000) + 1
        wait_until(lambda: (facts := find()) and facts["drained"] and facts["tasks"] == 0,
                   f"the last task of {name}", self.deadline_s, 0.1)
        return name, drained_ms

    def deliver_all(self, count: int) -> tuple[str, int]:
        """Returns the result of `drain`."""
        def await_share(percent: int) -> None:
            wait_until(lambda: self.unfinished() <= count * percent // 100,
                       f"{percent} % of the parcels to be left", self.deadline_s, 0.1)
        centres = {region: self.open_centre(region, 1) for region in REGIONS[:3]}
        await_share(90)
        self.open_centre("west", 1)
        await_share(75)
        drained = self.drain("north1")
        self.open_centre("north", 2)
        await_share(60)
        centres["south"].kill()
        self.open_centre("south", 2)
        await_share(45)
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.ensemble.start_all()
        await_share(20)
        centres["east"].terminate()
        self.open_centre("east", 2)
        await_share(0)
        return drained

    def read(self, parcels: list[Parcel]) -> None:
        """Each parcel has one completed attempt, and that attempt's result."""
        for parcel in parcels:
            self.assertEqual((parcel.run.key, parcel.run.is_new), (parcel.key, True))
            name = {"job": "deliver", "run": parcel.run.name}
            described: Any = self.tasks.describe_run(**name)
            self.assertEqual([described["summary"][key] for key in ("state", "tenant", "priority")],
                             ["succeeded", parcel.tenant, parcel.priority])
            [task] = described["tasks"]
            parcel.attempts = task["attempts"]
            [completed] = [each for each in parcel.attempts if each["reason"] == "completed"]
            details = self.tasks.describe_task(**name, task=task["task"])
            self.assertEqual(json.loads(details["result"]),
                             {"parcel": parcel.number, "fence": int(completed["fence"])})

    def play(self, count: int) -> None:
        self.deadline_s = 120 + count // 50
        kinds = itertools.cycle(itertools.product(TENANTS, REGIONS, PATIENCE_S))
        parcels = [Parcel(number, *next(kinds)) for number in range(count)]
        shares = [[parcel for parcel in parcels if parcel.tenant == tenant] for tenant in TENANTS]
        leader = self.ensemble.wait()
        begin = time.monotonic()
        submissions = self.pool.map(self.submit, shares)
        wait_until(lambda: self.unfinished() >= count // 4, "a quarter of the parcels",
                   self.deadline_s)
        self.ensemble.end(leader)
        self.leader_is_dead.set()
        list(submissions)
        print(f"{time.monotonic() - begin:6.1f} s until the parcels are submitted", flush=True)
        self.assertEqual(self.unfinished(), count)
        self.ensemble.start_all()

        drained, drained_ms = self.deliver_all(count)
        print(f"{time.monotonic() - begin:6.1f} s until they are delivered", flush=True)
        list(self.pool.map(self.read, shares))
        print(f"{sum(parcel.is_local for parcel in parcels) / count:.0%} at their own centre; "
              f"{sum(len(parcel.attempts) > 1 for parcel in parcels)} needed another attempt")
        self.assertEqual([parcel for parcel in parcels
                          if parcel.priority == PATIENT and not parcel.is_local], [])
        self.assertEqual([attempt for parcel in parcels for attempt in parcel.attempts
                          if attempt["worker"] == drained and attempt["assigned_ms"] > drained_ms],
                         [])
        self.assertLessEqual(max(map(most_at_once, shares)), TENANT_LIMIT)
        urgent, *others = (statistics.median(parcel.attempts[0]["assigned_ms"] for parcel in parcels
                                             if parcel.priority == priority)
                           for priority in PATIENCE_S)
        self.assertLess(urgent, min(others))

    def test_small(self) -> None:
        self.play(720)

    def test_full_size(self) -> None:
        self.play(int(os.environ.get("TROUPE_PARCELS", 100_000)))


if __name__ == "__main__":
    main()
