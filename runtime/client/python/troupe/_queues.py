"""The blocking form of work queues."""

import contextlib
import json
import threading
from collections.abc import Callable
from typing import Any

from . import _django
from ._core import messages, queues
from ._hints import hinted
from ._threads import blocking, run


@hinted("Message")
class Message:
    """A message of a queue. Its methods raise Fenced once this delivery has ended."""

    def __init__(self, core: messages.Message) -> None:
        self.id = core.id
        self.data = core.data
        self.group = core.group
        self.deliveries = core.deliveries  #: Including this one.
        self.put_at_ms = core.put_at_ms
        self.reason = core.reason  #: Why the last delivery has failed.
        self.receipt = core.receipt  #: Empty after `peek`.
        self._core = core

    def __repr__(self) -> str:
        return repr(self._core)

    def json(self) -> Any:
        """Decodes the data as JSON."""
        return json.loads(self.data)

    ack = blocking(messages.Message.ack)
    nack = blocking(messages.Message.nack)
    extend = blocking(messages.Message.extend)


@hinted("Queue")
class Queue:
    """Made by `Client.queue`. Durations are seconds."""

    def __init__(self, core: queues.Queue) -> None:
        self.name = core.name
        self._core = core

    put = blocking(queues.Queue.put)
    put_many = blocking(queues.Queue.put_many)
    stats = blocking(queues.Queue.stats)
    purge = blocking(queues.Queue.purge)
    redrive = blocking(queues.Queue.redrive)
    delete = blocking(queues.Queue.delete)

    def take(self, *, wait: float | None = 0, visibility: float | None = None,
             release_with_session: bool = False) -> Message | None:
        """Returns the next message, or None after `wait` seconds. `wait=None` sets no limit.

        The message is delivered again unless it is acknowledged within `visibility` seconds and,
        with `release_with_session`, before the client's session ends.
        """
        return next(iter(self.take_many(1, wait=wait, visibility=visibility,
                                        release_with_session=release_with_session)), None)

    def take_many(self, count: int, *, wait: float | None = 0, visibility: float | None = None,
                  release_with_session: bool = False) -> list[Message]:
        """Like `take`, but returns up to `count` messages as soon as one is ready."""
        return list(map(Message, run(self._core.take_many(
            count, wait=wait, visibility=visibility, release_with_session=release_with_session))))

    def consume(self, handler: Callable[[Message], object], *, visibility: float = 30,
                retry_delay: float | None = None, stop: threading.Event | None = None,
                concurrency: int = 1, prefetch: int = 0) -> None:
        """Calls `handler` for each message until `stop` is set, also across outages.

        A return acknowledges the message. An exception redelivers it after `retry_delay` seconds;
        by default, the delay starts at one second and doubles up to five minutes. Up to
        `concurrency` handlers run at once, and up to `prefetch` more messages wait for them. The
        visibility timeouts of all these messages are extended.

        RetryLater sets the delay of one redelivery, and PermanentError makes a dead letter.

        With a `concurrency` of 1, the handler runs in the calling thread, whose Django connections
        are closed only if they have broken. Otherwise each message has a new thread, whose
        connections are closed afterwards.
        """
        def handle(message: messages.Message) -> object:
            with _django.closing_connections() if concurrency > 1 else contextlib.nullcontext():
                return handler(Message(message))

        run(self._core.consume(handle, visibility=visibility, retry_delay=retry_delay, stop=stop,
                               concurrency=concurrency, prefetch=prefetch))

    def peek(self, count: int = 10, *, dead: bool = False, after: str = "") -> list[Message]:
        """Returns ready messages, or dead letters, behind the id `after` without taking them."""
        return list(map(Message, run(self._core.peek(count, dead=dead, after=after))))
