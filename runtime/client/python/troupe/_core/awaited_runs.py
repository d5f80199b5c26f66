"""Decides the calls of `await_runs` that keep the leader's copy of a client's awaited runs current.

Nothing here blocks, locks or reads a clock. `run_monitor.py` carries the decisions out.
"""

import dataclasses
import enum
import itertools

from .._values import Json
from .port import Event

MAX_CHANGES = 1000  # The server's limit for `add`, and for `remove`.

Key = tuple[str, str]  # The names of a job and of its run.


@dataclasses.dataclass(eq=False)
class Wait:
    """One caller's wait for the end of a run."""

    key: Key
    waiting_task: str  # The assignment whose handler waits, if any.
    done: Event
    since: float
    serial: int = 0  # That of the last call before the wait began.
    #: An entry of `ended`, or the result or error of `describe_run`.
    outcome: Json | Exception | None = None


class Kind(enum.Enum):
    RESET = enum.auto()  # It replaces the leader's set, and returns at once.
    CHANGE = enum.auto()  # It changes the set beside a waiting call, and returns at once.
    WAITING = enum.auto()  # It changes the set, and returns when any run of the set has ended.


@dataclasses.dataclass(eq=False)
class Call:
    kind: Kind
    serial: int
    fields: Json
    owner: Wait | None  # The wait whose thread or task makes the call, or None for a job.


class AwaitedRuns:
    """At most one waiting call and one other call are in flight. Serials order them."""

    def __init__(self, waiter: str) -> None:
        self._waiter = waiter
        self._waits: dict[Key, dict[Wait, None]] = {}
        self._to_add: dict[Key, None] = {}  # A subset of `_waits`.
        self._to_remove: dict[Key, None] = {}  # Disjoint from `_waits`.
        self._is_synced = False  # Apart from those two and the calls, the leader has the same set.
        self._serial = 0
        self._reset_serial = 0
        self._waiting_call: Call | None = None
        self._other_call: Call | None = None

    @property
    def has_waits(self) -> bool:
        return bool(self._waits)

    @property
    def has_calls(self) -> bool:
        return self._waiting_call is not None or self._other_call is not None

    def waits(self) -> list[Wait]:
        return [wait for waits in self._waits.values() for wait in waits]

    def begin(self, wait: Wait) -> None:
        """Adds even a run that is awaited already, which makes the leader check it again."""
        wait.serial = self._serial
        self._waits.setdefault(wait.key, {})[wait] = None
        self._to_add[wait.key] = None
        self._to_remove.pop(wait.key, None)

    def end(self, wait: Wait) -> None:
        """The wait's caller leaves. A call that it has abandoned counts as failed."""
        for call in (self._waiting_call, self._other_call):
            if call is not None and call.owner is wait:
                self.failed(call)
        self.drop(wait)

    def drop(self, wait: Wait) -> None:
        """Forgets a wait, if it is still known."""
        if (waits := self._waits.get(wait.key)) is not None:
            waits.pop(wait, None)
            if not waits:
                self._forget(wait.key)

    def next_call(self, owner: Wait | None = None) -> Call | None:
        """Returns a call that is due. Its outcome must reach `replied` or `failed`."""
        if not self._waits:
            return None
        if self._is_synced and self._waiting_call is None:
            self._waiting_call = self._new_call(Kind.WAITING, owner)
            return self._waiting_call
        if self._other_call is not None or (self._is_synced and not self._to_add):
            return None
        if not self._is_synced:
            self._to_add, self._to_remove = dict.fromkeys(self._waits), {}
            self._reset_serial = self._serial + 1
        self._other_call = self._new_call(Kind.CHANGE if self._is_synced else Kind.RESET, owner)
        return self._other_call

    def replied(self, call: Call, reply: Json) -> list[Wait]:
        """Returns the waits that have got their outcome, and forgets them."""
        if reply["unknown_waiter"]:
            self.failed(call)
            return []
        self._release(call)
        self._is_synced |= call.kind is Kind.RESET
        return [wait for entry in reply["ended"] for wait in self._take_ended(call, entry)]

    def failed(self, call: Call) -> None:
        """A later reset has made up for the changes of an earlier call."""
        self._release(call)
        if call.serial >= self._reset_serial:
            self._is_synced = False

    def _release(self, call: Call) -> None:
        assert call in (self._waiting_call, self._other_call)
        if call is self._waiting_call:
            self._waiting_call = None
        else:
            self._other_call = None

    def _take_ended(self, call: Call, entry: Json) -> list[Wait]:
        """A run that was missing before a wait began may have been started since."""
        key = entry["job"], entry["run"]
        waits = self._waits.get(key, {})
        ends_all = call.kind is Kind.WAITING and entry.get("summary")
        ended = [wait for wait in waits if ends_all or wait.serial < call.serial]
        for wait in ended:
            wait.outcome = entry
            del waits[wait]
        if not waits:  # Otherwise a later call adds the run for the remaining waits.
            self._forget(key)
        return ended

    def _forget(self, key: Key) -> None:
        self._waits.pop(key, None)
        self._to_add.pop(key, None)
        if self._is_synced or self._other_call is not None:  # Else the next call is a reset.
            self._to_remove[key] = None

    def _new_call(self, kind: Kind, owner: Wait | None) -> Call:
        self._serial += 1
        fields: Json = {"waiter": self._waiter, "serial": self._serial}
        if kind is Kind.RESET:
            fields["reset"] = True
        if added := self._take_additions():
            fields["add"] = added
        if removed := list(itertools.islice(self._to_remove, MAX_CHANGES)):
            fields["remove"] = [{"job": job, "run": run} for job, run in removed]
            for key in removed:
                assert key not in self._waits
                del self._to_remove[key]
        return Call(kind, self._serial, fields, owner)

    def _take_additions(self) -> list[Json]:
        """Returns one entry for each run and each task that waits for it."""
        added: list[Json] = []
        for key in list(itertools.islice(self._to_add, MAX_CHANGES)):
            tasks = list({wait.waiting_task for wait in self._waits[key]})[:MAX_CHANGES]
            if len(added) + len(tasks) > MAX_CHANGES:
                break
            added += [{"job": key[0], "run": key[1], **({"waiting_task": task} if task else {})}
                      for task in tasks]
            del self._to_add[key]
        return added
