"""What `troupe import` and `troupe follow` cost with a million znodes."""

import os
import pathlib
import shutil
import time

from support import wire
from support.ports import free_port
from support.servers import Server
from support.zookeeper_ensemble import PingingWire, Trial

from .ensembles import ZooKeeperEnsemble, ZooKeeperMember
from .http_api import Figures
from .noise import MIN_DIFFERENCE, ratio_at_most, sampled
from .paired import Timing, warm_up
from .servers import BenchError, ZooKeeper, binary
from .single import figure
from .thread_times import warm_up_java
from .workloads import PAIRED, run_load

ZNODES = 1_000_000
MAX_SECONDS = 5
MAX_MEGABYTES = 600
MAX_LAG_MS = 1000


def write_million(zookeeper: Server, copy: pathlib.Path) -> None:
    """Creates znodes of 128 bytes, and copies ZooKeeper's files."""
    client = PingingWire.open(zookeeper.address, timeout_ms=40_000, timeout_s=120)
    for parent in range(ZNODES // 1000):
        client.ok(wire.multi(wire.create(f"/p{parent:08}"), *(
            wire.create(f"/p{parent:08}/n{child:08}", os.urandom(128)) for child in range(1000))))
    shutil.copytree(zookeeper.data_dir / "version-2", copy)


def run_import(source: pathlib.Path) -> tuple[float, float, float]:
    """Returns the elapsed seconds, the processor's seconds, and the peak memory in MB."""
    program = binary("troupe")
    start = time.monotonic()
    process = os.spawnv(os.P_NOWAIT, program, [program, "import", str(source), "--data-dir",
                                               str(source.with_name("imported"))])
    _, status, usage = os.wait4(process, 0)
    if status != 0:
        raise BenchError("troupe import has failed; its message is above")
    return time.monotonic() - start, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6


def import_million(folder: pathlib.Path, _timing: Timing, _kinds: list[str]) -> Figures:
    """Imports the snapshots and logs that a real ZooKeeper has written for znodes of 128 bytes."""
    with ZooKeeper(folder / "zookeeper") as zookeeper:
        write_million(zookeeper, folder / "copy")
    seconds, processor_seconds, megabytes = run_import(folder / "copy")
    return [figure("import of a million znodes", seconds, "s", MAX_SECONDS),
            figure("processor time", processor_seconds, "s"),
            figure("peak memory", megabytes, "MB", MAX_MEGABYTES)]


class Observer(ZooKeeperMember):
    """ZooKeeper's own observer. Like a trial, it is in no voter's configuration."""

    def configuration(self) -> str:
        return (f"{super().configuration()}peerType=observer\n"
                f"server.{self.number}=127.0.0.1:{free_port()}:{free_port()}:observer\n")


def trial_of(ensemble: ZooKeeperEnsemble, folder: pathlib.Path, *settings: str) -> Trial:
    trial = Trial(folder, ensemble.members[0].folder / "zoo.cfg", *settings)
    trial.program = binary("troupe")
    return trial


def rate(server: Server | ZooKeeperEnsemble, workload: str, timing: Timing) -> float:
    reading = run_load(server, PAIRED[workload].load, warm_up=timing.warm_up_s,
                       duration=timing.duration_s)
    return float(reading["per_second"])


def attach_to_million(folder: pathlib.Path) -> Figures:
    ensemble = ZooKeeperEnsemble(folder / "large")
    for member in ensemble.members:
        member.jvm_flags = ["-Xmx1g"]
    with ensemble:
        write_million(ensemble.leader(), folder / "large/copy")
        imported = run_import(folder / "large/copy")[0]
        start = time.monotonic()
        with trial_of(ensemble, folder / "large/trial"):
            attached = time.monotonic() - start
    return [figure("attaching to a million znodes", attached, "s"),
            figure("as a multiple of their import", attached / imported, "×", 3)]


def catch_up_ms(trial: Trial) -> float:
    """Returns how long the trial needs for what ZooKeeper has committed by now."""
    start = time.monotonic()
    client = wire.Wire.open(trial.address)
    client.close()
    return (time.monotonic() - start) * 1000


def follow(folder: pathlib.Path, timing: Timing, _kinds: list[str]) -> Figures:
    """`troupe follow` beside three ZooKeepers, compared with ZooKeeper's own observer."""
    attaching = attach_to_million(folder)
    with ZooKeeperEnsemble(folder / "loaded") as ensemble:
        warm_up(ensemble, PAIRED["write-64x16"].load, timing)
        observer = Observer(folder / "observer", 4, ensemble.members[0].peers)
        rounds, lags = [], []
        for number in range(timing.rounds):
            # A JVM that has just started compiles, and would slow the voters down unfairly.
            with observer:
                warm_up_java(observer.pids, lambda: rate(ensemble, "write-64x16", timing),
                             timing.max_warm_up_s)
                own_writes = rate(ensemble, "write-64x16", timing)
                warm_up(observer, PAIRED["read-64x16"].load, timing)
                own_reads = rate(observer, "read-64x16", timing)
            # A new directory cannot take the id of a session that the previous round has left.
            with trial_of(ensemble, folder / "trial", f"node.id={127 - number}") as trial:
                writes = rate(ensemble, "write-64x16", timing)
                lags.append(catch_up_ms(trial))
                rounds.append((own_reads, rate(trial, "read-64x16", timing), own_writes, writes))
                if trial.health()["trial"]["mismatches"] > 0:
                    raise BenchError(f"the trial has differed from ZooKeeper:\n{trial.log_tail()}")
    names = ("reads at the observer", "reads at the trial", "writes with the observer",
             "writes with the trial")
    rates = [sampled(name, readings, "1/s") for name, readings in zip(names, zip(*rounds))]
    return [*attaching, *rates,
            figure("lag after ZooKeeper's highest write rate", max(lags), "ms", MAX_LAG_MS),
            ratio_at_most("reads, the observer beside the trial", rates[0], rates[1], 0.5),
            ratio_at_most("writes, the observer beside the trial", rates[2], rates[3],
                          1 + MIN_DIFFERENCE)]


MIGRATION = {"import": import_million, "follow": follow}
