"""Proxies that make a client library abandon attempts which the server goes on with."""

import base64
import contextlib
import json
import re
import select
import socket
import socketserver
import threading

# Cap'n Proto also has texts as they are.
TARGET = re.compile(rb"(exclusive|read-write|election|semaphore|queue|counter|purge)-\d")
CALL = re.compile(rb"call-\d+")
CONTENT_LENGTH = re.compile(rb"(?i)\r\ncontent-length: *(\d+)")
ABANDONED_SHARE = 0.4  # The share of attempts that the proxy abandons.


def dial(port):
    connection = socket.create_connection(("127.0.0.1", port))
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def recipe_of(request):
    """Returns the recipe of the trial that these bytes name, or None."""
    found = TARGET.search(request)
    return found and found[1].decode()


def _is_complete(request):
    head, end, body = request.partition(b"\r\n\r\n")
    length = CONTENT_LENGTH.search(head)
    return end and len(body) >= (int(length[1]) if length else 0)


def _call_in(request):
    """Returns the name of the call that an acquire has as its data, or None."""
    if b'"data_base64"' in request:
        request = base64.b64decode(json.loads(request.partition(b"\r\n\r\n")[2])["data_base64"])
    found = CALL.search(request)
    return found and found[0].decode()


class Proxy(socketserver.ThreadingTCPServer):
    """Forwards one client's connections to one member's port."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, trial, client, member, is_http):
        super().__init__(("127.0.0.1", 0), _Connection)
        self.trial, self.client, self.member, self.is_http = trial, client, member, is_http
        ports = trial.ensemble.members[member]
        self.target_port = ports.http_port if is_http else ports.native_port
        self.address = f"{'http://' if is_http else ''}127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class _Connection(socketserver.BaseRequestHandler):

    def handle(self):
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError), dial(self.server.target_port) as upstream:
            pending = b""
            while True:
                source = select.select([upstream, self.request], [], [])[0][0]
                if not (chunk := source.recv(65536)):
                    return
                if source is upstream:
                    self.request.sendall(chunk)
                    continue
                pending += chunk
                if not self.server.is_http or _is_complete(pending):
                    if not self._forward(pending, upstream):
                        return
                    pending = b""

    def _forward(self, request, upstream):
        """Returns whether the connection stays open."""
        proxy, trial = self.server, self.server.trial
        recipe, call = recipe_of(request), _call_in(request)
        if call and proxy.is_http:
            trial.copies[call].append(request)
        if not recipe or b"/await_revoke" in request or trial.random.random() > ABANDONED_SHARE:
            trial.note(call, f"sends an attempt to member {proxy.member}")
            upstream.sendall(request)
            return True
        is_late = trial.random.random() < 0.3
        if is_late:
            trial.note(call, "loses its connection, and the attempt is delayed")
            self.request.shutdown(socket.SHUT_RDWR)
            trial.delay(12)
        upstream.sendall(request)
        trial.note(call, f"sends an attempt to member {proxy.member}, whose response is dropped")
        trial.count(proxy.client, recipe, "abandoned")
        if not is_late:
            trial.delay(3)
            self.request.shutdown(socket.SHUT_RDWR)
            trial.note(call, f"loses its connection to member {proxy.member}")
        trial.delay(trial.random.choice((0, 2, 10)))
        trial.note(call, f"has its abandoned connection closed at member {proxy.member}")
        return False
