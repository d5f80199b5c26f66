#!/usr/bin/python3
"""A stray child or a corrupt record affects only its own item, and the item can be deleted."""

import struct

from support import servers
from support.case import main
from support.messaging import MessagingCase, drain
from support.python_package import DEADLINE_S
from support.servers import wait_until

# A valid Cap'n Proto message whose numbers are all -1, and whose pointers all lead to structs.
WRONG_TYPE = struct.pack("<IIiHH", 0, 13, 0, 6, 6) + b"\xff" * 48 + struct.pack("<iI", -4, 0) * 6
GARBAGE = (b"garbage", b"", WRONG_TYPE)
LONG_NAME = "x" * 300


class Strays(MessagingCase):
    options = {"clients.super_digest": servers.SUPER_DIGEST}

    def setUp(self):
        super().setUp()
        self.admin = self.kazoo()
        self.admin.add_auth("digest", "super:test")

    def plant(self, path, data=b"garbage"):
        self.admin.ensure_path(f"/troupe/{path}")
        self.admin.set(f"/troupe/{path}", data)

    def children(self, path):
        return sorted(self.admin.get_children(f"/troupe/{path}"))

    def assert_corrupt(self, call, **parameters):
        with self.assertRaisesRegex(Exception, "holds no"):
            call(**parameters)

    def test_stray_children_of_a_queue(self):
        queue = self.client.queue(self.name)
        first, _ = queue.put_many(["a", "b"])
        for path in ("queue-x", "queue-0000000001", f"entries/{first}/x", f"entries/{LONG_NAME}"):
            self.plant(f"queues/{self.name}/{path}")
        message = queue.take()
        self.assertEqual(message.data, b"b")
        message.ack()
        self.admin.delete(f"/troupe/queues/{self.name}/queue-0000000001")
        self.assertEqual(queue.purge(), 2)
        queue.delete()

    def test_corrupt_messages(self):
        queue = self.client.queue(self.name)
        private = f"queues/.sdk/data/queues/{self.name}"
        for garbage in GARBAGE:
            self.plant(f"{private}/details/{queue.put('ready', ttl=3600)}", garbage)
            self.assertIn(self.name, self.troupe("queue", "list").stdout)
            queue.take().ack()
            queue.put_many(["a", "b", "c"], group="g")
            self.plant(f"{private}/blocked/{self.children(f'{private}/blocked')[0]}", garbage)
            for state in ("in_flight", "delayed", "dead", "details"):
                self.plant(f"{private}/{state}/stray/child")
            queue.take().ack()
            message = queue.take(wait=DEADLINE_S)
            self.assertEqual(message.data, b"c")
            message.ack()
            self.assertEqual([dead.data for dead in queue.peek(dead=True)], [garbage, b""])
            queue.purge()
            queue.purge(dead=True)
            queue.delete()

    def test_a_session_releases_its_messages_behind_a_corrupt_one(self):
        queue, consumer = self.client.queue(self.name), self.connect()
        first, _ = queue.put_many(["a", "b"])
        consumer.recipe("queues").take(queue=self.name, max=2, visibility_ms=3_600_000,
                                       release_with_session=True)
        self.plant(f"queues/.sdk/data/queues/{self.name}/in_flight/{first}")
        consumer.close()
        wait_until(lambda: drain(queue) == [b"b"], "the release")

    def test_a_corrupt_topic(self):
        topics = self.client.recipe("topics")
        topics.publish(topic="good", data="a")
        contents = self.children("topics/.sdk/data/contents")
        for garbage in GARBAGE:
            topics.publish(topic="bad", data="a")
            self.plant("topics/.sdk/data/topics/bad", garbage)
            self.plant("topics/bad/stray/child")
            self.assertEqual([topic["messages"] for topic in topics.list()["topics"][:2]], [0, 1])
            self.assert_corrupt(topics.publish, topic="bad", data="b")
            topics.delete(topic="bad")
            wait_until(lambda: self.children("topics/.sdk/data/contents") == contents, "the erase")

    def test_corrupt_cursors(self):
        topics = self.client.recipe("topics")
        topics.join(topic=self.name, group="good")
        generation = self.admin.exists(f"/troupe/topics/{self.name}").czxid
        for path in ("bad/child", LONG_NAME):
            self.plant(f"topics/.sdk/data/contents/{generation}/groups/{path}")
        self.assertEqual(len(topics.stats(topic=self.name)["groups"]), 1)
        self.assert_corrupt(topics.join, topic=self.name, group="bad")
        topics.delete_group(topic=self.name, group="bad")
        self.assertTrue(topics.join(topic=self.name, group="bad")["active"])

    def test_a_corrupt_group(self):
        groups = self.client.recipe("groups")
        for size, garbage in enumerate(GARBAGE, 1):
            groups.join(group="bad", member="a")
            self.plant("groups/.sdk/data/groups/bad", garbage)
            self.plant("groups/bad/b")
            self.plant(f"groups/good/{size}")
            wait_until(lambda: [group["size"] for group in groups.list()["groups"][:2]]
                       == [0, size], "the view")
            self.assert_corrupt(groups.join, group="bad", member="c")
            self.assert_corrupt(groups.views, group="bad")
            groups.delete(group="bad")

    def test_corrupt_views_and_stray_members(self):
        groups = self.client.recipe("groups")
        for partitions in (1, 2, 3):
            groups.configure(group=self.name, partitions=partitions)
        for path in (f"{2:020}", "stray/child"):
            self.plant(f"groups/.sdk/data/views/{self.name}/{path}")
        for after, expected in ((0, ([1], 0)), (1, ([3], 1))):
            page = groups.views(group=self.name, after=after)
            self.assertEqual(([view["number"] for view in page["views"]], page["missed"]), expected)
        for path in ("a/child", LONG_NAME):
            self.plant(f"groups/{self.name}/{path}")
        groups.remove(group=self.name, member="a")
        groups.delete(group=self.name)

    def test_sync_objects(self):
        sync = self.client.recipe("sync")
        for kind, delete in (("barriers", sync.remove_barrier), ("latches", sync.delete_latch),
                             ("double-barriers", sync.delete_double_barrier),
                             ("counters", sync.delete_counter),
                             ("rate-limits", sync.delete_rate_limit)):
            for garbage in GARBAGE:
                self.plant(f"sync/.sdk/data/{kind}/bad", garbage)
                self.plant(f"sync/{kind}/bad/stray/child")
                if kind == "rate-limits":
                    self.assert_corrupt(sync.acquire, name="bad")
                delete(name="bad")
                self.assertEqual(self.children(f"sync/{kind}"), [])

    def test_a_corrupt_key(self):
        config = self.client.recipe("config")
        config.set(key="app/good", data="a")
        self.plant("config/.sdk/data/keys/app||stray")
        for garbage in GARBAGE:
            config.set(key="app/bad", data="b")
            self.plant("config/.sdk/data/keys/app|bad", garbage)
            with self.assertLogs("troupe", "WARNING"):
                self.assertEqual(self.client.config().values("app"), {"app/good": b"a"})
            self.assertIn('"app/bad" is corrupt', self.troupe("config", "list").stderr)
            self.assert_corrupt(config.get, key="app/bad")
            self.troupe("config", "delete", "app/bad", "--purge")
            self.assertEqual(self.children("config/app"), ["good"])

    def test_corrupt_revisions_and_subscribers(self):
        config = self.client.recipe("config")
        for data in "ab":
            config.set(key="k", data=data)
        for garbage in GARBAGE:
            for path in (f"revisions/k/{1:020}", "revisions/k/stray", "subscribers/k/stray"):
                self.plant(f"config/.sdk/data/{path}", garbage)
            self.assertEqual(len(config.history(key="k")["revisions"]), 1)
            self.assertEqual(config.status(key="k")["subscribers"], [])
        self.plant("config/k/stray")
        config.delete(key="k", purge=True)

    def test_more_stray_znodes_in_a_service_than_one_transaction_deletes(self):
        service = self.client.service(self.name)
        service.register("127.0.0.1", 1, instance_id="a", ttl=3600)
        batch = self.admin.transaction()
        for number in range(1000):
            batch.create(f"/troupe/services/{self.name}/a/{number}")
        batch.commit()
        for path in ("a/0/child", LONG_NAME):
            self.plant(f"services/{self.name}/{path}")
        with self.refused("not_empty"):
            service.delete()
        self.assertTrue(service.deregister("a"))
        service.delete()


if __name__ == "__main__":
    main()
