"""Membership, views and partitions of the group recipe."""

import contextlib
import dataclasses
import threading
from collections.abc import Callable, Iterator, Mapping

from ._errors import Fenced, NodeExists, OutcomeUnknown, SessionExpired, Unavailable
from ._queues import INTERRUPTIONS, POLL_S, Calls, milliseconds, polls
from ._session import Session
from ._transport import log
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
                 0 if index else page["missed"]) for index, view in enumerate(page["views"])]


class Membership:
    """Made by `Group.member`. Its methods raise Fenced once the membership has ended."""

    def __init__(self, call: Calls, incarnation: int) -> None:
        self.incarnation = incarnation
        self._call = call
        self._etag = ""  # Of the last assignment that was returned.

    def assignment(self, wait: float | None = 0) -> Assignment:
        """Returns the assignment, after waiting up to `wait` seconds for it to change."""
        known = self._etag
        for wait_ms in polls(wait):
            results = self._persist("assignment", etag=known, wait_ms=wait_ms)
            if results["etag"] != known:
                break
        self._etag = results["etag"]
        return _assignment_from(results)

    def release(self, tokens: Mapping[int, int]) -> None:
        """Hands partitions to their next owners. All work on them must have stopped."""
        if tokens:
            self._persist("release", grants=[{"partition": partition, "token": str(token)}
                                             for partition, token in tokens.items()])

    def partitions(self, wait: float | None = 0) -> dict[int, int]:
        """Releases the revoked partitions, and returns the tokens of the others.

        Call it only while no work on a partition is in progress.
        """
        assignment = self.assignment(wait)
        self.release(assignment.revoked)
        return assignment.owned

    def _persist(self, method: str, **parameters: object) -> Json:
        """Repeats the call until it succeeds or the session is lost."""
        while True:
            try:
                return self._call(method, incarnation=str(self.incarnation), **parameters)
            except (Unavailable, OutcomeUnknown) as error:
                log.info("the member repeats its %s: %s", method, error)
            except SessionExpired as error:
                raise Fenced(f"the membership has ended: {error}") from error


class Group:
    """Made by `Client.group`. Durations are seconds."""

    def __init__(self, session: Callable[[], Session], open_session: Callable[[], Session],
                 component: str, name: str) -> None:
        self.name = name
        self._call = Calls(session, component, group=name)
        self._open_session = open_session
        self._component = component

    @contextlib.contextmanager
    def member(self, name: str, data: bytes | str = b"", *, weight: int = 1,
               timeout: float | None = 0) -> Iterator[Membership]:
        """Is a member during a `with` block, in a session of its own.

        Entering waits up to `timeout` seconds for the name to be free, and then raises NodeExists.
        The member has `left` after the block, or `failed` if the block raises an exception.
        """
        with contextlib.closing(self._open_session()) as session:
            call = Calls(lambda: session, self._component, group=self.name, member=name)
            for wait_ms in polls(timeout):
                joined = call("join", data=to_bytes(data), weight=weight, wait_ms=wait_ms)
                if joined["joined"]:
                    break
            else:
                raise NodeExists(f"the group {self.name} already has a member {name}; choose "
                                 "another name, or pass a timeout")
            yield Membership(call, int(joined["incarnation"]))
            try:
                call("leave", incarnation=joined["incarnation"])
            except INTERRUPTIONS as error:
                log.warning("the member %s may be reported as failed: %s", name, error)

    def views(self, after: int | None = None, *, wait: float | None = 0) -> list[View]:
        """Returns the next views behind the number `after`, or the current one without it."""
        for wait_ms in polls(wait):
            if found := _views_from(self._call("views", after=after, wait_ms=wait_ms)):
                return found
        return []

    def watch(self, after: int | None = None, *,
              stop: threading.Event | None = None) -> Iterator[View]:
        """Yields the views in order, also across outages, until `stop` is set."""
        while stop is None or not stop.is_set():
            try:
                found = self.views(after, wait=POLL_S)
            except INTERRUPTIONS as error:
                log.info("the watch of the group %s continues: %s", self.name, error)
                continue
            for view in found:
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
