"""The handle of a run (docs/recipes/submitting-work.md)."""

import dataclasses
import json
import math
import threading
import time
from collections.abc import Callable
from typing import Any

from .._errors import NoNode, NoResult, RunTimeout, TaskCancelled
from .._hints import hinted
from .._lifecycle import INTERRUPTIONS, Intent, Outage
from .._log import log
from .._values import Json, bytes_in
from .job_requests import Key, checked_priority, key_text, run_name
from .own_job import current_task
from .run_polling import describe_run
from .scheduler import Scheduler
from .task_results import read_outcomes, result_in
from .transport import CHECK_S

MAX_PAGE_RUNS = 250  # The server answers for no more in one call.


@dataclasses.dataclass(frozen=True, eq=False)
class RunStatus:
    """The result of `Run.status`. It also equals its `state`, as in `status == "failed"`."""

    state: str  #: "active", "succeeded", "failed" or "cancelled".
    waiting: str  #: Why an active run executes no task. It is empty while a task executes.
    progress: bytes  #: The last progress that an executing task has reported.
    #: For a run that waits in the job's backlog, about how many runs start before it.
    runs_ahead: int | None = None

    def __eq__(self, other: object) -> bool:
        if isinstance(other, RunStatus):
            return dataclasses.astuple(self) == dataclasses.astuple(other)
        return self.state == other

    def __hash__(self) -> int:
        return hash(self.state)

    def __str__(self) -> str:
        detail = self.waiting or self.progress.decode(errors="replace")
        if self.runs_ahead:
            detail += f" (runs ahead of it: about {self.runs_ahead})"
        return f"{self.state}: {detail}" if detail else self.state


def _status_of(described: Json) -> RunStatus:
    ahead = described.get("runs_ahead", -1)
    return RunStatus(described["summary"]["state"], described["waiting"],
                     bytes_in(described, "progress"), None if ahead < 0 else ahead)


@hinted("Run")
class Run:
    """Made by `Job.start` and `Job.run`. Timeouts are seconds, and None sets no limit."""

    def __init__(self, scheduler: Scheduler, job: str, key: Key) -> None:
        self.job = job
        self.key = key_text(key)
        self.name = run_name(self.key)  #: Workers and the scheduler's methods use this name.
        #: Whether the `start` that returned this handle has created the run.
        self.is_new = False
        self._scheduler = scheduler

    def __repr__(self) -> str:
        key = f" (key {self.key!r})" if self.name.startswith("h-") else ""
        return f"run {self.name}{key} of job {self.job}"

    async def status(self) -> RunStatus:
        """Returns the run's state, its progress, and why it waits. It does not wait for the end."""
        try:
            return _status_of(await describe_run(self._scheduler.reads, (self.job, self.name)))
        except NoNode as error:
            raise self._missing(error) from None

    async def wait(self, *, timeout: float | None = None) -> str:
        """Waits for the run's end, and returns "succeeded", "failed" or "cancelled".

        The wait continues through outages. RunTimeout leaves the run going. NoNode means that the
        run does not exist. In a worker's function, TaskCancelled ends the wait if the function's
        own task is cancelled meanwhile.
        """
        return str((await _EndWait(self, timeout).ended())["summary"]["state"])

    async def result(self, task: str | None = None, *, timeout: float | None = None) -> bytes:
        """Waits as `wait` does, and returns the result of `task`, or else of the only final task.

        Raises RunFailed or RunCancelled, unless the named task has succeeded. Raises NoResult for a
        skipped or fanned-out task, among several final tasks, and for a run in the history. Raises
        IncompleteResult if the worker has cut the result or masked a secret in it.
        """
        return result_in((await _EndWait(self, timeout).outcomes(task))[0])

    async def json(self, task: str | None = None, *, timeout: float | None = None) -> Any:
        """Like `result`, but decodes JSON. An empty result gives None.

        Also raises NoResult if the result is not JSON.
        """
        outcome, = await _EndWait(self, timeout).outcomes(task)
        result, name = result_in(outcome), outcome["task"]
        try:
            return json.loads(result) if result else None
        except ValueError as error:
            raise NoResult(f"the result of task {name} of {self} is not JSON ({error}); a str is "
                           "sent as it is, so read one with `result().decode()`") from error

    async def results(self, task: str | None = None, *,
                      timeout: float | None = None) -> list[bytes]:
        """Like `result`, but returns one result for each item of a fanned-out task, in order.

        An item that was skipped or marked as succeeded has an empty result.
        """
        return list(map(result_in, await _EndWait(self, timeout).outcomes(task, items=True)))

    async def cancel(self) -> None:
        """Cancels the run, unless it has ended. `wait` returns once its tasks have stopped."""
        try:
            await self._scheduler.call("control", job=self.job, action="cancel_run", run=self.name)
        except NoNode:  # The run is missing, or in the history.
            try:
                await self._scheduler.reads("describe_run", {"job": self.job, "run": self.name})
            except NoNode as error:
                raise self._missing(error) from None

    async def set_priority(self, priority: int) -> None:
        """Gives a run that waits or executes another priority, from 0 to 9, highest first.

        A waiting run keeps its age. NoNode means that the run has ended, or does not exist.
        """
        await self._scheduler.call("control", job=self.job, action="set_priority", run=self.name,
                                   priority=checked_priority(priority))

    async def delete(self) -> None:
        """Deletes the run with its results, and stops its tasks. Its key can then start a run."""
        try:
            await self._scheduler.call("control", job=self.job, action="delete_run", run=self.name)
        except NoNode as error:
            raise self._missing(error) from None

    def _missing(self, cause: NoNode) -> NoNode:
        text = (f"{self} was deleted, has expired, was lost in a restore or was never started "
                f"({cause})")
        if self.key.startswith("k-"):
            text += f"; if {self.key} is the run's name, pass its key without `k-`"
        elif self.key.startswith("h-"):
            text += f"; if {self.key} is the run's name, pass its key instead"
        return NoNode(text, cause.problem)


def _watch_for_cancellation(cancelled: object) -> Callable[[], bool] | None:
    """Returns the test of whether a wait that begins now must end, if it needs one.

    An `async` function gets a CancelledError instead. A function that waits after its cancellation
    is cleaning up. That first look must not count as the function's own.
    """
    if isinstance(cancelled, threading.Event) and not threading.Event.is_set(cancelled):
        return cancelled.is_set
    return None


class _EndWait:
    """One call's wait for the end of a run, and its reads, which share the call's timeout."""

    def __init__(self, run: Run, timeout: float | None) -> None:
        self._run = run
        self._key = run.job, run.name
        self._scheduler = run._scheduler
        self._deadline = math.inf if timeout is None else time.monotonic() + timeout
        self._outage: Outage | None = None
        task = current_task()
        self._waiting_task = task.assignment if task else ""
        self._is_interrupted = _watch_for_cancellation(task.cancelled if task else None)

    async def ended(self) -> Json:
        """Returns the run's `summary`, and perhaps its final task's `outcome`."""
        try:
            while (found := await self._next_end()) is None:
                await self._pause(1)
            return found
        except NoNode as error:
            raise self._run._missing(error) from None

    async def outcomes(self, task: str | None, items: bool = False) -> list[Json]:
        """Waits for the run's end, or after a repair for its new end."""
        if task and not isinstance(task, str):
            raise TypeError(f"the first argument names a task; pass a timeout as timeout={task!r}")
        while True:
            final = (await self.ended()).get("outcome")
            if final and not items and (not task or (final["code"], final["task"]) == ("ok", task)):
                outcomes = [final]
            else:
                try:
                    outcomes = await read_outcomes(self.read, runs=[self._run.name],
                                                   task=task or "", items=items)
                except NoNode:
                    await self.ended()  # If the run is missing, this raises a clearer error.
                    raise
            if not outcomes or outcomes[-1]["code"] != "active":
                return outcomes

    async def read(self, method: str, **fields: object) -> Json:
        """Continues through outages."""
        while True:
            try:
                result = await self._scheduler.reads(method, {"job": self._run.job, **fields})
                if self._outage is not None:
                    self._outage.succeeded(time.monotonic())
                return result
            except INTERRUPTIONS as error:
                if time.monotonic() >= self._deadline:
                    raise self._timed_out(str(error)) from error
                self._outage = self._outage or Outage(f"the wait for {self._run}",
                                                      self._scheduler.sessions.limits, log.warning)
                await self._pause(
                    self._outage.failed(error, time.monotonic(), Intent.WORK, is_stopping=False))

    async def _next_end(self) -> Json | None:
        """Returns None if the leader has reported a run as missing that is now active."""
        if time.monotonic() >= self._deadline:
            return await self._check_last()
        found = await self._scheduler.monitor().wait(self._key, self._deadline, self._waiting_task,
                                                     self._is_interrupted)
        if found is None:
            self._raise_if_interrupted()
            return await self._check_last()
        if not found.get("summary"):
            found = await self.read("describe_run", run=self._run.name)
        if not found.get("summary"):  # The text says why the run was dropped.
            raise NoNode(found["text"].strip())
        return None if found["summary"]["state"] == "active" else found

    async def _check_last(self) -> Json:
        try:
            found = await self._scheduler.monitor().check(self._key)
        except INTERRUPTIONS as error:
            raise self._timed_out(str(error)) from error
        if (status := _status_of(found)).state == "active":
            raise self._timed_out(f"the run is {status}")
        return found

    async def _pause(self, seconds: float) -> None:
        sessions, end = self._scheduler.sessions, min(time.monotonic() + seconds, self._deadline)
        while (remaining := end - time.monotonic()) > 0 and not sessions.closed.is_set():
            await sessions.port.wait(sessions.closed, min(remaining, CHECK_S))
            self._raise_if_interrupted()

    def _raise_if_interrupted(self) -> None:
        if self._is_interrupted is not None and self._is_interrupted():
            raise TaskCancelled(f"the task {self._waiting_task} was cancelled while it waited for "
                                f"{self._run}, which goes on")

    def _timed_out(self, reason: str) -> RunTimeout:
        return RunTimeout(f"the wait for {self._run} has timed out, which does not stop the run; "
                          f"wait again, or cancel it ({reason})")


async def results_of_runs(runs: list[Run], task: str | None, timeout: float | None) -> list[bytes]:
    """Waits for the last active run of a page, because the earlier ones then have mostly ended."""
    def wait_for(run: Run) -> _EndWait:
        return _EndWait(run, None if timeout is None else timeout - (time.monotonic() - began))

    results: list[bytes] = []
    began = time.monotonic()
    while page := runs[len(results):len(results) + MAX_PAGE_RUNS]:
        try:
            outcomes = (await wait_for(page[0]).read(
                "read_results", runs=[run.name for run in page], task=task or ""))["outcomes"]
        except NoNode:
            await wait_for(page[0]).ended()  # If the run is missing, this raises a clearer error.
            raise
        active = [index for index, outcome in enumerate(outcomes) if outcome["code"] == "active"]
        results += map(result_in, outcomes[:active[0]] if active else outcomes)
        if active:
            await wait_for(page[active[-1]]).ended()
    return results
