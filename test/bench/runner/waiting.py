"""The instructions of calls that wait, and what a long line adds to the waking of one call."""

import contextlib
import itertools
import json
import pathlib
import re
import resource
import socket
from collections.abc import Iterator

from support.ports import free_port
from support.servers import troupe_config, wait_until

from .consumers import CountedQueueTroupe
from .http_api import Connection, Figures
from .paired import Timing
from .servers import BenchError
from .single import figure

MAX_TIMES_BASELINE = 1.03
MAX_TIMES_SHORT_LINE = 2
SERVED = 100  # The calls of one measurement.
MAX_WAIT_MS = 300_000
BURST = 10**9
# Under callgrind, the server accepts and reads its connections slowly.
HTTP_OPTIONS = {"max_connections": "10000", "request_timeout": "1m", "idle_timeout": "10m"}


class CrowdedTroupe(CountedQueueTroupe):
    """Has a second HTTP port, because one port holds at most 7,500 waiting calls."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.http_ports = (self.http_port, free_port())
        self.options |= {f"{port}.{name}": value for port in ("http", "crowd")
                         for name, value in HTTP_OPTIONS.items()}
        self.options |= {f"{name}.max_calls_per_session": "20000" for name in ("queues", "sync")}
        text = pathlib.Path(troupe_config(self.configuration)).read_text("utf-8")
        folder.mkdir(parents=True, exist_ok=True)
        self.config = str(folder / "crowded.yaml")
        pathlib.Path(self.config).write_text(
            f'{text}  crowd: {{ type: gateway.http, listen: "127.0.0.1:{self.http_ports[1]}", '
            "api: true }\n", "utf-8")


class Callers:
    """Makes the calls of one measurement, each waiting one on a connection of its own."""

    def __init__(self, server: CrowdedTroupe, sockets: contextlib.ExitStack) -> None:
        self._sockets = sockets
        self._ports = itertools.cycle(server.http_ports)
        self._link = self.connect()

    def connect(self) -> Connection:
        return Connection(self._sockets.enter_context(
            socket.create_connection(("127.0.0.1", next(self._ports)), timeout=300)))

    def call(self, method: str, **parameters: object) -> bytes:
        return self._link.send("POST", f"/v1/recipes/{method}", json.dumps(parameters))

    def open_counts(self) -> list[float]:
        """The open calls and the open decisions of all recipes."""
        metrics = self._link.send("GET", "/metrics", "").decode()
        return [sum(map(float, re.findall(rf"^troupe_recipe_{kind}_open\S* (\S+)", metrics,
                                          re.MULTILINE))) for kind in ("calls", "decisions")]

    def line_up(self, count: int, method: str, **parameters: object) -> list[Connection]:
        """Starts waiting calls, and returns their connections when all have had their first run."""
        expected = [self.open_counts()[0] + count, 0]
        links = []
        for _ in range(count):
            links.append(self.connect())
            links[-1].start("POST", f"/v1/recipes/{method}",
                            json.dumps({"wait_ms": MAX_WAIT_MS, **parameters}))
        wait_until(lambda: self.open_counts() == expected, "the waiting calls", 300, poll_s=0.5)
        return links

    def limit(self, rate: int, period_ms: int) -> None:
        self.call("sync/set_rate_limit", name="bench", rate=rate, period_ms=period_ms, burst=BURST)

    def empty_bucket(self) -> None:
        self.limit(1, 86_400_000)
        state = json.loads(self.call("sync/get_rate_limit", name="bench"))
        require(self.call("sync/acquire", name="bench", tokens=state["available"]), b"true")

    def serve_takes(self, links: list[Connection]) -> None:
        for _ in links:
            self.call("queues/put", queue="bench", data="served")
        for link in links:
            require(link.response(), b"served")

    def serve_acquires(self, links: list[Connection]) -> None:
        self.limit(1000, 1)
        for link in links:
            require(link.response(), b"true")


def require(results: bytes, part: bytes) -> None:
    if part not in results:
        raise BenchError(f"verify: a call was not served: {results!r}")


@contextlib.contextmanager
def counted_callers(folder: pathlib.Path,
                    program: str | None = None) -> Iterator[tuple[CrowdedTroupe, Callers]]:
    server = CrowdedTroupe(folder)
    if program:
        server.program = program
    with server, contextlib.ExitStack() as sockets:
        yield server, Callers(server, sockets)


def call_costs(folder: pathlib.Path, program: str | None, count: int) -> dict[str, float]:
    """One call at a time, so that the server batches nothing."""
    with counted_callers(folder, program) as (server, callers):
        def cost(method: str, part: bytes, **parameters: object) -> float:
            server.instructions()
            for _ in range(count):
                require(callers.call(method, **parameters), part)
            return server.instructions() / count

        for _ in range(count):
            callers.call("queues/put", queue="bench", data="served")
        callers.empty_bucket()
        return {"take": cost("queues/take", b"served", queue="bench", visibility_ms=3_600_000),
                "waiting take": cost("queues/take", b"[]", queue="bench", wait_ms=5),
                "waiting acquire": cost("sync/acquire", b"false", name="bench", wait_ms=5)}


def wake_costs(folder: pathlib.Path, length: int) -> dict[str, float]:
    """Serves the first calls of a line of `length`."""
    with counted_callers(folder / "queue") as (server, callers):
        first = callers.line_up(SERVED, "queues/take", queue="bench")
        callers.line_up(length - SERVED, "queues/take", queue="bench")
        server.instructions()
        callers.serve_takes(first)
        costs = {"take": server.instructions() / SERVED}
    with counted_callers(folder / "rate-limit") as (server, callers):
        callers.empty_bucket()
        first = callers.line_up(SERVED, "sync/acquire", name="bench")
        callers.line_up(length - SERVED, "sync/acquire", name="bench", tokens=BURST)
        server.instructions()
        callers.serve_acquires(first)
        return costs | {"acquire": server.instructions() / SERVED}


def waiting_instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                         baseline: str | None = None, count: int = 1000,
                         long_line: int = 10_000) -> Figures:
    """Instructions of a take and of waiting calls, and of waking one call in a long line."""
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))
    ours = call_costs(folder / "waiting", None, count)
    figures = [figure(name, cost, "instructions") for name, cost in ours.items()]
    if baseline:
        theirs = call_costs(folder / "waiting-baseline", baseline, count)
        figures += [figure(f"{name}, beside the baseline", cost / theirs[name], "times",
                           MAX_TIMES_BASELINE) for name, cost in ours.items()]
    short, long = (wake_costs(folder / f"line-{n}", n) for n in (SERVED, long_line))
    for name, cost in short.items():
        figures += [figure(f"waking one {name} of {SERVED}", cost, "instructions"),
                    figure(f"waking one {name} of {long_line:,}, beside that", long[name] / cost,
                           "times", MAX_TIMES_SHORT_LINE)]
    return figures


WAITING = {"waiting-instructions": waiting_instructions}
