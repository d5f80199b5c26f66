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
        for znode in ("main", "~params"):
            self.access.troupe("setacl", f"/troupe/tasks/runs/busy/k-a/{znode}", "world:anyone:a")
        self.assertEqual([self.status(reader)[name] for name in fields], ["", "", ""])
        self.report(state="failed")
        self.expect("task main has failed, and its backoff lasts until 20")
        self.assertEqual(self.status()["progress"], "")


if __name__ == "__main__":
    main()
