#!/usr/bin/python3
"""Waits for runs on the server: permissions, `tasks run --wait`, and handlers that wait."""

import json
import unittest
from typing import Any

from support.access import closed_server
from support.api import Api
from support.case import main
from support.servers import wait_until

FINDING = "scheduler_slots_deadlocked"


def awaited(job: str, key: str, **fields: str) -> dict[str, str]:
    return {"job": job, "run": f"k-{key}", **fields}


class Awaiting(unittest.TestCase):

    def setUp(self) -> None:
        _, self.access = self.enterContext(closed_server())
        self.admin = self.access.api().session(40_000)

    def call(self, method: str, api: Api | None = None, **parameters: Any) -> Any:
        return (api or self.admin).call("tasks", method, **parameters).ok().json

    def start_runs(self, job: str, *keys: str, **fields: Any) -> None:
        self.call("define_job", job={"name": job, "tasks": [{"name": "t"}], **fields})
        for key in keys:
            self.call("start_run", job=job, key=key)

    def report_all(self, state: str, worker: str = "w", **fields: str) -> list[str]:
        """Reports on the worker's tasks once it has any, and returns their names."""
        tasks = wait_until(lambda: self.call("poll", worker=worker)["assignments"], "a task")
        self.call("report", worker=worker, reports=[
            {key: task[key] for key in ("name", "attempt", "fence")} | {"state": state, **fields}
            for task in tasks])
        return [task["name"] for task in tasks]

    def wait_for_awaited_runs(self, count: int) -> None:
        wait_until(lambda: f'"runs_awaited":"{count}"'.encode()
                   in self.admin.page("/status").body.replace(b" ", b""), f"{count} awaited runs")

    def test_results_go_only_to_callers_that_may_read_them(self) -> None:
        ann, bob = (self.access.api(self.access.add_user(name, "read /troupe/tasks/jobs/open*"))
                    for name in ("ann", "bob"))
        for job in ("open", "open-closed", "secret"):
            self.start_runs(job, "order:17")
        self.access.troupe("setacl", "/troupe/tasks/jobs/open-closed/1", "user:root:cdrwa")
        runs = [awaited(job, "order:17") for job in ("open", "open-closed", "secret")]
        [denied] = self.call("await_runs", ann, waiter="w", reset=True, add=runs)["ended"]
        self.assertEqual((denied["job"], denied.get("summary")), ("secret", None))
        self.assertTrue(self.call("await_runs", bob, waiter="w", remove=runs)["unknown_waiter"])
        waiting = ann.start("POST", "/recipes/tasks/await_runs",
                            {"waiter": "w", "remove": runs[2:], "wait_ms": 30_000})
        self.wait_for_awaited_runs(2)
        self.call("register", worker="w", jobs=["*"], slots=3)
        self.report_all("succeeded", output="north")
        ended = {run["job"]: run for run in Api.finish(waiting).ok().json["ended"]}
        self.assertEqual({job: (run["run"], run["summary"]["state"],
                                (run.get("outcome") or {}).get("result"))
                          for job, run in ended.items()},
                         {"open": ("k-order:17", "succeeded", "north"),
                          "open-closed": ("k-order:17", "succeeded", None)})

    def test_a_lost_permission_ends_the_waiting_call(self) -> None:
        ann = self.access.api(self.access.add_user("ann", "read /troupe/tasks/jobs/open"))
        self.start_runs("open", "1", "2")
        self.call("await_runs", ann, waiter="w", reset=True, add=[awaited("open", "1")])
        waiting = ann.start("POST", "/recipes/tasks/await_runs",
                            {"waiter": "w", "add": [awaited("open", "2")], "wait_ms": 30_000})
        self.wait_for_awaited_runs(2)
        self.access.troupe("role", "revoke", "ann", "read", "/troupe/tasks/jobs/open")
        self.assertEqual(Api.finish(waiting).json["code"], "no_auth")
        refused = ann.call("tasks", "await_runs", waiter="w", reset=True, add=[awaited("x", "1")])
        self.assertEqual(refused.json["code"], "no_auth")
        self.wait_for_awaited_runs(0)

    def test_the_command_waits_for_a_run_of_the_backlog(self) -> None:
        self.start_runs("deliver", "first", max_active=1, backlog=9)
        words = ("tasks", "run", "deliver", "--wait", "--json", "--key")
        self.assertIn("after --max-wait", self.access.troupe(
            *words, "order:17", "--max-wait", "50ms", code=None).stderr)
        with self.access.background(*words, "order:17") as command:
            self.wait_for_awaited_runs(2)
            self.call("register", worker="w", jobs=["*"], slots=1)
            for _ in range(2):
                self.report_all("succeeded")
            output, _ = command.communicate(timeout=30)
        self.assertEqual((command.returncode, json.loads(output)["state"]), (0, "succeeded"))

    def test_the_deletion_of_a_job_ends_the_waits_for_its_backlog(self) -> None:
        self.start_runs("deliver", "first", "second", max_active=1, backlog=9)
        self.call("await_runs", waiter="w", reset=True, add=[awaited("deliver", "second")])
        self.call("control", action="delete_job", job="deliver")
        [ended] = self.call("await_runs", waiter="w", wait_ms=30_000)["ended"]
        self.assertEqual((ended["run"], ended.get("summary")), ("k-second", None))

    def test_a_finding_names_handlers_that_take_the_slots_of_their_runs(self) -> None:
        def finding() -> str:
            findings = self.admin.page("/health").json["ensemble_findings"]
            return next((found["message"] for found in findings if found["name"] == FINDING), "")

        for job in ("outer", "busy"):
            self.start_runs(job, "1", "2")
        self.call("register", worker="w", slots=2, jobs=["outer", "inner"])
        self.call("register", worker="v", slots=2, jobs=["busy", "queued"])
        outer, busy = self.report_all("running"), self.report_all("running", "v")
        for job in ("inner", "queued"):
            self.start_runs(job, "1")
        # One of the handlers of `busy` works, and will free its slot.
        self.call("await_runs", waiter="w", reset=True,
                  add=[awaited("queued", "1", waiting_task=busy[0]),
                       *(awaited("inner", "1", waiting_task=task) for task in outer)])
        self.assertRegex(wait_until(finding, "the finding", 40, 0.2),
                         r"2; inner \(its runs need the slots\), outer \(its handlers take the")
        self.call("register", worker="u", slots=1, jobs=["inner"])
        wait_until(lambda: not finding(), "the end of the finding", 40, 0.2)

    def test_a_team_cannot_claim_that_another_teams_task_waits(self) -> None:
        def finding() -> str:
            findings = self.admin.page("/health").json["ensemble_findings"]
            return next((found["message"] for found in findings if found["name"] == FINDING), "")

        tasks = {}
        for team in ("ann", "bob"):
            self.start_runs(f"{team}-outer", "1")
            self.call("register", worker=f"{team}-w", slots=1, jobs=[f"{team}-*"])
            [tasks[team]] = self.report_all("running", f"{team}-w")
            self.start_runs(f"{team}-inner", "1")
        ann = self.access.api(self.access.add_user(
            "ann", "read /troupe/tasks/jobs", "read,write /troupe/tasks/workers/ann-*"))
        self.call("await_runs", ann, waiter="w", reset=True,
                  add=[awaited(f"{team}-inner", "1", waiting_task=tasks[team]) for team in tasks])
        message = wait_until(finding, "the finding", 40, 0.2)
        self.assertIn("ann-outer", message)
        self.assertNotIn("bob", message)


if __name__ == "__main__":
    main()
