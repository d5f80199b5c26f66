"""A session, its keepalives, and the requests that are sent with it."""

import contextlib
import dataclasses
import functools
import math
import re
import threading
import time
import urllib.parse
import weakref

from .._errors import AuthFailed, Closed, Error, OutcomeUnknown, SessionExpired
from .._fork import Origin, PerProcess
from .._lifecycle import Limits
from .._log import log
from .._values import Json, encode_json, unique_key, wait_seconds
from .clock import now
from .components import TYPE_HEADER, Component, Default
from .grants import is_grant
from .idling import prolonged
from .own_job import task_header
from .transport import FAILURES, JSON_CONTENT, MAX_BACKOFF_S, RETRY, Request, Response, Transport

CLOSE_TIMEOUT_S = 3.0
SPARE_KEEPALIVES = 10  # At most so many start in the second half of a session's timeout.
KEEPALIVE = Request("POST", "/v1/sessions/keepalive", is_write=False)
EPHEMERAL = re.compile(rb'"ephemeral": ?true')  # In the body of a transaction.


@functools.lru_cache
def _call_target(component: str, method: str) -> str:
    names = "/".join(urllib.parse.quote(name, safe="") for name in (component, method))
    return f"/v1/recipes/{names}"


def recipe_headers(recipe_type: str) -> dict[str, str]:
    return JSON_CONTENT | task_header() | ({TYPE_HEADER: recipe_type} if recipe_type else {})


def call_request(component: Component, method: str, parameters: Json, body: bytes | None = None,
                 is_write: bool = True) -> Request:
    """`body` replaces the encoded `parameters`."""
    wait_ms = parameters.get("wait_ms", parameters.get("waitMs", 0))
    return Request("POST", _call_target(str(component), method), body or encode_json(parameters),
                   recipe_headers(component.recipe_type if isinstance(component, Default) else ""),
                   wait_seconds(float(wait_ms)), is_write)


class Session:
    """Owns ephemeral znodes and locks. A lost session never recovers. A forked child sees its
    parent's sessions as lost."""

    def __init__(self, transport: Transport, opened: Json) -> None:
        self._transport = transport
        self._port = transport.port
        self._origin = Origin()
        self.id = int(opened["id"])
        self.timeout: float = opened["timeout_ms"] / 1000  #: In seconds, as the server granted it.
        self._header = {"Troupe-Session": opened["token"]}
        self._mark = transport.seen.mark
        self._ended = self._port.event()
        self._rejection: AuthFailed | None = None  # The error that has ended the session.
        self._write_mutex = self._port.mutex()
        self._last_write_key = 0
        self._has_ephemerals = False  # It has created some, and its end is yet to be reported.
        self._lock_blocks: set[object] = set()  # Those that hold a lock, or wait for one.
        self._deadline = now() + self.timeout  # The server expires it no earlier.
        self._wakes_at = math.inf  # When `_start_spares` next runs, unless the process is blocked.
        self._blocked_s = 0.0  # Positive if a blocked process has missed the keepalives.

    @classmethod
    async def _open(cls, transport: Transport, timeout: float) -> "Session":
        # A session that a lost response or a cancellation leaves behind owns nothing, and expires.
        sent = now()
        opened = await transport.send(Request(
            "POST", "/v1/sessions", encode_json({"timeout_ms": round(timeout * 1000)}),
            JSON_CONTENT, is_write=False))
        transport.disturbed_at = time.monotonic()
        session = cls(transport, opened.json())
        if now() - sent < session.timeout / 10:
            session._deadline = sent + session.timeout
        else:  # The session may be much younger than `sent`, or close to its expiry.
            await session._keep_alive_once()
        transport.port.spawn(session._keep_alive(), "troupe-session")
        transport.port.spawn(session._start_spares(), "troupe-session")
        return session

    @property
    def lost(self) -> bool:
        """Whether the session has ended, or has gone unconfirmed for its whole timeout."""
        if self._origin.is_inherited:
            return True
        if not self._ended.is_set() and now() >= self._deadline:
            self._end()
        return self._ended.is_set()

    @property
    def remaining(self) -> float:
        """The seconds after which the session is lost, unless a member confirms it."""
        return max(self._deadline - now(), 0)

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Waits until the session is lost, for at most `timeout` seconds. Returns `lost`."""
        return self.lost or await self._port.wait(self._ended, timeout) or self.lost

    async def close(self) -> None:
        """Ends the session. If no member confirms that, the session expires after its timeout."""
        if self.lost:
            return
        self._has_ephemerals = False
        self._end()
        await self._port.clean_up(self._transport.send(
            Request("DELETE", "/v1/sessions", headers=self._header),
            timeout=min(CLOSE_TIMEOUT_S, self._transport.timeout)))

    async def write(self, request: Request) -> Response:
        """Sends a write to the tree. The server applies it once, however often it is repeated."""
        async def send() -> Response:
            self._last_write_key += 1
            response = await self._send(request, str(self._last_write_key))
            if request.target == "/v1/txn" and EPHEMERAL.search(request.body or b""):
                self._has_ephemerals = True
            return response
        # The server needs the keys of a session in ascending order.
        return await self._write_mutex.run(send)

    async def call(self, component: Component, method: str, parameters: Json) -> Response:
        """Calls a recipe. Every attempt has the same idempotency key."""
        return await self._call(component, method, parameters, None)

    async def _call(self, component: Component, method: str, parameters: Json,
                    key: str | None) -> Response:
        request = call_request(component, method, parameters)
        # Rarer keepalives would notice a silent member later than short polls do.
        if self.timeout <= self._transport.timeout:
            request = prolonged(request, self._transport.disturbed_at)
        return await self._send(request, key or unique_key())

    async def _repeat(self, component: Component, method: str, parameters: Json,
                      key: str) -> Response:
        """Sends a call whose earlier attempts may still arrive."""
        request = call_request(component, method, parameters)
        return await self._send(dataclasses.replace(request, headers=request.headers | RETRY), key)

    async def _delete(self) -> None:
        """Ends a lost session on the server too, where a new leader has restarted its timeout."""
        if self._origin.is_inherited:
            return
        with contextlib.suppress(SessionExpired):
            await self._transport.send(Request("DELETE", "/v1/sessions", headers=self._header))

    async def _confirm(self) -> None:
        """Raises SessionExpired if the session has ended, which a recipe may notice first."""
        await self._send(KEEPALIVE, None)

    async def _send(self, request: Request, key: str | None,
                    timeout: float | None = None) -> Response:
        headers = request.headers | self._header | ({"Idempotency-Key": key} if key else {})
        doubt = ""
        try:
            if not self.lost:
                response = await self._transport.send(
                    dataclasses.replace(request, headers=headers, session_mark=self._mark),
                    self._ended, timeout)
                # The response may have waited in its socket while the process was paused.
                if not (self.lost and is_grant(request)):
                    return response
        except SessionExpired:
            self._end()
            raise
        except AuthFailed as error:
            self._rejection = error
            self._end()
            raise
        except Closed as error:
            if not self.lost:
                raise
            if self._rejection is not None and request.is_write:
                raise OutcomeUnknown(f"{request.method} {request.target} may have taken effect "
                                     f"before the session ended with {self._rejection}"
                                     ) from self._rejection
            if request.is_write and error.problem.get("in_doubt", True):
                doubt = f"; {request.method} {request.target} may have taken effect"
        if self._origin.is_inherited:
            raise SessionExpired(f"session {self.id} belongs to the parent process; a forked child "
                                 "must take its own locks and memberships")
        if self._rejection is not None:
            raise AuthFailed(str(self._rejection), self._rejection.problem)
        if self._blocked_s:
            raise SessionExpired(f"session {self.id} has expired, because this process was blocked "
                                 f"for at least {self._blocked_s:.0f} s and sent no keepalive"
                                 f"{doubt}", {"in_doubt": bool(doubt)})
        raise SessionExpired(f"session {self.id} was closed, has expired, or reached no member "
                             f"for {self.timeout:g} s{doubt}", {"in_doubt": bool(doubt)})

    def _end(self) -> None:
        delay = now() - self._wakes_at
        if not self._ended.is_set() and not self.remaining and delay >= self.timeout / 4:
            self._blocked_s = delay
        had_ephemerals, self._has_ephemerals = self._has_ephemerals, False
        self._transport.connections.cancel(self._ended)
        if had_ephemerals:
            log.warning("session %d is lost, and the server deletes its ephemeral znodes; create "
                        "those that you still need again", self.id)

    async def _keep_alive_once(self) -> None:
        sent = now()
        await self._send(KEEPALIVE, None, self._deadline - sent)
        self._extend(sent)

    def _extend(self, sent: float) -> None:
        """Counts a keepalive from its sending, unless its response has missed the deadline."""
        if not self.lost:
            self._deadline = max(self._deadline, sent + self.timeout)

    async def _start_spares(self) -> None:
        """Overlaps a late keepalive with others, as a balancer may pick a silent member again."""
        number, interval = 0, self.timeout / 2 / SPARE_KEEPALIVES
        while True:
            pause = max(self.remaining - self.timeout / 2, interval)
            self._wakes_at = now() + pause
            if await self.wait_lost(pause):
                return
            if self.remaining <= self.timeout / 2:
                number += 1
                self._port.spawn(self._send_spare(number), "troupe-session")

    async def _send_spare(self, number: int) -> None:
        sent = now()
        with contextlib.suppress(*FAILURES):  # The regular keepalive reports errors.
            await self._transport.send_spare(
                dataclasses.replace(KEEPALIVE, headers=self._header, session_mark=self._mark),
                number, self._ended, self.timeout / 2)
            self._extend(sent)

    async def _keep_alive(self) -> None:
        pause = self.remaining - 2 * self.timeout / 3
        while not await self.wait_lost(min(pause, self._deadline - now())):
            try:
                await self._keep_alive_once()
                pause = self._deadline - now() - 2 * self.timeout / 3
            except Closed:
                self._has_ephemerals = False
                self._end()
            except Error as error:
                log.info("the keepalive of session %d failed: %s", self.id, error)
                pause = self.timeout / 10


class Sessions:
    """All sessions of a client: the shared one, and those that helpers open for themselves."""

    def __init__(self, transport: Transport, limits: Limits) -> None:
        self.limits = limits
        self.port = transport.port
        self.closed = self.port.event()
        self._transport = transport
        self._mutex = PerProcess(threading.Lock)
        self._opened: weakref.WeakSet[Session] = weakref.WeakSet()
        self.shared = RenewedSession(self)

    async def open(self) -> Session:
        if not self.closed.is_set():
            session = await Session._open(self._transport, self.limits.session_timeout)
            with self._mutex():
                if not self.closed.is_set():
                    self._opened.add(session)
                    return session
            await session.close()
        raise Closed("the client is closed")

    async def call_repeatable(self, component: Component, method: str, parameters: Json) -> Json:
        """Makes a call that needs no session, and that is safe to repeat under another key.

        It uses the shared session, which keeps the record of a call cheaply. If that is lost, the
        call continues without one, so that an outage costs the client's timeout only once.
        """
        request, timeout = call_request(component, method, parameters), self._transport.timeout
        deadline = time.monotonic() + timeout
        doubt: Error | None = None
        if (session := self.shared.last) is not None and not session.lost:
            try:
                return (await session._send(request, unique_key())).json()
            except OutcomeUnknown as error:
                doubt = error
            except SessionExpired as error:
                doubt = error if error.problem.get("in_doubt") else None
        try:
            reply = await self.call_sessionless(component, method, parameters,
                                                max(deadline - time.monotonic(), MAX_BACKOFF_S))
        except Error as error:
            if doubt is None:
                raise
            raise OutcomeUnknown(f"{doubt}; then {error}") from error
        with contextlib.suppress(Error):  # The call has succeeded. The next one tries again.
            await self.shared()
        return reply

    async def call_sessionless(self, component: Component, method: str, parameters: Json,
                               timeout: float | None = None) -> Json:
        """Makes a call whose attempts the server recognises, also after the loss of a session."""
        return await self._send_sessionless(call_request(component, method, parameters), timeout)

    async def call_encoded(self, component: Component, method: str, body: bytes) -> Json:
        """Like `call_sessionless`, for parameters in JSON that ask for no wait."""
        return await self._send_sessionless(call_request(component, method, {}, body), None)

    async def _send_sessionless(self, request: Request, timeout: float | None) -> Json:
        request = dataclasses.replace(
            request, headers=request.headers | {"Idempotency-Key": unique_key()})
        return (await self._transport.send(request, timeout=timeout)).json()

    def refuse_new(self) -> list[Session]:
        """Makes `open` raise Closed, and returns the sessions that may still be open."""
        with self._mutex():
            self.closed.set()
            return list(self._opened)

    async def close(self) -> None:
        for session in self.refuse_new():
            await session.close()
        self._transport.connections.close()


class RenewedSession:
    """Calling it returns a session, which is new if the last one is lost or closed.

    With `deletes_lost`, the lost session's znodes are gone before the new session opens.
    """

    def __init__(self, sessions: Sessions, *, deletes_lost: bool = False) -> None:
        self._sessions = sessions
        self._deletes_lost = deletes_lost
        self._mutex = sessions.port.mutex()
        self.last: Session | None = None

    async def __call__(self) -> Session:
        if (session := self.last) is not None and not session.lost:
            return session
        return await self._mutex.run(self._renew)

    async def _renew(self) -> Session:
        if self.last is None or self.last.lost:
            if self.last is not None and self._deletes_lost:
                await self.last._delete()
            self.last = await self._sessions.open()
        return self.last

    async def close(self) -> None:
        if (session := self.last) is not None:
            await session.close()
