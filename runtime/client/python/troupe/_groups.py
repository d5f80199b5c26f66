"""Membership, views and partitions of the group recipe."""

import contextlib
import dataclasses
import threading
from collections.abc import Iterator, Mapping

from ._calls import Calls
from ._core.calls import POLL_S, milliseconds, polls
from ._core.components import Component
from ._core.runner import is_set
from ._errors import Fenced, NodeExists, OutcomeUnknown, SessionExpired, Stopped
from ._lifecycle import INTERRUPTIONS, Intent
from ._log import log
from ._runner import Runner
from ._session import RenewedSession, Session, Sessions
from ._values import Json, bytes_in, to_bytes


@dataclasses.dataclass(frozen=True)
class View:
    """The members of a group at one time. All readers see the same view under one number."""

    number: int
    time_ms: int
    partitions: int
    members: list[str]
    joined: list[str]  #: A restarted member is also in `departed`.
    departed: dict[str, str]  #: The reason by member: left, failed, removed or gone.
    missed: int  #: The requested views before this one that are no longer kept.
    restored: bool = False  #: A restore has lost the reader's last view; rely on `members`.


@dataclasses.dataclass(frozen=True)
class Assignment:
    """The fencing tokens of a member, by partition."""

    owned: dict[int, int]
    revoked: dict[int, int]  #: Stop the work on these, and then release them.


@dataclasses.dataclass(frozen=True)
class MemberStatus:
    """A member of the current view, or a joining one."""

    name: str
    state: str  #: joining, alive, or the reason of a departure that no view has yet.
    incarnation: int
    weight: int
    data: bytes  #: Empty if the znode has more than 1 KiB, or if the caller may not read it.
    data_bytes: int
    assignment: Assignment


def _assignment_from(fields: Json) -> Assignment:
    return Assignment(*({grant["partition"]: int(grant["token"]) for grant in fields[name]}
                        for name in ("owned", "revoked")))


def _views_from(page: Json) -> list[View]:
    return [View(view["number"], view["time_ms"], view["partitions"],
                 [member["member"] for member in view["members"]], view["joined"],
                 {departure["member"]: departure["reason"] for departure in view["departed"]},
                 0 if index else page["missed"], not index and page["restored"])
            for index, view in enumerate(page["views"])]


class Membership:
    """Made by `Group.member`. Its methods raise Fenced once the membership has ended."""

    def __init__(self, runner: Runner, own: RenewedSession, call: Calls, request: Json,
                 rejoin: bool) -> None:
        self.incarnation = 0  #: It changes when the member rejoins.
        self._runner = runner
        self._own = own
        self._call = call
        self._request = request
        self._rejoin = rejoin
        self._session: Session | None = None  # Of the membership; None until the member (re)joins.
        self._etag = ""  # Of the last assignment that was returned.

    def assignment(self, wait: float | None = 0) -> Assignment:
        """Returns the assignment, after waiting up to `wait` seconds for it to change.

        With `rejoin`, the loss of the session gives an empty assignment, and the next call joins.
        """
        known, results = self._etag, None
        for wait_ms in polls(wait):
            if self._runner.should_stop():
                raise Stopped(f"{self._runner.subject} was stopped")
            if self._session is None and not self._runner.retry(lambda: self._join(wait_ms)):
                continue
            results = self._send("assignment", Intent.WORK, etag=known, wait_ms=wait_ms)
            if results is None or results["etag"] != known:
                break
        self._etag = "" if results is None else results["etag"]
        return Assignment({}, {}) if results is None else _assignment_from(results)

    def release(self, tokens: Mapping[int, int]) -> None:
        """Hands partitions to their next owners. All work on them must have stopped."""
        if tokens:
            self._send("release", Intent.FINISH,
                       grants=[{"partition": partition, "token": str(token)}
                               for partition, token in tokens.items()])

    def partitions(self, wait: float | None = 0) -> dict[int, int]:
        """Releases the revoked partitions, and returns the tokens of the others.

        Call it only while no work on a partition is in progress.
        """
        assignment = self.assignment(wait)
        self.release(assignment.revoked)
        if self._session is not None and self._session.lost:  # The release may have taken long.
            return self.assignment().owned
        return assignment.owned

    def _join(self, wait_ms: int) -> bool:
        session = self._own()
        try:
            joined = self._call.in_session(session)("join", wait_ms=wait_ms, **self._request)
        except OutcomeUnknown:
            session.close()  # The session may have the name, and would then wait for itself.
            raise
        if joined["joined"]:
            if self.incarnation:
                log.warning("%s has joined again", self._runner.subject)
            self._session, self.incarnation = session, int(joined["incarnation"])
        return bool(joined["joined"])

    def _send(self, method: str, intent: Intent, **parameters: object) -> Json | None:
        """Returns None if the session is lost and the member will rejoin."""
        def attempt() -> Json:
            try:
                return call(method, incarnation=str(self.incarnation), **parameters)
            except Fenced:
                confirm_session()
                raise

        if self._session is None:
            return None
        call, confirm_session = self._call.in_session(self._session), self._session._confirm
        try:
            return self._runner.retry_in_session(attempt, intent)
        except SessionExpired as error:
            if not self._rejoin:
                raise Fenced(f"{self._runner.subject} has lost its session: {error}; pass "
                             "rejoin=True to join again") from error
            if method == "assignment":  # Only its result can tell the caller to stop working.
                self._session = None
                self._runner.interrupted(error)
            return None

    def _leave(self) -> None:
        try:
            if self._session is not None and not self._runner.is_inherited:
                self._call.in_session(self._session)("leave", incarnation=str(self.incarnation))
        except INTERRUPTIONS as error:
            log.warning("%s may be reported as failed, because it could not leave: %s",
                        self._runner.subject, error)


class Group:
    """Made by `Client.group`. Durations are seconds."""

    def __init__(self, sessions: Sessions, component: Component, name: str) -> None:
        self.name = name
        self._sessions = sessions
        self._call = Calls(sessions.shared, component, group=name)
        self._component = component

    @contextlib.contextmanager
    def member(self, name: str, data: bytes | str = b"", *, weight: int = 1,
               timeout: float | None = 0, rejoin: bool = False) -> Iterator[Membership]:
        """Is a member during a `with` block, in a session of its own.

        Entering waits up to `timeout` seconds for the name to be free, and then raises NodeExists.
        The member has `left` after the block, or `failed` if the block raises an exception. With
        `rejoin`, a member that has lost its session joins again instead of raising Fenced.
        """
        with (Runner(self._sessions, f"the member {name} of the group {self.name}") as runner,
              contextlib.closing(RenewedSession(self._sessions, deletes_lost=True)) as own):
            membership = Membership(runner, own,
                                    Calls(own, self._component, group=self.name, member=name),
                                    {"data": to_bytes(data), "weight": weight}, rejoin)
            for wait_ms in polls(timeout):
                if runner.should_stop():
                    raise Stopped(f"{runner.subject} was stopped before it had joined")
                if (runner.retry(lambda: membership._join(wait_ms)) if timeout is None
                        else membership._join(wait_ms)):
                    break
            else:
                raise NodeExists(f"the group {self.name} already has a member {name}; choose "
                                 "another name, or pass a timeout")
            runner.release_signal()
            try:
                yield membership
            except (Stopped, SystemExit) as error:
                if runner.is_stopping and not (isinstance(error, SystemExit) and error.code):
                    membership._leave()
                raise
            membership._leave()

    def views(self, after: int | None = None, *, wait: float | None = 0) -> list[View]:
        """Returns the next views behind the number `after`, or the current one without it."""
        for wait_ms in polls(wait):
            if found := _views_from(self._call("views", after=after, wait_ms=wait_ms)):
                return found
        return []

    def watch(self, after: int | None = None, *,
              stop: threading.Event | None = None) -> Iterator[View]:
        """Yields the views in order, also across outages and restores, until `stop` is set."""
        with (Runner(self._sessions, f"the watch of the group {self.name}",
                     is_set(stop)) as runner, contextlib.suppress(Stopped)):
            while not runner.should_stop():
                with runner.idling():
                    views = runner.retry(lambda: self.views(after, wait=POLL_S))
                for view in views:
                    after = view.number
                    yield view

    def members(self) -> list[MemberStatus]:
        """Returns the members with their data and partitions."""
        return [MemberStatus(fields["member"], fields["state"], int(fields["incarnation"]),
                             fields["weight"], bytes_in(fields, "data"), fields["data_bytes"],
                             _assignment_from(fields))
                for fields in self._call("describe")["members"]]

    def configure(self, *, partitions: int | None = None, settle: float | None = None) -> None:
        """Sets the number of partitions and the settle period. None keeps a value."""
        self._call("configure", partitions=partitions,
                   settle_ms=None if settle is None else milliseconds(settle))

    def verify(self, partition: int, token: int) -> None:
        """Raises Fenced unless the token is that of the partition's present owner."""
        self._call("verify", partition=partition, token=str(token))

    def remove(self, member: str) -> None:
        """Ends a membership, and fences the member's partitions."""
        self._call("remove", member=member)

    def delete(self) -> None:
        """Deletes the group, which must have no members."""
        self._call("delete")
