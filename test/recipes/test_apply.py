#!/usr/bin/python3
"""`troupe tasks apply`, and the commands that show or repair its jobs."""

import os
import pty
import shutil
import subprocess

from support.case import main
from support.commands import CommandCase
from support.servers import troupe_program, wait_until


class Apply(CommandCase):

    def write(self, path, text):
        (self.home / path).parent.mkdir(parents=True, exist_ok=True)
        (self.home / path).write_text(text)

    def write_job(self, directory, name, keys=""):
        self.write(f"{directory}/{name}.yaml", f"name: {name}\ntasks: [ {{ name: t }} ]\n{keys}")

    def apply(self, *words, **options):
        return self.troupe("tasks", "apply", *words, **options)

    def revisions(self):
        return {job["job"]: int(job["revision"]) for job in self.json("tasks", "jobs")["jobs"]
                if job["state"] == "on" and job["job"] != "nightly"}

    def test_a_copy_of_an_applied_job_is_not_pruned(self):
        self.write_job("copied", "original")
        self.apply("copied")
        self.write_job("copied/below", "second")
        self.apply("copied")
        shutil.copytree(self.home / "copied", self.home / "renamed")
        errors = self.apply("renamed", code=2).stderr
        self.assertEqual(errors.count("error:"), 1, errors)
        self.assertIn("original and 1 more belong", errors)
        shown = self.troupe("tasks", "show", "original").stdout
        self.troupe("tasks", "define", "-", stdin=shown.replace("original", "copy"))
        self.apply("copied", "--prune")
        self.assertIn("copy", self.revisions())
        for job in ("original", "second", "copy"):
            self.troupe("tasks", "delete", job)

    def test_two_teams_keep_their_jobs_in_git(self):
        for team in ("one", "two"):
            self.write(f"{team}/.git/config", f'[remote "origin"]\nurl = git@example:{team}.git\n')
            self.write_job(f"{team}/jobs", team)
        self.write_job("one/jobs", "after", "follows: one")
        self.assertIn("3 to create", self.apply("one/jobs", "two/jobs/", "--dry-run").stdout)
        self.assertEqual(self.revisions(), {})
        self.apply("one/jobs")
        self.apply("two/jobs", "--prune")

        shutil.move(self.home / "one", self.home / "moved")
        (self.home / "moved/jobs/after.yaml").unlink()
        self.write_job("moved/jobs", "one", "sla: 1h")
        for keys, code in (("schedule: 0 25 * * *", 2), ("follows: absent", 3)):
            self.write_job("moved/jobs", "wrong", keys)
            self.assertIn("moved/jobs/wrong.yaml:3: error",
                          self.apply("moved/jobs", "--prune", code=code).stderr)
        (self.home / "moved/jobs/wrong.yaml").unlink()
        (self.home / "two/jobs/two.yaml").unlink()
        self.apply("two/jobs", "--prune", code=2)
        self.apply("moved/jobs/one.yaml", "--prune", code=2)
        self.assertIn("--job-set",
                      self.apply("--crontab", "-", "--prune", stdin="@daily a", code=2).stderr)
        self.define("outside", {"name": "t"}, follows=["after"])
        self.assertIn("the job outside", self.apply("moved/jobs", "--prune", code=2).stderr)
        self.troupe("tasks", "delete", "outside")
        self.assertEqual(self.revisions(), {"after": 1, "one": 1, "two": 1})

        self.assertEqual(self.apply("moved/jobs", "--prune").stdout,
                         "applying this plan; a summary follows when it is complete:\n"
                         "update one from moved/jobs/one.yaml:1\n  + sla: 1h\ndelete after\n"
                         "0 created, 1 updated, 1 deleted, 0 unchanged\n")
        self.assertEqual(self.json("tasks", "apply", "moved/jobs")["changes"], [])
        self.assertEqual(self.revisions(), {"one": 2, "two": 1})

    def test_backfill_and_rerun_say_what_they_do(self):
        job = {"schedule": "30 0 * * *", "timezone": "Europe/Berlin"}
        self.define("nightly", {"name": "t"}, **job)
        self.troupe("tasks", "run", "nightly", "--key", "1")
        self.troupe("tasks", "cancel", "nightly", "1")
        self.define("nightly", {"name": "t", "command": "true"}, **job)
        self.assertRegex(self.troupe("tasks", "rerun", "nightly", "1").stderr,
                         "old definition.*tasks cancel nightly k-1`.*rerun nightly k-1 --latest")
        self.assertNotIn("--latest", self.troupe("tasks", "rerun", "nightly", "1").stderr)
        self.troupe("tasks", "cancel", "nightly", "1")
        self.assertEqual(self.troupe("tasks", "rerun", "nightly", "1", "--latest").stdout, "1\n")
        self.assertIn("2 fire times from 2024-01-31T23:00:00Z to 2024-02-02T22:59:59Z",
                      self.troupe("tasks", "backfill", "nightly", "2024-02-01",
                                  "2024-02-02").stdout)

        def explain(date, code=0):
            return self.troupe("tasks", "explain", "nightly", date, code=code)

        self.define("nightly", {"name": "t"}, skip_dates=["12-25"], **job)
        self.assertIn("skip_dates", explain("2099-12-25").stdout)
        self.assertIn("20991223T233000", explain("2099-12-24").stdout)
        self.troupe("tasks", "run", "nightly", "--key", "2099-12-24")
        self.assertIn("k-2099-12-24", explain("2099-12-24").stdout)
        self.define("nightly", {"name": "t"}, schedule="0 1,2 * * *")
        self.assertIn("such as 2099-12-25T01:00:00Z", explain("2099-12-25", code=3).stderr)

    def test_check_names_a_crontab_and_leaves_out_skipped_dates(self):
        self.assertIn("ok, crontab with 1 job", self.troupe("check", "-", stdin="@daily a").stdout)
        self.assertRegex(self.apply("--crontab", "-", "--dry-run",
                                    stdin="@daily postgres vacuumdb").stderr,
                         "(?s)pass --user-column.*worker --slots")
        self.write_job(".", "a", "schedule: 0 0 24,25 12 * UTC\nskip_dates: [ 12-25 ]")
        self.assertEqual({time[5:10] for time in self.json("check", "a.yaml")["next_fire_times"]},
                         {"12-24"})


class Listings(CommandCase):

    def test_jobs_shows_the_schedule_only_on_a_terminal(self):
        self.define("yearly", {"name": "t"}, schedule="0 5 1 7 *", timezone="Europe/Berlin")
        self.assertEqual(self.troupe("tasks", "jobs").stdout.splitlines()[0].lower().split(),
                         "job state revision active queued last next problem".split())
        self.assertNotIn("schedule", self.json("tasks", "jobs")["jobs"][0])
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        with subprocess.Popen([troupe_program(), "tasks", "jobs"], stdout=theirs,
                              env=self.environment):
            self.read_until(ours, "0 5 1 7 * (Europe/Berlin)")

    def test_waiting_lists_more_kinds_than_a_page_has(self):
        labels = [f"l{number}" for number in range(201)]
        self.define("wide", *({"name": label, "labels": [label]} for label in labels))
        self.troupe("tasks", "run", "wide")
        rows = self.json("tasks", "waiting")["ready"]
        self.assertCountEqual([row["labels"] for row in rows], labels)
        self.assertEqual({row["since"] for row in rows},
                         {self.json("tasks", "runs", "wide")["runs"][0]["begun"]})


class Repair(CommandCase):

    def define_etl(self, load):
        self.define("etl", {"name": "fetch", "command": "echo fetch >> done"},
                    {"name": "load", "command": load, "depends_on": ["fetch"], "max_attempts": 1})

    def expect_end(self, state, problem):
        wait_until(lambda: self.json("tasks", "runs", "etl")["runs"][0]["state"] == state,
                   f"the state {state}", poll_s=0.05)
        self.assertEqual([job["problem"] for job in self.json("tasks", "jobs")["jobs"]], [problem])

    def rerun(self, *options, code=0):
        return self.troupe("tasks", "rerun", "etl", "1", *options, code=code)

    def test_a_failing_job_is_corrected_and_repeated(self):
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--shell"], env=self.environment, cwd=self.home,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)
        self.define_etl("false")
        self.troupe("tasks", "run", "etl", "--key", "1")
        self.expect_end("failed", "failing")
        self.assertRegex(self.troupe("tasks", "jobs").stdout, r"\netl .* failing\n")

        self.define("etl", {"name": "fetch"})
        self.assertIn('"load" was removed', self.rerun("--latest", code=3).stderr)
        self.define_etl("echo load >> done")
        self.assertEqual(self.rerun("--latest").stdout, "1\n")
        self.expect_end("succeeded", "")
        self.assertEqual((self.home / "done").read_text(), "fetch\nload\n")

        self.assertIn("there is no task", self.rerun("--task", "absent", code=3).stderr)
        self.assertEqual(self.rerun("--task", "fetch").stdout, "2\n")
        self.expect_end("succeeded", "")
        self.assertEqual((self.home / "done").read_text(), "fetch\nload\n" * 2)

        self.define("secret", {"name": "t", "command": "true"}, secrets=["TOKEN"])
        self.troupe("tasks", "run", "secret")
        wait_until(lambda: "--secrets-dir" in self.troupe("tasks", "waiting").stdout,
                   "the name of the missing flag", poll_s=0.05)


if __name__ == "__main__":
    main()
