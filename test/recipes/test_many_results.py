#!/usr/bin/python3
"""Results and lists of a job with thousands of runs, keys of any text, and `rerun_failed`."""

import hashlib
import subprocess
from typing import Any

from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ports import free_port
from support.servers import troupe_program, wait_until

RUNS = 8_100
BATCH = 100
KEPT = 4_000
OTHER_BYTES = 500_000


class ResultCase(CommandCase):
    api: Api

    def setUp(self) -> None:
        super().setUp()
        wait_until(self.api.serves, "the API")

    def call(self, method: str, caller: Any = None, **parameters: Any) -> Any:
        return (caller or self.api).call("tasks", method, **parameters).ok().json

    def hire(self, job: str) -> None:
        self.define(job, {"name": "a", "max_attempts": 1})
        self.worker = self.api.session()
        self.call("register", self.worker, worker=job, slots=BATCH, jobs=[job])

    def start_worker(self, job: str) -> None:
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--shell", "--job", job], env=self.environment,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)

    def execute(self, job: str, count: int, state: str = "succeeded", output: str = "") -> None:
        while count > 0:
            tasks = self.call("poll", self.worker, worker=job, wait_ms=20_000)["assignments"]
            self.assertTrue(tasks)
            self.call("report", self.worker, worker=job, reports=[
                {"name": task["name"], "attempt": task["attempt"], "fence": task["fence"],
                 "state": state, "output": output} for task in tasks])
            count -= len(tasks)


class ManyResults(ResultCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}", "tree.max_bytes": "28MiB"}

    def metric(self, name: str) -> float:
        lines = self.api.page("/metrics").body.decode().splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(name))

    def is_archived(self, key: str) -> bool:
        return bool(self.call("describe_run", job="many", run=f"k-{key}")["summary"]["archived"])

    def test_results_stay_until_other_data_needs_the_room(self) -> None:
        self.hire("many")
        # The newest batch sorts first. Events start many runs with one request.
        keys = [f"{999 - number // BATCH}-{number % BATCH:02}" for number in range(RUNS)]
        for first in range(0, RUNS, BATCH):
            self.api.txn(*({"op": "create", "path": f"/troupe/tasks/events/many/{key}"}
                           for key in keys[first:first + BATCH])).ok()
            self.execute("many", BATCH, output="x" * 1_500)
        self.call("start_run", job="many", key="0")
        self.execute("many", 1, "failed")
        with self.subTest("the results last"):
            self.assertEqual(self.call("list_runs", job="many", limit=1)["runs"][0]["run"], "k-0")
            self.call("describe_task", job="many", run=f"k-{keys[0]}", task="a")
        with self.subTest("the lists have the newest runs"):
            [job] = self.call("list_jobs")["jobs"]
            self.assertEqual((job["runs"][0]["run"], job["runs"][0]["state"]), ("k-0", "failed"))
            runs = self.call("describe_job", job="many")["summary"]["runs"]
            self.assertEqual([run["run"][2:] for run in runs[1:]], keys[:-100:-1])
            self.assertEqual([run["key"] for run in self.call(
                "list_runs", job="many", newest_first=True, limit=3)["runs"]], ["0", *keys[:-3:-1]])

        self.server.stop()
        self.server.start()
        wait_until(self.api.serves, "the API")
        self.assertFalse(self.is_archived(keys[0]))
        # This is more than the free room, and arrives faster than the scheduler evicts.
        free = self.metric("troupe_tree_max_bytes") - self.metric("troupe_tree_size_bytes")
        for number in range(int(free) // OTHER_BYTES + 3):
            self.api.txn({"op": "create", "path": f"/other-{number}",
                          "data": "x" * OTHER_BYTES}).ok()
        wait_until(lambda: self.is_archived(keys[0]), "the eviction")
        error = self.api.call("tasks", "describe_task", job="many", run=f"k-{keys[0]}", task="a")
        self.assertIn("room was short", str(error.json))
        self.assertFalse(self.call("start_run", job="many", key=keys[0])["started"])
        self.assertFalse(self.is_archived(keys[-KEPT]) or self.is_archived("0"))


class EvictedFailures(ResultCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}", "tree.max_bytes": "2MiB"}

    def test_doctor_and_rerun_count_the_failed_runs_that_lacked_room(self) -> None:
        self.hire("lossy")
        for key in range(30):
            self.call("start_run", job="lossy", key=str(key), parameters="x" * 60_000)
        self.execute("lossy", 30, "failed")
        # A new definition makes the leader measure the job now, and not within a minute.
        self.define("lossy", {"name": "a", "max_attempts": 2})

        def doctor() -> str:
            return subprocess.run([troupe_program(), "doctor"], env=self.environment, text=True,
                                  capture_output=True, check=False).stdout

        wait_until(lambda: "can no longer be repaired" in doctor(), "the finding")
        reply = self.call("rerun_failed", job="lossy")
        self.assertEqual(reply["runs"] + reply["evicted"], 30)
        count = f"{reply['evicted']} failed runs"
        self.assertIn(f"{count} cannot be repaired",
                      self.troupe("tasks", "rerun", "lossy", "--failed").stderr)
        wait_until(lambda: f"{count} can no longer be repaired" in doctor(), "the count")


class KeysAndRepairs(ResultCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}"}

    def test_every_method_accepts_the_key(self) -> None:
        self.hire("keys")
        key = 'order:17/"ü" a@b.c'
        name = "h-" + hashlib.sha256(key.encode()).hexdigest()[:32]
        self.assertEqual(self.call("start_run", job="keys", key=key)["run"], name)
        self.execute("keys", 1, "failed")
        for run in (f"k-{key}", name):
            summary = self.call("describe_run", job="keys", run=run)["summary"]
            self.assertEqual((summary["run"], summary["key"]), (name, key))
            details = self.call("describe_task", job="keys", run=run, task="a")
            self.assertEqual(details["key"], key)
            self.call("read_log", job="keys", run=run, task="a")
            self.assertEqual(self.call("rerun", job="keys", run=run)["tasks"], 1)
            self.execute("keys", 1, "failed")
        self.call("control", action="delete_run", job="keys", run=f"k-{key}")
        self.assertEqual(self.call("list_runs", job="keys")["runs"], [])

    def test_a_command_gets_the_key_and_the_tenant(self) -> None:
        self.define("shell", {"name": "a", "command": 'echo "$TROUPE_KEY,$TROUPE_TENANT"'})
        self.call("start_run", job="shell", key="$(id) a:b", tenant="acme gmbh")
        self.start_worker("shell")
        wait_until(lambda: self.call("list_runs", job="shell", state="succeeded")["runs"], "a run")
        self.assertEqual(self.troupe("tasks", "result", "shell", "latest", "a").stdout,
                         "$(id) a:b,acme gmbh\n")

    def test_the_repair_of_all_runs_outlasts_a_restart(self) -> None:
        self.hire("repair")
        for key in "abcde":
            self.call("start_run", job="repair", key=key)
        self.execute("repair", 5, "failed")
        self.define("repair", {"name": "a", "max_attempts": 1}, max_active=2)
        self.assertEqual(self.call("rerun_failed", job="repair")["runs"], 5)
        self.assertEqual(len(self.call("list_runs", job="repair", state="active")["runs"]), 2)
        self.server.stop()
        self.server.start()
        wait_until(self.api.serves, "the API")
        self.execute("repair", 5, "failed")
        for key in "abcde":
            run = self.call("describe_run", job="repair", run=f"k-{key}")
            self.assertEqual((run["summary"]["state"], len(run["tasks"][0]["attempts"])),
                             ("failed", 2))


if __name__ == "__main__":
    main()
