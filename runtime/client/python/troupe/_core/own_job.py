"""Marks a task's calls for its own job, whose runs would otherwise wait for that task."""

import contextlib
import dataclasses
import json
import os
import re

from .._task_variable import TaskVariable
from .port import Event
from .transport import Request

_METHODS = re.compile(r"/v1/recipes/[^/]+/(start_runs?|rerun|control)")
_REPAIRS = ("rerun", "skip_task", "mark_success")
_FLAGS = ("from_task", "now")


@dataclasses.dataclass(frozen=True)
class CurrentTask:
    job: str
    assignment: str  # JOB.RUN.TASK
    cancelled: Event


_task: TaskVariable[CurrentTask] = TaskVariable("task")


def executing(task: CurrentTask) -> contextlib.AbstractContextManager[None]:
    """Marks this thread or asyncio task as the one that executes `task`."""
    return _task.holding(task)


def current_task() -> CurrentTask | None:
    return _task.get()


def with_own_job_flag(request: Request) -> Request:
    """Adds a flag to the request if a task starts or repairs a run of its own job."""
    if not request.body or not _METHODS.fullmatch(request.target):
        return request
    job = task.job if (task := _task.get()) else os.environ.get("TROUPE_JOB")
    if not job:
        return request
    fields = json.loads(request.body)
    if (fields.get("job") != job or any(fields.get(flag) is not None for flag in _FLAGS)
            or fields.get("delay_ms") or fields.get("start_at_ms")  # These exclude `now`.
            or fields.get("action", "rerun") not in _REPAIRS):
        return request
    flag = "from_task" if request.target.endswith(("/start_run", "/start_runs")) else "now"
    return dataclasses.replace(request, body=json.dumps(fields | {flag: True}).encode())
