"""A client with little to do. It runs in its own process, so that load threads cannot delay it."""

import dataclasses
import http.client
import multiprocessing
import time
from collections.abc import Callable
from multiprocessing.connection import Connection

from support import wire
from support.api import Api

from .servers import BenchError

PAUSE_MS = 10
DEADLINE_S = 90
EPHEMERAL_SEQUENTIAL = 3


@dataclasses.dataclass
class Samples:
    latencies_ms: dict[str, list[float]] = dataclasses.field(default_factory=dict)
    # For each write, the transactions of other clients since the read that preceded it.
    overtaken_by: list[float] = dataclasses.field(default_factory=list)
    # The refusal, overrun or lost connection that ended the measurement early.
    failure: str = ""

    def time(self, operation: str, work: Callable[[], object]) -> None:
        """A stall also counts for the requests that were due during it, or p99 would hide it."""
        start = time.monotonic()
        try:
            work()
        finally:
            elapsed = 1000 * (time.monotonic() - start)
            self.latencies_ms.setdefault(operation, []).extend(
                elapsed - late for late in range(0, int(elapsed) + 1, PAUSE_MS))


def p99(values: list[float]) -> float:
    return sorted(values)[len(values) * 99 // 100] if values else 0.0


class Operations:
    """Uses the ZooKeeper protocol. With `http_port`, a change stream follows the watched znode."""

    def __init__(self, port: int, http_port: int | None) -> None:
        self._link = wire.Wire.open(("127.0.0.1", port))
        for path in ("/quiet", "/quiet/lock", "/quiet/watched"):
            self._link.ok(wire.create(path))
        self._stream = Api(http_port).watch("/quiet/watched") if http_port else None

    def _lock(self) -> None:
        path = self._link.ok(wire.create("/quiet/lock/c-", bytes(1024), flags=EPHEMERAL_SEQUENTIAL))
        self._link.ok(wire.get_children("/quiet/lock"))
        self._link.ok(wire.delete(path))

    def _watch(self) -> None:
        self._link.ok(wire.exists("/quiet/watched", watch=True))
        self._link.ok(wire.set_data("/quiet/watched"))
        assert self._link.take_events(), "the watch has not fired"
        if self._stream:
            change = self._stream.change()
            assert change.get("type") == "data_changed", f"the stream has ended: {change}"

    def run_round(self, samples: Samples) -> None:
        samples.time("read", lambda: self._link.ok(wire.get_data("/quiet")))
        before = self._link.last_zxid
        samples.time("write", lambda: self._link.ok(wire.set_data("/quiet", bytes(128))))
        if self._link.last_zxid >> 32 == before >> 32:
            samples.overtaken_by.append(self._link.last_zxid - before - 1)
        samples.time("lock", self._lock)
        samples.time("watch", self._watch)


def _serve(parent: Connection, port: int, http_port: int | None) -> None:
    operations, samples = Operations(port, http_port), Samples()
    while True:
        if not samples.failure:
            try:
                operations.run_round(samples)
            except (AssertionError, OSError, http.client.HTTPException, wire.Closed,
                    wire.WireError) as error:
                samples.failure = repr(error)
        if parent.poll(PAUSE_MS / 1000):
            parent.recv()
            parent.send(samples)
            samples = Samples(failure=samples.failure)


class QuietClient:
    """Repeats a read, a write, a lock and a watch for the length of a with block."""

    def __init__(self, port: int, http_port: int | None = None) -> None:
        context = multiprocessing.get_context("spawn")
        self._pipe, child = context.Pipe()
        self._process = context.Process(target=_serve, args=(child, port, http_port), daemon=True)
        self._process.start()
        child.close()

    def collect(self, after_s: float = 0) -> Samples:
        """Returns the samples since the previous call."""
        self.run_for(after_s)
        self._pipe.send(None)
        if not self._pipe.poll(DEADLINE_S):
            raise BenchError(f"the quiet client has not finished a round within {DEADLINE_S} s")
        samples: Samples = self._pipe.recv()
        return samples

    def run_for(self, seconds: float) -> None:
        self._process.join(seconds)
        if not self._process.is_alive():
            raise BenchError("the quiet client has exited; its error is above")

    def __enter__(self) -> "QuietClient":
        return self

    def __exit__(self, *_: object) -> None:
        self._process.kill()
        self._process.join()
        self._pipe.close()
