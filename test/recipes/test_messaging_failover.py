#!/usr/bin/python3
"""A queue, a topic and a trigger on three members, while leaders and consumers are killed."""

import collections
import contextlib
import fcntl
import json
import logging
import os
import pathlib
import subprocess
import sys
import threading
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException

from support.case import Worker, main
from support.ensemble import Ensemble
from support.messaging import drain
from support.python_package import DEADLINE_S, PACKAGE, troupe
from support.servers import ROOT, wait_until

CONSUMER = ROOT / "test" / "support" / "messaging_consumer.py"
KINDS = ("python", "kazoo", "topic")
LEADER_KILLS = 2
GROUPS = 8
MAX_WRITES = 3000  # Of each producer.
WRITE_PERIOD_S = 0.02  # Keeps the backlog short, and the producers busy until the end.


class Producer:
    """Calls `write` with 0, 1 and so on. `confirmed` has the results that are not None."""

    def __init__(self, write, stop):
        self.confirmed = []
        self.worker = Worker(self._produce, write, stop)

    def _produce(self, write, stop):
        for number in range(MAX_WRITES):
            if stop.wait(WRITE_PERIOD_S):
                return
            if (result := write(number)) is not None:
                self.confirmed.append(result)

    def wait_for_more(self, count):
        goal = len(self.confirmed) + count
        wait_until(lambda: len(self.confirmed) >= goal or not self.worker.is_alive(),
                   "a producer's progress", DEADLINE_S)


class MessagingFailover(unittest.TestCase):

    def setUp(self):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.ensemble = Ensemble(settings=["sessions.timeout.min=1s"])
        self.addCleanup(self.ensemble.remove)
        leader = self.ensemble.start_all()
        # The clients start on the leader, so the first kill also takes their member.
        members = sorted(self.ensemble.running, key=lambda number: number != leader)
        self.urls = ",".join(f"http://127.0.0.1:{self.ensemble.http(one).port}" for one in members)
        self.client = self.enterContext(
            troupe.connect(self.urls, timeout=DEADLINE_S, session_timeout=DEADLINE_S))
        self.journal = pathlib.Path(self.ensemble.folder, "journal")
        self.journal.touch()

    def start_consumer(self, kind, *stall):
        servers = self.ensemble.hosts if kind == "kazoo" else self.urls
        process = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", "-P", "-W", "ignore", CONSUMER, kind, servers, self.journal,
             *stall], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env={**os.environ, "PYTHONPATH": str(PACKAGE)}))
        self.addCleanup(process.kill)
        return process

    def entries(self, event, *kinds):
        lines = self.journal.read_text().split("\n")[:-1]
        return [data for found, kind, data in map(str.split, lines)
                if found == event and kind in kinds]

    def wait_for_consumers(self):
        """Returns when each kind of consumer has handled further messages."""
        def wait_for(kind):
            wait_until(lambda: len(self.entries("handled", kind)) >= goals[kind],
                       f"the progress of the {kind} consumer", DEADLINE_S, poll_s=0.05)

        goals = {kind: len(self.entries("handled", kind)) + 3 for kind in KINDS}
        wait_for("python")
        wait_for("topic")
        # kazoo needs three round trips to claim the first message, and a take needs at most one.
        # So the Python consumer can win every race, unless the test holds it back.
        with self.journal.open() as journal:
            fcntl.flock(journal, fcntl.LOCK_EX)
            wait_for("kazoo")

    def start_producers(self, stop):
        def put(number):
            data = f"group{number % GROUPS}:{number}"
            self.client.queue("work").put(data, group=data.partition(":")[0])
            return data

        def put_with_kazoo(number):
            with contextlib.suppress(KazooException):
                theirs.put(f"kazoo:{number}".encode())
                return f"kazoo:{number}"
            wait_until(lambda: kazoo.connected, "kazoo's connection", DEADLINE_S)
            return None

        kazoo = KazooClient(self.ensemble.hosts, timeout=DEADLINE_S)
        kazoo.start(DEADLINE_S)
        self.addCleanup(kazoo.close)
        self.addCleanup(kazoo.stop)
        self.addCleanup(stop.set)
        theirs = kazoo.LockingQueue("/troupe/queues/work")
        return [Producer(write, stop) for write in (
            put, put_with_kazoo, lambda number: self.client.topic("log").publish(str(number)),
            lambda number: self.client.create(f"/events/{number:05}"))]

    def check_queue(self, confirmed):
        def is_empty():
            stats = self.client.queue("work").stats()
            return stats.ready + stats.in_flight + stats.delayed + stats.blocked + stats.dead == 0
        wait_until(is_empty, "the consumers to empty the queue", 2 * DEADLINE_S, poll_s=0.1)
        handled = self.entries("handled", "python", "kazoo")
        self.assertEqual(set(confirmed) - set(handled), set())
        acked = collections.Counter(self.entries("acked", "python", "kazoo"))
        self.assertEqual([data for data, count in acked.items() if count > 1], [])
        self.assertTrue(self.entries("acked", "python") and self.entries("acked", "kazoo"))
        for group in range(GROUPS):
            numbers = [int(data.partition(":")[2]) for data in handled
                       if data.startswith(f"group{group}:")]
            self.assertEqual(numbers, sorted(numbers))

    def check_topic(self, offsets):
        topic, published = self.client.topic("log"), [str(offset) for offset in offsets]
        self.assertEqual(offsets, list(range(topic.stats().next_offset)))
        wait_until(lambda: topic.stats().groups["readers"].lag == 0, "the group to catch up",
                   2 * DEADLINE_S, poll_s=0.1)
        self.assertEqual(list(dict.fromkeys(self.entries("handled", "topic"))), published)

    def check_trigger(self, paths):
        def is_done():
            rule = self.client.triggers.describe("events")
            return rule.pending == 0 and rule.done >= len(paths)
        wait_until(is_done, "the trigger's actions", DEADLINE_S)
        events = [json.loads(data) for data in drain(self.client.queue("events"))]
        self.assertEqual([event["path"] for event in events], paths)

    def test_leaders_and_consumers_are_killed(self):
        self.client.create("/events")
        self.client.triggers.define("events", "/events/*", on="created", queue="events")
        stop = threading.Event()
        producers = self.start_producers(stop)
        # These die with a message each, which only a redelivery can bring into the journal.
        stalled = [self.start_consumer(kind, "stall") for kind in KINDS]
        for process in stalled:
            self.assertTrue(Worker(process.stdout.readline).finish())
        consumers = stalled
        for _ in range(LEADER_KILLS):
            for process in consumers:
                process.kill()
                process.wait()
            consumers = [self.start_consumer(kind) for kind in KINDS]
            self.wait_for_consumers()
            self.ensemble.end(self.ensemble.wait())
            self.ensemble.start_all()
            for producer in producers:
                producer.wait_for_more(10)
            self.wait_for_consumers()
        stop.set()
        for producer in producers:
            producer.worker.finish()
        native, kazoo, offsets, paths = (producer.confirmed for producer in producers)
        self.check_queue(native + kazoo)
        self.check_topic(offsets)
        self.check_trigger(paths)


if __name__ == "__main__":
    main()
