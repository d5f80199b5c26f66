#!/usr/bin/python3
"""Streams, replays and watches obey the current ACLs and grants."""

import contextlib
import json
import unittest

from kazoo.client import KazooClient

from support import wire
from support.access import closed_server
from support.case import main

SECRET = "classified"
OWNER = ("--auth", "digest:ann:password")


class StreamCase(unittest.TestCase):
    enable = False

    def setUp(self):
        self.server, self.access = self.enterContext(closed_server(enable=self.enable))
        self.troupe, self.api = self.access.troupe, self.access.api()

    def watch(self, target, api=None):
        return self.enterContext(contextlib.closing((api or self.api).watch(target)))

    def events_until_now(self, watch, parent=""):
        """Marks the present with a new znode, and returns the events before it."""
        mark = self.api.put(f"/tree{parent}/mark-?sequential").ok().json["path"]
        events = []
        while (event := watch.event())["data"].get("path") != mark:
            events.append(event)
        return events


class Acls(StreamCase):

    def test_a_replay_omits_values_that_were_closed_later(self):
        self.troupe("config", "set", "password", SECRET)
        self.troupe("queue", "put", "mail", SECRET)
        self.troupe("create", "/gone", SECRET)
        self.assertIn(SECRET, json.dumps(self.events_until_now(self.watch("/?recursive&after=0"))))
        for path in ("/troupe/config", "/troupe/queues/mail", "/gone"):
            self.troupe(*OWNER, "setacl", path, "auth::cdrwa")
        self.troupe("delete", "/gone")
        events = self.events_until_now(self.watch("/?recursive&after=0"))
        self.assertEqual([event for event in events if SECRET in json.dumps(event)
                          or event["data"].get("path", "").startswith(
                              ("/troupe/config/", "/troupe/queues/mail/"))], [])

    def test_a_subtree_that_cannot_be_listed_is_skipped_and_reported(self):
        self.troupe("create", "-p", f"/top/payroll/{SECRET}", "100")
        self.troupe("create", "/top/public", "hello")
        self.troupe(*OWNER, "setacl", "/top/payroll", "auth::cdrwa")
        with self.access.background("watch", "-r", "--contents", "-n", "3", "/top") as shell:
            lines = [shell.stdout.readline().strip() for _ in range(4)]
        self.assertEqual(lines, ["contents /top", "present /top", "present /top/public hello",
                                 "skipped /top/payroll"])

        subtree, child = self.watch("/top?recursive"), self.watch(f"/top/payroll/{SECRET}")
        events = []
        for value in ("200", "300"):
            self.troupe("set", f"/top/payroll/{SECRET}", value)
            self.assertEqual(child.change()["data"], value)
            events += self.events_until_now(subtree, "/top")
        self.assertEqual([event for event in events if event["event"] != "progress"],
                         [{"event": "skipped", "data": {"path": "/top/payroll"}}])

    def test_zookeepers_port_reports_such_a_subtree_until_access_control_is_on(self):
        self.troupe("create", "-p", "/top/payroll/ann", "100")
        self.troupe(*OWNER, "setacl", "/top/payroll", "auth::cdrwa")
        token = self.access.add_user("bob", "read /top")
        self.access.admin = self.access.add_user("root", "admin /")
        links = []
        for request in (wire.add_watch("/top", 1), wire.add_watch("/top/payroll", 1),
                        wire.set_watches2(0, recursive=["/top"])):
            links.append(self.enterContext(contextlib.closing(wire.Wire.open(self.server.address))))
            links[-1].ok(wire.auth("digest", f"bob:{token}".encode()))
            links[-1].ok(request)

        def events():
            self.troupe(*OWNER, "set", "/top/payroll", "unreadable")
            self.troupe("set", "/top/payroll/ann", "200")
            return [[event.path for event in link.settled_events()] for link in links]
        self.assertEqual(events(), [["/top/payroll/ann"]] * 3)
        self.troupe("auth", "enable", "--audit-only")
        self.assertEqual(events(), [["/top/payroll/ann"]] * 3)
        self.troupe("auth", "enable")
        self.assertEqual(events(), [[]] * 3)
        self.troupe("create", "/top/public")
        self.assertEqual([event.path for event in links[0].settled_events()], ["/top/public"])

    def test_a_trigger_rule_skips_such_a_subtree_too(self):
        self.troupe("create", "-p", "/top/payroll/ann", "100")
        self.troupe(*OWNER, "setacl", "/top/payroll", "auth::cdrwa")
        self.api.call("triggers", "define", name="all", path="/top/**", queue="events").ok()
        self.troupe("set", "/top/payroll/ann", SECRET)
        self.troupe("create", "/top/public", "hello")
        [first] = self.api.call("queues", "take", queue="events", wait_ms=20_000).json["messages"]
        self.assertEqual(json.loads(first["data"])["path"], "/top/public")

    def test_a_trigger_rule_judges_a_deleted_subtree_by_its_last_acl(self):
        self.troupe("create", "-p", "/top/payroll/ann", "100")
        self.troupe(*OWNER, "setacl", "/top/payroll", "auth::cdrwa")
        self.api.call("triggers", "define", name="all", path="/top/**", queue="events").ok()
        self.troupe(*OWNER, "call", "triggers", "define",
                    json.dumps({"name": "own", "path": "/top/**", "queue": "own"}))
        # The rules see the changes of one transaction only when the subtree is gone.
        owner = KazooClient(self.server.hosts, auth_data=[("digest", "ann:password")])
        owner.start()
        self.addCleanup(owner.close)
        self.addCleanup(owner.stop)
        with owner.transaction() as txn:
            txn.set_data("/top/payroll/ann", SECRET.encode())
            txn.delete("/top/payroll/ann")
            txn.delete("/top/payroll")
        self.troupe("create", "/top/public", "hello")

        def events(queue):
            while True:
                [message] = self.api.call("queues", "take", queue=queue,
                                          wait_ms=20_000).json["messages"]
                if (event := json.loads(message["data"]))["path"] == "/top/public":
                    return
                yield event["path"], event.get("data")
        self.assertEqual(list(events("events")), [("/top/payroll", None)])
        self.assertEqual(list(events("own")), [("/top/payroll/ann", SECRET),
                                               ("/top/payroll/ann", None), ("/top/payroll", None)])


class Grants(StreamCase):
    enable = True

    def test_a_stream_needs_the_current_grant(self):
        self.troupe("create", "/shop", SECRET)
        token = self.access.add_user("ann", "read /shop")
        ann = self.access.api(token)
        watch = self.watch("/shop?after=0", ann)
        self.assertEqual(watch.change()["data"], SECRET)
        self.assertIn("user ann lacks the permission read on /:",
                      ann.get("/watch/?recursive").json["detail"])
        self.troupe("role", "revoke", "ann", "read", "/shop")
        self.troupe("set", "/shop", SECRET)
        with self.assertRaisesRegex((AssertionError, OSError), "ended|reset"):
            while True:
                self.assertNotIn(SECRET, json.dumps(watch.event()))
        self.assertEqual(ann.get("/watch/shop?after=0").outcome, (403, "no_auth"))

    def test_no_stream_shows_the_policy(self):
        self.access.add_user("ann", "read /shop")
        events = self.events_until_now(self.watch("/?recursive&after=0"))
        self.assertNotIn("/zookeeper/access", json.dumps(events))


if __name__ == "__main__":
    main()
