#!/usr/bin/python3
"""A command's interpreter, parameters and result, and the inputs of a large fan-in."""

import json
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
            "empty": "#!\nprintf worked",
        }
        self.run_tasks(*({"name": name, "command": command, "payload": "worked",
                          "env": {"PATH": f"/usr/bin:/bin:{self.home}"}}
                         for name, command in commands.items()))
        self.assertEqual({name: self.read("result", name) for name in commands},
                         dict.fromkeys(commands, "worked"))

    def test_a_missing_interpreter_fails_the_attempt(self) -> None:
        lines = {"path": "/no/such", "env": "/usr/bin/env no-such", "directory": "/usr",
                 "split": "/usr/bin/env -S no-such -e", "data": "/etc/passwd", "name": "no-such"}
        self.define(self.job, *({"name": name, "command": f"#!{line}\ntouch ran", "max_attempts": 1}
                                for name, line in lines.items()))
        self.troupe("tasks", "run", self.job, "--key=1", "--wait", code=1)
        for task in self.json("tasks", "explain", self.job, "1")["tasks"]:
            self.assertRegex(task["attempts"][0]["error"],
                             "^exit code 12[67]: .*(no.such|/usr|passwd)")
        self.assertFalse((self.home / "ran").exists())

    def test_a_late_interpreter_line_is_refused(self) -> None:
        late = ["\n#!/bin/bash\ntrue", " #!/bin/bash\ntrue",
                "# Nightly.\r\n\n  # By Ann.\n#!/usr/bin/env bash\ntrue"]
        fine = ["#!/bin/bash\n#!/bin/sh\ntrue", "# Nothing.",
                "# Writes a script.\ncat <<END\n#!/bin/bash\nEND"]
        job = {"name": self.job, "tasks": [{"name": f"t{index}", "command": command}
                                           for index, command in enumerate(late + fine)]}
        for words in (["check"], ["tasks", "apply"], ["tasks", "define"]):
            errors = self.troupe(*words, "-", stdin=json.dumps(job, indent=1), code=2).stderr
            self.assertEqual(errors.count("precedes the #! line"), len(late), errors)

    def test_a_retired_key_may_only_ask_for_what_always_happens(self) -> None:
        for key in ("wait_for_children", "strict_secrets"):
            self.define(self.job, {"name": "a", "command": "true", key: True})
            self.assertNotIn(key, self.troupe("tasks", "show", self.job).stdout)
            job = json.dumps({"name": self.job, "tasks": [{"name": "a", key: False}]})
            self.assertIn("delete this key", self.troupe("check", "-", stdin=job, code=2).stderr)


class ParametersAndResults(ShellCase):

    def test_empty_parameters(self) -> None:
        self.define(self.job, {"name": "a", "command": 'printf %s "$TROUPE_PARAMETERS"'},
                    parameters="all")
        (self.home / "empty").touch()
        self.troupe("tasks", "run", self.job, "--file", "empty", code=2)
        cases = [((), "all"), (("--parameters", ""), ""), (("--parameters", "one"), "one")]
        for key, (options, result) in enumerate(cases):
            self.troupe("tasks", "run", self.job, f"--key={key}", "--wait", *options)
            self.assertEqual(self.troupe("tasks", "result", self.job, str(key), "a").stdout, result)

    def test_a_key_refuses_other_parameters(self) -> None:
        self.define(self.job, {"name": "a", "command": "true"})
        start = ("tasks", "run", self.job, "--key=1")
        for options in (("--parameters", "Lima"), ("--parameters", "Lima"), ()):
            self.troupe(*start, *options)
        for other in ("Oslo", ""):
            self.assertIn("k-1", self.troupe(*start, "--parameters", other, code=3).stderr)

    def test_a_cut_result_cannot_be_read(self) -> None:
        self.run_tasks({"name": "cut", "command": "seq 20000"})
        for form in ((), ("--json",)):
            done = self.troupe(*form, "tasks", "result", self.job, "1", "cut", code=1)
            self.assertEqual(done.stdout, "")
            self.assertIn("the command wrote 108894 bytes", done.stderr)

    def test_the_results_of_a_marked_fan_out(self) -> None:
        self.define(self.job, {"name": "price", "shards": 3, "max_attempts": 1,
                               "command": "test $TROUPE_ITEM != 1 && echo p$TROUPE_ITEM"},
                    {"name": "sum", "depends_on": "price",
                     "command": "cd $TROUPE_UPSTREAM_DIR && grep -c p *"},
                    {"name": "unused", "depends_on": "sum", "shards": 2, "command": "true"})
        self.troupe("tasks", "pause", self.job)
        self.troupe("tasks", "run", self.job, "--key=1")
        self.troupe("tasks", "succeed", self.job, "1", "unused")
        self.troupe("tasks", "resume", self.job)
        self.troupe("tasks", "run", self.job, "--key=1", "--wait", code=1)
        self.troupe("tasks", "succeed", self.job, "1", "price")
        self.troupe("tasks", "run", self.job, "--key=1", "--wait")
        self.assertEqual(self.read("result", "sum"), "price~0:1\nprice~1:0\nprice~2:1\n")
        for task in ("price", "unused"):
            self.assertIn("it is fanned out",
                          self.troupe("tasks", "result", self.job, "1", task, code=3).stderr)


class FanIn(ShellCase):

    options = {"http.listen": HTTP_ADDRESS}
    results = 300

    def test_commands_and_a_handler_collect_more_than_one_reply_holds(self) -> None:
        client = self.enterContext(troupe.connect(HTTP_ADDRESS))

        @client.worker(jobs=[self.job], labels=["py"], slots=8)
        def handle(task: troupe.Task) -> object:
            if task.name != "handler":
                return task.item.rjust(60_000) + b"\n"
            self.assertRaisesRegex(troupe.NoResult, "is fanned out", task.result_of, "part")
            self.assertEqual(task.results_of("part~1"), [task.result_of("part~1")])
            return sum(map(int, task.results_of("part")))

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
