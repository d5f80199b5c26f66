#!/usr/bin/python3
"""The Python package against one server: the tree, watches, locks, sessions and recipes."""

import importlib
import itertools
import re
import signal
import socket
import threading
from unittest import mock

from support.case import Worker, main, together
from support.ports import free_port
from support.python_package import DEADLINE_S, PythonCase, end_session, troupe, wait_for_claims
from support.servers import wait_until

BINARY = bytes(range(256))


def take(watch, count):
    return Worker(lambda: list(itertools.islice(watch, count))).finish(DEADLINE_S)


class PythonClient(PythonCase):

    def test_znodes(self):
        client, path = self.client, "/tree/grüße 100% ?#&+"
        self.assertIsNone(client.exists(path))
        self.assertEqual(client.create(path, BINARY, parents=True), path)
        self.assertEqual(client.get(path).data, BINARY)
        self.assertEqual(client.set(path, "é", version=0).version, 1)
        self.assertEqual((client.get(path).data, client.get(path).version), ("é".encode(), 1))
        self.assertEqual(client.put(path, b"").data_length, 0)
        self.assertEqual(client.put("/tree/a/b", BINARY, parents=True), client.exists("/tree/a/b"))
        self.assertEqual(client.children("/tree"), ["a", "grüße 100% ?#&+"])
        self.assertIn("tree", client.children("/"))
        self.assertRaises(troupe.NodeExists, client.create, path)
        self.assertRaises(troupe.BadVersion, client.set, path, "", version=0)
        self.assertRaises(troupe.BadVersion, client.delete, path, version=0)
        client.delete(path, version=2)
        self.assertRaises(troupe.NoNode, client.get, path)
        self.assertRaises(ValueError, client.get, "tree")
        self.assertRaises(TypeError, client.put, path, 5)

    def test_children_span_pages(self):
        names = [f"{number:04} &" for number in range(1001)]
        self.client.create("/pages")
        self.client.transaction(*({"op": "create", "path": f"/pages/{name}"} for name in names))
        self.assertEqual(self.client.children("/pages"), names)

    def test_a_failed_transaction_changes_nothing(self):
        with self.assertRaises(troupe.NoNode) as raised:
            self.client.transaction({"op": "create", "path": "/half"},
                                    {"op": "check", "path": "/missing"})
        self.assertEqual(raised.exception.problem["operation"], 1)
        self.assertIsNone(self.client.exists("/half"))

    def test_an_oversized_write_names_the_limit(self):
        with self.assertRaises(troupe.Error) as raised:
            self.client.put("/large", bytes(20 << 20))
        self.assertEqual(raised.exception.code, "limit_exceeded")

    def test_credentials(self):
        owner = self.connect(auth=("ann", "pass:wörd"))
        owner.create("/secret", "x", acl=[{"scheme": "auth", "id": "", "permissions": "cdrwa"}])
        self.assertEqual([entry["scheme"] for entry in owner.get_acl("/secret")], ["digest"])
        self.assertRaises(troupe.NoAuth, self.client.get, "/secret")
        owner.set_acl("/secret", [{"scheme": "world", "id": "anyone", "permissions": "r"}])
        self.assertEqual(self.client.get("/secret").data, b"x")

    def test_threads_share_a_client(self):
        def count():
            return [self.client.transaction({"op": "add", "path": "/count"})[0]["value"]
                    for _ in range(10)]
        self.client.create("/count", "0")
        values = itertools.chain(*together(*[count] * 4))
        self.assertEqual(sorted(map(int, values)), list(range(1, 41)))

    def test_a_write_with_a_lost_response_is_applied_once(self):
        proxy = self.proxy()
        client = self.connect(proxy.url)
        proxy.cut_before = b"/once/n-"
        path = client.create("/once/n-", sequential=True, parents=True)
        self.assertEqual(proxy.cuts, 1)
        self.assertEqual([f"/once/{name}" for name in client.children("/once")], [path])

    def test_an_unconfirmed_write_is_not_reported_as_failed(self):
        proxy = self.proxy()
        client = self.connect(proxy.url, timeout=1)
        proxy.cut_before, proxy.keeps_cutting = b"/unconfirmed", True
        self.assertRaises(troupe.OutcomeUnknown, client.create, "/unconfirmed")
        wait_until(lambda: self.client.exists("/unconfirmed"), "the write")

    def test_the_end_of_a_session_says_that_a_put_may_have_taken_effect(self):
        proxy = self.proxy()
        client = self.connect(proxy.url)
        client.queue("doubt").put("first")
        proxy.cut_before, proxy.keeps_cutting = b'"ids"', True
        producer = Worker(lambda: client.queue("doubt").put("second"))
        wait_until(lambda: proxy.cuts > 0, "the put's lost response")
        end_session(client)
        with self.assertRaisesRegex(troupe.SessionExpired, "put may have taken effect"):
            producer.finish()
        self.assertEqual(self.client.queue("doubt").stats().ready, 2)

    def test_no_call_makes_a_needless_request(self):
        def expect(*requests):
            sent = re.findall(r"([A-Z]+) /v1/([^ ?]*)\S* HTTP/1", b"".join(proxy.requests).decode())
            proxy.requests.clear()
            self.assertEqual([" ".join(each) for each in sent if each[1] != "sessions/keepalive"],
                             list(requests))

        def handle(message):
            if message.data == b"c":
                stop.set()
        # However slow the machine is, a session opens quickly, and a lock's block is short.
        self.enterContext(mock.patch.object(troupe._core.locks, "WATCH_DELAY_S", DEADLINE_S))
        self.enterContext(mock.patch.object(troupe._core.session, "now", lambda: 0.0))
        proxy, stop = self.proxy(), threading.Event()
        proxy.requests = []
        client = self.connect(proxy.url, session_timeout=20)
        self.assertNotIn(b"keepalive", b"".join(proxy.requests))
        expect("POST sessions")
        client.create("/counted/a", parents=True)
        client.put("/counted/a", "b")
        client.set("/counted/a", "c", version=1)
        client.get("/counted/a")
        client.children("/counted")
        client.delete("/counted/a")
        expect("POST txn", *["PUT tree/counted/a"] * 2, "GET tree/counted/a", "GET tree/counted",
               "POST txn")
        for lookup in (["GET recipes/locks"], []):
            with client.lock("counted"):
                self.client.exists("/")  # A watch would have the time to begin.
            expect(*lookup, "POST recipes/locks/acquire", "POST recipes/locks/release")
        with client.semaphore("counted-permits", 2):
            self.client.exists("/")
        expect("POST recipes/locks/acquire_permits", "POST recipes/locks/release_permits")
        client.queue("counted").put_many(["a", "b", "c"])
        expect("POST recipes/queues/put")
        client.queue("counted").consume(handle, stop=stop, visibility=600)
        expect(*["POST recipes/queues/take"] * 3, "POST recipes/queues/ack")
        client.close()
        expect("DELETE sessions")

    def test_a_waiting_take_is_one_call(self):
        proxy = self.proxy()
        queue, proxy.requests = self.connect(proxy.url).queue("line"), []
        self.assertIsNone(queue.take(wait=1.5))
        self.assertEqual(b"".join(proxy.requests).count(b"/take "), 1)

    def test_a_pick_reads_no_instance_until_the_list_changes(self):
        class Counted(troupe.Instance):
            def __getattribute__(self, name):
                reads.append(name)
                return super().__getattribute__(name)

        reads, picker = [], importlib.import_module("troupe._picker").Picker()
        for number in range(1000):
            picker.set(Counted(str(number), "", 80, 1 + number % 3, "z", ("t",), 0, "available"))
        for strategy in ("hash", "weighted", "round_robin", "least_loaded"):
            picker.pick(strategy, "first", "z", "t", "", 0, [])
            reads.clear()
            picker.pick(strategy, "second", "z", "t", "", 0, [])
            self.assertLess(len(reads), 10)

    def test_addresses(self):
        closed = f"127.0.0.1:{free_port()}"
        self.assertIsNotNone(self.connect(f"{closed}, {self.url}/").exists("/"))
        with self.assertRaisesRegex(troupe.Unavailable, f"{closed}.*refused"):
            troupe.connect(closed, timeout=0.1)
        for servers in ([], "", "ftp://127.0.0.1:1", f"{self.url}/v1", "127.0.0.1:port"):
            self.assertRaises(ValueError, troupe.connect, servers)

    def test_close_ends_the_session_and_every_wait(self):
        other = self.connect()
        other.create("/closing", ephemeral=True)
        watch = Worker(list, other.watch("/quiet"))
        with self.client.lock("closing"):
            waiter = Worker(other.lock("closing").__enter__)
            wait_for_claims(self.client, "/troupe/locks/closing", 2)
            other.close()
            self.assertRaises(troupe.SessionExpired, waiter.finish)
        self.assertEqual(watch.finish(), [])
        self.assertIsNone(self.client.exists("/closing"))
        self.assertRaises(troupe.Closed, other.get, "/")
        self.assertRaises(troupe.Closed, other.create, "/closed")

    def test_an_idle_client_keeps_its_session(self):
        client = self.connect(session_timeout=2)
        client.create("/idle", ephemeral=True)
        # A session that starts later, with the same timeout and no keepalives, expires.
        silent = self.connect(session_timeout=2)
        silent.create("/silent", ephemeral=True)
        silent._core._transport.connections.close()
        wait_until(lambda: not self.client.exists("/silent"), "the other session's expiry")
        self.assertEqual(self.client.exists("/idle").ephemeral_owner, client.session.id)

    def test_watch(self):
        client = self.client
        with client.watch("/watched", recursive=True) as watch:
            client.create("/watched/a", BINARY, parents=True)
            stat = client.set("/watched/a", "two")
            client.delete("/watched/a")
            events = take(watch, 4)
        self.assertEqual([(event.type, event.path, event.data) for event in events], [
            ("created", "/watched", b""), ("created", "/watched/a", BINARY),
            ("data_changed", "/watched/a", b"two"), ("deleted", "/watched/a", b"")])
        self.assertEqual((events[2].stat, events[2].zxid), (stat, stat.mzxid))
        self.assertEqual(list(watch), [])

    def test_a_watch_continues_a_read(self):
        self.client.create("/continued", "read")
        read = self.client.get("/continued")
        self.client.set("/continued", "missed")
        with self.client.watch("/continued", after=read.zxid) as watch:
            self.assertEqual(take(watch, 1)[0].data, b"missed")

    def test_another_thread_closes_a_watch(self):
        watch = self.client.watch("/stopped")
        seen = []
        reader = Worker(lambda: [seen.append(event) for event in watch])
        self.client.create("/stopped")
        wait_until(lambda: seen, "the event")
        watch.close()
        reader.finish()

    def test_a_watch_that_breaks_inside_a_transaction_repeats_nothing(self):
        proxy = self.proxy()
        paths = ["/cut", "/cut/first", "/cut/second", "/cut/later"]
        with self.connect(proxy.url).watch("/cut", recursive=True) as watch:
            proxy.cut_before = b"/cut/second"
            self.client.transaction(*({"op": "create", "path": path} for path in paths[:3]))
            self.client.create(paths[3])
            self.assertEqual([event.path for event in take(watch, 4)], paths)
        self.assertEqual(proxy.cuts, 1)

    def test_a_stalled_handshake_does_not_delay_on_lost(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        proxy, notified = self.proxy(), threading.Event()
        client = self.connect([proxy.url, f"https://127.0.0.1:{silent.getsockname()[1]}"],
                              session_timeout=3, timeout=10 * DEADLINE_S)
        with self.assertRaises(troupe.LockLost), client.lock("stalled", on_lost=notified.set):
            proxy.answering.clear()
            self.assertTrue(notified.wait(DEADLINE_S))

    def test_a_lock_excludes_threads_of_one_client(self):
        def next_token():
            with self.client.lock("/troupe/locks/turns") as held:
                return held.token
        losses = []
        with self.client.lock("turns", on_lost=lambda: losses.append(1)) as held:
            for timeout in (0, 0.05):
                with self.assertRaises(troupe.LockTimeout):
                    self.enterContext(self.client.lock("turns", timeout=timeout))
            waiter = Worker(next_token)
            wait_for_claims(self.client, held.path, 2)
            self.client.transaction(held.guard(), {"op": "create", "path": "/guarded"})
            self.assertFalse(held.lost)
        self.assertGreater(waiter.finish(), held.token)
        self.assertEqual(losses, [])
        with self.assertRaisesRegex(troupe.Error, "^fenced"):
            self.client.transaction(held.guard(), {"op": "delete", "path": "/guarded"})

    def test_a_wait_outlasts_the_limit_of_one_call(self):
        def wait():
            with self.client.lock("long") as held:
                return held.token

        def has_queued_again():
            tokens.update(claim["token"] for claim in locks.claims(path=held.path)["claims"])
            return len(tokens) > 2
        self.enterContext(mock.patch.object(troupe._core.locks, "MAX_CLAIM_WAIT_MS", 50))
        tokens, locks = set(), self.client.recipe("locks")
        with self.client.lock("long") as held:
            waiter = Worker(wait)
            wait_until(has_queued_again, "the waiter's second call")
        self.assertGreater(waiter.finish(), held.token)

    def test_readers_share_a_lock_and_an_exception_releases_it(self):
        with self.assertRaises(KeyError):
            with self.client.lock("rw", kind="read"), self.client.lock("rw", kind="read"):
                raise KeyError
        with self.client.lock("rw", kind="write", timeout=0):
            pass
        self.assertRaisesRegex(troupe.Error, "below /troupe/locks", self.client.lock, "/other")

    def test_lost_responses_neither_leak_nor_lose_a_lock(self):
        proxy = self.proxy()
        client = self.connect(proxy.url)
        session, lock = client.session, client.lock("retried")
        proxy.cut_before = b'"nodes"'
        with lock:
            proxy.cut_before = b'"released"'
        self.assertEqual(proxy.cuts, 2)
        with self.client.lock("retried", timeout=0):
            self.assertFalse(session.lost)

    def test_a_lock_in_doubt_leaves_the_other_locks_alone(self):
        proxy = self.proxy()
        client = self.connect(proxy.url, timeout=0.5, session_timeout=20)
        with client.lock("bystander") as bystander:
            proxy.cut_before, proxy.keeps_cutting = b'"nodes"', True
            self.assertRaises(troupe.OutcomeUnknown, self.enterContext,
                              client.semaphore("doubtful-permit", 1, timeout=0))
            proxy.keeps_cutting = False
            self.enterContext(self.client.semaphore("doubtful-permit", 1, timeout=DEADLINE_S))
            with self.assertLogs("troupe"), client.lock("doubtful"):
                proxy.outages = {b"/locks/release": 0}
            proxy.outages = {}
            self.enterContext(self.client.lock("doubtful", timeout=DEADLINE_S))
            self.client.transaction(bystander.guard())

    def test_an_interrupted_wait_leaves_the_other_locks_alone(self):
        def interrupt():
            wait_for_claims(self.client, held.path, 2)
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
        self.addCleanup(signal.signal, signal.SIGUSR1, previous)
        with self.client.lock("interrupted") as held:
            interrupter = Worker(interrupt)
            # Without a timeout, the server would end this wait as a deadlock.
            self.assertRaises(KeyboardInterrupt, self.enterContext,
                              self.client.lock("interrupted", timeout=DEADLINE_S))
            interrupter.finish()
            wait_for_claims(self.client, held.path, 1)
            self.client.transaction(held.guard())

    def test_an_interrupted_take_returns_its_message_uncharged(self):
        def interrupt():
            wait_until(lambda: handled and not queue.stats().ready, "the second take")
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

        def handle(message):
            proxy.answering.clear()
            handled.append(message.data)

        def on_signal(*_):
            client.session  # A signal handler can use the client.
            proxy.answering.set()
            raise KeyboardInterrupt
        proxy, queue, handled = self.proxy(), self.client.queue("interrupted"), []
        client = self.connect(proxy.url, timeout=DEADLINE_S, session_timeout=20)
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, on_signal))
        queue.put_many(["a", "b"])
        interrupter = Worker(interrupt)
        with self.assertRaises(KeyboardInterrupt):
            client.queue("interrupted").consume(handle, visibility=600)
        interrupter.finish()
        wait_until(lambda: not queue.stats().in_flight, "the return of the second message")
        self.assertEqual([(each.data, each.deliveries) for each in queue.peek()], [(b"b", 0)])

    def test_an_acquire_that_stays_unconfirmed_closes_the_session(self):
        proxy = self.proxy()
        client = self.connect(proxy.url, timeout=1, session_timeout=2)
        session, lock = client.session, client.lock("abandoned", timeout=0)
        proxy.cut_before, proxy.keeps_cutting = b'"nodes"', True
        self.assertRaises(troupe.OutcomeUnknown, self.enterContext, lock)
        with self.client.lock("abandoned", timeout=DEADLINE_S):
            self.assertTrue(session.lost)

    def test_a_revoked_lock_notifies_its_holder(self):
        notified, locks = threading.Event(), self.connect().recipe("locks")
        with self.assertRaises(troupe.LockLost):
            with self.client.lock("revoked", on_lost=notified.set) as held:
                locks.revoke(path=held.path, token=held.token)
                wait_until(lambda: held.revoke_requested, "the request to release")
                self.assertFalse(held.lost)
                locks.revoke(path=held.path, token=held.token, force=True)
                self.assertTrue(held.wait_lost(DEADLINE_S))
                self.assertTrue(notified.wait(DEADLINE_S))

    def test_an_ended_session_loses_its_lock_and_is_replaced(self):
        session = self.client.session
        with self.assertRaises(troupe.LockLost), self.client.lock("expired") as held:
            end_session(self.client)
            self.assertTrue(held.wait_lost(DEADLINE_S))
        self.assertTrue(session.wait_lost(DEADLINE_S))
        with self.client.lock("expired", timeout=0):
            self.assertNotEqual(self.client.session.id, session.id)

    def test_election(self):
        def lead():
            with other.election("primary", BINARY) as term:
                return term.token, other.leader("primary")
        other = self.connect()
        self.assertIsNone(other.leader("primary"))
        with self.client.election("primary", "a:1") as term:
            successor = Worker(lead)
            wait_for_claims(self.client, term.path, 2)
            self.assertEqual(other.leader("primary"), b"a:1")
            term.proclaim("a:2")
            self.assertEqual(other.leader("primary"), b"a:2")
            other.recipe("locks").revoke(path=term.path, token=term.token, force=True)
            self.assertTrue(term.wait_lost(DEADLINE_S))
        token, value = successor.finish()
        self.assertGreater(token, term.token)
        self.assertEqual(value, BINARY)

    def test_a_waiter_follows_a_failover(self):
        """The first member falls silent only after the keepalives have moved to the second."""
        def wait():
            with moving.lock("moved"):
                pass
        proxy = self.proxy()
        moving = self.connect([proxy.url, self.url])
        with self.client.lock("moved") as held:
            waiter = Worker(wait)
            wait_for_claims(self.client, held.path, 2)
            proxy.drops[b"/failover"] = 1
            moving.exists("/failover")
            proxy.answering.clear()
        waiter.finish(DEADLINE_S)

    def test_recipe_errors(self):
        for code, call in (("unknown_recipe", self.client.recipe("no/such").claims),
                           ("unknown_method", self.client.recipe("locks").claim),
                           ("unknown_field", self.client.recipe("locks").claims)):
            with self.assertRaises(troupe.Error) as raised:
                call(paht="/troupe/locks/a")
            self.assertEqual(raised.exception.code, code)


if __name__ == "__main__":
    main()
