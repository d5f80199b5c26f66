"""A new member's join by snapshot at a round trip of 80 ms, compared with loopback."""

import contextlib
import pathlib
import queue
import shutil
import socket
import socketserver
import statistics
import threading
import time

from support.ports import free_port

from .catching_up import expect_snapshot
from .ensembles import TroupeEnsemble
from .envelope import DEADLINE_S, OPTIONS, require_count, take_snapshot
from .http_api import Figures
from .noise import sampled
from .paired import Timing
from .servers import Troupe
from .single import figure, load_znodes

ZNODES = 1_000_000
ROUND_TRIP_S = 0.08
MAX_RATIO = 1.5


class DelayProxy(socketserver.ThreadingTCPServer):
    """Forwards between two loopback ports, and holds all bytes back for `one_way_s`."""

    allow_reuse_address = daemon_threads = True
    request_queue_size = 64
    one_way_s = 0.0

    def __init__(self, port: int, target: int) -> None:
        self._target = target
        self._closed = threading.Event()  # Ends the simulated latency.
        super().__init__(("127.0.0.1", port), socketserver.BaseRequestHandler)

    def server_close(self) -> None:
        self._closed.set()
        super().server_close()

    def finish_request(self, request: object, client_address: object) -> None:
        assert isinstance(request, socket.socket)
        self._closed.wait(2 * self.one_way_s)  # TCP's handshake.
        with contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self._target)) as upstream:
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


def add_proxies(ensemble: TroupeEnsemble, cleanup: contextlib.ExitStack) -> list[DelayProxy]:
    """A proxy takes each member's address."""
    proxies = []
    for member in ensemble.members:
        port = free_port()
        member.options["peers.listen"] = f"127.0.0.1:{port}"
        proxy = cleanup.enter_context(DelayProxy(member.peer_port, port))
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        cleanup.callback(proxy.shutdown)
        proxies.append(proxy)
    return proxies


def found(ensemble: TroupeEnsemble, znodes: int, cleanup: contextlib.ExitStack) -> None:
    founder, second, _ = ensemble.members
    http = f"127.0.0.1:{free_port()}"
    alone = Troupe(ensemble.folder / "alone", **OPTIONS, **{"http.listen": http})
    alone.data_dir = founder.data_dir
    alone.start()
    cleanup.callback(alone.kill9)
    load_znodes(alone, znodes)
    take_snapshot(http)
    alone.stop()
    founder.spawn()
    second.spawn()
    second.wait_for_service(time.monotonic() + DEADLINE_S, [founder])


def join_seconds(ensemble: TroupeEnsemble, znodes: int) -> float:
    *others, third = ensemble.members
    start = time.monotonic()
    third.spawn()
    third.wait_for_service(start + DEADLINE_S, others)
    seconds = time.monotonic() - start
    require_count(third, "zk_znode_count", znodes)
    expect_snapshot(third, True)
    third.kill9()
    shutil.rmtree(third.data_dir)
    return seconds


def distant_join(folder: pathlib.Path, timing: Timing, _kinds: list[str],
                 znodes: int = ZNODES) -> Figures:
    """A new member joins a million znodes, on loopback and at a round trip of 80 ms."""
    ensemble = TroupeEnsemble(folder / "distant-join", **OPTIONS)
    samples: dict[float, list[float]] = {0: [], ROUND_TRIP_S: []}
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(ensemble.wipe)
        proxies = add_proxies(ensemble, cleanup)
        cleanup.callback(ensemble.kill9)
        found(ensemble, znodes, cleanup)
        for round_trip_s in list(samples) * timing.rounds:
            for proxy in proxies:
                proxy.one_way_s = round_trip_s / 2
            samples[round_trip_s].append(join_seconds(ensemble, znodes))
    near, far = (statistics.median(seconds) for seconds in samples.values())
    return [sampled("join on loopback", samples[0], "s"),
            sampled("join at 80 ms", samples[ROUND_TRIP_S], "s"),
            figure("join at 80 ms, against loopback", far / near, "times", MAX_RATIO)]


DISTANT_JOIN = {"distant-join": distant_join}
