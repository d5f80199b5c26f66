"""The load that a worker has apart from the scheduler's tasks."""

from collections.abc import Awaitable, Callable
from typing import Any

from .. import _django
from .._log import log
from .port import Event, Port

MAX_LOAD = 10**9
INTERVAL_S = 1.0

Load = float | Callable[[], float | Awaitable[float]]


def check_load(load: Load) -> None:
    if not callable(load) and not 0 <= load <= MAX_LOAD:
        raise ValueError(f"a worker's load must be a function or from 0 to 10^9, not {load}")


class LoadMeter:
    """Calls a load function in the background until `closed`, so that it holds up no task."""

    def __init__(self, port: Port, load: Load, closed: Event) -> None:
        self.value = 0  #: The last load that was read.
        self._port = port
        self._load = load
        self._closed = closed
        self._was_read = port.event()

    async def start(self) -> None:
        """Waits briefly for the first value, so that a busy worker does not register as idle."""
        if callable(self._load):
            self._port.spawn(self._follow(self._load), "troupe-worker-load")
            await self._port.wait(self._was_read, INTERVAL_S)
        else:
            self._set(self._load)

    def _set(self, load: float) -> None:
        self.value = round(min(max(load, 0), MAX_LOAD))

    async def _follow(self, function: Callable[[], object]) -> None:
        is_failing = False
        while not self._closed.is_set():
            try:
                with _django.dropping_broken_connections(self._port):
                    value: Any = await self._port.complete(function(), self._closed)
                self._set(float(value))
                is_failing = False
            except Exception as error:
                if not is_failing and not self._closed.is_set():
                    log.warning("the worker's load stays %d until its load function returns a "
                                "number: %r", self.value, error)
                is_failing = True
            self._was_read.set()
            await self._port.wait(self._closed, INTERVAL_S)
