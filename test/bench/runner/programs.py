"""Builds and runs the programs in ../libraries, one for each client library.

They take the arguments HOST:PORT ROLE COUNT SETTING, and use the name `bench`:

* `queue`, `topic` and `work` handle COUNT messages or tasks, and drain. SETTING is the queue's
  prefetch, or the worker's slots. A task's result is its parameters without their leading zeros.
* `lock` acquires and releases a lock COUNT times.
* `submit` starts the runs p1 to pCOUNT, with their numbers in 100 bytes as parameters. Only Python
  and Node.js have it.
* `check` reads the results of those runs, and verifies them.

All but `check` print the seconds from the first item to the last. Java's program leaves as many
items untimed as a fifth argument says. Python's also prints its processor seconds and its voluntary
context switches. C++ has one program for `queue` and one for `work`, which take a native port.
"""

import pathlib
import shutil
import subprocess
import sys
from collections.abc import Sequence

from support.servers import ROOT

from .servers import BenchError, binary

SOURCES = ROOT / "test/bench/libraries"
LIBRARIES = ROOT / "runtime/client"
JACKSON = ":".join(f"/usr/share/java/jackson-{name}.jar"
                   for name in ("core", "databind", "annotations"))
DEADLINE_S = 600


def output_of(command: Sequence[object], folder: pathlib.Path | None = None) -> str:
    words = [str(word) for word in command]
    try:
        done = subprocess.run(words, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        raise BenchError(f"{' '.join(words)}: {error}") from None
    if done.returncode != 0:
        raise BenchError(f"{' '.join(words)} failed: {done.stdout[-500:]}{done.stderr[-500:]}")
    return done.stdout


def build_program(name: str, folder: pathlib.Path) -> list[object]:
    """Returns the command of a library's program, without its arguments."""
    folder.mkdir(parents=True, exist_ok=True)
    if name == "actor pool":
        return [binary("pool_bench")]
    if name == "task pool":
        return [binary("task_pool_bench")]
    if name == "Node.js":
        return ["node", SOURCES / "bench.mjs"]
    if name == "Go":
        module = "troupe.example/troupe"
        (folder / "go.mod").write_text(f"module bench\ngo 1.19\nrequire {module} v0.0.0\n"
                                       f'replace {module} => "{LIBRARIES / "go"}"\n')
        shutil.copy(SOURCES / "main.go", folder)
        output_of(["env", "GOPROXY=off", "GOTOOLCHAIN=local", "GOWORK=off", "go", "build",
                   "-mod=mod", "-buildvcs=false", "-o", "bench"], folder)
        return [folder / "bench"]
    if name == "Java":
        output_of(["javac", "-encoding", "UTF-8", "-cp", JACKSON, "-d", folder, "-sourcepath",
                   LIBRARIES / "java/src/main/java", SOURCES / "Bench.java"])
        return ["java", "-cp", f"{folder}:{JACKSON}", "Bench"]
    return python_program(LIBRARIES / "python", name)


def python_program(library: pathlib.Path, name: str) -> list[object]:
    return ["env", f"PYTHONPATH={library}", sys.executable, "-B", SOURCES / "bench.py", name]
