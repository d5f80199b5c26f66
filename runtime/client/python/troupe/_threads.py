"""Runs the coroutines of `_core` in the calling thread, with blocking sockets."""

import contextlib
import contextvars
import functools
import inspect
import select
import socket
import threading
from collections.abc import Awaitable, Callable
from typing import Any, Concatenate, ParamSpec, cast

from . import _lazy
from ._core.http1 import Head, ResponseParser
from ._core.port import Address, Event, Member, Result, Work, hosts_of
from ._errors import Error
from ._event_loop import running_loop
from ._fork import Origin, PerProcess, detach_socket, reset_in_children

Parameters = ParamSpec("Parameters")
RECEIVE_BYTES = 64 << 10  # A TLS record fits, so TLS keeps no bytes that a poll would miss.


def run(work: Work[Result]) -> Result:
    """Returns the result of a coroutine that waits only through a ThreadPort."""
    try:
        work.send(None)
    except StopIteration as end:
        return cast(Result, end.value)
    raise AssertionError(f"{work!r} has suspended without an event loop")


def blocking(method: Callable[Concatenate[Any, Parameters], Work[Result]],
             ) -> Callable[Concatenate[Any, Parameters], Result]:
    """Returns the blocking form of a method, for a class that has its object in `_core`."""
    @functools.wraps(method)
    def call(self: Any, /, *arguments: Parameters.args, **keywords: Parameters.kwargs) -> Result:
        return run(method(self._core, *arguments, **keywords))
    return call


class _Connection:
    def __init__(self, member: Member, address: Address, timeout: float,
                 tls: "_lazy.ssl.SSLContext | None") -> None:
        self.member = member
        self._socket = socket.create_connection(address, timeout)
        try:
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if member.uses_tls:
                assert tls is not None
                self._socket = tls.wrap_socket(self._socket, server_hostname=member.name)
        except BaseException:
            self._socket.close()
            raise
        self._response: ResponseParser | None = None  # None while the connection is idle.
        self._origin = Origin()
        reset_in_children(self)

    def _forget_parent(self) -> None:
        detach_socket(self._socket.fileno())

    def set_timeout(self, seconds: float) -> None:
        if seconds != self._socket.gettimeout():  # A change takes a system call.
            self._socket.settimeout(seconds)

    async def send(self, request: bytes, response: ResponseParser) -> None:
        self._response = response
        tls_errors = (_lazy.ssl.SSLEOFError,) if self.member.uses_tls else ()
        # The server may refuse a large body without reading it. Its response says why.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError, *tls_errors):
            self._socket.sendall(request)

    async def responds_within(self, seconds: float) -> bool:
        response = self._own_response()
        if response.head is None and _is_readable(self._socket, seconds):
            if self.member.uses_tls:
                self._receive_without_waiting(response)
            else:
                self._receive(response)
        return response.head is not None

    def _receive_without_waiting(self, response: ResponseParser) -> None:
        """The socket's bytes may be TLS's own, such as a session ticket."""
        timeout = self._socket.gettimeout()
        self._socket.setblocking(False)
        try:
            with contextlib.suppress(_lazy.ssl.SSLWantReadError):
                self._receive(response)
        finally:
            self._socket.settimeout(timeout)

    def _receive(self, response: ResponseParser) -> None:
        if data := self._socket.recv(RECEIVE_BYTES):
            response.feed(data)
            return
        response.feed_eof()
        if not response.is_complete:
            raise ConnectionResetError("the member closed the connection")

    async def head(self) -> Head:
        response = self._own_response()
        while response.head is None:
            self._receive(response)
        return response.head

    async def read(self) -> bytes:
        response = self._own_response()
        while not response.is_complete:
            self._receive(response)
        return bytes(response.body)

    async def readline(self) -> bytes:
        response = self._own_response()
        while not response.has_line:
            self._receive(response)
        return response.take_line()

    def _own_response(self) -> ResponseParser:
        if self._origin.is_inherited:
            raise ConnectionAbortedError("the connection belongs to the parent process")
        assert self._response is not None
        return self._response

    def finish(self) -> bool:
        response, self._response = self._response, None
        return response is not None and response.allows_reuse and not self._origin.is_inherited

    def is_reusable(self) -> bool:
        """An idle connection is readable only if it was closed."""
        return not self._origin.is_inherited and not _is_readable(self._socket)

    def abort(self) -> None:
        if self._origin.is_inherited:
            return
        with contextlib.suppress(OSError):
            # SSLSocket.shutdown would let the other thread continue without TLS.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self._socket.close()


def _is_readable(link: socket.socket, timeout: float | None = 0) -> bool:
    if not hasattr(select, "poll"):
        return bool(select.select([link], [], [], timeout)[0])
    poller = select.poll()  # select() refuses descriptors above 1023.
    poller.register(link, select.POLLIN)
    return bool(poller.poll(timeout and timeout * 1000))


class _Event(threading.Event):
    def __init__(self) -> None:
        super().__init__()
        self.was_seen = False
        reset_in_children(self)

    def is_set(self) -> bool:
        return self._note(super().is_set())

    def wait(self, timeout: float | None = None) -> bool:
        return self._note(super().wait(timeout))

    def _note(self, is_set: bool) -> bool:
        if is_set:
            self.was_seen = True
        return is_set

    def __bool__(self) -> bool:
        """Makes `if task.cancelled:` mean what it says."""
        return self.is_set()

    def _forget_parent(self) -> None:
        was_set = self.is_set()
        super().__init__()  # A waiter of the parent may have held the event's mutex.
        if was_set:
            self.set()


class _Mutex:
    def __init__(self, holders: int) -> None:
        self._lock: PerProcess[Any] = PerProcess(
            lambda: threading.Lock() if holders == 1 else threading.Semaphore(holders))

    async def run(self, action: Callable[[], Awaitable[Result]]) -> Result:
        with self._lock():
            return await action()


class _Job:
    def __init__(self, work: Work[object], name: str) -> None:
        # In free-threaded Python, the thread would otherwise work in its creator's context.
        self._thread = threading.Thread(target=contextvars.Context().run, args=(run, work),
                                        name=name, daemon=True)
        self._thread.start()

    def is_alive(self) -> bool:
        return self._thread.is_alive()

    async def join(self) -> None:
        self._thread.join()


async def _notify(callback: Callable[[], object], loop: Any) -> None:
    """Runs a coroutine in the event loop that has passed the callback, or else in a new one."""
    async def complete(pending: Awaitable[object]) -> None:
        await pending

    if not inspect.isawaitable(result := callback()):
        return
    asyncio = _lazy.load("asyncio")
    if loop is not None and loop.is_running():
        asyncio.run_coroutine_threadsafe(complete(result), loop).result()
    else:
        asyncio.run(complete(result))


class ThreadPort:
    """A `Port` whose coroutines block."""

    has_event_loop = False
    handles_signals = True
    max_calls: int | None = None  # The application's threads are the limit.
    cancelled_errors: tuple[type[BaseException], ...] = ()

    async def resolve(self, name: str, timeout: float) -> list[str]:
        """Only the system's resolver limits the time."""
        return hosts_of(socket.getaddrinfo(name, None, type=socket.SOCK_STREAM))

    async def connect(self, member: Member, address: Address, timeout: float,
                      tls: "_lazy.ssl.SSLContext | None") -> _Connection:
        return _Connection(member, address, timeout, tls)

    async def run_blocking(self, function: Callable[[], Result]) -> Result:
        return function()

    def event(self) -> _Event:
        return _Event()

    async def wait(self, event: Event, timeout: float | None) -> bool:
        return cast(threading.Event, event).wait(timeout)

    async def readable(self, link: socket.socket, timeout: float | None) -> bool:
        return _is_readable(link, timeout)

    def run_main(self, work: Work[object]) -> None:
        run(work)

    def mutex(self, holders: int = 1) -> _Mutex:
        return _Mutex(holders)

    def spawn(self, work: Work[object], name: str) -> _Job:
        return _Job(work, name)

    async def shielded(self, work: Work[Result],
                       undo: Callable[[Result], Work[object]] | None = None) -> Result:
        return await work

    async def clean_up(self, work: Work[object]) -> None:
        with contextlib.suppress(Error):
            await work

    def delaying_close(self, is_needed: bool) -> contextlib.AbstractContextManager[None]:
        return contextlib.nullcontext()

    async def complete(self, result: object, cancel: Event | None = None) -> object:
        return result

    def notifier(self, callback: Callable[[], object]) -> Callable[[], Awaitable[object]]:
        return functools.partial(_notify, callback, running_loop())

    def is_cancellation(self, error: BaseException) -> bool:
        return False
