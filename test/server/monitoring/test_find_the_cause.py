#!/usr/bin/python3
"""An operator finds a polling client and a large subtree with `top --all --paths` and `du`."""

import contextlib
import re
import signal
import unittest

from support import wire
from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ensemble import Ensemble
from support.ports import free_port
from support.secure import run_troupe
from support.servers import SUPER_DIGEST, wait_until

# A stopped follower must keep its link for longer than `top --all` waits.
PATIENT_MEMBERS = ["broadcast.sync_limit=60s", "peers.silence=60s"]
SESSION_MS = 40_000
DOCTOR_WARNS = 1


class ThreeMembers(unittest.TestCase):

    def setUp(self) -> None:
        self.ensemble = Ensemble(settings=["tree.max_bytes=8MiB", *PATIENT_MEMBERS])
        self.addCleanup(self.ensemble.remove)
        self.leader = self.ensemble.start_all()
        self.followers = [number for number in self.ensemble.ports if number != self.leader]

    def troupe(self, *words: str, code: int = 0) -> str:
        server = f"127.0.0.1:{self.ensemble.native_ports[self.leader]}"
        text: str = run_troupe("--server", server, *words, code=code).stdout
        return text

    def connect(self, member: int) -> wire.Wire:
        link = wire.Wire.open(self.ensemble.address(member), SESSION_MS)
        return self.enterContext(contextlib.closing(link))

    def test_the_output_leads_to_a_polling_client_on_another_member(self) -> None:
        member, other = self.followers
        poller, bystander = self.connect(member), self.connect(member)
        poller.ok(wire.create("/flag"))
        api = Api(self.ensemble.http(other).port)
        self.assertIn("top --all --paths", self.troupe("top", "--help"))

        def busiest_row() -> list[str]:
            for _ in range(200):
                poller.ok(wire.get_data("/flag"))
            bystander.ok(wire.get_data("/flag"))
            for _ in range(10):
                api.put("/tree/beat").ok()
            shown = self.troupe("top", "--all", "--paths")
            if not re.search(rf"(?m)^{other} +/beat +0\.0 +[\d.]+ +- +100% +http +127", shown):
                return []
            self.assertTrue(shown.startswith("Paths of members 1, 2, 3,"), shown)
            row = shown.splitlines()[2].split()
            return row if row[6] == "zookeeper" else []

        found, path, _, _, session, _, _, _, _ = wait_until(busiest_row, "the polled path")
        self.assertEqual((int(found), path, int(session, 16)),
                         (member, "/flag", poller.session_id % 2**64))
        self.assertNotIn("/flag", self.troupe("top", "--paths"))
        shown = self.troupe("top", "--all")
        self.assertRegex(shown, rf"(?m)^{member} +{session} +zookeeper ")
        self.assertNotIn("/troupe/locks", shown)

        self.ensemble.send(other, signal.SIGSTOP)
        self.assertIn(f"member {other} did not answer in time", self.troupe("top", "--all"))
        self.ensemble.end(other)
        wait_until(lambda: f"member {other} is not connected" in self.troupe("top", "--all"),
                   "the lost link")
        report = Api(self.ensemble.http(member).port).get("/members/top").ok().json
        self.assertEqual(report["missing"], [{"member": other, "reason": "not_connected"}])

    def test_the_output_leads_to_the_subtree_that_fills_the_memory(self) -> None:
        client = self.connect(self.leader)
        for path in ("/app", "/app/logs", "/app/users", *(f"/app/users/{n}" for n in range(30))):
            client.ok(wire.create(path))
        client.ok(wire.exists("/app/users/7", watch=True))
        for number in range(14):
            client.ok(wire.create(f"/app/logs/{number}", bytes(500_000)))
        self.assertIn("`troupe du`", self.troupe("doctor", code=DOCTOR_WARNS))
        path = "/"
        for expected in ("/app", "/app/logs"):
            path = self.troupe("du", path).splitlines()[1].split()[-1]
            self.assertEqual(path, expected)
        self.assertRegex(self.troupe("du", "/app", "--limit", "1"),
                         r"MiB +15 +0 +/app/logs\n.*KiB +31 +1 +\(1 more child\)\n"
                         rf".*MiB +47 +1 +/app \(total\)\nWatches .* member {self.leader} only")


class WithAdmins(CommandCase):

    @classmethod
    def setUpClass(cls) -> None:
        cls.api = Api(free_port())
        cls.admin = cls.api.as_user("super:test")
        cls.options = {"http.admins": f"digest:{SUPER_DIGEST}",
                       "http.listen": f"127.0.0.1:{cls.api.port}"}
        super().setUpClass()
        wait_until(cls.api.serves, "the API")

    def test_only_administrators_see_paths_and_sizes(self) -> None:
        for words in (["du"], ["top", "--all"], ["top", "--paths"]):
            self.assertIn("admins", self.troupe("--auth", "digest:ann:pw", *words, code=3).stderr)
            self.troupe("--auth", "digest:super:test", *words)
        for route in ("/du/", "/members/top"):
            self.assertEqual(self.api.get(route).outcome, (401, "no_auth"))
            self.admin.get(route).ok()

    def test_the_access_policy_stays_hidden(self) -> None:
        before = self.admin.get("/du/zookeeper").ok().json
        self.admin.post("/users/ann", {"identities": []}).ok()
        after = self.admin.get("/du/zookeeper").ok().json
        self.assertEqual(after["children"], before["children"])
        for path in ("access", "access/missing"):
            self.assertEqual(self.admin.get(f"/du/zookeeper/{path}").outcome, (403, "no_auth"))

    def test_bad_requests(self) -> None:
        self.assertEqual(self.admin.get("/du/missing").outcome, (404, "no_node"))
        for route in ("/du/a//b", "/du/?limit=0", "/du/?depth=2"):
            self.assertEqual(self.admin.get(route).outcome[0], 400)
        self.assertIn("/missing",
                      self.troupe("--auth", "digest:super:test", "du", "/missing", code=3).stderr)
        self.troupe("du", "relative", code=2)
        self.troupe("top", "--paths", "--sort", "bytes", code=2)


class WithoutPrivilege(CommandCase):

    def test_a_client_that_may_list_clients_sees_no_path(self) -> None:
        self.troupe("setAcl", "/", "world:anyone:r")
        self.troupe("top")
        self.assertIn("administrator", self.troupe("top", "--paths", code=3).stderr)
        for words in (["du"], ["top", "--all"]):
            self.assertIn("admins", self.troupe(*words, code=3).stderr)


if __name__ == "__main__":
    main()
