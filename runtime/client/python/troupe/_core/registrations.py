"""Keeps a client's service instances registered after a lost session or a replacement."""

import dataclasses
import functools

from .._errors import AuthFailed, Closed, Error, NoNode, SessionExpired, Stopped
from .._fork import reset_in_children
from .._log import log
from .._values import Json
from .components import Component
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
    session: Session | None  # That of the last `register`; None after its loss.
    runner: Runner
    token: str  # Identifies the last registration.
    is_in_doubt: bool = False  # An unanswered call may have changed the token.
    is_replaced: bool = False  # Another registration has the id.
    refusal: str = ""  # The code of the last logged error, which is not logged again.

    async def is_registered(self, key: InstanceKey) -> bool:
        if self.session is None:
            return False
        try:
            instance = await self.call.in_session(self.session, "get", {"id": key.id})
        except NoNode:
            await self.session._confirm()
            return False
        if instance["token"] not in ("0", self.token):
            return False
        self.request["weight"] = instance["weight"]
        return True

    async def resume(self, key: InstanceKey, session: Session) -> None:
        """Raises NoNode if the instance has been deregistered."""
        self.is_in_doubt = True
        request = self.request | {"resumes": self.token}
        token = (await self.call.in_session(session, "register", request))["token"]
        was_replaced, self.is_replaced = self.is_replaced, token == self.token
        self.session, self.token, self.is_in_doubt, self.refusal = session, token, False, ""
        if not self.is_replaced:
            log.warning("%s is registered again", key)
        elif not was_replaced:
            log.warning("another registration has replaced %s, which returns when that one ends",
                        key)


class Registrations:
    """One job checks all instances of the client, and ends when there are none.

    It reads each instance every second, and resumes a registration that is gone. The server then
    decides whether the instance returns, waits for its id, or has been deregistered.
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

    async def register(self, component: Component, service: str, request: Json) -> str:
        """Registers an instance, and returns its id. An instance with a TTL needs no care."""
        async def add() -> str:
            results = await call.in_session(session, "register", request)
            key = InstanceKey(str(component), service, results["id"])
            self._kept.pop(key, None)
            if not request["ttl_ms"]:
                # No caller could handle MaxOutageExceeded, and the service itself is still alive.
                runner = Runner(self._sessions, str(key), lambda: key not in self._kept,
                                drains=False, obeys_max_outage=False)
                self._kept[key] = _Kept(call, request, session, runner, results["token"])
                if not self._has_job:
                    self._sessions.port.spawn(self._run(), "troupe-service")
                    self._has_job = True
            return key.id

        call = Calls(self._sessions.shared, component, service=service)
        session = await self._sessions.shared()
        return await self._mutex.run(add)

    async def forget(self, key: InstanceKey) -> str | None:
        """Returns the token of the client's own registration, if it is known."""
        async def remove() -> str | None:
            kept = self._kept.pop(key, None)
            return None if kept is None or kept.is_in_doubt else kept.token
        return await self._mutex.run(remove)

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
        async def resume() -> None:
            if self._kept.get(key) is kept:
                await kept.resume(key, session)

        try:
            if not await kept.is_registered(key):
                session = await self._sessions.shared()
                await self._mutex.run(resume)
        except SessionExpired:
            kept.session = None
            raise

    async def _handle_refusal(self, key: InstanceKey, kept: _Kept, error: Error) -> None:
        async def remove() -> None:
            if self._kept.get(key) is kept:
                del self._kept[key]
                log.warning("%s will not be registered again: %s", key,
                            "another client has deregistered it" if is_deregistered else error)

        is_deregistered = isinstance(error, NoNode)
        if is_deregistered or isinstance(error, AuthFailed):
            await self._mutex.run(remove)
        elif error.code != kept.refusal:
            kept.refusal = error.code
            log.error("cannot keep %s registered, and will keep trying: %s", key, error)
