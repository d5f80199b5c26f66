#!/usr/bin/python3
"""`troupe check` and `troupe run` judge the components of a deployment together."""

import pathlib
import re
import socket
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main
from support.ports import free_port

SINGLE = {"log": "storage.wal", "tree": "tree.znode", "broadcast": "broadcast.local",
          "sessions": "session.replicated"}
MEMBERS = '{ 1: "127.0.0.1:2881", 2: "127.0.0.1:2882", 3: "127.0.0.1:2883" }'
ENSEMBLE = {"broadcast": "broadcast.zab", "election": "election.fast",
            "peers": f"peer.tcp, members: {MEMBERS}"}
RECIPE_HOST = {"native": "gateway.rpc, listen: '127.0.0.1:0'", "local": "gateway.local"}


class CompositionCase(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "server.yaml"
        self.lines = {}

    def write(self, **changes):
        """Writes a single server with these components added or replaced."""
        components = {**SINGLE, **changes}
        text = "".join(f"  {name}: {{ type: {rest} }}\n" for name, rest in components.items())
        plugins = sorted(set(re.findall(r"(?:recipe\.|gateway\.(?=dns))(\w+)", text)))
        self.file.write_text("troupe: 1\nnode: { id: 1, data_dir: ./data }\n"
                             f"plugins: [ {', '.join(plugins)} ]\ncomponents:\n{text}")
        self.lines = {name: line for line, name in enumerate(components, 5)}

    def troupe(self, verb, *words, code=0):
        done = subprocess.run([servers.troupe_program(), verb, self.file.name, *words],
                              cwd=self.folder, capture_output=True, text=True, check=False,
                              timeout=servers.START_DEADLINE_S)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def expect(self, level, component, pattern, **changes):
        """Requires exactly one finding, at the component's line and with a hint."""
        self.write(**changes)
        text = self.troupe("check", code=2 if level == "error" else 0)
        self.assertEqual(len(re.findall(r": (?:error|warning): ", text)), 1, text)
        self.assertRegex(text, rf"^server.yaml:{self.lines[component]}:\d+: {level}: .*{pattern}")
        self.assertIn("= hint: ", text)
        return text

    def expect_nothing(self, **changes):
        self.write(**changes)
        self.assertEqual(self.troupe("check"), "")

    def start(self, **changes):
        """Returns a running server that has logged `ready`."""
        self.write(**changes)
        return self.enterContext(servers.TlsDeployment(self.file))


class RecipeHost(CompositionCase):

    def test_recipes_without_a_host_get_one_warning(self):
        self.expect("warning", "locks", "no client can call .* has no gateway.rpc",
                    local="gateway.local", locks="recipe.lock, mount: /locks",
                    queues="recipe.queue, mount: /queues")


class Replication(CompositionCase):

    def test_members_that_would_lead_alone_are_refused(self):
        self.expect("error", "broadcast", "each member would lead alone", peers=ENSEMBLE["peers"])
        self.assertIn("each member would lead alone", self.troupe("run", code=2))
        self.assertFalse((self.folder / "data").exists())

    def test_one_member_may_run_alone(self):
        self.expect_nothing(peers='peer.tcp, members: { 1: "127.0.0.1:2881" }')
        self.expect("warning", "broadcast", "lead alone", peers=ENSEMBLE["peers"],
                    broadcast="broadcast.local, leave_ensemble: true")

    def test_an_ensemble_without_a_disk_gets_a_warning(self):
        self.expect_nothing(**ENSEMBLE)
        self.expect("warning", "broadcast", r"storage.memory\): a member that restarts loses",
                    log="storage.memory", **ENSEMBLE)

    def test_a_fixed_leader_must_vote(self):
        def with_leader(leader):
            return {**ENSEMBLE, "election": f"election.fixed, leader: {leader}",
                    "peers": ENSEMBLE["peers"] + ", observers: [ 3 ]"}
        self.expect_nothing(**with_leader(2))
        for leader in (3, 4):
            self.expect("warning", "election", f"server {leader} is not a voting member",
                        **with_leader(leader))


class SharedState(CompositionCase):

    def test_two_owners_of_one_state_are_refused(self):
        self.expect("error", "second", "serves only one broadcast", second="broadcast.local",
                    sessions="session.replicated, wires: { broadcast: broadcast }")
        self.expect("error", "second", "serves only one session", second="session.replicated")
        self.expect("error", "second", "serves only one tree", second="tree.znode",
                    broadcast="broadcast.local, wires: { tree: tree }",
                    sessions="session.replicated, wires: { tree: tree }")
        self.expect("error", "second", "holds only one log", second="storage.wal",
                    tree="tree.znode, wires: { storage: log }",
                    broadcast="broadcast.local, wires: { storage: log }")

    def test_a_tree_and_its_broadcast_need_the_same_storage(self):
        self.expect("error", "broadcast", 'uses "memory" and "tree", but "tree" uses "log"',
                    memory="storage.memory", tree="tree.znode, wires: { storage: log }",
                    broadcast="broadcast.local, wires: { storage: memory }")

    def test_a_local_tree_may_run_beside_a_replicated_one(self):
        self.expect_nothing(**{
            **ENSEMBLE,
            "tree": "tree.znode, wires: { storage: log }",
            "broadcast": "broadcast.zab, wires: { storage: log, tree: tree }",
            "sessions": "session.replicated, wires: { broadcast: broadcast, tree: tree }",
            "memory": "storage.memory",
            "scratch": "tree.znode, wires: { storage: memory }",
            "alone": "broadcast.local, wires: { storage: memory, tree: scratch }"})

    def test_only_one_gateway_of_a_member_hosts_recipes(self):
        closed = "gateway.rpc, accept_connections: false"
        member = {**ENSEMBLE, **RECIPE_HOST, "native": closed, "second": closed,
                  "locks": "recipe.lock, mount: /locks, wires: { host: native }"}
        self.expect_nothing(**member)
        self.expect("error", "second", 'both host recipes, but "peers" forwards', **member,
                    queues="recipe.queue, mount: /queues, wires: { host: second }")

    def test_audit_logs_share_no_file(self):
        self.expect("error", "second", "the same file", first="audit.file", second="audit.file")
        self.expect_nothing(first="audit.file", second="audit.file, path: other.log")


class References(CompositionCase):

    def test_dns_needs_the_mount_of_discovery(self):
        self.expect("warning", "dns", 'dns.services is "/troupe/services", which is not the mount',
                    dns="gateway.dns")
        recipes = {**RECIPE_HOST, "services": "recipe.discovery, mount: /found"}
        text = self.expect("warning", "dns", "not the mount", dns="gateway.dns", **recipes)
        self.assertIn('set services to "/found"', text)
        self.expect_nothing(dns="gateway.dns, services: /found", **recipes)

    def test_triggers_need_only_the_recipes_that_they_name(self):
        triggers = "recipe.trigger, mount: /rules"
        self.expect_nothing(rules=triggers, **RECIPE_HOST)
        self.expect("warning", "rules", "not the mount of a recipe.queue", **RECIPE_HOST,
                    rules=triggers, queues="recipe.queue, mount: /elsewhere")
        self.expect("warning", "rules", r'recipe.topic, but of "rules" \(recipe.trigger\)',
                    **RECIPE_HOST, rules=triggers + ", topics: /rules")

    def test_a_second_native_port_does_not_serve_the_recipes(self):
        self.expect_nothing(**RECIPE_HOST, second=RECIPE_HOST["native"])
        self.expect("warning", "second", 'does not serve "locks"; only "native" does',
                    **RECIPE_HOST, second=RECIPE_HOST["native"],
                    locks="recipe.lock, mount: /locks, wires: { host: native }")

    def test_the_api_needs_the_native_gateway(self):
        self.expect("warning", "http", "needs a gateway.rpc", http="gateway.http, api: true")
        self.expect_nothing(http="gateway.http")
        self.assertRegex(self.troupe("check", "--set", "http.api=true"), "^--set #1: warning: ")

    def test_the_start_logs_warnings_and_missing_files(self):
        server = self.start(http="gateway.http, listen: '127.0.0.1:0', api: true, tokens_file: no")
        start = rf"warning deployment_warning at=\S*server.yaml:{self.lines['http']}:\d+ "
        for reason in ("the API needs", "tokens_file: cannot read"):
            self.assertRegex(server.log(), f"{start}component=http reason=.*{reason}.* do=")


class RetiredOptions(CompositionCase):

    def test_inherit_acl(self):
        def with_value(value):
            return {**RECIPE_HOST, "locks": f"recipe.lock, mount: /locks, inherit_acl: {value}"}
        self.expect_nothing(**with_value("true"))
        self.expect("warning", "locks", "always inherits", **with_value("false"))
        self.assertIn("delete the option",
                      self.expect("error", "locks", "inherit_acl", **with_value("sometimes")))
        self.expect("error", "tree", "has no option", tree="tree.znode, inherit_acl: true")

    def test_local_admins(self):
        self.expect_nothing(http="gateway.http, local_admins: []")
        self.assertIn("`node`", self.expect("error", "http", "local_admins",
                                            http="gateway.http, local_admins: [ ann ]"))


class Ports(CompositionCase):

    def test_one_port_twice(self):
        def gateways(first, second):
            login = "require_authentication: true"
            return {"clients": f"gateway.zookeeper, listen: '{first}', {login}",
                    "native": f"gateway.rpc, listen: '{second}', {login}"}
        for level, first, second in (("error", "127.0.0.1:7000", "127.0.0.1:7000"),
                                     ("error", "0.0.0.0:7000", "127.0.0.1:7000"),
                                     ("error", "[::1]:7000", "[::]:7000"),
                                     ("warning", "localhost:7000", "127.0.0.1:7000"),
                                     ("warning", "[::]:7000", "0.0.0.0:7000")):
            with self.subTest(first=first, second=second):
                self.expect(level, "native", "cannot share a port", **gateways(first, second))
        for first, second in (("127.0.0.1:7000", "127.0.0.2:7000"), ("0.0.0.0:0", "0.0.0.0:0"),
                              ("0.0.0.0:7000", "[::1]:7000")):
            self.expect_nothing(**gateways(first, second))

    def test_the_peer_port_and_ports_of_plugins_count(self):
        self.expect("error", "clients", '"peers" on 127.0.0.1:2881', **ENSEMBLE,
                    clients="gateway.zookeeper, listen: '127.0.0.1:2881'")
        # The server runs without either of these components.
        self.expect("warning", "dns", '"http" on 127.0.0.1:2180', **RECIPE_HOST,
                    services="recipe.discovery, mount: /troupe/services", http="gateway.http",
                    dns="gateway.dns, listen: '127.0.0.1:2180'")

    def test_a_warning_does_not_quote_the_secret_in_its_line(self):
        text = self.expect("warning", "clients", "without authentication",
                           clients="gateway.zookeeper, listen: '0.0.0.0:2181', "
                                   f"super_digest: '{servers.SUPER_DIGEST}'")
        self.assertNotIn(servers.SUPER_DIGEST.removeprefix("super:"), text)

    def test_an_error_does_not_quote_the_secret_in_its_line(self):
        for options, message in (("super_digest: hunter2", "must begin with"),
                                 ("super_digest: 'super:hunter2', lisen: 1", "has no option")):
            text = self.expect("error", "clients", message, clients=f"gateway.zookeeper, {options}")
            self.assertNotIn("hunter2", text)

    def test_a_mistake_in_its_key_or_syntax_does_not_reveal_a_secret(self):
        secret = "hunter2hunter2hunter2"
        self.write(**ENSEMBLE)
        others = re.sub(r"  peers: .*\n", "", self.file.read_text())
        peers = f"  peers:\n    type: peer.tcp\n    members: {MEMBERS}\n"
        for line in ("secrte: X", "Secret: X", "shared_secret: X", "password: X", "secret:X",
                     "secret = X", "secret X", " secret: X", "\tsecret: X", 'secret: "X',
                     "secret: @X", "secret: *X", "secret: !X", "secret: [X]", "secret: a: X",
                     "super-digest: 'X", "secret: ${X",
                     "secret:\n      @X", "secret: X\n    secret: X"):
            with self.subTest(line):
                self.file.write_text(f"{others}{peers}    {line.replace('X', secret)}\n")
                text = self.troupe("check", code=2)
                self.assertRegex(text, r"server.yaml:1[34]:\d+: error: ")
                self.assertNotIn("hunter2", text)
        self.file.write_text(others + peers)
        for key in ("peers.secrte=", "pers.secret=", "peers.secret:"):
            with self.subTest(key):
                self.assertNotIn("hunter2", self.troupe("check", "--set", key + secret, code=2))

    def test_a_mistake_on_the_command_line_does_not_reveal_a_secret(self):
        self.write(**ENSEMBLE)
        for words, message in ((["--set", "peers.secret", "hunter2"], "`=`"),
                               (["--set", "peers.secret hunter2"], "`=`"),
                               (["--set", "peers.secret hunter2=="], "not a path to an option"),
                               (["--set", "peers.secret=", "hunter2"], "not expected"),
                               (["--set", "peers.secret=my", "hunter2"], "not expected"),
                               (["--secret", "hunter2"], "not expected: --secret")):
            for verb in ("check", "run"):
                with self.subTest(verb=verb, words=words):
                    text = self.troupe(verb, *words, code=2)
                    self.assertIn(message, text)
                    self.assertNotIn("hunter2", text)

    def test_a_secret_in_the_place_of_the_file_is_not_revealed(self):
        self.file = self.folder / "hunter2"
        for verb in ("check", "graph", "run"):
            for setting in ("peers.secret=", "peers.secret=my"):
                with self.subTest(verb=verb, setting=setting):
                    text = self.troupe(verb, "--set", setting, code=2)
                    self.assertIn("the deployment file was not found", text)
                    self.assertNotIn("hunter2", text)
        self.assertIn("hunter2", self.troupe("check", "--set", "node.id=2", code=2))

    def test_an_error_does_not_repeat_a_short_secret(self):
        self.write(**{**ENSEMBLE, "peers": f"peer.tcp, secret: “7”, members: {MEMBERS}"})
        text = self.troupe("check", code=2)
        self.assertIn("typographic quotes", text)
        self.assertNotIn("“7”", text)

    def test_a_huge_line_of_secrets_is_refused_without_quoting_them(self):
        self.file.write_text("{ " + "secret: hunter2, " * 60_000 + "}\n")
        text = self.troupe("check", code=2)
        self.assertIn('duplicate key "secret"', text)
        self.assertNotIn("hunter2", text)

    def test_an_error_quotes_a_line_that_only_refers_to_a_secret(self):
        for option in ("secret: '${UNSET_IN_THIS_TEST}'", "secret_file: /dev/null, secret_fiel: 1"):
            self.write(**{**ENSEMBLE, "peers": f"peer.tcp, {option}, members: {MEMBERS}"})
            self.assertIn(option, self.troupe("check", code=2))
        self.write(clients="gateway.zookeeper, super_digest: 'super:${UNSET_IN_THIS_TEST}'")
        self.assertIn("variable UNSET_IN_THIS_TEST is not set", self.troupe("check", code=2))

    def test_a_super_digest_that_cannot_match_gets_a_warning(self):
        def gateway(kind, value):
            return {"port": f"gateway.{kind}, listen: '127.0.0.1:0', super_digest: '{value}'"}
        digest = servers.SUPER_DIGEST
        for kind in ("zookeeper", "rpc"):
            for value in ("super:hunter2", "super:" + "hunter2" * 4, digest[:-1], digest + " "):
                text = self.expect("warning", "port", "no login can match", **gateway(kind, value))
                self.assertNotIn(value.removeprefix("super:"), text)
                self.assertIn("| openssl sha1 -binary | base64", text)
            self.expect_nothing(**gateway(kind, digest))
        log = self.start(**gateway("zookeeper", "super:hunter2")).log()
        self.assertRegex(log, "warning deployment_warning .*no login can match")
        self.assertNotIn("hunter2", log)

    def test_an_exposed_peer_port_needs_a_secret(self):
        remote = 'peer.tcp, members: { 1: "a.example:2888", 2: "b.example:2888" }'
        for peers in (remote, ENSEMBLE["peers"] + ", listen: '0.0.0.0:2881'"):
            self.expect("error", "peers", "pose as a member", **{**ENSEMBLE, "peers": peers})
        for addition in ("secret: s", "trusted_network: true", "secret: s, trusted_network: true"):
            self.expect_nothing(**{**ENSEMBLE, "peers": f"{remote}, {addition}"})

    def test_loopback_members_listen_only_on_their_address(self):
        for host in ("127.0.0.1", "localhost"):
            with self.subTest(host):
                port = free_port()
                self.start(**{**ENSEMBLE, "peers": "peer.tcp, members: "
                              f'{{ 1: "{host}:{port}", 2: "{host}:{free_port()}" }}'})
                socket.create_connection((host, port)).close()
                with self.assertRaises(ConnectionRefusedError):
                    socket.create_connection(("127.0.0.2", port)).close()


if __name__ == "__main__":
    main()
