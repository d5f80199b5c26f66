"""A context variable for the task that a thread or an asyncio task executes."""

import contextlib
import contextvars
import sys
import threading
from collections.abc import Iterator
from typing import Generic, TypeVar

Value = TypeVar("Value")

_THREADS_INHERIT_CONTEXT = getattr(sys.flags, "thread_inherit_context", False)  # Python 3.14
_probe: contextvars.ContextVar[None] = contextvars.ContextVar("probe")


def _is_in_initial_context(thread: threading.Thread) -> bool:
    """Whether the calling thread is in the context that it has started with, or may be."""
    initial = getattr(thread, "_context", None)  # Python has no public name for it.
    token = _probe.set(None)
    try:
        return initial is None or _probe in initial
    finally:
        _probe.reset(token)


class TaskVariable(Generic[Value]):
    """A value that follows a context which is passed on purpose, as by `asyncio.to_thread`.

    In free-threaded Python, a new thread also copies its creator's context. That copy does not
    count, because a pool's thread goes on to work for other tasks.
    """

    def __init__(self, name: str) -> None:
        self._variable: contextvars.ContextVar[tuple[Value | None, threading.Thread | None]] = (
            contextvars.ContextVar(name, default=(None, None)))

    @contextlib.contextmanager
    def holding(self, value: Value) -> Iterator[None]:
        token = self._variable.set((value, threading.current_thread()))
        try:
            yield
        finally:
            self._variable.reset(token)

    def get(self) -> Value | None:
        value, owner = self._variable.get()
        if _THREADS_INHERIT_CONTEXT and value is not None:
            thread = threading.current_thread()
            if thread is not owner and _is_in_initial_context(thread):
                return None
        return value
