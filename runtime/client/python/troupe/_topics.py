"""Topics and consumer groups of the topic recipe."""

import collections
import contextlib
import dataclasses
import os
import socket
import threading
from collections.abc import Callable, Iterable, Iterator
from typing import Literal

from ._errors import Error, Fenced, OutcomeUnknown, SessionExpired, Unavailable
from ._queues import POLL_S, Calls, batch, milliseconds, polls
from ._session import Session
from ._transport import log
from ._values import Json, bytes_in

Start = Literal["earliest", "latest"]


class MessagesMissed(Error):
    """The retention has deleted messages before the group consumed them."""

    code = "messages_missed"


@dataclasses.dataclass(frozen=True)
class Record:
    """A message of a topic."""

    offset: int
    data: bytes
    time_ms: int


@dataclasses.dataclass(frozen=True)
class Page:
    """The result of a read."""

    messages: list[Record]
    next_offset: int  #: Where the next read continues.
    missed: int  #: The messages at the requested offset that the retention has deleted.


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
                 for message in fields["messages"]], fields["next_offset"], fields["missed"])


class Consumer:
    """A group's active consumer. Asking for the next message commits the previous one."""

    def __init__(self, call: Calls, joined: Json, skip_missed: bool,
                 stop: threading.Event | None) -> None:
        self.token = int(joined["token"])  #: The fencing token. It grows from consumer to consumer.
        self._call = call
        self._skip_missed = skip_missed
        self._stop = stop
        self._fetched: collections.deque[Record] = collections.deque()
        self._position: int = joined["offset"]  # Behind the last message that was returned.
        self._committed = self._position

    def __iter__(self) -> "Consumer":
        return self

    def __next__(self) -> Record:
        while True:
            self.commit()
            if self._stop is not None and self._stop.is_set():
                raise StopIteration
            if self._fetched:
                self._position = self._fetched[0].offset + 1
                return self._fetched.popleft()
            self._fetch()

    def commit(self) -> None:
        """Marks the messages that were returned so far as handled."""
        if self._position > self._committed:
            self._persist("commit", offset=self._position)
            self._committed = self._position

    def _fetch(self) -> None:
        page = _page_from(self._persist("fetch", offset=self._position,
                                        wait_ms=milliseconds(POLL_S)))
        if page.missed:
            loss = f"the retention has deleted {page.missed} messages from offset {self._position}"
            if not self._skip_missed:
                raise MessagesMissed(f"{loss}; seek, or pass skip_missed=True",
                                     {"missed": page.missed})
            log.warning("%s", loss)
            self._position += page.missed
        self._fetched.extend(page.messages)

    def _persist(self, method: str, **parameters: object) -> Json:
        """Repeats the call until it succeeds or the consumer is no longer active."""
        while True:
            try:
                return self._call(method, token=str(self.token), **parameters)
            except (Unavailable, OutcomeUnknown) as error:
                log.info("the consumer repeats its %s: %s", method, error)
            except SessionExpired as error:
                raise Fenced(f"the consumer is no longer active: {error}") from error


class Topic:
    """Made by `Client.topic`. Durations are seconds."""

    def __init__(self, session: Callable[[], Session], open_session: Callable[[], Session],
                 component: str, name: str) -> None:
        self.name = name
        self._call = Calls(session, component, topic=name)
        self._open_session = open_session
        self._component = component

    def publish(self, data: bytes | str, *, dedup_id: str = "") -> int:
        """Appends a message and returns its offset. A duplicate gets that of the first message."""
        return self.publish_many([data], dedup_ids=[dedup_id])[0]

    def publish_many(self, items: Iterable[bytes | str], *,
                     dedup_ids: Iterable[str] | None = None) -> list[int]:
        """Appends messages atomically, and returns their offsets."""
        return list(self._call("publish", messages=batch(items, dedup_ids))["offsets"])

    def read(self, offset: int | None = None, *, count: int = 100, wait: float | None = 0) -> Page:
        """Reads without a group, from `offset` or the oldest message. `wait=None` sets no limit."""
        for wait_ms in polls(wait):
            page = _page_from(self._call("read", offset=offset, max=count, wait_ms=wait_ms))
            if page.messages or page.missed:
                break
        return page

    @contextlib.contextmanager
    def consumer(self, group: str, *, start: Start = "earliest", name: str = "",
                 takeover: bool = False, timeout: float | None = None, skip_missed: bool = False,
                 stop: threading.Event | None = None) -> Iterator[Consumer]:
        """Is the group's active consumer during a `with` block, in a session of its own.

        Entering waits up to `timeout` seconds for the active consumer to leave, unless `takeover`
        is set. `start` places the cursor of a new group. The iteration ends when `stop` is set.
        Leaving the block without an exception commits the last message.
        """
        request = {"consumer": name or f"{socket.gethostname()}-{os.getpid()}", "from": start,
                   "takeover": takeover}
        with contextlib.closing(self._open_session()) as session:
            call = Calls(lambda: session, self._component, topic=self.name, group=group)
            for wait_ms in polls(timeout):
                if (joined := call("join", wait_ms=wait_ms, **request))["active"]:
                    break
            else:
                raise Error(f"the group {group} of the topic {self.name} still has an active "
                            f"consumer after {timeout:g} s", {"code": "timed_out"})
            try:
                consumer = Consumer(call, joined, skip_missed, stop)
                yield consumer
                consumer.commit()
            finally:
                with contextlib.suppress(Error):  # The end of the session has the same effect.
                    call("leave", token=joined["token"])

    def seek(self, group: str, to: int | Start | None = None, *, time_ms: int | None = None) -> int:
        """Moves a group's cursor to `to` or to a time, fences its consumer, and returns it."""
        return int(self._call("seek", group=group, to=None if to is None else str(to),
                              time_ms=time_ms)["offset"])

    def stats(self) -> TopicStats:
        """Returns the size of the topic and each group's lag."""
        results = self._call("stats")
        groups = {group["group"]: GroupStats(group["offset"], group["lag"], group["missed"],
                                             group["consumer"]) for group in results["groups"]}
        return TopicStats(results["first_offset"], results["next_offset"], results["messages"],
                          results["bytes"], groups)

    def configure(self, *, max_messages: int | None = None, max_bytes: int | None = None,
                  max_age: float | None = None) -> None:
        """Replaces the retention. A limit that is not given is the mount's."""
        self._call("configure", max_messages=max_messages, max_bytes=max_bytes,
                   max_age_ms=milliseconds(max_age))

    def delete_group(self, group: str) -> None:
        """Deletes a group's cursor, and fences its consumer."""
        self._call("delete_group", group=group)

    def delete(self) -> None:
        """Deletes the topic with its messages and groups."""
        self._call("delete")
