"""What the native protocol is for: beside ZooKeeper's at the same server, and the recipes."""

import json
import statistics
import subprocess
from contextlib import nullcontext

from support.ports import free_port

from .servers import BenchError, Troupe, ZooKeeper, binary
from .single import figure
from .workloads import run_load

# Connections, and operations outstanding on each: what is there at the same time is one call of the
# native protocol, as clients of Troupe's library send it.
SHAPES = ((1, 1), (1, 16), (64, 1), (64, 16))


def native_load(program, arguments, deadline_s=60.0):
    """Runs a program that puts a load on the native port; returns its JSON."""
    line = [binary(program), *map(str, arguments)]
    try:
        done = subprocess.run(line, capture_output=True, text=True, timeout=deadline_s, check=False)
    except subprocess.TimeoutExpired:
        raise BenchError(f"{' '.join(line)} did not end within {deadline_s:g} s") from None
    if done.returncode != 0:
        raise BenchError(f"{' '.join(line)}: {done.stdout.strip()} {done.stderr.strip()}")
    return json.loads(done.stdout)


def least(name, value, bound, unit="times"):
    """A figure that must not be less."""
    return {"name": name, "value": value, "unit": unit, "least": bound, "holds": value >= bound}


def compare(server, port, kind, shape, timing):
    """Medians of paired rounds: the same reads or writes through either port."""
    connections, outstanding = shape
    native, classic = [], []
    for _ in range(timing.rounds):
        native.append(native_load("native_bench", ("raw", port, kind, connections, 1, outstanding,
                                                   timing.duration_s))["per_second"])
        # As many znodes as the native load has: one for each connection.
        classic.append(run_load(server, (kind, "--connections", connections, "--outstanding",
                                         outstanding), keys=connections, warm_up=timing.warm_up_s,
                                duration=timing.duration_s)["per_second"])
    return statistics.median(native), statistics.median(classic)


def native(folder, timing, _kinds):
    """Reads and writes by the native protocol and by ZooKeeper's, at one server."""
    port = free_port()
    figures = []
    with Troupe(folder / "native", **{"native.listen": f"127.0.0.1:{port}"}) as server:
        for kind in ("read", "write"):
            for shape in SHAPES:
                name = f"{kind}-{shape[0]}x{shape[1]}"
                here, there = compare(server, port, kind, shape, timing)
                figures += [figure(f"{name}, native", here, "1/s"),
                            figure(f"{name}, ZooKeeper's protocol", there, "1/s"),
                            least(f"{name}, native beside ZooKeeper's protocol", here / there, 1)]
    return figures


class LockServer(Troupe):
    """A server with locks below /locks."""

    configuration = "locks.yaml"


def turns(program, hosts, how, clients, timing, *more):
    """Locks taken and given back, per second."""
    return native_load(program, (hosts, how, clients, timing.duration_s,
                                 *more))["turns_per_second"]


def lock(folder, timing, kinds, contenders=16):
    """Locks of recipe.lock: beside a single write, and beside the classic recipe at ZooKeeper."""
    port = free_port()
    hosts = f"127.0.0.1:{port}"
    write, alone, confirmed, together, classic_alone, classic_together = [], [], [], [], [], []
    zookeeper = ZooKeeper(folder / "lock-zookeeper") if "zookeeper" in kinds else None
    with LockServer(folder / "lock", **{"native.listen": hosts}), zookeeper or nullcontext():
        if zookeeper:  # until Java has compiled what this needs, as in paired.measure
            native_load("classic_lock_bench", (zookeeper.hosts, "together", contenders,
                                               timing.first_warm_up_s))
        for _ in range(timing.rounds):
            write.append(native_load("native_bench", (hosts, "write", 1, 1, timing.duration_s))
                         ["per_second"])
            alone.append(turns("lock_bench", hosts, "alone", 1, timing))
            confirmed.append(turns("lock_bench", hosts, "alone", 1, timing, "confirmed"))
            together.append(turns("lock_bench", hosts, "together", contenders, timing))
            if zookeeper:
                classic_alone.append(turns("classic_lock_bench", zookeeper.hosts, "alone", 1, timing))
                classic_together.append(turns("classic_lock_bench", zookeeper.hosts, "together",
                                              contenders, timing))
    middle = statistics.median
    figures = [figure("single writes", middle(write), "1/s"),
               figure("acquire and release", middle(alone), "1/s"),
               figure("acquire and release beside a single write", middle(write) / middle(alone),
                      "times", 2.2),
               figure("acquire, release and its confirmation", middle(confirmed), "1/s"),
               figure(f"hand-offs between {contenders}", middle(together), "1/s")]
    if zookeeper:
        figures += [
            least("acquire and release beside ZooKeeper's classic recipe",
                  middle(alone) / middle(classic_alone), 3),
            least(f"hand-offs between {contenders} beside ZooKeeper's classic recipe",
                  middle(together) / middle(classic_together), 5)]
    return figures


NATIVE = {"native": native, "lock": lock}
