"""Reads the replies of `describe_task`, for the handles of runs and for a worker's tasks."""

import re
from collections.abc import Awaitable, Callable

from .._errors import IncompleteResult
from .._values import Json, bytes_in

_CUT_LINE = re.compile(rb"\n\[troupe: this result is cut: ([^\n]+)\]\n\Z")


def checked_result(details: Json, title: str) -> bytes:
    """Returns the whole result of the task that `title` names, or raises IncompleteResult.

    Below feature level 9, the server leaves this check to the client.
    """
    result = bytes_in(details, "result")
    if line := _CUT_LINE.search(result):
        raise IncompleteResult(f"the result of {title} is cut: {line[1].decode(errors='replace')}; "
                               "store large output elsewhere, and return its location")
    if details.get("result_masked"):
        raise IncompleteResult(f"the result of {title} has *** in place of a secret's value; leave "
                               "the value out, or move it from `secrets` to `env` if it is not "
                               "secret")
    return result


async def describe_task_status(call: Callable[..., Awaitable[Json]], **task: str) -> Json:
    """Calls `describe_task` for a reader that does not need the task's result."""
    try:
        return await call("describe_task", **task)
    except IncompleteResult:  # A server that never sends this error refuses the field.
        return await call("describe_task", **task, without_result=True)
