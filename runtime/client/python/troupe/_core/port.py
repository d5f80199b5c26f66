"""The interface through which the shared logic uses threads or asyncio."""

import contextlib
import dataclasses
import socket
import urllib.parse
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from typing import Any, NamedTuple, Protocol, TypeVar

from .. import _lazy
from .http1 import Head, ResponseParser

Result = TypeVar("Result")
Work = Coroutine[Any, Any, Result]


@dataclasses.dataclass(frozen=True)
class Member:
    url: str
    host: str  # With the port, if the URL has one.
    uses_tls: bool
    prefix: str  # The path below which a reverse proxy serves the API; empty or without a final /.
    # The number of earlier failovers. After each, the same URL may lead to another server.
    # It is negative for a spare keepalive.
    turn: int = 0

    @property
    def name(self) -> str:
        """The host without its port, which a server's certificate must contain."""
        return urllib.parse.urlsplit(f"//{self.host}").hostname or ""

    @property
    def host_header(self) -> str:
        host = self.host.removesuffix(":443" if self.uses_tls else ":80")
        return host if host.isascii() else host.encode("idna").decode()


class Address(NamedTuple):
    host: str  # An IP address.
    port: int


def hosts_of(found: Sequence[tuple[Any, ...]]) -> list[str]:
    """Returns the IP addresses in a result of `getaddrinfo`, with the scopes of link-local ones."""
    return [f"{address[0]}%{address[3]}" if family == socket.AF_INET6 and address[3] else address[0]
            for family, *_, address in found]


class Connection(Protocol):
    """Serves one request at a time. Its coroutines raise OSError."""

    member: Member

    def set_timeout(self, seconds: float) -> None:
        """Limits the time for which the member may be silent."""

    async def send(self, request: bytes, response: ResponseParser) -> None:
        """Sends a request, and from then on feeds the parser."""

    async def responds_within(self, seconds: float) -> bool:
        """Whether `head` needs no wait. It may return false early. Silence is no error here."""

    async def head(self) -> Head:
        """Waits for the head of the response."""

    async def read(self) -> bytes:
        """Returns the rest of the body."""

    async def readline(self) -> bytes:
        """Returns a line of the body, without a line feed at its end. A cancellation loses none."""

    def finish(self) -> bool:
        """Ends a request, and returns whether its whole response was read."""

    def is_reusable(self) -> bool:
        """Whether an idle connection is still open."""

    def abort(self) -> None:
        """Makes the request in progress fail. Another thread or task may call it."""

    def close(self) -> None:
        """Frees the socket."""


class Event(Protocol):
    """A `threading.Event` or an `asyncio.Event`. It is true once set. `Port.wait` waits for it."""

    def set(self) -> None:
        """Wakes all waiters."""

    def clear(self) -> None:
        """Undoes `set`."""

    def is_set(self) -> bool:
        """Whether `set` was called."""


class TrackedEvent(Event, Protocol):
    """An event that a port has made."""

    #: Whether a wait or a test has ever found the event set.
    was_seen: bool


class Mutex(Protocol):
    async def run(self, action: Callable[[], Awaitable[Result]]) -> Result:
        """Holds the mutex during the action. Unlike `async with`, a signal cannot leave it held."""


class Job(Protocol):
    """A thread or a task."""

    def is_alive(self) -> bool:
        """Whether the job still runs."""

    async def join(self) -> None:
        """Waits for the end of the job."""


class Port(Protocol):
    #: The coroutines run in an event loop.
    has_event_loop: bool
    #: Helpers drain on a SIGTERM. They must then poll, because a signal handler sets no event.
    handles_signals: bool
    #: The limit of concurrent calls that do not wait on purpose, or None.
    max_calls: int | None
    #: asyncio's CancelledError, if the port has tasks.
    cancelled_errors: tuple[type[BaseException], ...]

    async def resolve(self, name: str, timeout: float) -> list[str]:
        """Returns the name's IP addresses. Raises OSError."""

    async def connect(self, member: Member, address: Address, timeout: float,
                      tls: "_lazy.ssl.SSLContext | None") -> Connection:
        """TLS uses the member's name, not the address. Raises OSError."""

    async def run_blocking(self, function: Callable[[], Result]) -> Result:
        """Calls a function that blocks briefly, without stalling an event loop."""

    def event(self) -> TrackedEvent:
        """Returns an event that is not set."""

    async def wait(self, event: Event, timeout: float | None) -> bool:
        """Returns whether the event is set, after at most `timeout` seconds."""

    async def readable(self, link: socket.socket, timeout: float | None) -> bool:
        """Returns whether the socket has input or has ended, after at most `timeout` seconds."""

    def run_main(self, work: Work[object]) -> None:
        """Runs the work of a forked child, which has no thread or event loop of its parent."""

    def mutex(self, holders: int = 1) -> Mutex:
        """Returns a mutex, or a semaphore for several holders."""

    def spawn(self, work: Work[object], name: str) -> Job:
        """Runs the work in the background."""

    async def shielded(self, work: Work[Result],
                       undo: Callable[[Result], Work[object]] | None = None) -> Result:
        """Runs work that goes on if the caller is cancelled. `undo` then gets its result."""

    async def clean_up(self, work: Work[object]) -> None:
        """Runs work whose failure a timeout on the server makes up for, and ignores its Error.

        With asyncio, the work goes on after a cancellation, and the caller waits only briefly.
        """

    def delaying_close(self, is_needed: bool) -> contextlib.AbstractContextManager[None]:
        """If it is needed, the client's `close` waits for a `with` block as for a cleanup."""

    async def complete(self, result: object, cancel: Event | None = None) -> object:
        """Takes what a function of the application has returned, and awaits it if the port can.

        If `cancel` interrupts the function, the result is None.
        """

    def notifier(self, callback: Callable[[], object]) -> Callable[[], Awaitable[object]]:
        """Prepares a plain or `async` callback of the application for a call from a job."""

    def is_cancellation(self, error: BaseException) -> bool:
        """Whether the error cancels the calling task, and not just something that it awaited."""
