#!/usr/bin/python3
"""Overlapping and delayed attempts of one call, from HTTP clients of one server."""

import contextlib
import re

from support.api import ApiCase
from support.case import main
from support.python_package import CuttingProxy, troupe
from support.servers import wait_until


class AbandonedCalls(ApiCase):

    def setUp(self):
        super().setUp()
        self.name = self.root[1:]
        self.session = self.api.session()

    def start_take(self, api, wait_ms):
        """Starts an attempt of the test's one take, and returns once the leader has it."""
        before = int(self.fact("queues", "calls_open"))
        connection = api.with_key(self.name).start(
            "POST", "/recipes/queues/take", {"queue": self.name, "wait_ms": wait_ms})
        self.addCleanup(connection.close)
        wait_until(lambda: int(self.fact("queues", "calls_open")) > before, "the take to wait")
        return connection

    def queue(self, method, **parameters):
        return self.api.call("queues", method, queue=self.name, **parameters).ok().json

    def sync(self, method, key=None, **parameters):
        api = self.session.with_key(key) if key else self.session
        return api.call("sync", method, name=self.name, **parameters).ok().json

    def attempts(self, api, key="late"):
        """Returns the clients for a request's first attempt and for its repetition."""
        first = api.with_key(key if key.isdigit() else f"{self.name}-{key}")
        return first, first.with_headers({"Troupe-Retry": "1"})

    def test_a_delayed_purge_keeps_the_messages_that_came_after_its_repetition(self):
        for api in (self.session, self.api):
            self.name += "x"
            self.queue("put", data="a")
            self.queue("ack", receipt=self.queue("take")["messages"][0]["receipt"])
            first, retry = self.attempts(api)
            answer = retry.call("queues", "purge", queue=self.name).ok().json
            for _ in range(5):
                self.queue("put", data="a")
            self.assertEqual(first.call("queues", "purge", queue=self.name).ok().json, answer)
            self.assertEqual(self.queue("stats")["ready"], 5)

    def test_a_delayed_start_gets_the_refusal_of_its_repetition(self):
        def start(api, key):
            return api.call("tasks", "start_run", job=self.name, key=key)
        job = {"name": self.name, "max_active": 1, "backlog": 1, "tasks": [{"name": "a"}]}
        self.api.call("tasks", "define_job", job=job).ok()
        for key in ("active", "waiting"):
            run = start(self.api, key).ok().json["run"]
        first, retry = self.attempts(self.api)
        refusal = start(retry, "late")
        self.assertEqual(refusal.outcome, (507, "quota_exceeded"))
        self.api.call("tasks", "control", action="cancel_run", job=self.name, run=run).ok()
        self.assertEqual(start(first, "late").json, refusal.json)
        self.assertTrue(start(self.api, "late").ok().json["started"])

    def test_a_delayed_take_leaves_the_message_after_the_wait_of_its_repetition(self):
        first, retry = self.attempts(self.api)
        for api in (retry, first):
            taken = api.call("queues", "take", queue=self.name, wait_ms=20).ok().json
            self.assertEqual(taken["messages"], [])
            self.queue("put", data="a")
        self.assertEqual(self.queue("stats")["ready"], 2)

    def test_a_repeated_read_sees_the_present_state(self):
        _, retry = self.attempts(self.api)
        for count in (1, 2):
            self.queue("put", data="a")
            stats = retry.call("queues", "stats", queue=self.name).ok().json
            self.assertEqual(stats["ready"], count)

    def test_a_repeated_read_leaves_no_record(self):
        self.queue("put", data="a")
        _, retry = self.attempts(self.api)
        # A record would refuse the key for other parameters.
        for queue, status in ((self.name, 200), ("missing", 404), (self.name, 200)):
            self.assertEqual(retry.call("queues", "stats", queue=queue).status, status)
        for after in ("a", "b"):
            retry.call("queues", "list", after=after).ok()

    def test_a_delayed_delete_gets_the_refusal_of_its_repetition(self):
        for api, key in ((self.api, "late"), (self.session, "late"), (self.session, "7")):
            first, retry = self.attempts(api, key)
            refusal = retry.delete(self.tree)
            self.assertEqual(refusal.outcome, (404, "no_node"))
            self.api.put(self.tree).ok()
            self.assertEqual(first.delete(self.tree).outcome, refusal.outcome)
            self.api.delete(self.tree).ok()

    def test_a_retry_gets_the_message_that_its_first_attempt_takes(self):
        for api in (self.session, self.api):
            attempts = [self.start_take(api, 20_000) for _ in range(2)]
            self.queue("put", data="a")
            first, retry = (api.finish(attempt).ok().json["messages"] for attempt in attempts)
            self.assertEqual((len(first), retry), (1, first))

    def test_no_attempt_takes_a_message_after_a_retry_was_told_of_none(self):
        first = self.start_take(self.api, 20_000)
        retry = self.api.with_key(self.name).call("queues", "take", queue=self.name)
        self.assertEqual(retry.ok().json["messages"], [])
        self.queue("put", data="a")
        self.assertEqual(self.api.finish(first).ok().json["messages"], [])
        self.assertEqual(self.queue("stats")["ready"], 1)

    def test_a_delayed_acquire_gets_the_refusal_of_a_marked_retry(self):
        path = f"/troupe/locks/{self.name}"
        for method, request in (("acquire", {"locks": [{"path": path}]}),
                                ("acquire_permits", {"path": f"{path}-s", "count": 1,
                                                     "permits": 1})):
            for wait_ms, code in ((0, "busy"), (20, "timed_out")):
                with self.subTest(method=method, wait_ms=wait_ms):
                    rival = self.api.session()
                    rival.call("locks", method, **request).ok()
                    first = self.session.with_key(f"late-{wait_ms}")
                    retry = first.with_headers({"Troupe-Retry": "1"})
                    refusal = retry.call("locks", method, wait_ms=wait_ms, **request).outcome
                    self.assertEqual(refusal[1], code)
                    rival.delete("/sessions").ok()
                    for attempt in (first, retry):
                        self.assertEqual(attempt.call("locks", method, **request).outcome, refusal)

    def test_the_key_of_a_refused_first_attempt_can_be_used_again(self):
        path = f"/troupe/locks/{self.name}"
        rival = self.api.session()
        rival.acquire(path).ok()
        self.assertEqual(self.session.with_key("again").acquire(path).outcome[1], "busy")
        rival.delete("/sessions").ok()
        self.session.with_key("again").acquire(path).ok()

    def test_a_delayed_attempt_of_python_leaves_no_lock_after_a_timeout(self):
        path = f"/troupe/locks/{self.name}"
        self.session.acquire(path).ok()
        proxy = self.enterContext(contextlib.closing(CuttingProxy(self.api.port)))
        client = self.enterContext(troupe.connect(proxy.url, session_timeout=40))
        proxy.drops[b"/locks/acquire"], proxy.requests = 1, []
        with self.assertRaises(troupe.LockTimeout), client.lock(path, timeout=0):
            pass
        self.session.delete("/sessions").ok()
        head, body = re.search(r"/locks/acquire HTTP/1.1\r\n(.*?)\r\n\r\n(\{.*?)POST ",
                               b"".join(proxy.requests).decode(), re.DOTALL).groups()
        headers = dict(line.split(": ", 1) for line in head.split("\r\n"))
        self.assertNotIn("Troupe-Retry", headers)
        delayed = self.api.finish(self.api.start("POST", "/recipes/locks/acquire", body, headers))
        self.assertEqual(delayed.outcome[1], "busy")

    def test_a_delayed_enter_does_not_return_after_its_withdrawal(self):
        self.sync("enter", parties=2)  # The keyed call finds the member registered.
        self.assertFalse(self.sync("enter", "late", parties=2, wait_ms=1)["entered"])
        self.sync("withdraw")
        self.sync("enter", "late", parties=2, wait_ms=1)
        self.assertEqual(self.sync("get_double_barrier")["members"], 0)

    def test_a_delayed_withdraw_leaves_the_next_entry(self):
        self.sync("withdraw", "late")
        self.sync("enter", parties=2)
        self.sync("withdraw", "late")
        self.assertEqual(self.sync("get_double_barrier")["members"], 1)

    def test_a_delayed_compare_and_set_does_not_swap_after_it_has_failed(self):
        self.assertFalse(self.sync("compare_and_set", "late", expected=1, value=7)["swapped"])
        self.sync("add")
        self.assertFalse(self.sync("compare_and_set", "late", expected=1, value=7)["swapped"])
        self.assertEqual(self.sync("get_counter")["value"], 1)

    def test_delayed_calls_do_not_move_a_barrier(self):
        self.sync("remove_barrier", "late")
        self.sync("set_barrier")
        self.sync("set_barrier", "late")
        self.sync("remove_barrier", "late")
        self.assertFalse(self.sync("wait_barrier")["open"])
        self.sync("remove_barrier")
        self.sync("set_barrier", "late")
        self.assertTrue(self.sync("wait_barrier")["open"])

    def test_a_delayed_count_down_does_not_open_the_next_latch(self):
        self.sync("create_latch", count=1)
        self.sync("count_down")
        self.sync("count_down", "late")
        self.sync("delete_latch")
        self.sync("create_latch", count=1)
        self.sync("count_down", "late")
        self.assertEqual(self.sync("wait_latch")["count"], 1)

    def test_a_delayed_join_does_not_hold_a_consumer_group(self):
        def call(api, method, **parameters):
            return api.call("topics", method, topic=self.name, group="g", **parameters).ok().json
        call(self.session, "join")
        token = call(self.session.with_key("late"), "join")["token"]
        call(self.session, "leave", token=token)
        call(self.session.with_key("late"), "join")
        self.assertTrue(call(self.api.session(), "join")["active"])


if __name__ == "__main__":
    main()
