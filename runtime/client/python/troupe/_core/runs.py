"""The handle of a run (docs/recipes/submitting-work.md)."""

import contextlib
import dataclasses
import json
import math
import threading
import time
from collections.abc import Callable
from typing import Any

from .._errors import NoNode, NoResult, RunCancelled, RunFailed, RunTimeout, TaskCancelled
from .._hints import hinted
from .._lifecycle import INTERRUPTIONS, Intent, Outage
from .._log import log
from .._values import Json, bytes_in
from .job_requests import Key, checked_priority, key_text, run_name
from .own_job import current_task
from .run_polling import describe_run
from .scheduler import Scheduler
from .task_results import checked_result, describe_task_status
from .transport import CHECK_S

# Up to this size, reading a run's tasks is cheaper than `describe_job`, which reads the job's runs.
SMALL_RUN_TASKS = 8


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
        name, details = await _ResultReader(self, timeout).single_task(task)
        return checked_result(details, f"task {name} of {self}")

    async def json(self, task: str | None = None, *, timeout: float | None = None) -> Any:
        """Like `result`, but decodes JSON. An empty result gives None.

        Also raises NoResult if the result is not JSON.
        """
        name, details = await _ResultReader(self, timeout).single_task(task)
        result = checked_result(details, f"task {name} of {self}")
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
        reader = _ResultReader(self, timeout)
        name, details = await reader.finished_task(task)
        if not details["fanned_out"]:
            return [checked_result(details, f"task {name} of {self}")]
        return [await reader.item_result(f"{name}~{index}") for index in range(details["items"])]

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
        """Returns the run's `summary`, with its `tasks` or perhaps its final task's `details`."""
        try:
            while (found := await self._next_end()) is None:
                await self._pause(1)
            return found
        except NoNode as error:
            raise self._run._missing(error) from None

    async def with_tasks(self, ended: Json) -> Json:
        """Returns the result of `describe_run`. After a repair, it waits for the new end."""
        while "tasks" not in ended:
            with contextlib.suppress(NoNode):  # The next wait explains it.
                described = await self.read("describe_run", run=self._run.name)
                if described.get("summary") and described["summary"]["state"] != "active":
                    return described
            ended = await self.ended()
        return ended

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


def _failure_reason(dead: Json) -> str:
    """Explains a dead task that has no error message."""
    if not dead["attempts"]:
        return str(dead["reason"])
    last = dead["attempts"][-1]["reason"]
    if last == "attempts_exhausted":  # Only the loss of its worker ends an attempt in this way.
        return (f"the worker {dead['attempts'][-1]['worker']} was lost during the last attempt, "
                "and max_losses allows no more; check whether the task crashes or blocks the "
                "worker's process")
    verb = "timed out" if last.endswith("_timeout") else "ended"
    return f"{dead['reason']}; the last attempt {verb} ({last})"


class _ResultReader:
    """The reads of one call of `result` or `results`, which share its timeout."""

    def __init__(self, run: Run, timeout: float | None) -> None:
        self._run = run
        self._wait = _EndWait(run, timeout)

    async def finished_task(self, name: str | None) -> tuple[str, Json]:
        """Waits for the run's end. Returns the task's name and details, or raises why it cannot."""
        if name and not isinstance(name, str):
            raise TypeError(f"the first argument names a task; pass a timeout as timeout={name!r}")
        ended = await self._wait.ended()
        details = ended.get("details")
        if details and details["state"] == "succeeded" and (name or ended["task"]) == ended["task"]:
            return ended["task"], details
        try:
            return await self._select(await self._wait.with_tasks(ended), name)
        except NoNode:  # The run may just have been archived or deleted.
            return await self._select(await self._described_end(), name)

    async def single_task(self, wanted: str | None) -> tuple[str, Json]:
        name, details = await self.finished_task(wanted)
        if details["fanned_out"]:
            raise NoResult(f"task {name} of {self._run} is fanned out; call `results`, or name an "
                           f"item such as {name}~0")
        return name, details

    async def item_result(self, name: str) -> bytes:
        """An item can fail after its fan-out was marked as succeeded or skipped."""
        item = await self.task(name)
        if item["state"] not in ("succeeded", "skipped"):
            await self._refuse(await self._described_end(), name, item)
        return checked_result(item, f"task {name} of {self._run}")

    async def task(self, name: str) -> Json:
        return await self._wait.read("describe_task", run=self._run.name, task=name)

    async def _task_status(self, name: str) -> Json:
        return await describe_task_status(self._wait.read, run=self._run.name, task=name)

    async def _described_end(self) -> Json:
        return await self._wait.with_tasks(await self._wait.ended())

    async def _select(self, ended: Json, name: str | None) -> tuple[str, Json]:
        is_archived = ended["summary"].get("archived")
        if not name or is_archived:
            await self._require_success(ended, name)
        if ended["summary"].get("evicted"):
            raise NoResult(f"{self._run} has succeeded, but has moved to the history early, "
                           "because the scheduler was short of room; read results sooner, or raise "
                           "the job's quota, max_mount_bytes or tree.max_bytes")
        if is_archived:
            raise NoResult(f"{self._run} has succeeded, but has moved to the history, which keeps "
                           "no results; read them sooner, or raise the option keep_runs")
        name = name or await self._final_task(ended)
        details = await self.task(name)
        if details["state"] != "succeeded" and not await self._is_partly_skipped(name, details):
            await self._refuse(ended, name, details)
        return name, details

    async def _is_partly_skipped(self, name: str, details: Json) -> bool:
        """One skipped item makes a fan-out skipped. If it never began, its rule has skipped all."""
        return bool(details["state"] == "skipped" and details["items"]
                    and (await self._task_status(f"{name}~0"))["reason"] != "upstream_rule")

    async def _refuse(self, ended: Json, name: str, details: Json) -> None:
        await self._require_success(ended, name)
        raise NoResult(f"task {name} of {self._run} is {details['state']}, so it has no result")

    async def _require_success(self, ended: Json, wanted: str | None) -> None:
        if ended["summary"]["state"] == "succeeded":
            return
        if ended["summary"]["state"] == "cancelled":
            raise RunCancelled(f"{self._run} was cancelled")
        dead = [task for task in ended["tasks"]
                if task["state"] == "dead" and task["reason"] != "upstream_rule"]
        if not dead:  # The list of a large run is incomplete.
            raise RunFailed(f"{self._run} has failed; see `troupe tasks logs {self._run.job} "
                            f"{self._run.name}`")
        task = next((each for each in dead if each["task"] == wanted), dead[0])
        error = task["attempts"][-1]["error"] if task["attempts"] else ""
        with contextlib.suppress(NoNode):  # The history has only the start of the message.
            error = (await self._task_status(task["task"]))["error"]
        error = error or _failure_reason(task)
        raise RunFailed(f"task {task['task']} of {self._run} has failed: {error}",
                        {"task": task["task"], "error": error})

    async def _final_task(self, ended: Json) -> str:
        names: list[str] = [task["task"] for task in ended["tasks"] if "~" not in task["task"]]
        if ended["summary"]["tasks"] > SMALL_RUN_TASKS:
            job = await self._wait.read("describe_job", revision=ended["summary"]["revision"])
            tasks = job["definition"]["tasks"]
            names = [task["name"] for task in tasks]
        else:
            tasks = [await self._task_status(name) for name in names] if len(names) > 1 else []
        final = sorted(set(names).difference(*(task.get("depends_on") or () for task in tasks)))
        if len(final) != 1:
            raise NoResult(f"{self._run} has {len(final)} final tasks; name one, such as "
                           + " or ".join(final[:2]))
        return final[0]
