"""The blocking form of a watch."""

import threading
from collections.abc import Iterator

from ._core import watch
from ._fork import PerProcess
from ._threads import run
from ._values import Event


class Watch(Iterator[Event]):
    """Yields every change once and in order. The iteration ends when the watch is closed."""

    def __init__(self, core: watch.Watch) -> None:
        self._core = core
        self._reading = PerProcess(threading.RLock)  # A signal handler may close the watch.

    def __next__(self) -> Event:
        try:
            with self._reading():
                return run(self._core.__anext__())
        except StopAsyncIteration:
            raise StopIteration from None

    def close(self) -> None:
        """Ends the watch. Any thread may call it."""
        self._core._interrupt()
        with self._reading():
            self._core.close()

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
