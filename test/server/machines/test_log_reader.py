#!/usr/bin/python3
"""While the reader of its standard error stalls, a server drops log lines and reports that."""

import contextlib
import os

from support.case import main
from support.machine_case import MachineCase
from support.servers import wait_until


class StalledReader(MachineCase):

    def dropped_lines(self):
        _, _, samples = self.ensemble.http(1).metrics()["troupe_log_lines_dropped_total"]
        return sum(samples.values())

    def log_long_lines(self):
        """Revoking a lock by force logs a warning with the lock's path."""
        holder, path = self.app.api.session(), "/troupe/locks/" + "x" * 3_900
        for number in range(20):
            token = holder.with_key(number).acquire(path).token
            holder.call("locks", "revoke", path=path, token=token, force=True).ok()

    def test_a_single_server(self):
        self.prepare("single.yaml")
        fifo = os.path.join(self.ensemble.folder, "stderr")
        os.mkfifo(fifo)
        pipe = os.open(fifo, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, pipe)
        self.ensemble.members[1].launcher = ["sh", "-c", 'exec "$@" 2>stderr', "sh"]
        self.start()
        self.expect_no_finding("log_stalled")

        wait_until(lambda: self.log_long_lines() or self.dropped_lines(), "dropped lines", 60)
        self.expect_finding("log_stalled", 1)
        self.expect_status(1, "/health", 200)
        self.app.check()

        received = bytearray()

        def has_counted_the_lines():
            with contextlib.suppress(BlockingIOError):
                received.extend(os.read(pipe, 1 << 20))
            return b" log_lines_dropped " in received
        wait_until(has_counted_the_lines, "the event log_lines_dropped")


if __name__ == "__main__":
    main()
