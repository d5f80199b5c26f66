#!/usr/bin/python3
"""Checks that every library's queue consumer follows the same rules."""

import re

from proxied import ProxiedCase
from scenario import LONG_VISIBILITY_MS, wait_until
from support.api import Api
from support.case import main

RENEWAL_MS = 4000  # A visibility timeout that the consumer must extend.


class ConsumerCase(ProxiedCase):

    def call(self, method, queue, **parameters):
        return Api(self.http.port).call("queues", method, queue=queue, **parameters).ok().json

    def consume(self, driver, queue, visibility_ms=LONG_VISIBILITY_MS, **options):
        driver.proxy.requests = []
        return driver.send("consume", queue=queue, visibility_ms=visibility_ms, **options)

    def sent(self, driver):
        return b"".join(driver.proxy.requests)

    def expect_started(self, consumer, *messages):
        self.assertCountEqual([consumer.next("message")["data"] for _ in messages], messages)

    def counts(self, queue):
        stats = self.call("stats", queue)
        return {state: stats[state]
                for state in ("ready", "in_flight", "delayed", "blocked", "dead") if stats[state]}

    def wait_for_counts(self, queue, **counts):
        wait_until(lambda: self.counts(queue) == counts, f"the queue {queue} to have {counts}")

    def handle_ten(self, driver, name, **options):
        """Returns the requests that the consumer has sent."""
        messages = [str(number) for number in range(10)]
        self.client.queue(name).put_many(messages)
        consumer = self.consume(driver, name, **options)
        for data in messages:
            self.expect_started(consumer, data)
            consumer.finish()
        self.wait_for_counts(name)
        consumer.stop()
        return self.sent(driver)


class Consumers(ConsumerCase):

    options = {"queues.max_deliveries": "20"}

    def test_acks_travel_inside_takes(self):
        """On a busy machine, a single ack may be due before its take."""
        def scenario(driver, name):
            sent = self.handle_ten(driver, name)
            self.assertGreater(sent.count(b'"acks"'), sent.count(b"/queues/ack"))
        self.play(scenario)

    def test_no_ack_waits_for_a_take_or_for_another_handler(self):
        def scenario(driver, name):
            self.client.queue(name).put_many(["a", "b", "c"])
            consumer = self.consume(driver, name, prefetch=3)
            self.expect_started(consumer, "a")
            driver.proxy.outages = {b"/queues/take": 0}
            consumer.finish()
            self.expect_started(consumer, "b")
            self.wait_for_counts(name, in_flight=2)
            consumer.finish(fail=True)
            self.expect_started(consumer, "c")
            wait_until(lambda: driver.proxy.outages[b"/queues/take"] < 0, "the next take")
            consumer.finish()
            wait_until(lambda: "in_flight" not in self.counts(name), "the last ack")
            driver.proxy.outages = {}
            self.assertEqual(consumer.next("message")["deliveries"], 2)
            consumer.finish()
            consumer.stop()
        self.play(scenario)

    def test_handlers_run_at_once_and_groups_keep_their_order(self):
        def scenario(driver, name):
            queue = self.client.queue(name)
            queue.put_many(["a1", "a2"], group="a")
            queue.put_many(["b", "c", "d"])
            consumer = self.consume(driver, name, concurrency=2, prefetch=1, retry_delay_ms=0)
            self.expect_started(consumer, "a1", "b")
            self.assertEqual(self.counts(name), {"in_flight": 3, "ready": 1, "blocked": 1})
            for finished, following in (("b", "c"), ("c", "d")):
                consumer.finish(message=finished)
                self.expect_started(consumer, following)
            for fails, following in ((True, "a1"), (False, "a2")):
                consumer.finish(message="a1", fail=fails)
                self.expect_started(consumer, following)
            consumer.send("stop").result()
            for data in ("d", "a2"):
                consumer.finish(message=data)
            consumer.result()
            self.assertEqual(self.counts(name), {})
        self.play(scenario)

    def test_a_hung_handler_traps_no_prefetched_message(self):
        def scenario(driver, name):
            self.client.queue(name).put_many(["hangs", "b", "c"])
            consumer = self.consume(driver, name, prefetch=2)
            self.expect_started(consumer, "hangs")
            self.assertEqual(self.counts(name), {"in_flight": 3})
            self.wait_for_counts(name, in_flight=1, ready=2)
            self.assertIn("returns 2 prefetched messages", driver.log_tail())
            for data in ("b", "c"):
                consumer.finish()
                message = consumer.next("message")
                self.assertEqual((message["data"], message["deliveries"]), (data, 1))
            consumer.finish()
            self.wait_for_counts(name)
            consumer.stop()
        self.play(scenario)

    def test_prefetched_messages_stay_hidden_and_return_uncharged(self):
        def scenario(driver, name):
            self.client.queue(name).put_many(["a", "b", "c"])
            consumer = self.consume(driver, name, RENEWAL_MS, prefetch=2)
            self.expect_started(consumer, "a")
            self.assertEqual(self.call("take", name, wait_ms=RENEWAL_MS * 3 // 2)["messages"], [])
            consumer.send("stop").result()
            self.wait_for_counts(name, in_flight=1, ready=2)
            consumer.finish()
            consumer.result()
            self.assertEqual(self.counts(name), {"ready": 2})
            self.assertEqual([each.deliveries for each in self.client.queue(name).peek()], [0, 0])
        self.play(scenario)

    def test_a_lost_prefetched_message_does_not_start(self):
        def scenario(driver, name):
            self.client.queue(name).put_many(["a", "lost"])
            consumer = self.consume(driver, name, prefetch=1)
            self.expect_started(consumer, "a")
            driver.proxy.outages = {b"/queues/extend": 0}
            session = self.call("in_flight", name)["deliveries"][0]["session"]
            Api(self.http.port).delete(f"/sessions/{session}").ok()
            self.wait_for_counts(name, ready=2)
            self.call("purge", name)
            wait_until(lambda: driver.proxy.outages[b"/queues/extend"] < 0, "the new session")
            consumer.finish()
            wait_until(lambda: b"/queues/ack" in self.sent(driver), "the stale ack")
            self.client.queue(name).put("next")
            driver.proxy.outages = {}
            self.expect_started(consumer, "next")
            consumer.finish()
            consumer.stop()
        self.play(scenario)

    def test_a_marked_message_runs_alone(self):
        def scenario(driver, name):
            def expect_no_start(**counts):
                """The consumer has had the time until its next extension."""
                driver.proxy.requests = []
                wait_until(lambda: b"/queues/extend" in self.sent(driver), "an extension")
                self.assertTrue(consumer.events.empty(), consumer.events.queue)
                self.assertEqual(self.counts(name), counts)

            queue = self.client.queue(name)
            queue.put_many(["poison", "neighbour"])
            queue.take(visibility=0.001)
            wait_until(lambda: self.counts(name) == {"ready": 2}, "the first timeout")
            poison = queue.take(visibility=LONG_VISIBILITY_MS / 1000)
            consumer = self.consume(driver, name, RENEWAL_MS, concurrency=3, prefetch=3)
            self.expect_started(consumer, "neighbour")
            poison.extend(0.001)
            wait_until(lambda: any(held["deliveries"] == 3 for held
                                   in self.call("in_flight", name)["deliveries"]), "the timeout")
            queue.put("later")
            expect_no_start(in_flight=2, ready=1)
            consumer.finish()
            self.expect_started(consumer, "poison")
            self.assertEqual(self.counts(name), {"in_flight": 1, "ready": 1})
            expect_no_start(in_flight=1, ready=1)
            consumer.finish()
            self.expect_started(consumer, "later")
            consumer.finish()
            consumer.stop()
        self.play(scenario)

    def test_a_last_retry_after_ordinary_failures_runs_beside_others(self):
        def scenario(driver, name):
            queue = self.client.queue(name)
            queue.put_many(["unlucky", "slow"])
            for _ in range(18):
                queue.take().nack()
            consumer = self.consume(driver, name, concurrency=4, retry_delay_ms=0)
            self.expect_started(consumer, "unlucky", "slow")
            consumer.finish(message="unlucky", fail=True)
            self.assertEqual(consumer.next("message")["deliveries"], 20)
            queue.put_many(["a", "b"])
            self.expect_started(consumer, "a", "b")
            for data in ("a", "b", "unlucky", "slow"):
                consumer.finish(message=data)
            self.wait_for_counts(name)
            consumer.stop()
        self.play(scenario)

    def test_the_server_chooses_the_retry_delay_unless_the_caller_sets_it(self):
        def delays(driver, name, **options):
            self.client.queue(name).put("failing")
            consumer = self.consume(driver, name, **options)
            self.expect_started(consumer, "failing")
            consumer.send("stop").result()
            consumer.finish(fail=True)
            consumer.result()
            self.assertIn(b"/nack ", self.sent(driver))
            return re.findall(rb'"delay_ms": ?(-?\d+)', self.sent(driver))

        def scenario(driver, name):
            self.assertEqual(delays(driver, f"{name}-default"), [])
            self.assertEqual(delays(driver, f"{name}-zero", retry_delay_ms=0), [b"0"])
            self.assertEqual(delays(driver, name, retry_delay_ms=1000), [b"1000"])
        self.play(scenario)

    def test_no_refusal_of_a_take_with_acks_ends_the_consumer(self):
        def scenario(driver, name):
            driver.proxy.rewrites = {b'"acks"': b'"acks '}
            self.assertEqual(self.handle_ten(driver, name).count(b'"acks"'), 1)
        self.play(scenario)


class HandlerErrors(ConsumerCase):
    """The errors with which a task's handler decides about a retry also work for messages."""

    options = {"queues.max_deliveries": "2"}

    def fail_once(self, driver, name, **mark):
        """Returns the consumer, which would get the message at once after an ordinary failure."""
        self.client.queue(name).put("a")
        consumer = self.consume(driver, name, retry_delay_ms=0)
        self.expect_started(consumer, "a")
        consumer.finish("no luck", **mark)
        return consumer

    def test_retry_later_sets_the_delay(self):
        def scenario(driver, name):
            consumer = self.fail_once(driver, name, retry_after_ms=600_000)
            self.wait_for_counts(name, delayed=1)
            consumer.stop()
            self.assertRegex(self.sent(driver), rb'"delay_ms": ?600000\b')
        self.play(scenario)

    def test_retry_later_uses_a_delivery(self):
        def scenario(driver, name):
            consumer = self.fail_once(driver, name, retry_after_ms=0)
            self.assertEqual(consumer.next("message")["deliveries"], 2)
            consumer.finish(retry_after_ms=0)
            self.wait_for_counts(name, dead=1)
            consumer.stop()
            self.assertIn("a dead letter in spite of RetryLater", driver.log_tail())
        self.play(scenario)

    def test_a_permanent_error_makes_a_dead_letter(self):
        def scenario(driver, name):
            consumer = self.fail_once(driver, name, permanent=True)
            self.wait_for_counts(name, dead=1)
            consumer.stop()
            [letter] = self.client.queue(name).peek(dead=True)
            self.assertEqual(letter.deliveries, 1)
            self.assertIn("no luck", letter.reason)
        self.play(scenario)


if __name__ == "__main__":
    main()
