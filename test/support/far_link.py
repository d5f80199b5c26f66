"""A slow link between two groups of hosts. It needs no netem, which some kernels lack."""

import collections
import fcntl
import os
import select
import struct
import threading
import time
from collections.abc import Iterable

from .network import ip

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


def open_tap(name: str, bridge: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    ip("link", "set", name, "master", bridge, "up")
    return device


class FarLink:
    """Moves members of a `Network` to a second bridge, and carries the frames between the two.

    Each frame takes `delay_s`, and keeps its order. While `is_cut`, all frames are dropped.
    """

    def __init__(self, members: Iterable[int], delay_s: float) -> None:
        self.delay_s, self.is_cut = delay_s, False
        self._closed = threading.Event()
        ip("link", "add", "far", "up", "type", "bridge")
        for member in members:
            ip("link", "set", f"member{member}", "master", "far")
        self._taps = open_tap("to-far", "members"), open_tap("to-near", "far")
        self._carrier = threading.Thread(target=self._carry, daemon=True)
        self._carrier.start()

    def _carry(self) -> None:
        frames: collections.deque[tuple[float, int, bytes]] = collections.deque()
        other = dict(zip(self._taps, reversed(self._taps), strict=True))
        while not self._closed.is_set():
            wait_s = min(0.1, max(0.0, frames[0][0] - time.monotonic())) if frames else 0.1
            for source in select.select(self._taps, [], [], wait_s)[0]:
                frame = os.read(source, 1 << 16)
                frames.append((time.monotonic() + self.delay_s, other[source], frame))
            while frames and frames[0][0] <= time.monotonic():
                _, sink, frame = frames.popleft()
                if not self.is_cut:
                    os.write(sink, frame)

    def close(self) -> None:
        self._closed.set()
        self._carrier.join()
        for device in self._taps:
            os.close(device)
        ip("link", "delete", "far")
