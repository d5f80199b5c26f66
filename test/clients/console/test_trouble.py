#!/usr/bin/python3
"""The overview leads from trouble to its repair, and the lists put trouble first."""

import re

from support import servers
from support.api import Api
from support.browser import HOSTILE, LONG_SESSIONS, SESSION_MS, BrowserCase
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port

# Changes the pages that the console has loaded: the first keeps only `render`, and the tile of the
# second fails.
CHANGE_PAGES = """
return Promise.all([...arguments].map(url => import(url + "#0"))).then(([minimal, faulty]) => {
  delete minimal.default.tile;
  delete minimal.default.repairHref;
  faulty.default.tile = () => { throw new Error("a faulty tile"); };
});
"""


class Overview(BrowserCase):

    def setUp(self):
        self.api = Api(free_port())
        self.server = self.enterContext(servers.Troupe(servers.troupe_config("single.yaml"), {
            "http.listen": f"127.0.0.1:{self.api.port}", "queues.max_deliveries": 1,
            **LONG_SESSIONS}))
        servers.wait_until(self.api.serves, "the API")
        self.browser.open(self.api.port)
        self.browser.see("Your work is all right")

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def kill_letter(self, queue):
        self.call("queues", "put", queue=queue, data="x")
        receipt = self.call("queues", "take", queue=queue)["messages"][0]["receipt"]
        self.call("queues", "nack", queue=queue, receipt=receipt)

    def follow_finding(self, name):
        self.browser.click(self.browser.wait(lambda: next(
            (text for text in self.browser.texts(".finding a") if name in text), None), name))

    def test_each_repair_is_two_clicks_away(self):
        browser = self.browser
        self.assertEqual(len(browser.texts(".tile:has(.figures a)")), 9)
        browser.screenshot("overview-all-right")
        self.kill_letter(HOSTILE)
        self.call("services", "register", service="shop", id="a", address="127.0.0.1", port=1,
                  ttl_ms=600_000)
        self.call("services", "drain", service="shop", id="a")
        self.call("triggers", "define", name="reload", path="/a", queue="events")
        self.call("triggers", "pause", name="reload")
        self.call("topics", "publish", topic="orders", data="x")
        self.call("topics", "seek", topic="orders", group="billing", to="earliest", create=True)
        self.call("topics", "configure", topic="orders", max_messages=1)
        self.call("topics", "publish", topic="orders", data="y")
        self.call("tasks", "define_job",
                  job={"name": "etl", "tasks": [{"name": "load", "max_attempts": 1}]})
        self.call("tasks", "start_run", job="etl", key="a")
        worker = self.api.session(SESSION_MS)
        worker.call("tasks", "register", worker="w1", jobs=["*"]).ok()

        def finish(state):
            given, = servers.wait_until(lambda: worker.call(
                "tasks", "poll", worker="w1").ok().json["assignments"], "the task")
            report = {name: given[name] for name in ("name", "attempt", "fence")}
            worker.call("tasks", "report", worker="w1", reports=[{**report, "state": state}]).ok()
        finish("failed")

        browser.see("attention", "Jobs, Queues, Services, Topics, Triggers", within=".verdict")
        browser.see(f"The queue {HOSTILE} has 1 dead letter.", "shop", "reload", "etl")
        browser.screenshot("overview-findings")
        for name, button, confirmation, result in (
                (HOSTILE, "Redrive", "Redrive", "No dead letters"), ("shop", "Resume", "", "100%"),
                ("reload", "Resume", "", "active"), ("orders", "Move cursor", "Move", "billing"),
                ("etl", "Rerun", "Rerun", "1 active")):
            self.follow_finding(name)
            browser.click(button)
            if confirmation:
                browser.confirm(confirmation)
            browser.see(result, within="main")
            browser.click("Overview")
        finish("succeeded")
        browser.see("Your work is all right")
        self.server.stop()
        browser.see("The state of your work is unknown")

    def test_a_finding_with_many_objects(self):
        for number in range(7):
            self.kill_letter(f"mail-{number}")
        self.browser.click("Show 2 more")
        self.browser.screenshot("overview-more")
        self.follow_finding("mail-6")
        self.browser.see("mail-6", within="h1")

    def test_a_retired_service_is_deleted(self):
        self.call("services", "register", service="shop", id="a", address="127.0.0.1", port=1,
                  ttl_ms=600_000)
        self.call("services", "deregister", service="shop", id="a")
        self.browser.open(self.api.port, "recipes/services/service/shop")
        self.browser.see("No instances")
        self.browser.screenshot("service-retired")
        self.browser.click("Delete the service")
        self.browser.confirm("Delete")
        self.browser.see("No services yet")

    def test_pages_without_a_tile_or_with_a_faulty_one(self):
        browser = self.browser
        pages = {recipe["component"]: recipe.get("page")
                 for recipe in self.api.get("/recipes").json["recipes"]}
        browser.script(CHANGE_PAGES, pages["queues"], pages["topics"])
        browser.see("/troupe/queues", "A faulty tile", "Failed runs", within=".tiles")
        browser.see("cannot be checked", "Topics", within=".verdict")
        browser.screenshot("overview-faulty-tile")
        self.kill_letter("mail")
        self.follow_finding("mail")
        browser.see("Queues", within="h1")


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
        browser.see("web-222", "voter_missing", f"Member {self.third}", within=".notice")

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
