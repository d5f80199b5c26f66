#!/usr/bin/python3
"""The retained history: its limits, `troupe changes`, and the rebuilding of earlier states."""

import contextlib
import json
import re
import secrets
import signal
import subprocess

from support import secure, servers, wire
from support.accidents import TRIMMED_LOG
from support.backups import BackupCase
from support.case import main
from support.http import Http

# A hundred writes make several snapshots and segments. Retention is reviewed every 100 ms.
SHORT_LOG = {"log.segment_bytes": "8KiB", "log.first_segment_bytes": "8KiB",
             "log.snapshot_transactions": 20, "log.snapshots_kept": 1, "log.space_retry": "10ms"}
OLDEST = r"before this server's retained history, whose oldest point is (0x[0-9a-f]+)"


class History(BackupCase):

    def write(self, address, numbers):
        """Sets /value to each number, and returns the zxids."""
        link, zxids = self.connect(address), []
        link.call(wire.create("/value"))
        for number in numbers:
            link.ok(wire.set_data("/value", str(number).encode().ljust(200)))
            zxids.append(hex(link.last_zxid))
        return zxids

    def changes(self, path, *flags, **options):
        lines = self.troupe("--json", "changes", path, *flags, **options).stdout
        return [json.loads(line) for line in lines.split("\n") if line]

    def written(self, *flags, **options):
        return [int(change["data"]) for txn in self.changes("/value", *flags, **options)
                for change in txn["changes"] if change["op"] == "set"]

    def value_at(self, point, *flags):
        self.troupe("backup", "save", "b", "--at", point, *flags)
        exported = self.troupe("tree-export", "/value", "--from", "b", *flags).stdout
        return int(re.search(r'"data":"(\d+)', exported)[1])

    def oldest_point(self, lost, *flags):
        """Returns the point that the error for the point `lost` names."""
        error = self.troupe("backup", "save", "lost", "--at", lost, *flags, code=3).stderr
        self.assertRegex(error, OLDEST)
        return re.search(OLDEST, error)[1]

    def test_a_recursive_delete_stands_out_with_the_point_before_it(self):
        server = self.serve()
        self.create(server.address, range(30))
        self.troupe("create", "/all-other")
        self.troupe("set", "/all/7", "last")
        self.troupe("deleteall", "/all")
        self.troupe("create", "/all")
        self.troupe("create", "/all/line\u2028 $(two)")

        log = self.changes("/all")
        operations = [change["op"] for txn in log for change in txn["changes"]]
        self.assertEqual(operations, ["create"] * 31 + ["set"] + ["delete"] * 31 + ["create"] * 2)
        first = next(txn for txn in log if txn["changes"][0]["op"] == "delete")
        text = self.troupe("changes", "/all", "--since", "10m").stdout
        self.assertRegex(text, rf"(?m)^{first['zxid']} \S+Z {first['session']} delete /all/")
        self.assertRegex(text, rf"Largest deletes:\n.*\n.* 31 +{first['before']} +/all\n")
        self.assertEqual(text.count(" delete /all"), 5)
        self.assertEqual(self.troupe("changes", "/all", "--all").stdout.count(" delete /all"), 31)
        self.assertEqual(self.changes("/all", "--since", first["before"])[0], first)
        self.assertIn("no change at or below /none", self.troupe("changes", "/none").stderr)

    def test_the_advice_for_a_deleted_job_brings_it_back(self):
        self.serve()
        (self.home / "job.yaml").write_text("name: report\ntasks: [{ name: a, command: date }]\n")
        self.troupe("tasks", "define", "job.yaml")
        definition = self.troupe("tasks", "show", "report").stdout
        job = "/troupe/tasks/jobs/report"
        defined = len(self.changes(job))
        self.troupe("tasks", "delete", "report")
        servers.wait_until(lambda: self.troupe("stat", job, code=None).returncode, "the deletion")
        point = self.changes(job)[defined]["before"]

        advice = self.troupe("changes", job).stdout
        self.assertNotIn("troupe undo", advice)
        *copying, serving = (line.split() for line in re.findall(
            r"(?m)^  troupe (.*)", advice.replace("POINT", point)))
        for words in copying:
            self.troupe(*words)
        copy = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *serving], cwd=self.home, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL))
        self.addCleanup(copy.kill)
        native = json.loads(copy.stdout.readline())["native"]
        (self.home / "old.yaml").write_text(
            self.troupe("--server", native, "tasks", "show", "report").stdout)
        self.troupe("tasks", "define", "old.yaml")
        self.assertEqual(self.troupe("tasks", "show", "report").stdout, definition)

    def test_a_copy_that_would_lack_a_recipes_private_data_is_refused(self):
        self.serve()
        self.troupe("queue", "put", "mail", "later", "--delay", "1h")
        self.troupe("backup", "save", "b")
        for words in (["/troupe/queues/mail"], ["/troupe/queues/mail", "--from", "b"],
                      ["/troupe/queues"]):
            refused = self.troupe("tree-export", *words, code=3)
            self.assertRegex(refused.stderr, "would lack .*private data.*'troupe backup'")
            self.assertEqual(refused.stdout, "")
        whole = self.troupe("tree-export", "/troupe/queues", "--from", "b").stdout
        self.assertIn("/mail/delayed/", whole)
        for lines in (whole, '{"path": "/troupe/queues/mail"}'):
            self.assertIn("private data", self.troupe("tree-import", "-", "--to", "/plain",
                                                      stdin=lines, code=3).stderr)
        self.troupe("stat", "/plain", code=3)
        self.troupe("tree-export", "/")
        self.troupe("tree-export", "/troupe/locks")

    def test_every_kind_of_wrong_point_is_explained(self):
        server = self.serve()
        last = int(self.write(server.address, [1])[0], 16)
        server.stop()
        self.serve(data_dir=server.data_dir)
        for point, code, text in (("0xffff00000001", 3, "does not exist yet; the newest is 0x"),
                                  (hex(last + 1000), 3, "never existed in this history"),
                                  ("2099-01-01T00:00:00Z", 2, "is in the future"),
                                  ("yesterday", 2, "such as 10m")):
            self.assertIn(text, self.troupe("changes", "/", "--since", point, code=code).stderr)
        self.assertEqual(self.oldest_point("2001-01-01T00:00:00Z"), "0x0")

    def test_the_default_keeps_every_state_across_snapshots_and_restarts(self):
        server = self.serve(SHORT_LOG)
        zxids = self.write(server.address, range(150))
        server.kill9()
        server = self.serve(SHORT_LOG, data_dir=server.data_dir)
        zxids += self.write(server.address, range(150, 200))
        self.assertEqual(self.written(), list(range(200)))
        for number in (0, 77, 149, 150, 199):
            self.assertEqual(self.value_at(zxids[number]), number)
        self.assertLess(len(list(server.data_dir.glob("snapshots/*.snapshot"))), 4)

    def test_history_ends_with_its_age_on_an_idle_server(self):
        server = self.serve({**SHORT_LOG, "log.retain": "1s"})
        zxids = self.write(server.address, range(150))

        def start():
            components = Http(self.http_port).json("/status")["components"]
            facts = next(one["facts"] for one in components if one["name"] == "log")
            return facts.get("history_start_zxid") == facts["snapshot_zxid"]
        servers.wait_until(start, "the history to begin at the newest snapshot")
        self.assertFalse((server.data_dir / "log/0000000000000001.log").exists())
        self.assertGreater(int(self.oldest_point(zxids[0]), 16), int(zxids[100], 16))

    def test_history_stays_within_its_size(self):
        server = self.serve({**SHORT_LOG, "log.retain_bytes": "64KiB"})
        zxids = self.write(server.address, range(600))
        oldest = self.oldest_point(zxids[0])
        kept = 599 - zxids.index(oldest)
        self.assertTrue(60 < kept < 300, kept)
        # Recovery needs up to two segments, two are spare, and one is prepared.
        self.assertLessEqual(len(list(server.data_dir.glob("log/*.log"))), 8 + 5)
        self.assertEqual(self.value_at(zxids[-60]), 540)
        partial = self.troupe("changes", "/value", "--since", zxids[0], code=3)
        self.assertRegex(partial.stderr, "earlier changes may be missing: .*" + OLDEST)
        self.assertIn(zxids[-60], partial.stdout)

    def test_doctor_names_the_size_that_the_history_needs(self):
        def advice():
            return re.search(r"set `retain_bytes` to (\d+[MGT]iB)",
                             self.troupe("doctor", code=None).stdout)
        server = self.serve({**SHORT_LOG, "log.retain_bytes": "64KiB"})
        self.assertIsNone(advice())
        self.write(server.address, range(600))
        needed = servers.wait_until(advice, "the advice")[1]
        server.stop()
        server = self.serve({**SHORT_LOG, "log.retain_bytes": needed}, data_dir=server.data_dir)
        self.write(server.address, range(100))
        self.assertIsNone(advice())

    def test_encrypted_history_needs_the_key_and_ends_at_a_rotation(self):
        key, flags = self.home / "key", ("--key-file", "key")
        key.write_text(secrets.token_hex(32) + "\n")
        options = {**SHORT_LOG, "log.encryption_key_file": key, "log.compression": "zstd"}
        server = self.serve(options)
        zxids = self.write(server.address, range(100))
        self.assertIn("--key-file", self.troupe("changes", "/value", code=1).stderr)
        self.assertEqual(self.written(*flags), list(range(100)))
        self.assertEqual(self.value_at(zxids[5], *flags), 5)
        self.assertEqual(self.value_at(zxids[99], *flags), 99)

        server.stop()
        key.write_text(secrets.token_hex(32) + "\n" + key.read_text())
        self.serve(options, data_dir=server.data_dir)
        key.write_text(key.read_text().splitlines()[0])
        oldest = int(self.oldest_point(zxids[5], *flags), 16)
        self.assertGreater(oldest, int(zxids[50], 16))
        # The commands' sessions are transactions too, so a snapshot may follow the last write.
        self.assertEqual(self.value_at(hex(max(oldest, int(zxids[99], 16))), *flags), 99)

    def test_a_member_has_every_acknowledged_write_since_its_installed_snapshot(self):
        ensemble = self.ensemble(TRIMMED_LOG)
        leader = ensemble.leader()
        lagging = leader % 3 + 1
        zxids = self.write(ensemble.address(leader), range(5))
        ensemble.end(lagging, signal.SIGTERM)
        zxids += self.write(ensemble.address(leader), range(5, 300))
        ensemble.start_all()
        self.wait_for_log(ensemble, lagging, "history_replaced")
        ensemble.send(lagging, signal.SIGSTOP)
        zxids += self.write(ensemble.address(leader), range(300, 320))
        ensemble.send(lagging, signal.SIGCONT)

        self.native = f"127.0.0.1:{ensemble.native_ports[lagging]}"
        self.assertEqual(self.written("--since", zxids[299]), list(range(300, 320)))
        self.assertGreater(int(self.oldest_point(zxids[2]), 16), int(zxids[200], 16))
        self.native = f"127.0.0.1:{ensemble.native_ports[leader]}"
        self.assertEqual(self.value_at(zxids[2]), 2)

    def test_only_admins_get_the_history(self):
        server = secure.SecureServer(self.enterContext(contextlib.ExitStack()))
        server.start()
        words = ("changes", "/", "--key-file", server.keys / "disk.key")
        server.shell(server.admin, "create", "/kept")
        refused = server.shell(server.issue("app"), *words, code=3)
        self.assertEqual(refused.stdout, "")
        self.assertIn("admins", refused.stderr)
        self.assertIn("create /kept", server.shell(server.admin, *words).stdout)

        def audited():
            lines = "".join(path.read_text() for path in server.home.rglob("audit*")).splitlines()
            found = [line for line in lines if '"history"' in line]
            return len(found) == 2 and found
        denial, success = servers.wait_until(audited, "two audit records")
        self.assertRegex(denial, '"outcome":"denied".*CN=app')
        self.assertRegex(success, '"outcome":"ok".*CN=admin')


if __name__ == "__main__":
    main()
