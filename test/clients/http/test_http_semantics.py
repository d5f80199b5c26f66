#!/usr/bin/python3
"""The HTTP port against RFC 9110 and 9112: framing, conditions and response headers."""

import email.utils
import gzip
import re
import socket

from support.api import DEADLINE_S, ApiCase
from support.case import main

CHUNKED = "Transfer-Encoding: chunked\r\n\r\n"


class Semantics(ApiCase):

    def exchange(self, text):
        """Sends requests, and returns all that arrives until the server closes the connection."""
        with socket.create_connection(("127.0.0.1", self.http.port), DEADLINE_S) as link:
            link.sendall(text.encode())
            return link.makefile("rb").read().decode()

    def put_then_get(self, rest):
        """Returns the statuses and the text of the responses to two pipelined requests."""
        answer = self.exchange(f"PUT /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\n{rest}"
                               f"GET /v1{self.tree} HTTP/1.1\r\nHost: localhost\r\n"
                               "Connection: close\r\n\r\n")
        return re.findall(r"HTTP/1.1 (\d+) ", answer), answer

    def test_valid_framing(self):
        for rest in ("Content-Length: 5 \t\r\n\r\nhello",
                     "Content-Length: 5\r\n\r\nhello\r\n",
                     "User-Agent: an old\r\n client\r\nContent-Length: 05\r\n\r\nhello",
                     "Transfer-Encoding: Chunked \r\n\r\n5\r\nhello\r\n0\r\n\r\n",
                     CHUNKED + f'2;a=b\r\nhe\r\n3 ; c="{"d" * 5000}"\r\nllo\r\n0;e\r\n\r\n',
                     CHUNKED + f"{5:020}\r\nhello\r\n0\r\n\r\n",
                     CHUNKED + "5\r\nhello\r\n0\r\nChecksum: 1\r\nOther: 2\r\n\r\n"):
            with self.subTest(rest[:70]):
                self.api.delete(self.tree)
                statuses, answer = self.put_then_get(rest)
                self.assertEqual(statuses, ["201", "200"], answer)
                self.assertTrue(answer.endswith("\r\n\r\nhello"), answer)

    def test_invalid_framing_ends_the_connection(self):
        for rest in ("Content-Length: 5 5\r\n\r\nhello",
                     "Content-Length: +5\r\n\r\nhello",
                     "Content-Length : 5\r\n\r\nhello",
                     "Content-Length: 5\n\nhello",
                     "Host: localhost\r\n\r\n",
                     "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
                     f"Content-Length: 2\r\n{CHUNKED}5\r\nhello\r\n0\r\n\r\n",
                     CHUNKED + "zz\r\n",
                     CHUNKED + "2\r\nhello\r\n0\r\n\r\n"):
            with self.subTest(rest):
                statuses, answer = self.put_then_get(rest)
                self.assertEqual(statuses, ["400"], answer)
                self.assertEqual(self.api.get(self.tree).status, 404)

    def test_http_1_1_needs_a_host(self):
        answer = self.exchange("GET /health/live HTTP/1.1\r\n\r\n")
        self.assertRegex(answer, r"(?s)^HTTP/1.1 400 .*exactly one Host header")

    def test_an_encoded_body_is_refused(self):
        coded = {"Content-Encoding": "gzip"}
        self.assertEqual(self.api.put(self.tree, gzip.compress(b"hello"), coded).outcome,
                         (415, "unsupported_media_type"))
        self.assertEqual(self.api.get(self.tree, coded).status, 404)
        self.api.put(self.tree, b"hello", {"Content-Encoding": "identity"}).ok()

    def test_date_and_location(self):
        created = self.api.put(self.tree + "/a%20%C3%A9-?parents&sequential")
        self.assertEqual(created.headers["Location"], f"/v1{self.tree}/a%20%C3%A9-0000000000")
        self.assertNotIn("Location", self.api.put(self.tree).ok().headers)
        sent = email.utils.parsedate_to_datetime(created.headers["Date"])
        self.assertGreaterEqual(sent.timestamp(), created.json["stat"]["ctime_ms"] // 1000)
        self.assertEqual(email.utils.format_datetime(sent, usegmt=True), created.headers["Date"])
        for request in ("GET /health/live HTTP/1.0\r\n\r\n", "NONSENSE / HTTP/1.0\r\n\r\n"):
            self.assertIn("\r\nDate: ", self.exchange(request))

    def test_conditional_reads_and_partial_writes(self):
        etag = self.api.put(self.tree, b"data").ok().headers["ETag"]
        for tags, status in ((etag, 304), (f'"7", W/{etag}', 304), ("*", 304), ('"0"', 200)):
            found = self.api.get(self.tree, {"If-None-Match": tags})
            self.assertEqual((found.status, found.headers["ETag"], found.body),
                             (status, etag, b"data" if status == 200 else b""))
        for tags, status in (('"1"', 412), (f"W/{etag}", 412), (f'"7", {etag}', 200), ('"0"', 200),
                             ("*", 200)):
            self.assertEqual(self.api.get(self.tree, {"If-Match": tags}).status, status, tags)
        self.assertEqual(self.api.put(self.tree, b"x", {"Content-Range": "bytes 0-0/4"}).outcome,
                         (400, "bad_request"))
        self.assertEqual(self.api.get(self.tree).body, b"data")

    def test_the_etag_of_a_deleted_znode_matches_nothing(self):
        api, tree = self.api, self.tree
        etag = api.put(tree, b"old").ok().headers["ETag"]
        stale, stale_acl = {"If-Match": etag}, {"If-Match": api.get(tree + "?acl").headers["ETag"]}
        api.delete(tree, stale).ok()
        self.assertEqual(api.put(tree, b"lost", stale).outcome, (412, "no_node"))
        api.put(tree, b"new").ok()
        acl = {"acl": [{"scheme": "world", "id": "anyone", "permissions": "r"}]}
        for refused in (api.put(tree, b"lost", stale), api.put(tree + "?acl", acl, stale_acl),
                        api.delete(tree, stale), api.get(tree, stale)):
            self.assertEqual(refused.outcome, (412, "bad_version"))
        found = api.get(tree, {"If-None-Match": etag})
        self.assertEqual((found.status, found.body), (200, b"new"))
        pinned = f"{tree}?czxid={found.headers['Troupe-Czxid']}"
        self.assertEqual(api.get(pinned, {"If-None-Match": '"0"'}).status, 304)
        self.assertEqual(api.put(pinned, b"lost", stale).status, 412)
        for malformed in ('"1.x"', '"x.1"', '"1.1.x"', '"1.1.1.1"', '""'):
            self.assertEqual(api.put(tree, b"lost", {"If-Match": malformed}).status, 400)
        api.put(pinned, b"kept", {"If-Match": found.headers["ETag"]}).ok()

    def test_the_czxid_tells_a_recreated_znode_apart(self):
        api, tree, first = self.api, self.tree, {"If-Match": '"0"'}
        old = api.put(tree).json["stat"]["czxid"]
        api.delete(tree).ok()
        self.assertEqual(api.put(f"{tree}?czxid={old}").outcome, (404, "no_node"))
        api.put(tree, b"new").ok()
        new = api.get(tree).headers["Troupe-Czxid"]
        acl = {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]}
        for stale in (api.put(f"{tree}?czxid={old}", b"lost", first),
                      api.put(f"{tree}?acl&czxid={old}", acl, first),
                      api.delete(f"{tree}?czxid={old}", first),
                      api.get(f"{tree}?czxid={old}", {"If-None-Match": '"0"'})):
            self.assertEqual(stale.outcome, (412, "bad_version"))
        check = {"op": "check", "path": self.root, "czxid": new, "version": 0}
        refused = api.txn(check, {"op": "delete", "path": self.root, "czxid": old})
        self.assertEqual((refused.outcome, refused.json["operation"]), ((409, "bad_version"), 1))
        results = api.txn(check, {"op": "choose", "when": [{**check, "czxid": old}]}).ok().json
        self.assertEqual([(result["op"], result.get("branch")) for result in results["results"]],
                         [("check", None), ("choose", "otherwise")])
        self.assertEqual(api.get(tree).body, b"new")
        self.assertEqual(api.put(f"{tree}?czxid={new}", b"kept", first).status, 200)
        self.assertEqual(api.delete(f"{tree}?czxid={new}").status, 204)

    def test_the_czxid_of_a_lock_is_no_fencing_token(self):
        path = "/troupe/locks" + self.root
        czxid = self.api.put(f"/tree{path}?parents").ok().json["stat"]["czxid"]
        self.api.txn({"op": "check", "path": path, "czxid": czxid}).ok()


if __name__ == "__main__":
    main()
