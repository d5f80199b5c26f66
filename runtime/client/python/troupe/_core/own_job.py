"""Names the calling task, so that a run which it starts in its own job does not wait for it."""

import contextlib
import dataclasses
import os
import urllib.parse

from .._task_variable import TaskVariable
from .port import Event


@dataclasses.dataclass(frozen=True)
class CurrentTask:
    assignment: str  # JOB.RUN.TASK
    cancelled: Event


_task: TaskVariable[CurrentTask] = TaskVariable("task")


def executing(task: CurrentTask) -> contextlib.AbstractContextManager[None]:
    """Marks this thread or asyncio task as the one that executes `task`."""
    return _task.holding(task)


def current_task() -> CurrentTask | None:
    return _task.get()


def task_header() -> dict[str, str]:
    """A task's command has only the job's name, in its environment."""
    name = task.assignment if (task := _task.get()) else os.environ.get("TROUPE_JOB")
    return {"Troupe-Task": urllib.parse.quote(name, errors="replace")} if name else {}
