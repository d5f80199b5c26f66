"""Runs the coroutines of `_core` in the calling thread, with blocking sockets."""

import asyncio
import contextlib
import functools
import http.client
import inspect
import select
import socket
import ssl
import threading
from collections.abc import Awaitable, Callable
from typing import Any, Concatenate, ParamSpec, cast

from ._core.port import Address, Event, Head, Member, Result, Work, hosts_of
from ._errors import Error
from ._fork import Origin, PerProcess, detach_socket, reset_in_children

Parameters = ParamSpec("Parameters")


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
                 tls: ssl.SSLContext | None) -> None:
        self.member = member
        self._http = (http.client.HTTPSConnection(member.host, context=tls) if member.uses_tls
                      else http.client.HTTPConnection(member.host))
        try:
            self._http.sock = socket.create_connection(address, timeout)
            self._http.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if member.uses_tls:
                assert tls is not None
                self._http.sock = tls.wrap_socket(self._http.sock, server_hostname=self._http.host)
        except BaseException:
            self._http.close()
            raise
        self._socket: socket.socket = self._http.sock
        self._response: http.client.HTTPResponse | None = None
        self._origin = Origin()
        reset_in_children(self)

    def _forget_parent(self) -> None:
        detach_socket(self._socket.fileno())

    def set_timeout(self, seconds: float) -> None:
        self._socket.settimeout(seconds)

    async def send(self, method: str, target: str, body: bytes | None,
                   headers: dict[str, str]) -> None:
        # The server may refuse a large body without reading it. Its response says why.
        with contextlib.suppress(BrokenPipeError, ConnectionResetError, ssl.SSLEOFError):
            self._http.request(method, target, body, headers)
        # The response exists before `getresponse`, so that `responds_within` can use its buffer.
        response = self._response = http.client.HTTPResponse(self._socket, method=method)
        self._http.response_class = cast(Any, lambda *_, **__: response)

    async def responds_within(self, seconds: float) -> bool:
        response = self._own_response()
        if not _is_readable(self._socket, seconds):
            return False
        if not self.member.uses_tls:
            return True
        timeout = self._socket.gettimeout()
        self._socket.setblocking(False)
        try:
            response.fp.peek(1)
        except ssl.SSLWantReadError:  # The bytes were TLS's own, such as a session ticket.
            return False
        finally:
            self._socket.settimeout(timeout)
        return True

    async def head(self) -> Head:
        response = self._http.getresponse()
        return Head(response.status, response.reason, response.headers)

    async def read(self) -> bytes:
        return self._own_response().read()

    async def readline(self) -> bytes:
        return self._own_response().readline()

    def _own_response(self) -> http.client.HTTPResponse:
        if self._origin.is_inherited:
            raise ConnectionAbortedError("the connection belongs to the parent process")
        assert self._response is not None
        return self._response

    def finish(self) -> bool:
        response, self._response = self._response, None
        if response is None or self._origin.is_inherited:
            return False
        was_read = response.isclosed() and not response.chunked
        response.close()
        return was_read

    def is_reusable(self) -> bool:
        """An idle connection is readable only if it was closed."""
        return (not self._origin.is_inherited and self._http.sock is not None
                and not _is_readable(self._socket))

    def abort(self) -> None:
        if self._origin.is_inherited:
            return
        with contextlib.suppress(OSError):
            # SSLSocket.shutdown would let the other thread continue without TLS.
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        if self._origin.is_inherited:
            self._socket.close()  # A thread of the parent may have locked the response's buffer.
        else:
            self._http.close()


def _is_readable(link: socket.socket, timeout: float = 0) -> bool:
    if not hasattr(select, "poll"):
        return bool(select.select([link], [], [], timeout)[0])
    poller = select.poll()  # select() refuses descriptors above 1023.
    poller.register(link, select.POLLIN)
    return bool(poller.poll(timeout * 1000))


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
        self._thread = threading.Thread(target=run, args=(work,), name=name, daemon=True)
        self._thread.start()

    def is_alive(self) -> bool:
        return self._thread.is_alive()

    async def join(self) -> None:
        self._thread.join()


def _running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


async def _notify(callback: Callable[[], object], loop: asyncio.AbstractEventLoop | None) -> None:
    """Runs a coroutine in the event loop that has passed the callback, or else in a new one."""
    async def complete(pending: Awaitable[object]) -> None:
        await pending

    if not inspect.isawaitable(result := callback()):
        return
    if loop is not None and loop.is_running():
        asyncio.run_coroutine_threadsafe(complete(result), loop).result()
    else:
        asyncio.run(complete(result))


class ThreadPort:
    """A `Port` whose coroutines block."""

    handles_signals = True
    max_calls: int | None = None  # The application's threads are the limit.

    async def resolve(self, name: str, timeout: float) -> list[str]:
        """Only the system's resolver limits the time."""
        return hosts_of(socket.getaddrinfo(name, None, type=socket.SOCK_STREAM))

    async def connect(self, member: Member, address: Address, timeout: float,
                      tls: ssl.SSLContext | None) -> _Connection:
        return _Connection(member, address, timeout, tls)

    async def run_blocking(self, function: Callable[[], Result]) -> Result:
        return function()

    def event(self) -> _Event:
        return _Event()

    async def wait(self, event: Event, timeout: float | None) -> bool:
        return cast(threading.Event, event).wait(timeout)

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

    async def complete(self, result: object, cancel: Event | None = None) -> object:
        return result

    def notifier(self, callback: Callable[[], object]) -> Callable[[], Awaitable[object]]:
        return functools.partial(_notify, callback, _running_loop())

    def is_cancellation(self, error: BaseException) -> bool:
        return False
