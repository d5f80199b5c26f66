"""Service discovery over HTTP: the rate of picks, and the delay until watchers see a change."""

import contextlib
import json
import pathlib
import socket
import statistics
import time
from typing import Any

from .http_api import Figures, HttpTroupe, Request, SessionConnection, fill, medians, wrk_rate
from .native import least
from .paired import Timing
from .servers import BenchError
from .single import figure

METHODS = "/v1/recipes/services/"
STRATEGIES = ("weighted", "random", "least_loaded", "hash")
MIN_SHARE_OF_READS = 0.5
MAX_DELAY_MS = 100
CHANGES_PER_ROUND = 5


class DiscoveryTroupe(HttpTroupe):
    """A request of the kind `weighted`, or of another strategy, is a pick."""

    @staticmethod
    def request(kind: str, key: str) -> Request:
        if kind not in STRATEGIES:
            return HttpTroupe.request(kind, key)
        return "POST", METHODS + "pick", body(strategy=kind, key=key if kind == "hash" else "")


def body(**fields: object) -> str:
    return json.dumps({"service": "web", **fields})


def call(client: SessionConnection, method: str, **fields: object) -> Any:
    return json.loads(client.send("POST", METHODS + method, body(**fields)))


def connect(stack: contextlib.ExitStack, server: HttpTroupe) -> SessionConnection:
    return SessionConnection(stack.enter_context(
        socket.create_connection(("127.0.0.1", server.http_port), timeout=30)))


def register(client: SessionConnection, ports: range) -> None:
    for port in ports:
        call(client, "register", address="10.0.0.1", port=port, weight=1 + port % 3,
             ttl_ms=3_600_000)


def pick(folder: pathlib.Path, timing: Timing, _kinds: list[str]) -> Figures:
    """Picks among 1,000 instances, beside plain reads."""
    kinds = ("read", *STRATEGIES)
    with DiscoveryTroupe(folder / "pick") as server, contextlib.ExitStack() as stack:
        fill(server)
        register(connect(stack, server), range(1, 1001))
        wrk_rate(server, STRATEGIES[0], timing.warm_up_s)
        reads, *picks = medians([[wrk_rate(server, kind, timing.duration_s) for kind in kinds]
                                 for _ in range(timing.rounds)])
    figures = [figure("reads", reads, "1/s")]
    for strategy, rate in zip(STRATEGIES, picks):
        figures += [figure(f"{strategy} picks", rate, "1/s"),
                    least(f"{strategy} picks beside reads", rate / reads, MIN_SHARE_OF_READS)]
    return figures


def service_watchers(folder: pathlib.Path, timing: Timing, _kinds: list[str],
                     instances: int = 10_000, watcher_count: int = 100) -> Figures:
    """The time from the request for a change until the last watcher has the change."""
    delays: dict[str, list[float]] = {"deregistration": [], "registration": []}
    with HttpTroupe(folder / "service-watchers") as server, contextlib.ExitStack() as stack:
        client = connect(stack, server)
        register(client, range(1, instances + 1))
        version = call(client, "list")["version"]
        watchers = [connect(stack, server) for _ in range(watcher_count)]
        for change in [*delays] * (timing.rounds * CHANGES_PER_ROUND):
            for watcher in watchers:
                watcher.start("POST", METHODS + "list", body(version=version, wait_ms=20_000))
            call(client, "pick")  # The server has read the watchers' requests before it answers.
            started = time.monotonic()
            if change == "registration":
                register(client, range(1, 2))
            else:
                call(client, "deregister", id="10.0.0.1:1")
            answers = [json.loads(watcher.response()) for watcher in watchers]
            delays[change].append((time.monotonic() - started) * 1000)
            if any(len(answer["instances"] + answer["removed"]) != 1 for answer in answers):
                raise BenchError(f"a watcher did not receive exactly the {change}")
            version = answers[0]["version"]
    return [figure(f"a {change} reaches {watcher_count} watchers", statistics.median(readings),
                   "ms", MAX_DELAY_MS) for change, readings in delays.items()]


DISCOVERY = {"pick": pick, "service-watchers": service_watchers}
