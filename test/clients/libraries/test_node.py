#!/usr/bin/python3
"""Type-checks and runs the Node.js guide's examples with the installed package, and its unit tests.

The driver's build has installed the result of `npm pack` outside the checkout.
"""

import contextlib
import json
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

from driver import BUILD_DEADLINE_S, DEADLINE_S, NODE_TOOLS, installed
from scenario import wait_until
from support import servers
from support.case import main
from support.secure import environment
from support.manual_team import ExampleCase

LIBRARY = servers.ROOT / "runtime/client/node"
MANUAL = (servers.ROOT / "docs/use/node.md").read_text()
FIRST, PRELUDE, *SNIPPETS = re.findall(r"^```ts\n(.*?)^```", MANUAL, re.M | re.S)
NAMES = ("worker", "runs", "queue", "topic", "lock", "watch", "service", "calls")


def run(*command, cwd, **variables):
    done = subprocess.run(command, cwd=cwd, env=environment(variables), text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          timeout=BUILD_DEADLINE_S)
    assert done.returncode == 0, f"{command} failed:\n{done.stdout}"
    return done.stdout


class NodeCase(ExampleCase):

    @classmethod
    def setUpClass(cls):
        packages = installed("node") / "node_modules"
        super().setUpClass()
        cls.project = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        shutil.copytree(packages, cls.project / "node_modules")
        (cls.project / "package.json").write_text('{"type": "module"}')
        programs = {"main": FIRST.replace("connect()", 'connect({ servers: "127.0.0.1:2180" })'),
                    **{name: PRELUDE + text for name, text in zip(NAMES, SNIPPETS, strict=True)}}
        for name, text in programs.items():
            (cls.project / f"{name}.ts").write_text(
                text.replace("127.0.0.1:2180", f"127.0.0.1:{cls.http.port}"))

    def output_of(self, name):
        return run("node", f"{name}.ts", cwd=self.project, **self.variables)

    def check_first_example(self):
        self.assertIn(f"```text\n{self.output_of('main')}```", MANUAL)


class NodePackage(NodeCase):

    def test_a_program_outside_the_checkout_has_types_and_runs(self):
        """The package's declarations are checked too, and need no DOM."""
        (self.project / "node_modules/@types").symlink_to(NODE_TOOLS.parent / "@types")
        (self.project / "wrong.ts").write_text(PRELUDE + """
            import { Queues } from "troupe/api";
            // @ts-expect-error: the queue is required
            await new Queues(troupe).stats({});
            // @ts-expect-error: a time needs a unit
            await troupe.job("a").define({ timeout: "5" });
            // @ts-expect-error: the job takes a number
            await troupe.job<number>("a").start("7");""")
        run(NODE_TOOLS / "tsc", "--strict", "--noEmit", "--module", "nodenext",
            "--target", "es2024", "--lib", "es2024", *self.project.glob("*.ts"), cwd=self.project)
        self.check_first_example()

    def test_the_package_has_the_releases_version_and_no_dependency(self):
        package = json.loads((self.project / "node_modules/troupe/package.json").read_text())
        self.assertIn(package["version"],
                      run(servers.troupe_program(), "--version", cwd=self.project).split())
        self.assertNotIn("dependencies", package)

    def test_the_unit_tests(self):
        output = run("node", "--test", "--test-reporter=tap", *LIBRARY.glob("test/*.test.ts"),
                     cwd=LIBRARY, TROUPE_TEST_SERVER=self.url)
        self.assertRegex(output, r"# pass [1-9]")
        self.assertIn("# skipped 0", output)


class NodeManual(NodeCase):

    @contextlib.contextmanager
    def running(self, name):
        """Yields a function that waits for some output. The program must end after a SIGTERM."""
        path = self.project / f"{name}.txt"
        with path.open("w") as output:
            process = subprocess.Popen(["node", f"{name}.ts"], cwd=self.project, stdout=output,
                                       env=environment(self.variables))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        yield lambda text: wait_until(lambda: text in path.read_text(), text)
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(DEADLINE_S), 0)

    def test_jobs(self):
        self.check_first_example()
        with self.running("worker"):
            wait_until(lambda: self.client.exists("/troupe/tasks/jobs/shout"), "the job")
            self.assertEqual(self.output_of("runs"), "[ 'A', 'B' ]\n")
            for invalid in ('""', "no JSON"):
                failing = self.client.job("shout").start(invalid)
                self.assertEqual(failing.wait(timeout=DEADLINE_S), "failed")
                task = self.client.recipe("tasks").describe_task(job="shout", run=failing.name,
                                                                 task="main")
                self.assertEqual(task["attempt"], 1)

    def test_queue(self):
        with self.running("queue") as await_output:
            await_output("sending to ann")
        stats = self.client.queue("mail").stats()
        self.assertEqual((stats.ready, stats.in_flight, stats.delayed), (0, 0, 0))

    def test_topic(self):
        with self.running("topic") as await_output:
            await_output("0 order 17 paid")
        self.assertEqual(self.client.topic("orders").stats().groups["billing"].offset, 1)

    def test_lock_and_watch(self):
        self.assertRegex(self.output_of("lock"), r"^written with token \d+n\n$")
        with self.running("watch") as await_output:
            await_output("report: 17")
            self.client.set("/report", "18")
            await_output("data_changed 18")

    def test_service(self):
        with self.running("service") as await_output:
            await_output("registered 10.0.0.7:8080")
        self.assertEqual(self.client.service("web").instances(), [])

    def test_calls(self):
        self.assertEqual(self.output_of("calls"), "no such queue\n")
        self.client.queue("new").put("one")
        self.assertEqual(self.output_of("calls"), "ready: 1\n")


class NodeManualOfTeam(NodeManual):
    team_examples = "\n".join([FIRST, *SNIPPETS])


if __name__ == "__main__":
    main()
