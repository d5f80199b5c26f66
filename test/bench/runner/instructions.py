"""Instructions per operation, counted by callgrind. Unlike times, they hardly vary between runs."""

import pathlib
import re
import shutil

from .http_api import Figures
from .paired import Timing
from .servers import BenchError, Troupe
from .single import figure
from .workloads import run_load

MAX_PER_WRITE = 7000
PIPELINED = ("--connections", 64, "--outstanding", 16)


def callgrind(profile: pathlib.Path) -> list[str]:
    """The prefix of a command whose instructions `counted` then reads from `profile`."""
    valgrind = shutil.which("valgrind")
    if valgrind is None:
        raise BenchError("counting instructions needs valgrind; install that package")
    return [valgrind, "--tool=callgrind", f"--callgrind-out-file={profile}"]


def counted(profile: pathlib.Path) -> int:
    total = re.search(r"^summary: (\d+)", profile.read_text(), re.MULTILINE)
    if total is None:
        raise BenchError(f"callgrind wrote no total to {profile}")
    return int(total[1])


class CountedTroupe(Troupe):
    """A server under callgrind, which counts the user-space instructions of all its threads."""

    def command(self) -> list[str]:
        return [*callgrind(self.folder / "profile"), *super().command()]

    def stop_and_count(self) -> int:
        self.stop()
        return counted(self.folder / "profile")


def count_run(folder: pathlib.Path, load: str, operations: int) -> tuple[int, int]:
    """Returns the instructions of a server's whole life, and the operations that it answered."""
    with CountedTroupe(folder) as server:
        reading = run_load(server, (load, *PIPELINED), deadline_s=600, warm_up=0, keep=True,
                           count=operations)
        return server.stop_and_count(), reading["operations"]


def per_operation(folder: pathlib.Path, load: str, operations: int) -> float:
    """Start, set-up and shutdown cost the same in a short and a long run, and cancel out."""
    short, few = count_run(folder, load, operations // 5)
    long, many = count_run(folder, load, operations // 5 + operations)
    return (long - short) / (many - few)


def instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                 operations: int = 50_000) -> Figures:
    """Instructions per operation of one server, at 64 connections with 16 requests each."""
    return [figure("pipelined write", per_operation(folder / "counted", "write", operations),
                   "instructions", MAX_PER_WRITE),
            figure("pipelined read", per_operation(folder / "counted", "read", operations),
                   "instructions")]


INSTRUCTIONS = {"instructions": instructions}
