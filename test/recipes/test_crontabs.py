#!/usr/bin/python3
"""Imported crontabs on a real server and worker. test_cron_comparison.py has cron itself."""

import json
import os
import pwd
import subprocess
import sys

from support.case import main
from support.commands import CommandCase
from support.servers import troupe_program, wait_until


class CrontabCase(CommandCase):

    def jobs(self):
        return {row["job"]: row["state"] for row in self.json("tasks", "jobs")["jobs"]}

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
                      self.apply("@yearly edited").stdout)
        self.assertNotIn("schedule:", self.troupe("tasks", "show", job).stdout)
        (self.home / "gate").write_text("")
        self.troupe("tasks", "run", job, "--key", "running", "--wait")
        self.assertEqual(self.json("tasks", "explain", job, "waiting")["run"]["state"], "cancelled")
        self.assertIn(f"delete {job}", self.apply("@yearly edited").stdout)

    def test_the_copies_of_an_earlier_deployment_stop_the_next(self):
        def deploy(release, *words, code=0):
            (self.home / release).mkdir()
            (self.home / "current").unlink(missing_ok=True)
            (self.home / "current").symlink_to(release)
            return self.apply(f"@yearly {release}.sh", "--prune", "--json", *words,
                              file="current/crontab", code=code)

        first = json.loads(deploy("r1").stdout)["changes"][0]
        self.assertIn(f"keep running: {first['job']}.", deploy("r2", code=2).stderr)
        self.apply("@yearly unrelated", "--dry-run", file="r2/crontab")
        self.apply("@yearly r1.sh --new", "--dry-run", file="r2/crontab", code=2)
        self.assertNotIn("copies", deploy("r3", "--job-set", first["job_set"]).stderr)
        self.assertNotIn(first["job"], self.jobs())

    def test_an_edited_line_replaces_its_job_and_keeps_its_pause(self):
        self.apply("@yearly billing --old\n@monthly report --old")
        job, = (name for name in self.jobs() if name.startswith("billing"))
        self.troupe("tasks", "pause", job)
        done = self.apply("@yearly billing --new\n@monthly report --new\n@weekly added")
        self.assertIn(f"paused, because it replaces the paused job {job}", done.stdout)
        self.assertCountEqual(
            [(name.partition("-")[0], state) for name, state in self.jobs().items()
             if name.startswith(("billing", "report", "added"))],
            [("billing", "paused"), ("report", "on"), ("added", "on")])
        self.assertIn("3 unchanged", self.apply((self.home / "crontab").read_text()).stdout)

    def test_a_set_that_crontabs_may_share_is_replaced_only_with_prune(self):
        named = ("--job-set", "named")
        job = self.import_job("@yearly named --old", *named)
        self.assertIn("--prune", self.apply("@yearly named --new", *named, code=2).stderr)
        self.assertIn(f"delete {job}", self.apply("@yearly named --new", *named, "--prune").stdout)

    def test_only_a_worker_of_the_lines_user_takes_it(self):
        own = pwd.getpwuid(os.geteuid()).pw_name
        done = self.apply(f"@yearly someone-else id -u\n@yearly {own} id -g", "--user-column",
                          "--json")
        jobs = {change["line"]: change["job"] for change in json.loads(done.stdout)["changes"]}
        self.start_worker("id-*")
        self.troupe("tasks", "run", jobs[1])
        self.troupe("tasks", "run", jobs[2], "--wait")
        wait_until(lambda: "has the label user-someone-else"
                   in self.troupe("tasks", "waiting").stdout, "the missing label")

    def test_a_machine_that_is_not_in_utc_needs_a_zone(self):
        self.environment["TZ"] = "Europe/London"
        self.assertRegex(self.apply("A=1\n@yearly zoned", code=2).stderr, "crontab:2: .*CRON_TZ")
        self.troupe("check", "crontab", code=2)
        self.apply("CRON_TZ=UTC\n@yearly zoned")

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
