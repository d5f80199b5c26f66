#!/usr/bin/python3
"""`troupe doctor` and `troupe recipe`, against servers that are well and servers that are not."""

import os
import pathlib
import socket
import tempfile
import unittest

from support import servers, wire
from support.api import Api
from support.case import main
from support.commands import DEADLINE_S
from support.doctor import SLOW_SYNC, DoctorCase
from support.pki import Authority
from support.ports import free_port
from support.release import PROGRAM_LEVEL
from support.servers import SUPER_DIGEST, SUPER_LOGIN

AS_ADMIN = ("--auth", f"digest:{SUPER_LOGIN}")
UNSTABLE_PLUGIN = os.environ.get("UNSTABLE_PLUGIN")


class SingleServer(DoctorCase):

    def serve(self, options=None, config=None):
        self.native = f"127.0.0.1:{free_port()}"
        server = servers.Troupe(config or servers.troupe_config("single.yaml"),
                                {"native.listen": self.native, "log.slow_sync": SLOW_SYNC,
                                 **(options or {})})
        return self.enterContext(server)

    def test_a_healthy_server_is_ok_until_it_stops(self):
        server = self.serve()
        self.expect([])
        self.assertEqual(self.troupe("doctor").stdout,
                         f"OK: no findings on the single server; feature level {PROGRAM_LEVEL}\n")
        self.assertRegex(self.troupe("recipe", "list").stdout,
                         r"/troupe/locks +locks +recipe\.lock +lock [\d.]+ +[\d.]+\w*B +none\n")
        self.assertEqual(self.troupe("recipe", "resume", "locks").stdout,
                         "locks has no quarantine\n")
        self.assertIn("nothing", self.troupe("recipe", "resume", "nothing", code=3).stderr)
        server.stop()
        self.assertRegex(self.troupe("doctor", code=2).stdout,
                         f"^CRITICAL: no session at {self.native}: Connection refused\n")
        self.troupe("recipe", "list", code=4)

    def test_the_log_names_a_client_that_has_seen_a_newer_zxid(self):
        server = self.serve()
        with self.assertRaises(wire.Closed):
            wire.Wire.open(server.address, last_zxid=1 << 50)
        servers.wait_until(lambda: "warning client_ahead" in server.log(), "the log line")

    def test_each_source_of_facts_reaches_the_findings(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        certificate = Authority(folder, "ca").issue("server", days=3)
        taken = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.native = f"127.0.0.1:{free_port()}"
        self.enterContext(servers.Troupe(servers.troupe_config("single.yaml"), {
            "native.listen": self.native.replace("127.0.0.1", "0.0.0.0"),
            "http.listen": f"127.0.0.1:{taken.getsockname()[1]}",
            "clients.tls": "optional", "clients.tls_certificate": certificate.pem,
            "clients.tls_key": certificate.key_file,
            "log.slow_sync": SLOW_SYNC, "tree.max_bytes": "100KiB"}))
        self.troupe("create", "/large", "x" * 82_000)
        texts = self.expect(["critical component 1", "warning certificate 1", "warning budget 1",
                             "warning open_port 1"])
        self.assertIn("Address already in use", texts["component"])
        self.assertIn("component clients expires in 2 days", texts["certificate"])
        self.assertRegex(texts["budget"], r"of 100\.0KiB.*the largest subtree is /large\.")
        self.assertRegex(texts["open_port"], r"0\.0\.0\.0:\d+ \(native\)")
        lines = self.troupe("doctor", "--ignore", "component", code=1).stdout.splitlines()
        self.assertRegex(lines[0], r"^WARNING: member 1: the certificate.*and 2 more findings\)$")
        self.assertEqual(sum(line.startswith("  do: ") for line in lines), 3)

    @unittest.skipUnless(UNSTABLE_PLUGIN, "ctest names the plugin")
    def test_a_quarantine_is_listed_until_it_is_resumed(self):
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "unstable.yaml")
        shipped = pathlib.Path(servers.troupe_config("single.yaml")).read_text("utf-8")
        plugins = f'plugins: [ {{ path: "{UNSTABLE_PLUGIN}" }},'
        config.write_text(shipped.replace("plugins: [", plugins)
                          + "  unstable: { type: recipe.unstable, mount: /unstable }\n")
        api = Api(free_port())
        server = self.serve({"http.listen": f"127.0.0.1:{api.port}"}, config)
        self.expect([])
        with self.assertRaises(OSError):
            api.call("unstable", "run", fault="divide")
        server.process.wait(DEADLINE_S)
        server.start()

        self.assertIn("run of /unstable", self.expect(["warning quarantine"])["quarantine"])
        self.assertEqual([entry["handler"] for entry in self.recipes()["unstable"]["quarantines"]],
                         ["run"])
        self.assertIn("Resumed the method run of /unstable (plugin unstable 1.0.0)\n",
                      self.troupe("recipe", "resume", "/unstable").stdout)
        self.expect([])


class Members(DoctorCase):

    def test_from_healthy_to_no_quorum(self):
        ensemble = self.ensemble(f"http.admins=digest:{SUPER_DIGEST}")
        leader = ensemble.start_all()
        self.expect([], *AS_ADMIN)
        self.assertEqual(self.troupe("doctor", *AS_ADMIN).stdout,
                         f"OK: no findings on 3 members; member {leader} leads; "
                         f"feature level {PROGRAM_LEVEL}\n")
        self.assertIn("--auth", self.expect(["unknown quarantine", "unknown report"])["report"])
        self.assertIsNone(self.recipes()["locks"]["bytes"])
        self.troupe("recipe", "resume", "locks", code=3)

        ensemble.end(1)
        texts = self.expect(["warning quorum", "warning member 1"], *AS_ADMIN)
        self.assertIn("{}:{}".format(*ensemble.peers[1]), texts["member"])
        self.assertEqual(self.recipes(*AS_ADMIN)["locks"]["versions"]["1"], "unknown")

        ensemble.end(2)
        self.expect(["critical quorum 3", "warning member 1", "warning member 2",
                     "unknown quarantine"], *AS_ADMIN)
        self.expect(["critical quorum 3", "unknown quarantine", "unknown report"])
        locks = self.recipes(*AS_ADMIN)["locks"]
        self.assertIsNotNone(locks["bytes"])
        self.assertIsNone(locks["quarantines"])

    def test_a_member_with_another_mount_and_an_open_peer_port(self):
        ensemble = self.ensemble()
        ensemble.start(1)
        ensemble.start(2)
        ensemble.settings += ["sync.mount=/moved", f"peers.listen=0.0.0.0:{ensemble.peers[3][1]}",
                              "peers.trusted_network=true"]
        leader = ensemble.start_all()
        texts = self.expect([f"warning component {leader}", "warning difference",
                             "warning difference", "warning open_port 3"])
        self.assertIn("leads without the recipe at /", texts["component"])
        self.assertIn("not mounted on member 3", texts["difference"])
        self.assertRegex(self.troupe("recipe", "list").stdout,
                         r"/moved .* sync [\d.]+ \(3\), not mounted \(1, 2\)")


if __name__ == "__main__":
    main()
