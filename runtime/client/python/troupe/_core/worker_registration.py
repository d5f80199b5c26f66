"""A worker's registration with the scheduler, and its calls."""

import os
import re
import socket
from collections.abc import Callable
from pathlib import Path

from .._errors import Closed, Error, NoAuth, OlderServer
from .._fork import Origin
from .._lifecycle import INTERRUPTIONS
from .._log import log
from .._values import Json, unique_key
from .components import Component
from .session import RenewedSession, Session, Sessions
from .transport import Request
from .worker_load import Load, LoadMeter
from .worker_slots import Offer

SESSION_CHECK_S = 0.25
READS = ("describe_task", "read_results")  # These methods need no registered worker.
PREFIX = r"[A-Za-z0-9_-]{1,40}"


def _unique_name(prefix: str) -> str:
    return f"{prefix}-{os.getpid()}-{unique_key()[:6]}"


class Registration:
    """A worker's name, and the session that has it. The name is unique, and outlasts sessions."""

    def __init__(self, sessions: Sessions, component: Component, settings: Json,
                 secrets_dir: Path | None, name_prefix: str, load: Load) -> None:
        #: In which the worker has last registered. None before the first registration.
        self.session: Session | None = None
        self.port = sessions.port
        self.origin = Origin()
        self.secrets_dir = secrets_dir
        self._sessions = sessions
        self._is_draining = False  # As the scheduler knows it.
        # A lost session would keep the name, and get new tasks, until it expires.
        self._own = RenewedSession(sessions, deletes_lost=True)
        self._component = component
        self._settings = settings
        host = re.sub(r"[^A-Za-z0-9]", "-", socket.gethostname())[:40]
        self._name = _unique_name(name_prefix or host)
        self._has_own_prefix = bool(name_prefix)
        self._closed = self.port.event()
        self.load = LoadMeter(self.port, load, self._closed)
        self._sent_load: int | None = None  # None if the last registration has failed.
        self.offer = Offer(0)  #: Of the last registration, even if that has failed.
        self._blocked_session: Session | None = None  # The last one that the log has named.

    @property
    def has_new_load(self) -> bool:
        return self.load.value != self._sent_load

    async def renew(self, is_draining: bool, offer: Callable[[], Offer]) -> Session:
        """Registers if the session or the record has changed. It has one caller."""
        self._warn_if_blocked()
        session = await self._own()
        sent, self.offer = self.offer, offer()
        if (session, is_draining) != (self.session, self._is_draining):
            if self.session is None:
                await self._claim_name(session)
            await self._register(session, is_draining)
            self.session, self._is_draining = session, is_draining
        elif self.has_new_load or self.offer != sent:
            is_retry = self._sent_load is None
            try:
                await self._register(session, is_draining)
            except INTERRUPTIONS:
                raise
            except Error as error:  # For example, a quota is full.
                if not is_retry:
                    log.warning("the worker goes on, but cannot update its load or slots: %s",
                                error)
        return session

    async def _claim_name(self, session: Session) -> None:
        """A team owns only the names that begin with its own, so that is the second choice."""
        async def claim() -> None:
            # A server checks settings more strictly than a record. They lack the features, so the
            # worker takes no task yet.
            await self.call_in(session, "register", **self._settings, draining=True)

        if self._has_own_prefix:
            return await claim()
        try:
            try:
                await claim()
            except NoAuth:
                if not (user := await self._user()):
                    raise
                self._name = _unique_name(user)
                await claim()
        except NoAuth as error:
            error.args = (f"{error}, or pass a name_prefix that the user owns",)
            raise

    async def _user(self) -> str:
        """Returns "" unless the client has a user whose name can begin that of a worker."""
        reply = await self._sessions._transport.send(Request("GET", "/v1/identity", is_write=False))
        return next((str(each["id"]) for each in reply.json()["identities"]
                     if each["scheme"] == "user" and re.fullmatch(PREFIX, each["id"])), "")

    def _warn_if_blocked(self) -> None:
        session = self.session
        if session and session is not self._blocked_session and session.lost and session._blocked_s:
            self._blocked_session = session
            log.warning("the worker %s has lost its session, because this process was blocked for "
                        "at least %.0f s, so its tasks may run again; if the function holds the "
                        "interpreter lock or blocks the event loop, pass processes=True, or raise "
                        "session_timeout", self._name, session._blocked_s)

    async def _register(self, session: Session, is_draining: bool) -> None:
        load, self._sent_load = self.load.value, None
        await self.call_in(session, "register", record=self._record(is_draining, load))
        self._sent_load = load

    def _record(self, is_draining: bool, load: int) -> str:
        secrets = "" if self.secrets_dir is None else ",secrets,masking"
        fields: Json = {**self._settings, **self.offer.fields(), "load": load,
                        "draining": "yes" if is_draining else "no",
                        "features": f"env{secrets},no-commands,next-task,brief-polls"}
        for resource in fields.pop("resources"):
            fields[f"resource-{resource['name']}"] = resource["amount"]
        return "".join(f"{key}: {','.join(value) if isinstance(value, list) else value}\n"
                       for key, value in fields.items())

    async def call_in(self, session: Session, method: str, /, **parameters: object) -> Json:
        if method not in READS:
            parameters["worker"] = self._name
        try:
            return (await session.call(self._component, method, parameters)).json()
        except NoAuth:  # The scheduler's answer to a session that no longer has the name.
            await session._confirm()
            raise

    async def call(self, method: str, /, **parameters: object) -> Json:
        """Repeats the call until it is answered, also in the sessions of later registrations."""
        has_warned = False
        while True:
            if self.origin.is_inherited:
                if method not in READS:
                    raise Closed("the worker belongs to the parent process")
                return await self.call_in(await self._sessions.shared(), method, **parameters)
            if (session := self.session) is not None and not session.lost:
                try:
                    return await self.call_in(session, method, **parameters)
                except OlderServer as error:
                    if not has_warned:
                        log.warning("the worker waits until the server accepts its call of %s: %s",
                                    method, error)
                    has_warned = True
                except INTERRUPTIONS as error:  # The worker's loop reports the outage.
                    log.info("the worker repeats its call of %s: %s", method, error)
            if await self.port.wait(self._closed, SESSION_CHECK_S):
                raise Closed("the worker has ended")

    async def close(self) -> None:
        self._closed.set()
        await self._own.close()
