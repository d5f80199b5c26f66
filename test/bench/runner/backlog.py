"""What a waiting run costs in memory, and whether calls slow down as a job's backlog grows."""

import contextlib
import http.client
import itertools
import json
import pathlib
import socket
from collections.abc import Iterable
from typing import Any

from support.api import Api
from support.ports import free_port
from support.servers import wait_until

from .http_api import Figures
from .paired import Timing
from .servers import BenchError, Troupe
from .single import figure

MAX_BYTES_PER_RUN = 600
MAX_COST_RATIO = 1.5
CONNECTIONS = 64
PARAMETERS = "p" * 100


def call_all(port: int, method: str, calls: Iterable[dict[str, Any]],
             recipe: str = "tasks") -> None:
    """Keeps a call in flight on each connection, and leaves the processor to the server."""
    head = (f"POST /v1/recipes/{recipe}/{method} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            "Content-Type: application/json\r\nContent-Length: ")
    with contextlib.ExitStack() as cleanup:
        sockets = [cleanup.enter_context(socket.create_connection(("127.0.0.1", port)))
                   for _ in range(CONNECTIONS)]
        replies = [cleanup.enter_context(each.makefile("rb")) for each in sockets]
        bodies = map(json.dumps, calls)
        while batch := list(itertools.islice(bodies, CONNECTIONS)):
            for connection, body in zip(sockets, batch):
                connection.sendall(f"{head}{len(body)}\r\n\r\n{body}".encode())
            for reply in replies[:len(batch)]:
                status, length = int(reply.readline().split()[1]), 0
                while (line := reply.readline().lower()) != b"\r\n":
                    if line.startswith(b"content-length:"):
                        length = int(line.split(b":")[1])
                answer = reply.read(length)
                if status != http.client.OK:
                    raise BenchError(f"{method} has failed: {answer!r}")


def processor_seconds(pid: int) -> float:
    return sum(int(path.read_text(encoding="ascii").split()[0])
               for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


class GrowingBacklog:
    """A job without workers, whose runs belong to `tenants` tenants in turn."""

    def __init__(self, server: Troupe, port: int, tenants: int) -> None:
        self.server, self.port, self.tenants = server, port, tenants
        self.started = 0

    def start(self, count: int) -> None:
        first, self.started = self.started, self.started + count
        call_all(self.port, "start_run", (
            {"job": "j", "key": f"order-{number}", "parameters": PARAMETERS,
             "tenant": f"customer-{number % self.tenants}"}
            for number in range(first, self.started)))

    def costs(self, calls: int) -> dict[str, float]:
        """Returns the server's processor time for each call, in microseconds."""
        spread = range(self.started - 1, self.started // 4, -(self.started // 2 // calls))[:calls]
        steps = {
            "start": lambda: self.start(calls),
            "cancellation": lambda: call_all(self.port, "control", (
                {"action": "cancel_run", "job": "j", "run": f"k-order-{number}"}
                for number in spread)),
            "list": lambda: call_all(self.port, "list_runs",
                                     [{"job": "j", "backlog": True, "limit": 20}] * calls)}
        costs = {}
        for name, step in steps.items():
            before = processor_seconds(self.server.pid)
            step()
            costs[name] = (processor_seconds(self.server.pid) - before) / calls * 1e6
        return costs


def measure(folder: pathlib.Path, runs: int, tenants: int) -> Figures:
    api = Api(free_port())
    calls = runs // 500
    with Troupe(folder / f"backlog-{tenants}",
                **{"http.listen": f"127.0.0.1:{api.port}"}) as server:
        wait_until(lambda: api.call("tasks", "list_jobs").status == http.client.OK, "the scheduler")
        api.call("tasks", "define_job",
                 job={"name": "j", "backlog": 1_000_000, "tasks": [{"name": "t"}]}).ok()
        backlog = GrowingBacklog(server, api.port, tenants)
        backlog.start(runs // 100)
        small = backlog.costs(calls)
        before, first = server.resident_kib(), backlog.started
        backlog.start(runs - calls - first)
        memory = (server.resident_kib() - before) * 1024 / (backlog.started - first)
        large = backlog.costs(calls)
    subject = f"{runs:,} runs of {tenants:,} tenants"
    figures = [figure(f"memory per run, {subject}", memory, "B", MAX_BYTES_PER_RUN)]
    for name, cost in large.items():
        figures += [figure(f"{name}, {subject}", cost, "µs"),
                    figure(f"{name}, times that at {runs // 100:,} runs, {subject}",
                           cost / small[name], "times", MAX_COST_RATIO)]
    return figures


def backlog_costs(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                  runs: int = 1_000_000) -> Figures:
    """A backlog of a million runs, with few and with many tenants."""
    return [*measure(folder, runs, 3), *measure(folder, runs, runs // 10)]


BACKLOG = {"backlog": backlog_costs}
