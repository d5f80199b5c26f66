"""The loads of `./dev bench neighbours`. Each prepares its state and registers its clients."""

import contextlib
import dataclasses
import json
import uuid
from collections.abc import Callable
from typing import Any

from support.api import Api
from support.heavy_clients import HeavyClients, open_watches, read_all
from support.http import Http
from support.servers import wait_until
from support.servers import Server

from .http_api import Figures
from .session import CREATE, Session, create_record
from .single import figure
from .workloads import run_load

MESSAGE = "m" * 200_000
VALUE = "v" * 900_000
LONG_MS = 3_600_000
WAIT_MS = 120_000


class Scene(contextlib.ExitStack):
    """What a load works with. All its clients use the leader."""

    def __init__(self, leader: Server, http_port: int, seconds: float, scale: float) -> None:
        super().__init__()
        self.leader, self.seconds, self._scale = leader, seconds, scale
        self.api = Api(http_port)
        self.clients = self.enter_context(HeavyClients([http_port]))
        self.figures: Figures = []

    def scaled(self, count: int) -> int:
        return max(1, round(count * self._scale))

    def prepare(self, method: str, api: Any = None, /, **parameters: object) -> Any:
        return (api or self.api).post(f"/recipes/{method}", parameters).ok().json

    def put_many(self, count: int, **message: Any) -> None:
        for _ in range(self.scaled(count // 500)):
            self.prepare("queues/put", queue="heavy", messages=[{"data": "x", **message}] * 500)

    def waiting_calls(self, method: str, calls: list[dict[str, Any]]) -> list[Any]:
        """Returns the connections when all these calls wait."""
        def waiting() -> int:
            components = Http(self.api.port).json("/status")["components"]
            return next(int(c["facts"]["api_waiting"]) for c in components if c["name"] == "http")

        before = waiting()
        connections = [self.enter_context(contextlib.closing(self.api.start(
            "POST", f"/recipes/{method}", {**call, "wait_ms": WAIT_MS}))) for call in calls]
        wait_until(lambda: waiting() >= before + len(calls), f"the calls of {method} to wait")
        return connections

    def receive_value(self, connections: list[Any], wanted: int) -> None:
        self.clients.once(lambda: self.figures.append(figure(
            "receivers without the value", wanted - read_all(connections, len(VALUE)), "", 0)))


def watchers(scene: Scene) -> None:
    """one write of 900 kB with 700 HTTP watchers"""
    count = scene.scaled(700)
    scene.receive_value(scene.enter_context(open_watches(scene.api, "/a", count)), count)
    scene.clients.once(lambda: scene.clients.post(
        "/txn", {"operations": [{"op": "create", "path": "/a", "data": VALUE}]}))


def readers(scene: Scene) -> None:
    """one message of 900 kB for 700 waiting readers of a topic"""
    scene.prepare("topics/configure", topic="heavy")
    calls = [{"topic": "heavy"}] * scene.scaled(700)
    scene.receive_value(scene.waiting_calls("topics/read", calls), len(calls))
    scene.clients.once(lambda: scene.clients.call("topics/publish", topic="heavy", data=VALUE))


def write_pipelined(server: Server, seconds: float, outstanding: int) -> float:
    return float(run_load(server, ("write", "--connections", 8, "--outstanding", outstanding),
                          warm_up=0, duration=seconds, keys=64, keep=True)["per_second"])


def writers(scene: Scene) -> None:
    """8 connections with 1,000 writes in flight each"""
    scene.clients.once(lambda: scene.figures.append(figure(
        "pipelined writes", write_pipelined(scene.leader, scene.seconds, scene.scaled(1000)),
        "/s")))


def keyed_calls(scene: Scene) -> None:
    """keyed calls that pass messages of 200 kB through a queue, and that define jobs"""
    def keyed(method: str, **parameters: object) -> Any:
        return scene.clients.post(f"/recipes/{method}", parameters,
                                  {"Idempotency-Key": str(uuid.uuid4())})

    def work() -> None:
        for number in range(scene.scaled(50)):
            keyed("tasks/define_job", job={"name": "heavy", "tasks": [{"name": f"t{number}"}]})
            keyed("queues/put", queue="heavy", data=MESSAGE)
            for message in (keyed("queues/take", queue="heavy") or {}).get("messages", ()):
                keyed("queues/ack", queue="heavy", receipt=message["receipt"])

    scene.clients.repeat(work, 2)


def publishers(scene: Scene) -> None:
    """16 publishers of 200 kB"""
    scene.clients.flood(scene.scaled(16), "topics/publish", topic="heavy", data=MESSAGE)


def batches(scene: Scene, threads: int = 4) -> None:
    """4 publishers of batches of 1.6 MB"""
    scene.clients.flood(scene.scaled(threads), "topics/publish", topic="heavy",
                        messages=[{"data": MESSAGE}] * 8)


def full_queue(scene: Scene) -> None:
    """puts into a queue until a tree of 16 MiB refuses even the smallest message"""
    def fill() -> None:
        for size in (200_000, 10_000, 500, 1):
            while scene.clients.call("queues/put", queue="heavy", data=MESSAGE[:size]):
                pass

    scene.clients.repeat(fill)


def low_memory(scene: Scene) -> None:
    """60 publishers of 1.6 MB and puts of 200 kB, on members with 256 MiB"""
    batches(scene, 60)
    scene.clients.flood(1, "queues/put", queue="heavy", data=MESSAGE)


def instances(scene: Scene) -> None:
    """lists of 10,000 service instances"""
    scene.api.put("/tree/troupe/services/heavy?parents").ok()
    for batch in range(scene.scaled(100)):
        scene.api.txn(*({"op": "create", "path": f"/troupe/services/heavy/{port}",
                         "data": json.dumps({"address": "127.0.0.1", "port": port})}
                        for port in range(100 * batch + 1, 100 * batch + 101))).ok()
    scene.clients.flood(1, "services/list", service="heavy")


def group(scene: Scene) -> None:
    """a join of a group whose other 499 members wait for their assignment"""
    session = scene.api.session(LONG_MS)
    scene.prepare("groups/configure", group="heavy", settle_ms=60_000)
    members = [{"group": "heavy", "member": f"m{number}"} for number in range(scene.scaled(499))]
    for member in members:
        member["incarnation"] = scene.prepare("groups/join", session, **member)["incarnation"]
    scene.prepare("groups/configure", group="heavy", partitions=1024, settle_ms=0)
    for member in members:
        member["etag"] = scene.prepare("groups/assignment", **member)["etag"]
    scene.waiting_calls("groups/assignment", members)
    scene.clients.once(lambda: scene.clients.post(
        "/recipes/groups/join", {"group": "heavy", "member": "last"}, session.headers))


def session_ends(scene: Scene) -> None:
    """sessions that end while another consumer holds 50,000 messages"""
    def take_and_end() -> None:
        session = scene.api.session()
        scene.clients.post("/recipes/queues/take", {"queue": "heavy", "release_with_session": True},
                           session.headers)
        session.delete("/sessions").ok()

    scene.put_many(50_000)
    while scene.prepare("queues/take", queue="heavy", max=500, visibility_ms=LONG_MS)["messages"]:
        pass
    scene.put_many(500)
    scene.clients.repeat(take_and_end)


def children(scene: Scene) -> None:
    """the first page of 1.5 million children"""
    session = Session(scene.leader.port).await_open()
    scene.callback(session.disconnect)
    session.call(CREATE, create_record(b"/wide"))
    for batch in range(scene.scaled(1500)):
        session.create_all((b"/wide/%d-%d" % (number, batch) for number in range(1000)), 0)
    scene.clients.repeat(lambda: scene.api.get("/tree/wide?children").ok())


def idle_state(scene: Scene) -> None:
    """an idle backlog of 20,000 messages with a TTL, and 100 trigger rules"""
    scene.put_many(20_000, ttl_ms=LONG_MS)
    for number in range(scene.scaled(100)):
        scene.prepare("triggers/define", name=f"r{number}", path=f"/r{number}/*", queue="events")


def large_ack(scene: Scene) -> None:
    """one ack of 30 messages, each with a successor of 200 kB in its group"""
    for number in range(scene.scaled(30)):
        scene.prepare("queues/put", queue="heavy",
                      messages=[{"data": data, "group": str(number)} for data in ("x", MESSAGE)])
    taken = scene.prepare("queues/take", queue="heavy", max=30)["messages"]
    scene.clients.once(lambda: scene.clients.call(
        "queues/ack", queue="heavy", receipts=[message["receipt"] for message in taken]))


def rate_limit(scene: Scene) -> None:
    """20 waiters for a rate limit of 5 tokens a second"""
    scene.prepare("sync/set_rate_limit", name="heavy", rate=5)
    for threads, tokens in ((19, 1), (1, 5)):
        scene.clients.flood(scene.scaled(threads), "sync/acquire", name="heavy", tokens=tokens,
                            wait_ms=scene.scaled(1000))


@dataclasses.dataclass(frozen=True)
class Load:
    prepare: Callable[[Scene], None]
    options: dict[str, str] = dataclasses.field(default_factory=dict)
    # The limit on each member's data segment.
    memory_cap_bytes: int | None = None
    # The target for the growth of a member's resident memory.
    max_growth_mb: int | None = None
    # The data of each call, if the load is a steady stream of equal large writes.
    payload_bytes: int = 0


LOADS = {load.prepare.__name__.replace("_", "-"): load for load in (
    Load(watchers, max_growth_mb=50),
    Load(readers, {"topics.max_message_bytes": "1000KiB"}, max_growth_mb=50),
    Load(writers), Load(keyed_calls), Load(publishers, payload_bytes=len(MESSAGE)),
    Load(batches, payload_bytes=8 * len(MESSAGE)),
    Load(full_queue, {"tree.max_bytes": "16MiB"}), Load(low_memory, memory_cap_bytes=256 << 20),
    Load(instances), Load(group), Load(session_ends), Load(children), Load(idle_state),
    Load(large_ack), Load(rate_limit))}
