"""Sample data for every recipe, and the clients that keep it alive."""

import contextlib
import itertools
import json
import random
import threading
import time
from collections.abc import Callable

import troupe

LOCKS = "/troupe/locks/"
LONGEST_WAIT_MS = 300_000


class Samples:
    """Each sample client has a session of its own, until `close`."""

    def __init__(self, servers: list[str]) -> None:
        self._servers = servers
        self._clients: list[troupe.Client] = []
        self._stop = threading.Event()
        self._client = self._connect()

    def create(self) -> None:
        self._znodes()
        self._locks()
        self._queues()
        self._topics()
        self._services()
        self._groups()
        self._configuration()
        self._runs()
        self._triggers()
        self._sync()

    def close(self) -> None:
        """Ends the threads. The sessions end with the servers."""
        self._stop.set()

    def _connect(self) -> troupe.Client:
        """Spreads the sessions over the members."""
        first = len(self._clients) % len(self._servers)
        self._clients.append(troupe.connect(self._servers[first:] + self._servers[:first]))
        return self._clients[-1]

    def _repeat(self, interval_s: float, action: Callable[[], object]) -> None:
        """Ignores errors, because the user may stop members or delete the samples."""
        def loop() -> None:
            while not self._stop.wait(interval_s):
                with contextlib.suppress(troupe.Error):
                    action()
        threading.Thread(target=loop, daemon=True).start()

    def _znodes(self) -> None:
        self._client.put("/shop/settings", json.dumps({"currency": "EUR", "open": True}),
                         parents=True)
        self._client.put("/shop/greeting", "Welcome to the shop")
        self._client.put("/shop/logo", bytes(range(96, 160)))
        for name in ("web-1", "web-2"):
            self._connect().create(f"/shop/frontends/{name}", "up", parents=True, ephemeral=True)

    def _locks(self) -> None:
        names = ("migrator", "deployer", "reporter", "backup-1", "backup-2", "reader-1", "reader-2")
        clients = {name: self._connect() for name in names}

        def acquire(name: str, lock: str, kind: str = "exclusive", wait_ms: int = 0) -> None:
            clients[name].recipe("locks").acquire(locks=[{"path": LOCKS + lock, "kind": kind}],
                                                  owner=name, data=name, wait_ms=wait_ms)

        def wait_for(name: str, lock: str, kind: str = "exclusive") -> None:
            """Queues again after a timeout, and after the user has revoked the lock."""
            def queue() -> None:
                # A call that an outage has interrupted may still have its place in the queue.
                claims = clients[name].recipe("locks").claims(path=LOCKS + lock)["claims"]
                if all(claim.get("data") != name for claim in claims):
                    acquire(name, lock, kind, LONGEST_WAIT_MS)
            self._repeat(0.5, queue)

        acquire("migrator", "db/schema")
        acquire("deployer", "deploy")
        acquire("backup-1", "backup-leader", "leader")
        acquire("reader-1", "catalog", "read")
        acquire("reader-2", "catalog", "read")
        clients["reporter"].recipe("locks").acquire_permits(
            path=LOCKS + "licences", count=2, permits=5, owner="reporter", data="reporter")
        wait_for("deployer", "db/schema")
        wait_for("reporter", "deploy")
        wait_for("backup-2", "backup-leader", "leader")

    def _queues(self) -> None:
        mail = self._client.queue("mail")
        mail.put_many(json.dumps({"to": f"{name}@example.invalid", "template": "welcome"})
                      for name in ("ann", "bob", "eve"))
        while messages := mail.take_many(3):
            for message in messages:
                message.nack(reason="550 mailbox unavailable")
        mail.put_many(json.dumps({"to": f"user{number}@example.com", "template": "newsletter"})
                      for number in range(14))
        mail.put("reminder", delay=3600)
        mail.take_many(2, visibility=3600)

        thumbnails = self._client.queue("thumbnails")
        numbers = itertools.count()
        thumbnails.put_many(f"photo-{next(numbers)}.jpg" for _ in range(5))

        def exchange() -> None:
            thumbnails.put(f"photo-{next(numbers)}.jpg")
            for message in thumbnails.take_many(1):
                message.ack()
        self._repeat(1, exchange)

    def _topics(self) -> None:
        orders = self._client.topic("orders")
        numbers = itertools.count(1000)

        def order() -> str:
            return json.dumps({"order": next(numbers), "total": random.randrange(5, 200)})
        orders.publish_many(order() for _ in range(120))
        orders.seek("analytics", 35, create=True)
        self._repeat(1, lambda: orders.publish(order()))
        self._client.topic("cache-invalidations").publish_many(["/products/17", "/products/42"])

        def bill(topic: troupe.Topic = self._connect().topic("orders")) -> None:
            with topic.consumer("billing", name="billing-1", stop=self._stop) as records:
                for _ in records:
                    pass
        self._repeat(0.2, bill)

    def _services(self) -> None:
        client = self._connect()
        web = client.service("web")
        for number, (zone, weight) in enumerate((("a", 3), ("a", 3), ("b", 2), ("b", 1)), 1):
            web.register(f"192.0.2.{number}", 8080, instance_id=f"web-{number}", zone=zone,
                         weight=weight, tags=["canary" if number == 4 else "stable"])
        web.drain("web-2")
        # This instance sends no heartbeats, so its check fails.
        client.recipe("services").register(service="web", id="web-5", address="192.0.2.5",
                                           port=8080, zone="b", check="ttl", interval_ms=500)
        for number in (1, 2):
            client.service("search").register(f"192.0.2.2{number}", 9200,
                                              instance_id=f"search-{number}")

    def _groups(self) -> None:
        self._client.group("crawlers").configure(partitions=12)
        for name in ("crawler-1", "crawler-2", "crawler-3", "crawler-4"):
            client = self._connect()
            joined = client.recipe("groups").join(group="crawlers", member=name,
                                                  data=f"{name}.example.com")
            if name == "crawler-2":
                client.close()
            else:
                self._follow_assignment(client, name, joined["incarnation"])

    def _follow_assignment(self, client: troupe.Client, name: str, incarnation: str) -> None:
        groups = client.recipe("groups")
        member = {"group": "crawlers", "member": name, "incarnation": incarnation}

        def release_revoked() -> None:
            if revoked := groups.assignment(**member)["revoked"]:
                groups.release(grants=revoked, **member)
        self._repeat(1, release_revoked)

    def _configuration(self) -> None:
        config = self._client.config()
        pool = {"host": "db1.example.com", "port": 5432, "pool_size": 10, "timeout_ms": 500}
        changes: dict[str, dict[str, object]] = {
            "Initial settings": {},
            "More connections for the sale": {"pool_size": 50},
            "Move to db2": {"host": "db2.example.com", "ssl": True}}
        for message, change in changes.items():
            pool.update(change)
            config.set("shop/database", json.dumps(pool, indent=2), message=message)
        config.set("shop/log_level", "info", message="Default")
        config.set("shop/checkout", "classic", message="Default")
        config.stage("shop/checkout", "one-page", label="canary", message="Try the new checkout")
        subscriber = self._connect().recipe("config")

        def apply() -> None:
            for name, label in (("web-1", "stable"), ("web-4", "canary")):
                caller = {"key": "shop/checkout", "subscriber": name, "labels": [label]}
                subscriber.acknowledge(revision=subscriber.get(**caller)["revision"], **caller)
        apply()
        self._repeat(5, apply)

    def _triggers(self) -> None:
        self._client.recipe("triggers").define(name="shop-changes", path="/shop/*",
                                               topic="cache-invalidations")
        self._client.put("/shop/greeting", "Welcome to the sale")

    def _sync(self) -> None:
        sync = self._connect().recipe("sync")
        sync.set_barrier(name="maintenance")
        sync.enter(name="training-step", parties=3, member="trainer-1", wait_ms=0)
        sync.create_latch(name="shards-loaded", count=4)
        sync.set_rate_limit(name="mail", rate=30, period_ms=60_000)

        def send_mail() -> None:
            if sync.acquire(name="mail", wait_ms=0)["granted"]:
                sync.add(name="mails-sent")
        self._repeat(1.5, send_mail)

    def _runs(self) -> None:
        tasks = self._client.recipe("tasks")
        tasks.start_run(job="etl", key="first", parameters="outage")
        tasks.start_run(job="nightly-backup", key="first")
        now_ms = int(time.time() * 1000)
        tasks.backfill(job="link-check", from_ms=now_ms - 60_000, until_ms=now_ms, max_active=1)
