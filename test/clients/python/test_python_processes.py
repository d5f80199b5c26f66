#!/usr/bin/python3
"""Python's workers with `processes=True`, each in a process of its own."""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest.mock
from typing import Any

from support.case import main
from support.python_package import DEADLINE_S, PACKAGE, PythonCase, troupe
from support.servers import ROOT, wait_until

PROGRAM = pathlib.Path(__file__).resolve().with_name("process_worker.py")
SHORT_SESSION_S = 2
NUMBERS = itertools.count()


def is_alive(pid: int) -> bool:
    with contextlib.suppress(OSError):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    return False


def is_stopped(pid: int) -> bool:
    return all(_read(stat).rpartition(") ")[2].startswith("T")
               for stat in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"))


def has_unread_input(pid: int) -> bool:
    listing = subprocess.check_output(["ss", "--unix", "--processes", "--no-header"], text=True)
    return any(f"pid={pid}," in line and line.split()[2] != "0" for line in listing.splitlines())


def descendants(pid: int) -> list[int]:
    children = [int(child) for thread in pathlib.Path(f"/proc/{pid}/task").glob("*/children")
                for child in _read(thread).split()]
    return [*children, *itertools.chain.from_iterable(map(descendants, children))]


def _read(path: pathlib.Path) -> str:
    with contextlib.suppress(OSError):  # A thread can end.
        return path.read_text()
    return ""


class Blocking(PythonCase):  # type: ignore[misc]

    flavour = "blocking"

    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "PASSWORD").write_text("hunter2")
        self.job = self.client.job(f"job-{next(NUMBERS)}")
        self.tasks = self.client.recipe("tasks")
        self.define()

    def launch(self, session_timeout_s: int = 20, url: str = "") -> None:
        self.worker = self.enterContext(subprocess.Popen(
            [sys.executable, "-B", PROGRAM, self.flavour, url or self.url, self.job.name,
             self.folder, str(session_timeout_s)],
            stdout=self.enterContext((self.folder / "output").open("ab")), stderr=subprocess.STDOUT,
            env=os.environ | {"PYTHONPATH": f"{PACKAGE}:{ROOT / 'test'}"}, start_new_session=True))
        self.addCleanup(self.worker.kill)

    def define(self, task: dict[str, Any] | None = None, *others: object, **job: object) -> None:
        self.tasks.define_job(job={
            "name": self.job.name, "secrets": ["PASSWORD"], **job,
            "tasks": [{"name": "main", "max_attempts": 1, **(task or {})}, *others]})

    def start(self, function: str, **options: object) -> Any:
        return self.job.start(json.dumps(function), **options)

    def result(self, function: str) -> Any:
        return self.start(function).json(timeout=DEADLINE_S)

    def details(self, run: Any, task: str = "main") -> Any:
        return self.tasks.describe_task(job=run.job, run=run.name, task=task)

    def log(self, run: Any) -> str:
        return str(self.tasks.read_log(job=run.job, run=run.name, task="main")["text"])

    def begin(self, function: str) -> tuple[Any, list[int]]:
        """Returns the run, and the processes that its function has named as its progress."""
        run = self.start(function)
        progress = wait_until(lambda: self.details(run)["progress"], "progress", DEADLINE_S, 0.05)
        return run, json.loads(progress)

    def output(self) -> str:
        return (self.folder / "output").read_text()

    def await_ends(self, pids: list[int]) -> None:
        wait_until(lambda: not any(map(is_alive, pids)), f"the end of {pids}", DEADLINE_S)

    def test_a_child_has_what_a_thread_has(self) -> None:
        self.launch()
        self.define({"payload": b"\xff" * 60_000},
                    {"name": "each", "depends_on": ["main"], "for_each": "main", "labels": ["no"]},
                    env=[{"name": "STAGE", "value": "prod"}])
        # The payload and the parameters exceed the buffer of the child's socket.
        run = self.job.start('"use_everything"' + " " * 60_000, key="first")
        wait_until(lambda: self.details(run)["state"] == "succeeded", "the task", DEADLINE_S)
        self.assertEqual(self.details(run)["result"], '{"inherited": ""}')
        self.assertEqual(self.log(run), "the password is ***\nbytes\n")
        self.assertEqual([self.details(run, f"each~{index}")["item"] for index in range(3)],
                         ["first", "prod", "60000"])
        self.assertEqual(self.output(), "loaded\nthe password is ***\n")

        self.define()
        run = self.start("raise_error")
        with self.assertRaisesRegex(troupe.RunFailed, r"KeyError: '\*\*\*'"):
            run.result(timeout=DEADLINE_S)
        self.assertRegex(self.log(run), r"(?s)^Traceback.*in raise_error.*KeyError: '\*\*\*'\n$")

        child = self.result("pid")
        self.assertNotEqual(child, self.worker.pid)
        self.assertEqual(self.result("use_multiprocessing"), child)

        path = self.start("use_client").result(timeout=DEADLINE_S).decode()
        self.assertTrue(self.client.exists(path))
        processes = descendants(self.worker.pid)
        self.result("stop")
        self.assertEqual(self.worker.wait(DEADLINE_S), 0)
        self.assertEqual((self.client.exists(path), list(filter(is_alive, processes))), (None, []))

    def test_a_crash_fails_only_its_task(self) -> None:
        self.launch()
        bystander, pids = self.begin("await_file")
        for function, cause in (("segfault", "killed by SIGSEGV"), ("exit_early", "the code 3"),
                                ("run_out_of_memory", "SIGKILL; check whether it ran out of mem")):
            run = self.start(function)
            with self.assertRaisesRegex(troupe.RunFailed, cause):
                run.result(timeout=DEADLINE_S)
            last_words = "last words" if function == "segfault" else ""
            self.assertRegex(self.log(run), f"^{last_words}\n+.*{cause}")
        idle = self.result("pid")
        os.kill(idle, signal.SIGKILL)
        self.assertNotEqual(self.result("pid"), idle)
        (self.folder / bystander.key).touch()
        self.assertEqual([bystander.json(timeout=DEADLINE_S)], pids)

    def test_a_task_that_a_child_has_not_begun_goes_to_another(self) -> None:
        self.launch()
        idle = self.result("pid")
        os.kill(idle, signal.SIGSTOP)
        wait_until(lambda: is_stopped(idle), "the child to stop", DEADLINE_S)
        run = self.start("pid")
        wait_until(lambda: has_unread_input(idle), "the task to reach the child", DEADLINE_S)
        os.kill(idle, signal.SIGKILL)
        self.assertNotEqual(run.json(timeout=DEADLINE_S), idle)
        self.assertEqual((self.details(run)["attempt"], self.log(run)), (1, ""))
        self.assertIn("an idle process of the worker was killed by SIGKILL", self.output())

    def test_a_task_fails_if_no_child_lives_to_begin_it(self) -> None:
        (self.folder / "stillborn").touch()
        self.launch()
        with self.assertRaisesRegex(troupe.RunFailed, "3 new processes .* exited with the code 4"):
            self.result("pid")

    def test_a_child_is_replaced_after_its_share_of_tasks(self) -> None:
        (self.folder / "two-tasks-each").touch()
        self.launch()
        first = self.result("pid")
        path = self.start("use_client").result(timeout=DEADLINE_S).decode()
        self.assertFalse(is_alive(first))
        second = self.result("pid")
        self.assertNotEqual(second, first)
        self.assertEqual(self.output(), "loaded\n")
        self.assertEqual(self.start("raise_error").wait(timeout=DEADLINE_S), "failed")
        self.assertNotEqual(self.result("pid"), second)
        wait_until(lambda: not self.client.exists(path), "the end of its session", DEADLINE_S)

    def test_a_hung_child_is_killed_and_an_obedient_one_is_kept(self) -> None:
        self.launch()
        run, pids = self.begin("obey")
        run.cancel()
        self.assertEqual(run.wait(timeout=DEADLINE_S), "cancelled")
        self.assertEqual(self.log(run), "cleaning up\n")
        self.assertEqual([self.result("pid")], pids)

        self.define({"timeout_ms": 1000}, cancel_grace_ms=600_000)
        timed_out, pids = self.begin("hang")
        self.define(cancel_grace_ms=1)
        cancelled, others = self.begin("hang")
        cancelled.cancel()
        self.assertEqual(timed_out.wait(timeout=DEADLINE_S), "failed")
        self.assertEqual(list(filter(is_alive, pids)), [])
        self.assertIn("still runs after the task's timeout", self.log(timed_out))
        self.await_ends(others)
        self.assertRegex(self.output(), r"still runs \d+ s after its cancellation")
        self.begin("await_file")
        self.result("pid")

    def test_a_child_may_hold_the_interpreter_beyond_the_session_timeout(self) -> None:
        self.launch(SHORT_SESSION_S)
        self.define(worker_grace_ms=1)
        self.assertEqual(self.result("hold_interpreter"), 1)

    def test_only_a_function_that_sees_an_outage_runs_again(self) -> None:
        proxy = self.proxy()
        self.launch(SHORT_SESSION_S, proxy.url)
        self.define(worker_grace_ms=1)
        (unaware, pids), (obedient, _) = self.begin("await_file"), self.begin("obey")
        proxy.answering.clear()
        wait_until(lambda: "cleaning up" in self.output(), "the cancellation", DEADLINE_S)
        (self.folder / unaware.key).touch()
        proxy.answering.set()
        wait_until(lambda: self.details(obedient)["attempt"] == 2, "the retry", DEADLINE_S)
        self.assertEqual([unaware.json(timeout=DEADLINE_S)], pids)
        self.assertEqual(self.details(unaware)["attempt"], 1)

    def test_no_process_outlives_a_killed_worker(self) -> None:
        self.launch()
        _, pids = self.begin("hang")
        self.result("pid")
        processes = descendants(self.worker.pid)
        self.assertLess(set(pids), set(processes))
        os.killpg(self.worker.pid, signal.SIGKILL)
        self.await_ends(processes)

    def test_ctrl_c_ends_all_processes(self) -> None:
        self.launch()
        run, _ = self.begin("hang")
        processes = descendants(self.worker.pid)
        os.killpg(self.worker.pid, signal.SIGINT)
        self.assertEqual(self.worker.wait(DEADLINE_S), -signal.SIGINT)
        self.await_ends(processes)
        self.assertEqual(self.output().count("\nKeyboardInterrupt"), 1)
        self.assertNotEqual(self.details(run)["state"], "dead")

    def test_a_sigterm_to_all_processes_drains(self) -> None:
        self.launch()
        run, pids = self.begin("await_file")
        processes = descendants(self.worker.pid)
        for pid in (*processes, self.worker.pid):
            os.kill(pid, signal.SIGTERM)
        wait_until(lambda: any(each["draining"] for each in self.tasks.list_workers()["workers"]),
                   "the drain", DEADLINE_S)
        (self.folder / run.key).touch()
        self.assertEqual([run.json(timeout=DEADLINE_S)], pids)
        self.assertEqual(self.worker.wait(DEADLINE_S), 0)
        self.assertEqual(list(filter(is_alive, processes)), [])

    def test_a_worker_without_its_fork_server_drains_and_fails(self) -> None:
        self.launch()
        run, pids = self.begin("await_file")
        server = descendants(self.worker.pid)[0]
        os.kill(server, signal.SIGKILL)
        self.await_ends([server])
        with self.assertRaisesRegex(troupe.RunFailed, "cannot start a process"):
            self.result("pid")
        (self.folder / run.key).touch()
        self.assertEqual([run.json(timeout=DEADLINE_S)], pids)
        self.assertEqual(self.worker.wait(DEADLINE_S), 1)


class Asyncio(Blocking):

    flavour = "asyncio"


class Arguments(PythonCase):  # type: ignore[misc]

    def test_what_no_child_can_run_is_refused_at_once(self) -> None:
        async def coroutine(_task: object) -> None:
            pass

        with self.assertRaisesRegex(TypeError, "use troupe.aio"):
            self.client.worker(jobs=["*"], processes=True)(coroutine)
        with self.assertRaisesRegex(TypeError, "`slots` sets their number"):
            self.client.worker(jobs=["*"], processes=4)(print)
        with self.assertRaisesRegex(ValueError, "needs processes=True"):
            self.client.worker(jobs=["*"], max_tasks_per_child=10)(print)
        with self.assertRaisesRegex(ValueError, "1 or more, or None, not 0"):
            self.client.worker(jobs=["*"], processes=True, max_tasks_per_child=0)(print)
        with unittest.mock.patch.object(os, "fork"), self.assertRaisesRegex(ValueError, "os.fork"):
            del os.fork  # As on Windows.
            self.client.worker(jobs=["*"], processes=True)(print)


if __name__ == "__main__":
    main()
