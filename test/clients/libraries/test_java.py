#!/usr/bin/python3
"""The Java library, as Maven has installed it: the manual's examples, and interruption."""

import contextlib
import math
import pathlib
import re
import signal
import subprocess
import tempfile
import unittest

from driver import BUILD_DEADLINE_S, DEADLINE_S, DRIVERS, Driver, installed
from support import servers, temporary
from support.access import closed_server
from support.case import Worker, main
from support.manual_team import ExampleCase
from support.python_package import CuttingProxy, wait_for_claims
from support.secure import environment, run_troupe

CASES = pathlib.Path(__file__).resolve().parent / "java" / "Cases.java"
MANUAL = (servers.ROOT / "docs/use/java.md").read_text("utf-8")
EXAMPLES = {re.search(r"public class (\w+)", text)[1]: text
            for text in re.findall(r"```java\n(.*?)```", MANUAL, re.DOTALL)}
TOKEN = "the-token-of-test-java"  # As in Cases.java.


def wait_until(condition, what):
    servers.wait_until(condition, what, DEADLINE_S)


class Package(unittest.TestCase):

    def test_the_manual_names_the_installed_release(self):
        release = re.search(r"project\(troupe VERSION (\S+)",
                            (servers.ROOT / "CMakeLists.txt").read_text())[1]
        self.assertTrue((installed("java") / f"lib/troupe-client-{release}.jar").is_file())
        dependency = re.search(r"```xml\n(.*?)```", MANUAL, re.DOTALL)[1]
        self.assertIn("".join(dependency.split()),
                      "".join((DRIVERS / "java/pom.xml").read_text().split()))

    def test_an_empty_project_uses_a_temporary_server(self):
        project = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (project / "LockTest.java").write_text(temporary.example("java"))

        def run(program):
            return subprocess.run(
                ["java", *servers.JVM_FLAGS, f"-Djava.io.tmpdir={project}", "-cp",
                 f"{installed('java')}/lib/*", "LockTest.java"], cwd=project, check=False,
                env=environment({"TROUPE_PROGRAM": program, "TROUPE_AUTH_TOKEN": "of-another"}),
                text=True, stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT, timeout=BUILD_DEADLINE_S).stdout

        for program, error in temporary.START_ERRORS.items():
            self.assertRegex(run(program), error)
        self.assertRegex(run(servers.troupe_program()), r"\Alocked with token \d+\n\Z")
        self.assertEqual([path.name for path in project.iterdir()], ["LockTest.java"])

    def test_a_consumer_and_an_election_take_15_lines(self):
        for name in ("Mailer", "Primary"):
            self.assertLessEqual(len(EXAMPLES[name].splitlines()), 15, name)


class JavaCase(ExampleCase):

    @classmethod
    def setUpClass(cls):
        cls.classpath = f".:{installed('java')}/lib/*"
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.tokens = cls.folder / "tokens"
        cls.tokens.touch(0o600)
        cls.tokens.write_text(f"{TOKEN}-1 sasl:first\n{TOKEN}-2 sasl:second\n")
        keys = cls.folder / "keys"
        run_troupe("init-security", keys)
        cls.options = {"http.tokens_file": cls.tokens, "queues.max_deliveries": 0,
                       "sessions.timeout.max": "40s", "http.tls": "optional",
                       "http.tls_client_certificates": "optional",
                       "http.tls_ca": keys / "ca.pem", "http.tls_certificate": keys / "server.pem",
                       "http.tls_key": keys / "server-key.pem"}
        super().setUpClass()

    @classmethod
    def compile(cls):
        """Compiles the examples for this server's port, and Cases.java."""
        if (cls.folder / "Cases.class").exists():
            return
        for name, text in EXAMPLES.items():
            assert '"127.0.0.1:2180"' in text, f"{name} must name the default address"
            (cls.folder / f"{name}.java").write_text(text.replace(":2180", f":{cls.http.port}"))
        subprocess.run(["javac", *(f"-J{flag}" for flag in servers.JVM_FLAGS), "-Xlint:all,-path",
                        "-Werror", "-cp", cls.classpath, "-d", ".", CASES,
                        *(f"{name}.java" for name in EXAMPLES)],
                       cwd=cls.folder, check=True, timeout=BUILD_DEADLINE_S)

    def start(self, name, stderr=None):
        self.compile()
        process = self.enterContext(subprocess.Popen(
            ["java", *servers.JVM_FLAGS, "-cp", self.classpath, name], cwd=self.folder,
            env=environment(self.variables), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=stderr, encoding="utf-8"))
        self.addCleanup(process.kill)
        return process

    @staticmethod
    def line(process):
        return Worker(process.stdout.readline).finish(2 * DEADLINE_S).strip()


class Examples(JavaCase):

    def test_every_example_has_a_test(self):
        for name in EXAMPLES:
            self.assertTrue(hasattr(self, f"test_{name.lower()}"), name)

    def test_backup(self):
        program = self.start("Backup")
        self.assertRegex(self.line(program), r"^wrote with token \d+$")
        self.assertEqual(program.wait(DEADLINE_S), 0)
        self.assertIsNotNone(self.client.exists("/backed-up"))
        self.assertIsNone(self.client.leader("backup"))

    def test_primary(self):
        program = self.start("Primary", stderr=subprocess.PIPE)

        def next_token():
            while (line := self.line(program)) == "working":
                pass
            return int(line.removeprefix("leading with token "))

        token = next_token()
        self.assertEqual(self.client.leader("primary"), b"db-1:5432")
        self.client.recipe("locks").revoke(path="/troupe/locks/primary", token=token, force=True)
        self.assertGreater(next_token(), token)

        standby = self.start("Primary", stderr=subprocess.PIPE)
        wait_for_claims(self.client, "/troupe/locks/primary", 2)
        for process, claims in ((standby, 1), (program, 0)):
            process.terminate()
            self.assertEqual(process.wait(DEADLINE_S), 128 + signal.SIGTERM)
            listed = self.client.recipe("locks").claims(path="/troupe/locks/primary")["claims"]
            self.assertEqual(len(listed), claims)
        self.assertEqual(standby.stderr.read(), "")
        # The only message is the two-line warning about the revoked term.
        self.assertRegex(program.stderr.read(), rf"\A.*\n.* with token {token} is lost\n\Z")

    def test_flags(self):
        program = self.start("Flags")
        self.assertEqual(self.line(program), "search is on")
        self.assertEqual(program.wait(DEADLINE_S), 0)

    def test_mailer(self):
        queue = self.client.queue("mail")
        queue.put("hello")
        program = self.start("Mailer")
        self.assertEqual(self.line(program), "sent hello")
        program.terminate()
        self.assertEqual(program.wait(DEADLINE_S), 128 + signal.SIGTERM)
        self.assertEqual((queue.stats().ready, queue.stats().in_flight), (0, 0))

    def test_billing(self):
        program = self.start("Billing")
        self.assertEqual(self.line(program), "0: order 17 paid")
        program.terminate()
        self.assertEqual(program.wait(DEADLINE_S), 128 + signal.SIGTERM)
        self.assertEqual(self.client.topic("orders").stats().groups["billing"].offset, 1)

    def test_router(self):
        self.client.service("api").register("127.0.0.1", 9000)
        program = self.start("Router")
        self.assertEqual(self.line(program), "127.0.0.1:9000")
        self.assertEqual(program.wait(DEADLINE_S), 0)

    def test_shouter(self):
        tasks = self.client.recipe("tasks")
        tasks.define_job(job={"name": "shout", "tasks": [
            {"name": "up", "payload": "hello"}]})
        run = tasks.start_run(job="shout", key="a")["run"]
        self.assertEqual(self.line(self.start("Shouter")), "registered 127.0.0.1:8080")
        self.assertEqual(self.client.service("shouter").pick().port, 8080)
        task = {"job": "shout", "run": run, "task": "up"}
        wait_until(lambda: tasks.describe_task(**task)["result"] == "HELLO", "the task's result")

    def test_courier(self):
        self.start_courier()
        run = self.client.job("deliver").start("parcel 3", tenant="a")
        self.assertEqual(run.result(timeout=DEADLINE_S), b"delivered parcel 3 for a")

    def start_courier(self):
        program = self.start("Courier")
        self.addCleanup(program.wait, DEADLINE_S)
        self.addCleanup(program.terminate)  # After a kill, its session would still get tasks.
        wait_until(lambda: self.client.exists("/troupe/tasks/jobs/deliver"), "the job")

    def test_order(self):
        self.start_courier()
        self.assertEqual(self.line(self.start("Order")), "delivered parcel 7 for acme; new: true")

    def test_bulk(self):
        self.start_courier()
        self.assertEqual(self.line(self.start("Bulk")), "100 runs have started")
        for parcel in range(100):
            self.assertEqual(
                self.client.job("deliver").run(f"parcel:{parcel}").result(timeout=DEADLINE_S),
                f"delivered parcel {parcel} for acme".encode())

    def test_observer(self):
        program = self.start("Observer")
        self.assertEqual([self.line(program), self.line(program)], ["red became blue", "1"])
        self.assertEqual(program.wait(DEADLINE_S), 0)


class ExamplesOfTeam(Examples):
    team_examples = "\n".join(EXAMPLES.values())


class Java(JavaCase):

    def test_retries_end_when_the_result_is_gone(self):
        queue, proxy = self.client.queue("gone"), self.proxy()
        queue.put("x" * 2000)
        proxy.drops[b"/queues/take"] = math.inf
        program = self.enterContext(subprocess.Popen(
            ["java", *servers.JVM_FLAGS, "-cp", self.classpath, CASES.with_name("TakeOnce.java"),
             proxy.url], env=environment({}), stdout=subprocess.PIPE, encoding="utf-8"))
        self.addCleanup(program.kill)
        wait_until(lambda: 200 in proxy.dropped, "the take to take effect")
        queue.take(wait=DEADLINE_S).ack()
        proxy.drops = {}
        self.assertEqual(self.line(program), "result_gone=true")

    def test_a_run_of_the_own_job_does_not_wait(self):
        self.client.recipe("tasks").define_job(
            job={"name": "own", "overlap": "forbid", "tasks": [{"name": "only"}]})
        program = self.enterContext(subprocess.Popen(
            ["java", *servers.JVM_FLAGS, "-cp", self.classpath, CASES.with_name("OwnRun.java"),
             self.url], env=environment({}), stdout=subprocess.PIPE, encoding="utf-8"))
        self.addCleanup(program.kill)
        self.assertEqual(self.line(program), "false true")

    def test_arguments_take_effect_or_are_refused(self):
        done = subprocess.run(
            ["java", *servers.JVM_FLAGS, "-cp", self.classpath, CASES.with_name("Literal.java"),
             self.url], env=environment({}), check=False, capture_output=True, encoding="utf-8",
            timeout=BUILD_DEADLINE_S)
        self.assertEqual((done.stdout, done.returncode), ("", 0), done.stderr)

    def test_cases(self):
        """One JVM runs all methods of Cases.java."""
        program = self.start("Cases")
        names = re.findall(r"^  void (\w+)\(\)", CASES.read_text("utf-8"), re.MULTILINE)
        self.assertIn("interruptedThreadReleases", names)
        for name in names:
            with self.subTest(name):
                proxy = self.proxy()
                print(name, self.url, proxy.url, file=program.stdin, flush=True)
                while (line := self.line(program)).startswith("fault "):
                    self.cause(proxy, *line.split()[1:])
                    print("done", file=program.stdin, flush=True)
                self.assertEqual(line, "passed")

    def cause(self, proxy, fault, marker=""):
        if fault == "revoke-first-token":
            self.tokens.write_text(f"{TOKEN}-2 sasl:second\n")
            self.server.process.send_signal(signal.SIGUSR1)
        elif fault == "outage-after-one":
            proxy.outages[marker.encode()] = 1
        elif fault == "silence":
            proxy.answering.clear()
        else:
            self.assertEqual(fault, "drop-one")
            proxy.drops[marker.encode()] = 1


class AccessControl(unittest.TestCase):

    def setUp(self):
        """Starts a put that takes effect, while the client gets no response to it."""
        self.client = self.enterContext(Driver("java"))
        _, self.access = self.enterContext(closed_server())
        self.proxy = self.enterContext(contextlib.closing(CuttingProxy(self.access.ports[1][1])))
        self.token = self.access.add_user("app", "read,write /")
        self.client.connect([self.proxy.url], timeout_s=DEADLINE_S, token=self.token).result()
        self.proxy.drops[b"/queues/put"] = math.inf
        self.put = self.client.send("put", queue="doubt", data="once")
        wait_until(lambda: 200 in self.proxy.dropped, "the put to take effect")

    def check_refused_retry(self, code):
        self.proxy.drops = {}
        self.assertEqual(self.put.error(), "outcome_unknown")
        self.assertEqual(self.client.send("put", queue="doubt", data="").error(), code)

    def test_a_retry_is_marked(self):
        self.proxy.requests = []
        wait_until(lambda: b"troupe-retry: 1" in b"".join(self.proxy.requests).lower(),
                   "a retry with the header")

    def test_a_retry_without_the_grant_stays_in_doubt(self):
        self.access.troupe("role", "revoke", "app", "write", "/")
        self.check_refused_retry("no_auth")

    def test_a_retry_with_a_revoked_token_stays_in_doubt(self):
        self.access.troupe("token", "revoke", self.token)
        self.check_refused_retry("auth_failed")

    def test_a_call_whose_session_is_rejected_stays_in_doubt(self):
        self.access.troupe("token", "revoke", self.token)
        self.assertEqual(self.client.send("publish", topic="t", data="").error(), "auth_failed")
        self.assertEqual(self.put.error(), "outcome_unknown")


if __name__ == "__main__":
    main()
