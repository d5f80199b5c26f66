"""Reads the outcomes of tasks, for the handles of runs and for a worker's tasks."""

from collections.abc import Awaitable, Callable

from .._errors import Error, IncompleteResult, NoResult, RunCancelled, RunFailed
from .._values import Json, bytes_in

_ERRORS = {kind.code: kind for kind in (RunFailed, RunCancelled, NoResult, IncompleteResult)}


def result_in(outcome: Json) -> bytes:
    """Returns the result, or raises the reason why there is none."""
    if outcome["code"] != "ok":
        raise _ERRORS.get(outcome["code"], Error)(outcome["message"], outcome)
    return bytes_in(outcome, "result")


async def read_outcomes(call: Callable[..., Awaitable[Json]], **fields: object) -> list[Json]:
    """Returns the outcomes of all pages, up to and with the first that has no result."""
    outcomes: list[Json] = []
    while True:
        page = await call("read_results", offset=len(outcomes), **fields)
        for outcome in page["outcomes"]:
            outcomes.append(outcome)
            if outcome["code"] != "ok":
                return outcomes
        if len(outcomes) >= page["total"]:
            return outcomes
