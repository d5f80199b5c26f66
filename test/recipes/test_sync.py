#!/usr/bin/python3
"""Barriers, latches, counters and rate limits through the shell, Python, kazoo and Curator."""

import contextlib
import pathlib
import subprocess
import tempfile
import threading
import unittest

from support import servers
from support.case import Worker, main
from support.curator import CURATOR, compile_java, curator_installed
from support.messaging import OWNER, OWNER_ONLY, MessagingCase, anyone_may
from support.python_package import DEADLINE_S, CuttingProxy, troupe
from support.servers import wait_until

INCREMENTS = 40


class SyncCase(MessagingCase):

    def setUp(self):
        super().setUp()
        self.sync = self.client.sync

    def path(self, kind):
        return f"/troupe/sync/{kind}/{self.name}"

    def status(self):
        return self.client.recipe("sync").get_double_barrier(name=self.name)

    def native_member(self, parties):
        """Returns the functions that enter and leave."""
        stack = contextlib.ExitStack()
        barrier = self.sync.double_barrier(self.name, parties)
        return lambda: stack.enter_context(barrier.enter(DEADLINE_S)), stack.close

    def kazoo_member(self, parties):
        barrier = self.kazoo().DoubleBarrier(self.path("double-barriers"), parties)
        return barrier.enter, barrier.leave

    def check_double_barrier(self, members):
        """The members enter and leave in this order. None may pass before the last one."""
        def wait_for_members(count):
            wait_until(lambda: self.status()["members"] == count, f"{count} members")
        entering = []
        for enter, _ in members:
            wait_for_members(len(entering))
            self.assertTrue(all(worker.is_alive() for worker in entering))
            entering.append(Worker(enter))
        for worker in entering:
            worker.finish()
        leaving = [Worker(leave) for _, leave in members[:-1]]
        # The lowest ZooKeeper client keeps its znode until all other members have left.
        wait_until(lambda: self.status()["members"] <= 2, "the members to leave")
        self.assertEqual((self.status()["running"], [worker.is_alive() for worker in leaving]),
                         (True, [True] * len(leaving)))
        for worker in (Worker(members[-1][1]), *leaving):
            worker.finish()
        self.assertEqual(self.status(), {"generation": 1, "parties": len(members), "members": 0,
                                         "running": False, "broken": False})

    def check_counter(self, encoding, *foreign):
        """Each client adds one repeatedly. Every value must be returned exactly once."""
        counter = self.sync.counter(self.name, encoding=encoding)

        def swap():
            while not counter.compare_and_set(seen := counter.get(), seen + 1):
                pass
            return seen + 1

        def repeat(increment):
            start.wait(DEADLINE_S)
            return [increment() for _ in range(INCREMENTS)]
        values = [foreign[0]()]  # A ZooKeeper client creates the znode.
        self.assertEqual((values, counter.add(-21)), ([1], -20))
        clients = (counter.add, swap, lambda: counter.reserve(1)[0], *foreign)
        start = threading.Barrier(len(clients))
        workers = [Worker(repeat, increment) for increment in clients]
        values = sorted(value for worker in workers for value in worker.finish())
        self.assertEqual(values, list(range(-19, -19 + len(clients) * INCREMENTS)))
        self.assertEqual(self.sync.counter(self.name).get(), values[-1])

    def kazoo_increment(self, **options):
        counter = self.kazoo().Counter(self.path("counters"), **options)
        return lambda: (counter + 1).post_value


class Native(SyncCase):
    options = {"sync.max_objects": "20"}

    def typed(self, command, task, *words, **options):
        return self.troupe(command, task, self.name, *words, **options)

    def test_barrier_commands(self):
        self.typed("barrier", "set")
        self.assertIn("closed", self.typed("barrier", "wait", "--wait", "1ms", code=3).stderr)
        self.typed("barrier", "remove")
        self.typed("barrier", "wait")
        self.typed("barrier", "enter", "--parties", "2", "--wait", "0s", code=3)
        other = self.background("barrier", "enter", self.name, "--parties", "2")
        self.assertEqual(self.typed("barrier", "enter", "--parties", "2").stdout, "1\n")
        self.assertEqual((self.line_of(other), other.wait(DEADLINE_S)), ("1\n", 0))
        self.assertRegex(self.typed("barrier", "status").stdout, r"generation +1\n")
        self.typed("barrier", "delete")
        self.typed("barrier", "delete", code=3)

    def test_latch(self):
        latch = self.sync.latch(self.name)
        self.assertRaises(troupe.NoNode, latch.wait)
        self.typed("latch", "create", "2")
        self.assertRaises(troupe.NodeExists, latch.create, 5)
        waiting = self.waiting_call("sync", "wait_latch", name=self.name)
        self.assertEqual(self.typed("latch", "count-down").stdout, "1\n")
        self.typed("latch", "wait", "--wait", "0s", code=3)
        self.assertEqual((latch.wait(0), self.typed("latch", "get").stdout), (False, "1\n"))
        self.assertEqual([latch.count_down(), latch.count_down(), latch.wait()], [0, 0, True])
        self.assertEqual(self.api.finish(waiting).ok().json["count"], 0)
        self.typed("latch", "wait")
        self.typed("latch", "delete")
        self.assertRaises(troupe.NoNode, latch.get)

    def slow_sync(self):
        proxy = self.enterContext(contextlib.closing(CuttingProxy(self.http.port)))
        return self.connect(proxy.url).sync, proxy

    def test_a_waiter_between_two_calls_sees_a_deleted_latch_open(self):
        latch, (slow, proxy) = self.sync.latch(self.name), self.slow_sync()
        latch.create(1)
        proxy.requests = []
        waiter = Worker(slow.latch(self.name).wait)
        wait_until(lambda: any(b'"instance"' in chunk for chunk in proxy.requests), "the wait")
        proxy.outages = {b"/wait_latch": 0}
        wait_until(lambda: proxy.outages[b"/wait_latch"] < 0, "a call that does not arrive")
        latch.count_down()
        latch.delete()
        proxy.outages = {}
        self.assertTrue(waiter.finish())

    def test_only_the_instance_that_has_opened_stays_open(self):
        latch, wait = self.sync.latch(self.name), self.client.recipe("sync").wait_latch
        latch.create(1)
        opened = wait(name=self.name)["instance"]
        latch.count_down()
        self.client.delete(self.path("latches"))
        latch.create(2)
        closed = wait(name=self.name)["instance"]
        self.assertEqual(wait(name=self.name, instance=opened), {"count": 0, "instance": opened})
        self.assertEqual(latch.count_down(), 1)
        latch.delete()
        self.assertRaises(troupe.NoNode, wait, name=self.name, instance=closed)

    def test_a_latch_opens_at_a_full_quota(self):
        latch = self.sync.latch(self.name)
        latch.create(1)
        self.troupe("quota-set", self.path("latches"), "--hard-nodes", "1")
        self.assertEqual((latch.count_down(), latch.wait()), (0, True))

    def test_the_last_member_may_delete_a_double_barrier(self):
        slow, proxy = self.slow_sync()
        block, (enter, leave) = slow.double_barrier(self.name, 2).enter(), self.native_member(2)
        entering = Worker(block.__enter__)
        enter()
        entering.finish()
        proxy.rewrites = {b'"wait_ms": 1000': b'"wait_ms":    0'}  # A short poll ends at once.
        proxy.answering.clear()
        leaving = Worker(block.__exit__, None, None, None)
        wait_until(lambda: self.status()["members"] == 1, "the first member to leave")
        leave()
        self.sync.double_barrier(self.name, 2).delete()
        proxy.answering.set()
        leaving.finish()

    def test_counter_commands(self):
        self.assertEqual(self.typed("counter", "add", "--encoding", "i32be").stdout, "1\n")
        self.assertEqual(self.typed("counter", "add", "-3").stdout, "-2\n")
        self.assertIn("is -2", self.typed("counter", "set", "7", "--expect", "0", code=3).stderr)
        self.typed("counter", "set", "7", "--expect", "-2")
        self.assertEqual(self.typed("counter", "reserve", "10").stdout, "8 17\n")
        self.assertEqual(self.typed("counter", "add", "--min", "3", "--max", "17", "--overflow",
                                    "wrap").stdout, "3\n")
        self.assertIn("i32be", self.typed("counter", "get", "--encoding", "ascii", code=3).stderr)
        self.typed("counter", "delete")
        self.assertEqual(self.json("counter", "get", self.name),
                         {"value": 0, "encoding": "ascii", "held": False})

    def test_a_missing_or_huge_value_leaves_a_counter_alone(self):
        counter = self.client.sync.counter(self.name)
        counter.set(7)
        for word in ("", "9" * 20):
            self.troupe("counter", "set", self.name, word, code=2)
        self.assertRaisesRegex(troupe.Error, "value: this field is required", counter.set, None)
        self.assertEqual(self.troupe("counter", "get", self.name).stdout, "7\n")

    def test_rate_limit(self):
        limit = self.sync.rate_limit(self.name)
        self.assertRaises(troupe.NoNode, limit.acquire)
        self.typed("ratelimit", "set", "1", "--per", "1h", "--burst", "3")
        self.typed("ratelimit", "acquire", "2")
        self.assertIn("retry in", self.typed("ratelimit", "acquire", "2", code=3).stderr)
        limit.set(1, per=3600, burst=3)
        self.assertEqual((limit.available(), limit.acquire(), limit.acquire()), (1, True, False))
        limit.set(3, per=0.1)
        self.assertTrue(limit.acquire(3, wait=DEADLINE_S))
        self.typed("ratelimit", "acquire", "3", "--wait", "30s")
        self.assertRegex(self.typed("ratelimit", "get").stdout, r"period_ms +100\n")
        self.typed("ratelimit", "delete")
        self.assertRaises(troupe.NoNode, limit.available)

    def test_an_exception_breaks_the_generation_and_a_timeout_withdraws(self):
        barrier = self.sync.double_barrier(self.name, 2)
        with self.refused("timed_out"), barrier.enter(0):
            self.fail("entered alone")
        enter, leave = self.native_member(2)
        other = Worker(enter)
        with self.assertRaises(KeyError), barrier.enter(DEADLINE_S):
            raise KeyError
        self.assertEqual((other.finish(), self.status()["broken"]), (1, True))
        with self.refused("not_empty"):
            barrier.delete()
        self.assertRaises(troupe.BarrierBroken, leave)
        self.assertEqual(self.metric("sync_events_total", event="generation_broken"), 1)

    def test_a_lost_response_repeats_nothing(self):
        proxy = CuttingProxy(self.http.port)
        self.addCleanup(proxy.close)
        sync = self.connect(proxy.url).sync
        proxy.cut_before = b'"previous"'
        self.assertEqual(sync.counter(self.name).add(5), 5)
        sync.latch(self.name).create(2)
        proxy.cut_before = b'"count"'
        self.assertEqual((sync.latch(self.name).count_down(), proxy.cuts), (1, 2))

    def test_limits(self):
        counter = self.sync.counter(self.name, encoding="i32be")
        counter.set(2**31 - 1)
        limit = self.sync.rate_limit(self.name)
        limit.set(5)
        barriers = [self.sync.barrier(f"full{number}") for number in range(21)]
        for barrier in barriers:
            self.addCleanup(barrier.remove)
        for text, call in (
                ("2147483647 + 1", counter.add), ("2147483648", lambda: counter.set(2**31)),
                ("burst", lambda: limit.acquire(6)), ("rate", lambda: limit.set(10**10)),
                ("max_parties", self.native_member(501)[0]),
                ("max_objects", lambda: [barrier.set() for barrier in barriers])):
            with self.refused("limit_exceeded", text):
                call()
        for call in (lambda: counter.reserve(0), lambda: counter.add(minimum=2, maximum=1),
                     lambda: limit.acquire(-1), lambda: limit.set(1, per=0),
                     lambda: self.sync.latch("a").create(0), self.sync.barrier("a/b").set,
                     self.native_member(0)[0]):
            with self.refused("bad_request"):
                call()
        self.assertEqual(counter.add(overflow="saturate"), 2**31 - 1)

    def test_acls(self):
        owner = self.connect(auth=OWNER)
        paths = [self.path(kind) for kind in
                 ("barriers", "double-barriers", "latches", "counters", "rate-limits")]
        for path in paths:
            self.kazoo().ensure_path(path)
            owner.set_acl(path, OWNER_ONLY)
        owner.sync.latch(self.name).create(1)
        owner.sync.rate_limit(self.name).set(1)
        barrier, double = self.sync.barrier(self.name), self.sync.double_barrier(self.name, 1)
        latch, counter = self.sync.latch(self.name), self.sync.counter(self.name)
        limit = self.sync.rate_limit(self.name)
        reads = (lambda: barrier.wait(0), self.status, latch.get, counter.get, limit.available)
        changes = (barrier.remove, self.native_member(1)[0], double.delete, latch.count_down,
                   lambda: latch.create(1), latch.delete, counter.add, lambda: counter.set(1),
                   lambda: counter.reserve(1), lambda: counter.compare_and_set(0, 1),
                   counter.delete, limit.acquire, lambda: limit.set(9), limit.delete)
        for call in (*reads, *changes):
            self.assertRaises(troupe.NoAuth, call)
        for path in paths:
            owner.set_acl(path, anyone_may("r"))
        for call in reads:
            call()
        for call in changes:
            self.assertRaises(troupe.NoAuth, call)


class Kazoo(SyncCase):

    def test_barrier(self):
        theirs, ours = self.kazoo().Barrier(self.path("barriers")), self.sync.barrier(self.name)
        theirs.create()
        self.assertFalse(ours.wait(0))
        waiting = self.waiting_call("sync", "wait_barrier", name=self.name)
        theirs.remove()
        self.assertTrue(self.api.finish(waiting).ok().json["open"])
        self.assertEqual((ours.set(), ours.set(), theirs.wait(0)), (True, False, False))
        waiter = Worker(theirs.wait)
        self.assertEqual((ours.remove(), ours.remove(), waiter.finish()), (True, False, True))

    def test_double_barrier_with_a_native_member_last(self):
        self.check_double_barrier(
            [self.kazoo_member(3), self.native_member(3), self.native_member(3)])

    def test_double_barrier_with_kazoo_last(self):
        self.check_double_barrier(
            [self.native_member(3), self.native_member(3), self.kazoo_member(3)])

    def test_ascii_counter(self):
        self.check_counter("ascii", self.kazoo_increment())

    def test_an_encoding_ends_with_its_znode(self):
        counter, kazoo = self.sync.counter(self.name), self.kazoo()
        self.sync.counter(self.name, encoding="i32be").add()
        replace = kazoo.transaction()
        replace.delete(self.path("counters"))
        replace.create(self.path("counters"), b"1234")
        replace.commit()
        self.assertEqual(counter.get(), 1234)
        kazoo.set(self.path("counters"), b"1.5")
        with self.refused("bad_request", "encoding"):
            counter.add()

    def test_a_restart_keeps_the_state_and_the_gauges_count_it(self):
        limit = self.sync.rate_limit(self.name)
        limit.set(1, per=3600)
        self.assertTrue(limit.acquire())
        self.sync.counter(self.name, encoding="i64be").set(2**62)
        self.server.kill9()
        self.server.start()
        self.assertEqual((limit.acquire(), self.sync.counter(self.name).add()), (False, 2**62 + 1))
        wait_until(lambda: self.metric("sync_objects", kind="rate-limits") == 1, "the gauges")


@unittest.skipUnless(curator_installed(), "libcurator-recipes-java or javac is not installed")
class Curator(SyncCase):
    # Curator creates a double barrier as a container, which the tests inspect after it is empty.
    options = {"tree.reap_interval": "1h"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        classes = cls.enterClassContext(tempfile.TemporaryDirectory())
        source = pathlib.Path(__file__).with_name("CuratorSync.java")
        compile_java(source, classes)
        cls.program = cls.enterClassContext(subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
             "-cp", f"{CURATOR}:{classes}", "CuratorSync", cls.server.hosts],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        cls.addClassCleanup(cls.program.kill)

    def curator(self, command, kind, number=0):
        print(command, self.path(kind), number, file=self.program.stdin, flush=True)
        answer = self.line_of(self.program)
        self.assertTrue(answer, "Curator has failed")
        return answer

    def watches(self):
        return int(servers.four_letter(self.server.address, "wchs").rsplit(":", 1)[1])

    def curator_member(self, parties):
        return (lambda: self.curator("enter", "double-barriers", parties),
                lambda: self.curator("leave", "double-barriers"))

    def curator_increment(self, recipe):
        return lambda: int(self.curator(recipe, "counters"))

    def test_barrier(self):
        ours = self.sync.barrier(self.name)
        self.curator("set", "barriers")
        self.assertFalse(ours.wait(0))
        waiting = self.waiting_call("sync", "wait_barrier", name=self.name)
        self.curator("remove", "barriers")
        self.assertTrue(self.api.finish(waiting).ok().json["open"])
        ours.set()
        before = self.watches()
        waiter = Worker(self.curator, "wait", "barriers")
        wait_until(lambda: self.watches() > before, "Curator's watch")
        self.assertTrue(ours.remove())
        waiter.finish()

    def test_double_barrier_with_a_native_member_last(self):
        self.check_double_barrier(
            [self.curator_member(3), self.native_member(3), self.native_member(3)])

    def test_double_barrier_with_curator_last(self):
        self.check_double_barrier(
            [self.native_member(3), self.native_member(3), self.curator_member(3)])

    def test_double_barrier_of_all_three_clients(self):
        self.check_double_barrier(
            [self.kazoo_member(3), self.curator_member(3), self.native_member(3)])

    def test_atomic_long(self):
        self.check_counter("i64be", self.curator_increment("long"))

    def test_atomic_integer_and_kazoo(self):
        self.check_counter("i32be", self.curator_increment("integer"),
                           self.kazoo_increment(support_curator=True))

    def test_shared_count(self):
        self.check_counter("i32be", self.curator_increment("shared"))


if __name__ == "__main__":
    main()
