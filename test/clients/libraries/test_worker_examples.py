#!/usr/bin/python3
"""The quickstart's shell worker and the libraries' example workers share a scheduler."""

import os
import pathlib
import re
import subprocess
import sys
from typing import Any

from driver import BUILD_DEADLINE_S, installed
from support import servers
from support.api import Api
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ports import free_port
from support.python_package import PACKAGE
from support.servers import wait_until

LANGUAGES = ("python", "go", "java")
SLOTS = 4  # Of each library's example.
GO_MAIN = """package main

import ("bytes"; "context"; "fmt"; "troupe.example/troupe")

func main() {
    client, err := troupe.Connect(context.Background(), troupe.Options{Servers: "127.0.0.1:2180"})
    if err == nil {
        err = work(context.Background(), client)
    }
    panic(err)
}
"""


def example(page: str, marker: str) -> str:
    """Returns the page's only code block that contains the marker."""
    blocks: list[str] = re.findall(r"^```\w+\n(.*?)^```", (servers.ROOT / page).read_text("utf-8"),
                                   re.M | re.S)
    block, = (block for block in blocks if marker in block)
    return block


def replaced(text: str, old: str, new: str) -> str:
    assert old in text, f"{old!r} is not in:\n{text}"
    return text.replace(old, new)


class ExampleCase(CommandCase):
    http_port: int

    @classmethod
    def setUpClass(cls) -> None:
        cls.http_port = free_port()
        cls.options = {"http.listen": f"127.0.0.1:{cls.http_port}"}
        super().setUpClass()

    def setUp(self) -> None:
        super().setUp()
        self.environment.update(PYTHONPATH=str(PACKAGE), PATH=os.pathsep.join(
            (str(pathlib.Path(servers.troupe_program()).parent), os.environ["PATH"])))

    def call(self, method: str, **fields: object) -> Any:
        return Api(self.http_port).call("tasks", method, **fields).ok().json

    def worker_of(self, process: subprocess.Popen[bytes]) -> str:
        """Returns the name of the process's worker while it takes tasks, or else ""."""
        return next((worker["worker"] for worker in self.call("list_workers")["workers"]
                     if str(process.pid) in worker["worker"].split("-") and not worker["draining"]),
                    "")

    def start(self, name: str, *command: str) -> subprocess.Popen[bytes]:
        log = self.home / f"{name}.log"
        with log.open("wb") as file:
            process = self.enterContext(subprocess.Popen(
                command, cwd=self.home, env=self.environment, stdout=file, stderr=file))
        self.addCleanup(process.kill)
        wait_until(lambda: process.poll() is not None or self.worker_of(process), name, DEADLINE_S,
                   poll_s=0.1)
        self.assertIsNone(process.poll(), log.read_text())
        return process

    def start_example(self, language: str, takes_all_jobs: bool) -> subprocess.Popen[bytes]:
        marker = {"python": "@client.worker(", "go": "client.Work(", "java": "client.worker("}
        source = example(f"docs/use/{language}.md", marker[language])
        if takes_all_jobs:
            source = replaced(source, '"shout"', '"*"')
        address = f"127.0.0.1:{self.http_port}"
        if language == "python":
            return self.start(language, sys.executable, "-B", "-c",
                              replaced(source, "connect(", f"connect({address!r}, "))
        if language == "java":
            (self.home / "Shouter.java").write_text(replaced(source, "127.0.0.1:2180", address))
            return self.start(language, "java", *servers.JVM_FLAGS, "-cp",
                              f"{installed('java')}/lib/*", "Shouter.java")
        (self.home / "main.go").write_text(replaced(GO_MAIN, "127.0.0.1:2180", address) + source)
        subprocess.run(
            ["go", "build", "-o", self.home / "shouter", self.home / "main.go"], check=True,
            cwd=installed("go") / "project", timeout=BUILD_DEADLINE_S,
            env={**os.environ, "GOMODCACHE": str(installed("go") / "modules"), "GOPROXY": "off",
                 "GOTOOLCHAIN": "local", "GOWORK": "off"})
        return self.start(language, "./shouter")

    def attempts(self, job: str) -> list[Any]:
        return [attempt for task in self.json("tasks", "explain", job, "1")["tasks"]
                for attempt in task["attempts"]]

    def result(self, job: str, task: str, key: object = 1) -> Any:
        return self.call("describe_task", job=job, run=f"k-{key}", task=task)["result"]

    def run_job(self, job: str, key: object = 1) -> None:
        self.troupe("tasks", "run", job, "--key", str(key), "--wait")

    def check_examples(self, takes_all_jobs: bool) -> None:
        quickstart = example("docs/start/quickstart.md", "troupe worker")
        (define, shell), = re.findall(r"(troupe tasks define.*)(troupe worker.*?) &", quickstart,
                                      re.S)
        subprocess.run(["sh", "-ec", define], env=self.environment, capture_output=True, check=True)
        handlers = {self.worker_of(self.start_example(language, takes_all_jobs))
                    for language in LANGUAGES}
        if takes_all_jobs:
            shell = replaced(shell, "--job etl", "")
        self.start("shell", *shell.split())

        # The tasks fill all slots at once, so each library gets some.
        words = [f"word{number}" for number in range(SLOTS * len(LANGUAGES))]
        self.define("shout", *({"name": word, "payload": word} for word in words))
        keys = range(1, 11)
        for key in keys:
            for job in ("shout", "etl"):
                self.call("start_run", job=job, key=str(key))
        for key in keys:
            for job in ("shout", "etl"):
                self.run_job(job, key)
            self.assertEqual(self.result("etl", "report", key), "fetched 42\n")
            for word in words:
                self.assertEqual(self.result("shout", word, key), word.upper())
        self.assertEqual({attempt["worker"] for attempt in self.attempts("shout")}, handlers)
        self.assertEqual([attempt["number"] for attempt in self.attempts("etl")], [1, 1])


class ExampleWorkers(ExampleCase):

    def test_each_task_has_its_effect(self) -> None:
        self.check_examples(takes_all_jobs=False)


class UnrestrictedWorkers(ExampleCase):

    def test_each_task_has_its_effect(self) -> None:
        self.check_examples(takes_all_jobs=True)


if __name__ == "__main__":
    main()
