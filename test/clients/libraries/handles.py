"""An ensemble, and the handle of a job in each library and in C++."""

import unittest
from collections.abc import Callable
from typing import Any

from driver import Command, Driver, installed, selected_languages
from scenario import play, wait_until
from support.access import Access
from support.case import Worker
from support.ensemble import Ensemble

ECHO = {"name": "echo", "command": 'printf %s "$TROUPE_PARAMETERS"'}


class Job:
    """One library's handle, and the administrator's view of the same job."""

    def __init__(self, case: "HandleCase", driver: Driver, name: str) -> None:
        self.case, self.driver, self.name = case, driver, name
        self.language, self.log_tail = driver.language, driver.log_tail
        self.invalid = "bad_arguments" if driver.language == "cpp" else "bad_request"

    def admin(self, method: str, **fields: Any) -> Any:
        api = self.case.access.api(member=self.case.ensemble.running[0])
        return api.call("tasks", method, **{"job": self.name, **fields}).ok().json

    def define(self, *tasks: dict[str, Any], paused: bool = False, **fields: Any) -> None:
        self.admin("define_job", job={"name": self.name, "tasks": tasks, **fields})
        if paused:
            self.admin("control", action="pause_job")

    def resume(self) -> None:
        self.admin("control", action="resume_job")

    def control(self, action: str, key: str, task: str) -> None:
        self.admin("control", action=action, run=f"k-{key}", task=task)

    def runs(self) -> list[str]:
        return [run["run"] for run in self.admin("list_runs")["runs"]]

    def summary(self, key: str) -> Any:
        return self.admin("describe_run", run=f"k-{key}")["summary"]

    def send(self, op: str, key: str, **fields: Any) -> Command:
        return self.driver.send(op, job=self.name, key=key, **fields)

    def start(self, data: str = "", key: str = "", **fields: Any) -> str:
        return self.send("start", key, data=data, **fields).result()

    def result(self, key: str, **fields: Any) -> str:
        return self.send("result", key, **fields).result()

    def results(self, key: str, **fields: Any) -> list[str]:
        return self.send("results", key, **fields).result()

    def work(self, **fields: Any) -> Command:
        return self.driver.send("work", job=self.name, secrets_dir="", **fields)

    def await_timeout(self, key: str, reason: str) -> None:
        """Repeats a short wait until it names the reason, for which a slow server is too late."""
        def names_reason() -> bool:
            error = self.send("wait", key, timeout_ms=200).next("error")
            self.case.assertEqual(error["code"], "timed_out", error)
            return reason in error["message"]
        wait_until(names_reason, f"a timeout that says {reason!r}")

    def fails(self, op: str, key: str, code: str, pattern: str = ".", **fields: Any) -> None:
        error = self.send(op, key, **fields).next("error")
        self.case.assertEqual(error["code"], code, error)
        self.case.assertRegex(error["message"], pattern)


class HandleCase(unittest.TestCase):
    """Three members, a shell worker, and a driver for each library, which has only `grant`."""

    settings: tuple[str, ...] = ()
    program: str | None = None
    grant = "read,write /troupe/tasks/jobs/test*"

    @classmethod
    def setUpClass(cls) -> None:
        cls.languages = (*selected_languages(), "cpp")
        for language in cls.languages:
            installed(language)
        cls.ensemble = Ensemble(settings=cls.settings)
        cls.addClassCleanup(cls.ensemble.remove)
        if cls.program:
            cls.ensemble.programs = dict.fromkeys(cls.ensemble.ports, cls.program)
        cls.ensemble.start_all()
        cls.access = Access({number: (member.native_port, member.http_port)
                             for number, member in cls.ensemble.members.items()})
        cls.access.enable()
        cls.token = cls.access.add_user("app", cls.grant)
        worker = cls.enterClassContext(cls.access.background(
            "worker", "--shell", "--slots", "8", "--server", ",".join(cls.addresses("cpp"))))
        for stream in (worker.stdout, worker.stderr):
            Worker(stream.read)  # A full pipe would block the worker.
        cls.drivers = [cls.enterClassContext(Driver(language)) for language in cls.languages]
        for driver in cls.drivers:
            driver.connect(cls.addresses(driver.language), token=cls.token).result()

    @classmethod
    def addresses(cls, language: str) -> list[str]:
        """The leader's is the first."""
        leader = cls.ensemble.wait()
        return [f"127.0.0.1:{cls.access.ports[number][language != 'cpp']}"
                for number in sorted(cls.access.ports, key=lambda number: number != leader)]

    def calls(self, *methods: str) -> float:
        """Returns how many calls of these methods the leader has counted."""
        self.ensemble.token = self.access.admin
        metrics = self.ensemble.http(self.ensemble.wait()).metrics()
        return sum(value for (_, labels), value in metrics["troupe_recipe_calls_total"][2].items()
                   if dict(labels).get("method") in methods)

    def reconnect(self, **options: Any) -> None:
        """Gives this test drivers of its own."""
        self.drivers = [self.enterContext(Driver(language)) for language in self.languages]
        for driver in self.drivers:
            driver.connect(self.addresses(driver.language),
                           **{"token": self.token, **options}).result()

    def play(self, scenario: Callable[[Job], Any], *faults: Callable[[], object]) -> None:
        play(self, [Job(self, driver, f"{self._testMethodName[:50]}-{driver.language}")
                    for driver in self.drivers], scenario, faults)
