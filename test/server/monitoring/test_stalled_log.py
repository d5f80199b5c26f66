#!/usr/bin/python3
"""A server works while the reader of its standard error has stalled."""

import contextlib
import os
import unittest

from support import servers, wire
from support.case import main


class StalledReader(unittest.TestCase):

    def setUp(self):
        self.server = servers.Troupe()
        self.addCleanup(self.server.remove)
        fifo = self.server.folder / "stderr"
        os.mkfifo(fifo)
        self.pipe = os.open(fifo, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, self.pipe)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(self.pipe, b"\n" * 4096)
        self.server.launcher = ["sh", "-c", 'exec "$@" 2>stderr', "sh"]
        self.addCleanup(self.server.stop)
        self.server.start()

    def test_it_serves_and_delivers_its_lines_later(self):
        link = wire.Wire.open(self.server.address)
        self.addCleanup(link.drop)
        link.ok(wire.create("/written"))
        received = bytearray()

        def has_ready_line():
            with contextlib.suppress(BlockingIOError):
                received.extend(os.read(self.pipe, 1 << 20))
            return b" info ready " in received
        servers.wait_until(has_ready_line, "the line of the start")

    def test_it_stops(self):
        self.assertEqual(self.server.stop(), 0)


if __name__ == "__main__":
    main()
