#!/usr/bin/python3
"""`runtime.io_threads`. `./dev check io-threads` runs the other suites with that option."""

import contextlib
import pathlib
import socket
import time
import unittest

from support import servers, wire
from support.case import main
from support.http import HttpCase
from support.secure import run_troupe
from support.servers import wait_until


class IoThreads(HttpCase):
    options = {"runtime.io_threads": "4", "http.request_timeout": "2s",
               "clients.max_unsent_bytes": "4KiB", "clients.max_unsent_event_bytes": "8KiB"}

    def wakeups(self):
        """Returns the context switches of each I/O thread."""
        counts = {}
        for task in pathlib.Path(f"/proc/{self.server.process.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                status = dict(line.split(":", 1)
                              for line in (task / "status").read_text().splitlines())
                counts[status["Name"].strip()] = (int(status["voluntary_ctxt_switches"])
                                                  + int(status["nonvoluntary_ctxt_switches"]))
        return {name: count for name, count in counts.items() if name.startswith("io-")}

    def test_every_thread_serves_clients(self):
        before = self.wakeups()
        self.assertEqual(sorted(before), ["io-0", "io-1", "io-2", "io-3"])
        for number in range(8):
            self.wire().ok(wire.create(f"/spread{number}", b"x" * 300_000))
        wait_until(lambda: all(count > before[name] for name, count in self.wakeups().items()),
                   "work on every thread")

    def test_a_burst_of_events_that_the_socket_takes_closes_no_client(self):
        listener, writer, path = self.wire(), self.wire(), "/" + "n" * 900
        writer.ok(wire.create(path, b""))
        listener.ok(wire.add_watch(path, 0))
        writer.ok(wire.multi(*[wire.set_data(path, b"x")] * 60))
        listener.ok(wire.exists(path))
        self.assertEqual(len(listener.take_events()), 60)

    def request_pages(self):
        """Requests more than the kernel's buffers hold. Returns the socket and the count."""
        count = (12 << 20) // len(self.http.get("/metrics")[-1])
        link = self.enterContext(socket.socket())
        link.settimeout(60)
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)
        link.connect(("127.0.0.1", self.http.port))
        request = b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n"
        link.sendall((request + b"\r\n") * (count - 1) + request + b"Connection: close\r\n\r\n")
        return link, count

    def is_open(self, link):
        """Whether the server's end is in the state ESTABLISHED."""
        ends = f":{self.http.port:04X} 0100007F:{link.getsockname()[1]:04X} 01 "
        return ends in pathlib.Path("/proc/net/tcp").read_text()

    def test_a_slow_reader_outlasts_clients_that_do_not_read(self):
        slow, count = self.request_pages()
        received, start = bytearray(), time.monotonic()

        def read_slowly_until_closed(deaf):
            # At this rate, the kernel reports no room within request_timeout.
            while len(received) < (time.monotonic() - start) * 250_000:
                chunk = slow.recv(16 << 10)
                if not chunk:
                    break
                received.extend(chunk)
            return not self.is_open(deaf)

        for _ in range(2):
            deaf = self.request_pages()[0]
            wait_until(lambda: read_slowly_until_closed(deaf), "a closed connection", timeout_s=90)
        while chunk := slow.recv(1 << 20):
            received += chunk
        self.assertEqual(received.count(b"HTTP/1.1 200"), count)


class Options(unittest.TestCase):

    def check(self, *settings, code=0):
        done = run_troupe("check", servers.troupe_config("single.yaml"),
                          *(f"--set={each}" for each in settings), code=code)
        return done.stdout + done.stderr

    def test_empty_reactors_get_a_warning(self):
        self.assertRegex(self.check("runtime.reactors=8", "http.on=1"),
                         r"#1: warning: no component runs on 6 of the 8 reactors\n.*io_threads")
        self.assertNotIn("no component runs", self.check("runtime.reactors=2", "http.on=1"))

    def test_the_number_of_threads_is_bounded(self):
        self.assertIn("from 0 to 64", self.check("runtime.io_threads=65", code=None))


if __name__ == "__main__":
    main()
