#!/usr/bin/python3
"""SASL logins of the Java client and kazoo, side by side with ZooKeeper; super users; required
authentication on every port."""

import contextlib
import importlib.util
import os
import pathlib
import select
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from typing import Any
from unittest import mock

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.security import CREATOR_ALL_ACL

from steps.access import digest_id
from support import kerberos, servers, skips, wire
from support.api import Api
from support.case import main, together
from support.http import Http
from support.kerberos import REALM
from support.ports import free_port

if not (kerberos.installed() and servers.ZooKeeper.installed()
        and all(map(importlib.util.find_spec, ("puresasl", "kerberos")))):
    skips.skip_suite("zookeeper, krb5-kdc, krb5-admin-server, python3-pure-sasl or "
                     "python3-kerberos is not installed")

from puresasl.client import SASLClient  # noqa: E402

NO_AUTH, INVALID_ACL, AUTH_FAILED, AUTH_REQUIRED = -102, -114, -115, -124
USERS = {"ann": "ann-secret", "bob": "b:b #2", "admin": "admin-secret", "super": "super-secret"}
SERVICE, OTHER_SERVICE = "zookeeper/127.0.0.1", "other/127.0.0.1"
CLIENT_PRINCIPALS = {"Alice": "alice", "Kafka": "kafka/broker1", "NameNode": "nn/master"}
RULES = f"RULE:[2:$1@$0](nn@{REALM})s/.*@.*/hdfs/ RULE:[2:$1@$0](kafka@.*) DEFAULT"
ROOT_DIGEST = f"digest:{digest_id('root', 'secret')}"

Pair = tuple[servers.Server, servers.Server]


def keytab_section(name: str, kdc: kerberos.Kdc, principal: str) -> str:
    return (f"{name} {{ com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true "
            f'storeKey=true keyTab="{kdc.keytab(principal)}" '
            f'principal="{principal}@{REALM}"; }};\n')


def password_section(name: str, values: dict[str, str]) -> str:
    options = " ".join(f'{key}="{value}"' for key, value in values.items())
    return f"{name} {{ org.apache.zookeeper.server.auth.DigestLoginModule required {options}; }};\n"


def digest_options(user: str, password: str = "") -> dict[str, str]:
    return {"mechanism": "DIGEST-MD5", "username": user, "password": password or USERS[user]}


def sasl_request(token: bytes) -> Any:
    return wire.raw(102, wire.pack_buffer(token), decode=lambda reader: reader.buffer())


def log_in(session: wire.Wire, options: dict[str, str]) -> int:
    """Runs a SASL exchange and returns the error code of its last reply."""
    host = "zk-sasl-md5" if options["mechanism"] == "DIGEST-MD5" else "127.0.0.1"
    client = SASLClient(host, **{"service": "zookeeper", **options})
    token = client.process(None)
    while True:
        reply = session.call(sasl_request(token or b""))
        if reply.err or client.complete:
            return int(reply.err)
        token = client.process(reply.value)
        if client.complete and not token:
            return 0


def kazoo_login(server: servers.Server, options: dict[str, str]) -> str:
    """Returns the identity for which `auth` stands in an ACL, or AUTH_FAILED."""
    client = KazooClient(server.hosts, sasl_options=dict(options))
    # The client's state is AUTH_FAILED only for a moment, but it logs that.
    client.logger = client._connection.logger = log = mock.Mock()

    def failed() -> bool:
        return "AUTH_FAILED" in str(log.warning.call_args_list)

    try:
        client.start_async()
        servers.wait_until(lambda: client.connected or failed(), "kazoo's connection")
        with contextlib.suppress(KazooException):
            created = client.create_async("/kazoo-", acl=CREATOR_ALL_ACL, sequence=True)
            servers.wait_until(lambda: created.ready() or failed(), "kazoo's login")
            if created.successful():
                return ":".join(client.get_acls(created.get())[0][0].id)
        servers.wait_until(failed, "kazoo's failure")
        return "AUTH_FAILED"
    finally:
        client.stop()
        client.close()


class Sasl(unittest.TestCase):
    """Each of `passwords`, `required` and `renaming` is a ZooKeeper and an equivalent Troupe."""

    home: pathlib.Path
    kdc: kerberos.Kdc
    java: "subprocess.Popen[str]"
    passwords: Pair
    required: Pair
    renaming: Pair
    native_port: int
    http_port: int

    @classmethod
    def setUpClass(cls) -> None:
        cls.home = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.kdc = cls.enterClassContext(
            kerberos.Kdc(cls.home, [SERVICE, OTHER_SERVICE, *CLIENT_PRINCIPALS.values()]))
        cls.enterClassContext(mock.patch.dict(os.environ, cls.kdc.environment))
        java = cls.write_java_files()
        cls.java = cls.enterClassContext(subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, *(f"-D{key}={value}" for key, value in java.items()),
             "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", servers.ZOOKEEPER_CLASSPATH,
             str(pathlib.Path(__file__).with_name("SaslLogin.java"))],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        cls.addClassCleanup(cls.java.kill)

        def pair(section: str, properties: dict[str, str], options: dict[str, str]) -> Pair:
            provider = "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
            made = (servers.ZooKeeper({**java, "zookeeper.authProvider.1": provider,
                                       "zookeeper.sasl.serverconfig": section, **properties}),
                    servers.Troupe(options=options))
            for server in made:
                cls.addClassCleanup(server.remove)
                cls.addClassCleanup(server.stop)
            return made

        users = cls.home / "users"
        users.write_text("\ufeff# Typed on Windows\r\n"
                         + "\r\n".join(f"{user} : {password}" for user, password in USERS.items()))
        keytab = str(cls.kdc.keytab(SERVICE))
        cls.native_port, cls.http_port = free_port(), free_port()
        cls.passwords = pair("DigestServer", {"zookeeper.superUser": "admin"},
                             {"clients.sasl_users_file": str(users),
                              "clients.super_users": "sasl:admin"})
        cls.required = pair("KerberosServer", {"zookeeper.enforce.auth.enabled": "true",
                                               "zookeeper.enforce.auth.schemes": "sasl"},
                            {"clients.sasl_keytab": keytab, "clients.sasl_users_file": str(users),
                             "clients.require_authentication": "true",
                             "native.require_authentication": "true",
                             "native.super_users": ROOT_DIGEST,
                             "native.listen": f"127.0.0.1:{cls.native_port}",
                             "http.listen": f"127.0.0.1:{cls.http_port}"})
        cls.renaming = pair("KerberosServer",
                            {"zookeeper.security.auth_to_local": RULES,
                             "zookeeper.kerberos.removeHostFromPrincipal": "true",
                             "zookeeper.kerberos.removeRealmFromPrincipal": "true"},
                            {"clients.sasl_keytab": keytab,
                             "clients.sasl_principal": f"{SERVICE}@{REALM}",
                             "clients.sasl_auth_to_local": RULES,
                             "clients.sasl_remove_host": "true",
                             "clients.sasl_remove_realm": "true"})
        together(*(server.start for server in cls.passwords + cls.required + cls.renaming))

    @classmethod
    def write_java_files(cls) -> dict[str, str]:
        """Returns the system properties that name the files."""
        jaas, hosts = cls.home / "jaas.conf", cls.home / "hosts"
        hosts.write_text("127.0.0.1 127.0.0.1 localhost\n")
        jaas.write_text(
            password_section("DigestServer", {f"user_{k}": v for k, v in USERS.items()})
            + password_section("Bob", {"username": "bob", "password": USERS["bob"]})
            + password_section("WrongPassword", {"username": "bob", "password": "guess"})
            + password_section("UnknownUser", {"username": "eve", "password": "guess"})
            + keytab_section("KerberosServer", cls.kdc, SERVICE)
            + "".join(keytab_section(k, cls.kdc, v) for k, v in CLIENT_PRINCIPALS.items()))
        return {"java.security.auth.login.config": str(jaas), "jdk.net.hosts.file": str(hosts),
                "java.security.krb5.conf": str(cls.kdc.config)}

    def expect(self, pair: Pair, action: Callable[[servers.Server], object],
               expected: object) -> None:
        for server in pair:
            with self.subTest(server=server.kind, expected=expected):
                self.assertEqual(action(server), expected, server.log_tail(10))

    def java_login(self, section: str, service: str = SERVICE) -> Callable[[servers.Server], str]:
        def action(server: servers.Server) -> str:
            assert self.java.stdout
            print(server.hosts, section, service, file=self.java.stdin, flush=True)
            self.assertTrue(select.select([self.java.stdout], [], [], 90)[0], "Java is silent")
            return str(self.java.stdout.readline().strip())
        return action

    def connect(self, server: servers.Server, user: str = "") -> wire.Wire:
        session = wire.Wire.open(server.address)
        session.strict = False  # A failed SASL step has a body.
        self.addCleanup(session.drop)
        if user:
            self.assertEqual(log_in(session, digest_options(user)), 0)
        return session

    def as_principal(self, principal: str) -> contextlib.AbstractContextManager[object]:
        return mock.patch.dict(os.environ, self.kdc.client_environment(principal))

    def expect_log(self, server: servers.Server, text: str) -> None:
        servers.wait_until(lambda: text in server.log_tail(1000), f"'{text}' in the log")

    def troupe(self, *words: str, code: int = 0) -> str:
        done = subprocess.run([servers.troupe_program(), *words], text=True, capture_output=True,
                              timeout=30, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_java_with_a_password(self) -> None:
        self.expect(self.passwords, self.java_login("Bob"), "sasl:bob")
        self.expect(self.passwords, self.java_login("WrongPassword"), "AuthFailed")
        self.expect(self.passwords, self.java_login("UnknownUser"), "AuthFailed")
        self.expect(self.passwords, self.java_login("-"), "INVALIDACL")
        self.expect_log(self.passwords[1], "wrong password for the user bob")
        self.expect_log(self.passwords[1], "the user is not in sasl_users_file")

    def test_java_with_kerberos(self) -> None:
        self.expect(self.required, self.java_login("Alice"), f"sasl:alice@{REALM}")
        self.expect(self.required, self.java_login("Kafka"), f"sasl:kafka/broker1@{REALM}")
        self.expect(self.required, self.java_login("Alice", OTHER_SERVICE), "AuthFailed")
        self.expect(self.required, self.java_login("-"), "SESSIONCLOSEDREQUIRESASLAUTH")
        self.expect(self.renaming, self.java_login("Alice"), "sasl:alice")
        self.expect(self.renaming, self.java_login("NameNode"), "sasl:hdfs")
        # The rule's result contains an @.
        self.expect(self.renaming, self.java_login("Kafka"), f"sasl:kafka/broker1@{REALM}")

    def test_kazoo_with_a_password(self) -> None:
        for options, expected in ((digest_options("ann"), "sasl:ann"),
                                  (digest_options("ann", "guess"), "AUTH_FAILED"),
                                  (digest_options("eve", "guess"), "AUTH_FAILED")):
            self.expect(self.passwords, lambda server: kazoo_login(server, options), expected)
        self.expect(self.renaming, lambda server: kazoo_login(server, digest_options("ann")),
                    "AUTH_FAILED")

    def test_kazoo_with_kerberos(self) -> None:
        for pair, service, expected in ((self.required, "zookeeper", f"sasl:nn/master@{REALM}"),
                                        (self.renaming, "zookeeper", "sasl:hdfs"),
                                        (self.renaming, "other", "AUTH_FAILED"),
                                        (self.passwords, "zookeeper", "AUTH_FAILED")):
            options = {"mechanism": "GSSAPI", "service": service}
            with self.as_principal("nn/master"):
                self.expect(pair, lambda server: kazoo_login(server, options), expected)
        self.expect_log(self.renaming[1], OTHER_SERVICE)

    def test_an_authorization_id_gives_no_other_identity(self) -> None:
        def action(server: servers.Server) -> object:
            session = self.connect(server)
            error = log_in(session, {"mechanism": "GSSAPI", "authorization_id": "hdfs"})
            return error, session.ok(wire.who_am_i())["ids"]

        with self.as_principal("alice"):
            self.expect(self.renaming, action, (0, [("ip", "127.0.0.1"), ("sasl", "alice")]))

    def test_a_kerberos_token_works_once(self) -> None:
        def action(server: servers.Server) -> object:
            token = SASLClient("127.0.0.1", "zookeeper", mechanism="GSSAPI").process(None)
            return [self.connect(server).call(sasl_request(token)).err for _ in range(2)]

        with self.as_principal("alice"):
            self.expect(self.renaming, action, [0, AUTH_FAILED])

    def test_a_failed_step_has_a_null_token_and_ends_the_connection(self) -> None:
        def action(server: servers.Server, user: str = "") -> object:
            session = self.connect(server, user)
            reply = session.call(sasl_request(b"\x60 no token"))
            return reply.err, reply.zxid, reply.extra, session.wait_closed()

        self.expect(self.passwords, lambda server: action(server, "ann"), (AUTH_FAILED, 0, 4, []))
        self.expect(self.renaming, action, (AUTH_FAILED, 0, 4, []))
        self.expect(self.required, action, (AUTH_REQUIRED, 0, 4, []))

    def test_an_attempt_to_resume_a_digest_login_gets_a_challenge(self) -> None:
        def action(server: servers.Server) -> object:
            session = self.connect(server)
            request = sasl_request(b'username="ann",nonce="old",nc=00000002')
            return b"nonce=" in session.ok(request), session.call(request).err

        self.expect(self.passwords, action, (True, AUTH_FAILED))

    def test_sasl_acls_and_super_users(self) -> None:
        def action(server: servers.Server) -> object:
            owner = self.connect(server, "ann")
            owner.ok(wire.create("/ann", acl=(wire.Acl(31, "sasl", "ann"),)))
            owner.ok(wire.create("/local", acl=(wire.Acl(31, "ip", "10.0.0.1"),)))
            errors = {user: [self.connect(server, user).call(wire.get_data(path)).err
                             for path in ("/ann", "/local")] for user in ("", *USERS)}
            return errors, owner.call(wire.create("/x", acl=(wire.Acl(31, "sasl", "a@b@c"),))).err

        self.expect(self.passwords, action, (
            {"": [NO_AUTH, NO_AUTH], "ann": [0, NO_AUTH], "bob": [NO_AUTH, NO_AUTH],
             "admin": [0, 0], "super": [0, NO_AUTH]}, INVALID_ACL))

    def test_required_authentication_on_the_zookeeper_port(self) -> None:
        for request in (wire.get_data("/"), wire.create("/x"), wire.ping()):
            def action(server: servers.Server) -> object:
                session = self.connect(server)
                session.ok(wire.auth("digest", b"made:up"))
                reply = session.call(request)
                return reply.err, reply.zxid, session.wait_closed()

            self.expect(self.required, action, (AUTH_REQUIRED, 0, []))
        # Unlike ZooKeeper, Troupe offers both mechanisms at once.
        self.connect(self.required[1], "ann").ok(wire.get_data("/"))

    def test_required_authentication_on_the_native_and_http_ports(self) -> None:
        api = Api(self.http_port)
        root = api.as_user("root:secret")
        servers.wait_until(root.serves, "the HTTP API")
        for caller in (api, api.as_user("root:guess")):
            self.assertEqual(caller.get("/tree/zookeeper").outcome, (401, "auth_failed"))
            self.assertEqual(caller.post("/sessions", {}).outcome, (401, "auth_failed"))
        native = ("--server", f"127.0.0.1:{self.native_port}")
        for login in ((), ("--auth", "digest:root:guess")):
            said = self.troupe(*native, *login, "ls", "/", code=3)
            self.assertIn("requires authentication", said)

        as_root = (*native, "--auth", "digest:root:secret")
        self.troupe(*as_root, "create", "/closed", "data")
        self.troupe(*as_root, "setAcl", "/closed", "x509:CN=ann,O=Acme:r,sasl:ann:rw")
        self.assertIn("data", self.troupe(*as_root, "get", "/closed"))
        root.get("/tree/closed").ok()
        self.assertEqual(self.connect(self.required[1], "ann").ok(wire.get_acl("/closed"))["acl"],
                         [wire.Acl(1, "x509", "CN=ann,O=Acme"), wire.Acl(3, "sasl", "ann")])
        self.assertNotIn(ROOT_DIGEST, str(Http(self.http_port).json("/status")))

    def test_a_changed_or_slow_users_file(self) -> None:
        users = self.home / "changing-users"
        users.write_text("ann:old")
        with servers.Troupe(options={"clients.sasl_users_file": str(users)}) as server:
            users.write_text("ann:new")
            refused = self.connect(server)
            self.assertEqual(log_in(refused, digest_options("ann", "old")), AUTH_FAILED)
            served = self.connect(server)
            self.assertEqual(log_in(served, digest_options("ann", "new")), 0)

            users.unlink()
            os.mkfifo(users)  # Opening it blocks until there is a writer.
            waiting = self.connect(server)
            ticket = waiting.submit(sasl_request(b""))
            try:
                for number in range(20):
                    served.ok(wire.create(f"/{number}"))
            finally:
                os.close(os.open(users, os.O_WRONLY))
            self.assertEqual(waiting.wait(ticket).err, AUTH_FAILED)
            self.expect_log(server, f"{users}")

    def test_check_and_start_report_bad_files(self) -> None:
        bad = self.home / "bad"
        bad.write_text("ann:secret\nmisplaced-secret\n")
        keytab = self.kdc.keytab(SERVICE)
        cases: list[tuple[dict[str, object], str]] = [
            ({"sasl_users_file": self.home / "missing"}, "No such file"),
            ({"sasl_users_file": bad}, "line 2 does not have the form USER:PASSWORD"),
            ({"sasl_keytab": self.home / "missing"}, "not found"),
            ({"sasl_keytab": bad}, "Unsupported key table format"),
            ({"sasl_keytab": self.kdc.keytab("alice")}, "a key of zookeeper/HOST"),
            ({"sasl_keytab": keytab, "sasl_principal": OTHER_SERVICE}, f"a key of {OTHER_SERVICE}"),
            ({"sasl_principal": SERVICE}, "without sasl_keytab"),
            ({"sasl_auth_to_local": "DEFAULT RULES"}, "rule 2"),
            ({"super_users": "admin"}, "SCHEME:ID")]

        def run(verb: str, options: dict[str, object], code: int) -> str:
            settings = {"listen": "127.0.0.1:0", **options}
            words = [word for k, v in settings.items() for word in ("--set", f"clients.{k}={v}")]
            return self.troupe(verb, servers.troupe_config(), *words, "--set",
                               f"node.data_dir={self.home}/data", code=code)

        run("check", {"sasl_keytab": keytab, "sasl_users_file": self.home / "users"}, 0)
        for options, message in cases:
            with self.subTest(options=options):
                self.assertIn(message, run("check", options, 2))
        for options, message in (cases[1], cases[4]):
            said = run("run", options, 1)
            self.assertIn(message, said)
            self.assertNotIn("misplaced-secret", said)


if __name__ == "__main__":
    main()
