#!/usr/bin/python3
"""Task logs and large results, with `troupe worker` and real commands."""

import json
import os
import select
import subprocess

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.servers import wait_until

NUMBERS = "".join(f"{number}\n" for number in range(1, 20001))


class LogCase(CommandCase):

    def setUp(self):
        super().setUp()
        self.job = self._testMethodName[:60]

    def background(self, *words, output):
        with open(self.home / output, "w", encoding="utf-8") as file:
            process = subprocess.Popen([servers.troupe_program(), *words], stdin=subprocess.DEVNULL,
                                       stdout=file, stderr=file, env=self.environment,
                                       cwd=self.home)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def prepare(self, *tasks, options=()):
        self.define(self.job, *({"labels": self.job, "backoff": "1ms", **task} for task in tasks))
        self.background("worker", "--shell", "--label", self.job, *options, output="worker.log")

    def start(self, *options, code=0):
        return self.troupe("tasks", "run", self.job, "--key", "1", *options, code=code)

    def logs(self, task, *options, code=0):
        return self.troupe("tasks", "logs", self.job, "1", task, *options, code=code)

    def result(self, task):
        return self.troupe("tasks", "result", self.job, "1", task).stdout

    def wait_for_text(self, file, text):
        wait_until(lambda: text in (self.home / file).read_text(), f"{text!r} in {file}",
                   DEADLINE_S)


class OneServer(LogCase):

    def test_a_failed_task_shows_what_it_printed(self):
        self.prepare({"name": "a", "max_attempts": 2, "command":
                      "seq 30; printf 'disk\\033[2J full %s\\n' $TROUPE_ATTEMPT; exit 1"})
        shown = self.start("--wait", code=1).stderr
        self.assertIn("  | 12\n", shown)
        self.assertIn("  | disk\\x1b[2J full 2\n", shown)
        self.assertNotIn("  | 11\n", shown)
        self.assertRegex(self.logs("a").stdout, r"(?s)^1\n.*full 2\n$")
        self.assertIn("full 1\n", self.logs("a", "--attempt", "1").stdout)
        self.assertIn("from 1 to 2", self.logs("a", "--attempt", "3", code=3).stderr)
        self.assertIn("no task b", self.logs("b", code=3).stderr)
        page = json.loads(self.logs("a", "--json").stdout)
        self.assertEqual((page["attempt"], page["offset"]), (2, 0))
        self.assertIn("disk\x1b[2J", page["text"])

    def test_follow_waits_for_the_attempt_and_ends_with_it(self):
        os.mkfifo(self.home / "gate")
        self.define(self.job,
                    {"name": "a", "labels": self.job, "command": "echo one >&2; cat gate"})
        self.start()
        self.assertIn("has had no attempt", self.logs("a").stderr)
        follower = self.background("tasks", "logs", self.job, "1", "a", "--follow", output="seen")
        self.wait_for_text("seen", "waiting for the first attempt of a")
        self.background("worker", "--shell", "--label", self.job, output="worker.log")
        self.wait_for_text("seen", "one\n")
        (self.home / "gate").write_text("two\n")
        self.assertEqual(follower.wait(DEADLINE_S), 0)
        self.assertRegex((self.home / "seen").read_text(), r"^troupe: waiting .*\none\ntwo\n$")

    def test_follow_says_that_the_task_will_be_retried(self):
        self.prepare({"name": "a", "command": "echo one; exit 1", "max_attempts": 2,
                      "backoff": "1m"})
        self.start()
        followed = self.logs("a", "--follow")
        self.assertEqual(followed.stdout, "one\n")
        self.assertIn("attempt 1 is not the task's last", followed.stderr)

    def test_much_output_is_cut_in_the_ensemble_and_complete_in_the_file(self):
        self.prepare({"name": "a", "command": "seq 20000"}, options=("--log-dir", "logs"))
        self.start("--wait")
        stored = self.logs("a")
        self.assertTrue(NUMBERS.endswith(stored.stdout))
        self.assertGreaterEqual(len(stored.stdout), 60 << 10)
        self.assertIn(f" {len(NUMBERS) - len(stored.stdout)} bytes", stored.stderr)
        file = self.home.resolve() / "logs" / self.job / "k-1" / "a.1.log"
        self.assertEqual(file.read_text(), NUMBERS)
        attempt, = self.json("tasks", "explain", self.job, "1")["tasks"][0]["attempts"]
        self.assertEqual(attempt["log"], str(file))

    def test_a_task_with_dependents_can_keep_its_output_out_of_its_result(self):
        self.prepare({"name": "a", "command": 'seq 20000; echo 42 > "$TROUPE_RESULT_FILE"'},
                     {"name": "b", "command": "seq 20000", "result": "none"},
                     {"name": "c", "command": 'cat "$TROUPE_UPSTREAM_DIR"/*',
                      "depends_on": ["a", "b"]})
        self.start("--wait")
        self.assertEqual(self.result("c"), "42\n")
        self.assertIn("result: none", self.troupe("tasks", "show", self.job).stdout)

    def test_the_log_directory_keeps_every_log_by_default(self):
        old = self.home / "logs/j/k-1/t.1.log"
        old.parent.mkdir(parents=True)
        old.touch()
        os.truncate(old, 1 << 40)  # A sparse file, which takes no space.
        os.utime(old, (1000, 1000))
        self.prepare({"name": "a", "command": "seq 20000"}, options=("--log-dir", "logs"))
        self.start("--wait")
        self.assertEqual((self.home / "logs" / self.job / "k-1/a.1.log").read_text(), NUMBERS)
        self.assertTrue(old.exists())
        old.unlink()

    def test_the_log_directory_loses_its_oldest_logs_and_no_other_file(self):
        logs = self.home / "logs"
        old, older = logs / "j/k-2/t~0.1.log", logs / "j/k-1/t.1.log"
        foreign = [logs / "j/k-2/notes.log", logs / "j/t.1.log", self.home / "other/k-1/t.1.log"]
        for age, file in enumerate([old, older, *foreign], start=1):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(b"x" * 110_000)
            os.utime(file, (1000 - age, 1000 - age))
        (logs / "link").symlink_to(self.home / "other")
        self.prepare({"name": "a", "command": "seq 20000"},
                     options=("--log-dir", "logs", "--log-dir-limit", "300KiB"))
        self.start("--wait")
        wait_until(lambda: not older.parent.exists(), "the deletion of the oldest log", DEADLINE_S)
        self.assertEqual((logs / self.job / "k-1/a.1.log").read_text(), NUMBERS)
        self.assertEqual([file for file in (old, *foreign) if not file.exists()], [])

    def test_an_unwritable_log_file_fails_no_task(self):
        (self.home / "logs").mkdir()
        (self.home / "logs" / self.job).touch()
        self.assertIn("--log-dir", self.troupe("worker", "--shell", "--log-dir",
                                               f"logs/{self.job}/x", code=2).stderr)
        self.prepare({"name": "a", "command": "echo hello"}, options=("--log-dir", "logs"))
        self.start("--wait")
        self.wait_for_text("worker.log", "the task goes on without this file")
        self.assertEqual(self.logs("a").stdout, "hello\n")

    def test_a_hung_log_disk_delays_no_heartbeat_and_fails_no_task(self):
        hung = self.home / "logs" / self.job / "k-1" / "a.1.log"
        hung.parent.mkdir(parents=True)
        os.mkfifo(hung)  # Opening it blocks until it has a reader.
        self.prepare({"name": "a", "command": "seq 500000", "max_attempts": 1,
                      "heartbeat_timeout": "4s"}, options=("--log-dir", "logs"))
        self.start("--wait")
        self.wait_for_text("worker.log", "the disk has not finished a write")
        self.assertTrue(self.logs("a").stdout.endswith("\n500000\n"))

        received = bytearray()
        reader = os.open(hung, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, reader)

        def has_marker():
            while select.select([reader], [], [], 0.1)[0]:
                received.extend(os.read(reader, 1 << 20))
            return received.endswith(b"this log is cut, because the disk stalled]\n")
        wait_until(has_marker, "the end of the file", DEADLINE_S)
        self.assertTrue(received.startswith(NUMBERS.encode()))

    def test_the_acl_of_a_job_protects_its_earlier_logs(self):
        self.prepare({"name": "a", "command": "echo secret"})
        self.start("--wait")
        owner = ("--auth", "digest:ann:secret")
        self.troupe(*owner, "setacl", f"/troupe/tasks/jobs/{self.job}", "auth::cdrwa")
        self.logs("a", code=3)
        self.troupe("ls", "/troupe/tasks/.sdk/logs", code=3)
        self.assertEqual(self.logs("a", *owner).stdout, "secret\n")


if __name__ == "__main__":
    main()
