"""The blocking form of locks and elections."""

import contextlib
import functools
import inspect
import sys
import threading
from collections.abc import Callable
from types import TracebackType

from ._core import locks, nesting
from ._core.port import Result
from ._fork import PerProcess
from ._hints import hinted
from ._threads import Parameters, blocking, run
from ._values import Json

Block = contextlib.AbstractAsyncContextManager[locks.HeldLock]


@hinted("HeldLock")
class HeldLock:
    """A lock or a leadership, for the duration of a `with` block."""

    def __init__(self, core: locks.HeldLock) -> None:
        self.path = core.path
        self.token = core.token  #: The fencing token. It grows from holder to holder.
        self._core = core

    @property
    def revoke_requested(self) -> bool:
        """Whether another client has asked for the lock."""
        return self._core.revoke_requested

    @revoke_requested.setter
    def revoke_requested(self, value: bool) -> None:
        self._core.revoke_requested = value

    @property
    def lost(self) -> bool:
        """Whether the lock is gone, or a leader must stop. Only the token makes a write safe."""
        return self._core.lost

    def guard(self) -> Json:
        """Returns an operation that makes a transaction fail unless this lock is still held."""
        return self._core.guard()

    wait_lost = blocking(locks.HeldLock.wait_lost)
    proclaim = blocking(locks.HeldLock.proclaim)


def _enter(block: Block) -> HeldLock:
    # An event loop in this thread would adopt the block's generator, and end it with the loop.
    hooks = sys.get_asyncgen_hooks()
    try:
        sys.set_asyncgen_hooks(None, None)
        return HeldLock(run(block.__aenter__()))
    finally:
        sys.set_asyncgen_hooks(*hooks)


@hinted("Lock")
class Lock:
    """Made by `Client.lock` and `Client.election`. Each `with` block, and each call of a decorated
    function, acquires the lock again. Threads may share the object."""

    def __init__(self, new_block: Callable[[], Block]) -> None:
        self._new_block = new_block
        self._mutex = PerProcess(threading.Lock)
        # The open ones, each with its thread's id and its record for the detection of deadlocks.
        self._blocks: list[tuple[int, Block, contextlib.ExitStack]] = []

    def __enter__(self) -> HeldLock:
        block, record = self._new_block(), contextlib.ExitStack()
        frame = nesting.statement_frame()
        held = _enter(block)
        record.enter_context(nesting.holding(frame, held._core._znodes))
        with self._mutex():
            self._blocks.append((threading.get_ident(), block, record))
        return held

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        with self._mutex():
            own = [entry for entry in self._blocks if entry[0] == threading.get_ident()]
            entry = (own or self._blocks)[-1]  # A thread pool may enter and leave in two threads.
            self._blocks.remove(entry)
        entry[2].close()
        run(entry[1].__aexit__(kind, error, trace))

    def __call__(self, function: Callable[Parameters, Result]) -> Callable[Parameters, Result]:
        if (inspect.iscoroutinefunction(function) or inspect.isgeneratorfunction(function)
                or inspect.isasyncgenfunction(function)):
            raise TypeError("a function with `async def` or `yield` would run after the release "
                            "of the lock; put a `with` block inside the function")

        @functools.wraps(function)
        def locked(*arguments: Parameters.args, **keywords: Parameters.kwargs) -> Result:
            with Lock(self._new_block):
                return function(*arguments, **keywords)
        return locked
