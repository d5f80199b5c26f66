#!/usr/bin/python3
"""Service discovery on one server, through the shell, HTTP, Python, kazoo and Curator."""

import collections
import http.server
import json
import os
import pathlib
import signal
import ssl
import subprocess
import threading
import unittest

from kazoo.exceptions import NoAuthError

from support import servers
from support.case import Worker, main
from support.curator import CURATOR, compile_java, curator_installed
from support.messaging import OWNER, OWNER_ONLY, MessagingCase, anyone_may
from support.pki import Authority
from support.python_package import DEADLINE_S
from support.servers import wait_until

MOUNT = "/troupe/services"
HOST = "127.0.0.1"
FOREVER = "echo $TROUPE_INSTANCE_ID; exec tail -f /dev/null"
JARS = [f"/usr/share/java/{name}.jar" for name in (
    "curator-x-discovery", "jackson-core", "jackson-databind", "jackson-annotations")]


class Backend(http.server.BaseHTTPRequestHandler):

    def do_GET(self):
        self.server.user_agent = self.headers["User-Agent"]
        self.server.host = self.headers["Host"]
        self.wfile.write(b"HTTP/1.1 103 Early Hints\r\nLink: </style.css>\r\n\r\n")
        self.send_response(self.server.status if self.path == "/health" else 404)
        self.end_headers()

    def log_message(self, *_):
        """Keeps the test's output clean."""


class Discovery(MessagingCase):
    options = {"services.eject_after": "1", "sessions.timeout.min": "1s"}

    def setUp(self):
        super().setUp()
        self.service = self.client.service(self.name)
        self.path = f"{MOUNT}/{self.name}"

    def states(self):
        return {instance.id: instance.state for instance in self.service.instances()}

    def expect_states(self, **expected):
        wait_until(lambda: self.states() == expected, f"the states {expected}")

    def test_an_instance_is_registered_while_its_command_runs(self):
        register = ("service", "register", self.name, "127.0.0.1:8081", "--weight", "3", "--zone",
                    "a", "--")
        picked = self.troupe(*register, servers.troupe_program(), "service", "pick", self.name,
                             "--strategy", "weighted")
        self.assertEqual(picked.stdout, "127.0.0.1:8081\n")
        self.assertIn("the command sh has ended with exit code 7",
                      self.troupe(*register, "sh", "-c", "exit 7", code=7).stderr)
        self.assertIn("the service typo does not exist",
                      self.troupe("service", "show", "typo").stderr)
        self.assertIn("typo", self.troupe("service", "show", self.name, "typo", code=3).stderr)
        self.assertIn("no available", self.troupe("service", "pick", self.name, code=3).stderr)

        holder = self.background(*register, "sh", "-c", FOREVER)
        self.assertEqual(self.line_of(holder), "127.0.0.1:8081\n")
        watcher = self.background("service", "watch", self.name, "-n", "2")
        self.assertEqual([self.line_of(watcher), self.line_of(watcher)],
                         ["all instances:\n", "available 127.0.0.1:8081\n"])
        holder.terminate()
        self.assertEqual(holder.wait(20), 0)
        self.assertEqual(self.states(), {})
        self.assertEqual((self.line_of(watcher), watcher.wait(20)), ("removed 127.0.0.1:8081\n", 0))

    def test_a_command_without_heartbeats_is_told_to_send_them(self):
        holder = self.background("service", "register", self.name, "h:1", "--check", "ttl",
                                 "--interval", "100ms", "--", "sh", "-c", FOREVER,
                                 stderr=subprocess.PIPE)
        self.assertIn("the command must run `troupe service heartbeat",
                      Worker(holder.stderr.readline).finish(DEADLINE_S))
        (instance,) = self.json("service", "list", self.name)["instances"]
        self.assertIn("the service itself must send them", instance["reason"])

    def test_the_instance_returns_after_the_end_of_its_session(self):
        holder = self.background("--timeout", "1s", "service", "register", self.name, "h:1", "--",
                                 "sh", "-c", FOREVER)
        self.assertEqual(self.line_of(holder), "h:1\n")
        holder.send_signal(signal.SIGSTOP)
        self.expect_states()
        holder.send_signal(signal.SIGCONT)
        self.expect_states(**{"h:1": "available"})
        holder.terminate()
        self.assertEqual((holder.wait(20), self.states()), (0, {}))

    def test_a_signal_reaches_the_command_while_no_server_answers(self):
        script = "trap 'echo stopped; exit' TERM; echo started; tail -f /dev/null & wait"
        holders = [self.background("--timeout", "20s", *words, "--", "sh", "-c", script)
                   for words in (("service", "register", self.name, "h:1"),
                                 ("group", "join", self.name, "ann"))]
        self.assertEqual([self.line_of(holder) for holder in holders], ["started\n"] * 2)
        self.server.pause()
        self.addCleanup(self.server.unpause)
        for holder in holders:
            holder.terminate()
        self.assertEqual([self.line_of(holder) for holder in holders], ["stopped\n"] * 2)

    def test_an_address_that_is_no_host_is_invalid(self):
        self.troupe("service", "register", self.name, "a..b:80", "--ttl", "1h", code=3)
        self.kazoo().create(f"{self.path}/junk", b'{"address":"a b","port":80}', makepath=True)
        self.expect_states(junk="invalid")

    def test_commands_for_an_instance_with_a_ttl(self):
        self.troupe("service", "register", self.name, "[::1]:80", code=2)
        self.troupe("service", "register", self.name, "::1", "--ttl", "1h", code=2)
        self.troupe("service", "register", self.name, "[::1]:80", "--ttl", "1h", "--id", "a")
        self.troupe("service", "heartbeat", self.name, "a")
        self.troupe("service", "update", self.name, "a", "--weight", "4", "--load", "2")
        self.troupe("service", "drain", self.name, "a")
        (listed,) = self.json("service", "list", self.name)["instances"]
        self.assertEqual([listed[key] for key in ("weight", "load", "state")], [4, 2, "draining"])
        self.assertIn({"service": self.name, "instances": 1, "unavailable": 1},
                      self.json("service", "list")["services"])
        self.troupe("service", "drain", self.name, "a", "--undo")
        self.assertEqual(self.json("service", "report-failure", self.name, "a"), {"ejected": False})
        self.assertEqual(self.troupe("service", "pick", self.name).stdout, "[::1]:80\n")
        self.troupe("service", "delete", self.name, code=3)
        self.troupe("service", "deregister", self.name, "a")
        self.troupe("service", "deregister", self.name, "a", code=3)
        self.troupe("service", "delete", self.name)

    def test_an_https_check_accepts_any_certificate(self) -> None:
        own = Authority(self.home, "ca").issue("backend", host="127.0.0.9")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(own.pem, own.key_file)
        backend = self.enterContext(http.server.HTTPServer((HOST, 0), Backend))
        backend.socket, backend.status = context.wrap_socket(backend.socket, server_side=True), 200
        threading.Thread(target=backend.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(backend.shutdown)
        for name in ("https", "http"):
            self.service.register(HOST, backend.server_port, instance_id=name,
                                  check=f"{name}:/health", interval=0.1)
        sample = (servers.ROOT / "test/frozen/https-instance.json").read_bytes()
        self.kazoo().create(f"{self.path}/frozen",
                            sample.replace(b'"port":8443', b'"port":%d' % backend.server_port))
        self.expect_states(https="available", frozen="available", http="failing")
        backend.status = 503
        self.expect_states(https="failing", frozen="failing", http="failing")
        with self.refused("bad_request", "https:/PATH"):
            self.service.register(HOST, backend.server_port, check=f"https://{HOST}/health")

    def test_a_check_can_name_the_host(self) -> None:
        own = Authority(self.home, "sni-ca").issue("sni-backend", host="127.0.0.9")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(own.pem, own.key_file)
        context.sni_callback = lambda _socket, name, _context: (
            None if name == "shop.test" else ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME)
        secure, plain = (self.enterContext(http.server.HTTPServer((HOST, 0), Backend))
                         for _ in range(2))
        secure.socket = context.wrap_socket(secure.socket, server_side=True)
        for backend in (secure, plain):
            backend.status = 200
            threading.Thread(target=backend.serve_forever, args=(0.02,), daemon=True).start()
            self.addCleanup(backend.shutdown)
        for name, backend, check in (("named", secure, "https://shop.test/health"),
                                     ("unnamed", secure, "https:/health"),
                                     ("plain", plain, "http://blog.test/health")):
            self.service.register(HOST, backend.server_port, instance_id=name, check=check,
                                  interval=0.1)
        sample = (servers.ROOT / "test/frozen/named-check-instance.json").read_bytes()
        self.kazoo().create(f"{self.path}/frozen",
                            sample.replace(b'"port":8443', b'"port":%d' % secure.server_port))
        self.expect_states(named="available", frozen="available", plain="available",
                           unnamed="failing")
        self.assertEqual((secure.host, plain.host), (f"shop.test:{secure.server_port}",
                                                     f"blog.test:{plain.server_port}"))
        for check in ("https:///health", "https://shop.test", "https://shop.test:8443/health",
                      "http://ann@shop.test/", "http://[::1]/", "http://shop.test//other/"):
            with self.subTest(check), self.refused("bad_request", "https:/PATH"):
                self.service.register(HOST, plain.server_port, check=check)

    def test_checks_of_a_real_server(self):
        backend = self.enterContext(http.server.HTTPServer((HOST, 0), Backend))
        backend.status = 200
        threading.Thread(target=backend.serve_forever, args=(0.02,), daemon=True).start()
        for name, check in (("tcp", "tcp"), ("http", "http:/health")):
            self.service.register(HOST, backend.server_port, instance_id=name, check=check,
                                  interval=0.1)
        self.expect_states(tcp="available", http="available")
        self.assertRegex(backend.user_agent, r"^Troupe/\d")
        backend.status = 503
        self.expect_states(tcp="available", http="failing")

        def explanation():
            return self.json("call", "services", "get", f"service={self.name}", "id=http")
        first = explanation()
        self.assertRegex(first["reason"], "^the check http:/health fails: .* status 503$")
        self.assertGreater(first["failing_since_ms"], 0)
        backend.status = 500
        wait_until(lambda: explanation()["reason"].endswith("500"), "the new error")
        self.assertEqual(explanation()["failing_since_ms"], first["failing_since_ms"])
        self.assertEqual(json.loads(self.client.get(self.path).data), {"unavailable": ["http"]})
        backend.shutdown()
        backend.server_close()
        self.expect_states(tcp="failing", http="failing")
        self.assertGreaterEqual(self.metric("service_events_total", event="failed"), 2)

    def test_local_picks_agree_with_the_server(self):
        balancer = self.enterContext(self.service.balancer())
        for port in range(1, 6):
            self.service.register(HOST, port, instance_id=str(port), weight=port,
                                  zone="ab"[port % 2], tags=["new"] * (port > 3))
        self.service.update("3", load=50)
        self.service.deregister("1")
        wait_until(lambda: balancer.instances() == self.service.instances(), "the balancer")
        for options in ({}, {"zone": "b"}, {"canary_tag": "new", "canary_percent": 30},
                        {"tag": "new", "exclude": ["4"]}):
            keys = [f"ké{number}" for number in range(30)]
            self.assertEqual([balancer.pick("hash", key=key, **options) for key in keys],
                             [self.service.pick("hash", key=key, **options) for key in keys])
        for source in (balancer, self.service):
            def tally(strategy, count, source=source):
                return collections.Counter(source.pick(strategy).id for _ in range(count))
            self.assertEqual(tally("weighted", 14), {"2": 2, "3": 3, "4": 4, "5": 5})
            self.assertEqual(tally("round_robin", 8), dict.fromkeys("2345", 2))
            self.assertNotIn("3", tally("least_loaded", 30))
            with self.refused("no_node"):
                source.pick("random", tag="old")
        self.assertTrue(self.service.report_failure("5"))
        wait_until(lambda: balancer.instances()[-1].state == "ejected", "the ejection")
        self.assertEqual(balancer.pick(tag="new").id, "4")

    def test_the_page_for_prometheus_has_the_available_instances(self):
        self.assertEqual(self.http.json(self.path), [])
        self.service.register(HOST, 1, zone="a", tags=["x", "y"])
        self.service.drain(self.service.register(HOST, 2))
        group = {"targets": ["127.0.0.1:1"],
                 "labels": {"__meta_troupe_service": self.name, "__meta_troupe_zone": "a",
                            "__meta_troupe_tags": ",x,y,"}}
        self.assertEqual(self.http.json(self.path), [group])
        self.assertIn(group, self.http.json(MOUNT))
        self.assertEqual([(found["targets"], found["labels"]["__meta_troupe_state"])
                          for found in self.http.json(self.path + "?all")],
                         [(["127.0.0.1:1"], "available"), (["127.0.0.1:2"], "draining")])

    def test_permissions(self):
        owner = self.connect(auth=OWNER)
        owner.create(self.path, acl=OWNER_ONLY, parents=True)
        owner.service(self.name).register(HOST, 1, instance_id="a")
        for call in (self.service.pick, self.service.instances,
                     lambda: self.service.register(HOST, 2)):
            with self.refused("no_auth"):
                call()
        self.assertNotIn(f'"{self.name}"', json.dumps(self.http.json(MOUNT)))
        self.assertNotEqual(self.http.get(self.path)[0], 200)
        owner.set_acl(self.path, anyone_may("rc"))
        owner.set_acl(f"{self.path}/a", anyone_may("r"))
        self.assertEqual(self.service.pick().id, "a")
        for call in (self.service.deregister, self.service.drain, self.service.heartbeat,
                     self.service.report_failure, lambda one: self.service.update(one, weight=0),
                     lambda one: self.service.register(HOST, 2, instance_id=one)):
            with self.refused("no_auth"):
                call("a")

    def test_a_watcher_of_10000_instances_gets_only_the_change(self):
        kazoo = self.kazoo()
        kazoo.ensure_path(self.path)
        for first in range(0, 10_000, 1000):
            batch = kazoo.transaction()
            for port in range(first + 1, first + 1001):
                batch.create(f"{self.path}/{port}", b'{"address":"h","port":%d}' % port,
                             ephemeral=True)
            batch.commit()
        recipe = self.client.recipe("services")
        listed = recipe.list(service=self.name)
        self.assertEqual(len(listed["instances"]), 10_000)
        with self.refused("limit_exceeded", "max_instances"):
            self.service.register(HOST, 1)
        call = self.waiting_call("services", "list", service=self.name, version=listed["version"])
        kazoo.delete(f"{self.path}/77")
        changes = self.api.finish(call).ok().json
        self.assertEqual((changes["instances"], changes["removed"]), ([], ["77"]))

    @unittest.skipUnless(curator_installed() and all(map(os.path.exists, JARS)),
                         "libcurator-discovery-java or javac is not installed")
    def test_curator_and_native_clients_see_each_other(self):
        classes = ":".join([CURATOR, *JARS, str(self.home)])
        source = pathlib.Path(__file__).with_name("CuratorDiscovery.java")
        compile_java(source, self.home, classes)
        curator = self.enterContext(subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
             "-cp", classes, "CuratorDiscovery", self.server.hosts, MOUNT, self.name],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(curator.kill)

        def ask(command):
            print(command, end="", file=curator.stdin, flush=True)
            return self.line_of(curator).split()

        self.assertEqual(ask("l"), ["java|9000|true|{version=1.10}"])
        self.assertEqual(self.service.pick().endpoint, "127.0.0.1:9000")
        self.service.register(HOST, 80, instance_id="native", weight=2, tags=["x"], ttl=600)
        written = self.client.get(f"{self.path}/java").data
        self.service.drain("java")
        self.assertTrue(self.client.get(f"{self.path}/java").data.startswith(written[:-1]))
        self.assertEqual(ask("l"), ["java|9000|false|{version=1.10}", "native|80|true|null"])
        self.assertEqual(ask("s"), [f"{self.name}=2"])
        ask("u")
        self.expect_states(java="available", native="available")
        self.assertEqual(self.service.pick(exclude=["native"]).port, 9001)
        curator.stdin.close()
        self.expect_states(native="available")


class Mount(MessagingCase):
    """The mount as a ZooKeeper client sees it."""

    def test_the_private_znode_is_hidden(self):
        kazoo = self.kazoo()
        self.client.service("web").register(HOST, 1, ttl=600)
        with self.assertRaises(NoAuthError):
            kazoo.get(MOUNT + "/.sdk")
        # The tree makes a long list in steps.
        for added in ([], [f"s{number}" for number in range(4200)]):
            for first in range(0, len(added), 600):
                batch = kazoo.transaction()
                for name in added[first:first + 600]:
                    batch.create(f"{MOUNT}/{name}", ephemeral=True)
                batch.commit()
            names, stat = kazoo.get_children(MOUNT, include_data=True)
            self.assertEqual(sorted(names), sorted(["web", *added]))
            self.assertEqual({stat.numChildren, kazoo.exists(MOUNT).numChildren}, {len(names)})
        kazoo.stop()
        kazoo = self.kazoo()
        with self.assertRaises(NoAuthError):
            kazoo.delete(MOUNT, recursive=True)
        self.assertEqual(kazoo.get_children(MOUNT), [])


if __name__ == "__main__":
    main()
