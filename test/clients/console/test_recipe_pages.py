#!/usr/bin/python3
"""The recipes' pages and their actions, on one server."""

import urllib.parse

from kazoo.client import KazooClient

from support import servers
from support.api import Api
from support.browser import HOSTILE, LONG_SESSIONS, SESSION_MS, BrowserCase
from support.case import main
from support.ports import free_port
from support.servers import wait_until

ODD = HOSTILE + " 100% #1 ü?"
LOCKS = "/troupe/locks/"


def view(*segments):
    return "/".join(urllib.parse.quote(segment, safe="") for segment in ("recipes", *segments))


class RecipePages(BrowserCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.api = Api(free_port())
        cls.server = cls.enterClassContext(servers.Troupe(
            servers.troupe_config("single.yaml"),
            {"http.listen": f"127.0.0.1:{cls.api.port}", **LONG_SESSIONS}))
        wait_until(cls.api.serves, "the API")

    def open(self, *segments):
        self.browser.open(self.api.port, view(*segments))

    def call(self, component, method, api=None, /, **parameters):
        """Also makes the page load at once, as it does when its tab becomes visible."""
        results = (api or self.api).call(component, method, **parameters).ok().json
        if method not in ("take", "poll"):
            self.browser.script("document.dispatchEvent(new Event('visibilitychange'))")
        return results

    def session(self):
        session = self.api.session(SESSION_MS)
        self.addCleanup(session.delete, "/sessions")
        return session

    def start(self, component, *hints):
        """Opens a recipe that has no data yet, and returns the browser."""
        self.open(component)
        self.browser.see(*hints, within="main")
        self.browser.screenshot(f"empty-{component}")
        return self.browser

    def act(self, label, row=None, confirm=None, **fields):
        self.browser.click(label, row)
        self.browser.fill(**fields)
        self.browser.confirm(confirm or label)

    def test_locks(self):
        browser = self.start("locks", "No locks are held", "troupe lock backup")
        path = LOCKS + ODD
        token = self.session().acquire(path, data=HOSTILE).token
        waiter = self.session().with_key(1).start("POST", "/recipes/locks/acquire", {
            "locks": [{"path": path}], "data": "second", "wait_ms": SESSION_MS})
        browser.see(ODD, token, "Wait-for graph", "waits for", "held by", "second")
        browser.click(ODD)
        browser.see("Holders and waiters", "waiting")

        browser.click("Revoke")
        browser.confirm("Cancel")
        self.assertEqual(self.api.claims(path)[0]["data"], HOSTILE)
        self.act("Revoke")
        browser.see("asked to release")
        self.act("Revoke", force=True)
        browser.see(Api.finish(waiter).token, within="table")
        browser.see_no("waiting", within="table")
        self.check_deadlock()

    def check_deadlock(self):
        """Only ZooKeeper clients can deadlock, because the recipe refuses such a native call."""
        clients = [KazooClient(self.server.hosts) for _ in range(2)]
        for client in clients:
            client.start()
            self.addCleanup(client.close)
            self.addCleanup(client.stop)
        for index, (client, lock) in enumerate(zip(clients + clients, "abba")):
            client.create(f"{LOCKS}{lock}/_c_00000000-0000-4000-8000-00000000000{index}-lock-",
                          ephemeral=True, sequence=True, makepath=True)
        self.open("locks")
        self.browser.see("Deadlock: the clients of a, b wait")
        self.browser.screenshot("locks-deadlock")
        self.act("Revoke", row=self.api.claims(LOCKS + "a")[0]["token"], force=True)
        self.browser.see_no("Deadlock")

    def test_jobs(self):
        browser = self.start("tasks", "No jobs yet", "troupe tasks define")
        browser.click("Workers")
        browser.see("No workers", "troupe worker --shell")
        self.call("tasks", "define_job", job={"name": "etl", "schedule": "0 3 1 1 *", "tasks": [
            {"name": "fetch", "command": HOSTILE},
            {"name": "pack", "depends_on": ["fetch"], "max_attempts": 1}]})
        self.open("tasks")
        browser.see("0 3 1 1 *")
        browser.click("Pause", row="etl")
        browser.see("paused", within="table")
        browser.click("Resume", row="etl")
        self.call("tasks", "control", action="pause_all")
        browser.click("Resume all")
        browser.see_no("All jobs are paused")
        self.act("Run", row="etl", confirm="Start", key="one", parameters=HOSTILE)
        browser.see("k-one", "No task has started", "blocked")

        # The run keeps the graph of its own revision.
        self.call("tasks", "define_job", job={"name": "etl", "tasks": [{"name": "other"}]})
        worker = self.session()
        self.call("tasks", "register", worker, worker="w1", labels=["ssd"])
        self.finish(worker, "fetch", "succeeded", "result " + HOSTILE)
        self.finish(worker, "pack", "failed", "error " + HOSTILE)
        self.open("tasks", "job", "etl", "k-one", "fetch")
        browser.see("result " + HOSTILE, "error " + HOSTILE, "1 of 2")
        self.assertIn("fetch", browser.text(".node.tone-good"))
        self.assertIn("pack", browser.text(".node.tone-bad"))
        self.assertEqual(len(browser.texts("svg[aria-label^=Timeline] rect")), 2)

        self.act("Rerun")
        browser.see("Cancel run")  # Leaving the view earlier would abort the request.
        self.open("tasks", "workers")
        browser.see("w1", "ssd", "1 of 1")
        browser.click("etl › pack")
        self.act("Cancel run")
        self.finish(worker, "pack", "cancelled", "")
        browser.click("etl")
        browser.see("k-one", "cancelled", within="table")

        browser.click("Run")
        browser.fill(key="one")
        browser.click("Start")
        browser.see("exists already", within="dialog")
        self.open("tasks", "job", "absent")
        browser.see("There is no job absent")

        # The tree page writes without a session, which must not get past `protect`.
        browser.open(self.api.port, "tree/troupe/tasks/jobs")
        browser.click("Delete")
        browser.fill(recursive=True)
        browser.click("Delete")
        browser.see("Not permitted", within="dialog")

    def finish(self, worker, task, state, output):
        def assignment():
            polled = self.call("tasks", "poll", worker, worker="w1")["assignments"]
            return next((one for one in polled if one["task"] == task), None)
        given = wait_until(assignment, f"the task {task}")
        report = {name: given[name] for name in ("name", "attempt", "fence")}
        self.call("tasks", "report", worker, worker="w1",
                  reports=[{**report, "state": state, "output": output}])

    def kill_letter(self, data):
        self.call("queues", "put", queue=ODD, data=data, priority=0)
        dead = False
        while not dead:
            receipt = self.call("queues", "take", queue=ODD)["messages"][0]["receipt"]
            dead = self.call("queues", "nack", queue=ODD, receipt=receipt, reason=HOSTILE)["dead"]

    def test_queues(self):
        browser = self.start("queues", "No queues yet", "troupe queue put")
        self.kill_letter("poison")
        self.call("queues", "put", queue=ODD,
                  messages=[{"data": f"message {number}."} for number in range(30)])
        browser.click(ODD)
        self.act("Put a message", confirm="Put", data=HOSTILE, priority="1")
        browser.click("Peek", row=HOSTILE)
        browser.see("entry-001-", HOSTILE, within="dialog")
        browser.confirm("Close")
        browser.click("Next page")
        browser.see("message 29.")
        browser.see_no("Next page")
        self.act("Purge")
        browser.see("No messages are ready")

        browser.click("Dead letters")
        browser.see("poison", HOSTILE, within="table")
        self.act("Redrive")
        browser.see("No dead letters")
        redriven = self.call("queues", "take", queue=ODD)["messages"]
        self.assertEqual([message["data"] for message in redriven], ["poison"])
        self.call("queues", "ack", queue=ODD, receipt=redriven[0]["receipt"])
        self.kill_letter("second poison")
        browser.see("second poison")
        self.act("Purge")
        browser.see("No dead letters")
        self.assertEqual(self.call("queues", "stats", queue=ODD)["ready"], 0)

    def test_topics(self):
        browser = self.start("topics", "No topics yet", "troupe topic publish")
        self.call("topics", "publish", topic=ODD,
                  messages=[{"data": f"event {number}."} for number in range(30)])
        self.call("topics", "seek", topic=ODD, group=HOSTILE, to="7")
        browser.see("23", within="table")
        browser.click(ODD)
        self.act("Publish a message", confirm="Publish", data="new " + HOSTILE)
        browser.click("Peek", row="new ")
        browser.see("Offset 30", "new " + HOSTILE, within="dialog")
        browser.confirm("Close")
        browser.click("Older messages")
        browser.see("event 0.")
        self.act("Move cursor", confirm="Move", to="28")
        self.assertEqual(self.call("topics", "stats", topic=ODD)["groups"][0]["lag"], 3)

    def test_services(self):
        browser = self.start("services", "No services yet", "troupe service register")
        for name in (HOSTILE, "second"):
            self.call("services", "register", service=ODD, id=name, address="127.0.0.1", port=80,
                      ttl_ms=600_000)
        browser.see("healthy", "2 of 2")
        browser.click(ODD)
        self.act("Set weight", row="second", confirm="Save", weight="3")
        browser.see("75%", "25%")
        self.act("Drain", row=HOSTILE)
        browser.see("draining", "100%", within="table")
        browser.click("Drain", row="second")
        browser.see("last available instance", within="dialog")
        browser.confirm("Cancel")
        browser.click("Resume")
        browser.see("75%", "25%")

    def test_groups(self):
        browser = self.start("groups", "No groups yet", "troupe group join")
        self.call("groups", "configure", group=ODD, partitions=4)
        self.call("groups", "join", self.session(), group=ODD, member=HOSTILE, data="<b>bold")
        self.call("groups", "join", self.session(), group=ODD, member="second")
        browser.see("rebalancing")
        browser.click(ODD)
        browser.see(HOSTILE + " joined", "<b>bold", "2–3")
        self.act("Remove", row=HOSTILE)
        browser.see(HOSTILE + " removed", "0–3")

    def test_configuration(self):
        browser = self.start("config", "No keys yet", "troupe config set")
        key = "app/" + ODD
        lines = [f"line {number}" for number in range(12)]
        self.act("New key", confirm="Create", key=key, data="\n".join(lines), message=HOSTILE)
        changed = lines[:6] + [HOSTILE] + lines[7:9] + ["added"] + lines[9:]
        self.call("config", "set", key=key, data="\n".join(changed))
        browser.click(key)
        browser.see("Changes from revision 1 to 2")
        self.assertEqual([line for line in browser.texts("main pre")[1].splitlines() if line], [
            " …", " line 3", " line 4", " line 5", "-line 6", "+" + HOSTILE, " line 7", " line 8",
            "+added", " line 9", " line 10", " line 11"])
        browser.click("Revision 1")
        browser.see("+line 6")
        self.act("Roll back", row="Revision 1")
        browser.see("Value at revision 3")
        self.assertEqual(self.call("config", "get", key=key)["data"], "\n".join(lines))

        browser.click("Edit")
        browser.fill(data="stale")
        self.call("config", "set", key=key, data="concurrent")
        browser.click("Save")
        browser.see("revision 4", within="dialog")
        browser.confirm("Cancel")
        browser.see("Value at revision 4")
        self.act("Edit", confirm="Save", data="edited")
        for action in ("Abort", "Promote"):
            self.call("config", "stage", key=key, data=action, percent=10)
            self.act(action)
            browser.see_no("Staged rollout")
        self.open("config", "key", key)
        browser.see("-edited", "+Promote")

    def test_unknown_views(self):
        self.browser.open(self.api.port)
        for component, name in (("locks", "locks"), ("tasks", "jobs"), ("queues", "queues"),
                                ("topics", "topics"), ("services", "services"),
                                ("groups", "groups"), ("config", "keys")):
            self.browser.script("location.hash = arguments[0]", "#/" + view(component, HOSTILE))
            self.browser.see("No such page", f"Show all {name}")


if __name__ == "__main__":
    main()
