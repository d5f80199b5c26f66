#!/usr/bin/python3
"""Imported crontabs on a real server and worker. test_cron_comparison.py has cron itself."""

import json
import os
import subprocess
import sys

from support.case import main
from support.commands import CommandCase
from support.servers import troupe_program, wait_until


class CrontabCase(CommandCase):

    def apply(self, text, *words, file="crontab", code=0):
        (self.home / file).write_text(text)
        return self.troupe("tasks", "apply", "--crontab", file, *words, code=code)

    def import_job(self, text, *words, **options):
        return json.loads(self.apply(text, "--json", *words, **options).stdout)["changes"][0]["job"]

    def start_worker(self, job):
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--shell", "--job", job], cwd="/",
            env={**self.environment, "INHERITED": "1"}, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL))
        self.addCleanup(worker.kill)


class Import(CrontabCase):

    def test_a_command_gets_the_directory_and_variables_of_cron(self):
        job = self.import_job('@yearly echo "$PWD $PATH ${INHERITED-}"')
        self.start_worker(job)
        self.troupe("tasks", "run", job, "--key", "1", "--wait")
        self.assertEqual(self.troupe("tasks", "logs", job, "1", "main").stdout,
                         f"{self.home} /usr/bin:/bin \n")

    def test_a_stale_run_is_skipped_and_reported(self):
        job = self.import_job("@every 1s true")
        self.addCleanup(self.troupe, "tasks", "delete", job)
        wait_until(lambda: any((row["job"], row["problem"]) == (job, "failing")
                               for row in self.json("tasks", "jobs")["jobs"]), "a failure", 60, 0.2)

    def test_a_running_command_outlives_its_line(self):
        os.mkfifo(self.home / "gate")
        job = self.import_job("@yearly touch started; cat gate")
        self.start_worker(job)
        self.troupe("tasks", "run", job, "--key", "running")
        wait_until((self.home / "started").exists, "the command")
        self.troupe("tasks", "run", job, "--key", "waiting")
        self.assertIn(f"unschedule {job}: its running command finishes",
                      self.apply("@yearly edited", "--prune").stdout)
        self.assertNotIn("schedule:", self.troupe("tasks", "show", job).stdout)
        (self.home / "gate").write_text("")
        self.troupe("tasks", "run", job, "--key", "running", "--wait")
        self.troupe("tasks", "run", job, "--key", "waiting", "--wait", code=1)
        self.assertIn(f"delete {job}", self.apply("@yearly edited", "--prune").stdout)

    def test_the_copies_of_earlier_deployments_are_named(self):
        def deploy(release, *words):
            (self.home / release).mkdir()
            (self.home / "current").unlink(missing_ok=True)
            (self.home / "current").symlink_to(release)
            done = self.apply(f"@yearly {release}.sh", "--prune", "--json", *words,
                              file="current/crontab")
            return json.loads(done.stdout)["changes"][0], done.stderr

        first, warnings = deploy("r1")
        self.assertNotIn("copies", warnings)
        second, warnings = deploy("r2")
        self.assertTrue(second["job_set"].endswith("/r2/crontab"))
        self.assertIn(f"keep running: {first['job']}.", warnings)
        self.assertIn(f"`--job-set {second['job_set']}`", warnings)
        self.troupe("tasks", "delete", first["job"])
        self.assertNotIn("copies", deploy("r3", "--job-set", second["job_set"])[1])
        for line, is_copy in (("@yearly unrelated", False), ("@yearly r3.sh --new", True)):
            warnings = self.apply(line, "--dry-run", file="r1/crontab").stderr
            self.assertEqual("copies" in warnings, is_copy, warnings)

    def test_the_edit_of_a_paused_line_is_reported(self):
        job = self.import_job("@yearly billing --old")
        edited = "@yearly billing --new\n@monthly added"
        self.assertNotIn("paused", self.apply(edited, "--dry-run").stderr)
        self.troupe("tasks", "pause", job)
        for option in ("--dry-run", "--prune"):
            self.assertRegex(self.apply(edited, option).stderr,
                             rf"{job} is paused, but the new job (billing-\w+) is not.*pause \1`")

    def test_two_crontabs_share_a_command(self):
        line = "@yearly shared"
        job = self.import_job(line)
        self.assertIn("--prefix", self.apply(line, file="db", code=2).stderr)
        self.assertEqual(self.import_job(line, "--prefix", "db", file="db"), f"db-{job}")
        self.assertIn("1 unchanged", self.apply(line, file="db").stdout)

    def test_the_dry_run_prints_a_job_file(self):
        jobs = self.apply("@yearly one%input\n@monthly two", "--dry-run").stdout
        self.assertEqual(self.troupe("check", "-", stdin=jobs).stdout.count(": ok, job"), 2)
        self.assertIn("2 created", self.troupe("tasks", "apply", "-", stdin=jobs).stdout)
        self.assertEqual(self.troupe("tasks", "define", "-", stdin=jobs).stdout, "2\n2\n")

    def test_an_earlier_import_gets_the_behaviour_of_cron(self):
        line, same_set = "@yearly earlier", ("--job-set", "earlier")
        earlier = {"name": self.import_job(line, "--dry-run"), "schedule": "@yearly",
                   "misfire": "skip", "tasks": [
                       {"name": "main", "command": "earlier", "max_attempts": 1, "result": "none"}]}
        self.troupe("tasks", "apply", "-", *same_set, stdin=json.dumps(earlier))
        self.assertIn("+ tasks.main.cron_environment: true", self.apply(line, *same_set).stdout)
        self.assertIn("1 unchanged", self.apply(line, *same_set).stdout)

    def test_an_alert_has_the_end_of_a_traceback(self):
        self.troupe("queue", "put", "alerts", "{}")
        self.define("raises", {"name": "main", "max_attempts": 1, "payload": "{}['customer']",
                               "command": f"seq 500 >&2; {sys.executable} -"},
                    on_failure={"queue": "alerts"})
        self.start_worker("raises")
        self.troupe("tasks", "run", "raises")
        messages = self.troupe("queue", "consume", "alerts", "-n", "2", "--", "cat").stdout
        event = json.loads(messages.removeprefix("{}"))
        self.assertRegex(event["text"], "task main: exit code 1: KeyError: 'customer'$")
        self.assertRegex(event["failed_tasks"][0]["error"], "(?s)^exit code 1: .*'customer'$")


class Team(CrontabCase):

    def test_a_team_imports_its_crontab(self):
        def log_in(user):
            token = self.troupe("token", "create", user).stdout
            self.environment["TROUPE_AUTH_TOKEN"] = token.strip()

        for command in ("user add root", "role grant admins admin /", "user grant root admins"):
            self.troupe(*command.split())
        log_in("root")
        self.troupe("auth", "enable")
        (self.home / "teams.yaml").write_text("teams: { billing: { quota: 16MiB } }")
        self.troupe("auth", "apply", "teams.yaml")
        log_in("billing")
        self.assertIn("create billing-export-", self.apply("@yearly export.sh").stdout)
        job = self.json("tasks", "jobs")["jobs"][0]["job"]
        self.troupe("tasks", "run", job, "--key", "1")
        self.assertEqual(self.json("tasks", "explain", job, "latest")["run"]["name"], "k-1")


if __name__ == "__main__":
    main()
