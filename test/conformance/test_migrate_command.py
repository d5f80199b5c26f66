#!/usr/bin/python3
"""`troupe migrate` beside a real ZooKeeper, then the switch and the way back as it prints them."""

import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import unittest

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from support import pki, servers
from support.case import main
from support.migrate import Site, findings, troupe
from support.ports import free_port
from support.servers import wait_until

DEADLINE_S = 90
KEY_PASSWORD, TRUST_PASSWORD = "key-secret", "trust-secret"
BIG = bytes(3_000_000)


@unittest.skipUnless(servers.ZooKeeper.installed() and shutil.which("keytool"),
                     "zookeeper or keytool is not installed")
class MigrateCommand(unittest.TestCase):
    """The only member of an ensemble, with an id and key stores that Troupe cannot use."""

    def test_from_zookeeper_to_troupe_and_back(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = Site(self.home / "site")
        self.addCleanup(self.site.stop)
        self.lines = ["standaloneEnabled=false", "preAllocSize=1024",
                      f"server.255=127.0.0.1:{free_port()}:{free_port()}"]
        self.site.configure(*self.lines)
        (self.site.data_dir / "myid").write_text("255\n")
        self.start_zookeeper()
        self.write_data()
        self.check_the_running_server()
        self.check_wrong_settings()
        self.site.configure(*self.lines, *self.java_stores())
        report = self.write_files()
        self.switch(report)
        self.go_back(report)

    def start_zookeeper(self):
        """Only the process knows these two flags, and its working directory."""
        self.site.variables["JAVA_TOOL_OPTIONS"] = (
            f"-Dzookeeper.DigestAuthenticationProvider.superDigest={servers.SUPER_DIGEST}")
        self.site.program = [servers.JAVA, *servers.JVM_FLAGS, "-Djute.maxbuffer=4194304",
                             "-cp", servers.ZOOKEEPER_CLASSPATH,
                             "org.apache.zookeeper.server.quorum.QuorumPeerMain", "zoo.cfg"]
        self.site.start()
        self.site.variables["JAVA_TOOL_OPTIONS"] = None

    def write_data(self):
        self.client = KazooClient(self.site.hosts, timeout=40,
                                  connection_retry=KazooRetry(max_tries=-1, max_delay=0.2))
        self.client.start(DEADLINE_S)
        self.addCleanup(self.client.close)
        self.addCleanup(self.client.stop)
        self.session = self.client.client_id[0]
        self.client.create("/big", BIG)
        self.client.create("/owned", ephemeral=True)

    def check_the_running_server(self):
        before = self.site.files()
        report = self.site.migrate("--check")
        self.assertEqual(self.site.files(), before)
        self.assertEqual(report["process"], {"pid": self.site.pid, "environment": True})
        self.assertEqual(report["server"], {"mode": "leader", "zxid": report["data"]["zxid"]})
        self.assertEqual(report["data"]["shortest_session_timeout_ms"], 40_000)
        self.assertEqual(set(findings(report, "warning")) - {"pause_exceeds_timeout"}, set())
        self.assertNotIn(servers.SUPER_DIGEST, self.site.printed)

    def check_wrong_settings(self):
        """A copy of the log directory is valid, so only the running server shows that it is old."""
        shutil.copytree(self.site.log_dir, self.home / "copy")
        self.client.create("/newer")
        self.site.configure(*self.lines, f"dataLogDir={self.home}/copy")
        errors = findings(self.site.migrate("--check", code=1), "error")
        self.assertEqual(set(errors), {"files_behind", "wrong_log_dir"})
        self.assertIn(f"dataLogDir={self.site.log_dir} ", errors["wrong_log_dir"]["advice"])
        self.site.configure()
        self.assertIn("ensemble_member", findings(self.site.migrate("--check", code=1), "error"))

    def java_stores(self):
        """The running JVM never reads these settings, so it needs no Netty."""
        self.authority = pki.Authority(self.home, "ca")
        self.secure_port = free_port()
        source = self.authority.issue("server").pkcs12(KEY_PASSWORD.encode())
        for words in (["-importkeystore", "-srckeystore", source, "-srcstorepass", KEY_PASSWORD,
                       "-destkeystore", "keys.jks", "-deststoretype", "JKS",
                       "-deststorepass", KEY_PASSWORD],
                      ["-importcert", "-file", self.authority.pem, "-keystore", "trust.jks",
                       "-storetype", "JKS", "-storepass", TRUST_PASSWORD]):
            subprocess.run(["keytool", *words, "-noprompt"], cwd=self.home, check=True,
                           capture_output=True)
        return [f"secureClientPort={self.secure_port}", "secureClientPortAddress=127.0.0.1",
                f"ssl.keyStore.location={self.home}/keys.jks",
                f"ssl.keyStore.password={KEY_PASSWORD}",
                f"ssl.trustStore.location={self.home}/trust.jks",
                f"ssl.trustStore.password={TRUST_PASSWORD}"]

    def write_files(self):
        self.site.migrate("--check", code=2, PATH=str(self.home), JAVA_HOME=str(self.home))
        self.assertIn("keytool is neither in PATH nor", self.site.printed)
        recorder, record = self.home / "keytool", self.home / "arguments"
        recorder.write_text(
            f'#!/bin/sh\necho "$@" >>{record}\nexec {shutil.which("keytool")} "$@"\n')
        recorder.chmod(0o755)
        (self.home / "tmp").mkdir()
        report = self.site.write_output(PATH=str(self.home), TMPDIR=str(self.home / "tmp"))
        self.assertEqual(os.listdir(self.home / "tmp"), [])
        for password in (KEY_PASSWORD, TRUST_PASSWORD):
            self.assertNotIn(password, record.read_text() + self.site.printed)
        modes = {path.name: path.stat().st_mode & 0o777 for path in self.site.out.iterdir()}
        self.assertEqual(set(modes), set(report["files"]))
        self.assertEqual({name for name, mode in modes.items() if mode != 0o600},
                         {"troupe-zookeeper.service"})
        steps = " ".join(step["text"] for step in report["steps"])
        self.assertRegex(steps, rf"HTTP API on 127.0.0.1:{self.site.http}, .* recipes .*: .*locks")
        self.assertIn("the way back expires every session", steps)
        self.assertEqual(troupe("check", self.site.out / "deployment.yaml").returncode, 0)
        self.assertEqual(self.site.write_output()["files"], report["files"])
        self.assertTrue(self.site.running())
        return report

    def stop_server(self):
        self.site.stop()
        wait_until(lambda: not self.client.connected, "kazoo to disconnect", DEADLINE_S)

    def check_client(self):
        wait_until(lambda: self.client.connected, "kazoo to reconnect", DEADLINE_S)
        self.assertEqual(self.client.client_id[0], self.session)
        self.assertEqual(self.client.exists("/owned").ephemeralOwner, self.session)
        self.assertEqual(self.client.get("/big")[0], BIG)

    def switch(self, report):
        self.stop_server()
        self.site.spawn_unit()
        wait_until(lambda: " info ready " in self.site.log() and self.site.mode(), "Troupe")
        self.check_client()
        self.client.set("/big", BIG)
        self.client.create("/from-troupe")
        self.site.follow(report["steps"])
        done = troupe("--server", f"127.0.0.1:{self.site.native}", "backup", "save",
                      self.home / "backup", TROUPE_AUTH=f"digest:{servers.SUPER_LOGIN}")
        self.assertEqual(done.returncode, 0, done.stderr)
        context = self.authority.client_context(self.authority.issue("client"))
        with context.wrap_socket(socket.create_connection(("127.0.0.1", self.secure_port), 20),
                                 server_hostname="127.0.0.1") as link:
            link.sendall(b"srvr")
            self.assertIn(b"Zookeeper version", link.recv(4096))

    def go_back(self, report):
        self.stop_server()
        self.site.follow(report["way_back"])
        self.site.configure(*self.lines)
        self.start_zookeeper()
        self.check_client()
        self.assertTrue(self.client.exists("/from-troupe"))
        self.client.create("/back")
        self.assertTrue(self.site.migrate("--check")["ready"])
        self.client.stop()


if __name__ == "__main__":
    main()
