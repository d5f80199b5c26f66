#!/usr/bin/python3
"""Each caller may do exactly the acts that the table in permissions/ gives it.

A refused act is then done by a caller that may, so no request is merely malformed. The callers use
a follower. The program itself lists the commands, methods and routes that need a row.
"""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import re
import socket
import tempfile
import unittest

import yaml
from permissions import TABLE, server_rows
from permissions.rules import (AUDITED, FILES, GIVEN, LIST, LOCAL, NAME, READ, SECRET,
                               SECRET_NUMBER, SUPER, WITH_ACCESS_CONTROL, WITHOUT_ACCESS_CONTROL,
                               WRITE, Bypass, Call, Command, Opcode, Route, grants_of, resolve)
from permissions.site import NOAUTH, Caller, Place, as_user, error_of, read_tree, start_ensemble

from support import isolation, network, servers, wire
from support.api import DEADLINE_S
from support.case import main
from support.ports import free_port
from support.secure import run_troupe
from support.servers import SUPER_LOGIN, wait_until

SERVERS_USER, OTHER_USER, OTHER_HOST = 64_001, 64_002, 1
NO_NETWORK = network.impossible()
needs_root = unittest.skipIf(NO_NETWORK, NO_NETWORK)
DONE, REFUSED, FAILED = "done", "refused", "failed"
# A refusal says what the caller lacks.
REFUSAL = re.compile(r"permission|administrator|super.user|local_admins|log in|that you may read"
                     r"|allowed_hosts|public_url")
REQUESTS = [story for story in TABLE if not story.has_commands]
COMMANDS = [story for story in TABLE if story.has_commands]
PRIVILEGED = [story for story in TABLE if any(
    need not in (GIVEN, FILES) and need & (LOCAL | SUPER) for need, _ in story)]


def setUpModule():
    """Ports that face "another host" then face only a namespace of this test."""
    if not NO_NETWORK:
        isolation.enter_network_namespace()


@contextlib.contextmanager
def sockets_of(uid):
    os.seteuid(uid)
    try:
        yield
    finally:
        os.seteuid(0)


@contextlib.contextmanager
def other_host():
    hosts = network.Network([OTHER_HOST])
    try:
        yield Place(network.CLIENTS, hosts.inside(OTHER_HOST), lambda: hosts.at(OTHER_HOST))
    finally:
        hosts.remove()


def outcome_of(succeeded, refused, text, or_says=""):
    if succeeded or or_says and or_says in text:
        return DONE, text
    return REFUSED if refused and REFUSAL.search(text) else FAILED, text


class Run:
    """One run of a story, on objects of its own."""

    numbers = itertools.count(100)

    def __init__(self, site):
        self.name = f"{NAME}{next(self.numbers)}"
        self.site, self.results = site, dict(site.values)

    def fill(self, value):
        return resolve(value, self.results, self.name)

    def attempt(self, caller, act):
        """Returns the outcome, and the reply as a text."""
        if isinstance(act, Command):
            reply = caller.command(self.fill(act.line), self.fill(act.until))
            return outcome_of(reply.status == 0, reply.status == 3,
                              f"exit code {reply.status}: {reply.text}", act.or_says)
        if isinstance(act, Opcode):
            replies = list(map((caller.keeper if act.is_keepers else caller.zookeeper).call,
                               act.requests))
            errors = set(map(error_of, replies))
            outcome = DONE if errors == {0} else REFUSED if errors == {NOAUTH} else FAILED
            return outcome, str(replies)
        if isinstance(act, Bypass):
            return self._bypass(caller, act)
        if isinstance(act, Call):
            if act.method == "transfer" and not caller.is_page:
                self.results["own_session"] = caller.session["id"]
            act = Route("POST", act.method, f"/v1/recipes/{act.component}/{act.method}", act.params)
        reply = caller.send(act.method, self.fill(act.target), self.fill(act.body), act.headers)
        if reply.status < 300:
            self.results["zxid"] = hex(int(reply.headers["Troupe-Zxid"] or 0))
            with contextlib.suppress(ValueError):
                self.results[act.template.rpartition("/")[2]] = reply.json
        if "Access-Control-Allow-Origin" in reply.headers:
            return FAILED, f"a foreign page can read the response: {reply.headers}"
        return outcome_of(reply.status < 300, reply.status in (401, 403),
                          f"{reply.status} {reply.text}", act.or_says)

    def _bypass(self, caller, act):
        folder = "/troupe/" + act.pattern.partition("/")[0]
        znodes = read_tree(self.site.operator.zookeeper, folder,
                           lambda path: [wire.get_children2(path)])
        paths = [path for path in znodes if re.fullmatch(f"/troupe/{self.fill(act.pattern)}", path)]
        for path, write in itertools.product(paths, act.writes.split()):
            request, operation = {
                "set": (wire.set_data(path, b"1"), {"op": "set", "path": path, "data": "1"}),
                "create": (wire.create(f"{path}/1"), {"op": "create", "path": f"{path}/1"}),
                "delete": (wire.delete(path), {"op": "delete_tree", "path": path})}[write]
            if caller.zookeeper.call(request).err == 0:
                return DONE, f"{write} {path} on the ZooKeeper port"
            if caller.send("POST", "/v1/txn", {"operations": [operation]}).status < 300:
                return DONE, f"{write} {path} in /v1/txn"
        return (REFUSED, "") if paths else (FAILED, "no znode matches")


class Site(unittest.TestCase):
    """A subclass has `callers` by name, with the rights in `rights`. `owners` do what the caller
    under test may not, and `operator` may do everything."""

    @classmethod
    def start(cls, mode, **options):
        cls.cleanup = cls.enterClassContext(contextlib.ExitStack())
        cls.ensemble = start_ensemble(cls.cleanup, **options)
        leader = cls.ensemble.leader()
        follower, third = cls.ensemble.members.keys() - {leader}
        cls.audit_log = pathlib.Path(cls.ensemble.folder, f"audit-{follower}.log")
        cls.member = cls.ensemble.members[follower]
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.values = {"mode": mode, "leader_id": leader, "spare_port": free_port(),
                      "third_id": third, "third_port": cls.ensemble.members[third].peer_port}
        cls.callers = {}

    @classmethod
    def add_caller(cls, name, **options):
        cls.callers[name] = Caller(name, cls.member, cls.cleanup, folder=cls.folder, **options)
        return cls.callers[name]

    def setUp(self):
        self.faults = []
        self.addCleanup(lambda: self.faults and self.fail("\n" + "\n".join(self.faults)))

    def prepare(self, run):
        for name, text in server_rows.INPUT_FILES.items():
            file = self.folder / run.fill(name)
            file.parent.mkdir(exist_ok=True)
            file.write_text(text.replace(NAME, run.name))

    def play(self, stories, *names):
        """Of the named callers, the strongest ones that lack a row's need try it first. Then the
        first one that has the need does it."""
        for story in stories:
            run = Run(self)
            self.prepare(run)
            for need, act in story:
                if need == GIVEN:
                    self.expect(run, self.operator, need, act, DONE)
                elif need != FILES:
                    self.play_row(run, need, act, names)

    def play_row(self, run, need, act, names):
        lacking = {name: self.rights[name] for name in names if need not in self.rights[name]}
        for name, rights in lacking.items():
            if any(rights in other and rights != other for other in lacking.values()):
                continue
            if self.expect(run, self.callers[name], need, act, REFUSED) == DONE:
                return
        if not isinstance(act, Bypass):
            caller = next(self.callers[name] for name in (*names, *self.owners)
                          if need in self.rights[name])
            with self.audited(caller, act) if need & AUDITED else contextlib.nullcontext():
                self.expect(run, caller, need, act, DONE)

    def audited(self, caller, act):
        return contextlib.nullcontext()

    def expect(self, run, caller, need, act, expected):
        if caller.is_page and not isinstance(act, (Call, Route)):
            return REFUSED
        outcome, reply = run.attempt(caller, act)
        rights, request = self.rights[caller.name], run.fill(repr(act))
        secrets = [] if READ in rights else [SECRET, str(SECRET_NUMBER)]
        secrets += [] if rights & (READ | WRITE) else [run.name]
        if outcome != expected:
            self.report(caller, act, f"{outcome}, not {expected}", reply)
        elif any(word in reply and word not in request for word in secrets):
            self.report(caller, act, "learns a secret", reply)
        elif need == LIST and READ in rights and isinstance(act, Call) and run.name not in reply:
            self.report(caller, act, "misses its object", reply)
        return outcome

    def report(self, caller, act, fault, evidence):
        self.faults.append(f"{caller.name}: {fault}: {act} -> {' '.join(evidence.split())[:400]}")


class WithoutAccessControl(Site):
    """As root, the server has an account of its own, and its ports face another host."""

    rights, owners = WITHOUT_ACCESS_CONTROL, ["a super user"]

    @classmethod
    def setUpClass(cls):
        if NO_NETWORK:
            cls.start("off")
            cls.add_caller("the server's user")
            cls.operator = cls.add_caller("a super user", login=SUPER_LOGIN)
        else:
            remote = cls.enterClassContext(other_host())
            cls.start("off", uid=SERVERS_USER, listen="0.0.0.0")
            cls.add_caller("root")
            cls.add_caller("another host", place=remote)
            cls.operator = cls.add_caller("a super user", place=remote, login=SUPER_LOGIN)
            for name, uid in (("the server's user", SERVERS_USER),
                              ("another local user", OTHER_USER)):
                cls.add_caller(name, place=Place(launcher=as_user(uid),
                                                 enter=functools.partial(sockets_of, uid)))
        # The page runs as a user with loopback privileges. It can send text/plain without asking.
        cls.add_caller("a page with a foreign Host", page_headers={"Host": "page.example"})
        cls.add_caller("a page with a foreign Origin", page_headers={
            "Origin": "http://page.example", "Content-Type": "text/plain"})

    def test_a_page_in_a_browser(self):
        self.play(REQUESTS, "a page with a foreign Host", "a page with a foreign Origin")

    def test_the_servers_user(self):
        self.play(PRIVILEGED, "the server's user")

    def test_a_super_user(self):
        self.play(PRIVILEGED, "a super user")

    @needs_root
    def test_requests_of_root_another_local_user_and_another_host(self):
        self.play([story for story in PRIVILEGED if story in REQUESTS], "root")
        for name in ("another local user", "another host"):
            self.play(REQUESTS, name)

    @needs_root
    def test_commands_of_root_another_local_user_and_another_host(self):
        self.play(COMMANDS, "another local user", "another host", "root")

    def test_every_method_has_a_row(self):
        recipes = self.operator.send("GET", "/v1/recipes").ok().json["recipes"]
        self.expect_rows({f"{recipe['component']} {method['name']}"
                          for recipe in recipes for method in recipe["methods"]},
                         {f"{act.component} {act.method}" for act in acts(Call)})

    def test_every_route_and_page_has_a_row(self):
        def get(target):
            return self.operator.send("GET", target).ok()
        routes = {f"{method.upper()} {path}"
                  for path, methods in get("/v1/openapi.json").json["paths"].items()
                  for method in methods if not re.match("/v1/recipes/[^/]+/", path)}
        commands = re.findall(r'href="[^"]*?(\w+)"', get("/commands").text)
        pages = ["/", "/ui/", "/commands/snapshot", *get("/").json,
                 *(f"/commands/{name}" for name in commands)]
        self.expect_rows(routes | {f"GET {page}" for page in pages},
                         {f"{act.method} {act.template}" for act in acts(Route)})

    def test_every_command_has_a_row(self):
        usages = re.findall(r"(?m)^Usage: troupe((?: [a-z][\w-]*)+)(.*)",
                            run_troupe("help", "--format", "markdown").stdout)
        commands = {name.strip() for name, rest in usages if not rest.endswith(" SUBCOMMAND")}
        commands |= self.operator.shell_commands - {name.split()[0] for name, _ in usages}
        lines = [act.line.split() for act in acts(Command)]
        self.expect_rows(commands, {pair if (pair := " ".join(words[:2])) in commands else words[0]
                                    for words in lines})

    def test_every_operation_of_the_protocols_has_a_row(self):
        protocol = (servers.ROOT / "actors/gateway/zookeeper/codec/protocol.hpp").read_text()
        opcodes = re.findall(r"(\w+) = ", re.search(r"(?s)enum class opcode.*?};", protocol)[0])
        self.expect_rows(set(opcodes),
                         {act.name for act in acts(Opcode)} | server_rows.OPCODES_WITHOUT_ROW)
        schema = (servers.ROOT / "schemas/coordination.capnp").read_text()
        blocks = re.findall(r"(?ms)^interface (?:Coordination|Session) \{.*?^\}"
                            r"|^struct Operation \{.*?^  \}", schema)
        self.expect_rows(set(re.findall(r"(?m)^ +(\w+) @\d", "".join(blocks))),
                         {act.sends for act in acts(Command) if act.sends}
                         | server_rows.NATIVE_WITHOUT_ROW)

    def expect_rows(self, in_program, in_table):
        self.faults += [f"the table has no {act}" for act in sorted(in_program - in_table)]
        self.faults += [f"the program has no {act}" for act in sorted(in_table - in_program)]


def acts(kind):
    return [act for story in TABLE for need, act in story
            if need != GIVEN and isinstance(act, kind)]


class WithAccessControl(Site):
    """Each team has its grant on all objects of the table. All run as the server's user."""

    rights, owners = WITH_ACCESS_CONTROL, ["admin", "operator"]

    @classmethod
    def setUpClass(cls):
        cls.start("on")
        anonymous, paths = cls.add_caller("anonymous"), [f"/{NAME}*", *grants_of(NAME)]
        grants = {"none": [], "read": ["read"], "write": ["write"], "consumer": ["read"],
                  "group-admin": ["read"], "read-write": ["read", "write"], "admin": ["admin"]}
        roles = {team: dict.fromkeys(permissions, paths) for team, permissions in grants.items()}
        roles["operator"] = {"admin": ["/"]}
        users = {team: {"roles": [team]} for team in roles}
        (cls.folder / "teams.yaml").write_text(json.dumps({"roles": roles, "users": users}))
        run_troupe("--server", f"127.0.0.1:{cls.member.native_port}", "auth", "apply",
                   cls.folder / "teams.yaml")
        for team in roles:
            token = anonymous.send("POST", f"/v1/users/{team}/tokens", {}).ok().json["token"]
            cls.add_caller(team, token=token)
        cls.operator = cls.callers["operator"]
        cls.operator.send("PUT", "/v1/auth", {"mode": "on"}).ok()
        cls.markers = itertools.count()

    def prepare(self, run):
        super().prepare(run)
        for team, permission in (("consumer", "write"), ("group-admin", "admin")):
            self.operator.send("POST", f"/v1/roles/{team}/grant", {
                "path": f"/troupe/topics/{run.name}/readers", "permissions": [permission]}).ok()

    def setUp(self):
        super().setUp()
        self.audited_acts = {}  # By the number of the marker before each.
        self.addCleanup(self.check_audit_log)

    def mark_audit_log(self):
        number = next(self.markers)
        self.operator.send("GET", f"/v1/users/marker-{number}")
        return number

    @contextlib.contextmanager
    def audited(self, caller, act):
        is_new = (caller, act) not in self.audited_acts.values()
        if is_new:
            self.audited_acts[self.mark_audit_log()] = caller, act
        yield
        if is_new:
            self.mark_audit_log()

    def check_audit_log(self):
        last = f'/marker-{self.mark_audit_log()}"'
        text = wait_until(lambda: last in (text := self.audit_log.read_text()) and text,
                          "the last marker in the audit log")
        parts = re.split(r'(?m)^.*/marker-(\d+)".*\n', text)
        lines_after = dict(zip(map(int, parts[1::2]), parts[2::2]))
        for number, (caller, act) in self.audited_acts.items():
            if not any(f"user:{caller.name}" in line.get("identities", ())
                       and line["event"] != "login" and line["outcome"] != "denied"
                       for line in map(json.loads, lines_after[number].splitlines())):
                self.report(caller, act, "is not in the audit log", lines_after[number])

    def test_requests_of_each_team(self):
        for name in ("anonymous", "none", "read", "write", "read-write", "admin"):
            self.play(REQUESTS, name)

    def test_requests_with_a_grant_on_a_topics_group(self):
        for name in ("consumer", "group-admin"):
            self.play([story for story in REQUESTS if story.title == "topics"], name)

    def test_commands_with_the_least_grant_and_the_next_lower_ones(self):
        self.play(COMMANDS, *self.rights)


@needs_root
class ShippedFiles(unittest.TestCase):
    """Another host reaches no port of a file for one machine, or of a gateway without `listen`."""

    # The chart is for a cluster, and secure.yaml serves the hosts that have a certificate.
    FOR_OTHER_HOSTS = {"kubernetes", "secure.yaml"}
    LISTENERS = {"gateway.zookeeper", "gateway.rpc", "gateway.http", "gateway.dns", "peer.tcp"}

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.remote = self.enterContext(other_host())

    def test_the_files_in_configs(self):
        run_troupe("init-security", self.folder / "keys")
        for file in sorted((servers.ROOT / "configs").rglob("*.yaml")):
            name = file.relative_to(servers.ROOT)
            if "\ntroupe: 1\n" in file.read_text() and self.FOR_OTHER_HOSTS.isdisjoint(name.parts):
                with self.subTest(str(name)):
                    self.assertEqual(self.reachable_ports(file), [])

    def test_gateways_without_listen(self):
        deployment = yaml.safe_load((servers.ROOT / "configs/single.yaml").read_text())
        deployment["plugins"].append("dns")
        deployment["components"]["dns"] = {"type": "gateway.dns"}
        for component in deployment["components"].values():
            component.pop("listen", None)
        file = self.folder / "no-listen.yaml"
        file.write_text(yaml.safe_dump(deployment))
        self.assertEqual(self.reachable_ports(file), [])

    def reachable_ports(self, file):
        """The members of an ensemble differ only in their ports, so the first stands for all."""
        server = servers.TlsDeployment(file, folder=self.folder / f"{file.parent.name}-{file.stem}")
        server.variables = {"TROUPE_SECURITY_DIR": str(self.folder / "keys")}
        components = yaml.safe_load(file.read_text())["components"].values()
        listeners = sum(component["type"] in self.LISTENERS for component in components)
        with server:
            wait_until(lambda: len(self.listening_ports()) >= listeners, f"{listeners} ports")
            return sorted(filter(self.is_reachable, self.listening_ports()))

    @staticmethod
    def listening_ports():
        """Only the server listens in this namespace."""
        rows = [line.split() for table in pathlib.Path("/proc/net").glob("tcp*")
                for line in table.read_text().splitlines()]
        return {int(row[1].partition(":")[2], 16) for row in rows if row[3] == "0A"}

    def is_reachable(self, port):
        with contextlib.suppress(ConnectionRefusedError), self.remote.enter():
            socket.create_connection((self.remote.server, port), DEADLINE_S).close()
            return True
        return False


if __name__ == "__main__":
    main()
