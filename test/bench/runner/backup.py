"""How much an online backup of a million znodes delays other clients' writes."""

import concurrent.futures
import pathlib
import statistics
import subprocess
import time

from support.ports import free_port

from .http_api import Figures
from .noise import at_most, sampled
from .paired import Timing
from .servers import BenchError, Troupe, binary
from .single import MILLION, figure, load_znodes
from .snapshots import NEVER
from .workloads import run_load

MAX_P99_MS = 10


def write_p99_ms(server: Troupe, writers: int, duration_s: float) -> float:
    reading = run_load(server, ("write", "--connections", writers), warm_up=0.2,
                       duration=duration_s)
    return float(reading["latency_us"]["p99"]) / 1000


def save_seconds(address: str, file: pathlib.Path) -> float:
    start = time.monotonic()
    done = subprocess.run([binary("troupe"), "--server", address, "backup", "save", str(file)],
                          capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise BenchError(f"troupe backup save failed: {done.stderr}")
    return time.monotonic() - start


def backup(folder: pathlib.Path, timing: Timing, _kinds: list[str],
           count: int = MILLION) -> Figures:
    """The p99 of writes while backups of a million znodes follow each other without a pause."""
    address = f"127.0.0.1:{free_port()}"
    file = folder / "backup.troupe"
    figures = []
    with (Troupe(folder / "backup", **NEVER, **{"native.listen": address}) as server,
          concurrent.futures.ThreadPoolExecutor() as pool):
        load_znodes(server, count)
        for writers in (1, 64):
            quiet, during, seconds = [], [], []
            for _ in range(timing.rounds):
                quiet.append(write_p99_ms(server, writers, timing.duration_s))
                probe = pool.submit(write_p99_ms, server, writers, timing.duration_s)
                while not probe.done():
                    seconds.append(save_seconds(address, file))
                during.append(probe.result())
            name = f"write-{writers}"
            figures += [sampled(f"{name}, p99 alone", quiet, "ms"),
                        at_most(sampled(f"{name}, p99 during backups", during, "ms"), MAX_P99_MS),
                        figure(f"{name}, one backup", statistics.median(seconds), "s")]
    return figures


BACKUP = {"backup": backup}
