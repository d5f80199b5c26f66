"""The client for asyncio. The manual is docs/use/asyncio.md in Troupe's repository.

    async with troupe.aio.connect("http://127.0.0.1:2180") as client:
        async with client.lock("backup") as held:
            print(held.token)

Its exceptions and values, such as `troupe.NoNode` and `troupe.Stat`, are those of `troupe`.
"""

import typing as _typing

from .. import _hints
from .._core.jobs import Job
from .._core.locks import HeldLock
from .._core.messages import Message
from .._core.mirror import Mirror
from .._core.queues import Queue
from .._core.runs import Run
from .._core.services import Service
from .._core.session import Session
from .._core.watch import Watch
from .._core.worker import Task, Worker
from ._client import Client, Recipe, connect

__all__ = ["Client", "HeldLock", "Job", "Message", "Mirror", "Queue", "Recipe", "Run", "Service",
           "Session", "Task", "Watch", "Worker", "connect"]

if not _typing.TYPE_CHECKING:
    __getattr__ = _hints.module_getattr(__name__, "aio", "module")
