#!/usr/bin/python3
"""Topics on one server, through the shell and Python."""

import os
import subprocess
import threading
import time

from support.case import Worker, main
from support.messaging import BINARY, OWNER, OWNER_ONLY, MessagingCase, anyone_may, first
from support.python_package import DEADLINE_S, CuttingProxy, troupe
from support.servers import troupe_program, wait_until


def data_of(records):
    return [record.data for record in records]


class TopicCase(MessagingCase):

    def setUp(self):
        super().setUp()
        self.topic = self.client.topic(self.name)

    def group(self):
        return self.topic.stats().groups["g"]


class Commands(TopicCase):

    def run_topic(self, command, *words, **options):
        return self.troupe("topic", command, self.name, *words, **options)

    def test_a_command_over_its_time_limit_commits_nothing(self) -> None:
        self.run_topic("publish", "hangs")
        done = self.troupe("topic", "consume", self.name, "--group", "g", "--time-limit", "100ms",
                           "--", "tail", "-f", "/dev/null", code=124)
        self.assertIn("exceeded --time-limit for the offset 0", done.stderr)
        self.assertEqual(self.run_topic("consume", "--group", "g", "--time-limit", "1h", "-n", "1",
                                        "--", "cat").stdout, "hangs")

    def test_a_consumer_says_that_it_got_fewer_messages_than_its_count(self) -> None:
        self.run_topic("publish", "only")
        short = self.run_topic("consume", "-n", "5", "--wait", "100ms")
        self.assertEqual(short.stdout, "only\n")
        self.assertIn("consumed only 1 of 5 messages", short.stderr)
        for words in (("-n", "1"), ("--wait", "100ms")):
            self.assertNotIn("consumed", self.run_topic("consume", *words).stderr)

    def test_the_commands_of_the_manual(self):
        self.assertEqual(self.troupe("topic", "publish", "orders", "hello").stdout, "0\n")
        consumer = self.background("topic", "consume", "orders", "--group", "billing", "--from",
                                   "earliest", "-n", "10")
        self.assertEqual(self.line_of(consumer), "hello\n")
        self.client.topic("orders").publish_many(map(str, range(1, 12)))
        self.assertEqual(consumer.communicate(timeout=DEADLINE_S)[0].split(), list("123456789"))
        self.assertEqual(consumer.returncode, 0)
        self.assertRegex(self.troupe("topic", "stats", "orders").stdout, r"\nbilling +10 +2 +0")

    def test_a_consumer_warns_of_a_missing_topic(self):
        self.assertIn("does not exist yet", self.run_topic("consume", "--wait", "0s").stderr)
        self.topic.publish("a")
        self.assertEqual(self.run_topic("consume", "--wait", "0s").stderr, "")

    def test_publish_seek_and_delete(self):
        def consume(*words):
            return self.run_topic("consume", "--wait", "0s", *words).stdout.split()
        self.run_topic("publish", "--dedup-id", "a", stdin="a")
        again = self.run_topic("publish", "other", "--dedup-id", "a")
        self.assertEqual((again.stdout, "duplicate" in again.stderr), ("0\n", True))
        self.topic.publish_many(["b", "c"])
        self.assertEqual(consume("--from", "1"), ["b", "c"])
        self.assertEqual(consume("--from", "latest"), [])
        self.assertEqual(consume("--group", "g"), ["a", "b", "c"])
        self.assertEqual(consume("--group", "g"), [])
        self.run_topic("seek", "2", "--group", "g")
        self.assertEqual(consume("--group", "g"), ["c"])
        self.run_topic("seek", "2020-01-01T00:00:00Z", "--group", "g")
        self.assertEqual(self.group().lag, 3)
        self.run_topic("configure", "--max-messages", "1")
        self.run_topic("configure", "--max-age", "1h")
        retention = self.json("topic", "stats", self.name)["retention"]
        self.assertEqual((retention["max_messages"], retention["max_age_ms"]), (1, 3_600_000))
        behind = self.run_topic("consume", "--group", "g", "-n", "1")
        self.assertEqual((behind.stdout, "deleted 2 " in behind.stderr), ("c\n", True))
        self.assertRegex(self.troupe("topic", "list").stdout, rf"\n{self.name} +1 +1 +2 +3\n")
        self.run_topic("delete-group", "g")
        self.assertEqual(self.topic.stats().groups, {})
        self.run_topic("delete")
        self.assertIn("no topic", self.run_topic("stats", code=3).stderr)

    def test_unreadable_stdin_is_not_empty_data(self):
        directory = os.open(self.home, os.O_RDONLY)
        self.addCleanup(os.close, directory)
        for words in (("topic", "publish"), ("queue", "put"), ("config", "set")):
            with self.subTest(words=words):
                done = subprocess.run([troupe_program(), *words, self.name], stdin=directory,
                                      env=self.environment, capture_output=True, text=True,
                                      timeout=DEADLINE_S, check=False)
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertIn("stdin cannot be read", done.stderr)
        self.assertEqual(self.run_topic("publish", "").stdout, "0\n")

    def test_closed_stdin_is_not_empty_data(self):
        done = subprocess.run(["sh", "-c", '"$@" <&-', "sh", troupe_program(), "topic", "publish",
                               self.name], env=self.environment, capture_output=True, text=True,
                              timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn("stdin cannot be read", done.stderr)

    def test_a_seek_creates_a_group_only_on_request(self):
        self.topic.publish("a")
        self.assertIn("has no group", self.run_topic("seek", "0", "--group", "g", code=3).stderr)
        self.assertEqual(self.topic.stats().groups, {})
        self.run_topic("seek", "1", "--group", "g", "--create")
        self.assertEqual(self.group().offset, 1)

    def test_configure_keeps_an_omitted_limit(self):
        topics = self.client.recipe("topics")

        def configure(**limits):
            topics.configure(topic=self.name, **limits)
            return topics.stats(topic=self.name)["retention"]

        defaults = configure()
        own = {"max_messages": 5, "max_bytes": 500, "max_age_ms": 50_000}
        for name, value in own.items():
            configure(**{name: value})
        self.assertEqual(configure(), own)
        self.assertEqual(configure(max_bytes=0), own | {"max_bytes": defaults["max_bytes"]})
        self.assertEqual(configure(max_age_ms=0, reset=["max_messages"]), defaults)
        with self.refused("bad_request", "also sets"):
            configure(max_bytes=1, reset=["max_bytes"])

    def test_a_retention_age_needs_a_unit(self):
        self.topic.publish("a")
        self.assertIn("with a unit", self.run_topic("configure", "--max-age", "7", code=2).stderr)
        self.run_topic("configure", "--max-age", "0")

    def test_an_empty_group_name_is_refused(self):
        refused = self.run_topic("consume", "--group", "", "--wait", "0s", code=2)
        self.assertIn("--group: the name is empty", refused.stderr)

    def test_a_misspelt_start_names_the_choices(self):
        for words in (("beginning",), ("beginning", "--group", "g"), ("",), ("-1",)):
            refused = self.run_topic("consume", "--wait", "0s", "--from", *words, code=2)
            self.assertIn("earliest, latest or an offset", refused.stderr)

    def test_a_command_commits_only_what_it_has_handled(self):
        self.topic.publish_many(["0", "0", "7", "0"])
        done = self.run_topic("consume", "--group", "g", "--", "sh", "-c",
                              'echo "$TROUPE_OFFSET"; exit "$(cat)"', code=7)
        self.assertEqual((done.stdout.split(), self.group().offset), (["0", "1", "2"], 2))
        self.assertIn("not committed", done.stderr)

    def test_head_gets_each_message_once(self):
        self.topic.publish_many(["a", "b" * 100_000, "c", "d", "e", "f"])
        for words, expected in (((), "ab"), (("--json",), "cd")):
            done = self.into_head(*words, "topic", "consume", self.name, "--group", "g")
            self.assertEqual([line.split('"data":"')[-1][0] for line in done.stdout.splitlines()],
                             list(expected))
            self.assertIn("is not committed", done.stderr)
        self.assertEqual(self.group(), troupe.GroupStats(4, 2, 0, ""))

    def test_a_drain_waits_for_the_reader_of_the_last_message(self):
        self.topic.publish_many(["a", "b", "c"])
        consumer = self.background("topic", "consume", self.name, "--group", "g")
        self.assertEqual(self.line_of(consumer), "a\n")
        wait_until(lambda: self.group().offset == 1, "the commit of the message that was read")
        consumer.terminate()
        self.assertEqual(consumer.communicate(timeout=DEADLINE_S)[0], "b\n")
        self.assertEqual((consumer.returncode, self.group().offset), (0, 2))

    def test_a_reader_follows_a_topic_that_is_created_again(self):
        self.topic.publish_many(["a", "b"])
        reader = self.background("topic", "consume", self.name)
        self.assertEqual([self.line_of(reader) for _ in "ab"], ["a\n", "b\n"])
        self.run_topic("delete")
        self.topic.publish_many(["x", "y", "z"])
        self.assertEqual([self.line_of(reader) for _ in "xyz"], ["x\n", "y\n", "z\n"])

    def test_the_latest_message_of_a_missing_topic_is_awaited(self):
        self.assertEqual(self.run_topic("consume", "--from", "latest", "--wait", "0s").stdout, "")

    def test_a_takeover_ends_the_active_command(self):
        self.topic.publish("a")
        old = self.background("topic", "consume", self.name, "--group", "g")
        self.assertEqual(self.line_of(old), "a\n")
        wait_until(lambda: self.group().lag == 0, "the commit")
        self.run_topic("consume", "--group", "g", "--wait", "0s", code=3)
        self.run_topic("consume", "--group", "g", "--wait", "0s", "--takeover")
        self.assertEqual(old.wait(DEADLINE_S), 3)

    def test_a_standby_follows_a_killed_consumer(self):
        self.topic.publish("a")
        old = self.background("--timeout", "1s", "topic", "consume", self.name, "--group", "g")
        self.assertEqual(self.line_of(old), "a\n")
        wait_until(lambda: self.group().lag == 0, "the commit")
        old.kill()
        old.wait()
        self.topic.publish("b")
        with self.topic.consumer("g", timeout=DEADLINE_S) as records:
            self.assertEqual(data_of(first(records, 1)), [b"b"])


class Python(TopicCase):

    def test_publish_and_read(self):
        self.assertEqual(self.topic.publish_many([BINARY, "é", b""], dedup_ids=list("abc")),
                         [0, 1, 2])
        self.assertEqual(self.topic.publish("again", dedup_id="b"), 1)
        page = self.topic.read(count=2)
        self.assertEqual((data_of(page.messages), page.next_offset), ([BINARY, "é".encode()], 2))
        self.assertAlmostEqual(page.messages[0].time_ms / 1000, time.time(), delta=60)
        self.assertEqual(data_of(self.topic.read(2).messages), [b""])
        self.assertEqual(self.topic.read(3, wait=0.05), troupe.Page([], 3, 0))
        self.assertEqual(self.topic.stats(), troupe.TopicStats(0, 3, 3, 258, {}))
        with self.refused("bad_request", "next offset is 3"):
            self.topic.read(4)

    def test_a_publish_wakes_every_reader(self):
        calls = [self.waiting_call("topics", "read", topic=self.name) for _ in range(2)]
        self.topic.publish("a")
        for call in calls:
            self.assertEqual(self.api.finish(call).ok().json["messages"][0]["data"], "a")

    def test_a_message_is_committed_after_it_was_handled(self):
        self.topic.publish_many(["a", "b", "c"])
        with self.assertRaises(ZeroDivisionError), self.topic.consumer("g", name="one") as records:
            self.assertEqual(data_of(first(records, 2)), [b"a", b"b"])
            self.assertEqual(self.group().consumer, "one")
            raise ZeroDivisionError
        self.assertEqual(self.group(), troupe.GroupStats(1, 2, 0, ""))
        with self.topic.consumer("g", timeout=0) as records:
            self.assertEqual(data_of(first(records, 1)), [b"b"])
        self.assertEqual(self.group(), troupe.GroupStats(2, 1, 0, ""))
        with self.topic.consumer("new", start="latest") as records:
            self.topic.publish("d")
            self.assertEqual(data_of(first(records, 1)), [b"d"])

    def test_stop_ends_an_idle_consumer(self):
        stop = threading.Event()
        self.topic.publish("a")
        with self.topic.consumer("g", stop=stop) as records:
            reader = Worker(lambda: data_of(records))
            wait_until(lambda: self.group().lag == 0, "the commit")
            stop.set()
            self.assertEqual(reader.finish(), [b"a"])

    def test_a_takeover_fences_the_consumer(self):
        self.topic.publish_many(["a", "b"])
        with self.assertRaises(troupe.Fenced), self.topic.consumer("g") as old:
            first(old, 1)
            with self.refused("timed_out"), self.topic.consumer("g", timeout=0.05):
                pass
            with self.topic.consumer("g", takeover=True) as new:
                self.assertGreater(new.token, old.token)
                self.assertRaises(troupe.Fenced, list, old)
                self.assertEqual(data_of(first(new, 2)), [b"a", b"b"])
        self.assertEqual(self.group().lag, 0)

    def test_seek_fences_a_waiting_consumer(self):
        self.topic.publish_many(["a", "b"])
        with self.topic.consumer("g", start="latest") as records:
            call = self.waiting_call("topics", "fetch", topic=self.name, group="g",
                                     token=str(records.token))
            self.assertEqual(self.topic.seek("g", 1), 1)
            self.assertEqual(self.api.finish(call).outcome, (409, "fenced"))
            self.assertRaises(troupe.Fenced, first, records, 1)
        self.assertEqual([self.topic.seek("g", to) for to in (0, "latest", "earliest")], [0, 2, 0])
        last_ms = self.topic.read(1).messages[0].time_ms
        self.assertEqual([self.topic.seek("g", time_ms=last_ms + ms) for ms in (0, 1)], [0, 2])

    def test_a_consumer_behind_the_retention_is_told(self):
        self.topic.configure(max_messages=2)
        self.topic.seek("g", "earliest", create=True)
        self.topic.publish_many(["a", "b", "c", "d", "e"])
        self.assertEqual((self.group().missed, self.topic.read(0).missed), (3, 3))
        with self.assertRaises(troupe.MessagesMissed) as raised:
            with self.topic.consumer("g") as records:
                first(records, 1)
        self.assertEqual((raised.exception.problem["missed"], self.group().offset), (3, 0))
        with self.assertLogs("troupe"), self.topic.consumer("g", skip_missed=True) as records:
            self.assertEqual(data_of(first(records, 2)), [b"d", b"e"])
        self.assertEqual(self.group().lag, 0)

    def test_retention_by_bytes_and_age(self):
        self.topic.configure(max_bytes=10)
        self.topic.publish_many(["1111", "2222", "3333"])
        self.assertEqual(data_of(self.topic.read().messages), [b"2222", b"3333"])
        self.topic.configure(max_age=0.5)
        wait_until(lambda: self.topic.stats() == troupe.TopicStats(3, 3, 0, 0, {}), "the expiry")

    def test_a_lost_response_repeats_nothing(self):
        proxy = CuttingProxy(self.http.port)
        self.addCleanup(proxy.close)
        topic = self.connect(proxy.url).topic(self.name)
        proxy.cut_before = b'"offsets"'
        self.assertEqual(topic.publish("a"), 0)
        proxy.cut_before = b'"active"'
        with topic.consumer("g", timeout=0) as records:
            proxy.cut_before = b'"messages"'
            self.assertEqual(data_of(first(records, 1)), [b"a"])
        self.assertEqual((proxy.cuts, self.topic.stats().messages), (3, 1))

    def test_a_deleted_topic_starts_empty(self):
        self.topic.publish("old", dedup_id="a")
        self.topic.seek("g", "latest", create=True)
        self.topic.delete_group("g")
        self.assertRaises(troupe.NoNode, self.topic.delete_group, "g")
        self.topic.delete()
        self.topic.publish("new", dedup_id="a")
        self.assertEqual(data_of(self.topic.read().messages), [b"new"])

    def test_limits(self):
        self.topic.publish("a")
        with self.refused("limit_exceeded", "max_message_bytes"):
            self.topic.publish_many(["b", bytes((256 << 10) + 1)])
        with self.refused("limit_exceeded", "batch"):
            self.topic.publish_many(["b"] * 501)
        with self.refused("limit_exceeded", "max_messages"):
            self.topic.configure(max_messages=10**9)
        with self.refused("bad_request", "not valid"):
            self.topic.seek("a/b", 0)
        self.assertEqual(self.topic.stats(), troupe.TopicStats(0, 1, 1, 1, {}))

    def test_acls(self):
        owner, topic, path = self.connect(auth=OWNER), self.topic, f"/troupe/topics/{self.name}"
        owner.create(path, acl=OWNER_ONLY)
        owner.topic(self.name).publish("secret")
        changes = (lambda: topic.publish("x"), lambda: topic.seek("g", 0), topic.configure,
                   topic.delete, lambda: self.enterContext(topic.consumer("g")))
        for call in (topic.read, topic.stats, *changes):
            self.assertRaises(troupe.NoAuth, call)
        owner.set_acl(path, anyone_may("r"))
        self.assertEqual(data_of(topic.read().messages), [b"secret"])
        for call in changes:
            self.assertRaises(troupe.NoAuth, call)


class Restart(TopicCase):

    def test_metrics_and_a_restart(self):
        self.topic.configure(max_messages=3)
        self.topic.publish_many(["a", "a", "b", "c", "d"], dedup_ids=list("aabcd"))
        self.topic.seek("g", 2, create=True)
        self.assertEqual([self.metric("topic_events_total", event=event)
                          for event in ("published", "duplicate", "trimmed")], [4, 1, 1])
        wait_until(lambda: (self.metric("topic_messages"), self.metric("topic_max_lag")) == (3, 2),
                   "the gauges")
        with self.topic.consumer("g") as records:
            self.assertEqual(data_of(first(records, 1)), [b"c"])
            self.server.kill9()
            self.server.start()
            self.assertEqual(self.topic.publish_many(["d", "e"], dedup_ids=["d", "e"]), [3, 4])
            self.assertEqual(data_of(first(records, 2)), [b"d", b"e"])


if __name__ == "__main__":
    main()
