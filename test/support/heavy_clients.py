"""HTTP clients that send legal but expensive requests to servers that a test has started."""

import collections
import contextlib
import http.client
import itertools
import json
import selectors
import threading
import time

from .api import Api
from .case import Worker

DEADLINE_S = 60
BACKOFF_S = 0.05
# The statuses with which a server may refuse a heavy client.
REFUSALS = (408, 413, 429, 503, 504, 507)
DISCONNECTED = 0


def read_all(connections, size):
    """Reads `size` bytes from each connection. Returns how many connections had as many."""
    buffer, deadline = bytearray(1 << 20), time.monotonic() + DEADLINE_S / 2
    missing = {connection.sock: size for connection in connections}
    with selectors.DefaultSelector() as selector:
        for link in missing:
            selector.register(link, selectors.EVENT_READ)
        while selector.get_map() and time.monotonic() < deadline:
            for key, _ in selector.select(1):
                try:
                    count = key.fileobj.recv_into(buffer)
                except ConnectionError:
                    count = 0
                missing[key.fileobj] -= count
                start = buffer[:min(count, 1024)]
                failed = start.startswith((b"HTTP/1.1 4", b"HTTP/1.1 5"))
                if not count or failed or b"event: error" in start or missing[key.fileobj] <= 0:
                    selector.unregister(key.fileobj)
    return sum(left <= 0 for left in missing.values())


@contextlib.contextmanager
def open_watches(api, path, count):
    """Yields the connections of `count` watches that are set."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(api.start("GET", "/watch" + path)))
                       for _ in range(count)]
        accepted = []
        for connection in connections:
            if connection.sock.recv(4096).startswith(b"HTTP/1.1 200"):
                accepted.append(connection)
        yield accepted


class HeavyClients:
    """Threads that repeat requests from `start` until the end of a with block."""

    def __init__(self, ports):
        self._apis = itertools.cycle([Api(port) for port in ports])
        self._stopping = threading.Event()
        self._planned = []
        self._workers = []
        self._lock = threading.Lock()
        self._statuses = collections.Counter()

    def post(self, path, body, headers=None):
        """Sends a request to the next member. Returns its results, or None after a refusal."""
        try:
            response = next(self._apis).post(
                path, body, {"Content-Type": "application/json", **(headers or {})})
            status = response.status if response.status in REFUSALS else response.ok().status
        except (OSError, http.client.HTTPException):
            status = DISCONNECTED
        with self._lock:
            self._statuses[path, status] += 1
        if status == 200:
            return response.json
        self._stopping.wait(BACKOFF_S)
        return None

    def call(self, method, /, **parameters):
        return self.post(f"/recipes/{method}", parameters)

    def count(self, *statuses, method=""):
        """The responses with these statuses so far. Raises the error of a failed thread."""
        for worker in self._workers:
            if worker.error:
                raise worker.error
        with self._lock:
            return sum(count for (path, status), count in self._statuses.items()
                       if status in statuses and path.endswith(method))

    def once(self, work):
        self._planned.append(work)

    def repeat(self, work, threads=1):
        def run():
            while not self._stopping.is_set():
                work()
        for _ in range(threads):
            self.once(run)

    def flood(self, threads, method, /, **parameters):
        body = json.dumps(parameters).encode()
        self.repeat(lambda: self.post(f"/recipes/{method}", body), threads)

    def start(self):
        self._workers = [Worker(work) for work in self._planned]

    def stop(self):
        """Waits for the requests in progress."""
        self._stopping.set()
        while self._workers:
            self._workers.pop().finish(DEADLINE_S)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
