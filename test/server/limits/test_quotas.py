#!/usr/bin/python3
"""A hard quota counts all data of a recipe's object, and refuses only new work."""

import json
import re
import unittest

from kazoo.client import KazooClient

from support.access import closed_server
from support.case import main
from support.servers import wait_until

SIZE = 3000
DATA = "x" * SIZE
ZNODE_BYTES = 160


class QuotaCase(unittest.TestCase):

    def start(self, options):
        self.server, self.access = self.enterContext(closed_server(options, enable=False))
        self.api = self.access.api()

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def quota(self, name):
        return next(row for row in self.api.get("/quotas").ok().json["quotas"]
                    if row["name"] == name)

    def findings(self):
        return self.api.page("/health").body.decode()


class Recipes(QuotaCase):
    """Each test stores data, and then sets a quota that is already exceeded."""

    @classmethod
    def setUpClass(cls):
        cls.server, cls.access = cls.enterClassContext(
            closed_server({"queues.max_deliveries": "1"}, enable=False))

    def setUp(self):
        self.api = self.access.api().session(timeout_ms=40_000)

    def exceed(self, parent, at_least=SIZE):
        """Returns the pattern, which matches the names that begin with `full-`."""
        pattern = f"/troupe/{parent}/full-*"
        done = self.access.troupe("quota-set", pattern, "--hard-bytes", "0", "--hard-nodes", "0")
        self.assertEqual(done.stderr, "")
        usage = self.quota(pattern)
        self.assertGreaterEqual(usage["bytes"] - ZNODE_BYTES * usage["nodes"], at_least)
        return pattern

    def assert_refused(self, component, method, /, **parameters):
        refused = self.api.call(component, method, **parameters)
        self.assertEqual(refused.outcome, (507, "quota_exceeded"), refused.body)
        self.assertIn("the quota on /troupe/", refused.json["detail"])
        return refused

    def assert_empties(self, pattern):
        wait_until(lambda: self.quota(pattern)["bytes"] == 0, "the end of the usage")

    def test_queues(self):
        def queue(method, **parameters):
            return self.call("queues", method, queue="full-q", **parameters)

        def take(**parameters):
            return queue("take", **parameters)["messages"][0]["receipt"]

        queue("put", messages=[{"data": DATA}] * 4)
        first = take()
        pattern = self.exceed("queues", 4 * SIZE)
        refused = self.assert_refused("queues", "put", queue="full-other", data="1")
        self.assertEqual((refused.outcome, refused.json["path"]),
                         ((507, "quota_exceeded"), pattern))
        self.call("queues", "put", queue="free", data=DATA)
        kazoo = KazooClient(self.server.hosts)
        kazoo.start()
        self.addCleanup(kazoo.stop)
        shared = kazoo.LockingQueue("/troupe/queues/full-q")
        self.assertEqual(shared.get(timeout=10), DATA.encode())
        self.assertTrue(shared.consume())
        second = take(acks=[first])
        queue("extend", receipt=second, visibility_ms=600_000)
        queue("nack", receipt=second, reason="y" * 200)
        self.assertEqual(queue("stats")["dead"], 1)
        queue("redrive")
        queue("release", receipts=[take()])
        queue("ack", receipts=[take(), take()])
        queue("delete")
        self.assert_empties(pattern)

    def test_the_shell_names_the_quota_of_a_refused_write(self):
        self.access.troupe("create", "/named-a", "12")
        self.access.troupe("quota-set", "/named-*", "--hard-nodes", "1")
        self.access.troupe("quota-set", "/unrelated-*", "--hard-nodes", "1")
        for words in (["/named-b"], ["-p", "/named-a/b/c"]):
            refused = self.access.troupe("create", *words, code=3)
            self.assertEqual(refused.stderr.splitlines()[1:],
                             ["troupe: quota /named-* has 1 of 1 nodes in use"])

    def test_remembered_keys_count(self):
        self.access.troupe("quota-set", "/troupe/queues/keys-*", "--hard-nodes", "1000")
        self.call("queues", "put", queue="keys-a", data="1")
        before = self.quota("/troupe/queues/keys-*")["nodes"]
        self.call("queues", "put", queue="keys-a", data="1", dedup_id="once")
        self.assertEqual(self.quota("/troupe/queues/keys-*")["nodes"], before + 2)

    def test_topics(self):
        self.call("topics", "publish", topic="full-t", data=DATA)
        pattern = self.exceed("topics")
        self.assert_refused("topics", "publish", topic="full-t", data="1")
        group = {"topic": "full-t", "group": "readers"}
        group["token"] = self.call("topics", "join", **group, **{"from": "earliest"})["token"]
        self.call("topics", "commit", **group, offset=1)
        self.call("topics", "leave", **group)
        self.call("topics", "delete", topic="full-t")
        self.assert_empties(pattern)

    def test_configuration(self):
        for value in (DATA, "1"):
            self.call("config", "set", key="full-c/nested", data=value)
        self.exceed("config")
        self.assert_refused("config", "set", key="full-c/nested", data="2")
        self.call("config", "acknowledge", key="full-c/nested", subscriber="one", revision=2)
        self.call("config", "delete", key="full-c/nested")

    def test_groups(self):
        self.call("groups", "configure", group="full-g", partitions=1, settle_ms=0)
        members = [self.call("groups", "join", group="full-g", member=name, data=DATA[:1000])
                   for name in "ab"]
        self.exceed("groups", 2001)
        self.assert_refused("groups", "join", group="full-g", member="c")
        for name, joined in zip("ab", members):
            self.call("groups", "leave", group="full-g", member=name,
                      incarnation=joined["incarnation"])
        self.call("groups", "delete", group="full-g")

    def test_locks(self):
        token = self.api.acquire("/troupe/locks/full-l", data=DATA).token
        self.exceed("locks")
        self.assert_refused("locks", "acquire", locks=[{"path": "/troupe/locks/full-m"}])
        self.call("locks", "release", path="/troupe/locks/full-l", token=token)

    def wait_at_a_full_quota(self, permits):
        """Returns the answer to a call for all permits, which another session holds at first."""
        request = {"path": f"/troupe/locks/pool-{permits}", "count": permits, "permits": permits}
        rival = self.access.api().session(timeout_ms=40_000)
        token = self.api.call("locks", "acquire_permits", **request).token
        waiting = rival.start("POST", "/recipes/locks/acquire_permits",
                              request | {"wait_ms": 25_000})
        wait_until(lambda: re.search(rb"(?m)^lock_calls_waiting\S* 1$",
                                     self.api.page("/metrics").body), "the waiting call")
        self.access.troupe("quota-set", request["path"], "--hard-nodes", "0")
        self.call("locks", "release_permits", path=request["path"], token=token)
        return rival.finish(waiting)

    def test_a_waiting_call_gets_only_a_few_permits(self):
        self.wait_at_a_full_quota(8).ok()
        self.assertEqual(self.wait_at_a_full_quota(9).outcome, (507, "quota_exceeded"))

    def test_double_barriers(self):
        for name, parties in (("full-two", 2), ("full-three", 3)):
            self.call("sync", "enter", name=name, parties=parties, member="a")
        self.exceed("sync/double-barriers", 1)
        self.assert_refused("sync", "enter", name="full-three", parties=3, member="b")
        last = self.call("sync", "enter", name="full-two", parties=2, member="b")
        self.assertTrue(last["entered"])
        self.call("sync", "withdraw", name="full-three", member="a")

    def test_services(self):
        instance = {"service": "full-s", "id": "one"}
        self.call("services", "register", **instance, address="127.0.0.1", port=1, ttl_ms=600_000)
        self.exceed("services", 100)
        self.assert_refused("services", "register", service="full-s", address="127.0.0.1", port=2)
        self.call("services", "heartbeat", **instance)
        self.call("services", "drain", **instance, draining=True)
        self.call("services", "deregister", **instance)
        self.call("services", "delete", service="full-s")

    def test_rate_limits(self):
        limit = {"rate": 1, "period_ms": 1000, "burst": 5}
        self.call("sync", "set_rate_limit", name="full-r", **limit)
        pattern = self.exceed("sync/rate-limits", 1)  # The public znode is empty.
        self.assert_refused("sync", "set_rate_limit", name="full-s", **limit)
        self.call("sync", "acquire", name="full-r", tokens=1)
        self.call("sync", "delete_rate_limit", name="full-r")
        self.assert_empties(pattern)

    def test_triggers(self):
        def rule(method, **parameters):
            return self.call("triggers", method, name="full-r", **parameters)

        rule("define", path="/input", queue="events")
        rule("pause")
        self.api.put("/tree/input", DATA).ok()
        wait_until(lambda: rule("describe")["pending"] == 1, "the event")
        self.exceed("triggers")
        self.assert_refused("triggers", "define", name="full-s", path="/input", queue="events")
        self.api.put("/tree/input", DATA).ok()
        wait_until(lambda: rule("describe")["gaps"] == 1, "the gap")
        rule("resume")
        wait_until(lambda: rule("describe")["pending"] == 0, "the deliveries")
        rule("delete")

    def test_jobs(self):
        self.call("tasks", "define_job", job={"name": "full-j", "tasks": [{"name": "t"}]})
        run = self.call("tasks", "start_run", job="full-j", key="one", parameters=DATA)["run"]
        self.exceed("tasks/jobs")
        self.assert_refused("tasks", "start_run", job="full-j", key="two")
        self.call("tasks", "register", worker="w", jobs=["*"], slots=1)
        task = self.call("tasks", "poll", worker="w", wait_ms=20_000)["assignments"][0]
        report = {name: task[name] for name in ("name", "attempt", "fence")}
        for offset in (0, 5):
            self.call("tasks", "append_logs", worker="w",
                      chunks=[report | {"offset": offset, "data": "lost\n"}])
        self.call("tasks", "report", worker="w",
                  reports=[report | {"state": "succeeded", "output": "done"}])
        summary = self.call("tasks", "describe_run", job="full-j", run=run)["summary"]
        self.assertEqual(summary["state"], "succeeded")
        self.assertIn("10 bytes of this log are not stored",
                      self.access.troupe("tasks", "logs", "full-j", run, "t").stderr)
        wait_until(lambda: "scheduler_quota_full" in self.findings(), "the finding")
        self.assertRegex(self.server.log(), "scheduler_quota_full .*job=full-j")
        self.call("tasks", "control", job="full-j", action="delete_job")

    def print_and_succeed(self, job, key, size):
        self.call("tasks", "start_run", job=job, key=key)
        self.call("tasks", "register", worker=job, slots=1, jobs=[job], labels=["printer"])
        tasks = []

        def is_assigned():
            tasks.extend(self.call("tasks", "poll", worker=job, wait_ms=1000)["assignments"])
            return tasks

        wait_until(is_assigned, "the task")
        claim = {name: tasks[0][name] for name in ("name", "attempt", "fence")}
        self.call("tasks", "append_logs", worker=job,
                  chunks=[claim | {"offset": 0, "data": "x" * size}])
        self.call("tasks", "report", worker=job, reports=[claim | {"state": "succeeded"}])

    def log_size(self, job, key):
        return self.access.troupe("tasks", "logs", job, f"k-{key}", "t").stdout.count("x")

    def test_old_logs_give_way_within_a_quota(self):
        pattern, jobs = "/troupe/tasks/jobs/team-*", ("outsider", "team-a", "team-b")
        for job in jobs:
            self.call("tasks", "define_job", job={"name": job, "tasks": [
                {"name": "t", "labels": ["printer"]}]})
            self.addCleanup(self.call, "tasks", "control", job=job, action="delete_job")
        self.access.troupe("quota-set", pattern, "--hard-bytes", "100000")
        for key in "123":
            self.print_and_succeed("outsider", key, 60_000)
        for key in range(12):
            self.print_and_succeed("team-a", str(key), 16_000)
            self.assertLessEqual(self.quota(pattern)["bytes"], 100_000)
        self.print_and_succeed("team-b", "1", 45_000)
        self.assertEqual([self.log_size("outsider", 1), self.log_size("team-a", 11),
                          self.log_size("team-b", 1)], [60_000, 16_000, 45_000])
        self.assertFalse(self.call("tasks", "start_run", job="team-a", key="0")["started"])
        wait_until(lambda: "scheduler_retention_cut_short" in self.findings(), "the finding")

    def test_logs_of_newest_runs_do_not_stop_a_team(self):
        pattern = "/troupe/tasks/jobs/loud-*"
        jobs = [f"loud-{i}" for i in range(4)]
        for job in jobs:
            self.call("tasks", "define_job", job={"name": job, "tasks": [
                {"name": "t", "labels": ["printer"]}]})
            self.addCleanup(self.call, "tasks", "control", job=job, action="delete_job")
        self.access.troupe("quota-set", pattern, "--hard-bytes", "100000")
        for job in jobs:
            self.print_and_succeed(job, "1", 45_000)
            self.assertLess(self.quota(pattern)["bytes"], 100_000)
        self.assertEqual(self.log_size(jobs[-1], 1), 45_000)

    def test_results_and_items_stop_at_a_full_quota(self):
        limit, result = 128 * 1024, "x" * 60_000
        path = "/troupe/tasks/jobs/wide"
        names = [f"big{i}" for i in range(12)] + ["small", "list"]
        self.call("tasks", "define_job", job={"name": "wide", "tasks": [
            *({"name": name} for name in names),
            {"name": "each", "depends_on": ["list"], "for_each": "list"}]})
        self.access.troupe("quota-set", path, "--hard-bytes", str(limit))
        run = self.call("tasks", "start_run", job="wide", key="one")["run"]
        self.call("tasks", "register", worker="many", jobs=["*"], slots=len(names))
        claims = {}
        while len(claims) < len(names):
            for task in self.call("tasks", "poll", worker="many", wait_ms=20_000)["assignments"]:
                claims[task["name"].split(".")[-1]] = {
                    key: task[key] for key in ("name", "attempt", "fence")}
        outcomes = {"small": {"output": "x" * 1024}, "list": {"items": ["a", "b"]}}
        reports = [claims[name] | {"state": "succeeded"} | outcomes.get(name, {"output": result})
                   for name in names]
        self.call("tasks", "report", worker="many", reports=reports)
        wait_until(lambda: self.call("tasks", "describe_run", job="wide", run=run)["summary"][
            "state"] == "failed", "the end of the run")
        self.assertLess(self.quota(path)["bytes"], limit + len(result) + 16 * 1024)
        tasks = {task["task"]: task for task in
                 self.call("tasks", "describe_run", job="wide", run=run)["tasks"]}
        self.assertEqual([name for name in names if tasks[name]["state"] == "succeeded"],
                         ["big0", "big1", "big2", "small"])
        for name in ("big3", "big11", "list"):
            self.assertIn(f"a quota of {path} is full", json.dumps(tasks[name]))
        self.assertNotIn("each~0", tasks)
        self.call("tasks", "control", job="wide", action="delete_job")

    def test_a_refused_definition_does_not_quarantine_its_job(self):
        self.call("tasks", "define_job", job={"name": "tight", "tasks": [{"name": "t"}]})
        self.access.troupe("quota-set", "/troupe/tasks/jobs/tight", "--hard-bytes", str(SIZE))
        self.assert_refused("tasks", "define_job",
                            job={"name": "tight", "tasks": [{"name": "t", "payload": DATA}]})
        self.assertNotIn("scheduler_set_aside", self.server.log())
        self.call("tasks", "control", job="tight", action="delete_job")


class SchedulerLimits(QuotaCase):

    def setUp(self):
        self.start({})
        self.access.enable()
        self.access.troupe("auth", "apply", "-", stdin="teams: { large: {}, small: {} }")
        tokens = [self.access.troupe("token", "create", team).stdout.strip()
                  for team in ("large", "small")]
        self.large, self.small = (self.access.api(token).session(40_000) for token in tokens)

    def check_reserve(self, limit, method, parameters):
        self.assertNotIn("object_limit_reached", self.findings())
        for number in range(limit - 1):
            self.large.call("tasks", method, **parameters(f"large-{number}")).ok()
            if number % 100 == 0:  # One object; the repeats keep the session.
                self.small.call("tasks", method, **parameters("small-0")).ok()
        refused = self.large.call("tasks", method, **parameters("large-last"))
        self.assertEqual(refused.outcome, (507, "quota_exceeded"))
        self.small.call("tasks", method, **parameters("small-1")).ok()
        wait_until(lambda: "object_limit_reached" in self.findings(), "the finding")

    def test_run_once_names(self):
        self.check_reserve(4096, "run_once", lambda name: {"name": name, "slot": 1})

    def test_workers_and_the_end_of_the_finding(self):
        self.check_reserve(5000, "register", lambda name: {"worker": name, "jobs": ["*"]})
        self.large.delete("/sessions").ok()
        wait_until(lambda: "object_limit_reached" not in self.findings(), "the finding's end")

    def test_defined_jobs_and_their_runs(self):
        self.check_reserve(15_000, "define_job",
                           lambda name: {"job": {"name": name, "tasks": [{"name": "a"}]}})
        self.small.call("tasks", "start_run", job="small-1", key="a").ok()
        page = self.small.call("tasks", "list_runs").ok().json
        page = self.small.call("tasks", "list_runs", after=page["next"]).ok().json
        self.assertEqual(([run["job"] for run in page["runs"]], page["next"]), (["small-1"], ""))


class Teams(QuotaCase):

    def setUp(self):
        self.start({"tree.max_bytes": "16MiB"})
        self.access.enable()
        self.assertEqual(self.apply("teams: { shop: { quota: 64KiB } }"), "")
        token = self.access.troupe("token", "create", "shop").stdout.strip()
        self.api = self.access.api(token).session(timeout_ms=40_000)

    def apply(self, text):
        return self.access.troupe("auth", "apply", "-", stdin=text).stderr

    def consume(self, topic, group):
        token = self.call("topics", "join", topic=topic, group=group)["token"]
        end = self.call("topics", "stats", topic=topic)["next_offset"]
        self.call("topics", "commit", topic=topic, group=group, token=token, offset=end)

    def test_a_consumed_topic_leaves_room_for_its_team(self):
        for _ in range(30):
            self.call("topics", "publish", topic="shop-large", data=DATA)
            self.call("topics", "publish", topic="shop-small", messages=[{"data": "x"}] * 20)
            for topic in ("shop-large", "shop-small"):
                self.consume(topic, "g")
        self.api.acquire("/troupe/locks/shop-l").ok()
        wait_until(lambda: self.quota("shop")["bytes"] <= 64 << 10,
                   "the removal of consumed messages")
        wait_until(lambda: "quota_idle_data_removed" in self.findings(), "the finding")

    def test_a_late_group_gets_the_consumed_messages_while_there_is_room(self):
        self.call("topics", "publish", topic="shop-log", messages=[{"data": "x" * 4000}] * 6)
        self.consume("shop-log", "first")
        late = self.call("topics", "join", topic="shop-log", group="late", **{"from": "earliest"})
        self.assertEqual(late["offset"], 0)

    def test_a_topic_that_is_created_with_an_age_still_makes_room(self) -> None:
        self.access.troupe("topic", "configure", "shop-log", "--create", "--max-age", "1h")
        self.call("topics", "publish", topic="shop-log", messages=[{"data": "x" * 8000}] * 7)
        self.consume("shop-log", "g")
        wait_until(lambda: self.call("topics", "stats", topic="shop-log")["messages"] < 7, "room")

    def test_a_quota_deletes_no_unread_message(self):
        def kept():
            return self.call("topics", "stats", topic="shop-log")["messages"]

        for _ in range(7):
            self.call("topics", "publish", topic="shop-log", data="x" * 8000)
        self.assertEqual(kept(), 7)
        self.call("topics", "seek", topic="shop-log", group="slow", to="1", create=True)
        self.consume("shop-log", "fast")
        self.api.put("/tree/shop", "x" * 10_000).ok()
        wait_until(lambda: kept() == 6, "the removal of the only consumed message")
        self.assertEqual(self.api.put("/tree/shop/a", "x" * 20_000).status, 507)
        self.call("topics", "delete_group", topic="shop-log", group="slow")
        self.api.put("/tree/shop/a", "x" * 20_000).ok()
        wait_until(lambda: kept() == 3, "the removal of more messages")

    def test_a_refusal_names_the_largest_object_to_its_readers(self):
        self.call("topics", "configure", topic="shop-log", max_bytes=1 << 20)
        for topic, size in (("shop-a", SIZE), ("shop-log", 50_000), ("shop-z", SIZE)):
            self.call("topics", "publish", topic=topic, data="x" * size)
        guest = self.access.api(self.access.add_user("guest", "read,write /troupe/locks/shop-l"))
        for api, advice in ((self.api, "/troupe/topics/shop-log takes the most"),
                            (guest.session(), "consume or delete")):
            refused = api.acquire("/troupe/locks/shop-l", data="x" * 20_000)
            self.assertRegex(refused.json["detail"], f"^the quota of shop allows .*; {advice}")

    def test_every_kind_of_write_names_the_quota(self):
        large = "x" * 60_000
        self.api.put("/tree/shop", large).ok()
        writes = (self.api.put("/tree/shop/a", large),
                  self.api.put("/tree/shop/a", large, {"If-None-Match": "*"}),
                  self.api.txn({"op": "create", "path": "/shop/a", "data": large}))
        claim = self.api.acquire("/troupe/locks/shop-l", data=large)
        for refused in (*writes, claim):
            self.assertEqual(refused.outcome, (507, "quota_exceeded"))
            self.assertRegex(refused.json["detail"], "^the quota of shop allows 65536 .*; /shop ")
        self.assertEqual({refused.json["path"] for refused in writes}, {"/shop/a"})
        self.assertEqual(claim.json["limit"], 65536)
        self.assertIn("the quota of shop",
                      self.access.troupe("create", "/shop/a", large, code=3).stderr)

    def test_quotas_beyond_the_tree_get_a_warning(self):
        self.assertEqual(self.apply("teams: { a: { quota: 10MiB } }"), "")
        self.assertIn("but the tree holds 16777216", self.apply("teams: { b: { quota: 10MiB } }"))
        self.assertEqual(self.apply("teams: { b: { quota: 1MiB } }"), "")
        self.assertIn("more than the whole tree",
                      self.access.troupe("quota-set", "/c*", "-B", "2GiB").stderr)


class Warnings(QuotaCase):

    def test_a_hard_quota_is_enforced_by_default(self):
        self.start({"tree.enforce_quota": None})
        self.api.put("/tree/app").ok()
        self.assertEqual(self.access.troupe("quota-set", "/app", "--hard-bytes", "1KiB").stderr, "")
        self.assertEqual(self.api.put("/tree/app/a", DATA).outcome, (507, "quota_exceeded"))
        small = [{"op": "create", "path": f"/app/{n}", "data": "x" * 1000} for n in range(2)]
        self.assertEqual(self.api.txn(*small).outcome, (507, "quota_exceeded"))

    def test_a_quota_that_is_not_enforced_says_so(self):
        self.start({"tree.enforce_quota": "false"})
        self.assertEqual(self.access.troupe("quota-set", "/team-*", "-B", "1KiB").stderr, "")
        self.assertEqual(self.api.put("/tree/team-a", DATA).outcome, (507, "quota_exceeded"))
        self.api.put("/tree/app").ok()
        self.assertIn("only soft limits", self.access.troupe("quota-set", "/app", "-n", "1").stderr)
        for command in (("quota-set", "/app", "-N", "1"), ("quota", "/app"), ("quota",)):
            self.assertIn("enforce_quota", self.access.troupe(*command).stderr)
        wait_until(lambda: "quota_not_enforced" in self.findings(), "the finding")

    def test_doctor_names_the_fullest_quotas(self):
        self.start({})
        for name, limit in (("a", 110), ("b", 100), ("c", 120), ("over", 10), ("roomy", 1000)):
            self.api.put(f"/tree/{name}", b"x" * 100).ok()
            self.access.troupe("quota-set", f"/{name}", "-B", str(limit))
        self.access.enable()
        wait_until(lambda: "or more: 4" in self.findings(), "the finding")
        self.assertNotIn("/over", self.findings())
        text = ("The quota /over is exceeded (100 of 10 bytes). "
                "The quota /b is full (100 of 100 bytes). "
                "The quota /a is nearly full (100 of 110 bytes). The quota /c is nearly full")
        wait_until(lambda: text in self.access.troupe("doctor", "--ignore", "disk").stdout,
                   "the names")

    def test_a_quota_that_hides_another_says_so(self):
        self.start({})
        for path in ("/app", "/app/inner"):
            self.api.put(f"/tree{path}").ok()
            done = self.access.troupe("quota-set", path, "-N", "2")
        self.assertIn("no longer checked", done.stderr)
        listed = json.loads(self.access.troupe("--json", "quota").stdout)["quotas"]
        self.assertEqual([(row["name"], row["nodes"], row["hard_bytes"]) for row in listed],
                         [("/app", 2, None), ("/app/inner", 1, None)])
        wait_until(lambda: "quota_nearly_full" in self.findings(), "the finding")


if __name__ == "__main__":
    main()
