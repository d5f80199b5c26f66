"""Refuses the values that would not take effect as written."""


def check_wait(seconds: float | None) -> None:
    """Any other negative time is probably the rest of a deadline that has passed."""
    if seconds == -1:
        raise ValueError("a wait cannot be -1 seconds; pass None to wait without a limit, or 0 to "
                         "try once")


def check_positive(name: str, value: float | None, advice: str) -> None:
    """Checks an optional value whose zero the server would read as `not given`."""
    if value is not None and not value > 0:
        raise ValueError(f"{name} must be positive, not {value}; {advice}")


def check_visibility(seconds: float | None) -> None:
    check_positive("visibility", seconds, "nack() returns a message at once")
