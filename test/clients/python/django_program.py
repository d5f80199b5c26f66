"""Programs that use Django and PostgreSQL, for test_python_django.py.

usage: django_program.py HOST:PORT FUNCTION [pool]
"""

import asyncio
import concurrent.futures
import contextlib
import gc
import os
import sys
import threading
import unittest
from collections.abc import Callable, Iterator
from typing import Any

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.db import connection, transaction

import troupe
import troupe.aio

address, name, *options = sys.argv[1:]
job_name = f"job-{os.getpid()}"
client = troupe.Client(address)
job = client.job(job_name).define(max_attempts=1, lazy=True)
gc.disable()  # A collection would close the connection of a thread that has ended.


def configure() -> None:
    pool = {"pool": {"min_size": 1, "max_size": 2}} if options else {}
    settings.configure(DATABASES={"default": {
        "ENGINE": "django.db.backends.postgresql", "NAME": "shop", "OPTIONS": pool,
        "CONN_MAX_AGE": 0 if pool else None}})
    django.setup()


def query(statement: str) -> Any:
    with connection.cursor() as cursor:
        cursor.execute(statement)
        return cursor.fetchone()[0]


def backend() -> int:
    return int(query("SELECT pg_backend_pid()"))


def drop_own_connection() -> None:
    query("SELECT pg_terminate_backend(pg_backend_pid())")


def serve(worker: troupe.Worker, use: Callable[[], Any]) -> Any:
    """Runs the worker in this thread until `use` has returned in another."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(use)
        result.add_done_callback(lambda _: worker.stop())
        worker.run()
    return result.result()


def without_settings() -> None:
    assert serve(job.worker()(lambda _task: "done"), job.start().result) == b"done"


def bare_atomic() -> None:
    """Django would take the task for the name of a database, and every task would fail."""
    with unittest.TestCase().assertRaisesRegex(TypeError, r"lambda task: transaction.atomic\(\)"):
        job.worker(around=transaction.atomic)(print)


def threads() -> None:
    """The connection lasts through `around`, and is closed before the report."""
    opened: list[Any] = []

    @contextlib.contextmanager
    def atomic(_task: troupe.Task) -> Iterator[None]:
        with transaction.atomic():
            yield
            assert connection.connection is opened[-1] and not opened[-1].closed

    @job.worker(around=atomic)
    def work(task: troupe.Task) -> None:
        backend()
        opened.append(connection.connection)
        assert task.json()

    configure()
    states = serve(work, lambda: [job.start(succeeds).wait() for succeeds in (1, 0)])
    assert states == ["succeeded", "failed"]
    work(troupe.testing.task(1))
    assert [bool(each.closed) for each in opened] == [True, True, False]


def consumers() -> None:
    opened, stop = [], threading.Event()

    def handle(_message: troupe.Message) -> None:
        backend()
        opened.append(connection.connection)
        stop.set()

    configure()
    for concurrency in (2, 1):
        stop.clear()
        client.queue(job_name).put("hello")
        client.queue(job_name).consume(handle, concurrency=concurrency, stop=stop)
    assert [bool(each.closed) for each in opened] == [True, False]


class Orders:
    """A handler that loses its connection once, and may catch that error."""

    def __init__(self, first: str, stop: Any) -> None:
        self.queue = client.queue(f"{job_name}-{first}")
        self.queue.put_many([first, "next", "last"])
        self.backends: list[int] = []
        self._stop = stop

    def handle(self, data: bytes) -> None:
        if data == b"raise":
            drop_own_connection()
        elif data == b"catch":
            with contextlib.suppress(django.db.Error):
                drop_own_connection()
        else:
            if data == b"last":
                self._stop.set()
            self.backends.append(backend())

    def check(self) -> None:
        """The later messages have succeeded at once, on one connection."""
        assert len(self.backends) == 2 and len(set(self.backends)) == 1, self.backends


def serial_consumers() -> None:
    configure()
    for first in ("raise", "catch"):
        stop = threading.Event()
        orders = Orders(first, stop)
        orders.queue.consume(lambda message: orders.handle(message.data), retry_delay=3600,
                             stop=stop)
        orders.check()


def topic_consumers() -> None:
    configure()
    client.topic(job_name).publish_many(["a", "b"])
    with client.topic(job_name).consumer("orders") as records:
        next(records)
        with contextlib.suppress(django.db.Error):
            drop_own_connection()
        next(records)
        backend()


def asyncio_consumers() -> None:
    async def consume(first: str) -> None:
        stop = asyncio.Event()
        orders = Orders(first, stop)
        async with troupe.aio.connect(address) as own:
            await own.queue(orders.queue.name).consume(
                lambda message: sync_to_async(orders.handle)(message.data), retry_delay=3600,
                stop=stop)
        orders.check()

    configure()
    for first in ("raise", "catch"):
        asyncio.run(consume(first))


def processes() -> None:
    """The worker forks within a transaction, which the child must neither use nor end."""
    @job.worker(processes=True)
    def work(task: troupe.Task) -> int:
        if task.key == "drop":
            drop_own_connection()
        if task.key == "leak":
            transaction.atomic().__enter__()
        return backend()

    def use() -> None:
        assert job.start().json() != parent
        for key, state in (("drop", "failed"), ("leak", "succeeded")):
            assert job.start(key=key).wait() == state
            assert job.start().json() != parent

    configure()
    with transaction.atomic():
        own, parent = query("SELECT txid_current()"), backend()
        serve(work, use)
        assert query("SELECT txid_current()") == own


async def event_loop(uses_processes: bool) -> None:
    async with troupe.aio.connect(address) as own:
        async_job = await own.job(job_name).define(max_attempts=1)

        @async_job.worker(processes=uses_processes)
        async def work(task: troupe.aio.Task) -> Any:
            assert task.key != "fail"
            return await sync_to_async(drop_own_connection if task.key == "drop" else backend)()

        configure()
        parent = await sync_to_async(backend)()
        worker = asyncio.create_task(work.run())
        first = await (await async_job.start()).json()
        assert (first != parent) == uses_processes
        for key, is_kept in (("fail", True), ("drop", False)):
            assert await (await async_job.start(key=key)).wait() == "failed"
            assert (await (await async_job.start()).json() == first) == is_kept
        work.stop()
        await worker


def asyncio_tasks() -> None:
    asyncio.run(event_loop(False))


def asyncio_processes() -> None:
    asyncio.run(event_loop(True))


with client:
    globals()[name]()
