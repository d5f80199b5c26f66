"""The serving thread's longest turn at large sizes, and the cost of a task beside busy jobs."""

import contextlib
import datetime
import functools
import os
import pathlib
import shutil
import time
import uuid
from collections.abc import Callable, Iterator
from typing import Any

from support.api import Api
from support.ports import free_port
from support.servers import wait_until
from support.task_worker import TaskWorker, calls_of

from .backlog import PARAMETERS, call_all
from .http_api import Figures
from .instructions import CountedTroupe
from .paired import Timing
from .quiet_client import QuietClient, p99
from .servers import BenchError, Troupe, binary
from .session import LONG_SESSIONS, TIMEOUT_MS
from .single import figure

MAX_TURN_MS = 20
MAX_LOCK_P99_MS = 10
MAX_BUSY_RATIO = 2
RESULTS, REMOVED_RUNS, ENTITIES = 3_000_000, 1_000_000, 300_000
QUICK_SCALE = 0.1
MIN_RECORDED_MS = 1.0  # The meter omits shorter turns.
SLOTS = 256
FILL_BATCH = 20_000
DEADLINE_S = 1800


def http_options(api: Api) -> dict[str, str]:
    """The worker pauses while runs are started, which must not count as a stall."""
    return {**LONG_SESSIONS, "http.listen": f"127.0.0.1:{api.port}", "tasks.rebalance": "0s"}


def await_scheduler(api: Api) -> None:
    wait_until(lambda: api.serves() and api.call("tasks", "list_jobs").status == 200,
               "the scheduler", DEADLINE_S)


def define_job(api: Api, name: str, max_active: int = 100) -> None:
    api.call("tasks", "define_job", job={"name": name, "max_active": max_active,
                                         "backlog": 1_000_000, "tasks": [{"name": "t"}]}).ok()


def make_worker(api: Api, slots: int, *labels: str) -> TaskWorker:
    return TaskWorker(calls_of(api.session(TIMEOUT_MS)), uuid.uuid4().hex, jobs=["*"], slots=slots,
                      labels=labels)


def is_archived(api: Api, job: str, run: str) -> bool:
    return bool(calls_of(api)("describe_run", job=job, run=run)["summary"]["archived"])


def await_archive(api: Api, job: str, late_run: str) -> None:
    """A job's newest run is not archived. A list of many runs would add to the server's work, so
    this first waits for `late_run`, which has finished shortly before the newest."""
    wait_until(lambda: is_archived(api, job, late_run), "a late run's archiving", DEADLINE_S, 0.2)
    wait_until(lambda: len(calls_of(api)("list_runs", job=job, skip_history=True, limit=2)["runs"])
               <= 1, "the archiving of all runs", DEADLINE_S, 0.2)


class MeteredTroupe(Troupe):
    """A server whose long turns are recorded. A second one in a folder has the first one's data."""

    def __init__(self, folder: pathlib.Path, keep_runs: str = "720h") -> None:
        self.api = Api(free_port())
        super().__init__(folder, **http_options(self.api), **{"tasks.keep_runs": keep_runs})
        self._turns = self.folder.absolute() / "turns"
        self.variables |= {"LD_PRELOAD": binary("turn_meter.so"),
                           "TURN_METER_FILE": str(self._turns)}

    def longest_turn_ms(self, since: float) -> float:
        turns = [line.split() for line in self._turns.read_text("ascii").splitlines()]
        return max((float(length) for start, length in turns if float(start) >= since),
                   default=MIN_RECORDED_MS)

    def leading_since(self) -> float:
        """Earlier turns load the data, which a member has done before it becomes the leader."""
        line = [line for line in self.log_path.read_text().splitlines() if " leading " in line][-1]
        return datetime.datetime.fromisoformat(line.split()[0]).timestamp()

    def finish_runs(self, count: int) -> tuple[str, str]:
        """Returns the first run and a late one. The keys are random, as those of the libraries."""
        worker, first_runs, completed = make_worker(self.api, SLOTS), [], []
        for first in range(0, count, FILL_BATCH):
            size = min(FILL_BATCH, count - first)
            call_all(self.api.port, "start_run", (
                {"job": "j", "key": uuid.uuid4().hex, "parameters": PARAMETERS}
                for _ in range(size)))
            completed = worker.complete(size)
            first_runs.append(completed[0]["run"])
        worker.leave()
        return first_runs[0], completed[-3 * SLOTS:][0]["run"]


@contextlib.contextmanager
def serving(folder: pathlib.Path, keep_runs: str = "720h") -> Iterator[MeteredTroupe]:
    """Keeps the data, and allows for the time that a large state takes to load."""
    server = MeteredTroupe(folder, keep_runs)
    server.spawn()
    try:
        server.wait_for_service(time.monotonic() + DEADLINE_S)
        await_scheduler(server.api)
        yield server
    finally:
        server.kill9()


def turn_figure(name: str, server: MeteredTroupe, since: float) -> dict[str, Any]:
    return dict(figure(f"longest turn, {name}", server.longest_turn_ms(since), "ms", MAX_TURN_MS))


def archive_runs(folder: pathlib.Path, runs: int, late_run: str) -> Figures:
    with serving(folder, keep_runs="0s") as server, QuietClient(server.port) as client:
        await_archive(server.api, "j", late_run)
        during = client.collect()
        turn = turn_figure(f"{runs:,} runs archived", server, server.leading_since())
        alone = client.collect(after_s=min(5, runs / 10_000))
    if failure := during.failure or alone.failure:
        raise BenchError(f"the quiet client has failed: {failure}")
    return [turn, figure("lock p99 afterwards", p99(alone.latencies_ms["lock"]), "ms"),
            figure("lock p99 while archiving", p99(during.latencies_ms["lock"]), "ms",
                   MAX_LOCK_P99_MS)]


def delete_runs(folder: pathlib.Path, runs: int) -> Figures:
    with serving(folder) as server:
        since = time.time()
        server.api.call("tasks", "control", action="delete_job", job="j").ok()
        wait_until(lambda: not calls_of(server.api)("list_jobs").get("deleted_jobs"),
                   "the removal of the runs", DEADLINE_S, 0.2)
        return [turn_figure(f"{runs:,} runs deleted", server, since)]


def lead_anew(folder: pathlib.Path, results: int, first_run: str) -> Figures:
    """The leader also completes runs, and lists some, for which it must sort them all."""
    with serving(folder) as server:
        server.finish_runs(SLOTS)
        server.api.call("tasks", "list_runs", job="j").ok()
        server.finish_runs(SLOTS)
        if is_archived(server.api, "j", first_run):
            raise BenchError(f"the tree has no room for {results:,} results")
        return [turn_figure(f"a new leader with {results:,} results", server,
                            server.leading_since())]


def run_turns(folder: pathlib.Path, removed_runs: int, results: int) -> Figures:
    with serving(folder / "results") as server:
        define_job(server.api, "j")
        first_run, late_run = server.finish_runs(removed_runs)
    figures = []
    removals: list[Callable[[pathlib.Path, int], Figures]] = [
        functools.partial(archive_runs, late_run=late_run), delete_runs]
    for remove in removals:
        shutil.copytree(folder / "results", folder / "copy")
        os.sync()  # Otherwise the server's syncs wait for the copy.
        figures += remove(folder / "copy", removed_runs)
        shutil.rmtree(folder / "copy")
    with serving(folder / "results") as server:
        server.finish_runs(results - removed_runs)
    return [*figures, *lead_anew(folder / "results", results, first_run)]


def list_entities(folder: pathlib.Path, entities: int) -> Figures:
    with serving(folder) as server:
        host, member = server.api.session(TIMEOUT_MS), {"group": "g", "member": "m"}
        joined = host.call("groups", "join", **member, fixed_partitions=1, durable=True).ok().json
        grant, = wait_until(lambda: host.call(
            "groups", "assignment", **member, incarnation=joined["incarnation"]).ok().json["owned"],
            "the partition")
        call_all(server.api.port, "save_state", (
            {"group": "g", "key": f"entity-{number}", "token": grant["token"], "sets_state": True,
             "state": PARAMETERS} for number in range(entities)), "groups")
        since, listed, after = time.time(), 0, ""
        while after or not listed:
            page = server.api.call("groups", "list_states", group="g", after=after).ok().json
            listed, after = listed + len(page["states"]), page["next"]
        if listed != entities:
            raise BenchError(f"the pages have {listed} of {entities} entities")
        return [turn_figure(f"{entities:,} entities listed", server, since)]


def long_turns(folder: pathlib.Path, timing: Timing, _kinds: list[str],
               scale: float = 1.0) -> Figures:
    """The longest turn of the serving thread, with millions of runs and many entities."""
    scale *= QUICK_SCALE if timing.quick else 1
    return [*run_turns(folder / "turns", round(scale * REMOVED_RUNS), round(scale * RESULTS)),
            *list_entities(folder / "entities", round(scale * ENTITIES))]


def count_beside(folder: pathlib.Path, jobs: int, runs: int, tasks: int) -> int:
    """Returns the instructions of a server's whole life."""
    api = Api(free_port())
    with CountedTroupe(folder, **http_options(api)) as server:
        await_scheduler(api)
        for number in range(jobs):
            define_job(api, f"j{number}")
        call_all(api.port, "start_run", (
            {"job": f"j{number % jobs}", "key": str(number), "parameters": PARAMETERS}
            for number in range(runs)))
        make_worker(api, slots=1).complete(tasks)
        return int(server.stop_and_count())


def busy_jobs(folder: pathlib.Path, _timing: Timing, _kinds: list[str]) -> Figures:
    """Instructions per task of a worker with one slot, while 2 and 200 jobs have a backlog."""
    runs, short, long = 2000, 50, 450
    few, many = ((count_beside(folder / "busy", jobs, runs, long) -
                  count_beside(folder / "busy", jobs, runs, short)) / (long - short)
                 for jobs in (2, 200))
    return [figure("task beside 2 busy jobs", few, "instructions"),
            figure("task beside 200 busy jobs", many, "instructions"),
            figure("200 busy jobs against 2", many / few, "times", MAX_BUSY_RATIO)]


TURNS = {"long-turns": long_turns, "busy-jobs": busy_jobs}
