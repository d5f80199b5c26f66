"""The base of the tests that give Troupe a zoo.cfg."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import yaml
from kazoo.client import KazooClient

from support import pki, servers

AUTH = "org.apache.zookeeper.server.auth."
STANDALONE = "clientPort=2181\nadmin.enableServer=false\n"
ENSEMBLE = STANDALONE + "tickTime=2000\ninitLimit=10\nsyncLimit=5\n"
THREE = "".join(f"server.{n}=zk{n}:2888:3888\n" for n in (1, 2, 3))
JAAS = f'Server {{\n  {AUTH}DigestLoginModule required user_ann="a:b \\"c" user_root="pw-9";\n}};\n'
FLAG_VARIABLES = ("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "JAVA_OPTS", "KAFKA_OPTS", "EXTRA_ARGS",
                  "SERVER_JVMFLAGS", "JVMFLAGS", "_JAVA_OPTIONS")
ENVIRONMENT = {name: value for name, value in os.environ.items() if name not in FLAG_VARIABLES}


def troupe(*words, **variables):
    return subprocess.run([servers.troupe_program(), *map(str, words)], capture_output=True,
                          text=True, timeout=30, check=False, env={**ENVIRONMENT, **variables})


class Member(servers.Deployment):
    """`troupe run FILE`, with nothing else on the command line than `words`."""

    def __init__(self, file, port, *words):
        super().__init__(file, port=port)
        self.arguments = list(words)
        self.variables = dict.fromkeys(FLAG_VARIABLES)


class ZooCfgCase(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, text, myid=None, folder="conf", **files):
        """Writes a zoo.cfg whose first line is dataDir. In `files`, `java_env` is java.env."""
        conf = self.home / folder
        shutil.rmtree(conf, ignore_errors=True)
        (conf / "data").mkdir(parents=True)
        if myid is not None:
            (conf / "data/myid").write_text(f"{myid}\n")
        for name, contents in files.items():
            (conf / name.replace("_", ".")).write_text(contents)
        (conf / "zoo.cfg").write_text(f"dataDir={conf}/data\n{text}")
        return conf / "zoo.cfg"

    def convert(self, file, **variables):
        """Returns the components; `self.deployment` and `self.warnings` have the rest."""
        done = troupe("convert", file, **variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.warnings = done.stderr
        self.deployment = yaml.safe_load(done.stdout)
        return self.deployment["components"]

    def assert_refused(self, file, *expected, **variables):
        done = troupe("check", file, **variables)
        self.assertEqual((done.returncode, done.stdout), (2, ""), done.stderr)
        for text in expected:
            self.assertIn(text, done.stderr)
        return done.stderr

    def client(self, port, **options):
        client = KazooClient(f"127.0.0.1:{port}", **options)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.start(timeout=20)
        return client

    def stores(self, prefix):
        """The lines for a PKCS#12 key store and a PEM trust store."""
        self.authority = pki.Authority(self.home, "ca")
        return (f"{prefix}.keyStore.location={self.authority.issue('server').pkcs12(b'key-pw')}\n"
                f"{prefix}.keyStore.password=key-pw\n"
                f"{prefix}.trustStore.location={self.authority.pem}\n")

    def keytool_store(self, name, kind):
        """A trust store as Java writes it, with another password than the key store's."""
        if not shutil.which("keytool"):
            self.skipTest("keytool is not installed")
        subprocess.run(["keytool", "-importcert", "-noprompt", "-file", self.authority.pem,
                        "-keystore", self.home / name, "-storetype", kind,
                        "-storepass", "trust-pw"], check=True, capture_output=True)
        return self.home / name
