#!/usr/bin/python3
"""The HTTP API on one server: znodes, transactions, watches, sessions, security and limits."""

import base64
import json
import random
import re
import socket

from support import servers, wire
from support.api import Api, ApiCase
from support.case import main
from support.http import HttpCase
from support.servers import wait_until

OWNER_ONLY = [{"scheme": "auth", "id": "", "permissions": "cdrwa"}]


class Tree(ApiCase):
    """The routes, with the shipped configuration."""

    options = {"sessions.timeout.min": "400ms", "sessions.tick": "50ms",
               "native.super_digest": servers.SUPER_DIGEST, "http.allowed_hosts": "zoo.test"}

    def test_put_creates_then_sets(self):
        data = bytes(range(256)) * 1000
        created = self.api.put(self.tree, data)
        self.assertEqual((created.status, created.json["path"]), (201, self.root))
        found = self.api.get(self.tree)
        self.assertEqual((found.body, found.headers["ETag"]), (data, created.headers["ETag"]))
        self.assertEqual(found.headers["X-Content-Type-Options"], "nosniff")
        updated = self.api.put(self.tree, iter([b"two ", b"chunks"]))
        czxid = created.json["stat"]["czxid"]
        self.assertEqual((updated.status, updated.headers["ETag"]), (200, f'"{czxid}.1"'))
        by_library = self.api.get(self.tree, {"User-Agent": "troupe-java"})
        self.assertEqual(by_library.headers["ETag"], '"1"')
        self.assertEqual(self.api.get(self.tree + "?consistency=local").body, b"two chunks")
        stat = self.api.get(self.tree + "?stat").json
        self.assertEqual(stat, updated.json["stat"])
        self.assertEqual(stat["mzxid"], updated.headers["Troupe-Zxid"])
        head = self.api.send("HEAD", self.tree)
        self.assertEqual((head.body, head.headers["Content-Length"]), (b"", "10"))
        self.wire().ok(wire.exists(self.root))
        self.assertEqual(self.api.delete(self.tree).status, 204)
        missing = self.api.get(self.tree)
        self.assertEqual((missing.outcome, missing.json["path"]), ((404, "no_node"), self.root))
        self.assertGreater(int(missing.headers["Troupe-Zxid"]), int(stat["mzxid"]))

    def test_conditions(self):
        api, tree = self.api, self.tree
        self.assertEqual(api.put(tree, b"", {"If-Match": "*"}).outcome, (404, "no_node"))
        self.assertEqual(api.put(tree, b"a", {"If-None-Match": "*"}).status, 201)
        self.assertEqual(api.put(tree, b"b", {"If-None-Match": "*"}).outcome, (412, "node_exists"))
        self.assertEqual(api.put(tree, b"c", {"If-Match": '"0"'}).status, 200)
        self.assertEqual(api.put(tree, b"d", {"If-Match": '"0"'}).outcome, (412, "bad_version"))
        self.assertEqual(api.put(tree, b"e", {"If-Match": '"-1"'}).outcome, (400, "bad_request"))
        self.assertEqual(api.delete(tree, {"If-Match": '"0"'}).outcome, (412, "bad_version"))
        self.assertEqual(api.get(tree).body, b"c")
        self.assertEqual(api.delete(tree, {"If-Match": '"1"'}).status, 204)

    def test_children_are_paged(self):
        self.assertEqual(self.api.put(self.tree + "/a").outcome, (404, "no_node"))
        self.api.put(self.tree + "/%C3%A9%20x?parents").ok()
        names = [self.api.put(self.tree + "/n-?sequential").json["path"].rpartition("/")[2]
                 for _ in range(3)]
        page = self.api.get(self.tree + "?children&limit=2").json
        self.assertEqual((page["children"], page["more"]), (names[:2], True))
        self.assertEqual(page["next"], names[1])
        page = self.api.get(f"{self.tree}?children&after={names[1]}").json
        self.assertEqual((page["children"], page["more"]), ([names[2], "é x"], False))
        self.assertEqual(page["next"], "")
        self.assertEqual(self.api.get(self.tree + "?children&prefix=n").json["children"], names)
        self.assertIn(self.root[1:], self.api.get("/tree?children").json["children"])
        self.assertEqual(self.api.delete(self.tree).outcome, (409, "not_empty"))

    def test_a_whole_number_may_have_a_decimal_point(self):
        self.api.put(self.tree).ok()
        add = {"op": "add", "path": self.root}
        self.assertEqual(self.api.txn({**add, "amount": 5.0}).json["results"][0]["value"], "5")
        for amount in (5.5, 2.0 ** 53):
            self.assertEqual(self.api.txn({**add, "amount": amount}).status, 400)

    def test_txn(self):
        root = self.root
        results = self.api.txn(
            {"op": "check_absent", "path": root},
            {"op": "create", "path": root + "/a/b", "parents": True, "data_base64": "/wA="},
            {"op": "create", "path": root + "/a", "if_absent": True},
            {"op": "add", "path": root, "amount": "9007199254740993"},
            {"op": "choose", "when": [{"op": "check", "path": root, "version": 0}],
             "then": [{"op": "delete", "path": root}],
             "otherwise": [{"op": "set", "path": root + "/a", "data": "é"}]}).ok().json["results"]
        self.assertEqual(results[3]["value"], "9007199254740993")
        self.assertEqual((results[4]["branch"], results[4]["results"][0]["stat"]["version"]),
                         ("otherwise", 1))
        self.assertEqual(self.api.get(self.tree + "/a/b").body, b"\xff\x00")
        self.assertEqual(self.api.get(self.tree + "/a").body.decode(), "é")

        failed = self.api.txn(
            {"op": "delete_tree", "path": root + "/a"},
            {"op": "choose", "then": [{"op": "set", "path": root, "version": 7}]})
        self.assertEqual((failed.outcome, failed.json["operation"], failed.json["path"]),
                         ((409, "bad_version"), 1, root))
        failed = self.api.txn({"op": "delete_tree", "path": root, "max_nodes": 2})
        self.assertEqual((failed.outcome, failed.json["limit"]), ((413, "limit_exceeded"), 2))
        deleted = self.api.txn({"op": "delete_tree", "path": root}).json["results"]
        self.assertEqual(deleted, [{"op": "delete_tree", "path": root, "deleted": 3}])

    def test_a_repeated_key_is_refused(self):
        as_json = {"Content-Type": "application/json"}
        check = '{"op": "check", "path": "/a:\\":"}'
        for route, body, field in (
                ("/sessions", '{"timeout_ms": 5000, "timeout_m\\u0073": 5000}', "timeout_ms"),
                ("/users/ann", '{"identities": null, "identities": []}', "identities"),
                ("/txn", f'{{"operations": [{check}, {{"path": "/", "path": "/"}}]}}',
                 "operations[1].path"),
                ("/recipes/queues/put", '{"queue": "a", "data": "x", "queue": "b"}', "queue")):
            with self.subTest(route):
                response = self.api.post(route, body, as_json)
                self.assertEqual(response.status, 400)
                self.assertEqual((response.json["code"], response.json["field"]),
                                 ("invalid_json", field))
                self.assertIn(f'"{field}" twice', response.json["detail"])

    def test_invalid_requests_name_the_mistake(self):
        as_json = {"Content-Type": "application/json; charset=utf-8"}
        for response, outcome, text in (
                (self.api.get("/trees"), (404, "unknown_route"), "openapi"),
                (self.api.post(self.tree), (405, "method_not_allowed"), "PUT"),
                (self.api.put(self.tree + "?parent"), (400, "bad_request"), "parents"),
                (self.api.put(self.tree + "//x"), (400, "bad_request"), "path"),
                (self.api.get("/watch/a/../b"), (400, "bad_request"), "path"),
                (self.api.put(self.tree + "?ephemeral"), (400, "session_required"), "/v1/sessions"),
                (self.api.post("/txn", "{}"), (415, "unsupported_media_type"), "--json"),
                (self.api.post("/txn", b'{"\xff', as_json), (400, "invalid_json"), "column"),
                (self.api.post("/txn", "[" * 33, as_json), (413, "limit_exceeded"), "nested"),
                (self.api.txn({"op": "delete", "path": "/a", "verison": 1}),
                 (400, "unknown_field"), "operations[0].verison"),
                (self.api.txn({"op": "delete", "path": "/a", "version": 1 << 32}),
                 (400, "invalid_value"), "operations[0].version"),
                (self.api.txn(*[{"op": "check", "path": "/"}] * 4097),
                 (413, "limit_exceeded"), "operations"),
                (self.api.get(self.tree, {"Troupe-Session": "x"}), (400, "bad_request"), "token"),
                (self.api.get(self.tree, {"Authorization": "Bearer x"}), (401, "auth_failed"),
                 "Basic")):
            with self.subTest(text=text):
                self.assertEqual(response.outcome, outcome)
                self.assertIn(text, response.json["detail"])

    def test_sizes(self):
        self.api.put(self.tree, bytes(0xfffff)).ok()
        for size, limit in ((1 << 20, 0xfffff), (5 << 20, 2 << 20)):
            refused = self.api.put(self.tree, bytes(size))
            self.assertEqual((refused.outcome, refused.json["limit"], refused.json["size"]),
                             ((413, "limit_exceeded"), limit, size))
        self.assertEqual(self.api.put(self.tree, iter([bytes(1 << 20)] * 3)).status, 413)

    def test_expect_continue(self):
        with socket.create_connection(("127.0.0.1", self.api.port), timeout=30) as link:
            link.sendall(f"PUT /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 2\r\n"
                         "Expect: 100-continue\r\nConnection: close\r\n\r\n".encode())
            answer = link.makefile("rb")
            self.assertEqual(answer.readline(), b"HTTP/1.1 100 Continue\r\n")
            link.sendall(b"hi")
            self.assertIn(b"HTTP/1.1 201 ", answer.read())

    def test_session_owns_ephemerals(self):
        session = self.api.session()
        owner = session.put(self.tree + "?ephemeral").json["stat"]["ephemeral_owner"]
        self.assertEqual(session.post("/sessions/keepalive").json,
                         {"id": owner, "timeout_ms": 15_000})
        forged = session.headers["Troupe-Session"].rpartition(".")[0] + "." + "A" * 22
        self.assertEqual(self.api.delete("/sessions", {"Troupe-Session": forged}).outcome,
                         (410, "session_expired"))
        self.api.get(self.tree).ok()
        self.assertEqual(session.delete("/sessions").status, 204)
        self.assertEqual(self.api.get(self.tree).status, 404)
        self.assertEqual(session.get("/tree/").outcome, (410, "session_expired"))

    def test_requests_keep_a_session_alive_and_silence_ends_it(self):
        active, silent = self.api.session(1500), self.api.session(1600)
        active.put(self.tree + "/active?ephemeral&parents").ok()
        silent.put(self.tree + "/silent?ephemeral").ok()
        wait_until(lambda: active.get(self.tree + "?children").ok().json["children"] == ["active"],
                   "the silent session's expiry")
        self.assertEqual(silent.post("/sessions/keepalive").outcome, (410, "session_expired"))

    def test_keyed_write_is_applied_once(self):
        session, path = self.api.session(), self.tree + "/n-?sequential&parents"
        first = session.with_key(5).put(path)
        again = session.with_key(5).put(path)
        self.assertEqual((again.status, again.json), (201, first.json))
        self.assertEqual(session.with_key(4).put(path).outcome, (504, "outcome_unknown"))
        self.assertEqual(self.api.get(self.tree + "?stat").json["num_children"], 1)
        for key, request in enumerate((lambda api: api.put(self.tree + "/x"),
                                       lambda api: api.delete(self.tree + "/x")), 6):
            first, again = request(session.with_key(key)).ok(), request(session.with_key(key))
            self.assertEqual((again.status, again.body), (first.status, first.body))

    def test_reused_key_does_not_report_a_write_that_was_not_made(self):
        session = self.api.session().with_key(1)
        session.put("/tree/reused/first?parents").ok()
        for name in "abcdef":
            self.assertEqual(session.put(f"/tree/reused/{name}").outcome, (422, "key_reused"))
        self.assertEqual(self.api.get("/tree/reused?children").json["children"], ["first"])

    def test_watch_reports_and_resumes(self):
        single, subtree = self.watch(self.root), self.watch(self.root + "?recursive")
        self.api.put(self.tree + "/a?parents", b"one").ok()
        self.api.put(self.tree, b"\xff").ok()
        events = [subtree.event(), subtree.event()]
        shown = [(one["data"]["path"], one["data"]["data"], "id" in one) for one in events]
        self.assertEqual(shown, [(self.root, "", False), (self.root + "/a", "one", True)])
        self.assertEqual([single.change()["type"], single.change()["data_base64"]],
                         ["created", "/w=="])
        self.api.delete(self.tree + "/a").ok()
        for resumed in (self.watch(f"{self.root}?recursive&after={subtree.last_id}"),
                        self.watch(self.root + "?recursive&after=1", None,
                                   {"Last-Event-ID": subtree.last_id})):
            self.assertEqual([resumed.change()["type"] for _ in range(2)],
                             ["data_changed", "deleted"])
        self.assertEqual(self.api.get(f"/watch/?after={1 << 62}").outcome, (410, "overrun"))
        self.doCleanups()
        self.wait_until_idle()

    def test_watch_starts_with_contents(self):
        self.api.put(self.tree + "/a?parents", b"one").ok()
        target = self.root + "?recursive&contents"
        watch = self.watch(target)
        self.assertEqual([(one["type"], one["path"], one["data"]) for one in watch.contents],
                         [("present", self.root, ""), ("present", self.root + "/a", "one")])
        resumed = self.watch(target, None, {"Last-Event-ID": watch.last_id})
        plain = self.watch(self.root + "?recursive")
        self.assertEqual(resumed.contents, [])
        self.api.as_user("ann:secret").txn(
            {"op": "set_acl", "path": self.root + "/a", "acl": OWNER_ONLY}).ok()
        for copy in (watch, resumed):
            self.assertEqual(copy.change(), {"path": self.root + "/a"})
        self.api.put(self.tree, b"two").ok()
        self.assertEqual(plain.change()["data"], "two")
        self.assertEqual(self.api.get(f"/watch{self.root}?contents").outcome, (400, "bad_request"))
        self.doCleanups()
        self.wait_until_idle()

    def test_watch_returns_any_bytes_unchanged(self):
        rng = random.Random(1)
        pieces = [b"a", b"\n", b"\0", b"\x80", b"\xc0", b"\xc3\xa9", b"\xe0\x9f", b"\xed\xa0\x80",
                  b"\xef\xbf\xbd", b"\xf0\x9f\x98\x80", b"\xf4\x90", b"\xf0\x8f", b"\xbf"]
        values = [b"".join(rng.choices(pieces, k=rng.randrange(4))) for _ in range(200)]
        values += [rng.randbytes(600_000)] * 3  # more than a watch may have unacknowledged
        self.api.put(self.tree).ok()
        watch = self.watch(self.root)
        for batch in (values[:200], *([value] for value in values[200:])):
            self.api.txn(*({"op": "set", "path": self.root,
                            "data_base64": base64.b64encode(value).decode()}
                           for value in batch)).ok()
            for value in batch:
                change = watch.change()
                self.assertEqual(change["data"].encode() if "data" in change
                                 else base64.b64decode(change["data_base64"]), value)

    def test_acls_apply_to_basic_identities(self):
        ann, bob = self.api.as_user("ann:secret"), self.api.as_user("bob:secret")
        hidden, shown = self.watch(self.root + "?recursive"), self.watch(self.root, ann)
        ann.txn({"op": "create", "path": self.root, "data": "private", "acl": OWNER_ONLY}).ok()
        self.assertEqual(shown.change()["data"], "private")
        challenge = self.api.get(self.tree)
        self.assertEqual(challenge.outcome, (401, "no_auth"))
        self.assertIn("Basic", challenge.headers["WWW-Authenticate"])
        for response in (bob.get(self.tree), bob.get(self.tree + "?children"), bob.put(self.tree)):
            self.assertEqual(response.outcome, (403, "no_auth"))
        self.assertEqual(self.api.as_user("super:test").get(self.tree).body, b"private")
        [entry] = ann.get(self.tree + "?acl").json["acl"]
        self.assertEqual((entry["scheme"], entry["id"][:4], entry["permissions"]),
                         ("digest", "ann:", "cdrwa"))
        by_address = [{"scheme": "ip", "id": "127.0.0.1", "permissions": "r"}]
        ann.put(self.tree + "?acl", {"acl": by_address}, {"If-Match": '"0"'}).ok()
        self.assertEqual(self.api.get(self.tree).body, b"private")
        self.assertEqual(hidden.change()["type"], "acl_changed")

    def test_foreign_pages_are_refused(self):
        for headers, code in (({"Origin": "http://other.test"}, "forbidden_origin"),
                              ({"Origin": "null"}, "forbidden_origin"),
                              ({"Origin": "http://127.0.0.1:1"}, "forbidden_origin"),
                              ({"Host": "rebound.test:2180"}, "forbidden_host"),
                              ({"Host": "127.0.0.1.test", "Origin": "http://127.0.0.1.test"},
                               "forbidden_host")):
            with self.subTest(headers=headers):
                self.assertEqual(self.api.put(self.tree, b"", headers).outcome, (403, code))
        self.assertEqual(self.api.get(self.tree).status, 404)
        for host in ("localhost:1", "Zoo.test", "[::1]:2180"):
            self.api.get("/tree/", {"Host": host, "Origin": f"https://{host}"}).ok()
        for target, host, status in (("/ui/", "rebound.test", b"403"),
                                     ("http://rebound.test/v1/tree/", "localhost", b"403"),
                                     ("/status", "rebound.test", b"403"),
                                     ("/status", "zoo.test", b"200"),
                                     ("/commands/conf", "rebound.test", b"403"),
                                     ("/commands/snapshot", "rebound.test", b"403"),
                                     ("/troupe/locks", "rebound.test", b"403"),
                                     ("/metrics", "rebound.test", b"200"),
                                     ("/health/live", "rebound.test", b"200")):
            with socket.create_connection(("127.0.0.1", self.api.port), timeout=30) as link:
                link.sendall(f"GET {target} HTTP/1.0\r\nHost: {host}\r\n\r\n".encode())
                self.assertEqual(link.makefile("rb").read().split()[1], status)

    def test_pipelined_requests(self):
        requests = (f"PUT /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx"
                    "GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n"
                    f"GET /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        with socket.create_connection(("127.0.0.1", self.api.port), timeout=30) as link:
            link.sendall(requests.encode())
            answer = link.makefile("rb").read()
        self.assertEqual(re.findall(rb"HTTP/1.1 (\d+) ", answer), [b"201", b"200", b"200"])
        self.assertTrue(answer.endswith(b"\r\n\r\nx"))


class Limits(ApiCase):
    """Small limits, and the gateway on a thread of its own."""

    options = {"http.max_connections": "4", "http.request_timeout": "1s",
               "tree.change_window": "4KiB", "runtime.reactors": "2", "http.on": "1"}

    def test_watches_leave_a_connection_free(self):
        watches = [self.watch(self.root) for _ in range(3)]
        refused = self.api.get("/watch" + self.root)
        self.assertEqual((refused.outcome, refused.json["limit"]), ((429, "throttled"), 3))
        self.api.put(self.tree).ok()
        self.assertEqual([watch.change()["type"] for watch in watches], ["created"] * 3)
        self.doCleanups()
        self.wait_until_idle()

    def test_connection_beyond_the_limit(self):
        self.api.put(self.tree, bytes(1_000_000)).ok()
        for _ in range(3):
            self.watch(self.root)

        def refusal():
            with socket.create_connection(("127.0.0.1", self.api.port), timeout=30) as unread:
                request = f"GET /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\n\r\n"
                unread.sendall(request.encode() * 40)
                unread.recv(1)
                response = self.api.get("/tree/")
                return response.status == 429 and response.json

        self.assertEqual(wait_until(refusal, "four busy connections")["limit"], 4)
        self.doCleanups()
        wait_until(self.api.serves, "a free connection")
        self.wait_until_idle()

    def test_slow_body(self):
        with socket.create_connection(("127.0.0.1", self.api.port), timeout=30) as link:
            link.sendall(f"PUT /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\n"
                         "Content-Length: 9\r\n\r\nhalf".encode())
            answer = link.makefile("rb").read()
        self.assertEqual(json.loads(answer.partition(b"\r\n\r\n")[2])["status"], 408)
        self.assertEqual(self.api.get(self.tree).status, 404)

    def test_overrun(self):
        first = self.api.put(self.tree).headers["Troupe-Zxid"]
        for _ in range(10):
            self.api.put(self.tree, bytes(3000)).ok()
        self.assertEqual(self.api.get(f"/watch{self.root}?after={first}").outcome, (410, "overrun"))
        self.wait_until_idle()

    def test_restart_keeps_sessions_and_ends_watches(self):
        session = self.api.session()
        session.put(self.tree + "?ephemeral").ok()
        watch = self.watch(self.root)
        self.assertEqual(self.server.stop(), 0)
        self.assertEqual(watch.change()["code"], "unavailable")
        self.server.start()
        wait_until(self.api.serves, "the restarted server")
        session.put(self.tree + "-second?ephemeral").ok()
        session.get(self.tree).ok()


class SwitchedOff(HttpCase):
    """Without the option the port stays read-only."""

    options = {"http.api": "false"}

    def test_no_routes(self):
        api = Api(self.http.port)
        self.assertEqual((api.put("/tree/a").status, api.get("/tree/").status), (405, 404))


if __name__ == "__main__":
    main()
