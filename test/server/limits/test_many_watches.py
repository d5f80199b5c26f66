#!/usr/bin/python3
"""Watches have a memory bound on every port, and those of a closed connection disappear."""

from support import wire
from support.api import ApiCase
from support.case import main
from support.servers import wait_until

WATCHES = 20_000
NO_NODE, QUOTA_EXCEEDED = -101, -125


class ManyWatches(ApiCase):

    def test_an_idle_server_removes_them_all(self):
        before = int(self.fact("tree", "watches"))
        link = self.wire()
        link.ok(wire.set_watches(0, exist=[f"{self.root}/{n}" for n in range(WATCHES)]))
        self.assertGreaterEqual(int(self.fact("tree", "watches")), WATCHES)
        link.drop()
        wait_until(lambda: int(self.fact("tree", "watches")) < before + 100, "the removal")


class BoundedWatches(ApiCase):

    options = {"tree.max_watch_bytes": "32KiB"}

    def test_the_largest_holder_is_refused_and_named(self):
        flooder, other = self.wire(), self.wire()
        errors = [flooder.call(wire.exists(f"/{n:01000}", watch=True)).err for n in range(40)]
        self.assertEqual((errors[0], errors[-1]), (NO_NODE, QUOTA_EXCEEDED))
        self.assertEqual(other.call(wire.exists(self.root, watch=True)).err, NO_NODE)
        self.api.put(self.tree).ok()
        self.assertEqual([event.path for event in other.settled_events()], [self.root])
        self.assertEqual(self.fact("tree", "largest_watcher"), "ip:127.0.0.1")
        self.assertGreaterEqual(int(self.fact("tree", "watch_refusals_recent")),
                                errors.count(QUOTA_EXCEEDED))
        self.assertRegex(self.api.page("/metrics").body, rb"watches_refused_total\S* [1-9]")
        wait_until(lambda: "watch_refused" in self.server.log(), "the log line")

    def test_a_refused_set_watches_reports_missed_changes_and_closes_without_a_reply(self):
        self.api.put(self.tree).ok()
        link = self.wire()
        requests = (wire.set_watches(0, exist=[f"/absent{n}" for n in range(1000)]),
                    wire.set_watches(0, data=[self.root]), wire.exists("/"))
        link.send_bytes(b"".join(link.encode(request)[1] for request in requests))
        self.assertEqual(link.wait_closed(), link.events)
        self.assertEqual([event.path for event in link.events], [self.root])

    def test_a_refused_set_watches_closes_a_silent_connection(self):
        link = self.wire(timeout_ms=40_000)
        link.submit(wire.set_watches(0, exist=[f"/absent{n}" for n in range(1000)]))
        self.assertEqual(link.wait_closed(), [])

    def test_an_http_watch_reports_the_limit(self):
        refused = self.api.get("/watch/" + "p" * 30_000)
        self.assertEqual((refused.outcome, refused.json["limit"]),
                         ((507, "quota_exceeded"), 32 << 10))
        self.assertIn("max_watch_bytes", refused.json["detail"])


if __name__ == "__main__":
    main()
