"""The decisions that all long-running helpers share: when to retry, and what a SIGTERM means.

Nothing here blocks or reads a clock. `_core/runner.py` carries the decisions out.
"""

import dataclasses
import enum
import random
from collections.abc import Callable

from ._errors import (MaxOutageExceeded, OlderServer, OutcomeUnknown, SessionExpired, Stopped,
                      Unavailable)

#: The errors after which a call can be repeated in the same session. A helper waits for an
#: upgrade as it does for the end of an outage.
CONNECTION_ERRORS = (Unavailable, OutcomeUnknown, OlderServer)
#: The errors after which a helper can continue, in a new session if necessary.
INTERRUPTIONS = (*CONNECTION_ERRORS, SessionExpired)

FIRST_BACKOFF_S = 0.1
MAX_BACKOFF_S = 2.0
REMINDER_INTERVAL_S = 60.0


@dataclasses.dataclass(frozen=True)
class Limits:
    """The client's settings that bound a helper's retries, in seconds."""

    session_timeout: float
    max_outage: float | None = None  # None sets no limit.
    is_timeout_stated: bool = False  # The program has chosen `session_timeout`.


class Intent(enum.Enum):
    """The purpose of a call, which decides how long it is repeated."""

    WORK = enum.auto()  # It asks for work, so a stop ends its retries.
    FINISH = enum.auto()  # It records finished work, so `stop` allows it one session timeout.


class Outage:
    """Follows one helper's failed and successful calls. Times are seconds of a monotonic clock."""

    def __init__(self, subject: str, limits: Limits, report: Callable[[str], object]) -> None:
        self._subject = subject
        self._limits = limits
        self._report = report
        self._since: float | None = None  # None while calls succeed.
        self._reported_at = 0.0
        self._backoff = FIRST_BACKOFF_S

    def succeeded(self, now: float) -> None:
        if self._since is not None:
            self._report(f"{self._subject} has reconnected after {now - self._since:.1f} s")
        self._since, self._backoff = None, FIRST_BACKOFF_S

    def failed(self, error: Exception, now: float, intent: Intent, is_stopping: bool) -> float:
        """Returns the pause before the next attempt, or raises Stopped or MaxOutageExceeded."""
        is_new = self._since is None
        if self._since is None:
            self._since = now
        duration, max_outage = now - self._since, self._limits.max_outage
        if is_stopping and intent is Intent.WORK:
            self._report(f"{self._subject} stops without a connection: {error}")
            raise Stopped(f"{self._subject} was stopped during an outage: {error}") from error
        if is_stopping and duration >= self._limits.session_timeout:
            self._report(f"{self._subject} stops before it could report its last work, which may "
                         f"run again: {error}")
            raise Stopped(f"{self._subject} was stopped during an outage: {error}") from error
        if max_outage is not None and duration >= max_outage:
            raise MaxOutageExceeded(f"{self._subject} could not reconnect within max_outage "
                                    f"({max_outage:g} s): {error}") from error
        if is_new:
            self._reported_at = now
            self._report(f"{self._subject} is reconnecting: {error}")
        elif now - self._reported_at >= REMINDER_INTERVAL_S:
            self._reported_at = now
            self._report(f"{self._subject} is still reconnecting after {duration:.0f} s: {error}")
        # A new leader keeps the old session's znodes for one timeout. The helper must be back then.
        ceiling = min(self._backoff, self._limits.session_timeout / 4)
        self._backoff = min(2 * self._backoff, MAX_BACKOFF_S)
        pause = random.uniform(ceiling / 2, ceiling)
        return pause if max_outage is None else min(pause, max_outage - duration)


class Phase(enum.Enum):
    """How far SIGTERMs have taken the process. The value is the line for the log."""

    RUNNING = ""
    DRAINING = "received SIGTERM: finishing the work in progress; a second SIGTERM stops it"
    ABORTING = "received a second SIGTERM: stopping without finishing the work in progress"

    def after_signal(self) -> "Phase":
        return Phase.DRAINING if self is Phase.RUNNING else Phase.ABORTING
