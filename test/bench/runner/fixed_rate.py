"""The latency of writes that arrive at a fixed rate, beside ZooKeeper and etcd.

A latency counts from the time at which its request was due, so a stall counts for every request
that it delays.
"""

import collections
import contextlib
import functools
import itertools
import os
import pathlib
import select
import socket
import statistics
import time
from collections.abc import Callable

from .ensembles import Ensemble, TroupeEnsemble, ZooKeeperEnsemble
from .http_api import CONNECTIONS, KEYS, Connection, Etcd, EtcdEnsemble, Figures, HttpTroupe
from .noise import Figure, ratio_at_most, sampled
from .paired import Timing, warm_up
from .relays import PeerRelays
from .servers import BenchError
from .workloads import run_load

LOW_RATE, HIGH_RATE = 1000, 5000
ROUND_TRIP_S = 0.002
STALL_S = 30
MAX_TIMES_NO_DELAY = 1.25
DEFAULT, NO_DELAY = "Troupe", "Troupe with commit_delay 0s"
WRITES = ("write", "--connections", CONNECTIONS)

Load = Callable[[Ensemble], tuple[float, float]]  # Returns the p50 and the p99 in ms.


def zookeeper_writes(rate: int, timing: Timing, ensemble: Ensemble) -> tuple[float, float]:
    latency = run_load(ensemble, WRITES, pace=rate, warm_up=timing.warm_up_s / 2,
                       duration=timing.duration_s)["latency_us"]
    return latency["p50"] / 1000, latency["p99"] / 1000


def http_latencies(links: list[socket.socket], kind: type[HttpTroupe | Etcd], rate: int,
                   count: int) -> list[float]:
    """A request that is due waits for an idle connection."""
    connections = {link: Connection(link) for link in links}
    requests = itertools.cycle([kind.request("write", key) for key in KEYS])
    idle = collections.deque(links)
    due_at: dict[socket.socket, float] = {}
    latencies: list[float] = []
    began = time.monotonic()
    while len(latencies) < count:
        sent = len(latencies) + len(due_at)
        due, can_send = began + sent / rate, idle and sent < count
        ready = select.select(list(due_at), [], [],
                              max(due - time.monotonic(), 0) if can_send else STALL_S)[0]
        for link in ready:
            connections[link].response()
            latencies.append(time.monotonic() - due_at.pop(link))
            idle.append(link)
        if not ready and not can_send:
            raise BenchError(f"{kind.kind} has answered no write for {STALL_S} s")
        if can_send and time.monotonic() >= due:
            link = idle.popleft()
            due_at[link] = due
            connections[link].start(*next(requests))
    return latencies


def http_writes(rate: int, timing: Timing, ensemble: Ensemble) -> tuple[float, float]:
    kind = Etcd if isinstance(ensemble, EtcdEnsemble) else HttpTroupe
    with contextlib.ExitStack() as cleanup:
        links = [cleanup.enter_context(
            socket.create_connection(("127.0.0.1", member.http_port), timeout=STALL_S))
            for member in itertools.islice(itertools.cycle(ensemble.members), CONNECTIONS)]
        http_latencies(links, kind, rate, int(rate * timing.warm_up_s / 2))
        latencies = http_latencies(links, kind, rate, int(rate * timing.duration_s))
    percentiles = statistics.quantiles(latencies, n=100, method="inclusive")
    return 1000 * percentiles[49], 1000 * percentiles[98]


def measure(label: str, ensembles: dict[str, Ensemble], load: Load,
            rounds: int) -> tuple[dict[str, Figure], dict[str, Figure]]:
    """Returns the p50 and the p99 by name. The order alternates between the rounds."""
    os.sync()  # The deletion of earlier files must not stall the first round.
    names = list(ensembles)
    readings = [{name: load(ensembles[name]) for name in (names[::-1] if number % 2 else names)}
                for number in range(rounds)]
    p50s, p99s = ({name: sampled(f"{label}, {percentile}, {name}",
                                 (reading[name][index] for reading in readings), "ms")
                   for name in names} for index, percentile in enumerate(("p50", "p99")))
    return p50s, p99s


def compare(label: str, ensembles: dict[str, Ensemble], load: Load, rounds: int) -> Figures:
    p50s, p99s = measure(label, ensembles, load, rounds)
    return [*p50s.values(), *p99s.values(),
            ratio_at_most(f"{label}, p99 beside commit_delay 0s", p99s[DEFAULT], p99s[NO_DELAY],
                          MAX_TIMES_NO_DELAY)]


def of_rival(name: str, rival: Ensemble, loads: dict[str, Load], rounds: int) -> Figures:
    return [percentile[name] for label, load in loads.items()
            for percentile in measure(label, {name: rival}, load, rounds)]


def troupe_ensembles(folder: pathlib.Path) -> dict[str, Ensemble]:
    return {DEFAULT: TroupeEnsemble(folder / "default"),
            NO_DELAY: TroupeEnsemble(folder / "no-delay", **{"broadcast.commit_delay": "0s"})}


def on_loopback(folder: pathlib.Path, timing: Timing, has_rivals: bool) -> Figures:
    """The rivals run afterwards, because one stall from their background work sets a p99."""
    zookeeper_loads: dict[str, Load] = {
        f"{rate:,}/s": functools.partial(zookeeper_writes, rate, timing)
        for rate in (LOW_RATE, HIGH_RATE)}
    http_loads: dict[str, Load] = {
        f"{LOW_RATE:,}/s over HTTP": functools.partial(http_writes, LOW_RATE, timing)}
    figures = []
    with contextlib.ExitStack() as cleanup:
        ours = {name: cleanup.enter_context(ensemble)
                for name, ensemble in troupe_ensembles(folder).items()}
        for label, load in (zookeeper_loads | http_loads).items():
            figures += compare(label, ours, load, timing.rounds)
    if has_rivals:
        with ZooKeeperEnsemble(folder / "zk") as zookeeper:
            warm_up(zookeeper, WRITES, timing)
            figures += of_rival("ZooKeeper", zookeeper, zookeeper_loads, timing.rounds)
        with EtcdEnsemble(folder / "etcd") as etcd:
            figures += of_rival("etcd", etcd, http_loads, timing.rounds)
    return figures


def with_peer_delay(folder: pathlib.Path, timing: Timing) -> Figures:
    """The leader's wait for larger batches grows with the time that a commit takes."""
    ensembles = troupe_ensembles(folder)
    with contextlib.ExitStack() as cleanup:
        for ensemble in ensembles.values():
            PeerRelays(ensemble, cleanup).set_round_trip(ROUND_TRIP_S)
            cleanup.enter_context(ensemble)
        figures = compare(f"{LOW_RATE:,}/s at 2 ms", ensembles,
                          functools.partial(zookeeper_writes, LOW_RATE, timing), timing.rounds)
    return figures


def fixed_rate(folder: pathlib.Path, timing: Timing, kinds: list[str]) -> Figures:
    """Writes to three members at a fixed arrival rate, beside ZooKeeper and etcd."""
    return [*on_loopback(folder / "fixed-rate", timing, "zookeeper" in kinds),
            *with_peer_delay(folder / "fixed-rate-delayed", timing)]


FIXED_RATE = {"fixed-rate": fixed_rate}
