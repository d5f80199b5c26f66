"""Instructions per call of an actor's session, embedded and over the native port, and entities.

Client and server share one process on both routes, so each count covers both of them.
"""

import pathlib
import subprocess
from collections.abc import Sequence

from .http_api import Figures
from .instructions import callgrind, counted
from .paired import Timing
from .servers import BenchError, binary
from .single import figure

ROUTES = ("embedded", "native")
CALLS = ("get", "set", "put")
IN_FLIGHT = (1, 64)


def run_calls(folder: pathlib.Path, route: str, call: str, in_flight: int, calls: int,
              prefix: Sequence[str] = ()) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    command = [*prefix, binary("embedded_bench"), str(folder), route, call, str(in_flight),
               str(calls)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        raise BenchError(f"{' '.join(command)} failed: {done.stderr[-500:]}")


def per_call(folder: pathlib.Path, route: str, call: str, in_flight: int, calls: int) -> float:
    """Start and shutdown cost the same in a short and a long run, and cancel out."""
    profile = folder / "profile"
    totals = []
    for count in (calls // 5, calls // 5 + calls):
        run_calls(folder, route, call, in_flight, count, callgrind(profile))
        totals.append(counted(profile))
    return (totals[1] - totals[0]) / calls


def embedded(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
             calls: int = 1000) -> Figures:
    """The embedded call must cost fewer instructions than the same call over the native port."""
    figures = []
    for call in CALLS:
        for in_flight in IN_FLIGHT:
            local, native = (per_call(folder / "embedded", route, call, in_flight, calls)
                             for route in ROUTES)
            name = f"{call}, {in_flight} in flight"
            figures += [figure(f"{name}, native port", native, "instructions"),
                        figure(f"{name}, embedded", local, "instructions", int(native) - 1)]
    return figures


def run_entities(folder: pathlib.Path, mode: str, requests: int, count: int) -> list[float]:
    folder.mkdir(parents=True, exist_ok=True)
    command = [binary("entity_bench"), str(folder), mode, str(requests), str(count)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
    if done.returncode != 0:
        raise BenchError(f"{' '.join(command)} failed: {done.stderr[-500:]}")
    return [float(word) for word in done.stdout.split()]


def durable_entities(folder: pathlib.Path, requests: int, count: int) -> Figures:
    """Saves must have half the rate of guarded writes, and `stateful` 0.9 of the rate of saves.

    Transfers must have a third of the rate of plain saves. Many states may double a handover.
    """
    writes, saves, stateful, few, many = run_entities(folder, "durable", requests, count)
    plain, transfers = run_entities(folder, "transfers", requests, count)
    return [figure("guarded writes, 64 entities", writes, "writes/s"),
            figure("saves, 64 entities", saves, "saves/s"),
            figure("guarded rate / save rate", writes / saves, "times", 2),
            figure("stateful, 64 entities", stateful, "saves/s"),
            figure("save rate / stateful rate", saves / stateful, "times", 1.11),
            figure("transfers, 64 accounts", transfers, "transfers/s"),
            figure("stateful rate / transfer rate", plain / transfers, "times", 3),
            figure("handover, 100 stored entities", few, "ms"),
            figure(f"handover, {count:,} stored entities", many, "ms"),
            figure("handover with many / with few", many / few, "times", 2)]


def stateless_entities(folder: pathlib.Path, requests: int, count: int) -> Figures:
    """A remote entity must have half the rate of a plain remote actor, and cost 300 bytes more."""
    figures, sizes = [], []
    for in_flight in IN_FLIGHT:
        plain, entity, size = run_entities(folder, str(in_flight), requests, count)
        sizes.append(size)
        figures += [figure(f"plain actor, {in_flight} in flight", plain, "requests/s"),
                    figure(f"entity, {in_flight} in flight", entity, "requests/s"),
                    figure(f"plain rate / entity rate, {in_flight} in flight", plain / entity,
                           "times", 2)]
    return [*figures, figure("an entity beyond its actor", max(sizes), "bytes", 300)]


def entities(folder: pathlib.Path, _timing: Timing | None, _kinds: list[str],
             requests: int = 10_000, count: int = 100_000) -> Figures:
    """Requests to remote entities, saves of their states, and handovers."""
    return [*stateless_entities(folder, requests, count),
            *durable_entities(folder, requests, count)]


EMBEDDED = {"embedded": embedded, "entities": entities}
