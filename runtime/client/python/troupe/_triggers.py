"""Rules of the trigger recipe."""

import builtins
import dataclasses
import json
from collections.abc import Callable, Iterator, Sequence
from typing import Literal

from ._calls import Calls
from ._core.components import Component
from ._session import Session
from ._values import Json

Change = Literal["created", "changed", "deleted"]


@dataclasses.dataclass(frozen=True)
class Trigger:
    """A rule and its counts. Exactly one of its actions, such as `queue`, is not empty."""

    name: str
    path: str
    on: list[Change]
    queue: str
    topic: str
    job: str
    webhook: str
    max_attempts: int
    max_per_minute: int
    paused: str  #: Why the rule is paused; empty while it runs.
    pending: int
    dead: int
    done: int
    dropped: int  #: Events that were lost because the mount's `max_pending` was reached.
    gaps: int
    last_error: str
    owner: str = ""  #: Such as `user:ann`.
    receiver: str = ""


@dataclasses.dataclass(frozen=True)
class DeadLetter:
    """An event whose action has failed `max_attempts` times."""

    id: str
    event: Json
    error: str


def _trigger_from(fields: Json) -> Trigger:
    names = (field.name for field in dataclasses.fields(Trigger))
    return Trigger(**{name: fields[name] for name in names if name in fields})


class Triggers:
    """The value of `Client.triggers`."""

    def __init__(self, session: Callable[[], Session], component: Component) -> None:
        self._session = session
        self._call = Calls(session, component)

    def __call__(self, *, recipe: str) -> "Triggers":
        """Returns the rules of the component `recipe`."""
        return Triggers(self._session, recipe)

    def define(self, name: str, path: str, *, on: Change | Sequence[Change] = (),
               queue: str | None = None, topic: str | None = None, job: str | None = None,
               webhook: str | None = None, max_attempts: int | None = None,
               max_per_minute: int | None = None, receiver: str | None = None) -> None:
        """Creates or replaces a rule for the znodes that match the pattern `path`.

        Give one of `queue`, `topic`, `job`, `webhook` and `receiver`. Without `on`, every change
        fires it.
        """
        self._call("define", name=name, path=path, on=[on] if isinstance(on, str) else list(on),
                   queue=queue, topic=topic, job=job, webhook=webhook, max_attempts=max_attempts,
                   max_per_minute=max_per_minute, **({"receiver": receiver} if receiver else {}))

    def describe(self, name: str) -> Trigger:
        """Returns a rule. Raises NoNode if there is none."""
        return _trigger_from(self._call("describe", name=name))

    def list(self) -> builtins.list[Trigger]:
        """Returns all rules."""
        return [_trigger_from(fields) for fields in self._call("list")["rules"]]

    def pause(self, name: str) -> None:
        """Stops a rule's actions. Its events are kept."""
        self._call("pause", name=name)

    def resume(self, name: str) -> None:
        """Continues a rule's actions at once, also after a loop or a failure."""
        self._call("resume", name=name)

    def dead_letters(self, name: str) -> Iterator[DeadLetter]:
        """Yields a rule's dead letters. Each page is a separate read."""
        after = ""
        while letters := self._call("dead_letters", name=name, after=after)["letters"]:
            for letter in letters:
                yield DeadLetter(letter["id"], json.loads(letter["event"]), letter["error"])
            after = letters[-1]["id"]

    def redrive(self, name: str) -> int:
        """Makes the dead letters pending again, and returns their number."""
        # The first count bounds the loop, because events can fail again meanwhile.
        dead, moved = self.describe(name).dead, 0
        while moved < dead and (step := self._call("redrive", name=name)["moved"]):
            moved += step
        return moved

    def purge(self, name: str, *, dead: bool = False) -> int:
        """Deletes a rule's pending events, or its dead letters, and returns their number."""
        return int(self._call("purge", name=name, dead=dead)["events"])

    def delete(self, name: str) -> None:
        """Deletes a rule with its events."""
        self._call("delete", name=name)
