"""The contents of a mirror, and the effect of a transaction on them. This module does no I/O."""

import dataclasses
from collections.abc import Iterable

from .._values import Event, Stat


@dataclasses.dataclass(frozen=True)
class MirroredZnode:
    """A znode in a mirror. A change of its children does not update `stat`."""

    data: bytes
    stat: Stat


Znodes = dict[str, MirroredZnode]
Update = dict[str, MirroredZnode | None]  # The new state by path; None for a deleted znode.


def stage(znodes: Znodes, root: str, events: Iterable[Event]) -> Update | None:
    """Returns the effect of a transaction, or None if only a new read can tell it."""
    def current(path: str) -> MirroredZnode | None:
        return update[path] if path in update else znodes.get(path)

    update: Update = {}
    for event in events:
        known = current(event.path)
        if event.type == "skipped":
            if known is not None:  # The caller has lost access.
                return None
        elif event.type == "acl_changed":
            assert event.stat is not None
            # A stream omits the changes of a znode while the caller may not read it.
            if known is None or event.stat.aversion != known.stat.aversion + 1:
                return None
            update[event.path] = MirroredZnode(known.data, event.stat)
        else:
            parent = event.path.rpartition("/")[0] or "/"
            fits = known is not None if event.type != "created" else (
                known is None and (event.path == root or current(parent) is not None))
            if not fits:
                return None
            update[event.path] = MirroredZnode(event.data, event.stat) if event.stat else None
    return update


def commit(znodes: Znodes, update: Update, zxid: int) -> list[Event]:
    """Returns the differences: deletions with children first, then the rest with parents first."""
    deletions, others = [], []
    for path in sorted(update):
        old, new = znodes.pop(path, None), update[path]
        if old is not None and (new is None or new.stat.czxid != old.stat.czxid):
            deletions.append(Event("deleted", path, zxid, b"", None))
            old = None
        if new is None:
            continue
        znodes[path] = new
        if old is None or old.stat.mzxid != new.stat.mzxid:
            kind = "created" if old is None else "data_changed"
            others.append(Event(kind, path, zxid, new.data, new.stat))
    return deletions[::-1] + others
