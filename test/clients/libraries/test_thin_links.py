#!/usr/bin/python3
"""Each library makes progress on a link that needs longer than its timeout for one response."""

import contextlib
import re

from driver import Driver
from proxied import ProxiedCase
from support.api import Api
from support.case import main
from support.ports import free_port
from support.python_package import CuttingProxy
from support.servers import wait_until

BYTES_PER_S = 200_000
LARGE = "x" * 1_000_000


def numbered(count, size):
    return [str(number).ljust(size) for number in range(count)]


class ThinLinkCase(ProxiedCase):

    timeout_s = 3

    @classmethod
    def setUpClass(cls):
        cls.native_port = free_port()
        cls.options = {**cls.options, "native.listen": f"127.0.0.1:{cls.native_port}"}
        super().setUpClass()

    def throttle(self, driver, bytes_per_s=BYTES_PER_S):
        driver.proxy.requests, driver.proxy.bytes_per_s = [], bytes_per_s
        self.addCleanup(setattr, driver.proxy, "bytes_per_s", None)

    def batch_sizes(self, driver):
        sent = b"".join(driver.proxy.requests)
        return [int(size) for size in re.findall(rb'"max": ?(\d+)', sent)]


class ThinLinks(ThinLinkCase):

    def test_a_topic_consumer_catches_up_and_asks_for_less(self):
        def scenario(driver, name):
            if driver.language == "aio":  # It has no consumer.
                return
            messages = numbered(21, 50_000)  # The first page has 20.
            self.client.topic(name).publish_many(messages)
            self.throttle(driver)
            consumer = driver.send("subscribe", topic=name, group="main")
            for data in messages:
                self.assertEqual(consumer.next("record")["data"].strip(), data.strip())
                consumer.finish()
            consumer.stop()
            self.assertLess(min(self.batch_sizes(driver)), 10)
        self.play(scenario)

    def test_a_queue_consumer_adapts_its_takes(self):
        def scenario(driver, name):
            def handle(messages):
                for data in messages:
                    self.assertEqual(consumer.next("message")["data"].strip(), data.strip())
                    consumer.finish()

            large, small = numbered(17, 40_000), numbered(60, 1)
            self.client.queue(name).put_many(large + small)
            self.throttle(driver)
            consumer = driver.send("consume", queue=name, visibility_ms=60_000, prefetch=99)
            handle(large + small)
            consumer.stop()
            sizes = self.batch_sizes(driver)
            self.assertEqual(sizes[0], 16)
            self.assertLessEqual(min(sizes), 10)
            self.assertGreater(sizes[-1], 16)
        self.play(scenario)

    def start_large_runs(self, driver, name, size=6000):
        task = {"name": "main", "labels": ["absent"]}  # The other cases' workers must not get it.
        Api(self.http.port).call("tasks", "define_job", job={"name": name, "tasks": [task]}).ok()
        runs = [{"key": data.strip(), "data": data} for data in numbered(100, size)]
        driver.proxy.request_bytes_per_s = BYTES_PER_S
        self.addCleanup(setattr, driver.proxy, "request_bytes_per_s", None)
        self.assertEqual(driver.send("start_many", job=name, runs=runs).result(),
                         [[run["key"], True] for run in runs])

    def test_a_bulk_start_makes_calls_that_arrive_in_time(self):
        self.play(self.start_large_runs)

    def test_a_native_bulk_start_makes_calls_that_arrive_in_time(self):
        self.start_large_runs(self.native_driver(), "native-bulk", 9800)

    def native_driver(self):
        driver = self.enterContext(Driver("cpp"))
        driver.proxy = self.enterContext(contextlib.closing(CuttingProxy(self.native_port)))
        driver.connect([driver.proxy.url.removeprefix("http://")], session_timeout_s=4).result()
        return driver

    def start_large_tasks(self, driver, name, count):
        """Returns the worker, when each task has begun its first attempt."""
        api, payloads = Api(self.http.port), numbered(count, 60_000)
        api.call("tasks", "define_job", job={"name": name, "tasks": [
            {"name": f"t{number}", "payload": payload, "labels": [name]}
            for number, payload in enumerate(payloads)]}).ok()
        api.call("tasks", "start_run", job=name, key="1").ok()
        self.throttle(driver)
        worker = driver.send("work", label=name, secrets_dir="", concurrency=count)
        tasks = [worker.next("task") for _ in payloads]
        self.assertTrue(sorted(task["data"] for task in tasks) == sorted(payloads))
        self.assertEqual({task["attempt"] for task in tasks}, {1})
        return worker

    def test_a_worker_gets_each_large_task_once(self):
        def scenario(driver, name):
            def polls():
                return b"".join(driver.proxy.requests).count(b"/tasks/poll")

            count, bytes_before = 8, driver.proxy.throttled_bytes
            worker = self.start_large_tasks(driver, name, count)
            goal = polls() + 2
            wait_until(lambda: polls() >= goal, "a whole poll after the last delivery")
            self.assertLess(driver.proxy.throttled_bytes - bytes_before, 1.5 * 60_000 * count)
            for payload in numbered(count, 60_000):
                worker.finish(message=payload)
            worker.stop()
        self.play(scenario)

    def test_an_actor_pool_starts_its_large_tasks(self):
        self.start_large_tasks(self.native_driver(), "pool", 12)


class ThinLinkFaults(ThinLinkCase):

    def test_a_consumer_asks_for_one_message_after_a_failure(self):
        def recover(driver, route, operation, event, **fields):
            driver.proxy.requests, driver.proxy.outages = [], {route: 0}
            consumer = driver.send(operation, **fields)
            wait_until(lambda: 1 in self.batch_sizes(driver), "a call for one message")
            driver.proxy.outages = {}
            consumer.next(event)
            consumer.finish()
            consumer.stop()

        def scenario(driver, name):
            self.client.queue(name).put("a")
            recover(driver, b"/queues/take", "consume", "message", queue=name, visibility_ms=60_000,
                    prefetch=99)
            if driver.language != "aio":
                self.client.topic(name).publish("a")
                recover(driver, b"/topics/fetch", "subscribe", "record", topic=name, group="main")
        self.play(scenario)

    def test_a_read_fails_only_if_its_response_stalls(self):
        def scenario(driver, name):
            path = self.client.create(f"/{name}", LARGE)
            self.throttle(driver)
            self.assertEqual(len(driver.send("get", path=path).result()), len(LARGE))
            goal = driver.proxy.throttled_bytes + len(LARGE) // 10
            read = driver.send("get", path=path)
            wait_until(lambda: driver.proxy.throttled_bytes > goal, "a part of the response")
            driver.proxy.answering.clear()
            try:
                self.assertIn(read.error(), ("unavailable", "session_expired"))
            finally:
                driver.proxy.answering.set()
        self.play(scenario)

    def test_a_watch_gets_a_large_event(self):
        """The event needs longer than the 13 s for which the stream may be silent."""
        def scenario(driver, name):
            path = self.client.create(f"/{name}")
            watch = driver.send("watch", path=path)
            watch.next("ready")
            self.throttle(driver, 60_000)
            self.client.set(path, LARGE)
            self.assertEqual(len(watch.next("change")["data"]), len(LARGE))
            watch.stop()
        self.play(scenario)

    def test_a_worker_gets_a_large_task(self):
        def scenario(driver, name):
            api, payload = Api(self.http.port), "x" * 60_000
            api.call("tasks", "define_job", job={"name": name, "tasks": [
                {"name": "large", "payload": payload, "labels": [name]}]}).ok()
            api.call("tasks", "start_run", job=name, key="1").ok()
            self.throttle(driver, 10_000)
            worker = driver.send("work", label=name, secrets_dir="")
            task = worker.next("task")
            self.assertEqual((len(task["data"]), task["attempt"]), (len(payload), 1))
            worker.finish()
            worker.stop()
        self.play(scenario)


if __name__ == "__main__":
    main()
