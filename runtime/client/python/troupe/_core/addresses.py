"""The addresses behind one URL, and the order in which new connections try them."""

import ipaddress
import time
import urllib.parse

from .. import _lazy
from .._tls import rejection
from .port import Address, Connection, Member, Port


class Addresses:
    """Threads share it without a mutex, because any order of the addresses is valid."""

    def __init__(self, port: Port, member: Member, lookup_timeout: float) -> None:
        self._port = port
        self._lookup_timeout = lookup_timeout  # It applies while no address is known.
        parts = urllib.parse.urlsplit(f"//{member.host}")
        self._host = parts.hostname or ""
        self._number = parts.port or (443 if member.uses_tls else 80)
        self._known: list[str] = []  # From the last successful lookup. The first one is in use.

    def __len__(self) -> int:
        return len(self._known)

    def advance(self) -> None:
        """Makes the address in use the last to try."""
        self._known = _rotated(self._known, 1)

    async def connect(self, member: Member, timeout: float,
                      tls: "_lazy.ssl.SSLContext | None") -> Connection:
        """Looks up the name, and connects to the first address that accepts. Raises OSError."""
        await self._look_up(timeout / 3 if self._known else self._lookup_timeout)
        order = self._known
        index, connection = await self._connect_any(member, order, timeout, tls)
        if index:
            self._known = _rotated(order, index)
        return connection

    async def connect_spare(self, member: Member, skip: int, timeout: float,
                            tls: "_lazy.ssl.SSLContext | None") -> Connection:
        """Starts `skip` addresses further on. It changes no order, and repeats no lookup."""
        if not self._known:
            await self._look_up(timeout)
        return (await self._connect_any(member, _rotated(self._known, skip), timeout, tls))[1]

    async def _look_up(self, timeout: float) -> None:
        """Keeps the last addresses while the name server fails."""
        try:
            found = ([self._host] if _is_numeric(self._host) else
                     await self._port.resolve(self._host, timeout))
        except OSError:
            if not self._known:
                raise
            return
        self._known = [each for each in dict.fromkeys(self._known + found) if each in found]

    async def _connect_any(self, member: Member, order: list[str], timeout: float,
                           tls: "_lazy.ssl.SSLContext | None") -> tuple[int, Connection]:
        deadline = time.monotonic() + timeout
        failure: OSError = TimeoutError("timed out")
        for index, host in enumerate(order):
            if (remaining := deadline - time.monotonic()) <= 0:
                break
            # A silent address leaves half of the time to the others.
            share = remaining if index == len(order) - 1 else remaining / 2
            try:
                return index, await self._port.connect(member, Address(host, self._number),
                                                       share, tls)
            except OSError as error:
                if not rejection(failure):
                    failure = error
        raise failure


def _rotated(items: list[str], steps: int) -> list[str]:
    steps %= len(items) or 1
    return items[steps:] + items[:steps]


def _is_numeric(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True
