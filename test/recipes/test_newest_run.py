#!/usr/bin/python3
"""`latest`, `tasks logs` for a whole run, and the priority of a run."""

import os
import subprocess

from support import servers
from support.case import main
from support.commands import CommandCase


class RunCase(CommandCase):

    def start(self, *words: str, stdout: int = subprocess.DEVNULL) -> subprocess.Popen:
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *words], cwd=self.home, env=self.environment,
            stdout=stdout, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def tasks(self, words: str, code: int = 0) -> str:
        done = self.troupe("tasks", *words.split(), code=code)
        return done.stderr if code else done.stdout


class NewestRun(RunCase):

    def test_latest_is_the_newest_run_unless_it_is_a_key(self) -> None:
        self.define("keys", {"name": "a", "command": "echo $TROUPE_RUN"})
        self.assertIn("has no run", self.tasks("logs keys", code=3))
        self.assertIn("no job", self.tasks("logs absent", code=3))
        self.start("worker", "--shell", "--job", "keys")
        for key, meant in (("z", "z"), ("a", "a"), ("latest", "latest"), ("b", "latest")):
            self.tasks(f"run keys --key {key} --wait")
            for words in ("explain keys latest", "result keys latest a", "logs keys latest a"):
                self.assertIn(f"k-{meant}", self.tasks(words))
            self.assertEqual(self.json("tasks", "logs", "keys")["text"], f"k-{key}\n")
        self.tasks("delete keys latest")
        self.tasks("rerun keys latest", code=3)

    def test_logs_prints_the_failed_tasks_or_else_all(self) -> None:
        self.define("etl", {"name": "read", "command": "echo rows"},
                    {"name": "load", "depends_on": "read", "max_attempts": 1,
                     "command": "echo loading; test $TROUPE_RUN = k-good"})
        self.start("worker", "--shell", "--job", "etl")
        self.tasks("run etl --key good --wait")
        self.tasks("run etl --key bad --wait", code=1)
        self.assertRegex(self.tasks("logs etl"),
                         r"^==> k-bad load, attempt 1, failed: .*1.* <==\nloading\n$")
        self.assertEqual(self.tasks("logs etl good"), "==> k-good read, attempt 1 <==\nrows\n\n"
                                                      "==> k-good load, attempt 1 <==\nloading\n")
        self.tasks("logs etl --attempt 1", code=2)
        self.tasks("logs etl absent", code=3)

    def test_a_timeout_and_the_failed_run_are_named(self) -> None:
        self.define("late", {"name": "a", "command": "sleep 60", "timeout": "100ms",
                             "max_attempts": 1},
                    {"name": "b", "command": "sleep 60", "total_timeout": "3s"})
        self.assertEqual(self.troupe("tasks", "explain", "late").stderr, "")
        self.start("worker", "--shell", "--slots", "2", "--job", "late")
        servers.wait_until(lambda: "late" in self.troupe("call", "tasks", "list_workers").stdout,
                           "the worker")
        self.tasks("run late --key a --wait", code=1)
        self.assertRegex(self.tasks("logs late"), " a, attempt 1, failed: .*timeout")
        self.assertIn(" b, attempt 1, failed: timed out", self.tasks("logs late"))
        self.assertIn("run k-a has failed", self.troupe("tasks", "explain", "late").stderr)

    def test_logs_passes_over_waiting_runs(self) -> None:
        self.define("turns", {"name": "a", "command": "echo one"},
                    {"name": "b", "labels": ["absent"]}, overlap="queue", max_active=200)
        self.start("worker", "--shell", "--job", "turns")
        self.tasks("run turns --key first")
        servers.wait_until(lambda: "one" in self.tasks("logs turns"), "the first run's output")
        for count in (1, 110):  # A job's description has 100 runs.
            started = self.troupe("shell", stdin="tasks run turns\n" * count)
            self.assertEqual(started.stderr.count("waits its turn"), count)
            self.assertIn("==> k-first a", self.tasks("logs turns"))
        self.assertNotIn("run k-first", self.tasks("explain turns latest"))

    def test_follow_prints_later_tasks_until_the_run_ends(self) -> None:
        gate = self.home / "gate"
        os.mkfifo(gate)
        self.define("slow", {"name": "a", "command": f"echo first; cat {gate}"},
                    {"name": "b", "depends_on": "a", "command": "echo second"})
        self.tasks("run slow")
        self.assertIn("no task of the run has started", self.troupe("tasks", "logs", "slow").stderr)
        follower = self.start("tasks", "logs", "slow", "--follow", stdout=subprocess.PIPE)
        self.start("worker", "--shell", "--job", "slow")
        self.read_until(follower.stdout.fileno(), "first")
        gate.write_text("")
        self.assertRegex(follower.communicate(timeout=60)[0], rb"^\s*==> \S+ b, .*\nsecond\n$")
        self.assertEqual(follower.returncode, 0)


class Priority(RunCase):

    def test_it_replaces_that_of_the_tasks(self) -> None:
        order = self.home / "order"
        self.define("send", {"name": "a", "priority": 3, "command": f"echo $TROUPE_RUN >> {order}"})
        for words in ("low --priority 0", "plain", "high --priority 9"):
            self.tasks(f"run send --key {words}")
        self.tasks("run send --priority 10", code=2)
        self.start("worker", "--shell", "--slots", "1")
        repeated = self.troupe("tasks", "run", "send", "--key", "low", "--priority", "9", "--wait")
        self.assertIn("--priority has no effect", repeated.stderr)
        self.assertEqual(order.read_text().split(), ["k-high", "k-plain", "k-low"])


if __name__ == "__main__":
    main()
