"""Where the runs of a backlog go, and how a server responds beside a million of them."""

import concurrent.futures
import itertools
import pathlib
import threading
import time
import uuid
from collections.abc import Iterable
from typing import Any

from support.api import Api
from support.ports import free_port
from support.servers import wait_until
from support.task_worker import POLL_MS, TaskWorker, calls_of

from .backlog import PARAMETERS
from .http_api import Figures
from .noise import sampled
from .paired import Timing
from .servers import BenchError, Troupe
from .single import MILLION, figure
from .turns import (DEADLINE_S, QUICK_SCALE, SLOTS, await_scheduler, define_job, http_options,
                    make_worker, serving, turn_figure)

REGIONS = ("north", "east", "south", "west")
CENTRE_SLOTS = 8
MIN_CHEAP_PERCENT = 95
MAX_TAKEOVER_S = 0.2
MAX_ACTIVE = 3000
CALL_RUNS = 1000


def start_runs(api: Api, job: str, runs: Iterable[dict[str, Any]]) -> None:
    """Makes one call at a time. The server may accept only the first part of a call."""
    remaining = iter(runs)
    while batch := list(itertools.islice(remaining, CALL_RUNS)):
        while batch:
            del batch[:calls_of(api)("start_runs", job=job, runs=batch)["accepted"]]


def submit_parcels(api: Api, count: int, job_per_region: bool) -> None:
    for region in REGIONS:
        costs: dict[str, Any] = {"costs": [{"name": name, "amount": 0 if name == region else 5}
                                           for name in REGIONS]}
        job, of_task, of_run = (region, costs, {}) if job_per_region else ("deliver", {}, costs)
        calls_of(api)("define_job", job={"name": job, "max_active": MAX_ACTIVE, "backlog": count,
                                         "tasks": [{"name": "t", **of_task}]})
        start_runs(api, job, ({"key": f"{region}-{number}", **of_run}
                              for number in range(count // len(REGIONS))))


def cheap_percent(folder: pathlib.Path, count: int, job_per_region: bool) -> float:
    """The centres work at their own pace, until all parcels are delivered."""
    def work(region: str, centre: TaskWorker) -> None:
        try:
            while len(is_cheap) < count and not ended.is_set():
                if time.monotonic() > deadline:
                    raise BenchError(f"the centres have got {len(is_cheap)} of {count} parcels")
                is_cheap.extend([task["run"].startswith(f"k-{region}-")
                                 for task in centre.complete_some(wait_ms=100)])
        finally:
            ended.set()

    api, ended, deadline = Api(free_port()), threading.Event(), time.monotonic() + DEADLINE_S
    is_cheap: list[bool] = []
    with Troupe(folder, **http_options(api)):
        await_scheduler(api)
        submit_parcels(api, count, job_per_region)
        centres = [make_worker(api, CENTRE_SLOTS, region) for region in REGIONS]
        with concurrent.futures.ThreadPoolExecutor(len(REGIONS)) as threads:
            list(threads.map(work, REGIONS, centres))
    if len(is_cheap) != count:
        raise BenchError(f"the centres have delivered {len(is_cheap)} parcels instead of {count}")
    return 100 * sum(is_cheap) / count


def regions(folder: pathlib.Path, timing: Timing, _kinds: list[str],
            count: int = 20_000) -> Figures:
    """Four regions have equal backlogs: the share of the parcels that reach their cheap centre."""
    shares = [sampled(f"parcels at their cheap centre, {name}",
                      (cheap_percent(folder / "regions", count, job_per_region)
                       for _ in range(timing.rounds)), "%")
              for name, job_per_region in (("a job for each region", True), ("one job", False))]
    return [share | {"least": MIN_CHEAP_PERCENT, "holds": share["value"] >= MIN_CHEAP_PERCENT}
            for share in shares]


def backlog_turns(folder: pathlib.Path, timing: Timing, _kinds: list[str],
                  runs: int = MILLION) -> Figures:
    """A new leader's time to serve, and the longest turns, beside a million waiting runs."""
    runs = round(runs * (QUICK_SCALE if timing.quick else 1))
    subject = f"{runs:,} waiting runs"
    with serving(folder / "backlog") as server:
        define_job(server.api, "j", MAX_ACTIVE)
        since = time.time()
        start_runs(server.api, "j", ({"key": uuid.uuid4().hex, "parameters": PARAMETERS}
                                     for _ in range(runs)))
        figures = [turn_figure(f"{subject} started in bulk", server, since)]
    with serving(folder / "backlog") as server:
        worker = make_worker(server.api, SLOTS)
        if not worker.poll(POLL_MS):
            raise BenchError(f"a new leader has assigned none of {subject}")
        since = time.time()
        figures += [figure(f"a new leader serves, {subject}", since - server.leading_since(), "s",
                           MAX_TAKEOVER_S),
                    turn_figure(f"a new leader with {subject}", server, server.leading_since())]
        worker.complete(runs // 50)
        worker.leave()
        figures.append(turn_figure(f"reports of {SLOTS} slots beside {subject}", server, since))
        call, since = calls_of(server.api), time.time()
        call("delete_backlog", job="j", all_tenants=True)
        wait_until(lambda: "backlog" not in call("describe_job", job="j")["summary"],
                   "the clean-up", DEADLINE_S, 0.2)
        return [*figures, turn_figure(f"{subject} deleted", server, since)]


DISPATCH = {"regions": regions, "backlog-turns": backlog_turns}
