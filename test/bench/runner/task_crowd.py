"""What a task costs the server beside idle workers and jobs that no worker matches."""

import contextlib
import ctypes
import pathlib
import resource
import statistics
import time
from collections.abc import Iterator

from support.api import Api
from support.ports import free_port
from support.servers import wait_until

from .http_api import Figures
from .noise import sampled
from .paired import Timing
from .servers import BenchError, Troupe
from .session import LONG_SESSIONS, TIMEOUT_MS
from .single import figure

SMALL_CROWD = 10
MAX_RATIO = 2
POLL_MS = 30_000
MAX_ROUND_S = 15  # A round must end before the idle workers' polls do.
MAX_TASKS = 7000  # A job keeps at most 8,000 runs outside its history.
WORKER = "active"  # It states a lower load than the idle workers, so it gets each task.


def processor_seconds(pid: int) -> float:
    """Of all threads, and more precise than the ticks in /proc."""
    clock = ctypes.c_int()
    if ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
        raise BenchError(f"cannot read the processor time of process {pid}")
    return time.clock_gettime(clock.value)


def registered(api: Api, worker: str) -> Api:
    session: Api = api.session(TIMEOUT_MS)
    session.call("tasks", "register", worker=worker, jobs=["*"], slots=1,
                 load=int(worker != WORKER)).ok()
    return session


def polling_workers(api: Api) -> int:
    components = api.page("/status").ok().json["components"]
    return next(int(one["facts"]["workers_polling"]) for one in components
                if one["name"] == "tasks")


@contextlib.contextmanager
def crowd(api: Api, size: int) -> Iterator[None]:
    """Each idle worker has its own session and a waiting poll."""
    workers = {f"idle{number}": registered(api, f"idle{number}") for number in range(size)}
    for number in range(size):
        job = {"name": f"unmatched{number}", "tasks": [{"name": "t", "labels": ["absent"]}]}
        api.call("tasks", "define_job", job=job).ok()
        api.call("tasks", "start_run", job=job["name"], key="1").ok()
    with contextlib.ExitStack() as polls:
        for name, session in workers.items():
            polls.callback(session.start("POST", "/recipes/tasks/poll",
                                         {"worker": name, "wait_ms": POLL_MS}).close)
        wait_until(lambda: polling_workers(api) == size, "the idle workers' polls")
        yield
        if polling_workers(api) != size:
            raise BenchError("an idle worker's poll has ended early; lower --duration")


def run_task(worker: Api, key: int) -> None:
    worker.call("tasks", "start_run", job="measured", key=str(key)).ok()
    task, = worker.call("tasks", "poll", worker=WORKER, wait_ms=POLL_MS).ok().json["assignments"]
    claim = {field: task[field] for field in ("name", "attempt", "fence")}
    for state in ("running", "succeeded"):
        worker.call("tasks", "report", worker=WORKER, reports=[{**claim, "state": state}]).ok()


def task_microseconds(folder: pathlib.Path, duration_s: float, size: int) -> float:
    api = Api(free_port())
    options = {**LONG_SESSIONS, "http.listen": f"127.0.0.1:{api.port}",
               "http.max_connections": "4096", "tasks.preempt": "true"}
    with Troupe(folder, **options) as server:
        job = {"name": "measured", "tasks": [{"name": "t"}]}
        wait_until(lambda: api.serves() and api.call("tasks", "define_job", job=job).status == 200,
                   "the scheduler")
        worker = registered(api, WORKER)
        with crowd(api, size):
            run_task(worker, 0)
            tasks, before = 0, processor_seconds(server.pid)
            deadline = time.monotonic() + min(duration_s, MAX_ROUND_S)
            while tasks == 0 or (tasks < MAX_TASKS and time.monotonic() < deadline):
                tasks += 1
                run_task(worker, tasks)
            return 1e6 * (processor_seconds(server.pid) - before) / tasks


def task_crowd(folder: pathlib.Path, timing: Timing, _kinds: list[str],
               size: int = 1000) -> Figures:
    """Processor time per task, beside 10 and 1,000 idle workers and as many unmatched jobs."""
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    rounds = [[task_microseconds(folder / "task-crowd", timing.duration_s, count)
               for count in (SMALL_CROWD, size)] for _ in range(timing.rounds)]
    small, large = zip(*rounds)
    ratio = statistics.median(many / few for few, many in rounds)
    return [sampled("task in a small crowd", small, "µs"),
            sampled("task in a large crowd", large, "µs"),
            figure("large crowd against small", ratio, "times", MAX_RATIO)]


TASK_CROWD = {"task-crowd": task_crowd}
