#!/usr/bin/python3
"""`troupe inspect`, and a subtree as JSON lines."""

import json
import random
import shutil

from kazoo.security import OPEN_ACL_UNSAFE, make_acl, make_digest_acl

from support import servers
from support.backups import BackupCase, contents, flip
from support.case import main

SHORT_LOG = {"log.segment_bytes": "8KiB", "log.first_segment_bytes": "8KiB",
             "log.snapshot_transactions": "60", "log.snapshots_kept": "9"}
AS_OWNER = ("--auth", "digest:owner:pw")


class Inspect(BackupCase):

    def test_it_describes_a_directory_without_changing_it(self):
        server = self.serve(SHORT_LOG)
        self.create(server.address, range(150))
        self.troupe("create", "-p", "/big/line\u2028one", "y" * 90_000)
        self.assertIn("a server is using", self.troupe("inspect", server.data_dir, code=1).stderr)
        znodes = int(self.troupe("count", "/").stdout)
        server.kill9()
        before = contents(server.data_dir)

        summary = self.json("inspect", server.data_dir, "--depth", 1, "--top", 2)
        self.assertEqual(summary["largest_subtrees"],
                         [{"path": "/big", "znodes": 2, "data_bytes": 90_000},
                          {"path": "/all", "znodes": 151, "data_bytes": 15_000}])
        self.assertEqual((summary["znodes"], summary["clean_stop"]), (znodes + 1, False))
        self.assertTrue(summary["snapshots"])
        self.assertRegex(self.troupe("inspect", server.data_dir).stdout, r"/all +151 +15000")

        lines = self.troupe("inspect", server.data_dir, "--transactions", "--json").stdout
        log = [json.loads(line) for line in lines.rstrip().split("\n")]
        self.assertEqual((len(log), log[-1]["zxid"]),
                         (summary["transactions"], summary["last_zxid"]))
        self.assertIn({"op": "set_secret"}, log[0]["changes"])
        zxids = {change.get("path"): txn["zxid"] for txn in log for change in txn["changes"]}
        shown = self.troupe("inspect", server.data_dir, "--from", zxids["/all/70"],
                            "--to", zxids["/all/72"]).stdout
        self.assertEqual([line.split()[4] for line in shown.splitlines() if " /all" in line],
                         ["/all/70", "/all/71", "/all/72"])
        self.assertEqual(contents(server.data_dir), before)

    def test_corruption_in_any_file_is_reported_with_file_and_offset(self):
        server = self.serve(SHORT_LOG)
        self.create(server.address, range(150))
        server.stop()
        segments = [path for path in sorted(server.data_dir.glob("log/*.log"))
                    if path.read_bytes().startswith(b"troupelg")]
        snapshots = sorted(server.data_dir.glob("snapshots/*.snapshot"))
        for file in (segments[0], segments[1], segments[-1], snapshots[0], snapshots[-1]):
            for offset in (30, 100):
                with self.subTest(file=file.name, offset=offset):
                    flip(file, offset)
                    error = self.troupe("inspect", server.data_dir, code=None)
                    flip(file, offset)
                    self.assertEqual(error.returncode, 1)
                    self.assertRegex(error.stderr, r"/\w{16}\.(log|snapshot): .*(offset|header)")
                    self.assertIn(file.stem, error.stderr)
        self.assertTrue(self.json("inspect", server.data_dir)["clean_stop"])
        for wrong in (self.home, self.home / "missing", snapshots[0]):
            self.assertIn(str(wrong), self.troupe("inspect", wrong, code=1).stderr)
        other = self.serve()
        other.stop()
        shutil.copy(snapshots[0], other.data_dir / "snapshots")
        self.assertRegex(self.troupe("inspect", other.data_dir, code=1).stderr,
                         "belongs to another data directory.*`troupe backup`")

    def test_it_reads_the_directory_of_the_first_release(self):
        shutil.copytree(servers.ROOT / "test/frozen/release-0.1.0/stored", self.home / "old")
        self.assertTrue(self.json("inspect", "old")["valid"])


class TreeLines(BackupCase):

    def setUp(self):
        super().setUp()
        self.server = self.serve()
        self.client = self.kazoo(self.server.hosts)

    def test_random_subtrees_survive_export_and_import(self):
        seeded = random.Random(7)
        acls = [OPEN_ACL_UNSAFE, [make_acl("world", "anyone", read=True)],
                [make_digest_acl("owner", "pw", read=True, admin=True)]]
        paths = [self.client.create("/app")]
        for number in range(150):
            name = seeded.choice(["a", "ü ", '"q"', "\\", "日本"]) + str(number)
            data = seeded.choice([None, b"", "é\n\0".encode(), seeded.randbytes(number)])
            paths.append(self.client.create(f"{seeded.choice(paths)}/{name}", data,
                                            seeded.choice(acls)))
        self.client.create("/app/wide")
        for pending in [self.client.create_async(f"/app/wide/{n}", b"x" * (n % 100 == 0) * 900_000)
                        for n in range(520)]:
            pending.get()
        expected = self.subtree(self.client, "/app", with_stat=False)
        self.client.create("/app/ephemeral", ephemeral=True)

        exported = self.troupe("tree-export", "/app", *AS_OWNER)
        self.assertIn("skipped 1 ephemeral", exported.stderr)
        self.troupe("backup", "save", "b")
        self.assertTrue(self.troupe("tree-export", "/app", "--from", "b").stdout == exported.stdout)
        self.client.delete("/app", recursive=True)
        imported = self.troupe("--json", "tree-import", "-", stdin=exported.stdout)
        self.assertEqual(json.loads(imported.stdout), {"path": "/app", "znodes": len(expected)})
        self.assertEqual(imported.stderr, "")
        self.assertTrue(self.subtree(self.client, "/app", with_stat=False) == expected)

    def test_sequential_names_continue_after_an_import(self):
        def next_number(parent):
            return int(self.client.create(parent + "/n-", sequence=True)[-10:])

        for parent, count in (("/app/emptied", 120), ("/app/locked", 3), ("/app/sessions", 0)):
            self.client.ensure_path(parent)
            for number in range(count):
                self.client.delete(f"{parent}/n-{next_number(parent):010}")
        next_number("/app/locked")
        self.client.set_acls("/app/locked", [make_acl("world", "anyone", read=True)])
        self.client.create("/app/sessions/n-", ephemeral=True, sequence=True)
        self.troupe("tree-import", "-", "--to", "/copy",
                    stdin=self.troupe("tree-export", "/app").stdout)
        self.assertEqual(self.subtree(self.client, "/copy/locked", with_stat=False).keys(),
                         {"/copy/locked", "/copy/locked/n-0000000003"})
        self.assertEqual(self.client.get_acls("/copy/locked")[0],
                         self.client.get_acls("/app/locked")[0])
        for name, expected in (("emptied", 120), ("locked", 4), ("sessions", 1)):
            self.assertEqual(next_number(f"/copy/{name}"), expected)

        for top, lines, expected in (
                ("/large", '{"path":"/a","next_sequence":2000000000}', 2_000_000_000),
                ("/named", '{"path":"/a"}\n{"path":"/a/n-0000000007"}\n{"path":"/a/1700000000"}',
                 8),
                ("/stated", '{"path":"/a","next_sequence":0}\n{"path":"/a/n-0000000007"}', 1)):
            with self.subTest(top):
                self.troupe("tree-import", "-", "--to", top, stdin=lines)
                self.assertEqual(len(self.client.get_children(top)), lines.count("\n"))
                self.assertEqual(next_number(top), expected)

    def test_an_import_that_would_lose_something_is_refused(self):
        for lines, cause in (
                ('{"path":"/","data":"x"}\n{"path":"/lost"}', "other data"),
                ('{"path":"/troupe/lost","next_sequence":2000000000}', "sequence counters")):
            self.assertIn(cause, self.troupe("tree-import", "-", stdin=lines, code=None).stderr)
        self.assertEqual([self.client.exists(path) for path in ("/lost", "/troupe/lost")],
                         [None, None])

    def test_an_export_keeps_kinds(self):
        self.troupe("create", "/app")
        self.troupe("create", "-c", "/app/container")
        self.troupe("create", "-t", "600000", "/app/ttl")
        self.troupe("backup", "save", "b")
        lines = self.troupe("tree-export", "/", "--from", "b").stdout
        self.assertEqual(self.troupe("tree-export", "/").stdout, lines)
        self.serve()
        self.troupe("tree-import", "-", stdin=lines)
        self.troupe("backup", "save", "b")
        self.assertEqual(self.troupe("tree-export", "/", "--from", "b").stdout, lines)
        self.assertEqual([(one["path"], one.get("kind"), one.get("ttl_ms"))
                          for one in map(json.loads, lines.splitlines())],
                         [("/", None, None), ("/app", None, None),
                          ("/app/container", "container", None), ("/app/ttl", "ttl", 600000)])

    def test_an_export_that_would_be_incomplete_fails(self):
        self.troupe("tree-export", "/missing", code=3)
        owner = make_digest_acl("owner", "pw", all=True)
        self.client.create("/closed", acl=[owner])
        self.assertIn("incomplete", self.troupe("tree-export", "/", code=3).stderr)
        self.client.set_acls("/closed", [owner, make_acl("world", "anyone", read=True)])
        self.assertIn("ADMIN", self.troupe("tree-export", "/closed", code=3).stderr)

    def test_an_import_checks_its_whole_input_and_never_merges(self):
        top = '{"path":"/a","data":"x"}\n'
        for line, cause in (('{"path":"/a/b"', "invalid JSON"), ("[]", "JSON object"),
                            ('{"path":"/a/b/c"}', "parent"), ('{"path":"/a"}', "twice"),
                            ('{"path":"/a/b","data":"x","data":"y"}', '"data" occurs twice'),
                            ('{"path":"a/b"}', "begins with /"),
                            ('{"path":"/a/b","value":"x"}', "unknown member"),
                            ('{"path":"/a/b","data":1}', "must be a string"),
                            ('{"path":"/a/b","data_base64":"*"}', "base64"),
                            ('{"path":"/a/b","kind":"ttl"}', "ttl_ms"),
                            ('{"path":"/a/b","next_sequence":-1}', "next_sequence"),
                            ('{"path":"/a/b","acl":[{"permissions":"x"}]}', "cdrwa"),
                            ("[" * 100_000, "nested"), ("{\0", "UTF-8")):
            error = self.troupe("tree-import", "-", stdin=top + line, code=2).stderr
            self.assertRegex(error, f"line 2: .*{cause}")
        self.troupe("tree-import", "-", code=2)
        self.troupe("tree-import", "missing", code=2)
        self.assertIsNone(self.client.exists("/a"))

        (self.home / "typed").write_bytes(
            b'\xef\xbb\xbf{"path":"/a"}  \r\n\r\n{"path":"/a/b","data":"y"}')
        self.troupe("tree-import", "typed", "--to", "/copy")
        self.assertEqual(self.client.get("/copy/b")[0], b"y")
        self.assertIn("nothing was imported",
                      self.troupe("tree-import", "-", "--to", "/copy", stdin=top, code=3).stderr)
        self.troupe("tree-import", "typed", "--to", "/no/parent", code=3)
        self.assertIsNone(self.client.get("/copy")[0])


if __name__ == "__main__":
    main()
