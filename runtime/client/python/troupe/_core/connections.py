"""The connections to the members of an ensemble, and the choice of the current member."""

import ssl
import threading
import time
import urllib.parse
from collections.abc import Sequence

from .._errors import Closed
from .._fork import PerProcess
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
    """Sends all requests to one member until that member fails."""

    def __init__(self, port: Port, urls: Sequence[str], tls: ssl.SSLContext | None) -> None:
        self._port = port
        self.members = list(dict.fromkeys(parse_member(url.strip(), tls is not None)
                                          for url in urls))
        if not self.members:
            raise ValueError("the list of servers is empty")
        self.current = self.members[0]
        self.has_answered = False  # Some member has sent an HTTP response.
        if tls is None and any(member.uses_tls for member in self.members):
            tls = ssl.create_default_context()
        self._tls = tls
        # Re-entrant, because the garbage collector may release an abandoned watch at any time.
        self._mutex = PerProcess(threading.RLock)
        self._closed = False
        self._idle: list[Connection] = []  # All of them lead to the current member.
        self._busy: dict[Connection, Event] = {}  # With the event that cancels each.
        self._following: set[Connection] = set()  # Busy, and aborted when `current` changes.
        # The start of the first cancelled attempt since the current member's last answer.
        self._unanswered_since: float | None = None

    async def take(self, member: Member, timeout: float, cancel: Event,
                   follows: bool) -> Connection:
        """Returns an open connection, which the caller must release. Raises OSError.

        With `follows`, the connection is aborted when the client leaves the member: only the
        current member gets the keepalives that would reveal its silence to a waiting call.
        """
        if cancel.is_set():
            raise Closed("the request was cancelled")
        connection = self._take_idle(member) or await self._port.connect(member, timeout, self._tls)
        with self._mutex():
            if not self._closed and not cancel.is_set():
                if follows and member != self.current:
                    connection.close()
                    raise ConnectionAbortedError("the client has moved to another member")
                if follows:
                    self._following.add(connection)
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
            self._following.discard(connection)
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
        """Moves to the next member. A silent member also loses its waiting calls and watches."""
        if len(self.members) == 1:
            return
        with self._mutex():
            if failed == self.current:
                self.current = self.members[(self.members.index(failed) + 1) % len(self.members)]
                self._unanswered_since = None
                self._close_idle()
            for connection in self._busy.copy():
                if connection.member == failed and (is_silent or connection in self._following):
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
