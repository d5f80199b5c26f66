"""HAProxy, a slow link, and a host name with chosen addresses, between drivers and members."""

import contextlib
import pathlib
import socket
import socketserver
import subprocess
import tempfile
import threading

from scenario import wait_until
from support import programs
from support.isolation import UNSHARE

ADDRESSES = ("127.0.0.2", "127.0.0.3", "127.0.0.4")  # No certificate has one of them.
# No health check or retry helps the clients.
BARE_HAPROXY = """
global
  maxconn 400
defaults
  mode tcp
  retries 0
  timeout connect 5s
  timeout client 6m
  timeout server 6m
"""


def start_haproxy(case, text, address, port):
    """Returns the process once it listens. It runs until the end of the test."""
    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((address, port)) == 0

    file = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()), "haproxy.cfg")
    file.write_text(text)
    process = case.enterContext(subprocess.Popen(
        [programs.find("haproxy"), "-q", "-f", file], stdin=subprocess.DEVNULL))
    case.addCleanup(process.kill)
    wait_until(listens, "HAProxy")
    return process


def forward(case, address, port, member_port, rules=""):
    """Gives a member's port another address."""
    return start_haproxy(case, f"{BARE_HAPROXY}listen one\n  bind {address}:{port}\n{rules}"
                               f"  server member 127.0.0.1:{member_port}\n", address, port)


class Direction:
    """One direction of a slow link."""

    def __init__(self):
        self.chunks = []  # All that have entered the link.
        self.delay_s = 0
        self.is_open = threading.Event()  # While it is clear, chunks and the end of a stream wait.
        self.is_open.set()

    def carry(self, source, sink, closed):
        with contextlib.suppress(OSError):
            while chunk := source.recv(65536):
                self.chunks.append(chunk)
                closed.wait(self.delay_s)
                self.is_open.wait()
                sink.sendall(chunk)
        self.is_open.wait()
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


class SlowLink(socketserver.ThreadingTCPServer):
    """Forwards any protocol to a loopback port, and can delay or hold back either direction."""

    daemon_threads = True
    request_queue_size = 128

    def __init__(self, port):
        super().__init__(("127.0.0.1", 0), None)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.requests, self.responses = Direction(), Direction()
        self._port = port
        self._closed = threading.Event()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()

    def finish_request(self, request, _):
        with contextlib.suppress(OSError), \
                socket.create_connection(("127.0.0.1", self._port)) as upstream:
            threading.Thread(target=self.requests.carry, args=(request, upstream, self._closed),
                             daemon=True).start()
            self.responses.carry(upstream, request, self._closed)

    def __exit__(self, *_):
        for event in (self._closed, self.requests.is_open, self.responses.is_open):
            event.set()
        self.shutdown()
        self.server_close()


class Hosts:
    """A hosts file with other addresses for `localhost`. Only what `launcher` starts sees it."""

    def __init__(self, case):
        self._file = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()), "hosts")
        self.resolve_to(*ADDRESSES)
        # By default, the JVM keeps the result of a lookup for 30 s.
        self.launcher = ["env", "JAVA_TOOL_OPTIONS=-Dsun.net.inetaddr.ttl=1",
                         *UNSHARE, "--mount", "sh", "-c",
                         'mount --bind "$0" /etc/hosts && exec "$@"', self._file]
        tried = subprocess.run([*self.launcher, "true"], capture_output=True, text=True)
        if tried.returncode != 0:
            case.skipTest(f"cannot mount a private hosts file: {tried.stderr.strip()}")

    def resolve_to(self, *addresses):
        self._file.write_text("".join(f"{address} localhost\n" for address in addresses))
