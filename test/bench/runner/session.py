"""A blocking ZooKeeper session that never pings, for building large states quickly."""

import socket
import struct
from collections.abc import Iterable

from .first_answer import OPEN_ACL
from .servers import BenchError

CREATE, EXISTS, SET_DATA, SYNC, MULTI, ADD_WATCH, CLOSE = 1, 3, 5, 9, 14, 106, -11
EPHEMERAL = 1
# The servers must allow this timeout, so that a silent session outlives a measurement.
TIMEOUT_MS = 3_600_000
LONG_SESSIONS = {"sessions.timeout.max": "1h"}
DEADLINE_S = 120.0


def sized(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def create_record(path: bytes, flags: int = 0) -> bytes:
    return sized(path) + sized(b"") + bytes(OPEN_ACL) + struct.pack(">i", flags)


class Session:
    """The constructor sends the handshake, and `await_open` receives its answer."""

    def __init__(self, port: int) -> None:
        self._socket = socket.create_connection(("127.0.0.1", port), timeout=DEADLINE_S)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Closing resets the connection, so that its port is free again at once.
        self._socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self._replies = self._socket.makefile("rb")
        self._socket.sendall(sized(struct.pack(">iqiq", 0, 0, TIMEOUT_MS, 0) + sized(bytes(16))))

    def await_open(self) -> "Session":
        granted, = struct.unpack_from(">i", self._receive(), 4)
        if granted != TIMEOUT_MS:
            raise BenchError(f"the server grants a timeout of {granted} ms, not {TIMEOUT_MS} ms")
        return self

    def disconnect(self) -> None:
        """The session lives on without its connection."""
        self._replies.close()
        self._socket.close()

    def pipeline(self, opcode: int, bodies: Iterable[bytes]) -> list[bytes]:
        """Sends the requests together, and returns the bodies of the replies."""
        frames = [sized(struct.pack(">ii", 1, opcode) + body) for body in bodies]
        self._socket.sendall(b"".join(frames))
        replies = [self._receive() for _ in frames]
        for reply in replies:
            if error := struct.unpack_from(">i", reply, 12)[0]:
                raise BenchError(f"a request with opcode {opcode} failed with error {error}")
        return [reply[16:] for reply in replies]

    def call(self, opcode: int, body: bytes = b"") -> bytes:
        return self.pipeline(opcode, [body])[0]

    def create_all(self, paths: Iterable[bytes], flags: int) -> None:
        """Creates the znodes in one multi."""
        header = struct.pack(">i?i", CREATE, False, -1)
        body = b"".join(header + create_record(path, flags) for path in paths)
        results = self.call(MULTI, body + struct.pack(">i?i", -1, True, -1))
        if struct.unpack_from(">i", results)[0] != CREATE:
            raise BenchError("the server rejected a multi of creates")

    def child_count(self, path: bytes) -> int:
        """Syncs first, so the count includes every write acknowledged by any member."""
        self.call(SYNC, sized(path))
        return int(struct.unpack_from(">i", self.call(EXISTS, sized(path) + b"\0"), 56)[0])

    def _receive(self) -> bytes:
        header = self._replies.read(4)
        if len(header) < 4:
            raise ConnectionError("the server closed the connection")
        return self._replies.read(struct.unpack(">i", header)[0])
