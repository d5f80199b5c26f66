"""Keeps a worker from executing two attempts of one task at a time."""

import threading
import time

from .._fork import PerProcess
from .._log import log
from .port import Event, Port

MAX_WAIT_S = 30
CHECK_S = 0.1


class TaskTurns:
    """Knows the executing attempt of each task. Its event `cancelled` identifies an attempt."""

    def __init__(self, port: Port) -> None:
        self._port = port
        self._mutex = PerProcess(threading.Lock)
        self._holders: dict[str, Event] = {}

    async def acquire(self, task: str, cancelled: Event) -> None:
        """Waits for the earlier attempt until a cancellation, or replaces it after MAX_WAIT_S."""
        deadline = time.monotonic() + MAX_WAIT_S
        while time.monotonic() < deadline:
            with self._mutex():
                if self._holders.setdefault(task, cancelled) is cancelled:
                    return
            if await self._port.wait(cancelled, CHECK_S):
                return
        log.warning("task %s starts beside its earlier attempt, which has not stopped in %d s; "
                    "make the function return when it is cancelled", task, MAX_WAIT_S)
        with self._mutex():
            self._holders[task] = cancelled

    def release(self, task: str, cancelled: Event) -> None:
        with self._mutex():
            if self._holders.get(task) is cancelled:
                del self._holders[task]
