"""What the asyncio client returns for a lock, a semaphore or an election."""

import contextlib
import functools
from collections.abc import AsyncIterator, Callable, Coroutine
from types import FrameType, TracebackType
from typing import Any, ParamSpec, TypeVar, cast

from .._core import nesting
from .._core.locks import HeldLock
from .._hints import hinted

Parameters = ParamSpec("Parameters")
Function = TypeVar("Function", bound=Callable[..., Any])
Block = contextlib.AbstractAsyncContextManager[HeldLock]


@hinted("aio.Lock", "Lock")
class Lock:
    """Holds a lock during one `async with` block, or during each call of a decorated function."""

    def __init__(self, new_block: Callable[[], Block]) -> None:
        self._new_block = new_block
        self._block = new_block()
        self._record = contextlib.ExitStack()  # For the detection of deadlocks.

    def __aenter__(self) -> Coroutine[Any, Any, HeldLock]:
        return self._enter(nesting.statement_frame())

    async def _enter(self, frame: FrameType | None) -> HeldLock:
        held = await self._block.__aenter__()
        self._record.enter_context(nesting.holding(frame, held._znodes))
        return held

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        self._record.close()
        await self._block.__aexit__(kind, error, trace)

    def __call__(self, function: Function) -> Function:
        @functools.wraps(function)
        async def locked(*arguments: Any, **keywords: Any) -> Any:
            async with Lock(self._new_block):
                return await function(*arguments, **keywords)
        return cast(Function, locked)


def lock_block(hold: Callable[Parameters, AsyncIterator[HeldLock]]) -> Callable[Parameters, Lock]:
    """Like `contextlib.asynccontextmanager`."""
    new_block = contextlib.asynccontextmanager(hold)

    @functools.wraps(hold)
    def make(*arguments: Parameters.args, **keywords: Parameters.kwargs) -> Lock:
        return Lock(functools.partial(new_block, *arguments, **keywords))
    return make
