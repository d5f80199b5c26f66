"""Values, history and rollouts of the config recipe."""

import contextlib
import dataclasses
import threading
from collections.abc import Generator, Mapping, Sequence

from ._calls import Calls
from ._core.arguments import check_positive
from ._core.calls import POLL_S, given, milliseconds
from ._core.components import Component
from ._core.runner import is_set
from ._errors import Error, NoNode, Stopped
from ._log import log
from ._runner import Runner
from ._session import Sessions
from ._values import Json, bytes_in, to_bytes


@dataclasses.dataclass(frozen=True)
class Revision:
    """An entry of a key's history."""

    revision: int
    kind: str  #: set, rollback, direct, staged, promoted, aborted or deleted.
    author: str
    time_ms: int
    message: str
    zxid: int  #: The same for all revisions of one release.


@dataclasses.dataclass(frozen=True)
class ConfigValue(Revision):
    """A revision with its data."""

    data: bytes


@dataclasses.dataclass(frozen=True)
class ConfigStatus:
    """A key's rollout, and the progress of its subscribers."""

    revision: int
    staged_revision: int  #: Zero without a rollout.
    percent: int
    label: str
    applied: dict[str, int]  #: The revision of each subscriber.
    lagging: list[str]  #: The subscribers that have not applied the revision meant for them.
    reverted_write: str  #: Why a direct write was undone since the last revision.
    #: The subscribers that got the staged revision, and have left without applying it.
    left_unconfirmed: list[str] = dataclasses.field(default_factory=list)


def _revision_from(fields: Json) -> Revision:
    return Revision(fields["revision"], fields["kind"], fields["author"], fields["time_ms"],
                    fields["message"], int(fields["zxid"]))


def _value_from(fields: Json) -> ConfigValue:
    return ConfigValue(**vars(_revision_from(fields)), data=bytes_in(fields, "data"))


class Config:
    """Made by `Client.config`. A change raises BadVersion unless `expect` is the current revision.

    `expect=0` requires that the key has no value.
    """

    def __init__(self, sessions: Sessions, component: Component) -> None:
        self._sessions = sessions
        self._call = Calls(sessions.shared, component)

    def __call__(self, *, recipe: str | None = None) -> "Config":
        """Returns the values of the component `recipe`, or else these."""
        return Config(self._sessions, recipe) if recipe else self

    def set(self, key: str, data: bytes | str, *, message: str = "",
            expect: int | None = None) -> int:
        """Sets a value, and returns its revision. An unchanged value adds no revision."""
        return int(self._call("set", key=key, data=to_bytes(data), message=message,
                              expected_revision=expect)["revision"])

    def release(self, values: Mapping[str, bytes | str], *, message: str = "",
                expect: Mapping[str, int] | None = None) -> dict[str, int]:
        """Sets all values or none, and returns their revisions."""
        expect = expect or {}
        if unknown := expect.keys() - values.keys():
            raise ValueError(f"expect names keys that are not in the release: {sorted(unknown)}")
        changes = [{"key": key, "data": to_bytes(data), "expected_revision": expect.get(key)}
                   for key, data in values.items()]
        outcomes = self._call("release", changes=changes, message=message)["outcomes"]
        return {outcome["key"]: outcome["revision"] for outcome in outcomes}

    def get(self, key: str, revision: int | None = None) -> ConfigValue:
        """Returns the current value, or that of a revision."""
        check_positive("revision", revision, "pass None for the current value")
        return _value_from(self._call("get", key=key, revision=revision))

    def values(self, prefix: str = "") -> dict[str, bytes]:
        """Returns the readable values below a prefix. Up to 200 keys and 1 MiB are one snapshot."""
        found: dict[str, bytes] = {}
        after = ""
        while True:
            page = self._call("list", prefix=prefix, after=after, with_data=True)
            for key in page["corrupt"]:
                log.warning("the key %s is left out, because its stored record is corrupt; "
                            "delete it with purge=True, and set it again", key)
            found.update((entry["key"], bytes_in(entry, "data"))
                         for entry in page["keys"] if entry["revision"])
            if not (after := page["next"]):
                return found

    def history(self, key: str) -> list[Revision]:
        """Returns the retained revisions that the caller may read, oldest first."""
        found: list[Revision] = []
        while page := self._call("history", key=key,
                                 after=found[-1].revision if found else 0)["revisions"]:
            found += map(_revision_from, page)
        return found

    def rollback(self, key: str, revision: int, *, message: str = "",
                 expect: int | None = None) -> int:
        """Adds a revision with the value of an earlier one, and returns its number."""
        return int(self._call("rollback", key=key, revision=revision, message=message,
                              expected_revision=expect)["revision"])

    def delete(self, key: str, *, purge: bool = False, message: str = "",
               expect: int | None = None) -> None:
        """Deletes a value. `purge` also deletes its history and its schema."""
        self._call("delete", key=key, purge=purge, message=message, expected_revision=expect)

    def set_schema(self, key: str, schema: str | None) -> None:
        """Requires the key's values to match a JSON Schema, given as text. None removes it."""
        self._call("set_schema", key=key, schema=schema)

    def stage(self, key: str, data: bytes | str, *, percent: int = 0, label: str = "",
              message: str = "", expect: int | None = None) -> int:
        """Gives a value to the subscribers within `percent` or with `label`."""
        return int(self._call("stage", key=key, data=to_bytes(data), percent=percent, label=label,
                              message=message, expected_revision=expect)["revision"])

    def retarget(self, key: str, *, percent: int | None = None, label: str | None = None,
                 revision: int | None = None) -> None:
        """Changes the rollout's target. `revision`, if given, must be the staged one.

        None keeps the `percent` or the `label`, and 0 or "" removes it.
        """
        self._change_rollout("retarget", key, revision, percent=percent, label=label)

    def promote(self, key: str, revision: int | None = None, *, force: bool = False) -> None:
        """Makes the staged revision current. `revision`, if given, must be the staged one.

        Without `force`, it fails while a subscriber has got that revision and not applied it.
        """
        self._change_rollout("promote", key, revision, force=force or None)

    def abort(self, key: str, revision: int | None = None) -> None:
        """Withdraws the staged revision. `revision`, if given, must be the staged one."""
        self._change_rollout("abort", key, revision)

    def _change_rollout(self, method: str, key: str, revision: int | None,
                        **parameters: object) -> None:
        check_positive("revision", revision, "pass None for whichever revision is staged")
        self._call(method, key=key, **given(revision=revision, **parameters))

    def status(self, key: str) -> ConfigStatus:
        """Returns the key's rollout, and what each subscriber has applied."""
        results = self._call("status", key=key)
        subscribers = results["subscribers"]
        return ConfigStatus(
            results["revision"], results["staged_revision"], results["percent"], results["label"],
            {one["subscriber"]: one["applied"] for one in subscribers},
            [one["subscriber"] for one in subscribers if one["applied"] != one["wanted"]],
            results["reverted_write"], results["left_unconfirmed"])

    def subscribe(self, key: str, name: str, *, labels: Sequence[str] = (),
                  stop: threading.Event | None = None) -> Generator[ConfigValue, None, None]:
        """Yields the value for the subscriber `name`, and then each change, until `stop` is set.

        Asking for the next value reports the previous one as applied. Quick changes may be
        skipped. Raises NoNode if the key has no value at first. After a later deletion, it waits
        for the next value.
        """
        if isinstance(labels, str):
            raise TypeError("expected a list of labels, not a single label")
        subscription = _Subscription(self._call, key, name, list(labels))
        with Runner(self._sessions, f"the subscriber {name} of {key}", is_set(stop)) as runner:
            try:
                with contextlib.suppress(Stopped):
                    while not runner.should_stop():
                        with runner.idling():
                            value = runner.retry(subscription.poll)
                        if value is not None:
                            yield value
                        elif subscription.is_deleted:
                            runner.pause(POLL_S)  # `get` cannot wait for a missing key.
            finally:
                if not runner.is_inherited:
                    with contextlib.suppress(Error):  # The end of the session has the same effect.
                        self._call("unsubscribe", key=key, subscriber=name)


class _Subscription:
    """The revision that one subscriber has."""

    def __init__(self, call: Calls, key: str, name: str, labels: list[str]) -> None:
        self.is_deleted = False
        self._call = call
        self._subscriber = {"key": key, "subscriber": name, "labels": labels}
        self._revision = 0  # Of the last value that was returned; zero if it is no longer valid.
        self._zxid: str | None = None  # Of that value; None before the first one.

    def poll(self) -> ConfigValue | None:
        """Reports the last value as applied, and waits for the next one."""
        try:
            # Each round acknowledges, because a new session starts without the entry.
            self._call("acknowledge", revision=self._revision, **self._subscriber)
            found = self._call("get", known_revision=self._revision, wait_ms=milliseconds(POLL_S),
                               **self._subscriber)
        except NoNode:
            if self._zxid is None:
                raise
            if not self.is_deleted:
                log.warning("the key %(key)s was deleted; the subscriber %(subscriber)s waits for "
                            "a new value", self._subscriber)
            self.is_deleted, self._revision = True, 0
            return None
        except Error as error:
            if error.code != "bad_request" or self._revision == 0:
                raise
            self._revision = 0  # The key was purged, and its new history is shorter.
            return None
        self.is_deleted = False
        if found["revision"] != self._revision:
            self._revision, self._zxid = found["revision"], found["zxid"]
            return _value_from(found)
        if found["zxid"] != self._zxid:
            self._revision = 0  # The key was purged, and its new history has reused the number.
        return None
