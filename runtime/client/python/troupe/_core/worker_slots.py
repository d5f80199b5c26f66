"""A worker's slots, and the functions that occupy one after their attempt has left the inbox."""

import dataclasses
import enum
import math
import threading
import time

from .._fork import PerProcess
from .._log import log
from .port import Port

HUNG_AFTER_S = 3.0  # A function that returns this soon after its cancellation is not hung.
MAX_NAMED_TASKS = 8
NO_SLOT_NOTE = "the worker has returned the task, because hung handlers occupy its slots"


class Stage(enum.Enum):
    """An attempt only moves to later stages."""

    WAITING = enum.auto()  # It has no slot yet.
    STARTING = enum.auto()  # It has a slot, and its function has not begun.
    RUNNING = enum.auto()
    OVER = enum.auto()  # Its function has returned, or will not begin.


@dataclasses.dataclass(eq=False)
class Progress:
    """The state of one attempt, as far as it concerns the slots."""

    task: str
    stage: Stage = Stage.WAITING
    cancelled_at: float = math.inf
    is_withdrawn: bool = False  # The scheduler has ended the attempt.
    is_hung: bool = False


@dataclasses.dataclass(frozen=True)
class Offer:
    """The part of a worker's record that describes its slots."""

    slots: int
    hung: tuple[str, ...] = ()  # The tasks of the hung functions, the oldest first.

    def fields(self) -> dict[str, object]:
        if not self.hung:
            return {"slots": self.slots}
        return {"slots": self.slots, "hung-slots": len(self.hung),
                "hung": ",".join(self.hung[:MAX_NAMED_TASKS])}


class Slots:
    """Outlasts a worker's `run`, as a hung function does."""

    def __init__(self, port: Port, count: int) -> None:
        self.count = count
        self.semaphore = port.mutex(count)
        self._mutex = PerProcess(threading.Lock)
        self._lingering: list[Progress] = []

    @property
    def has_lingering(self) -> bool:
        """Whether the offer may change without any change of the inbox."""
        return bool(self._lingering)

    def note_withdrawal(self, attempt: Progress) -> None:
        """The scheduler no longer counts the slot of this cancelled attempt."""
        attempt.is_withdrawn = True
        if attempt.stage in (Stage.STARTING, Stage.RUNNING):
            with self._mutex():
                self._lingering.append(attempt)

    def offer(self) -> Offer:
        """Also logs each function that has become hung, or has returned since."""
        with self._mutex():
            for attempt in list(self._lingering):
                self._review(attempt)
            hung = tuple(attempt.task for attempt in self._lingering if attempt.is_hung)
        assert len(hung) <= self.count
        return Offer(self.count - len(hung), hung)

    def _review(self, attempt: Progress) -> None:
        overrun = time.monotonic() - attempt.cancelled_at
        if attempt.stage is Stage.OVER:
            self._lingering.remove(attempt)
            if attempt.is_hung:
                log.warning("the function of task %s has returned %.0f s after its cancellation, "
                            "so its slot is free again", attempt.task, overrun)
        elif attempt.stage is Stage.RUNNING and overrun >= HUNG_AFTER_S and not attempt.is_hung:
            attempt.is_hung = True
            log.warning("the function of task %s has not returned %.0f s after its cancellation, "
                        "and still occupies a slot; give its blocking calls a timeout, or restart "
                        "the worker", attempt.task, overrun)
