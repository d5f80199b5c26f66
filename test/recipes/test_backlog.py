#!/usr/bin/python3
"""A job's backlog on a real server: bursts, start times, tenants, limits and restores."""

import json
import re
import time
from typing import Any

from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl

from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ports import free_port
from support.recipe_access import RecipeAccessCase
from support.servers import wait_until

WEEK_MS = 7 * 86_400_000


class Submitter:
    """The calls for one job, and its worker with one slot."""

    def __init__(self, api: Any, job: str, **keys: Any) -> None:
        self.api, self.job = api, job
        self.worker: Any = None
        wait_until(lambda: api.call("tasks", "list_jobs").status == 200, "the scheduler")
        api.call("tasks", "define_job",
                 job={"name": job, "tasks": [{"name": "t", "max_attempts": 1}], **keys}).ok()

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, job=self.job, **parameters).ok().json

    def start(self, key: object, **options: Any) -> Any:
        return self.api.call("tasks", "start_run", job=self.job, key=str(key), **options)

    def backlog(self) -> Any:
        return self.call("describe_job")["summary"].get("backlog")

    def take(self) -> Any:
        if self.worker is None:
            self.worker = self.api.session()
            self.worker.call("tasks", "register", worker=self.job, slots=1, jobs=[self.job],
                             features=["next-task"]).ok()
        [task] = self.worker.call("tasks", "poll", worker=self.job,
                                  wait_ms=20_000).ok().json["assignments"]
        return task

    def report(self, task: Any, state: str = "succeeded", **fields: Any) -> Any:
        """Returns the worker's next task, if the answer has one."""
        attempt = {name: task[name] for name in ("name", "attempt", "fence")}
        answer = self.worker.call("tasks", "report", worker=self.job,
                                  reports=[{**attempt, "state": state, **fields}]).ok().json
        return answer["next"][0]["assignment"] if answer.get("next") else None

    def execute(self, count: int, **fields: Any) -> list[str]:
        runs, task = [], None
        for _ in range(count):
            task = task or self.take()
            runs.append(task["run"][2:])
            task = self.report(task, **fields)
        return runs


class BacklogCase(CommandCase):
    api: Api

    def finding(self, name: str) -> str:
        findings = self.api.page("/health").json["ensemble_findings"]
        return "".join(found["message"] for found in findings if found["name"] == name)


class Backlog(BacklogCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}"}

    def test_an_urgent_run_and_a_small_tenant_pass_a_burst(self) -> None:
        job = Submitter(self.api, "burst", backlog=110)
        for number in range(200):
            job.start(number, tenant="acme").ok()
        urgent = job.start("urgent", tenant="acme", priority=9).ok()
        self.assertIn("backlog", urgent.json["waiting"])
        job.start("small", tenant='the "bakery"').ok()
        self.assertEqual([(each["name"], each["amount"]) for each in job.backlog()["tenants"]],
                         [("acme", 200), ('the "bakery"', 1)])
        wait_until(lambda: "acme (200)" in self.finding("scheduler_backlog_full"), "the finding",
                   poll_s=0.1)
        self.assertIn('tenant="acme"} 200', self.api.page("/metrics").body.decode())
        for number in range(200, 208):
            job.start(number).ok()
        refused = job.start("more")
        self.assertEqual(refused.outcome, (507, "quota_exceeded"))
        self.assertIn("raise `backlog`", refused.json["detail"])
        self.server.kill9()
        self.server.start()
        wait_until(lambda: self.api.serves() and job.start("small").status == 200, "the restart")
        self.assertLessEqual({"urgent", "small"}, set(job.execute(4)))
        job.call("control", action="delete_job")
        wait_until(lambda: b'job_name="burst"' not in self.api.page("/metrics").body,
                   "the end of the series", poll_s=0.1)

    def test_reminders_for_next_week_need_no_backlog(self) -> None:
        job = Submitter(self.api, "remind")
        for number in range(101):
            job.start(number, start_at_ms=int(time.time() * 1000) + WEEK_MS).ok()
        job.start("soon", delay_ms=300, parameters="input").ok()
        due = job.call("describe_run", run="k-soon")["summary"]["due_ms"]
        self.assertEqual(job.execute(1), ["soon"])
        started = job.call("describe_run", run="k-soon")["summary"]["started_ms"]
        self.assertGreaterEqual(started, due)
        self.assertEqual(job.call("list_runs", state="active")["runs"], [])
        self.assertEqual(len(job.call("list_runs", backlog=True, limit=1000)["runs"]), 101)
        summary = job.call("describe_run", run="k-7")["summary"]
        self.assertEqual((summary["state"], summary["in_backlog"], summary["archived"]),
                         ("active", True, False))
        job.call("control", action="cancel_run", run="k-7")
        self.assertEqual(job.call("describe_run", run="k-7")["summary"]["state"], "cancelled")

    def test_a_report_returns_the_next_run_also_after_retry_later(self) -> None:
        job = Submitter(self.api, "single", max_active=1, backlog=5)
        for key in "abc":
            job.start(key).ok()
        task = job.report(job.take(), "failed", retry_after_ms=WEEK_MS)
        self.assertEqual(task["run"], "k-b")
        self.assertEqual(job.report(task)["run"], "k-c")
        self.assertIn("retried at", job.call("describe_run", run="k-a")["waiting"])

    def test_explain_counts_the_events_that_wait_for_a_place(self) -> None:
        Submitter(self.api, "evented", max_active=1)
        for key in "abc":
            self.troupe("create", f"/troupe/tasks/events/evented/{key}", "")
        wait_until(lambda: "2 events without a run yet"
                   in self.troupe("tasks", "explain", "evented").stdout, "the count", poll_s=0.1)

    def test_postponed_runs_survive_a_crash_and_take_turns(self) -> None:
        job = Submitter(self.api, "later", max_active=1, backlog=1_000)
        for number in range(100):
            job.start(number, tenant="acme").ok()
        job.start("week", tenant="beta").ok()
        task = job.take()
        for _ in range(101):
            task = job.report(task or job.take(), "failed", retry_after_ms=WEEK_MS)
        summary = job.call("describe_job")["summary"]
        self.assertEqual((summary["active_runs"], summary["backlog"]["postponed"]), (101, 101))
        self.assertEqual([row["active"] for row in self.json("tasks", "jobs")["jobs"]
                          if row["job"] == "later"], ["101"])
        self.assertIn("also has 101 postponed runs",
                      self.troupe("tasks", "runs", "later", "--backlog").stderr)
        wait_until(lambda: re.search(rb'_postponed_runs{.*"later".*} 101',
                                     self.api.page("/metrics").body), "the metric", poll_s=0.1)
        job.start("short", tenant="acme").ok()
        task = job.take()
        job.call("control", action="pause_job")
        job.report(task, "failed", retry_after_ms=1)
        wait_until(lambda: "its turn" in job.call("describe_run", run="k-short")["waiting"],
                   "the end of the wait")
        job.start("next", tenant="acme").ok()
        self.server.kill9()
        self.server.start()
        wait_until(lambda: self.api.serves() and job.start("next").status == 200, "the restart")
        job.call("control", action="resume_job")
        self.assertEqual(job.execute(2), ["short", "next"])

    def test_runs_are_postponed_and_continue_in_a_full_quota(self) -> None:
        job = Submitter(self.api, "tight", backlog=100)
        for number in range(20):
            job.start(number).ok()
        task = job.take()
        self.troupe("quota-set", "/troupe/tasks/jobs/tight", "--hard-bytes", "1")
        ended = 0
        while ended < 20:
            task = task or job.take()
            ended += task["attempt"] > 1
            task = job.report(task) if task["attempt"] > 1 else \
                job.report(task, "failed", retry_after_ms=1)
        self.assertEqual(job.call("describe_job")["summary"]["active_runs"], 0)

    def test_a_backlog_that_fills_its_quota_drains(self) -> None:
        job = Submitter(self.api, "limited", backlog=10_000)
        self.troupe("quota-set", "/troupe/tasks/jobs/limited", "--hard-bytes", "100000")
        accepted = 0
        while (answer := job.start(accepted, parameters="p" * 1_000)).status == 200:
            accepted += 1
        self.assertRegex(answer.json["detail"], 'job "limited" has .* quota')
        self.assertIn(accepted, range(30, 52))  # An ended run takes about 2 kB.
        self.troupe("quota-set", "/troupe/tasks/jobs/limited", "--hard-bytes", "1")
        Submitter(self.api, "limited", backlog=20_000)  # A full quota refuses no other limit.
        refusal = self.api.call("tasks", "define_job",
                                job={"name": "limited", "tasks": [{"name": "other"}]})
        self.assertEqual(refusal.json["code"], "quota_exceeded")
        self.assertCountEqual(job.execute(accepted), [str(number) for number in range(accepted)])


class OldTenants(BacklogCase):
    """Below feature level 9, a tenant can have control characters."""

    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}", "broadcast.max_level": "8"}

    def test_metrics_escape_the_control_characters_of_a_tenant(self) -> None:
        job = Submitter(self.api, "escapes", backlog=10)
        for number in range(101):
            job.start(number, tenant="é\x1b[2J\x9b").ok()

        def page() -> str:
            return self.api.page("/metrics").body.decode()
        wait_until(lambda: 'tenant="é' in page(), "the tenant's series", poll_s=0.1)
        self.assertIn(r'tenant="é\\x1b[2J\\xc2\\x9b"}', page())


class Deletion(BacklogCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}"}

    def test_the_command_deletes_a_tenants_runs_and_answers_their_waiters(self) -> None:
        job = Submitter(self.api, "mistake", max_active=1, backlog=10_000)
        for number in range(900):
            job.start(number, tenant="acme", delay_ms=number % 2 * WEEK_MS).ok()
        job.start("other", tenant="beta").ok()
        job.start("plain").ok()
        self.api.call("tasks", "await_runs", waiter="w", reset=True,
                      add=[{"job": "mistake", "run": "k-899"}]).ok()
        for tenant, keys in (("beta", ["other"]), ("", ["plain"]), ("typo", [])):
            listed = self.troupe("--json", "tasks", "runs", "mistake", "--backlog", "--tenant",
                                 tenant).stdout
            self.assertEqual([run["key"] for run in json.loads(listed)["runs"]], keys)
        self.assertEqual(self.api.call("tasks", "list_runs", job="mistake", tenant="a").status, 400)
        delete = ("tasks", "delete", "mistake", "--backlog")
        self.assertEqual(self.troupe(*delete, "--tenant", "acme").stdout, "899\n")
        self.assertEqual((job.backlog()["runs"], job.backlog().get("deleting", 0)), (2, 0))
        answer = self.api.call("tasks", "await_runs", waiter="w", wait_ms=20_000)
        [ended] = answer.ok().json["ended"]
        self.assertEqual((ended["run"], ended.get("summary")), ("k-899", None))
        self.assertEqual(self.troupe(*delete, "--tenant", "").stdout, "1\n")
        self.assertTrue(job.start(899, tenant="acme").ok().json["started"])
        self.assertEqual(job.execute(3), ["0", "other", "899"])
        self.assertEqual(self.troupe(*delete).stdout, "0\n")

    def test_a_deletion_survives_a_crash_and_its_retry_keeps_later_runs(self) -> None:
        job = Submitter(self.api, "crash")
        for number in range(600):
            job.start(number, delay_ms=WEEK_MS).ok()

        def delete() -> Any:
            return self.api.with_key("deletion").call("tasks", "delete_backlog", job="crash",
                                                      all_tenants=True)
        self.assertEqual(delete().ok().json["runs"], 600)
        self.server.kill9()
        self.server.start()
        wait_until(lambda: self.api.serves() and job.start(599, delay_ms=WEEK_MS).status == 200,
                   "the restart")
        self.assertEqual(delete().ok().json["runs"], 600)
        wait_until(lambda: not job.backlog().get("deleting"), "the clean-up")
        self.assertEqual(job.call("control", action="delete_job")["tasks"], 1)
        wait_until(lambda: "backlog: 1, together with the job" in self.server.log(), "the log line")


class FullTree(BacklogCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}", "tree.max_bytes": "1MiB"}

    def test_a_deletion_frees_a_full_tree_and_a_full_quota(self) -> None:
        job = Submitter(self.api, "full", backlog=10_000)
        for number in range(600):
            job.start(number, delay_ms=WEEK_MS).ok()
        self.troupe("quota-set", "/troupe/tasks/jobs/full", "--hard-bytes", "1")
        for size in (20_000, 100):
            refusal = next(answer for number in range(1_000) if (answer := self.api.put(
                f"/tree/filler-{size}-{number}", bytes(size))).status >= 300)
            self.assertIn("max_bytes", refusal.json["detail"])
        self.assertEqual(self.troupe("tasks", "delete", "full", "--backlog").stdout, "600\n")
        self.assertIsNone(job.backlog())


class Restore(BacklogCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}"}

    def test_the_runs_of_the_lost_interval_are_held(self) -> None:
        job = Submitter(self.api, "pay", max_active=1, backlog=5)
        for key in "ab":
            job.start(key).ok()
        job.start("ran", delay_ms=2_000).ok()
        job.start("missed", delay_ms=2_000).ok()
        job.start("other", delay_ms=3_000).ok()
        self.troupe("backup", "save", "saved")
        if job.backlog()["scheduled"] != 3:
            self.skipTest("the backup has taken too long")
        wait_until(lambda: job.backlog()["scheduled"] == 0, "the start times", poll_s=0.1)
        self.server.stop()
        restore = self.troupe("backup", "restore", "saved", "--replace",
                              "--data-dir", str(self.server.data_dir))
        self.server.start()
        wait_until(lambda: self.api.serves() and "5 runs" in self.finding("scheduler_runs_held"),
                   "the finding", poll_s=0.1)
        self.assertEqual(self.finding("scheduler_backlog_restored"), "")
        self.assertIn("held", job.call("describe_run", run="k-b")["waiting"])
        dismissal = self.troupe("tasks", "dismiss", "pay", "k-ran")
        self.assertIn("cancelled 1 held run", dismissal.stderr)
        for key, advice in (("missed", job.call("describe_run", run="k-missed")["waiting"]),
                            ("other", self.finding("scheduler_runs_held"))):
            [command] = re.findall(r"`troupe (tasks release pay[^`]*)`", advice)
            self.troupe(*command.split())
            self.assertNotIn("held", job.call("describe_run", run=f"k-{key}")["waiting"])
        self.assertEqual(job.execute(4), ["a", "b", "missed", "other"])  # By their own dates.
        for consequence in ("runs and missed fire times are held", "their keys start them again",
                            "grants and tokens that were removed since are back"):
            self.assertIn(consequence, restore.stderr)

    def test_followed_runs_and_repairs_that_were_pending_begin_held(self) -> None:
        first = Submitter(self.api, "extract")
        follower = Submitter(self.api, "load", follows=["extract"], max_active=1)
        repaired = Submitter(self.api, "repair", max_active=1)
        for key in "ab":
            for job, state in ((first, "succeeded"), (repaired, "failed")):
                job.start(key).ok()
                job.execute(1, state=state)
        repaired.worker.delete("/sessions").ok()
        repaired.worker = None
        self.troupe("tasks", "rerun", "repair", "--failed")

        def is_active(job: Submitter, run: str) -> bool:
            reply = self.api.call("tasks", "describe_run", job=job.job, run=run)
            return reply.status == 200 and reply.json["summary"]["state"] == "active"

        for job in (follower, repaired):
            wait_until(lambda: is_active(job, "k-a"), "the first run")
            self.assertFalse(is_active(job, "k-b"))
        self.troupe("backup", "save", "saved")
        self.server.stop()
        self.troupe("backup", "restore", "saved", "--replace",
                    "--data-dir", str(self.server.data_dir))
        self.server.start()
        wait_until(self.api.serves, "the HTTP port")
        for job in (follower, repaired):
            self.troupe("tasks", "release", job.job, "k-a")
            self.assertEqual(job.execute(1), ["a"])
            wait_until(lambda: is_active(job, "k-b"), "the pending run")
            self.assertIn("it is held", job.call("describe_run", run="k-b")["waiting"])
            problem = "failing" if job is repaired else "held runs"
            self.assertRegex(self.troupe("tasks", "jobs").stdout, rf"(?m)^{job.job}\s.*{problem}")
            self.troupe("tasks", "release", job.job)
            self.assertEqual(job.execute(1), ["b"])


class Privacy(RecipeAccessCase):

    def test_only_the_methods_read_a_waiting_run(self) -> None:
        job = Submitter(self.anonymous, "secret")
        job.start("a", delay_ms=WEEK_MS, parameters="card").ok()
        self.assertEqual(job.call("describe_run", run="k-a")["parameters"], "card")
        client = self.kazoo()
        for access in (client.get, client.delete):
            with self.assertRaises(NoAuthError):
                access("/troupe/tasks/.sdk/data/backlog/secret/runs/k-a")
        client.set_acls("/troupe/tasks/runs/secret", [make_digest_acl("ann", "pw", all=True)])
        self.assertFalse(job.call("describe_run", run="k-a").get("parameters"))


if __name__ == "__main__":
    main()
