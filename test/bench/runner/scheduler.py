"""The scheduler: its throughput, its delays, and the instructions that a task costs."""

import pathlib
import statistics
import threading
import time
from typing import Any

from support.api import Api
from support.ports import free_port
from support.servers import wait_until
from support.webhooks import Receiver

from .ensembles import TroupeEnsemble
from .http_api import Figures
from .instructions import CountedTroupe
from .native import least, native_load
from .paired import Timing
from .servers import Troupe
from .single import figure
from .task_logs import running_worker

MIN_STEPS_PER_S = 5000
MAX_WEBHOOK_MS = 2000
MAX_PER_TASK = 1_000_000
TASKS_PER_RUN = 1000  # As in task_load.cpp.
DEADLINE_S = 30


class SchedulerServer(Troupe):
    """A server with a scheduler below /tasks."""

    configuration = "scheduler.yaml"

    def __init__(self, folder: pathlib.Path, **options: str) -> None:
        self.native = f"127.0.0.1:{free_port()}"
        self.http_port = free_port()
        super().__init__(folder, **{"native.listen": self.native,
                                    "http.listen": f"127.0.0.1:{self.http_port}", **options})


class CountedScheduler(CountedTroupe, SchedulerServer):
    """The same under callgrind."""


def throughput(folder: pathlib.Path, timing: Timing, workers: int, slots: int) -> Figures:
    with SchedulerServer(folder) as server:
        def median_rate(worker_slots: int) -> float:
            line = (server.native, workers, worker_slots, timing.duration_s)
            return float(statistics.median(native_load("task_bench", line)["tasks_per_second"]
                                           for _ in range(timing.rounds)))
        rate = median_rate(slots)
        return [least("steps, median", 3 * rate, MIN_STEPS_PER_S, "1/s"),
                figure("tasks done, median", rate, "1/s"),
                figure("resident then", server.resident_kib() * 1024 / 1e6, "MB"),
                figure("tasks done with one slot, median", median_rate(1), "1/s")]


class FailingJob:
    """A job whose only task writes the time into a file, and fails."""

    def __init__(self, ensemble: TroupeEnsemble, receiver: Receiver) -> None:
        self._ensemble, self._receiver = ensemble, receiver
        self._clock = ensemble.folder.absolute() / "task-clock"
        self._runs = 0
        task = {"name": "t", "max_attempts": 1, "command": f"date +%s.%N > '{self._clock}'; false"}
        self._call("define_job", job={"name": "failing", "tasks": [task],
                                      "on_failure": {"webhook": receiver.url}})

    def _call(self, method: str, **parameters: Any) -> float:
        """Retries while the recipe starts on a new leader. Returns when the last try began."""
        api = Api(self._ensemble.leader().http_port)

        def attempt() -> float:
            began = time.time()
            response = api.call("tasks", method, **parameters)
            return began if response.status != 503 and response.ok() else 0
        return float(wait_until(attempt, method, DEADLINE_S))

    def measure(self, kill_leader: bool = False) -> tuple[float, float]:
        """Returns the milliseconds from `start_run` to the command, and from that to the webhook.

        With `kill_leader`, the leader dies before the receiver answers its post, so the next
        leader's post counts.
        """
        self._runs += 1
        key, leader = str(self._runs), self._ensemble.leader()
        arrivals: list[float] = []
        in_order = threading.Lock()

        def answer(event: Any) -> int:
            arrived = time.time()
            with in_order:
                if event["run"] == f"k-{key}":
                    if kill_leader and not arrivals:
                        leader.kill9()
                    arrivals.append(arrived)
            return 204
        self._receiver.answer = answer
        requested = self._call("start_run", job="failing", key=key)
        counted = 1 if kill_leader else 0
        wait_until(lambda: len(arrivals) > counted, f"the webhook of {key}", DEADLINE_S)
        ran = float(self._clock.read_text())
        if kill_leader:
            leader.start()
        return 1000 * (ran - requested), 1000 * (arrivals[counted] - ran)


def delays(folder: pathlib.Path, timing: Timing, runs: int) -> Figures:
    """Three members and an idle `troupe worker --shell`."""
    receiver = Receiver()
    try:
        with TroupeEnsemble(folder, **{"triggers.webhook_hosts": receiver.host}) as ensemble:
            addresses = ",".join(f"127.0.0.1:{member.native_port}" for member in ensemble.members)
            job = FailingJob(ensemble, receiver)
            with running_worker(addresses):
                job.measure()  # Waits for the worker.
                starts, posts = zip(*(job.measure() for _ in range(runs)))
                failovers = [job.measure(kill_leader=True)[1] for _ in range(timing.rounds)]
    finally:
        receiver.close()
    return [figure("from a run's start to its task's, median", statistics.median(starts), "ms"),
            figure("from a run's start to its task's, maximum", max(starts), "ms"),
            figure("from a failure to its webhook, maximum", max(posts), "ms", MAX_WEBHOOK_MS),
            figure("the same across a leader change, maximum", max(failovers), "ms",
                   MAX_WEBHOOK_MS)]


def scheduler(folder: pathlib.Path, timing: Timing, _kinds: list[str], workers: int = 4,
              slots: int = 64, runs: int = 30) -> Figures:
    """Tasks per second of native workers, and the delays of a task's start and of a webhook."""
    return [*throughput(folder / "scheduler", timing, workers, slots),
            *delays(folder / "scheduler-ensemble", timing, runs)]


def count_tasks(folder: pathlib.Path, tasks: int) -> tuple[int, int]:
    """Returns the instructions of a server's whole life, and the tasks that it completed."""
    with CountedScheduler(folder) as server:
        done = native_load("task_bench", (server.native, 1, 1, 0.1, tasks), deadline_s=900)["tasks"]
        return server.stop_and_count(), done


def task_instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str]) -> Figures:
    """Instructions per task of a native worker with one slot, including the task's creation."""
    short, few = count_tasks(folder / "counted", 100)
    long, many = count_tasks(folder / "counted", 100 + TASKS_PER_RUN)
    return [figure("task of a one-slot worker", (long - short) / (many - few), "instructions",
                   MAX_PER_TASK)]


SCHEDULER = {"scheduler": scheduler, "task-instructions": task_instructions}
