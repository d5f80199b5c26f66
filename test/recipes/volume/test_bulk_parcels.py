#!/usr/bin/python3
"""Three tenants submit their parcels in bulk to three members, and the leader dies meanwhile."""

import concurrent.futures
import json
import pathlib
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


class BulkParcels(unittest.TestCase):

    def setUp(self) -> None:
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        self.servers = ",".join(f"127.0.0.1:{member.http_port}"
                                for member in self.ensemble.members.values())
        self.client = self.enterContext(troupe.connect(self.servers, timeout=90))
        self.tasks, self.deliver = self.client.recipe("tasks"), self.client.job("deliver")
        self.deliver.define(max_active=100, backlog=100_000)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(len(TENANTS)))
        self.leader_is_dead = threading.Event()
        self.addCleanup(self.leader_is_dead.set)

    def submit(self, tenant: str, numbers: range) -> list[troupe.Run]:
        """The last tenth waits for the leader's death, so no machine is too fast for this test."""
        parcels = [{"id": f"order:{number}", "parcel": number} for number in numbers]
        split = len(parcels) * 9 // 10
        runs = self.deliver.start_many(parcels[:split], key=lambda p: p["id"], tenant=tenant)
        self.leader_is_dead.wait()
        return runs + self.deliver.start_many(parcels[split:], key=lambda p: p["id"], tenant=tenant)

    def unfinished(self) -> int:
        [job] = self.tasks.list_jobs()["jobs"]
        return int(job["active_runs"] + (job.get("backlog") or {"runs": 0})["runs"])

    def open_centre(self, name: str) -> None:
        script = pathlib.Path(__file__).with_name("centre.py")
        centre = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", script, self.servers, name]))
        self.addCleanup(centre.kill)

    def check_results(self, tenant: str, numbers: range, runs: list[troupe.Run]) -> None:
        """Each parcel has one completed attempt, and that attempt's result."""
        for number, run in zip(numbers, runs, strict=True):
            self.assertEqual((run.key, run.is_new), (f"order:{number}", True))
            name = {"job": "deliver", "run": run.name}
            described: Any = self.tasks.describe_run(**name)
            self.assertEqual(described["summary"]["tenant"], tenant)
            [completed] = [attempt for attempt in described["tasks"][0]["attempts"]
                           if attempt["reason"] == "completed"]
            details = self.tasks.describe_task(**name, task=described["tasks"][0]["task"])
            self.assertEqual(json.loads(details["result"]),
                             {"parcel": number, "fence": int(completed["fence"])})

    def play(self, count: int) -> None:
        deadline_s = 120 + count // 50
        shares = [range(first, count, len(TENANTS)) for first in range(len(TENANTS))]
        leader = self.ensemble.wait()
        begin = time.monotonic()
        submissions = self.pool.map(self.submit, TENANTS, shares)
        wait_until(lambda: self.unfinished() >= count // 4, "a quarter of the parcels", deadline_s)
        self.ensemble.end(leader)
        self.leader_is_dead.set()
        runs = list(submissions)
        print(f"{time.monotonic() - begin:6.1f} s until the parcels are submitted", flush=True)
        self.assertEqual(self.unfinished(), count)
        self.ensemble.start_all()

        for name in ("north", "south"):
            self.open_centre(name)
        wait_until(lambda: self.unfinished() == 0, "the deliveries", deadline_s, 0.2)
        print(f"{time.monotonic() - begin:6.1f} s until they are delivered", flush=True)
        list(self.pool.map(self.check_results, TENANTS, shares, runs))

    def test_small(self) -> None:
        self.play(1_200)

    def test_full_size(self) -> None:
        self.play(100_000)


if __name__ == "__main__":
    main()
