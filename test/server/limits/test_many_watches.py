#!/usr/bin/python3
"""The watches of a closed connection disappear, also if one slice of work cannot remove them."""

from support import wire
from support.api import ApiCase
from support.case import main
from support.servers import wait_until

WATCHES = 20_000


class ManyWatches(ApiCase):

    def test_an_idle_server_removes_them_all(self):
        before = int(self.fact("tree", "watches"))
        link = self.wire()
        link.ok(wire.set_watches(0, exist=[f"{self.root}/{n}" for n in range(WATCHES)]))
        self.assertGreaterEqual(int(self.fact("tree", "watches")), WATCHES)
        link.drop()
        wait_until(lambda: int(self.fact("tree", "watches")) < before + 100, "the removal")


if __name__ == "__main__":
    main()
