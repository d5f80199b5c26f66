"""Checks awaited runs in rounds, after the server has refused `await_runs`, as at a limit."""

import collections
import time
from collections.abc import Callable

from .._errors import NoNode
from .._lifecycle import INTERRUPTIONS
from .._values import Json
from .awaited_runs import Key, Wait
from .port import Event
from .reads import Reads

# Each request that finds a run still active delays the next round by its cost.
DESCRIBE_COST_S = 0.02
TASK_COST_S = 0.001
PAGE_COST_S = 0.5
MAX_DESCRIBED = 25  # For more waits in one job, a list of its active runs is cheaper.
MAX_BACKOFF_S = 1.0


async def describe_run(reads: Reads, key: Key, cancel: Event | None = None) -> Json:
    found = await reads("describe_run", {"job": key[0], "run": key[1]}, cancel)
    if not found.get("summary"):  # The text says why the run was dropped.
        raise NoNode(found["text"].strip())
    return found


class Polling:
    """Checks a new wait's run at once, and then all runs, with one request at a time."""

    def __init__(self, reads: Reads, finish: Callable[[Wait, Json | Exception], None]) -> None:
        self._reads = reads
        self._finish = finish
        self._checked: set[Wait] = set()
        self._last_round = time.monotonic()
        self._cost = 0.0

    async def step(self, waits: list[Wait], is_urgent: bool) -> float:
        """Makes the checks that are due, and returns the pause until the next ones."""
        newest = max(wait.since for wait in waits)
        backoff = min((self._last_round - newest) / 4, MAX_BACKOFF_S)
        due = self._last_round + max(self._cost, backoff, DESCRIBE_COST_S)
        if is_urgent or time.monotonic() >= due:
            self._cost = await self._check_all(waits)
            self._checked, self._last_round = set(waits), time.monotonic()
            return 0
        for wait in waits:
            if wait not in self._checked:
                await self._check(wait)
                self._checked.add(wait)
        return max(due - time.monotonic(), 0)

    async def _check_all(self, waits: list[Wait]) -> float:
        """Returns the cost of the round."""
        by_job = collections.defaultdict(list)
        for wait in waits:
            by_job[wait.key[0]].append(wait)
        cost = 0.0
        for job, group in by_job.items():
            active: set[str] = set()
            if len(group) > MAX_DESCRIBED:
                cost += await self._list_active(job, active)
            for wait in group:
                if wait.key[1] not in active:
                    cost += await self._check(wait)
        return cost

    async def _list_active(self, job: str, active: set[str]) -> float:
        """Adds a job's active runs to `active`, and returns the cost."""
        cost, after = 0.0, ""
        while True:
            cost += PAGE_COST_S
            try:
                page = await self._reads("list_runs", {"job": job, "state": "active", "limit": 1000,
                                                       "after": after, "skip_history": True})
            except INTERRUPTIONS:
                raise
            except Exception:  # Each wait gets the error of its own check.
                return cost
            active.update(each["run"] for each in page["runs"])
            if not (after := page["next"]):
                return cost

    async def _check(self, wait: Wait) -> float:
        """Finishes the wait unless its run is active. Returns the cost."""
        try:
            found = await describe_run(self._reads, wait.key)
        except INTERRUPTIONS:
            raise
        except Exception as error:  # The waiting caller raises it.
            self._finish(wait, error)
            return 0
        if found["summary"]["state"] != "active":
            self._finish(wait, found)
            return 0
        return DESCRIBE_COST_S + TASK_COST_S * len(found["tasks"])
