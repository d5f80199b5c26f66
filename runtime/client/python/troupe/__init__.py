"""A client for Troupe's HTTP API. The manual is docs/use/python.md in Troupe's repository.

    with troupe.connect("http://127.0.0.1:2180") as client:
        with client.lock("backup") as held:
            print(held.token)

`troupe.aio` is the client for asyncio.
"""

import typing as _typing

from . import _hints, _lazy
from ._client import Client, Recipe, connect
from ._errors import (AuthFailed, BadVersion, Closed, Error, Fenced, IncompleteResult, JobFull,
                      KeyTaken, LockLost, LockTimeout, MaxOutageExceeded, NoAuth, NodeExists,
                      NoNode, NoResult, OutcomeUnknown, Quarantined, RunCancelled, RunFailed,
                      RunTimeout, SessionExpired, Stopped, TaskCancelled, TlsError, Unavailable)
from ._session import Session
from ._values import Event, Stat, Znode

__all__ = [
    "Assignment", "AuthFailed", "BadVersion", "Balancer", "Barrier", "BarrierBroken", "Client",
    "Closed", "Config", "ConfigStatus", "ConfigValue", "Consumer", "Counter", "DeadLetter",
    "DoubleBarrier", "Error", "Event", "Fenced", "Group", "GroupStats", "HeldLock",
    "IncompleteResult", "Instance", "Job", "JobFull", "KeyTaken", "Latch", "Lock", "LockLost",
    "LockTimeout", "MaxOutageExceeded", "MemberStatus", "Membership", "Message", "MessageId",
    "MessageIds", "MessagesMissed", "Mirror", "MirroredZnode", "NoAuth", "NoNode", "NoResult",
    "NodeExists", "Offset", "Offsets", "OutcomeUnknown", "Page", "PermanentError", "Quarantined",
    "Queue", "QueueStats", "RateLimit", "Recipe", "Record", "RetryLater", "Revision", "Run",
    "RunCancelled", "RunFailed", "RunStatus", "RunTimeout", "Service", "Session", "SessionExpired",
    "Stat", "Stopped", "Sync", "Task", "TaskCancelled", "Term", "TlsError", "Topic", "TopicStats",
    "Trigger", "Triggers", "Unavailable", "View", "Watch", "Worker", "Znode", "connect",
]

# The other names are imported at their first use. Both lists must have the same names.
_LAZY_NAMES = {
    "._config": "Config ConfigStatus ConfigValue Revision",
    "._core.mirror": "Mirror",
    "._core.queues": "MessageId MessageIds QueueStats",
    "._core.runs": "RunStatus",
    "._core.services": "Balancer",
    "._core.subtree": "MirroredZnode",
    "._core.terms": "Term",
    "._groups": "Assignment Group Membership MemberStatus View",
    "._jobs": "Job Run",
    "._locks": "HeldLock Lock",
    "._picker": "Instance",
    "._queues": "Message Queue",
    "._services": "Service",
    "._sync": "Barrier BarrierBroken Counter DoubleBarrier Latch RateLimit Sync",
    "._task_errors": "PermanentError RetryLater",
    "._topics": "Consumer GroupStats MessagesMissed Offset Offsets Page Record Topic TopicStats",
    "._triggers": "DeadLetter Trigger Triggers",
    "._watch": "Watch",
    "._worker": "Task Worker",
}

if _typing.TYPE_CHECKING:
    from . import api as api  # noqa: F401
    from . import testing as testing  # noqa: F401
    from ._config import Config, ConfigStatus, ConfigValue, Revision
    from ._core.mirror import Mirror
    from ._core.queues import MessageId, MessageIds, QueueStats
    from ._core.runs import RunStatus
    from ._core.services import Balancer
    from ._core.subtree import MirroredZnode
    from ._core.terms import Term
    from ._groups import Assignment, Group, Membership, MemberStatus, View
    from ._jobs import Job, Run
    from ._locks import HeldLock, Lock
    from ._picker import Instance
    from ._queues import Message, Queue
    from ._services import Service
    from ._sync import Barrier, BarrierBroken, Counter, DoubleBarrier, Latch, RateLimit, Sync
    from ._task_errors import PermanentError, RetryLater
    from ._topics import (Consumer, GroupStats, MessagesMissed, Offset, Offsets, Page, Record,
                          Topic, TopicStats)
    from ._triggers import DeadLetter, Trigger, Triggers
    from ._watch import Watch
    from ._worker import Task, Worker
else:
    _explain_missing = _hints.module_getattr(__name__, "module")

    def __getattr__(name: str) -> object:
        if name in ("api", "testing"):
            return _lazy.load(f".{name}")
        for module, names in _LAZY_NAMES.items():
            if name in names.split():
                value = globals()[name] = getattr(_lazy.load(module), name)
                return value
        return _explain_missing(name)

    def __dir__() -> list[str]:
        return sorted({*globals(), *__all__, "api", "testing"})
