"""Instructions per operation, counted by callgrind. Unlike times, they hardly vary between runs."""

import contextlib
import dataclasses
import json
import pathlib
import re
import shutil
import socket
from typing import Self

from support import wire

from .http_api import KEYS, Connection, Figures, HttpTroupe
from .paired import Timing
from .servers import BenchError, Troupe
from .single import figure
from .workloads import run_load

MAX_PER_WRITE = 15_000  # About a tenth above the figure in the benchmark's README.
MAX_QUOTA_PERCENT = 3
OTHER_TEAMS = 50
PIPELINED = ("--connections", 64, "--outstanding", 16)
HTTP_CONNECTIONS = 32
HTTP_REQUESTS = {
    "HTTP read": HttpTroupe.request("read", KEYS[0]),
    "HTTP write": HttpTroupe.request("write", KEYS[0]),
    "HTTP queue put": ("POST", "/v1/recipes/queues/put",
                       json.dumps({"queue": "bench", "data": "x" * 100})),
}


def callgrind(profile: pathlib.Path) -> list[str]:
    """The prefix of a command whose instructions `counted` then reads from `profile`."""
    valgrind = shutil.which("valgrind")
    if valgrind is None:
        raise BenchError("counting instructions needs valgrind; install that package")
    return [valgrind, "--tool=callgrind", f"--callgrind-out-file={profile}"]


def counted(profile: pathlib.Path) -> int:
    total = re.search(r"^summary: (\d+)", profile.read_text(), re.MULTILINE)
    if total is None:
        raise BenchError(f"callgrind wrote no total to {profile}")
    return int(total[1])


@dataclasses.dataclass(frozen=True)
class Counting:
    """Selects another program, or only the functions that match a pattern, with their callees."""

    program: str | None = None
    only_within: str | None = None


EVERYTHING = Counting()


class CountedTroupe(Troupe):
    """A server under callgrind, which counts the user-space instructions of all its threads."""

    defaults = {"tree.enforce_quota": "true"}
    only_within: str | None = None

    def command(self) -> list[str]:
        selection = [f"--toggle-collect={self.only_within}"] if self.only_within else []
        return [*callgrind(self.folder / "profile"), *selection, *super().command()]

    def counting(self, counting: Counting) -> Self:
        if counting.program:
            self.program = counting.program
        self.only_within = counting.only_within
        return self

    def stop_and_count(self) -> int:
        self.stop()
        return counted(self.folder / "profile")


class CountedHttpTroupe(CountedTroupe, HttpTroupe):
    """A counted server with an HTTP port."""


def set_quotas(server: Troupe) -> None:
    """Gives the load's znodes and queue, and those of other teams, quotas that are never full."""
    link = wire.Wire.open(server.address, 600_000)
    for parent in ("", "/troupe/queues"):
        for team in ("bench", *(f"team-{number}-" for number in range(OTHER_TEAMS))):
            place = "/zookeeper/quota"
            for name in f"{parent}/{team}*".split("/")[1:]:
                place += f"/{name}"
                link.call(wire.create(place))
            link.ok(wire.create(f"{place}/zookeeper_limits",
                                b"byteHardLimit=99999999999;troupe_pattern=1"))
    link.close()


def count_http_run(folder: pathlib.Path, load: str, operations: int,
                   has_quotas: bool, counting: Counting = EVERYTHING) -> tuple[int, int]:
    """As `count_run`, with one request in flight on each HTTP connection."""
    with CountedHttpTroupe(folder).counting(counting) as server, contextlib.ExitStack() as sockets:
        if has_quotas:
            set_quotas(server)
        links = [Connection(sockets.enter_context(socket.create_connection(
            ("127.0.0.1", server.http_port), timeout=120))) for _ in range(HTTP_CONNECTIONS)]
        links[0].send(*HTTP_REQUESTS["HTTP write"])
        rounds = operations // len(links)
        for _ in range(rounds):
            for link in links:
                link.start(*HTTP_REQUESTS[load])
            for link in links:
                link.response()
        total = server.stop_and_count()
    return total, rounds * len(links)


def count_run(folder: pathlib.Path, load: str, operations: int,
              has_quotas: bool, counting: Counting = EVERYTHING) -> tuple[int, int]:
    """Returns the instructions of a server's whole life, and the operations that it answered."""
    with CountedTroupe(folder).counting(counting) as server:
        if has_quotas:
            set_quotas(server)
        reading = run_load(server, (load, *PIPELINED), deadline_s=600, warm_up=0, keep=True,
                           count=operations)
        return server.stop_and_count(), reading["operations"]


def per_operation(folder: pathlib.Path, load: str, operations: int,
                  has_quotas: bool = False, counting: Counting = EVERYTHING) -> float:
    """Start, set-up and shutdown cost the same in a short and a long run, and cancel out."""
    run = count_http_run if load in HTTP_REQUESTS else count_run
    short, few = run(folder, load, operations // 5, has_quotas, counting)
    long, many = run(folder, load, operations // 5 + operations, has_quotas, counting)
    return (long - short) / (many - few)


def instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                 operations: int = 50_000) -> Figures:
    """Instructions per operation of one server, for pipelined requests and over HTTP."""
    return [figure("pipelined write", per_operation(folder / "counted", "write", operations),
                   "instructions", MAX_PER_WRITE),
            figure("pipelined read", per_operation(folder / "counted", "read", operations),
                   "instructions"),
            *(figure(load, per_operation(folder / "counted", load, operations // 10),
                     "instructions") for load in HTTP_REQUESTS)]


def quota_instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                       operations: int = 50_000) -> Figures:
    """What a hard quota adds to the instructions of a write, beside 101 other quotas."""
    figures = []
    for load, count in (("write", operations), ("create", operations),
                        ("HTTP queue put", operations // 10)):
        off, on = (per_operation(folder / "counted", load, count, has_quotas)
                   for has_quotas in (False, True))
        figures.append(figure(f"{load}, added by a quota", 100 * (on / off - 1), "%",
                              MAX_QUOTA_PERCENT))
    return figures


INSTRUCTIONS = {"instructions": instructions, "quota-instructions": quota_instructions}
