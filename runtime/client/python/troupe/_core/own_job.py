"""Adds `now` to a task's calls for its own job, whose runs would otherwise wait for that task."""

import contextlib
import contextvars
import dataclasses
import json
import os
import re
from collections.abc import Iterator

from .transport import Request

_METHODS = re.compile(r"/v1/recipes/[^/]+/(start_run|rerun|control)")
_REPAIRS = ("rerun", "skip_task", "mark_success")
_job = contextvars.ContextVar("job", default="")


@contextlib.contextmanager
def executing(job: str) -> Iterator[None]:
    """Marks this thread or asyncio task as a task of `job`."""
    token = _job.set(job)
    try:
        yield
    finally:
        _job.reset(token)


def with_now(request: Request) -> Request | None:
    """Returns None unless the request starts or repairs a run of the own job, and omits `now`."""
    if not request.body or not _METHODS.fullmatch(request.target):
        return None
    job, fields = _job.get() or os.environ.get("TROUPE_JOB"), json.loads(request.body)
    if (not job or fields.get("job") != job or fields.get("now") is not None
            or fields.get("action", "rerun") not in _REPAIRS):
        return None
    return dataclasses.replace(request, body=json.dumps(fields | {"now": True}).encode())
