"""Queues and topics beside NATS JetStream and Redis Streams, singly and in batches."""

import pathlib
import shutil
import socket

from support.servers import Server

from .http_api import Figures
from .native import least
from .noise import median_ratio, sampled
from .paired import Timing
from .queues import BACKLOG, Comparison, QueueTroupe, Redis
from .servers import BenchError

BATCHES = {"single": 1, "batches of 100": 100}
# The suffix of queue_bench's protocols for each recipe.
RECIPES = {"queue": "", "topic": "-topic"}
MIN_BATCHED_SHARE_OF_REDIS = 0.4


class Nats(Server):
    """Debian's nats-server with JetStream's file store, which syncs only every two minutes."""

    kind = "nats"

    def command(self) -> list[str]:
        program = shutil.which("nats-server") or shutil.which("/usr/sbin/nats-server")
        if program is None:
            raise BenchError("nats-server is not installed; `./dev bench jetstream` installs it, "
                             "and --only troupe leaves it out")
        return [program, "--addr", "127.0.0.1", "--port", str(self.port), "--jetstream",
                "--store_dir", str(self.data_dir)]

    def answers(self) -> bool:
        try:
            with socket.create_connection(("127.0.0.1", self.port), timeout=2) as link:
                return link.recv(64).startswith(b"INFO")
        except OSError:
            return False


def rates(folder: pathlib.Path, timing: Timing, with_others: bool, recipe: str,
          backlog: int) -> dict[str, list[float]]:
    """Returns each round's messages per second, by the name of the server and of the batch size."""
    troupe = QueueTroupe(folder / "troupe")
    targets: list[tuple[str, Server, str, int]] = [("Troupe", troupe, "http", troupe.http_port)]
    if with_others:
        others: dict[str, Server] = {"NATS": Nats(folder / "nats"),
                                     "Redis": Redis(folder / "redis")}
        targets += [(name, server, server.kind, server.port) for name, server in others.items()]
    with Comparison() as servers:
        for name, server, protocol, port in targets:
            filled = servers.fill(server, protocol + RECIPES[recipe], port, backlog)
            for label, batch in BATCHES.items():
                servers.add_load(f"{label}, {name}", filled, batch)
        readings = servers.measure(timing)
        servers.verify()
    return {name: of["per_second"] for name, of in readings.items()}


def jetstream(folder: pathlib.Path, timing: Timing, kinds: list[str],
              backlog: int = BACKLOG) -> Figures:
    """Messages through a queue and a topic, singly and in batches, beside NATS and Redis."""
    with_others = "zookeeper" in kinds
    rate = {f"{recipe}, {name}": value for recipe in RECIPES
            for name, value in rates(folder / f"jetstream-{recipe}", timing, with_others, recipe,
                                     backlog).items()}
    figures = [sampled(name, value, "1/s") for name, value in rate.items()]
    if with_others:
        load = "queue, batches of 100"
        figures.append(least(f"{load}, beside Redis",
                             median_ratio(rate[f"{load}, Troupe"], rate[f"{load}, Redis"]),
                             MIN_BATCHED_SHARE_OF_REDIS))
    return figures


JETSTREAM = {"jetstream": jetstream}
