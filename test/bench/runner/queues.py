"""Work queues: beside ZooKeeper and Redis, with a long backlog, and after a leader change."""

import contextlib
import dataclasses
import json
import pathlib
import shutil
import socket
import statistics
import time
import urllib.request
from typing import Any

from support.ports import free_port
from support.servers import Server

from .ensembles import TroupeEnsemble
from .http_api import Figures, HttpTroupe, send
from .native import least, native_load
from .noise import sampled
from .paired import Timing
from .servers import BenchError, ZooKeeper
from .single import MILLION, figure
from .thread_times import warm_up_java

BACKLOG = 10_000
MAX_DRAINED = 2 * BACKLOG
MIN_TIMES_ZOOKEEPER = 10
MIN_TIMES_REDIS = 0.5
MAX_COST_OF_LONG_BACKLOG = 1.5
MAX_FAILOVER_S = 2
FAILOVER_DEADLINE_S = 30
LOAD_DEADLINE_S = 300

TROUPE_PROTOCOLS = {"http": "HTTP", "native": "native"}


class QueueTroupe(HttpTroupe):
    """The default configuration, with its HTTP and native ports on free loopback ports."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.native_port = free_port()
        self.options["native.listen"] = f"127.0.0.1:{self.native_port}"


class Redis(Server):
    """Debian's Redis, which syncs its append-only file before it answers a write."""

    kind = "redis"

    def command(self) -> list[str]:
        program = shutil.which("redis-server")
        if program is None:
            raise BenchError("redis-server is not installed; `./dev bench queue` installs it, and "
                             "--only troupe leaves it out")
        return [program, "--bind", "127.0.0.1", "--port", str(self.port), "--dir", str(self.folder),
                "--appendonly", "yes", "--appendfsync", "always", "--save", ""]

    def answers(self) -> bool:
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=2) as link:
                link.sendall(b"PING\r\n")
                return link.recv(64).startswith(b"+PONG")
        except OSError:
            return False


@dataclasses.dataclass(frozen=True)
class Queue:
    """One way to reach a server's queue. The ledger file records the state of each message."""

    protocol: str
    port: int
    ledger: pathlib.Path
    batch: int = 1  # The messages in each call of a cycle.

    def run(self, *action: object) -> Any:
        program = "native_queue_bench" if self.protocol.startswith("native") else "queue_bench"
        return native_load(program, (self.protocol, f"127.0.0.1:{self.port}", self.ledger, *action),
                           LOAD_DEADLINE_S)

    def cycle(self, warm_up_s: float, duration_s: float) -> Any:
        return self.run("cycle", warm_up_s, duration_s, *([self.batch] if self.batch > 1 else []))


def call(port: int, method: str, **parameters: object) -> Any:
    request = urllib.request.Request(
        f"http://127.0.0.1:{port}/v1/recipes/queues/{method}",
        json.dumps({"queue": "bench", **parameters}).encode(), {"Content-Type": "application/json"})
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
            request, timeout=FAILOVER_DEADLINE_S) as response:
        return json.load(response)


class Comparison(contextlib.ExitStack):
    """Servers with a filled queue each. They run until the end of the `with` block."""

    def __init__(self) -> None:
        super().__init__()
        self._filled: list[Queue] = []
        self._measured: dict[str, Queue] = {}

    def fill(self, server: Server, protocol: str, port: int, backlog: int) -> Queue:
        self.enter_context(server)
        filled = Queue(protocol, port, server.folder / "ledger")
        filled.run("fill", backlog)
        self._filled.append(filled)
        return filled

    def add_troupe(self, folder: pathlib.Path, backlog: int, label: str, suffix: str = "") -> None:
        server = QueueTroupe(folder)
        ledger = self.fill(server, "http", server.http_port, backlog).ledger
        for protocol, port in (("http", server.http_port), ("native", server.native_port)):
            self._measured[TROUPE_PROTOCOLS[protocol] + label] = Queue(protocol + suffix, port,
                                                                       ledger)

    def add_other(self, name: str, server: Server, backlog: int, timing: Timing) -> None:
        self._measured[name] = self.fill(server, server.kind, server.port, backlog)
        warm_up_java(server.pids, lambda: self._measured[name].cycle(0, timing.duration_s),
                     timing.max_warm_up_s)

    def add_load(self, name: str, filled: Queue, batch: int) -> None:
        self._measured[name] = dataclasses.replace(filled, batch=batch)

    def measure(self, timing: Timing) -> dict[str, dict[str, list[float]]]:
        """Returns the readings of paired rounds, which are short because there are many loads."""
        rounds = [{name: load.cycle(timing.warm_up_s / 4, timing.duration_s / 3)
                   for name, load in self._measured.items()} for _ in range(timing.rounds)]
        return {name: {key: [readings[name][key] for readings in rounds]
                       for key in ("per_second", "load_cpu")} for name in self._measured}

    def verify(self) -> None:
        """Empties the queues, and fails unless each message was acknowledged exactly once.

        Emptying a long queue would take longer than the measurement, so its rest is only counted.
        """
        for filled in self._filled:
            backlog = filled.ledger.read_text().count("0")
            if filled.protocol != "http" or backlog <= MAX_DRAINED:
                filled.run("drain")
            elif (stats := call(filled.port, "stats"))["ready"] != backlog or stats["in_flight"]:
                raise BenchError(f"verify: the queue must have {backlog} ready messages: {stats}")


def throughput(folder: pathlib.Path, timing: Timing, with_others: bool, backlog: int,
               long_backlog: int) -> Figures:
    long, with_ids = f", backlog {long_backlog:,}", " with request ids"
    with Comparison() as servers:
        servers.add_troupe(folder / "long", long_backlog, long)
        servers.add_troupe(folder / "short", backlog, "")
        # A server of its own, because it remembers the ids beyond the end of a round.
        servers.add_troupe(folder / "ids", backlog, with_ids, "-ids")
        if with_others:
            servers.add_other("ZooKeeper", ZooKeeper(folder / "zookeeper"), backlog, timing)
            servers.add_other("Redis", Redis(folder / "redis"), backlog, timing)
        readings = servers.measure(timing)
        servers.verify()
    rate = {name: statistics.median(of["per_second"]) for name, of in readings.items()}
    figures = [sampled(f"cycles, {name}", of["per_second"], "1/s") for name, of in readings.items()]
    figures += [figure(f"load generator, {name}",
                       100 * statistics.median(readings[name]["load_cpu"]), "% CPU")
                for name in (*TROUPE_PROTOCOLS.values(), "ZooKeeper", "Redis") if name in readings]
    for name in TROUPE_PROTOCOLS.values():
        if with_others:
            figures += [
                least(f"{name} beside ZooKeeper", rate[name] / rate["ZooKeeper"],
                      MIN_TIMES_ZOOKEEPER),
                least(f"{name} beside Redis", rate[name] / rate["Redis"], MIN_TIMES_REDIS),
                figure(f"{name}{with_ids} beside Redis", rate[name + with_ids] / rate["Redis"],
                       "times")]
        figures.append(figure(f"cost of a cycle, {name}{long} beside {backlog:,}",
                              rate[name] / rate[name + long], "times", MAX_COST_OF_LONG_BACKLOG))
    return figures


def first_take(ports: list[int]) -> tuple[int, str]:
    """Tries the members in turn until a take succeeds. Returns that port and the receipt."""
    deadline, last_error = time.monotonic() + FAILOVER_DEADLINE_S, "the queue was empty"
    while time.monotonic() < deadline:
        for port in ports:
            try:
                if messages := call(port, "take")["messages"]:
                    return port, messages[0]["receipt"]
            except OSError as error:
                last_error = str(error)
        time.sleep(0.01)  # polling
    raise BenchError(f"no take succeeded within {FAILOVER_DEADLINE_S} s: {last_error}")


def failover(folder: pathlib.Path, backlog: int) -> Figures:
    ensemble = TroupeEnsemble(folder)
    ports = {member: member.http_port for member in ensemble.members}
    with ensemble:
        Queue("http", ports[ensemble.leader()], folder / "ledger").run("fill", backlog)
        for port in ports.values():  # A linearizable read waits until the member has caught up.
            send(port, ("GET", "/v1/tree/troupe/queues?stat", ""))
        leader = ensemble.leader()
        del ports[leader]
        killed = time.monotonic()
        leader.process.kill()
        port, receipt = first_take(list(ports.values()))
        seconds = time.monotonic() - killed
        call(port, "ack", receipt=receipt)
        stats = call(port, "stats")
    if stats["ready"] + stats["in_flight"] != backlog - 1:
        raise BenchError(f"verify: the new leader must have {backlog - 1} messages: {stats}")
    return [figure(f"kill -9 of the leader to the first take, backlog {backlog:,}", seconds, "s",
                   MAX_FAILOVER_S)]


def queue(folder: pathlib.Path, timing: Timing, kinds: list[str], backlog: int = BACKLOG,
          long_backlog: int = MILLION) -> Figures:
    """Put, take and ack by 16 producers and 16 consumers, beside ZooKeeper and Redis Streams."""
    return [*throughput(folder / "queue", timing, "zookeeper" in kinds, backlog, long_backlog),
            *failover(folder / "queue-ensemble", long_backlog)]


QUEUES = {"queue": queue}
