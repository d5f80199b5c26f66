"""Requests with retries and failover."""

import asyncio
import dataclasses
import http.client
import json
import random
import ssl
import time
import urllib.parse
from collections.abc import Sequence

from .._errors import AuthFailed, Closed, Error, OutcomeUnknown, TlsError, Unavailable, error_from
from .._fork import Origin
from .._log import log
from .._login import Login
from .._tls import rejection
from .._user_agent import user_agent
from .._values import Json
from .connections import Connections
from .port import Connection, Event, Head, Member, Port

#: The errors of an attempt, which `Attempts.failed` judges.
FAILURES = (OSError, http.client.HTTPException, Error)
JSON_CONTENT = {"Content-Type": "application/json"}
RETRY = {"Troupe-Retry": "1"}
FIRST_BACKOFF_S = 0.01
MAX_BACKOFF_S = 0.25
MEMBERS_PER_TIMEOUT = 3  # A request has time to try this many silent members.
RETRY_WINDOW_S = 120  # The server keeps the record of a write for this long, beside its wait.
PROBE_TIMEOUT_S = 1.0
# A server can send these errors before it looks for the record of an earlier attempt.
EARLY_STATUSES = (401, 403, 423, 500, 501)
EARLY_CODES = ("no_auth", "failed", "unknown_recipe", "unknown_method", "unexpected_response")
ADDRESS_HINT = ("; check that the server runs, that this is its gateway.http port (not "
                "ZooKeeper's), and whether that needs https://")


@dataclasses.dataclass(frozen=True)
class Request:
    method: str
    target: str
    body: bytes | None = None
    headers: dict[str, str] = dataclasses.field(default_factory=dict)
    wait: float = 0  # The seconds for which the server may delay its response on purpose.
    is_write: bool = True  # False if the caller need not know whether the request took effect.
    is_repeatable: bool = True  # False if a second copy of the request would take effect too.


@dataclasses.dataclass(frozen=True)
class Response:
    headers: http.client.HTTPMessage
    body: bytes

    def json(self) -> Json:
        document: Json = json.loads(self.body)
        return document


class Attempts:
    """Decides whether, when and on which member a failed request is repeated."""

    def __init__(self, transport: "Transport", request: Request, timeout: float, cancel: Event,
                 start: float) -> None:
        self._transport = transport
        self._request = request
        self._cancel = cancel
        self._limit = request.wait + timeout
        self._deadline = start + self._limit
        self._share = timeout / min(len(transport.connections.members), MEMBERS_PER_TIMEOUT)
        self._backoff = FIRST_BACKOFF_S
        self._in_doubt = False  # An attempt may have changed something.
        self._attempt_start = time.monotonic()
        self._origin = Origin()

    def timeout(self) -> float:
        """Returns the seconds that a member gets for the next attempt, beside the wait."""
        if self._origin.is_inherited:
            raise Closed("the request belongs to the parent process")
        return max(min(self._share, self._deadline - time.monotonic()), MAX_BACKOFF_S)

    def request(self) -> Request:
        """Returns the next attempt, marked if an earlier one may still arrive."""
        if not self._in_doubt:
            return self._request
        return dataclasses.replace(self._request, headers=self._request.headers | RETRY)

    async def failed(self, exchange: "Exchange", error: Exception) -> None:
        """Returns when the next attempt is due, or raises the request's final error."""
        if self._cancel.is_set():
            raise Closed("the request was cancelled") from None
        if isinstance(error, AuthFailed) and self._transport.login.renew(exchange.authorization):
            # Release 0.3.0 also ends a running recipe call like this, but no other write.
            may_have_run = self._request.target.startswith("/v1/recipes/")
            error = Error("the token file has a new token",
                          {"status": 504 if may_have_run else 503})
        member, was_sent = exchange.member, exchange.was_sent and not rejection(error)
        status = error.problem.get("status") if isinstance(error, Error) else None
        what = f"{self._request.method} {self._request.target}"
        if isinstance(error, Error) and status not in (408, 429, 502, 503, 504):
            if self._in_doubt and (status in EARLY_STATUSES or error.code in EARLY_CODES):
                raise OutcomeUnknown(f"an earlier attempt of {what} may have taken effect; "
                                     f"{member.url} refused the last one with {error}") from error
            raise error
        if isinstance(error, OutcomeUnknown) and error.problem.get("result_gone"):
            raise error
        if was_sent and status not in (408, 429, 503) and self._request.is_write:
            self._in_doubt = True
            self._deadline = min(self._deadline,
                                 self._attempt_start + self._request.wait + RETRY_WINDOW_S)
        if status != 429:
            self._transport.connections.fail_over(member, is_silent=isinstance(error, TimeoutError))
        log.debug("%s failed on %s: %r", what, member.url, error)
        if self._in_doubt and not self._request.is_repeatable:
            raise OutcomeUnknown(f"{member.url} did not confirm {what}, which is not safe to "
                                 f"repeat: {error}") from error
        pause = random.uniform(self._backoff / 2, self._backoff)
        self._backoff = min(2 * self._backoff, MAX_BACKOFF_S)
        if time.monotonic() + pause >= self._deadline:
            kind = OutcomeUnknown if self._in_doubt else Unavailable
            hint = "" if self._transport.connections.has_answered else ADDRESS_HINT
            raise kind(f"no member served {what} within {self._limit:.3g} s; "
                       f"the last error, from {member.url}, was: "
                       f"{rejection(error) or str(error) or type(error).__name__}{hint}") from error
        if await self._transport.port.wait(self._cancel, pause):
            raise Closed("the request was cancelled") from None
        self._attempt_start = time.monotonic()


class Transport:
    """Adds the credentials to requests, and repeats them until a member serves them."""

    def __init__(self, port: Port, urls: Sequence[str], login: Login, timeout: float,
                 tls: ssl.SSLContext | None = None) -> None:
        self.port = port
        self.connections = Connections(port, urls, tls)
        self.login = login
        self.timeout = timeout
        self._slots = port.mutex(port.max_calls) if port.max_calls else None
        self._served_at: float | None = None  # The last success. It proves the TLS settings.
        self._tls_errors: dict[Member, str | None] = {}  # Until then: each member's last one.

    async def send(self, request: Request, cancel: Event | None = None,
                   timeout: float | None = None) -> Response:
        """Raises Closed once `connections.cancel` has set `cancel`."""
        async def repeat() -> Response:
            # The wait for a slot counts only while no other request is served either.
            attempts = Attempts(self, request, timeout or self.timeout, event,
                                max(arrival, self._served_at or arrival))
            while True:
                exchange = Exchange(self, attempts.request(), event)
                try:
                    return await self._attempt(exchange, attempts.timeout())
                except FAILURES as error:
                    if self._served_at is None:
                        await self._check_tls(exchange.member, error)
                    await attempts.failed(exchange, error)

        arrival, event = time.monotonic(), self.port.event() if cancel is None else cancel
        # A crowd of calls must not delay a keepalive.
        if self._slots is None or request.wait or request.target.startswith("/v1/sessions"):
            return await repeat()
        return await self._slots.run(repeat)

    async def _attempt(self, exchange: "Exchange", timeout: float) -> Response:
        try:
            connection, head = await exchange.begin(timeout)
            self._served_at = time.monotonic()
            return Response(head.headers, await connection.read())
        finally:
            exchange.close()

    async def _check_tls(self, member: Member, error: Exception) -> None:
        """Raises TlsError as soon as the TLS settings have failed with every member."""
        if member.uses_tls:
            self._tls_errors[member] = rejection(error)
        elif isinstance(error, ConnectionResetError) and member not in self._tls_errors:
            # A port that requires TLS closes a plain connection without a response.
            self._tls_errors[member] = ("the port requires TLS; use https://"
                                        if await self._answers_handshake(member) else None)
        if all(self._tls_errors.get(each) for each in self.connections.members):
            raise TlsError(f"{member.url}: {self._tls_errors[member]}") from error

    async def _answers_handshake(self, member: Member) -> bool:
        """Whether the member's port speaks TLS. The probe trusts no CA, and sends no request."""
        host = member.host if urllib.parse.urlsplit(member.url).port else f"{member.host}:80"
        try:
            probe = await self.port.connect(
                dataclasses.replace(member, host=host, uses_tls=True), PROBE_TIMEOUT_S,
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        except OSError as error:
            return isinstance(error, ssl.SSLCertVerificationError)
        probe.close()
        return True


class Exchange:
    """One attempt of a request, on the current member. It must be closed."""

    def __init__(self, transport: Transport, request: Request, cancel: Event) -> None:
        self.member = transport.connections.current
        self.authorization = transport.login.header
        self.was_sent = False
        self._connections = transport.connections
        self._request = request
        self._cancel = cancel
        self._connection: Connection | None = None

    async def begin(self, timeout: float) -> tuple[Connection, Head]:
        """Sends the request. Returns a successful response's head, and where to read its body."""
        request, start = self._request, time.monotonic()
        login = {"Authorization": self.authorization} if self.authorization else {}
        try:
            connection = await self._connections.take(
                self.member, timeout, self._cancel, request.wait > 0 and request.is_repeatable)
            self._connection, self.was_sent = connection, True
            connection.set_timeout(timeout + request.wait)
            head = await connection.request(request.method, self.member.prefix + request.target,
                                            request.body,
                                            {"User-Agent": user_agent()} | login | request.headers)
        except asyncio.CancelledError:
            if not request.wait:
                self._connections.abandoned(self.member, start, timeout)
            raise
        self._connections.answered(self.member)
        if head.status < 300:
            return connection, head
        body = await connection.read()
        if head.headers.get_content_type() == "application/problem+json":
            raise error_from(json.loads(body))
        raise error_from({
            "status": head.status, "code": "unexpected_response",
            "detail": f"{self.member.url} answered {head.status} {head.reason}; check that it is "
                      "a gateway.http with `api: true`"})

    def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            self._connections.release(connection, reuse=connection.finish())
