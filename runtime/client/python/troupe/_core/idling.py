"""Lets the poll of an idle helper wait long, without delaying its stop or a failover."""

import contextlib
import contextvars
import dataclasses
import time
from collections.abc import Callable, Iterator

from .transport import MAX_SILENT_WAIT_S, Request

# Polls stay short for this long after a failure or a new session, because only a poll's result
# ends a helper's outage.
SETTLE_S = 10.0
_stop: contextvars.ContextVar[Callable[[], bool] | None] = contextvars.ContextVar(
    "stop", default=None)


@contextlib.contextmanager
def idling(stop: Callable[[], bool]) -> Iterator[None]:
    """Marks the waiting calls of this thread or task as polls, which end once `stop` is true."""
    token = _stop.set(stop)
    try:
        yield
    finally:
        _stop.reset(token)


def prolonged(request: Request, disturbed_at: float) -> Request:
    """Returns a poll with a long wait, and any other request unchanged."""
    stop = _stop.get()
    if stop is None or not request.wait or stop() or time.monotonic() < disturbed_at + SETTLE_S:
        return request
    return dataclasses.replace(request.waiting_only(MAX_SILENT_WAIT_S), stop=stop)
