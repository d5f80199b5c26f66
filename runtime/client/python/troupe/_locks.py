"""Locks and elections of the lock recipe."""

import contextlib
import math
import threading
import time
import uuid
from collections.abc import Callable, Iterator

from ._errors import Error, LockLost, LockTimeout, OutcomeUnknown
from ._session import MAX_WAIT_MS, Session
from ._transport import log
from ._values import Json, to_bytes

# After a request to release, `await_revoke` returns at once, so the holder polls for the loss.
LOSS_POLL_S = 0.1


class HeldLock:
    """A lock or a leadership, for the duration of a `with` block."""

    def __init__(self, session: Session, component: str, path: str, token: int) -> None:
        self.path = path
        self.token = token  #: The fencing token. It grows from holder to holder.
        self.revoke_requested = False  #: Another client has asked for the lock.
        self._session = session
        self._component = component
        self._claim = {"path": path, "token": str(token)}
        self._mutex = threading.Lock()
        self._ended = threading.Event()  # Set once, by the loss or by the end of the block.

    @property
    def lost(self) -> bool:
        """Whether the lock is no longer held. Only the token makes a write safe."""
        return self._ended.is_set() or self._session.lost

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Waits until the lock is lost, for at most `timeout` seconds. Returns `lost`."""
        return self.lost or self._ended.wait(timeout) or self.lost

    def guard(self) -> Json:
        """Returns an operation that makes a transaction fail unless this lock is still held."""
        return {"op": "guard", **self._claim}

    def proclaim(self, value: bytes | str) -> None:
        """Replaces the data that other clients see, such as the leader's address."""
        self._session.call(self._component, "proclaim", {**self._claim, "value": to_bytes(value)})

    def _end(self) -> bool:
        """Returns true for the first caller only."""
        with self._mutex:
            is_first = not self._ended.is_set()
            self._ended.set()
            return is_first

    def _await_loss(self, on_lost: Callable[[], object] | None) -> None:
        while not self.lost:
            try:
                self._session.call(self._component, "await_revoke",
                                   {**self._claim, "wait_ms": MAX_WAIT_MS})
                self.revoke_requested = True
            except Error as error:
                if error.code == "not_held":
                    break
                if error.code == "timed_out":
                    continue
                log.debug("cannot watch the lock %s: %s", self.path, error)
            self._session.wait_lost(LOSS_POLL_S)
        if self._end() and on_lost is not None:
            on_lost()

    def _release(self) -> bool:
        """Returns false if the lock is known to have been lost."""
        if self._session.lost or not self._end():
            return False
        try:
            # `released: false` proves no loss, because a member repeats a call to a new leader.
            self._session.call(self._component, "release", self._claim)
        except BaseException as error:
            if isinstance(error, Error) and error.code in ("not_held", "session_expired"):
                return False
            log.warning("closing session %d to release %s: %r", self._session.id, self.path, error)
            self._session.close()
            if not isinstance(error, Error):
                raise
        return True


def _acquire(session: Session, component: str, path: str, kind: str, data: bytes,
             timeout: float | None) -> int:
    """Returns the token. After an exception, the session neither holds the lock nor waits."""
    deadline = time.monotonic() + (math.inf if timeout is None else timeout)
    # An owner of its own makes each block exclude the session's other blocks.
    claim = {"locks": [{"path": path, "kind": kind}], "owner": uuid.uuid4().hex, "data": data}
    while True:
        wait_ms = math.ceil(min(max(deadline - time.monotonic(), 0) * 1000, MAX_WAIT_MS))
        try:
            granted = session.call(component, "acquire", {**claim, "wait_ms": wait_ms})
            return int(granted.json()["locks"][0]["token"])
        except BaseException as error:
            if isinstance(error, OutcomeUnknown) or not isinstance(error, Error):
                session.close()  # Nothing else is certain to remove the claim.
                raise
            if error.code not in ("busy", "timed_out", "cancelled"):
                raise
            if timeout is not None and (wait_ms == 0 or time.monotonic() >= deadline):
                raise LockTimeout(f"{path} did not become free within {timeout:g} s") from None


@contextlib.contextmanager
def hold(session: Session, component: str, path: str, kind: str, data: bytes | str,
         timeout: float | None, on_lost: Callable[[], object] | None) -> Iterator[HeldLock]:
    token = _acquire(session, component, path, kind, to_bytes(data), timeout)
    held = HeldLock(session, component, path, token)
    try:
        threading.Thread(target=held._await_loss, args=(on_lost,), name="troupe-lock",
                         daemon=True).start()
        yield held
    finally:
        was_held = held._release()
    if not was_held and kind != "leader":
        raise LockLost(f"the lock {path} with token {token} was lost before its block ended")
