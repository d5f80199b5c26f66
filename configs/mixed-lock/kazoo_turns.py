#!/usr/bin/python3
"""A program that takes turns with others by kazoo's recipes. It knows nothing of Troupe.

Usage: kazoo_turns.py HOSTS PATH KIND NAME STORE_PORT TURNS

KIND `mutex` speaks kazoo's own dialect, `curator-mutex` that of Curator.
"""

import socket
import sys
import uuid

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoNodeError
from kazoo.recipe.lock import Lock
from kazoo.retry import KazooRetry

PERMITS = 2


class CuratorLock(Lock):
    """Kazoo's lock with the names of Curator's, so that the two see each other."""

    _NODE_NAME = "-lock-"
    _EXCLUDE_NAMES = ["-lock-"]

    def __init__(self, client, path):
        super().__init__(client, path)
        self.prefix = f"_c_{uuid.uuid4()}{self._NODE_NAME}"
        self.create_path = f"{self.path}/{self.prefix}"

    def acquire(self, *args, **kwargs):
        while True:
            try:
                return super().acquire(*args, **kwargs)
            except NoNodeError:  # The server has removed the free lock's znode.
                self.assured_path = False


class Turns:

    def __init__(self, client, path, kind, name, store):
        self._client, self._path, self._kind, self._name = client, path, kind, name
        self._store = store.makefile("rw", encoding="ascii", newline="\n")

    def token(self):
        """The zxid that created our node: every client can read it."""
        for child in self._client.get_children(self._path):
            stat = self._client.exists(f"{self._path}/{child}")
            if stat and stat.ephemeralOwner == self._client.client_id[0]:
                return stat.czxid
        raise KazooException("the session was lost with everything that it held")

    def work(self):
        """Two writes: in between others may have found that we are gone, but we do not know it."""
        token = self.token()
        for part in ("begin", "end"):
            print(part, self._kind, token, self._name, file=self._store, flush=True)
            if self._store.readline() != "ok\n":
                return

    def take(self):
        client, path = self._client, self._path
        if self._kind == "leader":
            client.Election(path, self._name).run(self.work)
            return
        made = {"mutex": lambda: client.Lock(path, self._name),
                "curator-mutex": lambda: CuratorLock(client, path),
                "write": lambda: client.WriteLock(path, self._name),
                "read": lambda: client.ReadLock(path, self._name),
                "permit": lambda: client.Semaphore(path, self._name, max_leases=PERMITS)}
        with made[self._kind]():
            self.work()


def main():
    hosts, path, kind, name, port, turns = sys.argv[1:]
    forever = KazooRetry(max_tries=-1, delay=0.05, max_delay=0.5)
    client = KazooClient(hosts, timeout=4.0, connection_retry=forever,
                         command_retry=KazooRetry(max_tries=-1, delay=0.05, max_delay=0.5))
    client.start()
    with socket.create_connection(("127.0.0.1", int(port))) as store:
        all_turns = Turns(client, path, kind, name, store)
        for _ in range(int(turns)):
            try:
                all_turns.take()
            except KazooException as lost:
                print(f"{name}: {lost!r}", file=sys.stderr)
    client.stop()
    client.close()


if __name__ == "__main__":
    main()
