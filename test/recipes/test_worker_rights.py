#!/usr/bin/python3
"""A task gets no login that its worker lacks, and no secret of a task leaks or changes silently."""

import contextlib
import json
import subprocess
import sys
import unittest

from support.case import main
from support.python_package import troupe
from support.secure import DEADLINE_S, SecureServer, environment, run_troupe
from support.servers import troupe_program

# Prints a secret in one piece and in two, and ends with text that could begin one.
PRINTING_HANDLER = """
import sys, troupe
client = troupe.connect(sys.argv[1], tls_ca="keys/ca.pem", token_file="team.token")

@client.worker(jobs=["billing-print"], secrets_dir="secrets", name_prefix="billing",
               processes=sys.argv[2] == "processes")
def show(task):
    secret = task.secrets["PASSWORD"]
    print("whole", secret, file=sys.stderr)
    print("split", secret[:3], end="")
    print(secret[3:], "größe", secret[:3], end="")
    show.stop()

show.run()
"""


class TeamCase(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.server = server = SecureServer(cls.enterClassContext(contextlib.ExitStack()))
        server.options = {f"{port}.tls_client_certificates": "optional"
                          for port in ("native", "http")} | {"tree.initial_access_control": "true"}
        server.start()
        cls.home = server.home
        # With this file, the directory is like the administrator's of `troupe init`.
        # An editor on Windows has saved it.
        (server.keys / "servers").write_text(server.address("native") + "\r\n", "utf-8-sig")
        cls.alice = server.issue("alice")
        (cls.home / "teams.yaml").write_text("teams: {billing: {identities: ['x509:CN=alice']}}")
        cls.admin("auth", "apply", "teams.yaml")
        cls.token = cls.admin("token", "create", "billing").strip()
        (cls.home / "team.token").write_text(cls.token)
        (cls.home / "secrets").mkdir()
        (cls.home / "secrets/PASSWORD").write_text("hunter2")
        (cls.home / "secrets/NAME").write_text("app")

    @classmethod
    def admin(cls, *words, **options):
        return run_troupe(*words, variables={"TROUPE_SECURITY_DIR": "keys"}, cwd=cls.home,
                          **options).stdout

    def define(self, job, *tasks):
        self.admin("tasks", "define", "-", stdin=json.dumps({"name": job, "tasks": tasks}))

    def run_job(self, tasks, *options, **variables):
        """Runs the tasks on a new worker. Returns the log of each, and the worker's stderr."""
        job = f"billing-{len(self.admin('tasks', 'list').splitlines())}"
        self.define(job, *({"max_attempts": 1, **task} for task in tasks))
        with subprocess.Popen(
                [troupe_program(), "worker", "--shell", "--job", job, *options], cwd=self.home,
                env=environment({"TROUPE_SECURITY_DIR": "keys", **variables}), text=True,
                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as worker:
            try:
                self.admin("tasks", "run", job, "--key=1", "--wait")
            finally:
                worker.terminate()
                errors = worker.communicate(timeout=DEADLINE_S)[1]
        return {task["name"]: self.admin("tasks", "logs", job, "1", task["name"])
                for task in tasks}, errors


class Logins(TeamCase):

    def identities(self, *options, **variables):
        """Returns what the tasks' commands log in as, and the worker's stderr."""
        whoami = f"{troupe_program()} whoami"
        logs, errors = self.run_job(
            [{"name": "plain", "command": f"{whoami}; true"},
             {"name": "cron", "command": f"{whoami}; true", "cron_environment": True},
             {"name": "token", "command": f"{whoami} --token-file {self.home}/team.token"}],
            *options, **variables)
        self.assertRegex(logs.pop("token"), r"user\s+billing")
        return "".join(logs.values()), errors

    def test_a_worker_with_a_token_hides_the_administrators_directory(self):
        for options, variables in (((), {"TROUPE_AUTH_TOKEN": self.token}),
                                   (("--token-file", "team.token"), {})):
            shown, errors = self.identities("--name=billing-1", *options, **variables,
                                            TROUPE_SECURITY_DIR=self.server.keys)
            self.assertNotRegex(shown, "CN=admin|billing")
            self.assertIn("does not inherit its worker's token; pass one with --token-file", shown)
            self.assertRegex(errors, 'warning: tasks can read the key ".*keys/admin-key.pem"')

    def test_a_worker_with_a_certificate_hides_the_others(self):
        admin = {"TROUPE_TLS_CERTIFICATE": self.server.admin.certificate,
                 "TROUPE_TLS_KEY": self.server.admin.key}
        for variables in ({}, admin):
            shown, errors = self.identities("--name=billing-2", *self.alice.flags, **variables)
            self.assertNotIn("CN=admin", shown)
            self.assertIn("tasks can read the key", errors)

    def test_tasks_keep_the_workers_own_certificate(self):
        shown, _ = self.identities(TROUPE_TLS_CERTIFICATE=self.alice.certificate,
                                   TROUPE_TLS_KEY=self.alice.key)
        self.assertEqual(shown.count("CN=alice"), 2, shown)
        shown, errors = self.identities(*self.server.admin.flags,
                                        TROUPE_SECURITY_DIR=self.server.keys)
        self.assertEqual(shown.count("CN=admin"), 2, shown)
        self.assertNotIn("warning", errors)

    def test_a_worker_refuses_the_implicit_certificate_of_the_administrator(self):
        for words, stdin in ((["worker", "--shell"], ""), (["worker", "--job=*", "--", "true"], ""),
                             (["shell"], "worker --shell\n")):
            done = run_troupe(*words, variables={"TROUPE_SECURITY_DIR": "keys"}, cwd=self.home,
                              stdin=stdin, code=2)
            self.assertRegex(done.stderr, "does not take the administrator's certificate.*"
                                          "--token-file.*--tls-certificate")


class Secrets(TeamCase):

    def test_a_python_handlers_own_output_is_masked(self):
        self.define("billing-print", {"name": "show", "secrets": ["PASSWORD"]})
        for mode in ("threads", "processes"):
            self.admin("tasks", "run", "billing-print")
            done = subprocess.run(
                [sys.executable, "-c", PRINTING_HANDLER, self.server.address("http"), mode],
                env=environment({"PYTHONPATH": troupe.__path__[0] + "/..", "PYTHONUTF8": "1"}),
                cwd=self.home, capture_output=True, encoding="utf-8", timeout=DEADLINE_S,
                check=True)
            self.assertEqual((done.stdout, done.stderr), ("split *** größe hun", "whole ***\n"))


class TeamNames(TeamCase):

    def test_the_error_says_how_the_teams_names_begin(self):
        with troupe.connect(f"https://{self.server.address('http')}", token=self.token,
                            tls_ca=self.home / "keys/ca.pem") as client:
            job = client.job("packing")
            for call in (job.start, job.define, client.queue("mail").stats):
                self.assertRaisesRegex(troupe.NoAuth, "a name that begins with `billing-`", call)


if __name__ == "__main__":
    main()
