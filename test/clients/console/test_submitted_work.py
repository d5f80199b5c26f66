#!/usr/bin/python3
"""The scheduler's page for submitted work: keys, rates, the backlog, and bulk repairs."""

from typing import Any

from support import servers
from support.api import Api
from support.browser import HOSTILE, LONG_SESSIONS, SESSION_MS, BrowserCase
from support.case import main
from support.ports import free_port
from support.servers import wait_until


class SubmittedWork(BrowserCase):

    def setUp(self) -> None:
        self.api = Api(free_port())
        self.enterContext(servers.Troupe(servers.troupe_config("single.yaml"), {
            "http.listen": f"127.0.0.1:{self.api.port}", **LONG_SESSIONS}))
        wait_until(self.api.serves, "the API")
        self.worker = self.api.session(SESSION_MS)
        self.worker.call("tasks", "register", worker="w1", jobs=["*"], load=7).ok()

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, **parameters).ok().json

    def define(self, name: str, **keys: Any) -> None:
        self.call("define_job", by_program=True,
                  job={"name": name, "tasks": [{"name": "main", "max_attempts": 1}], **keys})

    def open(self, view: str) -> None:
        self.browser.open(self.api.port, f"recipes/tasks/{view}".rstrip("/"))

    def finish(self, state: str) -> None:
        given, = wait_until(lambda: self.worker.call("tasks", "poll", worker="w1").ok()
                            .json["assignments"], "a task")
        attempt = {name: given[name] for name in ("name", "attempt", "fence")}
        self.worker.call("tasks", "report", worker="w1",
                         reports=[{**attempt, "state": state, "output": "no driver"}]).ok()

    def see_figures(self, **figures: str) -> None:
        def shown() -> dict[str, str]:
            labels = [label.replace(" ", "_").lower() for label in self.browser.texts(".stats dt")]
            return dict(zip(labels, self.browser.texts(".stats dd")))
        self.browser.wait(lambda: figures.items() <= shown().items(), f"the figures {figures}")

    def test_the_backlog_its_tenants_and_the_search_by_key(self) -> None:
        browser = self.browser
        self.define("deliver", max_active=2, backlog=1000)
        for number in range(110):
            self.call("start_run", job="deliver", key=f"order:{number}", parameters=f"#{number}",
                      tenant="acme" if number < 106 else HOSTILE)
        self.call("start_run", job="deliver", key=HOSTILE + "/..?#%", tenant="north", priority=0,
                  parameters='{"parcel": 7}', delay_ms=7_200_000)
        self.open("")
        browser.see("2 active", "109 in the backlog", within="table")
        browser.screenshot("jobs-backlog")
        for state in ("succeeded", "succeeded", "failed"):
            self.finish(state)
        browser.click("deliver")
        self.see_figures(successes_a_minute="2", failures_a_minute="1", in_the_backlog="107")
        browser.see("Largest tenants", "acme", HOSTILE, "k-order:0", "a program")
        browser.fill(**{"run-key": "order:999"})
        browser.click("Find")
        browser.see("No run of deliver has the key “order:999”")
        browser.screenshot("job-volume")
        browser.fill(**{"run-key": " order:0 \n"})
        browser.see("k-order:0", within="h1")
        browser.see("acme", "#0", within=".properties")
        browser.screenshot("run-request")

        self.open("backlog/deliver")
        browser.click("Next page")
        browser.see("north", within="table")
        browser.screenshot("job-backlog")
        browser.fill(**{"run-key": HOSTILE + "/..?#%\n"})
        browser.see("This run has not started", within=".notice")
        browser.see(HOSTILE, "north", '{"parcel": 7}', "Priority\n0", within=".properties")
        browser.screenshot("run-in-backlog")
        browser.click("Cancel run")
        browser.confirm("Cancel run")
        browser.see("cancelled", within=".stats")

    def test_deleting_a_tenants_runs_and_the_backlog(self) -> None:
        browser = self.browser
        self.define("deliver", max_active=1, backlog=1000)
        for number in range(9):
            self.call("start_run", job="deliver", key=f"order:{number}",
                      tenant=HOSTILE if number < 6 else "north")
        self.open("backlog/deliver")
        self.see_figures(in_the_backlog="8")
        browser.screenshot("backlog-deletion")
        browser.click("Delete runs")
        browser.see(HOSTILE, within="dialog")
        browser.confirm("Delete")
        browser.see("Deleted 5 runs")
        self.see_figures(in_the_backlog="3")
        browser.click("Delete backlog")
        browser.confirm("Delete")
        browser.see("Deleted 3 runs", "The backlog is empty")

    def test_the_backlog_of_one_tenant(self) -> None:
        browser = self.browser
        self.define("deliver", max_active=1, backlog=1000)
        runs = [{"key": f"order:{number}", "tenant": "acme"} for number in range(103)]
        runs += [{"key": "north-1", "tenant": "north"}, {"key": "odd", "tenant": HOSTILE[:30]},
                 {"key": "north-2", "tenant": "north", "delay_ms": 7_200_000}, {"key": "plain"}]
        for run in runs:
            self.call("start_run", job="deliver", **run)

        def see_runs(*keys: str) -> None:
            browser.wait(lambda: browser.texts("td:first-child a[href*='/job/']") == [
                f"k-{key}" for key in keys], f"the runs {keys}")

        self.open("backlog/deliver")
        browser.see("Largest tenants")
        browser.screenshot("backlog-all-tenants")
        browser.click("north")
        see_runs("north-1", "north-2")
        browser.screenshot("backlog-of-tenant")
        browser.fill(tenant=HOSTILE[:30] + "\n")
        see_runs("odd")
        browser.fill(tenant="acme\n")
        browser.see("Runs of “acme”")
        browser.click("Next page")
        see_runs("order:101", "order:102")
        browser.click("Show all tenants")
        browser.click("no tenant")
        see_runs("plain")

    def test_the_rates_stay_above_many_failed_runs(self) -> None:
        self.define("deliver")
        for number in range(13):
            self.call("start_run", job="deliver", key=f"order:{number}")
            self.finish("failed")
        self.open("job/deliver")
        self.browser.see("Runs to repair", "13 failed runs can be repaired")
        self.assertTrue(self.browser.script(
            "return document.querySelector('.stats').getBoundingClientRect().bottom < innerHeight"))
        self.browser.screenshot("job-many-failures")

    def test_a_job_says_why_its_runs_wait(self) -> None:
        self.worker.delete("/sessions").ok()
        for job in ("deliver", "deliver-2"):
            self.define(job, tasks=[{"name": "main", "labels": ["van"] * (job != "deliver")}])
            for number in range(4):
                self.call("start_run", job=job, key=f"order:{number}")
        self.open("job/deliver")
        self.browser.see("wait for a worker: there is no worker. ", within=".notice")
        self.browser.screenshot("job-without-worker")
        self.worker = self.api.session(SESSION_MS)
        self.worker.call("tasks", "register", worker="w2", jobs=["*"], slots=4).ok()
        self.browser.see_no("wait for a worker")
        self.open("job/deliver-2")
        self.browser.see("a label is missing (labels: van)", within=".notice")
        self.define("placed", backlog=10)  # Its only run stays in the backlog.
        self.call("start_run", job="placed", key="a", labels=["bike"])
        self.open("job/placed")
        self.browser.see("a label is missing (labels: bike)", within=".notice")

    def test_one_click_repairs_all_failed_runs(self) -> None:
        browser = self.browser
        for job in ("deliver", "mail", "pay"):
            self.define(job, max_active=1)
            for key in ("order:1", "order:2"):
                self.call("start_run", job=job, key=key)
                self.finish("failed")
        self.open("job/deliver")
        browser.see("2 failed runs can be repaired", "troupe tasks rerun deliver --failed")
        browser.click("Rerun all")
        browser.see("failed runs of deliver?", within="dialog")
        browser.screenshot("rerun-all")
        browser.confirm("Rerun all")
        browser.see("Repairing 2 runs")
        for _ in range(2):
            self.finish("succeeded")
        self.open("failed")
        browser.see("k-order:2", within="table")
        browser.screenshot("runs-to-repair")
        browser.click("Rerun all")
        browser.see("The jobs are mail, pay", within="dialog")
        browser.confirm("Rerun all")
        for _ in range(4):
            self.finish("succeeded")
        browser.see("No failed runs")

    def test_placement_priority_tenant_limit_and_drain(self) -> None:
        browser = self.browser
        self.define("deliver", backlog=10)
        self.call("start_run", job="deliver", key="first", labels=["van"], priority=5)
        self.open("job/deliver")
        browser.click("Tenant limit")
        browser.fill(limit="2")
        browser.confirm("Set limit")
        browser.see("Tenant limit\n2", "a program", within=".properties")

        browser.click("Run")
        browser.fill(key="second", labels="van", costs="north", patience="600")
        browser.click("Start")
        browser.see("The cost “north” is invalid", within="dialog")
        browser.fill(costs="north=0, east=5")
        browser.confirm("Start")
        browser.see("Labels\nvan", "north=0", "east=5", "Patience", within=".properties")
        browser.see("About 1 run is ahead of it", within=".notice")
        browser.click("Change priority")
        browser.fill(priority="9")
        browser.confirm("Set priority")
        browser.see("It is next in its job", within=".notice")
        browser.screenshot("run-with-placement")

        self.open("workers")
        browser.click("Drain")
        browser.confirm("Drain worker")
        browser.see("drained", within="table")
        browser.click("End drain")
        browser.see("busy", within="table")

    def test_a_worker_with_load_and_a_run_without_a_worker(self) -> None:
        self.open("workers")
        self.browser.see("busy", "own load 7", within="table")
        self.browser.screenshot("worker-with-load")
        self.define("deliver", tasks=[{"name": "main", "labels": ["van"]}])
        self.call("start_run", job="deliver", key="a")
        self.open("job/deliver/k-a")
        self.browser.see("waits for a worker: a label is missing", within=".notice")


if __name__ == "__main__":
    main()
