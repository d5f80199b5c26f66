#!/usr/bin/python3
"""Many receivers of one large payload, and many large requests, need little memory."""

import contextlib
import functools
import http.client
import json
import os
import pathlib
import random
import re
import socket
import subprocess
import tempfile
import zlib

from support.accidents import AccidentCase
from support.api import DEADLINE_S, Api, Watch
from support.case import main, together
from support.pki import Authority
from support.servers import wait_until

RECEIVERS = 700
FEW_RECEIVERS = 100  # A copy for each would still exceed MAX_GROWTH.
SAMPLE_STEP = 50  # The other HTTP clients leave their payload with the server.
MAX_GROWTH = 50_000_000
PAYLOAD = random.Random(1).randbytes(450_000).hex()


def memory(pid, field):
    status = pathlib.Path(f"/proc/{pid}/status").read_text("utf-8")
    return 1024 * int(re.search(rf"{field}:\s*(\d+)", status)[1])


class MemoryCase(AccidentCase):
    """Three members; the clients use a follower."""

    def start(self, *settings, **arguments):
        defaults = ["http.request_timeout=60s", "topics.max_message_bytes=1000KiB"]
        self.members = self.ensemble([*defaults, *settings], **arguments)
        self.leader = self.members.leader()
        self.follower = self.leader % 3 + 1
        self.api = Api(self.members.http(self.follower).port)
        wait_until(self.api.serves, "the API")

    def send(self, path, body=None, member=None, tls=None):
        """Starts a request on a socket with small buffers, so that the server keeps the output."""
        link = socket.socket()
        link.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        link.settimeout(DEADLINE_S)
        link.connect(("127.0.0.1", self.members.http(member or self.follower).port))
        connection = http.client.HTTPConnection("127.0.0.1")
        connection.sock = tls.wrap_socket(link, server_hostname="127.0.0.1") if tls else link
        self.addCleanup(connection.close)
        connection.request("POST" if body else "GET", "/v1" + path, body and json.dumps(body),
                           {"Content-Type": "application/json"})
        return connection

    def metric(self, name):
        text = self.members.http(self.follower).get("/metrics")[2]
        return int(re.search(rf"^troupe_http_{name}\S* (\d+)", text, re.M)[1])

    def wait_for_fact(self, member, component, name, value):
        wait_until(lambda: self.members.facts(member, component)[name] == str(value),
                   f"{name} of {component} to be {value}", DEADLINE_S)

    @contextlib.contextmanager
    def little_memory(self):
        before = {pid: memory(pid, "VmRSS") for pid in map(self.members.pid, self.members.ports)}
        yield
        growth = [memory(pid, "VmHWM") - resident for pid, resident in before.items()]
        self.assertLess(max(growth), MAX_GROWTH)
        self.assertEqual(self.members.leader(), self.leader)


class FanOut(MemoryCase):

    def check_watchers(self, count, tls=None):
        watches = [Watch(self.send("/watch/a", tls=tls)) for _ in range(count)]
        quiet = Watch(self.send("/watch/b"))
        with self.little_memory():
            self.api.put("/tree/a", PAYLOAD).ok()
            self.api.put("/tree/b", "small").ok()
            self.assertEqual(quiet.change()["data"], "small")
            wait_until(lambda: self.metric("payloads_shared_total") == count - 1, "one encoding")
            for watch in watches[::-SAMPLE_STEP]:
                self.assertTrue(watch.change()["data"] == PAYLOAD)
        for watch in watches:
            watch.close()
        wait_until(lambda: self.metric("held_bytes") == 0, "the release of the event")

    def test_http_watchers(self):
        self.start()
        self.check_watchers(RECEIVERS)

    def test_https_watchers(self):
        authority = Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        own = authority.issue("server")
        self.start("http.tls=optional", f"http.tls_certificate={own.pem}",
                   f"http.tls_key={own.key_file}", "http.tls_client_certificates=none")
        self.check_watchers(FEW_RECEIVERS, authority.client_context())

    def publish_to_waiting(self, count):
        self.wait_for_fact(self.leader, "topics", "calls_open", count)
        self.wait_for_fact(self.leader, "topics", "decisions_open", 0)
        self.api.call("topics", "publish", topic="news", data=PAYLOAD).ok()

    def test_http_topic_readers_on_a_follower_and_the_leader(self):
        self.start()
        readers = [self.send("/recipes/topics/read", {"topic": "news", "wait_ms": 60_000}, member)
                   for member in [self.follower, self.leader] * FEW_RECEIVERS]
        with self.little_memory():
            self.publish_to_waiting(len(readers))
            first = Api.finish(readers.pop()).ok()
            self.assertTrue(first.json["messages"][0]["data"] == PAYLOAD)
            for reader in readers[::-SAMPLE_STEP]:
                self.assertTrue(Api.finish(reader).body == first.body)

    @contextlib.contextmanager
    def native_receivers(self, *arguments):
        server = f"127.0.0.1:{self.members.native_ports[self.follower]}"
        process = self.enterContext(subprocess.Popen(
            [os.environ["FANOUT_CLIENT_PROGRAM"], server, str(FEW_RECEIVERS), *arguments],
            stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        with self.little_memory():
            yield
            self.assertEqual(process.communicate(timeout=60)[0].split(),
                             [f"{len(PAYLOAD)}:{zlib.crc32(PAYLOAD.encode())}"] * FEW_RECEIVERS)
        self.assertEqual(self.members.facts(self.follower, "native")["ended_for_cause"], "0")

    def test_native_streams(self):
        self.start()
        with self.native_receivers("stream", "/a"):
            self.wait_for_fact(self.follower, "native", "streams", FEW_RECEIVERS)
            self.api.put("/tree/a", PAYLOAD).ok()

    def test_native_topic_readers(self):
        self.start()
        with self.native_receivers("read", "news"):
            self.publish_to_waiting(FEW_RECEIVERS)

    def test_the_first_waiter_may_delete_a_latch(self):
        self.start()
        self.api.call("sync", "create_latch", name="go", count=1).ok()
        waiters = [self.send("/recipes/sync/wait_latch", {"name": "go", "wait_ms": 60_000})
                   for _ in range(RECEIVERS)]
        self.wait_for_fact(self.leader, "sync", "calls_open", RECEIVERS)
        self.api.call("sync", "count_down", name="go").ok()
        Api.finish(waiters[0]).ok()
        self.api.call("sync", "delete_latch", name="go").ok()
        for waiter in waiters[1:]:
            self.assertEqual(Api.finish(waiter).ok().json["count"], 0)


class HeldBytes(MemoryCase):

    def test_concurrent_publishes_under_a_memory_limit(self):
        self.start(wrapped=dict.fromkeys((1, 2, 3), ["prlimit", f"--data={256 << 20}"]))
        self.api.put("/tree/small", "0").ok()
        body = json.dumps({"topic": "bulk", "messages": [{"data": PAYLOAD[:200_000]}] * 8}).encode()
        publish = functools.partial(self.api.post, "/recipes/topics/publish", body,
                                    {"Content-Type": "application/json"})
        *published, small = together(*[publish] * 60, lambda: self.api.put("/tree/small", "1"))
        small.ok()
        statuses = [response.status for response in published]
        self.assertLessEqual(set(statuses), {200, 507})
        self.assertGreater(statuses.count(200), 10)
        self.assertEqual(self.members.ended(), [])

    def test_a_queue_fills_up_under_a_memory_limit(self):
        self.start(wrapped=dict.fromkeys((1, 2, 3), ["prlimit", f"--data={256 << 20}"]))
        statuses = [self.api.call("queues", "put", queue="q", data=PAYLOAD[:200_000]).status
                    for _ in range(380)]
        self.assertEqual((statuses[0], statuses[-1]), (200, 507))
        for _ in range(20):
            self.api.put("/tree/large", PAYLOAD).ok()
        self.assertEqual(self.members.ended(), [])

    def test_a_client_at_its_share_is_throttled_alone(self):
        self.start("http.max_held_bytes=4MiB", "http.request_timeout=2s")
        padded = json.dumps({"topic": "news", "wait_ms": 60_000}) + " " * 900_000
        request = ("POST", "/recipes/topics/read", padded, {"Content-Type": "application/json"})
        waiting = self.api.start(*request)
        self.wait_for_fact(self.leader, "topics", "calls_open", 1)
        refused = self.api.send(*request)
        self.assertEqual((refused.outcome, refused.json["limit"]), ((429, "throttled"), 4 << 20))
        self.api.call("topics", "publish", topic="news", data=PAYLOAD).ok()
        Api.finish(waiting).ok()
        self.api.send(*request).ok()
        self.api.put("/tree/chunked", iter([PAYLOAD.encode()])).ok()
        wait_until(lambda: self.metric("held_bytes") == 0, "the release of all bodies")

    def test_stalled_watchers_are_closed_and_a_reading_one_is_not(self):
        self.start("http.max_held_bytes=16MiB")
        stalled = [Watch(self.send(f"/watch/n{number}")) for number in range(12)]
        reading = Watch(self.send("/watch/?recursive"))
        for number in range(len(stalled)):
            self.api.put(f"/tree/n{number}", PAYLOAD).ok()
            self.assertEqual(reading.change()["path"], f"/n{number}")
            self.assertLess(self.metric("held_bytes"), 8 << 20)
        self.assertGreater(self.metric("slow_readers_closed_total"), 0)
        self.assertRaises((http.client.IncompleteRead, ConnectionError), stalled[0].change)
        self.assertTrue(stalled[-1].change()["data"] == PAYLOAD)


if __name__ == "__main__":
    main()
