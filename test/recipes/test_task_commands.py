#!/usr/bin/python3
"""The interpreter of a task's command, and the inputs of a large fan-in."""

import subprocess
import threading

from support.case import main
from support.commands import CommandCase
from support.ports import free_port
from support.python_package import troupe
from support.servers import troupe_program

HTTP_ADDRESS = f"127.0.0.1:{free_port()}"
NEEDS_BASH = "if [[ -d / ]]; then printf worked; fi"


class ShellCase(CommandCase):

    def setUp(self) -> None:
        super().setUp()
        self.job = self._testMethodName[:60]
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--shell", "--slots=8", "--label=sh", "--job", self.job],
            env=self.environment, cwd=self.home, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)

    def run_tasks(self, *tasks: dict[str, object]) -> None:
        self.define(self.job, *({"max_attempts": 1, **task} for task in tasks))
        self.troupe("tasks", "run", self.job, "--key=1", "--wait")

    def read(self, verb: str, task: str) -> str:
        return self.troupe("tasks", verb, self.job, "1", task).stdout


class Interpreters(ShellCase):

    def test_the_first_line_names_the_interpreter(self) -> None:
        (self.home / "own").symlink_to("/bin/bash")
        commands = {
            "path": f"#!/bin/bash\n{NEEDS_BASH}",
            "name": f"#! bash \r\n{NEEDS_BASH}",
            "relative": f"#!./own\n{NEEDS_BASH}",
            "options": "#!/bin/bash -u -o pipefail\nfalse | true || printf worked",
            "env": f"#!/usr/bin/env own -e\n{NEEDS_BASH}",
            "quotes": "#!/usr/bin/env -S A='wor ked' bash\nprintf ${A/ /}",
            "stdin": "#!/usr/bin/python3\nprint(input(), end='')",
            "comment": "\n#!/bin/false\nprintf worked",
        }
        self.run_tasks(*({"name": name, "command": command, "payload": "worked",
                          "env": {"PATH": f"/usr/bin:/bin:{self.home}"}}
                         for name, command in commands.items()))
        self.assertEqual({name: self.read("result", name) for name in commands},
                         dict.fromkeys(commands, "worked"))

    def test_sh_replaces_a_missing_interpreter_and_the_log_says_so(self) -> None:
        lines = {"path": "/no/such", "env": "/usr/bin/env no-such", "directory": "/usr",
                 "split": "/usr/bin/env -S no-such -e", "data": "/etc/passwd", "empty": ""}
        self.run_tasks(*({"name": name, "command": f"#!{line}\nprintf $0"}
                         for name, line in lines.items()))
        for name in lines:
            self.assertEqual(self.read("result", name), "/bin/sh")
            self.assertIn("so /bin/sh runs the command", self.read("logs", name))
        self.assertIn("/no/such", self.troupe("tasks", "explain", self.job, "1").stdout)


class FanIn(ShellCase):

    options = {"http.listen": HTTP_ADDRESS}
    results = 300

    def test_commands_and_a_handler_collect_more_than_one_reply_holds(self) -> None:
        client = self.enterContext(troupe.connect(HTTP_ADDRESS))

        @client.worker(jobs=[self.job], labels=["py"], slots=8)
        def handle(task: troupe.Task) -> object:
            if task.name != "handler":
                return task.item.rjust(60_000) + b"\n"
            return sum(int(task.result_of(f"part~{index}")) for index in range(self.results))

        thread = threading.Thread(target=handle.run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(handle.stop)
        add = "cat $TROUPE_UPSTREAM_DIR/* | awk '{ sum += $1 } END { print sum }'"
        self.run_tasks({"name": "part", "labels": "py", "shards": self.results},
                       {"name": "handler", "labels": "py", "depends_on": "part"},
                       {"name": "shell", "labels": "sh", "depends_on": "part", "shards": 3,
                        "command": add})
        for task in ("handler", "shell~0", "shell~1", "shell~2"):
            self.assertEqual(int(self.read("result", task)), sum(range(self.results)))


class FanInWithSmallReplies(FanIn):

    options = {**FanIn.options, "native.max_reply_bytes": "1MiB"}
    results = 40


if __name__ == "__main__":
    main()
