#!/usr/bin/python3
"""`troupe top`, its route and its metrics."""

import contextlib
import os
import pty
import signal
import subprocess

from kazoo.client import KazooClient
from support.api import Api
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ensemble import Ensemble
from support.http import Http
from support.ports import free_port
from support.servers import SUPER_DIGEST, troupe_program, wait_until

VALUE = b"x" * 50_000


def matching(rows, **fields):
    return [row for row in rows if fields.items() <= row.items()]


class TopCase(CommandCase):

    @classmethod
    def setUpClass(cls):
        cls.api = Api(free_port())
        cls.options = {**cls.options, "http.listen": f"127.0.0.1:{cls.api.port}"}
        super().setUpClass()
        wait_until(cls.api.serves, "the API")

    @contextlib.contextmanager
    def kazoo(self, user):
        with contextlib.closing(KazooClient(self.server.hosts)) as client:
            client.start()
            try:
                client.add_auth("digest", f"{user}:password")
                yield client
            finally:
                client.stop()

    def expect(self, load, table="clients", api=None, **fields):
        """Repeats `load`, which has 20 requests and moves VALUE both ways, until a row shows it."""
        def shown():
            load()
            rows = matching((api or self.api).get("/top").ok().json[table], **fields)
            return [row for row in rows if row["requests_per_second"] >= 2 and min(
                row["bytes_in_per_second"], row["bytes_out_per_second"]) >= len(VALUE) / 10]
        return wait_until(shown, f"the traffic of {fields}")[0]


class OpenServer(TopCase):

    def setUp(self):
        super().setUp()
        self.api.put("/tree/value").ok()

    def test_a_zookeeper_session_and_its_metrics(self):
        with self.kazoo("ann") as client:
            def load():
                client.set("/value", VALUE)
                client.get("/value")
                for _ in range(18):
                    client.exists("/")
            session = client.client_id[0] % 2**64
            row = self.expect(load, session=str(session), protocol="zookeeper", user="digest:ann")
            self.assertRegex(row["address"], r"^127\.0\.0\.1:\d+$")
            metrics = Http(self.api.port).metrics()
            self.assertRegex(self.troupe("top", "--limit", "50").stdout,
                             f"{session:x} +zookeeper .*iB +digest:ann\n")
        for unit in ("requests", "bytes"):
            series = metrics[f"troupe_busiest_client_{unit}_per_second"][2]
            rates = {dict(labels)["component"]: rate for (_, labels), rate in series.items()}
            self.assertEqual(set(rates), {"clients", "native", "http"})
            self.assertGreater(rates["clients"], 0)

    def test_a_native_session_that_has_ended(self):
        script = f"set /value {VALUE.decode()}\nget /value\n" + "stat /\n" * 18
        row = self.expect(lambda: self.troupe("--auth", "digest:bob:pw", "shell", stdin=script),
                          protocol="native", user="digest:bob")
        self.assertIn("session", row)

    def test_http_callers_with_and_without_a_session(self):
        def load(api):
            api.put("/tree/value", VALUE).ok()
            for path in ["value"] + [""] * 18:
                api.get(f"/tree/{path}").ok()
        row = self.expect(lambda: load(self.api), protocol="http", address="127.0.0.1")
        self.assertNotIn("session", row)
        caller = self.api.session().as_user("eve:pw")
        self.expect(lambda: load(caller), protocol="http", user="digest:eve",
                    session=caller.headers["Troupe-Session"].split(".")[0])

    def test_sorting_and_the_limit(self):
        with self.kazoo("large") as client:
            def leads_only_by_bytes():
                client.set("/value", VALUE * 20)
                self.api.get("/tree/").ok()
                self.api.get("/tree/").ok()
                [by_bytes] = self.json("top", "--limit", "1", "--sort", "bytes")["clients"]
                [by_requests] = self.json("top", "--limit", "1")["clients"]
                return by_bytes.get("user") == "digest:large" != by_requests.get("user")
            wait_until(leads_only_by_bytes, "the two orders")
        self.troupe("top", "--limit", "0", code=2)

    def test_only_a_terminal_refreshes(self):
        self.assertRegex(self.troupe("shell", stdin="top\n").stdout, "^Clients of member 1 only")
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        top = self.enterContext(subprocess.Popen([troupe_program(), "top"], stdout=theirs,
                                                 env=self.environment))
        self.addCleanup(top.kill)
        os.close(theirs)
        for _ in range(2):
            self.read_until(ours, "\x1b[JClients of member 1")
        top.send_signal(signal.SIGINT)
        self.assertEqual(top.wait(DEADLINE_S), 0)

    def test_a_mount_shows_its_stored_bytes(self):
        self.api.call("queues", "put", queue="kept", data=VALUE.decode()).ok()
        [mount] = matching(self.json("top")["mounts"], mount="/troupe/queues")
        self.assertGreater(mount["stored_bytes"], len(VALUE))

    def test_a_member_counts_only_the_calls_of_its_own_clients(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        leader = ensemble.start_all()
        follower = leader % 3 + 1
        api = Api(ensemble.http(follower).port)

        def load():
            for _ in range(10):
                api.call("queues", "put", queue="q", data=VALUE.decode()).ok()
                api.call("queues", "take", queue="q").ok()
        self.expect(load, "mounts", api, mount="/troupe/queues")
        self.assertEqual(api.get("/top").json["member"], follower)
        mounts = Api(ensemble.http(leader).port).get("/top").ok().json["mounts"]
        self.assertEqual({mount["requests_per_second"] for mount in mounts}, {0})


class WithAdmins(TopCase):
    options = {"http.admins": f"digest:{SUPER_DIGEST}"}

    def test_only_admins_may_look(self):
        self.assertEqual(self.api.get("/top").outcome, (401, "no_auth"))
        self.assertIn("admins", self.troupe("--auth", "digest:ann:pw", "top", code=3).stderr)
        self.assertTrue(self.api.as_user("super:test").get("/top").json["privileged"])
        self.assertTrue(self.json("--auth", "digest:super:test", "top")["privileged"])


class WithoutPrivilege(TopCase):
    options = {"clients.four_letter_words": "ruok,srvr"}

    def test_users_and_zookeeper_addresses_are_hidden(self):
        self.troupe("setAcl", "/", "world:anyone:r")
        with self.kazoo("ann") as client:
            session = str(client.client_id[0] % 2**64)
            [row] = wait_until(lambda: matching(
                self.json("top", "--limit", "50")["clients"], session=session), "the session")
        self.assertFalse({"user", "address"} & set(row))


if __name__ == "__main__":
    main()
