#!/usr/bin/python3
"""An error that follows an attempt which may have committed says so, and comes without delay."""

import contextlib
import math
import unittest
import uuid

from support.access import closed_server
from support.api import Api
from support.case import Worker, main
from support.ensemble import Ensemble
from support.python_package import DEADLINE_S, CuttingProxy, troupe
from support.secure import run_troupe
from support.servers import SUPER_DIGEST, SUPER_LOGIN, wait_until

UNKNOWN = (504, "outcome_unknown")
LARGE = "x" * 2000  # A retry record refers to a message of this size, and keeps no copy.


def start_entering(test, api, barrier):
    """Enters a double barrier, which commits a change, and then waits for further members."""
    def members():
        found = api.call("sync", "get_double_barrier", name=barrier)
        return found.status == 200 and found.json["members"]

    connection = api.session(40_000).with_key(uuid.uuid4()).start(
        "POST", "/recipes/sync/enter", {"name": barrier, "parties": 2, "wait_ms": 25_000})
    test.addCleanup(connection.close)
    wait_until(members, "the member to enter")
    return connection


class Failover(unittest.TestCase):

    def test_a_new_leader_has_no_room_for_a_call_that_has_committed(self):
        ensemble = Ensemble(settings=[f"native.super_digest={SUPER_DIGEST}"])
        self.addCleanup(ensemble.remove)
        ensemble.start(1)
        ensemble.start(2)
        ensemble.settings.append("sync.max_calls=1")
        ensemble.start(3)
        member = ensemble.members[2]

        def transfer_to(number):
            if ensemble.wait() != number:
                run_troupe("--server", f"127.0.0.1:{member.native_port}", "--auth",
                           f"digest:{SUPER_LOGIN}", "member", "transfer-leader", number)
            self.assertEqual(ensemble.wait(), number)

        transfer_to(1)
        api = Api(member.http_port)
        wait_until(api.serves, "the API")
        calls = [start_entering(self, api, barrier) for barrier in "ab"]
        transfer_to(3)
        refused = api.finish(calls[1])
        self.assertEqual(refused.outcome, UNKNOWN)
        self.assertIn("max_calls", refused.json["detail"])


class OneServer(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        _, cls.access = cls.enterClassContext(closed_server())
        cls.native_port, cls.http_port = cls.access.ports[1]
        cls.admin = cls.access.api()

    def setUp(self):
        self.name = uuid.uuid4().hex
        self.token = self.access.add_user(self.name, "read,write /")

    def proxy(self, port):
        return self.enterContext(contextlib.closing(CuttingProxy(port)))

    def connect(self, url):
        return self.enterContext(troupe.connect(url, token=self.token, session_timeout=40))

    def revoke_token(self):
        self.access.troupe("token", "revoke", self.token)

    def revoke_grant(self):
        self.access.troupe("role", "revoke", self.name, "write", "/")

    def put_large(self):
        self.admin.call("queues", "put", queue=self.name, data=LARGE).ok()

    def delete_taken_message(self):
        """The message's visibility timeout must be short."""
        taken = self.admin.call("queues", "take", queue=self.name, wait_ms=25_000).ok().json
        self.admin.call("queues", "ack", queue=self.name,
                        receipt=taken["messages"][0]["receipt"]).ok()

    def test_the_loss_of_a_token_ends_a_call_that_has_committed(self):
        api = self.access.api(self.token)
        call = start_entering(self, api, self.name)
        self.revoke_token()
        self.assertEqual(api.finish(call).outcome, UNKNOWN)
        self.assertEqual(api.call("sync", "list_counters").outcome, (401, "auth_failed"))

    def test_the_loss_of_a_grant_ends_a_call_that_has_committed(self):
        api = self.access.api(self.token)
        call = start_entering(self, api, self.name)
        self.revoke_grant()
        refused = api.finish(call)
        self.assertEqual(refused.outcome, UNKNOWN)
        self.assertIn("lacks the permission", refused.json["detail"])

    def check_refused_retry_in_python(self, revoke, plain_error):
        proxy = self.proxy(self.http_port)
        queue = self.connect(proxy.url).queue(self.name)
        proxy.drops[b"/queues/put"] = math.inf
        put = Worker(queue.put, "once")
        wait_until(lambda: 200 in proxy.dropped, "the put to take effect")
        revoke()
        proxy.drops = {}
        with self.assertRaises(troupe.OutcomeUnknown) as raised:
            put.finish(DEADLINE_S)
        self.assertIsInstance(raised.exception.__cause__, plain_error)
        self.assertRaises(plain_error, queue.put, "never")

    def test_python_retries_with_a_revoked_token(self):
        self.check_refused_retry_in_python(self.revoke_token, troupe.AuthFailed)

    def test_python_retries_without_the_grant(self):
        self.check_refused_retry_in_python(self.revoke_grant, troupe.NoAuth)

    def test_python_loses_its_session_to_a_revocation_during_a_call(self):
        proxy = self.proxy(self.http_port)
        client = self.connect(proxy.url)
        # After the first attempt, no retry reaches the server.
        proxy.drops[b"/queues/put"], proxy.outages[b"/queues/put"] = 1, 1
        put = Worker(client.queue(self.name).put, "once")
        wait_until(lambda: 200 in proxy.dropped, "the put to take effect")
        self.revoke_token()
        self.assertRaises(troupe.AuthFailed, client.queue(self.name).stats)
        self.assertRaises(troupe.OutcomeUnknown, put.finish, DEADLINE_S)

    def test_python_stops_retrying_when_the_result_is_gone(self):
        proxy = self.proxy(self.http_port)
        queue = self.connect(proxy.url).queue(self.name)
        self.put_large()
        proxy.drops[b"/queues/take"] = math.inf
        take = Worker(lambda: queue.take(visibility=0.1))
        wait_until(lambda: 200 in proxy.dropped, "the take to take effect")
        self.delete_taken_message()
        proxy.drops = {}
        with self.assertRaises(troupe.OutcomeUnknown) as raised:
            take.finish(DEADLINE_S)
        self.assertTrue(raised.exception.problem.get("result_gone"), raised.exception)

    def test_the_native_client_stops_retrying_when_the_result_is_gone(self):
        proxy = self.proxy(self.native_port)
        self.put_large()
        proxy.cut_before, proxy.keeps_cutting = LARGE[:64].encode(), True
        with self.access.background("--server", proxy.url.removeprefix("http://"), "queue", "take",
                                    self.name, "--visibility", "100ms") as command:
            wait_until(lambda: proxy.cuts, "the take to take effect")
            self.delete_taken_message()
            self.assertIn("the request has taken effect",
                          command.communicate(timeout=DEADLINE_S)[1])
            self.assertEqual(command.returncode, 4)


if __name__ == "__main__":
    main()
