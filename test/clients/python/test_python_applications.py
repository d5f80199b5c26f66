#!/usr/bin/python3
"""What an application's modules need: imports and tests without a server, and `around`."""

import asyncio
import contextlib
import subprocess
import sys
import threading
import unittest
from collections.abc import AsyncIterator, Iterator
from typing import Any

from support.case import Worker, main
from support.ports import free_port
from support.python_package import DEADLINE_S, PACKAGE, PythonCase, aio, troupe
from support.secure import environment
from support.servers import wait_until

MODULE = """
import contextlib, sys, troupe

@contextlib.contextmanager
def transaction(task):
    raise AssertionError("a direct call has used `around`")
    yield

client = troupe.Client(sys.argv[1])
deliver = client.job("deliver").define(timeout=300, pool="carrier", lazy=True)

@deliver.worker(slots=8, processes=True, max_tasks_per_child=1000, around=transaction)
def drive(task):
    return {"driver": "north"} if task.json() == {"parcel": 7} else None

assert drive(troupe.testing.task({"parcel": 7})) == {"driver": "north"}
assert "django" not in sys.modules
deliver.run("a script that uses no run gets a warning about its worker")
"""


class WithoutServer(unittest.TestCase):

    def test_a_module_loads_and_its_function_can_be_called(self) -> None:
        done = subprocess.run([sys.executable, "-B", "-c", MODULE, f"127.0.0.1:{free_port()}"],
                              env=environment({"PYTHONPATH": str(PACKAGE)}), capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_a_task_has_what_the_test_gives_it(self) -> None:
        task = troupe.testing.task("Lima", key="order:17", tenant=42, attempt=3, payload=b"\xff",
                                   item=[1], env={"STAGE": "test"}, secrets={"KEY": "sesame"},
                                   results={"load": {"rows": 2}, "part~0": "a", "part~1": None})
        self.assertIsInstance(task, troupe.Task)
        self.assertEqual(
            (task.parameters(), task.key, task.tenant, task.attempt, task.payload, task.item),
            (b"Lima", "order:17", "42", 3, b"\xff", b"[1]"))
        self.assertEqual((task.env, task.secrets), ({"STAGE": "test"}, {"KEY": "sesame"}))
        self.assertEqual((task.result_of("load"), task.results_of("part")),
                         (b'{"rows": 2}', [b"a", b""]))
        self.assertRaisesRegex(troupe.NoNode, "pass results=", task.result_of, "other")
        self.assertRaises(troupe.PermanentError, task.json)
        self.assertIsNone(troupe.testing.task().json())
        task.progress(0.5)
        print("text", file=task.log)
        self.assertFalse(task.cancelled)
        task.cancelled.set()
        self.assertTrue(task.cancelled.wait(DEADLINE_S))

    def test_an_async_function_can_be_called(self) -> None:
        @aio.Client(f"127.0.0.1:{free_port()}").job("deliver").worker()
        async def drive(task: Any) -> object:
            return await task.json(), await task.result_of("load")

        task = troupe.testing.aio_task({"parcel": 7}, results={"load": "done"})
        self.assertEqual(asyncio.run(drive(task)), ({"parcel": 7}, b"done"))

    def test_around_must_make_a_context_manager(self) -> None:
        def undecorated(_task: object) -> Iterator[None]:
            yield

        @contextlib.contextmanager
        def without_task() -> Iterator[None]:
            yield

        manager = contextlib.contextmanager(undecorated)(None)
        for client in (troupe.Client(), aio.Client()):
            for around in (undecorated, threading.Lock(), manager, without_task):
                with self.assertRaisesRegex(TypeError, "returns a context manager"):
                    client.job("job").worker(around=around)(print)


class JobCase(PythonCase):

    def setUp(self) -> None:
        super().setUp()
        self.name = self._testMethodName[:60]
        self.tasks = self.client.recipe("tasks")

    def serve(self, worker: Any) -> None:
        thread = Worker(worker.run)
        self.addCleanup(thread.finish)
        self.addCleanup(worker.stop)


class Lazy(JobCase):

    def job(self, timeout: int, url: str = "") -> Any:
        client = self.enterContext(troupe.Client(url or self.url, timeout=1 if url else DEADLINE_S))
        return client.job(self.name).define(timeout=timeout, lazy=True)

    def timeout(self) -> int:
        job = self.tasks.describe_job(job=self.name)["definition"]
        return int(job["tasks"][0]["timeout_ms"]) // 1000

    def test_an_old_web_process_reverts_no_deployment(self) -> None:
        old, new = self.job(100), self.job(200)
        self.assertRaises(troupe.NoNode, self.timeout)
        first = old.start(key="first")
        self.assertEqual((first.is_new, self.timeout()), (True, 100))
        self.serve(new.worker()(lambda task: task.key))
        self.assertEqual((first.result(timeout=DEADLINE_S), self.timeout()), (b"first", 200))
        for job in (old, self.job(100)):
            job.start().result(timeout=DEADLINE_S)
        self.assertEqual(self.timeout(), 200)

    def test_a_start_defines_a_deleted_job_again(self) -> None:
        job = self.job(100)
        self.client.job(self.name).define()
        self.tasks.control(job=self.name, action="delete_job")
        wait_until(lambda: self.name not in str(self.tasks.list_jobs()), "its end", DEADLINE_S)
        self.assertRaises(troupe.NoNode, self.client.job(self.name).start)
        self.assertEqual((job.start().is_new, self.timeout()), (True, 100))

    def test_start_many_defines_a_missing_job(self) -> None:
        runs = self.job(100).start_many(range(3), key=str)
        self.assertEqual(([run.is_new for run in runs], self.timeout()), ([True] * 3, 100))

    def test_the_last_define_decides(self) -> None:
        job = self.job(100).define(timeout=200)
        self.serve(job.worker()(lambda task: None))
        job.start().result(timeout=DEADLINE_S)
        self.assertEqual(self.timeout(), 200)

    def test_a_worker_defines_its_job_after_an_outage(self) -> None:
        proxy = self.proxy()
        proxy.outages[b"define_job"] = 0
        with self.assertLogs("troupe", "WARNING") as logs:
            self.serve(self.job(100, proxy.url).worker()(lambda task: None))
            wait_until(lambda: logs.output and proxy.outages[b"define_job"], "outage", DEADLINE_S)
        self.assertRaises(troupe.NoNode, self.timeout)
        proxy.outages = {}
        wait_until(lambda: self.name in str(self.tasks.list_jobs()), "the job", DEADLINE_S)
        self.assertEqual(self.timeout(), 100)

    def test_an_operators_job_stays(self) -> None:
        self.tasks.define_job(job={"name": self.name, "tasks": [{"name": "a", "timeout_ms": 5000}]})
        job = self.job(100)
        job.start()
        self.assertRaises(troupe.BadVersion, job.worker()(print).run)
        self.assertEqual(self.timeout(), 5)

    def test_with_asyncio(self) -> None:
        client = aio.Client(self.url)  # Outside the event loop, as at a module's top.
        job = client.job(self.name)
        worker = job.worker()(lambda task: worker.stop())

        async def program() -> None:
            async with client:
                run = await (await job.define(timeout=100, lazy=True)).start()
                await job.define(timeout=200, lazy=True)
                self.assertEqual(self.timeout(), 100)
                await worker.run()
                await run.result(timeout=DEADLINE_S)

        asyncio.run(program())
        self.assertEqual(self.timeout(), 200)


class Around(JobCase):
    """The first attempt fails on entry, the second in the function, and the third on exit."""

    EVENTS = ["enter 1", "enter 2", "call 2", "KeyError in running task", "enter 3", "call 3",
              "exit in running task", "enter 4", "call 4", "exit in running task"]

    def setUp(self) -> None:
        super().setUp()
        self.events: list[str] = []
        self.started = self.client.job(self.name).define(max_attempts=4, backoff=0.001).start()

    @contextlib.contextmanager
    def transaction(self, task: Any) -> Iterator[None]:
        self.events.append(f"enter {task.attempt}")
        if task.attempt == 1:
            raise ConnectionError
        end = "exit"
        try:
            yield
        except BaseException as error:
            end = type(error).__name__
            raise
        finally:
            details = self.tasks.describe_task(job=task.job, run=task.run, task=task.name)
            self.events.append(f"{end} in {details['state']} task")
        if task.attempt == 3:
            raise ConnectionError

    def work(self, task: Any) -> int:
        self.events.append(f"call {task.attempt}")
        if task.attempt == 2:
            raise KeyError
        return int(task.attempt)

    def check(self) -> None:
        self.assertEqual((self.started.json(timeout=DEADLINE_S), self.events), (4, self.EVENTS))

    def test_with_threads(self) -> None:
        with self.assertLogs("troupe", "ERROR"):
            self.serve(self.client.worker(jobs=[self.name], around=self.transaction)(self.work))
            self.check()

    def serve_on_loop(self, around: Any) -> None:
        async def program() -> None:
            async with aio.connect(self.url) as client:
                @client.job(self.name).worker(around=around)
                async def work(task: Any) -> int:
                    if task.attempt == 4:
                        work.stop()
                    return self.work(task)

                await work.run()

        with self.assertLogs("troupe", "ERROR"):
            asyncio.run(program())

    def test_a_plain_manager_on_an_event_loop(self) -> None:
        self.serve_on_loop(self.transaction)
        self.check()

    def test_an_async_manager(self) -> None:
        @contextlib.asynccontextmanager
        async def transaction(task: Any) -> AsyncIterator[None]:
            with self.transaction(task):
                yield

        self.serve_on_loop(transaction)
        self.check()

    def test_a_cancelled_async_function_rolls_back(self) -> None:
        async def program() -> None:
            async with aio.connect(self.url) as client:
                @client.job(self.name).worker(around=self.transaction)
                async def work(_task: Any) -> None:
                    work.stop()
                    self.started.cancel()
                    await asyncio.Event().wait()

                await work.run()

        with self.assertLogs("troupe", "ERROR"):
            asyncio.run(program())
        self.assertEqual(self.events[-1], "CancelledError in cancelling task")


if __name__ == "__main__":
    main()
