"""The connections to the members of an ensemble, and the choice of the current member."""

import dataclasses
import threading
import time
import urllib.parse
from collections.abc import Sequence

from .. import _lazy
from .._errors import Closed
from .._fork import PerProcess
from .._tls import new_context
from .addresses import Addresses
from .port import Connection, Event, Member, Port

MAX_IDLE_CONNECTIONS = 8


def parse_member(url: str, requires_tls: bool) -> Member:
    default_scheme = "https" if requires_tls else "http"
    parts = urllib.parse.urlsplit(url if "://" in url else f"{default_scheme}://{url}")
    if (parts.scheme not in ("http", "https") or not parts.hostname or parts.port == 0
            or parts.username or parts.query or parts.fragment):
        raise ValueError("a server must have the form http://HOST:PORT or http://HOST:PORT/PREFIX; "
                         "pass credentials as auth=(USER, PASSWORD)")
    prefix = urllib.parse.quote(parts.path.rstrip("/"), safe="/%:@!$&'()*+,;=")
    if prefix == "/v1":
        raise ValueError(f"remove /v1 from the server {url}; the client adds it to each request")
    if requires_tls and parts.scheme != "https":
        raise ValueError(f"the TLS arguments need https://{parts.netloc} instead of {url}")
    return Member(f"{parts.scheme}://{parts.netloc}{prefix}", parts.netloc, parts.scheme == "https",
                  prefix)


class Connections:
    """Sends all requests to one member until that member fails.

    A URL may stand for several servers: a name with several addresses, or a load balancer.
    """

    def __init__(self, port: Port, urls: Sequence[str], tls: "_lazy.ssl.SSLContext | None",
                 timeout: float) -> None:
        self._port = port
        self.members = list(dict.fromkeys(parse_member(url.strip(), tls is not None)
                                          for url in urls))
        if not self.members:
            raise ValueError("the list of servers is empty")
        self.current = self.members[0]
        self._addresses = {member.url: Addresses(port, member, timeout) for member in self.members}
        self.has_answered = False  # Some member has sent an HTTP response.
        if tls is None and any(member.uses_tls for member in self.members):
            tls = new_context(None, None, None, None)
        self._tls = tls
        # Re-entrant, because the garbage collector may release an abandoned watch at any time.
        self._mutex = PerProcess(threading.RLock)
        self._closed = False
        self._idle: list[Connection] = []  # All of them lead to the current member.
        self._busy: dict[Connection, Event] = {}  # With the event that cancels each.
        self._streams: set[Connection] = set()  # Busy, and aborted when their member is silent.
        self._left_turn = -1  # The last turn whose server the client has left.
        self._silent_turn = -1  # The last turn whose server was silent.
        # The start of the first cancelled attempt since the current member's last answer.
        self._unanswered_since: float | None = None

    async def take(self, member: Member, timeout: float, cancel: Event,
                   is_stream: bool) -> Connection:
        """Returns an open connection, which the caller must release. Raises OSError."""
        if cancel.is_set():
            raise Closed("the request was cancelled")
        connection = (self._take_idle(member)
                      or await self._addresses[member.url].connect(member, timeout, self._tls))
        return self._register(connection, cancel, is_stream)

    def has_left(self, member: Member, is_waiting: bool) -> bool:
        """Whether an attempt on this member needs a successor on the current one.

        Only the current member gets the keepalives that would reveal its silence to a waiting call.
        """
        return member.turn <= (self._left_turn if is_waiting else self._silent_turn)

    def address_count(self) -> int:
        """Counts one address for a name that has not been looked up."""
        return sum(len(addresses) or 1 for addresses in self._addresses.values())

    def spare(self, number: int) -> Member:
        """Returns the member for a session's spare keepalive with this number, counted from 1."""
        index = (self.current.turn + number) % len(self.members)
        return dataclasses.replace(self.members[index], turn=-number)

    async def take_spare(self, member: Member, timeout: float, cancel: Event) -> Connection:
        """Returns a new connection to a member from `spare`. It is never reused."""
        if cancel.is_set() or self._closed:
            raise Closed("the request was cancelled")
        connection = await self._addresses[member.url].connect_spare(
            member, -member.turn // len(self.members), timeout, self._tls)
        return self._register(connection, cancel, is_stream=False)

    async def connect_with(self, member: Member, timeout: float,
                           tls: "_lazy.ssl.SSLContext") -> Connection:
        """Returns a connection with other TLS settings, which the caller must close."""
        return await self._addresses[member.url].connect_spare(member, 0, timeout, tls)

    def _register(self, connection: Connection, cancel: Event, is_stream: bool) -> Connection:
        with self._mutex():
            if not self._closed and not cancel.is_set():
                if is_stream:
                    self._streams.add(connection)
                self._busy[connection] = cancel
                return connection
        connection.close()
        raise Closed("the client is closed")

    def _take_idle(self, member: Member) -> Connection | None:
        with self._mutex():
            if self._closed:
                raise Closed("the client is closed")
            while self._idle and member == self.current:
                connection = self._idle.pop()
                if connection.is_reusable():
                    return connection
                connection.close()
        return None

    def release(self, connection: Connection, reuse: bool) -> None:
        with self._mutex():
            del self._busy[connection]
            self._streams.discard(connection)
            if (reuse and not self._closed and connection.member == self.current
                    and len(self._idle) < (self._port.max_calls or MAX_IDLE_CONNECTIONS)):
                self._idle.append(connection)
            else:
                connection.close()

    def answered(self, member: Member) -> None:
        self.has_answered = True
        if member == self.current:
            self._unanswered_since = None

    def abandoned(self, member: Member, start: float, timeout: float) -> None:
        """Leaves a silent member even if every caller cancels its attempt before the timeout."""
        if member == self.current:
            self._unanswered_since = self._unanswered_since or start
            if time.monotonic() - self._unanswered_since >= timeout:
                self.fail_over(member, is_silent=False)

    def fail_over(self, failed: Member, is_silent: bool) -> None:
        """Moves to the next URL. The failed one will get new connections, at its next address.

        A silent member also loses its watches.
        """
        addresses = self._addresses[failed.url]
        with self._mutex():
            if is_silent:
                self._silent_turn = max(self._silent_turn, failed.turn)
            if is_silent or len(self.members) > 1 or len(addresses) > 1:
                self._left_turn = max(self._left_turn, failed.turn)
            if failed == self.current:
                turn = failed.turn + 1
                self.current = dataclasses.replace(self.members[turn % len(self.members)],
                                                   turn=turn)
                addresses.advance()
                self._unanswered_since = None
                self._close_idle()
            for connection in self._streams.copy() if is_silent else ():
                if connection.member.url == failed.url and connection.member.turn <= failed.turn:
                    connection.abort()

    def cancel(self, event: Event) -> None:
        """Sets the event and aborts the requests that were sent with it."""
        with self._mutex():
            event.set()
            for connection, cancel in self._busy.copy().items():
                if cancel is event:
                    connection.abort()

    def close(self) -> None:
        with self._mutex():
            self._closed = True
            self._close_idle()
            for connection in self._busy.copy():
                connection.abort()

    def _close_idle(self) -> None:
        while self._idle:
            self._idle.pop().close()
