#!/usr/bin/python3
"""Commands that plugins add to `troupe` and `troupe shell`, and the default lock mount."""

import pathlib
import re
import subprocess

from kazoo.client import KazooClient
from support import servers
from support.case import main
from support.commands import CommandCase

BUILD = pathlib.Path(servers.troupe_program()).resolve().parents[1]


class ThirdPartyCommands(CommandCase):

    def setUp(self):
        super().setUp()
        self.environment["TROUPE_PLUGIN_PATH"] = str(BUILD / "test/plugins/commands")

    def test_a_command_runs_in_the_program_and_in_the_shell(self):
        self.troupe("create", "/name", "Troupe")
        self.assertEqual(self.troupe("greet", "/name").stdout, "hello Troupe\n")
        self.assertEqual(self.json("greet", "/name"), {"greeting": "hello Troupe"})
        self.assertEqual(self.troupe("shell", stdin="greet /name\nwave\n").stdout,
                         "hello Troupe\nhello\n")
        self.assertIn("no such znode", self.troupe("greet", "/none", code=3).stderr)
        self.assertIn("PATH is required", self.troupe("greet", code=2).stderr)
        self.assertEqual(self.troupe("--server", "127.0.0.1:1", "wave").stdout, "hello\n")

    def test_help_and_completion_know_the_command(self):
        self.assertRegex(self.troupe("--help").stdout, r"(?m)^  Manners +greet$")
        self.assertIn("Greet the name", self.troupe("help", "--all").stdout)
        self.assertIn("troupe greet /name\n", self.troupe("help", "greet").stdout)
        self.assertIn("`troupe wave` has no example", self.troupe("help", "--check", code=1).stderr)
        self.assertEqual(self.troupe("__complete", "gree").stdout, "greet\n")
        self.assertIn("Greet the name", self.troupe("shell", stdin="help --all\n").stdout)
        self.assertIn("The znode", self.troupe("greet", "--help").stdout)
        self.assertIn('did you mean "greet"', self.troupe("greeet", code=2).stderr)
        self.assertIn("Usage: troupe greet PATH\nExample: troupe greet /name\n",
                      self.troupe("greet", code=2).stderr)
        self.environment["TROUPE_COMPLETE_NAMES"] = "1"
        servers.wait_until(lambda: self.troupe("__complete", "greet", "su").stdout == "suggested\n",
                           "the plugin's candidate")
        self.expect_completion("gre", "greet")
        self.expect_completion("greet su", "suggested")

    def test_a_module_that_redefines_a_command_is_left_out(self):
        for name in ("get", "run", "quit"):
            self.environment["GREETER_NAME"] = name
            done = self.troupe("shell", stdin="ls /\n")
            self.assertIn(f'troupe_greeter_commands.so: the command "{name}" exists', done.stderr)
            self.assertIn("zookeeper", done.stdout)

    def test_a_plugins_top_or_du_replaces_the_built_in_one(self):
        self.troupe("create", "/top", "plugin")
        for name in ("top", "du"):
            self.environment["GREETER_NAME"] = name
            for done in (self.troupe(name, "/top"), self.troupe("shell", stdin=f"{name} /top\n")):
                self.assertEqual((done.stdout, done.stderr), ("hello plugin\n", ""))

    def test_a_plugins_command_replaces_a_built_in_one_of_a_later_release(self):
        self.troupe("create", "/later", "plugin")
        for name in ("auth", "changes", "completion", "doctor", "follow", "help", "init", "job",
                     "jobs", "migrate", "recipe", "reload", "role", "token", "undo", "user"):
            with self.subTest(name):
                self.environment["GREETER_NAME"] = name
                for done in (self.troupe(name, "/later"),
                             self.troupe("shell", stdin=f"{name} /later\n")):
                    self.assertEqual((done.stdout, done.stderr), ("hello plugin\n", ""))

    def test_a_file_that_is_no_module_is_reported(self):
        (self.home / "troupe_broken_commands.so").write_text("not a library")
        self.environment["TROUPE_PLUGIN_PATH"] = str(self.home)
        for words, code in ((["help"], 0), (["locks"], 0), (["broken"], 2)):
            self.assertEqual(self.troupe(*words, code=code).stderr.count(
                "troupe_broken_commands.so is not a shared library"), 1)
        self.assertEqual(self.troupe("ls", "/").stderr, "")

    def test_a_plugin_extends_a_built_in_command(self):
        self.assertEqual(self.troupe("member", "wave").stdout, "hello\n")


class LoadedModules(CommandCase):

    def loaded(self, *words, code=0):
        """Returns the plugins whose command modules the dynamic loader opens for a line."""
        self.environment["LD_DEBUG"] = "files"
        return set(re.findall(r"troupe_(\w+)_commands\.so", self.troupe(*words, code=code).stderr))

    def test_a_built_in_command_loads_no_plugin(self):
        for line in ("get /", "--timeout 20s ls /", "status", "du /zookeeper", "--version"):
            self.assertEqual(self.loaded(*line.split()), set(), line)
        self.assertEqual(self.loaded("get", "/none", code=3), set())

    def test_a_plugins_command_loads_only_that_plugin(self):
        for line, plugin in (("config list", "config"), ("locks", "lock"), ("queue ls", "queue"),
                             ("--json job list", "scheduler"), ("service list", "discovery"),
                             ("group list", "group"), ("counter add loads", "sync"),
                             ("topic list", "topic"), ("trigger list", "trigger")):
            self.assertEqual(self.loaded(*line.split()), {plugin}, line)


class DefaultMounts(CommandCase):

    def test_a_relative_name_is_below_the_lock_mount(self):
        done = self.troupe("lock", "backup", "--wait", "5s", "--", "printenv", "TROUPE_LOCK_PATH")
        self.assertEqual(done.stdout, "/troupe/locks/backup\n")
        inner = ["env", "-u", "TROUPE_LOCK_ENCLOSING",
                 servers.troupe_program(), "lock", "/troupe/locks/backup", "--wait", "50ms"]
        self.assertIn("timed", self.troupe("lock", "backup", "--", *inner, "--", "true",
                                           code=3).stderr)
        self.assertIn("the server has /troupe/locks",
                      self.troupe("lock", "/locks/a", code=3).stderr)
        self.assertIn("{exclusive,write,read,leader}",
                      self.troupe("lock", "a", "--kind", "shared", "--", "true", code=2).stderr)
        self.assertIn("is not a duration", self.troupe("lock", "a", "--wait", "5x", code=2).stderr)

    def test_an_application_keeps_its_own_locks_and_tasks_paths(self):
        client = KazooClient(self.server.hosts)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        self.assertFalse({"locks", "tasks"} & set(client.get_children("/")))
        with client.Lock("/locks/demo", "me"):
            client.create("/tasks/jobs/mine", b"data", makepath=True)
        self.assertEqual(client.get("/tasks/jobs/mine")[0], b"data")

    def test_the_server_and_the_client_library_load_no_unneeded_code(self):
        maps = pathlib.Path(f"/proc/{self.server.pid}/maps").read_text()
        self.assertIn("libtroupe_lock.so", maps)
        self.assertNotIn("_commands.so", maps)
        self.assertNotIn("libtroupe-testing", maps)
        for library in ("libtroupe-client.so", "libtroupe-lock-client.so"):
            needed = subprocess.check_output(["ldd", BUILD / "lib" / library], text=True)
            self.assertNotRegex(needed, r"libtroupe\.so|libcaf")


if __name__ == "__main__":
    main()
