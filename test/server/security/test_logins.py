#!/usr/bin/python3
"""Logins with tokens on every port, their revocation, and what a closed server shows and logs."""

import contextlib
import json
import pathlib
import signal
import subprocess
import tempfile
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import InvalidACLError, NoAuthError
from kazoo.security import CREATOR_ALL_ACL, make_acl, make_digest_acl

from support import servers, wire
from support.access import ANONYMOUS, closed_ensemble, closed_server
from support.case import main
from support.servers import four_letter, wait_until

AUTH_FAILED, NO_AUTH = -115, -102
UNKNOWN_TOKEN = "troupe_" + "0" * 64
LONG_TIMEOUT_MS = 40_000  # No connection of a test ends because it was silent.
WITHOUT_NATIVE_GATEWAY = """troupe: 1
node: { id: 1, data_dir: . }
components:
  log: { type: storage.wal }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  clients: { type: gateway.zookeeper }
  http: { type: gateway.http }
"""


def audited_config(folder):
    """Writes single.yaml with an audit log, which is audit.log in `folder`."""
    config = folder / "audited.yaml"
    config.write_text((servers.ROOT / "configs/single.yaml").read_text("utf-8")
                      + f"  audit: {{ type: audit.file, path: {folder}/audit.log }}\n")
    return config


class LoginCase(unittest.TestCase):

    def kazoo(self, hosts, login=None, timeout=LONG_TIMEOUT_MS / 1000, **options):
        client = KazooClient(hosts, timeout=timeout,
                             auth_data=[("digest", login)] if login else None, **options)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.start(20)
        return client

    def link(self, address, login=None, **options):
        link = wire.Wire.open(address, LONG_TIMEOUT_MS, **options)
        self.addCleanup(link.drop)
        if login:
            link.ok(wire.auth("digest", login.encode()))
        return link

    def team(self, name, *grants):
        """Adds a user with the znode /NAME, and returns its token."""
        self.access.api().put(f"/tree/{name}").ok()
        return self.access.add_user(name, f"read,write /{name}", *grants)


class Members(LoginCase):

    @classmethod
    def setUpClass(cls):
        cls.ensemble, cls.access = cls.enterClassContext(closed_ensemble())

    def setUp(self):
        self.leader = self.ensemble.wait()
        self.follower = self.leader % 3 + 1
        self.members = (self.leader, self.follower)

    def revoke(self, token):
        self.access.troupe("token", "revoke", token, member=self.leader)

    def wait_for_calls(self, member, count):
        def calls():
            components = self.access.api(member=member).page("/status").json["components"]
            return next(int(one["facts"]["recipe_calls"]) for one in components
                        if one["name"] == "native")
        wait_until(lambda: calls() == count, f"{count} waiting calls")

    def start_take(self, token, member, queue):
        self.wait_for_calls(member, 0)
        take = self.access.api(token, member).start("POST", "/recipes/queues/take",
                                                    {"queue": queue, "wait_ms": 25_000})
        self.wait_for_calls(member, 1)
        return take

    @unittest.skipUnless(servers.ZooKeeper.installed(), "the package zookeeper is not installed")
    def test_kazoo_and_java_work_with_a_token_until_it_is_revoked(self):
        token = self.team("shop")
        hosts = [self.ensemble.hosts_of(member) for member in self.members]
        clients = [self.kazoo(host, f"shop:{token}") for host in hosts]
        for client in clients:
            client.create("/shop/order", sequence=True)
            self.assertRaises(NoAuthError, client.create, "/other")
        java = self.enterContext(subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
             "-cp", servers.ZOOKEEPER_CLASSPATH,
             str(pathlib.Path(__file__).with_name("TokenLogin.java")), f"shop:{token}", "/shop",
             *hosts], stdout=subprocess.PIPE, text=True))
        self.addCleanup(java.kill)
        self.assertEqual(java.stdout.readline(), "working\n")
        self.revoke(token)
        for client in clients:
            wait_until(lambda: client.client_state == "CLOSED", "kazoo's end after AUTH_FAILED")
        self.assertEqual(java.communicate(timeout=20)[0], "rejected\n")

    def test_a_member_that_lags_accepts_a_new_token_on_every_port(self):
        self.team("fresh")
        link = self.link(self.ensemble.address(self.follower))
        self.ensemble.send(self.follower, signal.SIGSTOP)
        try:
            token = self.access.troupe("token", "create", "fresh",
                                       member=self.leader).stdout.strip()
            login = link.submit(wire.auth("digest", f"fresh:{token}".encode()))
            read = link.submit(wire.get_data("/fresh"))
            api = self.access.api(token, self.follower)
            request = api.start("GET", "/tree/fresh")
            command = self.enterContext(
                self.access.background("get", "/fresh", token=token, member=self.follower))
        finally:
            self.ensemble.send(self.follower, signal.SIGCONT)
        self.assertEqual((link.wait(login).err, link.wait(read).err), (0, 0))
        api.finish(request).ok()
        self.assertEqual(command.wait(20), 0)

    def test_an_invalid_token_is_rejected_on_every_port(self):
        token = self.team("honest")
        for member in self.members:
            for login in (f"honest:{UNKNOWN_TOKEN}", f"root:{token}"):
                link = self.link(self.ensemble.address(member))
                self.assertEqual(link.call(wire.auth("digest", login.encode())).err, AUTH_FAILED)
                response = self.access.api(ANONYMOUS, member).as_user(login).get("/identity")
                self.assertEqual(response.outcome, (401, "auth_failed"))
            self.assertEqual(self.access.api(UNKNOWN_TOKEN, member).get("/identity").status, 401)
            done = self.access.troupe("whoami", token=UNKNOWN_TOKEN, member=member, code=None)
            self.assertIn("token", done.stderr)
            self.assertNotEqual(done.returncode, 0)

    def test_a_revocation_ends_connections_waiting_calls_and_streams(self):
        kept = self.team("mail", "read,write /troupe/queues/mail")
        for member in self.members:
            token = self.access.troupe("token", "create", "mail").stdout.strip()
            address, api = self.ensemble.address(member), self.access.api(token, member)
            link, bystander = (self.link(address, f"mail:{secret}") for secret in (token, kept))
            watch = self.enterContext(contextlib.closing(api.watch("/mail")))
            take = self.start_take(token, member, "mail")
            command = self.enterContext(self.access.background(
                "queue", "take", "mail", "--wait", "5m", token=token, member=member))
            self.wait_for_calls(member, 2)
            self.revoke(token)
            link.wait_closed()
            # The gateway and the recipe both end the call, and either can be first.
            self.assertIn(api.finish(take).outcome, ((504, "outcome_unknown"), (403, "no_auth")))
            self.assertEqual(watch.change()["code"], "auth_failed")
            self.assertNotEqual(command.wait(20), 0)
            bystander.ok(wire.get_data("/mail"))

    def test_a_lost_grant_ends_what_is_open_and_keeps_the_session(self):
        token = self.team("news", "read,write /troupe/queues/news", "read /troupe/queues/other")
        address, api = self.ensemble.address(self.follower), self.access.api(token, self.follower)
        link = self.link(address, f"news:{token}")
        watch = self.enterContext(contextlib.closing(api.watch("/news")))
        self.access.troupe("role", "grant", "news", "read", "/more")
        self.access.sync()
        link.ok(wire.get_data("/news"))

        take = self.start_take(token, self.follower, "news")
        command = self.enterContext(self.access.background(
            "queue", "take", "news", "--wait", "5m", token=token, member=self.follower))
        self.wait_for_calls(self.follower, 2)
        self.access.troupe("role", "revoke", "news", "read,write", "/troupe/queues/news")
        self.assertEqual(api.finish(take).outcome, (403, "no_auth"))
        self.assertIn("user news lacks the permission", command.communicate(timeout=20)[1])
        link.wait_closed()
        self.link(address, f"news:{token}", session=link).ok(wire.set_data("/news", b"still"))
        self.assertEqual(watch.change()["path"], "/news")

        self.access.troupe("user", "revoke", "news", "news")
        self.assertEqual(watch.change()["code"], "no_auth")

    def test_expiry_and_the_removal_of_a_user_close_connections(self):
        token = self.team("temp")
        address = self.ensemble.address(self.follower)
        lasting = self.link(address, f"temp:{token}")
        expiring = self.link(address)
        brief = self.access.troupe("token", "create", "temp", "--expires", "2s").stdout.strip()
        expiring.ok(wire.auth("digest", f"temp:{brief}".encode()))
        expiring.wait_closed()
        self.assertEqual(self.access.api(brief, self.follower).get("/tree/temp").status, 401)
        lasting.ok(wire.get_data("/temp"))
        self.access.troupe("user", "remove", "temp")
        lasting.wait_closed()

    def test_a_member_learns_a_revocation_from_during_its_outage(self):
        token = self.team("away")
        address = self.ensemble.address(self.follower)
        before = self.link(address, f"away:{token}")
        self.ensemble.end(self.follower)
        self.revoke(token)
        self.ensemble.start(self.follower)

        def status():
            with contextlib.suppress(OSError):
                found = self.access.api(token, self.follower).get("/tree/away").status
                self.assertIn(found, (401, 503))
                return found
            return None
        wait_until(lambda: status() == 401, "the token's rejection")
        self.ensemble.wait()
        resumed = self.link(address, session=before)
        self.assertEqual(resumed.call(wire.get_data("/away")).err, NO_AUTH)
        self.assertEqual(resumed.call(wire.auth("digest", f"away:{token}".encode())).err,
                         AUTH_FAILED)


class AuditedServer(LoginCase):

    @classmethod
    def setUpClass(cls):
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.audit = folder / "audit.log"
        (folder / "users").write_text("sam: sam-secret\n")
        cls.server, cls.access = cls.enterClassContext(closed_server({
            "clients.four_letter_words": "*", "clients.sasl_users_file": str(folder / "users"),
            "clients.require_authentication": "true", "sessions.timeout.min": "2s"},
            config=audited_config(folder)))

    def audited(self, **fields):
        def lines():
            whole = self.audit.read_text().split("\n")[:-1]
            return [line for line in map(json.loads, whole) if fields.items() <= line.items()]
        return wait_until(lines, f"an audit line with {fields}")

    def test_a_token_appears_nowhere(self):
        token = self.team("ann", "admin /ann")
        client = self.kazoo(self.server.hosts, f"ann:{token}")
        client.create("/ann/own", acl=CREATOR_ALL_ACL)
        self.assertEqual([entry.id for entry in client.get_acls("/ann/own")[0]], [("user", "ann")])
        client.create("/ann/hashed", b"data", [make_digest_acl("ann", token, all=True)])
        self.assertEqual(client.get("/ann/hashed")[0], b"data")
        for scheme, subject in (("digest", f"ann:{token}"), ("digest", f"{token}:x"),
                                ("sasl", token)):
            self.assertRaises(InvalidACLError, client.set_acls, "/ann/own",
                              [make_acl(scheme, subject, all=True)])
        shown = [self.access.troupe("whoami", token=token).stdout]
        for login in (f"ann:{token}", f"{token}:", f"ann:{token}\n"):
            shown.append(str(self.link(self.server.address, login).ok(wire.who_am_i())))
            shown.append(self.access.api(ANONYMOUS).as_user(login).get("/identity").body.decode())
        for text in shown:
            self.assertRegex(text, r"user\W+ann|ann\W+scheme\W+user")
        self.access.troupe("token", "revoke", token)
        self.audited(operation="revoke_token", outcome="ok")
        for protocol in ("zookeeper", "native", "http"):
            self.audited(event="login", operation="token", outcome="ok", protocol=protocol)
        for text in (*shown, self.audit.read_text(), self.server.log()):
            self.assertNotIn(token[7:23], text)

    def test_a_sasl_name_is_a_user_whose_removal_ends_its_session(self):
        self.access.add_user("samuel", "read,write /sam", identities=["sasl:sam"])
        client = self.kazoo(self.server.hosts, timeout=2, sasl_options={
            "mechanism": "DIGEST-MD5", "username": "sam", "password": "sam-secret"})
        client.create("/sam", ephemeral=True)
        self.access.troupe("user", "remove", "samuel")
        wait_until(lambda: self.access.api().get("/tree/sam").status == 404, "the session's end")
        wait_until(lambda: client.connected and client.client_id, "a new session")
        self.assertRaises(NoAuthError, client.retry, client.create, "/sam")

    def test_a_denial_names_the_user_the_permission_and_the_path(self):
        token = self.team("bob")
        self.access.api().put("/tree/payroll").ok()
        api = self.access.api(token)
        read, write = (f"user bob lacks the permission {word} on /payroll"
                       for word in ("read", "write"))
        self.assertIn(read, api.get("/tree/payroll").json["detail"])
        self.assertIn(write, api.put("/tree/payroll", b"", {"If-Match": "*"}).json["detail"])
        failed = api.txn({"op": "set", "path": "/payroll", "data": ""}).json
        self.assertIn(write, failed["detail"])
        self.assertEqual(failed["path"], "/payroll")
        self.assertIn(read, self.access.troupe("get", "/payroll", token=token, code=None).stderr)
        client = self.kazoo(self.server.hosts, f"bob:{token}")
        self.assertRaises(NoAuthError, client.get, "/payroll")
        for protocol in ("zookeeper", "native", "http"):
            line = self.audited(event="read", path="/payroll", protocol=protocol)[0]
            self.assertIn(read, line["reason"])
            self.assertIn("user:bob", line["identities"])

    def test_only_administrators_see_or_close_other_sessions(self):
        victim = self.link(self.server.address, f"vic:{self.team('vic')}")
        victim.ok(wire.create("/vic/alive", flags=1))
        victim.ok(wire.get_data("/vic/alive", True))
        token = self.team("eve")
        session = f"/sessions/{victim.session_id}"
        for caller, status in ((token, 403), (ANONYMOUS, 401)):
            api = self.access.api(caller)
            for path in ("/status", "/commands/dump", "/commands/snapshot", "/v1/sessions",
                         "/v1/top", "/v1" + session):
                self.assertEqual(api.page(path).status, status, path)
            self.assertEqual(api.delete(session).status, status)
            self.assertNotIn(b"/vic", api.page("/metrics").ok().body)
            for words in (("top", "--json"), ("backup", "save", self.audit.with_name("stolen"))):
                done = self.access.troupe(*words, token=caller, code=None)
                self.assertNotEqual(done.returncode, 0)
        self.assertIn("user eve has neither", self.access.api(token).get(session).json["detail"])
        self.assertTrue(self.link(self.server.address, session=victim.session_id).expired)
        for word in ("cons", "crst", "dump", "srst", "wchc", "wchp"):
            self.assertIn("lacks the permission admin", four_letter(self.server.address, word))
        self.assertNotIn("/127.0.0.1", four_letter(self.server.address, "stat"))
        self.assertIn("Mode: standalone", four_letter(self.server.address, "srvr"))
        self.assertIn(b"/vic/alive", self.access.api().page("/commands/dump").ok().body)
        self.access.api().delete(session).ok()
        victim.wait_closed()


class Modes(LoginCase):

    def test_audit_only_logs_administrative_requests_and_enabling_ends_them(self):
        with closed_server(enable=False) as (server, access):
            access.admin = access.add_user("root", "admin /")
            anonymous = access.api(ANONYMOUS)
            watch = self.enterContext(contextlib.closing(anonymous.watch("/")))
            access.troupe("auth", "enable", "--audit-only")
            anonymous.page("/commands/snapshot").ok()
            wait_until(lambda: "permission=admin" in server.log(), "access_would_be_denied")
            session = anonymous.session()
            session.post("/sessions/keepalive").ok()
            holder = self.enterContext(access.background("watch", "/", token=ANONYMOUS))
            wait_until(lambda: len(anonymous.get("/sessions").json["sessions"]) == 2, "sessions")
            access.troupe("auth", "enable")
            self.assertEqual(session.post("/sessions/keepalive").status, 401)
            self.assertNotEqual(holder.wait(20), 0)
            self.assertEqual(watch.change()["code"], "no_auth")
            self.assertEqual(anonymous.page("/commands/snapshot").status, 401)

    def test_a_super_user_is_an_administrator_on_the_http_port_too(self):
        login = "super:test"
        with closed_server({"native.super_digest": "super:D/InIHSb7yEEbrWz8b9l71RjZJU="}) as made:
            anonymous = made[1].api(ANONYMOUS)
            anonymous.as_user(login).page("/status").ok()
            self.assertEqual(anonymous.as_user(login + "x").page("/status").status, 403)

    def test_a_member_without_a_native_gateway_is_closed_too(self):
        with closed_server() as (server, access):
            server.stop()
            server.config = server.folder / "bare.yaml"
            server.config.write_text(WITHOUT_NATIVE_GATEWAY)
            server.set_option("native.listen", None)
            server.start()
            wait_until(lambda: server.log().count("protocol=http") == 2, "the HTTP port")
            self.assertEqual(access.api(ANONYMOUS).page("/commands/cons").status, 401)
            access.api().page("/commands/cons").ok()

    def test_a_flood_of_denials_takes_a_bounded_number_of_lines(self):
        audit = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "audit.log")
        with closed_server(config=audited_config(audit.parent)) as (server, access):
            link = self.link(server.address)
            for _ in range(10):
                for ticket in [link.submit(wire.get_data("/")) for _ in range(500)]:
                    self.assertEqual(link.wait(ticket).err, NO_AUTH)
            access.troupe("user", "add", "late")
        lines = [json.loads(line) for line in audit.read_text().splitlines()]
        omitted = sum(line["count"] for line in lines if line["event"] == "denials_omitted")
        self.assertGreater(omitted, 0)
        self.assertEqual(omitted + sum(line.get("outcome") == "denied" for line in lines), 5000)
        self.assertIn("user=late", [line.get("path") for line in lines])


if __name__ == "__main__":
    main()
