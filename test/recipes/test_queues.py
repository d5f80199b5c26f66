#!/usr/bin/python3
"""Queues on one server, through the shell, curl, Python, kazoo and Curator."""

import json
import pathlib
import shutil
import signal
import subprocess
import tempfile
import threading
import time
import unittest

from kazoo.exceptions import NoAuthError

from support import servers
from support.case import Worker, main
from support.curator import CURATOR, compile_java, curator_installed
from support.messaging import BINARY, OWNER, OWNER_ONLY, MessagingCase, anyone_may, drain
from support.python_package import DEADLINE_S, CuttingProxy, end_session, troupe
from support.servers import wait_until

MOUNT = "/troupe/queues"
HOUR = 3600
FOREVER = "echo started; exec tail -f /dev/null"


class QueueCase(MessagingCase):
    options = {"queues.max_deliveries": "3"}

    def setUp(self):
        super().setUp()
        self.queue = self.client.queue(self.name)
        self.path = f"{MOUNT}/{self.name}"

    def counts(self):
        """The states that have messages."""
        return {state: count for state, count in vars(self.queue.stats()).items()
                if count and state != "next_age_ms"}

    def take(self, **options):
        message = self.queue.take(wait=DEADLINE_S, **options)
        self.assertIsNotNone(message)
        return message

    def bury(self, data):
        self.queue.put(data)
        self.assertEqual([self.take().nack(reason="bad") for _ in range(3)], [False, False, True])


class Commands(QueueCase):

    def run_queue(self, command, *words, **options):
        return self.troupe("queue", command, self.name, *words, **options)

    def receipt(self, *words):
        return self.run_queue("take", *words).stderr.removeprefix("receipt: ").strip()

    def test_take_acknowledges_only_what_head_has_read(self):
        self.queue.put_many(list("abcde"))
        done = self.into_head("queue", "take", self.name, "-n", "5", "--ack")
        self.assertEqual((done.stdout, self.counts()), ("a\nb\n", {"in_flight": 3}))
        self.assertIn("stay in flight", done.stderr)

    def test_the_commands_of_the_manual(self):
        self.troupe("queue", "put", "mail", "hello", "--priority", "5", "--delay", "10s")
        self.assertEqual(self.json("queue", "stats", "mail")["delayed"], 1)
        self.assertEqual(self.troupe("queue", "take", "mail", code=3).stdout, "")
        self.troupe("queue", "purge", "mail")
        self.troupe("queue", "put", "mail", "now")
        self.assertEqual(self.troupe("queue", "take", "mail", "--wait", "5s", "--ack").stdout,
                         "now\n")
        script = self.home / "send.sh"
        script.write_text('#!/bin/sh\necho "sent $(cat)"\n')
        script.chmod(0o755)
        consumer = self.background("queue", "consume", "mail", "--", "./send.sh")
        self.troupe("queue", "put", "mail", "later")
        self.assertEqual(self.line_of(consumer), "sent later\n")
        wait_until(lambda: self.client.queue("mail").stats().in_flight == 0, "the acknowledgement")
        self.troupe("queue", "delete", "mail")

    def test_a_consumer_ends_when_its_output_is_closed(self):
        self.queue.put_many([b"a", b"b"])
        consumer = self.background("queue", "consume", self.name, "--", "cat")
        consumer.stdout.close()
        self.assertEqual(consumer.wait(DEADLINE_S), 1)
        self.assertNotIn("dead", self.counts())

    def test_walks_skip_the_private_znodes_and_deleteall_refuses_them(self):
        self.run_queue("put", "hello")
        listed = self.troupe("ls", "-R", "/troupe").stdout
        self.assertIn(f"{self.path}/entries\n", listed)
        self.troupe("deleteall", MOUNT, code=3)
        self.assertEqual(self.counts(), {"ready": 1})

    def test_a_missing_or_empty_queue_name_is_reported_as_such(self):
        put = self.client.recipe("queues").put
        self.assertRaisesRegex(troupe.Error, "queue: this field is required", put, data="a")
        self.assertRaisesRegex(troupe.Error, "is missing or empty", put, queue="", data="a")

    @unittest.skipUnless(shutil.which("curl"), "curl is not installed")
    def test_the_curl_calls_of_the_manual(self):
        def curl(method, body):
            url = f"localhost:{self.http.port}/v1/recipes/queues/{method}"
            return json.loads(subprocess.run(["curl", url, "--json", body], capture_output=True,
                                             check=True, timeout=DEADLINE_S).stdout)
        ids = curl("put", '{"queue":"mail","data":"hello"}')["ids"]
        (message,) = curl(
            "take", '{"queue":"mail","wait_ms":5000,"visibility_ms":30000}')["messages"]
        self.assertEqual([message[key] for key in ("id", "data", "deliveries")], [*ids, "hello", 1])
        ack = json.dumps({"queue": "mail", "receipt": message["receipt"]})
        self.assertEqual(curl("ack", ack), {"stale": []})
        again = curl("ack", ack)
        self.assertEqual((again["status"], again["code"]), (409, "fenced"))
        self.client.recipe("queues").put(queue="mail", data="hello")
        self.assertEqual(self.troupe("queue", "take", "mail", "--ack").stdout, "hello\n")

    def test_put_peek_list_purge_and_delete(self):
        first = self.run_queue("put", "--dedup-id", "a", "--group", "g", stdin="one").stdout
        again = self.run_queue("put", "other", "--dedup-id", "a")
        self.assertEqual(again.stdout, first)
        self.assertIn("duplicate", again.stderr)
        self.run_queue("put", "two", "--group", "g")
        self.run_queue("put", "urgent", "--priority", "1", "--ttl", "1h")
        peeked = self.json("queue", "peek", self.name)["messages"]
        self.assertEqual([message["data"] for message in peeked], ["urgent", "one"])
        self.assertRegex(self.run_queue("peek", "-n", "1").stdout, r"^id .*\n.* urgent\n$")
        self.assertRegex(self.troupe("queue", "list").stdout, rf"\n{self.name} +2 +0 +0 +1 +0\n")
        self.assertRegex(self.run_queue("stats").stdout, r"(?m)^blocked +1$")
        self.assertIn("purge", self.run_queue("delete", code=3).stderr)
        self.assertEqual(self.json("queue", "purge", self.name), {"messages": 3})
        self.run_queue("delete")
        self.assertIn("no queue", self.run_queue("stats", code=3).stderr)
        self.run_queue("put", "x", "--priority", "1000", code=2)

    def test_receipts(self):
        self.queue.put("a")
        first = self.receipt("--visibility", "1h")
        self.run_queue("extend", first, "--visibility", "1ms")
        second = self.receipt("--wait", "30s")
        self.assertIn("stale", self.run_queue("ack", first, code=3).stderr)
        self.run_queue("nack", second, "--reason", "busy")
        self.assertEqual(self.queue.peek()[0].reason, "busy")
        self.run_queue("ack", self.receipt())
        self.assertEqual(self.counts(), {})
        self.queue.put_many(["b", "c", "d"])
        self.assertEqual(self.run_queue("take", "-n", "2", "--ack").stdout, "b\nc\n")
        self.run_queue("nack", self.receipt(), "--delay", "1h")
        self.assertEqual(self.counts(), {"delayed": 1})

    def test_a_long_reason_is_cut_between_characters(self):
        self.queue.put("a")
        self.run_queue("nack", self.receipt(), "--reason", "€" * 100)
        self.assertEqual(self.queue.peek()[0].reason, "€" * 85)

    def test_a_failing_command_makes_a_dead_letter(self):
        self.queue.put("poison")
        done = self.run_queue("consume", "-n", "3", "--retry-delay", "1ms", "--", "sh", "-c",
                              'echo "$TROUPE_QUEUE $TROUPE_MESSAGE_DELIVERIES $(cat)"; exit 7')
        self.assertEqual(done.stdout.splitlines(), [f"{self.name} {n} poison" for n in (1, 2, 3)])
        self.assertIn("dead letter", done.stderr)
        self.assertIn("exited with 7", self.run_queue("peek", "--dead").stdout)
        self.assertEqual(self.json("queue", "redrive", self.name), {"moved": 1})
        self.assertEqual(self.run_queue("consume", "-n", "1", "--", "cat").stdout, "poison")
        self.bury("other")
        self.run_queue("purge", "--dead")
        self.assertEqual(self.counts(), {})

    def test_a_consumer_warns_of_a_missing_queue(self):
        consumer = self.background("queue", "consume", self.name, "true", stderr=subprocess.STDOUT)
        self.assertIn("does not exist yet", self.line_of(consumer))

    def test_a_missing_command_stops_the_consumer(self):
        self.queue.put("a")
        self.run_queue("consume", "--", "./missing", code=127)
        self.assertEqual(self.take().deliveries, 2)

    def test_a_slow_command_keeps_its_message_until_the_consumer_is_stopped(self):
        self.queue.put("slow")
        consumer = self.background("queue", "consume", self.name, "--visibility", "1s", "--",
                                   "sh", "-c", FOREVER)
        self.assertEqual(self.line_of(consumer), "started\n")
        consumer.send_signal(signal.SIGTERM)
        self.assertIsNone(self.queue.take(wait=1.5))
        consumer.send_signal(signal.SIGTERM)
        self.assertEqual(self.take().reason, "the consumer was stopped")
        self.assertEqual(consumer.wait(DEADLINE_S), 0)

    def test_the_first_signal_lets_the_command_finish(self):
        self.queue.put_many(["a", "b"])
        script = f"echo started; until test -e {self.name}.go; do :; done"
        consumer = self.background("queue", "consume", self.name, "--", "sh", "-c", script)
        self.assertEqual(self.line_of(consumer), "started\n")
        consumer.terminate()
        (self.home / f"{self.name}.go").touch()
        self.assertEqual(consumer.wait(DEADLINE_S), 0)
        self.assertEqual([(left.data, left.deliveries) for left in self.queue.peek()], [(b"b", 0)])
        self.assertEqual(self.counts(), {"ready": 1})

    def test_a_killed_command_returns_its_message(self):
        self.queue.put("a")
        self.run_queue("consume", "-n", "1", "--retry-delay", "0s", "--", "sh", "-c", "kill -9 $$")
        self.assertEqual(self.take().reason, "the command exited with 137")

    def test_a_killed_consumer_loses_its_message_with_its_session(self):
        self.queue.put("a")
        consumer = self.background("--timeout", "1s", "queue", "consume", self.name,
                                   "--visibility", "1h", "--", "sh", "-c", FOREVER)
        self.assertEqual(self.line_of(consumer), "started\n")
        consumer.kill()
        self.assertEqual(self.take().reason, "the consumer's session has ended")
        self.assertEqual(self.line_of(consumer), "")  # The command has died too.


class Python(QueueCase):

    def consume(self, handler, client=None, **options):
        """Returns a function that stops the consumer and waits for its end."""
        stop = threading.Event()
        queue = (client or self.client).queue(self.name)
        consumer = Worker(lambda: queue.consume(handler, stop=stop, **options))
        self.addCleanup(stop.set)
        return lambda: (stop.set(), consumer.finish())

    def test_order_and_data(self):
        ids = self.queue.put_many([BINARY, "é", b""])
        urgent = self.queue.put("urgent", priority=0)
        self.assertEqual([message.id for message in self.queue.peek(after=urgent)], ids)
        self.assertEqual(drain(self.queue), [b"urgent", BINARY, "é".encode(), b""])
        self.assertEqual(self.queue.put_many([]), [])
        self.assertRaises(TypeError, self.queue.put_many, "text")
        self.assertRaises(ValueError, self.queue.put_many, ["a", "b"], dedup_ids=["a"])

    def test_delay_and_ttl(self):
        started = time.monotonic()
        self.queue.put("expires", ttl=0.05)
        self.queue.put("delayed", delay=0.3)
        wait_until(lambda: self.queue.stats().delayed == 0, "the end of the delay")
        self.assertGreater(time.monotonic() - started, 0.29)
        self.assertEqual(drain(self.queue), [b"delayed"])

    def test_a_group_has_one_message_in_flight(self):
        self.queue.put_many(["a1", "a2"], group="a")
        self.queue.put("b1", group="b")
        a1, b1 = self.queue.take_many(10)
        self.assertEqual((a1.data, a1.group, b1.data), (b"a1", "a", b"b1"))
        a1.nack()
        (again,) = self.queue.take_many(10)
        self.assertEqual((again.id, again.deliveries), (a1.id, 2))
        for stale in (a1.ack, a1.nack, a1.extend):
            self.assertRaises(troupe.Fenced, stale)
        again.ack()
        self.assertEqual(drain(self.queue), [b"a2"])

    def test_a_wait_outlasts_the_clients_timeouts(self):
        queue = self.connect(timeout=1, session_timeout=1).queue(self.name)
        waiter = Worker(lambda: queue.take(wait=None))
        self.queue.put("late", delay=2.2)
        self.assertEqual(waiter.finish().data, b"late")

    def test_each_message_wakes_one_waiting_call(self):
        calls = [self.waiting_call("queues", "take", queue=self.name) for _ in range(3)]
        ids = self.queue.put_many(["a", "b", "c"])
        self.assertCountEqual([self.api.finish(call).ok().json["messages"][0]["id"]
                               for call in calls], ids)

    def test_a_lost_response_repeats_nothing(self):
        proxy = CuttingProxy(self.http.port)
        self.addCleanup(proxy.close)
        queue = self.connect(proxy.url).queue(self.name)
        proxy.cut_before = b'"ids"'
        queue.put_many(["a", "b"])
        proxy.cut_before = b'"messages"'
        message = queue.take()
        proxy.cut_before = b'"stale"'
        message.ack()
        self.assertEqual((proxy.cuts, message.data, self.counts()), (3, b"a", {"ready": 1}))

    def test_consume_acknowledges_and_retries(self):
        def handle(message):
            seen.append((message.data, message.deliveries))
            if message.data == b"bad":
                raise ValueError("no such user")
            if message.data == b"postponed":
                message.nack(delay=HOUR)
        seen = []
        self.queue.put_many(["good", "postponed", "bad"])
        with self.assertLogs("troupe", "WARNING") as logs:
            stop = self.consume(handle, retry_delay=0)
            wait_until(lambda: self.counts() == {"delayed": 1, "dead": 1}, "the dead letter")
            stop()
        self.assertEqual(len(logs.records), 3)
        self.assertEqual(seen, [(b"good", 1), (b"postponed", 1), *((b"bad", n) for n in (1, 2, 3))])
        self.assertEqual(self.queue.peek(dead=True)[0].reason, "ValueError: no such user")
        self.assertEqual(self.queue.redrive(), 1)
        self.assertEqual(self.take().deliveries, 1)

    def test_consume_extends_a_slow_handler(self):
        def handle(_):
            rivals.append(self.queue.take(wait=1.5))
            stop.set()
        rivals, stop = [], threading.Event()
        self.queue.put("slow")
        self.queue.consume(handle, visibility=1, stop=stop)
        self.assertEqual((rivals, self.counts()), ([None], {}))

    def test_consume_continues_after_a_lost_session(self):
        def handle(message):
            reasons.append(message.reason)
            if message.deliveries == 1:
                end_session(client)
                wait_until(lambda: self.counts() == {"ready": 1}, "the release")
        reasons, client = [], self.connect()
        self.queue.put("a")
        with self.assertLogs("troupe", "WARNING"):
            stop = self.consume(handle, client, visibility=HOUR)
            wait_until(lambda: self.counts() == {}, "the second delivery")
            stop()
        self.assertEqual(reasons, ["", "the consumer's session has ended"])

    def test_an_interrupted_consumer_returns_its_message(self):
        def interrupt(_):
            raise KeyboardInterrupt
        self.queue.put("a")
        self.assertRaises(KeyboardInterrupt, self.queue.consume, interrupt)
        self.assertEqual(self.counts(), {"ready": 1})

    def test_a_handler_that_does_not_run_acknowledges_nothing(self):
        async def send(_):
            self.fail("consume has no event loop")

        def handle(message):
            stop.set()
            unstarted = send(message)
            self.addCleanup(unstarted.close)
            return unstarted
        stop = threading.Event()
        self.queue.put("a")
        self.assertRaisesRegex(TypeError, "async def", self.queue.consume, handle, stop=stop)
        self.assertEqual(self.counts(), {"ready": 1})

    def test_acls(self):
        owner = self.connect(auth=OWNER)
        owner.create(self.path, acl=OWNER_ONLY)
        owner.queue(self.name).put("secret")
        queue = self.queue
        for call in (lambda: queue.put("x"), queue.take, queue.peek, queue.stats, queue.purge,
                     queue.delete, lambda: queue.consume(print),
                     lambda: self.client.children(f"{self.path}/entries")):
            self.assertRaises(troupe.NoAuth, call)
        self.assertNotIn(f"{self.name} ", self.troupe("queue", "list").stdout)
        receipt = owner.queue(self.name).take().receipt
        self.assertRaises(troupe.NoAuth, self.client.recipe("queues").ack, queue=self.name,
                          receipt=receipt)
        for path in (self.path, f"{self.path}/entries"):
            owner.set_acl(path, anyone_may("c"))
        queue.put("from a producer")
        self.assertRaises(troupe.NoAuth, queue.take)
        self.assertEqual(drain(owner.queue(self.name)), [b"from a producer"])


class Kazoo(QueueCase):

    def setUp(self):
        super().setUp()
        self.zk = self.kazoo()
        self.theirs = self.zk.LockingQueue(self.path)

    def test_producers_share_one_order(self):
        self.theirs.put(b"1")
        self.queue.put("2")
        self.theirs.put_all([b"3", BINARY])
        self.queue.put("5")
        self.theirs.put(b"urgent", priority=5)
        self.assertEqual(len(self.theirs), 6)
        self.assertEqual(drain(self.queue), [b"urgent", b"1", b"2", b"3", BINARY, b"5"])

    def test_kazoo_wakes_a_native_consumer(self):
        call = self.waiting_call("queues", "take", queue=self.name)
        self.theirs.put(b"a")
        self.assertEqual(self.api.finish(call).ok().json["messages"][0]["data"], "a")
        self.assertIsNone(self.theirs.get(0))

    def test_kazoo_consumes_a_group_in_order(self):
        self.queue.put_many([BINARY, "2", "3"], group="g")
        for expected in (BINARY, b"2", b"3"):
            self.assertEqual(self.theirs.get(DEADLINE_S), expected)
            self.assertIsNone(self.queue.take())
            self.assertTrue(self.theirs.consume())
        self.assertEqual(self.counts(), {})

    def test_a_claim_hides_a_message_until_it_ends(self):
        for end_claim in (self.theirs.release, self.zk.stop):
            self.queue.put("a")
            self.assertEqual(self.theirs.get(DEADLINE_S), b"a")
            self.assertEqual(self.counts(), {"in_flight": 1})
            call = self.waiting_call("queues", "take", queue=self.name)
            end_claim()
            (message,) = self.api.finish(call).ok().json["messages"]
            self.api.call("queues", "ack", queue=self.name, receipt=message["receipt"]).ok()


class Limits(QueueCase):
    options = {"queues.max_messages": "3", "queues.max_message_bytes": "1KiB",
               "queues.max_queues": "2"}

    def test_limits_are_named_and_lose_nothing(self):
        self.queue.put_many([bytes(1024), "b"])
        with self.refused("limit_exceeded", "max_message_bytes") as raised:
            self.queue.put(bytes(1025))
        problem = raised.exception.problem
        self.assertEqual((problem["status"], problem["limit"], problem["size"]), (413, 1024, 1025))
        with self.refused("limit_exceeded", "max_messages"):
            self.queue.put_many(["c", "d"])
        with self.refused("limit_exceeded", "batch"):
            self.queue.take_many(501)
        self.queue.put("c")
        self.assertIn("max_messages", self.troupe("queue", "put", self.name, "d", code=3).stderr)
        self.client.queue("second").put("a")
        with self.refused("limit_exceeded", "max_queues"):
            self.client.queue("third").put("a")
        self.assertEqual(drain(self.queue), [bytes(1024), b"b", b"c"])

    def test_bad_names(self):
        for name in ("", "a/b", "..", ".sdk", "a\0"):
            with self.subTest(name), self.refused("bad_request", "not valid" if name else "empty"):
                self.client.queue(name).put("a")
        with self.refused("limit_exceeded", "name"):
            self.client.queue("n" * 1000).put("a")


class Metrics(QueueCase):

    def test_counters_and_gauges(self):
        self.bury("dead")
        self.queue.put_many(["a", "a", "b", "c"], dedup_ids=["a", "a", "b", "c"])
        self.take().ack()
        events = {"put": 4, "duplicate": 1, "delivered": 4, "acked": 1, "returned": 2, "dead": 1}
        self.assertEqual({event: self.metric("queue_events_total", event=event)
                          for event in events}, events)
        wait_until(lambda: [self.metric("queue_messages", state=state)
                            for state in ("ready", "in_flight", "dead")] == [2, 0, 1], "the gauges")


@unittest.skipUnless(curator_installed(), "libcurator-recipes-java or javac is not installed")
class Curator(QueueCase):
    options = {"queues.format": "curator"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.classes = cls.enterClassContext(tempfile.TemporaryDirectory())
        source = pathlib.Path(__file__).with_name("CuratorQueue.java")
        compile_java(source, cls.classes)

    def curator(self, *words):
        return subprocess.run(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
             "-cp", f"{CURATOR}:{self.classes}", "CuratorQueue", self.server.hosts, self.path,
             *words], stdout=subprocess.PIPE, text=True, check=True, timeout=60).stdout.split()

    def test_both_directions(self):
        call = self.waiting_call("queues", "take", queue=self.name)
        self.curator("put", "1", "2,3", "4,5,6")
        (woken,) = self.api.finish(call).ok().json["messages"]
        self.assertEqual(woken["data"], "1")
        messages = [self.take() for _ in range(3)]
        self.assertEqual([message.data for message in messages], [b"2", b"3", b"4"])
        messages[0].ack()
        messages[1].nack()
        messages[2].ack()
        self.queue.put_many(["7", "8"])
        self.assertEqual(self.curator("take", "5"), ["3", "5", "6", "7", "8"])
        self.assertEqual(self.counts(), {"in_flight": 1})

    def test_a_recursive_deletion_keeps_the_queue_of_a_message_in_flight(self):
        self.queue.put_many(["taken", "ready"])
        self.queue.put("first", group="g")
        self.queue.put("second", group="g")
        taken = self.take()
        self.troupe("deleteall", self.path, code=3)
        self.assertEqual(self.counts(), {"ready": 2, "in_flight": 1, "blocked": 1})
        # kazoo deletes one znode at a time, as Curator's consumers do.
        self.assertRaises(NoAuthError, self.kazoo().delete, self.path, recursive=True)
        self.assertEqual(self.take().data, b"second")
        taken.nack()
        self.assertEqual(self.take().data, b"taken")

    def test_a_znode_in_another_format_becomes_a_dead_letter(self):
        self.client.create(f"{self.path}/queue-", "raw", parents=True, sequential=True)
        self.queue.put("framed")
        self.assertEqual(drain(self.queue), [b"framed"])
        self.assertEqual([message.data for message in self.queue.peek(dead=True)], [b"raw"])


if __name__ == "__main__":
    main()
