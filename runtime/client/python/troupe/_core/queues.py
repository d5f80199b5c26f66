"""Work queues of the queue recipe."""

import contextlib
import dataclasses
from collections.abc import Callable, Iterable

from .._errors import Error, OutcomeUnknown
from .._fork import Origin
from .._hints import hinted
from .._log import log
from .._values import Json, unique_key
from .arguments import check_positive, check_visibility
from .calls import Calls, batch, milliseconds, polls
from .components import Component
from .consumer import Consumer
from .holdings import Settings
from .messages import MAX_BATCH, Message, release
from .port import Event
from .runner import Runner, is_set
from .session import Session, Sessions
from .transport import MAX_WAIT_MS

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


class MessageId(str):
    """The result of `Queue.put`."""

    #: Whether the queue has dropped the message for its `dedup_id`. None if the id is lost.
    duplicate: bool | None = None


class MessageIds(list[str]):
    """The result of `Queue.put_many`."""

    #: The number of messages that the queue has dropped for their dedup ids. None if the ids are
    #: lost.
    duplicates: int | None = None


@dataclasses.dataclass(eq=False)
class Unclaimed:
    """A message that the server has delivered to a cancelled take."""

    terms: tuple[object, ...]  # The queue, the session and the options of that take.
    message: Message


@hinted("Queue")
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

    async def put(self, data: object, *, priority: int | None = None, delay: float = 0,
                  ttl: float | None = None, group: str = "",
                  dedup_id: str | None = None) -> MessageId:
        """Adds a message and returns its id. Data other than bytes and str becomes JSON.

        If `dedup_id` repeats, the queue drops the message. The id is then that of the first
        message, and its `duplicate` is true. The id is empty if the server no longer has it for a
        retry.
        """
        ids = await self.put_many([data], priority=priority, delay=delay, ttl=ttl, group=group,
                                  dedup_ids=[dedup_id])
        result = MessageId(ids[0])
        result.duplicate = None if ids.duplicates is None else ids.duplicates == 1
        return result

    async def put_many(self, items: Iterable[object], *, priority: int | None = None,
                       delay: float = 0, ttl: float | None = None, group: str = "",
                       dedup_ids: Iterable[str | None] | None = None) -> MessageIds:
        """Adds up to 500 messages atomically. Returns their ids, and the number of `duplicates`."""
        check_positive("ttl", ttl, "pass None for a message that never expires")
        options = {"priority": priority, "delay_ms": milliseconds(delay),
                   "ttl_ms": milliseconds(ttl), "group": group}
        messages = [message | options for message in batch(items, dedup_ids)]
        try:
            results = await self._call("put", messages=messages)
        except OutcomeUnknown as error:
            if not error.problem.get("result_gone"):
                raise
            log.warning("the put to the queue %s has succeeded, but its ids are lost", self.name)
            return MessageIds([""] * len(messages))
        ids = MessageIds(results["ids"])
        ids.duplicates = results["duplicates"]
        return ids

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
        check_visibility(visibility)
        request = {"max": count, "visibility_ms": milliseconds(visibility),
                   "release_with_session": release_with_session}
        for wait_ms in polls(wait, MAX_WAIT_MS / 1000):
            session, key = await self._sessions.shared(), unique_key()
            terms = (self._component, self.name, session, visibility, release_with_session)
            if left := [entry for entry in self._unclaimed if entry.terms == terms][:count]:
                self._unclaimed[:] = [entry for entry in self._unclaimed if entry not in left]
                return [entry.message for entry in left]
            try:
                results = await self._call.in_session(
                    session, "take", request | {"wait_ms": wait_ms}, key)
            except self._port.cancelled_errors:
                await self._port.clean_up(self._recover(session, request, key, terms))
                raise
            if results["messages"]:
                return [Message(self._call, fields) for fields in results["messages"]]
        return []

    async def _recover(self, session: Session, request: Json, key: str,
                       terms: tuple[object, ...]) -> None:
        """Repeats a cancelled take with its key, which returns whatever that take has received."""
        try:
            results = await self._call.repeat(session, "take", request | {"wait_ms": 0}, key)
        except Error as error:
            log.info("a cancelled take may hide a message of the queue %s until its visibility "
                     "timeout: %s", self.name, error)
            return
        if entries := [Unclaimed(terms, Message(self._call, fields))
                       for fields in results["messages"]]:
            self._unclaimed += entries
            self._port.spawn(self._port.clean_up(self._return(entries, Origin())), "troupe-queue")

    async def _return(self, entries: list[Unclaimed], origin: Origin) -> None:
        """Waits first, so that takes which are always cancelled early still get messages."""
        await self._port.wait(self._sessions.closed, HANDOVER_S)
        left = [entry for entry in entries if entry in self._unclaimed]
        if not left or origin.is_inherited:
            return
        self._unclaimed[:] = [entry for entry in self._unclaimed if entry not in left]
        with contextlib.suppress(Error):  # The visibility timeout returns the messages too.
            await release(self._call, [entry.message for entry in left])

    async def consume(self, handler: Callable[[Message], object], *, visibility: float = 30,
                      retry_delay: float | None = None, stop: Event | None = None,
                      concurrency: int = 1, prefetch: int = 0) -> None:
        """Calls `handler` for each message until `stop` is set, also across outages.

        A return acknowledges the message. An exception redelivers it after `retry_delay` seconds;
        by default, the delay starts at one second and doubles up to five minutes. Up to
        `concurrency` handlers run at once, and up to `prefetch` more messages wait for them. The
        visibility timeouts of all these messages are extended.

        RetryLater sets the delay of one redelivery, and PermanentError makes a dead letter.
        """
        settings = Settings(visibility, retry_delay, concurrency, prefetch)
        with Runner(self._sessions, f"the consumer of the queue {self.name}",
                    is_set(stop)) as runner:
            await Consumer(self._sessions, runner, self._call, handler, settings).run()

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
