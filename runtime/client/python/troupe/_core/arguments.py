"""Warnings about arguments that are accepted, but do not take effect as written."""

import inspect
import warnings


def warn(text: str, category: type[Warning] = UserWarning) -> None:
    """Names the application's line, which is at another depth in each client."""
    level, frame = 1, inspect.currentframe()
    while frame is not None and frame.f_globals.get("__name__", "").startswith("troupe."):
        level, frame = level + 1, frame.f_back
    warnings.warn(text, category, stacklevel=level)


def check_wait(seconds: float | None) -> None:
    """Any other negative time is probably the rest of a deadline that has passed."""
    if seconds == -1:
        warn("a wait of -1 seconds tries only once; pass None to wait without a limit")


def check_visibility(seconds: float | None) -> None:
    if seconds == 0:
        warn("a visibility of 0 hides the message for the mount's default time; nack() returns a "
             "message at once")
