"""The queue consumers of the libraries: their rates, and what queues cost the server."""

import dataclasses
import itertools
import json
import pathlib
import re
import resource
import socket
import statistics
import time
from collections.abc import Callable, Sequence

from support.servers import ROOT

from .http_api import Connection, Figures, send
from .instructions import CountedTroupe, counted
from .noise import ratio_at_most, sampled
from .paired import Timing
from .programs import DEADLINE_S, LIBRARIES, build_program, output_of, python_program
from .queues import QueueTroupe, call
from .servers import BenchError, binary
from .single import figure

CONSUMERS = ("actor pool", "Go", "Java", "Python", "asyncio", "queue consume")
PREFETCHES = (0, 10)
# By prefetch: Java's untimed messages per message of a round. The JVM optimises a method after some
# 15,000 calls, and prefetched messages share their calls.
JAVA_WARM_UP = {0: 20, 10: 80}
MAX_TIMES_SHELL_LOOP = 2.5
EARLIER_RELEASE, EARLIER_COMMIT = "0.6.0", "f2ef1044"
MAX_TIMES_EARLIER_PYTHON = 0.6
MAX_PYTHON_SLEEPS = 4
BATCH = 100
MESSAGE = "x" * 100
MAX_BATCHED_INSTRUCTIONS = 90_000
MAX_BATCHED_LOG_BYTES = 1200
MAX_INSTRUCTIONS = {"Go, prefetch 10": 120_000}


@dataclasses.dataclass(frozen=True)
class Consumer:
    name: str
    prefetch: int
    program: list[object]  # Empty for the command `queue consume`.

    @property
    def label(self) -> str:
        return f"{self.name}, prefetch {self.prefetch}"

    def run(self, server: QueueTroupe, count: int, warm_up: int = 0) -> float:
        """Returns the seconds for `count` messages. With `warm_up`, they must empty the queue."""
        native = f"127.0.0.1:{server.native_port}"
        if self.program:
            address = native if self.name == "actor pool" else f"127.0.0.1:{server.http_port}"
            seconds = float(output_of([*self.program, address, "queue", warm_up + count,
                                       self.prefetch, *([warm_up] if warm_up else [])]).split()[0])
        else:
            started = time.monotonic()
            output_of([binary("troupe"), "--server", native, "queue", "consume", "bench",
                       "--prefetch", self.prefetch, "--count", count, "--", "/bin/true"])
            seconds = time.monotonic() - started
        require_empty(server, self.label)
        return seconds


def build_consumers(folder: pathlib.Path, names: Sequence[str]) -> list[Consumer]:
    programs = {name: [] if name == "queue consume" else build_program(name, folder / name)
                for name in names}
    return [Consumer(name, prefetch, programs[name])
            for name, prefetch in itertools.product(names, PREFETCHES)]


def fill(server: QueueTroupe, count: int) -> None:
    for first in range(0, count, BATCH):
        call(server.http_port, "put", messages=[{"data": MESSAGE}] * min(BATCH, count - first))


def require_empty(server: QueueTroupe, label: str) -> None:
    stats = call(server.http_port, "stats")
    if any(stats[state] for state in ("ready", "in_flight", "delayed", "dead")):
        raise BenchError(f"verify: {label} has not acknowledged every message: {stats}")


def consumers(folder: pathlib.Path, timing: Timing, _kinds: list[str], count: int = 3000,
              names: Sequence[str] = CONSUMERS) -> Figures:
    """One consumer of each library empties a queue, without and with prefetch."""
    def rate(consumer: Consumer, timed: int, warm_up: int = 0) -> float:
        fill(server, warm_up + timed)
        return timed / consumer.run(server, timed, warm_up)

    built = build_consumers(folder / "consumer-programs", names)
    others = [consumer for consumer in built if consumer.name != "Java"]
    with QueueTroupe(folder / "consumers") as server:
        rounds = [[rate(consumer, count) for consumer in others] for _ in range(timing.rounds)]
        # One JVM handles the messages of all rounds, because its warm-up takes a minute.
        java = [figure(consumer.label, rate(consumer, timing.rounds * count,
                                            JAVA_WARM_UP[consumer.prefetch] * count), "1/s")
                for consumer in built if consumer.name == "Java"]
    return [*(sampled(consumer.label, rates, "1/s")
              for consumer, rates in zip(others, zip(*rounds))), *java]


def consume_cost(folder: pathlib.Path, timing: Timing, _kinds: list[str],
                 count: int = 1000) -> Figures:
    """Processor time of `queue consume` and its commands per message, beside a shell loop."""
    def milliseconds(run: Callable[[], object]) -> float:
        before = resource.getrusage(resource.RUSAGE_CHILDREN)
        run()
        after = resource.getrusage(resource.RUSAGE_CHILDREN)
        return 1000 * (after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime) / count

    loop = ["sh", "-c", f"for i in $(seq {count}); do /bin/true; done"]
    command = Consumer("queue consume", 0, [])
    consumed, looped = [], []
    with QueueTroupe(folder / "consume-cost") as server:
        for _ in range(timing.rounds):
            fill(server, count)
            consumed.append(milliseconds(lambda: command.run(server, count)))
            looped.append(milliseconds(lambda: output_of(loop)))
    ours, theirs = sampled("queue consume", consumed, "ms"), sampled("shell loop", looped, "ms")
    return [ours, theirs, ratio_at_most("beside the loop", ours, theirs, MAX_TIMES_SHELL_LOOP)]


def earlier_python_library(folder: pathlib.Path) -> pathlib.Path:
    """An installed release lacks the library, so it comes from the git history."""
    folder.mkdir(parents=True, exist_ok=True)
    archive = folder / "library.tar"
    output_of(["git", "archive", "--output", archive.resolve(),
               f"{EARLIER_COMMIT}:runtime/client/python"], ROOT)
    output_of(["tar", "-xf", archive.name], folder)
    return folder


def python_cost(folder: pathlib.Path, timing: Timing, _kinds: list[str],
                count: int = 300) -> Figures:
    """Processor time and sleeps of Python's default consumers, beside an earlier library."""
    def costs(library: pathlib.Path, name: str) -> tuple[float, float]:
        fill(server, count + 1)
        _, seconds, sleeps = map(float, output_of([*python_program(library, name),
                                                   f"127.0.0.1:{server.http_port}", "queue",
                                                   count + 1, 0]).split())
        require_empty(server, name)
        return 1e6 * seconds / count, sleeps / count

    earlier_library = earlier_python_library(folder / "earlier-python")
    figures = []
    with QueueTroupe(folder / "python-cost") as server:
        for name in ("Python", "asyncio"):
            times, sleeps, earlier_times, earlier_sleeps = zip(*(
                costs(LIBRARIES / "python", name) + costs(earlier_library, name)
                for _ in range(timing.rounds)))
            ours = sampled(f"{name}, processor time", times, "µs")
            theirs = sampled(f"{name} of {EARLIER_RELEASE}, processor time", earlier_times, "µs")
            figures += [ours, theirs,
                        ratio_at_most(f"{name}, beside {EARLIER_RELEASE}", ours, theirs,
                                      MAX_TIMES_EARLIER_PYTHON),
                        figure(f"{name}, sleeps", statistics.median(sleeps), "per message",
                               MAX_PYTHON_SLEEPS),
                        sampled(f"{name} of {EARLIER_RELEASE}, sleeps", earlier_sleeps,
                                "per message")]
    return figures


class CountedQueueTroupe(CountedTroupe, QueueTroupe):
    """A server whose instructions can be read while it runs."""

    _dumps = 0

    def instructions(self) -> int:
        """Returns the instructions since the last call."""
        output_of(["callgrind_control", "--dump", self.pid])
        self._dumps += 1
        return counted(self.folder / f"profile.{self._dumps}")


def log_bytes(server: QueueTroupe) -> float:
    """Returns the bytes that the server has appended to its log."""
    metrics = send(server.http_port, ("GET", "/metrics", ""))
    total = re.search(r"^troupe_storage_appended_bytes_total\S* (\S+)", metrics, re.MULTILINE)
    if total is None:
        raise BenchError("the server has no metric troupe_storage_appended_bytes_total")
    return float(total[1])


def pass_batches(server: QueueTroupe, count: int) -> None:
    """Puts, takes and acknowledges `count` messages, with one call for each step of a batch."""
    def post(method: str, **parameters: object) -> bytes:
        return link.send("POST", f"/v1/recipes/queues/{method}",
                         json.dumps({"queue": "bench", **parameters}, separators=(",", ":")))

    with socket.create_connection(("127.0.0.1", server.http_port), timeout=DEADLINE_S) as opened:
        link = Connection(opened)
        for _ in range(count // BATCH):
            post("put", messages=[{"data": MESSAGE}] * BATCH)
            taken = json.loads(post("take", max=BATCH))["messages"]
            post("ack", receipts=[message["receipt"] for message in taken])


def batch_costs(server: CountedQueueTroupe, count: int) -> Figures:
    pass_batches(server, BATCH)  # The first put creates the queue.
    logged = log_bytes(server)
    server.instructions()
    pass_batches(server, count)
    instructions = server.instructions()
    logged = log_bytes(server) - logged
    require_empty(server, "the load in batches")
    return [figure("message in batches of 100", instructions / count, "instructions",
                   MAX_BATCHED_INSTRUCTIONS),
            figure("log of a message in batches of 100", logged / count, "B",
                   MAX_BATCHED_LOG_BYTES)]


def consumer_cost(server: CountedQueueTroupe, consumer: Consumer, count: int) -> float:
    """The session and the drain cost the same in a short and a long run, and cancel out."""
    totals = []
    for messages in (count // 5, count // 5 + count):
        fill(server, messages)
        server.instructions()
        consumer.run(server, messages)
        totals.append(server.instructions())
    return (totals[1] - totals[0]) / count


def queue_instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str], count: int = 1000,
                       names: Sequence[str] = CONSUMERS) -> Figures:
    """The server's instructions and log bytes per message, in batches and for each consumer."""
    built = build_consumers(folder / "consumer-programs", names)
    with CountedQueueTroupe(folder / "queue-instructions") as server:
        return [*batch_costs(server, 5 * count),
                *(figure(consumer.label, consumer_cost(server, consumer, count), "instructions",
                         MAX_INSTRUCTIONS.get(consumer.label)) for consumer in built)]


QUEUE_CONSUMERS = {"consumers": consumers, "queue-instructions": queue_instructions,
                   "consume-cost": consume_cost, "python-cost": python_cost}
