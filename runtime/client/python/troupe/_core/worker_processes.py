"""Executes a worker's attempts in child processes, which it keeps for later attempts."""

import contextlib
import signal
import socket
import threading
import time
from collections.abc import Callable
from typing import Any

from .._fork import Origin
from .._log import log
from .._values import Json
from .port import Port
from .task_attempt import Attempt
from .task_outcome import Outcomes
from .worker_channel import Kind, MessageReader, encode_message
from .worker_forks import ChildMain, ForkServer, PrivateSocket
from .worker_inheritance import enqueue_log_record

CHECK_S = 0.05  # How often a running attempt looks for its cancellation.
SEND_RETRY_S = 0.001  # A socket's buffer takes all but the largest tasks at once.
EXIT_WAIT_S = 1.0  # How long idle children may take to close their sessions.
MAX_NEW_CHILDREN = 3  # For one attempt. The program may crash in every child.


def _cause_of_end(status: str) -> str:
    """Explains a keeper's last message."""
    code = int(status or -signal.SIGKILL)  # The kernel kills a child together with its keeper.
    if code >= 0:
        return f"exited with the code {code}"
    name = next((each.name for each in signal.Signals if each == -code), f"signal {-code}")
    if code == -signal.SIGKILL:
        return f"was killed by {name}; check whether it ran out of memory"
    return f"was killed by {name} ({signal.strsignal(-code)})"


class _Process:
    """The worker's handle of one child."""

    def __init__(self, port: Port, channel: PrivateSocket, control: PrivateSocket) -> None:
        self.channel = channel
        self.control = control
        self.begun_tasks = 0
        self._port = port
        self._reader = MessageReader(channel)
        self._unsent = bytearray()

    def send(self, kind: Kind, value: object) -> None:
        self._unsent += encode_message(kind, value)

    async def exchange(self) -> list[tuple[int, Any]] | None:
        """Returns the messages that arrive within CHECK_S, or None after the child's end."""
        if self._unsent:
            with contextlib.suppress(BlockingIOError, ConnectionError):  # Reading finds an end.
                del self._unsent[:self.channel.send(self._unsent, socket.MSG_DONTWAIT)]
        if await self._port.readable(self.channel, SEND_RETRY_S if self._unsent else CHECK_S):
            return self._reader.receive()
        return []

    async def end(self) -> str:
        """Kills the child and its descendants. Returns the keeper's message when they are gone."""
        with self.channel, self.control:
            self.control.end_output()
            await self._port.readable(self.control, None)
            with contextlib.suppress(ConnectionResetError):
                return self.control.recv(1024).decode()
        return ""


class Processes:
    """The children of one `run` of a worker. The slots limit their number."""

    def __init__(self, port: Port, main: ChildMain, stop_worker: Callable[[], None],
                 max_tasks_per_child: int | None) -> None:
        #: Why no further child can start. The worker has then been told to stop.
        self.failure = ""
        self.origin = Origin()
        self._port = port
        self._stop_worker = stop_worker
        self._max_tasks_per_child = max_tasks_per_child
        self._server = ForkServer(main)
        self._mutex = threading.Lock()  # For the next three members.
        self._idle: list[_Process] = []
        self._busy: set[_Process] = set()
        self._is_closed = False

    async def execute(self, attempt: Attempt) -> Json | None:
        """Implements `Services.execute`. If a child ends before it begins the task, another one
        gets the task in the same attempt."""
        new_children = 0
        while True:
            try:
                process = self._take()
            except OSError as error:
                return self._cannot_start(attempt, str(error)) if attempt.note_return() else None
            begun_before = process.begun_tasks
            new_children += begun_before == 0
            try:
                has_returned, outcome = await self._follow(process, attempt)
            except BaseException:
                process.control.end_output()
                raise
            status = await self._release(process, has_returned)
            has_begun = process.begun_tasks > begun_before
            is_unborn = bool(status) and not status.lstrip("-").isdecimal()
            if not has_begun and attempt.is_cancelled:
                attempt.task.cancelled.was_seen = True
            elif not (has_begun or is_unborn) and new_children < MAX_NEW_CHILDREN:
                log.warning("an idle process of the worker %s", _cause_of_end(status))
                continue
            if not attempt.note_return():
                return None
            if has_returned:
                return outcome
            if is_unborn:
                return self._cannot_start(attempt, status)
            subject = ("the process that ran the function" if has_begun else
                       f"{new_children} new processes ended before the function began; the last")
            return Outcomes(attempt.task).of_accident("process-crashed",
                                                      f"{subject} {_cause_of_end(status)}")

    def _take(self) -> _Process:
        with self._mutex:
            if self._is_closed:
                raise ConnectionAbortedError("the worker has ended")
            process = (self._idle.pop() if self._idle
                       else _Process(self._port, *self._server.start_child()))
            self._busy.add(process)
        return process

    async def _release(self, process: _Process, has_returned: bool) -> str:
        """Keeps the child for later tasks, or ends it and returns its keeper's message."""
        is_spent = has_returned and process.begun_tasks == self._max_tasks_per_child
        if is_spent:
            process.channel.end_output()  # The child closes its sessions, and exits.
            await self._port.readable(process.control, EXIT_WAIT_S)
        with self._mutex:
            self._busy.discard(process)
            if has_returned and not is_spent and not self._is_closed:
                self._idle.append(process)
                return ""
        return await process.end()

    async def _follow(self, process: _Process, attempt: Attempt) -> tuple[bool, Json | None]:
        """Returns whether the function has returned, and its outcome."""
        task, is_cancelled = attempt.task, False
        process.send(Kind.TASK, (task._assignment, task._details, task.secrets))
        while (messages := await process.exchange()) is not None:
            for kind, value in messages:
                if kind == Kind.BEGUN:
                    process.begun_tasks += 1
                elif kind == Kind.LOG:
                    task.log.write(value)
                elif kind == Kind.RECORD:
                    enqueue_log_record(*value)
                elif kind == Kind.PROGRESS:
                    task.progress(value)
                elif kind == Kind.STOP:
                    self._stop_worker()
                elif kind == Kind.SEEN or value is None:
                    task.cancelled.was_seen = True
                if kind == Kind.OUTCOME:
                    return True, value
            if is_cancelled != attempt.is_cancelled:
                is_cancelled = not is_cancelled
                process.send(Kind.CANCELLED, is_cancelled)
            if reason := attempt.overrun():
                message = f"the worker kills the process of task {attempt.progress.task}: {reason}"
                log.warning("%s", message)
                task.log.write(f"\n[troupe: {message}]\n")
                task.cancelled.was_seen = True
                break
        return False, None

    def _cannot_start(self, attempt: Attempt, reason: str) -> Json:
        """Going on would fail every task that the scheduler has, so the worker drains."""
        self.failure = f"the worker cannot start a process ({reason}); restart it"
        self._stop_worker()
        return Outcomes(attempt.task).of_accident("cannot-start", self.failure)

    async def close(self) -> None:
        """Kills the children that still execute a function, and lets the others exit."""
        if self.origin.is_inherited:
            return
        with self._mutex:
            self._is_closed = True
            idle, self._idle = self._idle, []
            for process in self._busy:
                process.control.end_output()
        try:
            deadline = time.monotonic() + EXIT_WAIT_S
            for process in idle:
                process.channel.end_output()
            for process in idle:
                await self._port.readable(process.control, max(deadline - time.monotonic(), 0))
        finally:
            for process in idle:
                process.channel.close()
                process.control.close()
            await self._server.close(self._port)
