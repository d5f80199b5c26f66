"""Reads the replies of `describe_task`, for the handles of runs and for a worker's tasks."""

import re

from .._log import log
from .._values import Json, bytes_in

CUT_ADVICE = "store large output elsewhere, and return its location"
_CUT_LINE = re.compile(rb"\n\[troupe: this result is cut: ([^\n]+)\]\n\Z")


def cut_reason(result: bytes) -> str:
    """Returns why `troupe worker` has cut the result, or "" if it is whole."""
    line = _CUT_LINE.search(result)
    return line[1].decode(errors="replace") if line else ""


def checked_result(details: Json, title: str) -> bytes:
    """Returns the result of the task that `title` names, with a warning if it is cut."""
    result = bytes_in(details, "result")
    if reason := cut_reason(result):
        log.warning("the result of %s is cut: %s; %s", title, reason, CUT_ADVICE)
    return result
