#!/usr/bin/python3
"""Habits from other tools: suggestions, short forms, completion in bash, and colour."""

import contextlib
import json
import os
import pty
import re
import socket
import subprocess

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase

GUESSES = {
    # zkCli
    "-server a:1 ls /": "--server",
    "ls / -server a:1": "--server",
    "stat /a true": "--watch",
    "ls2 /": "ls --stat",
    "getacl /": "acl",
    # etcdctl
    "put /a 1": "set",
    "del /a": "delete",
    "del /a --prefix": "deleteall",
    "get /a --prefix": "troupe ls --recursive",
    "--endpoints=a:1 get /a": "--server HOST:PORT",
    "get /a -w json": "--json",
    "endpoint health": "doctor",
    "snapshot restore a": "backup restore",
    "elect a b": "lock --kind leader",
    "user grant-role a b": "grant",
    # consul
    "kv get a": "get",
    "members": "member list",
    "health": "doctor",
    "services register a": "service register",
    "catalog services": "service list",
    # kubectl
    "get /a -o json": "--json",
    "tasks describe a": "explain",
    "delete queue mail": "troupe queue delete",
    "logs a": "tasks logs",
    "apply -f a": "tasks apply",
    "workers": "tasks workers",
    "auth can-i": "explain",
    # redis-cli
    "PING": "status",
    "LPUSH a b": "queue put",
    "incr a": "counter add",
    "queue push a b": "put",
    "topic tail a": "consume",
    # flock
    "lock -s a -- true": "--kind read",
    "lock --nonblock a -- true": "--wait 0",
    # Others
    "-v": "version",
    "queue put a -p 1": "--priority",
    "rm -r /a": "troupe deleteall",
    "queue peek a --limit 1": "--count",
    "queue put a --dealy 1": "--delay",
}

# Does what bash does for a Tab at the end of the line $2.
PRESS_TAB = """
source <("$1" completion bash)
COMP_LINE=$2 COMP_POINT=${#2}
_troupe "$1"
echo "${COMPREPLY[@]}"
"""


class Habits(CommandCase):

    def test_a_word_of_another_tool_gives_a_suggestion(self) -> None:
        for line, form in GUESSES.items():
            with self.subTest(line):
                self.assertRegex(
                    self.troupe(*line.split(), code=2).stderr,
                    f'did you mean.* "{form}".*\nUsage: troupe ')

    def test_without_a_command_the_commands_are_listed(self) -> None:
        done = self.troupe(code=2)
        self.assertEqual(done.stdout, "")
        self.assertRegex(done.stderr, "Read znodes +get, ls")

    def test_a_noun_in_the_place_of_a_path_gives_its_command(self) -> None:
        self.assertIn('did you mean "troupe tasks jobs"', self.troupe("get", "jobs", code=3).stderr)
        self.assertNotIn("did you mean", self.troupe("get", "/jobs", code=3).stderr)

    def test_a_missing_value_is_named(self) -> None:
        self.assertIn("write --server HOST:PORT", self.troupe("ls", "--server", code=2).stderr)

    def test_surplus_arguments_are_named_in_order(self) -> None:
        self.assertIn("not expected: b c\n", self.troupe("get", "/a", "b", "c", code=2).stderr)

    def test_an_error_repeats_no_password(self) -> None:
        for line in ("--auth digest:me:hunter2 lock a echo hi", "get /a --user=me:hunter2",
                     "-a hunter2 get /a", "addauth digest me hunter2"):
            self.assertNotIn("hunter2", self.troupe(*line.split(), code=2).stderr)

    def test_short_forms_for_jobs(self) -> None:
        for name in ("job", "ls"):
            job = {"name": name, "tasks": [{"name": "a", "command": "true"}]}
            (self.home / f"{name}.yaml").write_text(json.dumps(job))
        self.troupe("job", "apply", "-f", "job.yaml", "-f", "ls.yaml")
        self.assertEqual(self.json("jobs", "ls"), self.json("tasks", "jobs"))
        for name in ("job", "ls"):
            self.assertIn(name, self.troupe("tasks", "show", name).stdout)
        self.assertIn("FILE is required", self.troupe("auth", "apply", code=2).stderr)

    def test_errors_and_help_show_a_valid_job_file(self) -> None:
        shown = self.troupe("tasks", "define", "--help").stdout
        sample = re.findall(r"such as:\n((?:  .*\n)+)", shown)[0]
        (self.home / "sample.yaml").write_text(sample)
        self.troupe("check", "sample.yaml")
        (self.home / "flat.yaml").write_text("name: flat\ncommand: date\nlabels: [a]\n")
        for line in ("create j --schedule=@daily", "apply j --schedule=@daily", "apply", "apply j",
                     "define", "define j", "define -", "apply flat.yaml", "define flat.yaml"):
            with self.subTest(line):
                error = self.troupe("tasks", *line.split(), code=2).stderr
                self.assertEqual(error.count(sample), 1, error)
                self.assertEqual(error.count("under `tasks:`"), 2 if "flat" in line else 0)

    def test_lock_without_a_command_has_a_hint_on_a_terminal(self) -> None:
        self.assertNotIn("-- COMMAND", self.troupe("lock", "c").stderr)
        for end in (terminal := pty.openpty()):
            self.addCleanup(os.close, end)
        subprocess.run([servers.troupe_program(), "lock", "c"], env=self.environment, check=True,
                       stdout=subprocess.DEVNULL, stderr=terminal[1], timeout=DEADLINE_S)
        self.read_until(terminal[0], "-- COMMAND")

    def test_the_options_of_flock(self) -> None:
        self.assertEqual(self.troupe("lock", "-n", "a", "-c", "echo b; exit 7", code=7).stdout,
                         "b\n")
        for limit in (["-n"], ["-w", "0.05"]):
            self.troupe("lock", "a", "--", "env", "-u", "TROUPE_LOCK_ENCLOSING",
                        servers.troupe_program(), "lock", *limit, "a", "-c", "true", code=3)
        self.troupe("lock", "a", "-c", "true", "--", "true", code=2)

    def test_lock_takes_no_option_from_its_program(self) -> None:
        self.assertIn("troupe lock a -- echo -n\n",
                      self.troupe("lock", "a", "echo", "-n", code=2).stderr)
        self.assertEqual(self.troupe("lock", "a", "--", "echo", "-n", "b").stdout, "b")

    def press_tab(self, line: str) -> str:
        return subprocess.check_output(
            ["bash", "-c", PRESS_TAB, "bash", servers.troupe_program(), "troupe " + line],
            text=True, env=self.environment, timeout=DEADLINE_S).strip()

    def test_bash_completes_the_declared_words(self) -> None:
        for line, expected in (("quota-", "quota-set quota-remove"),
                               ("--server host:2190 queue pu", "put purge"),
                               ("watch --rec", "--recursive"), ("graph --format ", "mermaid dot"),
                               ("completion ", "bash zsh"), ("help member tr", "transfer-leader"),
                               ("lock a -- tar --w", ""), ("run /", ""), ("tasks apply /", "")):
            with self.subTest(line):
                self.assertCountEqual(self.press_tab(line).split(), expected.split())

    def test_bash_completes_paths_of_the_named_server_and_quotes_them(self) -> None:
        for path in ("/tab/a b/c", "/tab/host:80", "/tab/x$(id)"):
            self.troupe("create", "-p", path)
        del self.environment["TROUPE_SERVER"]
        for typed, expected in (("/ta", "/tab"), (r"/tab/a\ b/", r"/tab/a\ b/c"),
                                ("/tab/host:", "80"), ("/tab/x", r"/tab/x\$\(id\)")):
            line = f"get --server {self.native} {typed}"
            # A busy machine can exceed the completion's time limit.
            self.assertEqual(servers.wait_until(lambda line=line: self.press_tab(line), line),
                             expected)

    def test_completion_does_not_wait_for_a_silent_server(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            self.environment["TROUPE_SERVER"] = f"127.0.0.1:{silent.getsockname()[1]}"
            self.assertEqual(self.press_tab("--timeout 1h get /"), "")

    def on_terminal(self, *words: str, **variables: str) -> str:
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        shown = b""
        with subprocess.Popen([servers.troupe_program(), *words], stdout=theirs,
                              env=self.environment | variables):
            os.close(theirs)
            with contextlib.suppress(OSError):  # A closed terminal gives EIO.
                while chunk := os.read(ours, 4096):
                    shown += chunk
        return shown.decode()

    def test_define_prints_a_sentence_on_a_terminal_and_the_revision_in_a_pipe(self) -> None:
        file = self.home / "job.yaml"
        file.write_text("{ name: worded, tasks: [ { name: a, command: 'true' } ] }")
        words = ("tasks", "define", str(file))
        self.assertEqual(self.on_terminal(*words), "job worded is defined as revision 1\r\n")
        self.assertEqual(self.troupe(*words).stdout, "1\n")
        self.assertEqual(self.on_terminal(*words, "--json"), '{"revision":1}\r\n')

    def test_only_a_terminal_shows_states_in_colour(self) -> None:
        self.environment |= {"TERM": "xterm", "NO_COLOR": ""}
        self.define("failed", {"name": "a", "command": "true"})
        run = self.troupe("tasks", "run", "failed").stdout.strip()
        self.troupe("tasks", "cancel", "failed", run)
        for words, state in ((["member", "list"], "synced"),
                             (["tasks", "runs", "failed"], "cancelled"),
                             (["tasks", "explain", "failed", run], "cancelled")):
            with self.subTest(words):
                shown = self.on_terminal(*words)
                self.assertEqual(set(re.findall(r"\x1b\[3\dm(\w+)\x1b\[0m", shown)), {state})
                for plain in (self.on_terminal(*words, NO_COLOR="1"),
                              self.on_terminal(*words, TERM="dumb"),
                              self.on_terminal(*words, "--json"), self.troupe(*words).stdout):
                    self.assertNotIn("\x1b", plain)
        self.assertRegex(self.on_terminal("doctor"), r"^\x1b\[3\dm[A-Z]+\x1b\[0m: ")
        self.troupe("config", "set", "colour", "state  failed")
        self.assertEqual(self.on_terminal("config", "get", "colour"), "state  failed\r\n")


if __name__ == "__main__":
    main()
