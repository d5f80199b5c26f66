"""The time and memory that `troupe import` needs for a million znodes."""

import os
import pathlib
import shutil
import time

from support import wire

from .http_api import Figures
from .paired import Timing
from .servers import BenchError, ZooKeeper, binary
from .single import figure

ZNODES = 1_000_000
MAX_SECONDS = 5
MAX_MEGABYTES = 600


def import_million(folder: pathlib.Path, _timing: Timing, _kinds: list[str]) -> Figures:
    """Imports the snapshots and logs that a real ZooKeeper has written for znodes of 128 bytes."""
    with ZooKeeper(folder / "zookeeper") as zookeeper:
        client = wire.Wire.open(("127.0.0.1", zookeeper.port), timeout_ms=40_000, timeout_s=120)
        for parent in range(ZNODES // 1000):
            client.ok(wire.multi(wire.create(f"/p{parent:08}"), *(
                wire.create(f"/p{parent:08}/n{child:08}", os.urandom(128))
                for child in range(1000))))
        source = shutil.copytree(next(folder.rglob("version-2")), folder / "copy")
    program = binary("troupe")
    start = time.monotonic()
    process = os.spawnv(os.P_NOWAIT, program,
                        [program, "import", str(source), "--data-dir", str(folder / "imported")])
    _, status, usage = os.wait4(process, 0)
    seconds = time.monotonic() - start
    if status != 0:
        raise BenchError("troupe import has failed; its message is above")
    return [figure("import of a million znodes", seconds, "s", MAX_SECONDS),
            figure("processor time", usage.ru_utime + usage.ru_stime, "s"),
            figure("peak memory", usage.ru_maxrss * 1024 / 1e6, "MB", MAX_MEGABYTES)]


MIGRATION = {"import": import_million}
