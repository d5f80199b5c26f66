"""Keeps a client's service instances registered when their session is lost."""

import dataclasses
import functools

from .._errors import AuthFailed, Closed, Error, NoNode, SessionExpired, Stopped
from .._fork import reset_in_children
from .._log import log
from .._values import Json
from .calls import POLL_S, Calls
from .runner import Runner
from .session import Session, Sessions


@dataclasses.dataclass(frozen=True)
class InstanceKey:
    component: str
    service: str
    id: str

    def __str__(self) -> str:
        return f"the instance {self.id} of the service {self.service}"


@dataclasses.dataclass
class _Kept:
    call: Calls
    request: Json  # The parameters of `register`, with the last known weight.
    session: Session | None  # The owner of the instance's znode; None after its loss.
    runner: Runner
    refusal: str = ""  # The code of the last logged error, which is not logged again.


class Registrations:
    """One job checks all instances of the client, and ends when there are none.

    It reads each instance every second, because only then can it tell an instance that an operator
    has deregistered from one that has disappeared with its session.
    """

    def __init__(self, sessions: Sessions) -> None:
        self._sessions = sessions
        # Held during each registration, so that the job cannot undo a later call's effect.
        self._mutex = sessions.port.mutex()
        self._kept: dict[InstanceKey, _Kept] = {}
        self._has_job = False
        reset_in_children(self)

    def _forget_parent(self) -> None:
        self._kept, self._has_job = {}, False

    async def register(self, component: str, service: str, request: Json) -> str:
        """Registers an instance, and returns its id. An instance with a TTL needs no care."""
        async def add() -> str:
            key = InstanceKey(component, service,
                              (await call.in_session(session, "register", request))["id"])
            self._kept.pop(key, None)
            if not request["ttl_ms"]:
                # No caller could handle MaxOutageExceeded, and the service itself is still alive.
                runner = Runner(self._sessions, str(key), lambda: key not in self._kept,
                                drains=False, obeys_max_outage=False)
                self._kept[key] = _Kept(call, request, session, runner)
                if not self._has_job:
                    self._sessions.port.spawn(self._run(), "troupe-service")
                    self._has_job = True
            return key.id

        call = Calls(self._sessions.shared, component, service=service)
        session = await self._sessions.shared()
        return await self._mutex.run(add)

    async def forget(self, key: InstanceKey) -> None:
        async def remove() -> None:
            self._kept.pop(key, None)
        await self._mutex.run(remove)

    def set_weight(self, key: InstanceKey, weight: int) -> None:
        if (kept := self._kept.get(key)) is not None:
            kept.request["weight"] = weight

    async def _run(self) -> None:
        async def list_or_end() -> list[tuple[InstanceKey, _Kept]]:
            self._has_job = bool(self._kept)
            return list(self._kept.items())

        while not await self._sessions.port.wait(self._sessions.closed, POLL_S):
            if not (instances := await self._mutex.run(list_or_end)):
                return
            for key, kept in instances:
                try:
                    await kept.runner.retry(functools.partial(self._check, key, kept))
                except Stopped:  # The application has deregistered the instance.
                    continue
                except Closed:
                    return
                except Error as error:
                    await self._handle_refusal(key, kept, error)

    async def _check(self, key: InstanceKey, kept: _Kept) -> None:
        if kept.session is None:
            await self._register_again(key, kept)
            return
        try:
            try:
                instance = await kept.call.in_session(kept.session, "get", {"id": key.id})
            except NoNode:
                await kept.session._confirm()
                raise
        except SessionExpired:
            kept.session = None
            raise
        kept.request["weight"] = instance["weight"]

    async def _register_again(self, key: InstanceKey, kept: _Kept) -> None:
        async def add() -> None:
            if self._kept.get(key) is kept:
                await kept.call.in_session(session, "register", kept.request)
                kept.session, kept.refusal = session, ""
                log.warning("%s is registered again", key)

        session = await self._sessions.shared()
        await self._mutex.run(add)

    async def _handle_refusal(self, key: InstanceKey, kept: _Kept, error: Error) -> None:
        async def remove() -> None:
            if self._kept.get(key) is kept:
                del self._kept[key]
                log.warning("%s will not be registered again: %s", key,
                            "another client has deregistered it" if is_deregistered else error)

        is_deregistered = isinstance(error, NoNode) and kept.session is not None
        if is_deregistered or isinstance(error, AuthFailed):
            await self._mutex.run(remove)
        elif error.code != kept.refusal:
            kept.refusal = error.code
            log.error("cannot %s %s, and will keep trying: %s",
                      "register" if kept.session is None else "read", key, error)
