#!/usr/bin/python3
"""The server's side of a program's `define` and of a run's `status`."""

import json
import pathlib
import re
import tempfile
from typing import Any

from support.case import main
from support.recipe_access import RecipeAccessCase
from support.servers import wait_until


def definition(name: str, attempts: int = 3, **task: Any) -> dict[str, Any]:
    return {"name": name, "tasks": [{"name": "main", "max_attempts": attempts, **task}]}


class ProgramCase(RecipeAccessCase):

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.access.enable()
        cls.root = cls.access.api()

    def call(self, method: str, **parameters: Any) -> Any:
        return self.root.call("tasks", method, **parameters).ok().json


class Define(ProgramCase):

    def define(self, name: str, attempts: int, caller: Any = None) -> Any:
        return (caller or self.root).call("tasks", "define_job", job=definition(name, attempts),
                                          by_program=True)

    def job_files(self, *jobs: dict[str, Any]) -> pathlib.Path:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for job in jobs:
            (folder / f"{job['name']}.json").write_text(json.dumps(job))
        return folder

    def test_old_and_new_code_define_in_turn(self) -> None:
        revisions = [self.define("rolling", attempts).ok().json["revision"]
                     for attempts in (3, 3, 5, 3, 5, 5)]
        self.assertEqual(revisions, [1, 1, 2, 3, 4, 4])
        wait_until(lambda: "job=rolling revision=4" in self.server.log(), "the last event")
        self.assertEqual(
            re.findall(r'scheduler_job_redefined .*job=rolling revision=(\d) user=(\w+) '
                       r'changes="task main: max_attempts: (.*)"', self.server.log()),
            [("2", "root", "3 -> 5"), ("3", "root", "5 -> 3"), ("4", "root", "3 -> 5")])

    def test_an_operators_change_stays_until_the_job_is_handed_over(self) -> None:
        self.define("tuned", 3).ok()
        self.call("control", action="pause_job", job="tuned")
        same, changed = (self.job_files(definition("tuned", count)) / "tuned.json"
                         for count in (3, 9))
        self.assertNotIn("hand-over", self.access.troupe("tasks", "define", str(same)).stderr)
        self.define("tuned", 4).ok()
        self.assertIn("hand-over", self.access.troupe("tasks", "define", str(changed)).stderr)
        self.assertEqual(self.define("tuned", 9).ok().json["revision"], 3)
        refused = self.define("tuned", 4)
        self.assertEqual(refused.outcome, (409, "bad_version"))
        self.assertIn("`troupe tasks hand-over tuned`", refused.json["detail"])
        self.access.troupe("tasks", "hand-over", "tuned")
        self.assertEqual(self.define("tuned", 4).ok().json["revision"], 4)
        self.assertTrue(self.call("describe_job", job="tuned")["summary"]["paused"])
        self.assertIn("no job", self.access.troupe("tasks", "hand-over", "absent", code=3).stderr)

    def test_prune_deletes_no_job_of_a_program(self) -> None:
        self.define("own", 3).ok()
        self.define("adopted", 3).ok()
        folder = self.job_files(*(definition(name) for name in ("moved", "adopted", "kept")))
        self.assertIn("a program has defined the job adopted",
                      self.access.troupe("tasks", "apply", str(folder), "--prune").stderr)
        for name in ("moved", "adopted"):
            self.define(name, 3).ok()
            self.assertIn("`troupe tasks apply`", self.define(name, 4).json["detail"])
        self.access.troupe("tasks", "hand-over", "moved")
        (folder / "moved.json").unlink()
        self.assertIn("0 deleted",
                      self.access.troupe("tasks", "apply", str(folder), "--prune").stdout)
        for name in ("own", "moved"):
            self.define(name, 4).ok()

    def test_an_identical_definition_needs_only_the_permission_to_read(self) -> None:
        reader = self.access.api(self.access.add_user("reader", "read /troupe/tasks/jobs"))
        stranger = self.access.api(self.access.add_user("stranger", "read /troupe/queues"))
        self.assert_denied(self.define("shared", 3, reader))
        self.define("shared", 3).ok()
        self.assertEqual(self.define("shared", 3, reader).ok().json["revision"], 1)
        self.assert_denied(self.define("shared", 4, reader))
        self.assert_denied(self.define("shared", 3, stranger))
        reader.call("tasks", "define_job", job=definition("shared", 3)).ok()


class Status(ProgramCase):

    def start(self, job: dict[str, Any], **options: Any) -> None:
        self.job = job["name"]
        self.call("define_job", job=job)
        self.call("start_run", job=self.job, key="a", **options)

    def status(self, caller: Any = None, run: str = "k-a") -> Any:
        return (caller or self.root).call("tasks", "describe_run", job=self.job, run=run).ok().json

    def expect(self, reason: str) -> None:
        wait_until(lambda: reason in self.status()["waiting"], reason)

    def register(self, **settings: Any) -> None:
        self.worker = self.root.session()
        self.worker.call("tasks", "register", worker=self.job, jobs=[self.job], **settings).ok()

    def report(self, **fields: Any) -> None:
        given, = wait_until(lambda: self.worker.call("tasks", "poll", worker=self.job).ok()
                            .json["assignments"], "the task")
        attempt = {name: given[name] for name in ("name", "attempt", "fence")}
        self.worker.call("tasks", "report", worker=self.job, reports=[attempt | fields]).ok()

    def test_the_reasons_of_a_ready_task(self) -> None:
        self.start(definition("ready", labels=["van"], pool="vans"))
        self.expect("task main waits for a worker: ")
        self.register()
        self.expect("a label is missing")
        self.call("set_pool", pool="vans", limit=0)
        self.expect("the pool vans is full (limit 0)")
        self.call("control", action="pause_all")
        self.expect("all jobs are paused")
        self.call("control", action="resume_all")
        self.call("control", action="pause_job", job="ready")
        self.expect("`troupe tasks resume ready`")
        self.call("control", action="pause_task", job="ready", run="k-a", task="main")
        self.expect("task main is paused")
        self.call("control", action="cancel_run", job="ready", run="k-a")
        self.assertEqual(self.status()["waiting"], "")

    def test_turns_delays_and_start_times(self) -> None:
        self.start(definition("turns", delay_ms=3_600_000) | {"overlap": "queue"})
        self.expect("task main has a delay until 20")
        self.call("start_run", job="turns", key="b")
        self.assertIn("run k-a is active", self.status(run="k-b")["waiting"])
        self.call("start_run", job="turns", key="c", start_at_ms=2_051_222_400_000,
                  parameters="later")
        booked = self.status(run="k-c")
        self.assertIn("2035-01-01", booked["waiting"])
        self.assertEqual(booked["parameters"], "later")

    def test_retry_later_is_no_failure(self) -> None:
        self.start(definition("later"))
        self.register()
        self.report(state="failed", retry_after_ms=3_600_000)
        self.expect("task main has asked to be retried at 20")

    def test_progress_and_parameters_need_the_permission_to_read_them(self) -> None:
        ten_years_ms = 315_000_000_000
        self.start(definition("busy", backoff_ms=ten_years_ms, max_backoff_ms=ten_years_ms),
                   parameters="order 17")
        self.register()
        self.report(state="running", output="3 of 4")
        reader = self.access.api(self.access.add_user("reader", "read /troupe/tasks/jobs/busy"))
        fields = ("waiting", "progress", "parameters")
        self.assertEqual([self.status(reader)[name] for name in fields], ["", "3 of 4", "order 17"])
        for znode in ("k-a/~params", "k-a"):
            self.access.troupe("setacl", f"/troupe/tasks/runs/busy/{znode}", "world:anyone:a")
        self.assertEqual([self.status(reader)[name] for name in fields], ["", "", ""])
        self.report(state="failed")
        self.expect("task main has failed, and its backoff lasts until 20")
        self.assertEqual(self.status()["progress"], "")


class StatedWork(ProgramCase):
    """The server refuses what it would otherwise ignore, cut or mix up."""

    def refusal(self, method: str, **parameters: Any) -> Any:
        response = self.root.call("tasks", method, **parameters)
        self.assertGreaterEqual(response.status, 400, response.body)
        return response.json

    def test_a_worker_names_its_jobs(self) -> None:
        refused = self.root.session().call("tasks", "register", worker="mailer")
        self.assertIn("names no jobs", refused.json["detail"])
        path = "/tree/troupe/tasks/workers/plain?ephemeral"
        self.assertEqual(self.root.session().put(path, b"slots: 1").status, 403)
        self.root.session().put(path, b"jobs: none").ok()

    def test_a_key_names_one_piece_of_work(self) -> None:
        self.call("define_job", job=definition("trips"))
        self.call("start_run", job="trips", key="a", parameters="Lima")
        error = self.refusal("start_run", job="trips", key="a", parameters="Oslo")
        self.assertEqual((error["status"], error["code"], error["path"]),
                         (409, "key_taken", "/troupe/tasks/runs/trips/k-a"))
        runs = [{"key": "b"}, {"key": "a", "parameters": "Oslo"}]
        self.assertEqual(self.call("start_runs", job="trips", runs=runs)["accepted"], 1)
        self.assertEqual(self.refusal("start_runs", job="trips", runs=runs[1:])["code"],
                         "key_taken")
        done = self.access.troupe("tasks", "run", "trips", "--key=a", "--parameters=Oslo", code=3)
        self.assertIn("has other parameters", done.stderr)

    def test_a_masked_result_cannot_be_read(self) -> None:
        self.call("define_job", job=definition("masked"))
        self.call("start_run", job="masked", key="a")
        worker = self.root.session()
        worker.call("tasks", "register", worker="masker", jobs=["masked"]).ok()
        [given] = worker.call("tasks", "poll", worker="masker",
                              wait_ms=20_000).ok().json["assignments"]
        report = {name: given[name] for name in ("name", "attempt", "fence")} | {
            "state": "succeeded", "output": "***.tmp", "note": "masked a secret in the result"}
        worker.call("tasks", "report", worker="masker", reports=[report]).ok()
        task = {"job": "masked", "run": "k-a", "task": "main"}
        self.assertEqual(self.refusal("describe_task", **task)["code"], "incomplete_result")
        details = self.call("describe_task", without_result=True, **task)
        self.assertEqual((details["state"], details["result"]), ("succeeded", ""))
        [ended] = self.call("await_runs", waiter="w", reset=True,
                            add=[{"job": "masked", "run": "k-a"}])["ended"]
        self.assertEqual(ended["summary"]["state"], "succeeded")
        self.assertNotIn("***", json.dumps(ended))

    def test_a_worker_must_not_mask_a_result_that_other_tasks_read(self) -> None:
        self.call("define_job", job={"name": "secret", "secrets": ["KEY"], "tasks": [
            {"name": "read", "command": "true"}, {"name": "discarded", "result": "none"},
            {"name": "last", "depends_on": ["read", "discarded"]}]})
        self.call("start_run", job="secret", key="a")
        for task, masking in (("read", "none"), ("discarded", "any"), ("last", "any")):
            details = self.call("describe_task", job="secret", run="k-a", task=task)
            self.assertEqual((details["masking"], details["stdout_masking"]), (masking, masking))

    def test_each_key_of_a_definition_takes_effect(self) -> None:
        job = definition("patient", backoff_ms=3_600_000)
        for _ in range(2):
            self.assertEqual(self.call("define_job", job=job, by_program=True)["revision"], 1)
        [task] = self.call("describe_job", job="patient")["definition"]["tasks"]
        self.assertEqual(task["max_backoff_ms"], 3_600_000)
        for change, error in (({"jitter_ms": 1}, "without a schedule"),
                              ({"name": ""}, "needs a name"), ({"tasks": [{}]}, "needs a name")):
            self.assertIn(error, self.refusal("define_job", job=job | change)["detail"])

    def test_a_pool_keeps_an_omitted_setting(self) -> None:
        def pool() -> tuple[str, str]:
            [row] = json.loads(self.access.troupe("--json", "tasks", "pools").stdout)["pools"]
            return row["limit"], row["state"]

        for change, words, expected in (
                ({"paused": True}, "--pause", ("none", "paused")),
                ({"limit": 2}, "--limit=2", ("2", "paused")),
                ({"paused": False}, "--resume", ("2", "")), ({"limit": 0}, "--limit=0", ("0", ""))):
            self.call("set_pool", pool="db", **change)
            self.assertEqual(pool(), expected)
            self.access.troupe("tasks", "pool", "db", words)
            self.assertEqual(pool(), expected)
        self.assertEqual(self.refusal("set_pool", pool="typo", paused=False)["code"], "no_node")

    def test_a_name_that_cannot_take_effect_is_refused(self) -> None:
        self.call("define_job", job=definition("kept"))
        self.assertIn("tenant is invalid",
                      self.refusal("delete_backlog", job="kept", tenant="t" * 65)["detail"])
        self.assertIn("would ignore",
                      self.refusal("control", action="delete_job", job="kept", run="k-a")["detail"])


if __name__ == "__main__":
    main()
