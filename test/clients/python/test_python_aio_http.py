#!/usr/bin/python3
"""The HTTP of both Python clients: the parser on seeded random and mutated responses, the form of
requests, and the connections."""

import asyncio
import http.client
import io
import random
import socket
import types
import unittest

from support.case import Worker, main
from support.python_package import DEADLINE_S, aio, troupe

http1 = troupe._core.http1
SEEDS = range(500)
OK = b"HTTP/1.1 200 OK\r\n"
FIELDS = (b"A: b", b"a:second", b"Empty:", b"ETag:  W/\"1\"", b"Location: http://a:1/", b"B: \xe9",
          b"Content-Type: Application/Problem+JSON; charset=utf-8", b"Folded: a\r\n\tb",
          b"Keep-Alive-Not: close")


def split(data, rng):
    cuts = sorted(rng.sample(range(1, len(data)), min(rng.randrange(12), max(len(data) - 1, 0))))
    return [data[start:end] for start, end in zip([0, *cuts], [*cuts, None]) if data]


def random_response(rng):
    """Returns the bytes of a response, its body, and whether its connection can be reused."""
    def lines(*texts):
        return b"".join(text + rng.choice([b"\r\n", b"\r\n", b"\n"]) for text in texts)

    body = bytes(rng.choices(b"\r\n0a;\xff", k=rng.randrange(200)))
    chunks = b"".join(rng.choice([b"%x", b"%X", b"00%x ;x=y"]) % len(chunk) + b"\r\n%s\r\n" % chunk
                      for chunk in split(body, rng))
    version, connection, keeps_alive = rng.choice([
        (b"1.1", [], True), (b"1.1", [b"Connection: keep-alive"], True),
        (b"1.1", [b"connection: Close"], False), (b"1.0", [], False),
        (b"1.0", [b"Connection: Keep-Alive"], True)])
    status = rng.choice([b"200 OK", b"200", b"200 ", b"302 Found", b"503 Not now", b"999  Odd"])
    status, framing, content, body, has_end = rng.choice([
        (status, [b"content-length: %d" % len(body)], body, body, True),
        (status, [b"Content-Length: 1", b"Transfer-Encoding: Chunked"],
         chunks + b"0\r\n" + lines(*rng.sample(FIELDS, rng.randrange(2)), b""), body, True),
        (status, [], body, body, False),
        (b"204 No Content", [], b"", b"", True),
        (b"304 Not Modified", [b"Content-Length: 7"], b"", b"", True)])
    fields = [*rng.sample(FIELDS, rng.randrange(5)), *connection, *framing]
    rng.shuffle(fields)
    head = lines(b"HTTP/%s %s" % (version, status), *fields, b"")
    interim = lines(b"HTTP/1.1 100 Continue", b"A: interim", b"") * rng.randrange(3)
    return interim + head + content, body, keeps_alive and has_end


def parse(*chunks, method="GET"):
    parser = http1.ResponseParser(method)
    for chunk in chunks:
        parser.feed(chunk)
    parser.feed_eof()
    return parser


class Responses(unittest.TestCase):

    def test_the_result_does_not_depend_on_the_packets(self):
        for seed in SEEDS:
            rng = random.Random(seed)
            data, body, is_reusable = random_response(rng)
            parser = parse(*split(data, rng))
            self.assertEqual((parser.is_complete, parser.body, parser.allows_reuse),
                             (True, body, is_reusable), seed)

    def test_the_result_is_that_of_the_standard_library(self):
        for seed in SEEDS:
            data = random_response(random.Random(seed))[0]
            oracle = http.client.HTTPResponse(
                types.SimpleNamespace(makefile=lambda _, data=data: io.BytesIO(data)))
            oracle.begin()
            parser = parse(data)
            status, reason, headers = parser.head
            self.assertEqual((status, reason, parser.body, parser.allows_reuse),
                             (oracle.status, oracle.reason, oracle.read(), not oracle.will_close),
                             seed)
            self.assertEqual(set(headers), {name.lower() for name in oracle.headers}, seed)
            for name in oracle.headers:
                self.assertEqual(headers[name], oracle.headers[name].replace("\r\n", ""), seed)
            self.assertEqual(headers.media_type or "text/plain", oracle.headers.get_content_type())

    def test_the_lines_of_a_stream_appear_as_they_arrive(self):
        for seed in SEEDS:
            rng = random.Random(seed)
            data, body, _ = random_response(rng)
            parser, lines = http1.ResponseParser(), []
            for chunk in split(data, rng):
                parser.feed(chunk)
                while parser.body and parser.has_line:
                    lines.append(parser.take_line())
            self.assertEqual(len([line for line in lines if line.endswith(b"\n")]),
                             body.count(b"\n"), seed)
            parser.feed_eof()
            lines += iter(parser.take_line, b"")
            self.assertEqual(lines, io.BytesIO(body).readlines(), seed)

    def test_a_truncated_response_is_incomplete_and_a_longer_one_ends_its_connection(self):
        for seed in SEEDS:
            rng = random.Random(seed)
            data, _, is_reusable = random_response(rng)
            if is_reusable:
                self.assertFalse(parse(data[:rng.randrange(len(data))]).is_complete, seed)
                self.assertFalse(parse(data, b"x").allows_reuse, seed)

    def test_a_mutated_response_raises_only_its_own_error(self):
        rejected = 0
        for seed in SEEDS:
            rng = random.Random(seed)
            data = bytearray(random_response(rng)[0])
            for _ in range(3):
                start = rng.randrange(len(data))
                data[start:start + rng.randrange(3)] = rng.choice([b"", b"-", b"\r\n", b"\xff"])
            try:
                parse(*split(bytes(data), rng))
            except http1.InvalidResponse:
                rejected += 1
        self.assertGreater(rejected, len(SEEDS) // 10)

    def test_garbage_and_endless_heads_are_refused(self):
        chunked = OK + b"Transfer-Encoding: chunked\r\n\r\n"
        for data, words in ((b"SSH-2.0-OpenSSH\r\n", "invalid status line"),
                            (OK + b"Content-Length: -1\r\n\r\n", "invalid Content-Length"),
                            (OK + b"Content-Length: 1\r\nContent-Length: 2\r\n\r\nab",
                             "invalid Content-Length: '1, 2'"),
                            (chunked + b"-1\r\n", "invalid chunk size"),
                            (chunked + b"1\r\nab\r\n", "invalid end of a chunk"),
                            (OK + b"A: " + b"a" * 70_000, "more than 65536 bytes"),
                            (chunked + b"0" * 70_000, "more than 65536 bytes"),
                            (OK + b"A: b\r\n" * 101, "more than 100 headers"),
                            (chunked + b"0\r\n" + b"A: b\r\n" * 101, "more than 100 headers"),
                            (b"HTTP/1.1 100\r\n\r\n" * 101, "more than 100 interim")):
            with self.subTest(data[:80]), self.assertRaisesRegex(http1.InvalidResponse, words):
                parse(data)

    def test_repeated_fields_count_together(self):
        length = b"Content-Length: 2\r\n"
        for fields, is_reusable in ((length, True), (b"Content-Length: 2, 2\r\n", True),
                                    (b"Connection: keep-alive\r\nConnection: close\r\n", False),
                                    (b"Connection: upgrade, Close\r\n", False),
                                    (b"Connection: not-close\r\n", True)):
            with self.subTest(fields):
                parser = parse(OK + length + fields + b"\r\nab")
                self.assertEqual((parser.body, parser.allows_reuse), (b"ab", is_reusable))

    def test_early_hints_are_skipped_and_the_response_to_head_has_no_body(self):
        parser = parse(b"HTTP/1.1 103 Early Hints\r\n\r\n" + OK + b"Content-Length: 5\r\n\r\n",
                       method="HEAD")
        self.assertEqual((parser.head.status, parser.allows_reuse), (200, True))


class Requests(unittest.TestCase):

    def test_no_part_can_add_a_line_and_no_error_shows_a_header(self):
        for bad in ("\r\nX: y", "\n", "\r", "\0", "\x85"):
            for method, target, headers in ((f"GET{bad}", "/", {}), ("GET", f"/{bad}", {}),
                                            ("GET", "/", {f"secret{bad}": "a"}),
                                            ("GET", "/", {"Authorization": f"secret{bad}"}),
                                            ("GET", "/ HTTP/1.1", {})):
                with self.assertRaises(ValueError) as raised:
                    http1.encode_request(method, target, None, headers)
                self.assertNotIn("secret", str(raised.exception))

    def test_the_bytes_are_those_of_the_standard_library(self):
        def parts(request):
            head, _, body = request.partition(b"\r\n\r\n")
            first, *fields = head.split(b"\r\n")
            return first, sorted(fields), body

        for url in ("http://a:2180", "http://a:80", "https://a:443", "https://a:80", "http://[::1]",
                    "http://[::1]:1", "http://bücher.example:1"):
            member = troupe._core.connections.parse_member(url, False)
            for method, body in (("GET", None), ("POST", None), ("PUT", b""), ("DELETE", None),
                                 ("POST", b"\r\n\r\n\xff")):
                oracle = type("Oracle", (http.client.HTTPConnection,),
                              {"default_port": 443 if member.uses_tls else 80})(member.host)
                sent = []
                oracle.sock = types.SimpleNamespace(sendall=sent.append)
                oracle.request(method, "/a?b", body, {"A": "b"})
                request = http1.encode_request(method, "/a?b", body,
                                               {"Host": member.host_header, "A": "b"})
                self.assertEqual(parts(request), parts(b"".join(sent)), url)


class Connections(unittest.TestCase):
    """Each client reads from a peer that sends given bytes."""

    def check(self, scripts, count):
        """Expects `count` reads of "abc", with a connection for each script of responses."""
        def serve():
            for responses in scripts:
                with listener.accept()[0] as link, link.makefile("rb") as requests:
                    for response in responses:
                        while requests.readline().strip():
                            pass
                        link.sendall(response)

        async def read(port):
            transport = troupe._core.transport.Transport(
                port, [f"127.0.0.1:{listener.getsockname()[1]}"],
                troupe._login.Login(None, None, None), DEADLINE_S)
            request = troupe._core.transport.Request("GET", "/", is_write=False)
            try:
                return [(await transport.send(request)).body for _ in range(count)]
            finally:
                transport.connections.close()

        for run, port in ((troupe._threads.run, troupe._threads.ThreadPort()),
                          (asyncio.run, aio._port.AsyncioPort())):
            with self.subTest(port), socket.create_server(("127.0.0.1", 0)) as listener:
                peer = Worker(serve)
                self.assertEqual(run(read(port)), [b"abc"] * count)
                peer.finish(DEADLINE_S)

    SIZED = OK + b"Content-Length: 3\r\n\r\nabc"
    CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n2\r\nbc\r\n0\r\n\r\n"

    def test_one_connection_carries_every_kind_of_response(self):
        self.check([[self.SIZED, self.CHUNKED, b"HTTP/1.1 100 Continue\r\n\r\n" + self.SIZED,
                     OK + b"\r\nabc"]], 4)

    def test_a_connection_that_is_stale_or_has_extra_bytes_is_replaced(self):
        """The empty response stands for a close that crosses the next request."""
        self.check([[self.SIZED], [self.SIZED, b""], [self.SIZED + OK, b""], [self.SIZED]], 4)

    def test_a_truncated_or_invalid_response_is_requested_again(self):
        self.check([[self.SIZED, self.SIZED[:-1]], [self.CHUNKED[:-5]], [OK], [b"garbage\n"],
                    [self.SIZED]], 2)


if __name__ == "__main__":
    main()
