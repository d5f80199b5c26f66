"""The loops of `Queue.consume`."""

import inspect
import threading
import traceback
from collections.abc import Callable

from .. import _django
from .._errors import Closed, Error, Fenced, Stopped
from .._fork import PerProcess
from .._lifecycle import INTERRUPTIONS, Intent, Limits, Outage
from .._log import log
from .._task_errors import PermanentError, RetryLater
from .._values import Json, unique_key
from .calls import POLL_S, Calls, milliseconds
from .clock import now
from .holdings import (MAX_STALL_S, Delivery, Extension, Holdings, Phase, Release, Request,
                       Settings, Take, Turn)
from .idling import idling
from .messages import MAX_BATCH, Message, release
from .port import Event, Result, Work
from .runner import Runner
from .session import Session, Sessions

CHECK_S = 0.25  # A stop and the loss of a session wake no loop.
ABORT_WAIT_S = 3.0  # How long an interrupted consumer waits for its calls and handlers.
MAX_DELAY_S = 10 * 365 * 86_400  # The server's limit.


def _receipts(deliveries: list[Delivery]) -> list[str]:
    return [delivery.message.receipt for delivery in deliveries]


class Consumer:
    """Carries out the steps of `Holdings`.

    The caller of `run` starts the handlers. Three jobs take, acknowledge and extend messages, so
    that neither a handler nor a waiting take delays an ack or an extension.

    A serial consumer has nothing to do during a take, so its caller also takes, which saves several
    switches between threads for each message. It starts a job for any other call.
    """

    def __init__(self, sessions: Sessions, runner: Runner, call: Calls,
                 handler: Callable[[Message], object], settings: Settings) -> None:
        self._sessions = sessions
        self._port = sessions.port
        self._runner = runner
        self._call = call
        self._handler = handler
        self._settings = settings
        self._ended = self._port.event()  # It also cancels the handlers' own asyncio tasks.
        self._mutex = PerProcess(threading.Lock)  # Guards the following fields.
        self._holdings = Holdings(settings)
        self._changed: Event | None = None  # The next change sets it. None while no loop waits.
        self._failure: BaseException | None = None  # The first one, which `run` raises.

    async def run(self) -> None:
        self._runner.should_stop()  # From now on, a SIGTERM waits for this thread.
        try:
            self._spawn(self._keep_invisible())
            await (self._take_turns() if self._settings.is_serial else self._start_handlers())
        except BaseException:
            self._advance(Phase.ABORTING)
            self._ended.set()
            if not self._runner.is_inherited:
                if self._settings.is_serial:  # Only acks and releases are left.
                    self._spawn(self._take_turns())
                await self._port.clean_up(self._await_abort())
            raise
        finally:
            self._advance(Phase.ABANDONED)
            self._ended.set()
        self._runner.should_stop()  # In a forked child, this raises Closed.
        if self._failure is not None:
            raise self._failure

    async def _start_handlers(self) -> None:
        self._spawn(self._supply())
        self._spawn(self._acknowledge())
        while (delivery := await self._when(self._holdings.start)) is not None:
            if self._settings.concurrency > 1:
                self._spawn(self._handle(delivery))
            else:
                await self._handle(delivery)
                # Handlers that never suspend must not block an event loop.
                await self._port.wait(self._ended, 0)

    async def _take_turns(self) -> None:
        while not self._runner.is_inherited:
            with self._port.delaying_close(self._holdings.has_acks):
                turn: Turn | None = await self._when(self._holdings.next_turn)
            if turn is None:
                return
            if isinstance(turn, Delivery):
                await self._handle(turn)
            elif isinstance(turn, Take):
                await self._take_in_turn(turn)
            else:
                self._spawn(self._send_acks(turn) if isinstance(turn, list) else self._send(turn))

    async def _await_abort(self) -> None:
        deadline = now() + ABORT_WAIT_S
        await self._when(lambda time: True if time >= deadline else None)

    async def _when(self, step: Callable[[float], Result | None],
                    delay: Callable[[float], float] = lambda _: CHECK_S) -> Result | None:
        """Repeats `step` after each change until it has a result. Returns None after the end."""
        while not self._runner.is_inherited:
            with self._mutex():
                self._observe_stop()
                result = None if self._holdings.is_done else step(now())
                if result is not None or self._holdings.is_done:
                    self._notify()
                    return result
                if self._changed is None:
                    self._changed = self._port.event()
                changed, timeout = self._changed, min(delay(now()), CHECK_S)
            await self._port.wait(changed, timeout)
        return None

    def _observe_stop(self) -> None:
        if self._runner.is_stopping:
            self._holdings.advance(Phase.DRAINING)
        if self._sessions.closed.is_set() and not self._holdings.is_done:
            self._holdings.advance(Phase.ABANDONED)
            if self._failure is None:
                self._failure = Closed(f"the client of {self._runner.subject} is closed")

    def _change(self, action: Callable[[], Result]) -> Result:
        with self._mutex():
            self._notify()
            return action()

    def _notify(self) -> None:
        if self._changed is not None:
            self._changed.set()
            self._changed = None

    def _advance(self, phase: Phase) -> None:
        self._change(lambda: self._holdings.advance(phase))

    def _fail(self, error: BaseException) -> None:
        """Lets the running handlers finish, and then makes `run` raise the error."""
        def record() -> None:
            self._holdings.advance(Phase.ABORTING)
            if self._failure is None:
                self._failure = error
        if not isinstance(error, Stopped):  # The consumer is draining already.
            self._change(record)

    def _spawn(self, work: Work[None]) -> None:
        async def guarded() -> None:
            try:
                await work
            except BaseException as error:  # A defect, or the end of the event loop.
                self._fail(error)
                self._advance(Phase.ABANDONED)
        self._port.spawn(guarded(), "troupe-queue")

    async def _handle(self, delivery: Delivery) -> None:
        needs_ack = False
        try:
            needs_ack = await self._run_handler(delivery)
        except Fenced:
            self._warn_of_stale([delivery], _receipts([delivery]))
        except Stopped:
            pass  # The runner has logged that the nack is lost.
        except BaseException as error:
            self._fail(error)
            if self._settings.concurrency == 1:
                raise
        finally:
            self._change(lambda: self._holdings.end(delivery, needs_ack, now()))

    async def _run_handler(self, delivery: Delivery) -> bool:
        """Returns whether the message needs an ack. It sends a nack itself."""
        message, port = delivery.message, self._port
        try:
            try:
                with _django.dropping_broken_connections(port):
                    result = self._handler(message)
                    is_own_task = self._settings.concurrency > 1 and inspect.isawaitable(result)
                    result = await port.complete(result, self._ended if is_own_task else None)
            finally:
                delivery.needs_extension = False
        except Exception as error:
            if message._settled or not isinstance(error, RetryLater):
                log.exception("the handler of message %s failed", message.id)
            if not message._settled:
                await port.shielded(self._report_failure(message, error))
            return False
        except BaseException:
            self._advance(Phase.ABORTING)
            await self._return_interrupted(message)
            raise
        if message._settled:
            return False
        if inspect.iscoroutine(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
            self._advance(Phase.ABORTING)
            await port.clean_up(message.nack(reason="the handler did not run"))
            raise TypeError("the handler did not run, because it uses `yield`, or `async def` "
                            "outside troupe.aio; pass a plain function, or use troupe.aio")
        if is_own_task and self._ended.is_set():
            await self._return_interrupted(message)
            return False
        return True

    async def _report_failure(self, message: Message, error: Exception) -> None:
        reason = "".join(traceback.format_exception_only(type(error), error)).strip()
        fields: Json = {}
        delay = self._settings.retry_delay  # Without a delay, the server backs off.
        if isinstance(error, RetryLater):
            delay = min(error.seconds, MAX_DELAY_S)
        if isinstance(error, PermanentError):
            fields["permanent"] = True
        elif delay is not None:
            fields["delay_ms"] = milliseconds(delay)
        is_dead = await self._runner.retry(lambda: message._nack(reason, **fields), Intent.FINISH)
        if is_dead and isinstance(error, RetryLater):
            log.warning("message %s is a dead letter in spite of RetryLater, because it has "
                        "reached the queue's max_deliveries", message.id)

    async def _return_interrupted(self, message: Message) -> None:
        if not self._runner.is_inherited:
            await self._port.clean_up(message.nack(reason="the consumer was stopped"))

    async def _supply(self) -> None:
        while True:
            request: Request | None = await self._when(self._holdings.next_request)
            if request is None:
                return
            await self._send(request)

    async def _send(self, request: Request) -> None:
        if isinstance(request, Take):
            await self._take(request)
        elif isinstance(request, Release):
            await self._release(request.deliveries)
        else:
            await self._confirm(request)

    def _needs_no_messages(self) -> bool:
        return self._holdings.phase is not Phase.TAKING or self._runner.is_stopping

    async def _taking_session(self) -> Session:
        """Raises Stopped once the consumer needs no more messages, which ends a retry."""
        session = await self._sessions.shared()
        if self._needs_no_messages():
            raise Stopped(f"{self._runner.subject} was stopped")
        return session

    async def _take_in_turn(self, take: Take) -> None:
        """Makes one call, and leaves any trouble to a job.

        The main thread must not open the session, because a signal handler may need it meanwhile.
        """
        session, key = self._sessions.shared.last, unique_key()
        if session is None or session.lost:
            self._spawn(self._take(take))
            return
        try:
            with self._port.delaying_close(bool(take.acks)):
                self._end_take(await self._call_take(take, session, key))
        except Error as error:
            self._spawn(self._take(take, error))
        except BaseException:
            if self._holdings.is_taking and not self._runner.is_inherited:
                self._spawn(self._recover(take, session, key))
            raise

    async def _recover(self, take: Take, session: Session, key: str) -> None:
        """Repeats a take that a signal or a cancellation has ended, which may have had a result."""
        try:
            sent = now()
            results = await self._call.repeat(session, "take", self._parameters(take, 0), key)
            self._end_take(self._deliveries(take, results, session, sent))
        except Error as error:
            log.info("an interrupted take of %s may hide a message until its visibility timeout: "
                     "%s", self._runner.subject, error)
            self._change(lambda: self._holdings.fail_take(False, now()))

    async def _take(self, take: Take, failure: Error | None = None) -> None:
        """`failure` is the outcome of a first attempt that the caller has made."""
        async def attempt() -> list[Delivery]:
            if failures:
                raise failures.pop()
            return await self._call_take(take, await self._taking_session(), unique_key())

        failures = [] if failure is None else [failure]
        try:
            deliveries = await self._runner.retry(attempt)
        except Error as error:
            # The cause, such as a full quota, may not concern the acks. The next take has none.
            were_acks_refused = bool(take.acks) and "status" in error.problem
            if not were_acks_refused:
                self._fail(error)
            self._change(lambda: self._holdings.fail_take(were_acks_refused, now()))
        else:
            self._end_take(deliveries)

    async def _call_take(self, take: Take, session: Session, key: str) -> list[Delivery]:
        sent, parameters = now(), self._parameters(take, POLL_S if take.waits else 0)
        try:
            with idling(self._needs_no_messages):
                results = await self._call.in_session(session, "take", parameters, key)
        except INTERRUPTIONS:
            self._change(self._holdings.batch.failed)
            raise
        return self._deliveries(take, results, session, sent)

    def _parameters(self, take: Take, wait: float) -> Json:
        parameters: Json = {"max": min(take.count, self._holdings.batch.count),
                            "release_with_session": True,
                            "visibility_ms": milliseconds(self._settings.visibility),
                            "wait_ms": milliseconds(wait)}
        if take.acks:
            parameters["acks"] = _receipts(take.acks)
        return parameters

    def _deliveries(self, take: Take, results: Json, session: Session,
                    sent: float) -> list[Delivery]:
        self._warn_of_stale(take.acks, results["stale"])
        return [Delivery(Message(self._call, fields), fields["alone"], session, sent)
                for fields in results["messages"]]

    def _end_take(self, deliveries: list[Delivery]) -> None:
        self._change(lambda: self._holdings.end_take(deliveries, now()))

    async def _confirm(self, extension: Extension) -> None:
        """The consumer cannot go on without this extension, so `max_outage` applies to it."""
        async def attempt() -> None:
            await self._extend(await self._taking_session(), extension.deliveries)

        try:
            await self._runner.retry(attempt)
        except Error as error:
            self._fail(error)

    async def _release(self, deliveries: list[Delivery]) -> None:
        """Waits for no outage, because the server also takes the messages back by itself."""
        if self._holdings.phase is Phase.TAKING:
            log.warning("%s returns %d prefetched messages, because no handler has ended for %d s",
                        self._runner.subject, len(deliveries), MAX_STALL_S)
        try:
            await release(self._call, [delivery.message for delivery in deliveries])
        except Error as error:
            log.warning("%s cannot return %d prefetched messages, so their deliveries count: %s",
                        self._runner.subject, len(deliveries), error)
        self._change(lambda: self._holdings.end_return(deliveries))

    async def _acknowledge(self) -> None:
        while acks := await self._when(self._holdings.begin_acks, self._holdings.ack_delay):
            await self._send_acks(acks)

    async def _send_acks(self, acks: list[Delivery]) -> None:
        try:
            results = await self._runner.retry(lambda: self._call("ack", receipts=_receipts(acks)),
                                               Intent.FINISH)
            self._warn_of_stale(acks, results["stale"])
        except Error as error:
            self._fail(error)
        self._change(lambda: self._holdings.end_return(acks))

    def _warn_of_stale(self, deliveries: list[Delivery], stale: list[str]) -> None:
        for delivery in deliveries:
            if delivery.message.receipt in stale:
                log.warning("%s had lost message %s when its handler ended; the queue may deliver "
                            "it again", self._runner.subject, delivery.message.id)

    async def _keep_invisible(self) -> None:
        # A handler cannot be interrupted, so `max_outage` applies only to its acknowledgement.
        outage = Outage(self._runner.subject, Limits(self._sessions.limits.session_timeout),
                        log.warning)
        interval = min(CHECK_S, self._settings.visibility / 6)
        while not await self._port.wait(self._ended, interval) and not self._runner.is_inherited:
            with self._mutex():
                if self._holdings.is_done:
                    return
                due = self._holdings.due_for_extension(now())
            if not due:
                continue
            try:
                await self._extend(await self._sessions.shared(), due)
                outage.succeeded(now())
            except INTERRUPTIONS as error:
                outage.failed(error, now(), Intent.WORK, is_stopping=False)
            except Error as error:
                for delivery in due:
                    self._lose(delivery, error)

    async def _extend(self, session: Session, deliveries: list[Delivery]) -> None:
        for start in range(0, len(deliveries), MAX_BATCH):
            batch, sent = deliveries[start:start + MAX_BATCH], now()
            stale = (await self._call.in_session(session, "extend_many", {
                "receipts": _receipts(batch),
                "visibility_ms": milliseconds(self._settings.visibility)}))["stale"]
            for delivery in batch:
                if delivery.message.receipt in stale:
                    self._lose(delivery, "the queue has taken it back")
            with self._mutex():
                for delivery in batch:
                    delivery.session, delivery.confirmed_at = session, sent
                self._notify()

    def _lose(self, delivery: Delivery, cause: object) -> None:
        if self._change(lambda: self._holdings.lose(delivery)):
            log.warning("%s skips the prefetched message %s: %s", self._runner.subject,
                        delivery.message.id, cause)
        else:
            log.info("cannot extend the visibility of message %s: %s", delivery.message.id, cause)
