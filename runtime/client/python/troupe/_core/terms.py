"""Follows the terms of an election."""

import dataclasses
from collections.abc import Awaitable, Callable

from .._errors import Closed, Error
from .._values import Json, bytes_in
from .calls import POLL_S, milliseconds
from .runner import Runner
from .session import Sessions


@dataclasses.dataclass(frozen=True)
class Term:
    """A leader's term, with the value that it has proclaimed."""

    token: int  #: It grows from term to term.
    value: bytes  #: Empty if the term ended before the server could read it.
    overrun: bool  #: Terms before this one may have been missed.


class Terms:
    """Yields the current term, and then each new term or value, until the client is closed."""

    def __init__(self, sessions: Sessions, find_lock: Callable[[str], Awaitable[tuple[str, str]]],
                 name: str) -> None:
        self._sessions = sessions
        self._find_lock = find_lock
        self._name = name
        self._last: Json = {}  # The parameters that name the last result.
        self._runner = Runner(sessions, f"the observer of {name}", drains=False)

    def __aiter__(self) -> "Terms":
        return self

    async def __anext__(self) -> Term:
        while True:
            try:
                with self._runner.idling():
                    term = await self._runner.retry(self._poll)
            except Closed:
                raise StopAsyncIteration from None
            if term is not None:
                return term

    async def _poll(self) -> Term | None:
        component, path = await self._find_lock(self._name)
        session = await self._sessions.shared()
        try:
            found = (await session.call(component, "observe", {
                "path": path, "wait_ms": milliseconds(POLL_S), **self._last})).json()
        except Error as error:
            if error.code not in ("timed_out", "cancelled"):
                raise
            return None
        self._last = {"after": found["token"], "version": found["version"]}
        return Term(int(found["token"]), bytes_in(found, "data"), found["overrun"])
