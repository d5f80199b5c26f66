"""How much each heavy load disturbs a quiet client of the same three members."""

import functools
import http.client
import mmap
import pathlib
import statistics
import sys
from collections.abc import Callable

from support.api import Api
from support.heavy_clients import DISCONNECTED, REFUSALS
from support.servers import Server, wait_until

from .ensembles import TroupeEnsemble, ZooKeeperEnsemble
from .ephemerals import elections_won
from .heavy_loads import LOADS, Load, Scene, write_pipelined, writers
from .http_api import Figures
from .paired import Timing
from .quiet_client import QuietClient, Samples, p99
from .servers import BenchError
from .session import LONG_SESSIONS
from .single import figure

# The quiet client's p99 may reach this multiple of its p99 alone, or ALLOWED_MS if that is more.
# Its write has a fixed bound.
MAX_SLOWDOWN = 10
ALLOWED_MS = 50
MAX_WRITE_MS = 100
MAX_OVERTAKING = 2000
MAX_BYTES_AHEAD = 750_000  # Or one transaction.
MAX_FAULTS_PER_PAGE = 2
KEYED_CALLS = {"queues/put": {"queue": "quiet", "data": "x"},
               "tasks/start_run": {"job": "quiet", "key": "once"}}


def keyed_results(port: int) -> list[bytes | None]:
    """Sends the same keyed calls each time. None stands for a failure."""
    try:
        responses = [Api(port).as_user("quiet:secret").with_key(method).post(
            f"/recipes/{method}", parameters) for method, parameters in KEYED_CALLS.items()]
    except (OSError, http.client.HTTPException):
        return [None] * len(KEYED_CALLS)
    return [response.body if response.status == 200 else None for response in responses]


def peak_mb(member: Server) -> float:
    status = pathlib.Path(f"/proc/{member.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) * 1024 / 1e6


def page_faults(member: Server) -> int:
    fields = pathlib.Path(f"/proc/{member.pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[7]) + int(fields[9])


def stream_figures(payload_bytes: int, calls: int, faults: int, beside: Samples) -> Figures:
    """Each transaction between the quiet client's read and its write counts as a large one."""
    ahead = [count * payload_bytes / 1000 for count in beside.overtaken_by] or [0]
    return [figure("leader's page faults per page of payload",
                   faults * mmap.PAGESIZE / (max(calls, 1) * payload_bytes), "",
                   MAX_FAULTS_PER_PAGE),
            figure("payload ahead of a write, median", statistics.median(ahead), "kB",
                   max(MAX_BYTES_AHEAD, payload_bytes) / 1000),
            figure("payload ahead of a write, p99", p99(ahead), "kB")]


def latency_figures(alone: Samples, beside: Samples) -> Figures:
    if beside.failure:
        print(f"    the quiet client has failed: {beside.failure}", file=sys.stderr)
    figures = [figure("quiet client refused, overrun or disconnected", int(bool(beside.failure)),
                      "", 0)]
    for operation, latencies in beside.latencies_ms.items():
        usual = p99(alone.latencies_ms[operation])
        bound = MAX_WRITE_MS if operation == "write" else max(MAX_SLOWDOWN * usual, ALLOWED_MS)
        figures.append(figure(f"{operation} p99 (alone: {usual:.1f})", p99(latencies), "ms", bound))
    return figures


def beside_load(load: Load, folder: pathlib.Path, timing: Timing,
                scale: float) -> tuple[Figures, Samples]:
    ensemble = TroupeEnsemble(folder / "neighbours", **LONG_SESSIONS, **load.options)
    ports = {member: member.http_port for member in ensemble.members}
    if load.memory_cap_bytes:
        for member in ensemble.members:
            member.launcher = ["prlimit", f"--data={load.memory_cap_bytes}"]
    with ensemble:
        leader = ensemble.leader()
        port, job = ports[leader], {"name": "quiet", "tasks": [{"name": "t"}]}
        wait_until(Api(port).serves, "the HTTP API")
        Api(port).call("tasks", "define_job", job=job).ok()
        with (QuietClient(leader.port, port) as quiet,
              Scene(leader, port, timing.duration_s, scale) as scene):
            quiet.collect()
            alone = quiet.collect(timing.duration_s / 2)
            elections, memory = elections_won(ensemble), {one: peak_mb(one) for one in ports}
            load.prepare(scene)
            first_results = keyed_results(port)
            if None in first_results:
                raise BenchError("a keyed call has failed before the load began")
            quiet.collect()
            scene.clients.start()
            quiet.run_for(timing.duration_s / 3)  # The buffers of a stream grow at first.
            calls, faults = scene.clients.count(200), page_faults(leader)
            quiet.run_for(timing.duration_s * 2 / 3)
            scene.clients.stop()
            calls, faults = scene.clients.count(200) - calls, page_faults(leader) - faults
            beside = quiet.collect()
        repeated = sum(first != retry for first, retry in zip(first_results, keyed_results(port)))
        alive = [member for member in ports if member.running()]
        figures = [
            *latency_figures(alone, beside),
            figure("retries without the first result", repeated, "", 0),
            figure("elections and exited members",
                   elections_won(ensemble) - elections + len(ports) - len(alive), "", 0),
            figure("growth of a member's peak memory",
                   max((peak_mb(member) - memory[member] for member in alive), default=0), "MB",
                   load.max_growth_mb), *scene.figures]
    if load.payload_bytes:
        figures += stream_figures(load.payload_bytes, calls, faults, beside)
    counts = {"served": scene.clients.count(200),
              "refused": scene.clients.count(*REFUSALS, DISCONNECTED)}
    return figures + [figure(f"heavy calls {name}", count, "")
                      for name, count in counts.items() if count], beside


def compare_with_zookeeper(own: Samples, folder: pathlib.Path, timing: Timing) -> Figures:
    with (ZooKeeperEnsemble(folder / "neighbours-zookeeper") as ensemble,
          QuietClient(ensemble.leader().port) as quiet):
        for seconds in (timing.first_warm_up_s, timing.duration_s):
            quiet.collect()
            rate = write_pipelined(ensemble.leader(), seconds, 1000)
        theirs = quiet.collect()
    if theirs.failure:
        raise BenchError(f"the quiet client has failed on ZooKeeper: {theirs.failure}")
    return [figure("ZooKeeper: pipelined writes", rate, "/s"),
            figure("ZooKeeper: transactions ahead of a write, p99", p99(theirs.overtaken_by), ""),
            figure("write p99, at most ZooKeeper's", p99(own.latencies_ms.get("write", [])), "ms",
                   p99(theirs.latencies_ms["write"]))]


def measure(load: Load, folder: pathlib.Path, timing: Timing, kinds: list[str],
            scale: float = 1) -> Figures:
    figures, samples = beside_load(load, folder, timing, scale)
    if load.prepare is writers:
        figures.append(figure("transactions ahead of a write, p99", p99(samples.overtaken_by), "",
                              MAX_OVERTAKING))
        if "zookeeper" in kinds:
            figures += compare_with_zookeeper(samples, folder, timing)
    return figures


def workload(load: Load) -> Callable[..., Figures]:
    run = functools.partial(measure, load)
    run.__doc__ = f"A quiet client beside {load.prepare.__doc__}."
    return run


NEIGHBOURS = {f"neighbours-{name}": workload(load) for name, load in LOADS.items()}
