#!/usr/bin/python3
"""Only a client that has logged in keeps a session alive, and a removed user's sessions end."""

import contextlib
import unittest

from support import wire
from support.access import ANONYMOUS, closed_ensemble, closed_server
from support.case import main
from support.servers import wait_until

NO_AUTH, SESSION_CLOSED_REQUIRE_AUTH = -102, -124
SHORT_TIMEOUT_MS, LONG_TIMEOUT_MS = 2000, 40_000
SUPER_DIGEST, SUPER_LOGIN = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", "super:test"


class SessionCase(unittest.TestCase):

    def link(self, address, login=None, timeout_ms=LONG_TIMEOUT_MS, **options):
        link = wire.Wire.open(address, timeout_ms, **options)
        self.addCleanup(link.drop)
        if login:
            link.ok(wire.auth("digest", login.encode()))
        return link

    def reconnect_until_expired(self, sessions, error):
        """`sessions` has pairs of an address and a link. Each new connection is refused a write."""
        def has_expired(address, session):
            link = wire.Wire.open(address, SHORT_TIMEOUT_MS, session)
            with contextlib.suppress(wire.Closed):
                if not link.expired:
                    self.assertEqual(link.call(wire.create("/refused")).err, error)
            link.drop()
            return link.expired
        wait_until(lambda: sum(has_expired(*pair) for pair in sessions) == len(sessions),
                   "the expiry")


class Members(SessionCase):

    @classmethod
    def setUpClass(cls):
        cls.ensemble, cls.access = cls.enterClassContext(closed_ensemble(
            ["clients.require_authentication=true", "sessions.timeout.min=2s"]))

    def setUp(self):
        self.leader = self.ensemble.wait()
        self.follower = self.leader % 3 + 1
        self.addresses = [self.ensemble.address(member) for member in (self.leader, self.follower)]

    def team(self, name):
        """Adds a user with the znode /NAME and a lock, and returns its token."""
        self.access.api().put(f"/tree/{name}").ok()
        return self.access.add_user(name, f"read,write /{name}", f"read,write /troupe/locks/{name}")

    def test_refused_connections_renew_nothing(self):
        token = self.team("ann")
        sessions = [(address, self.link(address, f"ann:{token}", SHORT_TIMEOUT_MS))
                    for address in self.addresses]
        self.access.troupe("token", "revoke", token)
        self.reconnect_until_expired(sessions, SESSION_CLOSED_REQUIRE_AUTH)

    def test_a_session_moves_only_with_the_login(self):
        login = f"bob:{self.team('bob')}"
        old = self.link(self.addresses[0], login)
        for address in reversed(self.addresses):
            new = self.link(address, session=old)
            self.assertEqual((new.session_id, new.timeout_ms), (old.session_id, old.timeout_ms))
            old.ok(wire.set_data("/bob", b"old"))
            tickets = [new.submit(request) for request in (
                wire.auth("digest", login.encode()), wire.set_data("/bob", b"new"))]
            self.assertEqual([new.wait(ticket).err for ticket in tickets], [0, 0])
            old.wait_closed()
            old = new
        self.assertTrue(self.link(address, session=old, password=bytes(16)).expired)

    def test_the_sessions_of_a_removed_user_end_on_every_port(self):
        token, admin = self.team("eve"), self.access.api(member=self.follower)
        bystander = self.link(self.addresses[1], f"tom:{self.team('tom')}")
        for address in self.addresses:
            self.link(address, f"eve:{token}")
        self.access.api(token, self.follower).session(LONG_TIMEOUT_MS)
        self.enterContext(self.access.background("lock", "/troupe/locks/eve", "--", "cat",
                                                 token=token, member=self.follower))

        def sessions():
            return {one["id"]: one["protocol"] for one in admin.get("/sessions").json["sessions"]
                    if one.get("user") == "user:eve"}

        def closed():
            return {one["id"] for one in admin.get("/sessions/ended").json["sessions"]
                    if one["cause"] == "administrator"}
        wait_until(lambda: admin.call("locks", "claims", path="/troupe/locks/eve").json.get(
            "claims"), "the lock")
        before = sessions()
        self.assertEqual(set(before.values()), {"http", "native", "zookeeper"})
        self.access.troupe("user", "remove", "eve")
        wait_until(lambda: closed() == set(before), "the end of the sessions")
        self.assertEqual(admin.claims("/troupe/locks/eve"), [])
        bystander.ok(wire.get_data("/tom"))

    def test_a_session_that_another_user_continues_outlives_its_first_user(self):
        first, second = self.team("first"), self.team("second")
        other = self.follower % 3 + 1
        admin = self.access.api(member=self.follower)
        opened = self.access.api(first, self.follower).post("/sessions", {"timeout_ms": 4000}).json
        moved = self.access.api(second, other).with_headers({"Troupe-Session": opened["token"]})
        # A session that is opened later, with the same timeout, shows when that time is over.
        clock = admin.post("/sessions", {"timeout_ms": 4000}).ok().json["id"]
        wait_until(lambda: moved.post("/sessions/keepalive").ok() and clock in
                   [one["id"] for one in admin.get("/sessions/ended").json["sessions"]],
                   "the session's timeout")
        admin.delete("/users/first").ok()
        # The member decides about its sessions before it applies a later write.
        for _ in range(2):
            admin.put("/tree/later").ok()
        moved.post("/sessions/keepalive").ok()


class OneServer(SessionCase):

    def request_until_expired(self, admin, requests):
        """`requests` has pairs of a path and its status. Each gets a session, and no login."""
        sessions = [admin.post("/sessions", {"timeout_ms": SHORT_TIMEOUT_MS}).ok().json
                    for _ in requests]

        def have_expired():
            for session, (path, status) in zip(sessions, requests):
                response = self.anonymous.get(path, {"Troupe-Session": session["token"]})
                self.assertEqual(response.status, status, path)
            return all(admin.get(f"/sessions/{one['id']}").status == 404 for one in sessions)
        wait_until(have_expired, "the expiry")

    def expect_closing_needs_no_login(self, admin):
        for path in ("/sessions", "/sessions/{id}"):
            session = admin.post("/sessions", {"timeout_ms": LONG_TIMEOUT_MS}).ok().json
            self.anonymous.delete(path.format(**session), {"Troupe-Session": session["token"]}).ok()
            self.assertEqual(admin.get(f"/sessions/{session['id']}").status, 404)

    def test_with_access_control(self):
        with closed_server({"sessions.timeout.min": "2s"}) as (server, access):
            self.anonymous = access.api(ANONYMOUS)
            link = self.link(server.address, f"root:{access.admin}", SHORT_TIMEOUT_MS)
            self.reconnect_until_expired([(server.address, link)], NO_AUTH)
            self.request_until_expired(access.api(), [("/tree/", 401), ("/recipes", 200)])
            self.expect_closing_needs_no_login(access.api())

    def test_with_required_authentication(self):
        options = {"sessions.timeout.min": "2s", "native.super_digest": SUPER_DIGEST}
        with closed_server(options, enable=False) as (server, access):
            server.stop()
            server.set_option("native.require_authentication", "true")
            server.start()
            self.anonymous = access.api(ANONYMOUS)
            admin = self.anonymous.as_user(SUPER_LOGIN)
            wait_until(admin.serves, "the HTTP API")
            with self.subTest("a recipe's page"):
                refused = self.anonymous.page("/troupe/services")
                self.assertEqual(refused.status, 401)
                self.assertIn(b"require_authentication", refused.body)
                admin.page("/troupe/services").ok()
            self.request_until_expired(admin, [("/tree/", 401), ("/recipes", 200)])
            self.expect_closing_needs_no_login(admin)


if __name__ == "__main__":
    main()
