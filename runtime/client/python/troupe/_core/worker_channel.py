"""The messages between a worker and one of its children."""

import enum
import pickle
import socket
from typing import Any

_LENGTH_BYTES = 8


class Kind(enum.IntEnum):
    # From the worker.
    TASK = enum.auto()  # The assignment, its details and its secrets.
    CANCELLED = enum.auto()  # Whether `task.cancelled` is set now.
    # From the child.
    BEGUN = enum.auto()  # Until this message, the task has had no effect.
    LOG = enum.auto()  # Bytes, which the worker masks.
    RECORD = enum.auto()  # A record for one of the worker's QueueHandlers.
    PROGRESS = enum.auto()
    SEEN = enum.auto()  # The function has seen its cancellation.
    STOP = enum.auto()  # The function has called the worker's `stop`.
    OUTCOME = enum.auto()  # The final report, or None if the function may have returned early.


def encode_message(kind: Kind, value: object = None) -> bytes:
    body = pickle.dumps((int(kind), value))
    return len(body).to_bytes(_LENGTH_BYTES, "big") + body


class MessageReader:
    def __init__(self, link: socket.socket) -> None:
        self._link = link
        self._input = bytearray()

    def receive(self) -> list[tuple[int, Any]] | None:
        """Reads once from a readable socket. Returns None at the end of the stream."""
        try:
            data = self._link.recv(64 << 10)
        except ConnectionResetError:
            return None
        self._input += data
        messages = []
        while len(self._input) >= (
                end := _LENGTH_BYTES + int.from_bytes(self._input[:_LENGTH_BYTES], "big")):
            messages.append(pickle.loads(self._input[_LENGTH_BYTES:end]))
            del self._input[:end]
        return messages if data else None
