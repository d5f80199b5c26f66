"""The start of a short-lived client: `troupe get` beside etcdctl, and an import beside kazoo's."""

import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import time

from support.ports import free_port
from support.servers import ROOT

from .http_api import Etcd, Figures, send
from .noise import ratio_at_most, sampled
from .paired import Timing
from .servers import BenchError, Troupe, binary

MAX_RATIO = 1
CLOCKS = ("elapsed", "processor")


def children_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_ms(command: list[str], environment: dict[str, str]) -> dict[str, float]:
    """Returns the time of one run by each of CLOCKS."""
    start, start_cpu = time.perf_counter(), children_s()
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BenchError(f"{' '.join(command)} failed: {done.stderr.strip()}")
    return {"elapsed": 1000 * (time.perf_counter() - start),
            "processor": 1000 * (children_s() - start_cpu)}


def compare(commands: dict[str, list[str]], environment: dict[str, str], timing: Timing) -> Figures:
    """Runs Troupe's command and its peer's in turn, after one untimed run of each."""
    for command in commands.values():
        run_ms(command, environment)
    rounds = [[{name: run_ms(command, environment) for name, command in commands.items()}
               for _ in range(timing.starts)] for _ in range(timing.rounds)]
    figures = []
    for clock in CLOCKS:
        ours, theirs = (
            sampled(f"{name}, {clock} time",
                    (statistics.median(run[name][clock] for run in runs) for runs in rounds), "ms")
            for name in commands)
        figures += [ours, theirs,
                    ratio_at_most(f"{' / '.join(commands)}, {clock} time", ours, theirs, MAX_RATIO)]
    return figures


def command_start(folder: pathlib.Path, timing: Timing) -> Figures:
    if shutil.which("etcdctl") is None:
        raise BenchError("etcdctl is not installed; `./dev bench client-start` installs it")
    native = f"127.0.0.1:{free_port()}"
    troupe = [binary("troupe"), "--server", native]
    environment = {**os.environ, "ETCDCTL_API": "3"}
    with Troupe(folder / "client-start", **{"native.listen": native}), \
            Etcd(folder / "client-start-etcd") as etcd:
        run_ms([*troupe, "create", "/x", "value"], environment)
        send(etcd.port, etcd.request("write", "/x"))
        return compare({"troupe get": [*troupe, "get", "/x"],
                        "etcdctl get": ["etcdctl", f"--endpoints={etcd.hosts}", "get", "/x"]},
                       environment, timing)


def python_start(folder: pathlib.Path, timing: Timing) -> Figures:
    """The untimed runs compile both libraries, as an installation does."""
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "runtime/client/python"),
                   "PYTHONPYCACHEPREFIX": str(folder / "bytecode"), "PYTHONDONTWRITEBYTECODE": ""}
    return compare({line: [sys.executable, "-c", line]
                    for line in ("import troupe", "import kazoo.client")}, environment, timing)


def client_start(folder: pathlib.Path, timing: Timing, _kinds: list[str]) -> Figures:
    """The time of `troupe get` beside etcdctl's, and of `import troupe` beside kazoo's."""
    return command_start(folder, timing) + python_start(folder, timing)


CLIENT_START = {"client-start": client_start}
