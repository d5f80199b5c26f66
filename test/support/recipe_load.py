"""Uses the tree and all nine recipes over HTTP, and checks that each call takes effect once."""

import http.client
import itertools
import json
import threading

from .api import Api
from .case import Worker
from .servers import wait_until

DEADLINE_S = 30
PAUSE_S = 0.05
RETRYABLE = (429, 503, 504)


def expect(actual, wanted, what):
    assert actual == wanted, f"{what}: got {actual}, expected {wanted}"


class Caller:
    """One session. It sends each request to the next member, until a member gives a result."""

    def __init__(self, ensemble, login=None):
        """`login` has the headers that authenticate each request."""
        self._members = itertools.cycle(Api(ensemble.http(n).port, login) for n in ensemble.ports)
        self._keys = itertools.count(1)
        self.headers = {}
        self.headers = {"Troupe-Session": self.post("/sessions", {"timeout_ms": 40_000})["token"]}

    def post(self, path, body, key=None):
        headers = self.headers | ({} if key is None else {"Idempotency-Key": str(key)})
        failures = set()

        def attempt():
            try:
                response = next(self._members).post(path, body, headers)
            except (OSError, http.client.HTTPException) as error:
                return failures.add(repr(error))
            return failures.add(response.body) if response.status in RETRYABLE else response

        try:
            return wait_until(attempt, "a result", DEADLINE_S, PAUSE_S).ok().json
        except AssertionError as error:
            raise AssertionError(f"{path} {body}: {error}; earlier attempts: {failures}") from None

    def call(self, method, /, **parameters):
        return self.post(f"/recipes/{method}", parameters, next(self._keys))

    def post_twice(self, path, body):
        """Repeats the request at another member, as if the first response were lost."""
        key = next(self._keys)
        first, second = (self.post(path, body, key) for _ in range(2))
        expect_same_result(second, first, path)
        return first

    def call_twice(self, method, /, **parameters):
        return self.post_twice(f"/recipes/{method}", parameters)


def without_added_fields(value, other):
    if isinstance(value, dict) and isinstance(other, dict):
        return {name: without_added_fields(value.get(name), other.get(name))
                for name in min(value, other, key=len)}
    if isinstance(value, list) and isinstance(other, list) and len(value) == len(other):
        return list(map(without_added_fields, value, other))
    return value


def expect_same_result(retry, first, path):
    """A member of a newer release may add fields, also to a nested object."""
    expect(without_added_fields(retry, first), without_added_fields(first, retry),
           f"the retry of {path}")


# Each generator below does one checked round of work for each `next`.

def use_tree(caller):
    caller.post_twice("/txn", {"operations": [{"op": "create", "path": "/count"}]})
    for number in itertools.count(1):
        done = caller.post_twice("/txn", {"operations": [{"op": "add", "path": "/count"}]})
        yield expect(done["results"][0]["value"], str(number), "the znode's count")


def use_lock(caller):
    path, previous = "/troupe/locks/load", 0
    while True:
        # Leaders of 0.8.0 and 0.9.0 give a call without an owner different claims.
        lock, = caller.call("locks/acquire", locks=[{"path": path}], owner="load")["locks"]
        token = lock["token"]
        assert int(token) > previous, f"the fencing token {token} follows {previous}"
        previous = int(token)
        yield caller.call("locks/release", path=path, token=token)


def use_scheduler(caller):
    caller.call_twice("tasks/define_job", job={"name": "load", "tasks": [{"name": "work"}]})
    caller.call("tasks/register", worker="w1", jobs=["*"])
    for number in itertools.count():
        run = caller.call_twice("tasks/start_run", job="load", key=str(number))
        expect(run["started"], True, f"the start of run {number}")
        task, = wait_until(
            lambda: caller.call("tasks/poll", worker="w1", wait_ms=1000)["assignments"], "a task")
        expect((task["run"], task["attempt"]), (run["run"], 1), "the assignment")
        report = {name: task[name] for name in ("name", "attempt", "fence")}
        yield caller.call("tasks/report", worker="w1", reports=[report | {"state": "succeeded"}])


def use_queue(caller):
    for number in itertools.count():
        caller.call_twice("queues/put", queue="load", data=str(number))
        taken = caller.call_twice("queues/take", queue="load", max=9, visibility_ms=600_000)
        expect([message["data"] for message in taken["messages"]], [str(number)], "the queue")
        yield caller.call_twice("queues/ack", queue="load", receipt=taken["messages"][0]["receipt"])


def use_topic(caller):
    for number in itertools.count():
        published = caller.call_twice("topics/publish", topic="load", data="x")
        yield expect(published["offsets"], [number], "the topic's offset")


def use_trigger(caller):
    def events_from(offset):
        page = caller.call("topics/read", topic="events", offset=offset, wait_ms=1000)
        return [json.loads(message["data"]) for message in page["messages"]]

    caller.call("topics/configure", topic="events")
    caller.call("triggers/define", name="load", path="/watched/*", topic="events")
    for number in itertools.count():
        path = f"/watched/{number}"
        caller.post_twice("/txn", {"operations": [{"op": "create", "path": path, "parents": True}]})
        events = wait_until(lambda: events_from(number), f"the event of {path}")
        yield expect([event.get("path", event) for event in events], [path], "the rule's events")


def use_counter(caller):
    for number in itertools.count(1):
        yield expect(caller.call_twice("sync/add", name="load")["value"], number, "the counter")


def use_group(caller):
    member = {"group": "load", "member": "ann"}
    for view in itertools.count(1, 2):
        joined = caller.call_twice("groups/join", **member)
        expect(caller.call("groups/describe", group="load")["view"], view, "the group's view")
        yield caller.call("groups/leave", incarnation=joined["incarnation"], **member)


def use_config(caller):
    for number in itertools.count():
        done = caller.call_twice("config/set", key="load", data=str(number),
                                 expected_revision=number)
        yield expect(done["revision"], number + 1, "the key's revision")


def use_discovery(caller):
    for port in itertools.count(1):
        added = caller.call_twice("services/register", service="load", address="127.0.0.1",
                                  port=port)
        expect(caller.call("services/pick", service="load")["port"], port, "the picked port")
        done = caller.call_twice("services/deregister", service="load", id=added["id"])
        yield expect(done["removed"], True, "the deregistration")


USES = (use_tree, use_lock, use_scheduler, use_queue, use_topic, use_trigger, use_counter,
        use_group, use_config, use_discovery)


class RecipeLoad:
    """Runs each of USES in a thread and a session of its own, for the length of a with block."""

    def __init__(self, ensemble, login=None):
        self._login = login
        self._stopping = threading.Event()
        self._rounds = dict.fromkeys(USES, 0)
        self._workers = [Worker(self._run, use, ensemble) for use in USES]

    def _run(self, use, ensemble):
        for _ in use(Caller(ensemble, self._login)):
            self._rounds[use] += 1
            if self._stopping.wait(PAUSE_S):
                return

    def advance(self):
        """Waits until each thread has done a round that began after this call."""
        def has_advanced(use, before):
            for worker in self._workers:
                if worker.error:
                    raise worker.error
            return self._rounds[use] >= before + 2

        for use, before in list(self._rounds.items()):
            wait_until(lambda: has_advanced(use, before), use.__name__, 2 * DEADLINE_S)

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self._stopping.set()
        if kind is None:
            for worker in self._workers:
                worker.finish(2 * DEADLINE_S)
