"""Python programs that submit and execute tasks: beside Celery on Redis, and with processes."""

import contextlib
import dataclasses
import importlib.util
import os
import pathlib
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from support.api import Api
from support.servers import ROOT, wait_until

from .http_api import Figures
from .noise import Figure, ratio_at_least, ratio_at_most, sampled
from .paired import Timing
from .queues import QueueTroupe, Redis
from .servers import BenchError
from .task_crowd import processor_seconds

PROGRAMS = ROOT / "test/bench/job_programs"
PARTIES = ("submitter", "server", "worker")
MAX_ROUND_TRIP_RATIO = 1
MIN_RATE_RATIO = 1
MIN_GAIN_OF_SECOND_PROCESS = 1.7
MAX_COST_OF_CHILD = 2
COMPUTING_STEPS = 5_000_000  # About 0.1 s, so that the other parties leave two cores free.
WARM_UP_TASKS = 10


def tree_seconds(pid: int) -> float:
    """The processor time of a process and its living descendants."""
    children = []
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # A thread can end.
            children += (thread / "children").read_text().split()
    return processor_seconds(pid) + sum(tree_seconds(int(child)) for child in children)


@dataclasses.dataclass(frozen=True)
class Reading:
    """The cost of one task, in milliseconds."""

    elapsed: float
    processor: Mapping[str, float]  # By party.


@dataclasses.dataclass(frozen=True)
class System:
    """A server with one submitter and one worker."""

    submitter: subprocess.Popen[str]
    pids: Sequence[int]  # In the order of PARTIES.
    log: pathlib.Path

    def measure(self, bursts: int, size: int) -> Reading:
        assert self.submitter.stdin and self.submitter.stdout
        before = [tree_seconds(pid) for pid in self.pids]
        print(bursts, size, file=self.submitter.stdin, flush=True)
        if not (seconds := self.submitter.stdout.readline()):
            raise BenchError(f"the submitter has failed: {self.log.read_text()[-2000:]}")
        return Reading(1000 * float(seconds) / size,
                       {party: 1000 * (tree_seconds(pid) - used) / (bursts * size)
                        for party, pid, used in zip(PARTIES, self.pids, before)})


@contextlib.contextmanager
def running(kind: str, folder: pathlib.Path, *options: object) -> Iterator[System]:
    """Starts `troupe` or `celery` with an empty server. The options are the worker's."""
    def start(*arguments: object) -> subprocess.Popen[str]:
        line = [sys.executable, "-B", PROGRAMS / f"{kind}_job.py", f"127.0.0.1:{port}", *arguments]
        process = cleanup.enter_context(subprocess.Popen(
            list(map(str, line)), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=output,
            text=True, env=os.environ | {"PYTHONPATH": str(ROOT / "runtime/client/python")}))
        cleanup.callback(process.terminate)
        return process

    with contextlib.ExitStack() as cleanup:
        server: Any = QueueTroupe(folder) if kind == "troupe" else Redis(folder)
        cleanup.enter_context(server)
        port = server.http_port if kind == "troupe" else server.port
        if kind == "troupe":
            wait_until(Api(port).serves, "the HTTP API")
        log = folder / "programs.log"
        output = cleanup.enter_context(log.open("ab"))
        worker, submitter = start("work", *options), start("submit")
        system = System(submitter, (submitter.pid, server.pid, worker.pid), log)
        system.measure(1, WARM_UP_TASKS)
        yield system


def paired_readings(systems: Mapping[str, System], timing: Timing, bursts: int,
                    size: int) -> dict[str, list[Reading]]:
    rounds = [{name: system.measure(bursts, size) for name, system in systems.items()}
              for _ in range(timing.rounds)]
    return {name: [readings[name] for readings in rounds] for name in systems}


def rate(name: str, readings: Sequence[Reading]) -> Figure:
    return sampled(name, (1000 / reading.elapsed for reading in readings), "1/s")


def processor_time(name: str, readings: Sequence[Reading], parties: Sequence[str]) -> Figure:
    return sampled(name, (sum(reading.processor[party] for party in parties)
                          for reading in readings), "ms")


def processor_figures(load: str, readings: Mapping[str, Sequence[Reading]]) -> Figures:
    figures = [processor_time(f"{load}, {kind}, processor time of the {party}", of, [party])
               for kind, of in readings.items() for party in PARTIES]
    if "celery" in readings:
        ours, theirs = (processor_time("", of, PARTIES)["rounds"] for of in readings.values())
        figures.append(sampled(f"{load}, all processor time beside Celery",
                               (own / other for own, other in zip(ours, theirs)), "times"))
    return figures


def celery(folder: pathlib.Path, timing: Timing, kinds: list[str]) -> Figures:
    """Python programs submit and execute empty tasks, beside Celery on Redis."""
    names = ["troupe"] if kinds == ["troupe"] else ["troupe", "celery"]
    if "celery" in names and not all(map(importlib.util.find_spec, ("celery", "redis"))):
        raise BenchError("python3-celery or python3-redis is not installed; `./dev bench celery` "
                         "installs them, and --only troupe leaves them out")
    tasks, figures = max(int(300 * timing.duration_s), 10), []
    for slots, load in ((1, "one slot"), (8, "eight slots")):
        with contextlib.ExitStack() as cleanup:
            systems = {kind: cleanup.enter_context(running(kind, folder / f"{kind}-{slots}", slots))
                       for kind in names}
            if slots == 1:
                readings = paired_readings(systems, timing, tasks // 3, 1)
                trips = [sampled(f"round trip, {kind}", (each.elapsed for each in of), "ms")
                         for kind, of in readings.items()]
                figures += [*trips, *(ratio_at_most("round trip beside Celery", trips[0], theirs,
                                                    MAX_ROUND_TRIP_RATIO) for theirs in trips[1:]),
                            *processor_figures("round trip", readings)]
            readings = paired_readings(systems, timing, 1, tasks)
        rates = [rate(f"{load}, {kind}", of) for kind, of in readings.items()]
        figures += [*rates, *(ratio_at_least(f"{load} beside Celery", rates[0], theirs,
                                             MIN_RATE_RATIO) for theirs in rates[1:]),
                    *processor_figures(load, readings)]
    return figures


def process_workers(folder: pathlib.Path, timing: Timing, _kinds: list[str],
                    steps: int = COMPUTING_STEPS) -> Figures:
    """Python's workers with processes: the gain of a second slot, and the cost of a child."""
    def measure(tasks: int, options: Mapping[str, Sequence[object]]) -> dict[str, list[Reading]]:
        with contextlib.ExitStack() as cleanup:
            systems = {name: cleanup.enter_context(running("troupe", folder / name, *each))
                       for name, each in options.items()}
            readings = paired_readings(systems, timing, 1, tasks)
        return readings

    computing = measure(2 * max(int(5 * timing.duration_s), 1),
                        {"one": (1, "processes", steps), "two": (2, "processes", steps)})
    one, two = (rate(f"computing tasks in {name}", computing[key])
                for key, name in (("one", "one process"), ("two", "two processes")))
    figures = [one, two, ratio_at_least("two processes beside one", two, one,
                                        MIN_GAIN_OF_SECOND_PROCESS)]
    empty = measure(max(int(300 * timing.duration_s), 10),
                    {"thread": (1, "threads"), "child": (1, "processes")})
    thread, child = (processor_time(f"processor time of an empty task in a {name}", of, ["worker"])
                     for name, of in empty.items())
    return [*figures, thread, child,
            ratio_at_most("a child beside a thread", child, thread, MAX_COST_OF_CHILD),
            *(rate(f"empty tasks in a {name}", of) for name, of in empty.items())]


PYTHON_JOBS = {"celery": celery, "process-workers": process_workers}
