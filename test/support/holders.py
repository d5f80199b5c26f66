"""Clients that hold a lock in a session at one member, and never move to another.

A constructor returns when its client has the lock. `holds` says what the client itself believes.
"""

import contextlib
import fcntl
import pathlib
import subprocess
import unittest
import uuid

from kazoo.client import KazooClient
from kazoo.protocol.states import KazooState
from kazoo.retry import KazooRetry

from . import load, servers
from .ensemble import Ensemble
from .python_package import troupe
from .servers import wait_until

DEADLINE_S = 60
MOUNT = "/troupe/locks"


class CommandHolder:
    """`troupe lock`. Its command keeps a file locked for as long as it runs."""

    def __init__(self, case: unittest.TestCase, ensemble: Ensemble, member: int, lock: str,
                 session_s: float) -> None:
        self.lock, self.path = lock, f"{MOUNT}/{lock}"
        self._file = pathlib.Path(ensemble.folder, f"{uuid.uuid4()}.held")
        self._file.touch()
        server = f"{ensemble.address(member)[0]}:{ensemble.native_ports[member]}"
        process = case.enterContext(subprocess.Popen(
            [servers.troupe_program(), "--server", server, "--timeout", f"{session_s}s", "lock",
             lock, "--", "flock", "--no-fork", self._file, "cat"], stdin=subprocess.PIPE))
        case.addCleanup(process.kill)
        wait_until(self.holds, f"troupe lock to get {lock}", DEADLINE_S)

    def holds(self) -> bool:
        with open(self._file, "rb") as file:
            try:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False


def connect(case: unittest.TestCase, ensemble: Ensemble, member: int,
            session_s: float) -> troupe.Client:
    server = f"{ensemble.address(member)[0]}:{ensemble.members[member].http_port}"
    return case.enterContext(troupe.connect(server, session_timeout=session_s, timeout=DEADLINE_S))


class PythonHolder:
    """A `with` block of the Python library."""

    def __init__(self, case: unittest.TestCase, ensemble: Ensemble, member: int, lock: str,
                 session_s: float) -> None:
        self.lock, self.path = lock, f"{MOUNT}/{lock}"
        client = connect(case, ensemble, member, session_s)
        block = case.enterContext(contextlib.ExitStack())
        block.enter_context(contextlib.suppress(troupe.LockLost))
        self._held = block.enter_context(client.lock(lock))

    def holds(self) -> bool:
        return not self._held.lost


class KazooHolder:
    """kazoo's lock. kazoo learns of an expiry only when it has reconnected."""

    def __init__(self, case: unittest.TestCase, ensemble: Ensemble, member: int, lock: str,
                 session_s: float) -> None:
        self.lock, self.path = lock, f"/kazoo-locks/{lock}"
        self.states: list[str] = []
        self.client = KazooClient(ensemble.hosts_of(member), timeout=session_s,
                                  connection_retry=KazooRetry(max_tries=-1, max_delay=0.2))
        self.client.start(DEADLINE_S)
        case.addCleanup(load.end, self.client)
        self.client.add_listener(self.states.append)
        self.client.Lock(self.path).acquire()

    def holds(self) -> bool:
        return KazooState.LOST not in self.states


Holder = CommandHolder | PythonHolder | KazooHolder
