"""A worker's one timer. It sends the heartbeats, progress and logs of all attempts in batches."""

import math
import threading
import time
from typing import TYPE_CHECKING

from .._errors import Error
from .._fork import PerProcess
from .._lifecycle import INTERRUPTIONS
from .._log import log
from .._values import Json
from .port import Event
from .session import Session
from .worker_registration import SESSION_CHECK_S, Registration

if TYPE_CHECKING:
    from .task_attempt import Attempt

LOG_INTERVAL_S = 1.0
# The server's limits for one call.
MAX_REPORTS = 256
MAX_CHUNKS = 64
MAX_CHUNKS_BYTES = 256 << 10


class Timer:
    """Runs in the background only while functions run, so an attempt has no job but its own."""

    def __init__(self, registration: Registration) -> None:
        self._registration = registration
        self._port = registration.port
        self._mutex = PerProcess(threading.Lock)  # For the next four members.
        # For each attempt, the event that the end of its last `append_logs` sets.
        self._attempts: dict[Attempt, Event | None] = {}
        self._is_running = False
        self._interval = SESSION_CHECK_S  # Only a short heartbeat timeout lowers it.
        self._hurried = self._port.event()
        self._logs_due = 0.0  # Infinite while a job sends the logs.
        self._has_warned = False

    def add(self, attempt: "Attempt") -> None:
        with self._mutex():
            self._attempts[attempt] = None
            if attempt.heartbeat_s / 4 < self._interval:
                self._interval = attempt.heartbeat_s / 4
                self._hurried.set()
            if not self._is_running:
                self._port.spawn(self._run(), "troupe-worker-timer")
                self._is_running = True

    async def remove(self, attempt: "Attempt") -> None:
        """Returns when the attempt's whole log is sent."""
        with self._mutex():
            sent = self._attempts.pop(attempt)
        if sent is not None:
            await self._port.wait(sent, None)
        await self._append_logs(attempt.unsent_log(is_last=True))

    async def _run(self) -> None:
        while True:
            await self._port.wait(self._hurried, self._interval)
            session, now = self._registration.session, time.monotonic()
            assert session is not None
            is_lost = session.lost
            with self._mutex():
                self._hurried.clear()
                if not self._attempts:
                    self._is_running, self._interval = False, SESSION_CHECK_S
                    return
                due = [attempt for attempt in self._attempts if attempt.tick(session, is_lost, now)]
                writers = ([attempt for attempt in self._attempts if attempt.task.log._unsent
                            and now >= attempt.began + SESSION_CHECK_S]
                           if now >= self._logs_due else [])
            if writers:  # A log waits through an outage, during which the timer must go on.
                self._logs_due = math.inf
                self._port.spawn(self._send_logs(writers, now), "troupe-task-log")
            try:
                for start in range(0, len(due), MAX_REPORTS):
                    await self._send_heartbeats(session, due[start:start + MAX_REPORTS], now)
            except INTERRUPTIONS as error:
                log.info("the worker's heartbeats have failed: %s", error)

    async def _send_heartbeats(self, session: Session, batch: list["Attempt"], now: float) -> None:
        progress = [attempt.task._progress for attempt in batch]
        try:
            result = await self._registration.call_in(session, "report", reports=[
                attempt.heartbeat(sent) for attempt, sent in zip(batch, progress)])
        except INTERRUPTIONS:
            raise
        except Error as error:
            if len(batch) == 1:
                return batch[0].end_heartbeats(error)
            for attempt in batch:  # A refusal must not cost the other attempts their heartbeats.
                await self._send_heartbeats(session, [attempt], now)
            return
        for attempt, sent, reply in zip(batch, progress, result["replies"], strict=True):
            attempt.note_heartbeat(session, sent, reply, now)

    async def _send_logs(self, writers: list["Attempt"], began: float) -> None:
        while writers:
            chunks: list[Json] = []
            sent, size = self._port.event(), 0
            with self._mutex():
                while writers and len(chunks) < MAX_CHUNKS:
                    if writers[-1] in self._attempts:
                        if not (chunk := writers[-1].unsent_log(MAX_CHUNKS_BYTES - size)):
                            break
                        self._attempts[writers[-1]] = sent
                        chunks += chunk
                        size += len(chunk[0]["data"])
                    writers.pop()
            try:
                await self._append_logs(chunks)
            finally:
                sent.set()
        self._logs_due = began + LOG_INTERVAL_S

    async def _append_logs(self, chunks: list[Json]) -> None:
        try:
            if chunks:
                await self._registration.call("append_logs", chunks=chunks)
        except Error as error:
            if not self._has_warned:
                log.warning("the task goes on, but its output is not stored: %s", error)
            self._has_warned = True
