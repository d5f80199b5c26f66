#!/usr/bin/python3
"""The console's own pages in a browser: on a single server, with a login, and on an ensemble."""

import os
import pathlib
import signal
import subprocess
import tempfile
import time

from kazoo.client import KazooClient
from kazoo.security import make_acl, make_digest_acl
from support import servers
from support.api import Api
from support.browser import HOSTILE, LONG_SESSIONS, NARROW, SESSION_MS, BrowserCase
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port
from support.servers import wait_until
from support.zookeeper_ensemble import Trial

ADMIN_TOKEN = "0123456789abcdef0123"
UNSTABLE_PLUGIN = os.environ.get("UNSTABLE_PLUGIN") or pathlib.Path(
    servers.troupe_program()).parent.parent / "test/recipes/unstable/libtroupe_unstable.so"
# A stalled member must not cause an election. A handover turns into one after half a ping interval.
STABLE_LEADER = ["broadcast.ping_interval=2s", "broadcast.sync_limit=8s", "peers.silence=8s"]


class SingleServerCase(BrowserCase):

    @classmethod
    def start_server(cls, **options):
        cls.port = free_port()
        cls.server = cls.enterClassContext(servers.Troupe(
            servers.troupe_config("single.yaml"),
            {"http.listen": f"127.0.0.1:{cls.port}", "clients.four_letter_words": None, **options}))
        cls.api = Api(cls.port)
        wait_until(cls.api.serves, "the API")

    def kazoo(self):
        client = KazooClient(self.server.hosts)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def open(self, view):
        self.browser.open(self.port, view)


class TrialPage(BrowserCase):

    def test_the_overview_shows_the_evidence_without_a_leader(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        trial = Trial(folder, f"127.0.0.1:{free_port()}")
        trial.spawn()
        self.addCleanup(trial.stop)
        trial.health()
        self.browser.open(trial.http_port, "overview")
        self.browser.see("No verified copy", "Trial beside ZooKeeper", "no copy")
        self.browser.see_no("No quorum")


class Pages(SingleServerCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.start_server(**{"tree.max_bytes": "256MiB"}, **LONG_SESSIONS)

    def test_the_root_leads_to_the_overview_with_live_charts(self):
        client = self.kazoo()
        self.browser.driver.get(f"http://127.0.0.1:{self.port}/")
        self.browser.see("serving", "standalone", "This server runs alone", "of 256 MiB")

        def charts_show_load():
            client.create("/load-", sequence=True, ephemeral=True)
            self.api.get("/tree/").ok()
            self.api.call("queues", "list").ok()
            values = self.browser.texts(".legend strong")
            return len(values) == 7 and not {"–", "0/s"} & set(values)
        self.browser.wait(charts_show_load, "values in all charts")

    def test_keyboard_narrow_window_and_theme(self):
        self.open("overview")
        self.browser.see("Tree", "All methods", within="aside")
        self.browser.click("Switch between light and dark")
        self.assertEqual(self.browser.script("return document.documentElement.dataset.theme"),
                         "dark")
        self.browser.click("Switch between light and dark")
        self.browser.emulate(NARROW)
        self.addCleanup(self.browser.emulate)
        self.browser.see_no("Tree", within="aside")
        self.browser.click("Menu")
        self.browser.press("\t" * 5 + "\n")
        self.browser.see("zookeeper", "world:anyone", within="main")
        self.assertEqual(self.browser.script("return document.documentElement.scrollWidth"),
                         self.browser.script("return document.documentElement.clientWidth"))

    def test_components(self):
        self.open("components")
        self.browser.see("storage.wal", "recipe.lock", within=".graph .node")
        self.assertGreater(len(self.browser.texts(".graph .edge")), 10)
        self.browser.screenshot("components")
        self.browser.click("locks")
        self.browser.see("dialect", "/troupe/locks", "ready", within=".properties")
        self.browser.screenshot("component")

    def test_create_edit_and_delete_a_znode_with_a_hostile_name(self):
        client, name = self.kazoo(), HOSTILE + " ?#%41"
        client.create("/edits")
        self.open("tree/edits")
        self.browser.see("No children", "troupe create")
        self.browser.click("New child")
        self.browser.fill(name=name, data=HOSTILE)
        self.browser.screenshot("tree-create")
        self.browser.confirm("Create")
        self.browser.click(name)
        self.browser.see(name, within="h1")
        self.browser.see(HOSTILE, within="pre")

        self.browser.click("Edit")
        self.browser.fill(data="mine")
        client.set(f"/edits/{name}", b"theirs")
        self.browser.click("Save")
        self.browser.see("Another client has changed", within="dialog")
        self.browser.confirm("Cancel")
        self.browser.see("theirs", within="pre")
        self.browser.click("Edit")
        self.browser.fill(data="mine")
        self.browser.confirm("Save")
        self.assertEqual(client.get(f"/edits/{name}")[0], b"mine")

        self.browser.click("Delete")
        self.browser.confirm("Cancel")
        self.browser.click("edits")
        self.browser.see("edits", within="h1")
        self.assertEqual(client.get_children("/edits"), [name])
        self.browser.click("Delete")
        self.browser.fill(recursive=True)
        self.browser.confirm("Delete")
        self.assertIsNone(client.exists("/edits"))

    def test_an_edit_does_not_overwrite_a_replaced_znode(self):
        client = self.kazoo()
        client.create("/replaced", b"old")
        self.open("tree/replaced")
        self.browser.click("Edit")
        self.browser.fill(data="mine")
        client.delete("/replaced")
        client.create("/replaced", b"theirs")
        self.browser.click("Save")
        self.browser.see("Another client has changed", within="dialog")
        self.browser.confirm("Cancel")
        self.assertEqual(client.get("/replaced")[0], b"theirs")

        self.browser.click("Delete")
        self.browser.see("cannot be restored", within="dialog")
        client.delete("/replaced")
        client.create("/replaced")
        self.browser.click("Delete")
        self.browser.see("nothing was deleted", within="dialog")
        self.assertTrue(client.exists("/replaced"))

    def test_invalid_names_are_explained(self):
        self.open("tree/a/../zookeeper")
        self.browser.see("cannot be named . or ..", within="main")
        self.open("tree")
        self.browser.click("New child")
        self.browser.fill(name="..")
        self.browser.click("Create")
        self.browser.see("A name cannot be", within="dialog")
        self.browser.confirm("Cancel")

    def test_data_as_json_and_hex_follows_changes(self):
        client = self.kazoo()
        self.open("tree/app/settings")
        self.browser.see("This znode does not exist")
        client.create("/app/settings", b'{"id":12345678901234567891,"tags":["a,b"],"more":{}}',
                      makepath=True)
        for name in ("database", "features", "limits"):
            client.create(f"/app/settings/{name}")
        self.browser.see('  "id": 12345678901234567891,\n  "tags": [\n    "a,b"\n', "limits")
        self.browser.screenshot("tree")
        self.browser.click("Hex")
        self.browser.see("0000  7b 22 69 64")
        client.set("/app/settings", b"\xff\x00\r\n")
        self.browser.see("0000  ff 00 0d 0a")
        self.browser.click("Edit")
        self.browser.confirm("Save")
        data, stat = client.get("/app/settings")
        self.assertEqual((data, stat.version), (b"\xff\x00\r\n", 2))

    def test_a_znode_with_100000_children(self):
        self.api.put("/tree/many").ok()
        for first in range(0, 100_000, 4000):
            self.api.txn(*({"op": "create", "path": f"/many/n{number:06}"}
                           for number in range(first, first + 4000))).ok()
        start = time.monotonic()
        self.open("tree/many")
        self.browser.see("100 of 100,000", "n000099")
        print(f"the page opened in {time.monotonic() - start:.2f} s")
        self.browser.click("Next page")
        self.browser.see("n000100", "n000199")
        self.browser.fill(prefix="n09999")
        self.browser.see("10 of 100,000", "n099999")

    def test_sessions(self):
        client = self.kazoo()
        client_id = client.client_id
        session = hex(client_id[0] % 2**64)
        client.create(f"/{HOSTILE}", ephemeral=True)
        client.get("/zookeeper", watch=lambda event: None)
        self.api.session(SESSION_MS)
        silent = hex(int(self.api.post("/sessions", {"timeout_ms": 1000}).json["id"]))
        self.open("sessions")
        self.browser.see("ZooKeeper", "HTTP", "127.0.0.1:")
        self.browser.see(silent, "No heartbeat", within=".card:last-child")
        self.browser.screenshot("sessions")
        self.browser.click(session)
        self.browser.see(f"/{HOSTILE}", "/zookeeper", within=".list")
        self.browser.screenshot("session")
        self.browser.click("Close")
        self.browser.confirm("Close session")
        self.browser.see("This session is not open", "An administrator closed it")
        self.assertEqual(self.api.get("/tree/?children&prefix=%3C").json["children"], [])
        wait_until(lambda: client.client_id not in (None, client_id),
                   "the client to learn of the end")

    def test_the_generated_form_calls_any_method(self):
        self.open("api")
        self.browser.see("recipe.sync")
        self.browser.screenshot("methods")
        self.browser.click("queues")
        self.browser.click("put")
        self.browser.see("put", within="h2")
        self.browser.fill(queue="mail", data=HOSTILE, priority="5")
        self.browser.click("Call")
        self.browser.confirm("Call method")
        self.browser.see('"ids"', within=".result")
        self.browser.screenshot("method")
        taken = self.api.call("queues", "take", queue="mail").ok().json
        self.assertEqual(taken["messages"][0]["data"], HOSTILE)

    def test_a_lock_from_the_form_lasts_as_long_as_the_view(self):
        self.open("api/locks/acquire")
        self.browser.fill(locks="[{")
        self.browser.click("Call")
        self.browser.see("field locks is not valid JSON")
        self.browser.fill(locks='[{"path": "/troupe/locks/form"}]')
        self.browser.click("Call")
        self.browser.confirm("Call method")
        self.browser.see('"token"', within=".result")
        [claim] = self.api.claims("/troupe/locks/form")
        self.browser.click("Overview")
        wait_until(lambda: not self.api.claims("/troupe/locks/form"), "the release")
        expired = [one["id"] for one in self.api.get("/sessions/ended").json["sessions"]]
        self.assertNotIn(claim["session"], expired)

    def test_wrong_urls_are_explained(self):
        for view, text in (("nothing", "no such page"), ("recipes/%", "No running recipe"),
                           ("sessions/x", "is a number"), ("components/x", "no component x")):
            self.open(view)
            self.browser.see(text)

    def test_the_policy_blocks_html_from_strings(self):
        self.open("overview")
        with self.assertRaisesRegex(Exception, "TrustedHTML"):
            self.browser.script("document.body.innerHTML = '<b>'")
        self.browser.wait(self.browser.errors, "the report of the violation")


class Login(SingleServerCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        tokens = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "tokens")
        tokens.write_text(f"{ADMIN_TOKEN} sasl:ops\n")
        cls.start_server(**{"http.tokens_file": tokens, "http.admins": "sasl:ops"})

    def test_each_identity_sees_its_own(self):
        self.kazoo().create("/payroll", b"secret figures", acl=[
            make_digest_acl("änn", "pw", all=True), make_acl("sasl", "ops", read=True)])
        self.open("tree/payroll")
        self.browser.see("Sign in", within="h1")
        self.browser.screenshot("login")
        self.browser.click("Continue without signing in")
        self.browser.see("Not permitted")
        self.assertNotIn("secret figures", self.browser.text())
        self.browser.screenshot("denied")

        self.browser.click("Sign in")
        self.browser.fill(user="änn", password="pw\n")
        self.browser.see("secret figures", "änn")
        self.assertNotIn("Sessions", self.browser.text("aside"))
        for view in ("ensemble", "quarantines", "sessions", "components"):
            self.open(view)
            self.browser.see("Not permitted")

        self.browser.click("Sign out")
        self.browser.click("Token")
        self.browser.fill(token="a wrong token\n")
        self.browser.see("token is unknown")
        self.browser.fill(token=f" {ADMIN_TOKEN} \n")
        self.browser.see("ops", "Sessions", "storage.wal")


class Quarantines(BrowserCase):

    def test_a_crashed_handler_is_listed_until_it_is_resumed(self):
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "unstable.yaml")
        shipped = pathlib.Path(servers.troupe_config("single.yaml")).read_text("utf-8")
        plugins = f'plugins: [ {{ path: "{UNSTABLE_PLUGIN}" }},'
        config.write_text(shipped.replace("plugins: [", plugins)
                          + f'  unstable: {{ type: recipe.unstable, mount: "/{HOSTILE}" }}\n')
        api = Api(free_port())
        server = self.enterContext(servers.Troupe(config, {"http.listen": f"127.0.0.1:{api.port}"}))
        wait_until(api.serves, "the API")
        self.browser.open(api.port, "quarantines")
        self.browser.see("No handler is quarantined", "All methods")

        with self.assertRaises(OSError):
            api.call("unstable", "run", fault="divide")
        server.process.wait(servers.STOP_DEADLINE_S)
        server.start()
        self.browser.see(HOSTILE, "unstable 1.0.0", "run", "crash on member 1", within="tbody")
        self.browser.screenshot("quarantines")
        self.browser.click("Resume")
        self.browser.confirm("Resume recipe")
        self.browser.see("No handler is quarantined")
        api.call("unstable", "run").ok()

    def test_a_resume_needs_force_while_a_voter_is_missing(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        file = ensemble.files[1]
        plugins = f'plugins: [ {{ path: "{UNSTABLE_PLUGIN}" }},'
        file.write_text(file.read_text().replace("plugins: [", plugins)
                        + "  unstable: { type: recipe.unstable, mount: /unstable }\n")
        leader = ensemble.start_all()
        api = Api(ensemble.http(leader % 3 + 1).port)
        wait_until(api.serves, "the API")
        api.call("unstable", "run", fault="divide")
        ensemble.wait_for_end(leader)
        ensemble.wait()
        self.browser.open(api.port, "quarantines")
        self.browser.see("suspended", within="tbody")
        self.browser.click("Resume")
        self.browser.click("Resume recipe")
        self.browser.see(f"member {leader} does not serve", within="dialog")
        self.browser.fill(force=True)
        self.browser.confirm("Resume recipe")
        self.browser.see("No handler is quarantined")


class Differences(BrowserCase):

    def test_a_member_differs_and_leaves(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        ensemble.files[3] = pathlib.Path(ensemble.folder, "third.yaml")
        ensemble.files[3].write_text(ensemble.files[1].read_text().replace("max: 40s", "max: 50s")
                                     + f'  extra: {{ type: recipe.sync, mount: "/{HOSTILE}" }}\n')
        ensemble.start_all()
        self.browser.open(ensemble.http(1).port, "overview")
        self.browser.see("members differ in 2 points")
        self.browser.click("Compare the members")
        self.browser.see(HOSTILE, "not mounted on members 1, 2", "recipe.sync on member 3",
                         "timeout.max of session.replicated", "50s on member 3", "/troupe/locks")
        self.browser.screenshot("ensemble")
        ensemble.end(3)
        self.browser.see("not connected")
        ensemble.files[3] = ensemble.files[1]
        ensemble.start_all()
        self.browser.see("The members agree.")


class ClientsOfAllMembers(BrowserCase):

    def test_sessions_have_names_and_addresses(self):
        ensemble = Ensemble(settings=[f"sessions.timeout.max={SESSION_MS}ms"])
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        ensemble.wait()
        kazoo = KazooClient(ensemble.hosts_of(2), auth_data=[("digest", "ann:secret")])
        kazoo.start()
        self.addCleanup(kazoo.close)
        self.addCleanup(kazoo.stop)
        holder = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "--server", f"127.0.0.1:{ensemble.members[3].native_port}",
             "lock", "backup", "--", "cat"], stdin=subprocess.PIPE))
        self.addCleanup(holder.kill)
        first, second = (Api(ensemble.http(number).port, {"User-Agent": HOSTILE})
                         for number in (1, 2))
        session = first.session(SESSION_MS)

        def clients():
            return {(one.get("protocol"), one.get("connected_to"), one.get("user"))
                    for one in first.get("/sessions").ok().json["sessions"]}
        others = {("zookeeper", 2, "digest:ann"), ("native", 3, None)}
        wait_until(lambda: clients() == others | {("http", 1, None)}, "all three clients")
        wait_until(lambda: session.on(second).post("/sessions/keepalive").ok()
                   and clients() == others | {("http", 2, None)}, "the HTTP client's move")

        self.browser.open(first.port, "sessions")
        self.browser.see(HOSTILE, f"troupe, pid {holder.pid}", "digest:ann", "127.0.0.1:",
                         "member 2", "member 3", within="table")
        self.browser.screenshot("sessions-of-all-members")
        ensemble.end(3)
        self.browser.see("Member 3 has not answered")


class Failover(BrowserCase):

    def test_transfer_leader_kill_lost_quorum_and_lost_connection(self):
        ensemble = Ensemble(settings=[f"native.super_digest={servers.SUPER_DIGEST}",
                                      f"sessions.timeout.max={SESSION_MS}ms", *STABLE_LEADER])
        self.addCleanup(ensemble.remove)
        first = ensemble.start_all()
        here, heir = sorted(set(ensemble.ports) - {first})

        def see_member(number, *words):
            self.browser.wait(lambda: any(
                row.split()[:len(words) + 1] == [str(number), *words]
                for row in self.browser.texts("tbody tr")), f"member {number} as {words}")

        self.browser.open(ensemble.http(here).port, "overview")
        see_member(first, "leader", "synced")
        self.browser.click("Make leader", row=f":{ensemble.peers[heir][1]}")
        self.browser.click("Transfer")
        self.browser.see("Not permitted", "super user", within="dialog")
        self.browser.click("Sign in")
        self.browser.fill(user="super", password="test\n")
        self.browser.click("Make leader", row=f":{ensemble.peers[heir][1]}")
        self.browser.confirm("Transfer")
        see_member(heir, "leader")
        see_member(first, "follower", "synced")
        self.assertEqual(ensemble.wait(), heir)
        self.browser.screenshot("overview")

        # A follower closes a session that belongs to another member.
        remote = Api(ensemble.http(first).port).session(SESSION_MS)
        remote.put("/tree/held?ephemeral").ok()
        self.browser.click("Sessions")
        self.browser.click("Close", row=f"member {first}")
        self.browser.confirm("Close session")
        self.browser.see("An administrator closed it")
        wait_until(lambda: remote.post("/sessions/keepalive").status == 410, "the session's end")
        self.browser.click("Overview")

        ensemble.end(heir, signal.SIGKILL)
        see_member(heir, "follower", "unreachable")
        see_member(ensemble.wait(), "leader")
        ensemble.end(first, signal.SIGKILL)
        self.browser.see("No quorum", within=".banner")
        self.browser.screenshot("no-quorum")
        self.browser.click("Tree")
        self.browser.see("Waiting for the server")
        ensemble.end(here, signal.SIGKILL)
        self.browser.see("Connection lost", within=".banner")
        ensemble.start_all()
        self.browser.see("zookeeper", "world:anyone", within="main")
        self.browser.wait(lambda: not self.browser.text(".banner"), "the banner to go")


if __name__ == "__main__":
    main()
