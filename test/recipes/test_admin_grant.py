#!/usr/bin/python3
"""`write` uses an object; `admin` redefines or destroys it, through a method or a znode."""

import json
import secrets
import unittest

from kazoo.exceptions import NoAuthError

from support.api import DEADLINE_S, Api
from support.case import main
from support.ensemble import Ensemble
from support.recipe_access import RecipeAccessCase
from support.servers import wait_until


class AdminCase(RecipeAccessCase):
    """Each test has the objects called `self.name` to itself."""

    options = {"locks.dialect": "kazoo"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.access.enable()
        cls.root = cls.access.api()

    def setUp(self):
        super().setUp()
        self.name = f"o{secrets.token_hex(3)}"

    def login(self, *grants):
        """Returns USER:TOKEN. A grant is "PERMISSIONS PATH", with a path below /troupe."""
        user = f"u{secrets.token_hex(3)}"
        token = self.access.add_user(user, *(grant.replace(" ", " /troupe/") for grant in grants))
        return f"{user}:{token}"

    def api(self, *grants):
        return self.access.api(self.login(*grants).split(":")[1])

    def audit_lines(self, path):
        """The permitted requests about `path` and below it, up to now."""
        marker = f"/troupe/queues/end-{secrets.token_hex(3)}"
        self.anonymous.call("queues", "put", queue=marker.rsplit("/", 1)[1], data="x")
        self.audited(path=marker)
        lines = map(json.loads, (self.folder / "audit.log").read_text().split("\n")[:-1])
        return [(line["operation"], line["outcome"]) for line in lines
                if line.get("path", "").startswith(path) and line["outcome"] != "denied"]


class Methods(AdminCase):

    def check_needs_admin(self, path, component, *calls):
        """`path` is the object below /troupe, and each call is a method with its parameters."""
        user = self.api(f"read,write {path.split('/')[0]}", "read source", "write queues")
        owner = self.api(f"admin {path}", "read source", f"write queues/{self.name}")
        for method, parameters in calls:
            self.assertIn(f"lacks the permission admin on /troupe/{path}",
                          self.assert_denied(user.call(component, method, **parameters)))
            owner.call(component, method, **parameters).ok()
        self.assertEqual(self.audit_lines(f"/troupe/{path}"),
                         [(method, "ok") for method, _ in calls])

    def test_a_queue(self):
        queue = {"queue": self.name}
        self.api(f"write queues/{self.name}").call("queues", "put", data="x", **queue).ok()
        self.check_needs_admin(f"queues/{self.name}", "queues",
                               ("redrive", queue), ("purge", queue), ("delete", queue))

    def test_a_topic(self):
        topic = {"topic": self.name}
        self.api(f"write topics/{self.name}").call("topics", "publish", data="x", **topic).ok()
        self.check_needs_admin(f"topics/{self.name}", "topics",
                               ("configure", topic), ("delete", topic))

    def test_a_topics_group(self):
        self.root.call("topics", "publish", topic=self.name, data="x").ok()
        group = {"topic": self.name, "group": "mail"}
        self.check_needs_admin(f"topics/{self.name}/mail", "topics",
                               ("seek", {**group, "to": "latest", "create": True}),
                               ("delete_group", group))

    def test_a_consumer_needs_only_its_group_and_may_start_first(self):
        topic = f"topics/{self.name}"
        token = self.login(f"read {topic}", f"write {topic}/mail").split(":")[1]
        consumer = self.access.api(token).session()
        joined = consumer.call("topics", "join", topic=self.name, group="mail").ok().json
        consumer.call("topics", "leave", topic=self.name, group="mail", token=joined["token"]).ok()
        self.root.call("topics", "publish", topic=self.name, data="hello").ok()
        with self.access.background("topic", "consume", self.name, "--group", "mail",
                                    token=token) as command:
            self.assertIn("hello", command.stdout.readline())
            wait_until(lambda: self.root.call("topics", "stats", topic=self.name)
                       .json["groups"][0]["lag"] == 0, "the commit")
        self.assertIn(f"write on /troupe/{topic}/other", self.assert_denied(
            consumer.call("topics", "join", topic=self.name, group="other")))
        self.assert_denied(consumer.call("topics", "publish", topic=self.name, data="forged"))

    def test_the_acl_of_a_topic_governs_its_groups(self):
        topic = f"topics/{self.name}"
        self.root.call("topics", "publish", topic=self.name, data="x").ok()
        self.access.troupe("create", f"/troupe/{topic}/mail")
        self.access.troupe("setacl", f"/troupe/{topic}", "world:anyone:ra")
        self.assertIn("ACL", self.assert_denied(self.api(f"admin {topic}").call(
            "topics", "seek", topic=self.name, group="mail", to="latest")))

    def test_a_trigger(self):
        rule = {"name": self.name}
        definition = {**rule, "path": "/troupe/source", "queue": self.name}
        self.check_needs_admin(f"triggers/{self.name}", "triggers",
                               ("define", definition), ("delete", rule))

    def test_a_counter(self):
        counter, path = {"name": self.name}, f"sync/counters/{self.name}"
        user = self.api(f"read,write {path}")
        user.call("sync", "add", delta=2, **counter).ok()
        user.call("sync", "compare_and_set", expected=2, value=5, **counter).ok()
        self.check_needs_admin(path, "sync", ("set_counter", {**counter, "value": 0}),
                               ("delete_counter", counter))

    def test_a_semaphore(self):
        path = f"/troupe/locks/{self.name}"
        self.api(f"write locks/{self.name}").session().call(
            "locks", "acquire_permits", path=path, count=1, permits=2).ok()
        self.check_needs_admin(f"locks/{self.name}", "locks",
                               ("resize", {"path": path, "permits": 9}))

    def test_a_lock(self):
        path = f"/troupe/locks/{self.name}"
        held = {"path": path, "token": self.root.session().acquire(path).token}
        self.api(f"read,write locks/{self.name}").call("locks", "revoke", **held).ok()
        self.check_needs_admin(f"locks/{self.name}", "locks", ("revoke", {**held, "force": True}))

    def test_a_group_with_states(self):
        host = self.root.session()
        member = {"group": self.name, "member": "m"}
        member["incarnation"] = host.call("groups", "join", weight=1, durable=True,
                                          fixed_partitions=1, **member).ok().json["incarnation"]
        grant, = wait_until(lambda: host.call("groups", "assignment", **member).ok().json["owned"],
                            "the partition")
        host.call("groups", "save_state", group=self.name, key="k", token=grant["token"],
                  state="kept").ok()
        host.call("groups", "leave", **member).ok()
        user, deletion = self.api("read,write groups"), {"group": self.name, "with_states": True}
        self.assertIn("permission admin", self.assert_denied(
            user.call("groups", "delete", **deletion)))
        self.root.call("groups", "delete", **deletion).ok()
        self.audited(operation="delete", outcome="ok", path=f"/troupe/groups/{self.name}")

    def test_a_read_of_the_policy_is_audited(self):
        self.access.troupe("auth", "export")
        self.audited(event="admin", operation="export_access", outcome="ok")

    def test_a_failed_call_and_a_retry_are_audited(self):
        self.root.call("queues", "purge", queue=self.name)
        self.root.call("queues", "put", queue=self.name, data="x").ok()
        for _ in range(2):
            self.root.with_key(self.name).call("queues", "purge", queue=self.name).ok()
        self.assertEqual(self.audit_lines(f"/troupe/queues/{self.name}"),
                         [("purge", "failed"), ("purge", "ok"), ("purge", "ok")])


class Znodes(AdminCase):

    def test_a_producer_only_puts(self):
        queue = f"/troupe/queues/{self.name}"
        producer = self.kazoo(self.login(f"write queues/{self.name}"))
        entry = producer.create(f"{queue}/entries/entry-100-", b"x", sequence=True, makepath=True)
        producer.LockingQueue(queue).put(b"y")
        self.assertRaises(NoAuthError, producer.delete, entry)
        self.assertRaises(NoAuthError, producer.set, entry, b"forged")
        self.assertRaises(NoAuthError, producer.create, entry.replace("entries", "taken"),
                          ephemeral=True)
        self.assertEqual(self.root.call("queues", "stats", queue=self.name).json["ready"], 2)

    def test_a_consumer_takes_but_does_not_delete_the_queue(self):
        path = f"/troupe/queues/{self.name}"
        self.root.call("queues", "put", queue=self.name, data="x").ok()
        consumer = self.kazoo(self.login(f"read,write queues/{self.name}"))
        entry, = consumer.get_children(f"{path}/entries")
        self.assertRaises(NoAuthError, consumer.set, f"{path}/entries/{entry}", b"forged")
        queue = consumer.LockingQueue(path)
        self.assertEqual(queue.get(DEADLINE_S), b"x")
        self.assertTrue(queue.consume())
        self.assertRaises(NoAuthError, consumer.delete, path, recursive=True)
        self.assertRaises(NoAuthError, consumer.set, path, b"x")
        self.assertEqual(self.audit_lines(path), [])
        self.kazoo(self.login(f"admin queues/{self.name}")).delete(path, recursive=True)
        self.assertEqual(self.audit_lines(path), [("delete", "ok")] * 3)

    def test_the_tree_api_follows_the_same_rules(self):
        path = f"/troupe/sync/counters/{self.name}"
        user = self.api(f"read,write sync/counters/{self.name}")
        user.call("sync", "add", name=self.name, delta=7).ok()
        user.txn({"op": "add", "path": path, "amount": 1}).ok()
        for response in (user.put(f"/tree{path}", b"0"), user.delete(f"/tree{path}"),
                         user.txn({"op": "delete_tree", "path": path}),
                         user.txn({"op": "delete", "path": path})):
            self.assertIn(f"permission admin on {path}", self.assert_denied(response))
        self.assertEqual(user.call("sync", "get_counter", name=self.name).ok().json["value"], 8)

    def test_a_counter_takes_only_a_compare_and_set(self):
        path = f"/troupe/sync/counters/{self.name}"
        client = self.kazoo(self.login(f"read,write sync/counters/{self.name}"))
        counter = client.Counter(path)
        counter += 5
        self.assertRaises(NoAuthError, client.set, path, b"0")
        self.assertRaises(NoAuthError, client.delete, path)
        blind = self.kazoo(self.login(f"write sync/counters/{self.name}"))
        self.assertRaises(NoAuthError, blind.set, path, b"0", version=1)
        self.assertEqual(counter.value, 5)
        self.kazoo(self.login(f"admin sync/counters/{self.name}")).set(path, b"0")
        self.assertEqual(self.audit_lines(path), [("set_data", "ok")])

    def test_a_lock_is_used_but_not_broken(self):
        path, login = f"/troupe/locks/{self.name}", self.login(f"read,write locks/{self.name}")
        rival = self.kazoo(login)
        with self.kazoo(login).Lock(path):
            claim = f"{path}/{rival.get_children(path)[0]}"
            self.assertRaises(NoAuthError, rival.delete, claim)
            self.assertRaises(NoAuthError, rival.set, claim, b"forged")
            rival.set(claim, b"__REVOKE__")
        self.assertEqual(self.audit_lines(path), [])
        self.assertTrue(rival.Lock(path).acquire(timeout=DEADLINE_S))
        self.kazoo(self.login(f"admin locks/{self.name}")).delete(
            f"{path}/{rival.get_children(path)[0]}")
        self.assertEqual(self.audit_lines(path), [("delete", "ok")])

    def test_a_semaphore_gets_only_its_first_size(self):
        path = f"/troupe/locks/{self.name}"
        client = self.kazoo(self.login(f"read,write locks/{self.name}*"))
        with client.Semaphore(path, max_leases=2):
            self.assertRaises(NoAuthError, client.set, path, b"9")
        self.assertRaises(NoAuthError, client.delete, path)
        self.assertEqual(client.get(path)[0], b"2")

    def test_topics_and_rules_keep_their_znodes(self):
        self.root.call("topics", "publish", topic=self.name, data="x").ok()
        self.root.call("triggers", "define", name=self.name, path="/a", queue=self.name).ok()
        client = self.kazoo(self.login("read,write topics", "read,write triggers"))
        for path in (f"/troupe/topics/{self.name}", f"/troupe/triggers/{self.name}"):
            self.assertRaises(NoAuthError, client.delete, path)
            self.assertRaises(NoAuthError, client.set, path, b"x")

    def test_the_other_recipes_of_kazoo_need_only_write(self):
        client = self.kazoo(self.login("read,write *"))
        barrier = client.Barrier(f"/troupe/sync/barriers/{self.name}")
        barrier.create()
        self.assertTrue(barrier.remove())
        step = client.DoubleBarrier(f"/troupe/sync/double-barriers/{self.name}", 1)
        step.enter()
        self.assertTrue(step.participating)
        step.leave()
        client.Election(f"/troupe/locks/{self.name}").run(lambda: None)
        party = client.Party(f"/troupe/groups/{self.name}")
        party.join()
        self.assertTrue(party.leave())
        instance = json.dumps({"name": self.name, "id": "i", "address": "10.0.0.1", "port": 1})
        for path, data in ((f"/troupe/config/{self.name}", b"1"),
                           (f"/troupe/services/{self.name}/i", instance.encode())):
            client.create(path, data, makepath=True)
            client.set(path, data)
            client.delete(path)


class NewMount(AdminCase):

    def test_a_client_cannot_create_the_private_znode_to_open_it(self):
        client = self.kazoo(self.login("read,write topics"))
        self.assertIsNone(client.exists("/troupe/topics/.sdk"))
        client.ensure_path("/troupe/topics")
        self.assertRaises(NoAuthError, client.create, "/troupe/topics/.sdk")


class Follower(unittest.TestCase):

    def test_the_clients_member_records_what_the_leader_has_judged(self):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        file = ensemble.files[1]
        file.write_text(file.read_text()
                        + "  audit: { type: audit.file, path: 'audit-${node.id}' }\n")
        leader = ensemble.start_all()
        follower = min(set(ensemble.running) - {leader})
        api = Api(ensemble.members[follower].http_port)
        wait_until(lambda: api.serves() and api.call("sync", "add", name="c").status == 200,
                   "the recipe")
        api.call("sync", "set_counter", name="c", value=5).ok()
        api.put("/tree/plain", b"1").ok()
        api.delete("/tree/troupe/sync/counters/c").ok()
        log, = file.parent.rglob(f"audit-{follower}")

        def operations():
            lines = map(json.loads, log.read_text().split("\n")[:-1])
            return [line["operation"] for line in lines if line["outcome"] == "ok"]
        wait_until(lambda: "delete" in operations(), "the audit line", 5)
        self.assertEqual(operations(), ["set_counter", "delete"])


if __name__ == "__main__":
    main()
