#!/usr/bin/python3
"""`troupe check` on single options, and on options that lack their partner."""

import base64
import pathlib
import subprocess
import tempfile
import unittest

from support import servers
from support.case import main

KEY = base64.b64encode(b"secret" * 4).decode()

WITHOUT_PARTNER = {
    "node.zookeeper_log_dir=/srv/log": "needs node.zookeeper_data_dir",
    "node.zookeeper_allow_missing_log=true": "needs node.zookeeper_data_dir",
    "native.tls_ca=ca.pem": "without the option tls",
    "native.tls_client_certificates=required": "without the option tls",
    "http.tls_identity=uri": "without the option tls",
    "clients.tls_cipher_suites=TLS_AES_256_GCM_SHA384": "without the option tls",
    "http.tls=required http.tls_certificate=a.pem http.tls_identity=uri": "without client cert",
    "clients.sasl_principal=zookeeper/a": "without sasl_keytab",
    "clients.sasl_auth_to_local=RULE:[1:$1]": "without sasl_keytab",
    "clients.sasl_remove_host=true": "without sasl_keytab",
    "clients.sasl_remove_realm=true": "without sasl_keytab",
    "http.admin_routes=false http.all_commands=true": "without admin_routes",
    "http.admin_routes=false http.commands_for_any_host=true": "without admin_routes",
}


class OptionChecks(unittest.TestCase):

    def check(self, setting, code):
        settings = [f"--set={word}" for word in setting.split()]
        done = subprocess.run(
            [servers.troupe_program(), "check", servers.troupe_config("single.yaml"), *settings],
            capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr

    def test_an_option_without_its_partner_is_refused(self):
        for settings, text in WITHOUT_PARTNER.items():
            with self.subTest(settings):
                self.assertIn(text, self.check(settings, 2))

    def test_public_url(self):
        self.check("http.public_url=https://example.com:8443/troupe/", 0)
        for url in ("example.com/troupe", "https://example.com:https", "https://example.com/?a"):
            self.assertRegex(self.check(f"http.public_url={url}", 2),
                             r"(?s)public_url.*such as https://example.com/troupe")
        self.assertRegex(self.check("http.public_url=https://example.com/troupe/ui/", 2),
                         r"(?s)ends in /ui.*write https://example.com/troupe(?!/)")

    def test_webhook_secret_file(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "secrets"
        setting = f"triggers.webhook_secret_file={file}"
        self.assertIn("cannot read", self.check(setting, 2))
        for text, expected in (("", "from 1 to 4"), (f"whsec_{KEY}\n" * 5, "from 1 to 4"),
                               (f"whsec_{KEY}\n{KEY}\n", "secret 2 is not whsec_")):
            file.write_text(text)
            error = self.check(setting, 2)
            self.assertIn(expected, error)
            self.assertIn("openssl rand", error)
            self.assertNotIn(KEY, error)
        file.write_text(f"whsec_{KEY}\n")
        self.check(setting, 0)


if __name__ == "__main__":
    main()
