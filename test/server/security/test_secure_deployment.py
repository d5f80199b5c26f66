#!/usr/bin/python3
"""`troupe init-security` and configs/secure.yaml, with each client."""

import asyncio
import contextlib
import http.server
import json
import pathlib
import queue
import shutil
import ssl
import subprocess
import tempfile
import threading
import unittest

from kazoo.client import KazooClient

from support import servers
from support.case import main
from support.closed_data import LEAK, ClosedData
from support.ports import free_port
from support.python_package import aio, troupe
from support.secure import DEADLINE_S, Caller, SecureServer, environment, run_troupe
from support.servers import wait_until

OTHER_NAME = "127.1"  # It resolves to 127.0.0.1, but no certificate contains it.
OPTIONAL_TLS = {f"{port}.{option}": "optional" for port in ("clients", "native", "http")
                for option in ("tls", "tls_client_certificates")}


def contents_of(directory):
    return {file.name: file.read_bytes() for file in directory.iterdir()}


class InitSecurity(unittest.TestCase):

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.keys = self.home / "new parent" / "keys"

    def init(self, *words, code=0):
        return run_troupe("init-security", self.keys, *words, code=code)

    def verifies(self, name, *checks):
        return subprocess.run(["openssl", "verify", "-x509_strict", "-CAfile", self.keys / "ca.pem",
                               *checks, self.keys / name], capture_output=True,
                              check=False).returncode == 0

    def test_files_modes_and_names(self):
        report = json.loads(self.init("--json", "--host", "a.example", "--host", "fd00::5").stdout)
        self.assertCountEqual(report["files"], contents_of(self.keys))
        self.assertIn(f"TROUPE_SECURITY_DIR='{self.keys}' troupe run configs/secure.yaml",
                      report["next"])
        self.assertEqual(self.keys.stat().st_mode & 0o777, 0o700)
        for name in ("ca-key.pem", "server-key.pem", "admin-key.pem", "disk.key", "peer.secret"):
            self.assertEqual((self.keys / name).stat().st_mode & 0o777, 0o600, name)
        self.assertRegex((self.keys / "disk.key").read_text(), r"\A[0-9a-f]{64}\n\Z")
        for check in (("-verify_hostname", "a.example"), ("-verify_hostname", "localhost"),
                      ("-verify_ip", "fd00::5"), ("-verify_ip", "::1"), ("-purpose", "sslclient")):
            self.assertTrue(self.verifies("server.pem", *check), check)
        self.assertTrue(self.verifies("admin.pem", "-purpose", "sslclient"))
        self.assertFalse(self.verifies("admin.pem", "-purpose", "sslserver"))

    def test_a_further_server(self):
        self.init("--host", "a.example")
        self.init("--issue-server", "b.example", "--host", "10.0.0.2")
        self.assertTrue(self.verifies("b.example.pem", "-verify_hostname", "b.example",
                                      "-verify_ip", "10.0.0.2", "-purpose", "sslserver"))
        self.assertFalse(self.verifies("b.example.pem", "-verify_hostname", "a.example"))

    def test_check_reports_mistakes_that_would_open_or_block_a_port(self):
        self.init()
        shipped = (servers.ROOT / "configs" / "secure.yaml").read_text()
        file = self.home / "edited.yaml"
        for before, after, message in (
                ("  tls: required\n", "", "no effect without the option tls"),
                ("/server", "/admin", "is not for servers"),
                ("/ca.pem", "/server.pem", "has no CA"),
                ("CN=admin", "cn=admin", "whole subject"),
                ("CN=admin", "CN = admin", "whole subject"),
                ("CN=admin", "CN=admin, O=Acme", "whole subject")):
            with self.subTest(after=after):
                file.write_text(shipped.replace(before, after)
                                .replace("${TROUPE_SECURITY_DIR}", str(self.keys)))
                errors = run_troupe("check", file, code=2).stderr
                self.assertIn(message, errors)

    def test_a_secret_in_place_of_its_file_is_not_shown(self):
        def refused(message, *words):
            with self.subTest(words=words):
                errors = run_troupe(*words, code=2, cwd=self.home, variables={
                    "TROUPE_SECURITY_DIR": self.keys, "PEM": pem}).stderr
                for secret in (hex_key[:16], base64_key[:16], "hunter2"):
                    self.assertNotIn(secret, errors)
                self.assertIn(message, errors)
        self.init()
        hex_key, base64_key = "0123456789abcdef" * 4, "q7Zk/P2xVb+L9mTe" * 4
        pem = f"-----BEGIN PRIVATE KEY-----\n{base64_key}\n-----END PRIVATE KEY-----\n"
        shipped = servers.ROOT / "configs" / "secure.yaml"
        for option, value in (("log.encryption_key_file", hex_key), ("http.tls_key", "${PEM}"),
                              ("locks.token_key_file", base64_key[:43] + "="),
                              ("http.tls_password_file", "hunter2"),
                              ("locks.token_key_file", "hunter2"),
                              ("triggers.webhook_secret_file", "whsec_" + base64_key[:32]),
                              ("log.encryption_key_file", "hunter2/x+Q="),
                              ("http.tokens_file", "hunter2-hunter2-hunter2"),
                              ("http.tokens_file", "hunter2 sasl:ci"),
                              ("clients.sasl_users_file", "ann:hunter2")):
            for verb in ("check", "run"):
                refused(f"{option} names no file", verb, shipped, "--set", f"{option}={value}")
        for number, (before, after, message) in enumerate((
                ("${TROUPE_SECURITY_DIR}/server-key.pem", pem, "tls_key names no file"),
                ('"${TROUPE_SECURITY_DIR}/server-key.pem"', pem, "error: "),
                ('"${TROUPE_SECURITY_DIR}/disk.key"', "hunter2, bad: 1", '"bad"'),
                ("storage.wal,", f"storage.wal, key: {hex_key},", 'no option "key"'))):
            file = self.home / f"{number}.yaml"
            file.write_text(shipped.read_text().replace(before, after))
            refused(message, "check", file)
        refused("peers.secret_file names no file", "run", shipped.with_name("ensemble-3.yaml"),
                "--set", "peers.secret_file=hunter2")
        refused("locks.token_key_file names no file", "check", shipped, "--set",
                "node.data_dir=~/data", "--set", "locks.token_key_file=hunter2")
        refused("cannot read the password file", "whoami", "--tls-password-file=hunter2")
        refused("PEM text", "whoami", f"--tls-certificate={pem}")
        with self.assertRaisesRegex(ValueError, "^PEM text"):
            troupe.connect(tls_certificate=self.keys / "admin.pem", tls_key=pem)

    def test_nothing_is_overwritten(self):
        self.init()
        before = contents_of(self.keys)
        for words in ((), ("--issue-client", "admin"), ("--issue-server", "ca-key")):
            self.assertIn("already exists", self.init(*words, code=2).stderr)
        self.assertEqual(contents_of(self.keys), before)
        for name in before.keys() - {"disk.key"}:
            (self.keys / name).unlink()
        self.init(code=2)
        self.assertEqual(contents_of(self.keys), {"disk.key": before["disk.key"]})

    def test_bad_input(self):
        for words, message in ((("--host", "a.example:2181"), "without a port"),
                               (("--host", "a,DNS:b"), "not a host name"),
                               (("--host", "10.0.0.256"), "not a host name"),
                               (("--issue-client", "../a"), "not a valid name"),
                               (("--issue-client", ""), "not a valid name"),
                               (("--issue-client", "a", "--host", "b"), "excludes"),
                               (("--issue-client", "a"), "cannot read")):
            self.assertIn(message, self.init(*words, code=2).stderr)
        self.assertEqual(list(self.home.iterdir()), [])
        self.init()
        shutil.copy(self.keys / "admin-key.pem", self.keys / "ca-key.pem")
        self.assertIn("does not belong", self.init("--issue-client", "a", code=2).stderr)

    def test_the_deployment_file_needs_the_directory(self):
        check = ("check", servers.troupe_config("secure.yaml"))
        self.assertIn("TROUPE_SECURITY_DIR", run_troupe(*check, code=2).stderr)
        self.init()
        run_troupe(*check, cwd=self.home, variables={"TROUPE_SECURITY_DIR": "new parent/keys"})
        refused = run_troupe(*check, "--set", "triggers.webhook_ca_file=missing.pem", "--set",
                             f"tasks.alerts_ca_file={self.keys}/disk.key", code=2,
                             variables={"TROUPE_SECURITY_DIR": self.keys})
        self.assertIn("webhook_ca_file: cannot read", refused.stderr)
        self.assertIn("alerts_ca_file: the CA file", refused.stderr)


class HttpsReceiver(http.server.HTTPServer):
    """Receives webhooks and alerts on loopback, with the server certificate of `keys`."""

    def __init__(self, keys, cleanup):
        super().__init__(("127.0.0.1", 0), PostHandler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(keys / "server.pem", keys / "server-key.pem")
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.port = self.server_address[1]
        self.posts = queue.Queue()
        threading.Thread(target=self.serve_forever, args=(0.01,), daemon=True).start()
        cleanup.callback(self.server_close)
        cleanup.callback(self.shutdown)


class PostHandler(http.server.BaseHTTPRequestHandler):

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()
        self.server.posts.put((self.path, body))

    def log_message(self, *_):
        pass


class Clients(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cleanup = cls.enterClassContext(contextlib.ExitStack())
        cls.server = server = SecureServer(cleanup)
        cls.alice, cls.stranger = server.issue("alice"), server.foreign_admin()
        cls.other_ca = cls.stranger.certificate.with_name("ca.pem")
        cls.receiver = HttpsReceiver(server.keys, cleanup)
        cls.untrusted = HttpsReceiver(cls.other_ca.parent, cleanup)
        server.options = {
            "triggers.webhook_hosts": f"localhost:{cls.receiver.port},"
                                      f"{OTHER_NAME}:{cls.receiver.port},"
                                      f"127.0.0.1:{cls.untrusted.port}",
            "triggers.webhook_ca_file": "keys/ca.pem", "tasks.alerts_ca_file": "keys/ca.pem",
            "tasks.alerts": f"https://127.0.0.1:{cls.receiver.port}/alerts"}
        server.start()
        cls.url = f"https://{server.address('http')}"
        cls.variables = {"TROUPE_SECURITY_DIR": server.keys,
                         "TROUPE_SERVER": server.address("native")}

    def troupe(self, *words, variables=None, **options):
        return run_troupe(*words, variables=self.variables | (variables or {}), **options)

    def connect(self, caller=None, url=None):
        arguments = (caller or self.server.admin).python_arguments
        return self.enterContext(troupe.connect(url or self.url, **arguments))

    def test_flags_come_before_variables_and_those_before_the_directory(self):
        self.assertIn("CN=admin", self.troupe("whoami").stdout)
        alice = {"TROUPE_TLS_CERTIFICATE": self.alice.certificate, "TROUPE_TLS_KEY": self.alice.key}
        self.assertIn("CN=alice", self.troupe("whoami", variables=alice).stdout)
        self.assertIn("CN=admin", self.troupe("whoami", *self.server.admin.flags,
                                              variables=alice).stdout)

    def test_a_key_with_a_password(self):
        password, key = self.server.home / "password", self.server.home / "locked.pem"
        password.write_text("open sesame\n")
        subprocess.run(["openssl", "pkey", "-in", self.alice.key, "-out", key, "-aes256",
                        "-passout", f"file:{password}"], check=True)
        flags = ("whoami", "--tls-certificate", self.alice.certificate, "--tls-key", key)
        self.assertIn("is encrypted", self.troupe(*flags, code=2).stderr)
        self.assertIn("CN=alice", self.troupe(*flags, "--tls-password-file", password).stdout)
        arguments = self.alice.python_arguments | {"tls_key": key}
        self.assertRaisesRegex(ValueError, "tls_password", troupe.connect, self.url, **arguments)
        troupe.connect(self.url, **arguments, tls_password="open sesame").close()

    def test_the_shell_and_the_worker_name_the_cause(self):
        port = self.server.ports["native"]
        for host, caller, cause in (
                ("127.0.0.1", Caller(), "requires TLS"),
                ("127.0.0.1", Caller(self.other_ca), "not signed by a trusted CA"),
                (OTHER_NAME, self.alice, f"not valid for {OTHER_NAME}"),
                ("127.0.0.1", Caller(self.alice.ca), "certificate required"),
                ("127.0.0.1", self.stranger, "unknown ca")):
            for command in (["whoami"], ["worker", "--shell"]):
                with self.subTest(cause, command=command):
                    # The timeout is longer than the test waits, so the command must not retry.
                    self.assertIn(cause, run_troupe("--server", f"{host}:{port}", "--timeout", "5m",
                                                    *caller.flags, *command, code=4).stderr)
        self.assertIn("cannot read", self.troupe("whoami", "--tls-ca", "none.pem", code=2).stderr)

    def test_python_names_the_cause(self):
        async def connect_with_asyncio(caller, url):
            async with aio.connect(url, **caller.python_arguments):
                pass
        asyncio.run(connect_with_asyncio(self.alice, self.url))
        for url, caller, cause in (
                (self.server.address("http"), Caller(), "requires TLS"),
                (self.url, Caller(self.other_ca), "not trusted.*tls_ca"),
                (self.url.replace("127.0.0.1", OTHER_NAME), self.alice, "mismatch"),
                (self.url, Caller(self.alice.ca), "requires a client certificate"),
                (self.url, self.stranger, "rejected the client certificate")):
            with self.subTest(cause), self.assertRaisesRegex(troupe.TlsError, cause):
                self.connect(caller, url)
            with self.subTest(cause, client="aio"), self.assertRaisesRegex(troupe.TlsError, cause):
                asyncio.run(connect_with_asyncio(caller, url))
        with self.assertRaisesRegex(ValueError, "need https://"):
            self.connect(url=self.url.replace("https", "http"))

    def test_a_certificate_is_the_same_identity_on_every_port(self):
        large = "x" * 300_000
        self.server.shell(self.alice, "shell", stdin=f"create /own {large} x509:CN=alice:cdrwa")
        self.assertEqual(self.server.shell(self.alice, "get", "/own").stdout, large + "\n")
        self.server.shell(self.server.issue("bob"), "get", "/own", code=3)
        self.troupe("get", "/own")  # The admin is a super user.

        client = self.connect(self.alice)
        self.assertEqual(client.get("/own").data, large.encode())
        zk = KazooClient(self.server.address("clients"), use_ssl=True, ca=str(self.alice.ca),
                         certfile=str(self.alice.certificate), keyfile=str(self.alice.key))
        zk.start(DEADLINE_S)
        self.addCleanup(zk.close)
        self.addCleanup(zk.stop)
        with client.watch("/own") as watch:
            zk.set("/own", b"from kazoo")
            self.assertEqual(next(watch).data, b"from kazoo")
        self.assertEqual(subprocess.check_output(
            ["curl", "-fsS", "--noproxy", "*", "--cacert", self.alice.ca, "--cert",
             self.alice.certificate, "--key", self.alice.key, f"{self.url}/v1/tree/own"]),
            b"from kazoo")
        audit = self.server.home / "data" / "secure" / "1" / "audit.log"
        wait_until(lambda: any('"denied"' in line and "x509:CN=bob" in line
                               for line in audit.read_text().splitlines()), "the audit line")

    def test_a_worker_survives_a_restart_and_the_disk_is_encrypted(self):
        worker = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "worker", "--shell", *self.server.admin.flags],
            env=environment(self.variables), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)
        job = {"name": "etl", "tasks": [{"name": "a", "command": "echo confidential"}]}
        self.troupe("tasks", "define", "-", stdin=json.dumps(job))
        self.troupe("tasks", "run", "etl", "--key", "first", "--wait")
        self.server.stop()
        stored = [file for file in (self.server.home / "data").rglob("*") if file.is_file()]
        self.assertTrue(any(file.parent.name == "log" for file in stored))
        self.assertEqual([file for file in stored if b"confidential" in file.read_bytes()], [])
        self.server.start()
        self.troupe("tasks", "run", "etl", "--key", "second", "--wait")
        self.assertIn("confidential", self.troupe("tasks", "result", "etl", "first", "a").stdout)

    def test_webhooks_verify_the_receiver(self):
        client = self.connect()
        for name, host in (("good", f"localhost:{self.receiver.port}"),
                           ("misnamed", f"{OTHER_NAME}:{self.receiver.port}"),
                           ("untrusted", f"127.0.0.1:{self.untrusted.port}")):
            client.triggers.define(name, "/hooked", webhook=f"https://{host}/{name}",
                                   max_attempts=1)
        with self.assertRaisesRegex(troupe.Error, "localhost:443 is not allowed"):
            client.triggers.define("unlisted", "/hooked", webhook="https://localhost/")
        client.create("/hooked", "hello")
        path, event = self.receiver.posts.get(timeout=DEADLINE_S)
        self.assertEqual((path, event["data"]), ("/good", "hello"))
        for name, cause in (("misnamed", "is not valid for"), ("untrusted", "trusted CA")):
            self.assertIn(cause, wait_until(
                lambda name=name: client.triggers.describe(name).last_error, f"{name} to fail"))
        self.assertTrue(self.receiver.posts.empty() and self.untrusted.posts.empty())

    def test_alerts(self):
        job = {"name": "late", "sla": "1ms", "tasks": [{"name": "a", "labels": ["absent"]}]}
        self.troupe("tasks", "define", "-", stdin=json.dumps(job))
        self.troupe("tasks", "run", "late")
        path, alerts = self.receiver.posts.get(timeout=DEADLINE_S)
        self.assertEqual((path, alerts[0]["labels"]["job"]), ("/alerts", "late"))


class OtherDeployments(unittest.TestCase):

    def test_a_bearer_token_instead_of_a_certificate(self):
        server = SecureServer(self.enterContext(contextlib.ExitStack()))
        token = "0123456789abcdef" * 4
        (server.home / "tokens").write_text(f"{token} x509:CN=robot\n")
        server.options = {"http.tls_client_certificates": "optional",
                          "http.tokens_file": server.home / "tokens"}
        server.start()
        server.shell(server.admin, "create", "/robot", "mine", "x509:CN=robot:r")
        arguments = {"servers": server.address("http"), "tls_ca": server.admin.ca}
        with troupe.connect(**arguments, token=token + "\n") as client:
            self.assertEqual(client.get("/robot").data, b"mine")
        with self.assertRaises(troupe.Error) as refused:
            troupe.connect(**arguments, token=token[::-1])
        self.assertEqual(refused.exception.problem["status"], 401)

    def test_a_tls_client_never_falls_back_to_plain(self):
        native, web = (f"127.0.0.1:{free_port()}" for _ in range(2))
        self.enterContext(servers.Troupe(servers.troupe_config("single.yaml"),
                                         {"native.listen": native, "http.listen": web}))
        self.assertIn("use TLS", run_troupe("--server", native, "--tls", "--timeout", "1s",
                                            "whoami", code=4).stderr)
        run_troupe("--server", native, "whoami",
                   variables={"TROUPE_SECURITY_DIR": "missing", "TROUPE_TLS": "false"})
        with self.assertRaisesRegex(troupe.Unavailable, "TLS|handshake"):
            troupe.connect(f"https://{web}", timeout=0.5)


class AnonymousClients(unittest.TestCase):

    def test_no_port_and_no_recipe_reveals_closed_data(self):
        by_acl = {f"{port}.require_authentication": "false" for port in ("clients", "native")}
        for closed_by, options in (("the handshake", {}), ("require_authentication", OPTIONAL_TLS),
                                   ("ACLs", OPTIONAL_TLS | by_acl)):
            with self.subTest(closed_by=closed_by), contextlib.ExitStack() as cleanup:
                server = SecureServer(cleanup)
                server.options = options
                server.start()
                self.check(server, cleanup, by_acls=closed_by == "ACLs")

    def check(self, server, cleanup, by_acls):
        probes = ClosedData(server, cleanup, by_acls).probes()
        if by_acls:
            server.shell(Caller(), "ls", "/")  # Here, anonymous clients do get a session.
        outsiders = {"plain": Caller(), "no certificate": Caller(server.admin.ca),
                     "foreign CA": server.foreign_admin()}
        for name, probe in probes.items():
            for outsider, caller in outsiders.items():
                with self.subTest(name, caller=outsider):
                    self.assertEqual([line for line in probe(caller).splitlines()
                                      if LEAK.search(line)], [])
        for name, probe in probes.items():
            if not (by_acls and name == "HTTP pages"):  # Pages omit znodes that have an ACL.
                with self.subTest(name, caller="admin"):
                    self.assertTrue(LEAK.search(probe(server.admin)), "the probe finds no data")


if __name__ == "__main__":
    main()
