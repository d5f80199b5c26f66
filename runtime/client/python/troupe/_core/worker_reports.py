"""Sends a worker's reports. Those that arrive during a call share the next one."""

import dataclasses
import threading
from collections.abc import Callable
from typing import NamedTuple

from .._errors import Error
from .._fork import PerProcess
from .._log import log
from .._values import Json
from .port import Event
from .worker_registration import Registration

MAX_SHARED_REPORTS = 32
MAX_SHARED_OUTPUT_BYTES = 4 << 10


class Receiver(NamedTuple):
    """The worker's part in one call."""

    starts_at_once: bool  # A slot that an outcome frees would be the next task's.
    #: Gets the reports that have ended their attempts, and the worker's next tasks.
    on_reply: Callable[[list[Json], list[Json]], None]


@dataclasses.dataclass(eq=False)
class _Pending:
    """A report whose sender waits. If it wakes without `batch` or `reply`, it calls by itself."""

    report: Json
    woken: Event | None = None
    batch: list["_Pending"] | None = None  # The sender makes the next call, with these reports.
    reply: str | None = None


class Reports:
    """A report never waits for further ones, and its call runs in the thread of a sender."""

    def __init__(self, registration: Registration, receiver: Callable[[], Receiver]) -> None:
        self._registration = registration
        self._receiver = receiver
        self._mutex = PerProcess(threading.Lock)  # For the next two members.
        self._is_calling = False
        self._queue: list[_Pending] = []

    async def send(self, report: Json) -> str:
        """Returns the scheduler's reply. Like `Registration.call`, it waits through outages."""
        pending = _Pending(report)
        if self._may_share(report):
            self._enter(pending)
            if pending.woken is not None:
                await self._registration.port.wait(pending.woken, None)
            if pending.batch is not None:
                await self._lead(pending.batch)
        if pending.reply is None:
            await self._call([pending])
        assert pending.reply is not None
        return pending.reply

    def _may_share(self, report: Json) -> bool:
        return (len(report.get("output", "")) <= MAX_SHARED_OUTPUT_BYTES and not report.get("items")
                and not self._registration.origin.is_inherited)

    def _enter(self, pending: _Pending) -> None:
        with self._mutex():
            if not self._is_calling:
                self._is_calling = True
                pending.batch = [pending]
            else:
                pending.woken = self._registration.port.event()
                self._queue.append(pending)

    async def _lead(self, batch: list[_Pending]) -> None:
        try:
            await self._call(batch)
        except Error as error:
            if len(batch) == 1:
                raise
            log.info("the worker sends %d reports again, one by one: %s", len(batch), error)
        finally:
            batch[0].batch = None
            for pending in (*batch[1:], *self._next_leader()):
                assert pending.woken is not None
                pending.woken.set()

    def _next_leader(self) -> list[_Pending]:
        with self._mutex():
            batch, self._queue = self._queue[:MAX_SHARED_REPORTS], self._queue[MAX_SHARED_REPORTS:]
            self._is_calling = bool(batch)
            if batch:
                batch[0].batch = batch
        return batch[:1]

    async def _call(self, batch: list[_Pending]) -> None:
        receiver, reports = self._receiver(), [each.report for each in batch]
        outcomes = sum(report["state"] in ("succeeded", "failed") for report in reports)
        result = await self._registration.call(
            "report", reports=reports, start_next=outcomes if receiver.starts_at_once else 0)
        for pending, reply in zip(batch, result["replies"], strict=True):
            pending.reply = reply
        ended = [each.report for each in batch
                 if each.reply == "accepted" and each.report["state"] != "running"]
        if ended or result["next"]:
            receiver.on_reply(ended, result["next"])
