"""Calls a worker's function for one attempt, in the process that executes it."""

from collections.abc import Callable
from typing import Any

from .._fork import Origin
from .._task_log import capturing
from .._values import Json
from .own_job import CurrentTask, executing
from .port import Port
from .task import Task
from .task_outcome import Outcomes

TaskFunction = Callable[[Task], Any]


async def call_function(port: Port, function: TaskFunction, task: Task,
                        on_return: Callable[[], bool]) -> Json | None:
    """Returns the final report, unless `on_return` says that the function's outcome is void."""
    origin, counts = Origin(), False
    current = CurrentTask(task.job, task._assignment["name"], task.cancelled)
    try:
        with capturing(task.log), executing(current):
            try:
                result = await port.complete(function(task), task.cancelled)
            finally:
                counts = on_return()
        return Outcomes(task).of_result(result) if counts else None
    except BaseException as error:  # Even SystemExit ends only this attempt.
        # The task has not failed if a forked child or the event loop ends.
        if origin.is_inherited or port.is_cancellation(error):
            raise
        outcome = Outcomes(task).of_error(error)
        return outcome if counts else None
