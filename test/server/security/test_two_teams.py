#!/usr/bin/python3
"""Team B and an anonymous client learn and change nothing of team A's, on any port or member.

Team A's objects are called alpha, and go through the recipes' stories of the table in permissions/.
Team B's are called beta. test_permissions.py checks which grant each act needs.
"""

import contextlib
import functools
import itertools
import json
import threading
import unittest

from permissions.recipe_rows import RECIPES
from permissions.rules import (ALL, GIVEN, LIST, NAME, SECRET, SECRET_NUMBER, Call, calls_on,
                               grants_of, resolve)
from permissions.server_rows import WATCH_ALL, WATCHED, ZOOKEEPER_PORT
from permissions.site import NOAUTH, Caller, error_of, read_tree, start_ensemble

from support import servers, wire
from support.access import ANONYMOUS, Access
from support.case import Worker, main
from support.servers import wait_until

FOUR_LETTER_WORDS = "conf cons dirs dump envi gtmk hash isro mntr srvr stat wchc wchp wchs".split()
QUOTA_EXCEEDED = -125
QUOTA_BYTES, FLOOD_ROUNDS, WAITING_CALLS = 1 << 20, 3000, 800
DENIAL = "lacks the permission"
STORIES = [story for story in RECIPES if not story.has_commands]

config, groups, locks, queues, services, tasks, topics, triggers = map(calls_on, (
    "config", "groups", "locks", "queues", "services", "tasks", "topics", "triggers"))
# Team B's worker has free slots, and only team A's fits its job.
OWN_CALLS = [
    config("set", key="beta", data="1"),
    groups("join", group="beta", member="one"),
    locks("acquire", locks=[{"path": "/troupe/locks/beta"}]),
    queues("put", queue="beta", data="1"),
    services("register", service="beta", address="127.0.0.1", port=1),
    topics("publish", topic="beta", data="1"),
    triggers("define", name="beta", path="/beta", queue="beta"),
    tasks("register", worker="beta", jobs=["*"], slots=5),
    tasks("define_job", job={"name": "beta", "tasks": [{"name": "t", "labels": ["gpu"]}]}),
    tasks("start_run", job="beta", key="first"),
]
# What they show while team A's objects exist.
OWN_READS = [tasks("poll", worker="beta"), tasks("describe_run", job="beta", run="{start_run.run}"),
             queues("peek", queue="beta")]
# Calls about an object of team B's that also name one of team A's.
CROSSINGS = [
    config("release", changes=[{"key": key, "data": '"1"'} for key in ("beta", NAME)]),
    locks("acquire", locks=[{"path": f"/troupe/locks/{name}"} for name in ("beta-2", f"{NAME}-2")]),
    *(triggers("define", name="beta-2", path=path, queue="beta")
      for path in (f"/{NAME}", f"/{NAME}/*", f"/troupe/config/{NAME}")),
    *(triggers("define", name="beta-2", path="/beta", **{target: NAME})
      for target in ("queue", "topic", "job")),
    *(tasks("define_job", job={"name": "beta-2", **fields}) for fields in (
        {"tasks": [{"name": "t", "pool": NAME}]},
        {"tasks": [{"name": "t"}], "schedule": "0 0 1 1 *", "follows": [NAME]})),
]


def route_of(call):
    return f"/v1/recipes/{call.component}/{call.method}"


def reads_of(path):
    return [wire.get_children2(path), wire.get_data(path), wire.get_acl(path)]


def writes_of(path):
    return [wire.set_data(path, b"changed"), wire.set_acl(path), wire.create(f"{path}/child"),
            wire.delete(path)]


class TwoTeams(unittest.TestCase):
    """The tests are numbered, because they follow the life of team A's objects."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cleanup = cls.enterClassContext(contextlib.ExitStack())
        cls.ensemble = start_ensemble(cleanup)
        leader = cls.ensemble.leader()
        follower = cls.follower = leader % 3 + 1
        cls.access = Access({number: (member.native_port, member.http_port)
                             for number, member in cls.ensemble.members.items()})
        cls.access.enable()
        cls.ensemble.token = cls.access.admin
        tokens = {"root": cls.access.admin, "anonymous": ANONYMOUS}
        for team in (NAME, "beta"):
            for path in grants_of(team):
                cls.access.api().post(f"/roles/{team}/grant",
                                      {"path": path, "permissions": ["admin"]}).ok()
            tokens[team] = cls.access.add_user(team, f"admin /{team}")

        def client(name, member):
            return Caller(name, cls.ensemble.members[member], cleanup, token=tokens[name])
        cls.admin, cls.owner = client("root", leader), client(NAME, follower)
        cls.admin.zookeeper.ok(wire.auth("digest", servers.SUPER_LOGIN.encode()))
        cls.team_b = [client("beta", member) for member in (leader, follower)]
        cls.outsiders = cls.team_b + [client("anonymous", member) for member in (leader, follower)]
        cls.results = {story.title: {"own_session": cls.owner.session["id"]} for story in STORIES}
        cls.own_results = {}
        for path, data in ((f"/{NAME}", SECRET), (f"/{NAME}/{SECRET}", SECRET), ("/beta", "")):
            cls.admin.send("PUT", f"/v1/tree{path}", data.encode()).ok()

    def setUp(self):
        self.faults = []
        self.addCleanup(lambda: self.faults and self.fail("\n" + "\n".join(self.faults)))

    def judge(self, client, request, reply, denied=True):
        """A reply may repeat team A's name only if the request has it."""
        secrets = [SECRET, str(SECRET_NUMBER), NAME]
        if not denied or any(word in reply and word not in request for word in secrets):
            self.faults.append(f"{client.name} at {client.member.port}: {request[:200]} -> "
                               f"{reply[:300]}")

    def attempt(self, method, target, body=None, must_fail=True, clients=None):
        for client in clients or self.outsiders:
            reply = client.send(method, target, body)
            self.judge(client, f"{method} {target} {body}", f"{reply.status} {reply.text}",
                       reply.status in (401, 403) or not must_fail and reply.status < 300)

    def attempt_on_wire(self, request, must_fail=True):
        for client, ticket in [(client, client.zookeeper.submit(request))
                               for client in self.outsiders]:
            reply = client.zookeeper.wait(ticket)
            denied = error_of(reply) == NOAUTH or not must_fail
            self.judge(client, str(request), repr(reply), denied)

    def attempt_in_shell(self, lines, clients=None):
        """`lines` maps each line to whether it must be denied."""
        for client in clients or self.outsiders:
            for line, must_fail in lines.items():
                output = client.command(line).text
                self.judge(client, line, output, DENIAL in output or not must_fail)

    def calls(self, *parts):
        """Yields each call with its need, its parameters, and the results of its story so far."""
        for story in STORIES:
            results = self.results[story.title]
            for need, act in (row for part in parts for row in getattr(story, part)):
                if isinstance(act, Call):
                    yield need, act, resolve(act.params, results), results

    def live_through(self, part):
        """The outsiders try each call just before team A makes it, so with valid tokens."""
        for need, call, params, results in self.calls(part):
            self.attempt("POST", route_of(call), params, must_fail=need != LIST)
            is_for_all_teams = need != GIVEN and ALL in need
            caller = self.admin if is_for_all_teams else self.owner
            reply = caller.send("POST", route_of(call), params)
            if reply.status >= 300 or "beta" in reply.text:
                self.faults.append(f"team A: {call} -> {reply.text[:300]}")
            results[call.method] = reply.json

    def call_as_team_b(self, calls):
        for call in calls:
            params = resolve(call.params, self.own_results)
            reply = self.team_b[1].send("POST", route_of(call), params).ok()
            self.own_results[call.method] = reply.json
            self.judge(self.team_b[1], route_of(call), reply.text)

    def znodes(self):
        """The data, metadata and ACL of every znode, as the super user reads them."""
        self.admin.zookeeper.ok(wire.sync("/"))
        found = read_tree(self.admin.zookeeper, "/", reads_of)
        del found["/troupe/triggers/.sdk/cursor"]  # A timer advances it, also past a denied write.
        return found

    @contextlib.contextmanager
    def unchanged(self):
        """Yields the znodes once the recipes are at rest, and compares them afterwards."""
        def state():
            return self.znodes() | {path: self.admin.send("GET", path).ok().json
                                    for path in ("/v1/users", "/v1/roles", "/v1/auth")}
        before = wait_until(lambda: (first := state()) == state() and first, "a tree at rest")
        yield [path for path in before if not path.startswith("/v1/")]
        after = state()
        self.faults += [f"{path} has changed: {before.get(path)} -> {after.get(path)}"
                        for path in sorted({*before, *after})
                        if before.get(path) != after.get(path)]

    def test_1_team_a_creates_its_objects_while_the_outsiders_watch(self):
        for _, opcode in ZOOKEEPER_PORT.rows:
            for request in opcode.requests:
                self.attempt_on_wire(request, must_fail=False)
        for path, mode in itertools.product(WATCHED, (0, WATCH_ALL)):
            self.attempt_on_wire(wire.add_watch(path, mode), must_fail=False)
        self.owner.zookeeper.ok(wire.add_watch(f"/{NAME}", WATCH_ALL))
        self.call_as_team_b(OWN_CALLS)
        self.live_through("rows")

    def test_2_no_method_or_znode_operation_changes_the_objects(self):
        with self.unchanged() as paths:
            lines = {}
            for need, call, params, _ in self.calls("rows", "ending"):
                self.attempt("POST", route_of(call), params, must_fail=need != LIST)
                command = f"call {call.component} {call.method} "
                if not any(line.startswith(command) for line in lines):
                    lines[f"{command}'{json.dumps(params)}'"] = need != LIST
            # `call` is slow, so each outsider tries it on one member. HTTP has covered the other.
            self.attempt_in_shell(lines, self.outsiders[1:3])
            for path in paths:
                is_writable = "beta" in path or path.count("/") < 2
                for request in reads_of(path) + ([] if is_writable else writes_of(path)):
                    self.attempt_on_wire(request, must_fail=NAME in path)
            for client in self.team_b:
                for word in FOUR_LETTER_WORDS:
                    self.judge(client, word, servers.four_letter(client.member.address, word))

    def test_3_team_bs_own_objects_do_not_reach_team_as(self):
        with self.unchanged():
            for call in CROSSINGS:
                self.attempt("POST", route_of(call), call.params, clients=self.team_b)
        self.call_as_team_b(OWN_READS)

    def test_4_pages_and_lists_of_all_teams(self):
        for page in ("/troupe/locks", "/troupe/services", "/metrics", "/metrics/zookeeper",
                     "/health", "/v1/quotas", "/v1/recipes"):
            self.attempt("GET", page, must_fail=False)
        self.attempt_in_shell({"ephemerals /": False, "addWatch /": False,
                               "removewatches / -a": False})

    def test_5_streams_and_replays(self):
        for path in ("/", "/troupe", "/troupe/queues", f"/troupe/queues/{NAME}", f"/{NAME}"):
            for query in ("", "?recursive", "?recursive&after=0"):
                self.attempt("GET", f"/v1/watch{path}{query}")
            self.attempt_in_shell({f"watch -r -n 1 {start} {path}": True
                                   for start in ("--contents", "--after 0x0")})
        for path in (f"/troupe/queues/{NAME}", f"/{NAME}"):
            replay = self.access.api(self.owner.token).watch(f"{path}?recursive&after=0")
            with contextlib.closing(replay):
                self.assertEqual(replay.change()["path"], path)

    def test_6_team_a_changes_and_removes_its_objects(self):
        self.live_through("ending")
        self.owner.zookeeper.ok(wire.set_data(f"/{NAME}", SECRET.encode()))
        self.assertTrue(self.owner.zookeeper.settled_events(), "team A's own watch is silent")
        for client in self.outsiders:
            client.zookeeper.ok(wire.sync("/"))
            self.judge(client, "watch events", repr(client.zookeeper.settled_events()))

    def flood_as_team_b(self, stop, cleanup):
        """Starts bounded floods on every port. Each returns the errors that it has got."""
        token = self.team_b[0].token

        def call(member, component, method, **parameters):
            api, errors = self.access.api(token, member), set()
            for _ in range(FLOOD_ROUNDS):
                response = api.call(component, method, data="x" * 20_000, **parameters)
                errors |= {response.outcome} if response.status >= 300 else set()
                if stop.is_set() and errors:
                    break
            return errors

        def pipeline(link):
            errors = set()
            for _ in range(FLOOD_ROUNDS):
                tickets = [link.submit(wire.create("/beta/n-", bytes(2000), flags=2))
                           for _ in range(200)]
                errors |= {link.wait(ticket).err for ticket in tickets} - {0}
                if stop.is_set() and errors:
                    break
            return errors

        floods = []
        for member in self.ensemble.members:
            floods += [Worker(functools.partial(call, member, "queues", "put", queue="beta-q")),
                       Worker(functools.partial(call, member, "topics", "publish", topic="beta-t"))]
            floods += [Worker(pipeline, Caller("beta", self.ensemble.members[member], cleanup,
                                               token=token).zookeeper) for _ in range(4)]
            # These take more than all waiting slots of the member.
            for _ in range(WAITING_CALLS if member == self.follower else 0):
                waiting = self.access.api(token, member).start(
                    "POST", "/recipes/queues/take", {"queue": "beta-idle", "wait_ms": 60_000})
                cleanup.callback(waiting.close)
        return floods

    def test_9_team_a_gets_no_error_beside_team_bs_floods_and_full_quotas(self):
        self.ensemble.wait()
        # The default retention of a topic that is created under a quota would not fill it.
        self.access.api().call("topics", "configure", topic="beta-t").ok()
        patterns = ["/beta*", "/troupe/queues/beta*", "/troupe/topics/beta*"]
        for pattern in patterns:
            self.access.troupe("quota-set", pattern, "--hard-bytes", QUOTA_BYTES)

        def usage(token=self.team_b[0].token):
            rows = json.loads(self.access.troupe("--json", "quota", token=token).stdout)["quotas"]
            return {row["name"]: row["bytes"] for row in rows}

        self.assertEqual((list(usage()), usage(self.owner.token)), (patterns, {}))
        stop, api = threading.Event(), self.access.api(self.owner.token, self.follower)
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(stop.set)
            floods = self.flood_as_team_b(stop, cleanup)
            wait_until(lambda: min(usage().values()) > QUOTA_BYTES - 50_000, "full quotas")
            session, queue = api.session(timeout_ms=60_000), f"{NAME}-calm"
            for number in range(30):
                waiting = api.start("POST", "/recipes/queues/take",
                                    {"queue": queue, "wait_ms": 20_000})
                api.call("queues", "put", queue=queue, data=SECRET).ok()
                receipt = api.finish(waiting).ok().json["messages"][0]["receipt"]
                api.call("queues", "ack", queue=queue, receipt=receipt).ok()
                api.call("topics", "publish", topic=queue, data=SECRET).ok()
                lock = f"/troupe/locks/{queue}"
                session.call("locks", "release", path=lock, token=session.acquire(lock).token).ok()
                self.owner.zookeeper.ok(wire.create(f"/{NAME}/calm-{number}", bytes(2000)))
            stop.set()
            self.assertEqual(set().union(*(flood.finish(60) for flood in floods)),
                             {(507, "quota_exceeded"), QUOTA_EXCEEDED})
        full = usage()
        self.assertLessEqual(max(full[pattern] for pattern in patterns[1:]), QUOTA_BYTES)
        # Each member derives the usage again, from its files.
        self.ensemble.wait_until_durable()
        for member in self.ensemble.running:
            self.ensemble.end(member)
        self.ensemble.start_all()
        wait_until(lambda: usage() == full, "the same usage")


if __name__ == "__main__":
    main()
