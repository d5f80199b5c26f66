#!/usr/bin/python3
"""`troupe worker` with commands that do not stop, and with outages of its server."""

import fcntl
import signal
import subprocess
from typing import Any

from support import servers
from support.case import main
from support.commands import DEADLINE_S
from support.servers import wait_until
from test_worker import AFTER_EXIT, GATED, WorkerCase

# To the worker, a process that ignores SIGTERM until a distant kill is one that cannot be killed.
DEAF = f"trap '' TERM; {GATED}"
NO_KILL = ("--kill-after", "24h")


class FaultCase(WorkerCase):

    def launch(self, *words: str, log: str = "worker.log") -> subprocess.Popen[bytes]:
        with open(self.home / log, "w", encoding="utf-8") as file:
            process = subprocess.Popen(
                [servers.troupe_program(), "worker", "--shell", "--label", self.label, *words],
                stdin=subprocess.DEVNULL, stdout=file, stderr=file, env=self.environment,
                cwd=self.home)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def record(self, name: str) -> str:
        return str(self.troupe("get", f"/troupe/tasks/workers/{name}").stdout)

    def await_record(self, name: str, line: str) -> None:
        wait_until(lambda: line in self.record(name).splitlines(), f"{line!r} of {name}",
                   DEADLINE_S, poll_s=0.2)

    def task(self, key: str) -> Any:
        return self.json("tasks", "explain", self.label, key)["tasks"][0]


class HungCommands(FaultCase):

    def test_a_hung_command_returns_the_next_task(self) -> None:
        self.job({"name": "a", "command": f'[ "$TROUPE_RUN" != k-1 ] || {{ {DEAF}; }}'},
                 cancel_grace="1ms", overlap="allow")
        self.launch("--name", "stuck", *NO_KILL)
        self.start()
        self.pid_in("pid.1")
        self.troupe("tasks", "run", self.label, "--key", "2")
        self.troupe("tasks", "cancel", self.label, "1")
        self.await_record("stuck", f"hung: {self.label}.k-1.a")
        self.assertIn("slots: 0\n", self.record("stuck"))
        self.logged(f"task {self.label}.k-1.a attempt 1 is hung")
        wait_until(lambda: self.task("2")["state"] == "ready", "the task's return", DEADLINE_S)

        self.open_gate()
        self.logged("is no longer hung")
        self.troupe("tasks", "run", self.label, "--key", "2", "--wait")
        self.assertNotIn("\nhung", self.record("stuck"))

    def test_hung_children_take_a_slot(self) -> None:
        self.job({"name": "a", "command": f"({AFTER_EXIT}; {DEAF}) &"}, cancel_grace="1ms")
        self.launch("--name", "parent", "--slots", "2", *NO_KILL)
        self.start()
        self.pid_in("pid.1")
        self.troupe("tasks", "cancel", self.label, "1")
        self.await_record("parent", "slots: 1")
        self.assertIn("hung-slots: 1\n", self.record("parent"))
        self.open_gate()
        self.await_record("parent", "slots: 2")


class Outages(FaultCase):

    def test_an_outcome_outlasts_the_session_and_a_drain(self) -> None:
        self.job({"name": "a", "command": f"echo ran >> effects; {GATED}", "max_attempts": 1})
        worker = self.launch("--timeout", "1s")
        self.start()
        self.pid_in("pid.1")
        self.server.stop()
        self.logged("reconnecting")
        self.open_gate("paid")
        self.logged("succeeded")
        worker.send_signal(signal.SIGTERM)
        self.logged("draining")
        self.server.start()
        self.assertEqual(worker.wait(DEADLINE_S), 0)
        self.assertEqual(self.result("a"), "paid")
        self.assertEqual((self.home / "effects").read_text(), "ran\n")

    def test_a_worker_with_max_outage_waits_for_its_first_server(self) -> None:
        self.server.stop()
        self.launch("--timeout", "1s", "--max-outage", "10m")
        for options in ((), ("--max-outage", "2s")):
            ended = self.troupe("worker", "--shell", "--timeout", "1s", *options, code=4)
            self.assertEqual("pass --max-outage" in ended.stderr, not options)
        self.server.start()
        self.logged("registered")


class ManyReports(FaultCase):
    """Each report has to reach all followers of its job, so only a few fit one transaction."""

    options = {"tree.decision_accesses": "2000"}

    def test_a_refused_batch_of_reports_is_split(self) -> None:
        count = 40
        self.job({"name": "a", "command": "touch $TROUPE_RUN; flock --shared barrier true"},
                 overlap="allow")
        for number in range(count):
            self.define(f"follower{number}", {"name": "a", "labels": "absent"},
                        follows=[self.label])
            self.troupe("tasks", "run", self.label, "--key", str(number))
        with open(self.home / "barrier", "wb") as barrier:
            fcntl.flock(barrier, fcntl.LOCK_EX)
            self.launch("--slots", str(count), "--timeout", "20s")
            wait_until(lambda: len(list(self.home.glob("k-*"))) == count, "all tasks", DEADLINE_S)
            # The worker's first call waits, and the other reports gather behind it.
            self.server.pause()
            self.addCleanup(self.server.unpause)
        self.logged("succeeded", times=count)
        self.server.unpause()
        active = ("tasks", "runs", self.label, "--state", "active")
        wait_until(lambda: "k-" not in self.troupe(*active).stdout, "the end of all runs",
                   DEADLINE_S, poll_s=0.2)
        self.assertIn("decision_accesses", self.server.log())


if __name__ == "__main__":
    main()
