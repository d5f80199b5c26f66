#!/usr/bin/python3
"""Runs that take turns and repairs, as the commands show them, with a real worker."""

import contextlib
import json
import os
import pty
import subprocess

from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.servers import troupe_program, wait_until


def task(name, command="true", **keys):
    """Each attempt adds `RUN.TASK` to the file `order`."""
    return {"name": name, "max_attempts": 1, **keys,
            "command": f"echo $TROUPE_RUN.$TROUPE_TASK >> order; {command}"}


class RunCase(CommandCase):

    def tasks(self, words, **options):
        return self.troupe("tasks", *words.split(), **options)

    def work(self, *jobs, load=0):
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--shell", "--slots", "4", f"--load={load}",
             *(f"--job={job}" for job in jobs)], env=self.environment, cwd=self.home,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)

    def order(self):
        return (self.home / "order").read_text().split()

    def wait_for_runs(self, job, state, count=1):
        wait_until(lambda: len(self.json("tasks", "runs", job, "--state", state)["runs"]) == count,
                   f"{count} {state} runs of {job}")

    def on_terminal(self, words):
        """Returns stdout, which must fit the terminal's buffer."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        with open(theirs, "wb") as terminal:
            subprocess.run([troupe_program(), "tasks", *words.split()], stdout=terminal,
                           env=self.environment, timeout=DEADLINE_S, check=True)
        shown = b""
        with contextlib.suppress(OSError):  # Linux reports the end as EIO.
            while chunk := os.read(ours, 4096):
                shown += chunk
        return shown.decode().replace("\r", "")

    def act_as(self, user):
        self.environment.pop("TROUPE_AUTH_TOKEN", None)
        self.troupe("user", "add", user)
        self.environment["TROUPE_AUTH_TOKEN"] = self.troupe("token", "create", user).stdout.strip()


class Workers(RunCase):

    def test_only_a_terminal_includes_the_stated_load(self):
        self.work("absent", load=50)
        listed = wait_until(lambda: self.json("tasks", "workers")["workers"], "the worker")
        self.assertRegex(self.on_terminal("workers"), r"0x\w+ +4 +0 +50\b")
        self.assertRegex(self.tasks("workers").stdout, r"0x\w+ +4 +0 +0\b")
        self.assertEqual(listed[0]["load"], "0")
        self.assertEqual(json.loads(self.on_terminal("workers --json"))["workers"], listed)


class RunOrder(RunCase):

    def test_a_repair_keeps_the_order_and_names_followers_and_users(self):
        self.define("etl", task("extract", "echo no route >&2; false"),
                    task("transform", depends_on=["extract"]),
                    task("publish", depends_on=["transform"], rule="none_failed"))
        self.define("mail", task("send"), follows=["etl"])
        self.work("etl", "mail")
        self.act_as("ann")
        self.tasks("run etl --key 1 --wait", code=1)
        self.assertRegex(self.on_terminal("explain etl 1"),
                         r"(?s)^run k-1 of etl: failed.*task extract failed.*no route.*publish")
        self.act_as("bob")
        self.assertNotIn("mail", self.tasks("succeed etl 1 extract").stderr)
        self.wait_for_runs("mail", "succeeded")
        self.assertEqual(self.order(), ["k-1.extract", "k-1.transform", "k-1.publish", "k-1.send"])
        self.assertIn("the job mail has followed this run",
                      self.tasks("rerun etl 1 --task publish --wait").stderr)
        self.assertRegex(self.on_terminal("explain etl 1"), r"started by +ann\n +repaired by +bob")

    def test_manual_runs_and_repairs_wait_their_turn(self):
        self.define("turns", task("a"), task("b", depends_on=["a"]), overlap="forbid")
        self.tasks("run turns --key z")
        self.tasks("cancel turns z")
        self.assertEqual(self.tasks("run turns --key y").stderr, "")
        self.assertRegex(self.tasks("run turns --key x --max-wait 1ms", code=3).stderr,
                         "the run k-x waits its turn: .*k-y")
        self.assertIn("the run k-z waits its turn", self.tasks("rerun turns z").stderr)
        self.assertRegex(self.on_terminal("explain turns x"), r": waiting\n +reason .*k-y")
        self.assertRegex(self.on_terminal("runs turns --limit 2"),
                         r"tasks\nturns +k-y +active .*\nturns +k-x +waiting .*\n$")
        self.assertRegex(self.tasks("runs turns").stdout, r"promise\nturns +k-x +active")
        self.assertEqual(json.loads(self.on_terminal("runs turns --limit 1 --json")),
                         self.json("tasks", "runs", "turns", "--limit", "1"))
        self.work("turns")
        self.wait_for_runs("turns", "succeeded", 3)
        self.assertEqual(self.order(), [f"k-{key}.{name}" for key in "yxz" for name in "ab"])

    def test_now_overrides_the_overlap(self):
        self.define("now", task("a"), task("b", depends_on=["a"], rule="all_done"),
                    overlap="forbid", schedule="0 0 29 2 *", history_days=3650)
        self.tasks("run now --key blocker")
        self.assertEqual(self.tasks("run now --key 1 --now").stderr, "")
        self.tasks("cancel now 1")
        self.assertEqual(self.tasks("rerun now 1 --now").stderr, "")
        self.tasks("backfill now 2024-02-29 2024-02-29 --at-a-time 1")
        self.wait_for_runs("now", "active", 3)
        self.assertNotIn("waiting", self.on_terminal("runs now"))
        self.define("later", task("a"), overlap="forbid", schedule="0 0 29 2 *")
        self.tasks("run later")
        self.assertIn("waits its turn", self.tasks("backfill later 2024-02-29 2024-02-29").stderr)

    def test_a_task_can_wait_for_a_run_of_its_own_job(self):
        inner = f"'{troupe_program()}' tasks run own --key inner --max-wait 30s"
        self.define("own", task("a", f"test $TROUPE_RUN = k-inner || {inner}"), overlap="forbid")
        self.work("own")
        self.tasks("run own --key outer --wait")
        self.assertEqual(self.order(), ["k-outer.a", "k-inner.a"])

    def test_a_task_at_max_active_can_wait_for_a_run_of_its_own_job(self):
        inner = f"'{troupe_program()}' tasks run full --key inner --max-wait 30s"
        self.define("full", task("a", f"test $TROUPE_RUN = k-inner || {inner}"), max_active=1,
                    backlog=5)
        self.work("full")
        self.tasks("run full --key outer --wait")
        self.assertEqual(self.order(), ["k-outer.a", "k-inner.a"])

    def test_a_busy_handler_gets_every_failure(self):
        for overlap in ("forbid", "replace"):
            jobs = [f"{overlap}-{number}" for number in range(3)]
            self.define(overlap, task("page"), overlap=overlap)
            for job in jobs:
                self.define(job, task("a", "false"), on_failure={"job": overlap})
                self.tasks(f"run {job}")
            self.work(*jobs)
            self.wait_for_runs(overlap, "active", 3)
            self.work(overlap)
            self.wait_for_runs(overlap, "succeeded", 3)

    def test_explain_names_a_dropped_follow(self):
        self.define("source", task("a"))
        self.define("busy", task("a"), follows=["source"], overlap="forbid")
        self.tasks("run busy --key blocker")
        self.work("source")
        self.tasks("run source --key 1")
        wait_until(lambda: "no run k-1: " in self.on_terminal("explain busy"), "the drop")


class Eviction(RunCase):
    options = {"tasks.max_mount_bytes": "64KiB"}

    def test_an_evicted_fire_time_needs_force(self):
        self.define("old", task("a"), schedule="@daily", history_days=3650)
        self.work("old")
        self.tasks("backfill old 2024-02-01 2024-06-30 --at-a-time 4")
        wait_until(lambda: "--force" in self.tasks("explain old 2024-02-01").stdout
                   and "backfill" not in self.tasks("explain old").stdout, "the eviction",
                   DEADLINE_S)
        plain = self.tasks("backfill old 2024-02-01 2024-02-01")
        self.assertIn("leaving out 1 fire time up to 2024-02-01T", plain.stderr)
        self.assertIn("starting 0 runs", plain.stdout)
        wait_until(lambda: "backfill" not in self.tasks("explain old").stdout, "the backfill")
        self.assertEqual(self.tasks("backfill old 2024-02-01 2024-02-01 --force").stderr, "")
        wait_until(lambda: self.order().count("20240201T000000Z.a") == 2, "the repeat")


class BackfillUnderEviction(RunCase):
    options = Eviction.options

    def test_the_eviction_of_a_newer_run_does_not_end_a_backfill(self) -> None:
        self.define("old", task("a"), schedule="@daily", history_days=3650)
        self.work("old")
        for dates in ("2024-12-01 2024-12-01", "2024-01-01 2024-05-29"):
            self.tasks(f"backfill old {dates} --at-a-time 8")
            wait_until(lambda: "active=0 queued=0\n" in self.tasks("explain old").stdout,
                       "the backfill", DEADLINE_S)
        self.assertIn("--force", self.tasks("explain old 2024-12-01").stdout)
        self.assertEqual(sum(run.startswith("2024") for run in self.order()), 151)


if __name__ == "__main__":
    main()
