"""What the asyncio client returns for a lock, a semaphore or an election."""

import contextlib
import functools
from collections.abc import AsyncIterator, Callable
from types import TracebackType
from typing import Any, ParamSpec, TypeVar, cast

from .._core.locks import HeldLock
from .._hints import hinted

Parameters = ParamSpec("Parameters")
Function = TypeVar("Function", bound=Callable[..., Any])


@hinted("aio.Lock", "Lock")
class Lock:
    """Holds a lock during one `async with` block, or during each call of a decorated function."""

    def __init__(self, block: contextlib.AbstractAsyncContextManager[HeldLock]) -> None:
        self._block = block

    async def __aenter__(self) -> HeldLock:
        return await self._block.__aenter__()

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None,
                        trace: TracebackType | None) -> None:
        await self._block.__aexit__(kind, error, trace)

    def __call__(self, function: Function) -> Function:
        return cast(Callable[[Function], Function], self._block)(function)


def lock_block(hold: Callable[Parameters, AsyncIterator[HeldLock]]) -> Callable[Parameters, Lock]:
    """Like `contextlib.asynccontextmanager`."""
    new_block = contextlib.asynccontextmanager(hold)

    @functools.wraps(hold)
    def make(*arguments: Parameters.args, **keywords: Parameters.kwargs) -> Lock:
        return Lock(new_block(*arguments, **keywords))
    return make
