#!/usr/bin/python3
"""Triggers on one server: each action, failures of webhooks, loops, gaps and restarts."""

import base64
import email.utils
import hmac
import json
import tempfile
import threading
import time

from kazoo.security import make_digest_acl_credential

from support.case import Worker, main
from support.kazoo_case import Inbox
from support.messaging import BINARY, OWNER, OWNER_ONLY, MessagingCase, drain
from support.python_package import DEADLINE_S, troupe
from support.servers import wait_until
from support.webhooks import Receiver

RETRY_DELAY_S = 0.05


class TriggerCase(MessagingCase):

    @classmethod
    def setUpClass(cls):
        cls.receiver = Receiver()
        cls.addClassCleanup(cls.receiver.close)
        cls.options = {"triggers.webhook_hosts": cls.receiver.host,
                       "triggers.retry_delay": f"{RETRY_DELAY_S * 1000:.0f}ms", **cls.options}
        super().setUpClass()

    def setUp(self):
        super().setUp()
        self.receiver.reset()
        self.triggers = self.client.triggers
        self.root = self.client.create(f"/{self.name}")

    def define(self, pattern="*", **options):
        self.triggers.define(self.name, f"{self.root}/{pattern}", **options)

    def create(self, *names):
        return [self.client.create(f"{self.root}/{name}") for name in names]

    def wait_for(self, **expected):
        """Returns the rule as soon as its fields have these values."""
        def matching():
            rule = self.triggers.describe(self.name)
            return expected.items() <= vars(rule).items() and rule
        try:
            return wait_until(matching, f"a rule with {expected}", DEADLINE_S)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.triggers.describe(self.name)}") from None

    def queued(self, client=None):
        return [json.loads(data) for data in drain((client or self.client).queue(self.name))]


class Actions(TriggerCase):

    def test_a_queue_gets_the_matching_changes_in_order(self):
        self.create("before.json")
        self.define("*.json", queue=self.name)
        zk, path = self.kazoo(), f"{self.root}/a.json"
        zk.create(f"{self.root}/other/b.json", makepath=True)
        zk.create(path, b"one")
        zxid = zk.set(path, BINARY).mzxid
        zk.delete(path)
        self.wait_for(done=3, pending=0)
        created, changed, deleted = events = self.queued()
        self.assertEqual([(event["rule"], event["event"], event["path"]) for event in events],
                         [(self.name, kind, path) for kind in ("created", "changed", "deleted")])
        self.assertEqual((created["data"], changed["zxid"], changed["version"]),
                         ("one", str(zxid), 1))
        self.assertIn("data_base64", changed)
        self.assertTrue(created["id"] < changed["id"] < deleted["id"])

    def test_a_topic_gets_the_end_of_an_ephemeral_znode(self):
        self.define("**", on="deleted", topic=self.name)
        with troupe.connect(f"127.0.0.1:{self.http.port}") as member:
            path = member.create(f"{self.root}/web/1", parents=True, ephemeral=True)
        (record,) = self.client.topic(self.name).read(wait=DEADLINE_S).messages
        event = json.loads(record.data)
        self.assertEqual((event["event"], event["path"]), ("deleted", path))

    def test_a_job_gets_the_event_as_its_parameters(self):
        self.client.recipe("tasks").define_job(job={"name": self.name, "tasks": [{"name": "a"}]})
        self.define(job=self.name)
        parameters = Inbox()
        worker = self.client.worker(jobs=["*"])(
            lambda task: parameters(json.loads(task.parameters())))
        self.addCleanup(Worker(worker.run).finish)
        self.addCleanup(worker.stop)
        paths = self.create("a", "b")
        self.assertCountEqual([parameters.take()["path"] for _ in paths], paths)

    def test_a_full_job_delays_its_events(self):
        self.client.recipe("tasks").define_job(
            job={"name": self.name, "overlap": "allow", "max_active": 1, "tasks": [{"name": "a"}]})
        self.define(job=self.name, max_attempts=1)
        for batch in range(11):
            self.client.transaction(*({"op": "create", "path": f"{self.root}/{batch}-{number}"}
                                      for number in range(100)))
        self.wait_for(done=1001, pending=99, dead=0)
        wait_until(lambda: "waiting events" in self.triggers.describe(self.name).last_error,
                   "the reason")
        self.wait_for(pending=99, dead=0)
        self.triggers.delete(self.name)
        self.troupe("tasks", "delete", self.name)

    def test_a_full_quota_delays_events(self):
        queue = f"/troupe/queues/{self.name}"
        self.client.queue(self.name).put("{}")
        self.troupe("quota-set", queue, "--hard-nodes", "0")
        self.define(queue=self.name, max_attempts=1)
        self.create("a")
        wait_until(lambda: "quota" in self.triggers.describe(self.name).last_error, "the reason")
        self.troupe("quota-set", queue, "--hard-nodes", "100")
        self.wait_for(done=1, dead=0, last_error="")

    def test_the_commands(self):
        def trigger(command, *words, **options):
            return self.troupe("trigger", command, self.name, *words, **options).stdout
        self.receiver.answer = lambda event: 500
        trigger("define", f"{self.root}/*", "--on", "created,deleted", "--webhook",
                self.receiver.url, "--max-attempts", "1", "--max-per-minute", "0")
        self.assertRegex(self.troupe("trigger", "list").stdout,
                         rf"\n{self.name} +{self.root}/\* +created,deleted +webhook http://")
        self.create("a")
        self.wait_for(dead=1)
        self.assertRegex(trigger("describe"), "last_error +.*status 500")
        self.assertIn(f"{self.root}/a", trigger("dead-letters"))
        trigger("pause")
        self.assertEqual(self.json("trigger", "redrive", self.name), {"moved": 1})
        self.assertEqual(self.json("trigger", "purge", self.name), {"events": 1})
        trigger("resume")
        self.create("b")
        self.wait_for(dead=1, pending=0, paused="")
        self.assertEqual(self.json("trigger", "purge", self.name, "--dead"), {"events": 1})
        trigger("delete")
        trigger("describe", code=3)

    def test_pause_purge_and_delete(self):
        self.define(queue=self.name)
        self.triggers.pause(self.name)
        self.create("purged")
        self.wait_for(pending=1)
        self.assertEqual(self.triggers.purge(self.name), 1)
        kept = self.create("kept")
        self.wait_for(pending=1, done=0)
        self.triggers.resume(self.name)
        self.assertIn(self.wait_for(pending=0, done=1), self.triggers.list())
        self.triggers.delete(self.name)
        self.assertRaises(troupe.NoNode, self.triggers.describe, self.name)
        self.create("unseen")
        self.define(queue=self.name)
        kept += self.create("seen")
        self.wait_for(pending=0, done=1)
        self.assertEqual([event["path"] for event in self.queued()], kept)

    def test_invalid_rules(self):
        for options in ({}, {"queue": "a", "topic": "b"}, {"queue": "a/b"}):
            with self.subTest(options), self.refused("bad_request"):
                self.define(**options)
        with self.refused("bad_request"):
            self.triggers.define(self.name, "relative", queue="a")
        with self.refused("bad_request", "braces"):
            self.client.recipe("triggers").define(name=self.name, path="/{a,z}/*", queue="a")
        with self.refused("bad_request", "ends with a space"):
            self.define(queue="a ")
        with self.refused("invalid_value"):
            self.define(on="renamed", queue="a")
        self.assertRaises(troupe.NoNode, self.triggers.describe, self.name)

    def test_a_rule_reads_and_acts_as_its_owner(self):
        owner = self.connect(auth=OWNER)
        closed = f"closed-{self.name}"
        owner.create(f"/troupe/queues/{closed}", acl=OWNER_ONLY)
        self.assertRaises(troupe.NoAuth, self.define, queue=closed)
        owner.triggers.define(closed, f"{self.root}/*", queue=closed)
        self.assertRaises(troupe.NoAuth, self.triggers.define, closed, "/a", queue=self.name)
        self.assertRaises(troupe.NoAuth, list, self.triggers.dead_letters(closed))
        self.define(queue=self.name)
        owner.create(f"{self.root}/secret", "42", acl=OWNER_ONLY)
        public = self.create("public")
        self.assertEqual(json.loads(owner.queue(closed).take(wait=DEADLINE_S).data)["data"], "42")
        self.wait_for(done=1, pending=0)
        self.assertEqual([event["path"] for event in self.queued()], public)

    def test_a_rule_cannot_feed_itself(self):
        with self.refused("bad_request", "loop"):
            self.triggers.define(self.name, "/troupe/queues/**", queue=self.name)
        self.triggers.define(self.name, "/**", on="created", queue=self.name)
        self.addCleanup(self.triggers.delete, self.name)
        paths = []
        for name in "abc":
            paths += self.create(name)
            self.wait_for(done=len(paths), pending=0)
        self.assertEqual([event["path"] for event in self.queued()], paths)


class Receivers(TriggerCase):
    """What receivers expect of a sender: RFC 9110 and Standard Webhooks."""

    keys = (b"new" * 8, b"old" * 11)

    @classmethod
    def setUpClass(cls):
        secrets = cls.enterClassContext(tempfile.NamedTemporaryFile())
        secrets.write(b"".join(b"whsec_" + base64.b64encode(key) + b"\n" for key in cls.keys))
        secrets.flush()
        cls.options = {"triggers.webhook_secret_file": secrets.name}
        super().setUpClass()

    def test_a_signed_webhook_succeeds_after_interim_responses(self):
        self.receiver.interim = (b"HTTP/1.1 100 Continue\r\n\r\n"
                                 b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n")
        self.define(webhook=self.receiver.url, max_attempts=1)
        self.create("a")
        self.wait_for(done=1)
        (post,) = self.receiver.posts
        headers = post.headers
        self.assertRegex(headers["User-Agent"], r"^Troupe/\d")
        self.assertEqual(headers["webhook-id"], headers["Idempotency-Key"])
        self.assertAlmostEqual(int(headers["webhook-timestamp"]), time.time(), delta=300)
        signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + post.body
        self.assertEqual(headers["webhook-signature"].split(" "), [
            "v1," + base64.b64encode(hmac.digest(key, signed, "sha256")).decode()
            for key in self.keys])

    def test_endless_interim_responses_fail(self):
        self.receiver.interim = b"HTTP/1.1 102 Processing\r\n\r\n" * 3000
        self.define(webhook=self.receiver.url, max_attempts=1)
        self.create("a")
        self.wait_for(dead=1)
        (letter,) = self.triggers.dead_letters(self.name)
        self.assertIn("interim", letter.error)

    def test_retry_after_delays_the_next_attempt(self):
        def answer(_):
            attempt = len(self.receiver.posts)
            self.receiver.response_headers["Retry-After"] = (
                "1" if attempt == 1 else email.utils.formatdate(time.time() + 2, usegmt=True))
            return 429 if attempt < 3 else 200
        self.receiver.answer = answer
        self.define(webhook=self.receiver.url, max_attempts=3)
        self.create("a")
        self.wait_for(done=1)
        first, second, third = (post.time for post in self.receiver.posts)
        self.assertGreater(min(second - first, third - second), 0.9)


class Webhooks(TriggerCase):
    options = {"triggers.webhook_timeout": "1s"}

    def test_back_off_dead_letter_and_redrive(self):
        before = {event: self.metric("trigger_events_total", event=event)
                  for event in ("fired", "failed", "dead", "done")}
        self.receiver.answer = lambda event: 503 if event["path"].endswith("/bad") else 200
        self.define(webhook=self.receiver.url, max_attempts=4)
        bad, good = self.create("bad", "good")
        self.wait_for(dead=1, done=1)
        posts = self.receiver.posts
        self.assertEqual([post.event["path"] for post in posts], [bad] * 4 + [good])
        for number in range(3):
            self.assertGreater(posts[number + 1].time - posts[number].time,
                               0.9 * RETRY_DELAY_S * 2**number)
        (letter,) = self.triggers.dead_letters(self.name)
        self.assertIn("503", letter.error)
        wait_until(lambda: self.metric("trigger_dead_letters") == 1, "the gauge")
        self.receiver.answer = lambda event: 200
        self.assertEqual(self.triggers.redrive(self.name), 1)
        self.wait_for(dead=0, done=2)
        self.assertEqual([(post.path, post.headers["Idempotency-Key"], post.event)
                          for post in posts if post.event["path"] == bad],
                         [("/hook?key=secret", letter.id, letter.event)] * 5)
        self.assertEqual({event: self.metric("trigger_events_total", event=event) - count
                          for event, count in before.items()},
                         {"fired": 2, "failed": 4, "dead": 1, "done": 2})

    def test_a_webhook_that_hangs_fails(self):
        released = threading.Event()
        self.addCleanup(released.set)
        self.receiver.answer = lambda event: released.wait(DEADLINE_S) and 200
        self.define(webhook=self.receiver.url, max_attempts=1)
        self.create("a")
        self.assertIn("failed", self.wait_for(dead=1).last_error)
        self.assertEqual(self.triggers.purge(self.name, dead=True), 1)

    def test_a_host_that_is_not_listed_is_refused(self):
        other = Receiver()
        self.addCleanup(other.close)
        with self.refused("bad_request", "webhook_hosts"):
            self.define(webhook=other.url)
        with self.refused("bad_request", "user name"):
            self.define(webhook=f"http://{self.receiver.host}@{other.host}/")

    def test_no_caller_sees_the_whole_url_or_stores_its_mask(self):
        owner, masked = self.connect(auth=OWNER).triggers, f"http://{self.receiver.host}/***"
        owner.define(self.name, self.root, webhook=self.receiver.url)
        for caller in (owner, self.triggers):
            self.assertEqual(caller.describe(self.name).webhook, masked)
        with self.refused("bad_request", "write the whole URL"):
            owner.define(self.name, self.root, webhook=masked)

    def test_a_loop_through_a_webhook_pauses_the_rule(self):
        def write_again(event):
            self.client.set(event["path"], "again")
            return 200
        self.receiver.answer = write_again
        self.define(webhook=self.receiver.url, max_per_minute=5)
        self.create("a")
        wait_until(lambda: "loop" in self.triggers.describe(self.name).paused, "the pause")
        self.assertEqual(len(self.receiver.posts), 5)
        self.receiver.answer = lambda event: 200
        self.triggers.resume(self.name)
        self.wait_for(paused="", pending=0, done=6)


class Gaps(TriggerCase):
    options = {"tree.change_window": "64KiB", "triggers.max_pending": "3"}

    def test_changes_that_leave_the_window_are_reported(self):
        self.define(queue=self.name)
        self.client.transaction(*({"op": "create", "path": f"{self.root}/{number}",
                                   "data": "x" * 50_000} for number in range(10)))
        self.wait_for(gaps=1, pending=0)
        self.create("watched")
        self.wait_for(done=2)
        gap, change = self.queued()
        self.assertEqual((gap["event"], change["event"]), ("gap", "created"))
        self.assertIn("change_window", gap["reason"])

    def test_a_flood_affects_only_the_rules_and_watches_of_its_own_subtree(self):
        watched, busy = self.create("watched", "busy")
        self.define("watched", queue=self.name)
        self.triggers.define("flooded", busy, queue="flooded")
        self.addCleanup(self.triggers.delete, "flooded")
        with self.client.watch(watched) as watch:
            for number in range(1, 6):
                self.client.transaction({"op": "set", "path": watched, "data": str(number)},
                                        *[{"op": "set", "path": busy, "data": "x" * 3000}] * 40)
                self.client.topic("flood").publish(bytes(200_000))
                self.assertEqual(next(watch).data, str(number).encode())
                self.wait_for(done=number, gaps=0)
        self.assertGreater(self.triggers.describe("flooded").gaps, 0)

    def test_events_beyond_max_pending_are_reported(self):
        self.define(queue=self.name)
        self.triggers.pause(self.name)
        self.create(*"abcde")
        self.wait_for(dropped=2, gaps=1)
        self.triggers.resume(self.name)
        self.wait_for(pending=0)
        self.assertEqual([event["event"] for event in self.queued()], ["created"] * 3 + ["gap"])

    def test_a_lowered_max_pending_cannot_hide_dropped_events(self):
        def restart(max_pending):
            self.server.stop()
            self.server.set_option("triggers.max_pending", max_pending)
            self.server.start()
            wait_until(self.api.serves, "the API")
        self.define(queue=self.name)
        self.triggers.pause(self.name)
        for gaps, (stored, dropped) in enumerate((("abcd", "ef"), ("g", "hi")), 1):
            restart("10")
            pending = self.triggers.describe(self.name).pending
            self.create(*stored)
            self.wait_for(pending=pending + len(stored))
            restart("3")
            self.create(*dropped)
            self.assertEqual(self.wait_for(dropped=2 * gaps).gaps, gaps)
        self.triggers.resume(self.name)
        self.wait_for(pending=0)
        self.assertEqual([event["event"] for event in self.queued()],
                         ["created"] * 4 + ["gap", "created", "gap"])

    def test_a_redrive_cannot_hide_dropped_events(self):
        self.receiver.answer = lambda event: 500
        self.define(webhook=self.receiver.url, max_attempts=1)
        self.create("a", "b")
        self.wait_for(dead=2)
        self.triggers.pause(self.name)
        self.create("c", "d")
        self.wait_for(pending=2)
        redriven = self.client.recipe("triggers").redrive(name=self.name)
        self.create("e")
        self.assertEqual(self.wait_for(dropped=1).gaps, 1)
        self.assertEqual(redriven, {"moved": 1, "remaining": 1})
        with self.refused("limit_exceeded", "max_pending"):
            self.triggers.redrive(self.name)


class FullTree(TriggerCase):
    options = {"tree.max_bytes": "2MiB"}

    def test_events_leave_room_for_consumers(self):
        self.define(queue=self.name)
        self.create("a")
        self.client.set(f"{self.root}/a", b"x" * 20_000)
        self.wait_for(done=2)
        queue = self.client.queue(self.name)
        with self.assertRaisesRegex(troupe.Error, "max_bytes"):
            for _ in range(100):
                queue.put(b"x" * 50_000)
        for _ in range(40):
            self.client.set(f"{self.root}/a", b"y" * 20_000)
        queue.take().ack()
        self.triggers.delete(self.name)


class Corruption(TriggerCase):
    options = {"native.super_digest": make_digest_acl_credential("super", "secret")}

    def test_a_corrupt_rule_affects_no_other_and_can_be_deleted(self):
        self.define(queue=self.name)
        self.triggers.define("bad", self.root, queue="bad")
        self.api.as_user("super:secret").put("/tree/troupe/triggers/.sdk/data/rules/bad", "?").ok()
        self.create("a")
        self.wait_for(done=1)
        self.assertEqual({rule.name: bool(rule.paused) for rule in self.triggers.list()},
                         {"bad": True, self.name: False})
        with self.assertRaisesRegex(troupe.Error, "corrupt"):
            self.triggers.resume("bad")
        self.triggers.delete("bad")
        self.assertEqual([rule.name for rule in self.triggers.list()], [self.name])


class Restarts(TriggerCase):

    def test_each_change_fires_once(self):
        self.define(queue=self.name)
        paths = []
        for number, end in enumerate((self.server.kill9, self.server.stop, self.server.kill9)):
            # The server ends while it still works on the events of this transaction.
            paths += [result["path"] for result in self.client.transaction(
                *({"op": "create", "path": f"{self.root}/{number}-{n}"} for n in range(300)))]
            end()
            self.server.start()
        self.wait_for(done=len(paths), pending=0, gaps=0)
        self.assertEqual([event["path"] for event in self.queued()], paths)

    def test_a_restart_after_a_backup_loses_no_change_and_invents_no_gap(self):
        self.define(queue=self.name)
        away = self.api.watch(self.root + "?recursive")
        away.close()
        paths = self.create("before")
        with tempfile.TemporaryDirectory() as directory:
            self.troupe("backup", "save", f"{directory}/backup")
        self.server.stop()
        self.server.start()
        paths += self.create("after")
        self.wait_for(done=2, pending=0, gaps=0)
        with self.client.watch(self.root, recursive=True, after=int(away.last_id)) as resumed:
            self.assertEqual([next(resumed).path for _ in paths], paths)

    def test_an_unanswered_webhook_is_repeated_with_its_id(self):
        killed = threading.Event()
        self.addCleanup(killed.set)
        self.receiver.answer = lambda event: killed.wait(DEADLINE_S) and 200
        self.define(webhook=self.receiver.url)
        self.create("a")
        wait_until(lambda: self.receiver.posts, "the first call")
        self.server.kill9()
        killed.set()
        self.server.start()
        self.wait_for(done=1, pending=0)
        before, after = self.receiver.posts
        self.assertEqual(before.event, after.event)


if __name__ == "__main__":
    main()
