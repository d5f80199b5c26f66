#!/usr/bin/python3
"""A handler that crashes, hangs or stalls costs one member at a time."""

import base64
import hashlib
import json
import os
import pathlib
import re
import signal
import subprocess
import unittest

from support import servers
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.ports import free_port
from support.python_package import troupe
from support.servers import wait_until

DEADLINE_S = 30
QUARANTINED = (423, "quarantined")
STORE = "/tree/zookeeper/quarantine"
SUPER = "super:secret"
SUPER_DIGEST = "super:" + base64.b64encode(hashlib.sha1(SUPER.encode()).digest()).decode()


class Quarantine(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble("mixed-lock/mixed-lock.yaml", [
            "tree.decision_watchdog=4s", "broadcast.sync_limit=1s", "peers.silence=1s",
            f"native.super_digest={SUPER_DIGEST}"])
        self.addCleanup(self.ensemble.remove)
        self.file = self.ensemble.files[1]
        text = self.file.read_text().replace(
            "plugins: [ lock ]", f"plugins: [ lock, {{ path: {os.environ['UNSTABLE_PLUGIN']} }} ]")
        self.file.write_text(text + "  shop: { type: recipe.unstable, mount: /shop }\n"
                                    "  audit: { type: audit.file, path: 'audit-${node.id}' }\n")
        self.leader = self.ensemble.start_all()

    def api(self, member=None):
        """The API of a member, by default of a follower, once it serves."""
        member = member or min(set(self.ensemble.running) - {self.leader})
        api = Api(self.ensemble.members[member].http_port)
        wait_until(api.serves, "the API")
        return api

    def command(self, *words):
        ports = [self.ensemble.native_ports[member] for member in self.ensemble.running]
        return [servers.troupe_program(), "--server", ",".join(f"127.0.0.1:{p}" for p in ports),
                *words]

    def troupe(self, *words):
        return subprocess.run(self.command(*words), capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=DEADLINE_S)

    def metric(self, pattern):
        """The value of one series on the leader."""
        text = self.ensemble.http(self.leader).get("/metrics")[2]
        return int(re.search(pattern + r" (\d+)", text)[1])

    def states(self, member=None):
        entries = self.api(member).get("/quarantines").ok().json["quarantines"]
        return {(entry["handler"], entry["state"]) for entry in entries}

    def await_states(self, *expected):
        for member in self.ensemble.running:
            wait_until(lambda: self.states(member) == set(expected), f"{expected} on {member}")

    def bury_leader(self, number):
        self.assertEqual(self.ensemble.wait_for_end(self.leader), -number)
        self.leader = self.ensemble.wait()
        self.assertEqual(self.ensemble.ended(), [])

    def test_two_crashes_quarantine_a_method_until_a_resume(self):
        refused = self.api().call("shop", "run", fault="divide")
        self.assertEqual(refused.outcome, QUARANTINED)
        self.assertIn("method 'run' of /shop (plugin unstable 1.0.0) is suspended",
                      refused.json["detail"])
        self.bury_leader(signal.SIGFPE)
        self.assertEqual(self.api().call("shop", "run").outcome, QUARANTINED)
        self.api().call("shop", "other").ok()

        self.leader = self.ensemble.start_all()
        self.await_states(("run", "call_refused"))
        self.api().call("shop", "run").ok()
        # A client of the leader would lose its connection, and could not know the outcome.
        follower = self.ensemble.native_ports[min(set(self.ensemble.running) - {self.leader})]
        failed = subprocess.run(
            [servers.troupe_program(), "--server", f"127.0.0.1:{follower}", "call", "/shop", "run",
             "fault=segv"], capture_output=True, text=True, timeout=DEADLINE_S)
        self.assertEqual(failed.returncode, 3, failed)
        self.assertIn("troupe recipe resume shop", failed.stderr)
        self.bury_leader(signal.SIGSEGV)
        self.leader = self.ensemble.start_all()
        self.await_states(("run", "quarantined"))
        for member in self.ensemble.running:
            http = self.ensemble.http(member)
            health = http.json("/health")
            self.assertEqual(health["status"], "serving")
            self.assertIn("method 'run' of /shop", str(health["warnings"]))
            self.assertRegex(self.ensemble.log_path(member).read_text(),
                             "quarantine_began .*handler=run state=quarantined")
        self.assertEqual(self.metric(r'troupe_recipe_quarantines{.*mount="/shop".*}'), 1)
        with troupe.connect(f"http://127.0.0.1:{self.api().port}") as client:
            with self.assertRaises(troupe.Quarantined):
                client.recipe("shop").run()

        self.assertEqual(self.api().delete(STORE).outcome, (401, "no_auth"))
        self.assertEqual(self.api().post("/quarantines/resume", {"name": "x"}).status, 404)
        resumed = self.troupe("recipe", "resume", "shop")
        self.assertEqual(resumed.returncode, 0, resumed)
        self.await_states()
        self.api().call("shop", "run").ok()
        wait_until(lambda: any(re.search("resume_recipe.*shop", path.read_text())
                               for path in self.file.parent.rglob("audit-*")), "the audit record")
        closed = {"acl": [{"scheme": "world", "id": "anyone", "permissions": "r"}]}
        self.api().put("/tree/?acl", closed).ok()
        self.assertEqual(self.api(self.ensemble.running[0]).post(
            "/quarantines/resume", {"name": "shop"}).json["code"], "no_auth")
        self.api().as_user(SUPER).post("/quarantines/resume", {"name": "/shop"}).ok()

    def test_a_client_that_retries_a_hanging_method_costs_one_member(self):
        api = self.api()

        def is_suspended():
            return "is suspended" in api.call("shop", "run", fault="block").json["detail"]
        wait_until(is_suspended, "the suspension")
        self.bury_leader(signal.SIGABRT)
        for member in self.ensemble.running:
            self.assertNotIn("recipe_slow plugin=unstable",
                             self.ensemble.log_path(member).read_text())
        stall = next(fault for fault in self.api().get(STORE).ok().json["faults"]
                     if (fault["name"], fault["outcome"]) == ("run", "slow"))
        self.assertGreaterEqual(stall["repeated_ms"] - stall["time_ms"], 2000)

    def test_a_method_that_stalls_two_members_is_suspended(self):
        def is_suspended():
            self.leader = self.ensemble.wait()
            answer = self.api().call("shop", "run", fault="wait-2500")
            return "is suspended: it stalled" in answer.json.get("detail", "")
        wait_until(is_suspended, "the suspension", DEADLINE_S)
        self.leader = self.ensemble.wait()
        self.api().call("shop", "other").ok()

    def test_a_parked_timer_fires_after_a_rolling_upgrade(self):
        self.api().call("shop", "arm", fault="bus", delay_ms=200).ok()
        self.bury_leader(signal.SIGBUS)
        self.leader = self.ensemble.start_all()
        self.await_states(("alarm", "parked"))
        self.file.write_text(self.file.read_text().replace(os.environ["UNSTABLE_PLUGIN"],
                                                           os.environ["FIXED_PLUGIN"]))
        for member in self.ensemble.running:
            self.assertEqual(self.ensemble.end(member, signal.SIGTERM), 0)
            self.leader = self.ensemble.start_all()
        self.await_states()
        wait_until(lambda: self.api().get("/tree/shop/alarm").status == 200, "the timer")

    def test_a_resume_needs_force_while_a_voter_is_missing(self):
        self.api().call("shop", "run", fault="divide")
        victim = self.leader
        self.bury_leader(signal.SIGFPE)
        refused = self.troupe("recipe", "resume", "shop")
        self.assertEqual(refused.returncode, 3, refused)
        self.assertRegex(refused.stderr, f"member {victim} does not serve.*--force")
        self.assertEqual(self.api().post("/quarantines/resume", {"name": "shop"}).outcome,
                         (409, "quorum_at_risk"))
        self.await_states(("run", "suspended"))
        self.assertIn("Resumed the method run",
                      self.troupe("recipe", "resume", "shop", "--force").stdout)
        self.api().post("/quarantines/resume", {"name": "shop", "force": True}).ok()

        wait_until(lambda: self.states(self.leader) == set(), "the resume")
        with subprocess.Popen(self.command("call", "/shop", "run", "fault=divide"),
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as caller:
            self.assertEqual(self.ensemble.wait_for_end(self.leader), -signal.SIGFPE)
            caller.kill()
        wait_until(lambda: re.search(r"(?s)critical \[quorum\].*run of /shop .*unstable 1.0.0",
                                     self.troupe("doctor").stdout), "the plugin's name")

    def test_an_upgraded_follower_shows_and_ends_the_quarantines_of_the_leader(self):
        self.api().call("shop", "run", fault="divide")
        self.bury_leader(signal.SIGFPE)
        upgraded, = set(self.ensemble.members) - set(self.ensemble.running)
        self.file.write_text(self.file.read_text().replace(os.environ["UNSTABLE_PLUGIN"],
                                                           os.environ["FIXED_PLUGIN"]))
        self.ensemble.start_all()

        def output(*words):
            server = f"127.0.0.1:{self.ensemble.native_ports[upgraded]}"
            return subprocess.run([servers.troupe_program(), "--server", server, *words], text=True,
                                  stdout=subprocess.PIPE, timeout=DEADLINE_S).stdout
        wait_until(lambda: "  run (call_refused in 1.0.0)\n" in output("recipe", "list"), "the row")
        self.assertRegex(output("doctor"), r"run of /shop is refused .*\n.*get a fixed version")
        self.assertEqual(output("recipe", "resume", "shop"),
                         "Resumed the method run of /shop (plugin unstable 1.0.0)\n")
        self.await_states()

    def test_doctor_advises_to_wait_after_a_stall(self):
        self.api().call("shop", "run", fault="stall-1500")
        wait_until(lambda: re.search(r"after a stall .*\n  do: wait: this ends by itself",
                                     self.troupe("doctor").stdout), "the advice")

    def test_a_lock_stays_held_and_is_released_while_acquire_is_quarantined(self):
        follower = min(set(self.ensemble.running) - {self.leader})
        holder = subprocess.Popen(
            [servers.troupe_program(), "--server",
             f"127.0.0.1:{self.ensemble.native_ports[follower]}", "lock", "/locks/a", "--",
             "head", "-n1"], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.enterContext(holder)
        self.addCleanup(holder.kill)
        api = self.api(follower)
        session = api.session()
        token = session.acquire("/locks/b").token
        wait_until(lambda: api.claims("/locks/a"), "the holder")
        sample = json.loads((servers.ROOT / "test/frozen/quarantine.json").read_text())
        version = self.ensemble.http(follower).json("/status")["plugins"]["lock"]
        for fault in sample["faults"]:
            fault["version"] = version
        api.as_user(SUPER).put(STORE, json.dumps(sample).encode()).ok()
        self.ensemble.end(self.leader)
        self.leader = self.ensemble.wait()
        self.assertEqual(self.api(follower).session().acquire("/locks/c").outcome, QUARANTINED)
        session.call("locks", "release", path="/locks/b", token=token).ok()
        self.assertEqual(api.claims("/locks/b"), [])
        refusals = r'troupe_recipe_calls_refused_total{.*"/locks",reason="quarantined".*}'
        wait_until(lambda: self.metric(refusals) > 2, "the holder's attempts to renew its lease")
        holder.communicate(b"done\n", DEADLINE_S)
        self.assertEqual((holder.returncode, api.claims("/locks/a")), (0, []))


class SingleServer(unittest.TestCase):

    def test_a_restart_does_not_meet_the_same_crash(self):
        port = free_port()
        server = servers.Troupe(servers.troupe_config("single.yaml"), {
            "native.listen": f"127.0.0.1:{port}"})
        self.addCleanup(server.remove)
        text = re.sub(r"(?m)^(plugins:.*|.*type: recipe\..*)\n", "",
                      pathlib.Path(server.config).read_text())
        server.config = server.folder / "unstable.yaml"
        server.config.write_text(text.replace("\ncomponents:\n", f"""
plugins: [ {{ path: {os.environ['UNSTABLE_PLUGIN']} }} ]
components:
  shop: {{ type: recipe.unstable, mount: /shop }}
"""))
        server.start()
        self.addCleanup(server.kill9)

        def command(*words):
            return [servers.troupe_program(), "--server", f"127.0.0.1:{port}", *words]

        def listing():
            return subprocess.run(command("recipe", "list"), capture_output=True, text=True,
                                  timeout=DEADLINE_S).stdout
        for words, state in ((("call", "/shop", "arm", "fault=segv"), "alarm (parked)"),
                             (("create", "/shop/hook-segv"), "change (quarantined)"),
                             (("call", "/shop", "other", "fault=end-segv"),
                              "on_session_end (parked)")):
            wait_until(lambda: "/shop" in listing(), "the recipe")
            with subprocess.Popen(command(*words), stdin=subprocess.DEVNULL,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as caller:
                self.assertEqual(server.process.wait(DEADLINE_S), -signal.SIGSEGV)
                caller.kill()
            server.kill9()
            server.start()
            wait_until(lambda: state in listing(), state)
            subprocess.run(command("call", "/shop", "run"), stdout=subprocess.DEVNULL,
                           timeout=DEADLINE_S, check=True)
        wait_until(lambda: not list(server.data_dir.glob("handler_fault.*")), "the notices' end")


class TokenCheck(unittest.TestCase):

    def test_a_quarantined_group_recipe_still_lets_clients_create_members(self):
        ensemble = Ensemble("ensemble-3.yaml", [f"native.super_digest={SUPER_DIGEST}"])
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        api = Api(ensemble.members[leader].http_port)
        wait_until(api.serves, "the API")
        api.call("groups", "configure", group="g", partitions=1).ok()
        sample = json.loads((servers.ROOT / "test/frozen/quarantine.json").read_text())
        for fault in sample["faults"]:
            fault.update(plugin="group", mount="/troupe/groups", kind="message", name="a message",
                         version=ensemble.http(leader).json("/status")["plugins"]["group"])
        api.as_user(SUPER).put(STORE, json.dumps(sample).encode()).ok()
        wait_until(lambda: api.call("groups", "list").outcome == QUARANTINED, "the quarantine")
        api.put("/tree/troupe/groups/g/member", b"").ok()


if __name__ == "__main__":
    main()
