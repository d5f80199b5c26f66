"""Measurements in paired rounds: A B A B ..., medians, ratios, and whether they hold."""

import functools
import statistics

from .ensembles import ENSEMBLES
from .noise import median_ratio
from .servers import KINDS
from .thread_times import warm_up_java
from .workloads import run_load

MIN_BASELINE_SHARE = 0.95
# How a reading of the load generator becomes a figure of the tables.
METRICS = {
    "per_second": lambda r: r["per_second"],
    "p50_us": lambda r: r["latency_us"]["p50"],
    "p99_us": lambda r: r["latency_us"]["p99"],
    "p99_9_us": lambda r: r["latency_us"]["p99_9"],
    "cpu_us": lambda r: r["server_process"]["cpu_us_per_operation"],
    "resident_mb": lambda r: r["server_process"]["resident_kib"] * 1024 / 1e6,
    "load_cpu_us": lambda r: r["load_cpu_us_per_operation"],
}


class Timing:
    """How long things are measured."""

    def __init__(self, quick, rounds, duration_s=None):
        self.quick = quick
        self.rounds = rounds or (2 if quick else 5)
        # How often a start is timed.
        self.starts = 3 if quick else 7
        self.warm_up_s = 0.5 if quick else 1.0
        self.duration_s = duration_s or (1.0 if quick else 3.0)
        self.first_warm_up_s = 2.0 if quick else 6.0
        # The longest wait until Java has compiled what a workload needs.
        self.max_warm_up_s = 2.0 if quick else 60.0


def warm_up(server, load, timing, **options):
    """Runs the load until the server, if it is a JVM, has compiled it."""
    run_round = functools.partial(run_load, server, load, warm_up=0, duration=timing.duration_s,
                                  **options)
    warm_up_java(server.pids, run_round, timing.max_warm_up_s)


def medians(readings):
    """The median of every metric over the readings of one server."""
    return {name: statistics.median(map(take, readings)) for name, take in METRICS.items()}


def measure(workload, servers, timing, say):
    """Runs one workload in paired rounds over started servers; returns its result."""
    readings = {server.kind: [] for server in servers}
    for number in range(timing.rounds):
        for server in servers:
            if number == 0 and server.kind == "zookeeper":
                warm_up(server, workload.load, timing)
            reading = run_load(server, workload.load, warm_up=timing.warm_up_s,
                               duration=timing.duration_s, seed=number + 1)
            readings[server.kind].append(reading)
            say(f"  {workload.name} round {number + 1} {server.kind:10} "
                f"{reading['per_second']:12,.0f}/s  p99 {METRICS['p99_us'](reading):9,.0f} µs  "
                f"CPU {METRICS['cpu_us'](reading):7.2f} µs")
    result = {"workload": workload.name, "says": workload.says, "rounds": timing.rounds,
              "duration_s": timing.duration_s, "readings": readings,
              "medians": {kind: medians(all_of) for kind, all_of in readings.items()}}
    if "troupe" in readings and "zookeeper" in readings:
        result["ratios"] = ratios(result["medians"])
    if "troupe" in readings and "bare-epoll" in readings:
        result["share"] = share(readings)
    if "troupe" in readings and "baseline" in readings:
        result["of_baseline"] = share(readings, "baseline")
    if "troupe" in readings:
        result["checks"] = checks(workload, result)
    return result


def share(readings, other="bare-epoll"):
    """Troupe's throughput as a share of another server's in the same round: the median."""
    return median_ratio(rates_of(readings, "troupe"), rates_of(readings, other))


def rates_of(readings, kind):
    return [reading["per_second"] for reading in readings[kind]]


def ratios(of):
    """Troupe's figures as multiples of ZooKeeper's."""
    return {name: of["troupe"][name] / of["zookeeper"][name] if of["zookeeper"][name] else None
            for name in ("per_second", "p99_us", "cpu_us", "resident_mb")}


def checks(workload, result):
    """What must hold: (name, ratio or value, bound, whether it holds)."""
    members = 3 if workload.servers == "ensemble" else 1
    wanted = (("share of the baseline", result.get("of_baseline"), MIN_BASELINE_SHARE, True),
              ("resident memory", result["medians"]["troupe"]["resident_mb"] / members,
               workload.resident_mb, False))
    return [{"name": name, "ratio": value, "bound": bound, "at_least": at_least,
             "holds": value >= bound if at_least else value <= bound}
            for name, value, bound, at_least in wanted if None not in (value, bound)]


def make_baseline(program, folder, what):
    """A server or ensemble that runs another troupe program."""
    server, = make_servers(["troupe"], folder / "baseline", what)
    server.kind = "baseline"
    for member in getattr(server, "members", [server]):
        member.program = program
    return server


def make_servers(kinds, folder, what="single"):
    """Servers or ensembles of these kinds, not started, each with a folder of its own."""
    known = ENSEMBLES if what == "ensemble" else KINDS
    return [known[kind](folder / what / kind) for kind in kinds if kind in known]
