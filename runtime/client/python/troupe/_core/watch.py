"""A watch: a stream of server-sent events that resumes on any member."""

import collections
import json
import time

from .._errors import Closed, NoNode, Stopped, error_from
from .._values import Event, event_from, znode_target
from .port import Connection
from .port import Event as Flag
from .runner import Runner
from .session import Sessions
from .transport import FAILURES, Attempts, Exchange, Request, Transport

MAX_SILENCE_S = 10  # The server sends a comment this often.


class _Stream:
    """One response. It keeps what it has read of a transaction when its reader is cancelled."""

    def __init__(self, exchange: Exchange) -> None:
        self.exchange = exchange
        self.connection: Connection | None = None  # Set once the member has accepted the watch.
        self._fields: dict[bytes, bytes] = {}  # The fields of the next message.
        self._events: list[Event] = []  # These and `_skipped` belong to the next transaction.
        self._skipped: list[str] = []

    async def read_transaction(self) -> tuple[int | None, list[Event]]:
        """Returns only whole transactions, because the server repeats an interrupted one. A
        keepalive has no zxid."""
        while True:
            message = await self._read_message()
            if not message and not self._events and not self._skipped:
                return None, []
            kind = message.get(b"event")
            if kind == b"error":
                raise error_from(json.loads(message[b"data"]))
            if kind is None and message:
                self._events.append(event_from(json.loads(message[b"data"])))
            elif kind == b"skipped":
                self._skipped.append(json.loads(message[b"data"])["path"])
            if b"id" in message:
                zxid = int(message[b"id"])
                events = [Event("skipped", path, zxid, b"", None) for path in self._skipped]
                events += self._events
                self._events, self._skipped = [], []
                return zxid, events

    async def _read_message(self) -> dict[bytes, bytes]:
        """A keepalive has no fields."""
        assert self.connection is not None
        while (line := await self.connection.readline()).endswith(b"\n"):
            name, colon, value = line.rstrip(b"\r\n").partition(b":")
            if name:
                self._fields[name] = value.strip()
            elif not colon:
                message, self._fields = self._fields, {}
                return message
        raise ConnectionError("the member closed the stream")


class _Receiver:
    """Receives the transactions of a watch from any member, until `closed` is cancelled."""

    def __init__(self, transport: Transport, path: str, recursive: bool, after: int | None,
                 closed: Flag, contents: bool = False) -> None:
        self._transport = transport
        self._path = path
        self._recursive = recursive
        self._contents = contents  # The first transaction has a `present` event for each znode.
        self._after = after  # The newest transaction whose events were all received.
        self._events: collections.deque[Event] = collections.deque()  # Received, not yet yielded.
        self._closed = closed
        self._stream: _Stream | None = None
        self._is_mirrored = False  # A mirror has published a transaction of this stream.

    def __del__(self) -> None:
        self._drop_stream()

    def _take_events(self) -> list[Event]:
        events = list(self._events)
        self._events.clear()
        return events

    async def _receive(self) -> None:
        """Waits for one transaction. After an exception, the next call resumes the watch."""
        def new_attempts() -> Attempts:
            return Attempts(transport, request, transport.timeout, self._closed, time.monotonic())

        transport, attempts = self._transport, None
        request = Request("GET", znode_target("watch", self._path, recursive=self._recursive,
                                              contents=self._contents, after=self._after),
                          is_write=False)
        while True:
            stream = self._stream or _Stream(Exchange(transport, request, self._closed))
            self._stream = stream
            try:
                if stream.connection is None:
                    attempts = attempts or new_attempts()
                    stream.connection, _ = await stream.exchange.begin(attempts.timeout())
                zxid, events = await stream.read_transaction()
                self._after = self._after if zxid is None else zxid
                self._events.extend(events)
                stream.connection.set_timeout(MAX_SILENCE_S + transport.timeout)
                if self._after is not None:  # A keepalive may interrupt the contents.
                    return
            except BaseException as error:
                is_cancelled = isinstance(error, transport.port.cancelled_errors)
                if stream.connection is None or not is_cancelled:
                    self._drop_stream()
                if not isinstance(error, FAILURES):
                    raise
                attempts = attempts or new_attempts()
                await attempts.failed(stream.exchange, error)

    def _drop_stream(self) -> None:
        self._is_mirrored = False
        stream, self._stream = self._stream, None
        if stream is not None:
            stream.exchange.close()


async def await_deletion(transport: Transport, paths: list[str], cancel: Flag) -> None:
    """Returns once one of these siblings is gone. Raises in an outage, and after `cancel`."""
    has_several = len(paths) > 1
    top = paths[0].rpartition("/")[0] if has_several else paths[0]
    watch = _Receiver(transport, top, has_several, None, cancel)
    try:
        await watch._receive()
        for path in paths:
            await transport.send(
                Request("GET", znode_target("tree", path, stat=True), is_write=False), cancel)
        while not any(event.type == "deleted" and event.path in paths
                      for event in watch._take_events()):
            await watch._receive()
    except NoNode:
        pass
    finally:
        watch._drop_stream()


class Watch(_Receiver):
    """Yields every change once and in order. The iteration ends when the watch is closed."""

    def __init__(self, transport: Transport, sessions: Sessions, path: str, recursive: bool,
                 after: int | None, *, contents: bool = False) -> None:
        super().__init__(transport, path, recursive, after, transport.port.event(), contents)
        self._reading = transport.port.mutex()
        self._is_receiving = False  # The reader uses the stream, so only it may free that.
        self._runner = Runner(sessions, f"the watch of {path}", self._closed.is_set, drains=False)

    def __aiter__(self) -> "Watch":
        return self

    async def __anext__(self) -> Event:
        return await self._reading.run(self._next)

    async def __aenter__(self) -> "Watch":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends the watch, and the wait of its reader."""
        self._interrupt()
        if not self._is_receiving:
            self._drop_stream()

    def _interrupt(self) -> None:
        self._transport.connections.cancel(self._closed)

    async def _start(self) -> "Watch":
        try:
            await self._receive()  # The first message confirms that the watch is set.
        except BaseException:
            self.close()
            raise
        return self

    async def _next(self) -> Event:
        try:
            while not self._closed.is_set():
                if self._events:
                    return self._events.popleft()
                self._is_receiving = True
                await self._runner.retry(self._receive)
        except (Closed, Stopped):
            pass
        finally:
            self._is_receiving = False
        self.close()
        raise StopAsyncIteration

    async def _next_transaction(self) -> list[Event]:
        """Serves a mirror, in place of the iteration. The list may be empty."""
        await self._runner.retry(self._receive)
        return self._take_events()
