#!/usr/bin/python3
"""Each of Troupe's clients finds its token, guards it without TLS, and stops at a revocation."""

import importlib
import os
import pathlib
import socket
import subprocess
import tempfile
import threading
import unittest
from unittest import mock

from support.access import closed_server
from support.case import Worker, main
from support.python_package import CuttingProxy, troupe
from support.secure import DEADLINE_S, environment, run_troupe
from support.servers import troupe_program, wait_until

Server = importlib.import_module("troupe.api.server").Server
EXIT_USAGE, EXIT_REFUSED = 2, 3
# Linux connects this address to the test's own server on loopback, but clients do not know that.
NOT_LOOPBACK = "0.0.0.0"
REFUSAL = r"is not sent to 0\.0\.0\.0:\d+ without TLS.*TROUPE_TLS=false"


class TokenCase(unittest.TestCase):
    """Each test has a user that may do everything in /troupe, with a token in a file."""

    @classmethod
    def setUpClass(cls):
        cls.server, cls.access = cls.enterClassContext(closed_server())
        cls.native_port, cls.http_port = cls.access.ports[1]
        cls.access.add_user("ann", "admin /troupe")

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "token"
        self.token = self.new_token()

    def new_token(self):
        token = self.access.troupe("token", "create", "ann").stdout
        self.file.write_text(token)
        return token.strip()

    def revoke(self):
        self.access.troupe("token", "revoke", self.token)


class Commands(TokenCase):

    def whoami(self, *words, host="127.0.0.1", code=0, stdin="", **variables):
        return run_troupe("--server", f"{host}:{self.native_port}", "whoami", *words,
                          variables=variables, code=code, stdin=stdin)

    def start(self, *words):
        return self.enterContext(self.access.background(*words, token=self.token))

    def test_the_flag_comes_first_and_the_variable_with_a_file_last(self):
        root = self.access.admin
        for done in (self.whoami("--token-file", self.file, TROUPE_AUTH_TOKEN=root),
                     self.whoami("--token-file", "/dev/stdin", stdin=self.token),
                     self.whoami(TROUPE_AUTH_TOKEN=f"{self.token}\n", TROUPE_AUTH_TOKEN_FILE="no"),
                     self.whoami(TROUPE_AUTH_TOKEN="", TROUPE_AUTH_TOKEN_FILE=self.file)):
            self.assertRegex(done.stdout, r"user\W+ann")
            self.assertNotIn("root", done.stdout)
            self.assertEqual(done.stderr, "")

    def test_a_token_file_is_utf_8_and_may_have_a_byte_order_mark(self):
        self.file.write_text(f"{self.token}\r\n", encoding="utf-8-sig")
        self.assertRegex(self.whoami("--token-file", self.file).stdout, r"user\W+ann")
        self.file.write_text(self.token, encoding="utf-16")
        self.assertIn("save the file as UTF-8",
                      self.whoami("--token-file", self.file, code=EXIT_USAGE).stderr)

    def test_an_unusable_token_is_reported_without_its_text(self):
        self.file.write_text(f"ann {self.token}")
        for words, variables, text in (
                (["--token-file", self.token], {}, "--token-file: the token file cannot be read"),
                (["--token-file", self.folder], {}, "Is a directory"),
                (["--token-file", "/dev/null"], {}, "the token is empty"),
                ([], {"TROUPE_AUTH_TOKEN_FILE": self.file}, "TROUPE_AUTH_TOKEN_FILE: "),
                ([], {"TROUPE_AUTH_TOKEN": f"Bearer {self.token}"}, "one word")):
            with self.subTest(text):
                message = self.whoami(*words, code=EXIT_USAGE, **variables).stderr
                self.assertIn(text, message)
                self.assertNotIn(self.token, message)

    def test_a_login_without_tls_is_refused_before_any_connection(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.setblocking(False)
        servers = f"127.0.0.1:{self.native_port},{NOT_LOOPBACK}:{listener.getsockname()[1]}"
        for login in ({"TROUPE_AUTH_TOKEN": self.token}, {"TROUPE_AUTH_TOKEN_FILE": self.file},
                      {"TROUPE_AUTH": "digest:ann:password"}):
            for command in (["whoami"], ["status"], ["reload"], ["worker", "--shell"]):
                with self.subTest(command=command, login=list(login)):
                    done = run_troupe("--server", servers, *command, variables=login, code=None)
                    self.assertNotEqual(done.returncode, 0)
                    self.assertRegex(done.stderr, REFUSAL)
        self.assertRaises(BlockingIOError, listener.accept)

    def test_the_shell_and_the_doctor_send_no_login_without_tls(self):
        server = ("--server", f"{NOT_LOOPBACK}:{self.native_port}")
        done = run_troupe(*server, "shell", stdin=f"addauth token {self.token}\nwhoami\n",
                          code=None)
        self.assertRegex(done.stderr, REFUSAL)
        self.assertNotIn("ann", done.stdout)
        done = run_troupe(*server, "doctor", "--token-file", self.file, code=None)
        self.assertRegex(" ".join((done.stdout + done.stderr).split()), REFUSAL)

    def test_plain_text_can_be_stated(self):
        self.assertEqual(self.whoami(host=NOT_LOOPBACK).stderr, "")
        done = self.whoami(host=NOT_LOOPBACK, TROUPE_AUTH_TOKEN=self.token, TROUPE_TLS="false")
        self.assertRegex(done.stdout, r"user\W+ann")
        self.assertEqual(done.stderr, "")

    def test_commands_that_wait_stop_after_a_revocation(self):
        self.access.troupe("create", "/troupe/watched")
        self.access.troupe("queue", "put", "work", "first")
        holder = self.start("lock", "held", "--", "sh", "-c", "echo held; exec cat")
        watcher = self.start("watch", "-r", "--contents", "/troupe/watched")
        consumer = self.start("queue", "consume", "work", "--", "echo", "done")
        service = self.start("service", "register", "web", "h:1", "--", "sh", "-c",
                             "echo serving; exec cat")
        shell = self.start("shell")
        print("whoami", file=shell.stdin, flush=True)
        for process in (holder, watcher, consumer, service, shell):
            self.assertTrue(process.stdout.readline(), process.args)
        self.revoke()
        print("ls /troupe", file=shell.stdin, flush=True)
        for process in (holder, watcher, consumer, service, shell):
            with self.subTest(process.args[1]):
                self.assertNotEqual(process.wait(DEADLINE_S), 0)
                self.assertRegex(process.stderr.read(), "token.*revoked")

    def test_a_worker_hides_its_token_and_stops_its_task_after_a_revocation(self):
        seen = self.folder / "seen"
        # The task's parent is a copy of the worker.
        (self.folder / "job.yaml").write_text(
            "name: look\ntasks:\n  - name: look\n    command: "
            f"(env; cat /proc/$PPID/environ) > {seen}.new; mv {seen}.new {seen}; tail -f {seen}\n")
        self.access.troupe("tasks", "define", self.folder / "job.yaml")
        self.access.troupe("tasks", "run", "look")
        worker = self.start("worker", "--shell")
        wait_until(seen.exists, "the task")
        self.assertEqual(seen.read_text().count("TROUPE_SERVER="), 2)
        self.assertNotIn(self.token, seen.read_text())
        self.revoke()
        errors = worker.communicate(timeout=DEADLINE_S)[1]
        self.assertEqual(worker.returncode, EXIT_REFUSED)
        self.assertRegex(errors, r"\Atroupe: stopping look.*rejected the worker.s credentials\n"
                                 r"troupe: the worker has stopped.*revoked.*TROUPE_AUTH_TOKEN")

    def test_a_lock_outlasts_the_replacement_of_its_token_file(self):
        with subprocess.Popen(
                [troupe_program(), "--token-file", self.file, "lock", "kept", "--", "cat"],
                env=environment(self.access.variables()), stdin=subprocess.PIPE) as holder:
            wait_until(lambda: self.access.api().claims("/troupe/locks/kept"), "the lock")
            self.new_token()
            self.revoke()
            holder.stdin.close()
            self.assertEqual(holder.wait(DEADLINE_S), 0)
        self.assertEqual(self.access.api().claims("/troupe/locks/kept"), [])


class Cpp(TokenCase):

    def test_a_session_changes_its_token_and_ends_without_one(self):
        client = self.enterContext(subprocess.Popen(
            [os.environ["NATIVE_CLIENT_PROGRAM"], f"{NOT_LOOPBACK}:{self.native_port}"], text=True,
            env=environment({"TROUPE_AUTH_TOKEN_FILE": self.file, "TROUPE_TLS": "false"}),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE))

        def ask(line):
            print(line, file=client.stdin, flush=True)
            return client.stdout.readline().strip()
        self.assertRegex(ask("create /troupe/cpp first ephemeral"), "^ok")
        replacement = self.new_token()
        self.revoke()
        self.assertRegex(ask("get /troupe/cpp"), "^ok .* first$")
        self.assertEqual(ask("rejected"), "no")
        self.access.troupe("token", "revoke", replacement)
        wait_until(lambda: ask("rejected") == "yes", "the end of the session")
        self.assertNotIn("without TLS", client.communicate(timeout=DEADLINE_S)[1])


class Python(TokenCase):

    def connect(self, host="127.0.0.1", **options):
        return self.enterContext(troupe.connect(f"{host}:{self.http_port}", **options))

    def test_the_variables_apply_only_without_arguments(self):
        for variables in ({"TROUPE_AUTH_TOKEN": self.token, "TROUPE_AUTH_TOKEN_FILE": "missing"},
                          {"TROUPE_AUTH_TOKEN_FILE": str(self.file)}):
            with mock.patch.dict(os.environ, variables):
                self.connect().children("/troupe")
                with self.assertRaisesRegex(troupe.NoAuth, "user ann"):
                    self.connect().children("/")
                self.connect(token=self.access.admin).children("/")
        with self.assertRaisesRegex(ValueError, "cannot be read: No such file or directory$"):
            self.connect(token_file=self.token)

    def test_a_login_without_tls_needs_a_statement(self):
        for login in ({"token": self.token}, {"token_file": self.file}, {"auth": ("ann", "x")}):
            with self.assertRaisesRegex(ValueError, REFUSAL):
                self.connect(NOT_LOOPBACK, **login)
        self.connect("localhost", token=self.token).children("/troupe")
        self.connect(f"http://{NOT_LOOPBACK}", token=self.token).children("/troupe")
        with mock.patch.dict(os.environ, TROUPE_TLS="false"):
            self.connect(NOT_LOOPBACK, token=self.token).children("/troupe")

    def test_a_session_and_a_watch_outlast_the_replacement_of_the_token_file(self):
        client = self.connect(token_file=self.file)
        client.create("/troupe/python", b"first", ephemeral=True)
        with client.watch("/troupe/python") as watch:
            self.new_token()
            self.revoke()
            client.set("/troupe/python", b"second")
            self.assertEqual(next(watch).data, b"second")

    def test_a_call_that_a_replaced_token_has_not_begun_is_not_in_doubt(self):
        proxy = CuttingProxy(self.http_port)
        self.addCleanup(proxy.close)
        client = self.enterContext(
            troupe.connect(proxy.url, token_file=self.file, session_timeout=40))
        client.create("/troupe/doubt", b"")
        client.queue("other").put("first")  # The search for the component must not renew the token.
        proxy.outages[b"/queues/put"] = 1
        replacement = self.new_token()
        self.revoke()
        with mock.patch.object(client._core._transport, "timeout", 2):
            with self.assertRaises(troupe.Unavailable):
                client.queue("doubt").put("once")
        self.assertNotIn("doubt", client.children("/troupe/queues"))
        # The client therefore repeats a write with the new token, also without a key.
        self.file.write_text(self.access.admin)
        self.access.troupe("token", "revoke", replacement)
        Server(client).add_user(user="after-rotation")

    def test_loops_stop_and_a_lock_is_lost_after_a_revocation(self):
        client, lost = self.connect(token=self.token), threading.Event()
        watch = self.enterContext(client.watch("/troupe/absent"))
        loops = [Worker(client.queue("idle").consume, print), Worker(next, watch),
                 Worker(client.worker(jobs=["*"])(print).run)]
        with self.assertRaises(troupe.LockLost), client.lock("python", on_lost=lost.set):
            self.revoke()
            self.assertTrue(lost.wait(DEADLINE_S))
        for loop in loops:
            with self.assertRaisesRegex(troupe.AuthFailed, "revoked"):
                loop.finish()


if __name__ == "__main__":
    main()
