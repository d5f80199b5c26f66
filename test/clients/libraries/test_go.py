#!/usr/bin/python3
"""Installs the Go module as its manual says, and runs the manual's examples and the module's tests.

With GOFLAGS=-race, all of them run under the race detector.
"""

import contextlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile
import unittest

from driver import BUILD_DEADLINE_S, DEADLINE_S
from support import servers, temporary
from support.case import main
from support.manual_team import ExampleCase
from support.secure import environment

MODULE = pathlib.Path("runtime/client/go")
MANUAL = (servers.ROOT / "docs/use/go.md").read_text()
MANUAL_SERVER = "127.0.0.1:2180"
OFFLINE = {"GOPROXY": "off", "GOTOOLCHAIN": "local", "GOWORK": "off"}

# Runs the manual's function that its argument names, until a SIGTERM.
FUNCTIONS_PROGRAM = """package main

import ("bytes"; "context"; "errors"; "fmt"; "os"; "os/signal"; "syscall"; "time"
    "troupe.example/troupe"; "troupe.example/troupe/api")

func main() {
    ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
    client, err := troupe.Connect(ctx, troupe.Options{Servers: os.Args[2]})
    if err == nil {
        err = map[string]func(context.Context, *troupe.Client) error{%s}[os.Args[1]](ctx, client)
    }
    fmt.Println("error:", err)
}
"""


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```", MANUAL, re.M | re.S)


def run(*command, cwd, code=0, **variables):
    done = subprocess.run(command, cwd=cwd, env=environment({**OFFLINE, **variables}), text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=BUILD_DEADLINE_S, check=False)
    assert done.returncode == code, f"{command} failed:\n{done.stdout}"
    return done.stdout


def wait_until(condition, what):
    servers.wait_until(condition, what, DEADLINE_S, poll_s=0.05)


@unittest.skipUnless(shutil.which("go") and shutil.which("git"), "go or git is not installed")
class Manual(ExampleCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.origin, cls.project = folder / "origin", folder / "project"

    def install(self):
        """Returns the output of the first example. The repository has the working tree's module."""
        shutil.copytree(servers.ROOT / MODULE, self.origin / MODULE)
        run("sh", "-ec", "git init; git add .; "
            "git -c user.name=test -c user.email=test@troupe.example commit -m module",
            cwd=self.origin, GIT_CONFIG_GLOBAL=os.devnull)
        self.project.mkdir()
        self.assertIn(MANUAL_SERVER, blocks("go")[0])
        (self.project / "main.go").write_text(blocks("go")[0].replace(MANUAL_SERVER, self.url))
        commands, = blocks("sh")
        return run("sh", "-ec", commands, cwd=self.project, TROUPE_URL=self.origin.as_uri(),
                   **self.variables)

    def build_functions(self):
        source = "\n".join(blocks("go")[1:])
        functions = dict(re.findall(r"^func (\w+)(.*?^})", source, re.M | re.S))
        for name in ("lead", "consume"):
            self.assertLessEqual(len(functions[name].splitlines()), 15)
        table = ", ".join(f'"{name}": {name}' for name in functions)
        (self.project / "main.go").write_text(FUNCTIONS_PROGRAM % table + source)
        run("go", "build", "-o", "functions", ".", cwd=self.project)
        return functions

    @contextlib.contextmanager
    def running(self, name, error="<nil>"):
        """Yields a function that returns the output. The program does not close its client."""
        path = self.project / f"{name}.txt"
        with path.open("w") as output:
            process = subprocess.Popen([self.project / "functions", name, self.url], stdout=output,
                                       env=environment(self.variables))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        yield path.read_text
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(DEADLINE_S), 0)
        self.assertEqual(path.read_text().splitlines()[-1], f"error: {error}")

    def output_of(self, name: str) -> str:
        return run("./functions", name, self.url, cwd=self.project, **self.variables)

    def test_examples(self):
        self.assertEqual(self.install().splitlines()[-1], "error: <nil>")
        self.assertEqual(self.client.get("/orders").data, b"17")
        with self.subTest("the project's tests"):
            self.run_the_projects_tests()
        for name in self.build_functions():
            with self.subTest(name):
                getattr(self, f"check_{name}")()

    def run_the_projects_tests(self):
        (self.project / "main_test.go").write_text(temporary.example("go"))
        run("go", "test", "-c", "-vet=off", "-o", "tests", ".", cwd=self.project)
        self.assertIn("--- PASS: TestCreate", run("./tests", "-test.v", cwd=self.project,
                                                  TROUPE_AUTH_TOKEN="of-another-server",
                                                  TROUPE_PROGRAM=servers.troupe_program()))
        for program, error in temporary.START_ERRORS.items():
            output = run("./tests", cwd=self.project, code=1, TROUPE_PROGRAM=program)
            self.assertRegex(output, error)

    def check_lead(self):
        with self.running("lead") as output:
            wait_until(lambda: "leading with token" in output(), "the term")
            self.assertEqual(self.client.leader("primary"), b"10.0.0.7:8080")
        self.assertIsNone(self.client.leader("primary"))

    def check_consume(self):
        self.client.queue("mail").put("hello")
        with self.running("consume") as output:
            wait_until(lambda: "sending hello" in output(), "the message")
        stats = self.client.queue("mail").stats()
        self.assertEqual((stats.ready, stats.in_flight, stats.delayed), (0, 0, 0))

    def check_bill(self):
        with self.running("bill") as output:
            wait_until(lambda: "0: order 17 paid" in output(), "the message")
        self.assertEqual(self.client.topic("orders").stats().groups["billing"].offset, 1)

    def check_route(self):
        self.client.service("api").register("127.0.0.1", 9000)
        self.assertEqual(self.output_of("route"), "127.0.0.1:9000\nerror: <nil>\n")

    def check_work(self):
        tasks = self.client.recipe("tasks")
        tasks.define_job(job={"name": "shout", "tasks": [
            {"name": "up", "payload": "hello"}]})
        task = {"job": "shout", "run": tasks.start_run(job="shout", key="1")["run"], "task": "up"}
        with self.running("work"):
            wait_until(lambda: tasks.describe_task(**task)["result"] == "HELLO", "the result")
        self.assertEqual(tasks.read_log(**task)["text"], "this line goes to the task's log\n")

    def check_deliver(self):
        with self.running("deliver"):
            wait_until(lambda: self.client.exists("/troupe/tasks/jobs/deliver"), "the job")
            job = self.client.job("deliver")
            self.assertEqual(job.start({"parcel": 3}, tenant="a").result(timeout=DEADLINE_S),
                             b"delivered parcel 3 for a")
            invalid = job.start("no JSON")
            self.assertEqual(invalid.wait(timeout=DEADLINE_S), "failed")
            task = self.client.recipe("tasks").describe_task(job="deliver", run=invalid.name,
                                                             task="main")
            self.assertEqual(task["attempt"], 1)

    def check_order(self):
        with self.running("deliver"):
            for is_new in ("true", "false"):
                self.assertEqual(self.output_of("order"),
                                 f"delivered parcel 7 for acme; new: {is_new}\nerror: <nil>\n")

    def check_bulk(self):
        with self.running("deliver"):
            wait_until(lambda: self.client.exists("/troupe/tasks/jobs/deliver"), "the job")
            self.assertEqual(self.output_of("bulk"), "100 runs have started\nerror: <nil>\n")
            for parcel in range(100):
                self.assertEqual(
                    self.client.job("deliver").run(f"parcel:{parcel}").result(timeout=DEADLINE_S),
                    f"delivered parcel {parcel} for acme".encode())

    def check_follow(self):
        with self.running("follow", error="context canceled") as output:
            wait_until(lambda: "orders: 17" in output(), "the read")
            self.client.set("/orders", "18")
            wait_until(lambda: "data_changed: 18" in output(), "the change")

    def check_mirror(self):
        self.client.put("/flags/search", "off", parents=True)
        with self.running("mirror", error="context canceled") as output:
            wait_until(lambda: "search is off" in output(), "the first read")
            self.client.set("/flags/search", "on")
            wait_until(lambda: "data_changed /flags/search: on" in output(), "the change")

    def check_serve(self):
        service = self.client.service("web")
        with self.running("serve"):
            wait_until(lambda: self.client.exists("/troupe/services/web/10.0.0.7:8080"),
                       "the instance")
        self.assertEqual(service.instances(), [])

    def check_count(self):
        self.assertEqual(self.output_of("count"), "ready: 0\nerror: <nil>\n")
        self.client.queue("new").put("one")
        self.assertEqual(self.output_of("count"), "ready: 1\nerror: <nil>\n")


class ManualOfTeam(Manual):
    team_examples = "\n".join(blocks("go"))


@unittest.skipUnless(shutil.which("go"), "go is not installed")
class GoModule(unittest.TestCase):

    @staticmethod
    def go_test(program: str, code: int = 0) -> str:
        return run("go", "test", "-v", "-count=1", "-vet=off", "./...", cwd=servers.ROOT / MODULE,
                   code=code, TROUPE_PROGRAM=program)

    def test_go_test(self):
        output = self.go_test(servers.troupe_program())
        self.assertIn("--- PASS", output)
        self.assertNotIn("--- SKIP", output)

    def test_go_test_fails_without_a_server(self):
        self.assertIn("run ./dev build", self.go_test("/nonexistent/troupe", code=1))


if __name__ == "__main__":
    main()
