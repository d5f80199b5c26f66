#!/usr/bin/python3
"""The grants, privileges and ACLs that protect a job's definition, its commands and its data."""

import contextlib
import http.client
import os
import pwd
import unittest
from typing import Any

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoNodeError
from kazoo.security import make_digest_acl

from support.api import Api
from support.case import main
from support.recipe_access import RecipeAccessCase
from support.servers import SUPER_LOGIN, wait_until

MOUNT = "/troupe/tasks"


def control(caller: Any, action: str, **fields: Any) -> Any:
    return caller.call("tasks", "control", action=action, **fields)


class Grants(RecipeAccessCase):

    options = {"tasks.protect": "false"}
    root: Any

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.access.enable()
        cls.root = cls.access.api()

    def user(self, name: str, *grants: str) -> Any:
        return self.access.api(self.access.add_user(name, *grants))

    def test_write_uses_a_job(self) -> None:
        self.define_job(self.root, "used").ok()
        user = self.user("user", f"write {MOUNT}/jobs/used")
        self.start_job(user, "used").ok()
        run = {"job": "used", "run": "k-1"}
        for action in ("pause_task", "resume_task", "set_priority", "cancel_task"):
            control(user, action, **run, task="a").ok()
        user.call("tasks", "rerun", **run).ok()
        for action in ("cancel_run", "delete_run"):
            control(user, action, **run).ok()

    def test_admin_redefines_pauses_and_deletes(self) -> None:
        self.define_job(self.root, "owned", backlog=5).ok()
        paths = [f"{MOUNT}/jobs", f"{MOUNT}/pools/db"]
        writer = self.user("writer", *(f"read,write {path}" for path in paths))
        owner = self.user("owner", *(f"admin {path}" for path in paths))
        first, other = ({"name": name, "tasks": [{"name": "b"}]} for name in ("first", "owned"))
        calls: list[tuple[str, dict[str, Any], str]] = [
            ("define_job", {"job": first}, "jobs/first"),
            ("check_job", {"job": other}, "jobs/owned"),
            ("delete_backlog", {"job": "owned", "all_tenants": True}, "jobs/owned"),
            ("control", {"action": "hand_over", "job": "owned"}, "jobs/owned"),
            ("define_job", {"job": other, "by_program": True}, "jobs/owned"),
            *(("control", {"action": action, "job": "owned"}, "jobs/owned")
              for action in ("pause_job", "resume_job", "delete_job")),
            *(("control", {"action": action}, "jobs") for action in ("pause_all", "resume_all")),
            ("set_pool", {"limit": 9}, "jobs"), ("delete_pool", {}, "jobs"),
            ("set_pool", {"pool": "db", "limit": 1}, "pools/db"),
            ("delete_pool", {"pool": "db"}, "pools/db")]
        self.assertIn("lacks the permission admin",
                      self.assert_denied(control(writer, "dismiss_held", job="owned")))
        for method, parameters, path in calls:
            with self.subTest(method=method, **parameters):
                self.assertIn(f"user writer lacks the permission admin on {MOUNT}/{path}:",
                              self.assert_denied(writer.call("tasks", method, **parameters)))
                owner.call("tasks", method, **parameters).ok()
                self.audited(operation=method, outcome="ok", path=f"{MOUNT}/{path}")

    def test_admin_drains_a_zookeeper_clients_worker(self) -> None:
        path = f"{MOUNT}/workers/centre"
        self.define_job(self.root, "parcels", command="").ok()
        token = self.access.add_user("centre", f"read,write {MOUNT}")
        client = self.kazoo(f"centre:{token}")
        client.create(path, b"slots: 1\njobs: parcels\n", ephemeral=True)
        self.assertIn(f"lacks the permission admin on {path}:", self.assert_denied(
            self.access.api(token).call("tasks", "drain_worker", worker="centre")))
        operator = self.user("operator", f"admin {path}")
        self.assertEqual(operator.call("tasks", "drain_worker", worker="centre").ok().json["tasks"],
                         0)
        self.audited(operation="drain_worker", outcome="ok", path=path)
        workers = self.root.call("tasks", "list_workers").ok().json["workers"]
        self.assertEqual([worker["worker"] for worker in workers if worker["drained"]], ["centre"])
        self.start_job(self.root, "parcels").ok()
        self.assertEqual(client.get_children(f"{MOUNT}/inbox/centre"), [])
        operator.call("tasks", "drain_worker", worker="centre", draining=False).ok()
        wait_until(lambda: client.get_children(f"{MOUNT}/inbox/centre"), "the task is assigned")

    def test_an_identical_definition_needs_only_read_and_changes_nothing(self) -> None:
        action = {"webhook": self.receiver.url}
        self.define_job(self.root, "same", on_failure=action).ok()
        for permissions in ("read", "read,write"):
            user = self.user(permissions.replace(",", "-"), f"{permissions} {MOUNT}/jobs/same")
            self.assertEqual(self.define_job(user, "same", on_failure=action).ok().json["revision"],
                             1)
            self.assert_denied(self.define_job(user, "same", on_failure=action, job_set="mine"))
        self.define_job(self.root, "same", "date").ok()
        self.define_job(self.root, "after").ok()
        self.audited(operation="define_job", outcome="ok", path=f"{MOUNT}/jobs/after")
        self.assertEqual(
            len(self.audited(operation="define_job", outcome="ok", path=f"{MOUNT}/jobs/same")), 2)

    def test_a_direct_write_needs_admin_on_the_mount(self) -> None:
        self.define_job(self.root, "direct").ok()
        token = self.access.add_user("plain", f"read,write {MOUNT}")
        client, path = self.kazoo(f"plain:{token}"), f"{MOUNT}/jobs/direct/1"
        forged = client.get(path)[0].replace(b"true", b"date")
        self.assertRaises(NoAuthError, client.set, path, forged)
        self.assertRaises(NoAuthError, client.create, f"{MOUNT}/jobs/direct/2", forged)
        self.assertRaises(NoAuthError, client.delete, path)
        self.assertIn(f"admin on {MOUNT}",
                      self.assert_denied(self.access.api(token).put(f"/tree{path}", forged)))
        self.access.troupe("delete", path, token=token, code=3)
        client.create(f"{MOUNT}/events/direct/event")
        self.root.put(f"/tree{path}", client.get(path)[0]).ok()


class OtherUsersApi(Api):
    """Connects with sockets of a local user that has no loopback privileges."""

    def connect(self) -> http.client.HTTPConnection:
        connection = super().connect()
        os.seteuid(pwd.getpwnam("nobody").pw_uid)
        try:
            connection.connect()
        finally:
            os.seteuid(0)
        return connection


@unittest.skipUnless(os.geteuid() == 0, "only root can act as another user")
class CommandsWithoutAccessControl(RecipeAccessCase):

    options = {"tasks.protect": "false"}

    def expect_refusal(self, response: Any) -> None:
        self.assertEqual(response.outcome, (401, "no_auth"))
        self.assertIn('storing a `command` in job "nightly" needs', response.json["detail"])

    def test_storing_a_command_needs_a_privilege(self) -> None:
        other = OtherUsersApi(self.http.port)
        self.expect_refusal(self.define_job(other, "nightly"))
        self.define_job(self.anonymous, "nightly").ok()
        self.define_job(other, "nightly").ok()
        changed = {"name": "nightly", "tasks": [{"name": "a", "command": "true"}],
                   "env": [{"name": "BASH_ENV", "value": "/tmp/x"}]}
        for method in ("define_job", "check_job"):
            self.expect_refusal(other.call("tasks", method, job=changed))
        control(other, "hand_over", job="nightly").ok()
        self.expect_refusal(other.call("tasks", "define_job", job=changed, by_program=True))
        self.define_job(other, "handled", command="").ok()
        self.start_job(other, "nightly").ok()

    def test_only_a_super_user_writes_a_definition_or_an_assignment(self) -> None:
        self.define_job(self.anonymous, "direct", command="").ok()
        self.start_job(self.anonymous, "direct").ok()
        client = self.kazoo()
        client.create(f"{MOUNT}/workers/w", b"jobs: direct\n", ephemeral=True)
        assignment = f"{MOUNT}/inbox/w/direct.k-1.a"
        wait_until(lambda: client.exists(assignment), "the assignment")
        for path in (f"{MOUNT}/jobs/direct/1", assignment):
            data = client.get(path)[0]
            self.assertRaises(NoAuthError, client.set, path, data)
            self.assertRaises(NoAuthError, client.create, path + "0", data)
            self.kazoo(SUPER_LOGIN).set(path, data)


class ClosedJob(RecipeAccessCase):

    def readable(self, client: KazooClient, path: str = MOUNT) -> dict[str, bytes]:
        """Returns the data of the znodes that `client` can read, by path."""
        found = {}
        with contextlib.suppress(NoAuthError, NoNodeError):
            found[path] = client.get(path)[0] or b""
            for name in client.get_children(path):
                found |= self.readable(client, f"{path}/{name}")
        return found

    def test_the_acl_of_a_job_closes_its_later_data(self) -> None:
        ann, owner = self.anonymous.as_user("ann:pw"), self.kazoo("ann:pw")
        stranger = self.kazoo()
        ann.call("tasks", "define_job", job={
            "name": "pay", "max_active": 1, "backlog": 5,
            "tasks": [{"name": "a", "payload": "SECRET payload", "max_attempts": 1}]}).ok()
        for path in ("jobs/pay/1", "jobs/pay"):
            owner.set_acls(f"{MOUNT}/{path}", [make_digest_acl("ann", "pw", read=True, write=True)])

        def expect_closed(path: str) -> None:
            wait_until(lambda: any(name.startswith(MOUNT + path) and b"SECRET" in data
                                   for name, data in self.readable(owner).items()), path)
            self.assertEqual([name for name, data in self.readable(stranger).items()
                              if b"SECRET" in data], [])

        for key in "12":
            ann.call("tasks", "start_run", job="pay", key=key, parameters="SECRET input").ok()
        expect_closed("/runs/pay/k-1")
        ann.call("triggers", "define", name="feed", path="/SECRET", job="pay").ok()
        control(ann, "pause_job", job="pay").ok()
        owner.create("/SECRET")
        expect_closed("/events/pay/~")
        control(ann, "resume_job", job="pay").ok()
        owner.create(f"{MOUNT}/workers/w", b"jobs: *\nslots: 1\n", ephemeral=True)
        expect_closed("/inbox/w/pay.k-1.a")
        expect_closed("/runs/pay/k-1/~params")
        assignment = f"{MOUNT}/inbox/w/pay.k-1.a"
        lines = [line for line in owner.get(assignment)[0].splitlines()
                 if line.startswith((b"attempt:", b"fence:"))]
        owner.create(f"{assignment}/report",
                     b"\n".join([b"state: succeeded", *lines, b"", b"SECRET result"]))
        wait_until(lambda: b"SECRET result" in owner.get(f"{MOUNT}/runs/pay/k-1")[0], "the result")
        expect_closed("/runs/pay/k-1")


if __name__ == "__main__":
    main()
