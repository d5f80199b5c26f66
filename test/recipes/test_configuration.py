#!/usr/bin/python3
"""The config recipe on one server, through the shell, Python and kazoo."""

import json
import os
import pathlib
import queue

import kazoo.exceptions

from support.case import Worker, main
from support.messaging import BINARY, OWNER, OWNER_ONLY, MessagingCase, anyone_may, first
from support.python_package import DEADLINE_S, troupe
from support.servers import wait_until


class Configuration(MessagingCase):

    def setUp(self):
        super().setUp()
        self.config = self.client.config()
        self.key = f"{self.name}/key"
        self.path = f"/troupe/config/{self.key}"

    def run_config(self, command, *words, **options):
        return self.troupe("config", command, self.key, *words, **options)

    def kinds(self):
        return [revision.kind for revision in self.config.history(self.key)]

    def test_the_built_in_command_keeps_its_meaning(self):
        built_in = self.troupe("config", "--stat").stdout
        self.assertIn("version", built_in.lower())
        self.assertEqual(self.troupe("config").stdout, "\n")  # One server lists no members.
        self.assertEqual(self.troupe("config", "set", "app/db_url", "postgres://a", "--message",
                                     "first").stdout, "1\n")
        self.assertEqual(self.troupe("config", "get", "app/db_url").stdout, "postgres://a\n")
        self.assertEqual(self.troupe("shell", stdin="config get app/db_url\nconfig -s\n").stdout,
                         "postgres://a\n" + built_in)
        self.troupe("config", "get", "app/db_url", "--mount", "other", code=2)

    def test_history_diff_rollback_and_delete(self):
        self.run_config("set", "-m", "first", "--auth", "digest:ann:secret", stdin="a\nb\nc\nd\n")
        self.run_config("set", "x", "--expect", "0", code=3)
        self.run_config("set", "--expect", "1", stdin="a\nc\nx\nd\n")
        self.assertEqual(self.run_config("diff").stdout,
                         "--- revision 1\n+++ revision 2\n a\n-b\n c\n+x\n d\n")
        self.assertEqual(self.run_config("rollback", "1").stdout, "3\n")
        self.assertEqual(self.json("config", "diff", self.key, "1", "3")["lines"],
                         [" a", " b", " c", " d"])
        self.assertRegex(self.run_config("history").stdout, r"\n1 +set +\S+Z +digest:ann +first\n")
        self.run_config("delete")
        self.assertIn("no value", self.run_config("get", code=3).stderr)
        self.assertEqual(self.kinds(), ["set", "set", "rollback", "deleted"])
        self.run_config("delete", "--purge")
        self.run_config("history", code=3)

    def test_release_import_and_export(self):
        self.troupe("config", "release", "--set", f"{self.name}/a=1", "--set",
                    f"{self.name}/b=x=y")
        self.troupe("config", "release", "--set", "no-value", code=2)
        self.config.set(f"{self.name}/deep/binary", BINARY)
        self.config.set(f"{self.name}x/outside", "")
        self.troupe("config", "export", "out", "--prefix", self.name)
        self.troupe("config", "export", "out", "--prefix", self.name, code=2)
        (self.home / "out" / ".hidden").write_text("")
        self.assertIn("skipped 1", self.troupe("config", "import", "out", "--prefix", "in").stderr)
        self.assertEqual(self.config.values("in"),
                         {"in/a": b"1", "in/b": b"x=y", "in/deep/binary": BINARY})
        self.assertEqual(self.config.get("in/a").zxid, self.config.get("in/b").zxid)
        self.troupe("config", "import", "missing", code=2)

    def test_only_the_owner_can_read_an_export(self):
        self.addCleanup(os.umask, os.umask(0))
        self.config.set(f"{self.name}/db/.password", b"hunter2")
        self.troupe("config", "export", "private/out", "--prefix", self.name)
        top = self.home / "private"
        modes = {path.name: path.stat().st_mode & 0o777 for path in (top, *top.rglob("*"))}
        self.assertEqual(modes, {"private": 0o700, "out": 0o700, "db": 0o700, ".password": 0o600,
                                 ".troupe-keys": 0o600})

    def test_keys_that_start_with_a_dot_survive_export_and_import(self):
        values = {".env": b"A=1", ".ssh/config": b"Host *", "app/..rc": b"x", "plain": b"y"}
        for name, data in values.items():
            self.config.set(f"{self.name}/{name}", data)
        copy = f"{self.name}-copy"
        self.troupe("config", "export", copy, "--prefix", self.name)
        (self.home / copy / ".env.swp").write_text("")
        done = self.troupe("config", "import", f"./{copy}/", "--prefix", copy)
        self.assertIn("skipped 1 name", done.stderr)
        self.assertEqual(self.config.values(copy),
                         {f"{copy}/{name}": data for name, data in values.items()})
        self.config.set(f"{self.name}/.troupe-keys", b"")
        self.troupe("config", "export", f"{copy}-2", "--prefix", self.name, code=2)

    def test_the_largest_release_and_paging(self):
        values = {f"{self.name}/{number}": bytes(5242) for number in range(200)}
        self.config.release(values, message="m" * 1024)
        values[self.key] = b"last"
        with self.refused("limit_exceeded", "keys of a release"):
            self.config.release(values)
        self.config.set(self.key, "last")
        self.assertEqual(self.config.values(self.name), values)
        self.assertEqual(len(self.json("config", "list", self.name)["keys"]), 201)

    def test_kazoo_reads_watches_and_writes(self):
        client, events = self.kazoo(), queue.Queue()
        (self.home / "schema.json").write_text('{"type": "integer"}')
        self.run_config("schema", "schema.json")
        self.assertIn("does not match", self.run_config("set", "true", code=3).stderr)
        self.config.set(self.key, "1")
        self.assertEqual(client.get(self.path, watch=events.put)[0], b"1")
        self.config.set(self.key, "2")
        self.assertEqual(events.get(timeout=DEADLINE_S).type, "CHANGED")
        client.set(self.path, b"3")
        wait_until(lambda: self.metric("config_events_total", event="adopted") == 1, "a revision")
        self.assertRaises(kazoo.exceptions.NoAuthError, client.set, self.path, b"broken")
        self.assertIn("not JSON", self.troupe("set", self.path, "broken", code=3).stderr)
        self.assertEqual(client.get(self.path)[0], b"3")
        self.assertEqual(self.kinds(), ["set", "set", "direct"])
        self.assertRaises(kazoo.exceptions.NoAuthError, client.get_children, "/troupe/config/.sdk")
        self.run_config("schema", "--remove")
        self.run_config("set", "true")

    def test_a_new_znode_of_a_key_is_valid_or_empty(self):
        client = self.kazoo()
        self.config.set(self.key, "1")
        self.config.set_schema(self.key, '{"type": "integer"}')
        replace = client.transaction()
        replace.delete(self.path)
        replace.create(self.path, b"broken")
        self.assertIsInstance(replace.commit()[1], kazoo.exceptions.NoAuthError)
        client.delete(self.path)
        self.assertRaises(kazoo.exceptions.NoAuthError, client.create, self.path, b"broken")
        client.ensure_path(self.path)
        for invalid in (b"broken", b""):
            self.assertRaises(kazoo.exceptions.NoAuthError, client.set, self.path, invalid)
        client.set(self.path, b"2")
        client.create(f"{self.path}-no-key", b"anything")

    def test_a_rollout_refuses_direct_changes(self):
        client = self.kazoo()
        self.config.set(self.key, "old")
        self.config.stage(self.key, "new", percent=10)
        self.assertRaises(kazoo.exceptions.NoAuthError, client.set, self.path, b"other")
        client.set(self.path, b"old")
        self.assertEqual(self.config.status(self.key).staged_revision, 2)

    def test_the_writes_of_a_multi_share_the_budget_of_a_release(self):
        client, value = self.kazoo(), str([0] * 20_000).encode()
        self.config.set(self.key, "[]")
        schema = {"allOf": [{"items": {"type": "integer"}}] * 5}
        self.config.set_schema(self.key, json.dumps(schema))
        writes = client.transaction()
        for _ in range(10):
            writes.set_data(self.path, value)
        self.assertIn(kazoo.exceptions.NoAuthError, map(type, writes.commit()))
        client.set(self.path, value)

    def target(self):
        status = self.config.status(self.key)
        return status.percent, status.label

    def test_retarget_keeps_what_the_command_leaves_out(self):
        self.config.set(self.key, "old")
        self.run_config("retarget", "--percent", "50", code=3)
        self.run_config("stage", "new", "--percent", "10", "--label", "canary")
        for words, expected in ((("--percent", "50"), (50, "canary")),
                                (("--label", "blue"), (50, "blue")),
                                (("--label", ""), (50, "")),
                                (("--percent", "5", "--label", "red"), (5, "red")),
                                (("--percent", "0"), (0, "red"))):
            self.run_config("retarget", *words)
            self.assertEqual(self.target(), expected)
        self.run_config("retarget", "--percent", "50", "--revision", "1", code=3)

    def test_the_method_retarget_keeps_an_omitted_part(self):
        retarget = self.client.recipe("config").retarget
        self.config.set(self.key, "old")
        self.config.stage(self.key, "new", label="canary")
        for given, expected in (({"percent": 50}, (50, "canary")), ({"label": "0"}, (50, "0")),
                                ({"reset": ["label"]}, (50, "")),
                                ({"percent": 0, "label": "blue"}, (0, "blue"))):
            retarget(key=self.key, **given)
            self.assertEqual(self.target(), expected)
        for given in ({}, {"label": ""}, {"percent": 5, "reset": ["percent"]}):
            with self.subTest(given), self.refused("bad_request"):
                retarget(key=self.key, **given)

    def test_an_empty_pipe_keeps_the_value(self):
        self.config.set(self.key, "live")
        self.run_config("set", stdin="", code=2)
        self.run_config("stage", "--percent", "10", stdin="", code=2)
        self.assertEqual(self.kinds(), ["set"])
        self.run_config("set", "")
        self.assertEqual(self.config.get(self.key).data, b"")

    def test_a_subscriber_whose_loop_fails_has_left_unconfirmed(self):
        self.config.set(self.key, "old")
        values = self.config.subscribe(self.key, "a", labels=["canary"])
        first(values, 1)
        self.config.stage(self.key, "bad", label="canary")
        self.assertEqual(first(values, 1)[0].data, b"bad")
        # A subscriber that has just crashed still has its session.
        self.assertIn("has not confirmed", self.run_config("promote", code=3).stderr)
        values.close()
        self.assertEqual(self.config.status(self.key).left_unconfirmed, ["a"])

    def test_a_misspelt_keyword_is_refused(self):
        (self.home / "schema.json").write_text('{"maximun": 5, "x-order": 1}')
        self.assertRegex(self.run_config("schema", "schema.json", code=3).stderr,
                         r'"maximun".*did you mean "maximum"\?')
        self.config.set_schema(self.key, '{"maximum": 5, "x-order": 1}')

    def test_a_reference_without_a_target_is_explained(self):
        with self.refused("bad_request", "points to no part of the schema") as raised:
            self.config.set_schema(self.key, '{"$ref": "#/definitions/missing"}')
        self.assertNotIn("json.exception", str(raised.exception))

    def test_a_rollout_with_subscribers(self):
        self.config.set(self.key, "old")
        canary = self.config.subscribe(self.key, "a", labels=["canary"])
        other = self.config.subscribe(self.key, "b")
        self.assertEqual([first(one, 1)[0].data for one in (canary, other)], [b"old", b"old"])
        waiting = Worker(lambda: next(other))
        self.run_config("stage", "bad", "--label", "canary")
        self.assertEqual(first(canary, 1)[0].data, b"bad")
        wait_until(lambda: self.config.status(self.key).lagging == ["a"], "b to acknowledge")
        self.assertRegex(self.run_config("status").stdout, r"\na +1 +2\nb +1 +1\n")
        self.run_config("abort")
        self.assertEqual(first(canary, 1)[0].data, b"old")
        staged = self.config.stage(self.key, "new", label="unused")
        self.run_config("retarget", "--percent", "100")
        self.assertEqual(waiting.finish(DEADLINE_S).data, b"new")
        self.run_config("promote", "--revision", str(staged), "--force")
        self.assertEqual(self.kinds(), ["set", "aborted", "promoted"])
        canary.close()
        other.close()
        self.assertEqual(self.config.status(self.key).applied, {})

    def test_a_subscriber_notices_a_reused_revision_number(self):
        self.config.set(self.key, "old")
        values = self.config.subscribe(self.key, "a")
        self.assertEqual(first(values, 1)[0].data, b"old")
        self.config.delete(self.key, purge=True)
        self.assertEqual(self.config.set(self.key, "new"), 1)
        self.assertEqual(first(values, 1)[0].data, b"new")
        values.close()

    def test_acls(self):
        owner, config, key = self.connect(auth=OWNER), self.config, self.key
        owner.config().set(key, "secret")
        owner.set_acl(self.path, OWNER_ONLY)
        changes = (lambda: config.set(key, "x"), lambda: config.release({key: "x"}),
                   lambda: config.rollback(key, 1), lambda: config.delete(key),
                   lambda: config.set_schema(key, "{}"), lambda: config.stage(key, "x", percent=1),
                   lambda: config.retarget(key, percent=1), lambda: config.promote(key),
                   lambda: config.abort(key))
        for call in (lambda: config.get(key), lambda: config.history(key),
                     lambda: config.status(key), lambda: next(config.subscribe(key, "a")),
                     *changes):
            self.assertRaises(troupe.NoAuth, call)
        self.assertEqual(config.values(self.name), {})
        owner.set_acl(self.path, anyone_may("r"))
        self.assertEqual(config.get(key).data, b"secret")
        for call in changes:
            self.assertRaises(troupe.NoAuth, call)

    def test_the_cursor_of_a_list_reveals_no_closed_key(self):
        owner = self.connect(auth=OWNER)
        self.config.set(f"{self.name}/open", "x")
        owner.create(f"/troupe/config/{self.name}/closed", acl=OWNER_ONLY)
        owner.config().release({f"{self.name}/closed/{number}": "x" for number in range(200)})
        page = self.connect().recipe("config").list(prefix=self.name)
        self.assertEqual([one["key"] for one in page["keys"]], [f"{self.name}/open"])
        self.assertEqual(page["next"], "")

    def test_a_deleted_closed_key_stays_closed_below_an_open_mount(self):
        owner = self.connect(auth=OWNER)
        owner.config().set(self.key, "secret")
        owner.set_acl(self.path, OWNER_ONLY)
        self.assertIn("left out", self.troupe("config", "list", self.name).stderr)
        owner.config().delete(self.key)
        self.assertRaises(troupe.NoAuth, self.config.get, self.key, 1)
        self.assertRaises(troupe.NoAuth, self.config.rollback, self.key, 1)

    def test_mistakes_change_nothing(self):
        self.troupe("config", "set", f"{self.key}=value", stdin="", code=2)
        self.troupe("config", "export", "out", "--prefix", self.name, code=3)
        self.client.create(self.path, parents=True, ephemeral=True)
        self.assertIn("ephemeral", self.run_config("set", "x", code=3).stderr)

    def test_a_config_map_is_imported_exactly(self):
        folder = pathlib.Path(self.home, self.name)
        (folder / "..data").mkdir(parents=True)
        (folder / "..data" / "key").write_text("no line break")
        (folder / "key").symlink_to("..data/key")
        self.troupe("config", "import", self.name, "--prefix", self.name)
        self.assertEqual(self.run_config("get", "--raw").stdout, "no line break")
        (folder / "a|b").write_text("x")
        self.assertIn("a|b", self.troupe("config", "import", self.name, code=2).stderr)

    def test_a_config_map_may_have_a_linked_subdirectory(self):
        folder = pathlib.Path(self.home, self.name)
        (folder / "..2026" / "db").mkdir(parents=True)
        (folder / "..2026" / "db" / "url").write_text("postgres://a")
        (folder / "..data").symlink_to("..2026")
        (folder / "db").symlink_to("..data/db")
        self.troupe("config", "import", self.name, "--prefix", self.name)
        self.assertEqual(self.config.values(self.name), {f"{self.name}/db/url": b"postgres://a"})
        for target, reason in ((".", "16 levels"), ("..", "leaves the directory")):
            (folder / "link").symlink_to(target)
            self.assertIn(reason, self.troupe("config", "import", self.name, code=2).stderr)
            (folder / "link").unlink()

    def test_an_export_of_several_releases_is_imported(self):
        values = {str(number): bytes(10) for number in range(245)}
        values |= {f"large/{number}": bytes(250_000) for number in range(5)}
        folder = pathlib.Path(self.home, self.name)
        (folder / "large").mkdir(parents=True)
        for name, data in values.items():
            (folder / name).write_bytes(data)
        self.config.set_schema(f"{self.name}/large/4", "false")
        words = ("config", "import", self.name, "--prefix", self.name)
        self.assertIn("imported 249 of 250 keys", self.troupe(*words, code=3).stderr)
        self.config.set_schema(f"{self.name}/large/4", "")
        self.assertIn("3 releases", self.troupe(*words).stderr)
        copy = f"{self.name}-copy"
        self.troupe("config", "export", copy, "--prefix", self.name)
        self.troupe("config", "import", copy, "--prefix", copy)
        self.assertEqual(self.config.values(copy),
                         {f"{copy}/{name}": data for name, data in values.items()})

    def test_a_list_skips_any_number_of_unreadable_keys(self):
        owner = self.connect(auth=OWNER)
        closed = f"{self.name}/closed"
        owner.create(f"/troupe/config/{closed}", parents=True)
        owner.set_acl(f"/troupe/config/{closed}", OWNER_ONLY)
        for batch in range(11):
            owner.config().release({f"{closed}/{batch}-{number}": "" for number in range(200)})
        self.config.set(f"{self.name}/open", "1")
        page = self.api.call("config", "list", prefix=self.name).ok().json
        self.assertEqual(([entry["key"] for entry in page["keys"]], page["next"], page["omitted"]),
                         ([f"{self.name}/open"], "", True))
        self.assertIn(f"{self.name}/open", self.troupe("config", "list").stdout)

    def test_a_new_znode_does_not_reveal_the_old_history(self):
        owner = self.connect(auth=OWNER)
        owner.config().set(self.key, "secret")
        owner.set_acl(self.path, OWNER_ONLY)
        owner.set_acl("/troupe/config", anyone_may("cdrw"))
        self.addCleanup(owner.set_acl, "/troupe/config", anyone_may("cdrwa")[-1:])
        self.client.delete(self.path)
        self.client.create(self.path, b"mine")
        self.assertRaises(troupe.NoAuth, self.config.get, self.key, 1)
        self.assertRaises(troupe.NoAuth, self.config.rollback, self.key, 1)
        self.assertNotIn("set", self.kinds())
        self.assertEqual(owner.config().get(self.key, 1).data, b"secret")


if __name__ == "__main__":
    main()
