#!/usr/bin/python3
"""Clients whose machine was suspended. Every deadline here is far longer than the test waits."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main
from support.commands import CommandCase
from support.servers import wait_until

SOURCE = pathlib.Path(__file__).with_name("suspended_clock.c")
# Ignores SIGTERM, but leaves a file when it gets one.
STUBBORN = "trap 'touch terminated' TERM; echo $$ > pid; while :; do tail -f /dev/null & wait; done"


class Suspend(CommandCase):

    options = {"sessions.timeout.max": "1h"}

    @classmethod
    def setUpClass(cls):
        compiler = shutil.which("cc")
        if compiler is None:
            raise unittest.SkipTest("the C compiler `cc` is not installed")
        cls.library = cls.enterClassContext(tempfile.TemporaryDirectory()) + "/suspended_clock.so"
        subprocess.run([compiler, "-shared", "-fPIC", "-o", cls.library, SOURCE], check=True)
        super().setUpClass()

    def start_client(self, *words):
        # A sanitizer's runtime wants to be the first library, but does not need to be.
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        environment = {**self.environment, "LD_PRELOAD": self.library, "ASAN_OPTIONS": asan,
                       "SUSPENDED_MINUTES": str(self.home / "suspended")}
        process = subprocess.Popen([servers.troupe_program(), "--timeout", "1h", *words],
                                   stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                   env=environment, cwd=self.home)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def suspend(self, minutes):
        with open(self.home / "suspended", "ab") as file:
            file.write(b"m" * minutes)

    def command_pid(self):
        file = self.home / "pid"
        return int(wait_until(lambda: file.exists() and file.read_text(), "the command to start"))

    def test_a_lock_is_lost_after_a_suspend_beyond_the_session_timeout(self):
        holder = self.start_client("lock", "a", "--", "sh", "-c",
                                   "echo $$ > pid; exec tail -f /dev/null")
        self.command_pid()
        self.suspend(61)
        self.assertEqual(holder.wait(20), 4)

    def test_a_waiter_starts_no_command_after_a_suspend_beyond_the_session_timeout(self):
        holder = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "lock", "b", "--", "sh", "-c", "echo $$ > pid; exec cat"],
            stdin=subprocess.PIPE, env=self.environment, cwd=self.home))
        self.command_pid()
        waiter = self.start_client("lock", "b", "--", "touch", "started")
        wait_until(lambda: "waits" in self.troupe("lock", "b").stdout, "the waiter's claim")
        self.suspend(61)
        holder.stdin.close()
        self.assertEqual((waiter.wait(20), (self.home / "started").exists()), (4, False))

    @unittest.skipIf(os.environ.get("TROUPE_WITHOUT_SCHEDULER"), "the scheduler is not built")
    def test_a_suspend_counts_towards_the_timeout_of_a_task_and_towards_its_kill(self):
        self.define("slow", {"name": "a", "command": STUBBORN, "timeout": "10m", "max_attempts": 1})
        self.start_client("worker", "--shell", "--kill-after", "10m")
        self.troupe("tasks", "run", "slow", "--key", "1")
        pid = self.command_pid()
        self.suspend(11)
        wait_until((self.home / "terminated").exists, "SIGTERM")

        def is_killed():
            self.suspend(1)
            return not os.path.exists(f"/proc/{pid}")
        wait_until(is_killed, "SIGKILL")


if __name__ == "__main__":
    main()
