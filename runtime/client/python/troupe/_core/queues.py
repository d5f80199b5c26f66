"""Work queues of the queue recipe."""

import asyncio
import contextlib
import dataclasses
import inspect
import time
import traceback
import uuid
from collections.abc import Callable, Iterable, Iterator

from .._errors import Error, Fenced, Stopped
from .._fork import Origin
from .._lifecycle import INTERRUPTIONS, Intent, Limits, Outage
from .._log import log
from .._values import Json, bytes_in
from .calls import POLL_S, Calls, batch, milliseconds, polls
from .components import Component
from .port import Event
from .runner import Runner, is_set
from .session import Session, Sessions

SESSION_CHECK_S = 0.25
MAX_BATCH = 500
HANDOVER_S = 0.25  # The message of a cancelled take waits this long for the client's next take.


@dataclasses.dataclass(frozen=True)
class QueueStats:
    """The number of a queue's messages in each state."""

    ready: int
    in_flight: int
    delayed: int
    blocked: int  #: Behind an earlier message of their group.
    dead: int
    next_age_ms: int  #: The time since the put of the first ready message.


class Message:
    """A message of a queue. Its methods raise Fenced once this delivery has ended."""

    def __init__(self, call: Calls, fields: Json) -> None:
        self.id: str = fields["id"]
        self.data = bytes_in(fields, "data")
        self.group: str = fields["group"]
        self.deliveries: int = fields["deliveries"]  #: Including this one.
        self.put_at_ms: int = fields["put_at_ms"]
        self.reason: str = fields["reason"]  #: Why the last delivery has failed.
        self.receipt: str = fields["receipt"]  #: Empty after `peek`.
        self._call = call
        self._settled = False  # `ack` or `nack` has succeeded.

    def __repr__(self) -> str:
        return f"<troupe.Message {self.id}, {len(self.data)} bytes>"

    async def ack(self) -> None:
        """Deletes the message, because it was handled."""
        await self._call("ack", receipt=self.receipt)
        self._settled = True

    async def nack(self, *, delay: float = 0, reason: str = "") -> bool:
        """Returns the message to the queue. The result says whether it became a dead letter."""
        results = await self._call("nack", receipt=self.receipt, delay_ms=milliseconds(delay),
                                   reason=reason.encode(errors="replace").decode())
        self._settled = True
        return bool(results["dead"])

    async def extend(self, visibility: float | None = None) -> None:
        """Restarts the visibility timeout, with these seconds or the mount's default."""
        await self._call("extend", receipt=self.receipt, visibility_ms=milliseconds(visibility))


@dataclasses.dataclass(eq=False)
class Unclaimed:
    """A message that the server has delivered to a cancelled take."""

    terms: tuple[object, ...]  # The queue, the session and the options of that take.
    message: Message


class Queue:
    """Made by `Client.queue`. Durations are seconds."""

    def __init__(self, sessions: Sessions, component: Component, name: str,
                 unclaimed: list[Unclaimed]) -> None:
        self.name = name
        self._sessions = sessions
        self._port = sessions.port
        self._component = component
        self._unclaimed = unclaimed  # All queues of the client share it.
        self._call = Calls(sessions.shared, component, queue=name)

    async def put(self, data: bytes | str, *, priority: int | None = None, delay: float = 0,
                  ttl: float | None = None, group: str = "", dedup_id: str = "") -> str:
        """Adds a message and returns its id. A duplicate gets the id of the first message."""
        return (await self.put_many([data], priority=priority, delay=delay, ttl=ttl, group=group,
                                    dedup_ids=[dedup_id]))[0]

    async def put_many(self, items: Iterable[bytes | str], *, priority: int | None = None,
                       delay: float = 0, ttl: float | None = None, group: str = "",
                       dedup_ids: Iterable[str] | None = None) -> list[str]:
        """Adds up to 500 messages atomically, and returns their ids."""
        options = {"priority": priority, "delay_ms": milliseconds(delay),
                   "ttl_ms": milliseconds(ttl), "group": group}
        messages = [message | options for message in batch(items, dedup_ids)]
        return list((await self._call("put", messages=messages))["ids"])

    async def take(self, *, wait: float | None = 0, visibility: float | None = None,
                   release_with_session: bool = False) -> Message | None:
        """Returns the next message, or None after `wait` seconds. `wait=None` sets no limit.

        The message is delivered again unless it is acknowledged within `visibility` seconds and,
        with `release_with_session`, before the client's session ends.
        """
        return next(iter(await self.take_many(1, wait=wait, visibility=visibility,
                                              release_with_session=release_with_session)), None)

    async def take_many(self, count: int, *, wait: float | None = 0,
                        visibility: float | None = None,
                        release_with_session: bool = False) -> list[Message]:
        """Like `take`, but returns up to `count` messages as soon as one is ready."""
        request = {"max": count, "visibility_ms": milliseconds(visibility),
                   "release_with_session": release_with_session}
        for wait_ms in polls(wait):
            session, key = await self._sessions.shared(), uuid.uuid4().hex
            terms = (self._component, self.name, session, visibility, release_with_session)
            if left := [entry for entry in self._unclaimed if entry.terms == terms][:count]:
                self._unclaimed[:] = [entry for entry in self._unclaimed if entry not in left]
                return [entry.message for entry in left]
            try:
                if messages := await self._take(session, request, wait_ms, key):
                    return messages
            except asyncio.CancelledError:
                await self._port.clean_up(self._recover(session, request, key, terms))
                raise
        return []

    async def _take(self, session: Session, request: Json, wait_ms: int, key: str) -> list[Message]:
        results = await self._call.in_session(session, "take", request | {"wait_ms": wait_ms}, key)
        return [Message(self._call, fields) for fields in results["messages"]]

    async def _recover(self, session: Session, request: Json, key: str,
                       terms: tuple[object, ...]) -> None:
        """Repeats a cancelled take with its key, which returns whatever that take has received."""
        try:
            entries = [Unclaimed(terms, message)
                       for message in await self._take(session, request, 0, key)]
        except Error as error:
            log.info("a cancelled take may hide a message of the queue %s until its visibility "
                     "timeout: %s", self.name, error)
            return
        if entries:
            self._unclaimed += entries
            self._port.spawn(self._port.clean_up(self._return(entries, Origin())), "troupe-queue")

    async def _return(self, entries: list[Unclaimed], origin: Origin) -> None:
        """Waits first, because the server counts a returned message as a failed delivery."""
        await self._port.wait(self._sessions.closed, HANDOVER_S)
        for entry in entries:
            if entry in self._unclaimed and not origin.is_inherited:
                self._unclaimed.remove(entry)
                with contextlib.suppress(Error):  # The visibility timeout has the same effect.
                    await entry.message.nack(reason="the take was cancelled")

    async def consume(self, handler: Callable[[Message], object], *, visibility: float = 30,
                      retry_delay: float = 1, stop: Event | None = None) -> None:
        """Calls `handler` for one message after another until `stop` is set, also across outages.

        A return acknowledges the message; an exception redelivers it after `retry_delay` seconds.
        The visibility timeout is extended while the handler runs.
        """
        if visibility <= 0 or retry_delay < 0:
            raise ValueError("visibility must be positive, and retry_delay must not be negative")
        with (Runner(self._sessions, f"the consumer of the queue {self.name}",
                     is_set(stop)) as runner, contextlib.suppress(Stopped)):
            while not runner.should_stop():
                message = await runner.retry(lambda: self.take(wait=POLL_S, visibility=visibility,
                                                               release_with_session=True))
                if message is None:
                    continue
                try:
                    await _handle(runner, self._sessions, message, handler, visibility, retry_delay)
                except Fenced as error:
                    log.warning("the queue %s may deliver message %s again: %s", self.name,
                                message.id, error)

    async def peek(self, count: int = 10, *, dead: bool = False, after: str = "") -> list[Message]:
        """Returns ready messages, or dead letters, behind the id `after` without taking them."""
        results = await self._call("peek", max=count, dead=dead, after=after)
        return [Message(self._call, fields) for fields in results["messages"]]

    async def stats(self) -> QueueStats:
        """Counts the messages. Raises NoNode before the first put."""
        results = await self._call("stats")
        return QueueStats(*(results[field.name] for field in dataclasses.fields(QueueStats)))

    async def purge(self, *, dead: bool = False) -> int:
        """Deletes the waiting messages, or the dead letters, and returns their number."""
        return int((await self._call("purge", dead=dead))["messages"])

    async def redrive(self) -> int:
        """Returns the dead letters to the queue. The result is their number."""
        # The first count bounds the loop, because messages can fail again meanwhile.
        dead, moved = (await self.stats()).dead, 0
        while moved < dead and (step := (
                await self._call("redrive", max=min(dead - moved, MAX_BATCH)))["moved"]):
            moved += step
        return moved

    async def delete(self) -> None:
        """Deletes the queue, which must be empty."""
        await self._call("delete")


async def _handle(runner: Runner, sessions: Sessions, message: Message,
                  handler: Callable[[Message], object], visibility: float,
                  retry_delay: float) -> None:
    port = sessions.port
    try:
        with _kept_invisible(sessions, message, visibility):
            result = await port.complete(handler(message))
    except Exception as error:
        log.exception("the handler of message %s failed", message.id)
        if not message._settled:
            reason = "".join(traceback.format_exception_only(type(error), error)).strip()
            await port.shielded(runner.retry(
                lambda: message.nack(delay=retry_delay, reason=reason), Intent.FINISH))
    except BaseException:
        if not runner.is_inherited:
            await port.clean_up(message.nack(reason="the consumer was stopped"))
        raise
    else:
        if message._settled:
            return
        if inspect.iscoroutine(result) or inspect.isgenerator(result) or inspect.isasyncgen(result):
            await message.nack(reason="the handler did not run")
            raise TypeError("the handler did not run, because it uses `yield`, or `async def` "
                            "outside troupe.aio; pass a plain function, or use troupe.aio")
        await port.shielded(runner.retry(message.ack, Intent.FINISH))


@contextlib.contextmanager
def _kept_invisible(sessions: Sessions, message: Message, visibility: float) -> Iterator[None]:
    """Also extends as soon as there is a new session, which moves the message to that session."""
    async def extend() -> None:
        # The handler cannot be interrupted, so `max_outage` applies only to its acknowledgement.
        outage = Outage(f"the handler of message {message.id}",
                        Limits(sessions.limits.session_timeout), log.warning)
        session, due = sessions.shared.last, time.monotonic() + visibility / 3
        while not await sessions.port.wait(done, min(SESSION_CHECK_S, visibility / 3)):
            if origin.is_inherited:  # The child runs its parent's event loop.
                return
            if time.monotonic() < due and session is not None and not session.lost:
                continue
            try:
                renewed, sent = await sessions.shared(), time.monotonic()
                await message.extend(visibility)
                session, due = renewed, sent + visibility / 3
                outage.succeeded(time.monotonic())
            except INTERRUPTIONS as error:
                outage.failed(error, time.monotonic(), Intent.WORK, is_stopping=False)
            except Error as error:
                log.info("cannot extend the visibility of message %s: %s", message.id, error)
                return

    done, origin = sessions.port.event(), Origin()
    try:
        sessions.port.spawn(extend(), "troupe-queue")
        yield
    finally:
        done.set()
