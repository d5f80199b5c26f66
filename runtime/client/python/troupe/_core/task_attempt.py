"""One attempt of a task on its worker, from its assignment to its final report."""

import dataclasses
import math
import threading
import time
from collections.abc import Awaitable, Callable

from .._errors import Error
from .._fork import PerProcess
from .._log import log
from .._secrets import Mask, MissingSecret, read_secret
from .._task_log import MAX_TAIL_BYTES, TaskLog
from .._values import Json
from .session import Session
from .task import Task
from .task_outcome import MAX_RESULT_BYTES, Outcomes
from .task_turns import TaskTurns
from .worker_registration import SESSION_CHECK_S, Registration
from .worker_reports import Reports
from .worker_slots import NO_SLOT_NOTE, Progress, Slots, Stage
from .worker_timer import Timer

PROGRESS_INTERVAL_S = 1.0
MAX_PROGRESS_BYTES = 1000
STOP_AFTER_TIMEOUT_S = 1.0
MIN_CANCEL_GRACE_S = 2.0  # A deletion has no grace. A process is killed before it counts as hung.

#: Calls the function. Returns the final report, or None if `Attempt.note_return` was false.
Execute = Callable[["Attempt"], Awaitable[Json | None]]


@dataclasses.dataclass(frozen=True)
class Services:
    """What all attempts of a worker share."""

    registration: Registration
    execute: Execute
    slots: Slots
    turns: TaskTurns
    reports: Reports
    timer: Timer


class Attempt:
    """Runs the function for one assignment, and reports its start, heartbeats and outcome."""

    def __init__(self, services: Services, assignment: Json, details: Json | None,
                 started_in: Session | None) -> None:
        """With `started_in`, the scheduler has recorded the start in that session."""
        self._services = services
        self._registration = services.registration
        self.task = Task(self._registration, assignment)
        #: The function runs, or its outcome is unreported. A drain then waits through an outage.
        self.has_work = False
        self._details = details
        self.progress = Progress(assignment["name"])
        self._mutex = PerProcess(threading.Lock)  # For the end of the stage WAITING.
        self._lacks_slot = False
        self._reported_in = started_in  # The session of the last report `running`.
        self._identity = {name: assignment[name] for name in ("name", "attempt", "fence")}
        self._secret_names: list[str] = assignment.get("secrets", [])
        self.heartbeat_s: float = assignment["heartbeat_timeout_ms"] / 3000 or math.inf
        # The timer uses the next members while the function runs.
        self.began = self._heartbeat_due = self._progress_due = math.inf
        self._sent_progress = b""
        self._grace_s = 0.0  # The job's `worker_grace`.
        self._grace_end = math.inf  # Finite while the worker has no session.
        self._has_heartbeats = True
        self._timeout_at = math.inf
        self._port = self._registration.port
        # Unlike `task.cancelled`, this ignores the end of the grace, and only the worker reads it.
        self._cancelled = self._port.event()
        self._is_revoked = False  # The scheduler has asked for a stop, or the worker has ended.
        self._is_grace_over = False  # Another worker may have the task by now.
        self._name = f"troupe-task-{assignment['name']}"
        self.ended = self._port.event()
        if assignment["cancelled"]:
            self.abort(is_revoked=True)
        self._port.spawn(self._run(), self._name)

    @property
    def needs_slot(self) -> bool:
        if self.progress.stage is Stage.WAITING:
            return not self._cancelled.is_set()
        return self.progress.stage is not Stage.OVER

    @property
    def is_overdue(self) -> bool:
        """Whether the loss of a session has delayed the report of the function's outcome."""
        return (self.has_work and self.progress.stage is Stage.OVER
                and self._reported_in is not None and self._reported_in.lost)

    @property
    def is_cancelled(self) -> bool:
        """Reads `task.cancelled` without counting as the function's own look at it."""
        return self._cancelled.is_set() or self._is_grace_over

    def overrun(self) -> str:
        """Says why the function has had enough time to obey its cancellation, or returns ""."""
        now, since = time.monotonic(), self.progress.cancelled_at
        if now >= max(since, self._timeout_at) + STOP_AFTER_TIMEOUT_S:
            return "its function still runs after the task's timeout"
        if self.progress.is_withdrawn and now >= since + MIN_CANCEL_GRACE_S:
            return f"its function still runs {now - since:.0f} s after its cancellation"
        return ""

    def note_return(self) -> bool:
        """Records the function's end, and returns whether its outcome counts."""
        self.has_work = not self._may_have_returned_early()
        self.progress.stage = Stage.OVER  # Sending the rest of the log can take an outage's time.
        return self.has_work

    def abort(self, is_revoked: bool) -> None:
        if is_revoked:
            self._is_revoked = True
        self.progress.cancelled_at = min(self.progress.cancelled_at, time.monotonic())
        self._cancelled.set()
        self.task.cancelled.set()

    def cancel(self, is_revoked: bool = False) -> None:
        """The scheduler waits for the report, so that must not wait for a slot."""
        is_new = not self._cancelled.is_set()
        self.abort(is_revoked)
        if is_new and self.progress.stage is Stage.WAITING:
            self._port.spawn(self._run(), self._name)

    def give_back(self) -> None:
        """Returns the task to the scheduler, unless it has got a slot or counts as started."""
        with self._mutex():
            if self.progress.stage is Stage.WAITING and self._reported_in is None:
                self._lacks_slot = True
                self.cancel()

    async def _run_in_slot(self) -> Json | None:
        with self._mutex():
            self.progress.stage = Stage.STARTING
        try:
            if self._cancelled.is_set():
                return None
            await self._read_details()
            await self._services.turns.acquire(self._identity["name"], self._cancelled)
            is_reported = self._reported_in is not None and not self._reported_in.lost
            if not is_reported:
                self._reported_in = self._registration.session
            if timeout_ms := self.task._assignment.get("timeout_ms"):
                self._timeout_at = time.monotonic() + timeout_ms / 1000
            if not is_reported and not self._cancelled.is_set():
                self._obey(await self._report(state="running"))
            return None if self._cancelled.is_set() else await self._execute()
        finally:
            self.progress.stage = Stage.OVER

    async def _run(self) -> None:
        try:
            # A cancelled function keeps its slot until it returns.
            outcome = (None if self._cancelled.is_set()
                       else await self._services.slots.semaphore.run(self._run_in_slot))
            if outcome is not None:
                await self._report_outcome(outcome)
            elif self._is_grace_over:
                await self._report_restart()
            elif not self.ended.is_set():
                await self._report(NO_SLOT_NOTE if self._lacks_slot else "", state="cancelled")
        except Error as error:
            log.warning("cannot report task %s: %s", self._identity["name"], error)
        finally:
            # Only now, because a late outcome counts only until the retry starts.
            self._services.turns.release(self._identity["name"], self._cancelled)
            self.has_work = False
            self.ended.set()

    async def _read_details(self) -> None:
        try:
            details = self._details or await self.task._describe()
        except Error as error:
            log.warning("task %s will be cancelled if the session is lost, because its "
                        "worker_grace cannot be read: %s", self._identity["name"], error)
            return
        self.task._set_details(details)
        self._grace_s = details["worker_grace_ms"] / 1000

    async def _execute(self) -> Json | None:
        """Returns None if the function was cancelled, because it may then have returned early."""
        self.has_work, self.began = True, time.monotonic()
        if self.task._details.get("command"):
            return Outcomes(self.task).of_accident(
                "no-shell", "the task has a command, which only `troupe worker --shell` runs")
        try:
            self.task.secrets = {name: read_secret(self._registration.secrets_dir, name)
                                 for name in self._secret_names}
        except MissingSecret as error:
            log.warning("task %s failed: %s", self._identity["name"], error)
            return {"state": "failed", "error_class": "missing_secret",
                    "output": str(error).encode(errors="replace")}
        if self.task.secrets:
            self.task.log = TaskLog(Mask(self.task.secrets.values()))
        self._heartbeat_due = self.began + self.heartbeat_s
        self._progress_due = self.began + SESSION_CHECK_S
        self._services.timer.add(self)
        try:
            self.progress.stage = Stage.RUNNING
            outcome = await self._services.execute(self)
            return outcome and self._within_size_limit(outcome)
        finally:
            if not self._registration.origin.is_inherited:
                await self._services.timer.remove(self)

    def _may_have_returned_early(self) -> bool:
        """The loss of the task matters only if the function has seen it."""
        if self._is_revoked or self.task.cancelled.was_seen:
            return True
        # The function may also have set the event itself.
        return (self.task.cancelled.is_set() and not self._is_grace_over
                and not self._cancelled.is_set())

    def _within_size_limit(self, outcome: Json) -> Json:
        if (size := len(outcome["output"])) <= MAX_RESULT_BYTES:
            return outcome
        is_discarded = self.task._details.get("result_use") == "none"
        return outcome | {"output": b""} if is_discarded else Outcomes(self.task).oversized(size)

    def unsent_log(self, room: int = MAX_TAIL_BYTES, is_last: bool = False) -> list[Json]:
        """Returns the next chunk for `append_logs`, if there is one that fits."""
        offset, data = self.task.log._take(room, is_last)
        return [{**self._identity, "offset": offset, "data": data}] if data else []

    def tick(self, session: Session, is_lost: bool, now: float) -> bool:
        """Returns whether a heartbeat is due. The first one in a new session reclaims the task."""
        if is_lost:
            self._grace_end = min(self._grace_end, now + self._grace_s)
            if now >= self._grace_end:
                self._is_grace_over = True
                self.task.cancelled.set()
            return False
        if not self._has_heartbeats or self._is_grace_over and self.task.cancelled.was_seen:
            return False
        return (session is not self._reported_in or now >= self._heartbeat_due
                or now >= self._progress_due and self.task._progress != self._sent_progress)

    def heartbeat(self, progress: bytes) -> Json:
        return {**self._identity, "state": "running",
                "output": self.task.log._mask.apply(progress)[:MAX_PROGRESS_BYTES]}

    def note_heartbeat(self, session: Session, progress: bytes, reply: str, sent_at: float) -> None:
        self._obey(reply)
        self._sent_progress, self._progress_due = progress, sent_at + PROGRESS_INTERVAL_S
        self._reported_in, self._heartbeat_due = session, sent_at + self.heartbeat_s
        self._grace_end = math.inf
        self._retract_cancellation()

    def end_heartbeats(self, error: Error) -> None:
        log.warning("the heartbeats of task %s ended: %s", self._identity["name"], error)
        self._has_heartbeats = False

    def _retract_cancellation(self) -> None:
        """A reclaimed task goes on, if its function has not seen the end of the grace."""
        if self._is_grace_over and not self._cancelled.is_set():
            self.task.cancelled.clear()
            self._is_grace_over = self.task.cancelled.was_seen
            if self._is_grace_over or self._cancelled.is_set():
                self.task.cancelled.set()

    def _obey(self, reply: str) -> None:
        if reply in ("cancel", "stale"):
            self.abort(is_revoked=reply == "cancel")

    async def _report(self, note: str = "", **report: object) -> str:
        if note:
            report["note"] = note
        return await self._services.reports.send({**self._identity, **report})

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
        if (await self.task._describe())["state"] in ("running", "cancelling"):
            await self._report(state="failed", error_class="worker-restarted",
                               output="the worker lost its session during this attempt")
