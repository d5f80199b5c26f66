"""Handles for the scheduler's jobs and runs (docs/recipes/submitting-work.md)."""

import contextlib
import json
import time
import uuid
from collections.abc import Callable
from typing import Any

from .._errors import (Error, NoNode, NoResult, OutcomeUnknown, RunCancelled, RunFailed, RunTimeout,
                       SessionExpired)
from .._lifecycle import INTERRUPTIONS, Intent, Outage
from .._log import log
from .._values import Json, bytes_in, to_bytes
from .calls import UNSUPPORTED, Calls
from .components import Component
from .run_monitor import RunMonitor
from .session import Sessions
from .task_results import CUT_ADVICE, checked_result, cut_reason, is_fanned_out

# Up to this size, reading a run's tasks is cheaper than `describe_job`, which reads the job's runs.
SMALL_RUN_TASKS = 8


def _newest_need(fields: Json) -> str:
    """Says what a request to start a run needs of the servers, or returns ""."""
    if "allow_empty" in fields:
        return "allow_empty needs release 0.7.0 on all members and feature level 7"
    return "a priority needs release 0.6.0 on all members" if "priority" in fields else ""


class Job:
    """Made by `Client.job`."""

    def __init__(self, sessions: Sessions, monitor: Callable[[], RunMonitor], component: Component,
                 name: str) -> None:
        self.name = name
        self._sessions = sessions
        self._monitor = monitor
        self._component = component
        self._call = Calls(sessions.shared, component, job=name)

    async def start(self, parameters: object = None, *, key: str | None = None,
                    priority: int | None = None, allow_empty: bool = False) -> "Run":
        """Starts a run. Parameters other than bytes and str become JSON; None means the job's.

        If `key` has a run already, that run is returned unchanged. The default key is random. A
        `priority` from 0 to 9, highest first, replaces the priorities of the run's tasks.
        The job's parameters also replace empty ones, with a warning, unless `allow_empty` is set.
        """
        run = self.run(uuid.uuid4().hex if key is None else key)
        fields: Json = {"key": run.key}
        if isinstance(parameters, (bytes, str)):
            fields["parameters"] = to_bytes(parameters)
        elif parameters is not None:
            fields["parameters"] = json.dumps(parameters, ensure_ascii=False, allow_nan=False)
        if priority is not None:
            if priority not in range(10):
                raise Error(f"the priority {priority!r} is invalid; pass 0 (lowest) to 9 (highest)",
                            {"code": "bad_request"})
            fields["priority"] = priority
        is_empty = parameters is not None and not fields["parameters"]
        if is_empty and allow_empty:
            fields["allow_empty"] = True
        try:
            reply = await self._call("start_run", **fields)
        except (OutcomeUnknown, SessionExpired):
            reply = await self._start_again(run, fields)
        except Error as error:
            need = _newest_need(fields)
            if not need or error.code not in UNSUPPORTED:
                raise
            raise Error(f"{run} was not started, because {need}; upgrade them, or omit it "
                        f"({error})", {"code": "unimplemented"}) from error
        if is_empty and reply.get("used_default"):
            log.warning("the parameters are empty, so %s has the job's default parameters; pass "
                        "allow_empty=True for an empty value, or None for the default", run)
        return run

    async def _start_again(self, run: "Run", fields: Json) -> Json:
        """The key makes this safe, also in a new session."""
        try:
            return await self._call("start_run", **fields)
        except Error as error:
            raise OutcomeUnknown(f"{run} may have started; start it again with the key {run.key} "
                                 f"({error})", {"key": run.key}) from error

    def run(self, key: str) -> "Run":
        """Returns the handle of the run that was started with this key. It sends no request."""
        return Run(self, key)


class Run:
    """Made by `Job.start` and `Job.run`. Timeouts are seconds, and None sets no limit."""

    def __init__(self, job: Job, key: str) -> None:
        self.job = job.name
        self.key = key
        self.name = f"k-{key}"  #: The run's name for workers and for the scheduler's methods.
        self._job = job

    def __repr__(self) -> str:
        return f"run {self.name} of job {self.job}"

    async def wait(self, *, timeout: float | None = None) -> str:
        """Waits for the run's end, and returns "succeeded", "failed" or "cancelled".

        The wait continues through outages. RunTimeout leaves the run going. NoNode means that the
        run does not exist.
        """
        return str((await self._await_end(timeout))["summary"]["state"])

    async def result(self, task: str | None = None, *, timeout: float | None = None) -> bytes:
        """Waits as `wait` does, and returns the result of `task`, or else of the only final task.

        Raises RunFailed or RunCancelled, unless the named task has succeeded. Raises NoResult for a
        skipped or fanned-out task, among several final tasks, and for a run in the history. A cut
        result causes a warning; see `is_cut`.
        """
        name, details = await _ResultReader(self, timeout).single_task(task)
        return checked_result(details, f"task {name} of {self}")

    async def json(self, task: str | None = None, *, timeout: float | None = None) -> Any:
        """Like `result`, but decodes JSON. An empty result gives None.

        Also raises NoResult if the result is cut or is not JSON.
        """
        name, details = await _ResultReader(self, timeout).single_task(task)
        result, subject = bytes_in(details, "result"), f"the result of task {name} of {self}"
        if reason := cut_reason(result):
            raise NoResult(f"{subject} is cut: {reason}; {CUT_ADVICE}")
        try:
            return json.loads(result) if result else None
        except ValueError as error:
            raise NoResult(f"{subject} is not JSON ({error}); `result` returns its "
                           "bytes") from error

    async def results(self, task: str | None = None, *,
                      timeout: float | None = None) -> list[bytes]:
        """Like `result`, but returns one result for each item of a fanned-out task, in order.

        An item that was skipped or marked as succeeded has an empty result.
        """
        reader = _ResultReader(self, timeout)
        name, details = await reader.finished_task(task)
        if not is_fanned_out(details):
            return [checked_result(details, f"task {name} of {self}")]
        return [await reader.item_result(f"{name}~{index}") for index in range(details["items"])]

    @staticmethod
    def is_cut(result: bytes) -> bool:
        """Whether `troupe worker` has cut this result of a command at the size limit."""
        return bool(cut_reason(result))

    async def cancel(self) -> None:
        """Cancels the run, unless it has ended. `wait` returns once its tasks have stopped."""
        try:
            await self._job._call("control", action="cancel_run", run=self.name)
        except NoNode:  # The run is missing, or in the history.
            try:
                await self._job._call("describe_run", run=self.name)
            except NoNode as error:
                raise self._missing(error) from None

    async def _await_end(self, timeout: float | None) -> Json:
        try:
            found = await self._job._monitor().wait(self._job._component, self.job, self.name,
                                                    timeout)
        except NoNode as error:
            raise self._missing(error) from None
        if found is None:
            raise self._timed_out()
        return found

    def _missing(self, cause: NoNode) -> NoNode:
        text = (f"{self} was deleted, has expired, was lost in a restore or was never started "
                f"({cause})")
        if self.name.startswith("k-k-"):
            text += f"; if {self.key} is the run's name, pass its key without `k-`"
        return NoNode(text, cause.problem)

    def _timed_out(self) -> RunTimeout:
        return RunTimeout(f"the wait for {self} has timed out, which does not stop the run; wait "
                          "again, or cancel it")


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
        self._timeout = timeout
        self._start = time.monotonic()
        self._sessions = run._job._sessions
        self._outage = Outage(f"the wait for {run}", self._sessions.limits, log.warning)

    async def finished_task(self, name: str | None) -> tuple[str, Json]:
        """Waits for the run's end. Returns the task's name and details, or raises why it cannot."""
        ended = await self._run._await_end(self._timeout)
        try:
            return await self._select(ended, name)
        except NoNode:  # The run may just have been archived or deleted.
            return await self._select(await self._run._await_end(self._timeout), name)

    async def single_task(self, wanted: str | None) -> tuple[str, Json]:
        name, details = await self.finished_task(wanted)
        if is_fanned_out(details):
            raise NoResult(f"task {name} of {self._run} is fanned out; call `results`, or name an "
                           f"item such as {name}~0")
        return name, details

    async def item_result(self, name: str) -> bytes:
        """An item can fail after its fan-out was marked as succeeded or skipped."""
        item = await self.task(name)
        if item["state"] not in ("succeeded", "skipped"):
            await self._refuse(await self._run._await_end(self._timeout), name, item)
        return checked_result(item, f"task {name} of {self._run}")

    async def task(self, name: str) -> Json:
        return await self._read("describe_task", run=self._run.name, task=name)

    async def _select(self, ended: Json, name: str | None) -> tuple[str, Json]:
        is_archived = ended["summary"].get("archived")
        if not name or is_archived:
            await self._require_success(ended, name)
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
                    and (await self.task(f"{name}~0"))["reason"] != "upstream_rule")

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
            error = (await self.task(task["task"]))["error"]
        error = error or _failure_reason(task)
        raise RunFailed(f"task {task['task']} of {self._run} has failed: {error}",
                        {"task": task["task"], "error": error})

    async def _final_task(self, ended: Json) -> str:
        names: list[str] = [task["task"] for task in ended["tasks"] if "~" not in task["task"]]
        if ended["summary"]["tasks"] > SMALL_RUN_TASKS:
            job = await self._read("describe_job", revision=ended["summary"]["revision"])
            tasks = job["definition"]["tasks"]
            names = [task["name"] for task in tasks]
        else:
            tasks = [await self.task(name) for name in names] if len(names) > 1 else []
        final = sorted(set(names).difference(*(task.get("depends_on") or () for task in tasks)))
        if len(final) != 1:
            raise NoResult(f"{self._run} has {len(final)} final tasks; name one, such as "
                           + " or ".join(final[:2]))
        return final[0]

    async def _read(self, method: str, **parameters: object) -> Json:
        while True:
            try:
                result = await self._run._job._call(method, **parameters)
                self._outage.succeeded(time.monotonic())
                return result
            except INTERRUPTIONS as error:
                if self._timeout is not None and time.monotonic() >= self._start + self._timeout:
                    raise self._run._timed_out() from error
                pause = self._outage.failed(error, time.monotonic(), Intent.WORK, is_stopping=False)
                await self._sessions.port.wait(self._sessions.closed, pause)
