#!/usr/bin/python3
"""Messages cannot take the memory that coordination needs."""

from support.api import ApiCase
from support.case import main
from support.servers import wait_until


class Budgets(ApiCase):
    options = {"tree.max_bytes": "4MiB", "topics.max_mount_bytes": "100KiB",
               "triggers.max_mount_bytes": "16KiB"}

    def fill(self, component, method, **parameters):
        """Returns the reason of the refusal."""
        for size in (50_000, 2000, 1):
            calls = (self.api.call(component, method, data="x" * size, **parameters)
                     for _ in range(200))
            refused = next(response for response in calls if response.status != 200)
        self.assertEqual(refused.outcome, (507, "tree_full"))
        self.assertIn(str(refused.json["limit"]), refused.json["detail"])
        self.assertIn(refused.json["path"], refused.json["detail"])
        return refused.json["detail"]

    def test_a_full_queue_stops_only_puts_and_frees_its_memory(self):
        self.assertIn("share", self.fill("queues", "put", queue="q"))
        self.assertIn("messages take", str(self.http.json("/health")["warnings"]))
        session = self.api.session()
        session.put(self.tree + "?ephemeral", bytes(100_000)).ok()
        session.acquire("/troupe/locks/a").ok()
        self.api.call("config", "set", key="a", data="1").ok()
        while taken := self.api.call("queues", "take", queue="q", max=100).ok().json["messages"]:
            self.api.call("queues", "ack", queue="q",
                          receipts=[message["receipt"] for message in taken]).ok()
        self.assertLess(int(self.fact("tree", "mount_bytes:/troupe/queues")), 5000)

    def test_a_mount_has_its_own_limit(self):
        self.assertIn("max_mount_bytes", self.fill("topics", "publish", topic="t"))
        direct = self.api.put("/tree/troupe/topics/plain", bytes(1000))
        self.assertEqual((direct.status, direct.json["limit"]), (507, 100 * 1024))
        self.api.call("topics", "delete", topic="t").ok()
        wait_until(lambda: self.api.call("topics", "publish", topic="u", data="x").status == 200,
                   "room in the mount")

    def test_pending_events_become_a_gap(self):
        def status():
            return self.api.call("triggers", "describe", name="r").ok().json

        self.api.call("triggers", "define", name="r", path=self.root, queue="events").ok()
        self.api.call("triggers", "pause", name="r").ok()
        for _ in range(30):
            self.api.put(self.tree, "x" * 1000).ok()
        wait_until(lambda: (now := status())["pending"] + now["dropped"] == 31,
                   "an event or a loss for each change, and the gap")
        self.assertEqual(status()["gaps"], 1)


if __name__ == "__main__":
    main()
