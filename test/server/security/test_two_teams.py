#!/usr/bin/python3
"""Team B and an anonymous client obtain and change nothing of team A's, on any port or member.

The server's recipe schemas, OpenAPI document and index pages, and the protocols' sources, say which
cases must exist. Each request also succeeds for its rightful caller, so none is merely malformed.
"""

import base64
import contextlib
import functools
import hashlib
import http.client
import json
import pathlib
import re
import subprocess
import threading
import unittest

from two_teams import NAME, SECRET, SECRET_NUMBER, tree_cases
from two_teams.recipe_cases import CROSSINGS, LIVES, OWN_CALLS, OWN_READS, grants_of, resolve
from two_teams.route_cases import ADMIN, ANYONE, OWNER, ROUTES, TRANSFER, WATCH, Route

from support import keeper, servers, wire
from support.access import ANONYMOUS, Access
from support.api import DEADLINE_S, Response
from support.case import Worker, main
from support.ensemble import Ensemble
from support.secure import environment
from support.servers import wait_until

SUPER_LOGIN = b"super:test"
SUPER_ID = "super:" + base64.b64encode(hashlib.sha1(SUPER_LOGIN).digest()).decode()
FOUR_LETTER_WORDS = "conf cons dirs dump envi gtmk hash isro mntr srvr stat wchc wchp wchs".split()
NOAUTH, QUOTA_EXCEEDED = -102, -125
QUOTA_BYTES, FLOOD_ROUNDS, WAITING_CALLS = 1 << 20, 3000, 800
DENIAL = "lacks the permission"


class Client:
    """One caller's sessions on the HTTP port and the ZooKeeper port of one member."""

    def __init__(self, ensemble, member, name, token, cleanup):
        self.name, self.member, self.token = f"{name} on member {member}", member, token
        self.port = ensemble.members[member].http_port
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self._http = http.client.HTTPConnection("127.0.0.1", self.port, timeout=DEADLINE_S)
        cleanup.callback(self._http.close)
        self.open_session()
        self.zookeeper = wire.Wire.open(ensemble.address(member), 600_000)
        cleanup.callback(self.zookeeper.drop)
        if token:
            self.zookeeper.ok(wire.auth("digest", f"{name}:{token}".encode()))

    def open_session(self):
        self.headers.pop("Troupe-Session", None)
        self.session = self.send("POST", "/v1/sessions", {"timeout_ms": 600_000}).ok().json
        self.headers["Troupe-Session"] = self.session["token"]

    def send(self, method, target, body=None):
        """An anonymous client may not continue a session, so it names one only if it must."""
        if not self.token:
            response = self._exchange(method, target, body, {})
            if response.status != 400:
                return response
        return self._exchange(method, target, body, dict(self.headers))

    def _exchange(self, method, target, body, headers):
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        self._http.request(method, target, body, headers)
        response = Response(self._http.getresponse())
        if (method, target) == ("DELETE", "/v1/sessions"):
            self.open_session()
        return response


def error_of(reply):
    """A multi has its errors in the results."""
    return reply.err or (NOAUTH if re.search(rf"{NOAUTH}\b", repr(reply.value)) else 0)


def fill(text, values):
    return re.sub(r"\{(\w+)\}", lambda found: str(values.get(found[1], found[0])), text)


class TwoTeams(unittest.TestCase):
    """The tests are numbered, because they follow the life of team A's objects."""

    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cleanup = cls.enterClassContext(contextlib.ExitStack())
        cls.ensemble = cls.start_ensemble(cleanup)
        leader = cls.ensemble.leader()
        follower = leader % 3 + 1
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
            return Client(cls.ensemble, member, name, tokens[name], cleanup)
        cls.admin, cls.owner = client("root", leader), client(NAME, follower)
        cls.admin.zookeeper.ok(wire.auth("digest", SUPER_LOGIN))
        cls.team_b = [client("beta", member) for member in (leader, follower)]
        cls.outsiders = cls.team_b + [client("anonymous", member) for member in (leader, follower)]
        cls.recipes = cls.admin.send("GET", "/v1/recipes").ok().json["recipes"]
        cls.results = {recipe["type"]: {"session": cls.owner.session} for recipe in cls.recipes}
        cls.own_results = {}
        cls.values = {"folder": cls.ensemble.folder}
        for path, data in ((f"/{NAME}", SECRET), (f"/{NAME}/{SECRET}", SECRET), ("/beta", "")):
            cls.admin.send("PUT", f"/v1/tree{path}", data.encode()).ok()

    @staticmethod
    def start_ensemble(cleanup):
        ensemble = Ensemble(settings=[
            "sessions.timeout.max=10m", "tree.reap_interval=1h", "broadcast.reconfig=true",
            "locks.token_key_file=./lock.key", f"clients.super_digest={SUPER_ID}",
            f"native.super_digest={SUPER_ID}", "tree.extended_types=true",
            "tree.enforce_quota=true", "http.idle_timeout=10m",
            "clients.keeper_extensions=true",
            # The clients keep their connections for minutes, also if a busy machine stalls.
            "broadcast.sync_limit=10s", "peers.silence=10s"])
        cleanup.callback(ensemble.remove)
        pathlib.Path(ensemble.folder, "lock.key").write_text("k" * 64)
        file = ensemble.files[1]
        file.write_text(file.read_text().replace("plugins: [", "plugins: [ barrier,")
                        + "  meetings: { type: recipe.barrier, mount: /troupe/meetings }\n")
        ensemble.start_all()
        return ensemble

    def setUp(self):
        self.faults = []
        self.addCleanup(lambda: self.faults and self.fail("\n" + "\n".join(self.faults)))

    def judge(self, client, request, reply, denied=True):
        """A reply may repeat team A's name only if the request has it."""
        secrets = [SECRET, str(SECRET_NUMBER), NAME]
        if not denied or any(word in reply and word not in request for word in secrets):
            self.faults.append(f"{client.name}: {request[:200]} -> {reply[:300]}")

    def attempt(self, method, target, body=None, must_fail=True, clients=None):
        for client in clients or self.outsiders:
            response = client.send(method, target, body)
            self.judge(client, f"{method} {target} {body}",
                       f"{response.status} {response.body.decode(errors='replace')}",
                       response.status in (401, 403) or not must_fail and response.status < 300)

    def attempt_on_wire(self, request, must_fail=True):
        for client, ticket in [(client, client.zookeeper.submit(request))
                               for client in self.outsiders]:
            reply = client.zookeeper.wait(ticket)
            denied = error_of(reply) == NOAUTH or not must_fail
            self.judge(client, str(request), repr(reply), denied)

    def attempt_before_the_owner(self, cases):
        for requests in cases.values():
            for request in requests:
                self.attempt_on_wire(request)
                self.assertEqual(error_of(self.owner.zookeeper.call(request)), 0, request)

    def shell(self, client, lines):
        """Returns the output of each line."""
        done = subprocess.run(
            [servers.troupe_program(), "shell"], text=True, timeout=4 * DEADLINE_S, check=False,
            input="".join(f"{line}\nversion\n" for line in lines), stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=environment(self.access.variables(client.token, client.member)))
        outputs = re.split(r"(?m)^\d+\.\d+\.\d+\n", done.stdout)[:-1]
        self.assertEqual(len(outputs), len(lines), done.stdout[-2000:])
        return outputs

    def attempt_in_shell(self, lines, clients=None):
        """`lines` maps each line to whether it must be denied."""
        for client in clients or self.outsiders:
            for (line, must_fail), output in zip(lines.items(), self.shell(client, list(lines))):
                self.judge(client, line, output, DENIAL in output or not must_fail)

    def expect_success(self, client, method, target, body=None):
        response = client.send(method, target, body)
        if response.status >= 300:
            self.faults.append(f"{client.name} fails: {method} {target} -> {response.body[:300]}")
        return response

    def calls(self, *stages):
        """Yields the recipe, the call, and its parameters with the results so far."""
        for recipe in self.recipes:
            for stage in stages:
                for call in LIVES[recipe["type"]][stage]:
                    yield recipe, call, resolve(call.params, self.results[recipe["type"]])

    def live_through(self, stage):
        """The outsiders try each call just before team A makes it, so with valid tokens."""
        for recipe, call, params in self.calls(stage):
            target = f"/v1/recipes/{recipe['component']}/{call.method}"
            self.attempt("POST", target, params, must_fail=not call.lists)
            response = self.expect_success(self.admin if call.admin else self.owner, "POST",
                                           target, params)
            if response.status < 300:
                self.results[recipe["type"]][call.method] = response.json
                if call.lists and NAME.encode() not in response.body:
                    self.faults.append(f"{target} does not list team A's object for team A")
                if b"beta" in response.body:
                    self.faults.append(f"{target} shows team B's object: {response.body[:300]}")

    def call_as_team_b(self, calls):
        for component, call in calls:
            target = f"/v1/recipes/{component}/{call.method}"
            response = self.expect_success(self.team_b[1], "POST", target,
                                           resolve(call.params, self.own_results))
            self.own_results[call.method] = response.json
            self.judge(self.team_b[1], target, response.body.decode())

    def znodes(self):
        """The data, metadata and ACL of every znode, as the super user reads them."""
        link, found, level = self.admin.zookeeper, {}, ["/"]
        link.ok(wire.sync("/"))
        while level:
            tickets = {path: [link.submit(read) for read in tree_cases.requests_for(path)[0]]
                       for path in level}
            found |= {path: [link.wait(one).value for one in own] for path, own in tickets.items()}
            level = [f"{path.rstrip('/')}/{name}" for path in level if found[path][1]
                     for name in found[path][1]["children"]]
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

    def test_0_every_method_route_and_operation_has_a_case(self):
        for recipe in self.recipes:
            called = {call.method for stage in LIVES.get(recipe["type"], ()) for call in stage}
            self.assertEqual({method["name"] for method in recipe["methods"]}, called,
                             f"add the missing calls of {recipe['type']} to recipe_cases.py")
        paths = self.admin.send("GET", "/v1/openapi.json").ok().json["paths"]
        routes = {(method.upper(), path) for path, methods in paths.items() for method in methods
                  if not path.startswith("/v1/recipes/")}
        routes |= {("GET", path) for path in self.admin.send("GET", "/").ok().json}
        self.assertEqual(routes - {(route.method, route.template)
                                   for route in (*ROUTES, WATCH, TRANSFER)}, set(),
                         "add the missing routes to route_cases.py")
        protocol = (servers.ROOT / "actors/gateway/zookeeper/codec/protocol.hpp").read_text()
        opcodes = re.findall(r"(\w+) = ", re.search(r"(?s)enum class opcode.*?};", protocol)[0])
        self.assertEqual(set(opcodes), {*tree_cases.ZOOKEEPER_DENIED, *tree_cases.ZOOKEEPER_OPEN,
                                        *tree_cases.ZOOKEEPER_WITHOUT_PATH, "reconfig",
                                        *tree_cases.KEEPER_DENIED})
        schema = (servers.ROOT / "schemas/coordination.capnp").read_text()
        blocks = re.findall(r"(?ms)^interface (?:Coordination|Session) \{.*?^\}"
                            r"|^struct Operation \{.*?^  \}", schema)
        self.assertEqual(set(re.findall(r"(?m)^ +(\w+) @\d", "".join(blocks))),
                         {*tree_cases.NATIVE_DENIED, *tree_cases.NATIVE_OPEN,
                          *tree_cases.NATIVE_ADMIN, *tree_cases.NATIVE_ELSEWHERE,
                          *tree_cases.NATIVE_WITHOUT_PATH})

    def test_1_team_a_creates_its_objects_while_the_outsiders_watch(self):
        for requests in tree_cases.ZOOKEEPER_OPEN.values():
            for request in requests:
                self.attempt_on_wire(request, must_fail=False)
        self.owner.zookeeper.ok(wire.add_watch(tree_cases.TOP, tree_cases.WATCH_ALL))
        self.call_as_team_b(OWN_CALLS)
        self.live_through(0)
        self.values["lock"] = self.results["recipe.lock"]["acquire"]["locks"][0]["token"]

    def test_2_no_method_or_znode_operation_changes_the_objects(self):
        with self.unchanged() as paths:
            lines = {}
            for recipe, call, params in self.calls(0, 1):
                component = recipe["component"]
                self.attempt("POST", f"/v1/recipes/{component}/{call.method}", params,
                             must_fail=not call.lists)
                lines[f"call {component} {call.method} '{json.dumps(params)}'"] = not call.lists
            # `call` is slow, so each outsider tries it on one member. HTTP has covered the other.
            self.attempt_in_shell(lines, self.outsiders[1:3])
            lines = {fill(line, self.values): True for line in tree_cases.NATIVE_DENIED.values()}
            self.attempt_in_shell(lines | dict.fromkeys(tree_cases.NATIVE_OPEN.values(), False))
            for path in paths:
                reads, writes = tree_cases.requests_for(path)
                for request in reads:
                    self.attempt_on_wire(request, must_fail=NAME in path)
                for request in writes if "beta" not in path and path.count("/") > 1 else ():
                    self.attempt_on_wire(request, must_fail=NAME in path)
            self.attempt_on_wire(tree_cases.RECONFIG)
            for client in self.team_b:
                for word in FOUR_LETTER_WORDS:
                    address = self.ensemble.address(client.member)
                    self.judge(client, word, servers.four_letter(address, word))

    def test_3_team_bs_own_objects_do_not_reach_team_as(self):
        with self.unchanged():
            for component, call in CROSSINGS:
                self.attempt("POST", f"/v1/recipes/{component}/{call.method}", call.params,
                             clients=self.team_b)
        self.call_as_team_b(OWN_READS)

    def test_4_zookeeper_and_native_operations(self):
        self.attempt_before_the_owner(tree_cases.ZOOKEEPER_DENIED)
        for client in (self.owner, *self.outsiders):
            client.zookeeper.ok(keeper.FLAGS)  # This needs no grant.
        self.attempt_before_the_owner(tree_cases.KEEPER_DENIED)
        lines = [fill(line, self.values) for line in tree_cases.NATIVE_DENIED.values()]
        self.faults += [f"team A fails: {line} -> {output}" for line, output
                        in zip(lines, self.shell(self.owner, lines)) if "troupe:" in output]
        self.values["session"] = self.owner.send("POST", "/v1/sessions", {}).ok().json["id"]
        self.values["zxid"] = hex(self.owner.zookeeper.last_zxid)
        self.owner.send("PUT", f"/v1/tree/{NAME}/undone", b"").ok()
        for command in tree_cases.NATIVE_ADMIN.values():
            words = [fill(word, self.values) for word in command]
            for client in self.outsiders:
                done = self.access.troupe(*words, token=client.token, member=client.member,
                                          code=None)
                self.judge(client, " ".join(words), done.stdout + done.stderr, done.returncode == 3)
            self.access.troupe(*words)

    def test_5_routes_and_pages(self):
        commands = self.admin.send("GET", "/commands").ok().body.decode()
        routes = ROUTES + [Route("GET", f"/commands/{name}", ADMIN)
                           for name in re.findall(r'href="[^"]*?(\w+)"', commands)]
        self.values["session"] = self.owner.send("POST", "/v1/sessions", {}).ok().json["id"]
        for route in routes:
            target = fill(route.target or route.template, self.values)
            body = route.body
            if isinstance(body, dict):
                body = json.loads(fill(json.dumps(body), self.values))
            self.attempt(route.method, target, body, must_fail=route.caller != ANYONE)
            client = self.owner if route.caller == OWNER else self.admin
            response = self.expect_success(client, route.method, target, body)
            if target.endswith("/tokens"):
                self.values["token"] = response.json["id"]
        self.attempt("GET", "/troupe/services", must_fail=False)

    def test_6_streams_and_replays(self):
        for path in ("/", "/troupe", "/troupe/queues", f"/troupe/queues/{NAME}", f"/{NAME}"):
            for query in ("", "?recursive", "?recursive&after=0"):
                self.attempt(WATCH.method, f"/v1/watch{path}{query}")
            self.attempt_in_shell({f"watch -r -n 1 {start} {path}": True
                                   for start in ("--contents", "--after 0x0")})
        for path in (f"/troupe/queues/{NAME}", f"/{NAME}"):
            replay = self.access.api(self.owner.token).watch(f"{path}?recursive&after=0")
            with contextlib.closing(replay):
                self.assertEqual(replay.change()["path"], path)

    def test_7_team_a_changes_and_removes_its_objects(self):
        self.live_through(1)
        self.assertTrue(self.owner.zookeeper.settled_events(), "team A's own watch is silent")
        for client in self.outsiders:
            client.zookeeper.ok(wire.sync("/"))
            self.judge(client, "watch events", repr(client.zookeeper.settled_events()))

    def test_8_only_an_administrator_transfers_the_leadership(self):
        self.attempt(TRANSFER.method, TRANSFER.template, TRANSFER.body)
        self.expect_success(self.admin, TRANSFER.method, TRANSFER.template, TRANSFER.body)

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
            floods += [Worker(pipeline, Client(self.ensemble, member, "beta", token,
                                               cleanup).zookeeper) for _ in range(4)]
            # These take more than all waiting slots of the member.
            for _ in range(WAITING_CALLS if member == self.owner.member else 0):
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
        stop, api = threading.Event(), self.access.api(self.owner.token, self.owner.member)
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
