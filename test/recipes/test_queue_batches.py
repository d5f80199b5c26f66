#!/usr/bin/python3
"""A queue's batches over HTTP, and under a quota."""

from support.case import main
from support.messaging import MessagingCase, drain
from support.servers import wait_until

MOUNT = "/troupe/queues"
HOUR = 3600


class BatchCase(MessagingCase):

    def setUp(self):
        super().setUp()
        self.queue = self.client.queue(self.name)

    def call(self, method, **parameters):
        return self.api.call("queues", method, queue=self.name, **parameters)

    def counts(self):
        stats = self.queue.stats()
        return {"ready": stats.ready, "in_flight": stats.in_flight}


class Takes(BatchCase):

    def test_a_take_carries_acknowledgements_and_batches_a_message_after_one_loss(self):
        self.queue.put_many(["a", "b", "c"])
        first = self.call("take", max=2).ok().json
        self.assertEqual(first["stale"], [])
        a, b = (message["receipt"] for message in first["messages"])
        self.call("extend_many", receipts=[b], visibility_ms=1).ok()
        wait_until(lambda: self.counts() == {"ready": 2, "in_flight": 1}, "the timeout")
        second = self.call("take", max=2, acks=[b, a]).ok().json
        self.assertEqual([(message["data"], message["alone"]) for message in second["messages"]],
                         [("b", False), ("c", False)])
        self.assertEqual((second["stale"], self.counts()), ([b], {"ready": 0, "in_flight": 2}))


class Purges(BatchCase):

    def fill(self):
        for _ in range(10):
            self.queue.put_many(["old"] * 500)

    def test_a_purge_takes_effect_at_once(self):
        self.fill()
        self.assertEqual(self.queue.purge(), 5000)
        self.queue.put("later")
        self.assertEqual(drain(self.queue), [b"later"])

    def test_the_command_returns_after_the_clean_up_also_in_a_full_quota(self):
        self.fill()
        observer, path = self.kazoo(), f"{MOUNT}/{self.name}"
        self.troupe("quota-set", path, "--hard-bytes", "0", "--hard-nodes", "0")
        self.assertEqual(self.json("queue", "purge", self.name), {"messages": 5000})
        self.assertEqual(observer.exists(f"{path}/entries").numChildren, 0)
        self.troupe("queue", "delete", self.name)


class Quotas(BatchCase):
    options = {"tree.enforce_quota": "true"}

    def used_bytes(self):
        stats = self.kazoo().get(f"/zookeeper/quota{MOUNT}/zookeeper_stats")[0].decode()
        return int(stats.rpartition("bytes=")[2])

    def test_a_quota_counts_messages_in_flight_and_refuses_no_acknowledgement(self):
        self.queue.put_many([bytes(10_000)] * 20)
        self.troupe("quota-set", MOUNT, "-B", "1MiB")
        leased = self.queue.take_many(10, visibility=HOUR)
        self.assertGreater(self.used_bytes(), 200_000)
        self.troupe("quota-set", MOUNT, "-B", "1")
        beyond_the_room = self.queue.take_many(10, visibility=HOUR)
        self.assertEqual(self.counts(), {"ready": 0, "in_flight": 20})
        for message in leased + beyond_the_room:
            message.ack()
        self.assertLess(self.used_bytes(), 1000)


if __name__ == "__main__":
    main()
