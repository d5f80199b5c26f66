"""Calls of a recipe, and the parameters that several recipes share."""

import math
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping

from .._values import Json, encode_value
from .arguments import check_wait
from .components import Component
from .session import Session

# A long wait is a series of polls, because a repeated call waits again from the start.
POLL_S = 1.0


class Calls:
    """Calls the methods of one recipe for one queue or service."""

    def __init__(self, session: Callable[[], Awaitable[Session]], component: Component,
                 **subject: str) -> None:
        self._session = session
        self._component = component
        self._subject = subject

    async def __call__(self, method: str, /, **parameters: object) -> Json:
        return await self.in_session(await self._session(), method, parameters)

    async def in_session(self, session: Session, method: str, parameters: Json,
                         key: str | None = None) -> Json:
        """Raises SessionExpired once this session is lost. The default `key` is a new one."""
        response = await session._call(self._component, method, self._subject | parameters, key)
        return response.json()

    async def repeat(self, session: Session, method: str, parameters: Json, key: str) -> Json:
        """Like `in_session`, for a call whose earlier attempts may still arrive."""
        response = await session._repeat(self._component, method, self._subject | parameters, key)
        return response.json()


def milliseconds(seconds: float | None) -> int:
    """Rounds up, because the server reads zero as `not set`."""
    return 0 if seconds is None else math.ceil(seconds * 1000)


def polls(wait: float | None, max_poll: float = POLL_S) -> Iterator[int]:
    """Yields the `wait_ms` of at least one call, until `wait` seconds have passed."""
    check_wait(wait)
    deadline = time.monotonic() + (math.inf if wait is None else wait)
    while True:
        yield milliseconds(min(max(deadline - time.monotonic(), 0), max_poll))
        if time.monotonic() >= deadline:
            return


def _message_data(value: object) -> bytes:
    if value is None:
        raise TypeError("a message cannot be None; pass bytes, a str, or a value for JSON")
    return encode_value(value)


def _dedup_field(dedup_id: str | None) -> Json:
    if dedup_id == "":
        raise ValueError("a dedup id cannot be empty; pass None for a message without one")
    return {} if dedup_id is None else {"dedup_id": dedup_id}


def batch(items: Iterable[object], dedup_ids: Iterable[str | None] | None) -> list[Json]:
    if isinstance(items, (bytes, bytearray, memoryview, str)):
        raise TypeError("expected a list of messages, not a single message")
    if isinstance(items, Mapping):
        raise TypeError("expected a list of messages, not a dict; pass [the dict] for one message, "
                        "or its values()")
    if isinstance(dedup_ids, str):
        raise TypeError("expected a list with a dedup id for each message, not a single id")
    if dedup_ids is None:
        return [{"data": _message_data(data)} for data in items]
    return [{"data": _message_data(data), **_dedup_field(dedup_id)}
            for data, dedup_id in zip(items, dedup_ids, strict=True)]


def given(**parameters: object) -> Json:
    """Returns the parameters that are not None."""
    return {name: value for name, value in parameters.items() if value is not None}
