#!/usr/bin/python3
"""`troupe recipe timers` and `troupe recipe purge`, and the findings that lead to them."""

import json
import re

from kazoo.client import KazooClient

from support import servers
from support.case import main
from support.doctor import DoctorCase
from support.servers import wait_until

MOUNT = "/troupe/queues"


class Removal(DoctorCase):

    def setUp(self):
        self.members = self.ensemble(f"clients.super_digest={servers.SUPER_DIGEST}")
        self.leader = self.members.start_all()
        self.follower = self.leader % 3 + 1
        self.use(self.follower)
        self.admin = KazooClient(self.members.hosts_of(self.follower),
                                 auth_data=[("digest", "super:test")])
        self.admin.start(30)
        self.addCleanup(self.admin.close)
        self.addCleanup(self.admin.stop)
        self.troupe("call", "queues", "put", "queue=a", "data=x", "dedup_id=1")

    def use(self, number):
        self.native = f"127.0.0.1:{self.members.native_ports[number]}"

    def fill(self, parent, names, data=b""):
        self.admin.ensure_path(parent)
        batch = self.admin.transaction()
        for name in names:
            batch.create(f"{parent}/{name}", data)
        self.assertIsInstance(batch.commit()[0], str)

    def recipe(self, *words):
        return json.loads(self.troupe("--json", "recipe", *words).stdout)

    def test_failing_timers_are_reported_and_dropped(self):
        timers = f"{MOUNT}/.sdk/timers"
        self.fill(timers, (f"{due:019}" for due in range(20)), b"gone\nkey")
        self.fill(timers, (f"{2 ** 50 + due:019}" for due in range(500)), b"gone\nlater")
        changed = self.admin.exists(timers).pzxid
        wait_until(lambda: "20 failing timers" in self.expect(
            [f"warning component {self.leader}"])["component"], "all failures")
        self.assertEqual(self.admin.exists(timers).pzxid, changed)
        self.assertLess(self.members.members[self.leader].log().count("recipe_timer_failed"), 5)
        self.assertRegex(self.troupe("recipe", "timers", "queues").stdout,
                         r"gone\s+520\s+20\s.*key")
        self.troupe("recipe", "timers", "nothing", code=3)
        self.troupe("recipe", "timers", "queues", "--drop", "sdk.forget_key", "--force", code=3)
        self.fill(timers, [f"{2 ** 51:019}"], b"healthy\nkey")
        refused = self.troupe("recipe", "timers", "queues", "--drop", "healthy", code=3)
        self.assertRegex(refused.stderr, "has 1 timer, .* add --force")
        self.assertEqual(self.recipe("timers", MOUNT, "--drop", "healthy", "--force")["dropped"], 1)

        result = self.recipe("timers", MOUNT, "--drop", "gone")
        self.assertEqual(result["dropped"], 520)
        self.assertIn("sdk.forget_key", result["handlers"])
        self.assertEqual(self.recipe("timers", MOUNT)["handlers"].keys(), result["handlers"].keys())
        self.expect([])

    def refusal(self, path):
        return self.troupe("recipe", "purge", path, "--apply", code=3).stderr

    def test_only_a_mount_that_no_member_serves_is_purged(self):
        self.fill(f"{MOUNT}/.sdk/data/deep", range(600))
        for path in (MOUNT, "/troupe", f"{MOUNT}/a"):
            self.assertIn("serves the mount", self.refusal(path))
        for path in ("/", "/zookeeper/quota", "queues"):
            self.assertIn("cannot be a mount", self.refusal(path))
        file = self.members.files[1]
        file.write_text(re.sub(r"(?m)^  queues:.*\n(    .*\n)*", "", file.read_text()))
        self.troupe("reload")
        self.assertRegex(self.refusal(MOUNT), r"member \d serves the mount")
        third = 6 - self.leader - self.follower
        for number in (third, self.leader):
            self.use(number)
            self.troupe("reload")
        self.use(self.follower)
        wait_until(lambda: f"the data is at {MOUNT}" in self.troupe("doctor", code=None).stdout,
                   "the finding")

        plan = self.recipe("purge", MOUNT)
        self.assertGreater(plan["znodes"], 600)
        self.assertEqual(self.recipe("purge", MOUNT, "--apply")["deleted"], plan["znodes"])
        self.assertIsNone(self.admin.exists(MOUNT))
        self.expect([])

        self.fill("/app", ["a"])
        self.assertIn("--force", self.refusal("/app"))
        self.assertEqual(self.recipe("purge", "/app", "--apply", "--force")["deleted"], 2)
        self.members.end(third)
        wait_until(lambda: f"member {third} has not reported" in self.refusal("/app"), "a refusal")


if __name__ == "__main__":
    main()
