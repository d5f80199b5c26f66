#!/usr/bin/python3
"""A put or a start succeeds in each library, although the server has evicted its result."""

import re
import uuid

from driver import Driver
from proxied import ProxiedCase
from support.api import Api
from support.case import main
from support.servers import wait_until

BATCH = [{"data": ""}] * 500  # Its ids make a large result.


class LostResults(ProxiedCase):
    options = {"tree.max_retry_bytes": "256KiB"}

    def first_attempt(self, driver: Driver, marker: bytes) -> Api:
        """Returns a client with the key and the session of the driver's request."""
        request = next(chunk for chunk in driver.proxy.requests if marker in chunk).decode()
        headers = re.findall(r"(?i)(idempotency-key|troupe-session): (\S+)", request)
        return Api(self.http.port, {name.title(): value for name, value in headers})

    def lose_result(self, driver: Driver, operation: str, route: str, **subject: str) -> object:
        """Holds the retries back until later calls of the same session have evicted the result."""
        proxy, marker = driver.proxy, route.encode()
        proxy.requests, proxy.dropped = [], []
        proxy.drops, proxy.outages = {marker: 1}, {marker: 1}
        command = driver.send(operation, data="once", **subject)
        wait_until(lambda: 200 in proxy.dropped, "the first attempt to take effect")
        first = self.first_attempt(driver, marker)
        component, method = route.split("/")
        other = subject | {"key" if method == "start_run" else "data": "other"}
        for _ in range(200):
            if first.call(component, method, **other).outcome[1] != "key_reused":
                break
            first.with_key(uuid.uuid4()).call("queues", "put", queue="busy", messages=BATCH).ok()
        proxy.outages = {}
        return command.result()

    def lose_starts(self, key: str) -> dict[str, object]:
        """Returns each library's `is_new`. The job has the library's name."""
        return {driver.language: self.lose_result(driver, "is_new", "tasks/start_run",
                                                  job=driver.language, key=key)
                for driver in self.drivers}

    def define_jobs(self) -> list[str]:
        for driver in self.drivers:
            driver.send("define", job=driver.language).result()
        return [driver.language for driver in self.drivers]

    def test_only_the_start_that_made_a_run_is_new(self) -> None:
        jobs = self.define_jobs()
        self.assertEqual(self.lose_starts("a"), dict.fromkeys(jobs, True))
        self.assertEqual(self.lose_starts("a"), dict.fromkeys(jobs, False))

    def test_a_put_and_a_publish_succeed_once(self) -> None:
        api = Api(self.http.port)
        for driver in self.drivers:
            name = driver.language
            with self.subTest(name):
                self.assertEqual(self.lose_result(driver, "put", "queues/put", queue=name), "")
                self.assertEqual(api.call("queues", "stats", queue=name).ok().json["ready"], 1)
                if name == "aio":  # It has no helper for topics.
                    continue
                self.assertEqual(self.lose_result(driver, "append", "topics/publish", topic=name),
                                 -1)
                page = api.call("topics", "read", topic=name).ok().json
                self.assertEqual(len(page["messages"]), 1)


if __name__ == "__main__":
    main()
