"""Adds `now` to a task's calls for its own job, whose runs would otherwise wait for that task."""

import contextlib
import contextvars
import dataclasses
import json
import os
import re
from collections.abc import Iterator

from .port import Event
from .transport import Request

_METHODS = re.compile(r"/v1/recipes/[^/]+/(start_run|rerun|control)")
_REPAIRS = ("rerun", "skip_task", "mark_success")


@dataclasses.dataclass(frozen=True)
class CurrentTask:
    job: str
    assignment: str  # JOB.RUN.TASK
    cancelled: Event


_task: contextvars.ContextVar[CurrentTask | None] = contextvars.ContextVar("task", default=None)


@contextlib.contextmanager
def executing(task: CurrentTask) -> Iterator[None]:
    """Marks this thread or asyncio task as the one that executes `task`."""
    token = _task.set(task)
    try:
        yield
    finally:
        _task.reset(token)


def current_task() -> CurrentTask | None:
    return _task.get()


def with_now(request: Request) -> Request | None:
    """Returns None unless the request starts or repairs a run of the own job, and omits `now`."""
    if not request.body or not _METHODS.fullmatch(request.target):
        return None
    job = task.job if (task := _task.get()) else os.environ.get("TROUPE_JOB")
    if not job:
        return None
    fields = json.loads(request.body)
    if (fields.get("job") != job or fields.get("now") is not None
            or fields.get("delay_ms") or fields.get("start_at_ms")  # These exclude `now`.
            or fields.get("action", "rerun") not in _REPAIRS):
        return None
    return dataclasses.replace(request, body=json.dumps(fields | {"now": True}).encode())
