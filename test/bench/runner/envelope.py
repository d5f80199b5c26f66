"""Ten million znodes, 100,000 sessions and a million watches, compared with a tenth of each."""

import contextlib
import pathlib
import re
import resource
import shutil
import struct
import time
import urllib.request
from collections.abc import Iterator

from support.ports import free_port
from support.servers import Server, four_letter

from . import first_answer
from .catching_up import expect_snapshot
from .ensembles import TroupeEnsemble
from .ephemerals import elections_won
from .http_api import Figures
from .paired import Timing
from .servers import BenchError, Troupe
from .session import ADD_WATCH, LONG_SESSIONS, Session, sized
from .single import figure, known_read, load_znodes

ZNODES = 10_000_000
ZNODES_PER_SESSION = 100
ZNODES_PER_WATCH = 10
WATCHES_PER_CONNECTION = 1000
HANDSHAKES_AT_ONCE = 200
MAX_BYTES_PER_ZNODE = 250
# Ten times the data takes 10 times as long if the work is linear, and 100 times if it is quadratic.
MAX_GROWTH = 20
DEADLINE_S = 300.0
# Per znode: three members' memory, and their snapshots and logs, with room to spare.
MEMORY_BYTES, DISK_BYTES = 1000, 1500
# The log is then trimmed after one snapshot, so a new member cannot start from it.
OPTIONS: dict[str, object] = {**LONG_SESSIONS, "log.snapshots_kept": 1}
LINEAR = ("snapshot", "restart from the snapshot", "new member, from exec to serving")

# Each figure's value and unit, by name.
Readings = dict[str, tuple[float, str]]


def require_resources(folder: pathlib.Path, znodes: int) -> None:
    """Also raises this process's limit of open files, for the connections that hold watches."""
    available = re.search(r"MemAvailable: +(\d+)", pathlib.Path("/proc/meminfo").read_text())
    assert available is not None
    _, max_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    files = znodes // ZNODES_PER_WATCH // WATCHES_PER_CONNECTION + HANDSHAKES_AT_ONCE
    for name, needed, present in (
            ("bytes of available memory", znodes * MEMORY_BYTES, int(available[1]) * 1024),
            (f"free bytes in {folder}", znodes * DISK_BYTES, shutil.disk_usage(folder).free),
            ("open files (ulimit -Hn)", files, max_files)):
        if present < needed:
            raise BenchError(f"envelope needs {needed:,} {name}, but there are {present:,}")
    resource.setrlimit(resource.RLIMIT_NOFILE, (max_files, max_files))


def require_count(server: Server, name: str, expected: int) -> None:
    found = re.search(rf"^{name}\t(\d+)", four_letter(server.address, "mntr"), re.MULTILINE)
    if found is None or int(found[1]) < expected:
        raise BenchError(f"{name} is {found[1] if found else 'missing'}, not at least {expected}")


def abandon_sessions(server: Server, count: int) -> None:
    """The sessions outlive their connections, so their number is not limited by open files."""
    for first in range(0, count, HANDSHAKES_AT_ONCE):
        batch = [Session(server.port) for _ in range(min(HANDSHAKES_AT_ONCE, count - first))]
        for session in batch:
            session.await_open().disconnect()


@contextlib.contextmanager
def watching(server: Server, count: int) -> Iterator[None]:
    """Holds `count` persistent watches, each on another of the loaded znodes."""
    with contextlib.ExitStack() as connections:
        for first in range(0, count, WATCHES_PER_CONNECTION):
            session = Session(server.port).await_open()
            connections.callback(session.disconnect)
            keys = range(first, min(first + WATCHES_PER_CONNECTION, count))
            paths = (b"/load/p%08d/n%08d" % (key // 1000, key) for key in keys)
            session.pipeline(ADD_WATCH, (sized(path) + struct.pack(">i", 0) for path in paths))
        require_count(server, "zk_watch_count", count)
        yield


@contextlib.contextmanager
def timed(readings: Readings, name: str) -> Iterator[None]:
    start = time.monotonic()
    yield
    readings[name] = (time.monotonic() - start, "s")


def take_snapshot(http: str) -> None:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    direct.open(f"http://{http}/commands/snapshot?streaming=false", timeout=DEADLINE_S).close()


def restart_seconds(server: Server, znodes: int) -> tuple[float, str]:
    server.kill9()
    return first_answer.seconds_to(server, known_read(znodes)), "s"


def measure_alone(server: Server, http: str, znodes: int) -> Readings:
    readings: Readings = {}
    sessions, watches = znodes // ZNODES_PER_SESSION, znodes // ZNODES_PER_WATCH
    empty_kib = server.resident_kib()
    with timed(readings, "creating the znodes"):
        load_znodes(server, znodes)
    readings["memory per znode"] = ((server.resident_kib() - empty_kib) * 1024 / znodes, "B")
    readings["restart after the load, with log replay"] = restart_seconds(server, znodes)
    with timed(readings, "opening the sessions"):
        abandon_sessions(server, sessions)
    with watching(server, watches):
        readings["memory with sessions and watches"] = (server.resident_kib() * 1024 / 1e6, "MB")
        with timed(readings, "snapshot"):
            take_snapshot(http)
        readings["restart from the snapshot"] = restart_seconds(server, znodes)
    require_count(server, "zk_global_sessions", sessions)
    require_count(server, "zk_znode_count", znodes)
    return readings


def measure(folder: pathlib.Path, znodes: int) -> Readings:
    """A single server builds the state and then founds an ensemble, which a third member joins."""
    http = f"127.0.0.1:{free_port()}"
    ensemble = TroupeEnsemble(folder, **OPTIONS)
    founder, second, third = ensemble.members
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(ensemble.wipe)
        cleanup.callback(ensemble.kill9)
        alone = Troupe(folder / "alone", **OPTIONS, **{"http.listen": http})
        alone.data_dir = founder.data_dir
        alone.start()
        cleanup.callback(alone.kill9)
        readings = measure_alone(alone, http, znodes)
        alone.stop()
        with timed(readings, "founding with two of three"):
            founder.spawn()
            second.spawn()
            second.wait_for_service(time.monotonic() + DEADLINE_S, [founder])
        elections = elections_won(ensemble)
        with timed(readings, "new member, from exec to serving"):
            third.spawn()
            third.wait_for_service(time.monotonic() + DEADLINE_S, [founder, second])
        readings["leader elections meanwhile"] = (elections_won(ensemble) - elections, "")
        readings["abandoned leaderships"] = (founder.log().count("leading_given_up"), "")
        expect_snapshot(third, True)
        require_count(third, "zk_znode_count", znodes)
        require_count(third, "zk_global_sessions", znodes // ZNODES_PER_SESSION)
    return readings


def envelope(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
             znodes: int = ZNODES) -> Figures:
    """Memory, snapshot, restart and a new member, at a million and at ten million znodes."""
    require_resources(folder, znodes)
    small, large = (measure(folder / "envelope", size) for size in (znodes // 10, znodes))
    bounds = {"memory per znode": MAX_BYTES_PER_ZNODE, "leader elections meanwhile": 0,
              "abandoned leaderships": 0}
    figures = []
    for name, (value, unit) in large.items():
        figures += [figure(f"{name}, {znodes // 10:,} znodes", small[name][0], unit),
                    figure(f"{name}, {znodes:,} znodes", value, unit, bounds.get(name))]
        if name in LINEAR:
            figures.append(figure(f"{name}, growth", value / small[name][0], "times", MAX_GROWTH))
    return figures


ENVELOPE = {"envelope": envelope}
