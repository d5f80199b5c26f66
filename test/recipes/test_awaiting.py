#!/usr/bin/python3
"""Waits for runs on the server: results, permissions, `tasks run --wait`, and waiting handlers."""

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


def attempt_of(task: dict[str, Any]) -> dict[str, Any]:
    return {key: task[key] for key in ("name", "attempt", "fence")}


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

    def report_all(self, state: str, worker: str = "w", **fields: Any) -> list[str]:
        """Reports on the worker's tasks once it has any, and returns their names."""
        tasks = wait_until(lambda: self.call("poll", worker=worker)["assignments"], "a task")
        self.call("report", worker=worker, reports=[
            attempt_of(task) | {"state": state, **fields} for task in tasks])
        return [task["name"] for task in tasks]

    def wait_for_assignments(self, count: int) -> Any:
        def all_tasks() -> Any:
            tasks = self.call("poll", worker="w")["assignments"]
            return len(tasks) == count and tasks
        return wait_until(all_tasks, f"{count} tasks")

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

    def test_the_server_chooses_a_result_or_explains_why_there_is_none(self) -> None:
        self.call("register", worker="w", jobs=["*"], slots=9)
        for key, state, fields in (("good", "succeeded", {"output": "north"}),
                                   ("bad", "failed", {"output": "x" * 300, "retry": False})):
            self.start_runs("j", key)
            self.report_all(state, **fields)
        self.start_runs("ends", "1", tasks=[{"name": "a"}, {"name": "b"}])
        self.wait_for_assignments(2)
        self.report_all("succeeded", output="south")
        self.call("register", worker="w", jobs=["*"], draining=True)
        self.start_runs("j", "cancelled", "active")
        self.call("control", action="cancel_run", job="j", run="k-cancelled")

        runs = ["k-good", "k-bad", "k-cancelled", "k-active", "k-missing", "k-good"]
        page = self.call("read_results", job="j", runs=runs)
        self.assertEqual([(each["code"], each["task"], each["result"], each["error"])
                          for each in page["outcomes"]],
                         [("ok", "t", "north", ""), ("run_failed", "t", "", "x" * 300),
                          ("run_cancelled", "", "", ""), ("active", "", "", "")])
        self.assertEqual(page["total"], len(runs))
        self.assertEqual(self.admin.call("tasks", "read_results", job="j", runs=runs,
                                         offset=4).outcome, (404, "no_node"))
        ended = self.call("await_runs", waiter="w", reset=True,
                          add=[{"job": "j", "run": run} for run in runs[:3]])["ended"]
        self.assertEqual([run["outcome"] for run in ended], page["outcomes"][:3])

        [ambiguous] = self.call("read_results", job="ends", runs=["k-1"])["outcomes"]
        self.assertEqual(ambiguous["code"], "no_result")
        self.assertIn("2 final tasks; name one, such as a or b", ambiguous["message"])
        [named] = self.call("read_results", job="ends", runs=["k-1"], task="b")["outcomes"]
        self.assertEqual(named["result"], "south")

    def test_the_results_and_logs_of_many_items_come_in_pages(self) -> None:
        count = 260
        self.start_runs("fan", "1", tasks=[{"name": "t", "shards": count}])
        self.call("register", worker="w", jobs=["*"], slots=count)
        tasks = self.wait_for_assignments(count)
        for first in range(0, count, 200):
            self.call("report", worker="w", reports=[
                attempt_of(task) | {"state": "succeeded", "output": task["task"]}
                for task in tasks[first:first + 200]])

        def page(**fields: Any) -> Any:
            return self.call("read_results", job="fan", runs=["k-1"], **fields)

        wait_until(lambda: page()["outcomes"][0]["code"] == "no_result", "the run's end")
        pages = [page(items=True), page(items=True, offset=250)]
        self.assertEqual([each["total"] for each in pages], [count, count])
        self.assertEqual([item["result"] for each in pages for item in each["outcomes"]],
                         [f"t~{index}" for index in range(count)])
        logs = self.call("read_log", job="fan", run="k-1", task="t~0",
                         more_tasks=[f"t~{index}" for index in range(1, count)])
        self.assertEqual([each["attempt"] for each in logs["more_pages"]], [1] * 100)

    def test_a_worker_with_many_tasks_polls_only_for_changes(self) -> None:
        count = 260
        self.start_runs("fan", "1", tasks=[{"name": "t", "shards": count}])
        self.call("register", worker="w", jobs=["*"], slots=count + 1)
        tasks = self.wait_for_assignments(count)
        cursor = self.call("poll", worker="w", known=[task["name"] for task in tasks])["cursor"]

        def changes(**fields: Any) -> tuple[list[tuple[str, bool]], list[str], str]:
            reply = self.call("poll", worker="w", cursor=cursor, **fields)
            return ([(task["name"], task["cancelled"]) for task in reply["assignments"]],
                    reply["removed"], reply["cursor"])

        self.assertEqual(changes(), ([], [], cursor))
        self.start_runs("j", "new")
        added = changes(wait_ms=30_000)
        self.assertEqual(added[:2], ([("j.k-new.t", False)], []))
        self.assertEqual(changes(), added)  # The first reply may have been lost.
        cursor = added[2]
        self.call("report", worker="w", reports=[attempt_of(tasks[0]) | {"state": "succeeded"}])
        self.assertEqual(changes(wait_ms=30_000)[:2], ([], [tasks[0]["name"]]))
        cursor = "1-0"  # A cursor of an earlier leader.
        self.assertEqual(changes(wait_ms=30_000), ([], [], ""))

    def test_a_header_marks_the_calls_of_a_task_for_its_own_job(self) -> None:
        self.start_runs("j", "parent", overlap="queue")
        for key, task, fields, waits in (("other", "k.k-1.t", {}, True),
                                         ("explicit", "j.k-parent.t", {"now": False}, True),
                                         ("own", "j.k-parent.t", {}, False)):
            with self.subTest(key):
                caller = self.admin.with_headers({"Troupe-Task": task})
                started = self.call("start_run", caller, job="j", key=key, **fields)
                self.assertEqual(bool(started["waiting"]), waits)

    def test_refusals_have_the_schedulers_own_codes(self) -> None:
        self.start_runs("j", "1", max_active=1, overlap="allow")
        retry = self.admin.with_key("full").with_headers({"Troupe-Retry": "1"})
        for caller in (self.admin, retry, retry):  # The last one gets the recorded refusal.
            full = caller.call("tasks", "start_run", job="j", key="2").json
            self.assertEqual((full["code"], full["recipe_code"]), ("quota_exceeded", "job_full"))
        missing = self.admin.call("tasks", "describe_job", job="none").json
        self.assertEqual((missing["code"], missing["recipe_code"]), ("no_node", "no_job"))
        self.assertNotIn("recipe_code",
                         self.admin.call("tasks", "describe_run", job="j", run="k-2").json)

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
