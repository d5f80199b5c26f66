"""How long `troupe undo` takes, as a multiple of the same server's restart."""

import json
import pathlib
import statistics
import subprocess
import time

from support import wire
from support.ports import free_port

from . import first_answer
from .http_api import Figures
from .noise import sampled
from .paired import Timing
from .servers import BenchError, Troupe, binary
from .single import MILLION, figure, known_read, load_znodes

MAX_RESTARTS = 3
CHILDREN = 1000  # Of each parent that load_znodes makes.


def delete_parents(server: Troupe, parents: int) -> int:
    """Deletes the first parents with one request for each znode. Returns the zxid before that."""
    link = wire.Wire.open(server.address)
    link.ok(wire.sync("/"))
    before = int(link.last_zxid)
    for number in range(parents):
        parent = f"/load/p{number:08}"
        names = link.ok(wire.get_children(parent))["children"]
        tickets = [link.submit(wire.delete(f"{parent}/{name}")) for name in names]
        for ticket in tickets:
            link.wait(ticket)
        link.ok(wire.delete(parent))
    link.close()
    return before


def undo_seconds(address: str, point: int, znodes: int) -> float:
    start = time.monotonic()
    done = subprocess.run([binary("troupe"), "--server", address, "--json", "undo", "/load",
                           "--to", hex(point), "--apply"],
                          capture_output=True, text=True, check=False)
    seconds = time.monotonic() - start
    if done.returncode != 0 or json.loads(done.stdout)["totals"]["create"] != znodes:
        raise BenchError(f"troupe undo did not restore {znodes} znodes: {done.stdout}{done.stderr}")
    return seconds


def undo(folder: pathlib.Path, timing: Timing, _kinds: list[str], count: int = MILLION) -> Figures:
    """Undoing the deletion of 100,000 znodes in a tree of a million."""
    address = f"127.0.0.1:{free_port()}"
    parents = count // 10 // CHILDREN
    restarts, undos = [], []
    with Troupe(folder / "undo", **{"native.listen": address}) as server:
        load_znodes(server, count)
        for _ in range(timing.rounds):
            server.kill9()
            restarts.append(first_answer.seconds_to(server, known_read(count)))
            point = delete_parents(server, parents)
            undos.append(undo_seconds(address, point, parents * (CHILDREN + 1)))
    ratio = statistics.median(undone / restart for undone, restart in zip(undos, restarts))
    return [sampled("restart, median", restarts, "s"),
            sampled("undo, median", undos, "s"),
            figure("ratio", ratio, "times", MAX_RESTARTS)]


UNDO = {"undo": undo}
