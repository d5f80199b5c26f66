"""Requests with retries and failover."""

import contextlib
import dataclasses
import json
import math
import random
import time
from collections.abc import Callable, Iterator, Sequence

from .. import _lazy
from .._errors import (AuthFailed, Closed, Error, OutcomeUnknown, SessionExpired, TlsError,
                       Unavailable, error_from)
from .._fork import Origin
from .._log import log
from .._login import Login
from .._tls import rejection
from .._user_agent import user_agent
from .._values import Json, encode_json
from .clock import now
from .connections import Connections
from .http1 import Head, Headers, ResponseParser, encode_request
from .port import Connection, Event, Member, Port
from .seen_zxids import SeenZxids
from .wrong_address import PROBE_TIMEOUT_S, address_hint, explain_wrong_ports

#: The errors of an attempt, which `Attempts.failed` judges.
FAILURES = (OSError, Error)
JSON_CONTENT = {"Content-Type": "application/json"}
RETRY = {"Troupe-Retry": "1"}
FIRST_BACKOFF_S = 0.01
MAX_BACKOFF_S = 0.25
MEMBERS_PER_TIMEOUT = 3  # A request has time to try this many silent members.
MAX_SMALL_BODY_BYTES = 64 << 10
RETRY_WINDOW_S = 120  # The server keeps the record of a write for this long, beside its wait.
MAX_WAIT_MS = 300_000  # The server's limit for a call, except for those of the lock recipe.
MAX_SILENT_WAIT_S = 25  # Many proxies end a request after 30 s.
MAX_RENEWAL_S = 24  # A longer wait is renewed after three timeouts, and at least this often.
CHECK_S = 0.25  # How often a silent attempt looks for a failover, and for an earlier response.
MAX_EARLIER_ATTEMPTS = 2
RETRIED_STATUSES = (408, 429, 502, 503, 504)
# A server can send these errors before it looks for the record of an earlier attempt.
EARLY_STATUSES = (401, 403, 423, 500, 501)
EARLY_CODES = ("no_auth", "failed", "unknown_recipe", "unknown_method", "unexpected_response")


@dataclasses.dataclass(frozen=True)
class Request:
    method: str
    target: str
    body: bytes | None = None
    headers: dict[str, str] = dataclasses.field(default_factory=dict)
    wait: float = 0  # The seconds for which the server may delay its response on purpose.
    is_write: bool = True  # False if the caller need not know whether the request took effect.
    is_repeatable: bool = True  # False if a second copy of the request would take effect too.
    # Set for an idle poll, of which only the first attempt waits. When this returns true, a second
    # attempt ends the wait. An abort could lose a result that the server has just sent.
    stop: Callable[[], bool] | None = None
    session_mark: int | None = None  # The `SeenZxids.mark` at which its session was opened.

    def waiting_only(self, seconds: float) -> "Request":
        """Returns the retry of a waiting call, which would otherwise wait again from the start."""
        if not self.wait or not self.body:
            return self
        fields = json.loads(self.body)
        key = "wait_ms" if "wait_ms" in fields else "waitMs"
        if float(fields.get(key, 0)) <= 0:
            return self
        fields[key] = max(math.ceil(seconds * 1000), 1)
        return dataclasses.replace(self, body=encode_json(fields), wait=fields[key] / 1000,
                                   stop=None)


@dataclasses.dataclass(frozen=True)
class Response:
    headers: Headers
    body: bytes
    is_repeated: bool = False  # The server may have received the request more than once.

    def json(self) -> Json:
        document: Json = json.loads(self.body)
        return document


@dataclasses.dataclass(frozen=True)
class EarlierAnswer:
    """The final answer to an attempt that has a successor."""

    response: Response | None  # None for the refusal of a write.
    delay: float  # The seconds that it took beyond the attempt's wait.


class Attempts:
    """Decides whether, when and on which member a failed request is repeated."""

    def __init__(self, transport: "Transport", request: Request, timeout: float, cancel: Event,
                 start: float) -> None:
        self._transport = transport
        self._request = request
        self._cancel = cancel
        self._limit = request.wait + timeout
        self._deadline = start + self._limit
        self._wait_end = start + request.wait
        self._is_first = True
        # One URL may stand for many members, but only a small, repeatable request tries them all.
        urls = len(transport.connections.members)
        is_small = len(request.body or b"") <= MAX_SMALL_BODY_BYTES
        self._share = timeout / (MEMBERS_PER_TIMEOUT if request.is_repeatable and is_small
                                 else min(urls, MEMBERS_PER_TIMEOUT))
        self._backoff = FIRST_BACKOFF_S
        self._in_doubt = False  # An attempt may have changed something.
        self._attempt_start = now()
        self._window_end = math.inf  # The server may then have forgotten the attempt in doubt.
        self._origin = Origin()
        self._broken_attempts = 0  # They were sent, and got no HTTP response.

    def timeout(self) -> float:
        """Returns the seconds that a member gets for the next attempt, beside the wait."""
        if self._origin.is_inherited:
            raise Closed("the request belongs to the parent process")
        return max(min(self._share, self._remaining()), MAX_BACKOFF_S)

    def request(self) -> Request:
        """Returns the next attempt, marked if an earlier one may still arrive."""
        request = self._request
        if not self._is_first:
            request = request.waiting_only(self._wait_end - time.monotonic())
        self._is_first = False
        if not self._in_doubt or "Idempotency-Key" not in request.headers:
            return request
        return dataclasses.replace(request, headers=request.headers | RETRY)

    def succeeded(self, response: Response) -> Response:
        return dataclasses.replace(response, is_repeated=True) if self._in_doubt else response

    def renew(self) -> None:
        """Prepares a successor of the last attempt, which has not failed."""
        self._end_idle_wait()
        self._unconfirmed()
        if self._remaining() <= 0:
            raise TimeoutError("timed out")

    def _remaining(self) -> float:
        return min(self._deadline - time.monotonic(), self._window_end - now())

    def _end_idle_wait(self) -> None:
        if self._request.stop is not None and (unused := self._wait_end - time.monotonic()) > 0:
            self._wait_end -= unused
            self._deadline -= unused
            self._limit -= unused

    def _unconfirmed(self) -> None:
        """Records that the last attempt may have arrived."""
        if self._request.is_write:
            self._in_doubt = True
            self._window_end = min(self._window_end,
                                   self._attempt_start + self._request.wait + RETRY_WINDOW_S)

    async def _check_ports(self) -> None:
        """Probes the ports once, when each address has had an attempt."""
        connections = self._transport.connections
        self._broken_attempts += 1
        if connections.has_answered or self._broken_attempts != connections.address_count():
            return
        if text := await self._transport.port.run_blocking(
                lambda: explain_wrong_ports(connections.members)):
            raise Unavailable(text, {"wrong_address": True}) from None

    async def failed(self, exchange: "Exchange", error: Exception) -> None:
        """Returns when the next attempt is due, or raises the request's final error."""
        if self._cancel.is_set():
            raise Closed("the request was cancelled",
                         {"in_doubt": self._in_doubt or exchange.was_sent}) from None
        self._end_idle_wait()
        if isinstance(error, AuthFailed) and self._transport.login.renew(exchange.authorization):
            error = Error("the token file has a new token", {"status": 503})
        member, was_sent = exchange.member, exchange.was_sent and not rejection(error)
        status = error.problem.get("status") if isinstance(error, Error) else None
        what = f"{self._request.method} {self._request.target}"
        if isinstance(error, Error) and status not in RETRIED_STATUSES:
            if self._in_doubt and (status in EARLY_STATUSES or error.code in EARLY_CODES):
                raise OutcomeUnknown(f"an earlier attempt of {what} may have taken effect; "
                                     f"{member.url} refused the last one with {error}") from error
            if self._in_doubt and isinstance(error, SessionExpired):
                raise SessionExpired(f"{error}; an earlier attempt of {what} may have taken effect",
                                     error.problem | {"in_doubt": True}) from error
            raise error
        if isinstance(error, OutcomeUnknown) and error.problem.get("result_gone"):
            raise error
        if was_sent and not isinstance(error, TimeoutError):
            await self._check_ports()
        reason = rejection(error) or str(error) or type(error).__name__
        self._transport.failures[member.url] = time.monotonic(), reason
        self._transport.disturbed_at = time.monotonic()
        if was_sent and status not in (408, 429, 503):
            self._unconfirmed()
        if status != 429:
            self._transport.connections.fail_over(member, is_silent=isinstance(error, TimeoutError))
        log.debug("%s failed on %s: %r", what, member.url, error)
        if self._in_doubt and not self._request.is_repeatable:
            raise OutcomeUnknown(f"{member.url} did not confirm {what}, which is not safe to "
                                 f"repeat: {error}") from error
        pause = random.uniform(self._backoff / 2, self._backoff)
        self._backoff = min(2 * self._backoff, MAX_BACKOFF_S)
        if pause >= self._remaining():
            kind = OutcomeUnknown if self._in_doubt else Unavailable
            hint = "" if self._transport.connections.has_answered else address_hint(member)
            raise kind(f"no member served {what} within {self._limit:.3g} s; "
                       f"the last error, from {member.url}, was: {reason}{hint}") from error
        if await self._transport.port.wait(self._cancel, pause):
            raise Closed("the request was cancelled", {"in_doubt": self._in_doubt}) from None
        self._attempt_start = now()


class Transport:
    """Adds the credentials to requests, and repeats them until a member serves them."""

    def __init__(self, port: Port, urls: Sequence[str], login: Login, timeout: float,
                 tls: "_lazy.ssl.SSLContext | None" = None) -> None:
        self.port = port
        self.connections = Connections(port, urls, tls, timeout)
        self.login = login
        self.seen = SeenZxids()
        self.timeout = timeout
        self._slots = port.mutex(port.max_calls) if port.max_calls else None
        self._served_at: float | None = None  # The last success. It proves the TLS settings.
        self.confirmed_at = -math.inf  # The start of the last attempt that has succeeded.
        self.disturbed_at = -math.inf  # The last interrupted attempt or new session.
        self.failures: dict[str, tuple[float, str]] = {}  # By URL: the last one's time and reason.
        self._tls_errors: dict[str, str | None] = {}  # Until then: each URL's last one.

    async def send(self, request: Request, cancel: Event | None = None,
                   timeout: float | None = None) -> Response:
        """Raises Closed once `connections.cancel` has set `cancel`."""
        async def repeat() -> Response:
            # The wait for a slot counts only while no other request is served either.
            attempts = Attempts(self, request, timeout or self.timeout, event,
                                max(arrival, self._served_at or arrival))
            with contextlib.closing(Overlap(self, request)) as overlap:
                while True:
                    exchange = Exchange(self, attempts.request(), event)
                    try:
                        if response := await overlap.attempt(exchange, attempts.timeout()):
                            return attempts.succeeded(response)
                        attempts.renew()
                    except FAILURES as error:
                        if self._served_at is None:
                            await self._check_tls(exchange.member, error)
                        await attempts.failed(exchange, error)

        arrival, event = time.monotonic(), self.port.event() if cancel is None else cancel
        # A crowd of calls must not delay a keepalive.
        if self._slots is None or request.wait or request.target.startswith("/v1/sessions"):
            return await repeat()
        return await self._slots.run(repeat)

    async def send_spare(self, request: Request, number: int, cancel: Event,
                         timeout: float) -> None:
        """Makes one attempt on a new connection, without a failover. Raises one of FAILURES."""
        with contextlib.closing(Exchange(self, request, cancel,
                                         self.connections.spare(number))) as exchange:
            await exchange.send(timeout)
            await exchange.response()

    def served(self, start: float) -> None:
        """Records the success of an attempt that began at `start`."""
        self._served_at, self.confirmed_at = time.monotonic(), max(self.confirmed_at, start)

    async def _check_tls(self, member: Member, error: Exception) -> None:
        """Raises TlsError as soon as the TLS settings have failed with every member."""
        if member.uses_tls:
            self._tls_errors[member.url] = rejection(error)
        elif isinstance(error, ConnectionResetError) and member.url not in self._tls_errors:
            # A port that requires TLS closes a plain connection without a response.
            self._tls_errors[member.url] = ("the port requires TLS; use https://"
                                            if await self._answers_handshake(member) else None)
        if all(self._tls_errors.get(each.url) for each in self.connections.members):
            raise TlsError(f"{member.url}: {self._tls_errors[member.url]}") from error

    async def _answers_handshake(self, member: Member) -> bool:
        """Whether the member's port speaks TLS. The probe trusts no CA, and sends no request."""
        try:
            probe = await self.connections.connect_with(
                dataclasses.replace(member, uses_tls=True), PROBE_TIMEOUT_S,
                _lazy.ssl.SSLContext(_lazy.ssl.PROTOCOL_TLS_CLIENT))
        except OSError as error:
            return isinstance(error, _lazy.ssl.SSLCertVerificationError)
        probe.close()
        return True


class Overlap:
    """The open attempts of one request. It must be closed.

    A silent attempt stays open beside its successor. The call may just be slow, and the server
    cancels a waiting call, which loses its place, as soon as the call has no open attempt.

    Only the newest attempt's response ends a write. An earlier attempt may have changed nothing and
    left no record, so its successor could still take effect.
    """

    def __init__(self, transport: Transport, request: Request) -> None:
        self._transport = transport
        self._request = request
        self._open: list[Exchange] = []  # The oldest first.
        # A proxy may end a long request, and a firewall may forget its connection.
        self._renewal = min(3 * transport.timeout, MAX_RENEWAL_S)

    async def attempt(self, exchange: "Exchange", timeout: float) -> Response | None:
        """Returns None if the next attempt is due without a failure. Raises one of FAILURES."""
        if len(self._open) > MAX_EARLIER_ATTEMPTS:
            self._open.pop(1).close()  # The oldest is the most likely to have arrived.
        earlier = self._open.copy()
        is_write = self._request.is_write
        if not is_write and (answered := await self._response_of(earlier)):
            return answered.response
        self._open.append(exchange)
        is_expected = False  # An earlier attempt has shown when this one's response is due.
        try:
            with exchange.noting_cancellation(timeout):
                await exchange.send(timeout)
                overdue = time.monotonic() + timeout + exchange.request.wait
                while (remaining := overdue - time.monotonic()) > 0:
                    if await exchange.responds_within(min(remaining, CHECK_S)):
                        return await self._finish(exchange)
                    if answered := await self._response_of(earlier):
                        if not is_write:
                            return answered.response
                        overdue = max(time.monotonic(), exchange.start + answered.delay) + timeout
                        is_expected = True
                    if not is_expected and self._needs_successor(exchange):
                        return None
                    if self._has_arrived(exchange):
                        self._drop(earlier)
        except FAILURES:
            self._drop([exchange])
            raise
        raise TimeoutError("timed out")

    def close(self) -> None:
        self._drop(self._open.copy())

    def _needs_successor(self, exchange: "Exchange") -> bool:
        return self._request.is_repeatable and (
            self._transport.connections.has_left(exchange.member, self._request.wait > 0)
            or exchange.request.stop is not None and exchange.request.stop()
            or exchange.request.wait > MAX_SILENT_WAIT_S
            and time.monotonic() >= exchange.start + self._renewal)

    def _has_arrived(self, exchange: "Exchange") -> bool:
        """No server acknowledges a wait, so the evidence is the success of a much later request."""
        return self._transport.confirmed_at >= exchange.start + self._transport.timeout

    async def _response_of(self, earlier: list["Exchange"]) -> EarlierAnswer | None:
        """Removes the attempts that have ended. Raises the refusal of a read."""
        for exchange in earlier.copy():
            response, failure = None, None
            try:
                if not await exchange.responds_within(0):
                    continue
                response = await exchange.response()
            except FAILURES as error:
                failure = error
            earlier.remove(exchange)
            self._drop([exchange])
            if isinstance(failure, Error) and failure.problem.get("status") not in RETRIED_STATUSES:
                if not self._request.is_write:
                    raise failure
            elif failure is not None:
                continue
            delay = time.monotonic() - exchange.start - exchange.request.wait
            return EarlierAnswer(response, delay)
        return None

    async def _finish(self, exchange: "Exchange") -> Response:
        response = await exchange.response()
        self._drop([exchange])
        return response

    def _drop(self, exchanges: list["Exchange"]) -> None:
        while exchanges:
            exchange = exchanges.pop()
            self._open.remove(exchange)
            exchange.close()


class Exchange:
    """One attempt of a request, on the current member or a spare one. It must be closed."""

    def __init__(self, transport: Transport, request: Request, cancel: Event,
                 spare: Member | None = None) -> None:
        self.member = spare or transport.connections.current
        self.request = request
        self.authorization = transport.login.header
        self.start = time.monotonic()
        self.was_sent = False
        self._is_spare = spare is not None
        self._transport = transport
        self._connections = transport.connections
        self._cancel = cancel
        self._connection: Connection | None = None

    async def begin(self, timeout: float) -> tuple[Connection, Head]:
        """Opens a stream. Returns a successful response's head, and where to read its body."""
        with self.noting_cancellation(timeout):
            await self.send(timeout, is_stream=True)
            return await self._head()

    @contextlib.contextmanager
    def noting_cancellation(self, timeout: float) -> Iterator[None]:
        try:
            yield
        except self._transport.port.cancelled_errors:
            if not self.request.wait:
                self._connections.abandoned(self.member, self.start, timeout)
            raise

    async def send(self, timeout: float, is_stream: bool = False) -> None:
        request = self.request
        login = {"Authorization": self.authorization} if self.authorization else {}
        connection = await (
            self._connections.take_spare(self.member, timeout, self._cancel) if self._is_spare
            else self._connections.take(self.member, timeout, self._cancel, is_stream))
        self._connection, self.was_sent = connection, True
        connection.set_timeout(timeout)
        seen = self._transport.seen.header(request.session_mark)
        headers = {"Host": self.member.host_header, "User-Agent": user_agent(), **login, **seen,
                   **request.headers}
        await connection.send(encode_request(request.method, self.member.prefix + request.target,
                                             request.body, headers), ResponseParser(request.method))

    async def responds_within(self, seconds: float) -> bool:
        assert self._connection is not None
        return await self._connection.responds_within(seconds)

    async def response(self) -> Response:
        connection, head = await self._head()
        self._transport.served(self.start)
        return Response(head.headers, await connection.read())

    async def _head(self) -> tuple[Connection, Head]:
        connection = self._connection
        assert connection is not None
        head = await connection.head()
        self._connections.answered(self.member)
        self._transport.seen.note(head.headers.get("Troupe-Zxid"))
        if head.status < 300:
            return connection, head
        body = await connection.read()
        if head.headers.media_type == "application/problem+json":
            raise error_from(json.loads(body))
        raise error_from({
            "status": head.status, "code": "unexpected_response",
            "detail": f"{self.member.url} answered {head.status} {head.reason}; check that it is "
                      "a gateway.http with `api: true`"})

    def close(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            self._connections.release(connection, reuse=connection.finish())
