#!/usr/bin/python3
"""Many tasks, results and topic messages take few requests in each library."""

import re
from typing import Any

from driver import DEADLINE_S
from proxied import ProxiedCase
from support.case import main
from support.servers import wait_until

COUNT = 1000
MAX_RESULT_REQUESTS = 20


def calls(driver: Any, method: str = r"\w+") -> int:
    """Returns the number of calls of recipes that the driver's proxy has recorded."""
    return len(re.findall(rf"POST /v1/recipes/\w+/{method} ".encode(),
                          b"".join(driver.proxy.requests)))


class RequestCounts(ProxiedCase):

    def test_a_backlog_and_its_results(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            keys, job = [str(number) for number in range(COUNT)], self.client.job(name).define()
            runs = job.start_many(keys, key=str)
            driver.proxy.requests = []
            worker = driver.send("work", job=name, secrets_dir="", concurrency=32, instant=True)
            self.assertEqual(job.results(runs, timeout=DEADLINE_S), [key.encode() for key in keys])
            worker.stop()
            self.assertLessEqual(calls(driver), COUNT / 2)
            driver.proxy.requests = []
            self.assertEqual(driver.send("results_many", job=name, keys=keys).result(), keys)
            self.assertLessEqual(calls(driver), MAX_RESULT_REQUESTS)
        self.play(scenario)

    def test_the_results_of_a_fan_out(self) -> None:
        shards = COUNT - 2  # A job has at most 1,000 tasks, shards included.

        def scenario(driver: Any, name: str) -> None:
            self.client.recipe("tasks").define_job(job={"name": name, "tasks": [
                {"name": "part", "shards": shards, "payload": "x", "labels": [name]},
                {"name": "sum", "depends_on": ["part"], "payload": "collect part",
                 "labels": [name]}]})
            run, driver.proxy.requests = self.client.job(name).start(key="1"), []
            worker = driver.send("work", label=name, secrets_dir="", concurrency=32, instant=True)
            self.assertEqual(run.json(timeout=DEADLINE_S), shards)
            worker.stop()
            self.assertLessEqual(calls(driver, "(?:read_results|describe_task)"),
                                 MAX_RESULT_REQUESTS)
            driver.proxy.requests = []
            self.assertEqual(driver.send("results", job=name, key="1", task="part").result(),
                             ["x"] * shards)
            self.assertLessEqual(calls(driver), MAX_RESULT_REQUESTS)
        self.play(scenario)

    def test_waiting_handlers_share_their_heartbeats(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            self.client.recipe("tasks").define_job(job={"name": name, "tasks": [
                {"name": "wait", "shards": slots, "payload": "x", "labels": [name],
                 "heartbeat_timeout_ms": 6000}]})
            run = self.client.job(name).start()
            worker = driver.send("work", label=name, secrets_dir="", concurrency=slots)
            for _ in range(slots):
                worker.next("task")
            driver.proxy.requests = []
            wait_until(lambda: b"".join(driver.proxy.requests).count(b'"fence"') >= slots,
                       "a heartbeat of each task", DEADLINE_S, poll_s=0.1)
            self.assertLessEqual(calls(driver, "report"), slots / 4)
            run.cancel()
            for _ in range(slots):
                worker.next("cancelled")
            worker.stop()

        slots = 200
        self.play(scenario)

    def test_a_topic_consumer_commits_many_messages_at_once(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            if driver.language == "aio":  # asyncio has no topic consumer.
                return
            topic = self.client.topic(name)
            for _ in range(COUNT // 100):
                topic.publish_many(["x"] * 100)
            topic.seek("main", "earliest", create=True)
            driver.proxy.requests = []
            consumer = driver.send("subscribe", topic=name, group="main", instant=True)
            wait_until(lambda: topic.stats().groups["main"].offset == COUNT,
                       "the commit of the idle consumer", DEADLINE_S, poll_s=0.1)
            consumer.stop()
            self.assertLessEqual(calls(driver, "commit"), COUNT / 10)

            consumer = driver.send("subscribe", topic=name, group="failing")
            for offset in range(4):
                consumer.next("record")
                consumer.finish(fail=offset == 3)
            self.assertEqual(consumer.error(), "handler_failed")
            self.assertEqual(topic.stats().groups["failing"].offset, 3)
        self.play(scenario)


if __name__ == "__main__":
    main()
