#!/usr/bin/python3
"""Gives every client library one URL: a load balancer, a proxy, or a name with three addresses."""

import contextlib
import functools
import queue
import re
import signal
import socket

from network import ADDRESSES, BARE_HAPROXY, Hosts, forward, start_haproxy
from scenario import ScenarioCase, wait_until
from support import programs
from support.case import main
from support.ports import free_port
from support.python_package import CuttingProxy

SESSION_S = 6
MAX_WAIT_MS = 300_000  # The limit of other recipes' calls.


@programs.needs("haproxy")
class FailoverCase(ScenarioCase):

    def setUp(self):
        super().setUp()
        self.port = free_port()

    def connect(self, client, url, **options):
        ca = self.cluster.ca if url.startswith("https:") else ""
        client.connect([url], token=self.cluster.token, ca=ca, **options).result()

    def freeze_each_member(self, url):
        """Each client keeps its lock and its ephemeral znode, and its watch misses nothing."""
        ensemble = self.cluster.ensemble

        def scenario(client):
            self.connect(client, url, session_timeout_s=SESSION_S, timeout_s=12)
            watch, holder = client.watch(), client.lock()
            ephemeral = client.create(f"{client.root}-alive", ephemeral=True).result()
            for _ in ensemble.members:
                yield
                with self.assertRaises(queue.Empty, msg="the lock is lost"):
                    holder.events.get(timeout=SESSION_S + 1)
                yield
                client.write(holder).result()
                self.assertEqual(watch.next("change")["path"],
                                 max(self.cluster.children(client.root)))
                self.assertIsNotNone(self.cluster.owner(ephemeral))

        self.play(scenario, *(
            fault for number in ensemble.members for fault in (
                functools.partial(ensemble.send, number, signal.SIGSTOP), self.cluster.repair)))


class Balancer(FailoverCase):

    def test_a_frozen_member_costs_no_session(self):
        members = "".join(f"  server m{each} 127.0.0.1:{each}\n" for each in self.cluster.ports())
        start_haproxy(self, f"{BARE_HAPROXY}listen all\n  bind 127.0.0.1:{self.port}\n"
                            f"  balance roundrobin\n{members}", "127.0.0.1", self.port)
        self.freeze_each_member(f"https://127.0.0.1:{self.port}")

    def test_a_slow_call_gets_the_whole_timeout(self):
        """The proxy delays each copy of a call for over two thirds of the timeout."""
        start_haproxy(self, f"""{BARE_HAPROXY}
frontend slow
  bind 127.0.0.1:{self.port}
  mode http
  default_backend one
backend one
  mode http
  tcp-request inspect-delay 8200ms
  tcp-request content accept if !{{ path_end /slow /put }} || WAIT_END
  server member 127.0.0.1:{self.cluster.ports()[0]}
""", "127.0.0.1", self.port)
        self.cluster.api.put("/tree/slow").ok()

        def scenario(client):
            self.connect(client, f"http://127.0.0.1:{self.port}", timeout_s=12)
            read, write = client.send("get", path="/slow"), client.put("once")
            read.result()
            write.result()
            self.assertEqual(self.cluster.backlog(client.name), {"ready": 1})

        self.play(scenario)


class Waiters(FailoverCase):
    """Each client waits for a lock, an election and a semaphore, which a rival holds."""

    def hold(self, client):
        """Returns the session of the rival."""
        rival = self.cluster.api.session(timeout_ms=40_000)
        rival.acquire(client.lock_path).ok()
        rival.call("locks", "acquire",
                   locks=[{"path": client.election_path, "kind": "leader"}]).ok()
        rival.call("locks", "acquire_permits", path=f"{client.lock_path}-pool", permits=1,
                   count=1).ok()
        return rival

    def places(self, client):
        """The znodes of the claims. A waiter that queues again gets a new one."""
        return [claim["node"]
                for path in (client.lock_path, client.election_path, f"{client.lock_path}-pool")
                for lock in self.cluster.call("locks", "list", path=path)["locks"]
                for claim in lock["claims"]]

    def queue_up(self, client, wait_ms=3_600_000):
        waiters = [client.send("lock", path=client.lock_path),
                   client.send("elect", path=client.election_path, data=""),
                   client.send("permits", path=f"{client.lock_path}-pool", permits=1, count=1,
                               data="", wait_ms=wait_ms)]
        wait_until(lambda: len(self.places(client)) == 6, "the claims of the waiters")
        return waiters, self.places(client)

    def hand_over(self, client, rival, waiters, places):
        self.assertEqual(self.places(client), places)
        rival.delete("/sessions").ok()
        for waiter in waiters:
            waiter.next("held")

    def test_a_long_wait_keeps_its_place_on_new_connections(self):
        """A library renews a long wait after three timeouts."""
        def scenario(client):
            def waits():
                return [int(found[1]) for chunk in proxy.requests.copy() if b'"owner"' in chunk
                        and (found := re.search(rb'"wait_ms": ?(-?\d+)', chunk))]

            proxy = self.enterContext(contextlib.closing(CuttingProxy(self.cluster.ports()[0])))
            proxy.requests = []
            self.connect(client, proxy.url, session_timeout_s=SESSION_S, timeout_s=3)
            rival = self.hold(client)
            waiters, places = self.queue_up(client)
            wait_until(lambda: len(waits()) >= 9, "two renewals of each wait")
            self.assertEqual([each for each in waits() if 0 <= each <= MAX_WAIT_MS], [])
            self.hand_over(client, rival, waiters, places)

        self.play(scenario)

    def test_an_idle_limit_of_30_s_costs_no_place(self):
        forward(self, "127.0.0.1", self.port, self.cluster.ports()[0],
                "  mode http\n  timeout client 30s\n  timeout server 30s\n")

        def scenario(client):
            self.connect(client, f"http://127.0.0.1:{self.port}")
            rival = self.hold(client)
            waiters, places = self.queue_up(client, wait_ms=200_000)
            for _ in range(4):
                self.assertRaises(queue.Empty, waiters[-1].events.get, timeout=15)
                rival.post("/sessions/keepalive").ok()
            self.hand_over(client, rival, waiters, places)

        self.play(scenario)

    def test_a_stall_of_the_only_server_costs_no_place(self):
        proxy = forward(self, "127.0.0.1", self.port, self.cluster.ports()[0])

        def scenario(client):
            self.connect(client, f"http://127.0.0.1:{self.port}", timeout_s=4)
            rival = self.hold(client)
            waiters, places = self.queue_up(client)
            yield
            self.assertEqual(client.send("get", path=client.root).error(), "unavailable")
            yield
            client.create(f"{client.root}/after").result()
            self.hand_over(client, rival, waiters, places)

        self.play(scenario, lambda: proxy.send_signal(signal.SIGSTOP),
                  lambda: proxy.send_signal(signal.SIGCONT))


class Name(FailoverCase):

    def setUp(self):
        super().setUp()
        self.hosts = Hosts(self)
        self.launcher = self.hosts.launcher

    def test_a_frozen_member_costs_no_session(self):
        for address, member_port in zip(ADDRESSES, self.cluster.ports()):
            forward(self, address, self.port, member_port)
        self.freeze_each_member(f"https://localhost:{self.port}")

    def test_only_the_last_address_answers(self):
        """The first drops SYNs, because its backlog is full. The second refuses them."""
        self.enterContext(socket.create_server((ADDRESSES[0], self.port), backlog=0))
        self.enterContext(socket.create_connection((ADDRESSES[0], self.port)))
        forward(self, ADDRESSES[2], self.port, self.cluster.ports()[0])
        self.play(lambda client: self.connect(client, f"https://localhost:{self.port}",
                                              timeout_s=12))

    def test_tls_verifies_the_host_of_the_url(self):
        forward(self, ADDRESSES[1], self.port, self.cluster.ports()[0])

        def scenario(client):
            by_address = client.connect([f"https://{ADDRESSES[1]}:{self.port}"], ca=self.cluster.ca)
            self.assertEqual(by_address.error(), "tls_error")
            self.connect(client, f"https://localhost:{self.port}")

        self.play(scenario)

    def test_the_name_moves_and_stays_in_the_host_header(self):
        """The last address always refuses connections."""
        rules = ("  mode http\n"
                 f"  http-request deny unless {{ req.hdr(host) -m str localhost:{self.port} }}\n")
        old, _ = (forward(self, address, self.port, self.cluster.ports()[0], rules)
                  for address in ADDRESSES[:2])
        self.hosts.resolve_to(ADDRESSES[0])

        def move():
            self.hosts.resolve_to(ADDRESSES[2], ADDRESSES[1])
            old.send_signal(signal.SIGSTOP)

        def scenario(client):
            self.connect(client, f"http://localhost:{self.port}", timeout_s=18)
            yield
            path = client.create(f"{client.root}/once-", sequential=True).result()
            self.assertEqual(self.cluster.children(client.root), [path])

        self.play(scenario, move)


if __name__ == "__main__":
    main()
