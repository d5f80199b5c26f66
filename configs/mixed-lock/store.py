#!/usr/bin/python3
"""A store that takes no write with an older token than it has seen: what keeps data safe from a
client that has lost its lock and does not know it yet.

Usage: store.py PORT

A line is `begin KIND TOKEN NAME` or `end KIND TOKEN NAME`; the answer is `ok` or `fenced`. Readers
(`read`) may have older tokens than other readers, not than writers; a writer's must be the newest
of all, or it would change what a later reader is looking at. Permits (`permit`) are counted.
"""

import socketserver
import sys
import threading


class Store(socketserver.ThreadingTCPServer):
    """`writes` is the list of all that was asked, in order: (part, kind, token, name, taken)."""

    allow_reuse_address = True
    daemon_threads = True

    def __init__(self, port=0):
        super().__init__(("127.0.0.1", port), Lines)
        self.port = self.server_address[1]
        self.newest = 0         # token of anybody
        self.newest_writer = 0
        self.inside = set()     # names of those who have a permit
        self.most_inside = 0
        self.writes = []
        self.lock = threading.Lock()

    def before_answer(self, part, name):
        """For tests: an answer may be late."""

    def take(self, part, kind, token, name):
        with self.lock:
            if kind == "permit":
                (self.inside.add if part == "begin" else self.inside.discard)(name)
                self.most_inside = max(self.most_inside, len(self.inside))
                taken = True
            else:
                taken = token >= (self.newest_writer if kind == "read" else self.newest)
                self.newest = max(self.newest, token)
                if taken and kind != "read":
                    self.newest_writer = token
            self.writes.append((part, kind, token, name, taken))
        self.before_answer(part, name)
        return taken


class Lines(socketserver.StreamRequestHandler):

    def handle(self):
        for line in self.rfile:
            part, kind, token, name = line.decode("ascii").split()
            taken = self.server.take(part, kind, int(token), name)
            self.wfile.write(b"ok\n" if taken else b"fenced\n")


if __name__ == "__main__":
    with Store(int(sys.argv[1])) as served:
        served.serve_forever()
