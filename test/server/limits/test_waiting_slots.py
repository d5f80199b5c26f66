#!/usr/bin/python3
"""A client that takes all waiting slots of the HTTP port harms only itself."""

from support.api import Api, ApiCase
from support.case import main
from support.servers import wait_until

SLOTS = 6


class WaitingSlots(ApiCase):

    options = {"http.max_connections": "9"}

    def setUp(self):
        super().setUp()
        self.queue = self.root[1:]
        self.wait_for_waiting(0)

    def wait_for_waiting(self, count):
        wait_until(lambda: self.fact("http", "api_waiting") == str(count), f"{count} waiting")

    def start_take(self):
        connection = self.api.start("POST", "/recipes/queues/take",
                                    {"queue": self.queue, "wait_ms": 25_000})
        self.addCleanup(connection.close)
        return connection

    def test_a_call_that_need_not_wait_needs_no_slot(self):
        self.api.call("queues", "put", queue=self.queue, data="ready").ok()
        watches = [self.watch(self.root) for _ in range(SLOTS)]
        self.assertEqual(self.api.get("/watch" + self.root).outcome, (429, "throttled"))
        self.api.session().acquire("/troupe/locks/free", wait_ms=1000).ok()
        taken = self.api.call("queues", "take", queue=self.queue, wait_ms=1000)
        self.assertEqual(len(taken.ok().json["messages"]), 1)
        self.api.put(self.tree).ok()
        self.assertEqual([watch.change()["type"] for watch in watches], ["created"] * SLOTS)
        self.assertEqual(self.fact("http", "largest_waiter"), "ip:127.0.0.1")
        self.assertRegex(self.api.page("/metrics").body, rb"waiting_refused_total\S* [1-9]")
        wait_until(lambda: "waiting_refused" in self.server.log(), "the log line")

    def test_the_newest_watch_makes_room_for_a_call_from_the_same_address(self):
        watches = [self.watch(self.root) for _ in range(SLOTS)]
        take = self.start_take()
        wait_until(lambda: self.fact("queues", "calls_open") == "1", "the call")
        self.assertEqual(watches[-1].change()["code"], "throttled")
        self.api.call("queues", "put", queue=self.queue, data="late").ok()
        self.assertEqual(len(Api.finish(take).ok().json["messages"]), 1)

    def test_a_call_without_a_slot_is_cancelled_and_says_so(self):
        for _ in range(SLOTS):
            self.start_take()
        self.wait_for_waiting(SLOTS)
        ended = Api.finish(self.start_take())
        self.assertEqual((ended.outcome, ended.json["limit"]), ((504, "outcome_unknown"), SLOTS))
        wait_until(lambda: self.fact("queues", "calls_open") == str(SLOTS), "the cancellation")


if __name__ == "__main__":
    main()
