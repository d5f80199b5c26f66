"""A client for Troupe's HTTP API. The manual is docs/python.md in Troupe's repository.

    with troupe.connect("http://127.0.0.1:2180") as client:
        with client.lock("backup") as held:
            print(held.token)
"""

from ._client import Client, Recipe, connect
from ._errors import (BadVersion, Closed, Error, LockLost, LockTimeout, NoAuth, NodeExists, NoNode,
                      OutcomeUnknown, SessionExpired, Unavailable)
from ._locks import HeldLock
from ._session import Session
from ._values import Event, Stat, Znode
from ._watch import Watch
from ._worker import Task, Worker

__all__ = [
    "BadVersion", "Client", "Closed", "Error", "Event", "HeldLock", "LockLost", "LockTimeout",
    "NoAuth", "NoNode", "NodeExists", "OutcomeUnknown", "Recipe", "Session", "SessionExpired",
    "Stat", "Task", "Unavailable", "Watch", "Worker", "Znode", "connect",
]
