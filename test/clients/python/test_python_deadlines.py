#!/usr/bin/python3
"""Responses that the Python client reads after its session's deadline, before any timer fires."""

from unittest import mock

from support.case import main
from support.python_package import PythonCase, troupe

SESSION_S = 3600


class LateResponses(PythonCase):

    options = {"sessions.timeout.max": "1h"}

    def setUp(self):
        super().setUp()
        self.link = self.proxy()
        self.link.requests = []
        self.late = self.connect(self.link.url, session_timeout=SESSION_S)
        self.name = self._testMethodName

    def suspend_during(self, target, seconds, module="session"):
        """Moves a module's clock ahead as soon as a request with this target has been sent."""
        def now():
            has_passed = any(target in chunk for chunk in self.link.requests)
            return earlier() + (seconds if has_passed else 0)
        earlier = troupe._core.session.now
        self.enterContext(mock.patch(f"troupe._core.{module}.now", now))

    def test_a_lock_does_not_enter_its_block(self):
        self.suspend_during(b"/acquire", SESSION_S)
        with self.assertRaises(troupe.SessionExpired), self.late.lock(self.name):
            self.fail("entered with a lost session")

    def test_a_call_by_name_returns_no_grant(self):
        self.suspend_during(b"/acquire_permits", SESSION_S)
        with self.assertRaises(troupe.SessionExpired):
            self.late.recipe("locks").acquire_permits(path=f"/troupe/locks/{self.name}", count=1,
                                                      permits=1)

    def test_results_that_outlast_the_session_are_returned(self):
        queue, limit = self.late.queue(self.name), self.late.sync.rate_limit(self.name)
        limit.set(1)
        for target, call in ((b"/put", lambda: queue.put("kept")), (b"/take", queue.take),
                             (b"/acquire", limit.acquire)):
            session = self.late.session
            self.suspend_during(target, SESSION_S)
            self.assertTrue(call())
            self.assertTrue(session.lost)

    def test_a_write_is_not_repeated_after_a_suspend_beyond_the_retry_window(self):
        self.link.drops[b"/put"] = 1
        self.suspend_during(b"/put", 600, "transport")
        with self.assertRaises(troupe.OutcomeUnknown):
            self.late.queue(self.name).put("once")

    def test_a_keepalive_revives_no_session(self):
        session = self.late.session
        self.suspend_during(b"/v1/sessions", SESSION_S * 2 / 3)
        self.suspend_during(b"/keepalive", SESSION_S * 2 / 3)
        troupe._threads.run(session._core._keep_alive_once())
        self.assertTrue(session.lost)

    def test_a_member_keeps_no_partition_after_a_slow_release(self):
        self.client.group(self.name).configure(partitions=2)
        with self.late.group(self.name).member("slow", rejoin=True) as slow:
            self.assertEqual(len(slow.partitions()), 2)
            with self.client.group(self.name).member("other"):
                self.suspend_during(b"/release", SESSION_S)
                self.assertEqual(slow.partitions(), {})


if __name__ == "__main__":
    main()
