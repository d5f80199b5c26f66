"""Two ratios of the scheduler, each from paired rounds on two servers."""

import contextlib
import functools
import pathlib
import statistics
import subprocess
import sys
import time
import uuid
from collections.abc import Callable
from typing import Any

from support.api import Api
from support.servers import ROOT, wait_until

from .http_api import Figures
from .native import least, native_load
from .paired import MIN_BASELINE_SHARE, Timing
from .scheduler import DEADLINE_S, SchedulerServer
from .single import figure
from .task_crowd import processor_seconds

MAX_START_RATIO = 2
PYTHON_WORKER = """
import sys, troupe
troupe.connect(sys.argv[1]).worker(jobs=["python"])(lambda task: None).run()
"""


def call(server: SchedulerServer, method: str, **parameters: Any) -> Any:
    return Api(server.http_port).call("tasks", method, **parameters).ok().json


def native_rate(server: SchedulerServer, workers: int, timing: Timing) -> float:
    line = (server.native, workers, 1, timing.duration_s)
    return float(native_load("task_bench", line)["tasks_per_second"])


def worker_rate(server: SchedulerServer, kind: str, tasks: int) -> float:
    """A real worker completes one run. The server's own program is the shell worker."""
    line = ([sys.executable, "-Bc", PYTHON_WORKER, f"127.0.0.1:{server.http_port}"]
            if kind == "python"
            else [server.program, "--server", server.native, "worker", "--shell", "--job", kind])
    call(server, "define_job", job={"name": kind, "tasks": [
        {"name": "t", "shards": tasks, "command": "true" if kind == "shell" else ""}]})
    run = call(server, "start_run", job=kind, key=uuid.uuid4().hex)["run"]
    with subprocess.Popen(line, cwd=ROOT / "runtime/client/python", stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as worker:
        try:
            wait_until(lambda: call(server, "describe_task", job=kind, run=run, task="t")["state"]
                       == "succeeded", f"the {kind} worker's tasks", DEADLINE_S, poll_s=0.2)
        finally:
            worker.terminate()
    attempts = [attempt for task in call(server, "describe_run", job=kind, run=run)["tasks"]
                for attempt in task["attempts"]]
    ends: list[int] = sorted(attempt["ended_ms"] for attempt in attempts)
    return 1000 * (len(ends) - 1) / (ends[-1] - ends[0])


def one_slot(folder: pathlib.Path, timing: Timing, _kinds: list[str],
             baseline: str | None = None) -> Figures:
    """Workers with one slot, beside the baseline if there is one."""
    servers = [SchedulerServer(folder / "one-slot")]
    if baseline:
        servers.append(SchedulerServer(folder / "one-slot-baseline"))
        servers[1].program = baseline
    tasks = min(max(int(200 * timing.duration_s), 20), 900)
    loads: dict[str, Callable[[SchedulerServer], float]] = {
        "a Python worker": functools.partial(worker_rate, kind="python", tasks=tasks),
        "a shell worker": functools.partial(worker_rate, kind="shell", tasks=tasks),
        "a native worker": functools.partial(native_rate, workers=1, timing=timing),
        "four native workers": functools.partial(native_rate, workers=4, timing=timing)}
    figures = []
    with contextlib.ExitStack() as cleanup:
        for server in servers:
            wait_until(Api(cleanup.enter_context(server).http_port).serves, "the HTTP API")
        for name, rate in loads.items():
            rounds = [[rate(server) for server in servers] for _ in range(timing.rounds)]
            figures.append(figure(name, statistics.median(rates[0] for rates in rounds), "1/s"))
            if baseline:
                share = statistics.median(new / old for new, old in rounds)
                label = f"{name}, beside the baseline"
                # Starting processes takes most of a shell worker's time, so its share has no bound.
                figures.append(figure(label, share, "times") if name == "a shell worker"
                               else least(label, share, MIN_BASELINE_SHARE))
    return figures


def start_costs(server: SchedulerServer, starts: int) -> tuple[float, float]:
    """Returns the server's mean processor time, and the median delay, of a start in seconds."""
    used, delays = 0.0, []
    for _ in range(starts):
        before, began = processor_seconds(server.pid), time.perf_counter()
        run = call(server, "start_run", job="crowd", key=uuid.uuid4().hex)["run"]
        delays.append(time.perf_counter() - began)
        used += processor_seconds(server.pid) - before
        call(server, "control", action="cancel_run", job="crowd", run=run)
    return used / starts, statistics.median(delays)


def run_crowd(folder: pathlib.Path, timing: Timing, _kinds: list[str],
              crowd: int = 3000) -> Figures:
    """The start of a job's 3,000th active run, beside that of its 10th."""
    with contextlib.ExitStack() as cleanup:
        servers = []
        for active in (10, crowd):
            server = cleanup.enter_context(SchedulerServer(folder / f"run-crowd-{active}"))
            wait_until(Api(server.http_port).serves, "the HTTP API")
            call(server, "define_job",
                 job={"name": "crowd", "max_active": crowd, "tasks": [{"name": "t"}]})
            for key in range(1, active):
                call(server, "start_run", job="crowd", key=str(key))
            servers.append(server)
        starts = max(int(100 * timing.duration_s), 10)
        rounds = [[start_costs(server, starts) for server in servers] for _ in range(timing.rounds)]
    figures = []
    for index, name in enumerate(("processor time", "delay")):
        costs = [(few[index], many[index]) for few, many in rounds]
        figures += [figure(f"{name} of a start beside 10 runs",
                           1000 * statistics.median(few for few, _ in costs), "ms"),
                    figure(f"{name} beside {crowd} runs, in relation",
                           statistics.median(many / few for few, many in costs), "times",
                           MAX_START_RATIO)]
    return figures


ONE_SLOT = {"one-slot": one_slot}
RUN_CROWD = {"run-crowd": run_crowd}
