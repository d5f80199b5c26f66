#!/usr/bin/python3
"""Three members change their release and raise their level, while runs wait and execute.

The workers and submitters are those of the previous release: its Python library, its commands, and
the kazoo worker of its manual.
"""

import itertools
import json
import re
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

from support import servers
from support.api import Api
from support.case import Worker, main
from support.ensemble import Ensemble
from support.recipe_load import Caller
from support.release import (PREVIOUS_LEVEL, PREVIOUS_PROGRAM, PREVIOUS_RELEASE, PROGRAM_LEVEL,
                             SUPER_USER, make_leader, marked_level, previous_files, upgrades_from)
from support.secure import environment
from support.task_worker import POLL_MS, TaskWorker, keys_of

DEADLINE_S = 120
PAUSE_S = 0.1
TASKS = {"library": {}, "shell": {"command": 'printf %s "$TROUPE_PARAMETERS"'},
         "shout": {"payload": "hello"}}
COSTS = [{"name": "north", "amount": 0}]
LIBRARY_WORKER = """import sys, troupe
with troupe.connect(sys.argv[1]) as client:
    client.worker(jobs=["library"], slots=4)(lambda task: task.parameters()).run()
"""
LIBRARY_USER = """import sys, troupe
with troupe.connect(sys.argv[1], timeout=60) as client:
    run, = client.job("library").start_many([sys.argv[2]], key=str)
    assert run.result(timeout=100) == sys.argv[2].encode()
"""


@upgrades_from(PREVIOUS_RELEASE)
class JobUpgrade(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=[SUPER_USER])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.programs = dict.fromkeys(self.ensemble.ports, PREVIOUS_PROGRAM)
        self.ensemble.start_all()
        members = self.ensemble.members.values()
        self.http = ",".join(f"127.0.0.1:{member.http_port}" for member in members)
        self.variables = environment({
            "PYTHONPATH": previous_files(self, "runtime/client/python"),
            "TROUPE_SERVER": ",".join(f"127.0.0.1:{member.native_port}" for member in members)})
        self.callers = []
        self.call = self.session()
        self.keys, self.started = itertools.count(), []
        self.kazoo_worker = None

    def session(self):
        self.callers.append(caller := Caller(self.ensemble))
        return lambda method, **fields: caller.call(f"tasks/{method}", **fields)

    def spawn(self, *command):
        process = self.enterContext(subprocess.Popen(
            command, env=self.variables, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def keep_kazoo_worker(self):
        """The manual's worker ends when it loses its connection, so a service manager would
        restart it."""
        if self.kazoo_worker is None or self.kazoo_worker.poll() is not None:
            page = (previous_files(self, "docs/reference") / "workers.md").read_text("utf-8")
            [code] = [block for block in re.findall(r"```python\n(.*?)```", page, re.DOTALL)
                      if "jobs: shout" in block]
            self.kazoo_worker = self.spawn(sys.executable, "-B", "-c",
                                           code.replace("127.0.0.1:2181", self.ensemble.hosts))

    def old_command(self, *words):
        return subprocess.run([PREVIOUS_PROGRAM, "tasks", *words], env=self.variables, text=True,
                              stdout=subprocess.PIPE, timeout=DEADLINE_S, check=False)

    def levels(self):
        return {marked_level(member.data_dir) for member in self.ensemble.members.values()}

    def upgrade(self, number):
        self.assertEqual(self.ensemble.end(number, signal.SIGTERM), 0)
        self.ensemble.programs[number] = servers.troupe_program()
        self.ensemble.start_all()

    def kill_leader(self):
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.ensemble.start_all()

    def define(self, job, task=None):
        self.call("define_job", job={"name": job, "backlog": 100_000, "worker_grace_ms": 2000,
                                     "tasks": [{"name": "t", **(task or {})}]})

    def start(self, call, job):
        key = str(next(self.keys))
        self.assertTrue(call("start_run", job=job, key=key, parameters=key)["started"])
        self.started.append((job, key))
        return key

    def submit(self, stopping):
        """This thread also keeps the test's sessions alive."""
        call = self.session()
        for turn in itertools.count():
            if stopping.wait(PAUSE_S):
                return
            self.callers[turn % len(self.callers)].post("/sessions/keepalive", {})
            for job in TASKS:
                self.start(call, job)

    def await_result(self, job, key):
        def has_ended():
            self.keep_kazoo_worker()
            return self.call("describe_run", **run)["summary"]["state"] != "active"
        run = {"job": job, "run": f"k-{key}"}
        servers.wait_until(has_ended, f"the end of {run}", DEADLINE_S, PAUSE_S)
        task = self.call("describe_task", **run, task="t")
        self.assertEqual((task["state"], task["result"]),
                         ("succeeded", "HELLO" if job == "shout" else key), (run, task))

    def use_old_clients(self):
        """Only the old commands may fail, and only at the new level."""
        subprocess.run([sys.executable, "-B", "-c", LIBRARY_USER, self.http, str(next(self.keys))],
                       env=self.variables, timeout=DEADLINE_S, check=True)
        self.await_result("shout", self.start(self.call, "shout"))
        must_work, key = self.levels() == {PREVIOUS_LEVEL}, str(next(self.keys))
        start = self.old_command("run", "shell", "--key", key, "--parameters", key)
        if start.returncode == 0 or must_work:
            self.assertEqual(start.returncode, 0)
            self.started.append(("shell", key))
        if must_work:
            self.await_result("shell", key)
            self.check_old_result("shell", key, must_work)
        self.await_result("library", key := self.start(self.call, "library"))
        self.check_old_result("library", key, must_work)

    def check_old_result(self, job, key, must_work):
        shown = self.old_command("result", job, f"k-{key}", "t")
        if shown.returncode == 0 or must_work:
            self.assertEqual((shown.returncode, shown.stdout.strip()), (0, key))

    def hold_a_task_and_a_backlog(self):
        """One task runs from the first step to the last, and each step completes a waiting run."""
        self.define("held")
        self.call("start_run", job="held", key="first")
        keeper = TaskWorker(self.session(), "keeper", jobs=["held"])
        running = keeper.poll(POLL_MS)
        keeper.report(running, "running")
        keys = [f"waiting{number:02}" for number in range(60)]
        self.call("start_runs", job="held", runs=[
            {"key": key, "tenant": f"t{number % 3}", "priority": number % 4}
            for number, key in enumerate(keys)])
        worker, completed = TaskWorker(self.session(), "stepper", jobs=["held"]), []
        while (yield) != "finish":
            self.assertEqual([task["fence"] for task in keeper.poll()], [running[0]["fence"]])
            completed += worker.complete(1)
        keeper.leave()
        keeper.report(running)
        [task] = self.call("describe_run", job="held", run="k-first")["tasks"]
        self.assertEqual([attempt["reason"] for attempt in task["attempts"]], ["completed"])
        completed += worker.complete(len(keys) - len(completed))
        yield self.assertCountEqual(keys_of(completed), keys)

    def pass_a_backlog_to_an_old_leader(self):
        """The new leader leaves two backlogs. In one, no run is active and no task is ready."""
        keys = [f"{number:02}" for number in range(30)]
        for job in ("begun", "untouched"):
            self.define(job)
            self.call("start_runs", job=job, runs=[{"key": key, "tenant": key[-1]} for key in keys])
        worker = TaskWorker(self.session(), "early", jobs=["begun"])
        completed = worker.complete(5)
        last = worker.poll(POLL_MS)
        worker.leave()
        worker.report(last)
        self.kill_leader()
        self.assertEqual(self.ensemble.programs[self.ensemble.wait()], PREVIOUS_PROGRAM)
        for job, done in (("begun", completed + last), ("untouched", [])):
            worker = TaskWorker(self.session(), f"late-{job}", jobs=[job])
            self.assertCountEqual(keys_of(done + worker.complete(len(keys) - len(done))), keys)

    def refuse_new_fields(self, leader, reason):
        """Member 1 is upgraded. The leader must refuse its calls, and not drop their new fields."""
        make_leader(self.ensemble, leader)
        api = Api(self.ensemble.http(1).port)
        self.define("placed", {"costs": COSTS})
        servers.wait_until(lambda: api.post("/recipes/tasks/list_jobs", {}).status == 200,
                           "member 1 to reach the leader", DEADLINE_S, PAUSE_S)
        before = api.post("/recipes/tasks/describe_job", {"job": "placed"}).ok().json
        calls = [("define_job", {"job": {"name": "placed", "backlog": 10, "tenant_limit": 2,
                                         "tasks": [{"name": "t"}]}})]
        for field in ({"labels": ["cooled"]}, {"costs": COSTS}, {"patience_ms": 1000}):
            calls += [("start_run", {"job": "placed", "key": "a", **field}),
                      ("start_runs", {"job": "placed", "runs": [{"key": "a", **field}]})]
        for method, fields in calls:
            response = api.post(f"/recipes/tasks/{method}", fields)
            self.assertEqual(response.outcome, (501, "unimplemented"), (method, fields))
            self.assertIn(reason, response.json["detail"])
        self.assertEqual(api.post("/recipes/tasks/describe_job", {"job": "placed"}).json, before)

    def use_new_commands(self):
        """The commands are upgraded with member 1, while member 3 leads with the old release."""
        def tasks(*words, text=None, status=0):
            done = subprocess.run([servers.troupe_program(), "tasks", *words], env=variables,
                                  input=text, text=True, capture_output=True, timeout=DEADLINE_S,
                                  check=False)
            self.assertEqual(done.returncode, status, (words, done.stderr))
            return done.stdout + done.stderr
        make_leader(self.ensemble, 3)
        variables = {**self.variables,
                     "TROUPE_SERVER": f"127.0.0.1:{self.ensemble.members[1].native_port}"}
        job = {"name": "daily", "backlog": 10, "tasks": [
            {"name": "t", "command": 'echo "got $TROUPE_PARAMETERS"', "max_attempts": 1}]}
        tasks("define", "-", text=json.dumps(job))
        job["tasks"][0]["command"] += '; test "$TROUPE_PARAMETERS" != bad'
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump(job, file)
            file.flush()
            tasks("apply", file.name)
        self.assertIn("!= bad", tasks("show", "daily"))
        self.assertIn("daily", tasks("jobs"))
        tasks("run", "daily", "--key", "unwanted")
        self.assertIn("daily", tasks("waiting"))
        tasks("priority", "daily", "k-unwanted", "t", "5")
        tasks("cancel", "daily", "k-unwanted")

        worker = self.spawn(servers.troupe_program(), "worker", "--shell", "--job", "daily")
        tasks("run", "daily", "--key", "good", "--parameters", "good", "--wait")
        self.assertIn("daily", tasks("workers"))
        self.assertIn("k-good", tasks("runs", "daily"))
        self.assertIn("got good", tasks("result", "daily", "k-good"))
        self.assertIn("got good", tasks("logs", "daily", "k-good", "t"))
        self.assertIn("succeeded", tasks("explain", "daily", "k-good").lower())
        tasks("explain", "daily")
        tasks("run", "daily", "--key", "bad", "--parameters", "bad", "--wait", status=1)
        worker.terminate()
        worker.wait(DEADLINE_S)
        tasks("rerun", "daily", "k-bad")
        tasks("skip", "daily", "k-bad", "t")

        tasks("pause", "daily")
        tasks("run", "daily", "--key", "later", "--in", "1h")
        self.assertIn("k-later", tasks("runs", "daily", "--backlog"))
        tasks("resume", "daily")
        self.assertIn("would drop 1 run", tasks("delete", "daily", status=3))
        tasks("delete", "daily", "--force")
        self.assertEqual(self.ensemble.wait(), 3)

    def raise_level(self):
        self.upgrade(3)
        servers.wait_until(lambda: self.levels() == {PROGRAM_LEVEL}, "the new level", DEADLINE_S)

    def offer_a_task(self, old_worker):
        """The old worker has no rival until it has got a run of the new level, or has ended."""
        def is_taken():
            tasks = self.call("describe_run", job="shell", run=f"k-{key}").get("tasks")
            return tasks and tasks[0]["attempts"]
        key = str(next(self.keys))
        self.call("start_run", job="shell", key=key, parameters=key, priority=9)
        self.started.append(("shell", key))
        servers.wait_until(lambda: is_taken() or old_worker.poll() is not None,
                           "the old worker to take a task, or to end", DEADLINE_S, PAUSE_S)

    def test_no_task_is_lost(self):
        make_leader(self.ensemble, 3)
        for job, task in TASKS.items():
            self.define(job, task)
        shell = ("worker", "--shell", "--job", "shell", "--slots", "4")
        old_worker = self.spawn(PREVIOUS_PROGRAM, *shell)
        self.spawn(sys.executable, "-B", "-c", LIBRARY_WORKER, self.http)
        stopping = threading.Event()
        self.addCleanup(stopping.set)
        submitter, held = Worker(self.submit, stopping), self.hold_a_task_and_a_backlog()
        try:
            next(held)
            for action, *arguments in (
                    (self.upgrade, 1), (self.use_new_commands,),
                    (self.refuse_new_fields, 3, "the call sets an unknown field"),
                    (self.refuse_new_fields, 1, "needs feature level 9"),
                    (self.pass_a_backlog_to_an_old_leader,), (self.upgrade, 2),
                    (make_leader, self.ensemble, 2), (self.raise_level,),
                    (self.offer_a_task, old_worker), (self.kill_leader,)):
                print(f"step: {action.__name__}", file=sys.stderr)
                action(*arguments)
                next(held)
                self.use_old_clients()
            held.send("finish")
            stopping.set()
            submitter.finish(DEADLINE_S)
            self.spawn(servers.troupe_program(), *shell)
            for job, key in self.started:
                self.await_result(job, key)
            self.assertEqual(self.ensemble.ended(), [])
        except Exception:
            print(self.ensemble.tails(), file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
