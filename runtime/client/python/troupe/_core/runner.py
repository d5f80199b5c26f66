"""Carries out the decisions of `_lifecycle.py`."""

import contextlib
import dataclasses
import threading
import time
from collections.abc import Awaitable, Callable

from .._errors import Closed, Error, MaxOutageExceeded, Stopped
from .._fork import Origin, PerProcess
from .._lifecycle import CONNECTION_ERRORS, INTERRUPTIONS, Intent, Outage, Phase
from .._log import log
from .._signals import CHECK_INTERVAL_S, termination
from .idling import idling
from .port import Event, Result
from .session import Sessions


class Runner:
    """Retries one helper's calls, and knows when the helper must stop.

    The helper's loop runs in a `with` block of the runner, and calls `should_stop` between two
    pieces of work. After a SIGTERM, leaving that block raises SystemExit. A helper without such a
    loop passes `drains=False`, and signals do not affect it. Nor do they affect asyncio helpers.

    A loop belongs to the process that began it. In a forked child, its next step raises Closed.
    """

    def __init__(self, sessions: Sessions, subject: str, stop: Callable[[], bool] | None = None, *,
                 drains: bool = True, obeys_max_outage: bool = True) -> None:
        self.subject = subject
        self._sessions = sessions
        self._stop = stop
        self._loop_origin = Origin() if drains else None
        self._port = sessions.port
        self._drains = drains and self._port.handles_signals
        limits = sessions.limits
        self._outage = Outage(
            subject, limits if obeys_max_outage else dataclasses.replace(limits, max_outage=None),
            lambda line: log.warning("%s", line))
        self._outage_mutex = PerProcess(threading.Lock)

    def __enter__(self) -> "Runner":
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if not self._drains:
            return
        try:
            termination.finish()
        finally:
            self.release_signal()
        if error is None or isinstance(error, Stopped):
            termination.exit_if_drained()
        elif isinstance(error, GeneratorExit):
            termination.kill_if_drained()

    @property
    def is_stopping(self) -> bool:
        return self._drains and termination.phase is not Phase.RUNNING or self._has_stop_request()

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child of the one that runs the helper's loop."""
        return self._loop_origin is not None and self._loop_origin.is_inherited

    def _refuse_child(self) -> None:
        if self.is_inherited:
            raise Closed(f"{self.subject} belongs to the parent process; a forked child must exit "
                         "or start its own")

    def _has_stop_request(self) -> bool:
        return self._stop is not None and self._stop()

    def should_stop(self) -> bool:
        """Returns `is_stopping`. A SIGTERM now waits for the calling thread to ask again."""
        self._refuse_child()
        if self._drains:
            termination.attach(self)
        return self.is_stopping

    def idling(self) -> contextlib.AbstractContextManager[None]:
        """Lets the waiting calls of a `with` block wait long, until the helper must stop."""
        return idling(lambda: self.is_stopping)

    def release_signal(self) -> None:
        """Undoes `should_stop`, before the application runs code that may never call it again."""
        termination.detach(self)

    async def retry(self, action: Callable[[], Awaitable[Result]],
                    intent: Intent = Intent.WORK) -> Result:
        """Repeats an action that replaces a lost session. Raises Stopped or MaxOutageExceeded."""
        return await self._repeat(action, intent, INTERRUPTIONS)

    async def retry_in_session(self, action: Callable[[], Awaitable[Result]],
                               intent: Intent = Intent.WORK) -> Result:
        """Like `retry`, for an action that is bound to one session. Raises SessionExpired too."""
        return await self._repeat(action, intent, CONNECTION_ERRORS)

    def interrupted(self, error: Error, intent: Intent = Intent.WORK) -> float:
        """Records a failure, and returns the pause before the next attempt. Raises as `retry`."""
        if self._sessions.closed.is_set():
            raise Closed(f"the client of {self.subject} is closed") from None
        # A SIGTERM must not make finished work run again. A second one ends the wait.
        is_stopping = self._has_stop_request() if intent is Intent.FINISH else self.is_stopping
        with self._outage_mutex():
            return self._outage.failed(error, time.monotonic(), intent, is_stopping)

    def succeeded(self) -> None:
        """Ends the outage that `interrupted` has begun."""
        with self._outage_mutex():
            self._outage.succeeded(time.monotonic())

    async def pause(self, seconds: float) -> None:
        """Returns early if the helper is told to stop meanwhile, or the client is closed."""
        deadline, was_stopping = time.monotonic() + seconds, self.is_stopping
        while (remaining := deadline - time.monotonic()) > 0 and self.is_stopping == was_stopping:
            if await self._port.wait(self._sessions.closed, min(remaining, CHECK_INTERVAL_S)):
                return

    async def interruptible(self, action: Callable[[], Awaitable[Result]],
                            interrupt: Callable[[], Awaitable[object]]) -> Result:
        """Calls `interrupt` in the background if the helper is told to stop during the action."""
        async def await_stop() -> None:
            while not await self._port.wait(done, CHECK_INTERVAL_S):
                if self.is_stopping:
                    await interrupt()
                    return

        if not self._drains and self._stop is None:
            return await action()
        done = self._port.event()
        job = self._port.spawn(await_stop(), "troupe-stop")
        try:
            return await action()
        finally:
            done.set()
            await job.join()

    async def _repeat(self, action: Callable[[], Awaitable[Result]], intent: Intent,
                      errors: tuple[type[Error], ...]) -> Result:
        while True:
            self._refuse_child()
            try:
                result = await action()
            except MaxOutageExceeded:  # From a retry inside the action.
                raise
            except errors as error:
                await self.pause(self.interrupted(error, intent))
                if intent is Intent.WORK and self.is_stopping:
                    raise Stopped(f"{self.subject} was stopped during an outage") from error
            else:
                self.succeeded()
                return result


def is_set(event: Event | None) -> Callable[[], bool] | None:
    """Turns a helper's argument `stop` into that of Runner."""
    return None if event is None else event.is_set
