"""The library's own tasks. They count their cancellations, and like threads inherit no context."""

import asyncio
import contextvars
import sys
from typing import Any

from .._core.port import Result, Work

if sys.version_info >= (3, 11):
    def create_task(work: Work[Result], name: str) -> asyncio.Task[Result]:
        return asyncio.create_task(work, name=name, context=contextvars.Context())

    def is_cancelling(task: asyncio.Task[Any]) -> bool:
        return task.cancelling() > 0

    def uncancel(task: asyncio.Task[Any]) -> None:
        task.uncancel()

else:
    class _CountingTask(asyncio.Task[Any]):
        cancellations = 0

        def cancel(self, msg: Any = None) -> bool:
            self.cancellations += 1
            return super().cancel(msg)

    def create_task(work: Work[Result], name: str) -> asyncio.Task[Result]:
        loop = asyncio.get_running_loop()
        return contextvars.Context().run(lambda: _CountingTask(work, loop=loop, name=name))

    def is_cancelling(task: asyncio.Task[Any]) -> bool:
        assert isinstance(task, _CountingTask)
        return task.cancellations > 0

    def uncancel(task: asyncio.Task[Any]) -> None:
        if isinstance(task, _CountingTask):
            task.cancellations -= 1
