#!/usr/bin/python3
"""Sessions, changes, histories and the audit log name the user, and `sessions close`."""

import json
import os
import pathlib
import pty
import subprocess
import tempfile
import unittest

from support import servers, wire
from support.access import ANONYMOUS, closed_ensemble, closed_server
from support.case import main
from support.secure import environment


class NamesCase(unittest.TestCase):

    def link(self, address, login, timeout_ms=40_000):
        link = wire.Wire.open(address, timeout_ms)
        self.addCleanup(link.drop)
        link.ok(wire.auth("digest", login.encode()))
        return link

    def users(self, **options):
        """Returns the user of each open session, by its id."""
        listed = json.loads(self.access.troupe("--json", "sessions", **options).stdout)
        return {int(one["session"], 16): one["user"] for one in listed["sessions"]}

    def ended(self, token=None):
        listed = self.access.api(token).get("/sessions/ended").ok().json["sessions"]
        return {int(one["id"]): one.get("user") for one in listed}

    def changes(self, path):
        self.access.sync()
        lines = self.access.troupe("--json", "changes", path).stdout.splitlines()
        return [(record["changes"][0]["op"], record.get("user"), record.get("session_end"))
                for record in map(json.loads, lines)]


class Members(NamesCase):

    @classmethod
    def setUpClass(cls):
        cls.ensemble, cls.access = cls.enterClassContext(
            closed_ensemble(["sessions.timeout.min=2s"]))
        cls.access.troupe("create", "/shop")
        cls.ann, cls.bob = (cls.access.add_user(name, "read,write /shop", "admin /troupe")
                            for name in ("ann", "bob"))
        cls.follower = cls.ensemble.wait() % 3 + 1
        cls.address = cls.ensemble.address(cls.follower)

    def test_a_change_names_its_user_on_every_port(self):
        self.link(self.address, f"ann:{self.ann}").ok(wire.create("/shop/price"))
        self.access.api(self.bob, self.follower).put("/tree/shop/price").ok()
        self.access.troupe("deleteall", "/shop/price", token=self.ann, member=self.follower)
        self.assertEqual(self.changes("/shop/price"), [
            ("create", "user:ann", None), ("set", "user:bob", None), ("delete", "user:ann", None)])
        self.assertRegex(self.access.troupe("changes", "/shop/price").stdout,
                         r"(?m) delete /shop/price by=user:ann before=0x\w+$")

    def test_a_recipe_call_names_its_user_with_and_without_a_session(self):
        self.access.troupe("config", "set", "mode", "1", token=self.ann, member=self.follower)
        self.access.api(self.bob, self.follower).call("config", "set", key="mode", data="2").ok()
        self.assertEqual([user for _, user, _ in self.changes("/troupe/config/mode")],
                         ["user:ann", "user:bob"])
        history = json.loads(self.access.troupe("--json", "config", "history", "mode").stdout)
        self.assertEqual([one["author"] for one in history["revisions"]], ["user:ann", "user:bob"])

    def test_the_changes_of_a_job_name_its_users(self):
        job = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "job.yaml")
        job.write_text("name: report\ntasks: [{ name: a, command: date }]\n")
        self.access.troupe("tasks", "define", job, token=self.ann, member=self.follower)
        run = self.access.troupe("tasks", "run", "report", token=self.bob).stdout.strip()
        self.assertEqual(self.changes("/troupe/tasks/jobs/report")[0][1], "user:ann")
        self.assertEqual(self.changes(f"/troupe/tasks/runs/report/{run}")[0][1], "user:bob")

    def test_a_session_keeps_its_user_without_its_client(self):
        reader = self.link(self.address, f"ann:{self.ann}", 2000)
        writer = self.link(self.address, f"bob:{self.bob}", 2000)
        writer.ok(wire.create("/shop/alive", flags=1))
        http = self.access.api(self.ann, self.follower).post("/sessions", {"timeout_ms": 2000})
        expected = {reader.session_id: "user:ann", writer.session_id: "user:bob",
                    int(http.ok().json["id"]): "user:ann"}
        reader.drop()
        writer.drop()
        servers.wait_until(lambda: expected.keys() <= self.ended().keys(), "the expiry")
        self.assertLessEqual(expected.items(), self.ended().items())
        self.assertEqual(self.changes("/shop/alive"),
                         [("create", "user:bob", None), ("delete", "user:bob", "expired")])

    def test_only_an_administrator_closes_a_session(self):
        link = self.link(self.address, f"ann:{self.ann}")
        link.ok(wire.create("/shop/held", flags=1))
        self.access.sync()
        self.assertEqual(self.users()[link.session_id], "user:ann")
        words = ("sessions", "close", hex(link.session_id))
        self.assertIn("admin", self.access.troupe(*words, token=self.bob, code=3).stderr)
        link.ok(wire.exists("/shop/held"))
        self.assertEqual(self.access.troupe(*words).stdout, "")
        link.wait_closed()
        self.assertEqual(self.changes("/shop/held")[-1], ("delete", "user:ann", "administrator"))
        self.assertIn("no open session", self.access.troupe(*words, code=3).stderr)
        for wrong in ("0", "ann"):
            self.assertIn("session id", self.access.troupe(*words[:2], wrong, code=2).stderr)


class OneServer(NamesCase):

    def setUp(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.audit, config = folder / "audit.log", folder / "audited.yaml"
        config.write_text(pathlib.Path(servers.troupe_config("single.yaml")).read_text()
                          + f"  audit: {{ type: audit.file, path: {self.audit} }}\n")
        self.server, self.access = self.enterContext(closed_server(enable=False, config=config))

    def test_a_caller_without_the_privilege_sees_no_name(self):
        token = self.access.add_user("ann")
        kept, closed = (self.link(self.server.address, f"ann:{token}") for _ in range(2))
        closed.ok(wire.create("/held", flags=1))
        self.access.troupe("sessions", "close", closed.session_id)
        self.assertEqual((self.users()[kept.session_id], self.ended()),
                         ("user:ann", {closed.session_id: "user:ann"}))
        self.access.troupe("setacl", "/", "world:anyone:r", token=token)
        self.assertEqual((self.users()[kept.session_id], self.ended(ANONYMOUS)),
                         ("", {closed.session_id: None}))
        self.assertNotIn("user:", json.dumps(self.access.api().get("/sessions").ok().json))
        self.access.troupe("sessions", "close", kept.session_id, code=3)

        def audited():
            lines = [json.loads(line) for line in self.audit.read_text().splitlines()]
            found = [(one["operation"], one["outcome"], one["protocol"], one.get("user"))
                     for one in lines if one.get("operation") in ("close_session", "set_acl")]
            return len(found) == 3 and found
        self.assertEqual(servers.wait_until(audited, "three audit records"), [
            ("close_session", "ok", "native", None), ("set_acl", "ok", "native", "user:ann"),
            ("close_session", "denied", "native", None)])

    def test_a_digest_is_named_without_its_password(self):
        for number, login in enumerate(("ann:secret", "secret", "ann:secret")):
            self.link(self.server.address, login).ok(wire.create(f"/digest{number}"))
        self.assertEqual([self.changes(f"/digest{number}")[0][1] for number in range(3)],
                         ["digest:ann", "digest:", "digest:ann"])
        self.assertNotIn("secret", self.access.troupe("sessions").stdout)

    def test_deleteall_explains_its_number_only_on_a_terminal(self):
        self.access.troupe("create", "-p", "/a/b")
        done = self.access.troupe("deleteall", "/a")
        self.assertEqual((done.stdout, done.stderr), ("2\n", ""))
        self.access.troupe("create", "-p", "/a/b")
        for end in (terminal := pty.openpty()):
            self.addCleanup(os.close, end)
        done = subprocess.run([servers.troupe_program(), "deleteall", "/a"], check=True, timeout=30,
                              env=environment(self.access.variables()), stdout=subprocess.PIPE,
                              stderr=terminal[1])
        os.write(terminal[1], b"end\n")
        self.assertEqual(done.stdout, b"2\n")
        self.assertIn(b"deleted 2 znodes at and below /a", os.read(terminal[0], 1000))


if __name__ == "__main__":
    main()
