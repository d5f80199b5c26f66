"""The clock of the deadlines that a server also counts."""

import time


def now() -> float:
    """Reads a clock that runs on while the machine is suspended, as the server's does."""
    clock = getattr(time, "CLOCK_BOOTTIME", None)
    return time.monotonic() if clock is None else time.clock_gettime(clock)
