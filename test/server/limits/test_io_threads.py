#!/usr/bin/python3
"""`runtime.io_threads`. `./dev check io-threads` runs the other suites with that option."""

import contextlib
import http.client
import pathlib
import re
import socket
import subprocess
import tempfile
import time
import unittest

from support import servers, wire
from support.case import main
from support.http import HttpCase
from support.secure import run_troupe
from support.servers import wait_until

SOCKETS = pathlib.Path("/proc/net/tcp")


class IoThreads(HttpCase):
    options = {"runtime.io_threads": "4", "http.request_timeout": "2s",
               "clients.max_unsent_bytes": "4KiB", "clients.max_unsent_event_bytes": "8KiB",
               "http.max_held_bytes": "16MiB", "native.max_held_bytes": "1MiB"}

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

    def test_a_burst_of_responses_that_the_sockets_take_closes_no_client(self):
        writer, readers = self.wire(), []
        for number in range(300):
            writer.ok(wire.create(f"/large{number}", b"%5d" % number * 10_000))
            readers.append(http.client.HTTPConnection("127.0.0.1", self.http.port, timeout=60))
            self.addCleanup(readers[-1].close)
            readers[-1].request("GET", "/v1/tree/zookeeper")
            readers[-1].getresponse().read()
        self.server.pause()
        self.addCleanup(self.server.unpause)
        for number, reader in enumerate(readers):
            reader.request("GET", f"/v1/tree/large{number}?consistency=local")
        self.server.unpause()
        for reader in readers:
            self.assertEqual(len(reader.getresponse().read()), 50_000)

    def test_a_burst_of_native_replies_that_the_sockets_take_closes_no_client(self):
        port = int(re.search(r"listening component=native .*port=(\d+)", self.server.log())[1])
        shells = []
        for number in range(6):
            self.wire().ok(wire.create(f"/native{number}", b"%d" % number * 300_000))
            shell = self.enterContext(subprocess.Popen(
                [servers.troupe_program(), "--server", f"127.0.0.1:{port}", "shell"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            self.addCleanup(shell.kill)
            print("ls /zookeeper", file=shell.stdin, flush=True)
            shell.stdout.readline()
            shells.append(shell)
        self.server.pause()
        self.addCleanup(self.server.unpause)
        for number, shell in enumerate(shells):
            print(f"get /native{number}", file=shell.stdin, flush=True)
        unread = rf":{port:04X} \S+ 01 \w+:0*[1-9A-F]"
        wait_until(lambda: len(re.findall(unread, SOCKETS.read_text())) >= len(shells), "requests")
        self.server.unpause()
        for shell in shells:
            self.assertGreater(len(shell.communicate(timeout=60)[0]), 300_000)
        self.assertNotIn("exceed max_held_bytes", self.server.log())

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
        return ends in SOCKETS.read_text()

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

    def test_too_few_descriptors_give_a_plain_error(self):
        """Each limit makes another of a thread's descriptors the first that is missing."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for limit in range(60, 68):
            done = subprocess.run(
                ["prlimit", f"--nofile={limit}", servers.troupe_program(), "run",
                 servers.troupe_config("single.yaml"), "--set=runtime.io_threads=64",
                 f"--set=node.data_dir={folder}",
                 *(f"--set={name}.listen=127.0.0.1:0" for name in ("clients", "native", "http"))],
                capture_output=True, text=True, timeout=60, check=False)
            self.assertEqual(done.returncode, 1, done.stderr)
            self.assertRegex(done.stderr, f"runtime.io_threads is 64, .* the limit is {limit}; ")
            self.assertNotIn("stack", done.stderr)


if __name__ == "__main__":
    main()
