#!/usr/bin/python3
"""The commands for submitted work: the backlog, start times, tenants, keys and bulk repairs."""

import datetime
import hashlib
import os
import pty
import subprocess
import time

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase

DELIVER = """name: deliver
backlog: 100000          # Runs that may wait beyond max_active.
tasks: [ { name: drive } ]
"""

CRON_JOB = """apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-report
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  # timeZone: Europe/Berlin
  jobTemplate:
    spec:
      backoffLimit: 2
"""

TIMER = """[Unit]
Description=Run the report

[Timer]
OnCalendar=*-*-* 03:00:00
RandomizedDelaySec=5m
"""


def hashed_name(key: str) -> str:
    return "h-" + hashlib.sha256(key.encode()).hexdigest()[:32]


class SubmitCase(CommandCase):

    def tasks(self, words: str, *more: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        return self.troupe("tasks", *words.split(), *more, code=code)

    def listed(self, words: str, field: str = "key") -> list[str]:
        return [run[field] for run in self.json("tasks", "runs", *words.split())["runs"]]

    def job_row(self, name: str) -> dict[str, str]:
        return next(job for job in self.json("tasks", "jobs")["jobs"] if job["job"] == name)

    def on_terminal(self, words: str) -> str:
        ours, theirs = pty.openpty()
        with open(ours, "rb") as screen:
            with open(theirs, "wb") as terminal:
                subprocess.run([servers.troupe_program(), "tasks", *words.split()], stdout=terminal,
                               stderr=terminal, env=self.environment, timeout=DEADLINE_S,
                               check=True)
                terminal.write(b"END")
                terminal.flush()
                shown = b""
                while not shown.endswith(b"END"):
                    shown += os.read(screen.fileno(), 4096)
        return shown.decode()

    def start_worker(self, job: str) -> None:
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "worker", "--shell", "--job", job], cwd=self.home,
            env=self.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)


class Backlog(SubmitCase):

    def test_the_key_in_job_files(self) -> None:
        file = self.home / "deliver.yaml"
        file.write_text(DELIVER)
        self.troupe("check", "deliver.yaml")
        self.tasks("define deliver.yaml")
        self.assertIn("backlog: 100000\n", self.tasks("show deliver").stdout)
        file.write_text(DELIVER.replace("100000", "50"))
        self.assertIn("  - backlog: 100000\n  + backlog: 50\n",
                      self.tasks("apply deliver.yaml").stdout)
        for value in ("1000001", "-1"):
            file.write_text(DELIVER.replace("100000", value))
            self.assertRegex(self.troupe("check", "deliver.yaml", code=2).stderr,
                             r"deliver.yaml:2:.* is not between 0 and 1000000\n")

    def test_a_job_with_a_backlog_is_deleted_only_by_force(self) -> None:
        (self.home / "jobs").mkdir()
        for job in ("deleted", "pruned", "kept"):
            (self.home / "jobs" / f"{job}.yaml").write_text(DELIVER.replace("deliver", job))
        self.tasks("apply jobs")
        for job, words in (("pruned", "apply jobs --prune"), ("deleted", "delete deleted")):
            (self.home / "jobs" / f"{job}.yaml").unlink()
            for key in "ab":
                self.tasks(f"run {job} --key {key} --in 1h")
            self.assertRegex(self.tasks(words, code=3).stderr, f"{job} would drop 2 runs .*--force")
            self.assertEqual(self.listed(f"{job} --backlog"), ["a", "b"])
            self.tasks(f"{words} --force")
            self.tasks(f"run {job}", code=3)
        self.tasks("delete kept")

    def test_the_last_run_is_the_one_that_started_last(self) -> None:
        self.define("late", {"name": "a", "command": "true"}, max_active=1, backlog=1)
        for key in "ab":
            self.tasks(f"run late --key {key}")
        due = datetime.datetime.fromisoformat(self.listed("late --backlog", "due")[0])
        servers.wait_until(lambda: time.time() > due.timestamp() + 1, "a later second")
        self.tasks("cancel late a")
        self.start_worker("late")
        servers.wait_until(lambda: self.listed("late") == ["a", "b"], "the start of b")
        self.assertEqual(self.job_row("late")["last_run"], self.listed("late", "begun")[1])

    def test_a_run_with_a_start_time_says_when_it_starts(self) -> None:
        self.define("book", {"name": "a", "command": "echo $TROUPE_TENANT"})
        booked = self.tasks("run book --key order:17 --in 2h --tenant acme")
        self.assertEqual(booked.stdout, hashed_name("order:17") + "\n")
        self.assertRegex(booked.stderr, r"start time.* 20\d\d-")
        self.assertIn("2031-05-04T10:00:00", self.json(
            "tasks", "run", "book", "--key", "b", "--at", "2031-05-04T12:00:00+02:00")["waiting"])
        self.assertIn("--in, --tenant have no effect",
                      self.tasks("run book --key b --in 1s --tenant x").stderr)
        self.assertCountEqual(self.listed("book --backlog"), ["order:17", "b"])
        self.assertIn("has not started", self.tasks("result book k-order:17 a", code=3).stderr)
        self.assertIn("--backlog", self.tasks("logs book", code=3).stderr)
        self.assertRegex(self.on_terminal("explain book k-order:17"),
                         r"(?s): waiting.*key +order:17.*tenant +acme.*due +20")
        for words in ("--in -2h", "--at tomorrow", "--at 2031-05-04T12:00:00", "--in 1h --now",
                      "--in 1h --at 2031-05-04T12:00:00Z", "--key " + "x" * 257):
            self.tasks(f"run book {words}", code=2)
        self.start_worker("book")
        self.tasks("run book --key order:17 --now --wait")
        self.assertEqual(self.tasks("result book k-order:17 a").stdout, "acme\n")
        self.assertIn("has passed", self.tasks("run book --at 2020-01-01T00:00:00Z --wait").stderr)
        self.environment["TROUPE_JOB"] = "book"  # A task books the next run of its own job.
        self.tasks("run book --in 100ms --wait")


class Views(SubmitCase):
    options = {"broadcast.max_level": "8"}  # At this level, a tenant can have control characters.

    def test_the_views_show_the_backlog(self) -> None:
        self.define("burst", {"name": "a"}, max_active=1, backlog=2)
        self.tasks("run burst --key first")
        self.assertIn("backlog", self.tasks("run burst --key second --tenant acme").stderr)
        self.tasks("run burst --priority 9 --tenant", "\x1b[2Jb", "--key", "two\nlines")
        self.assertIn("backlog", self.tasks("run burst", code=3).stderr)
        self.assertRegex(self.tasks("runs burst --backlog").stdout,
                         r" 9 +\\x1b\[2Jb +two\\x0alines\nk-second .* acme +second\n$")
        self.assertIn("runs burst --backlog", self.tasks("runs burst").stderr)
        self.assertIn("runs --backlog JOB", self.tasks("backlog burst", code=2).stderr)
        self.assertEqual(self.listed("burst"), ["first"])
        jobs = {job["job"]: job["backlog"] for job in self.json("tasks", "jobs")["jobs"]}
        self.assertEqual(jobs["burst"], "2")
        self.assertRegex(self.on_terminal("jobs"), r"(?s)active +backlog.*burst +on +1 +1 +2 ")
        self.assertRegex(self.on_terminal("explain burst"), r"backlog +2")
        self.expect_completion("tasks cancel burst k-s", "k-second")
        self.tasks("cancel burst", "k-two\nlines")
        self.tasks("delete burst second")
        self.assertEqual(self.tasks("runs burst").stderr, "")
        self.assertNotIn("\x1b", self.on_terminal("runs burst"))


class Keys(SubmitCase):

    def test_every_command_takes_a_key(self) -> None:
        self.define("mail", {"name": "a", "command": "echo sent; echo sent >&2"})
        key = "ann o'neil@example.org/é"
        run = "k-" + key
        self.tasks("run mail --key", key)
        for verb, *rest in (("pause", "a"), ("resume", "a"), ("priority", "a", "5"), ("skip", "a"),
                            ("rerun",), ("cancel",), ("rerun",), ("succeed", "a")):
            self.tasks(f"{verb} mail", run, *rest)
        self.start_worker("mail")
        self.tasks("rerun mail --task a --wait", run)
        for word in (run, key, hashed_name(key)):
            self.assertEqual(self.tasks("result mail", word, "a").stdout, "sent\n")
            self.assertIn("sent", self.tasks("logs mail", word).stdout)
            self.assertEqual(self.json("tasks", "explain", "mail", word)["run"]["key"], key)
        self.assertIn(key, self.on_terminal("runs mail"))
        self.tasks("delete mail", run)
        self.assertIn(f"is the name of the run {run}",
                      self.tasks("explain mail", run, code=3).stderr)
        self.assertIn(" as k-order:18", self.tasks("explain mail order:18", code=2).stderr)

    def test_a_key_that_is_spelled_like_a_name(self) -> None:
        self.define("odd", {"name": "a"})
        for key in ("2026-11-22T05:00:00Z", hashed_name("x y"), "k-a:b", "order:17"):
            self.tasks("run odd --key", key)
            for word in (key, "k-" + key):
                self.assertEqual(self.json("tasks", "explain", "odd", word)["run"]["key"], key)
        self.expect_completion("tasks explain odd k-o", "k-order:17")

    def test_scripts_get_the_key_and_the_tenant_last(self) -> None:
        self.define("ship", {"name": "a"})
        self.tasks("run ship --key plain")
        self.assertRegex(self.tasks("runs ship").stdout, r"^job .* promise\n")
        self.assertNotIn("key=", self.tasks("explain ship plain").stdout)
        self.tasks("run ship --key order:17 --tenant acme")
        self.assertRegex(self.tasks("runs ship").stdout,
                         r"^job .* promise +tenant +key\n.* acme +order:17\n")
        self.assertRegex(self.tasks("explain ship k-order:17").stdout,
                         r'^run h-.* tenant="acme" key="order:17"\n')

    def test_a_list_says_that_it_ends_at_the_limit(self) -> None:
        self.define("page", {"name": "a"})
        for _ in range(2):
            self.tasks("run page")
        self.assertIn("ends at --limit 1", self.tasks("runs page -n 1").stderr)
        self.assertEqual(self.tasks("runs page -n 2").stderr, "")

    def test_a_used_key_gives_the_state_of_its_run(self) -> None:
        self.define("used", {"name": "a"})
        for key, words, ending, code in (("a", "cancel used a", "cancelled", 3),
                                         ("b", "succeed used b a", "that run has succeeded", 0)):
            self.tasks(f"run used --key {key}")
            self.tasks(words)
            self.assertIn(ending, self.tasks(f"run used --key {key}", code=code).stderr)

    def test_the_result_of_the_only_final_task_needs_no_name(self) -> None:
        first = {"name": "z", "command": "echo first"}
        self.define("last", first, {"name": "b", "depends_on": ["z"], "command": "echo final"})
        self.start_worker("last")
        self.tasks("run last --key old --wait")
        self.define("last", first, {"name": "c", "command": "true"})
        self.tasks("run last --key new")
        self.tasks("run last --key booked --in 1h")
        self.assertEqual(self.tasks("result last old").stdout, "final\n")
        self.assertIn("2 final tasks", self.tasks("result last new", code=2).stderr)
        self.assertIn("has not started", self.tasks("result last booked", code=3).stderr)
        self.tasks("result last missing", code=3)

    def test_failed_runs_stay_visible_after_a_success(self) -> None:
        self.define("fix", {"name": "a", "max_attempts": 1, "command": "test $TROUPE_KEY = m"})
        self.start_worker("fix")
        for key in "ab":
            self.tasks(f"run fix --key {key} --wait", code=1)
        self.tasks("run fix --key m --wait")
        for words in ("jobs", "explain fix"):
            self.assertIn("2 failed runs that `troupe tasks rerun fix --failed`",
                          self.tasks(words).stderr)
        self.assertRegex(self.on_terminal("jobs"), r"(?s)failed_runs\r\n.*\bfix [^\n]* 2\r\n")
        self.assertEqual(self.job_row("fix")["failed_runs"], "2")
        self.assertEqual(self.json("tasks", "explain", "fix")["job"]["failed_runs"], 2)
        self.tasks("delete fix a")
        self.define("fix", {"name": "a", "command": "true"})
        self.assertIn("repairing 1 failed run,", self.tasks("rerun fix --failed --latest").stderr)
        self.assertEqual(self.job_row("fix")["failed_runs"], "0")

    def test_the_newest_runs_and_the_repair_of_all_failed_ones(self) -> None:
        self.define("pay", {"name": "a", "max_attempts": 1, "command": "test $TROUPE_KEY = m"},
                    max_active=1)
        self.start_worker("pay")
        for key, code in (("z", 1), ("m", 0), ("a:1", 1), ("b", 1)):
            self.tasks(f"run pay --key {key} --wait", code=code)
        self.assertEqual(self.listed("pay --newest-first -n 3"), ["b", "a:1", "m"])
        for words in ("runs pay -n 1", "runs -n 1"):
            self.assertIn("k-b", self.on_terminal(words))
        for words in ("rerun pay", "rerun pay z --failed", "rerun pay --failed --wait",
                      "runs --backlog", "runs --newest-first"):
            self.tasks(words, code=2)
        self.define("pay", {"name": "a", "command": "true"}, max_active=1)
        self.assertEqual(self.tasks("rerun pay --failed --latest").stdout, "3\n")
        servers.wait_until(lambda: self.listed("pay", "state") == ["succeeded"] * 4, "the repairs")
        self.assertEqual(self.json("tasks", "rerun", "pay", "--failed"), {"runs": 0})


class ForeignFiles(SubmitCase):

    def errors(self, text: str) -> list[str]:
        (self.home / "job.yaml").write_text(text)
        return [self.troupe(*words.split(), "job.yaml", code=2).stderr
                for words in ("check", "tasks define", "tasks apply")]

    def test_kubernetes(self) -> None:
        plain = CRON_JOB.replace("{{ .Release.Name }}", "shop")
        as_json = '{"apiVersion":"batch/v1","kind":"CronJob","spec":{"backoffLimit":2}}'
        for text in (CRON_JOB, plain, "apiVersion: v1\nkind: Secret\n---\n" + plain, as_json):
            for error in self.errors(text.replace("\n", "\r\n")):
                self.assertRegex(error, r"(?s)^job.yaml: error: this is a Kubernetes CronJob"
                                        r".*backoffLimit +a task's `max_attempts`")
                self.assertNotIn("timeZone", error)

    def test_systemd(self) -> None:
        for error in self.errors(TIMER):
            self.assertRegex(error, r"(?s)systemd timer.*OnCalendar +.*`schedule`.*`jitter`")

    def test_a_job_file_keeps_its_own_errors(self) -> None:
        quoted = "".join(f"      {line}\n" for line in CRON_JOB.splitlines())
        for error in self.errors(f"name: a\ntasks:\n  - name: b\n    backoffLimit: 2\n"
                                 f"    payload: |\n{quoted}"):
            self.assertIn("use a task's `max_attempts`", error)
            self.assertNotIn("Kubernetes", error)


if __name__ == "__main__":
    main()
