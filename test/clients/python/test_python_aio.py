#!/usr/bin/python3
"""What only troupe.aio has: its connections, concurrency without threads, and cancellation. Faults
of an ensemble are in clients/libraries."""

import asyncio
import contextlib
import gc
import logging
import sys
import threading
import unittest
from unittest import mock

from support.case import main
from support.http import HttpCase
from support.ports import free_port
from support.python_package import DEADLINE_S, aio, troupe

logging.getLogger("troupe").addHandler(logging.NullHandler())  # Some work fails on purpose.


async def until(condition):
    async def poll():
        while not (result := await condition()):
            await asyncio.sleep(0.01)  # polling
        return result
    return await soon(poll())


async def soon(awaitable):
    return await asyncio.wait_for(awaitable, DEADLINE_S)


class StallingProxy:
    """Forwards to a loopback port, and withholds one response from its marker on."""

    def __init__(self, port):
        self._port = port
        self._marker = None
        self._stalled = asyncio.Event()
        self.resume = asyncio.Event()
        self.tasks = set()
        self.stalled_link = None  # The client's connection whose response was withheld last.
        self.is_silent = False  # All responses are dropped.

    async def stall(self, marker, work):
        """Starts the work, and returns its task when the server has sent the marker."""
        self._marker, self._stalled, self.resume = marker, asyncio.Event(), asyncio.Event()
        task = asyncio.ensure_future(work)
        await soon(self._stalled.wait())
        return task

    def accept(self, reader, writer):
        self.tasks.add(asyncio.create_task(self._serve(reader, writer)))

    async def _serve(self, reader, writer):
        responses, requests = await asyncio.open_connection("127.0.0.1", self._port)
        await asyncio.gather(self._copy(reader, requests, False),
                             self._copy(responses, writer, True))

    async def _copy(self, reader, writer, may_stall):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(1 << 16):
                if may_stall and self._marker and (index := data.find(self._marker)) >= 0:
                    writer.write(data[:index])
                    data, self._marker = data[index:], None
                    self.stalled_link = writer
                    self._stalled.set()
                    await self.resume.wait()
                if not (may_stall and self.is_silent):
                    writer.write(data)


class AioCase(HttpCase, unittest.IsolatedAsyncioTestCase):
    """`client` is connected directly, and `slow` through `proxy`."""

    async def asyncSetUp(self):
        loop, problems = asyncio.get_running_loop(), []
        loop.set_debug(False)
        loop.set_exception_handler(lambda _, context: problems.append(context))
        self.addCleanup(lambda: (gc.collect(), self.assertEqual(problems, [])))
        self.name = self.id().rpartition(".")[2].replace("_", "-")[:60].rstrip("-")
        self.url = f"http://127.0.0.1:{self.http.port}"
        self.proxy = StallingProxy(self.http.port)
        listener = await asyncio.start_server(self.proxy.accept, "127.0.0.1", 0)
        self.addCleanup(listener.close)
        self.proxy_url = f"127.0.0.1:{listener.sockets[0].getsockname()[1]}"
        self.client = await self.connect(self.url)
        self.slow = await self.connect(self.proxy_url)

    async def connect(self, url, **options):
        return await self.enterAsyncContext(
            aio.connect(url, **{"session_timeout": 20, "timeout": DEADLINE_S, **options}))

    async def cancel(self, task):
        task.cancel()
        await asyncio.wait([task], timeout=DEADLINE_S)
        self.assertTrue(task.cancelled(), task)

    async def wait_for_claims(self, count):
        async def has_count():
            found = await self.client.recipe("locks").claims(path=f"/troupe/locks/{self.name}")
            return len(found["claims"]) == count
        await until(has_count)

    async def wait_for_messages(self, ready):
        async def has_counts():
            stats = await self.client.queue(self.name).stats()
            return (stats.ready, stats.in_flight, stats.dead) == (ready, 0, 0)
        await until(has_counts)

    async def hold(self, block):
        async with block:
            await asyncio.Event().wait()


class Calls(AioCase):

    async def test_znodes_and_errors(self):
        path, data = "/tree/grüße 100% ?#&+", bytes(range(256)) * 2000
        await self.client.create(path, data, parents=True)
        self.assertEqual((await self.client.get(path)).data, data)
        await self.client.delete(path)
        with self.assertRaises(troupe.NoNode):
            await self.client.get(path)
        with self.assertRaisesRegex(troupe.Error, "^limit_exceeded"):
            await self.client.put("/large", bytes(20 << 20))
        with self.assertRaises(troupe.Unavailable):
            await aio.connect(f"127.0.0.1:{free_port()}", timeout=0.1)

    async def test_a_silent_member_is_left_and_the_write_is_applied_once(self):
        client = await self.connect([self.proxy_url, self.url], timeout=8)
        write = await self.proxy.stall(b"/once/n-",
                                       client.create("/once/n-", sequential=True, parents=True))
        path = await soon(write)
        self.assertEqual([f"/once/{name}" for name in await client.children("/once")], [path])

    async def test_calls_with_short_deadlines_leave_a_silent_member(self):
        async def is_served():
            with contextlib.suppress(asyncio.TimeoutError):
                return await asyncio.wait_for(client.exists("/"), 0.4)
        client = await self.connect([self.proxy_url, self.url])
        await (await client.session()).close()  # As after an outage, no keepalive is sent.
        client._transport.timeout, self.proxy.is_silent = 2, True
        await until(is_served)

    async def test_a_waiter_follows_a_failover(self):
        client = await self.connect([self.proxy_url, self.url])
        async with self.client.lock(self.name):
            waiter = asyncio.create_task(self.enterAsyncContext(client.lock(self.name)))
            await self.wait_for_claims(2)
            read = await self.proxy.stall(b"HTTP/1.1 404", client.exists("/failover"))
            self.proxy.stalled_link.close()
            await soon(read)
            self.proxy.is_silent = True
        await soon(waiter)

    async def test_the_zookeeper_port_gets_a_cause_and_a_hint(self):
        for scheme in ("http", "https"):
            with self.subTest(scheme), self.assertRaisesRegex(
                    troupe.Unavailable, r"(was:|wrong address:) \w.*gateway\.http port"):
                await self.connect(f"{scheme}://{self.server.hosts}", timeout=1)

    async def test_a_call_without_a_key_is_not_repeated(self):
        client = await self.connect([self.proxy_url, self.url], timeout=4)
        call = await self.proxy.stall(b'"token"', client.invoke(
            troupe.api.Call("POST", "/v1/sessions", b"{}", False, False, 0)))
        with self.assertRaisesRegex(troupe.OutcomeUnknown, "not safe to repeat"):
            await soon(call)

    async def test_many_calls_and_waiters_need_no_threads(self):
        async def increment():
            async with self.client.lock(self.name):
                value = int((await self.client.get("/count")).data)
                await self.client.set("/count", str(value + 1))
        await self.client.create("/count", "0")
        threads, accepted = threading.active_count(), len(self.proxy.tasks)
        async with self.client.lock(self.name):
            waiters = asyncio.gather(*(increment() for _ in range(30)))
            await self.wait_for_claims(31)
            await asyncio.gather(*(self.slow.exists("/count") for _ in range(300)))
            self.assertLessEqual(threading.active_count(), threads)
            self.assertLess(len(self.proxy.tasks) - accepted, 100)
        await soon(waiters)
        self.assertEqual((await self.client.get("/count")).data, b"30")

    async def test_close_ends_every_wait_and_task(self):
        async def follow():
            return [event async for event in watch]
        client = await aio.connect(self.url)
        watch = await client.watch("/quiet")
        await client.service(self.name).register("127.0.0.1", 80)
        async with self.client.lock(self.name):
            waits = asyncio.gather(follow(), self.hold(client.lock(self.name)),
                                   client.queue(self.name).consume(print), return_exceptions=True)
            await self.wait_for_claims(2)
            await client.close()
            self.assertEqual(client._port.jobs() | client._port.cleanups(), set())
            self.assertEqual(list(map(type, await soon(waits))),
                             [list, troupe.SessionExpired, troupe.Closed])
            await self.wait_for_claims(1)
        self.assertEqual(await self.client.service(self.name).instances(), [])

    async def test_a_watch_without_a_reader_misses_nothing(self):
        async with self.client.watch("/unread") as watch:
            for number in range(10):
                await self.client.put("/unread", str(number) * 100_000)
            self.assertEqual([(await soon(anext(watch))).data[:1] for _ in range(10)],
                             [b"%d" % number for number in range(10)])

    async def test_a_suspension_counts_against_the_session(self):
        with self.assertRaises(troupe.LockLost):
            async with self.client.lock(self.name) as held:
                later = troupe._core.session.now() + 21
                with mock.patch("time.clock_gettime", return_value=later):
                    self.assertTrue(held.lost)

    async def test_the_loss_of_a_lock_can_cancel_its_block(self):
        async def work():
            async with self.slow.lock(self.name, on_lost=asyncio.current_task().cancel) as held:
                await self.client.recipe("locks").revoke(path=held.path, token=held.token,
                                                         force=True)
                await asyncio.Event().wait()
        task = asyncio.create_task(work())
        await asyncio.wait([task], timeout=DEADLINE_S)
        self.assertTrue(task.cancelled())

    @unittest.skipIf(sys.version_info < (3, 11), "tasks do not count cancellations")
    async def test_on_lost_cannot_cancel_the_code_behind_its_block(self):
        async def work(block):
            with contextlib.suppress(troupe.LockLost, asyncio.CancelledError):
                async with block(f"{self.name}-{block.__name__}",
                                 on_lost=asyncio.current_task().cancel) as held:
                    later = troupe._core.session.now() + 21
                    with mock.patch("time.clock_gettime", return_value=later):
                        self.assertTrue(held.lost)
            return asyncio.current_task().cancelling()
        for block in (self.client.lock, self.client.election):
            self.assertEqual(await soon(asyncio.create_task(work(block))), 1)


class Cancellation(AioCase):

    async def test_a_waiter_leaves_the_queue_and_its_client_keeps_the_rest(self):
        for block in (self.slow.lock, self.slow.election):
            await self.slow.create(f"/{self.name}", ephemeral=True)
            async with block(self.name) as held:
                waiter = asyncio.create_task(self.hold(block(self.name)))
                await self.wait_for_claims(2)
                await self.cancel(waiter)
                await self.wait_for_claims(1)
                await self.slow.transaction(held.guard(), {"op": "delete", "path": f"/{self.name}"})

    async def test_a_granted_acquire_leaves_no_lock(self):
        await self.slow.leader(self.name)  # It reads the list of recipes, which has the marker too.
        for block in (self.slow.lock, self.slow.election):
            acquire = await self.proxy.stall(b'"nodes"', self.hold(block(self.name)))
            await self.wait_for_claims(1)
            await self.cancel(acquire)
            await self.wait_for_claims(0)

    async def test_a_holder_that_is_cancelled_at_every_step_leaves_no_lock(self):
        async def hold():
            async with self.slow.lock(self.name):
                entered.set()
                await asyncio.Event().wait()
        entered = asyncio.Event()
        holder = asyncio.create_task(hold())
        await soon(entered.wait())
        while holder.cancel():
            await asyncio.sleep(0)  # polling
        await self.wait_for_claims(0)

    async def test_the_message_of_a_take_goes_to_the_next_take(self):
        self.enterContext(mock.patch.object(troupe._core.queues, "HANDOVER_S", DEADLINE_S))
        await self.slow.queue(self.name).put("a")  # It reads the list of recipes, with the marker.
        await self.cancel(await self.proxy.stall(
            b'"receipt"', self.slow.queue(self.name).take(visibility=600)))
        message = await until(lambda: self.slow.queue(self.name).take(visibility=600))
        self.assertEqual((message.data, message.deliveries), (b"a", 1))
        await message.ack()

    async def test_the_message_of_a_last_take_returns_to_the_queue(self):
        await self.slow.queue(self.name).put("a")  # It reads the list of recipes, with the marker.
        await self.cancel(await self.proxy.stall(
            b'"receipt"', self.slow.queue(self.name).take(visibility=600)))
        await self.slow.close()
        await self.wait_for_messages(ready=1)
        self.assertEqual((await self.client.queue(self.name).take()).deliveries, 1)

    async def test_a_consumer_returns_an_unfinished_message(self):
        async def handle(_):
            begun.set()
            await asyncio.Event().wait()
        begun = asyncio.Event()
        await self.client.queue(self.name).put("a")
        consumer = asyncio.create_task(self.slow.queue(self.name).consume(handle, visibility=600))
        await soon(begun.wait())
        await self.cancel(consumer)
        await self.wait_for_messages(ready=1)

    async def test_a_consumer_that_is_cancelled_in_a_take_returns_its_message_uncharged(self):
        queue = self.slow.queue(self.name)
        await queue.put_many(["a", "second"])
        consumer = await self.proxy.stall(b'"second"', queue.consume(lambda _: None,
                                                                     visibility=600))
        await self.cancel(consumer)
        self.proxy.resume.set()
        await self.wait_for_messages(ready=1)
        self.assertEqual([(each.data, each.deliveries) for each in await queue.peek()],
                         [(b"second", 0)])

    async def test_a_cancelled_consumer_ends_all_handlers_and_returns_their_messages(self):
        async def handle(message):
            try:
                begun.put_nowait(message.data)
                await asyncio.Event().wait()
            finally:
                ended.append(message.data)
        begun, ended, queue = asyncio.Queue(), [], self.client.queue(self.name)
        await queue.put_many(["a", "b", "c"])
        consumer = asyncio.create_task(self.slow.queue(self.name).consume(
            handle, visibility=600, concurrency=2, prefetch=1))
        self.assertEqual([await soon(begun.get()) for _ in range(2)], [b"a", b"b"])
        await self.cancel(consumer)
        await self.wait_for_messages(ready=3)
        self.assertCountEqual(ended, [b"a", b"b"])
        self.assertEqual([message.deliveries for message in await queue.peek()], [1, 1, 0])

    async def test_close_waits_for_the_ack_of_a_finished_message(self):
        handled = asyncio.Event()
        await self.client.queue(self.name).put("a")
        consumer = asyncio.create_task(self.slow.queue(self.name).consume(lambda _: handled.set()))
        # `soon` would give the consumer further turns of the loop before the close.
        deadline = asyncio.get_running_loop().call_later(DEADLINE_S, handled.set)
        await handled.wait()
        deadline.cancel()
        await self.slow.close()
        await self.wait_for_messages(ready=0)
        with self.assertRaises(troupe.Closed):
            await soon(consumer)

    async def test_a_consumer_acknowledges_a_finished_message(self):
        async def handle(_):
            consumer.cancel()
        await self.client.queue(self.name).put("a")
        consumer = asyncio.create_task(self.slow.queue(self.name).consume(handle, visibility=600))
        await asyncio.wait([consumer], timeout=DEADLINE_S)
        self.assertTrue(consumer.cancelled())
        await self.wait_for_messages(ready=0)

    async def test_a_watch_keeps_half_a_transaction(self):
        paths = ["/half", "/half/first", "/half/second"]
        async with self.slow.watch("/half", recursive=True) as watch:
            reader, accepted = asyncio.ensure_future(anext(watch)), len(self.proxy.tasks)
            await (await self.proxy.stall(b"/half/second", self.client.transaction(
                *({"op": "create", "path": path} for path in paths))))
            await self.client.exists("/")  # Meanwhile, the reader gets the first part.
            await self.cancel(reader)
            self.proxy.resume.set()
            self.assertEqual([(await soon(anext(watch))).path for _ in paths], paths)
            self.assertLessEqual(len(self.proxy.tasks), accepted + 1)  # A keepalive may connect.

    async def test_a_write_does_not_disturb_the_next_one(self):
        await self.cancel(await self.proxy.stall(b"/first", self.slow.create("/first")))
        self.assertEqual(await self.slow.create("/second"), "/second")

    async def test_a_registration_leaves_no_instance(self):
        async def is_gone():
            return not await self.client.service(self.name).instances()
        await self.slow.service(self.name).instances()  # The list of recipes has the marker too.
        task = await self.proxy.stall(b'"id"', self.slow.service(self.name).register("::1", 80))
        self.assertFalse(await is_gone())
        task.cancel()
        self.proxy.resume.set()
        await until(is_gone)


class Workers(AioCase):

    async def start(self, function, overlap="allow", **task):
        self.tasks = self.client.recipe("tasks")
        self.worker = asyncio.create_task(self.slow.worker(jobs=[self.name])(function).run())
        self.addCleanup(self.worker.cancel)
        await self.tasks.define_job(job={"name": self.name, "worker_grace_ms": 1, "tasks": [
            {"name": "only", "backoff_ms": 1, **task}], "overlap": overlap})
        self.run_name = (await self.tasks.start_run(job=self.name, key="1"))["run"]

    async def wait_for_state(self, state):
        async def has_state():
            task = await self.tasks.describe_task(job=self.name, run=self.run_name, task="only")
            return task["state"] == state and task
        return await until(has_state)

    async def start_endless_task(self):
        async def work(_):
            begun.set()
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()
        begun, ended = asyncio.Event(), asyncio.Event()
        await self.start(work)
        await soon(begun.wait())
        return ended

    async def test_a_run_of_the_own_job_does_not_wait(self):
        async def work(task):
            return [(await self.tasks.start_run(job=task.job, key="2")).get("waiting", "")]
        await self.start(work, overlap="forbid")
        self.assertEqual((await self.wait_for_state("succeeded"))["result"], '[""]')

    async def test_failures_and_output_reach_the_scheduler(self):
        async def fail():
            raise OSError("no luck")

        async def work(task):
            print("cancelled" if task.cancelled else "attempt", task.attempt)
            if task.attempt == 1:
                raise asyncio.CancelledError  # As after awaiting a cancelled future.
            if sys.version_info < (3, 11):
                await fail()
            async with asyncio.TaskGroup() as group:  # In Python 3.11, it cancels its parent.
                group.create_task(fail())
        await self.start(work, max_attempts=2)
        self.assertEqual((await self.wait_for_state("dead"))["attempt"], 2)
        log = await self.tasks.read_log(job=self.name, run=self.run_name, task="only")
        self.assertRegex(log["text"], r"(?s)^attempt 2\n.*OSError: no luck")

    async def test_the_scheduler_cancels_the_function(self):
        ended = await self.start_endless_task()
        await self.tasks.control(action="cancel_run", job=self.name, run=self.run_name)
        await soon(ended.wait())
        await self.wait_for_state("cancelled")

    async def test_a_cancelled_worker_hands_its_task_back(self):
        async def work(_):
            return "again"
        ended = await self.start_endless_task()
        await self.cancel(self.worker)
        await soon(ended.wait())
        successor = asyncio.create_task(self.client.worker(jobs=[self.name])(work).run())
        self.addCleanup(successor.cancel)
        self.assertEqual((await self.wait_for_state("succeeded"))["result"], "again")


if __name__ == "__main__":
    main()
