"""Sends a program's job definitions, at once or when they are first needed."""

from collections.abc import Awaitable, Callable

from .._errors import NoNode
from .._values import Json
from .components import Component
from .port import Result
from .session import Sessions


class Definitions:
    """The definitions for one scheduler. For each job, the last `define` decides."""

    def __init__(self, sessions: Sessions, component: Component) -> None:
        self._sessions = sessions
        self._component = component
        self._lazy: dict[str, Json] = {}  # By the job's name.

    async def define(self, job: Json, is_lazy: bool) -> None:
        if is_lazy:
            self._lazy[job["name"]] = job
        else:
            self._lazy.pop(job["name"], None)
            await self._send(job)

    async def send_lazy(self, name: str) -> None:
        """A worker calls it when it starts, so the job follows the code that executes it."""
        if (job := self._lazy.get(name)) is not None:
            await self._send(job)

    async def start_run(self, name: str, start: Callable[[], Awaitable[Result]]) -> Result:
        """Calls `start`, and repeats it after defining a missing lazy job."""
        try:
            return await start()
        except NoNode:
            if name not in self._lazy:
                raise
        await self.send_lazy(name)
        return await start()

    async def _send(self, job: Json) -> None:
        await self._sessions.call_repeatable(self._component, "define_job",
                                             {"job": job, "by_program": True})
