"""Lone requests to three members whose links have a delay, as round trips and as times.

Each client is a program of timed_clients/ that stays with one member. It reads the name of an
operation from each line of its input, performs it once, and prints the seconds that it took.
"""

import contextlib
import os
import pathlib
import select
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

from support.curator import CURATOR, compile_java
from support.servers import JAVA, ROOT

from .ensembles import Ensemble, TroupeEnsemble
from .http_api import Figures
from .noise import ratio_at_most, sampled
from .paired import Timing, make_baseline, make_servers
from .relays import PeerRelays
from .servers import BenchError
from .single import figure
from .thread_times import warm_up_java

SOURCES = ROOT / "test/bench/timed_clients"
DEADLINE_S = 90
COUNTING_ROUND_TRIP_S = 0.1  # Long enough to outweigh the processing, even on a busy machine.
# A read waits for a ping that is in flight, and by default one would be in flight half of the time.
RARE_PINGS = {"broadcast.ping_interval": "1s", "broadcast.sync_limit": "5s"}
TIMING_ROUND_TRIP_S = 0.002
PLACES = ("at the leader", "at a follower")
OPERATIONS = {"lock": "lock cycle", "write": "write", "read": "linearizable read",
              "call": "recipe call", "run": "run's start to its handler",
              "result": "run's start to its result"}
OPERATIONS_OF = {"Python": tuple(OPERATIONS), "kazoo": ("lock", "write", "read"),
                 "Curator": ("lock",)}
# By the kind of the ensemble: its name, and the libraries that call it.
SERVERS = {"troupe": ("Troupe", ("Python", "kazoo")),
           "baseline": ("the baseline", ("Python", "kazoo")),
           "zookeeper": ("ZooKeeper", ("kazoo", "Curator"))}
# Troupe's round trips at each of PLACES, as test/simulation/round_trips_test.cpp asserts them.
ROUND_TRIPS = {"lock": (2, 4), "write": (1, 2), "read": (1, 1), "call": (1, 2), "run": (2, 4),
               "result": (3, 6)}


def client_command(library: str, member: Any, folder: pathlib.Path) -> list[str]:
    if library == "Curator":
        if not (folder / "TimedCurator.class").exists():
            compile_java(SOURCES / "TimedCurator.java", folder)
        return [JAVA, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp",
                f"{CURATOR}:{folder}", "TimedCurator", member.hosts]
    address = member.hosts if library == "kazoo" else f"127.0.0.1:{member.http_port}"
    return [sys.executable, "-B", str(SOURCES / "timed_client.py"), library, address]


class Client:
    def __init__(self, ensemble: Ensemble, library: str, place: str,
                 cleanup: contextlib.ExitStack) -> None:
        self.kind, self.library, self.place = ensemble.kind, library, place
        leader = ensemble.leader()
        member = next(each for each in ensemble.members
                      if (each is leader) == (place == PLACES[0]))
        self.process = cleanup.enter_context(subprocess.Popen(
            client_command(library, member, ensemble.folder), stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True,
            env={**os.environ, "PYTHONPATH": str(ROOT / "runtime/client/python")}))
        cleanup.callback(self.process.kill)

    def label(self, operation: str) -> str:
        return f"{OPERATIONS[operation]} {self.place}, {self.library} on {SERVERS[self.kind][0]}"

    def seconds(self, operation: str, round_trip_s: float) -> float:
        assert self.process.stdout
        if operation in ("run", "result"):  # The worker's next poll has to reach the leader.
            select.select([self.process.stdout], [], [], 0.005 + 5 * round_trip_s)
        print(operation, file=self.process.stdin, flush=True)
        if not (select.select([self.process.stdout], [], [], DEADLINE_S)[0]
                and (line := self.process.stdout.readline())):
            raise BenchError(f"{self.label(operation)}: the client has failed or does not answer")
        return float(line)

    def median_seconds(self, operation: str, round_trip_s: float, duration_s: float) -> float:
        deadline = time.monotonic() + duration_s
        samples = [self.seconds(operation, round_trip_s)]
        while time.monotonic() < deadline:
            samples.append(self.seconds(operation, round_trip_s))
        return statistics.median(samples)


Case = tuple[Client, str]  # With an operation.


@contextlib.contextmanager
def delayed_cases(folder: pathlib.Path, kinds: list[str], baseline: str | None,
                  round_trip_s: float, max_warm_up_s: float,
                  troupe_options: dict[str, str]) -> Iterator[list[Case]]:
    """Starts the ensembles and their clients, and warms them up before the delay begins."""
    ensembles = make_servers([kind for kind in kinds if kind in SERVERS], folder, "ensemble")
    if baseline:
        ensembles.append(make_baseline(baseline, folder, "ensemble"))
    cases: list[Case] = []
    with contextlib.ExitStack() as cleanup:
        for ensemble in ensembles:
            if isinstance(ensemble, TroupeEnsemble):
                for member in ensemble.members:
                    member.options.update(troupe_options)
            relays = PeerRelays(ensemble, cleanup)
            cleanup.enter_context(ensemble)
            clients = [Client(ensemble, library, place, cleanup)
                       for place in PLACES for library in SERVERS[ensemble.kind][1]]
            own = [(client, name) for client in clients for name in OPERATIONS_OF[client.library]]
            if max_warm_up_s:
                warm_up(ensemble, own, max_warm_up_s)
            relays.set_round_trip(round_trip_s)
            cases += own
        yield sorted(cases, key=lambda case: (list(OPERATIONS).index(case[1]), case[0].place))


def warm_up(ensemble: Ensemble, cases: list[Case], limit_s: float) -> None:
    def run_round() -> None:
        for client, operation in cases:
            client.median_seconds(operation, 0, limit_s / 200)

    pids = [ensemble.pids, *(str(client.process.pid) for client, _ in cases)]
    warm_up_java(",".join(pids), run_round, limit_s)


def round_trips(folder: pathlib.Path, timing: Timing, kinds: list[str], baseline: str | None = None,
                round_trip_s: float = COUNTING_ROUND_TRIP_S) -> Figures:
    """The round trips between members that a request waits for, beside ZooKeeper or a baseline."""
    figures = []
    with delayed_cases(folder / "round-trips", kinds, baseline, round_trip_s, 0,
                       RARE_PINGS) as cases:
        for client, operation in cases:
            # Processing and periodic work only add time, so the fastest sample is the most exact.
            seconds = min(client.seconds(operation, round_trip_s) for _ in range(timing.rounds + 1))
            bound = ROUND_TRIPS[operation][PLACES.index(client.place)]
            figures.append(figure(client.label(operation), int(seconds / round_trip_s),
                                  "round trips", bound if client.kind == "troupe" else None))
    return figures


def peer_delay(folder: pathlib.Path, timing: Timing, kinds: list[str],
               baseline: str | None = None) -> Figures:
    """Lone requests with a round trip of 2 ms between members, beside ZooKeeper or a baseline."""
    with delayed_cases(folder / "peer-delay", kinds, baseline, TIMING_ROUND_TRIP_S,
                       timing.max_warm_up_s, {}) as cases:
        # The operations of one round share its duration.
        rounds = [[1000 * client.median_seconds(operation, TIMING_ROUND_TRIP_S,
                                                timing.duration_s / len(OPERATIONS))
                   for client, operation in cases] for _ in range(timing.rounds)]
    times = {client.label(operation): sampled(client.label(operation), readings, "ms")
             for (client, operation), readings in zip(cases, zip(*rounds))}
    lock = "lock cycle at a follower"
    ours = times.get(f"{lock}, Python on Troupe")
    return [*times.values(),
            *(ratio_at_most(f"{lock}, Python beside {rival} on ZooKeeper", ours, theirs, 1)
              for rival in SERVERS["zookeeper"][1]
              if ours and (theirs := times.get(f"{lock}, {rival} on ZooKeeper")))]


PEER_DELAY = {"round-trips": round_trips, "peer-delay": peer_delay}
