#!/usr/bin/python3
"""TLS on all ports, with the Java client, kazoo, curl and OpenSSL."""

import contextlib
import json
import pathlib
import re
import select
import signal
import socket
import subprocess
import tempfile
import unittest

from cryptography import x509
from kazoo.client import KazooClient

from support import servers
from support.case import Worker, main
from support.ensemble import Ensemble
from support.http import parse_metrics
from support.pki import Authority
from support.servers import wait_until

DEPLOYMENT = """troupe: 1
node: { id: 1, data_dir: . }
x-tls: &tls { tls: required, tls_certificate: server.pem, tls_key: server.key, tls_ca: ca.pem,
              tls_crl: crl.pem, listen: "127.0.0.1:0" }
components:
  log: { type: storage.memory }
  tree: { type: tree.znode }
  broadcast: { type: broadcast.local }
  sessions: { type: session.replicated }
  clients: { <<: *tls, type: gateway.zookeeper }
  native: { <<: *tls, type: gateway.rpc }
  http: { <<: *tls, type: gateway.http, api: true }
"""
NETTY = [f"/usr/share/java/netty-{part}.jar" for part in (
    "codec", "resolver", "transport-native-unix-common")]


def run(*command, **options):
    return subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          timeout=60, check=False, **options)


def relay(listening, connect):
    """Carries one plain connection over the connection that `connect` makes."""
    with listening.accept()[0] as plain, connect() as secured:
        while True:
            for source in select.select([plain, secured], [], [])[0]:
                data = source.recv(65536)
                if not data:
                    return
                (secured if source is plain else plain).sendall(data)


class TlsCase(unittest.TestCase):
    """A directory with a CA, a server certificate and a client certificate."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Authority(self.folder, "ca")
        self.own = self.ca.issue("server")
        self.admin = self.ca.issue("admin")
        (self.folder / "crl.pem").write_bytes(self.ca.crl())
        (self.folder / "troupe.yaml").write_text(DEPLOYMENT)
        self.ports = {}

    def kazoo(self, hosts, credential=None):
        options = {"use_ssl": True, "ca": str(self.ca.pem), "certfile": str(credential.pem),
                   "keyfile": str(credential.key_file)} if credential else {}
        client = KazooClient(hosts, timeout=20, **options)
        client.start(20)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client


class SingleServer(TlsCase):

    def start(self, *settings):
        self.server = servers.TlsDeployment("troupe.yaml", folder=self.folder)
        self.server.arguments = [f"--set={one}" for one in settings]
        self.server.start()
        self.addCleanup(lambda: self.assertEqual(self.server.stop(), 0))
        for name in ("clients", "native", "http"):
            self.ports[name] = int(self.logged(rf"listening component={name} .* port=(\d+)")[1])
        self.hosts = f"127.0.0.1:{self.ports['clients']}"

    def log(self):
        return self.server.log()

    def logged(self, pattern):
        try:
            return wait_until(lambda: re.search(pattern, self.log()), pattern)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.log()}") from None

    def connect(self, credential, port="clients"):
        plain = socket.create_connection(("127.0.0.1", self.ports[port]), timeout=20)
        return self.ca.client_context(credential).wrap_socket(plain, server_hostname="127.0.0.1")

    def admits(self, credential):
        with contextlib.suppress(OSError), self.connect(credential) as link:
            link.sendall(b"ruok")
            return link.recv(4) == b"imok"
        return False

    def served_certificate(self):
        with self.connect(self.admin) as link:
            return x509.load_der_x509_certificate(link.getpeercert(True))

    def curl(self, path, *options, credential=None):
        if credential:
            options += ("--cert", credential.pem, "--key", credential.key_file)
        return run("curl", "-sS", "--noproxy", "*", "--cacert", self.ca.pem, *options,
                   f"https://127.0.0.1:{self.ports['http']}{path}")

    def metric(self, name, **labels):
        samples = parse_metrics(self.curl("/metrics", credential=self.admin).stdout)[name][2]
        wanted = {"component": "clients", **labels}.items()
        return next(value for (_, found), value in samples.items() if wanted <= dict(found).items())

    def test_the_java_client_gets_the_identity_that_java_prints(self):
        if not servers.ZooKeeper.installed():
            self.skipTest("the package zookeeper is not installed")
        oid = x509.NameOID
        subject = x509.Name([x509.RelativeDistinguishedName(
            [x509.NameAttribute(*attribute) for attribute in group]) for group in (
                [(oid.DOMAIN_COMPONENT, "org")], [(oid.COUNTRY_NAME, "DE")],
                [(oid.ORGANIZATION_NAME, ' Müller, "A" <b>=#;\\ ')], [(oid.STREET_ADDRESS, "a+b")],
                [(oid.USER_ID, "u"), (oid.ORGANIZATIONAL_UNIT_NAME, "ops")],
                [(oid.EMAIL_ADDRESS, "a@example.org")], [(oid.COMMON_NAME, "java")])])
        store = self.ca.issue("java", subject).pkcs12(b"secret")
        self.start()
        # In its default FIPS mode, the client of 3.9 looks for a host name in the certificate.
        shown = run(servers.JAVA, *servers.JVM_FLAGS, "-Dfile.encoding=UTF-8",
                    "-Dzookeeper.fips-mode=false", "-cp",
                    ":".join([servers.ZOOKEEPER_CLASSPATH, *NETTY]),
                    pathlib.Path(__file__).with_name("TlsIdentity.java"),
                    self.hosts, store, "secret", self.ca.pem, encoding="utf-8")
        self.assertEqual(shown.returncode, 0, shown.stderr[-3000:] + self.log())
        by_java, by_server = shown.stdout.splitlines()
        self.assertEqual(by_server, "x509:" + by_java)
        self.assertTrue(by_java.startswith("CN=java,1.2.840.113549.1.9.1=#16"), by_java)

    def test_kazoo_pipelines_large_znodes_beside_a_plain_client(self):
        self.start("clients.tls=optional")
        secured, plain = self.kazoo(self.hosts, self.admin), self.kazoo(self.hosts)
        secured.add_auth("x509", "")
        data = bytes(range(256)) * 4000
        secured.create("/large", data)
        for client in (secured, plain):
            for reply in [client.get_async("/large") for _ in range(12)]:
                self.assertEqual(reply.get(timeout=20)[0], data)
        # Replies that share a TLS record would each wait for a ping, a third of the timeout.
        for reply in [secured.create_async(f"/small-{number}") for number in range(200)]:
            reply.get(timeout=4)
        self.assertEqual(servers.four_letter(("127.0.0.1", self.ports["clients"]), "ruok"), "imok")
        self.assertEqual(self.metric("troupe_tls_connections_total", outcome="plain"), 2)
        self.assertEqual(self.metric("troupe_tls_connections_total", outcome="tls"), 1)

    def test_http_and_native_clients_get_the_identity(self):
        self.start("http.tls_client_certificates=optional")
        body = json.dumps({"operations": [{"op": "create", "path": "/own", "acl": [
            {"scheme": "auth", "id": "", "permissions": "cdrwa"}]}]})
        origin = f"Origin: https://127.0.0.1:{self.ports['http']}"
        create = ("/v1/txn", "--json", body, "-H", origin)
        self.assertIn("invalid_acl", self.curl(*create).stdout)
        self.assertNotIn("error", self.curl(*create, credential=self.admin).stdout)
        acl = json.loads(self.curl("/v1/tree/own?acl", credential=self.admin).stdout)["acl"]
        self.assertEqual([(entry["scheme"], entry["id"]) for entry in acl], [("x509", "CN=admin")])
        with socket.create_server(("127.0.0.1", 0)) as listening:
            tunnel = Worker(relay, listening, lambda: self.connect(self.admin, "native"))
            shown = run(servers.troupe_program(), "whoami", "--server",
                        f"127.0.0.1:{listening.getsockname()[1]}")
            tunnel.join(20)
        self.assertRegex(shown.stdout, "x509.*CN=admin", shown.stderr)

    def test_rejected_clients_are_logged_with_the_reason_at_a_bounded_rate(self):
        revoked = self.ca.issue("revoked")
        (self.folder / "crl.pem").write_bytes(self.ca.crl(revoked))
        self.start("clients.handshake_timeout=1s")
        address = ("127.0.0.1", self.ports["clients"])
        socket.create_connection(address).close()
        stalled = self.enterContext(socket.create_connection(address, timeout=20))
        stalled.sendall(b"\x16\x03\x01")
        self.assertTrue(self.admits(self.admin))
        for credential, reason in (
                (None, "sent no certificate"), (revoked, r"\(CN=revoked\) is revoked"),
                (self.ca.issue("old", days=-1), r"\(CN=old\) has expired"),
                (Authority(self.folder, "other").issue("stranger"), "not signed by a trusted CA")):
            self.assertFalse(self.admits(credential))
            self.logged("tls_handshake_failed component=clients .*" + reason)
        self.assertEqual(stalled.recv(1), b"")
        self.logged("the handshake took longer than 1000 ms")
        for _ in range(40):
            with contextlib.suppress(ConnectionError):
                self.assertEqual(servers.four_letter(address, "ruok"), "")
        self.logged("the client does not use TLS, and this port has tls: required")
        self.assertEqual(self.metric("troupe_tls_connections_total", outcome="failed"), 45)
        self.assertLess(self.log().count("tls_handshake_failed"), 15)

    def test_openssl_connects_with_versions_1_2_and_1_3_only(self):
        self.start()
        for version, answer in (("-tls1_3", "imok"), ("-tls1_2", "imok"), ("-tls1_1", "")):
            shown = run("openssl", "s_client", "-quiet", version, "-cipher", "ALL:@SECLEVEL=0",
                        "-connect", self.hosts, "-CAfile", self.ca.pem, "-verify_return_error",
                        "-cert", self.admin.pem, "-key", self.admin.key_file, input="ruok")
            self.assertEqual((shown.stdout, shown.returncode == 0), (answer, bool(answer)),
                             shown.stderr)
        self.logged("tls_handshake_failed .*unsupported protocol")

    def test_files_are_reloaded_and_connections_stay(self):
        self.start()
        client = self.kazoo(self.hosts, self.admin)
        states = []
        client.add_listener(states.append)
        self.assertAlmostEqual(self.metric("troupe_tls_expiry_seconds") / 86400, 30, 1)
        renewed = self.ca.issue("renewed", days=40)
        self.own.pem.write_bytes(renewed.pem.read_bytes())
        self.logged("error tls_reload_failed component=clients .*does not match")
        self.assertEqual(self.served_certificate(), self.own.certificate)
        self.assertEqual(self.metric("troupe_tls_reload_failing"), 1)

        other = Authority(self.folder, "other")
        revoked = self.ca.issue("revoked")
        self.assertTrue(self.admits(revoked))
        self.ca.pem.write_bytes(self.ca.pem.read_bytes() + other.pem.read_bytes())
        (self.folder / "crl.pem").write_bytes(self.ca.crl(revoked) + other.crl())
        renewed.write(self.own.pem, self.own.key_file)
        self.logged("tls_reloaded component=clients")
        self.assertEqual(self.served_certificate(), renewed.certificate)
        self.assertFalse(self.admits(revoked))
        self.assertTrue(self.admits(other.issue("newcomer")))
        self.assertAlmostEqual(self.metric("troupe_tls_expiry_seconds") / 86400, 40, 1)
        self.assertEqual(self.metric("troupe_tls_reload_failing"), 0)
        client.create("/after")
        self.assertEqual(states, [])

    def test_a_revoked_certificate_loses_its_open_connections(self):
        self.start("clients.handshake_timeout=1m", "native.handshake_timeout=1m",
                   "http.request_timeout=1m")
        revoked = self.ca.issue("revoked")
        ports = ("native", "http", "clients")
        links = [self.enterContext(self.connect(revoked, port)) for port in ports]
        kept = self.enterContext(self.connect(self.admin))
        for port in ports:
            wait_until(lambda: self.metric("troupe_tls_connections_total", component=port,
                                           outcome="tls") > 0, "the handshakes")
        (self.folder / "crl.pem").write_bytes(self.ca.crl(revoked))
        for link in links:
            with contextlib.suppress(ConnectionError):
                while link.recv(4096):
                    pass
        self.logged("connection_closed component=clients .*its certificate is revoked")
        kept.sendall(b"ruok")
        self.assertEqual(kept.recv(4), b"imok")

    def test_pkcs12_and_encrypted_keys(self):
        (self.folder / "password").write_bytes(b"\xef\xbb\xbfpass word\r\n")
        (self.folder / "encrypted.key").write_bytes(self.own.key_bytes(b"pass word"))
        self.own.pkcs12(b"pass word")
        run("openssl", "pkcs12", "-export", "-nokeys", "-in", self.ca.pem, "-out", "trust.p12",
            "-passout", "pass:pass word", cwd=self.folder)
        (self.folder / "troupe.yaml").write_text(DEPLOYMENT.replace(
            "server.pem, tls_key: server.key, tls_ca: ca.pem",
            "server.p12, tls_password_file: password, tls_ca: trust.p12"))
        self.start("http.tls_certificate=server.pem", "http.tls_key=encrypted.key")
        self.assertTrue(self.admits(self.admin))
        self.assertEqual(self.curl("/health/live", "-f", credential=self.admin).returncode, 0)

    def test_check_reports_faulty_files(self):
        def check(*settings):
            return run(servers.troupe_program(), "check", "troupe.yaml",
                       *[f"--set=native.{one}" for one in settings], cwd=self.folder)
        self.assertEqual(check().returncode, 0, check().stderr)
        self.ca.issue("old", days=-1)
        self.own.pkcs12(b"right")
        (self.folder / "password").write_text("hunter2")
        for settings, message in (
                (["tls_certificate=old.pem", "tls_key=old.key"], r"old.pem' \(CN=old\) expired at"),
                (["tls_key=admin.key"], "admin.key' does not match"),
                (["tls_ca=missing.pem"], "missing.pem': No such file"),
                (["tls_crl=."], "not a regular file"),
                (["tls_certificate=server.p12"], "is encrypted; name a password file"),
                (["tls_certificate=server.p12", "tls_password_file=password"],
                 "cannot be decrypted")):
            with self.subTest(message):
                checked = check(*settings)
                self.assertNotEqual(checked.returncode, 0)
                self.assertRegex(checked.stderr, message)
                self.assertNotIn("hunter2", checked.stderr)

    def test_check_names_a_ca_without_a_revocation_list(self):
        def warnings():
            checked = run(servers.troupe_program(), "check", "troupe.yaml", cwd=self.folder)
            self.assertEqual(checked.returncode, 0, checked.stderr)
            return re.findall(r"native.tls_crl has no revocation list from the CA \((CN=\w+)",
                              checked.stdout + checked.stderr)
        self.assertEqual(warnings(), [])
        (self.folder / "next").mkdir()
        added = [Authority(self.folder / "next", name) for name in ("other", "ca")]
        with self.ca.pem.open("ab") as trusted:
            trusted.writelines(authority.pem.read_bytes() for authority in added)
        self.assertEqual(warnings(), ["CN=other", "CN=ca"])
        with (self.folder / "crl.pem").open("ab") as lists:
            lists.writelines(authority.crl() for authority in added)
        self.assertEqual(warnings(), [])


class WithIoThreads(SingleServer):
    # These cases test the files and the handshake, in which I/O threads have no part.
    test_the_java_client_gets_the_identity_that_java_prints = None
    test_rejected_clients_are_logged_with_the_reason_at_a_bounded_rate = None
    test_openssl_connects_with_versions_1_2_and_1_3_only = None
    test_pkcs12_and_encrypted_keys = None
    test_check_reports_faulty_files = None
    test_check_names_a_ca_without_a_revocation_list = None

    def start(self, *settings):
        super().start("runtime.io_threads=4", *settings)


class RollingSwitch(TlsCase):

    def test_an_ensemble_switches_to_tls_in_two_rounds_and_keeps_its_session(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        # Without recipes, the members restart faster.
        plain = re.sub(r"(?m)^(plugins:.*|.*type: recipe\..*)\n", "", ensemble.files[1].read_text())
        ensemble.files[1].write_text(plain)
        ensemble.start_all()
        client = self.kazoo(ensemble.hosts)
        client.create("/session", ephemeral=True)
        for mode in ("optional", "required"):
            file = self.folder / f"{mode}.yaml"
            file.write_text(plain.replace("type: peer.tcp,", (
                f"type: peer.tcp, tls: {mode}, tls_certificate: {self.own.pem}, "
                f"tls_key: {self.own.key_file}, tls_ca: {self.ca.pem},")))
            for number in (2, 1, 3):
                ensemble.end(number, signal.SIGTERM)
                ensemble.files[number] = file
                ensemble.start(number)
                ensemble.wait()
                wait_until(lambda n=number: ensemble.facts(n, "peers")["links_up"] == "6",
                           "links to both other members")
                client.retry(client.set, "/session", mode.encode())
        self.assertEqual(ensemble.facts(1, "peers")["authenticated"], "true")
        self.assertEqual(client.retry(client.get, "/session")[0], b"required")


if __name__ == "__main__":
    main()
