"""A scheduler worker that runs a Python function."""

import contextlib
import json
import math
import os
import threading
import time
import traceback
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from .._errors import Error, NodeExists, Stopped
from .._fork import PerProcess
from .._lifecycle import INTERRUPTIONS, Intent
from .._log import log
from .._secrets import MASKED_NOTE, Mask, MissingSecret, read_secret
from .._task_log import LogSender, TaskLog, capturing
from .._values import Json, bytes_in, to_bytes
from .components import Component
from .idling import idling
from .own_job import executing
from .port import Mutex
from .runner import Runner
from .session import Session, Sessions
from .task_command import RETURNED_NOTE
from .task_turns import TaskTurns
from .worker_load import Load, check_load
from .worker_registration import SESSION_CHECK_S, Registration

POLL_MS = 1000  # A leader before 0.6.0 reports a cancellation only after this wait.
MAX_ERROR_BYTES = 1000
STOP_WAIT_S = 5


class Task:
    """One attempt of a task. A task can run more than once, so its effects must be idempotent.

    It has the names `job`, `run` and `name`, the number `attempt`, the fencing token `fence`, and
    the inputs `payload` and `item`. The function may fill the list `items` for `for_each` tasks,
    and write text or bytes to `log`. The event `cancelled` is set, and true, after a cancellation,
    a timeout or a reassignment, and when the worker has had no session for the job's
    `worker_grace`.

    `env` and `secrets` map names to values. `fire_time` (RFC 3339) and `date` (YYYY-MM-DD) are in
    the job's zone, and empty if the server is older than release 0.4.0.
    """

    def __init__(self, registration: Registration, assignment: Json) -> None:
        self.job: str = assignment["job"]
        self.run: str = assignment["run"]
        self.name: str = assignment["task"]
        self.attempt: int = assignment["attempt"]
        self.fence = int(assignment["fence"])
        self.payload = bytes_in(assignment, "payload")
        self.item = bytes_in(assignment, "item")  #: The input of one task of a fan-out.
        self.items: list[Any] = []
        self.env: dict[str, str] = {variable["name"]: variable["value"]
                                    for variable in assignment.get("env", ())}
        self.secrets: dict[str, str] = {}
        self.fire_time: str = assignment.get("fire_time", "")
        self.date: str = assignment.get("date", "")
        self.cancelled = registration.port.event()
        #: Receives what the function prints. Other threads can write to it directly.
        self.log = TaskLog()
        self._registration = registration

    async def parameters(self) -> bytes:
        """Reads the parameters of the run."""
        return bytes_in(await self._describe(self.name), "parameters")

    async def result_of(self, task: str) -> bytes:
        """Reads the result of an upstream task."""
        return bytes_in(await self._describe(task), "result")

    async def _describe(self, task: str) -> Json:
        return await self._registration.call("describe_task", job=self.job, run=self.run, task=task)


TaskFunction = Callable[[Task], Any]


def _encode(value: object) -> bytes:
    """Turns a result or an item into bytes. Every type but bytes and str becomes JSON."""
    if isinstance(value, (bytes, str)):
        return to_bytes(value)
    return json.dumps(value, ensure_ascii=False, allow_nan=False).encode()


class _Attempt:
    """Runs the function for one assignment, and reports its start, heartbeats and outcome."""

    def __init__(self, registration: Registration, assignment: Json, function: TaskFunction,
                 slots: Mutex, turns: TaskTurns, details: Json | None,
                 on_next: Callable[[list[Json]], None]) -> None:
        self.task = Task(registration, assignment)
        #: The function runs, or its outcome is unreported. A drain then waits through an outage.
        self.has_work = False
        self._registration = registration
        self._function = function
        self._slots = slots
        self._turns = turns
        self._details = details
        self._on_next = on_next
        self._has_slot = False
        self._identity = {name: assignment[name] for name in ("name", "attempt", "fence")}
        self._secret_names: list[str] = assignment.get("secrets", [])
        self._masking = ""  # It stays empty below feature level 5.
        self._command_note = ""
        self._heartbeat_s = assignment["heartbeat_timeout_ms"] / 3000 or math.inf
        self._port = registration.port
        self._returned = self._port.event()
        self._is_grace_over = False  # Another worker may have the task by now.
        self._name = f"troupe-task-{assignment['name']}"
        self.ended = self._port.event()
        if assignment["cancelled"]:
            self.task.cancelled.set()
        self._port.spawn(self._run(), self._name)

    def cancel(self) -> None:
        """The scheduler waits for the report, so that must not wait for a slot."""
        if not self.task.cancelled.is_set():
            self.task.cancelled.set()
            if not self._has_slot:
                self._port.spawn(self._run(), self._name)

    async def _run(self) -> None:
        async def run_in_slot() -> Json | None:
            self._has_slot = True
            if self.task.cancelled.is_set():
                return None
            grace_s = await self._read_details()
            if self._command_note == RETURNED_NOTE:
                return None
            await self._turns.acquire(self._identity["name"], self.task.cancelled)
            try:
                if not self.task.cancelled.is_set():
                    self._obey(await self._report(state="running"))
                return None if self.task.cancelled.is_set() else await self._execute(grace_s)
            finally:
                self._turns.release(self._identity["name"], self.task.cancelled)

        try:
            # A cancelled function keeps its slot until it returns.
            outcome = None if self.task.cancelled.is_set() else await self._slots.run(run_in_slot)
            if outcome is not None:
                await self._report_outcome(outcome)
            elif self._is_grace_over:
                await self._report_restart()
            else:
                await self._report(state="cancelled")
        except Error as error:
            log.warning("cannot report task %s: %s", self._identity["name"], error)
        finally:
            self.has_work = False
            self.ended.set()

    async def _read_details(self) -> float:
        """Learns the masking rule, checks the command, and returns the job's `worker_grace`."""
        try:
            details = self._details or await self.task._describe(self.task.name)
        except Error as error:
            log.warning("task %s will be cancelled if the session is lost, because its "
                        "worker_grace cannot be read: %s", self._identity["name"], error)
            return 0
        self._masking = details.get("masking", "")
        self._command_note = await self._registration.commands.note_for(
            self.task.job, self.task.run, self.task.name, details)
        return float(details.get("worker_grace_ms", 0)) / 1000  # Release 0.2.0 has no such field.

    async def _execute(self, grace_s: float) -> Json | None:
        """Returns None if the function was cancelled, because it may then have returned early."""
        self.has_work = True
        try:
            self.task.secrets = {name: read_secret(self._registration.secrets_dir, name)
                                 for name in self._secret_names}
        except MissingSecret as error:
            log.warning("task %s failed: %s", self._identity["name"], error)
            return {"state": "failed", "error_class": "missing_secret",
                    "output": str(error).encode(errors="replace")}
        mask = Mask(self.task.secrets.values())
        self.task.log = TaskLog(mask)
        self._port.spawn(self._supervise(self._registration.session, grace_s), self._name)
        sender = LogSender(self._port, self.task.log, self._send_output)
        try:
            with capturing(self.task.log), executing(self.task.job):
                try:
                    result: Any = await self._port.complete(self._function(self.task),
                                                            self.task.cancelled)
                finally:  # Sending the rest of the log can take as long as an outage.
                    self.has_work = not self.task.cancelled.is_set()
            outcome = self._success(b"" if result is None else _encode(result), mask)
        except BaseException as error:  # Even SystemExit ends only this attempt.
            # The task has not failed if a forked child or the event loop ends.
            if self._registration.origin.is_inherited or self._port.is_cancellation(error):
                raise
            outcome = self._failure(error, mask)
        finally:
            if not self._registration.origin.is_inherited:
                await sender.finish()
            self._returned.set()
        return outcome if self.has_work else None

    def _success(self, result: bytes, mask: Mask) -> Json:
        items = [_encode(item) for item in self.task.items]
        if damage := mask.damage_to(result, items, self._masking):
            log.error("task %s failed: %s", self._identity["name"], damage)
            self.task.log.write(f"\n[troupe: {damage}]\n")
            return {"state": "failed", "error_class": "secret_in_output", "retry": False,
                    "output": damage}
        outcome: Json = {"state": "succeeded", "output": mask.apply(result), "items": items}
        if outcome["output"] != result:
            self.task.log.write(f"\n[troupe: {MASKED_NOTE}]\n")
            outcome["note"] = MASKED_NOTE
        return outcome

    def _failure(self, error: BaseException, mask: Mask) -> Json:
        if self._secret_names:  # A logging handler would print the exception unmasked.
            log.error("task %s failed\n%s", self._identity["name"],
                      mask.apply_to_text("".join(traceback.format_exception(error))).rstrip())
        else:
            log.error("task %s failed", self._identity["name"], exc_info=error)
        message = "".join(traceback.format_exception_only(type(error), error))
        return {"state": "failed", "error_class": mask.apply_to_text(type(error).__name__),
                "output": mask.apply_to_text(message).strip().encode()[:MAX_ERROR_BYTES]}

    async def _send_output(self, offset: int, data: bytes) -> None:
        await self._registration.call("append_logs",
                                      chunks=[{**self._identity, "offset": offset, "data": data}])

    async def _supervise(self, reported_in: Session | None, grace_s: float) -> None:
        """Sends heartbeats. The first one in a new session reclaims the task."""
        due, grace_end = time.monotonic() + self._heartbeat_s, math.inf
        while not await self._port.wait(self._returned,
                                        min(SESSION_CHECK_S, self._heartbeat_s / 4)):
            session, now = self._registration.session, time.monotonic()
            if session is None or session.lost:
                grace_end = min(grace_end, now + grace_s)
                if now >= grace_end:
                    self._is_grace_over = True
                    self.task.cancelled.set()
                    return
            elif session is not reported_in or now >= due:
                try:
                    self._obey((await self._registration.call_in(session, "report", reports=[
                        {**self._identity, "state": "running"}]))["replies"][0])
                    reported_in, due, grace_end = session, now + self._heartbeat_s, math.inf
                except INTERRUPTIONS as error:
                    log.info("a heartbeat of task %s failed: %s", self._identity["name"], error)
                except Error as error:
                    log.warning("the heartbeats of task %s ended: %s", self._identity["name"],
                                error)
                    return

    def _obey(self, reply: str) -> None:
        if reply in ("cancel", "stale"):
            self.task.cancelled.set()

    async def _report(self, note: str = "", **report: object) -> str:
        note = "; ".join(filter(None, (note, self._command_note)))
        if note and self._masking:  # An older server would refuse the field.
            report["note"] = note
        result = await self._registration.call("report", reports=[{**self._identity, **report}])
        if result.get("next"):
            self._on_next(result["next"])
        reply: str = result["replies"][0]
        return reply

    async def _report_outcome(self, outcome: Json) -> None:
        try:
            await self._report(**outcome)
        except Error as error:
            if error.code != "limit_exceeded":
                raise
            await self._report(state="failed", retry=False, error_class="result-too-large",
                               output=str(error))

    async def _report_restart(self) -> None:
        """A lost task needs no report: the scheduler retries it, and counts no failure."""
        log.warning("task %s was cancelled, because the worker had no session for its worker_grace",
                    self._identity["name"])
        if (await self.task._describe(self.task.name))["state"] != "lost":
            await self._report(state="failed", error_class="worker-restarted",
                               output="the worker lost its session during this attempt")


_Key = tuple[str, int, str]


def _key_of(assignment: Json) -> _Key:
    return assignment["name"], assignment["attempt"], assignment["fence"]


class _Attempts:
    """The attempts in a worker's inbox. Each starts once, in whichever session it is seen.

    The replies to polls and reports arrive in any order. If an outdated one lists an ended attempt,
    the scheduler refuses the second start.
    """

    def __init__(self, registration: Registration, function: TaskFunction, slots: Mutex,
                 runner: Runner) -> None:
        self._registration = registration
        self._function = function
        self._slots = slots
        self._turns = TaskTurns(registration.port)
        self._runner = runner
        self._mutex = PerProcess(threading.Lock)  # For the next two members.
        self._attempts: dict[_Key, _Attempt] = {}
        self._withdrawn: list[_Attempt] = []  # They may still owe their final report.
        self._is_inbox_final = False  # It was read after the scheduler had learnt of the drain.

    async def poll(self, is_draining: bool) -> None:
        """Waits for a change of the assignments, and starts or cancels attempts to match."""
        session = await self._registration.renew(is_draining)
        known = self._snapshot().keys()
        with idling(lambda: bool(known) or self._runner.is_stopping
                    or self._registration.has_new_load):
            inbox = (await self._registration.call_in(
                session, "poll", known=[name for name, _, _ in known],
                wait_ms=POLL_MS if is_draining == self._is_inbox_final else 0))["assignments"]
        self._is_inbox_final = is_draining
        current = {_key_of(assignment): assignment for assignment in inbox}
        with self._mutex():
            for key in known - current.keys():  # The poll may be older than any other attempt.
                self._withdraw(key)
            for key, assignment in current.items():
                if key not in known:
                    self._start(assignment, None)
                if assignment["cancelled"] and key in self._attempts:
                    self._attempts[key].cancel()

    def _continue(self, ended: _Key, tasks: list[Json]) -> None:
        """During a drain, the next poll delivers the tasks, so that they bring no further ones."""
        if self._runner.is_stopping:
            return
        with self._mutex():
            self._withdraw(ended)
            for task in tasks:
                self._start(task["assignment"], task.get("details"))

    def _start(self, assignment: Json, details: Json | None) -> None:
        if (key := _key_of(assignment)) not in self._attempts:
            self._attempts[key] = _Attempt(
                self._registration, assignment, self._function, self._slots, self._turns, details,
                lambda tasks: self._continue(key, tasks))

    def _withdraw(self, key: _Key) -> None:
        if (attempt := self._attempts.pop(key, None)) is not None:
            attempt.cancel()
            self._withdrawn = [other for other in (*self._withdrawn, attempt)
                               if not other.ended.is_set()]

    def _snapshot(self) -> dict[_Key, _Attempt]:
        with self._mutex():
            return dict(self._attempts)

    def has_work(self) -> bool:
        return any(attempt.has_work for attempt in self._snapshot().values())

    def is_drained(self) -> bool:
        if (session := self._registration.session) is None or session.lost:
            return not self.has_work()
        return self._is_inbox_final and all(
            attempt.ended.is_set() for attempt in self._snapshot().values())

    async def await_stops(self) -> None:
        """Lets withdrawn attempts confirm their stop. A function may ignore its cancellation."""
        if (session := self._registration.session) is not None and not session.lost:
            limit = time.monotonic() + STOP_WAIT_S
            for attempt in self._withdrawn:
                await self._registration.port.wait(attempt.ended, max(limit - time.monotonic(), 0))

    async def close(self) -> None:
        try:
            # First, so that a cancelled attempt does not count as failed.
            await self._registration.close()
        finally:
            for attempt in self._snapshot().values():
                attempt.task.cancelled.set()


class Worker:
    """A function that executes the scheduler's tasks. Calling the worker calls the function."""

    def __init__(self, sessions: Sessions, component: Component, function: TaskFunction,
                 slots: int, labels: Sequence[str], jobs: Sequence[str] = (),
                 secrets_dir: str | os.PathLike[str] | None = None, name_prefix: str = "",
                 resources: Mapping[str, int] | None = None, load: Load = 0) -> None:
        check_load(load)
        if slots < 1:
            raise ValueError(f"a worker needs at least one slot, not {slots}")
        if secrets_dir is not None and not os.path.isdir(secrets_dir):
            raise ValueError(f"secrets_dir {os.fspath(secrets_dir)!r} is not a directory")
        self._secrets_dir = None if secrets_dir is None else Path(secrets_dir).absolute()
        self._sessions = sessions
        self._component = component
        self._function = function
        self._name_prefix = name_prefix
        self._load = load
        self._settings: Json = {
            "slots": slots, "labels": [labels] if isinstance(labels, str) else list(labels),
            "resources": [{"name": name, "amount": amount}
                          for name, amount in (resources or {}).items()]}
        if jobs:  # A server of release 0.2.0 does not know the field.
            self._settings["jobs"] = [jobs] if isinstance(jobs, str) else list(jobs)
        self._slots = sessions.port.mutex(slots)
        self._stopping = False  # No Event: a signal handler must not take a mutex.

    def __call__(self, task: Task) -> Any:
        return self._function(task)

    async def run(self) -> None:
        """Executes tasks until `stop`.

        After a lost session it registers again, and keeps its tasks for their `worker_grace`.
        """
        registration = Registration(self._sessions, self._component, self._settings,
                                    self._secrets_dir, self._name_prefix, self._load)
        with (Runner(self._sessions, f"the worker of {self._component}",
                     lambda: self._stopping) as runner, contextlib.suppress(Stopped)):
            attempts = _Attempts(registration, self._function, self._slots, runner)
            try:
                await registration.load.start()
                while not (is_draining := runner.should_stop()) or not attempts.is_drained():
                    try:
                        await attempts.poll(is_draining)
                        runner.succeeded()
                    # The name is taken only while the server removes the lost session's znodes.
                    except (*INTERRUPTIONS, NodeExists) as error:
                        await runner.pause(runner.interrupted(
                            error, Intent.FINISH if attempts.has_work() else Intent.WORK))
                await attempts.await_stops()
            finally:
                await attempts.close()

    def stop(self) -> None:
        """Makes `run` finish the assigned tasks and return. A signal handler may call it."""
        self._stopping = True
