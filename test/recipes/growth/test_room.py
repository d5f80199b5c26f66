#!/usr/bin/python3
"""Real servers make room for writes, and keep the objects that kazoo watches."""

import concurrent.futures
import queue
import signal
import unittest
from typing import Any

from kazoo.client import KazooClient
from kazoo.recipe.queue import LockingQueue
from kazoo.recipe.watchers import ChildrenWatch

from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.machine_faults import Clocks
from support.secure import run_troupe
from support.servers import wait_until

QUEUES = "/troupe/queues"
TREE_BYTES = 4 << 20
DEADLINE_S = 90


class RoomCase(unittest.TestCase):

    def prepare(self, file: str, *settings: str) -> None:
        self.ensemble = Ensemble(file, settings)
        self.addCleanup(self.ensemble.remove)

    def api(self, member: int = 1) -> Api:
        return Api(self.ensemble.members[member].http_port)

    def call(self, component: str, method: str, /, **parameters: Any) -> Any:
        return self.api().call(component, method, **parameters).ok().json

    def findings(self, member: int) -> str:
        return str(self.api(member).page("/health").body.decode())

    def kazoo(self, member: int) -> KazooClient:
        client = KazooClient(self.ensemble.hosts_of(member))
        client.start(timeout=DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def start_with_idle_queues(self, names: list[str]) -> int:
        """Returns the leader. The queues have been empty for 26 hours."""
        clocks = Clocks(self.ensemble)
        leader = self.ensemble.start_all()
        for name in names:
            self.call("queues", "put", queue=name, data="x")
            self.call("queues", "purge", queue=name)
        # A new leader tells the age of the others from this queue, which is not empty.
        self.call("queues", "put", queue="busy", data="x")
        # A longer downtime would count as a step of the clock.
        for hours in (13, 26):
            for member in self.ensemble.running:
                self.ensemble.end(member, signal.SIGTERM)
            clocks.set(hours * 3600, *self.ensemble.members)
            leader = self.ensemble.start_all()
            self.api().put("/tree/time", str(hours)).ok()
        return int(leader)


class Watchers(RoomCase):

    def test_queues_that_kazoo_watches_at_a_follower_stay(self) -> None:
        self.prepare("ensemble-3.yaml", f"tree.max_bytes={TREE_BYTES}B")
        leader = self.start_with_idle_queues(["awaited", "watched", "unwatched"])
        followers = [member for member in self.ensemble.running if member != leader]
        consumer = LockingQueue(self.kazoo(followers[0]), f"{QUEUES}/awaited")
        taken = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(
            consumer.get, DEADLINE_S)
        wait_until(lambda: self.ensemble.mntr(followers[0])["watch_count"] !=
                   self.ensemble.mntr(followers[1])["watch_count"], "the consumer's watch")
        listings: queue.Queue[list[str]] = queue.Queue()
        ChildrenWatch(self.kazoo(followers[1]), f"{QUEUES}/watched/entries", listings.put)
        self.assertEqual(listings.get(timeout=DEADLINE_S), [])

        writer = self.kazoo(leader)
        while int(self.ensemble.facts(leader, "tree")["size_bytes"]) < TREE_BYTES * 0.92:
            writer.create("/filler-", b"x" * 100_000, sequence=True)
        wait_until(lambda: not writer.exists(f"{QUEUES}/unwatched"), "a removal", DEADLINE_S, 0.1)
        self.assertTrue(writer.exists(f"{QUEUES}/awaited"))
        self.assertTrue(writer.exists(f"{QUEUES}/watched"))

        for name in ("awaited", "watched"):
            self.call("queues", "put", queue=name, data="wake up")
        self.assertEqual(taken.result(), b"wake up")
        self.assertEqual(len(listings.get(timeout=DEADLINE_S)), 1)
        wait_until(lambda: f"{QUEUES}/unwatched" in self.ensemble.log_path(leader).read_text(),
                   "the log line that names the queue")


class Writers(RoomCase):

    def test_committed_messages_of_many_topics_refuse_no_publish(self) -> None:
        self.prepare("single.yaml", "tree.enforce_quota=true")
        self.ensemble.start_all()
        run_troupe("--server", f"127.0.0.1:{self.ensemble.native_ports[1]}", "quota-set",
                   "/troupe/topics/shop-*", "--hard-bytes", str(1 << 20))
        for number in range(150):
            topic = f"shop-{number % 6}"
            self.call("topics", "publish", topic=topic, data="x" * 20_000)
            self.call("topics", "seek", topic=topic, group="g", to="latest", create=True)
        usage = self.api().get("/quotas").ok().json["quotas"][0]["bytes"]
        self.assertTrue((1 << 20) * 0.85 < usage <= 1 << 20, usage)
        self.assertNotIn("quota_nearly_full", self.findings(1))

    def test_a_refusal_says_that_the_empty_objects_are_too_young(self) -> None:
        self.prepare("single.yaml", "queues.max_queues=2")
        self.ensemble.start_all()
        for name in ("first", "second"):
            self.call("queues", "put", queue=name, data="x")
            self.call("queues", "purge", queue=name)
        refused = self.api().call("queues", "put", queue="third", data="x")
        self.assertRegex(refused.json["detail"], "max_queues.* too young to be removed.* 10m")


if __name__ == "__main__":
    main()
