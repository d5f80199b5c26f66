"""Runs the coroutines of `_core` in an asyncio event loop."""

import asyncio
import contextlib
import inspect
import socket
import ssl
import time
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, Literal, cast

from .._core.port import Address, Event, Member, Result, Work, hosts_of
from .._errors import Error
from .._fork import PerProcess, reset_in_children
from ._connection import Connection, within
from ._tasks import create_task, is_cancelling, uncancel

CLEANUP_WAIT_S = 3.0  # How long a cancelled caller, or `close`, waits for a cleanup.


def _current_task() -> asyncio.Task[Any]:
    task = asyncio.current_task()
    assert task is not None
    return task


class _Event(asyncio.Event):
    def __init__(self) -> None:
        super().__init__()
        self.was_seen = False
        reset_in_children(self)

    def is_set(self) -> bool:
        if is_set := super().is_set():
            self.was_seen = True
        return is_set

    async def wait(self) -> Literal[True]:
        await super().wait()
        self.was_seen = True
        return True

    def __bool__(self) -> bool:
        """Makes `if task.cancelled:` mean what it says."""
        return self.is_set()

    def _forget_parent(self) -> None:
        self._loop = None  # asyncio has bound the event to the loop of its first waiter.


class _Mutex:
    def __init__(self, holders: int) -> None:
        self._semaphore: PerProcess[asyncio.Lock | asyncio.Semaphore] = PerProcess(
            lambda: asyncio.Lock() if holders == 1 else asyncio.Semaphore(holders))

    async def run(self, action: Callable[[], Awaitable[Result]]) -> Result:
        async with self._semaphore():
            return await action()


class _Job:
    def __init__(self, task: asyncio.Task[object]) -> None:
        self._task = task

    def is_alive(self) -> bool:
        return not self._task.done()

    async def join(self) -> None:
        await asyncio.wait([self._task])


async def _undo(task: asyncio.Task[Result], undo: Callable[[Result], Work[object]] | None) -> None:
    result = await task
    if undo is not None:
        await undo(result)


async def _ignoring_errors(work: Work[object]) -> None:
    with contextlib.suppress(Error):
        await work


class AsyncioPort:
    """A `Port` for one client. It keeps that client's tasks, which the loop does not."""

    has_event_loop = True
    handles_signals = False  # The application owns its event loop and its signals.
    max_calls: int | None = 32
    cancelled_errors: tuple[type[BaseException], ...] = (asyncio.CancelledError,)

    def __init__(self) -> None:
        self.jobs: PerProcess[set[asyncio.Future[Any]]] = PerProcess(set)
        # These tasks need the client to stay open.
        self.cleanups: PerProcess[set[asyncio.Future[Any]]] = PerProcess(set)

    async def resolve(self, name: str, timeout: float) -> list[str]:
        loop = asyncio.get_running_loop()
        return hosts_of(await within(timeout,
                                     loop.getaddrinfo(name, None, type=socket.SOCK_STREAM)))

    async def connect(self, member: Member, address: Address, timeout: float,
                      tls: ssl.SSLContext | None) -> Connection:
        connection = Connection(member, timeout)
        await connection.open(address, tls)
        return connection

    async def run_blocking(self, function: Callable[[], Result]) -> Result:
        return await asyncio.to_thread(function)

    def event(self) -> _Event:
        return _Event()

    async def wait(self, event: Event, timeout: float | None) -> bool:
        if not event.is_set():
            waiter = asyncio.create_task(cast(asyncio.Event, event).wait())
            try:
                await asyncio.wait([waiter], timeout=timeout)
            finally:
                waiter.cancel()
        return event.is_set()

    async def readable(self, link: socket.socket, timeout: float | None) -> bool:
        def conclude(is_readable: bool) -> None:
            if not result.done():
                result.set_result(is_readable)

        loop, descriptor = asyncio.get_running_loop(), link.fileno()
        result: asyncio.Future[bool] = loop.create_future()
        loop.add_reader(descriptor, conclude, True)  # The loop runs readers before timers.
        timer = None if timeout is None else loop.call_later(timeout, conclude, False)
        try:
            return await result
        finally:
            loop.remove_reader(descriptor)
            if timer is not None:
                timer.cancel()

    def run_main(self, work: Work[object]) -> None:
        async def main() -> None:
            await create_task(work, "troupe-worker-child")

        asyncio.run(main())

    def mutex(self, holders: int = 1) -> _Mutex:
        return _Mutex(holders)

    def spawn(self, work: Work[object], name: str) -> _Job:
        return _Job(_start(work, name, self.jobs()))

    async def shielded(self, work: Work[Result],
                       undo: Callable[[Result], Work[object]] | None = None) -> Result:
        task = _start(work, "troupe-cleanup", self.cleanups())
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            await self.clean_up(_undo(task, undo))
            raise
        return task.result()

    async def clean_up(self, work: Work[object]) -> None:
        await asyncio.wait([_start(_ignoring_errors(work), "troupe-cleanup", self.cleanups())],
                           timeout=CLEANUP_WAIT_S)

    @contextlib.contextmanager
    def delaying_close(self, is_needed: bool) -> Iterator[None]:
        if not is_needed:
            yield
            return
        cleanups, end = self.cleanups(), asyncio.get_running_loop().create_future()
        cleanups.add(end)
        try:
            yield
        finally:
            cleanups.discard(end)
            end.set_result(None)

    async def complete(self, result: object, cancel: Event | None = None) -> object:
        async def interrupt(event: Event) -> None:
            await self.wait(event, None)
            task.cancel()

        if not inspect.isawaitable(result):
            return result
        if cancel is None:
            return await result
        task, interrupter = _current_task(), asyncio.create_task(interrupt(cancel))
        try:
            return await result
        except asyncio.CancelledError:
            if cancel.is_set():
                return None
            raise
        finally:
            if not interrupter.cancel() and not interrupter.cancelled():
                uncancel(task)

    def notifier(self, callback: Callable[[], object]) -> Callable[[], Awaitable[object]]:
        return lambda: self.complete(callback())

    def is_cancellation(self, error: BaseException) -> bool:
        return isinstance(error, asyncio.CancelledError) and is_cancelling(_current_task())


def _start(work: Work[Result], name: str,
           tasks: set[asyncio.Future[Any]]) -> asyncio.Task[Result]:
    """Starts a task that is in `tasks` while it runs."""
    task = create_task(work, name)
    tasks.add(task)
    task.add_done_callback(tasks.discard)
    return task


async def settle(tasks: set[asyncio.Future[Any]], caller: asyncio.Task[Any] | None) -> None:
    """Waits briefly for the tasks except `caller`, and for those that are added meanwhile."""
    deadline = time.monotonic() + CLEANUP_WAIT_S
    while (others := tasks - {caller}) and (remaining := deadline - time.monotonic()) > 0:
        await asyncio.wait(others, timeout=remaining)
