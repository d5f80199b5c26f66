#!/usr/bin/python3
"""With access control on, a recipe's object needs the grant on its path, and only that."""

import socket
import struct

from support.case import main
from support.recipe_access import RecipeAccessCase
from support.servers import wait_until

NXDOMAIN = 3


class Grants(RecipeAccessCase):

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.access.enable()
        cls.root = cls.access.api()

    def user(self, name, *paths):
        """Returns the token of a new user, who may read and write these paths below /troupe."""
        return self.access.add_user(name, *(f"read,write /troupe/{path}" for path in paths))

    def revoke(self, name, path, permissions="read,write"):
        self.access.troupe("role", "revoke", name, permissions, path)

    def test_one_grant_is_enough_for_the_life_of_an_object(self):
        objects = {"queues": "queues/q", "topics": "topics/t", "config": "config/team/key",
                   "services": "services/s", "sync": "sync/barriers/b", "groups": "groups/g"}
        grants = (f"{'admin' if kind in ('queues', 'topics') else 'read,write'} /troupe/{path}"
                  for kind, path in objects.items())
        ann = self.access.api(self.access.add_user("solo", *grants)).session()
        for component, method, parameters in (
                ("queues", "put", {"queue": "q", "data": "x", "delay_ms": 60_000}),
                ("queues", "purge", {"queue": "q"}), ("queues", "delete", {"queue": "q"}),
                ("topics", "publish", {"topic": "t", "data": "x"}),
                ("topics", "delete", {"topic": "t"}),
                ("config", "set", {"key": "team/key", "data": "x"}),
                ("config", "delete", {"key": "team/key"}),
                ("config", "rollback", {"key": "team/key", "revision": 1}),
                ("services", "register", {"service": "s", "address": "10.0.0.1", "port": 1,
                                          "id": "i"}),
                ("services", "deregister", {"service": "s", "id": "i"}),
                ("services", "delete", {"service": "s"}),
                ("sync", "set_barrier", {"name": "b"}), ("sync", "remove_barrier", {"name": "b"}),
                ("groups", "join", {"group": "g", "member": "m"})):
            ann.call(component, method, **parameters).ok()
        reason = self.assert_denied(ann.call("queues", "put", queue="q2", data="x"))
        self.assertIn("user solo lacks the permission write on /troupe/queues/q2", reason)
        self.audited(operation="put", outcome="denied", path="/troupe/queues/q2")

    def test_lists_are_filtered(self):
        ann = self.access.api(self.user("lister", "queues/shown", "config/shown", "locks/shown",
                                        "tasks/jobs/shown"))
        self.assertEqual(ann.call("queues", "list").ok().json["queues"], [])
        holder = self.root.session()
        for name in ("hidden", "shown"):
            self.root.call("queues", "put", queue=name, data="x").ok()
            self.root.call("config", "set", key=name, data="x").ok()
            self.define_job(self.root, name).ok()
            self.start_job(self.root, name).ok()
            holder.acquire(f"/troupe/locks/{name}").ok()
        for response in (*(ann.call(name, "list") for name in ("queues", "config", "locks")),
                         ann.call("tasks", "list_jobs"), ann.call("tasks", "list_runs"),
                         self.page(ann, "/troupe/locks")):
            self.assertIn(b"shown", response.ok().body)
            self.assertNotRegex(response.body, rb"hidden(?!_followers)")  # That is a field's name.
        self.assertFalse(ann.call("config", "list").ok().json["omitted"])
        self.assert_denied(ann.call("topics", "list"))
        self.assertEqual(self.anonymous.call("queues", "list").outcome, (401, "no_auth"))

    def test_a_denied_list_of_workers_or_jobs_exits_with_3(self):
        token = self.user("stranger", "queues/q")
        for kind in ("workers", "jobs"):
            self.assertIn("stranger", self.access.troupe("tasks", kind, token=token, code=3).stderr)

    def test_a_job_needs_one_grant_and_its_worker_another(self):
        token = self.access.add_user("builder", "admin /troupe/tasks/jobs/build-*",
                                     "read,write /troupe/tasks/workers/builder")
        ann = self.access.api(token)
        self.define_job(self.root, "foreign").ok()
        self.start_job(self.root, "foreign").ok()
        self.define_job(ann, "build-docs", "echo $TROUPE_PARAMETERS").ok()
        pooled = {"name": "build-pooled", "tasks": [{"name": "a", "pool": "foreign"}]}
        self.assert_denied(ann.call("tasks", "define_job", job=pooled))
        self.assert_denied(ann.call("tasks", "control", action="pause_all", job="build-docs"))
        with self.access.background("worker", "--shell", "--name", "builder", token=token):
            ann.call("tasks", "start_run", job="build-docs", key="1", parameters="hello").ok()
            wait_until(lambda: "hello" in self.access.troupe(
                "tasks", "result", "build-docs", "k-1", "a", token=token, code=None).stdout,
                "the result", poll_s=0.1)
            self.assertIn("builder", self.access.troupe("tasks", "workers", token=token).stdout)
        task = self.root.call("tasks", "describe_task", job="foreign", run="k-1", task="a")
        self.assertEqual((task.json["state"], task.json["attempt"]), ("ready", 0))
        listed = self.access.troupe("tasks", "jobs", token=token).stdout
        self.assertEqual(("build-docs" in listed, "foreign" in listed), (True, False))
        self.assert_denied(ann.get("/tree/troupe/tasks/runs/foreign"))

    def test_a_kazoo_worker_follows_the_current_grants_of_its_user(self):
        client = self.kazoo(f"plain:{self.user('plain', 'tasks/workers/zk', 'tasks/jobs/first')}")
        client.create("/troupe/tasks/workers/zk", b"slots: 9\nfeatures: only-commands\n",
                      ephemeral=True)
        inbox = "/troupe/tasks/inbox/zk"
        wait_until(lambda: client.exists(inbox), "the inbox")

        def wait_for(*assignments):
            wait_until(lambda: sorted(client.get_children(inbox)) == list(assignments), assignments)
        for job in ("second", "first"):
            self.define_job(self.root, job).ok()
            self.start_job(self.root, job).ok()
        wait_for("first.k-1.a")
        self.revoke("plain", "/troupe/tasks/jobs/first")
        self.start_job(self.root, "first", "2").ok()
        self.access.troupe("role", "grant", "plain", "read", "/troupe/tasks/jobs/second")
        wait_for("first.k-1.a", "second.k-1.a")

    def test_a_revocation_ends_waiting_calls(self):
        token = self.user("waiter", "queues/waited", "locks/waited")
        holder = self.root.session()
        held = holder.acquire("/troupe/locks/waited").token
        with self.access.background("queue", "take", "waited", "--wait=1m", token=token) as taker, \
                self.access.background("lock", "waited", "--", "echo", "in", token=token) as locker:
            wait_until(lambda: len(self.root.claims("/troupe/locks/waited")) == 2, "the claim")
            wait_until(lambda: self.open_calls("queues") == 1, "the waiting take")
            self.revoke("waiter", "/troupe/queues/waited")
            self.revoke("waiter", "/troupe/locks/waited")
            holder.call("locks", "release", path="/troupe/locks/waited", token=held).ok()
            self.root.call("queues", "put", queue="waited", data="secret").ok()
            for process in (taker, locker):
                output, errors = process.communicate(timeout=20)
                self.assertEqual(output, "")
                self.assertIn("user waiter lacks the permission", errors)
        wait_until(lambda: not self.root.claims("/troupe/locks/waited"), "the end of the claim")
        self.assertEqual(self.root.call("queues", "stats", queue="waited").json["ready"], 1)

    def open_calls(self, component):
        components = self.page(self.root, "/status").ok().json["components"]
        return next(int(one["facts"]["calls_open"]) for one in components
                    if one["name"] == component)

    def test_a_holder_can_release_without_its_grant(self):
        ann = self.access.api(self.user("holder", "locks/held")).session()
        held = ann.acquire("/troupe/locks/held").token
        self.revoke("holder", "/troupe/locks/held")
        self.assert_denied(ann.acquire("/troupe/locks/held"))
        ann.call("locks", "release", path="/troupe/locks/held", token=held).ok()
        self.assert_denied(ann.call("locks", "release", path="/troupe/locks/held", token=held))

    def test_a_retry_needs_the_grant_again(self):
        ann = self.access.api(self.access.add_user("retrier", "read,write /troupe/queues/retried",
                                                   "admin /troupe/tasks/jobs/retried"))
        ann.call("queues", "put", queue="retried", data="secret").ok()
        calls = (lambda: ann.with_key("take").call("queues", "take", queue="retried"),
                 lambda: self.define_job(ann.with_key("define"), "retried"))
        for call in calls:
            self.assertEqual(call().ok().body, call().ok().body)
        self.revoke("retrier", "/troupe/queues/retried")
        self.revoke("retrier", "/troupe/tasks/jobs/retried", "admin")
        for call in calls:
            self.assert_denied(call())

    def rule(self, name):
        return self.root.call("triggers", "describe", name=name).ok().json

    def test_a_rule_sees_only_what_its_owner_may_read_now(self):
        ann = self.access.api(self.access.add_user("reader", "admin /troupe/triggers/reading",
                                                   "read /shop/own"))
        self.assert_denied(ann.call("triggers", "define", name="reading", path="/vault/**",
                                    webhook=self.receiver.url))
        ann.call("triggers", "define", name="reading", path="/shop/*",
                 webhook=self.receiver.url).ok()
        for path in ("/shop", "/shop/foreign", "/shop/own"):
            self.root.put(f"/tree{path}", b"1").ok()
        wait_until(lambda: self.rule("reading")["done"], "the webhook")
        self.assertEqual(self.rule("reading")["owner"], "user:reader")

        ann.call("triggers", "pause", name="reading").ok()
        self.root.put("/tree/shop/own", b"2").ok()
        wait_until(lambda: self.rule("reading")["pending"], "the stored event")
        self.revoke("reader", "/shop/own", "read")
        ann.call("triggers", "resume", name="reading").ok()
        wait_until(lambda: "read on /shop/own" in self.rule("reading")["paused"], "the pause")
        self.assertEqual([(post.event["path"], post.event["data"]) for post in self.receiver.posts],
                         [("/shop/own", "1")])

    def test_a_rule_stops_with_its_token_until_its_owner_resumes_it(self):
        token = self.access.add_user("sender", "admin /troupe/triggers/sending", "read /source",
                                     "write /troupe/queues/sent")
        self.access.api(token).call("triggers", "define", name="sending", path="/source",
                                    queue="sent").ok()
        self.root.put("/tree/source", b"1").ok()
        wait_until(lambda: self.rule("sending")["done"] == 1, "the first message")
        self.access.troupe("token", "revoke", token)
        self.root.put("/tree/source", b"2").ok()
        wait_until(lambda: self.rule("sending")["gaps"] == 1, "the lost event")
        self.root.call("triggers", "resume", name="sending").ok()
        self.assertIn("revoked", self.rule("sending")["paused"])

        ann = self.access.api(self.access.troupe("token", "create", "sender").stdout.strip())
        ann.call("triggers", "resume", name="sending").ok()
        wait_until(lambda: self.rule("sending")["done"] == 2, "the gap event")
        self.revoke("sender", "/troupe/queues/sent", "write")
        self.root.put("/tree/source", b"3").ok()
        wait_until(lambda: "write on /troupe/queues/sent" in self.rule("sending")["last_error"],
                   "the refused message")
        self.assertEqual(self.root.call("queues", "stats", queue="sent").json["ready"], 2)

    def test_a_paused_rule_reports_what_it_loses_without_permission(self):
        token = self.access.add_user("pauser", "admin /troupe/triggers/pausing", "read /paused")
        ann = self.access.api(token)
        ann.call("triggers", "define", name="pausing", path="/paused",
                 webhook=self.receiver.url).ok()
        self.root.call("triggers", "define", name="witness", path="/paused", queue="witness").ok()
        ann.call("triggers", "pause", name="pausing").ok()
        self.access.troupe("token", "revoke", token)
        for value in (b"1", b"2"):
            self.root.put("/tree/paused", value).ok()
        wait_until(lambda: self.rule("witness")["done"] == 2, "both changes")
        self.assertEqual([self.rule("pausing")[key] for key in ("gaps", "pending")], [1, 1])

    def test_a_failure_is_announced_with_the_grants_of_the_jobs_definer(self):
        token = self.access.add_user("definer", "admin /troupe/tasks/jobs/nightly",
                                     "read,write /troupe/tasks/workers/definer")
        ann, rule = self.access.api(token), "on_failure:tasks:nightly"
        self.assert_denied(self.define_job(ann, "nightly", on_failure={"queue": "foreign"}))
        self.define_job(ann, "nightly", on_failure={"webhook": self.receiver.url}, tasks=[
            {"name": "a", "command": "echo private; false", "max_attempts": 1}]).ok()
        self.receiver.answer = lambda event: 500
        with self.access.background("worker", "--shell", "--name", "definer", token=token):
            self.start_job(ann, "nightly").ok()
            wait_until(lambda: self.receiver.posts, "the webhook")
        self.assertIn("private", self.receiver.posts[0].event["failed_tasks"][0]["log"])
        ann.call("triggers", "pause", name=rule).ok()
        self.assertEqual(self.rule(rule)["owner"], "user:definer")
        ann.call("triggers", "dead_letters", name=rule).ok()
        for name, path in (("rulemaker", "triggers"), ("colleague", "tasks/jobs/nightly")):
            other = self.access.api(self.user(name, path))
            self.assert_denied(other.call("triggers", "dead_letters", name=rule))
            if name == "rulemaker":
                self.assert_denied(other.call("triggers", "delete", name=rule))
                self.assertNotIn(rule, str(other.call("triggers", "list").ok().json))
        self.assertIn(rule, str(ann.call("triggers", "list").ok().json))
        ann.call("triggers", "delete", name=rule).ok()

    def resolve(self, service):
        """Returns the code of the response to a query for A records."""
        labels = b"".join(bytes([len(label)]) + label
                          for label in (service.encode(), b"service", b"troupe", b""))
        with socket.socket(type=socket.SOCK_DGRAM) as link:
            link.settimeout(20)
            link.sendto(struct.pack(">6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack(">2H", 1, 1),
                        ("127.0.0.1", self.dns_port))
            return link.recv(512)[3] & 15

    def test_a_caller_is_named_by_its_login_before_a_shared_user(self):
        def started_by(key):
            run = self.root.call("tasks", "describe_run", job="named", run=f"k-{key}")
            return run.ok().json["summary"]["started_by"]

        self.define_job(self.root, "named").ok()
        self.addCleanup(self.access.troupe, "tasks", "delete", "named")
        token = self.user("zoe")
        for shared, identity in (("guests", "world:anyone"), ("office", "ip:127.0.0.1")):
            self.access.add_user(shared, "read,write /troupe/tasks/jobs/named",
                                 identities=[identity])
            self.addCleanup(self.access.troupe, "user", "remove", shared)
            self.access.troupe("tasks", "run", "named", "--key", f"native-{shared}")
            self.start_job(self.root, "named", f"http-{shared}").ok()
            self.start_job(self.anonymous, "named", f"anonymous-{shared}").ok()
            self.assertEqual([started_by(f"{way}-{shared}")
                              for way in ("native", "http", "anonymous")], ["root", "root", shared])
            self.assertIn("user zoe lacks",
                          self.assert_denied(self.define_job(self.access.api(token), "other")))

    def test_dns_and_pages_show_what_anonymous_clients_may_read(self):
        for service in ("public", "private"):
            self.root.call("services", "register", service=service, address="10.0.0.1", port=80,
                           ttl_ms=600_000).ok()
        self.assertEqual(self.resolve("public"), NXDOMAIN)
        self.access.add_user("everyone", "read /troupe/services/public",
                             identities=["world:anyone"])
        self.addCleanup(self.access.troupe, "user", "remove", "everyone")
        self.assertEqual((self.resolve("public"), self.resolve("private")), (0, NXDOMAIN))
        page = self.page(self.anonymous, "/troupe/services").ok().body
        self.assertEqual((b"public" in page, b"private" in page), (True, False))
        self.assertEqual(self.page(self.anonymous, "/troupe/services/private").status, 403)


if __name__ == "__main__":
    main()
