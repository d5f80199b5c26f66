"""Topics and consumer groups of the topic recipe."""

import collections
import contextlib
import dataclasses
import json
import os
import socket
import threading
import time
from collections.abc import Iterable, Iterator
from typing import Any, Literal

from . import _django
from ._calls import Calls
from ._core.batch_limit import BatchLimit
from ._core.calls import POLL_S, batch, given, milliseconds, polls
from ._core.components import Component
from ._core.runner import is_set
from ._errors import Error, Fenced, OutcomeUnknown, SessionExpired, Stopped
from ._hints import hinted
from ._lifecycle import INTERRUPTIONS, Intent
from ._log import log
from ._runner import Runner
from ._session import RenewedSession, Session, Sessions
from ._values import Json, bytes_in

Start = Literal["earliest", "latest"]
MAX_FETCH = 100
COMMIT_INTERVAL_S = 0.1


class MessagesMissed(Error):
    """The retention has deleted messages before the group consumed them."""

    code = "messages_missed"


class Offset(int):
    """The result of `Topic.publish`."""

    #: Whether the topic has dropped the message for its `dedup_id`. None if the offset is lost.
    duplicate: bool | None = None


class Offsets(list[int]):
    """The result of `Topic.publish_many`."""

    #: The number of messages that the topic has dropped for their dedup ids. None if the offsets
    #: are lost.
    duplicates: int | None = None


@dataclasses.dataclass(frozen=True)
class Record:
    """A message of a topic."""

    offset: int
    data: bytes
    time_ms: int

    def json(self) -> Any:
        """Decodes the data as JSON."""
        return json.loads(self.data)


@dataclasses.dataclass(frozen=True)
class Page:
    """The result of a read."""

    messages: list[Record]
    next_offset: int  #: Where the next read continues.
    missed: int  #: The messages at the requested offset that the retention has deleted.
    #: Changes when the topic is created again or restored. Zero if the topic is missing.
    generation: int = dataclasses.field(default=0, compare=False)
    restored: bool = False  #: Only a restore has changed the generation.
    lost: int = 0  #: The messages before the requested offset that this restore has lost.
    #: For a read without a generation: the messages before its offset that followed a restore.
    reused: int = 0


@dataclasses.dataclass(frozen=True)
class GroupStats:
    """The position of a consumer group."""

    offset: int  #: The first message that the group has not committed.
    lag: int
    missed: int
    consumer: str  #: The name of the active consumer; empty if there is none.


@dataclasses.dataclass(frozen=True)
class TopicStats:
    """The size of a topic, and its groups by name."""

    first_offset: int
    next_offset: int
    messages: int
    bytes: int
    groups: dict[str, GroupStats]


def _page_from(fields: Json) -> Page:
    return Page([Record(message["offset"], bytes_in(message, "data"), message["time_ms"])
                 for message in fields["messages"]], fields["next_offset"], fields["missed"],
                int(fields.get("generation", 0)), fields.get("restored", False),
                fields.get("lost", 0), fields.get("reused", 0))


class Consumer:
    """A group's active consumer. Asking for the next message marks the previous one as handled.

    It commits the handled messages before each fetch, every 100 ms, and before it ends.
    After a lost session or a restore, it joins again, and continues at the group's cursor.
    """

    def __init__(self, runner: Runner, own: RenewedSession, call: Calls, request: Json,
                 skip_missed: bool) -> None:
        #: The fencing token. It grows with each join, and is zero if a standby was stopped.
        self.token = 0
        self._runner = runner
        self._own = own
        self._call = call
        self._request = request
        self._skip_missed = skip_missed
        self._session: Session | None = None  # In which the consumer has joined.
        self._fetched: collections.deque[Record] = collections.deque()
        self._batch = BatchLimit(MAX_FETCH, MAX_FETCH)
        self._position = 0  # Behind the last message that was returned.
        self._handled = 0  # Behind the last message that the loop has finished.
        self._committed = 0
        self._commit_due = 0.0

    def __iter__(self) -> "Consumer":
        return self

    def __next__(self) -> Record:
        if not self._runner.is_inherited:
            _django.drop_broken_connections()
        with contextlib.suppress(Stopped):
            while True:
                self._handled = self._position
                is_lost = self._session is not None and self._session.lost
                if is_lost or not self._fetched or time.monotonic() >= self._commit_due:
                    self._commit_or_warn()
                if self._runner.should_stop():
                    self._commit_or_warn()
                    break
                if is_lost and self._session is not None:
                    self._session = None
                    self._runner.interrupted(SessionExpired("its session is lost"))
                    self._runner.retry(self._leave)  # The server may still keep that session.
                elif self._session is None:
                    self._runner.retry(self._rejoin)
                elif self._fetched:
                    self._position = self._fetched[0].offset + 1
                    return self._fetched.popleft()
                else:
                    with self._runner.idling():
                        self._fetch(self._session)
        raise StopIteration

    def commit(self) -> None:
        """Marks the messages that were returned so far as handled. Raises Fenced if too late."""
        if self._position > self._committed:
            # The token stays valid until the server ends the session, so a new session can commit.
            self._runner.retry(lambda: self._call("commit", token=str(self.token),
                                                  offset=self._position), Intent.FINISH)
            self._committed = self._position
        self._commit_due = time.monotonic() + COMMIT_INTERVAL_S

    def _commit_or_warn(self) -> None:
        """Raises Fenced only if another client has taken the group over or moved its cursor."""
        try:
            self.commit()
        except Stopped:  # The runner has logged that the message may be delivered again.
            self._committed = self._position
        except Fenced as error:
            if self._reset_if_restored(error):
                return
            if not self._has_lost_session():
                raise
            log.warning("%s has lost its session before its commit, so the messages from offset "
                        "%d will be delivered again", self._runner.subject, self._committed)
            self._committed = self._position

    def _reset_if_restored(self, error: Error) -> bool:
        if error.problem.get("path") != "/zookeeper/restores":
            return False
        log.warning("%s joins again after a restore, so messages and offsets may repeat",
                    self._runner.subject)
        self._session, self._committed = None, self._position
        return True

    def _has_lost_session(self) -> bool:
        try:
            if self._session is not None:
                self._runner.retry_in_session(self._session._confirm, Intent.FINISH)
        except SessionExpired:
            return True
        return self._session is None

    def _join(self, wait_ms: int) -> bool:
        session = self._own()
        joined = self._call.in_session(session)("join", wait_ms=wait_ms, **self._request)
        if joined["active"]:
            self._session, self.token = session, int(joined["token"])
            self._position = self._handled = self._committed = joined["offset"]
            self._fetched.clear()
            self._request["takeover"] = False  # A rejoin must not fence the consumer's successor.
            self._request["from"] = "earliest"  # A restore may lose the group itself.
        return bool(joined["active"])

    def _rejoin(self) -> None:
        if self._join(milliseconds(POLL_S)):
            log.warning("%s has joined again at offset %d", self._runner.subject, self._position)

    def _leave(self) -> None:
        """After an exception, it commits the earlier messages in one attempt."""
        if self._handled > self._committed:
            with contextlib.suppress(Error):
                self._call("commit", token=str(self.token), offset=self._handled)
        self._call("leave", token=str(self.token))

    def _fetch_page(self, session: Session) -> Page:
        start = time.monotonic()
        try:
            page = _page_from(self._call.in_session(session)(
                "fetch", token=str(self.token), offset=self._position, max=self._batch.count,
                wait_ms=milliseconds(POLL_S)))
        except INTERRUPTIONS:
            self._batch.failed()
            raise
        self._batch.arrived(len(page.messages), sum(len(each.data) for each in page.messages),
                            time.monotonic() - start)
        return page

    def _fetch(self, session: Session) -> None:
        try:
            page = self._runner.retry_in_session(lambda: self._fetch_page(session))
        except (Fenced, SessionExpired) as error:
            if self._reset_if_restored(error) or self._has_lost_session():
                return
            raise
        if page.missed:
            loss = f"the retention has deleted {page.missed} messages from offset {self._position}"
            if not self._skip_missed:
                raise MessagesMissed(f"{loss}; move the group's cursor with seek, or pass "
                                     "skip_missed=True", {"missed": page.missed})
            log.warning("%s continues, although %s", self._runner.subject, loss)
            self._position, self._commit_due = self._position + page.missed, 0
        self._fetched.extend(page.messages)


@hinted("Topic")
class Topic:
    """Made by `Client.topic`. Durations are seconds."""

    def __init__(self, sessions: Sessions, component: Component, name: str) -> None:
        self.name = name
        self._sessions = sessions
        self._call = Calls(sessions.shared, component, topic=name)
        self._component = component
        self._last_read = (0, 0)  # The last page's next offset and generation.
        self._has_warned_of_reuse = False

    def publish(self, data: object, *, dedup_id: str | None = None) -> Offset:
        """Appends a message and returns its offset. Data other than bytes and str becomes JSON.

        If `dedup_id` repeats, the topic drops the message. The offset is then that of the first
        message, and its `duplicate` is true. The offset is -1 if the server no longer has it for a
        retry.
        """
        offsets = self.publish_many([data], dedup_ids=[dedup_id])
        result = Offset(offsets[0])
        result.duplicate = None if offsets.duplicates is None else offsets.duplicates == 1
        return result

    def publish_many(self, items: Iterable[object], *,
                     dedup_ids: Iterable[str | None] | None = None) -> Offsets:
        """Appends messages atomically. Returns their offsets, and the number of `duplicates`."""
        messages = batch(items, dedup_ids)
        try:
            results = self._call("publish", messages=messages)
        except OutcomeUnknown as error:
            if not error.problem.get("result_gone"):
                raise
            log.warning("the publish to the topic %s has succeeded, but its offsets are lost",
                        self.name)
            return Offsets([-1] * len(messages))
        offsets = Offsets(results["offsets"])
        offsets.duplicates = results["duplicates"]
        return offsets

    def read(self, offset: int | None = None, *, count: int = 100, wait: float | None = 0,
             generation: int | None = None) -> Page:
        """Reads without a group, from `offset` or the oldest message. `wait=None` sets no limit.

        If the topic was deleted since `generation`, the page begins with the oldest message. If a
        restore has since lost messages before `offset`, it begins with the first new message.
        A read that continues this object's last page has that page's generation.
        """
        last_offset, last_generation = self._last_read
        if generation is None:
            generation = last_generation if offset == last_offset else 0
        for wait_ms in polls(wait):
            page = _page_from(self._call("read", generation=str(generation), offset=offset,
                                         max=count, wait_ms=wait_ms))
            self._warn_of_changed_history(page, offset, generation)
            if page.messages or page.missed or page.lost:
                break
            if offset is not None:
                offset, generation = page.next_offset, page.generation
        self._last_read = (page.next_offset, page.generation)
        return page

    def _warn_of_changed_history(self, page: Page, offset: int | None, generation: int) -> None:
        if generation and page.generation not in (0, generation) and not page.restored:
            log.warning("the topic %s was deleted and created again, or replaced by a restore, so "
                        "the read starts at its oldest message", self.name)
        if page.lost:
            log.warning("a restore has lost %d messages of the topic %s before offset %s, so "
                        "their offsets repeat", page.lost, self.name, offset)
        if page.reused and not self._has_warned_of_reuse:
            self._has_warned_of_reuse = True
            log.warning("the topic %s was restored; if the offset %s is from before that, the read "
                        "skips up to %d new messages. Store and pass each page's generation",
                        self.name, offset, page.reused)

    @contextlib.contextmanager
    def consumer(self, group: str, *, start: Start = "earliest", name: str = "",
                 takeover: bool = False, timeout: float | None = None, skip_missed: bool = False,
                 stop: threading.Event | None = None) -> Iterator[Consumer]:
        """Is the group's active consumer during a `with` block, in a session of its own.

        Entering waits up to `timeout` seconds for the active consumer to leave, unless `takeover`
        is set. `start` places the cursor of a new group. The iteration ends when `stop` is set,
        and is empty if the consumer was still waiting then.
        Leaving the block commits the last message, or after an exception those before it.
        """
        request = {"consumer": name or f"{socket.gethostname()}-{os.getpid()}", "from": start,
                   "takeover": takeover}
        subject = f"the consumer of the group {group} of the topic {self.name}"
        with (Runner(self._sessions, subject, is_set(stop)) as runner,
              contextlib.closing(RenewedSession(self._sessions)) as own):
            consumer = Consumer(runner, own, Calls(own, self._component, topic=self.name,
                                                   group=group), request, skip_missed)
            with contextlib.suppress(Stopped):
                for wait_ms in polls(timeout):
                    if runner.should_stop() or (runner.retry(lambda: consumer._join(wait_ms))
                                                if timeout is None else consumer._join(wait_ms)):
                        break
                else:
                    raise Error(f"the group {group} of the topic {self.name} still has an active "
                                f"consumer after {timeout:g} s; wait longer, or pass takeover=True",
                                {"code": "timed_out"})
            try:
                yield consumer
                consumer._commit_or_warn()
            finally:
                if consumer._session is not None and own.last is not None and not own.last.lost:
                    with contextlib.suppress(Error):  # The end of the session has the same effect.
                        consumer._leave()

    def seek(self, group: str, to: int | Start | None = None, *, time_ms: int | None = None,
             create: bool = False) -> int:
        """Moves a group's cursor to `to` or to a time, fences its consumer, and returns it.

        Raises NoNode for a missing group, unless `create` is set.
        """
        return int(self._call("seek", group=group, to=None if to is None else str(to),
                              time_ms=time_ms, **given(create=create or None))["offset"])

    def stats(self) -> TopicStats:
        """Returns the size of the topic and each group's lag."""
        results = self._call("stats")
        groups = {group["group"]: GroupStats(group["offset"], group["lag"], group["missed"],
                                             group["consumer"]) for group in results["groups"]}
        return TopicStats(results["first_offset"], results["next_offset"], results["messages"],
                          results["bytes"], groups)

    def configure(self, *, max_messages: int | None = None, max_bytes: int | None = None,
                  max_age: float | None = None) -> None:
        """Sets limits of the retention. None keeps a limit, and 0 returns it to the mount's."""
        max_age_ms = None if max_age is None else milliseconds(max_age)
        self._call("configure", **given(max_messages=max_messages, max_bytes=max_bytes,
                                        max_age_ms=max_age_ms))

    def delete_group(self, group: str) -> None:
        """Deletes a group's cursor, and fences its consumer."""
        self._call("delete_group", group=group)

    def delete(self) -> None:
        """Deletes the topic with its messages and groups."""
        self._call("delete")
