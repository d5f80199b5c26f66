"""The processor time of single threads, and the warm-up of a JVM."""

import contextlib
import pathlib
import sys
import time
from collections.abc import Callable
from typing import NamedTuple

JIT_THREADS = ("C1 Compiler", "C2 Compiler")
MAX_JIT_SHARE = 0.05


class Thread(NamedTuple):
    id: int
    name: str  # The kernel keeps 15 characters.


def thread_seconds(pids: str) -> dict[Thread, float]:
    """Returns the processor time of each thread of these processes, such as "81,82"."""
    seconds = {}
    for pid in pids.split(","):
        for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # A thread can end.
                thread = Thread(int(task.name), (task / "comm").read_text().strip())
                seconds[thread] = int((task / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def since(before: dict[Thread, float], after: dict[Thread, float]) -> dict[Thread, float]:
    return {thread: seconds - before.get(thread, 0) for thread, seconds in after.items()}


def jit_share(used: dict[Thread, float]) -> float:
    return sum(seconds for thread, seconds in used.items()
               if thread.name.startswith(JIT_THREADS)) / sum(used.values())


def warm_up_java(pids: str, run_round: Callable[[], object], limit_s: float) -> None:
    """Repeats a round until the JIT compilers are nearly idle. Other programs need one round."""
    deadline = time.monotonic() + limit_s
    while True:
        before = thread_seconds(pids)
        run_round()
        share = jit_share(since(before, thread_seconds(pids)))
        if share <= MAX_JIT_SHARE:
            return
        if time.monotonic() >= deadline:
            print(f"bench: after {limit_s:g} s of warm-up, Java still compiles for {share:.0%} of "
                  "its time, so its figures may be too poor", file=sys.stderr)
            return
