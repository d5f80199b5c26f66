"""One timer for all attempts of a worker, so that a short attempt starts no thread but its own."""

import threading
from collections.abc import Callable

from .._fork import PerProcess
from .port import Port

INTERVAL_S = 0.1


class SharedTimer:
    """Runs in the background only while it has actions."""

    def __init__(self, port: Port) -> None:
        self._port = port
        self._mutex = PerProcess(threading.Lock)
        self._actions: set[Callable[[], None]] = set()
        self._is_running = False

    def add(self, action: Callable[[], None]) -> None:
        """Calls the action within INTERVAL_S. It must not block."""
        with self._mutex():
            self._actions.add(action)
            if not self._is_running:
                self._port.spawn(self._run(), "troupe-worker-timer")
                self._is_running = True

    def cancel(self, action: Callable[[], None]) -> None:
        """Afterwards, the action has either returned, or will not be called."""
        with self._mutex():
            self._actions.discard(action)

    async def _run(self) -> None:
        never = self._port.event()
        while True:
            await self._port.wait(never, INTERVAL_S)
            with self._mutex():
                self._is_running = False
                if not self._actions:
                    return
                while self._actions:
                    self._actions.pop()()
                self._is_running = True
