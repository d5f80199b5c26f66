#!/usr/bin/python3
"""Identities in certificates, the system's TLS settings, and the causes of TLS faults."""

import json
import math
import pathlib
import subprocess
import tempfile
import time
import unittest

from cryptography import x509

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.http import Http
from support.pki import Authority
from support.ports import free_port
from support.secure import run_troupe
from support.servers import wait_until

SECOND = 1 / 86400
STRICT_OPENSSL = """openssl_conf = init
[init]
ssl_conf = ssl
[ssl]
system_default = system
[system]
MinProtocol = TLSv1.3
"""


class CertificateCase(unittest.TestCase):
    """The native port requires TLS, and the HTTP port is plain."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ca = Authority(self.folder, "ca")
        self.own = self.ca.issue("server")
        self.ann = self.ca.issue("ann", x509.Name.from_rfc4514_string("CN=ann,O=Acme"))
        self.native = f"127.0.0.1:{free_port()}"
        self.http = Http(free_port())
        self.options = {"native.listen": self.native, "http.listen": f"127.0.0.1:{self.http.port}",
                        "native.tls": "required", "native.tls_certificate": self.own.pem,
                        "native.tls_key": self.own.key_file, "native.tls_ca": self.ca.pem}

    def start(self, options=None, variables=None):
        self.server = servers.Troupe(servers.troupe_config("single.yaml"),
                                     self.options | (options or {}))
        self.server.variables = variables or {}
        self.enterContext(self.server)
        wait_until(lambda: self.http.answers("/health"), "a healthy server")

    def check(self, options, code, config="single.yaml", variables=None):
        settings = [f"--set={name}={value}" for name, value in options.items()]
        return run_troupe("check", servers.troupe_config(config), *settings, code=code,
                          variables=variables).stderr

    def shell(self, credential, *words, code=0):
        return run_troupe("--server", self.native, "--tls-ca", self.ca.pem, "--tls-certificate",
                          credential.pem, "--tls-key", credential.key_file, *words, code=code)

    def handshake(self, *options):
        return subprocess.run(["openssl", "s_client", "-connect", self.native, "-cert",
                               self.ann.pem, "-key", self.ann.key_file, *options], input="",
                              capture_output=True, text=True, timeout=30, check=False)


class Identities(CertificateCase):

    def test_an_alternative_name_identifies_a_client_without_a_subject(self):
        workload = self.ca.issue("workload", x509.Name([]), names=[
            x509.DNSName("a.example"), x509.UniformResourceIdentifier("spiffe://acme/billing")])
        self.start({"native.tls_identity": "uri"})
        self.assertIn("URI=spiffe://acme/billing", self.shell(workload, "whoami").stdout)
        self.shell(workload, "create", "/own", "mine", "x509:URI=spiffe://acme/billing:r")
        self.assertEqual(self.shell(workload, "get", "/own").stdout, "mine\n")
        self.shell(self.ann, "get", "/own", code=3)
        self.assertIn("CN=ann,O=Acme", self.shell(self.ann, "whoami").stdout)

    def test_an_acl_entry_matches_or_is_refused(self):
        self.start()
        self.shell(self.ann, "create", "/spaced", "mine", "x509:CN=ann, O=Acme:r")
        self.assertEqual(self.shell(self.ann, "get", "/spaced").stdout, "mine\n")
        self.shell(self.own, "get", "/spaced", code=3)
        self.assertIn("INVALIDACL", self.shell(self.ann, "create", "/quoted", "",
                                               'x509:CN="ann",O=Acme:r', code=3).stderr)

    def test_the_server_names_its_authorities_so_that_a_client_can_choose_its_key(self):
        self.start()
        self.assertRegex(self.handshake().stdout,
                         "Acceptable client certificate CA names\nCN ?= ?ca")


class Faults(CertificateCase):

    def test_the_systems_stricter_minimum_version_stays(self):
        (self.folder / "openssl.cnf").write_text(STRICT_OPENSSL)
        strict = {"OPENSSL_CONF": str(self.folder / "openssl.cnf")}
        self.start(variables=strict)
        self.assertEqual(self.handshake("-tls1_3").returncode, 0)
        self.assertIn("protocol version", self.handshake("-tls1_2").stderr)
        only_12 = {"native.tls_cipher_suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"}
        self.assertIn("MinProtocol", self.check(self.options | only_12, 2, variables=strict))

    def test_an_expired_revocation_list_is_the_servers_fault(self):
        crl = self.folder / "crl.pem"
        crl.write_bytes(self.ca.crl())
        self.start({"native.tls_crl": crl})

        def loads_a_short_lived_list():  # A busy server can miss one, so each call writes another.
            if "tls_reloaded" in self.server.log():
                return True
            if time.monotonic() > self.written + 3:
                self.written = time.monotonic()
                crl.write_bytes(self.ca.crl(days=3 * SECOND))
            return False
        self.written = -math.inf
        wait_until(loads_a_short_lived_list, "a reload")
        wait_until(lambda: self.http.get("/health")[0] == 503, "the expiry")
        self.assertRegex(json.loads(self.http.get("/health")[2])["reason"],
                         "'native': the CRL file .*crl.pem' expired at")
        advice = self.shell(self.ann, "whoami", code=4).stderr
        self.assertIn("tls_crl", advice)
        self.assertNotIn("new client certificate", advice)
        wait_until(lambda: "the revocation list in tls_crl has expired" in self.server.log(), "log")
        crl.write_bytes(self.ca.crl())
        wait_until(lambda: self.http.answers("/health"), "the renewed list")
        self.shell(self.ann, "whoami")

    def test_an_expired_spare_certificate_is_ignored(self):
        spare = self.ca.issue("spare", days=-1)
        self.own.pem.write_bytes(self.own.pem.read_bytes() + spare.pem.read_bytes())
        self.check(self.options, 0)
        self.start()
        self.shell(self.ann, "whoami")

    def test_a_certificate_that_other_members_reject(self):
        def peers(own):
            return {"peers.tls": "required", "peers.tls_certificate": own.pem,
                    "peers.tls_key": own.key_file, "peers.tls_ca": self.ca.pem}
        self.check(peers(self.own), 0, "ensemble-3.yaml")
        serving = self.ca.issue("serving", usages=[x509.ExtendedKeyUsageOID.SERVER_AUTH])
        self.assertIn("clientAuth", self.check(peers(serving), 2, "ensemble-3.yaml"))
        misnamed = peers(self.ca.issue("misnamed", host="127.0.0.9"))
        self.assertIn("not valid for 127.0.0.1", self.check(misnamed, 2, "ensemble-3.yaml"))
        ensemble = Ensemble(settings=[f"{name}={value}" for name, value in misnamed.items()])
        self.addCleanup(ensemble.remove)
        ensemble.start(1)
        wait_until(lambda: ensemble.http(1).answers("/health/live"), "the HTTP port")
        wait_until(lambda: "not valid for 127.0.0.1" in ensemble.http(1).get("/health")[2],
                   "the cause in /health")


if __name__ == "__main__":
    main()
