"""Calls a worker's function for one attempt, in the process that executes it."""

import contextlib
import inspect
from collections.abc import Callable
from typing import Any

from .. import _django
from .._fork import Origin
from .._task_log import capturing
from .._values import Json
from .own_job import CurrentTask, executing
from .port import Port
from .task import Task
from .task_outcome import Outcomes

TaskFunction = Callable[[Task], Any]
Around = Callable[[Task], contextlib.AbstractContextManager[object]
                  | contextlib.AbstractAsyncContextManager[object]]


def _has_no_parameters(function: Callable[..., object]) -> bool:
    try:
        return not inspect.signature(function).parameters
    except (TypeError, ValueError):  # Some built-in functions have no signature.
        return False


def check_around(around: object) -> None:
    if _django.is_atomic(around):
        raise TypeError("`around` gets the task, which Django's `atomic` would take for the name "
                        "of a database; pass `lambda task: transaction.atomic()`")
    is_bare = (inspect.isgeneratorfunction(around) or inspect.isasyncgenfunction(around)
               or inspect.iscoroutinefunction(around))
    is_manager = hasattr(type(around), "__exit__")
    if around is not None and (is_bare or is_manager or not callable(around)
                               or _has_no_parameters(around)):
        raise TypeError("`around` must be a function that takes the task and returns a context "
                        f"manager, not {around!r}; pass `lambda task: MANAGER`, or decorate a "
                        "generator with contextlib.contextmanager")


def surrounded(function: TaskFunction, around: Around) -> TaskFunction:
    """For an event loop. The context manager also sees the function's CancelledError."""
    async def call(task: Task) -> object:
        async with contextlib.AsyncExitStack() as stack:
            if isinstance(manager := around(task), contextlib.AbstractAsyncContextManager):
                await stack.enter_async_context(manager)
            else:
                stack.enter_context(manager)
            result = function(task)
            return await result if inspect.isawaitable(result) else result
        return None  # The context manager has suppressed an exception.
    return call


async def call_function(port: Port, function: TaskFunction, task: Task,
                        on_return: Callable[[], bool]) -> Json | None:
    """Returns the final report, unless `on_return` says that the function's outcome is void."""
    origin, counts = Origin(), False
    current = CurrentTask(task._assignment["name"], task.cancelled)
    try:
        with _django.dropping_broken_connections(port), capturing(task.log), executing(current):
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
