#!/usr/bin/python3
"""Every library's worker with hung handlers, large results and outages, on configs/single.yaml."""

import collections
import contextlib
import itertools
import pathlib
import tempfile
import time
import unittest
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from driver import DEADLINE_S, Command, Driver, installed, selected_languages
from scenario import play, wait_until
from support import servers
from support.api import Api
from support.case import main, together
from support.http import Http
from support.ports import free_port
from support.python_package import CuttingProxy

EXTRA_LANGUAGES = ("cpp",)  # Their drivers have only the commands that this file uses.
SHORT_SESSION_S = 4
MAX_RESULT_BYTES = 64 << 10
NO_SLOT_NOTE = "hung handlers occupy its slots"


class Job:
    """A job with one task that may fail only once. A run's key is also its handler's data."""

    def __init__(self, api: Api, name: str, effects: pathlib.Path) -> None:
        self.name = name
        self.effects = effects
        self._api = api
        self._task = ""
        effects.touch()

    def call(self, method: str, **parameters: Any) -> Any:
        return self._api.call("tasks", method, **parameters).ok().json

    def define(self, task: dict[str, Any] | None = None, **keys: Any) -> None:
        task = {"name": "only", "labels": [self.name], "max_attempts": 1, **(task or {})}
        self._task = task["name"]
        self.call("define_job", job={"name": self.name, "tasks": [task], **keys})

    def start(self, *keys: str) -> None:
        for key in keys:
            self.call("start_run", job=self.name, key=key, parameters=key)

    def cancel(self, *keys: str) -> None:
        for key in keys:
            self.call("control", action="cancel_run", job=self.name, run=f"k-{key}")

    def task(self, key: str) -> Any:
        return self.call("describe_task", job=self.name, run=f"k-{key}", task=self._task)

    def explanation(self, key: str) -> str:
        return str(self.call("describe_run", job=self.name, run=f"k-{key}")["text"])

    def await_state(self, key: str, state: str) -> Any:
        wait_until(lambda: self.task(key)["state"] == state, f"{self.name}.{key} to be {state}")
        return self.task(key)

    def records(self) -> dict[str, str]:
        """The records of the job's workers, by their paths below the API."""
        folder = "/tree/troupe/tasks/workers"
        paths = [f"{folder}/{name}"
                 for name in self._api.get(f"{folder}?children").ok().json["children"]]
        records = {path: self._api.get(path).body.decode() for path in paths}
        return {path: text for path, text in records.items() if f"labels: {self.name}\n" in text}

    def await_record(self, *lines: str) -> str:
        return str(wait_until(lambda: next((text for text in self.records().values()
                                            if set(lines) <= set(text.splitlines())), None),
                              f"a worker of {self.name} with {lines}"))

    def versions(self) -> list[int]:
        return [self._api.get(f"{path}?stat").ok().json["version"] for path in self.records()]

    def done(self) -> collections.Counter[str]:
        """How often a handler has had the effect of each run."""
        return collections.Counter(self.effects.read_text().split())


class Client(Driver):
    def __init__(self, language: str, job: Job, port: int) -> None:
        super().__init__(language)
        self.job = job
        self.port = port

    def open(self, session_timeout_s: float = 40, port: int = 0, **fields: Any) -> Command:
        scheme = "" if self.language == "cpp" else "http://"
        command: Command = self.connect([f"{scheme}127.0.0.1:{port or self.port}"],
                                        session_timeout_s, **fields)
        return command

    def work(self, slots: int = 1) -> Command:
        command: Command = self.send("work", label=self.job.name, secrets_dir="", concurrency=slots,
                                     effects=str(self.job.effects))
        return command

    def begin(self, worker: Command, key: str) -> None:
        self.job.start(key)
        assert worker.next("task")["data"] == key

    def await_log(self, text: str) -> None:
        wait_until(lambda: text in self.log_tail(), f"{text!r} in the log")

    def await_hang(self, worker: Command) -> None:
        """Call it after the cancellation of a deaf handler's attempt."""
        if self.language == "aio":
            worker.next("ignoring")


class SingleServerCase(unittest.TestCase):
    """The server has only other ports and another data directory than that of `./dev run`."""

    languages: Sequence[str]
    numbers = itertools.count()

    @classmethod
    def setUpClass(cls) -> None:
        cls.languages = [*selected_languages(), *EXTRA_LANGUAGES]
        together(*(lambda name=name: installed(name) for name in cls.languages), timeout_s=600)

    def setUp(self) -> None:
        self.http_port, self.native_port = free_port(), free_port()
        self.server = self.enterContext(servers.Troupe(servers.troupe_config("single.yaml"), {
            **dict.fromkeys(servers.TROUPE_OPTIONS), "http.listen": f"127.0.0.1:{self.http_port}",
            "native.listen": f"127.0.0.1:{self.native_port}"}))
        self.api = Api(self.http_port)
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.await_scheduler()

    def await_scheduler(self) -> None:
        def answers() -> bool:
            with contextlib.suppress(ConnectionError):
                return bool(self.api.call("tasks", "list_workers").status == 200)
            return False

        wait_until(answers, "the scheduler")

    def restart(self) -> None:
        self.server.start()
        self.await_scheduler()

    def client(self, language: str, job: Job | None = None) -> Client:
        name = f"{language}-{next(self.numbers)}"
        port = self.native_port if language == "cpp" else self.http_port
        return self.enterContext(
            Client(language, job or Job(self.api, name, self.folder / name), port))

    def play(self, scenario: Callable[[Client], Iterator[None] | None],
             *faults: Callable[[], object], skip: Sequence[str] = ()) -> None:
        play(self, [self.client(name) for name in self.languages if name not in skip], scenario,
             faults)


class HungHandlers(SingleServerCase):

    def test_a_hung_handler_traps_no_task(self) -> None:
        def scenario(client: Client) -> None:
            job, hung = client.job, f"{client.job.name}.k-deaf.only"
            job.define(cancel_grace_ms=1)
            client.open().result()
            worker = client.work()
            client.begin(worker, "obedient")
            versions = job.versions()
            job.cancel("obedient")
            worker.next("cancelled")
            client.begin(worker, "deaf")
            self.assertEqual(job.versions(), versions)

            job.start("later")
            job.cancel("deaf")
            client.await_hang(worker)
            job.await_record("slots: 0", "hung-slots: 1", f"hung: {hung}")
            client.await_log(f"{hung} has not returned")
            wait_until(lambda: NO_SLOT_NOTE in job.explanation("later"), "the task's return")
            spare = client.work()
            self.assertEqual(spare.next("task")["data"], "later")
            spare.finish()
            job.await_state("later", "succeeded")
            spare.stop()

            worker.finish(message="deaf")
            self.assertNotIn("hung", job.await_record("slots: 1"))
            client.await_log(f"{hung} has returned")
            client.begin(worker, "last")
            worker.finish()
            job.await_state("last", "succeeded")
            self.assertEqual(job.task("deaf")["state"], "cancelled")
            self.assertEqual(job.done(), {"deaf": 1, "later": 1, "last": 1})
            self.assertEqual(client.log_tail().count("has not returned"), 1)

        self.play(scenario)

    def test_the_other_slots_go_on_after_a_timeout(self) -> None:
        def scenario(client: Client) -> None:
            job = client.job
            job.define({"timeout_ms": 2000}, cancel_grace_ms=1)
            client.open().result()
            worker = client.work(slots=2)
            client.begin(worker, "deaf")
            client.await_hang(worker)
            job.define()
            client.begin(worker, "first")
            job.start("second")
            job.await_record("slots: 1", "hung-slots: 1")
            job.await_state("second", "ready")
            worker.finish(message="first")
            self.assertEqual(worker.next("task")["data"], "second")
            worker.finish(message="second")
            job.await_state("second", "succeeded")
            self.assertEqual(job.done(), {"first": 1, "second": 1})

        self.play(scenario)


class PoolRetries(SingleServerCase):
    """test_workers.py has this case for the other libraries."""

    def test_a_hung_actor_only_delays_its_retry(self) -> None:
        client = self.client("cpp")
        client.job.define({"name": "stubborn", "timeout_ms": 2000, "backoff_ms": 1,
                           "max_attempts": 2}, cancel_grace_ms=1)
        client.open().result()
        worker = client.work(slots=2)
        client.job.start("once")
        worker.next("ignoring")
        self.assertEqual(worker.next("task")["attempt"], 2)
        client.await_log("beside its earlier attempt")


class PoolCalls(SingleServerCase):
    """test_assignments.py has this case for the other libraries."""

    def test_a_poll_brings_the_details(self) -> None:
        client = self.client("cpp")
        client.job.define()
        client.open().result()
        client.begin(client.work(), "first")
        calls = Http(self.http_port).metrics()["troupe_recipe_calls_total"][2]
        used = {dict(labels)["method"] for (_, labels), count in calls.items() if count}
        self.assertEqual(used & {"poll", "describe_task"}, {"poll"})


class LargeResults(SingleServerCase):

    def test_a_large_result_fails_its_task_once(self) -> None:
        def scenario(client: Client) -> None:
            def run(key: str, size: int, state: str, **task: str) -> Any:
                client.job.define({"max_attempts": 3, "backoff_ms": 1, **task})
                client.begin(worker, key)
                worker.finish("x", repeat=size)
                return client.job.await_state(key, state)

            client.open().result()
            worker = client.work()
            self.assertEqual(len(run("fits", MAX_RESULT_BYTES, "succeeded")["result"]),
                             MAX_RESULT_BYTES)
            for size in (MAX_RESULT_BYTES + 1, 3_000_000, 40_000_000):
                self.assertIn(f"at most {MAX_RESULT_BYTES}", run(str(size), size, "dead")["error"])
            self.assertRegex(run("items", 4_000_000, "dead", name="list", result="none")["error"],
                             "items.*at most")
            run("discarded", 3_000_000, "succeeded", result="none")
            self.assertEqual(list(client.job.done().values()), [1] * 6)

        self.play(scenario)


class Outages(SingleServerCase):

    def test_finished_work_counts_after_an_outage(self) -> None:
        def scenario(client: Client) -> Iterator[None]:
            job = client.job
            # asyncio always delivers a cancellation, and Java cannot retract one.
            finishing = [] if client.language == "aio" else ["deaf-succeeds", "deaf-fails"]
            lasting = [] if client.language in ("aio", "java") else ["deaf-lasts"]
            job.define(worker_grace_ms=6000)
            client.open(SHORT_SESSION_S, timeout_s=SHORT_SESSION_S).result()
            worker = client.work(slots=5)
            for key in (*finishing, *lasting, "obedient"):
                client.begin(worker, key)
            yield

            worker.next("cancelled")
            starter = self.client(client.language, job)
            connection = starter.open(timeout_s=1, wait_for_server=True)
            if client.language != "cpp":  # Its pool waits, and not its client.
                starter.await_log("reconnecting")
            for key in finishing:
                worker.finish("outcome", fail=key == "deaf-fails", message=key)
            yield

            connection.result()
            self.assertEqual(worker.next("task")["data"], "obedient")
            for key in (*lasting, "obedient"):
                worker.finish("outcome", message=key)
            for key in (*finishing, *lasting, "obedient"):
                task = job.await_state(key, "dead" if key == "deaf-fails" else "succeeded")
                self.assertEqual(task["attempt"], 2 if key == "obedient" else 1, key)
                self.assertIn("outcome", task["result"] or task["error"])
            self.assertEqual(job.done(), dict.fromkeys((*finishing[:1], *lasting, "obedient"), 1))
            self.assertNotIn("was blocked", client.log_tail())

        self.play(scenario, self.server.kill9, self.restart)

    def test_finished_work_counts_after_the_scheduler_has_taken_the_task_back(self) -> None:
        def scenario(client: Client) -> None:
            job, proxy = client.job, CuttingProxy(client.port)
            self.addCleanup(proxy.close)
            job.define(worker_grace_ms=1)
            client.open(SHORT_SESSION_S, proxy.server_address[1]).result()
            worker, keys = client.work(slots=3), ("deaf-early", "deaf-late")
            for key in keys:
                client.begin(worker, key)
            proxy.answering.clear()
            for key in keys:
                job.await_state(key, "ready")
            worker.finish("outcome", message="deaf-early")
            wait_until(job.done, "the effect")
            proxy.answering.set()
            job.await_state("deaf-late", "assigned")  # The retry waits for the first attempt.
            worker.finish("outcome", message="deaf-late")
            for key in keys:
                self.assertEqual(job.await_state(key, "succeeded")["result"], "outcome")
            client.begin(worker, "next")

        self.play(scenario, skip=["aio"])

    def test_the_log_names_a_blocked_process(self) -> None:
        def scenario(client: Client) -> None:
            client.job.define()
            client.open(SHORT_SESSION_S).result()
            client.begin(client.work(), "long")
            client.pause()
            client.job.await_state("long", "lost")
            client.resume()
            client.await_log("has lost its session, because this process was blocked")
            client.job.await_state("long", "running")
            self.assertRegex(client.log_tail(), "(?i)raise session_?timeout")
            self.assertNotRegex(client.log_tail(), "reached no member|no member confirmed")

        self.play(scenario, skip=["cpp"])  # No handler can block its session's thread.

    def test_a_pool_starts_and_stops_during_outages(self) -> None:
        client = self.client("cpp")
        client.job.define()
        self.server.kill9()
        client.open(SHORT_SESSION_S).result()
        worker = client.work()
        client.await_log("no session was opened")
        self.restart()
        client.begin(worker, "paid")

        self.server.kill9()
        worker.send("stop").result()
        worker.finish("outcome")
        client.await_log("no server confirmed the session")
        self.restart()
        worker.result()
        self.assertEqual(client.job.task("paid")["result"], "outcome")

    def test_only_a_missing_server_is_awaited(self) -> None:
        def scenario(client: Client) -> None:
            refused = client.open(port=self.server.port, wait_for_server=True).next("error")
            self.assertIn("wrong address", refused["message"])
            missing = client.open(port=free_port(), timeout_s=1).next("error")
            self.assertEqual(missing["code"], "unavailable")
            self.assertRegex(missing["message"], "(?i)to wait for a server, .*wait_?for_?server")

        self.play(scenario, skip=["cpp"])


class ConsumerOutages(SingleServerCase):

    def test_a_handled_message_stays_handled_after_an_outage(self) -> None:
        def scenario(client: Client) -> Iterator[None]:
            name = client.job.name
            client.open(SHORT_SESSION_S, timeout_s=SHORT_SESSION_S).result()
            for data in ("first", "second"):
                client.send("put", queue=name, data=data).result()
            consumers = {"message": client.send("consume", queue=name, visibility_ms=30_000)}
            if client.language != "aio":
                for data in ("first", "second"):
                    client.send("append", topic=name, data=data).result()
                consumers["record"] = client.send("subscribe", topic=name, group="readers")
            for event, consumer in consumers.items():
                self.assertEqual(consumer.next(event)["data"], "first")
            yield

            for _ in range(2):  # The sessions are lost meanwhile.
                client.send("get", path="/").error()
            for consumer in consumers.values():
                consumer.finish()
            yield

            self.assertEqual({event: consumer.next(event)["data"]
                              for event, consumer in consumers.items()},
                             dict.fromkeys(consumers, "second"))

        self.play(scenario, self.server.kill9, self.restart, skip=["cpp"])


class MixedWorkers(SingleServerCase):
    """Python, Go and Java serve one job, with the default session timeout and `worker_grace`."""

    def test_no_task_is_stranded_or_repeated(self) -> None:
        self.job = job = Job(self.api, "orders", self.folder / "effects")
        job.define(cancel_grace_ms=1000)
        clients = [self.client(name, job) for name in self.languages
                   if name in ("python", "go", "java")]
        for client in clients:
            client.open(session_timeout_s=10, timeout_s=10).result()

        # The scheduler assigns the waiting runs to the slots of the hung handlers.
        stuck = [client.work() for client in clients]
        hung = self.occupy(stuck, "deaf-hung")
        waiting = [f"waiting-{number}" for number in range(4 * len(clients))]
        job.start(*waiting)
        job.cancel(*hung)
        for key in hung:
            job.await_state(key, "cancelled")
        spares = [client.work(slots=2) for client in clients]
        self.serve(spares, waiting)

        for key in hung:
            job.await_record("slots: 0", f"hung: orders.k-{key}.only")
        cancelled = self.occupy(spares, "cancelled")
        job.cancel(*cancelled)
        for worker, key in zip(spares, cancelled, strict=True):
            worker.next("cancelled")
            job.await_state(key, "cancelled")

        finishing = self.occupy(spares, "deaf-finishing")
        interrupted = self.occupy(spares, "interrupted")
        self.server.kill9()
        start = time.monotonic()
        for worker in spares:
            worker.next("cancelled")
        wait_until(lambda: time.monotonic() >= start + 25, "second 25 of the outage")
        for worker, key in zip(stuck + spares, hung + finishing, strict=True):
            worker.finish(key, message=key)
        wait_until(lambda: time.monotonic() >= start + 30, "the end of the outage")
        self.restart()

        self.serve(stuck + spares, finishing + interrupted)
        wait_until(lambda: sorted(text.partition("\n")[0] for text in job.records().values())
                   == ["slots: 1"] * len(stuck) + ["slots: 2"] * len(spares), "all slots")
        for worker in stuck + spares:
            worker.stop()
        self.assertEqual(job.done(), dict.fromkeys(hung + waiting + finishing + interrupted, 1))

    def occupy(self, workers: list[Command], prefix: str) -> list[str]:
        """Returns the run that each worker has begun. The workers must have equal loads."""
        wait_until(lambda: sum(entry["slots"] > 0 and not entry["draining"] for entry
                               in self.job.call("list_workers")["workers"]) == len(workers),
                   "the workers")
        self.job.start(*(f"{prefix}-{number}" for number in range(len(workers))))
        return [worker.next("task")["data"] for worker in workers]

    def serve(self, workers: list[Command], keys: list[str]) -> None:
        """Finishes every handler that begins, until the runs have succeeded."""
        def have_succeeded() -> bool:
            for worker in workers:
                while not worker.events.empty():
                    key = worker.next("task")["data"]
                    worker.finish(key, message=key)
            return all(self.job.task(key)["result"] == key for key in keys)

        servers.wait_until(have_succeeded, f"the results of {keys}", 2 * DEADLINE_S, poll_s=0.1)


if __name__ == "__main__":
    main()
