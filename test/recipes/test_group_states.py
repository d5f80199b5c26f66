#!/usr/bin/python3
"""The states, alarms and messages of durable groups: commands, limits, access and findings."""

import base64
import json
import subprocess
from typing import Any

from support import servers
from support.case import main
from support.messaging import OWNER, OWNER_ONLY, MessagingCase, anyone_may
from support.python_package import DEADLINE_S, troupe
from support.servers import wait_until

MOUNT = "/troupe/groups"
MAILBOX, FIRINGS_OFFSET = "ad35a2d8410db15633848433f3c5109a", 40  # In group-messages.json.
Json = dict[str, Any]


class Host:
    """A member of a durable group. With one partition, it has one token for all keys."""

    def __init__(self, client: troupe.Client, group: str, name: str = "ann", **join: Any) -> None:
        self.calls, self.group = client.recipe("groups"), group
        joined = self.calls.join(group=group, member=name,
                                 **{"fixed_partitions": 1, "durable": True, **join})
        self.member = {"group": group, "member": name, "incarnation": joined["incarnation"]}
        self.grants = self.calls.assignment(**self.member)["owned"]

    def save(self, key: str | bytes, state: str | None = None, **fields: Any) -> Json:
        encoded = base64.b64encode(key.encode() if isinstance(key, str) else key).decode()
        names = {"group": self.group, "key_base64": encoded, "token": self.grants[0]["token"]}
        if state is not None:
            fields.update(sets_state=True, state=state)
        return self.calls.save_state(**names, version=self.calls.load_state(**names)["version"],
                                     **fields)

    def take(self) -> list[str]:
        taken = self.calls.take_alarms(group=self.group, grants=self.grants)
        return [alarm["key"] for alarm in taken["alarms"]]

    def send(self, key: str, state: str | None = None, **fields: Any) -> Json:
        names = {"group": self.group, "key": key, "token": self.grants[0]["token"]}
        if state is not None:
            fields.update(sets_state=True, state=state)
        fields.setdefault("version", self.calls.load_state(**names)["version"])
        return self.calls.save_and_send(**names, **fields)

    def take_messages(self, **fields: Any) -> list[Json]:
        return self.calls.take_messages(group=self.group, grants=self.grants,
                                        **fields)["deliveries"]

    def leave(self) -> None:
        self.calls.leave(**self.member)


def letters(key: str, *contents: str, group: str = "") -> list[Json]:
    return [{"group": group, "key": key, "content": content} for content in contents]


def write(recipe: str, kind: str, target: str, **fields: str) -> Json:
    return {"recipe": f"/troupe/{recipe}", "type": f"recipe.{kind}", "target": target, **fields}


class StatesCase(MessagingCase):

    def findings(self) -> str:
        return json.dumps(self.http.json("/health")["ensemble_findings"])

    def run_group(self, command: str, *words: str, code: int = 0) -> str:
        done = self.troupe("group", command, self.name, *words, code=code)
        return done.stderr if code else done.stdout


class Commands(StatesCase):

    def test_states_are_listed_shown_and_deleted(self) -> None:
        ann = Host(self.client, self.name)
        ann.save("b/1", "ten", wake_after_ms=0)
        ann.save("a", "twenty")
        ann.save("", wake_after_ms=3_600_000)
        self.assertEqual(ann.take(), ["b/1"])
        self.assertRegex(self.run_group("states"), r"^bytes +wake_in_ms +firings +key\n"
                                                   r"0 +3\d{6} +0 *\n6 +- +0 +a\n3 +\d+ +1 +b/1\n$")
        self.assertEqual(self.run_group("state", "b/1"), "ten\n")
        self.assertRegex(self.run_group("show"), r"durable:? +true\nstates:? +3\n")
        self.run_group("delete-state", "b/1")
        for command in ("state", "delete-state"):
            self.assertIn("stores nothing", self.run_group(command, "b/1", code=3))
        self.assertIn("no group", self.troupe("group", "states", "missing", code=3).stderr)
        ann.save(b"\xff\n", "binary")
        listed = self.json("group", "states", self.name)["states"]
        self.assertIn("/wo=", [state.get("key_base64") for state in listed])
        wait_until(lambda: self.metric("group_states") >= 3, "the gauge")

    def test_states_outlast_all_but_a_deletion_with_the_flag(self) -> None:
        ann = Host(self.client, self.name)
        ann.save("a", "ten", wake_after_ms=0)
        self.assertIn("stop its members", self.run_group("configure", "--partitions", "5", code=3))
        self.assertIn("has members", self.run_group("delete", "--with-states", code=3))
        ann.leave()
        self.assertIn("at least one", self.run_group("configure", "--partitions", "0", code=3))
        self.run_group("configure", "--partitions", "5")
        with self.refused("bad_request", "may be a caller without entities"):
            Host(self.client, self.name, fixed_partitions=7)
        with self.refused("bad_request", "destroys all its states"):
            Host(self.client, self.name, fixed_partitions=5, durable=False)
        bob = Host(self.client, self.name, "bob", fixed_partitions=5)
        self.assertEqual(bob.take(), ["a"])
        bob.leave()
        self.assertRaises(troupe.NoAuth, self.client.delete, f"{MOUNT}/{self.name}")
        self.assertIn("--with-states", self.run_group("delete", code=3))
        self.run_group("delete", "--with-states")
        self.assertEqual(Host(self.client, self.name).take(), [])
        self.assertIn("stores nothing", self.run_group("state", "a", code=3))

    def test_hosts_agree_on_durable(self) -> None:
        caller = Host(self.client, self.name, "caller", durable=False, weight=0)
        plain = Host(self.client, self.name, durable=False)
        with self.refused("bad_request", "is not durable"):
            plain.save("a", "ten")
        with self.refused("bad_request", "is not durable while its member ann runs"):
            Host(self.client, self.name, "bob")
        plain.leave()
        Host(self.client, self.name, "bob")
        caller.leave()
        Host(self.client, self.name, "caller", durable=False, weight=0).leave()
        with self.refused("bad_request", "is durable while its member bob runs"):
            Host(self.client, self.name, durable=False)

    def test_limits(self) -> None:
        ann = Host(self.client, self.name)
        keys = [letter * (512 << 10) for letter in "ab"]
        for key in keys:
            ann.save(key, "x" * (256 << 10), wake_after_ms=0)
        self.assertEqual(ann.take() + ann.take(), keys)
        self.assertEqual(len(self.json("group", "states", self.name)["states"]), 2)
        with self.refused("limit_exceeded", "262144"):
            ann.save("a", "x" * ((256 << 10) + 1))
        with self.refused("limit_exceeded", "524288"):
            ann.save(keys[0] + "a", "x")

    def test_acls(self) -> None:
        owner, path = self.connect(auth=OWNER), f"{MOUNT}/{self.name}"
        owner.create(path, acl=OWNER_ONLY, parents=True)
        owner.set_acl(MOUNT, anyone_may("cdrwa"))
        ann = Host(owner, self.name)
        ann.save("a", "ten")
        ann.calls = self.client.recipe("groups")
        for words in (["states"], ["state", "a"]):
            self.run_group(*words, code=3)
        owner.set_acl(path, anyone_may("r"))
        self.assertEqual(self.run_group("state", "a"), "ten\n")
        self.run_group("delete-state", "a", code=3)
        self.assertRaises(troupe.NoAuth, ann.save, "a", "forged")
        self.assertRaises(troupe.NoAuth, ann.take)


class Reports(StatesCase):

    def test_reports_are_shown_and_become_findings(self) -> None:
        ann, bob = Host(self.client, self.name), Host(self.client, self.name, "bob")
        etag = ann.calls.assignment(**ann.member, with_members=True)["etag"]
        ann.calls.report(**ann.member, entities=7, unreachable=["gone", "bob"],
                         stuck_keys=["cart\n9"])
        self.assertEqual(ann.calls.assignment(**ann.member, with_members=True)["etag"], etag)
        bob.calls.mark_leaving(**bob.member)
        self.assertRegex(self.run_group("show"),
                         r"entities\nann +alive +1 +0 +7\nbob +leaving +1 +0\n\n(.*\n)"
                         r"ann cannot reach bob\nann cannot stop the entity cart\?9\n$")
        wait_until(lambda: "group_members_unreachable" in self.findings(), "the finding")
        doctor = subprocess.run([servers.troupe_program(), "doctor"], env=self.environment,
                                capture_output=True, text=True, timeout=DEADLINE_S, check=False)
        shown = " ".join(doctor.stdout.split())
        self.assertEqual(doctor.returncode, 1, shown)
        self.assertRegex(shown, rf"warning \[recipe\] The member bob of the group {self.name} "
                                "cannot be reached by ann")
        self.assertIn(f"The key cart?9 of the group {self.name} does not stop", shown)
        ann.leave()
        wait_until(lambda: "group_" not in self.findings(), "the end of the findings")


class Messages(StatesCase):

    def test_a_message_is_removed_once_and_in_order(self) -> None:
        ann = Host(self.client, self.name)
        version = ann.send("a", "debited", messages=letters("b", "1", "2"))["version"]
        ann.send("a", messages=letters("b", "3"))
        with self.refused("bad_version"):  # A late copy of the last call.
            ann.send("a", version=version, messages=letters("b", "3"))
        self.run_group("delete-state", "a")
        self.assertEqual(ann.take(), [])  # The call of a host that knows only alarms.
        [first] = ann.take_messages()
        self.assertEqual(ann.take_messages(wait_ms=50), [])
        self.assertEqual(wait_until(ann.take_messages, "the repetition"), [first])
        [second] = ann.send("b", "1", handled=first["id"])["deliveries"]
        with self.refused("bad_version", "has removed it"):
            ann.send("b", "11", handled=first["id"])
        self.assertEqual((first["content"], second["content"]), ("1", "2"))
        self.assertIn("first delivery", self.run_group("drop-message", "b", code=3))
        self.assertEqual(wait_until(ann.take_messages, "the repetition"), [second])
        self.run_group("drop-message", "b")
        [third] = ann.take_messages()
        self.assertIn("first delivery", self.run_group("drop-message", "b", code=3))
        self.assertEqual(ann.send("b", "13", handled=third["id"])["deliveries"], [])
        self.assertIn("no such message", self.run_group("drop-message", "b", code=3))

    def test_a_refusal_fails_the_whole_save(self) -> None:
        ann, owner = Host(self.client, self.name), self.connect(auth=OWNER)
        closed = f"{self.name}-closed"
        owner.create(f"{MOUNT}/{closed}", acl=OWNER_ONLY, parents=True)
        Host(owner, closed)
        put = write("queues", "queue", self.name, data="late")
        for code, fields in (
                ("bad_request", {"messages": letters("b", "1", group="missing")}),
                ("no_auth", {"messages": letters("b", "1", group=closed)}),
                ("limit_exceeded", {"messages": letters("b", *"x" * 100)}),
                ("no_node", {"writes": [put, write("tasks", "scheduler", "missing")]}),
                ("bad_request", {"writes": [put, write("elsewhere", "queue", "late")]}),
                ("bad_request", {"writes": [put, write("topics", "queue", "late")]}),
                ("bad_request", {"writes": [put, write("triggers", "queue", "on_failure:etl")]}),
                ("bad_request", {"writes": [write("triggers", "trigger", "on_failure:etl")]})):
            with self.subTest(fields), self.refused(code):
                ann.send("a", "late", **{"writes": [put], **fields})
        self.assertIn("stores nothing", self.run_group("state", "a", code=3))
        ann.send("a", "late", writes=[put])
        taken = self.client.recipe("queues").take(queue=self.name, max=10)["messages"]
        self.assertEqual([message["data"] for message in taken], ["late"])

    def test_one_save_puts_publishes_and_starts_runs(self) -> None:
        queues, topics, tasks = map(self.client.recipe, ("queues", "topics", "tasks"))
        tasks.define_job(job={"name": self.name, "max_active": 10, "tasks": [{"name": "a"}]})
        receivers = ("queues", "queue"), ("topics", "topic"), ("tasks", "scheduler")
        writes = [write(*receiver, self.name, data=data) for receiver in receivers for data in "12"]
        keyed = write("tasks", "scheduler", self.name, key="once", data="3")
        Host(self.client, self.name).send("a", writes=[*writes, keyed, keyed])
        for page in queues.take(queue=self.name, max=10), topics.read(topic=self.name, offset=0):
            self.assertEqual([message["data"] for message in page["messages"]], ["1", "2"])

        def runs() -> list[str]:
            return [run["run"] for run in tasks.list_runs(job=self.name)["runs"]]
        wait_until(lambda: "k-once" in runs(), "the last run")
        self.assertCountEqual([tasks.describe_run(job=self.name, run=run)["parameters"]
                               for run in runs()], "123")

    def test_messages_survive_a_resize_and_go_with_their_group(self) -> None:
        ann = Host(self.client, self.name)
        ann.send("a", messages=letters("b", "1") + letters("c", "2"))
        ann.leave()
        self.run_group("configure", "--partitions", "5")
        with self.refused("bad_request", "destroys all its states"):
            Host(self.client, self.name, fixed_partitions=5, durable=False)
        bob = Host(self.client, self.name, "bob", fixed_partitions=5)
        self.assertCountEqual([taken["key"] for taken in bob.take_messages()], "bc")
        bob.leave()
        self.assertIn("has messages for 2 keys", self.run_group("delete", code=3))
        self.run_group("delete", "--with-states")
        Host(self.client, self.name)
        self.run_group("drop-message", "b", code=3)


class MessagesAtLevel8(StatesCase):
    options = {"broadcast.max_level": "8"}

    def test_only_a_save_without_messages_works(self) -> None:
        ann = Host(self.client, self.name)
        ann.save("a", "ten")
        with self.refused("unimplemented", "level"):
            ann.send("a", "nine", messages=letters("b", "1"))
        self.assertEqual(self.run_group("state", "a"), "ten\n")
        self.assertEqual(ann.take_messages(), [])


class Room(StatesCase):
    options = {"tree.enforce_quota": "true", "groups.max_mount_bytes": "64KiB"}

    def fill(self, ann: Host, code: str) -> None:
        for size in (2000, 1):
            with self.refused(code):
                for number in range(1000):
                    ann.save(f"{size}-{number}", "x" * size)

    def check_only_growth_fails(self, code: str) -> None:
        ann = Host(self.client, self.name)
        ann.save("a", "x" * 1000, wake_after_ms=0)
        ann.send("a", messages=letters("b", "1"))
        self.fill(ann, code)
        with self.refused(code):
            ann.send("a", messages=letters("b", "x" * 2000))
        ann.send("b", "x" * 500, handled=ann.take_messages()[0]["id"])
        with self.refused(code):
            ann.save("a", "x" * 2000)
        ann.leave()
        bob = Host(self.client, self.name, "bob", data="x" * 1000)
        bob.calls.report(**bob.member, entities=1)
        self.assertEqual(bob.take(), ["a"])
        bob.save("a", "y" * 1000, wake_after_ms=0)
        bob.save("a", ends_alarm=True)
        bob.save("a", "")
        self.run_group("delete-state", "2000-0")
        self.fill(bob, code)
        bob.leave()
        self.addCleanup(self.run_group, "delete", "--with-states")

    def test_a_full_quota(self) -> None:
        self.run_group("configure")
        self.troupe("quota-set", f"{MOUNT}/{self.name}", "--hard-bytes", "10000")
        self.check_only_growth_fails("quota_exceeded")

    def test_a_full_mount(self) -> None:
        other = self.client.group("other")
        other.configure(partitions=1)
        self.check_only_growth_fails("tree_full")
        with other.member("cat", "x" * 1000) as cat:
            self.assertEqual(list(cat.partitions()), [0])


class FrozenSamples(StatesCase):
    options = {"tree.skip_acl": "true"}

    def test_the_stored_layout_is_read(self) -> None:
        samples = json.loads((servers.ROOT / "test/frozen/durable-group.json").read_text())
        znodes = self.kazoo()
        self.client.group("accounts").configure(partitions=1)
        for path, data in samples.items():
            znodes.ensure_path(f"{MOUNT}/{path}")
            znodes.set(f"{MOUNT}/{path}", base64.b64decode(data))
        groups = self.client.recipe("groups")
        described = groups.describe(group="accounts")
        ann = described["members"][0]
        self.assertEqual((described["durable"], ann["leaving"], ann["entities"],
                          ann["unreachable"], ann["stuck_keys"]), (True, True, 2, ["bob"], ["k"]))
        listed = groups.list_states(group="accounts")["states"]
        self.assertEqual([(state["key"], state["firings"]) for state in listed], [("account-9", 1)])
        self.assertEqual(groups.load_state(group="accounts", key="account-9")["state"], "100")
        bob = Host(self.client, "accounts", "bob", fixed_partitions=3)
        taken = groups.take_alarms(group="accounts", grants=bob.grants)
        self.assertGreaterEqual(taken["next_ms"], 0)


class FrozenMessages(StatesCase):
    options = {"tree.skip_acl": "true"}

    def store_samples(self, group: str, firings: int = 1) -> Host:
        samples = json.loads((servers.ROOT / "test/frozen/group-messages.json").read_text())
        znodes, host = self.kazoo(), Host(self.client, group)
        for path, data in samples.items():
            record = bytearray(base64.b64decode(data))
            if path.endswith(f"mailboxes/accounts/{MAILBOX}"):
                record[FIRINGS_OFFSET] = firings
            znode = f"{MOUNT}/{path.replace('accounts', group)}"
            znodes.ensure_path(znode)
            znodes.set(znode, bytes(record))
        return host

    def test_a_waiting_and_a_repeating_message_are_findings(self) -> None:
        ann = self.store_samples(self.name, firings=5)
        wait_until(lambda: f"{self.name} has waited a minute" in self.findings(), "the finding")
        self.assertEqual(len(ann.take_messages()), 1)
        wait_until(lambda: f"account-9 of the group {self.name} repeats" in self.findings(),
                   "the finding about the key")

    def test_the_stored_layout_is_read(self) -> None:
        ann = self.store_samples("accounts")
        self.assertEqual(ann.take_messages(), [
            {"key": "account-9", "id": "7", "sender": "accounts/account-7", "content": "first"}])
        self.assertEqual(ann.send("account-9", handled="7")["deliveries"][0]["content"], "second")


if __name__ == "__main__":
    main()
