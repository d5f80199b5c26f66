#!/usr/bin/python3
"""Idle consumers and workers wait long, but not through a stop or a failover."""

import contextlib
import pathlib
import re
import tempfile

from driver import Driver
from proxied import ProxiedCase
from scenario import LONG_VISIBILITY_MS, wait_until
from support.case import main
from support.python_package import CuttingProxy

LONG_WAIT_MS = 25_000


def polls(proxy, method):
    """The key and the wait of each request so far."""
    found = re.findall(rf'(?is)/{method} .*?Idempotency-Key: (\S+).*?"wait_ms": ?(\d+)',
                       b"".join(proxy.requests).decode())
    return [(key, int(wait)) for key, wait in found]


def await_long_poll(proxy, method):
    return wait_until(lambda: next((key for key, wait in polls(proxy, method)
                                    if wait == LONG_WAIT_MS), None), f"a long {method}")


class Idling(ProxiedCase):

    def test_a_stop_ends_the_take_with_its_key(self):
        def scenario(driver, name):
            driver.proxy.requests = []
            consumer = driver.send("consume", queue=name, visibility_ms=LONG_VISIBILITY_MS)
            key = await_long_poll(driver.proxy, "take")
            consumer.stop()
            self.assertIn(polls(driver.proxy, "take")[-1], [(key, 0), (key, 1)])

        self.play(scenario)

    def test_a_new_load_ends_a_long_poll(self):
        def scenario(driver, name):
            driver.proxy.requests = []
            (folder / name).write_text("1")
            worker = driver.send("work", label="idle", secrets_dir="", load_file=str(folder / name))
            key = await_long_poll(driver.proxy, "poll")
            (folder / name).write_text("2")
            wait_until(lambda: b"load: 2" in b"".join(driver.proxy.requests), "the new load")
            self.assertTrue({(key, 0), (key, 1)} & set(polls(driver.proxy, "poll")))
            worker.stop()

        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.play(scenario)

    def test_a_worker_leaves_a_silent_member_and_then_polls_briefly(self):
        def scenario(shared, _):
            with (contextlib.closing(CuttingProxy(self.http.port)) as first,
                  contextlib.closing(CuttingProxy(self.http.port)) as second,
                  Driver(shared.language) as driver):
                first.requests, second.requests = [], []
                driver.connect([first.url, second.url], session_timeout_s=10).result()
                worker = driver.send("work", label="idle", secrets_dir="")
                key = await_long_poll(first, "poll")
                first.answering.clear()
                wait_until(lambda: len(polls(second, "poll")) >= 2, "polls at the second member")
                repeated, following = polls(second, "poll")[:2]
                self.assertIn(repeated, [(key, 0), (key, 1)])
                self.assertEqual(following[1], 1000)
                worker.stop()

        self.play(scenario)


if __name__ == "__main__":
    main()
