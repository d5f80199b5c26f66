"""The same loads through each client library: their rates, and what they cost the server."""

import contextlib
import dataclasses
import math
import operator
import pathlib
import time
from collections.abc import Sequence

from support.api import Api
from support.python_package import CuttingProxy, troupe
from support.servers import wait_until

from .bulk_jobs import SLOTS, bullmq_program, require_bullmq
from .consumers import require_empty
from .http_api import Figures
from .noise import Figure, ratio_at_least, ratio_at_most, sampled
from .paired import Timing
from .programs import build_program, output_of
from .queues import QueueTroupe, Redis
from .servers import BenchError
from .single import figure

LIBRARIES = ("C++", "Go", "Java", "Node.js", "Python", "asyncio")
MISSING_ROLES = {"C++": ("topic", "lock", "check"), "asyncio": ("topic",)}
POOLS = {"work": "task pool", "queue": "actor pool"}  # The programs of C++.
MAX_BATCH, MAX_BATCH_BYTES = 100, 500_000
MAX_WAITING_BYTES = 50_000_000  # A topic keeps 64 MiB.
RESULTS = 1000
MAX_RESULT_REQUESTS = 20
MAX_WORST_TO_BEST = 1.5
MAX_SUBMITTING_TO_BULLMQ = 0.5
MIN_RATE_TO_BULLMQ = 1


@dataclasses.dataclass(frozen=True)
class Load:
    label: str
    role: str
    per_second: int  # The items for each second of a round.
    size: int = 10
    setting: int = 0

    def count(self, timing: Timing) -> int:
        return min(math.ceil(self.per_second * timing.duration_s),
                   MAX_WAITING_BYTES // 2 // self.size)


LOADS = (
    Load("worker with 32 slots, 10 B", "work", 2000, setting=32),
    Load("worker, 10 B", "work", 400, setting=1),
    Load("worker, 64 KB", "work", 100, 64_000, setting=1),  # Parameters have at most 64 KiB.
    Load("queue consumer, 10 B", "queue", 500),
    Load("queue consumer, 100 KB", "queue", 100, 100_000),
    Load("topic consumer, 10 B", "topic", 5000),
    Load("topic consumer, 100 KB", "topic", 100, 100_000),
    Load("lock cycle", "lock", 300))


def processor_seconds(pid: int) -> float:
    """Reads the clock that `clock_getcpuclockid` would return. /proc counts only in ticks."""
    return time.clock_gettime(~pid << 3 | 2)


class Trial:
    """One library on an empty server."""

    def __init__(self, name: str, programs: dict[str, list[object]], server: QueueTroupe) -> None:
        wait_until(Api(server.http_port).serves, "the HTTP API")
        self._name = name
        self._programs = programs
        self._server = server
        self._address = f"127.0.0.1:{server.native_port if name == 'C++' else server.http_port}"
        self._runs = 0

    def measure(self, load: Load, timed: int) -> tuple[float, float]:
        """Returns the items per second, and the server's microseconds for each."""
        warm_up = [timed] if self._name == "Java" else []
        count = timed + sum(warm_up)
        with troupe.connect(f"127.0.0.1:{self._server.http_port}") as client:
            self._fill(client, load, count)
            before = processor_seconds(self._server.pid)
            program = self._programs[POOLS[load.role] if self._name == "C++" else self._name]
            seconds = float(output_of([*program, self._address, load.role, count, load.setting,
                                       *warm_up]).split()[0])
            spent = processor_seconds(self._server.pid) - before
            if load.role == "queue":
                require_empty(self._server, self._name)
            elif load.role == "topic" and client.topic("bench").stats().groups["bench"].lag:
                raise BenchError(f"verify: {self._name} has not committed every message")
        return (timed - 1) / seconds, spent / count * 1e6

    def _fill(self, client: "troupe.Client", load: Load, count: int) -> None:
        if load.role == "work":
            numbers = range(self._runs + 1, self._runs + count + 1)
            self._runs += count
            client.job("bench").define().start_many(
                (str(number).zfill(load.size) for number in numbers),
                key=lambda text: f"p{text.lstrip('0')}")
        elif load.role != "lock":
            add = (client.queue("bench").put_many if load.role == "queue"
                   else client.topic("bench").publish_many)
            batch = min(MAX_BATCH, MAX_BATCH_BYTES // load.size)
            for first in range(0, count, batch):
                add(["x" * load.size] * min(batch, count - first))

    def result_requests(self) -> int:
        """Returns the calls of the scheduler that read and verify the first runs' results."""
        with contextlib.closing(CuttingProxy(self._server.http_port)) as proxy:
            proxy.requests = []
            output_of([*self._programs[self._name], proxy.url, "check", min(self._runs, RESULTS),
                       0])
            return b"".join(proxy.requests).count(b" /v1/recipes/")


def worst_to_best(load: Load, times: Sequence[Figure]) -> Figure:
    ranked = sorted(times, key=operator.itemgetter("value"))
    return ratio_at_most(f"{load.label}, server time, worst library to best", ranked[-1], ranked[0],
                         MAX_WORST_TO_BEST)


def beside_bullmq(folder: pathlib.Path, timing: Timing, node: list[object], count: int) -> Figures:
    """Node.js submits runs in bulk and then executes them, with Troupe and with BullMQ."""
    def measure(program: list[object]) -> tuple[float, float]:
        submitting = float(output_of([*program, "submit", count, 0]))
        began = time.monotonic()
        output_of([*program, "work", count, SLOTS])
        rate = count / (time.monotonic() - began)
        output_of([*program, "check", min(count, RESULTS), 0])
        return submitting, rate

    ours, theirs = [], []
    for _ in range(timing.rounds):
        with QueueTroupe(folder / "node") as server:
            wait_until(Api(server.http_port).serves, "the HTTP API")
            ours.append(measure([*node, f"127.0.0.1:{server.http_port}"]))
        with Redis(folder / "bullmq") as redis:
            theirs.append(measure(bullmq_program(redis)))
    figures = []
    for index, (subject, unit, ratio, target) in enumerate((
            (f"submitting {count:,} runs", "s", ratio_at_most, MAX_SUBMITTING_TO_BULLMQ),
            (f"worker with {SLOTS} slots", "1/s", ratio_at_least, MIN_RATE_TO_BULLMQ))):
        own, other = (sampled(f"{subject}, {name}", (each[index] for each in rounds), unit)
                      for name, rounds in (("Node.js", ours), ("BullMQ", theirs)))
        figures += [own, other, ratio(f"{subject}, Node.js to BullMQ", own, other, target)]
    return figures


def libraries(folder: pathlib.Path, timing: Timing, kinds: list[str],
              names: Sequence[str] = LIBRARIES, bulk_count: int = 100_000) -> Figures:
    """Each library's worker, queue consumer, topic consumer and lock cycle."""
    if has_bullmq := kinds != ["troupe"] and "Node.js" in names:
        require_bullmq()
    programs = {program: build_program(program, folder / "programs" / program) for name in names
                for program in (POOLS.values() if name == "C++" else [name])}
    readings: dict[Load, dict[str, list[tuple[float, float]]]] = {load: {} for load in LOADS}
    requests = {}
    for _ in range(timing.rounds):
        for name in names:
            missing = MISSING_ROLES.get(name, ())
            with QueueTroupe(folder / "libraries") as server:
                trial = Trial(name, programs, server)
                for load in LOADS:
                    if load.role not in missing:
                        readings[load].setdefault(name, []).append(
                            trial.measure(load, load.count(timing)))
                if "check" not in missing:
                    requests[name] = trial.result_requests()
    figures = []
    for load, by_name in readings.items():
        rates, times = ([sampled(f"{load.label}, {name}{suffix}", (each[index] for each in rounds),
                                 unit) for name, rounds in by_name.items()]
                        for index, suffix, unit in ((0, "", "1/s"), (1, ", server time", "µs")))
        figures += [*rates, *times, *([worst_to_best(load, times)] if load.role == "work" else [])]
    figures += [figure(f"reading {RESULTS:,} results, {name}", count, "requests",
                       MAX_RESULT_REQUESTS) for name, count in requests.items()]
    if has_bullmq:
        figures += beside_bullmq(folder, timing, programs["Node.js"], bulk_count)
    return figures


CLIENT_LIBRARIES = {"libraries": libraries}
