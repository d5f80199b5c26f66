#!/usr/bin/python3
"""A task waits for a worker that can execute it, and the commands say for which."""

import json
import unittest

from support.access import closed_server
from support.case import main
from support.servers import wait_until

NEEDS_SHELL = "a task with a command needs `troupe worker --shell`"
NEEDS_HANDLER = "a task without a command needs a library's worker or `troupe worker -- PROGRAM`"


class MissingWorkers(unittest.TestCase):

    def setUp(self) -> None:
        _, self.access = self.enterContext(closed_server())

    def define(self, **task: str) -> str:
        job = {"name": "etl", "tasks": [{"name": "a", **task}]}
        notice: str = self.access.troupe("tasks", "define", "-", stdin=json.dumps(job)).stderr
        return notice

    def check_reason(self, reason: str, token: str | None = None) -> None:
        with self.access.background("tasks", "run", "etl", "--key", "1", "--max-wait", "20s",
                                    token=token) as run:
            self.assertTrue(any(f"waiting: {reason}" in line for line in run.stderr))
        for words in (["waiting"], ["explain", "etl", "1"]):
            done = self.access.troupe("tasks", *words, token=token)
            self.assertIn(reason, done.stdout + done.stderr)
        explained = self.access.troupe("--json", "tasks", "explain", "etl", "1", token=token)
        task, = json.loads(explained.stdout)["tasks"]
        self.assertEqual((task["waiting"], task["attempts"]), (reason, []))

    def finish_with(self, *worker: str) -> str:
        with self.access.background("worker", *worker):
            self.access.troupe("tasks", "run", "etl", "--key", "1", "--wait")
        result: str = self.access.troupe("tasks", "result", "etl", "1", "a").stdout
        return result

    def test_a_task_without_a_command_waits_beside_a_shell_worker(self) -> None:
        self.enterContext(self.access.background("worker", "--shell"))
        wait_until(lambda: self.access.api().call("tasks", "list_workers").ok().json["workers"],
                   "the worker")
        self.assertEqual(self.define(command="true"), "")
        self.assertEqual(self.define(payload="input"),
                         f"troupe: the task a of job etl will wait for a worker: {NEEDS_HANDLER}\n")
        self.check_reason(NEEDS_HANDLER)
        self.assertEqual(self.finish_with("--job", "etl", "--", "cat"), "input")

    def test_a_command_waits_beside_a_handler(self) -> None:
        self.access.api().session().call("tasks", "register", worker="handler", jobs=["*"],
                                         features=["no-commands"]).ok()
        self.assertIn(NEEDS_SHELL, self.define(command="echo ran"))
        self.check_reason(NEEDS_SHELL)
        self.assertEqual(self.finish_with("--shell"), "ran\n")

    def test_a_team_learns_which_worker_to_start(self) -> None:
        self.assertEqual(self.define(command="true"), "")
        token = self.access.add_user("team", "read,write /troupe/tasks/jobs/etl")
        self.check_reason(f"there is no worker: {NEEDS_SHELL}", token)


if __name__ == "__main__":
    main()
