"""A client for Troupe's HTTP API. The manual is docs/use/python.md in Troupe's repository.

    with troupe.connect("http://127.0.0.1:2180") as client:
        with client.lock("backup") as held:
            print(held.token)

`troupe.aio` is the client for asyncio.
"""

import typing as _typing

from . import _hints
from . import testing as testing  # noqa: F401
from ._client import Client, Recipe, connect
from ._config import Config, ConfigStatus, ConfigValue, Revision
from ._core.mirror import Mirror
from ._core.queues import QueueStats
from ._core.runs import RunStatus
from ._core.services import Balancer
from ._core.subtree import MirroredZnode
from ._core.terms import Term
from ._errors import (AuthFailed, BadVersion, Closed, Error, Fenced, JobFull, LockLost, LockTimeout,
                      MaxOutageExceeded, NoAuth, NodeExists, NoNode, NoResult, OutcomeUnknown,
                      Quarantined, RunCancelled, RunFailed, RunTimeout, SessionExpired, Stopped,
                      TaskCancelled, TlsError, Unavailable)
from ._groups import Assignment, Group, Membership, MemberStatus, View
from ._jobs import Job, Run
from ._locks import HeldLock, Lock
from ._picker import Instance
from ._queues import Message, Queue
from ._services import Service
from ._session import Session
from ._sync import Barrier, BarrierBroken, Counter, DoubleBarrier, Latch, RateLimit, Sync
from ._task_errors import PermanentError, RetryLater
from ._topics import Consumer, GroupStats, MessagesMissed, Page, Record, Topic, TopicStats
from ._triggers import DeadLetter, Trigger, Triggers
from ._values import Event, Stat, Znode
from ._watch import Watch
from ._worker import Task, Worker

__all__ = [
    "Assignment", "AuthFailed", "BadVersion", "Balancer", "Barrier", "BarrierBroken",
    "Client", "Closed", "Config", "ConfigStatus", "ConfigValue",
    "Consumer", "Counter", "DeadLetter", "DoubleBarrier", "Error", "Event", "Fenced", "Group",
    "GroupStats", "HeldLock", "Instance", "Job", "JobFull", "Latch", "Lock", "LockLost",
    "LockTimeout", "MaxOutageExceeded", "MemberStatus", "Membership", "Message", "MessagesMissed",
    "Mirror", "MirroredZnode", "NoAuth", "NoNode", "NoResult", "NodeExists", "OutcomeUnknown",
    "Page", "PermanentError", "Quarantined", "Queue", "QueueStats", "RateLimit", "Recipe", "Record",
    "RetryLater", "Revision", "Run", "RunCancelled", "RunFailed", "RunStatus", "RunTimeout",
    "Service", "Session", "SessionExpired", "Stat", "Stopped", "Sync", "Task", "TaskCancelled",
    "Term", "TlsError", "Topic", "TopicStats", "Trigger", "Triggers", "Unavailable", "View",
    "Watch", "Worker", "Znode", "connect",
]

if not _typing.TYPE_CHECKING:
    __getattr__ = _hints.module_getattr(__name__, "module")
