#!/usr/bin/python3
"""A follower's console shows the ensemble's trouble, and its lists put trouble first."""

import re

from support.api import Api
from support.browser import BrowserCase
from support.case import main
from support.ensemble import Ensemble


class Trouble(BrowserCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.ensemble = Ensemble(settings=["queues.max_deliveries=1"])
        cls.addClassCleanup(cls.ensemble.remove)
        follower, cls.third = set(cls.ensemble.members) - {cls.ensemble.start_all()}
        cls.api = Api(cls.ensemble.http(follower).port)

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def see_first(self, component, name):
        self.browser.open(self.api.port, f"recipes/{component}")
        self.browser.see(name, within="tbody tr:first-child")
        self.browser.screenshot(f"trouble-{component}")

    def test_one_dead_service_among_many(self):
        browser = self.browser
        for number in range(233):
            self.call("services", "register", service=f"web-{number:03}", id="a",
                      address="127.0.0.1", port=1, ttl_ms=600_000)
        self.call("services", "drain", service="web-222", id="a")
        self.see_first("services", "web-222")
        browser.click("Show more")
        browser.see("200 of 233")
        browser.fill(search="B-23")
        browser.wait(lambda: len(browser.texts("tbody tr")) == 3, "three matches")

        self.ensemble.end(self.third)
        browser.open(self.api.port)
        browser.see("web-222", f"voter_missing: member {self.third}", within=".notice")

        def counts_a_put():
            self.call("queues", "put", queue="load", data="x")
            return re.search(r"Recipe calls\s*[1-9]", browser.text())
        browser.wait(counts_a_put, "the rate of recipe calls")
        browser.screenshot("trouble-overview")

    def test_lists_of_the_other_recipes(self):
        for name in ("early", "late"):
            self.call("queues", "put", queue=name, data="x")
            self.call("topics", "publish", topic=name, data="x")
            self.call("groups", "configure", group=name, partitions=2, settle_ms=0)
            self.call("triggers", "define", name=name, path="/a", queue="events")
        receipt = self.call("queues", "take", queue="late")["messages"][0]["receipt"]
        self.call("queues", "nack", queue="late", receipt=receipt)
        self.call("triggers", "pause", name="late")
        for member in ("ann", "bob"):
            self.api.session(40_000).call("groups", "join", group="late", member=member).ok()
        for component in ("groups", "queues", "triggers"):
            self.see_first(component, "late")
        self.see_first("topics", "early")
        self.browser.fill(search="la")
        self.browser.see("late", within="tbody tr:first-child")


if __name__ == "__main__":
    main()
