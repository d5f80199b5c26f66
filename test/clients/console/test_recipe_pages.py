#!/usr/bin/python3
"""The recipes' pages and their actions, on one server."""

import urllib.parse

from kazoo.client import KazooClient

from support import servers
from support.api import Api
from support.browser import HOSTILE, LONG_SESSIONS, NARROW, SESSION_MS, BrowserCase
from support.case import main
from support.ports import free_port
from support.servers import wait_until

ODD = HOSTILE + " 100% #1 ü?"
LOCKS = "/troupe/locks/"

# Delays the page's calls of one method, as a slow network would, until `sendHeldCall()`.
HOLD_CALL = """
const [method] = arguments, send = window.fetch;
window.sendHeldCall = undefined;
window.fetch = (url, options) => !url.endsWith("/" + method) ? send(url, options)
  : new Promise(resolve => (window.sendHeldCall = resolve)).then(() => send(url, options));
"""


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
            {"name": "fetch", "payload": HOSTILE},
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
        self.call("tasks", "register", worker, worker="w1", jobs=["*"], labels=["ssd"])
        self.finish(worker, "fetch", "succeeded", "result " + HOSTILE)
        self.finish(worker, "pack", "failed", "error " + HOSTILE)
        self.open("tasks", "job", "etl", "k-one", "fetch")
        browser.see("result " + HOSTILE, "error " + HOSTILE, "1 of 2")
        self.assertIn("fetch", browser.text(".node.tone-good"))
        self.assertIn("pack", browser.text(".node.tone-bad"))
        self.assertEqual(len(browser.texts("svg[aria-label^=Timeline] rect")), 2)

        self.act("Rerun")
        browser.see("Cancel run")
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
        browser.see("was cancelled", within="dialog")
        self.open("tasks", "job", "absent")
        browser.see("There is no job absent")

        # The tree page writes without a session, which must not get past `protect`.
        browser.open(self.api.port, "tree/troupe/tasks/jobs")
        browser.click("Delete")
        browser.fill(recursive=True)
        browser.click("Delete")
        browser.see("Not permitted", within="dialog")

    def assignment(self, worker, task):
        """Waits until the worker has the task, and returns the fields that name the attempt."""
        def find():
            polled = self.call("tasks", "poll", worker, worker="w1")["assignments"]
            return next((one for one in polled if one["task"] == task), None)
        given = wait_until(find, f"the task {task}")
        return {name: given[name] for name in ("name", "attempt", "fence")}

    def finish(self, worker, task, state, output):
        self.call("tasks", "report", worker, worker="w1",
                  reports=[{**self.assignment(worker, task), "state": state, "output": output}])

    def start_worker(self):
        worker = self.session()
        self.call("tasks", "register", worker, worker="w1", jobs=["*"])
        return worker

    def define(self, name, *tasks):
        self.call("tasks", "define_job", job={"name": name, "tasks": tasks})

    def test_jobs_as_a_grid_and_by_search(self):
        browser, worker = self.browser, self.start_worker()
        self.define("Nightly-Report", {"name": "query"},
                    {"name": "send", "depends_on": ["query"], "max_attempts": 1})
        self.define("other", {"name": "only"})
        for key, state in (("a", "succeeded"), ("b", "failed")):
            self.call("tasks", "start_run", job="Nightly-Report", key=key)
            self.finish(worker, "query", "succeeded", "")
            self.finish(worker, "send", state, "")
        self.open("tasks")
        browser.see("other", within="table")
        browser.fill(search="ly-rep")
        browser.see_no("other", within="table")
        browser.driver.refresh()
        browser.see("Nightly-Report", within="table")
        self.assertNotIn("other", browser.text("table"))
        browser.screenshot("job-search")

        browser.click("Nightly-Report")
        browser.click("Grid")
        browser.see("send in k-a: succeeded", "query in k-b: succeeded", within="rect.tone-good")
        browser.see("send in k-b", within="rect.tone-bad")
        self.assertEqual(len(browser.texts(".mark")), 1)
        browser.screenshot("job-grid")
        browser.click("query in k-b: succeeded")
        browser.see("Task query")
        self.open("tasks", "search", HOSTILE)
        browser.see("No job's name contains", HOSTILE)

    def test_jobs_show_the_log_of_a_running_task(self):
        browser, worker = self.browser, self.start_worker()
        self.define("build", {"name": "compile", "max_attempts": 1})
        self.call("tasks", "start_run", job="build", key="a")
        attempt, written = self.assignment(worker, "compile"), 0

        def write(text, skipped=0):
            nonlocal written
            self.call("tasks", "append_logs", worker, worker="w1",
                      chunks=[{**attempt, "offset": str(written + skipped), "data": text}])
            written += skipped + len(text.encode())
        self.open("tasks", "job", "build", "k-a", "compile", "log")
        browser.see("No output yet", "live")
        write(f"first {HOSTILE}\n\x1b[3")
        browser.see("first " + HOSTILE, within=".log")
        write("1mred\x1b[0m\x07\n")
        browser.see("\nred\\u{7}\n", within=".log")
        write("disk full\n", skipped=5000)
        browser.see("5,000 bytes are not kept", "disk full", within=".log")
        self.assertEqual(browser.text(".log").count("first"), 1)
        browser.screenshot("task-log")

        self.finish(worker, "compile", "failed", "exit code 1")
        browser.see("ended", "Attempt 1 has failed on w1")
        browser.screenshot("task-log-failed")
        browser.click("k-a")
        browser.see("End of the log", "disk full")
        browser.screenshot("task-log-tail")
        browser.click("Log")
        browser.see("disk full", within=".log")

    def test_leaving_the_page_cancels_no_confirmed_action(self):
        def confirm_and_leave(label, method, *segments):
            self.open(*segments)
            self.browser.script(HOLD_CALL, method)
            self.browser.click(label)
            self.browser.see(label, within="dialog")
            self.browser.click(label)
            self.browser.wait(lambda: self.browser.script("return Boolean(window.sendHeldCall)"),
                              "the call")
            self.browser.script("location.hash = '#/overview'")
            self.browser.see("Members")

        self.call("queues", "put", queue="doomed", data="a")
        confirm_and_leave("Purge", "purge", "queues", "queue", "doomed")
        self.browser.script("sendHeldCall()")
        self.browser.see("Messages purged: 1")
        self.call("queues", "delete", queue="doomed")

        # An error is still reported, although its dialog has closed.
        self.call("sync", "create_latch", name="gone", count=1)
        confirm_and_leave("Count down", "count_down", "sync", "latches")
        self.call("sync", "delete_latch", name="gone")
        self.browser.script("sendHeldCall()")
        self.browser.see("Count down gone:", within=".toast.tone-bad")

    def kill_letter(self, data):
        self.call("queues", "put", queue=ODD, data=data, priority=0)
        dead, failure = False, {"queue": ODD, "reason": HOSTILE, "delay_ms": 0}
        while not dead:
            receipt = self.call("queues", "take", queue=ODD)["messages"][0]["receipt"]
            dead = self.call("queues", "nack", receipt=receipt, **failure)["dead"]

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

    def test_queues_show_rates_consumers_and_messages_in_flight(self):
        browser, consumer = self.browser, self.session()
        self.call("queues", "put", queue="orders", messages=[{"data": "done"}, {"data": HOSTILE}])
        self.api.txn({"op": "create", "path": "/troupe/queues/orders/entries/entry-100-9", "acl": [
            {"scheme": "ip", "id": "127.0.0.1", "permissions": "cdrwa"}], "data": "private"}).ok()
        taken = self.call("queues", "take", consumer, queue="orders", max=3,
                          visibility_ms=SESSION_MS)["messages"]
        self.assertEqual([one["data"] for one in taken], ["done", HOSTILE, "private"])
        self.call("queues", "ack", queue="orders", receipt=taken[0]["receipt"])
        self.open("queues", "queue", "orders")
        browser.click("In flight")
        browser.see(HOSTILE, "hidden", "anonymous client 127.0.0.1", " min", within="table")
        self.assertNotIn("private", str(self.call("queues", "in_flight", queue="orders")))
        # A line leaves the chart's lower edge, at y = 100, once an interval has traffic.
        browser.wait(lambda: browser.script(
            "return [...document.querySelectorAll('.series')].some(line => line.getBBox().height)"),
            "a rate above zero")
        browser.screenshot("queue-in-flight")
        browser.click("Queues")
        browser.fill(search="orders")
        browser.wait(lambda: browser.texts("[data-heading=Consumers]") == ["1"], "one consumer")
        for heading in ("Put", "Acknowledged"):
            browser.see("0.", within=f"[data-heading={heading}]")
        browser.click("1", row="orders")
        browser.see("Last call", within="table")
        self.assertEqual(browser.texts("tbody td")[1:4], ["3", "1", "0"])
        browser.screenshot("queue-consumers")
        browser.click(browser.text("tbody a"))
        browser.see("Ephemeral znodes")

    def test_triggers(self):
        browser = self.start("triggers", "No rules yet", "troupe trigger define")
        self.call("triggers", "define", name="broken", path="/fired/*", queue="full",
                  max_attempts=1)
        self.act("New rule", confirm="Create", name="reload", path="/fired/*", target="reloads")
        browser.see("Attempts per event", "reloads")
        browser.click("Pause")
        browser.see("Paused:")
        # The action of the rule `broken` fails, because it may no longer put messages.
        self.api.txn({"op": "create", "path": "/troupe/queues/full", "acl": [
            {"scheme": "world", "id": "anyone", "permissions": "rda"}]}).ok()
        self.api.put("/tree/fired/" + urllib.parse.quote(HOSTILE) + "?parents").ok()
        self.act("Purge pending", confirm="Purge")
        browser.see("Events purged: 1")
        browser.click("Triggers")
        browser.see("paused", "active, with failures", "Last error: ", "Redrive", within="table")
        browser.screenshot("triggers")

        browser.click("broken")
        browser.see("created /fired/" + HOSTILE, within="table")
        browser.screenshot("trigger")
        self.api.delete("/tree/troupe/queues/full").ok()
        self.act("Redrive")
        browser.see("No dead letters")
        self.assertTrue(self.call("queues", "take", queue="full", wait_ms=20_000)["messages"])
        self.act("Delete")
        browser.see("reload", within="table")
        browser.see_no("broken", within="table")

    def test_sync(self):
        browser = self.start("sync", "No closed barriers", "troupe barrier set")
        self.act("Close a barrier", confirm="Close barrier", name=HOSTILE)
        browser.see(HOSTILE, "closed", within="table")
        browser.screenshot("barriers")
        self.act("Open barrier")
        browser.see("No closed barriers")

        self.call("sync", "enter", self.session(), name="step", parties=3)
        browser.click("Double barriers")
        browser.see("step", "1 of 3", within="table")
        browser.screenshot("double-barriers")

        browser.click("Latches")
        self.act("New latch", confirm="Create", name="shards", count="1")
        self.act("Count down", row="shards")
        browser.see("open", within="table")
        browser.screenshot("latches")

        browser.click("Counters")
        self.act("New counter", confirm="Create", name="orders", value=str(2**62))
        self.act("Add", delta="1")
        browser.see(f"{2**62 + 1:,}", within="table")
        browser.screenshot("counters")
        browser.click("Set")
        browser.fill(value="0")
        self.call("sync", "set_counter", name="orders", value=7)
        browser.click("Save")
        browser.see("The counter is now 7", within="dialog")
        browser.confirm("Cancel")

        browser.click("Rate limits")
        self.act("New rate limit", confirm="Save", name="mail", rate="5", period_ms="86400000")
        self.call("sync", "acquire", name="mail", tokens=2)
        browser.see("5 per 1 d", "3 of 5", within="table")
        browser.screenshot("rate-limits")
        self.act("Delete")
        browser.see("No rate limits")

    def test_topics(self):
        browser = self.start("topics", "No topics yet", "troupe topic publish")
        self.call("topics", "publish", topic=ODD,
                  messages=[{"data": f"event {number}."} for number in range(30)])
        self.call("topics", "seek", topic=ODD, group=HOSTILE, to="7", create=True)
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
        self.call("services", "register", service=ODD, id="third", address="127.0.0.1",
                  port=free_port(), ttl_ms=600_000, check="tcp", interval_ms=100)
        browser.see("Why instances get no traffic", "the check tcp fails: no answer")
        browser.screenshot("service-failing")
        browser.emulate(NARROW)
        self.addCleanup(browser.emulate)
        browser.wait(lambda: browser.script(
            "return [...document.querySelectorAll('.table')]"
            ".every(table => table.scrollWidth === table.clientWidth)"), "tables that fit a phone")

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
        call, ann = self.session().call, {"group": "accounts", "member": "ann"}
        czxid = call("groups", "join", **ann, fixed_partitions=1, durable=True).json["incarnation"]
        call("groups", "report", **ann, incarnation=czxid, entities=987, stuck_keys=[HOSTILE]).ok()
        self.open("groups", "group", "accounts")
        browser.see("Stored states", "987", "ann cannot stop the entity " + HOSTILE)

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
                                ("groups", "groups"), ("config", "keys"), ("triggers", "rules"),
                                ("sync", "barriers")):
            self.browser.script("location.hash = arguments[0]", "#/" + view(component, HOSTILE))
            self.browser.see("No such page", f"Show all {name}")


if __name__ == "__main__":
    main()
