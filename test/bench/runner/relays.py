"""Relays that delay the links between the members of an ensemble."""

import contextlib
import queue
import socket
import socketserver
import threading
import time

from support.ports import free_port

from .ensembles import Ensemble, ZooKeeperMember


class DelayProxy(socketserver.ThreadingTCPServer):
    """Forwards between the ports of two `hosts`, and holds all bytes back for `one_way_s`."""

    allow_reuse_address = daemon_threads = True
    request_queue_size = 64
    one_way_s = 0.0

    def __init__(self, port: int, target: int,
                 hosts: tuple[str, str] = ("127.0.0.1", "127.0.0.1")) -> None:
        self._target = hosts[1], target
        self._closed = threading.Event()  # Ends the simulated latency.
        super().__init__((hosts[0], port), socketserver.BaseRequestHandler)

    def server_close(self) -> None:
        self._closed.set()
        super().server_close()

    def finish_request(self, request: object, client_address: object) -> None:
        assert isinstance(request, socket.socket)
        self._closed.wait(2 * self.one_way_s)  # TCP's handshake.
        with contextlib.suppress(OSError), \
                socket.create_connection(self._target) as upstream:
            answers = threading.Thread(target=self._forward, args=(upstream, request), daemon=True)
            answers.start()
            self._forward(request, upstream)
            answers.join()

    def _forward(self, source: socket.socket, sink: socket.socket) -> None:
        in_flight: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

        def receive() -> None:
            with contextlib.suppress(OSError):
                while data := source.recv(1 << 18):
                    in_flight.put((time.monotonic() + self.one_way_s, data))
            in_flight.put((0, b""))

        threading.Thread(target=receive, daemon=True).start()
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(in_flight.get, (0, b"")):
                self._closed.wait(due - time.monotonic())
                sink.sendall(data)
            sink.shutdown(socket.SHUT_RDWR)


class PeerRelays:
    """Puts a relay before each member of an ensemble that has not started. It adds no delay yet."""

    def __init__(self, ensemble: Ensemble, cleanup: contextlib.ExitStack) -> None:
        self._proxies = []
        for member in ensemble.members:
            hidden = free_port()
            if isinstance(member, ZooKeeperMember):
                # Only its own zoo.cfg has the hidden port. Elections have another, direct port.
                announced, election = member.peers[member.number]
                member.peers = {**member.peers, member.number: (hidden, election)}
            else:
                announced = member.peer_port
                member.options["peers.listen"] = f"127.0.0.1:{hidden}"
            proxy = cleanup.enter_context(DelayProxy(announced, hidden))
            threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
            cleanup.callback(proxy.shutdown)
            self._proxies.append(proxy)

    def set_round_trip(self, seconds: float) -> None:
        for proxy in self._proxies:
            proxy.one_way_s = seconds / 2
