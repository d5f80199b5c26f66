"""The submitter's loop, which is the same for Troupe and Celery."""

import statistics
import sys
import time
from collections.abc import Callable
from typing import Any


def serve(start: Callable[[int], Any], result: Callable[[Any], object]) -> None:
    """Answers each line `BURSTS SIZE` on stdin with the median seconds of a burst.

    A burst starts its tasks one after another, and then reads their results. Each task must return
    its number.
    """
    first = 0
    for line in sys.stdin:
        bursts, size = map(int, line.split())
        seconds = []
        for _ in range(bursts):
            numbers, began = list(range(first, first + size)), time.perf_counter()
            results = [result(handle) for handle in [start(number) for number in numbers]]
            seconds.append(time.perf_counter() - began)
            if results != numbers:
                sys.exit(f"verify: the tasks {first} to {numbers[-1]} have returned {results}")
            first += size
        print(statistics.median(seconds), flush=True)
