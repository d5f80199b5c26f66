#!/usr/bin/python3
"""HTTP identities, administrative routes and the audit log, with kazoo, the shell and curl."""

import base64
import contextlib
import hashlib
import json
import pathlib
import secrets
import signal
import socket
import subprocess
import tempfile
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoAuthError
from kazoo.security import make_acl, make_digest_acl

from support import servers, wire
from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ensemble import Ensemble
from support.http import Http
from support.pki import Authority
from support.ports import free_port


def digest_hash(credentials):
    return base64.b64encode(hashlib.sha1(credentials.encode()).digest()).decode()


PASSWORD, WRONG_PASSWORD, DATA, ANN_TOKEN, CI_TOKEN, OPS_TOKEN, WRONG_TOKEN = (
    secrets.token_hex(12) for _ in range(7))
ANN = f"ann:{PASSWORD}"
ANN_ID = f"ann:{digest_hash(ANN)}"
OPS_TOKEN_HASH = hashlib.sha256(OPS_TOKEN.encode()).hexdigest()
ADMIN_ROUTES = ("/", "/status", "/commands", "/commands/dump", "/commands/cons", "/%73tatus")
OPEN_ROUTES = ("/health", "/health/live", "/health/ready", "/metrics", "/metrics/zookeeper",
               "/v1/recipes", "/v1/openapi.json")
DEPLOYMENT = f"""
troupe: 1
node: {{ id: 1, data_dir: ./data }}
plugins: [ lock, sync ]
components:
  log:       {{ type: storage.wal }}
  tree:      {{ type: tree.znode }}
  broadcast: {{ type: broadcast.local }}
  sessions:  {{ type: session.replicated }}
  clients:   {{ type: gateway.zookeeper }}
  native:    {{ type: gateway.rpc }}
  http:      {{ type: gateway.http, api: true, tokens_file: FOLDER/tokens,
                admins: [ "x509:CN=Ops Team", "digest:{ANN_ID}" ] }}
  local:     {{ type: gateway.local }}
  locks:     {{ type: recipe.lock, mount: /troupe/locks }}
  sync:      {{ type: recipe.sync, mount: /troupe/sync }}
  audit:     {{ type: audit.file, path: FOLDER/new/audit.log, writes: true }}
"""


def bearer(token):
    return "-H", f"Authorization: Bearer {token}"


class AuditCase(CommandCase):
    """After each test, no secret and no data may be in the audit log or the server's log."""

    @classmethod
    def settings(cls):
        """Writes further files into `folder`, and returns the options that use them."""
        return {}

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.log = cls.folder / "new" / "audit.log"
        (cls.folder / "tokens").write_bytes(
            f"\ufeff# tokens\r\n{CI_TOKEN} sasl:ci\r\n  {ANN_TOKEN}\tdigest:{ANN_ID} \r\n"
            f"sha256:{OPS_TOKEN_HASH} x509:CN=Ops Team".encode())
        cls.config = cls.folder / "audited.yaml"
        cls.config.write_text(DEPLOYMENT.replace("FOLDER", str(cls.folder)))
        cls.native, cls.http = f"127.0.0.1:{free_port()}", Http(free_port())
        cls.server = servers.Troupe(config=str(cls.config), options={
            "native.listen": cls.native, "http.listen": f"127.0.0.1:{cls.http.port}",
            "clients.four_letter_words": "srvr,srst,dump,cons", **cls.settings()})
        cls.addClassCleanup(cls.server.remove)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        servers.wait_until(lambda: cls.http.answers("/health"), "the HTTP gateway")

    def setUp(self):
        super().setUp()
        self.secrets = [PASSWORD, WRONG_PASSWORD, DATA, ANN_TOKEN, CI_TOKEN, OPS_TOKEN, WRONG_TOKEN,
                        OPS_TOKEN_HASH, digest_hash(ANN), digest_hash(f"ann:{WRONG_PASSWORD}"),
                        base64.b64encode(ANN.encode()).decode()]
        self.first_line = len(self.lines())

    def tearDown(self):
        marker = f"/end-{secrets.token_hex(4)}"
        self.curl(marker)
        self.expect(path=marker)
        texts = self.log.read_text("ascii"), self.server.log_tail(10_000)
        for text in (*texts, self.curl("/status", *bearer(OPS_TOKEN))[1]):
            for secret in self.secrets:
                self.assertNotIn(secret, text)

    def curl(self, path, *arguments, scheme="http"):
        """Returns the status and the body."""
        output = subprocess.run(
            ["curl", "-sS", "--noproxy", "*", "-w", "%{http_code}", *arguments,
             f"{scheme}://127.0.0.1:{self.http.port}{path}"],
            capture_output=True, text=True, timeout=30, check=True).stdout
        return int(output[-3:]), output[:-3]

    def kazoo(self, credentials=None, **options):
        client = KazooClient(self.server.hosts, **options)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        if credentials:
            client.add_auth("digest", credentials)
        if session := client.client_id:
            self.secrets += [session[1].hex(), base64.b64encode(session[1]).decode()]
        return client

    def lines(self):
        text = self.log.read_text("ascii") if self.log.exists() else ""
        return [json.loads(line) for line in text.split("\n")[:-1]]

    def matching(self, **fields):
        return [line for line in self.lines()[self.first_line:]
                if all(line.get(name) == value for name, value in fields.items())]

    def expect(self, **fields):
        return servers.wait_until(lambda: self.matching(**fields), f"a line with {fields}", 5)[0]


class TokensAndDigests(AuditCase):

    def test_administrative_routes_need_an_admin(self):
        for route in ADMIN_ROUTES:
            with self.subTest(route):
                statuses = [self.curl(route, *arguments)[0] for arguments in (
                    (), bearer(WRONG_TOKEN), bearer(OPS_TOKEN_HASH), bearer(CI_TOKEN),
                    ("-u", f"ann:{WRONG_PASSWORD}"), bearer(OPS_TOKEN), ("-u", ANN))]
                self.assertEqual(statuses, [401, 401, 401, 403, 403, 200, 200])
        self.assertIn('WWW-Authenticate: Bearer realm="troupe"', self.curl("/status", "-I")[1])
        for route in OPEN_ROUTES:
            self.assertEqual(self.curl(route)[0], 200, route)
        self.expect(event="admin", outcome="denied", path="/commands/dump", identities=["sasl:ci"])
        self.expect(event="admin", outcome="ok", protocol="http", address="127.0.0.1",
                    operation="GET", path="/status", identities=["x509:CN=Ops Team"])
        self.expect(event="login", outcome="denied", operation="token", identities=[])

    def test_the_page_of_a_recipe_needs_an_admin_or_a_verified_identity(self):
        statuses = [self.curl("/troupe/locks/unused", *arguments)[0] for arguments in (
            (), bearer(WRONG_TOKEN), ("-u", f"ann:{WRONG_PASSWORD}"), bearer(CI_TOKEN),
            ("-u", ANN))]
        self.assertEqual(statuses, [401, 401, 403, 200, 200])

    def test_a_denied_command_does_nothing(self):
        servers.four_letter(self.server.address, "srst")
        self.kazoo().exists("/")
        self.assertEqual(self.curl("/commands/stat_reset", *bearer(CI_TOKEN))[0], 403)
        self.assertNotIn("Sent: 0\n", servers.four_letter(self.server.address, "srvr"))
        servers.four_letter(self.server.address, "wchp")
        self.expect(event="admin", outcome="ok", protocol="zookeeper", operation="srst")
        self.expect(event="admin", outcome="denied", operation="wchp")
        self.assertEqual(self.matching(operation="srvr"), [])

    def test_the_native_list_of_sessions_needs_an_admin(self):
        self.assertIn("admins", self.troupe("sessions", code=3).stderr)
        self.troupe("--auth", f"digest:{ANN}", "sessions")
        self.expect(event="admin", outcome="denied", protocol="native", operation="list_sessions")
        self.expect(outcome="ok", operation="list_sessions", identities=["digest:ann"])

    def test_one_acl_holds_for_every_port_and_credential(self):
        ann, stranger = self.kazoo(ANN), self.kazoo(f"ann:{WRONG_PASSWORD}")
        ann.create("/closed", DATA.encode(), acl=[make_digest_acl("ann", PASSWORD, all=True)])
        self.assertRaises(NoAuthError, stranger.get, "/closed")
        self.assertRaises(NoAuthError, stranger.set, "/closed", DATA.encode())
        self.troupe("get", "/closed", code=3)
        self.troupe("set", "/closed", DATA, code=3)
        self.troupe("--auth", f"digest:{ANN}", "set", "/closed", DATA)
        for arguments in (("-u", ANN), bearer(ANN_TOKEN)):
            self.assertEqual(self.curl("/v1/tree/closed", *arguments), (200, DATA))
        for arguments, status in (((), 401), (bearer(WRONG_TOKEN), 401), (bearer(CI_TOKEN), 403)):
            self.assertEqual(self.curl("/v1/tree/closed", *arguments)[0], status)
        self.assertEqual(self.curl("/v1/tree/closed", "-X", "PUT", "-d", DATA)[0], 401)

        for protocol in ("zookeeper", "native", "http"):
            self.expect(event="login", outcome="ok", protocol=protocol, operation="digest",
                        address="127.0.0.1", identities=["digest:ann"])
            for event in ("read", "write"):
                self.expect(event=event, outcome="denied", protocol=protocol, path="/closed",
                            error="NOAUTH", address="127.0.0.1")
        stat = ann.exists("/closed")
        self.expect(outcome="ok", operation="create", path="/closed", zxid=hex(stat.czxid),
                    session=hex(ann.client_id[0]), identities=["digest:ann"])
        self.expect(outcome="ok", protocol="native", operation="set_data", zxid=hex(stat.mzxid))

    def test_acl_changes_and_quotas(self):
        ann = self.kazoo(ANN)
        ann.create("/acl")
        ann.set_acls("/acl", [make_acl("auth", ANN, all=True),
                              make_acl("world", "anyone", read=True)])
        self.troupe("--auth", f"digest:{ANN}", "setacl", "/acl", f"digest:{ANN_ID}:ra")
        self.troupe("setacl", "/acl", "world:anyone:r", code=3)
        ann.create("/zookeeper/quota/acl")
        self.expect(event="acl_change", outcome="ok", acl=["auth::cdrwa", "world:anyone:r"])
        self.expect(event="acl_change", outcome="ok", protocol="native", acl=["digest:ann:ra"])
        self.expect(event="acl_change", outcome="denied", path="/acl")
        self.expect(event="admin", operation="create", path="/zookeeper/quota/acl")

    def test_multi(self):
        client = self.kazoo()
        client.create("/read-only", acl=[make_acl("world", "anyone", read=True)])
        for paths in (("/undone", "/read-only/child", "/not-reached"), ("/m", "/m/child")):
            transaction = client.transaction()
            for path in paths:
                transaction.create(path, DATA.encode())
            transaction.commit()
        self.assertEqual(self.expect(path="/m")["zxid"], self.expect(path="/m/child")["zxid"])
        self.expect(outcome="denied", path="/read-only/child")
        self.assertEqual(self.matching(path="/undone") + self.matching(path="/not-reached"), [])

    def test_recipe_calls(self):
        locks = json.dumps({"locks": [{"path": "/troupe/locks/a"}], "data": DATA})
        self.troupe("setacl", "/troupe/locks", f"digest:{ANN_ID}:cdrwa")
        self.troupe("call", "/troupe/locks", "acquire", locks, code=3)
        self.troupe("--auth", f"digest:{ANN}", "call", "/troupe/locks", "acquire", locks)
        session = json.loads(self.curl("/v1/sessions", "-X", "POST")[1])["token"]
        self.secrets.append(session.rsplit(".", 1)[1])
        call = ("/v1/recipes/locks/acquire", "-H", f"Troupe-Session: {session}", "--json", locks)
        self.assertEqual(self.curl(*call, *bearer(CI_TOKEN))[0], 403)
        self.assertEqual(self.curl(*call, *bearer(ANN_TOKEN))[0], 200)
        for protocol in ("native", "http"):
            for outcome in ("ok", "denied"):
                line = self.expect(event="recipe_call", outcome=outcome, protocol=protocol)
                self.assertRegex(f"{line['operation']} {line['path']}", "^acquire /troupe/locks")

    def test_an_idempotency_key_belongs_to_the_identity_of_its_token(self):
        call = ("/v1/recipes/sync/add", "-H", "Idempotency-Key: 1", "--json",
                '{"name": "visits"}')
        values = [json.loads(self.curl(*call, *bearer(token))[1])["value"]
                  for token in (CI_TOKEN, CI_TOKEN, OPS_TOKEN)]
        self.assertEqual([int(value) for value in values], [1, 1, 2])

    def test_failed_logins_and_misplaced_passwords(self):
        session = wire.Wire.open(self.server.address)
        self.assertNotEqual(session.call(wire.auth(PASSWORD, b"digest")).err, 0)
        self.troupe("--auth", f"{PASSWORD}:ann", "ls", "/", code=3)
        self.curl("/v1/tree", "-H", f"Authorization: {CI_TOKEN}")
        self.kazoo(PASSWORD)
        for protocol in ("zookeeper", "native", "http"):
            self.expect(event="login", outcome="denied", protocol=protocol, operation="unknown")
        self.expect(event="login", outcome="ok", identities=["digest:"])

    def test_a_token_in_place_of_its_id_is_revoked_and_not_logged(self):
        admin = bearer(OPS_TOKEN)
        self.curl("/v1/users/bob", "--json", "{}", *admin)
        token = json.loads(self.curl("/v1/users/bob/tokens", "--json", "{}", *admin)[1])["token"]
        self.secrets += [token]
        self.assertEqual(self.curl(f"/v1/tokens/{token}", "-X", "DELETE", *admin)[0], 204)
        self.assertEqual(self.curl("/v1/tree", *bearer(token))[0], 401)

    def test_a_client_cannot_forge_a_line(self):
        name = 'é"}\n{"event"=1\x1b[2J'
        self.kazoo(f"{name}:{PASSWORD}")
        self.expect(event="login", identities=[f"digest:{name}"])

    def test_logrotate_may_rename_the_file(self):
        self.log.rename(self.folder / "rotated")
        self.first_line = 0
        self.kazoo().create("/after-rotation")
        self.expect(path="/after-rotation")

    def test_check_reports_bad_tokens_and_admins(self):
        (self.home / "tokens").write_text(f"{CI_TOKEN} sasl:ci\n{ANN_TOKEN} digest:{ANN}\n")
        for setting, expected in ((f"http.tokens_file={self.home}/tokens", "line 2: "),
                                  (f"http.tokens_file={self.home}/missing", "cannot read"),
                                  ("http.admins=ops", "sasl:NAME")):
            error = self.troupe("check", str(self.config), "--set", setting, code=2).stderr
            self.assertIn(expected, error)
            self.assertNotRegex(error, f"{ANN_TOKEN}|{PASSWORD}")

    def test_only_a_reachable_port_causes_a_warning(self):
        self.assertNotIn("without authentication", self.server.log_tail(10_000))
        port = free_port()
        with servers.Troupe(port=port, options={"clients.listen": f"0.0.0.0:{port}"}) as server:
            warnings = [line for line in server.log_tail().splitlines() if " warning " in line]
        self.assertEqual(len(warnings), 1)
        self.assertRegex(warnings[0],
                         rf"deployment_warning .* on 0.0.0.0:{port}, .* authentication.* do=")


class CertificatesAndSasl(AuditCase):

    @classmethod
    def settings(cls):
        cls.ca = Authority(cls.folder, "ca")
        own = cls.ca.issue("server")
        cls.ops, cls.guest = cls.ca.issue("Ops Team"), cls.ca.issue("guest")
        (cls.folder / "users").write_text(f"ann:{PASSWORD}\n")
        tls = {"tls": "optional", "tls_certificate": own.pem, "tls_key": own.key_file,
               "tls_ca": cls.ca.pem, "tls_client_certificates": "optional"}
        return {"clients.sasl_users_file": cls.folder / "users",
                "clients.require_authentication": "true", "native.require_authentication": "true",
                **{f"{port}.{name}": value for name, value in tls.items()
                   for port in ("clients", "native", "http")}}

    def https(self, path, credential, *arguments):
        return self.curl(path, "--cacert", self.ca.pem, "--cert", credential.pem, "--key",
                         credential.key_file, *arguments, scheme="https")

    def test_a_certificate_and_a_token_give_the_same_identity(self):
        client = self.kazoo(use_ssl=True, ca=str(self.ca.pem), certfile=str(self.ops.pem),
                            keyfile=str(self.ops.key_file))
        client.create("/ops", DATA.encode(), acl=[make_acl("x509", "CN=Ops Team", all=True)])
        self.assertEqual(self.https("/v1/tree/ops", self.ops), (200, DATA))
        self.assertEqual(self.curl("/v1/tree/ops", *bearer(OPS_TOKEN)), (200, DATA))
        for path in ("/v1/tree/ops", "/status"):
            self.assertEqual(self.https(path, self.guest)[0], 403)
            self.assertEqual(self.https(path, self.guest, *bearer(OPS_TOKEN))[0], 200)
            self.assertEqual(self.https(path, self.ops, *bearer(WRONG_TOKEN))[0], 401)
        self.assertEqual(self.https("/status", self.ops)[0], 200)
        for protocol in ("zookeeper", "http"):
            self.expect(event="login", outcome="ok", protocol=protocol, operation="certificate",
                        identities=["x509:CN=Ops Team"])
        self.expect(event="read", outcome="denied", path="/ops", identities=["x509:CN=guest"])

    def test_accepted_and_rejected_certificates(self):
        forged = Authority(self.home, "other").issue("Ops Team")
        ports = {"zookeeper": self.server.port, "http": self.http.port,
                 "native": int(self.native.split(":")[1])}

        def connect(port, credential):
            return self.ca.client_context(credential).wrap_socket(
                socket.create_connection(("127.0.0.1", port), 20), server_hostname="127.0.0.1")

        for protocol, port in ports.items():
            with contextlib.suppress(OSError), connect(port, forged) as link:
                link.recv(1)
            self.expect(event="login", outcome="denied", protocol=protocol,
                        operation="tls_handshake", address="127.0.0.1", identities=[])
        with connect(ports["native"], self.guest):
            self.expect(event="login", outcome="ok", protocol="native", operation="certificate",
                        identities=["x509:CN=guest"])

    def test_sasl(self):
        options = {"mechanism": "DIGEST-MD5", "username": "ann", "password": PASSWORD}
        client = self.kazoo(sasl_options=dict(options))
        client.create("/sasl", DATA.encode(), acl=[make_acl("sasl", "ci", all=True)])
        self.assertEqual(self.curl("/v1/tree/sasl", *bearer(CI_TOKEN)), (200, DATA))
        with contextlib.suppress(KazooException):
            self.kazoo(sasl_options={**options, "password": WRONG_PASSWORD})
        self.expect(event="login", outcome="ok", operation="sasl", identities=["sasl:ann"],
                    session=hex(client.client_id[0]))
        self.expect(event="login", outcome="denied", operation="sasl", identities=[])

    def test_clients_without_a_login(self):
        self.assertNotEqual(wire.Wire.open(self.server.address).call(wire.exists("/")).err, 0)
        self.troupe("ls", "/", code=3)
        self.assertEqual(self.curl("/v1/tree")[0], 401)
        for protocol in ("zookeeper", "native", "http"):
            self.expect(event="login", outcome="denied", protocol=protocol, operation="none")


class AbandonedCalls(unittest.TestCase):

    def test_a_deleted_rule_is_audited_although_its_client_has_disconnected(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        file = ensemble.files[1]
        file.write_text(file.read_text()
                        + "  audit: { type: audit.file, path: 'audit-${node.id}' }\n")
        leader = ensemble.start_all()
        followers = set(ensemble.running) - {leader}
        api = Api(ensemble.members[leader].http_port)
        servers.wait_until(lambda: api.serves() and api.call("triggers", "list").status == 200,
                           "the recipe")
        api.call("triggers", "define", name="hook", path="/a", queue="events").ok()

        # The deletion cannot commit before its client has left.
        for member in followers:
            ensemble.send(member, signal.SIGSTOP)
        deletion = {"name": "hook", "wait_ms": 25_000}
        with contextlib.closing(api.start("POST", "/recipes/triggers/delete", deletion)):
            servers.wait_until(lambda: ensemble.facts(leader, "triggers")["calls_open"] == "1",
                               "the call")
        servers.wait_until(lambda: ensemble.facts(leader, "native")["api_requests"] == "0",
                           "the cancellation")
        for member in followers:
            ensemble.send(member, signal.SIGCONT)
        servers.wait_until(lambda: api.call("triggers", "describe", name="hook").status == 404,
                           "the deletion")

        log, = file.parent.rglob(f"audit-{leader}")

        def deletions():
            lines = map(json.loads, log.read_text().split("\n")[:-1])
            return [(line["outcome"], line["path"]) for line in lines
                    if line.get("operation") == "delete"]
        self.assertEqual(servers.wait_until(deletions, "the audit line", 5),
                         [("unknown", "/troupe/triggers")])


if __name__ == "__main__":
    main()
