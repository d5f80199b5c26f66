"""Runs that are submitted in bulk and then executed, beside BullMQ on Redis.

The programs in ../job_programs take the arguments HOST:PORT ROLE COUNT. `submit` starts COUNT runs
with keys and 100 bytes of parameters, and prints the seconds that this took. `work` executes them
with 256 slots, and ends; for Troupe, pool_worker.cpp does that. `check` reads a sample of results.
"""

import os
import pathlib
import time
from collections.abc import Mapping, Sequence

from support.api import Api
from support.servers import ROOT, wait_until

from .consumers import log_bytes, output_of, python_command
from .http_api import Figures
from .noise import at_most, ratio_at_most, sampled
from .paired import Timing
from .python_jobs import PROGRAMS
from .queues import QueueTroupe, Redis
from .servers import BenchError, binary

NODE_MODULES = ROOT / "build/bullmq/node_modules"
MAX_RATIO = 1
MAX_LOG_BYTES = 600
UNITS = {"submitting": "s", "server time to start a run": "µs", "server time per run": "µs",
         "runs executed": "1/s", "memory per finished run": "B"}
COMPARED = ("submitting", "server time per run")

Reading = Mapping[str, float]


def server_seconds(pid: int) -> float:
    """Includes ended threads and children, such as the child that rewrites Redis's log."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def measure(server: QueueTroupe | Redis, count: int) -> Reading:
    """Takes an empty server through all three roles."""
    program: Sequence[object]
    worker: Sequence[object]
    if isinstance(server, QueueTroupe):
        wait_until(Api(server.http_port).serves, "the HTTP API")
        program = [*python_command(), PROGRAMS / "troupe_bulk.py", f"127.0.0.1:{server.http_port}"]
        worker = [binary("task_pool_bench"), f"127.0.0.1:{server.native_port}"]
    else:
        program = ["env", f"NODE_PATH={NODE_MODULES}", "node", PROGRAMS / "bullmq_bulk.js",
                   f"127.0.0.1:{server.port}"]
        worker = [*program, "work"]
    idle, empty = server_seconds(server.pid), server.resident_kib()
    reading = {"submitting": float(output_of([*program, "submit", count])),
               "server time to start a run": (server_seconds(server.pid) - idle) / count * 1e6}
    if isinstance(server, QueueTroupe):
        reading["log bytes"] = log_bytes(server) / count
    began = time.monotonic()
    output_of([*worker, count])
    reading |= {"runs executed": count / (time.monotonic() - began),
                "server time per run": (server_seconds(server.pid) - idle) / count * 1e6,
                "memory per finished run": (server.resident_kib() - empty) * 1024 / count}
    output_of([*program, "check", count])
    return reading


def bullmq(folder: pathlib.Path, timing: Timing, kinds: list[str], count: int = 100_000) -> Figures:
    """Runs are submitted in bulk and then executed, beside BullMQ on Redis."""
    names = ["troupe"] if kinds == ["troupe"] else ["troupe", "bullmq"]
    if "bullmq" in names and not (NODE_MODULES / "bullmq").is_dir():
        raise BenchError("BullMQ is not installed; `./dev bench bullmq` installs it with npm, and "
                         "--only troupe leaves it out")
    readings: dict[str, list[Reading]] = {name: [] for name in names}
    for _ in range(timing.rounds):
        for name in names:
            with (QueueTroupe if name == "troupe" else Redis)(folder / name) as server:
                readings[name].append(measure(server, count))
    figures = [at_most(sampled("log bytes to start a run",
                               (each["log bytes"] for each in readings["troupe"]), "B"),
                       MAX_LOG_BYTES)]
    for subject, unit in UNITS.items():
        ours, *others = (sampled(f"{subject}, {name}", (each[subject] for each in rounds), unit)
                         for name, rounds in readings.items())
        figures += [ours, *others]
        if subject in COMPARED:
            figures += [ratio_at_most(f"{subject} beside BullMQ", ours, theirs, MAX_RATIO)
                        for theirs in others]
    return figures


BULK_JOBS = {"bullmq": bullmq}
