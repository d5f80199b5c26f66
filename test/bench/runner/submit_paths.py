"""Instructions per native `submit` on each of the server's three decoding paths.

The capability table of a call selects the path. Without a table, the call takes `plain_calls`. With
an empty one, it takes `direct_calls`. With one null entry, it goes through the RPC system.
"""

import pathlib
import socket
import struct
import subprocess
from collections.abc import Sequence
from typing import BinaryIO, NamedTuple, Optional, Union

from support.ports import free_port

from .http_api import Figures
from .instructions import CountedTroupe
from .paired import Timing
from .servers import BenchError, binary
from .single import figure

# From rpc.capnp and coordination.capnp; `capnp compile -ocapnp` prints the layouts.
CALL, RETURN, FINISH, BOOTSTRAP = 2, 3, 4, 8
COORDINATION, SESSION = 0xBCB1106A781200B9, 0xAA0F6BE223C273E8
SET_DATA, GET = 2, 7
SESSION_EXPORT = 1  # The bootstrap capability is export 0.
FIRST_QUESTION = 2

PATH, DATA = b"/submitted", b"x" * 128
CALLS_IN_FLIGHT = 64


class Struct(NamedTuple):
    data: bytes = b""
    pointers: Sequence["Value"] = ()


Value = Union[None, bytes, Struct, list[Struct]]

READ = Struct(struct.pack("<Q16x", GET), [Struct(bytes(8), [PATH + b"\0"])])
WRITE = Struct(struct.pack("<Q16x", SET_DATA), [Struct(bytes(8), [PATH + b"\0", DATA])])
CAPABILITY_TABLES: dict[str, Optional[list[Struct]]] = {
    "plain_calls": None, "direct_calls": [], "RPC system": [Struct(bytes(8), [None])]}


def append(segment: bytearray, pointer_at: int, value: Value) -> None:
    """Appends `value` in Cap'n Proto's encoding, and points the word at `pointer_at` to it."""
    if value is None:
        return
    offset = (len(segment) - pointer_at - 8) // 2
    if isinstance(value, bytes):
        struct.pack_into("<II", segment, pointer_at, offset | 1, len(value) << 3 | 2)
        segment += value + bytes(-len(value) % 8)
        return
    items = [value] if isinstance(value, Struct) else value
    words, pointers = (len(items[0].data) // 8, len(items[0].pointers)) if items else (0, 0)
    if isinstance(value, Struct):
        struct.pack_into("<IHH", segment, pointer_at, offset, words, pointers)
    else:
        size = len(items) * (words + pointers)
        struct.pack_into("<II", segment, pointer_at, offset | 1, size << 3 | 7)
        segment += struct.pack("<IHH", len(items) << 2, words, pointers)
    children = []
    for item in items:
        segment += item.data
        for child in item.pointers:
            children.append((len(segment), child))
            segment += bytes(8)
    for child_at, child in children:
        append(segment, child_at, child)


def word(number: int) -> bytes:
    return struct.pack("<Q", number)


def message(kind: int, body: Struct) -> bytes:
    segment = bytearray(8)
    append(segment, 0, Struct(word(kind), [body]))
    return struct.pack("<II", 0, len(segment) // 8) + segment


def call(question: int, export: int, interface: int, method: int, argument: Value,
         table: Value = None) -> bytes:
    payload = Struct(b"", [Struct(b"", [argument]), table])
    return message(CALL, Struct(struct.pack("<IHHQQ", question, method, 0, interface, 0),
                                [Struct(word(export), [None]), payload, None]))


def read_return(source: BinaryIO) -> bytes:
    """Returns the segments of the next `Return`."""
    while header := source.read(8):
        more, first = struct.unpack("<II", header)
        sizes = struct.unpack_from(f"<{more}I", source.read((more + more % 2) * 4))
        segments = source.read((first + sum(sizes)) * 8)
        if segments[8] == RETURN:
            return segments
    raise BenchError("the server closed the native connection")


def submit(port: int, operation: Struct, table: Value, rounds: int) -> None:
    """Creates the znode, and sends `rounds` times CALLS_IN_FLIGHT calls."""
    subprocess.run([binary("troupe"), "--server", f"127.0.0.1:{port}", "create", PATH, DATA],
                   check=True, stdout=subprocess.DEVNULL)
    questions = range(FIRST_QUESTION, FIRST_QUESTION + CALLS_IN_FLIGHT)
    calls = b"".join(call(q, SESSION_EXPORT, SESSION, 0, [operation], table) for q in questions)
    finishes = b"".join(message(FINISH, Struct(word(q))) for q in questions)
    with socket.create_connection(("127.0.0.1", port), 60) as link, link.makefile("rb") as source:
        link.sendall(message(BOOTSTRAP, Struct(word(0), [None])))
        read_return(source)
        link.sendall(call(1, 0, COORDINATION, 1, Struct(word(40_000), [None, None])))
        read_return(source)
        for number in range(rounds):
            link.sendall(finishes + calls if number else calls)
            for _ in questions:
                # A stat has the znode's data length, and an error does not.
                if struct.pack("<iQ", len(DATA), 0) not in read_return(source):
                    raise BenchError("the server refused a submit")


def count_run(folder: pathlib.Path, operation: Struct, table: Value, rounds: int) -> int:
    port = free_port()
    with CountedTroupe(folder, **{"native.listen": f"127.0.0.1:{port}"}) as server:
        submit(port, operation, table, rounds)
        return int(server.stop_and_count())


def submit_paths(folder: pathlib.Path, _timing: Timing, _kinds: list[str],
                 rounds: int = 200) -> Figures:
    """Instructions per call of one operation. Start and shutdown cancel out."""
    idle = count_run(folder / "counted", READ, None, 0)
    return [figure(f"{name}, {path}",
                   (count_run(folder / "counted", operation, table, rounds) - idle)
                   / (rounds * CALLS_IN_FLIGHT), "instructions")
            for name, operation in (("get", READ), ("setData", WRITE))
            for path, table in CAPABILITY_TABLES.items()]


SUBMIT_PATHS = {"submit-paths": submit_paths}
