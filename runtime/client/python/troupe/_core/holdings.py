"""The messages that a queue's consumer holds, and the rules for its next step.

Nothing here blocks or reads a clock. `consumer.py` carries the steps out. The Go and Java libraries
have the same rules.
"""

import collections
import dataclasses
import enum
import math

from .batch_limit import TARGET_S, BatchLimit
from .messages import MAX_BATCH, Message
from .session import Session

FIRST_BATCH = 16  # On a slow link, a larger one could outlast its visibility timeout.
MAX_ACK_DELAY_S = 0.05  # An ack waits this long for a take that can carry it.
REFUSAL_MEMORY_S = 60.0  # After a refusal of acks inside a take, they go alone for this long.
MAX_STALL_S = 30  # Prefetched messages go back if no handler has begun or ended for this long.


@dataclasses.dataclass(frozen=True)
class Settings:
    """The options of `Queue.consume`."""

    visibility: float
    retry_delay: float | None
    concurrency: int
    prefetch: int

    def __post_init__(self) -> None:
        if self.visibility <= 0 or (self.retry_delay or 0) < 0:
            raise ValueError("visibility must be positive, and retry_delay must not be negative")
        if self.concurrency < 1 or self.prefetch < 0:
            raise ValueError("concurrency must be at least 1, and prefetch must not be negative")

    @property
    def is_serial(self) -> bool:
        """Whether the consumer holds one message at most, so that no two of its steps overlap."""
        return self.concurrency == 1 and self.prefetch == 0


class Phase(enum.IntEnum):
    """A consumer only moves to later phases."""

    TAKING = enum.auto()
    DRAINING = enum.auto()  # It takes nothing, and releases the prefetched messages.
    ABORTING = enum.auto()  # It also starts no handler, and releases all waiting messages.
    ABANDONED = enum.auto()  # It begins no further call. The server takes the messages back.


@dataclasses.dataclass(eq=False)
class Delivery:
    message: Message
    is_alone: bool  # The server has marked the message, because it may crash its consumer.
    session: Session  # Its end returns the message.
    confirmed_at: float  # The visibility timeout began no earlier.
    is_prefetched: bool = False  # It could not start when it arrived.
    needs_extension: bool = True  # False once the message is lost, handled or released.


@dataclasses.dataclass(frozen=True)
class Take:
    count: int
    acks: list[Delivery]
    waits: bool


@dataclasses.dataclass(frozen=True)
class Extension:
    deliveries: list[Delivery]


@dataclasses.dataclass(frozen=True)
class Release:
    deliveries: list[Delivery]


Request = Take | Extension | Release
Turn = Delivery | Request | list[Delivery]  # A handler, a request, or separate acks.


class Holdings:
    """A message is waiting, then running, then finished, and then in a call that acknowledges it.

    The server delivers a group's next message only after the last one, so any order of the
    handlers keeps the groups in order.
    """

    def __init__(self, settings: Settings) -> None:
        self.phase = Phase.TAKING
        self.batch = BatchLimit(FIRST_BATCH, MAX_BATCH, min(TARGET_S, settings.visibility / 4))
        self._settings = settings
        self._waiting: collections.deque[Delivery] = collections.deque()
        self._running: set[Delivery] = set()  # A failed message stays until its nack is answered.
        self._finished: list[Delivery] = []
        self._acks_due = 0.0  # When `_finished` stops waiting for a take.
        self._returning = 0  # The messages in calls of `ack` and `release`.
        self._take: Take | None = None  # In progress.
        self._was_empty = False  # The last take.
        self._acks_refused_until = -math.inf
        self._progress_at = 0.0  # When messages last arrived, or a handler last began or ended.
        self._is_slow = False  # After a stall, nothing is prefetched until a handler ends sooner.

    def advance(self, phase: Phase) -> None:
        self.phase = max(self.phase, phase)

    @property
    def is_done(self) -> bool:
        return self.phase is Phase.ABANDONED or (
            self.phase is not Phase.TAKING and not (self._waiting or self._take or self._started))

    @property
    def has_acks(self) -> bool:
        return bool(self._finished or self._returning or self._take and self._take.acks)

    @property
    def is_taking(self) -> bool:
        return self._take is not None

    @property
    def _started(self) -> int:
        """The number of held messages that are neither waiting nor in the take."""
        return len(self._running) + len(self._finished) + self._returning

    def start(self, now: float) -> Delivery | None:
        """Returns the message whose handler is due. `end` must follow."""
        if (not self._waiting or self.phase >= Phase.ABORTING
                or len(self._running) >= self._settings.concurrency):
            return None
        first = self._waiting[0]
        if first.is_alone and self._started:
            return None
        if first.is_prefetched and (self.phase is Phase.DRAINING or self._is_in_doubt(first, now)):
            return None
        self._running.add(self._waiting.popleft())
        self._progress_at = now
        return first

    def end(self, delivery: Delivery, needs_ack: bool, now: float) -> None:
        self._running.remove(delivery)
        self._is_slow = self._is_slow and now - self._progress_at >= MAX_STALL_S
        self._progress_at = now
        if needs_ack:
            if not self._finished:
                self._acks_due = now + MAX_ACK_DELAY_S
            self._finished.append(delivery)

    def next_request(self, now: float) -> Request | None:
        """Returns the call that supplies or removes waiting messages. Only one runs at a time."""
        if self._take is not None:
            return None
        if self.phase is not Phase.TAKING:
            return self._begin_release()
        if not self._waiting:
            return self._begin_take(now)
        first = self._waiting[0]
        if first.is_prefetched and self._running and now - self._progress_at >= MAX_STALL_S:
            self._is_slow = True
            return self._begin_release()
        if first.is_prefetched and self._is_in_doubt(first, now):
            return Extension(self._extendable())
        return None

    def next_turn(self, now: float) -> Turn | None:
        """Returns the next step of a serial consumer."""
        return self.start(now) or self.next_request(now) or self.begin_acks(now)

    def _begin_take(self, now: float) -> Take | None:
        acks = self._finished[:MAX_BATCH] if now >= self._acks_refused_until else []
        prefetch = 0 if self._is_slow else self._settings.prefetch
        room = self._settings.concurrency + prefetch - self._started + len(acks)
        if room <= 0 or any(delivery.is_alone for delivery in self._running):
            return None
        # A waiting take forces the next acks into calls of their own.
        waits = not acks and (self._was_empty or not self._started)
        del self._finished[:len(acks)]
        self._take = Take(min(room, self.batch.count), acks, waits)
        return self._take

    def end_take(self, deliveries: list[Delivery], now: float) -> None:
        assert not self._waiting
        if deliveries:
            self._progress_at = now
            self.batch.arrived(len(deliveries), sum(len(each.message.data) for each in deliveries),
                               now - deliveries[0].confirmed_at)
        free = self._settings.concurrency - len(self._running)
        for index, delivery in enumerate(deliveries):
            delivery.is_prefetched = index >= free or delivery.is_alone and self._started > 0
        self._waiting.extend(deliveries)
        self._take, self._was_empty = None, not deliveries

    def fail_take(self, were_acks_refused: bool, now: float) -> None:
        """Leaves the take's acks to `begin_acks`."""
        assert self._take is not None
        if self._take.acks:
            self._finished[:0], self._acks_due = self._take.acks, now
        if were_acks_refused:
            self._acks_refused_until = now + REFUSAL_MEMORY_S
        self._take = None

    def _begin_release(self) -> Release | None:
        released = [delivery for delivery in self._waiting
                    if delivery.is_prefetched or self.phase >= Phase.ABORTING]
        for delivery in released:
            delivery.needs_extension = False
            self._waiting.remove(delivery)
        self._returning += len(released)
        return Release(released) if released else None

    def ack_delay(self, now: float) -> float:
        """Returns the seconds for which the finished messages may still wait for a take."""
        if not self._finished:
            return math.inf
        if self.phase is not Phase.TAKING or self._take is not None and self._take.waits:
            return 0
        if self._waiting[0].is_alone if self._waiting else now < self._acks_refused_until:
            return 0
        return max(self._acks_due - now, 0)

    def begin_acks(self, now: float) -> list[Delivery] | None:
        """Returns the messages that need a call of `ack`. `end_return` must follow."""
        if self.ack_delay(now) > 0:
            return None
        acks, self._finished = self._finished[:MAX_BATCH], self._finished[MAX_BATCH:]
        self._returning += len(acks)
        return acks

    def end_return(self, deliveries: list[Delivery]) -> None:
        """Ends a call of `ack` or `release`, whatever its outcome is."""
        self._returning -= len(deliveries)
        assert self._returning >= 0

    def due_for_extension(self, now: float) -> list[Delivery]:
        """Returns all messages if one is due. An extension also moves them to a new session."""
        deliveries = self._extendable()
        is_due = any(delivery.session.lost
                     or now - delivery.confirmed_at >= self._settings.visibility / 3
                     for delivery in deliveries)
        return deliveries if is_due else []

    def lose(self, delivery: Delivery) -> bool:
        """Drops a message that cannot be extended. Returns whether it was still waiting."""
        delivery.needs_extension = False
        was_waiting = delivery in self._waiting
        if was_waiting:
            self._waiting.remove(delivery)
        return was_waiting

    def _extendable(self) -> list[Delivery]:
        return [delivery for delivery in (*self._running, *self._waiting)
                if delivery.needs_extension]

    def _is_in_doubt(self, delivery: Delivery, now: float) -> bool:
        """Whether another consumer may get the message before the next extension."""
        return delivery.session.lost or now - delivery.confirmed_at >= self._settings.visibility / 2
