#!/usr/bin/python3
"""A proxy renames a method or a field, so that the server refuses it as an older one would."""

from typing import Any

from proxied import ProxiedCase
from scenario import LONG_VISIBILITY_MS, wait_until
from support.case import main

ADVICE = "the server is older than this client"


class OlderServers(ProxiedCase):

    def upgrade_after_warning(self, driver: Any, name: str) -> None:
        wait_until(lambda: any(name in line and ADVICE in line
                               for line in driver.log_tail().splitlines()), f"a warning of {name}")
        driver.proxy.rewrites = {}

    def test_a_call_fails(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            driver.send("define", job=name).result()
            for code, rewrites in (("unknown_field", {b'"key"': b'"kez"'}),
                                   ("unknown_method", {b"/start_run": b"/start_ruz"})):
                driver.proxy.rewrites = rewrites
                for command in (driver.send("is_new", job=name, key="a", data="a"),
                                driver.send("start_many", job=name,
                                            runs=[{"key": "a", "data": "a"}])):
                    error = command.next("error")
                    self.assertEqual(error["code"], code)
                    self.assertIn(ADVICE, error["message"])
        self.play(scenario)

    def test_a_consumer_waits(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            self.client.queue(name).put("a")
            driver.proxy.rewrites = {b"/queues/take": b"/queues/takz"}
            consumer = driver.send("consume", queue=name, visibility_ms=LONG_VISIBILITY_MS)
            self.upgrade_after_warning(driver, "takz")
            self.assertEqual(consumer.next("message")["data"], "a")
            consumer.finish()
            consumer.stop()
        self.play(scenario)

    def test_a_worker_waits(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            run = self.client.job(name).define(max_attempts=1).start()
            driver.proxy.rewrites = {b'"record"': b'"recorz"'}
            worker = driver.send("work", job=name, secrets_dir="")
            self.upgrade_after_warning(driver, "recorz")
            worker.next("task")
            driver.proxy.rewrites = {b'"reports"': b'"reportz"'}
            worker.finish()
            self.upgrade_after_warning(driver, "reportz")
            self.assertEqual(run.wait(timeout=self.timeout_s), "succeeded")
            worker.stop()
        self.play(scenario)


if __name__ == "__main__":
    main()
