"""Imports the package `troupe` from this checkout, and provides what its tests share."""

import contextlib
import importlib
import socket
import socketserver
import sys
import threading
import time

from . import servers
from .http import HttpCase

PACKAGE = servers.ROOT / "runtime" / "client" / "python"
DEADLINE_S = 30
PACKET_BYTES = 4096
UNAVAILABLE = b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"

sys.path.insert(0, str(PACKAGE))
troupe = importlib.import_module("troupe")
aio = importlib.import_module("troupe.aio")


class PythonCase(HttpCase):
    """One server for the class, and a connected client for each test."""

    def setUp(self):
        self.url = f"http://127.0.0.1:{self.http.port}"
        self.client = self.connect()

    def connect(self, url=None, **options):
        return self.enterContext(troupe.connect(url or self.url, **options))

    def proxy(self):
        proxy = CuttingProxy(self.http.port)
        self.addCleanup(proxy.close)
        return proxy


def end_session(client):
    """Ends a client's session on the server, without the client's knowledge."""
    request = troupe._core.transport.Request("DELETE", "/v1/sessions",
                                             headers=client.session._core._header)
    troupe._threads.run(client._core._transport.send(request))


def wait_for_claims(client, path, count):
    servers.wait_until(lambda: len(client.recipe("locks").claims(path=path)["claims"]) == count,
                       f"{count} claims on {path}", DEADLINE_S)


class CuttingProxy(socketserver.ThreadingTCPServer):
    """Forwards to a loopback port, and breaks a connection before or within a response."""

    daemon_threads = True

    def __init__(self, port):
        super().__init__(("127.0.0.1", 0), _Forwarder)
        self.target = ("127.0.0.1", port)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.cut_before = None  # The first response that has these bytes ends before them.
        self.keeps_cutting = False  # So does every later one.
        self.cuts = 0
        self.drops = {}  # By some bytes of a request: how many of its responses to drop entirely.
        self.dropped = []  # The status of each dropped response.
        self.requests = None  # If it is a list, it gets every chunk that a client sends.
        self.outages = {}  # By some bytes of a request's head: how many pass before all get 503.
        self.rewrites = {}  # By some bytes of a request: the bytes that the server gets instead.
        self.answering = threading.Event()  # While it is clear, responses wait in the proxy.
        self.answering.set()
        self.bytes_per_s = None  # If set, the responses of all connections share this bandwidth.
        self.request_bytes_per_s = None  # If set, each connection's requests have this bandwidth.
        self.throttled_bytes = 0
        self._link_mutex = threading.Lock()
        self._link_free_at = 0.0
        self._closed = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def send_response(self, client, chunk):
        while chunk and (rate := self.bytes_per_s):
            packet, chunk = chunk[:PACKET_BYTES], chunk[PACKET_BYTES:]
            with self._link_mutex:
                self._link_free_at = max(self._link_free_at, time.monotonic()) + len(packet) / rate
                self.throttled_bytes += len(packet)
                delay = self._link_free_at - time.monotonic()
            self._closed.wait(delay)
            client.sendall(packet)
        client.sendall(chunk)

    def delay_request(self, chunk):
        if rate := self.request_bytes_per_s:
            self._closed.wait(len(chunk) / rate)

    def close(self):
        self._closed.set()
        self.answering.set()
        self.shutdown()
        self.server_close()


class _Forwarder(socketserver.BaseRequestHandler):

    is_dropping = False  # The current request has matched an entry of `drops`.

    def handle(self):
        proxy = self.server
        with contextlib.suppress(OSError), socket.create_connection(proxy.target) as upstream:
            threading.Thread(target=self._forward_requests, args=(upstream,), daemon=True).start()
            while chunk := upstream.recv(65536):
                proxy.answering.wait()
                if self.is_dropping:
                    proxy.dropped.append(int(chunk.split()[1]))
                    upstream.shutdown(socket.SHUT_RDWR)
                    return
                if (marker := proxy.cut_before) and marker in chunk:
                    proxy.cut_before = marker if proxy.keeps_cutting else None
                    proxy.cuts += 1
                    self.request.sendall(chunk.partition(marker)[0])
                    upstream.shutdown(socket.SHUT_RDWR)
                    return
                proxy.send_response(self.request, chunk)

    def _forward_requests(self, upstream):
        is_refused = False
        with contextlib.suppress(OSError):
            while chunk := self.request.recv(65536):
                self.server.delay_request(chunk)
                if self.server.requests is not None:
                    self.server.requests.append(chunk)
                for marker, count in (drops := self.server.drops).items():
                    if count > 0 and marker in chunk:
                        drops[marker] -= 1
                        self.is_dropping = True
                for marker in (outages := self.server.outages):
                    if marker in chunk:
                        outages[marker] -= 1
                        if outages[marker] < 0:
                            is_refused = True
                            self.request.sendall(UNAVAILABLE)
                for old, new in self.server.rewrites.items():
                    chunk = chunk.replace(old, new)
                if not is_refused:
                    upstream.sendall(chunk)
            upstream.shutdown(socket.SHUT_RDWR)
