#!/usr/bin/python3
"""Every library renews a wait with a timeout, and resumes a registration that is gone."""

import re
from typing import Any

from proxied import ProxiedCase
from scenario import wait_until
from support.case import main


class Renewals(ProxiedCase):
    timeout_s = 3  # A wait is renewed after three timeouts.

    def test_a_wait_with_a_timeout_is_renewed_with_its_key(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            driver.proxy.requests = []
            with self.client.semaphore(name, 1):
                waiter = driver.send("permits", path=f"/troupe/locks/{name}", permits=1, count=1,
                                     data="", wait_ms=200_000)
                wait_until(lambda: len(keys(driver)) >= 2, "the renewal")
            waiter.next("held")
            waiter.stop()
            self.assertEqual(len(set(keys(driver))), 1)

        def keys(driver: Any) -> list[bytes]:
            return re.findall(rb"(?is)/acquire_permits .*?Idempotency-Key: (\S+)",
                              b"".join(driver.proxy.requests))

        self.play(scenario)

    def register(self, driver: Any, name: str) -> None:
        driver.send("register", service=name, address="h", port=1).next("registered")

    def weights(self, name: str) -> list[int]:
        return [instance.weight for instance in self.client.service(name).instances()]

    def expect_final_deregistration(self, driver: Any, name: str) -> None:
        self.client.service(name).deregister("h:1")
        wait_until(lambda: re.search(f"{name} .*deregistered", driver.log_tail()), "the notice")
        self.assertEqual(self.weights(name), [])

    def test_a_replaced_instance_returns(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            self.register(driver, name)
            self.client.service(name).register("h", 1, weight=7)
            wait_until(lambda: f"{name}, which returns" in driver.log_tail(), "the notice")
            self.assertEqual(self.weights(name), [7])
            self.client.service(name).deregister("h:1")
            wait_until(lambda: self.weights(name) == [1], "the first instance")
            self.expect_final_deregistration(driver, name)

        self.play(scenario)

    def test_a_deregistration_is_final_after_the_session_has_expired(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            self.register(driver, name)
            self.client.service(name).drain("h:1")
            driver.pause()
            try:
                wait_until(lambda: not self.weights(name), "the end of the session")
                self.assertFalse(self.client.service(name).deregister("h:1"))
            finally:
                driver.resume()
            wait_until(lambda: re.search(f"{name} .*deregistered", driver.log_tail()), "the notice")
            self.assertEqual(self.weights(name), [])

        self.play(scenario)


if __name__ == "__main__":
    main()
