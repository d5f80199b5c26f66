"""Runs that are submitted in bulk and then executed, beside BullMQ on Redis.

programs.py describes the roles `submit`, `work` and `check`, which BullMQ's program has too.
"""

import json
import os
import pathlib
import subprocess
import time
from collections.abc import Mapping, Sequence

from support.api import Api
from support.servers import ROOT, wait_until

from .consumers import log_bytes
from .http_api import Figures
from .noise import at_most, ratio_at_least, ratio_at_most, sampled
from .paired import Timing
from .programs import LIBRARIES, SOURCES, output_of, python_program
from .queues import QueueTroupe, Redis
from .servers import BenchError, binary
from .single import figure
from .turns import await_archive, await_scheduler

NODE_MODULES = ROOT / "build/bullmq/node_modules"
SLOTS = 256
MAX_CHANGES = 6.5
MAX_LOG_BYTES = 600
UNITS = {"submitting": "s", "server time to start a run": "µs", "server time per run": "µs",
         "runs executed": "1/s", "memory per finished run": "B"}
TARGETS = {"submitting": (ratio_at_most, 1), "server time per run": (ratio_at_most, 0.7),
           "runs executed": (ratio_at_least, 1.2)}
ZNODE_CHANGES = ("create", "delete", "set", "set_acl")

Reading = Mapping[str, float]


def server_seconds(pid: int) -> float:
    """Includes ended threads and children, such as the child that rewrites Redis's log."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def require_bullmq() -> None:
    if not (NODE_MODULES / "bullmq").is_dir():
        raise BenchError("BullMQ is not installed; `./dev bench bullmq` installs it with npm, and "
                         "--only troupe leaves it out")


def bullmq_program(redis: Redis) -> list[object]:
    return ["env", f"NODE_PATH={NODE_MODULES}", "node", SOURCES / "bullmq_bulk.js",
            f"127.0.0.1:{redis.port}"]


def programs_for(server: QueueTroupe | Redis) -> tuple[Sequence[object], Sequence[object]]:
    """Returns the program that submits and checks, and the worker, once the server is ready."""
    if isinstance(server, QueueTroupe):
        wait_until(Api(server.http_port).serves, "the HTTP API")
        return ([*python_program(LIBRARIES / "python", "Python"), f"127.0.0.1:{server.http_port}"],
                [binary("task_pool_bench"), f"127.0.0.1:{server.native_port}"])
    return bullmq_program(server), bullmq_program(server)


def archiving_time(server: QueueTroupe, count: int) -> float:
    """Returns the microseconds for each finished run. A new leader archives at once."""
    server.stop()
    server.set_option("tasks.keep_runs", "0s")
    server.start()
    loaded = server_seconds(server.pid)
    await_scheduler(api := Api(server.http_port))
    await_archive(api, "bench", f"k-p{max(count - 1000, 1)}")
    return (server_seconds(server.pid) - loaded) / count * 1e6


def znode_changes(folder: pathlib.Path, count: int) -> float:
    """Returns the changes for each run, as the server's whole log has them."""
    with QueueTroupe(folder) as server:
        program, worker = programs_for(server)
        output_of([*program, "submit", count])
        output_of([*worker, "work", count, SLOTS])
        server.stop()
        command = [server.program, "inspect", str(server.data_dir), "--transactions", "--json"]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as log:
            changes = sum(change["op"] in ZNODE_CHANGES
                          for line in log.stdout or () for change in json.loads(line)["changes"])
        if log.returncode != 0 or changes < count:
            raise BenchError(f"`troupe inspect` has listed {changes} changes for {count} runs, and "
                             f"exited with {log.returncode}")
    return changes / count


def measure(server: QueueTroupe | Redis, count: int) -> Reading:
    """Takes an empty server through all three roles."""
    program, worker = programs_for(server)
    idle, empty = server_seconds(server.pid), server.resident_kib()
    reading = {"submitting": float(output_of([*program, "submit", count])),
               "server time to start a run": (server_seconds(server.pid) - idle) / count * 1e6}
    if isinstance(server, QueueTroupe):
        reading["log bytes"] = log_bytes(server) / count
    began = time.monotonic()
    output_of([*worker, "work", count, SLOTS])
    reading |= {"runs executed": count / (time.monotonic() - began),
                "server time per run": (server_seconds(server.pid) - idle) / count * 1e6,
                "memory per finished run": (server.resident_kib() - empty) * 1024 / count}
    output_of([*program, "check", count])
    if isinstance(server, QueueTroupe):
        reading["with archiving"] = reading["server time per run"] + archiving_time(server, count)
    return reading


def bullmq(folder: pathlib.Path, timing: Timing, kinds: list[str], count: int = 100_000) -> Figures:
    """Runs are submitted in bulk and then executed, beside BullMQ on Redis."""
    names = ["troupe"] if kinds == ["troupe"] else ["troupe", "bullmq"]
    if "bullmq" in names:
        require_bullmq()
    readings: dict[str, list[Reading]] = {name: [] for name in names}
    for _ in range(timing.rounds):
        for name in names:
            with (QueueTroupe if name == "troupe" else Redis)(folder / name) as server:
                readings[name].append(measure(server, count))
    figures = [at_most(sampled("log bytes to start a run",
                               (each["log bytes"] for each in readings["troupe"]), "B"),
                       MAX_LOG_BYTES),
               figure("znode changes per run", znode_changes(folder / "changes", count // 5),
                      "changes", MAX_CHANGES),
               sampled("server time per run with archiving, troupe",
                       (each["with archiving"] for each in readings["troupe"]), "µs")]
    for subject, unit in UNITS.items():
        ours, *others = (sampled(f"{subject}, {name}", (each[subject] for each in rounds), unit)
                         for name, rounds in readings.items())
        figures += [ours, *others]
        if subject in TARGETS:
            ratio, target = TARGETS[subject]
            figures += [ratio(f"{subject} beside BullMQ", ours, theirs, target)
                        for theirs in others]
    return figures


BULK_JOBS = {"bullmq": bullmq}
