"""How many messages a consumer asks for, or how many bytes a bulk start sends.

The C++, Go and Java libraries have the same rules.
"""

TARGET_S = 2.0  # A batch should arrive within this time.
SMALL_BATCH_BYTES = 32 << 10  # The size of such a batch is not the cause of its delay.


class BatchLimit:
    """Shrinks after a slow or failed call, and doubles after a quick one.

    `count` is always from 1 to the maximum.
    """

    def __init__(self, first: int, maximum: int, target: float = TARGET_S) -> None:
        self.count = first
        self._maximum = maximum
        self._target = target

    def arrived(self, messages: int, size: int, seconds: float) -> None:
        """`size` is the number of bytes in all messages."""
        if size <= SMALL_BATCH_BYTES or seconds <= self._target / 2:
            self.count = min(max(self.count, 2 * messages), self._maximum)
        elif seconds > self._target:
            self.count = max(int(messages * self._target / seconds), 1)

    def failed(self) -> None:
        self.count = 1
