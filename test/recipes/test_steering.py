#!/usr/bin/python3
"""The commands that place, reorder and limit waiting runs, and that drain workers."""

import json
import re
import subprocess

from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.servers import troupe_program, wait_until


class Steering(CommandCase):

    def tasks(self, words, **kwargs):
        return self.troupe("tasks", *words.split(), **kwargs)

    def start_many(self, job, runs, **kwargs):
        lines = "".join(json.dumps(run) + "\n" for run in runs)
        return self.tasks(f"run-many {job} -", stdin=lines, **kwargs)

    def explain(self, job, key):
        return self.json("tasks", "explain", job, key)

    def worker_row(self, name):
        rows = self.json("tasks", "workers")["workers"]
        return next((row for row in rows if row["worker"] == name), None)

    def work(self, name, job, *options):
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--name", name, "--job", job, *options],
            env=self.environment, cwd=self.home, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)
        wait_until(lambda: self.worker_row(name), "the worker", DEADLINE_S)

    def worker_of(self, job, key):
        self.tasks(f"run {job} --key {key} --wait")
        return self.explain(job, key)["tasks"][0]["attempts"][0]["worker"]

    def await_reason(self, words, pattern):
        def has_reason():
            done = self.tasks(words)
            return re.search(pattern, done.stdout + done.stderr)

        wait_until(has_reason, pattern, DEADLINE_S)

    def test_the_reason_names_the_worker_that_a_run_waits_for(self):
        for job, keys in (("direct", {}), ("lined", {"backlog": 9})):
            self.define(job, {"name": "a"}, **keys)
            self.work(f"east-{job}", job, "--slots", "2", "--label", "east", "--", "true")
            self.tasks(f"run {job} --key c --cost north=0,east=5 --patience 1h")
            self.await_reason(f"explain {job} c", r"label or name north, .*until \d")
            self.await_reason("waiting", "label or name north")
            self.tasks(f"cancel {job} c")
            self.tasks(f"run {job} --key v --label vault")
            self.await_reason(f"explain {job} v", "no available worker has the label vault")
            self.tasks(f"delete {job} --force")

    def test_a_bulk_start_says_which_lines_it_has_stored(self):
        self.define("partly", {"name": "a"}, backlog=9)
        self.start_many("partly", [{"key": "old", "parameters": "first"}])
        runs = [{"key": "x1"}, {"key": "old", "parameters": "other"}, {"key": "x2"}]
        taken = self.start_many("partly", runs, code=3)
        broken = self.tasks("run-many partly -", stdin='{"key": "x3"}\n{\n{"key": "x4"}\n', code=2)
        for done in (taken, broken):
            self.assertIn("stopped at line 2", done.stderr)
            self.assertNotIn("sent together", done.stderr)
        again = self.start_many("partly", [{"key": f"x{number}"} for number in range(1, 5)])
        self.assertIn("2 of 4 keys had a run already", again.stderr)

    def test_a_line_has_plain_json_and_needs_no_key(self):
        self.define("plain", {"name": "a"}, backlog=9)
        runs = [{}, {}, {"key": "k", "parameters": {"to": [1]}, "costs": {"north": 2}}]
        self.assertEqual(self.start_many("plain", runs).stdout, "started 3 runs\n")
        self.assertEqual(self.explain("plain", "k")["run"]["costs"], {"north": 2})
        same = self.start_many("plain", [{"key": "k", "parameters": '{"to":[1]}'}])
        self.assertEqual(same.stdout, "started 0 runs\n")

    def test_a_run_waits_for_its_cheapest_worker(self):
        self.define("placed", {"name": "a"}, backlog=9)
        self.work("east", "placed", "--", "true")
        self.tasks("run placed --key patient --cost north=0,east=5 --patience 1h")
        self.start_many("placed", [
            {"key": "listed", "patience_ms": 3_600_000, "parameters": "p",
             "costs": [{"name": "north", "amount": 0}, {"name": "east", "amount": 5}]}])
        self.tasks("run placed --key cold --label cold")
        self.assertEqual(self.worker_of("placed", "plain"), "east")
        self.assertEqual(self.explain("placed", "listed")["run"]["costs"], {"north": 0, "east": 5})
        self.work("north", "placed", "--label", "cold", "--", "true")
        for key in ("patient", "listed", "cold"):
            self.assertEqual(self.worker_of("placed", key), "north")

    def test_a_waiting_run_shows_its_place_and_can_move_up(self):
        self.define("long", {"name": "a"}, backlog=2000)
        self.tasks("run long --key head")  # Its ready task keeps the others in the backlog.
        runs = [{"key": f"p{number}", "tenant": "acme"} for number in range(1000)]
        self.assertEqual(self.start_many("long", runs).stdout, "started 1000 runs\n")
        self.tasks("run long --key other --tenant beta")

        def ahead(key):
            return self.explain("long", key)["run"]["runs_ahead"]

        self.assertEqual([ahead(key) for key in ("p0", "p10", "other")], [0, 11, 1])
        self.assertAlmostEqual(ahead("p600"), 600, delta=200)
        self.tasks("priority long p600 9")
        self.assertEqual([ahead(key) for key in ("p600", "p0")], [0, 1])
        self.assertIn("runs ahead of it: about 1\n", self.tasks("explain long p0").stderr)

    def test_a_bulk_start_stops_at_a_bad_line_and_can_be_repeated(self):
        self.define("bulk", {"name": "a"}, backlog=9)
        runs = [{"key": "1"}, {"key": "2", "tennant": "acme"}, {"key": "3"}]
        error = self.start_many("bulk", runs, code=3).stderr
        self.assertIn("stopped at line 2", error)
        self.assertIn('line 2: unknown field "tennant"', error)
        del runs[1]["tennant"]
        done = self.start_many("bulk", runs)
        self.assertEqual(done.stdout, "started 2 runs\n")
        self.assertIn("1 of 3 keys had a run already", done.stderr)

    def test_a_job_file_limits_each_tenant(self):
        self.define("shared", {"name": "a"}, backlog=9, tenant_limit=1)
        self.assertIn("tenant_limit: 1", self.tasks("show shared").stdout)
        self.work("slow", "shared", "--slots", "3", "--", "sleep", "600")
        self.start_many("shared", [{"key": key, "tenant": key[0]} for key in ("a1", "a2", "b1")])
        wait_until(lambda: "in_backlog" not in self.explain("shared", "b1")["run"], "b1's start")
        self.assertTrue(self.explain("shared", "a2")["run"]["in_backlog"])
        self.tasks("delete shared --force")

    def test_a_drained_worker_gets_no_task(self):
        self.define("drained", {"name": "a"})
        self.work("resting", "drained", "--", "true")
        self.assertIn("resting has 0 tasks", self.tasks("drain resting").stdout)
        self.tasks("run drained --key 1")
        self.assertEqual(self.explain("drained", "1")["tasks"][0]["state"], "ready")
        self.await_reason("explain drained 1", "drain WORKER --undo")
        self.await_reason("waiting", "drain WORKER --undo")
        row = self.worker_row("resting")
        self.assertEqual((row["draining"], row["jobs"]), ("drained", "drained"))
        self.tasks("drain resting --undo")
        self.assertEqual(self.worker_of("drained", "1"), "resting")

    def test_apply_defines_a_job_after_the_one_that_it_follows(self):
        jobs = [{"name": f"many-{number:03}", "tasks": [{"name": "a"}]} for number in range(120)]
        for number in range(0, 119, 7):
            jobs[number]["follows"] = [jobs[number + 1]["name"]]
        (self.home / "jobs.json").write_text(json.dumps(jobs))
        self.assertIn("120 created", self.tasks("apply jobs.json").stdout)
        self.assertIn("120 unchanged", self.tasks("apply jobs.json").stdout)

    def test_explain_has_the_whole_error_of_each_attempt(self):
        self.define("wordy", {"name": "a", "max_attempts": 2, "backoff": "1ms",
                              "command": "printf %0300d 0 >&2; false"})
        self.work("shell", "wordy", "--shell")
        self.tasks("run wordy --key 1 --wait", code=1)
        attempts = self.explain("wordy", "1")["tasks"][0]["attempts"]
        self.assertGreater(min(len(attempt["error"]) for attempt in attempts), 200)


if __name__ == "__main__":
    main()
