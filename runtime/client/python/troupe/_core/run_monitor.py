"""Waits on the server for the ends of runs, with one waiting call for all waits of a client."""

import math
import threading
import time
from collections.abc import Callable

from .._errors import Error, MaxOutageExceeded, Unavailable
from .._lifecycle import INTERRUPTIONS, Intent, Outage
from .._log import log
from .._values import Json, unique_key
from .awaited_runs import AwaitedRuns, Call, Key, Kind, Wait
from .calls import milliseconds
from .reads import Reads
from .run_polling import Polling, describe_run
from .session import Sessions
from .transport import CHECK_S, Transport

WAIT_S = 5.0  # Without a session's keepalives, a silent member is noticed only after this wait.
POLLING_S = 30.0  # After this time, the server may accept a wait again.
LAST_CHECK_S = 1.0  # The check of a run after a timeout may take this long.


class RunMonitor:
    """Serves the waits for the runs of one component.

    A caller makes the call that is due when it arrives, so a lone wait needs no other thread.
    Background jobs make all other calls, and they alone retry, fail over and poll.
    """

    def __init__(self, transport: Transport, sessions: Sessions, reads: Reads) -> None:
        self._transport = transport
        self._sessions = sessions
        self._port = sessions.port
        self._reads = reads
        self._mutex = threading.Lock()  # For the next four members.
        self._runs = AwaitedRuns(unique_key())
        self._outage = self._new_outage()
        self._polls_until = -math.inf
        self._arrival = self._port.event()  # Ends a pause of the polling.
        self._last_check = -math.inf  # When `check` last got an answer.

    async def wait(self, key: Key, deadline: float, waiting_task: str,
                   is_interrupted: Callable[[], bool] | None) -> Json | None:
        """Returns the run's entry in `ended`, or an ended run's `describe_run`.

        Returns None at the deadline, or soon after `is_interrupted` has become true.
        """
        wait = Wait(key, waiting_task, self._port.event(), time.monotonic())
        try:
            await self._make_own_calls(wait, deadline, is_interrupted or (lambda: False))
            while wait.outcome is None and (remaining := deadline - time.monotonic()) > 0:
                if is_interrupted is None:
                    await self._port.wait(wait.done, None if math.isinf(remaining) else remaining)
                elif is_interrupted():
                    break
                else:
                    await self._port.wait(wait.done, min(remaining, CHECK_S))
        finally:
            with self._mutex:
                self._runs.end(wait)
                self._start_jobs()
        if isinstance(wait.outcome, Exception):
            raise wait.outcome
        return wait.outcome

    async def check(self, key: Key) -> Json:
        """Returns the result of `describe_run`, or raises Unavailable after about a second."""
        async def describe() -> None:
            try:
                wait.outcome = await describe_run(self._reads, key, cancel)
                self._last_check = time.monotonic()
            except Exception as error:  # The caller raises it.
                wait.outcome = error
            wait.done.set()

        wait, cancel = Wait(key, "", self._port.event(), time.monotonic()), self._port.event()
        self._port.spawn(describe(), "troupe-runs")
        try:
            # Thousands of waits can time out at once, and their checks then queue.
            while not await self._port.wait(wait.done, LAST_CHECK_S):
                if time.monotonic() >= self._last_check + LAST_CHECK_S:
                    raise Unavailable(self._explain_silence(wait.since))
        finally:
            if wait.outcome is None:
                self._transport.connections.cancel(cancel)
        if isinstance(wait.outcome, Exception):
            raise wait.outcome
        assert wait.outcome is not None
        return wait.outcome

    def _new_outage(self) -> Outage:
        return Outage("the wait for runs", self._sessions.limits, log.warning)

    def _explain_silence(self, since: float) -> str:
        reasons = [f"; {url}: {reason}"
                   for url, (at, reason) in self._transport.failures.copy().items() if at >= since]
        return f"no member has served a request within {LAST_CHECK_S:g} s{''.join(reasons)}"

    async def _make_own_calls(self, wait: Wait, deadline: float,
                              is_interrupted: Callable[[], bool]) -> None:
        with self._mutex:
            if not self._runs.has_waits and not self._runs.has_calls:
                self._outage = self._new_outage()  # The end of an earlier one went unnoticed.
            self._runs.begin(wait)
            call = None
            if wait.since >= self._polls_until:
                call = self._runs.next_call(wait)
            if call is None:
                self._arrival.set()
                self._start_jobs()
        while call is not None:
            seconds = min(max(deadline - time.monotonic(), 0.001), WAIT_S)
            reply = await self._reads.once("await_runs", _fields_of(call, seconds), deadline,
                                           lambda: wait.outcome is not None or is_interrupted())
            with self._mutex:
                self._conclude(call, reply)
                goes_on = reply is not None and call.kind is Kind.RESET and wait.outcome is None
                call = self._runs.next_call(wait) if goes_on else None
                self._start_jobs()

    def _conclude(self, call: Call, reply: Json | None) -> None:
        """Needs the mutex. None stands for a failure."""
        if reply is None:
            self._runs.failed(call)
            return
        self._outage.succeeded(time.monotonic())
        for wait in self._runs.replied(call, reply):
            wait.done.set()

    def _start_jobs(self) -> None:
        """Needs the mutex."""
        while (call := self._runs.next_call()) is not None:
            try:
                self._port.spawn(self._make_calls(call), "troupe-runs")
            except BaseException:
                self._runs.failed(call)
                raise

    async def _make_calls(self, call: Call | None) -> None:
        while call is not None:
            try:
                reply = await self._send(call)
            except BaseException:  # The event loop ends.
                with self._mutex:
                    self._runs.failed(call)
                raise
            with self._mutex:
                self._conclude(call, reply)
                call = self._runs.next_call()
                self._start_jobs()

    async def _send(self, call: Call) -> Json | None:
        """A reset that cannot be sent stays in flight during the polling, as the only call."""
        if not self._runs.has_waits:  # An event loop that ends has cancelled them all.
            return None
        if call.kind is Kind.RESET and time.monotonic() < self._polls_until:
            await self._poll()
            return None
        try:
            return await self._reads("await_runs", _fields_of(call, WAIT_S))
        except INTERRUPTIONS as error:
            await self._back_off(error)
        except Exception as error:  # Polling gives each wait its own error, if any remains.
            log.debug("the wait for runs now polls: %s", error)
            self._polls_until = time.monotonic() + POLLING_S
        return None

    async def _poll(self) -> None:
        polling = Polling(self._reads, self._finish)
        while time.monotonic() < self._polls_until:
            with self._mutex:
                self._arrival.clear()
                if not (waits := self._runs.waits()):
                    return
            try:
                pause = await polling.step(waits, is_urgent=self._sessions.closed.is_set())
            except INTERRUPTIONS as error:
                await self._back_off(error)
                continue
            if pause:
                await self._port.wait(self._arrival, min(pause, CHECK_S))
            else:
                with self._mutex:
                    self._outage.succeeded(time.monotonic())

    def _finish(self, wait: Wait, outcome: Json | Exception) -> None:
        with self._mutex:
            self._runs.drop(wait)
            wait.outcome = outcome
            wait.done.set()

    async def _back_off(self, error: Error) -> None:
        try:
            with self._mutex:
                waits = self._runs.waits()
                pause = self._outage.failed(error, time.monotonic(), Intent.WORK, is_stopping=False)
            await self._port.wait(self._sessions.closed, pause)
        except MaxOutageExceeded as exceeded:
            for wait in waits:
                self._finish(wait, MaxOutageExceeded(str(exceeded)))


def _fields_of(call: Call, wait_s: float) -> Json:
    if call.kind is not Kind.WAITING:
        return call.fields
    return call.fields | {"wait_ms": milliseconds(wait_s)}
