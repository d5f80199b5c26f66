"""A child process of a worker. It calls the function for one task at a time."""

import collections
import contextlib
import faulthandler
import socket
import threading
from collections.abc import Callable

from .. import _django
from .._fork import Origin
from .._secrets import Mask
from .._task_log import TaskLog
from .._values import Json
from .calls import Calls
from .components import Component
from .runner import Runner
from .session import Sessions
from .task import Task
from .task_function import TaskFunction, call_function
from .worker_channel import Kind, MessageReader, encode_message
from .worker_forks import PrivateSocket, flush_output
from .worker_inheritance import forward_log_records, reset_multiprocessing

SEEN_CHECK_S = 0.1


class _Outbox:
    """Sends one attempt's messages at once, so that a crash loses none. Any thread may use it."""

    def __init__(self, channel: socket.socket) -> None:
        self._channel = channel
        self._origin = Origin()
        self._mutex = threading.RLock()  # A finaliser or a signal handler may print.
        self._unsent: collections.deque[bytes] = collections.deque()
        self._is_sending = self._has_ended = False

    def send(self, kind: Kind, value: object = None) -> None:
        if self._origin.is_inherited:
            return
        with self._mutex:
            if self._has_ended:  # A thread of the function has outlasted it.
                return
            self._has_ended = kind is Kind.OUTCOME
            self._unsent.append(encode_message(kind, value))
            if self._is_sending:
                return
            self._is_sending = True
            try:
                while self._unsent:
                    with contextlib.suppress(ConnectionError):  # The keeper ends this process.
                        self._channel.sendall(self._unsent.popleft())
            finally:
                self._is_sending = False


class _ForwardedLog(TaskLog):
    def __init__(self, mask: Mask, outbox: _Outbox) -> None:
        super().__init__(mask)
        self._outbox = outbox

    def _store(self, data: bytes) -> None:
        self._outbox.send(Kind.LOG, bytes(data))


class _ChildTask(Task):
    def __init__(self, child: "Child", outbox: _Outbox, assignment: Json, details: Json,
                 secrets: dict[str, str]) -> None:
        super().__init__(child, assignment)
        self._set_details(details)
        self.secrets = secrets
        self.log = _ForwardedLog(Mask(secrets.values()), outbox)
        self.outbox = outbox
        self.is_told_to_stop = False

    def progress(self, value: object) -> None:
        super().progress(value)
        self.outbox.send(Kind.PROGRESS, self._progress)

    def follow(self, is_cancelled: bool) -> None:
        """The worker can take a cancellation back, unless the function has seen it."""
        if is_cancelled:
            self.is_told_to_stop = True
            self.cancelled.set()
            return
        self.cancelled.clear()
        self.is_told_to_stop = False
        if self.cancelled.was_seen:
            self.cancelled.set()

    def has_finished(self) -> bool:
        """The function may also have set the event itself."""
        return not (self.cancelled.was_seen or not self.is_told_to_stop and self.cancelled.is_set())


class Child:
    """The worker sends a task only after the outcome of the last one."""

    def __init__(self, sessions: Sessions, component: Component, function: TaskFunction,
                 has_stop_request: Callable[[], bool], channel: socket.socket) -> None:
        self.port = sessions.port
        self._sessions = sessions
        self._calls = Calls(sessions.shared, component)
        self._function = function
        self._has_stop_request = has_stop_request
        self._channel = PrivateSocket(channel)
        self._arrival = self.port.event()
        self._task: _ChildTask | None = None  # After an arrival, None means the worker's end.

    def main(self) -> None:
        with contextlib.suppress(OSError, ValueError):  # The program has closed its stderr.
            faulthandler.enable(2)
        _django.forget_inherited_connections()
        reset_multiprocessing()
        forward_log_records(self._send_record)
        self.port.run_main(self._serve())

    def _send_record(self, record: object) -> None:
        if (task := self._task) is not None:
            task.outbox.send(Kind.RECORD, record)

    async def call(self, method: str, /, **parameters: object) -> Json:
        """Serves the task's reads, in a session of this process."""
        runner = Runner(self._sessions, "a task's read", drains=False)
        return await runner.retry(lambda: self._calls(method, **parameters))

    async def _serve(self) -> None:
        self.port.spawn(self._listen(), "troupe-worker-channel")
        while await self.port.wait(self._arrival, None):
            self._arrival.clear()
            if (task := self._task) is None:
                break
            task.outbox.send(Kind.BEGUN)
            outcome = await call_function(self.port, self._function, task, task.has_finished)
            flush_output()
            if self._has_stop_request():
                task.outbox.send(Kind.STOP)
            task.outbox.send(Kind.OUTCOME, outcome)
        await self._sessions.close()  # The function's locks and ephemeral znodes go at once.

    async def _listen(self) -> None:
        reader = MessageReader(self._channel)
        watched: _ChildTask | None = None  # Its function has not yet seen its cancellation.
        while True:
            if watched is not None and watched.cancelled.was_seen:
                watched.outbox.send(Kind.SEEN)
                watched = None
            if not await self.port.readable(self._channel, SEEN_CHECK_S if watched else None):
                continue
            if (messages := reader.receive()) is None:
                break
            for kind, value in messages:
                if kind == Kind.TASK:
                    self._task, watched = _ChildTask(self, _Outbox(self._channel), *value), None
                    self._arrival.set()
                elif self._task is not None:
                    self._task.follow(value)
                    watched = self._task if value else None
        self._task = None
        self._arrival.set()
