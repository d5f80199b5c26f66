"""The server's processor time for a queue cycle and a lock cycle over HTTP."""

import contextlib
import json
import pathlib
import socket
import time
from collections.abc import Callable, Iterator

from .http_api import Figures, SessionConnection
from .instructions import HTTP_CONNECTIONS
from .noise import ratio_at_most, sampled
from .paired import Timing
from .queues import BACKLOG, Queue, QueueTroupe
from .servers import BenchError
from .task_crowd import processor_seconds

MAX_TIMES_BASELINE = 1.05

Load = Callable[[float], int]  # Runs for some seconds, and returns the number of cycles.


@contextlib.contextmanager
def queue_load(server: QueueTroupe) -> Iterator[Load]:
    def run(seconds: float) -> int:
        acknowledged = queue.ledger.read_text().count("1")
        queue.cycle(0, seconds)
        return queue.ledger.read_text().count("1") - acknowledged

    queue = Queue("http", server.http_port, server.folder / "ledger")
    queue.run("fill", BACKLOG)
    yield run
    queue.run("drain")


def lock_cycles(links: list[SessionConnection]) -> None:
    """Each connection acquires and releases a lock of its own."""
    locks = [{"path": f"/troupe/locks/bench-{number}"} for number in range(len(links))]
    for link, lock in zip(links, locks):
        link.start("POST", "/v1/recipes/locks/acquire", json.dumps({"locks": [lock]}))
    for link, lock in zip(links, locks):
        token = json.loads(link.response())["locks"][0]["token"]
        link.start("POST", "/v1/recipes/locks/release", json.dumps({**lock, "token": token}))
    for link, lock in zip(links, locks):
        if b"true" not in link.response():
            raise BenchError(f"verify: {lock['path']} was not released")


@contextlib.contextmanager
def lock_load(server: QueueTroupe) -> Iterator[Load]:
    def run(seconds: float) -> int:
        deadline, count = time.monotonic() + seconds, 0
        while count == 0 or time.monotonic() < deadline:
            lock_cycles(links)
            count += len(links)
        return count

    with contextlib.ExitStack() as sockets:
        links = [SessionConnection(sockets.enter_context(socket.create_connection(
            ("127.0.0.1", server.http_port), timeout=30))) for _ in range(HTTP_CONNECTIONS)]
        yield run


def cycle_microseconds(server: QueueTroupe, load: Load, seconds: float) -> float:
    before = processor_seconds(server.pid)
    count = load(seconds)
    return 1e6 * (processor_seconds(server.pid) - before) / count


def cycles(folder: pathlib.Path, timing: Timing, _kinds: list[str],
           baseline: str | None = None) -> Figures:
    """Processor time of a queue cycle and a lock cycle, each from 32 HTTP connections."""
    figures = []
    for name, make_load in (("queue", queue_load), ("lock", lock_load)):
        servers = [QueueTroupe(folder / f"{name}-cycles")]
        if baseline:
            servers.append(QueueTroupe(folder / f"{name}-cycles-baseline"))
            servers[1].program = baseline
        with contextlib.ExitStack() as stack:
            loads = [(server, stack.enter_context(make_load(stack.enter_context(server))))
                     for server in servers]
            _warm_up, *rounds = ([cycle_microseconds(*load, timing.duration_s) for load in loads]
                                 for _ in range(1 + timing.rounds))
        ours = sampled(f"{name} cycle", (costs[0] for costs in rounds), "µs")
        figures.append(ours)
        if baseline:
            theirs = sampled(f"{name} cycle of the baseline", (costs[1] for costs in rounds), "µs")
            figures += [theirs, ratio_at_most(f"{name} cycle beside the baseline", ours, theirs,
                                              MAX_TIMES_BASELINE)]
    return figures


CYCLES = {"cycles": cycles}
