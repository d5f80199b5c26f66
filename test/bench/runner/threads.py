"""The processor time of a read on the one thread that every read must pass."""

import contextlib
import functools
import pathlib

from support.servers import Server

from .http_api import Figures
from .noise import ratio_at_most, sampled
from .paired import Timing
from .security import Subject, TlsZooKeeper, make_key_store
from .servers import BenchError, Troupe, ZooKeeper
from .thread_times import JIT_THREADS, Thread, jit_share, since, thread_seconds, warm_up_java
from .workloads import PAIRED, run_load

IO_THREADS = {"no I/O threads": 0, "2 I/O threads": 2}
MAX_TIMES_ZOOKEEPER = {"plain": 0.7, "TLS": 1.0}
MAX_JIT_PERCENT = 10  # Beyond this, the JVM is not warm, and the comparison favours Troupe.
# ZooKeeper starts more of these on more processors, so they do not bound its rate.
ZOOKEEPER_POOLS = ("NIOWorker", "nioEventLoop", "epollEventLoop", "GC Thread", "G1 ", *JIT_THREADS)

Round = dict[Thread, float]  # Microseconds per read.


def read_costs(subject: Subject, duration_s: float) -> Round:
    """The handshakes and the set-up cost the same in a minimal and a long run, and cancel out."""
    server, options = subject

    def run(**length: float) -> tuple[dict[Thread, float], int]:
        before = thread_seconds(server.pids)
        reading = run_load(server, PAIRED["read-64"].load, warm_up=0, keys=64, verify=True,
                           **options, **length)
        return since(before, thread_seconds(server.pids)), reading["operations"]

    (short, few), (long, many) = run(count=1), run(duration=duration_s)
    return {thread: 1e6 * max(seconds, 0) / (many - few)
            for thread, seconds in since(short, long).items()}


def troupe_figures(label: str, server: Server, rounds: list[Round], io_threads: int) -> Figures:
    working = {thread for costs in rounds for thread, cost in costs.items()
               if thread.name.startswith("io-") and cost > 0}
    if len(working) != io_threads:
        raise BenchError(f"verify: {label}: {len(working)} I/O threads have worked")
    serving, = (thread for thread in rounds[0] if thread.id == server.pid)
    return [sampled(f"{label}, serving thread", (costs[serving] for costs in rounds), "µs"),
            sampled(f"{label}, all threads", (sum(costs.values()) for costs in rounds), "µs")]


def zookeeper_figures(label: str, rounds: list[Round]) -> Figures:
    ranked = sorted(rounds[0], key=lambda thread: -sum(costs.get(thread, 0) for costs in rounds))
    serial = next(thread for thread in ranked if not thread.name.startswith(ZOOKEEPER_POOLS))
    jit = sampled(f"{label}, JIT compilers", (100 * jit_share(costs) for costs in rounds), "%")
    return [*(sampled(f"{label}, {role} ({thread.name})", (costs[thread] for costs in rounds), "µs")
              for role, thread in (("busiest serial thread", serial),
                                   ("busiest thread", ranked[0]))),
            sampled(f"{label}, all threads", (sum(costs.values()) for costs in rounds), "µs"),
            jit | {"bound": MAX_JIT_PERCENT, "holds": jit["value"] <= MAX_JIT_PERCENT}]


def make_subjects(folder: pathlib.Path, has_tls: bool, kinds: list[str]) -> dict[str, Subject]:
    key_store = make_key_store(folder)
    tls = {"clients.tls": "optional", "clients.tls_certificate": key_store} if has_tls else {}
    subjects: dict[str, Subject] = {}
    for name, count in IO_THREADS.items():
        troupe = Troupe(folder / f"troupe-{count}", **tls,
                        **({"runtime.io_threads": count} if count else {}))
        subjects[name] = troupe, {"tls_port": troupe.port} if has_tls else {}
    if "zookeeper" in kinds and has_tls:
        zookeeper = TlsZooKeeper(folder / "zookeeper", key_store)
        subjects["ZooKeeper"] = zookeeper, {"tls_port": zookeeper.tls_port}
    elif "zookeeper" in kinds:
        subjects["ZooKeeper"] = ZooKeeper(folder / "zookeeper"), {}
    return subjects


def measure(link: str, subjects: dict[str, Subject], timing: Timing) -> Figures:
    loads = {name: functools.partial(read_costs, subject, timing.duration_s)
             for name, subject in subjects.items()}
    with contextlib.ExitStack() as stack:
        for name, (server, _) in subjects.items():
            # In short rounds, a JVM would spend most of its warm-up on handshakes.
            seconds = timing.first_warm_up_s if name == "ZooKeeper" else timing.duration_s
            warm_up_java(stack.enter_context(server).pids,
                         functools.partial(read_costs, subjects[name], seconds),
                         timing.max_warm_up_s)
        rounds = [{name: load() for name, load in loads.items()} for _ in range(timing.rounds)]
        ours = [troupe_figures(f"{link}, {name}", subjects[name][0],
                               [costs[name] for costs in rounds], count)
                for name, count in IO_THREADS.items()]
    figures = [figure for group in ours for figure in group]
    if "ZooKeeper" in subjects:
        theirs = zookeeper_figures(f"{link}, ZooKeeper", [costs["ZooKeeper"] for costs in rounds])
        figures += [*theirs, ratio_at_most(f"{link}, with I/O threads, beside that serial thread",
                                           ours[-1][0], theirs[0], MAX_TIMES_ZOOKEEPER[link])]
    return figures


def threads(folder: pathlib.Path, timing: Timing, kinds: list[str]) -> Figures:
    """Processor time per unpipelined read and thread, plain and over TLS, beside ZooKeeper."""
    return [figure for link in MAX_TIMES_ZOOKEEPER for figure in measure(
        link, make_subjects(folder / f"threads-{link}", link == "TLS", kinds), timing)]


THREADS = {"threads": threads}
