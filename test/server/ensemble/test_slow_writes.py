#!/usr/bin/python3
"""A write that keeps the leader busy for longer than sync_limit fails for its own client only."""

import os
import re

from support import wire
from support.accidents import AccidentCase
from support.case import main
from support.ensemble import Ensemble

OPERATION_TIMEOUT, THROTTLED = -7, -127


class SlowWrites(AccidentCase):

    def setUp(self):
        """Below /slow, a write takes as many milliseconds as its name begins with."""
        self.members = Ensemble(settings=(
            "broadcast.sync_limit=1s", "broadcast.ping_interval=50ms", "clients.max_leader_wait=1m",
            "sessions.timeout.min=40s"))
        self.addCleanup(self.members.remove)
        file = self.members.files[1]
        text = re.sub(r"(?m)^(plugins:|.*recipe\.).*\n", "", file.read_text())
        file.write_text(text + "  slow: { type: recipe.hanging, mount: /slow }\n"
                        f"plugins: [ {{ path: {os.environ['HANGING_PLUGIN']} }} ]\n")
        follower = self.members.start_all() % 3 + 1
        self.client = self.connect(self.members.address(follower))
        self.other = self.connect(self.members.address(follower))
        self.client.call(wire.create("/slow"))

    def test_long_multi_is_aborted(self):
        slow = self.client.submit(wire.multi(*(wire.create(f"/slow/5-{n}") for n in range(1000))))
        innocent = self.other.submit(wire.multi(wire.create("/a"), wire.create("/b")))
        self.assertEqual(self.client.wait(slow).value[0], ("error", OPERATION_TIMEOUT))
        self.assertEqual(self.other.wait(innocent).value, [(1, "/a"), (1, "/b")])
        self.assertEqual(self.other.ok(wire.get_children("/slow"))["children"], [])
        logs = "".join(self.members.log_path(n).read_text() for n in self.members.ports)
        self.assertIn("write_too_slow", logs)

    def test_step_that_cannot_be_aborted_ends(self):
        slow = self.client.submit(wire.create("/slow/1500"))
        innocent = self.other.submit(wire.create("/a"))
        # The write succeeds if a leader that has logged it is elected again. A leader that
        # has the notice of the stall does not run the guard.
        error = self.client.wait(slow, timeout_s=40).err
        self.assertIn(error, (0, OPERATION_TIMEOUT, THROTTLED))
        self.assertEqual(self.other.wait(innocent).err, 0)
        self.other.ok(wire.sync("/"))
        self.assertEqual(self.other.ok(wire.get_children("/slow"))["children"],
                         [] if error else ["1500"])


if __name__ == "__main__":
    main()
