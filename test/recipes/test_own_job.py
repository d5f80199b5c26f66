#!/usr/bin/python3
"""Handlers and commands that start runs of their own job, and wait for them."""

import asyncio
import collections
import threading
import unittest

from support.access import closed_server
from support.case import Worker, main
from support.ensemble import Ensemble
from support.python_package import aio, troupe
from support.servers import wait_until


class OwnJob(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        ensemble = Ensemble("single.yaml")
        cls.addClassCleanup(ensemble.remove)
        cls.server = f"127.0.0.1:{ensemble.members[ensemble.start_all()].http_port}"

    def setUp(self):
        self.client = self.enterContext(troupe.connect(self.server))
        self.tasks = self.client.recipe("tasks")
        self.job = self.client.job(self._testMethodName).define(max_active=1, max_attempts=1)

    def serve(self, handler, slots=2):
        worker = self.client.worker(jobs=[self.job.name], slots=slots)(handler)
        self.addCleanup(Worker(worker.run).finish)
        self.addCleanup(worker.stop)

    def test_each_page_starts_the_next_one(self):
        done, executed = threading.Event(), collections.Counter()

        def fetch(task):
            page = int(task.key)
            executed[page] += 1
            if page == 6:
                done.set()
            elif page % 2:
                self.job.start(key=page + 1)
            else:
                self.tasks.start_run(job=task.job, key=str(page + 1), now=True)
        self.serve(fetch)
        self.assertEqual(self.job.start(key=0).wait(timeout=60), "succeeded")
        self.assertTrue(done.wait(60))
        self.assertEqual(executed, dict.fromkeys(range(7), 1))

    def test_an_awaited_run_passes_the_line(self):
        order = []

        def work(task):
            order.append(task.key)
            if task.key == "parent":
                runs = [self.job.start(key=key) for key in ("first", "awaited")]
                runs[1].wait(timeout=30)
                order.append("parent again")
        self.serve(work)
        self.job.start(key="parent").result(timeout=60)
        self.job.run("first").result(timeout=60)
        self.assertEqual(order, ["parent", "awaited", "parent again", "first"])

    def test_an_awaited_run_may_be_booked_or_postponed(self):
        postponed = set()

        def work(task):
            if task.key == "parent":
                return self.job.start(key="child", delay=0.3).result(timeout=30)
            if not postponed:
                postponed.add(task.key)
                raise troupe.RetryLater(0.3)
            return b"done"
        self.serve(work)
        self.assertEqual(self.job.start(key="parent").result(timeout=60), b"done")

    def test_an_async_handler_awaits_many_runs(self):
        async def program():
            async with aio.connect(self.server) as client:
                job = client.job(self.job.name)

                @client.worker(jobs=[job.name], slots=3)
                async def square(task):
                    if task.key != "sum":
                        return (await task.json()) ** 2
                    runs = [await job.start(number) for number in range(50)]
                    return sum(await asyncio.gather(*(run.json(timeout=30) for run in runs)))
                serving = asyncio.create_task(square.run())
                try:
                    return await (await job.start(key="sum")).json(timeout=60)
                finally:
                    square.stop()
                    await serving
        self.assertEqual(asyncio.run(program()), sum(number ** 2 for number in range(50)))


class Permissions(unittest.TestCase):

    def test_a_reader_cannot_make_a_run_leave_the_line(self):
        _, access = self.enterContext(closed_server())
        admin = access.api().session(40_000)
        reader = access.api(access.add_user("ann", "read /troupe/tasks/jobs/j"))

        def call(method, api=admin, **parameters):
            return api.call("tasks", method, **parameters).ok().json

        def is_in_line(key):
            return call("describe_run", job="j", run=f"k-{key}")["summary"].get("in_backlog")
        call("define_job",
             job={"name": "j", "max_active": 1, "backlog": 9, "tasks": [{"name": "t"}]})
        for key in ("parent", "a", "b"):
            call("start_run", job="j", key=key)
        call("register", worker="w", jobs=["*"], slots=1)
        [task] = call("poll", worker="w", wait_ms=30_000)["assignments"]
        for api, key in ((reader, "a"), (admin, "b")):
            call("await_runs", api, waiter="w", reset=True,
                 add=[{"job": "j", "run": f"k-{key}", "waiting_task": task["name"]}])
        wait_until(lambda: not is_in_line("b"), "the administrator's run to leave")
        self.assertTrue(is_in_line("a"))


if __name__ == "__main__":
    main()
