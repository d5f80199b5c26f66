#!/usr/bin/python3
"""An Idempotency-Key makes any write take effect once, whatever other clients do."""

import json
import shutil
import unittest
import uuid

from support.api import Api
from support.case import main
from support.messaging import MessagingCase
from support.ports import free_port
from support.servers import ROOT, Troupe, troupe_config, wait_until

LARGE = "x" * 200_000


class Keys(MessagingCase):
    def setUp(self):
        super().setUp()
        self.root = f"/{self.name}"
        self.tree = "/tree" + self.root
        self.keyed = self.api.with_key(uuid.uuid4())

    def ready(self):
        return self.api.call("queues", "stats", queue=self.name).ok().json["ready"]

    def test_traffic_on_another_queue_and_a_restart_keep_the_record(self):
        first = self.keyed.call("queues", "put", queue=self.name, data="once").ok().json
        for number in range(90):
            self.api.call("queues", "put", queue="busy", data=LARGE).ok()
            taken = self.api.with_key(number).call("queues", "take", queue="busy").ok().json
            self.api.call("queues", "ack", queue="busy",
                          receipt=taken["messages"][0]["receipt"]).ok()
        self.assertLess(self.metric("troupe_tree_retry_bytes"), len(LARGE))
        self.assertEqual(self.server.stop(), 0)
        self.server.start()
        wait_until(self.api.serves, "the restarted server")
        self.assertEqual(self.keyed.call("queues", "put", data="once", queue=self.name).json, first)
        self.assertEqual(self.ready(), 1)

    def test_the_retry_header_is_1_beside_a_key(self):
        for api, value in ((self.api, "1"), *((self.keyed, v) for v in ("0", "2", "true", ""))):
            with self.subTest(value):
                marked = api.with_headers({"Troupe-Retry": value})
                for refused in (marked.put(self.tree, b"a"),
                                marked.call("queues", "put", queue=self.name, data="a")):
                    self.assertEqual(refused.outcome, (400, "bad_request"))
                    self.assertIn("Troupe-Retry", refused.json["detail"])
        self.assertEqual(self.keyed.put(self.tree, b"a", {"Troupe-Retry": "1"}).status, 201)

    def test_a_denied_repetition_says_that_its_outcome_is_unknown(self):
        self.api.put(self.tree).ok()
        acl = {"acl": [{"scheme": "world", "id": "anyone", "permissions": "ra"}]}
        self.api.put(self.tree + "?acl", acl).ok()
        marked = {"Troupe-Retry": "1"}
        for api, status in ((self.keyed, 401), (self.keyed.as_user("ann:secret"), 403)):
            self.assertNotIn("in_doubt", api.put(self.tree, b"a").json)
            denied = api.put(self.tree, b"a", marked)
            self.assertEqual((denied.status, denied.json.get("in_doubt")), (status, True))
            self.assertIn("the outcome is unknown", denied.json["detail"])
        recorded = self.keyed.put(self.tree + "-missing/child", b"a", marked)
        self.assertEqual((recorded.status, recorded.json.get("in_doubt")), (404, None))

    def test_a_key_belongs_to_one_request(self):
        self.keyed.call("queues", "put", queue=self.name, data="a").ok()
        for other in ({"queue": "billing", "data": "a"}, {"queue": self.name, "data": "b"}):
            self.assertEqual(self.keyed.call("queues", "put", **other).outcome, (422, "key_reused"))
        self.keyed.put(self.tree, b"a").ok()
        self.assertEqual(self.keyed.put(self.tree, b"b").outcome, (422, "key_reused"))
        self.assertEqual(self.keyed.get(self.tree).body, b"a")

    def test_a_numeric_key_does_not_confirm_a_put_at_another_version(self):
        acl = {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]}
        self.api.put(self.tree).ok()
        session = self.api.session()
        for number, (path, body) in enumerate(((self.tree, b"a"), (self.tree + "?acl", acl)), 1):
            with self.subTest(path):
                keyed = session.with_key(number)
                first = keyed.put(path, body, {"If-Match": '"0"'}).ok()
                self.api.put(path, body).ok()
                self.assertEqual(keyed.put(path, body, {"If-Match": '"0"'}).json, first.json)
                for other in ('"1"', '"2"'):
                    reused = keyed.put(path, body, {"If-Match": other})
                    self.assertEqual((reused.status, reused.json.get("code")), (422, "key_reused"))

    def test_a_numeric_key_does_not_confirm_a_delete_at_another_version(self):
        session = self.api.session()
        for number, condition in enumerate(({"If-Match": '"1"'}, {}), 1):
            for _ in range(2):
                self.api.put(self.tree).ok()
            keyed = session.with_key(number)
            for _ in range(2):
                keyed.delete(self.tree, condition).ok()
            for other in ('"0"', '"2"'):
                reused = keyed.delete(self.tree, {"If-Match": other})
                self.assertEqual(reused.status, 422)
                self.assertEqual(reused.json["code"], "key_reused")

    def test_a_numeric_key_does_not_confuse_a_creation_with_an_update(self):
        session = self.api.session()
        creates, sets = {"If-None-Match": "*"}, {"If-Match": "*"}
        for number, (used, other) in enumerate(((creates, sets), (sets, creates)), 1):
            keyed = session.with_key(number)
            first = keyed.put(self.tree, b"a", used).ok()
            self.assertEqual(keyed.put(self.tree, b"a", used).status, first.status)
            self.assertEqual(keyed.put(self.tree, b"a", other).status, 422)

    def test_a_forgotten_number_says_that_no_retry_can_help(self):
        session = self.api.session()
        session.with_key(2).put(self.tree).ok()
        late = session.with_key(1).put(self.tree)
        self.assertEqual(late.outcome, (504, "outcome_unknown"))
        self.assertTrue(late.json.get("result_gone"))

    def test_a_take_is_repeated_as_long_as_its_message_exists(self):
        for data in (LARGE, "second"):
            self.api.call("queues", "put", queue=self.name, data=data).ok()
        first = self.keyed.call("queues", "take", queue=self.name, wait_ms=5000).ok().json
        self.assertEqual(self.keyed.call("queues", "take", queue=self.name).json, first)
        receipt = first["messages"][0]["receipt"]
        self.api.call("queues", "ack", queue=self.name, receipt=receipt).ok()
        self.assertEqual(self.keyed.call("queues", "take", queue=self.name).outcome,
                         (504, "outcome_unknown"))
        self.assertEqual(self.ready(), 1)

    def test_the_record_of_a_take_refers_to_all_payloads_of_its_batch(self):
        messages = [{"data": f"{number:02}" * 5000} for number in range(50)]
        self.api.call("queues", "put", queue=self.name, messages=messages).ok()
        before = self.metric("troupe_tree_retry_bytes")
        first = self.keyed.call("queues", "take", queue=self.name, max=50).ok().json
        self.assertEqual(len(first["messages"]), 50)
        self.assertLess(self.metric("troupe_tree_retry_bytes") - before, 100_000)
        self.assertEqual(self.keyed.call("queues", "take", queue=self.name, max=50).json, first)

    def test_a_retry_does_not_revert_a_job(self):
        def define(api, task):
            return api.call("tasks", "define_job",
                            job={"name": self.name, "tasks": [{"name": task}]}).ok().json

        first = define(self.keyed, "old")
        for number in range(70):
            define(self.api.as_user("bob:secret").with_key(number), "new")
        self.assertEqual(define(self.keyed, "old"), first)
        self.assertNotIn(b'"old"', self.api.call("tasks", "describe_job", job=self.name).ok().body)

    def test_any_text_is_a_key_for_a_write_to_the_tree(self):
        acl = {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]}
        for caller in (self.api, self.api.session()):
            for write in (lambda api: api.put(self.tree, b"1"),
                          lambda api: api.txn({"op": "add", "path": self.root, "amount": 1}),
                          lambda api: api.put(self.tree + "?acl", acl),
                          lambda api: api.delete(self.tree)):
                keyed = caller.with_key(uuid.uuid4())
                first, again = write(keyed).ok(), write(keyed)
                self.assertEqual((again.status, again.body), (first.status, first.body))


class FullStore(MessagingCase):
    options = {"tree.max_retry_bytes": "64KiB"}

    def call(self, user, method, key=None, **parameters):
        api = self.api.as_user(user + ":secret").with_key(key or uuid.uuid4())
        return api.call("queues", method, queue="q", **parameters)

    def test_the_largest_caller_loses_old_results_and_is_throttled_last(self):
        modest = self.call("bob", "put", "modest", data="m").ok().json
        puts = 0
        while (refused := self.call("ann", "put", f"put-{puts}", data="m")).status == 200:
            puts += 1
            self.assertLess(puts, 2000)
        self.assertGreater(puts, 1000)  # The store has room for about 200 results.
        self.assertEqual(refused.outcome, (429, "throttled"))
        self.assertIn("max_retry_bytes", refused.json["detail"])
        self.assertGreater(self.metric("troupe_tree_retry_evicted_bytes"), 40_000)
        self.assertIn("raise max_retry_bytes", str(self.http.json("/health")))

        self.assertEqual(self.server.stop(), 0)
        self.server.start()
        wait_until(self.api.serves, "the restarted server")
        late = self.call("ann", "put", "put-0", data="m")
        self.assertEqual((late.outcome, late.json["result_gone"]), ((504, "outcome_unknown"), True))
        self.call("ann", "put", f"put-{puts - 1}", data="m").ok()
        self.assertEqual(self.call("bob", "put", "modest", data="m").json, modest)
        self.assertEqual(self.api.call("queues", "stats", queue="q").ok().json["ready"], puts + 1)

        self.call("bob", "put", data="m").ok()
        message, = self.call("ann", "take").ok().json["messages"]
        self.call("ann", "ack", receipt=message["receipt"]).ok()

        # Without its record, a refusal would say nothing about the first attempt.
        retry = self.api.as_user("ann:secret").with_headers({"Troupe-Retry": "1"})
        for number in range(2000):
            refused = retry.with_key(f"purge-{number}").call("queues", "purge", queue="missing")
            if refused.status != 404:
                break
        for unknown in (refused, retry.with_key("delete").delete("/tree/missing")):
            self.assertEqual(unknown.outcome, (504, "outcome_unknown"))
            self.assertFalse(unknown.json.get("result_gone"))
        retry.with_key("read").call("queues", "stats", queue="q").ok()


class FrozenRecords(unittest.TestCase):

    def test_first_attempts_get_the_stored_answers_of_their_repetitions(self):
        frozen = ROOT / "test" / "frozen" / "retries"
        for form in ("log", "snapshot"):
            api = Api(free_port())
            server = Troupe(troupe_config("single.yaml"), {"http.listen": f"127.0.0.1:{api.port}"})
            shutil.copytree(frozen / form, server.data_dir)
            with self.subTest(form), server:
                wait_until(api.serves, "the API")
                api.put("/tree/late").ok()
                for queue in ("missing", "empty"):
                    api.call("queues", "put", queue=queue, data="a").ok()
                for stored in json.loads((frozen / "expected.json").read_text("utf-8")):
                    late = api.with_key(stored["key"]).send(*stored["request"])
                    self.assertEqual(late.status, stored["status"])
                    for field in ("code", "path", "messages"):
                        self.assertEqual(late.json.get(field), stored["answer"].get(field))


if __name__ == "__main__":
    main()
