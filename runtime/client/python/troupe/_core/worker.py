"""A scheduler worker that runs a Python function."""

import contextlib
import os
import socket
import sys
import threading
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from .._errors import Error, NodeExists, Stopped
from .._fork import PerProcess
from .._hints import hinted
from .._lifecycle import INTERRUPTIONS, Intent
from .._log import log
from .._values import Json
from .components import Component
from .idling import idling
from .runner import Runner
from .session import Session, Sessions
from .task import Task as Task
from .task_attempt import Attempt, Execute, Services
from .task_function import Around, TaskFunction, call_function, check_around, surrounded
from .task_turns import TaskTurns
from .worker_child import Child
from .worker_load import Load, check_load
from .worker_processes import Processes
from .worker_registration import Registration
from .worker_reports import Receiver, Reports
from .worker_slots import Offer, Slots, Stage
from .worker_timer import Timer

POLL_MS = 1000
# While all slots are taken, a poll can only bring a cancellation, so a short task needs no poll.
FULL_PAUSE_S = 0.05
STOP_WAIT_S = 5
# A poll of changes can name a removed task before a report's reply has brought that task.
FULL_POLL_INTERVAL_S = 10

_Key = tuple[str, int, str]


def _key_of(assignment: Json) -> _Key:
    return assignment["name"], assignment["attempt"], assignment["fence"]


class _Attempts:
    """The attempts in a worker's inbox. Each starts once, in whichever session it is seen.

    The replies to polls and reports arrive in any order. If an outdated one lists an ended attempt,
    the scheduler refuses the second start.
    """

    def __init__(self, registration: Registration, slots: Slots, runner: Runner,
                 execute: Execute) -> None:
        self._registration = registration
        self._slots = slots
        self._services = Services(registration, execute, slots, TaskTurns(registration.port),
                                  Reports(registration, self._receiver), Timer(registration))
        self._has_room = registration.port.event()  # Only a poll clears it.
        self._runner = runner
        self._mutex = PerProcess(threading.Lock)  # For the next three members.
        self._attempts: dict[_Key, Attempt] = {}
        self._withdrawn: list[Attempt] = []  # They may still owe their final report.
        self._polled = 0  # The number of new assignments that polls have brought.
        self._is_inbox_final = False  # It was read after the scheduler had learnt of the drain.
        self._cursor = ""  # A large inbox has one. It lets the next poll read only the changes.
        self._full_poll: tuple[Session | None, float] = None, 0  # The last one's session and time.

    async def poll(self, is_draining: bool) -> None:
        """Waits for a change of the assignments, and starts or cancels attempts to match."""
        session = await self._registration.renew(is_draining, self._offer)
        self._give_back_surplus()
        known, cursor = self._snapshot().keys(), self._take_cursor(session, is_draining)
        is_busy = (bool(known) or self._slots.has_lingering
                   or self._registration.offer != Offer(self._slots.count))
        held: Json = {"cursor": cursor} if cursor else {"known": [name for name, _, _ in known]}
        with idling(lambda: is_busy or self._runner.is_stopping or self._registration.has_new_load):
            reply = await self._registration.call_in(
                session, "poll", **held,
                wait_ms=POLL_MS if is_draining == self._is_inbox_final else 0)
        current = {_key_of(assignment): assignment for assignment in reply["assignments"]}
        changed = {*reply.get("removed", ()), *(name for name, _, _ in current)}
        # The next poll delivers these, because its `known` lacks them.
        undelivered = {key for key in current.keys() - known if current[key].get("brief")}
        self._is_inbox_final = is_draining and not undelivered
        with self._mutex():
            outdated = [key for key in self._attempts
                        if (not cursor or key[0] in changed) and key not in current]
            for key in outdated:
                if key in known:  # The poll may be older than any other attempt.
                    self._withdraw(key)
            if not undelivered and not (cursor and self._attempts.keys() & outdated):
                self._cursor = reply.get("cursor", "")
            for key, assignment in current.items():
                if key not in known and key not in undelivered:
                    self._polled += key not in self._attempts
                    self._start(assignment, assignment.get("details"))
                if assignment["cancelled"] and key in self._attempts:
                    self._attempts[key].cancel(is_revoked=True)
            is_full = not is_draining and len(self._attempts) >= self._slots.count
            self._has_room.clear()
        if is_full and current.keys() - known:
            await self._registration.port.wait(self._has_room, FULL_PAUSE_S)

    def _take_cursor(self, session: Session, is_draining: bool) -> str:
        """Returns "" if the poll must read the whole inbox. Only a reply brings a new cursor."""
        cursor, self._cursor = self._cursor, ""
        last_session, last_time = self._full_poll
        if (cursor and session is last_session and not is_draining
                and time.monotonic() < last_time + FULL_POLL_INTERVAL_S):
            return cursor
        self._full_poll = session, time.monotonic()
        return ""

    def _offer(self) -> Offer:
        """Overdue outcomes come first, or the scheduler might assign their tasks again."""
        offer = self._slots.offer()
        with self._mutex():
            attempts = [*self._attempts.values(), *self._withdrawn]
        return Offer(0, offer.hung) if any(each.is_overdue for each in attempts) else offer

    def _give_back_surplus(self) -> None:
        """Returns the newest tasks for which the hung functions leave no slot."""
        if hung := len(self._registration.offer.hung):
            attempts = [attempt for attempt in self._snapshot().values() if attempt.needs_slot]
            attempts.sort(key=lambda attempt: attempt.progress.stage is Stage.WAITING)
            for attempt in attempts[self._slots.count - hung:]:
                attempt.give_back()

    def _receiver(self) -> Receiver:
        def on_reply(ended: list[Json], tasks: list[Json]) -> None:
            if self._runner.is_stopping:  # A poll delivers the tasks, and brings no further ones.
                return
            with self._mutex():
                for report in ended:
                    self._withdraw(_key_of(report))
                for task in tasks:
                    # If a poll has overtaken the reply, the task may have been executed already.
                    is_started = task.get("started") and self._polled == polled
                    self._start(task["assignment"], task.get("details"),
                                session if is_started else None)
                if len(self._attempts) < self._slots.count:
                    self._has_room.set()

        with self._mutex():
            polled, session = self._polled, self._registration.session
            has_surplus = len(self._attempts) > self._slots.count or self._slots.has_lingering
        return Receiver(not has_surplus and not self._runner.is_stopping, on_reply)

    def _start(self, assignment: Json, details: Json | None,
               started_in: Session | None = None) -> None:
        if (key := _key_of(assignment)) not in self._attempts:
            self._attempts[key] = Attempt(self._services, assignment, details, started_in)

    def _withdraw(self, key: _Key) -> None:
        if (attempt := self._attempts.pop(key, None)) is not None:
            attempt.cancel()
            self._slots.note_withdrawal(attempt.progress)
            self._withdrawn = [other for other in (*self._withdrawn, attempt)
                               if not other.ended.is_set()]

    def _snapshot(self) -> dict[_Key, Attempt]:
        with self._mutex():
            return dict(self._attempts)

    def has_work(self) -> bool:
        return any(attempt.has_work for attempt in self._snapshot().values())

    def is_drained(self) -> bool:
        if (session := self._registration.session) is None or session.lost:
            return not self.has_work()
        return self._is_inbox_final and all(attempt.ended.is_set()
                                            for attempt in self._snapshot().values())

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
                attempt.abort(is_revoked=True)
                self._slots.note_withdrawal(attempt.progress)


def _names(given: Sequence[str]) -> list[str]:
    return [given] if isinstance(given, str) else list(given)


def _check_processes(processes: object, function: object) -> None:
    if processes is not True:
        raise TypeError(f"`processes` is True or False, not {processes!r}; `slots` sets their "
                        "number")
    if not callable(function):
        raise TypeError(f"a worker needs a function, not {function!r}")
    if not hasattr(os, "fork"):
        raise ValueError("processes=True passes the function to its children with os.fork, which "
                         "this platform lacks; start several workers instead")


def _check_max_tasks(count: object, processes: bool) -> None:
    if not isinstance(count, int) or isinstance(count, bool) or count < 1:
        raise ValueError(f"max_tasks_per_child must be 1 or more, or None, not {count!r}")
    if not processes:
        raise ValueError("max_tasks_per_child needs processes=True, because it replaces child "
                         "processes")


@hinted("Worker")
class Worker:
    """A function that executes the scheduler's tasks.

    Calling the worker calls only the function, without `around`.
    """

    def __init__(self, sessions: Sessions, component: Component, function: TaskFunction,
                 slots: int, labels: Sequence[str], jobs: Sequence[str] = (),
                 secrets_dir: str | os.PathLike[str] | None = None, name_prefix: str = "",
                 resources: Mapping[str, int] | None = None, load: Load = 0,
                 processes: bool = False, around: Around | None = None,
                 max_tasks_per_child: int | None = None,
                 define: Callable[[], Awaitable[None]] | None = None) -> None:
        """Each `run` calls `define` before it takes a task."""
        check_load(load)
        check_around(around)
        if max_tasks_per_child is not None:
            _check_max_tasks(max_tasks_per_child, processes)
        if processes:
            _check_processes(processes, function)
        if slots < 1:
            raise ValueError(f"a worker needs at least one slot, not {slots}")
        if not (job_names := _names(jobs)) or not all(job_names):
            raise ValueError("a worker must name the jobs that its function executes; pass "
                             'jobs=[NAME], or jobs=["*"] for all jobs')
        if secrets_dir is not None and not os.path.isdir(secrets_dir):
            raise ValueError(f"secrets_dir {os.fspath(secrets_dir)!r} is not a directory")
        self._secrets_dir = None if secrets_dir is None else Path(secrets_dir).absolute()
        self._sessions = sessions
        self._component = component
        self._function = function
        self._handler = function if around is None else surrounded(function, around)
        self._define = define
        self._max_tasks_per_child = max_tasks_per_child
        self._name_prefix = name_prefix
        self._load = load
        self._settings: Json = {
            "slots": slots, "labels": _names(labels), "jobs": job_names,
            "resources": [{"name": name, "amount": amount}
                          for name, amount in (resources or {}).items()]}
        self._slots = Slots(sessions.port, slots)
        self._uses_processes = processes
        self._stopping = False  # No Event: a signal handler must not take a mutex.

    def __call__(self, task: Task) -> Any:
        return self._function(task)

    def _fork(self) -> Processes:
        if sys.platform == "darwin":
            log.warning("processes=True forks without exec, which can crash a child that uses "
                        "macOS's system libraries, for example to resolve a name; on macOS, "
                        "start several workers with threads instead")
        return Processes(self._sessions.port, self._run_child, self.stop, self._max_tasks_per_child)

    async def run(self) -> None:
        """Executes tasks until `stop`.

        After a lost session it registers again, and keeps its tasks for their `worker_grace`.
        """
        processes = self._fork() if self._uses_processes else None
        try:
            await self._serve(processes.execute if processes else self._call_function)
        finally:
            if processes:
                await processes.close()
        if processes and processes.failure:
            raise Error(processes.failure, {"code": "failed"})

    async def _serve(self, execute: Execute) -> None:
        registration = Registration(self._sessions, self._component, self._settings,
                                    self._secrets_dir, self._name_prefix, self._load)
        with (Runner(self._sessions, f"the worker of {self._component}",
                     lambda: self._stopping) as runner, contextlib.suppress(Stopped)):
            attempts = _Attempts(registration, self._slots, runner, execute)
            define = self._define
            try:
                await registration.load.start()
                while not (is_draining := runner.should_stop()) or not attempts.is_drained():
                    try:
                        if define is not None:
                            await define()
                            define = None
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

    async def _call_function(self, attempt: Attempt) -> Json | None:
        return await call_function(self._sessions.port, self._handler, attempt.task,
                                   attempt.note_return)

    def _run_child(self, channel: socket.socket) -> None:
        Child(self._sessions, self._component, self._handler, lambda: self._stopping,
              channel).main()
