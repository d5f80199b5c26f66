"""The exceptions with which a handler decides about the next attempt of its task or message."""

import datetime
import math


class RetryLater(Exception):
    """Repeats the task after this many seconds, and uses none of its `max_attempts`.

    The wait counts towards `total_timeout`.
    In a queue's handler, it delays the message, and the delivery counts.
    """

    def __init__(self, seconds: float | datetime.timedelta, message: str = "") -> None:
        super().__init__(seconds, message)
        self.seconds = (seconds.total_seconds() if isinstance(seconds, datetime.timedelta)
                        else float(seconds))
        if not math.isfinite(self.seconds):
            raise ValueError(f"RetryLater needs a finite number of seconds, not {seconds}")
        if self.seconds < 0:
            raise ValueError(f"RetryLater needs zero or more seconds, not {self.seconds:g}; for a "
                             "time that may have passed, use max(0, seconds)")
        self.message = message

    def __str__(self) -> str:
        return f"retry in {self.seconds:g} s" + (f": {self.message}" if self.message else "")


class PermanentError(Exception):
    """Fails the task without another attempt. Raise it with a message, or derive a class from it.

    `PermanentError(error)` marks another exception, whose class and message the task then shows.
    In a queue's handler, it makes the message a dead letter.
    """
