#!/usr/bin/python3
"""`troupe call`: the lock and the scheduler through JSON, as their schemas define it."""

import json
import os
import signal
import subprocess
import unittest

from support import servers, wire
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ensemble import Ensemble


class Shell:
    """A `troupe shell`, whose session lasts over several calls."""

    def __init__(self, case, addresses):
        self._process = subprocess.Popen(
            [servers.troupe_program(), "--server", addresses, "--json", "shell", "--keep-going"],
            text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        case.addCleanup(self._process.communicate, timeout=DEADLINE_S)
        case.addCleanup(self._process.kill)

    def send_line(self, line):
        self._process.stdin.write(line + "\n")
        self._process.stdin.flush()

    def send(self, recipe, method, **params):
        self.send_line(f"call {recipe} {method} '{json.dumps(params)}'")

    def receive(self):
        """Returns the results, or the error message."""
        line = self._process.stdout.readline()
        return json.loads(line) if line.startswith("{") else line

    def call(self, recipe, method, **params):
        self.send(recipe, method, **params)
        return self.receive()

    def acquire(self, path, **params):
        return self.call("locks", "acquire", locks=[{"path": path}], **params)


class Calls(CommandCase):

    def claims(self, path):
        return self.json("call", "locks", "claims", f"path={path}")["claims"]

    def test_recipes_and_methods_are_listed_with_their_doc_comments(self):
        self.assertRegex(self.troupe("call").stdout, r"locks\s+recipe.lock\s+/troupe/locks")
        self.assertIn("claims path=\n    Lists the holders and waiters",
                      self.troupe("call", "locks").stdout)
        methods = {one["name"]: one for one in self.json("call", "/troupe/locks")["methods"]}
        self.assertTrue(methods["acquire"]["doc"].startswith("Takes all of these locks"))
        self.assertTrue(all(one["doc"] for one in methods.values()))
        self.assertTrue(methods["release"]["needs_session"])
        self.assertFalse(methods["claims"]["needs_session"])

    def test_help_is_general_without_a_recipe_and_shows_the_fields_of_a_method(self):
        self.assertIn("KEY=VALUE", self.troupe("--server", "127.0.0.1:1", "call", "--help").stdout)
        shown = self.troupe("call", "locks", "acquire", "--help").stdout
        self.assertIn("kind (exclusive|write|read|leader)", shown)
        self.assertIn("The fencing token.", shown)
        self.assertEqual(self.json("call", "locks", "acquirePermits", "-h")["name"],
                         "acquire_permits")

    def test_the_shell_completes_recipes_methods_and_keys(self):
        self.expect_completion("call lo", "locks")
        self.expect_completion("call locks cla", "claims")
        self.expect_completion("call locks claims pa", "path=")

    def test_mistakes_are_usage_errors_with_a_suggestion(self):
        for words, message in (
                (["lock"], 'did you mean "locks"?'),
                (["locks", "claim"], 'did you mean "claims"?'),
                (["locks", "claims", "paht=/a"], 'did you mean "path"?'),
                (["locks", "claims", "/a"], "is not KEY=VALUE"),
                (["locks", "claims", "path=/a", "path=/b"], "path is given twice"),
                (["queues", "take", '{"queue":"a","queue":"b"}'], '"queue" twice'),
                (["queues", "take", '{"queue":"a","queue":"b"}', "--wait", "1s"], '"queue" twice'),
                (["locks", "acquire", 'locks={"path":"/a","path":"/b"}'], '"path" twice'),
                (["locks", "claims", '{"path":'], "not valid JSON"),
                (["locks", "resize", "permits=many"], "permits: expected an integer"),
                (["locks", "acquire", "locks=" + "[" * 50000 + "]" * 50000], "nested too deeply")):
            with self.subTest(words=words[:2]):
                self.assertIn(message, self.troupe("call", *words, code=2).stderr)

    def test_a_refusal_of_the_recipe_has_exit_code_3_and_its_code(self):
        done = self.troupe("call", "locks", "claims", "path=/a", code=3)
        self.assertIn("(bad_path)", done.stderr)

    def test_a_lock_lasts_until_its_release_or_the_end_of_the_session(self):
        path = "/troupe/locks/lasting"
        wanted = ("call", "locks", "acquire", f'locks={{"path":"{path}"}}')
        holder, waiter = Shell(self, self.native), Shell(self, self.native)
        token = holder.acquire(path, data="é")["locks"][0]["token"]
        self.assertEqual([(one["token"], one["data"]) for one in self.claims(path)], [(token, "é")])
        self.assertIn("(busy)", self.troupe(*wanted, code=3).stderr)
        self.assertIn("(timed_out)", self.troupe(*wanted, "--wait", "20ms", code=3).stderr)
        self.assertIn("(not_held)", waiter.call("locks", "release", path=path, token=token))

        waiter.send("locks", "acquire", locks=[{"path": path}], wait_ms=-1)
        self.assertEqual(holder.call("locks", "release", path=path, token=token),
                         {"released": True})
        later = waiter.receive()["locks"][0]["token"]
        self.assertGreater(int(later), int(token))

        waiter.send("locks", "await_revoke", path=path, token=later, wait_ms=-1)
        self.troupe("call", "locks", "revoke", f"path={path}", f"token={later}", "force=true")
        self.assertIn("(not_held)", waiter.receive())
        self.troupe(*wanted)
        self.assertEqual(self.claims(path), [])


@unittest.skipIf(os.environ.get("TROUPE_WITHOUT_SCHEDULER"), "built without the scheduler")
class Scheduler(CommandCase):

    def test_a_worker_runs_a_job_through_json_alone(self):
        job = {"name": "etl", "overlap": "forbid", "tasks": [
            {"name": "fetch", "payload_base64": "/wA=", "labels": ["ssd"], "timeout_ms": 60000},
            {"name": "pack", "payload": "tar", "depends_on": ["fetch"], "for_each": "fetch",
             "max_attempts": 5}]}
        self.troupe("call", "tasks", "define_job", json.dumps({"job": job}))
        self.assertIn("max_attempts: 5", self.troupe("tasks", "show", "etl").stdout)
        started = self.json("call", "tasks", "start_run", "job=etl", "key=1", "parameters=2")
        self.assertEqual(started, {"run": "k-1", "started": True, "waiting": "",
                                   "reused_key": False, "used_default": False})
        worker = Shell(self, self.native)
        self.assertIn("not a valid name",
                      worker.call("tasks", "register", worker="w", jobs=["*"], labels=["a\nb: c"]))
        self.assertEqual(
            worker.call("tasks", "register", worker="w", jobs=["*"], slots=2, labels=["ssd"]), {})

        def next_task():
            return worker.call("tasks", "poll", worker="w", wait_ms=60000)["assignments"][0]

        def report(task, **fields):
            one = {key: task[key] for key in ("name", "attempt", "fence")} | fields
            return worker.call("tasks", "report", worker="w", reports=[one])["replies"]

        fetch = next_task()
        self.assertEqual((fetch["task"], fetch["payload_base64"], fetch["timeout_ms"]),
                         ("fetch", "/wA=", 60000))
        self.assertEqual(report(fetch, fence="0"), ["invalid"])
        self.assertEqual(report(fetch, state="succeeded", output="42", items=["x"]), ["accepted"])
        pack = next_task()
        self.assertEqual((pack["task"], pack["item"]), ("pack~0", "x"))
        inputs = worker.call("tasks", "describe_task", job="etl", run="k-1", task="pack~0")
        self.assertEqual((inputs["payload"], inputs["parameters"], inputs["depends_on"]),
                         ("tar", "2", ["fetch"]))
        self.assertEqual(report(pack, state="failed", output="no space", retry=False), ["accepted"])

        run = self.json("call", "tasks", "describe_run", "job=etl", "run=k-1")
        tasks = {one["task"]: one for one in run["tasks"]}
        self.assertEqual((run["summary"]["state"], tasks["pack~0"]["state"]), ("failed", "dead"))
        self.assertEqual([(one["worker"], one["error"]) for one in tasks["pack~0"]["attempts"]],
                         [("w", "no space")])
        task = ("call", "tasks", "describe_task", "job=etl", "run=k-1")
        self.assertEqual(self.json(*task, "task=fetch")["result"], "42")
        self.assertIn("no task other", self.troupe(*task, "task=other", code=3).stderr)
        self.troupe("setacl", "/troupe/tasks/runs/etl/k-1/fetch", "world:anyone:wa")
        self.assertIn("NOAUTH", self.troupe(*task, "task=fetch", code=3).stderr)
        listed = self.json("call", "tasks", "list_runs", "state=failed")["runs"]
        self.assertEqual([one["run"] for one in listed], ["k-1"])


class LaggingFollower(unittest.TestCase):

    def test_a_read_sees_a_write_through_another_member(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        follower = leader % 3 + 1
        writer = wire.Wire.open(ensemble.address(leader))
        self.addCleanup(writer.close)
        writer.ok(wire.create("/value", b"first"))
        reader = Shell(self, f"127.0.0.1:{ensemble.native_ports[follower]}")
        for value in "abc":
            reader.send_line("get /value")
            reader.receive()
            ensemble.send(follower, signal.SIGSTOP)
            for data in (*[b"x" * 500_000] * 10, value.encode()):
                writer.ok(wire.set_data("/value", data))
            reader.send_line("get /value")
            ensemble.send(follower, signal.SIGCONT)
            self.assertEqual(reader.receive()["data"][:10], value)


class LeaderChange(unittest.TestCase):

    def test_a_session_releases_its_lock_and_permits_under_the_next_leader(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        first, second = (f"127.0.0.1:{port}" for number, port in ensemble.native_ports.items()
                         if number != leader)
        holder, other = Shell(self, first), Shell(self, second)
        lock, pool = "/troupe/locks/a", {"path": "/troupe/locks/pool", "count": 2, "permits": 2}
        token = holder.acquire(lock, owner="a")["locks"][0]["token"]
        permits = holder.call("locks", "acquire_permits", **pool)["locks"][0]["token"]
        self.assertEqual({holder.acquire(lock, owner="a")["locks"][0]["token"] for _ in range(5)},
                         {token})
        self.assertEqual(ensemble.facts(leader, "locks")["leases"], "3", "re-entries share a lease")

        ensemble.end(leader)
        ensemble.wait()
        self.assertIn("(busy)", other.acquire(lock))
        self.assertIn("(busy)", other.call("locks", "acquire_permits", **pool))
        self.assertEqual(holder.call("locks", "release", path=lock, token=token),
                         {"released": True})
        self.assertEqual(holder.call("locks", "release_permits", path=pool["path"], token=permits),
                         {"released": True})
        self.assertGreater(int(other.acquire(lock)["locks"][0]["token"]), int(token))
        self.assertIn("locks", other.call("locks", "acquire_permits", **pool))


if __name__ == "__main__":
    main()
