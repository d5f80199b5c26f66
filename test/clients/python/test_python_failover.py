#!/usr/bin/python3
"""The Python package on three members, while its member dies, hangs or loses the quorum."""

import itertools
import signal
import threading
import unittest

from support.case import Worker, main
from support.ensemble import Ensemble
from support.python_package import DEADLINE_S, troupe, wait_for_claims


class PythonFailover(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.ensemble = Ensemble(settings=["sessions.timeout.min=1s"])
        cls.addClassCleanup(cls.ensemble.remove)

    def setUp(self):
        self.leader = self.ensemble.start_all()
        self.followers = [number for number in self.ensemble.running if number != self.leader]

    def connect(self, *members, **options):
        urls = [f"http://127.0.0.1:{self.ensemble.http(number).port}" for number in members]
        return self.enterContext(troupe.connect(urls, **options))

    def test_the_clients_member_is_the_leader_and_dies(self):
        client = self.connect(self.leader, *self.followers, timeout=DEADLINE_S)
        client.create("/killed")
        watch = self.enterContext(client.watch("/killed", recursive=True))
        with client.lock("killed") as held:
            writer = Worker(lambda: [client.create("/killed/n-", sequential=True)
                                     for _ in range(100)])
            events = Worker(lambda: list(itertools.islice(watch, 10))).finish()
            self.ensemble.end(self.leader)
            paths = writer.finish()
            client.transaction(held.guard(), {"op": "create", "path": "/killed/z"})
        paths.append("/killed/z")
        events += Worker(lambda: list(itertools.islice(watch, 91))).finish()
        self.assertEqual([f"/killed/{name}" for name in client.children("/killed")], paths)
        self.assertEqual([event.path for event in events], paths)

    def test_a_waiter_leaves_a_member_that_hangs(self):
        def wait_and_write():
            with waiter.lock("hung") as held:
                self.ensemble.send(hung, signal.SIGCONT)
                # The resumed member sees the old request's connection close, and must not release.
                self.connect(hung).put("/resumed", "")
                waiter.transaction(held.guard(), {"op": "create", "path": "/hung"})
        hung = self.followers[0]
        holder, waiter = self.connect(self.leader), self.connect(
            hung, self.followers[1], self.leader, session_timeout=4)
        with holder.lock("hung") as held:
            waiting = Worker(wait_and_write)
            wait_for_claims(holder, held.path, 2)
            self.addCleanup(self.ensemble.send, hung, signal.SIGCONT)
            self.ensemble.send(hung, signal.SIGSTOP)
        waiting.finish()

    def test_a_holder_without_a_quorum_gives_up_its_lock(self):
        notified = threading.Event()
        client = self.connect(self.leader, *self.followers, session_timeout=2)
        with self.assertRaises(troupe.LockLost):
            with client.lock("minority", on_lost=notified.set) as held:
                for number in self.followers:
                    self.ensemble.end(number)
                self.assertTrue(notified.wait(DEADLINE_S))
                self.assertTrue(held.lost)
        self.ensemble.start_all()
        with client.lock("minority", timeout=DEADLINE_S) as again:
            self.assertGreater(again.token, held.token)


if __name__ == "__main__":
    main()
