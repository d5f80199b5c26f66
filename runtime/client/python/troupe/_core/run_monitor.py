"""Waits for the ends of runs, with one request at a time for all waiters of a client."""

import collections
import dataclasses
import threading
import time

from .._errors import Error, MaxOutageExceeded, NoNode
from .._lifecycle import INTERRUPTIONS, Intent, Outage
from .._log import log
from .._values import Json
from .calls import Calls
from .components import Component
from .port import Event
from .session import Sessions

# Each request that finds a run still active delays the next round by its cost.
DESCRIBE_COST_S = 0.02
TASK_COST_S = 0.001
PAGE_COST_S = 0.5
MAX_DESCRIBED = 25  # For more waiters of one job, a list of its active runs is cheaper.
MAX_BACKOFF_S = 1.0
FIRST_CHECK_S = 1.0  # A shorter timeout still allows this long for the first check.
CLOSE_CHECK_S = 0.25


@dataclasses.dataclass(eq=False)
class _Waiter:
    component: Component
    job: str
    run: str
    checked: Event
    done: Event
    since: float = dataclasses.field(default_factory=time.monotonic)
    outcome: Json | Exception | None = None


class RunMonitor:
    """Checks a new waiter's run at once, and then all runs in rounds."""

    def __init__(self, sessions: Sessions) -> None:
        self._sessions = sessions
        self._port = sessions.port
        self._mutex = threading.Lock()
        self._waiters: dict[_Waiter, None] = {}  # In the order of arrival.
        self._arrival: Event | None = None  # None while `_poll` does not run.

    async def wait(self, component: Component, job: str, run: str,
                   timeout: float | None) -> Json | None:
        """Returns the result of `describe_run` once the run has ended, or None at the timeout."""
        waiter = _Waiter(component, job, run, self._port.event(), self._port.event())
        try:
            with self._mutex:
                self._waiters[waiter] = None
                if self._arrival is None:
                    self._port.spawn(self._poll(), "troupe-runs")
                    self._arrival = self._port.event()
                self._arrival.set()
            await self._port.wait(waiter.done, timeout)
            await self._port.wait(waiter.checked, waiter.since + FIRST_CHECK_S - time.monotonic())
        finally:
            self._remove(waiter)
        if isinstance(waiter.outcome, Exception):
            raise waiter.outcome
        return waiter.outcome

    def _remove(self, waiter: _Waiter) -> None:
        with self._mutex:
            self._waiters.pop(waiter, None)

    def _finish(self, waiter: _Waiter, outcome: Json | Exception) -> None:
        self._remove(waiter)
        waiter.outcome = outcome
        waiter.checked.set()
        waiter.done.set()

    async def _poll(self) -> None:
        outage = Outage("the wait for runs", self._sessions.limits, log.warning)
        last_round, cost = time.monotonic(), 0.0
        while True:
            with self._mutex:
                waiters = list(self._waiters)
                arrival = self._arrival = self._port.event() if waiters else None
            if arrival is None:
                return
            backoff = min((last_round - waiters[-1].since) / 4, MAX_BACKOFF_S)
            pause = last_round + max(cost, backoff, DESCRIBE_COST_S) - time.monotonic()
            try:
                if pause <= 0 or self._sessions.closed.is_set():
                    cost = await self._check_all(waiters)
                    last_round = time.monotonic()
                    outage.succeeded(last_round)
                    continue
                for waiter in waiters:
                    if not waiter.checked.is_set():
                        await self._check(waiter)
                await self._port.wait(arrival, min(pause, CLOSE_CHECK_S))
            except INTERRUPTIONS as error:
                await self._back_off(outage, error, waiters)

    async def _back_off(self, outage: Outage, error: Error, waiters: list[_Waiter]) -> None:
        try:
            pause = outage.failed(error, time.monotonic(), Intent.WORK, is_stopping=False)
            await self._port.wait(self._sessions.closed, pause)
        except MaxOutageExceeded as exceeded:
            for waiter in waiters:
                if not waiter.done.is_set():
                    self._finish(waiter, MaxOutageExceeded(str(exceeded)))

    async def _check_all(self, waiters: list[_Waiter]) -> float:
        """Returns the cost of the round."""
        by_job = collections.defaultdict(list)
        for waiter in waiters:
            by_job[waiter.component, waiter.job].append(waiter)
        cost = 0.0
        for group in by_job.values():
            active: set[str] = set()
            if len(group) > MAX_DESCRIBED:
                cost += await self._list_active(self._calls(group[0]), active)
            for waiter in group:
                if waiter.run in active:
                    waiter.checked.set()
                else:
                    cost += await self._check(waiter)
        return cost

    @staticmethod
    async def _list_active(calls: Calls, active: set[str]) -> float:
        """Adds a job's active runs to `active`, and returns the cost."""
        cost, after = 0.0, ""
        while True:
            cost += PAGE_COST_S
            try:
                page = await calls("list_runs", state="active", limit=1000, after=after)
            except INTERRUPTIONS:
                raise
            except Exception:  # Each waiter gets the error of its own check.
                return cost
            active.update(each["run"] for each in page["runs"])
            after = page["next"]
            if not after or "/h/" in after:  # The remaining pages are the history.
                return cost

    async def _check(self, waiter: _Waiter) -> float:
        """Finishes the waiter unless its run is active. Returns the cost."""
        try:
            found = await self._calls(waiter)("describe_run", run=waiter.run)
            if not found.get("summary"):  # The text says why the run was dropped.
                raise NoNode(found["text"].strip())
        except INTERRUPTIONS:
            raise
        except Exception as error:  # The waiter raises it.
            self._finish(waiter, error)
            return 0
        if found["summary"]["state"] != "active":
            self._finish(waiter, found)
            return 0
        waiter.checked.set()
        return DESCRIBE_COST_S + TASK_COST_S * len(found["tasks"])

    def _calls(self, waiter: _Waiter) -> Calls:
        return Calls(self._sessions.shared, waiter.component, job=waiter.job)
