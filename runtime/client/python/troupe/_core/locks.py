"""Locks, semaphores and elections of the lock recipe."""

import contextlib
import dataclasses
import functools
import math
import os
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable

from .._errors import Error, LockLost, LockTimeout, OutcomeUnknown, SessionExpired, Stopped
from .._fork import PerProcess
from .._hints import hinted
from .._log import log
from .._signals import CHECK_INTERVAL_S
from .._values import Json, to_bytes, unique_key
from .arguments import check_wait
from .nesting import enclosing_znodes
from .port import Event
from .runner import Runner, is_set
from .session import CLOSE_TIMEOUT_S, RenewedSession, Session, Sessions
from .transport import MAX_WAIT_MS, Response
from .watch import await_deletion

# After a request to release, `await_revoke` returns at once, so the holder polls for the loss.
LOSS_POLL_S = 0.1
# A shorter block needs only the calls that acquire and release its lock.
WATCH_DELAY_S = 0.05
REWATCH_S = 1  # The pause after the watch of permits has failed.
WITHDRAW_PAUSE_S = 0.5
LOSS_CODES = ("not_held", "session_expired", "session_lost", "auth_failed")  # Of a release.
MAX_CLAIM_WAIT_MS = 365 * 86_400_000  # The lock recipe ends a wait after a year.


@dataclasses.dataclass(frozen=True)
class Claim:
    """The arguments of `Client.lock`, `Client.semaphore` or `Client.election`."""

    component: str
    path: str
    kind: str
    data: bytes
    timeout: float | None
    on_lost: Callable[[], object] | None
    permits: int | None = None  # The size of a semaphore; None for a lock.
    count: int = 1
    shares_session: bool = False  # Other locks and the client's writes use the same session.

    def __post_init__(self) -> None:
        check_wait(self.timeout)


async def _withdraw(session: Session, claim: Claim,
                    remove: Callable[[], Awaitable[object]]) -> None:
    """Removes a claim whose acquire or release has no known outcome.

    A shared session stays open, and `remove` is retried in the background. If that fails for a
    session timeout, the session is closed as soon as it has no other lock.
    """
    async def retry() -> None:
        deadline = time.monotonic() + session.timeout
        while not session.lost:
            try:
                await remove()
                break
            except Error as error:
                if error.problem.get("status") in (400, 409, 507):  # The recipe has no such claim.
                    break
                log.info("cannot withdraw the claim of %s yet: %s", claim.path, error)
            if time.monotonic() >= deadline and not session._lock_blocks:
                log.warning("the client closes session %d to free %s", session.id, claim.path)
                await session.close()
            await session.wait_lost(WITHDRAW_PAUSE_S)
        done.set()

    if session.lost or not claim.shares_session:
        await session.close()
        return
    done = session._port.event()
    session._port.spawn(retry(), "troupe-lock")
    await session._port.wait(done, min(CLOSE_TIMEOUT_S, session._transport.timeout))


async def _shows_loss(session: Session, release: Response, token: int) -> bool:
    """Whether the response to a release shows that the lock was gone before.

    A repeated release also gets `released: false`, and a member repeats a call to a new leader.
    Only a write is certain to show that leader's epoch, so this opens and closes a session.
    """
    if release.json()["released"] or release.is_repeated:
        return False
    with contextlib.suppress(Error):
        await (await Session._open(session._transport, session.timeout)).close()
    return not session._transport.seen.has_epoch_after(token)


@hinted("HeldLock")
class HeldLock:
    """A lock or a leadership, for the duration of a `with` block.

    `token` is the fencing token, and `revoke_requested` says that another client asks for the lock.
    """

    def __init__(self, session: Session, claim: Claim, grant: Json,
                 runner: Runner | None = None) -> None:
        token = int(grant["token"])
        self.path = claim.path
        self.token = token  #: The fencing token. It grows from holder to holder.
        self.revoke_requested = False  #: Another client has asked for the lock.
        self._session = session
        self._port = session._port
        self._arguments = claim
        self._component = claim.component
        self._claim = {"path": claim.path, "token": str(token)}
        self._has_permits = claim.permits is not None
        self._znodes: list[str] = grant["nodes"]
        self._runner = runner  # Only a leader has one.
        self._block_thread = threading.current_thread()
        self._mutex = PerProcess(threading.Lock)
        self._ended = self._port.event()  # Set once, by the loss or by the end of the block.
        self._notify: Callable[[], Awaitable[object]] | None = None  # Calls `on_lost`.

    @property
    def lost(self) -> bool:
        """Whether the lock is gone, or a leader must stop. Only the token makes a write safe."""
        if self._is_gone() or self._runner is None:
            return self._is_gone()
        if threading.current_thread() is self._block_thread:
            return self._runner.should_stop()
        return self._runner.is_stopping

    async def wait_lost(self, timeout: float | None = None) -> bool:
        """Waits until `lost` is true, for at most `timeout` seconds. Returns `lost`."""
        deadline = time.monotonic() + (math.inf if timeout is None else timeout)
        interval = CHECK_INTERVAL_S if self._port.handles_signals else self._session.timeout / 3
        while not self.lost and (remaining := deadline - time.monotonic()) > 0:
            await self._port.wait(self._ended, min(remaining, interval))
        return self.lost

    def guard(self) -> Json:
        """Returns an operation that makes a transaction fail unless this lock is still held."""
        return {"op": "guard", **self._claim}

    async def proclaim(self, value: bytes | str) -> None:
        """Replaces the data that other clients see, such as the leader's address."""
        await self._session.call(self._component, "proclaim",
                                 {**self._claim, "value": to_bytes(value)})

    def _is_gone(self) -> bool:
        return self._ended.is_set() or self._session.lost

    def _end(self) -> bool:
        """Returns true for the first caller only."""
        with self._mutex():
            is_first = not self._ended.is_set()
            self._ended.set()
        if self._has_permits:
            self._session._transport.connections.cancel(self._ended)  # Ends their watch.
        return is_first

    def _start_watching(self, on_lost: Callable[[], object] | None) -> None:
        self._notify = None if on_lost is None else self._port.notifier(on_lost)
        self._port.spawn(self._await_deadline(), "troupe-lock")

    async def _await_deadline(self) -> None:
        """Starts the watch, and reports the loss on time while that connects, which can hang."""
        if len(self._znodes) == 1:  # A release does not show the loss of one of several permits.
            await self._port.wait(self._ended, min(WATCH_DELAY_S, self._session.remaining))
        if not self._is_gone():
            watch = self._await_deletion if self._has_permits else self._await_loss
            self._port.spawn(watch(), "troupe-lock")
        while not self._is_gone():
            await self._port.wait(self._ended, self._session.remaining)
        await self._report_loss()

    async def _await_deletion(self) -> None:
        """Permits cannot be revoked, but an operator can delete their znodes."""
        while not self._is_gone():
            try:
                await await_deletion(self._session._transport, self._znodes, self._ended)
                break
            except Error as error:
                log.debug("cannot watch the permits of %s: %s", self.path, error)
            await self._port.wait(self._ended, REWATCH_S)
        await self._report_loss()

    async def _await_loss(self) -> None:
        while not self._is_gone():
            try:
                await self._session.call(self._component, "await_revoke",
                                         {**self._claim, "wait_ms": MAX_WAIT_MS})
                self.revoke_requested = True
            except Error as error:
                if error.code == "not_held":
                    break
                if error.code == "timed_out":
                    continue
                log.debug("cannot watch the lock %s: %s", self.path, error)
            await self._session.wait_lost(LOSS_POLL_S)
        await self._report_loss()

    async def _report_loss(self) -> None:
        if self._end() and not self._session._origin.is_inherited:
            log.warning("the lock %s with token %d is lost", self.path, self.token)
            if self._notify is not None:
                await self._notify()

    async def _report_pending_loss(self) -> None:
        """Calls `on_lost` while the block is open, because it may cancel the block's task."""
        if (self._session.lost and not self._ended.is_set()
                and not self._session._origin.is_inherited):
            await self._port.clean_up(self._report_loss())

    async def _send_release(self) -> Response:
        method = "release_permits" if self._has_permits else "release"
        return await self._session.call(self._component, method, self._claim)

    async def _release(self) -> bool:
        """Returns false if the lock is known to have been lost."""
        if self._session.lost:
            return False
        was_held = self._end()
        if not was_held and not self._has_permits:  # A lost claim may have permits left.
            return False
        try:
            if await _shows_loss(self._session, await self._send_release(), self.token):
                return False
        except BaseException as error:
            if isinstance(error, Error) and error.code in LOSS_CODES:
                return False
            log.warning("the release of the lock %s has failed, so it may stay held for a while: "
                        "%r", self.path, error)
            await _withdraw(self._session, self._arguments, self._send_release)
            if not isinstance(error, Error):
                raise
        return was_held


async def _take_back(session: Session, claim: Claim, method: str, request: Json, key: str) -> None:
    """A retry without a wait ends all attempts of the call, with a grant or a recorded refusal."""
    granted = await session._repeat(claim.component, method, request | {"wait_ms": 0}, key)
    await HeldLock(session, claim, granted.json()["locks"][0])._send_release()


async def _is_held_by_ancestor(session: Session, claim: Claim) -> bool:
    """Whether a `troupe lock` that has started this process, at any depth, still holds the lock."""
    tokens = os.environ.get("TROUPE_LOCK_ENCLOSING", "").split()
    if tokens and claim.permits is None:
        with contextlib.suppress(Error):  # The acquire reports what is wrong.
            listed = await session.call(claim.component, "claims", {"path": claim.path})
            return any(other["holds"] and str(other["token"]) in tokens
                       for other in listed.json()["claims"])
    return False


async def _acquire(session: Session, claim: Claim, timeout: float | None) -> Json:
    """Returns the grant. After an exception, the claim is gone or is being withdrawn."""
    # An ancestor releases its lock only after this process has ended, so waiting cannot help.
    is_nested = timeout is None and await _is_held_by_ancestor(session, claim)
    deadline = time.monotonic() + (0 if is_nested else math.inf if timeout is None else timeout)
    # An owner of its own makes each block exclude the session's other blocks.
    request: Json = {"owner": unique_key(), "data": claim.data}
    if claim.permits is None:
        method, request["locks"] = "acquire", [{"path": claim.path, "kind": claim.kind}]
    else:
        method = "acquire_permits"
        request |= {"path": claim.path, "permits": claim.permits, "count": claim.count}
    # A wait with a timeout ends by itself, so it is part of no deadlock.
    holding = enclosing_znodes() if timeout is None else []
    nested: Json = {"holding": holding} if holding else {}
    while True:
        wait_ms = math.ceil(min(max(deadline - time.monotonic(), 0) * 1000, MAX_CLAIM_WAIT_MS))
        key, request["wait_ms"] = unique_key(), wait_ms
        try:
            granted = await session._call(claim.component, method, request | nested, key)
            return dict(granted.json()["locks"][0])
        except BaseException as error:
            if isinstance(error, OutcomeUnknown) or not isinstance(error, Error):
                await _withdraw(session, claim,
                                functools.partial(_take_back, session, claim, method, request, key))
                raise
            if error.code not in ("busy", "timed_out", "cancelled"):
                raise
            if is_nested:
                raise Error(f"an enclosing `troupe lock` holds the lock {claim.path} until this "
                            "program has ended; take the lock in only one of them",
                            {"code": "deadlock"}) from None
            if timeout is not None and (wait_ms == 0 or time.monotonic() >= deadline):
                raise LockTimeout(f"the lock {claim.path} did not become free within "
                                  f"{timeout:g} s") from None


@contextlib.asynccontextmanager
async def hold(new_session: Callable[[], Awaitable[Session]],
               claim: Claim) -> AsyncIterator[HeldLock]:
    session, block = await new_session(), object()
    session._lock_blocks.add(block)
    try:
        held = HeldLock(session, claim, await _acquire(session, claim, claim.timeout))
        try:
            held._start_watching(claim.on_lost)
            yield held
        finally:
            was_held = await held._release()
    finally:
        session._lock_blocks.discard(block)
    if session._origin.is_inherited:
        raise LockLost(f"the lock {claim.path} with token {held.token} belongs to the parent "
                       "process; a forked child must exit inside the block")
    if not was_held:
        raise LockLost(f"the lock {claim.path} with token {held.token} was lost before its block "
                       "ended; another client may have held it meanwhile")


async def _campaign(runner: Runner, own: RenewedSession, claim: Claim) -> HeldLock:
    """Waits for the leadership. Closing the session is the only certain way to leave the queue."""
    async def wait() -> HeldLock:
        session = await (runner.retry(own) if claim.timeout is None else own())
        try:
            grant = await runner.interruptible(lambda: _acquire(session, claim, claim.timeout),
                                               session.close)
        except SessionExpired:
            if runner.is_stopping:
                raise stopped from None
            raise
        return HeldLock(session, claim, grant, runner)

    stopped = Stopped(f"{runner.subject} was stopped before it became the leader")
    if runner.should_stop():
        raise stopped
    held = await (runner.retry(wait) if claim.timeout is None else wait())
    runner.release_signal()
    if runner.is_stopping:
        raise stopped
    return held


@contextlib.asynccontextmanager
async def lead(sessions: Sessions, claim: Claim, stop: Event | None) -> AsyncIterator[HeldLock]:
    own = RenewedSession(sessions, deletes_lost=True)
    with Runner(sessions, f"the candidate for {claim.path}", is_set(stop)) as runner:
        try:
            held = await _campaign(runner, own, claim)
            try:
                held._start_watching(claim.on_lost)
                yield held
            finally:
                await held._release()
        finally:
            await own.close()
