#!/usr/bin/python3
"""Each library's balancer picks as the server does, follows changes, and outlasts an outage."""

import collections
import signal
from collections.abc import Iterator
from typing import Any

from driver import Command
from proxied import ProxiedCase
from scenario import ScenarioCase, Subject, wait_until
from support.case import main

TTL_MS = 600_000


def balance(driver: Any, service: str) -> Command:
    balancer: Command = driver.send("balance", service=service)
    balancer.next("ready")
    return balancer


def picks(balancer: Command, count: int, **options: Any) -> dict[str, int]:
    """Returns how often each id was picked."""
    return collections.Counter(balancer.send("pick", picks=[options] * count).result())


def await_instances(balancer: Command, *lines: str) -> None:
    wait_until(lambda: balancer.send("instances").result() == list(lines), f"the list {lines}")


class Balancers(ProxiedCase):
    without = ("node",)  # The Node.js library has no balancer.

    def register(self, service: str, instance: str, address: str = "127.0.0.1", load: int = 0,
                 **fields: Any) -> None:
        calls = self.client.recipe("services")
        calls.register(service=service, id=instance, address=address, port=80, ttl_ms=TTL_MS,
                       **fields)
        if load:
            calls.update(service=service, id=instance, load=load)

    def test_keys_map_as_on_the_server(self) -> None:
        def scenario(driver: Any, _: str) -> None:
            balancer = balance(driver, "keyed")
            self.assertEqual(balancer.send("pick", picks=requests).result(), expected)
            balancer.stop()

        # The instance 1 and its zone are overloaded, and the instance 0 has the weight 0.
        for number in range(10):
            self.register("keyed", f"i{number}", weight=number, zone=f"z{number % 2}",
                          load=200 if number == 1 else number, tags=[f"t{number % 3}"])
        canary = {"canary_tag": "t2", "canary_percent": 30}
        filters: list[dict[str, Any]] = [
            {}, {"zone": "z0"}, {"zone": "z1"}, {"zone": "none"}, {"tag": "t1"}, canary,
            {"exclude": ["i1", "i9"]}, {**canary, "zone": "z1"}, {**canary, "tag": "t0"}]
        requests = [{"strategy": "hash", "key": f"ü😀{number}", **options}
                    for number, options in enumerate(filters * 50)]
        expected = [self.client.service("keyed").pick(**request).id for request in requests]
        self.assertEqual(len(set(expected)), 8)
        self.play(scenario)

    def test_strategies(self) -> None:
        def scenario(driver: Any, _: str) -> None:
            balancer = balance(driver, "mixed")
            self.assertEqual(balancer.send("pick", picks=[{}] * 14).result(), list("aabacaa" * 2))
            self.assertEqual(picks(balancer, 30, strategy="round_robin"), dict.fromkeys("abc", 10))
            self.assertEqual(set(picks(balancer, 200, strategy="random")), set("abc"))
            self.assertEqual(set(picks(balancer, 200, strategy="least_loaded")), set("ab"))
            self.assertEqual(picks(balancer, 1, strategy="least_loaded", exclude=["a", "b"]),
                             {"c": 1})
            for invalid in ({"strategy": "hash"}, {"key": "k"}, {"canary_percent": 5}):
                self.assertIn("needs",
                              balancer.send("pick", picks=[invalid]).next("error")["message"])
            balancer.stop()

        for instance, weight, load in (("a", 5, 10), ("b", 1, 1), ("c", 1, 3)):
            self.register("mixed", instance, weight=weight, load=load)
        self.play(scenario)

    def test_changes(self) -> None:
        def scenario(driver: Any, name: str) -> None:
            balancer = balance(driver, name)
            self.assertEqual(balancer.send("pick", picks=[{}]).error(), "no_node")
            self.register(name, "b", "::1")
            self.register(name, "a")
            await_instances(balancer, "a 127.0.0.1:80 available", "b [::1]:80 available")
            self.client.service(name).drain("a")
            await_instances(balancer, "a 127.0.0.1:80 draining", "b [::1]:80 available")
            self.assertEqual(picks(balancer, 4), {"b": 4})
            self.client.service(name).deregister("b")
            await_instances(balancer, "a 127.0.0.1:80 draining")
            self.assertEqual(balancer.send("pick", picks=[{}]).error(), "no_node")
            balancer.stop()

        self.play(scenario)

    def test_pages(self) -> None:
        def scenario(driver: Any, _: str) -> None:
            balancer = balance(driver, "large")
            self.assertEqual(len(balancer.send("instances").result()), 501)
            balancer.stop()

        for number in range(501):
            self.register("large", f"i{number}")
        self.play(scenario)


class BalancerOutages(ScenarioCase):

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.languages = [name for name in cls.languages if name not in Balancers.without]

    def register(self, client: Subject, instance: str) -> None:
        self.cluster.call("services", "register", service=client.name, id=instance,
                          address="127.0.0.1", port=80, ttl_ms=TTL_MS)

    def test_outage_beyond_the_session(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            client.connect_securely(session_timeout_s=4, timeout_s=3).result()
            self.register(client, "old")
            balancer, lock = balance(client, client.name), client.lock()
            yield
            lock.next("lost")
            wait_until(lambda: "the balancer of" in client.log_tail(), "the warning")
            self.assertEqual(picks(balancer, 2), {"old": 2})
            client.pause()  # Only a complete list can then tell it that an instance is gone.
            yield
            self.cluster.call("services", "deregister", service=client.name, id="old")
            self.register(client, "new")
            client.resume()
            await_instances(balancer, "new 127.0.0.1:80 available")
            self.assertEqual(picks(balancer, 2), {"new": 2})

        self.play(scenario, lambda: self.cluster.signal_all(signal.SIGSTOP),
                  self.cluster.restart_all)

    def test_revoked_token(self) -> None:
        def scenario(client: Subject) -> Iterator[None]:
            client.connect_securely(token=token).result()
            balancer = balance(client, client.name)
            yield
            wait_until(lambda: balancer.send("pick", picks=[{}]).error() == "auth_failed",
                       "the end of the updates")

        access = self.cluster.access
        token = access.add_user("balancer", "read,write /")
        self.play(scenario, lambda: (access.troupe("token", "revoke", token), access.sync()))


if __name__ == "__main__":
    main()
