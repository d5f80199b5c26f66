"""What `troupe top --paths` and `troupe du` cost other clients."""

import pathlib
import statistics
import time

from support.api import Api

from .http_api import Figures, HttpTroupe
from .instructions import Counting, per_operation
from .noise import at_most, sampled
from .paired import Timing
from .quiet_client import QuietClient, p99
from .servers import BenchError
from .single import MILLION, figure, load_znodes
from .snapshots import NEVER

MAX_SAMPLING_PERCENT = 2
MAX_P99_MS = 10
SAMPLER = "troupe::sdk::client_usage::sample_paths*"


def path_instructions(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                      operations: int = 50_000, baseline: str | None = None) -> Figures:
    """What the sampling of paths adds to the instructions of a read."""
    figures = []
    for load, count in (("read", operations), ("HTTP read", operations // 10)):
        whole, sampling = (per_operation(folder / "counted", load, count, counting=counting)
                           for counting in (Counting(), Counting(only_within=SAMPLER)))
        if sampling <= 0:
            raise BenchError(f"callgrind counted nothing within {SAMPLER}; was it inlined?")
        figures += [figure(load, whole, "instructions"),
                    figure(f"{load}, added by sampling", 100 * sampling / (whole - sampling), "%",
                           MAX_SAMPLING_PERCENT)]
        if baseline:
            theirs = per_operation(folder / "counted", load, count, counting=Counting(baseline))
            figures.append(figure(f"{load}, added since the baseline", 100 * (whole / theirs - 1),
                                  "%"))
    return figures


def repeat_du(api: Api, count: int, duration_s: float) -> list[float]:
    """Returns the seconds that each request took."""
    seconds: list[float] = []
    end = time.monotonic() + duration_s
    while (start := time.monotonic()) < end or not seconds:
        counted = api.get("/du/load").ok().json["znodes"]
        if counted < count:
            raise BenchError(f"du counted {counted} of {count} znodes")
        seconds.append(time.monotonic() - start)
    return seconds


def du(folder: pathlib.Path, timing: Timing, _kinds: list[str], count: int = MILLION) -> Figures:
    """The p99 of a quiet client while `du` measures a million znodes again and again."""
    server = HttpTroupe(folder / "du")
    for name, value in NEVER.items():
        server.set_option(name, value)
    alone, during, seconds = [], [], []
    with server:
        load_znodes(server, count)
        with QuietClient(server.port) as quiet:
            quiet.collect(timing.warm_up_s)
            for _ in range(timing.rounds):
                alone.append(quiet.collect(timing.duration_s))
                seconds += repeat_du(Api(server.http_port), count, timing.duration_s)
                during.append(quiet.collect())
    if during[-1].failure:
        raise BenchError(f"the quiet client failed: {during[-1].failure}")
    figures = [figure("one du", statistics.median(seconds), "s")]
    for operation in alone[0].latencies_ms:
        usual, disturbed = (
            sampled(f"{operation}, p99 {when}",
                    (p99(samples.latencies_ms[operation]) for samples in rounds), "ms")
            for when, rounds in (("alone", alone), ("during du", during)))
        figures += [usual, at_most(disturbed, MAX_P99_MS)]
    return figures


USAGE = {"path-instructions": path_instructions, "du": du}
