#!/usr/bin/python3
"""The Python package's starts, and its waits for runs."""

import asyncio
import collections
import datetime
import enum
import logging
import queue
import re
import signal
import threading
import unittest
import unittest.mock
import uuid
from typing import Any

from support.case import Worker, main, together
from support.ensemble import Ensemble
from support.python_package import DEADLINE_S, PythonCase, aio, troupe
from support.servers import wait_until

logging.getLogger("troupe").addHandler(logging.NullHandler())  # Some tests have outages.


class JobCase(PythonCase):
    """Each test has a job, and a second client whose requests are counted."""

    def setUp(self) -> None:
        super().setUp()
        self.name = self._testMethodName[:60]
        self.job = self.client.job(self.name).define()
        self.relay = self.proxy()
        self.relay.requests = []

    def counted_job(self) -> Any:
        return self.connect(self.relay.url).job(self.name)

    def calls(self) -> dict[str, int]:
        """Counts the calls of the scheduler since the last count."""
        chunks, self.relay.requests = self.relay.requests, []
        return collections.Counter(re.findall(r"POST /v1/recipes/tasks/(\w+)",
                                              b"".join(chunks).decode()))

    def await_call(self, text: bytes) -> None:
        wait_until(lambda: text in b"".join(self.relay.requests), repr(text), DEADLINE_S)

    def serve(self, function: Any = lambda task: task.parameters(), slots: int = 4) -> None:
        worker = self.job.worker(slots=slots)(function)
        self.addCleanup(Worker(worker.run).finish)
        self.addCleanup(worker.stop)


class Waits(JobCase):

    def test_a_round_trip_takes_two_requests_and_no_thread(self) -> None:
        self.serve()
        job = self.counted_job()
        job.start().wait()
        self.calls()
        spawn = self.enterContext(unittest.mock.patch.object(
            job._core._scheduler.sessions.port, "spawn", autospec=True))
        self.assertEqual([job.start([number]).json() for number in range(5)],
                         [[number] for number in range(5)])
        self.assertEqual(self.calls(), {"start_run": 5, "await_runs": 5})
        spawn.assert_not_called()

    def test_threads_get_their_own_results(self) -> None:
        def submit(thread: int) -> list[Any]:
            return [self.job.start([thread, number]).json(timeout=DEADLINE_S)
                    for number in range(10)]

        self.serve()
        self.assertEqual(together(*(lambda thread=thread: submit(thread) for thread in range(6))),
                         [[[thread, number] for number in range(10)] for thread in range(6)])

    def test_thousands_of_slow_waits_cost_a_quick_run_nothing(self) -> None:
        async def wait() -> None:
            async with aio.connect(self.relay.url) as client:
                job = client.job(self.name)
                slow = await asyncio.gather(*(job.start(delay=3600) for _ in range(1200)))
                self.assertNotIn(b"GET /v1/recipes", b"".join(self.relay.requests))
                waits = [asyncio.create_task(run.wait()) for run in slow]
                # Two concurrent calls add these runs. An end from each proves their arrival.
                await (await job.start()).wait()
                await slow[500].cancel()
                self.assertEqual(await waits.pop(500), "cancelled")
                self.calls()
                self.assertEqual(await (await job.start("quick")).result(), b"quick")
                await slow[-1].cancel()
                self.assertEqual(await waits[-1], "cancelled")
                self.assertLess(sum(map(len, self.relay.requests)), 10_000)
                self.assertEqual(set(self.calls()), {"start_run", "await_runs", "control"})
                self.assertEqual(sum(each.done() for each in waits), 1)
            outcomes = await asyncio.gather(*waits[:-1], return_exceptions=True)
            self.assertEqual({type(outcome) for outcome in outcomes}, {troupe.Closed})

        self.serve()
        asyncio.run(wait())

    def test_other_waits_outlast_the_one_that_made_their_call(self) -> None:
        def interrupt(*_: object) -> None:
            raise KeyboardInterrupt

        def wait_too() -> str:
            self.await_call(b"wait_ms")
            other = Worker(job.run("other").wait)
            self.await_call(b"k-other")
            signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGUSR1)
            interrupted.wait()
            self.job.run("other").cancel()
            return str(other.finish())

        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, interrupt))
        job, interrupted = self.counted_job(), threading.Event()
        self.job.start(key="other")
        run, helper = job.start(), Worker(wait_too)
        self.assertRaises(KeyboardInterrupt, run.wait)
        interrupted.set()
        self.assertEqual(helper.finish(), "cancelled")

    def test_a_wait_polls_while_the_server_refuses_it(self) -> None:
        self.enterContext(unittest.mock.patch.object(troupe._core.run_monitor, "POLLING_S", 0.5))
        self.relay.rewrites = {b'"waiter"': b'"waiter '}
        job = self.counted_job()
        first, second = job.start(), job.start()
        waits = [Worker(run.wait) for run in (first, second)]
        self.await_call(b"/describe_run")
        first.cancel()
        self.assertEqual(waits[0].finish(), "cancelled")
        self.relay.rewrites = {}
        self.await_call(b"wait_ms")
        self.calls()
        second.cancel()
        self.assertEqual(waits[1].finish(), "cancelled")
        self.assertNotIn("describe_run", self.calls())

    def test_a_wait_after_a_repair_gets_the_new_end(self) -> None:
        self.job.define(max_attempts=1)
        outcomes: queue.Queue[int] = queue.Queue()
        self.serve(lambda _: 1 // outcomes.get())
        run = self.job.start()
        outcomes.put(0)
        self.assertRaisesRegex(troupe.RunFailed, "ZeroDivision|by zero", run.result)
        self.client.recipe("tasks").rerun(job=self.name, run=run.name)
        self.assertRaises(troupe.RunTimeout, run.wait, timeout=0.05)
        outcomes.put(1)
        self.assertEqual(run.json(), 1)

    def test_a_timeout_says_why_the_run_waits(self) -> None:
        run = self.job.start()
        for timeout in (0, 0.05):
            self.assertRaisesRegex(troupe.RunTimeout, "waits for a worker", run.wait,
                                   timeout=timeout)
        run.cancel()
        self.assertEqual(run.wait(timeout=0), "cancelled")

    def test_a_cancelled_handler_can_wait_for_its_cleanup(self) -> None:
        def handle(_: Any) -> None:
            try:
                job.run("inner").wait()
            except troupe.TaskCancelled:
                cleanups.put(job.run("cleanup").wait())

        job = self.counted_job()
        cleanups: queue.Queue[str] = queue.Queue()
        inner, cleanup = (self.job.start(key=key, delay=3600) for key in ("inner", "cleanup"))
        self.serve(handle)
        outer = self.job.start(key="outer")
        self.await_call(f'"waiting_task": "{self.name}.k-outer.main"'.encode())
        outer.cancel()
        self.await_call(b"k-cleanup")
        cleanup.cancel()
        self.assertEqual((cleanups.get(timeout=DEADLINE_S), outer.wait()), ("cancelled",) * 2)
        self.assertEqual(inner.status(), "active")


class Starts(JobCase):

    def summary(self, run: Any) -> Any:
        return self.client.recipe("tasks").describe_run(job=self.name, run=run.name)["summary"]

    def test_keys_and_tenants_of_several_types(self) -> None:
        region = enum.Enum("region", {"NORTH": "north"}, type=str)
        for key, text in ((42, "42"), (uuid.UUID(int=7), str(uuid.UUID(int=7))),
                          (region["NORTH"], "north"), ("a@b.c", "a@b.c")):
            first, second = self.job.start(key=key, tenant=key), self.job.start(key=text)
            self.assertEqual((first.is_new, second.is_new, first.name), (True, False, second.name))
            summary = self.summary(self.job.run(key))
            self.assertEqual((summary["key"], summary["tenant"]), (text, text))
        for wrong in (True, 1.5, b"a", ("a", 1)):
            self.assertRaisesRegex(TypeError, "a str, an int or a UUID", self.job.start, key=wrong)

    def test_start_times(self) -> None:
        zone = datetime.timezone(datetime.timedelta(hours=-7))
        at = datetime.datetime.now(zone).replace(microsecond=1) + datetime.timedelta(days=1)
        self.assertEqual(self.summary(self.job.start(at=at))["due_ms"],
                         int(at.timestamp()) * 1000 + 1)
        now, later = (self.summary(self.job.start(delay=delay))["due_ms"]
                      for delay in (0, datetime.timedelta(days=2)))
        self.assertEqual(round((later - now) / 86_400_000), 2)
        for options, error, text in (
                ({"at": at.replace(tzinfo=None)}, troupe.Error, "no time zone"),
                ({"at": 1e9}, TypeError, "must be a datetime"),
                ({"delay": at}, TypeError, "seconds or a timedelta"),
                ({"delay": float("nan")}, troupe.Error, "zero or more")):
            self.assertRaisesRegex(error, text, self.job.start, **options)

    def test_a_start_whose_first_response_is_lost_is_new(self) -> None:
        job = self.counted_job()
        self.relay.drops = {b"/start_run": 1}
        self.assertTrue(job.start(key="one").is_new)
        self.assertEqual(self.relay.dropped, [200])


class DeadServer(unittest.TestCase):

    def test_a_start_that_outlasts_its_session(self) -> None:
        ensemble = Ensemble("single.yaml")
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        client = self.enterContext(troupe.connect(
            f"127.0.0.1:{ensemble.members[1].http_port}", timeout=4.5, session_timeout=4))
        job = client.job("job").define()
        run, session = job.start(), client.session
        ensemble.end(1)
        with self.assertLogs("troupe", logging.DEBUG) as logs:
            self.assertRaisesRegex(troupe.Unavailable, "has not started.* not sent", job.start)
        # Opening a session would have taken a second timeout.
        self.assertTrue(session.lost)
        self.assertNotIn("POST /v1/sessions failed", "\n".join(logs.output))
        self.assertRaisesRegex(troupe.RunTimeout, "no member .*refused", run.wait, timeout=0)
        ensemble.start_all()
        self.assertTrue(job.start().is_new)
        self.assertFalse(client._core._sessions.shared.last.lost)


if __name__ == "__main__":
    main()
