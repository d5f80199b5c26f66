#!/usr/bin/python3
"""What `start_many` does only in Python. test/clients/libraries has the cases of all libraries."""

import asyncio
import datetime
import pickle
import signal
import threading
import uuid
from collections.abc import Iterator
from typing import Any

from support.case import Worker, main
from support.python_package import PythonCase, aio, troupe
from support.servers import wait_until


class StartMany(PythonCase):

    def setUp(self) -> None:
        super().setUp()
        self.job = self.client.job(self._testMethodName[:60]).define()

    def describe(self, run: Any) -> Any:
        return self.client.recipe("tasks").describe_run(job=run.job, run=run.name)

    def test_items_keys_and_tenants_are_those_of_start(self) -> None:
        def parcels() -> Iterator[dict[str, Any]]:
            parcel: dict[str, Any] = {}
            for parcel["id"], parcel["to"] in enumerate(("zoë", 'a "\\', None)):
                yield parcel  # The generator changes one dict.

        keys = [42, uuid.UUID(int=7), 'order "📦"\\\n']
        runs = self.job.start_many(parcels(), key=lambda parcel: keys[parcel["id"]],
                                   tenant=lambda parcel: parcel["to"])
        other = self.client.job("one-by-one").define()
        for run, key, parcel in zip(runs, keys, parcels(), strict=True):
            single = other.start(parcel, key=key, tenant=parcel["to"])
            self.assertEqual((type(run), run.key, run.name, run.is_new),
                             (troupe.Run, single.key, single.name, True))
            found, expected = self.describe(run), self.describe(single)
            self.assertEqual((found["parameters"], found["summary"]["tenant"]),
                             (expected["parameters"], expected["summary"]["tenant"]))

    def test_options_apply_to_every_run(self) -> None:
        at = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)
        at += datetime.timedelta(days=1)
        runs = self.job.start_many([b"\xff", None], tenant=7, at=at)
        self.assertEqual([(each["due_ms"], each["tenant"]) for each in
                          (self.describe(run)["summary"] for run in runs)],
                         [(at.timestamp() * 1000, "7")] * 2)
        self.assertEqual(self.job.start_many([]), [])

    def test_each_option_can_be_a_function_of_the_item(self) -> None:
        at = datetime.datetime(2033, 1, 1, tzinfo=datetime.timezone.utc)
        for job in (self.job, self.client.job("defined-by-a-single-start").define(lazy=True)):
            runs = job.start_many(
                [1, 2], priority=int, at=lambda n: at + datetime.timedelta(seconds=n),
                labels=lambda n: [f"van-{n}"], costs=lambda n: {"north": n}, patience=float)
            for n, run in enumerate(runs, 1):
                found = self.describe(run)["summary"]
                self.assertEqual((found["priority"], found["due_ms"], found["placement"]), (
                    n, (at.timestamp() + n) * 1000,
                    {"labels": [f"van-{n}"], "costs": [{"name": "north", "amount": n}],
                     "patience_ms": n * 1000}))

    def test_mistakes_start_no_run(self) -> None:
        for items in ({"id": 1}, "parcel", b"parcel"):
            self.assertRaisesRegex(TypeError, "one item for each run", self.job.start_many, items)
        for key in ("order:17", ["a", "b"]):
            self.assertRaisesRegex(TypeError, "its own key", self.job.start_many, [1, 2], key=key)
        self.assertRaises(KeyError, self.job.start_many, [{"id": 1}, {}], key=lambda x: x["id"])
        self.assertRaisesRegex(TypeError, "item 1 is invalid: a key must be .* not NoneType",
                               self.job.start_many, [{"id": 1}, {}], key=lambda x: x.get("id"))
        self.assertRaisesRegex(TypeError, "item 2 is invalid: .* not JSON serializable",
                               self.job.start_many, [1, 2, {3}])
        self.assertRaisesRegex(ValueError, "item 1 is invalid", self.job.start_many, ["", "\ud800"])
        self.assertRaisesRegex(troupe.Error, "priority", self.job.start_many, [1], priority=10)
        self.assertRaisesRegex(TypeError, "item 1 is invalid: delay must be seconds or a timedelta",
                               self.job.start_many, [1, "2"], delay=lambda item: item)
        self.assertRaisesRegex(TypeError, "labels must be a list", self.job.start_many, [1],
                               labels="van")
        self.assertRaisesRegex(TypeError, "costs must be a dict", self.job.start_many, [1],
                               costs=["north"])
        self.assertRaisesRegex(troupe.Error, "item 1 is invalid: the tenant has a NUL",
                               self.job.start_many, ["a", "b\0"], tenant=str)
        self.assertEqual(self.client.recipe("tasks").list_runs(job=self.job.name)["runs"], [])

    def test_a_lazy_job_is_defined_if_it_is_missing(self) -> None:
        runs = self.client.job("lazy").define(lazy=True).start_many(range(3), key=str)
        self.assertEqual([self.describe(run)["parameters"] for run in runs], ["0", "1", "2"])

    def test_an_error_can_leave_a_process_pool(self) -> None:
        self.job.define(max_active=1, backlog=1)
        with self.assertRaises(troupe.JobFull) as caught:
            self.job.start_many(range(3), key=str)
        copy = pickle.loads(pickle.dumps(caught.exception))
        self.assertEqual((type(copy), str(copy), copy.problem, copy.started, copy.in_doubt),
                         (troupe.JobFull, str(caught.exception), caught.exception.problem,
                          ["0", "1"], []))
        self.assertIsInstance(caught.exception.started[0], troupe.Run)

    def test_the_status_of_a_run_in_line_has_the_runs_ahead(self) -> None:
        *_, earlier, last = (self.job.start(key=key).status() for key in "abc")
        self.assertEqual(last.runs_ahead, earlier.runs_ahead + 1)
        self.assertIn(f"runs ahead of it: about {last.runs_ahead}", str(last))

    def test_the_error_of_a_taken_key_has_its_run(self) -> None:
        self.job.start("Lima", key="order:17")
        for start in (lambda: self.job.start("Oslo", key="order:17"),
                      lambda: self.job.start_many(["Oslo"], key=lambda _: "order:17")):
            with self.assertRaises(troupe.KeyTaken) as caught:
                start()
            self.assertEqual(caught.exception.run.status().state, "active")
            self.assertEqual(pickle.loads(pickle.dumps(caught.exception)).run, "order:17")

    def check_interruption(self, error: Any, log: list[str]) -> None:
        self.assertEqual((error.started, error.in_doubt[0].key), ([], "0"))
        self.assertIn("start_many was interrupted; 0 of 3 runs", log[0])
        self.assertFalse(self.job.start_many(range(3), key=str)[0].is_new)

    def has_first_run(self) -> bool:
        return bool(self.client.recipe("tasks").list_runs(job=self.job.name)["runs"])

    def test_a_keyboard_interrupt_names_the_runs_in_doubt(self) -> None:
        def interrupt() -> None:
            wait_until(self.has_first_run, "the first run")
            signal.pthread_kill(thread, signal.SIGINT)

        self.addCleanup(signal.signal, signal.SIGINT,
                        signal.signal(signal.SIGINT, signal.default_int_handler))
        proxy, thread = self.proxy(), threading.get_ident()
        job = self.connect(proxy.url, timeout=60).job(self.job.name).define()
        proxy.answering.clear()
        with self.assertLogs("troupe") as log, self.assertRaises(KeyboardInterrupt) as caught:
            interrupter = Worker(interrupt)
            job.start_many(range(3), key=str)
        proxy.answering.set()
        interrupter.finish()
        self.check_interruption(caught.exception, log.output)

    def test_a_cancellation_names_the_runs_in_doubt(self) -> None:
        async def start(job: Any) -> None:
            try:
                await job.start_many(range(3), key=str)
            except asyncio.CancelledError as error:
                errors.append(error)
                raise

        async def cancel() -> None:
            async with aio.connect(proxy.url, timeout=60) as client:
                job = await client.job(self.job.name).define()
                proxy.answering.clear()
                task = asyncio.create_task(start(job))
                await asyncio.to_thread(wait_until, self.has_first_run, "the first run")
                task.cancel()
                await asyncio.wait([task])
                proxy.answering.set()
                self.assertTrue(task.cancelled())

        errors: list[BaseException] = []
        proxy = self.proxy()
        with self.assertLogs("troupe") as log:
            asyncio.run(cancel())
        self.check_interruption(errors[0], log.output)

    def test_the_event_loop_runs_while_many_items_are_encoded(self) -> None:
        def items() -> Iterator[int]:
            asyncio.get_running_loop().call_soon(has_run.set)
            yield from range(2000)
            raise LookupError(has_run.is_set())

        async def start() -> None:
            async with aio.connect(self.url) as client:
                await client.job(self.job.name).start_many(items())

        has_run = threading.Event()
        self.assertRaisesRegex(LookupError, "True", asyncio.run, start())


if __name__ == "__main__":
    main()
