"""The waiting calls that grant something to a session. A new one needs a row in `CALLS`.

Each kind of thing has a class that acts as the rival of the client under test. The rival uses none
of the libraries, and its session lasts for the whole test.
"""

import dataclasses

from scenario import LONG_VISIBILITY_MS, wait_until

WAIT_MS = 25_000
HTTP = ("python", "aio", "java", "go", "node")
NATIVE = ("cpp", "cpp-leases", "command")


class Rival:
    """`take` waits for the thing and returns a number that grows with each grant of it."""

    def __init__(self, api, name):
        self.api, self.name = api.session(600_000), name

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def until(self, field, component, method, /, **parameters):
        """Repeats a waiting call until its result has a true `field`, and returns that result."""
        def attempt():
            response = self.api.call(component, method, wait_ms=WAIT_MS, **parameters)
            return response.status < 300 and response.json[field] and response.json
        return wait_until(attempt, f"the rival's {method} of {self.name}")

    def begin(self):
        """Makes the client's call wait."""
        self.take()

    def number_in(self, event):
        return int(event["token"])


class Lock(Rival):
    kind = "exclusive"

    @property
    def path(self):
        return f"/troupe/locks/{self.name}"

    def fields(self):
        return {"path": self.path, "data": ""}

    def take(self):
        self.token = self.until("locks", "locks", "acquire", owner="rival",
                                locks=[{"path": self.path, "kind": self.kind}])["locks"][0]["token"]
        return int(self.token)

    def release(self):
        self.call("locks", "release", path=self.path, token=self.token)

    def has_waiter(self, _):
        return len(self.api.claims(self.path)) == 2


class Election(Lock):
    kind = "leader"


class Semaphore(Lock):

    def fields(self):
        return super().fields() | {"count": 1, "permits": 1, "wait_ms": 300_000}

    def take(self):
        self.token = self.until("locks", "locks", "acquire_permits", path=self.path, count=1,
                                permits=1, owner="rival")["locks"][0]["token"]
        return int(self.token)

    def release(self):
        self.call("locks", "release_permits", path=self.path, token=self.token)

    def has_waiter(self, _):
        line = self.api.get(f"/tree{self.path}/locks?children")  # Curator's layout
        return line.status == 200 and line.json["children"]


class Partition(Rival):

    def fields(self):
        return {"group": self.name}

    def begin(self):
        self.call("groups", "configure", group=self.name, partitions=1)
        self.take()

    def take(self):
        self.member = {"group": self.name, "member": "rival"}
        self.member["incarnation"] = self.call("groups", "join", **self.member)["incarnation"]
        owned = wait_until(lambda: self.call("groups", "assignment", **self.member)["owned"],
                           f"the rival's partition of {self.name}")
        return int(owned[0]["token"])

    def release(self):
        self.call("groups", "leave", **self.member)

    def has_waiter(self, _):
        return len(self.call("groups", "describe", group=self.name)["members"]) == 2


class Message(Rival):

    def fields(self):
        return {"queue": self.name, "visibility_ms": LONG_VISIBILITY_MS}

    def begin(self):
        self.call("queues", "put", queue=self.name, data="only")
        self.take()

    def take(self):
        self.message, = self.until("messages", "queues", "take", **self.fields())["messages"]
        return self.message["deliveries"]

    def release(self):
        self.call("queues", "nack", queue=self.name, receipt=self.message["receipt"], delay_ms=0)

    def has_waiter(self, requests):
        return any(f'"{self.name}"'.encode() in chunk for chunk in requests)

    def number_in(self, event):
        return event["deliveries"]


class TopicGroup(Rival):

    def fields(self):
        return {"topic": self.name, "group": "only"}

    def begin(self):
        self.call("topics", "publish", topic=self.name, data="only")
        self.take()

    def take(self):
        self.token = self.until("active", "topics", "join", **self.fields())["token"]
        return int(self.token)

    def release(self):
        self.call("topics", "leave", token=self.token, **self.fields())

    has_waiter = Message.has_waiter


class Generation(Rival):
    """The client's turn in a double barrier begins when the rival enters."""

    def fields(self):
        return {"barrier": self.name}

    def begin(self):
        self.generation = 0

    def take(self):
        self.until("left", "sync", "leave", name=self.name, generation=self.generation)
        return self.generation

    def release(self):
        self.generation = self.call("sync", "enter", name=self.name, parties=2)["generation"]

    def has_waiter(self, _):
        return self.call("sync", "get_double_barrier", name=self.name)["members"] == 1


@dataclasses.dataclass(frozen=True)
class Call:
    op: str
    rival: type[Rival]
    clients: tuple[str, ...]
    event: str = "held"  # It reports the grant.
    fields: dict = dataclasses.field(default_factory=dict)


CALLS = (
    Call("lock", Lock, HTTP + NATIVE),
    Call("elect", Election, HTTP + NATIVE),
    Call("permits", Semaphore, (*HTTP, "cpp", "cpp-leases")),
    Call("singleton", Election, ("cpp",)),
    Call("partitions", Partition, (*HTTP, "cpp", "command")),
    Call("take", Message, HTTP, fields={"release_with_session": True, "wait_ms": 300_000}),
    Call("consume", Message, HTTP, "message"),
    Call("subscribe", TopicGroup, ("python", "java", "go", "node"), "record"),
    Call("enter", Generation, ("python",)),
)
