#!/usr/bin/python3
"""What `troupe follow` refuses, and what it shows while it reaches no ZooKeeper."""

import contextlib
import re
import socket

from support.case import Worker, main
from support.ports import free_port
from support.zoo_cfg import AUTH, ZooCfgCase, troupe
from support.zookeeper_ensemble import Trial

SASL = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\n"
# The address form asks port 2181 of each host, which at 127.0.0.1 can belong to another program.
HOST = "127.0.62.1"


class FollowCommand(ZooCfgCase):
    def setUp(self):
        super().setUp()
        self.port = free_port()
        self.ensemble = f"clientPort={self.port}\ninitLimit=10\nsyncLimit=5\n" + "".join(
            f"server.{number}=127.0.0.1:{free_port()}:{free_port()}\n" for number in (1, 2, 127))

    def assert_not_followed(self, ensemble, expected, *settings):
        words = [word for setting in (f"node.data_dir={self.home}/trial", *settings)
                 for word in ("--set", setting)]
        done = troupe("follow", ensemble, *words)
        self.assertEqual(done.returncode, 2, done.stderr)
        self.assertIn(expected, done.stderr)
        self.assertFalse((self.home / "trial").exists())

    def start(self, trial):
        trial.spawn()
        self.addCleanup(trial.stop)
        return trial.health()

    def test_ensembles_that_it_cannot_follow(self):
        self.assert_not_followed("zk-1:2888,zk-2", '"zk-2" is not HOST:PORT')
        self.assert_not_followed(self.home / "none.cfg", "name ZooKeeper's zoo.cfg")
        self.assert_not_followed(self.write(f"clientPort={self.port}\n"), "standalone")
        for lines, expected in (("digest.enabled=false\n", "needs ZooKeeper's digests"),
                                ("oraclePath=/a\n", "oracle"), (SASL, "QuorumLearner"),
                                ("authProvider.1=com.example.Ldap\n", "authentication provider")):
            with self.subTest(lines):
                self.assert_not_followed(self.write(self.ensemble + lines, 1), expected)
        jaas = f"java.security.auth.login.config={self.home}/conf/jaas.conf\n"
        self.assert_not_followed(
            self.write(self.ensemble + SASL + jaas, 1,
                       jaas_conf=f"QuorumLearner {{ {AUTH}Krb5LoginModule required; }};"),
            "members that use Kerberos")

    @contextlib.contextmanager
    def member_of_version(self, address, version):
        with socket.create_server(address) as listener:
            def answer():
                with listener.accept()[0] as link:
                    link.recv(4)
                    link.sendall(b"Zookeeper version: %s--d65\nZxid: 0x1\nMode: leader\n" % version)

            server = Worker(answer)
            yield
            server.finish()

    def assert_version_refused(self, ensemble, address):
        with self.member_of_version(address, b"3.5.10"):
            self.assert_not_followed(ensemble, "{}:{} runs ZooKeeper 3.5.10, but".format(*address))

    def test_an_untested_version_gets_a_warning(self):
        for version in ("3.6.4", "3.10.0"):
            trial = Trial(self.home / version, self.write(self.ensemble, 1))
            with self.member_of_version(("127.0.0.1", self.port), version.encode()):
                self.start(trial)
            self.assertRegex(trial.log(), f"warning: .* runs ZooKeeper {version}, and")

    def test_a_version_without_digests(self):
        self.assert_version_refused(self.write(self.ensemble, 1), ("127.0.0.1", self.port))

    def test_it_asks_every_member_for_the_version(self):
        port = free_port()
        for client, address in (("", (HOST, self.port)), (f";{port}", (HOST, port))):
            line = f"server.3={HOST}:{free_port()}:{free_port()}{client}\n"
            self.assert_version_refused(self.write(self.ensemble + line, 1), address)
        self.assert_version_refused(f"127.0.62.2:{port},{HOST}:{port}", (HOST, 2181))

    def test_unknown_login_rules_keep_it_on_loopback(self):
        for ensemble, reason in ((f"{HOST}:{free_port()}", "the members' addresses do not show"),
                                 (self.write(self.ensemble, 1), "the flags of ZooKeeper's JVM")):
            for name in ("clients", "native", "http"):
                self.assert_not_followed(
                    ensemble, f"{name}.listen must be a loopback address, because {reason}",
                    f"{name}.listen=0.0.0.0:{free_port()}")

    def test_without_a_member_it_takes_a_random_id_and_keeps_it(self):
        def id_of(trial):
            self.start(trial)
            trial.stop()
            return int(re.findall(r"as observer (\d+);", trial.log())[-1])

        trial = Trial(self.home / "addresses", f"{HOST}:{free_port()}")
        first = id_of(trial)
        self.assertIn(first, range(32, 100))
        self.assertEqual(id_of(trial), first)
        lines = "".join(f"server.{number}=127.0.0.1:{free_port()}:{free_port()}\n"
                        for number in range(32, 99))
        self.assertEqual(id_of(Trial(self.home / "file", self.write(self.ensemble + lines))), 99)

    def test_it_leaves_a_given_port_to_its_gateway(self):
        trial = Trial(self.home, f"{HOST}:{free_port()}")
        trial.settings[:2] = [f"native.listen={HOST}:2182"]
        self.start(trial)
        self.assertRegex(trial.log(), r"\n  clients 127.0.0.1:(?!2182)")

    def test_it_takes_nothing_of_zookeeper(self):
        file = self.write(self.ensemble + "observerMasterPort=2182\nmetricsProvider.className="
                          "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n", 1)
        for port in (self.port, 8080, 7000):
            self.assert_not_followed(file, "is a port of ZooKeeper",
                                     f"clients.listen=127.0.0.1:{port}")
        self.assert_not_followed(file, "is inside ZooKeeper's",
                                 f"node.data_dir={file.parent}/data/troupe")
        trial = Trial(self.home / "cwd", file)
        del trial.settings[0]
        self.start(trial)
        self.assertRegex(trial.log(), r"as observer 126;.*\n  clients 127.0.0.1:(?!2182)")
        self.assertEqual([path.name for path in (file.parent / "data").iterdir()], ["myid"])

    def test_status_answers_without_a_leader(self):
        trial = Trial(self.home, f"{HOST}:{free_port()}")
        health = self.start(trial)
        self.assertIn("warning: ZooKeeper's version is unknown", trial.log())
        self.assertEqual((health["status"], health["trial"]["serving"]), ("starting", False))
        status = trial.status("--timeout", "2s", code=4)
        self.assertEqual((status["mode"], status["verified"], status["mismatches"]),
                         ("starting", "0", "0"))
        self.assertIn("waiting_for", status)
        self.assertRegex(trial.request("/metrics")[1], r"\ntroupe_follow_serving\S* 0\n")
        self.assertIsNone(trial.mode())
        self.assertIn("the trial does not serve", trial.health()["reason"])


if __name__ == "__main__":
    main()
