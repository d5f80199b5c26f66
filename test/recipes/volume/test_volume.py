#!/usr/bin/python3
"""Three tenants submit parcels to three members, while centres and leaders come and go."""

import concurrent.futures
import dataclasses
import json
import pathlib
import random
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable, Sequence
from typing import Any

from support.case import Worker, main
from support.ensemble import Ensemble
from support.python_package import troupe
from support.servers import wait_until

FOLDER = pathlib.Path(__file__).parent
LARGE, SMALL = "giant", ("baker", "florist")
Span = tuple[float, float]


@dataclasses.dataclass
class Parcel:
    number: int
    tenant: str
    priority: int
    delay_s: float
    submitted_ms: int = 0
    assigned_ms: int = 0  # Of the first attempt.
    ended_ms: int = 0
    attempts: int = 0

    @property
    def key(self) -> str:
        return f"order:{self.number}"


def make_parcels(count: int) -> list[Parcel]:
    """The large tenant's parcels come first. Every tenth parcel has a start time."""
    chance = random.Random(count)
    tenants = [LARGE] * (count * 9 // 10) + [*SMALL] * (count // 20)
    return [Parcel(number, tenant, chance.choices((1, 5, 9), (6, 3, 1))[0],
                   1 + chance.random() * (3 + count / 2000) if chance.random() < 0.1 else 0)
            for number, tenant in enumerate(tenants)]


def for_each(parcels: Sequence[Parcel], work: Callable[[Parcel], None], threads: int = 8) -> None:
    def share(first: int) -> None:
        for parcel in parcels[first::threads]:
            work(parcel)
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(share, range(threads)))


class Volume(unittest.TestCase):

    deadline_s = 0

    def setUp(self) -> None:
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        self.servers = ",".join(f"127.0.0.1:{member.http_port}"
                                for member in self.ensemble.members.values())
        self.client = self.enterContext(troupe.connect(self.servers, timeout=60))
        self.tasks, self.job = self.client.recipe("tasks"), self.client.job("deliver")
        self.tasks.define_job(job={"name": "deliver", "max_active": 100, "backlog": 100_000,
                                   "worker_grace_ms": 1000, "tasks": [{"name": "drive"}]})
        self.cycles_path = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "cycles")
        self.quiet_client = self.start("quiet_client.py", stdin=subprocess.PIPE,
                                       stdout=self.enterContext(self.cycles_path.open("w")))
        self.elections: list[Span] = []

    def start(self, script: str, *arguments: str, **streams: Any) -> subprocess.Popen[bytes]:
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", FOLDER / script, self.servers, *arguments], **streams))
        self.addCleanup(process.kill)
        return process

    def submit(self, parcel: Parcel) -> None:
        parcel.submitted_ms = int(time.time() * 1000)
        self.job.start({"parcel": parcel.number}, key=parcel.key, tenant=parcel.tenant,
                       priority=parcel.priority, delay=parcel.delay_s or None)

    def await_result(self, parcel: Parcel) -> None:
        result = json.loads(self.job.run(parcel.key).result(timeout=self.deadline_s))
        self.assertEqual(result["parcel"], parcel.number)

    def read(self, parcel: Parcel) -> None:
        """Checks that exactly one attempt has completed, and that the result is that attempt's."""
        run = {"job": "deliver", "run": f"k-{parcel.key}"}
        described = self.tasks.describe_run(**run)
        self.assertEqual(described["summary"]["state"], "succeeded", parcel)
        [attempts] = [task["attempts"] for task in described["tasks"]]
        [completed] = [each for each in attempts if each["reason"] == "completed"]
        self.assertEqual(json.loads(self.tasks.describe_task(**run, task="drive")["result"]),
                         {"parcel": parcel.number, "fence": int(completed["fence"])})
        parcel.assigned_ms, parcel.ended_ms = attempts[0]["assigned_ms"], completed["ended_ms"]
        parcel.attempts = len(attempts)

    def await_load(self, holds: Callable[[int], bool], what: str) -> None:
        """`holds` gets the number of runs that have not ended."""
        def unfinished() -> int:
            [job] = self.tasks.list_jobs()["jobs"]
            return int(job["active_runs"] + (job.get("backlog") or {"runs": 0})["runs"])
        wait_until(lambda: holds(unfinished()), what, self.deadline_s, 0.1)

    def kill_leader(self) -> None:
        start = time.monotonic()
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.ensemble.start_all()
        self.elections.append((start, time.monotonic()))

    def pile_up(self, parcels: list[Parcel]) -> None:
        """No centre is open yet, so the small tenants find the large one's whole burst waiting."""
        submitter = Worker(for_each, parcels, self.submit)
        self.await_load(lambda runs: runs >= len(parcels) // 3 or not submitter.is_alive(),
                        "a third of the parcels")
        self.kill_leader()
        submitter.finish(self.deadline_s)

    def deliver(self, waiting: list[Parcel], booked: list[Parcel]) -> None:
        def await_share(percent: int) -> None:
            self.await_load(lambda runs: runs <= len(waiting) * percent // 100,
                            f"{percent} % of the parcels to be left")
        small_tenants = Worker(for_each, [each for each in waiting if each.tenant in SMALL],
                               self.await_result, 30)
        north, south = (self.start("centre.py", name) for name in ("north", "south"))
        for_each(booked, self.submit)
        await_share(80)
        north.terminate()
        self.start("centre.py", "east")
        await_share(60)
        self.kill_leader()
        await_share(35)
        south.kill()
        self.start("centre.py", "west")
        await_share(0)
        small_tenants.finish(self.deadline_s)

    def cycles(self) -> list[Span]:
        lines = self.cycles_path.read_text().split("\n")[:-1]
        return [(float(line.split()[0]), float(line.split()[1])) for line in lines]

    def measure(self, phase: str, work: Callable[[], object]) -> None:
        """Prints the phase's duration, and the quiet client's lock cycles outside the elections."""
        begin = time.monotonic()
        work()
        took = sorted(1000 * (end - start) for start, end in self.cycles() if start >= begin
                      and all(end < first or last < start for first, last in self.elections))
        locks = (f"{len(took)} lock cycles, median {took[len(took) // 2]:.1f} ms, "
                 f"p99 {took[len(took) * 99 // 100]:.1f} ms" if took else "no lock cycle")
        print(f"{phase}: {time.monotonic() - begin:.1f} s; {locks}", flush=True)

    def play(self, count: int) -> list[Parcel]:
        """Returns the parcels without a start time."""
        self.deadline_s = 120 + count // 50
        parcels = make_parcels(count)
        waiting = [parcel for parcel in parcels if not parcel.delay_s]
        booked = [parcel for parcel in parcels if parcel.delay_s]
        self.measure("idle", lambda: wait_until(lambda: len(self.cycles()) > 100 + count // 100,
                                                "the first lock cycles", self.deadline_s, 0.1))
        self.measure("submitting", lambda: self.pile_up(waiting))
        self.measure("delivering", lambda: self.deliver(waiting, booked))
        self.measure("reading", lambda: for_each(parcels, self.read))
        self.quiet_client.communicate(timeout=60)
        self.assertEqual(self.quiet_client.returncode, 0)

        self.assertEqual([parcel for parcel in booked if parcel.assigned_ms
                          < parcel.submitted_ms + int(parcel.delay_s * 1000)], [])
        # A killed centre delays its parcels' ends by seconds, so the assignments show the order.
        last_small = max(parcel.assigned_ms for parcel in waiting if parcel.tenant in SMALL)
        later = sum(parcel.assigned_ms > last_small for parcel in waiting)
        print(f"{later} parcels came after the small tenants' last; "
              f"{sum(parcel.attempts > 1 for parcel in parcels)} needed another attempt")
        self.assertGreater(later, count // 4)
        return waiting

    def test_small(self) -> None:
        self.play(1500)

    def test_full_size(self) -> None:
        waiting = self.play(100_000)
        first = min(parcel.ended_ms for parcel in waiting)
        ends = {tenant: max(each.ended_ms - first for each in waiting if each.tenant == tenant)
                for tenant in (*SMALL, LARGE)}
        print(f"each tenant's last result, in ms after the first of all: {ends}")
        self.assertLess(max(ends[tenant] for tenant in SMALL), ends[LARGE])


if __name__ == "__main__":
    main()
