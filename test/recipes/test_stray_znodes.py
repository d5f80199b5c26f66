#!/usr/bin/python3
"""A stray child or a corrupt record affects only its own item, and foreign data survives."""

import struct

from kazoo.security import make_acl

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

    def snapshot(self, path):
        return (self.admin.get(f"/troupe/{path}"),
                {name: self.snapshot(f"{path}/{name}") for name in self.children(path)})

    def assert_spares(self, path, call, **parameters):
        """The call fails while foreign data is at `path`, and its advice removes that data."""
        self.plant(f"{path}/data", b"foreign")
        before = self.snapshot(path)
        with self.refused("not_empty", f"/troupe/{path} below it") as raised:
            call(**parameters)
        self.assertIn("troupe deleteall", str(raised.exception))
        self.assertEqual(self.snapshot(path), before)
        self.troupe("deleteall", f"/troupe/{path}")

    def test_a_refused_delete_keeps_the_topic_and_hides_unreadable_names(self):
        topics = self.client.recipe("topics")
        topics.publish(topic=self.name, data="a")
        self.assert_spares(f"topics/{self.name}/stray", topics.delete, topic=self.name)
        self.assertEqual(topics.stats(topic=self.name)["messages"], 1)
        self.plant(f"topics/{self.name}/secret")
        self.admin.set_acls(f"/troupe/topics/{self.name}",
                            [make_acl("world", "anyone", delete=True)])
        with self.refused("not_empty") as raised:
            topics.delete(topic=self.name)
        self.assertNotIn("secret", str(raised.exception))

    def test_stray_children_of_a_queue(self):
        queue = self.client.queue(self.name)
        first, _ = queue.put_many(["a", "b"])
        for path in ("queue-x", "queue-0000000001", f"entries/{first}/x", f"entries/{LONG_NAME}"):
            self.plant(f"queues/{self.name}/{path}")
        message = queue.take()
        self.assertEqual(message.data, b"b")
        message.ack()
        self.admin.delete(f"/troupe/queues/{self.name}/queue-0000000001")
        queue.purge()
        self.assertEqual(self.children(f"queues/{self.name}/entries"), [first])
        self.assert_spares(f"queues/{self.name}/entries/{first}/x", queue.delete)
        self.assertEqual(queue.purge(), 1)
        for path in ("taken/stray", "queue-x"):
            self.assert_spares(f"queues/{self.name}/{path}", queue.delete)
        self.admin.create(f"/troupe/queues/{self.name}/taken/{first}", ephemeral=True)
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
            for state in ("in_flight", "leases", "delayed", "dead", "details"):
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
        leases = f"queues/.sdk/data/queues/{self.name}/leases"
        for data in ("a", "b"):
            queue.put(data)
            consumer.recipe("queues").take(queue=self.name, visibility_ms=3_600_000,
                                           release_with_session=True)
        self.plant(f"{leases}/{self.children(leases)[0]}")
        consumer.close()
        wait_until(lambda: drain(queue) == [b"b"], "the release")

    def test_a_corrupt_topic(self):
        topics = self.client.recipe("topics")
        topics.publish(topic="good", data="a")
        contents = self.children("topics/.sdk/data/contents")
        for garbage in GARBAGE:
            topics.publish(topic="bad", data="a")
            self.plant("topics/.sdk/data/topics/bad", garbage)
            self.assert_spares("topics/bad/stray", topics.delete, topic="bad")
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
            self.assert_spares("groups/bad/b", groups.delete, group="bad")
            self.assertEqual(self.children("groups/bad"), ["a"])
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
        self.assert_spares(f"groups/{self.name}/a/x", groups.remove, group=self.name, member="a")
        groups.remove(group=self.name, member="a")
        self.assert_spares(f"groups/{self.name}/{LONG_NAME}", groups.delete, group=self.name)
        groups.delete(group=self.name)

    def test_sync_objects(self):
        sync = self.client.recipe("sync")
        for kind, delete in (("barriers", sync.remove_barrier), ("latches", sync.delete_latch),
                             ("double-barriers", sync.delete_double_barrier),
                             ("counters", sync.delete_counter),
                             ("rate-limits", sync.delete_rate_limit)):
            for garbage in GARBAGE:
                self.plant(f"sync/.sdk/data/{kind}/bad", garbage)
                self.assert_spares(f"sync/{kind}/bad/stray", delete, name="bad")
                if kind == "double-barriers":
                    self.assert_spares(f"sync/{kind}/bad/ready/stray", delete, name="bad")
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
        for purge in (False, True):
            self.assert_spares("config/k/stray", config.delete, key="k", purge=purge)
            self.assertEqual(config.get(key="k")["data"], "b")
        config.delete(key="k", purge=True)

    def test_stray_znodes_of_a_service(self):
        services = self.client.recipe("services")
        instance = {"service": self.name, "id": "a"}
        registration = {**instance, "address": "127.0.0.1", "port": 1, "ttl_ms": 3_600_000}
        services.register(**registration)
        self.assert_spares(f"services/{self.name}/a/x", services.register, **registration)
        self.assert_spares(f"services/{self.name}/a/x", services.deregister, **instance)
        self.assertTrue(services.deregister(**instance)["removed"])
        for name in ("stray", LONG_NAME):
            self.assert_spares(f"services/{self.name}/{name}", services.delete, service=self.name)
        services.delete(service=self.name)

    def test_an_expired_instance_is_withheld_until_its_children_are_gone(self):
        services, path = self.client.recipe("services"), f"/troupe/services/{self.name}/a"
        instance = {"service": self.name, "id": "a"}
        services.register(**instance, address="127.0.0.1", port=1, ttl_ms=3_600_000)
        self.admin.create(f"{path}/x", b"foreign")

        def heartbeat_with_ttl(old, new):
            self.admin.set(path, self.admin.get(path)[0].replace(old, new))
            services.heartbeat(**instance)

        def expire():
            heartbeat_with_ttl(b'"ttl_ms":3600000', b'"ttl_ms":100')
            wait_until(lambda: b'"enabled":false' in self.admin.get(path)[0], "the expiry")

        expire()
        with self.refused("no_node", "no available instance"):
            services.pick(service=self.name)
        heartbeat_with_ttl(b'"ttl_ms":100', b'"ttl_ms":3600000')
        self.assertEqual(services.pick(service=self.name)["id"], "a")
        expire()
        self.assertEqual(self.admin.get(f"{path}/x")[0], b"foreign")
        self.admin.delete(f"{path}/x")
        wait_until(lambda: not self.admin.exists(path), "the removal")

    def test_a_double_barrier_spares_znodes_below_ready(self):
        sync, path = self.client.recipe("sync"), f"sync/double-barriers/{self.name}/ready/x"
        member = {"name": self.name, "member": "a"}
        generation = sync.enter(**member, parties=1)["generation"]
        self.plant(f"{path}/data", b"foreign")
        sync.leave(**member, generation=generation)
        self.assertEqual(self.children(path), ["data"])
        self.assert_spares(path, sync.enter, **member, parties=1)
        self.assertEqual(sync.enter(**member, parties=1)["generation"], generation + 1)
        sync.leave(**member, generation=generation + 1)
        sync.delete_double_barrier(name=self.name)


class UnknownTimer(MessagingCase):
    options = Strays.options

    def test_the_warning_names_the_missing_handler(self):
        admin = self.kazoo()
        admin.add_auth("digest", "super:test")
        admin.create("/troupe/queues/.sdk/timers/1", b"gone", makepath=True)
        wait_until(lambda: "no timer handler named gone" in self.server.log(), "the warning",
                   DEADLINE_S)


class CuratorFormat(MessagingCase):
    options = {"queues.format": "curator"}

    def test_deleting_a_queue_spares_other_znodes(self):
        queue, path = self.client.queue(self.name), f"/troupe/queues/{self.name}/notes"
        self.client.create(path, "foreign", parents=True)
        with self.refused("not_empty", path):
            queue.delete()
        self.assertEqual(self.kazoo().get(path)[0], b"foreign")
        self.troupe("deleteall", path)
        queue.delete()


if __name__ == "__main__":
    main()
