#!/usr/bin/python3
"""Online backups, their verification, and restores."""

import contextlib
import http.client
import json
import pathlib
import random
import secrets
import signal
import socket
import subprocess
import threading

from kazoo.security import make_digest_acl, make_digest_acl_credential

from support import secure, servers, wire
from support.backups import BackupCase, contents, flip
from support.case import Worker, main
from support.ensemble import Ensemble
from support.ports import free_port

BOSS = make_digest_acl_credential("boss", "pw")


class Backup(BackupCase):

    def snapshot(self, path="/commands/snapshot", headers=None, method="GET"):
        """Returns the response, with its body in `data`."""
        link = http.client.HTTPConnection("127.0.0.1", self.http_port, 30)
        with contextlib.closing(link):
            link.request(method, path, headers=headers or {})
            response = link.getresponse()
            response.data = response.read()
            return response

    def fill(self, server, megabytes):
        """Adds data that does not compress."""
        link = self.connect(server.address)
        for number in range(megabytes):
            link.ok(wire.create(f"/large-{number}", random.Random(number).randbytes(1_000_000)))

    def stalled_download(self):
        """Returns a socket whose backup has begun, and from which nothing more is read."""
        link = self.enterContext(socket.socket())
        link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        link.settimeout(30)
        link.connect(("127.0.0.1", self.http_port))
        link.sendall(b"GET /commands/snapshot HTTP/1.1\r\nHost: localhost\r\n\r\n")
        self.assertEqual(link.recv(12), b"HTTP/1.1 200")
        return link

    def token(self):
        return int(self.troupe("lock", "x", "--", "printenv", "TROUPE_LOCK_TOKEN").stdout)

    def test_a_restored_server_has_the_same_tree_and_larger_tokens(self):
        server = self.serve()
        client = self.kazoo(server.hosts)
        client.create("/app/binary", b"\xff\x00", makepath=True)
        client.create("/app/null", None, acl=[make_digest_acl("a", "b", read=True)])
        client.delete(client.create("/app/job-", sequence=True))
        client.set("/app", b"second version")
        expected = self.subtree(client, "/app")
        saved = self.json("backup", "save", "b")
        client.create("/later")
        client.stop()
        self.assertEqual(saved["bytes"], (self.home / "b").stat().st_size)
        self.assertEqual((self.home / "b").stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.json("backup", "verify", "b")["zxid"], saved["zxid"])
        for _ in range(2):  # Each start begins an epoch.
            server.stop()
            server = self.serve(data_dir=server.data_dir)
        last_token = self.token()

        self.troupe("backup", "restore", "b", "--data-dir", "new/data")
        self.assertTrue(self.json("inspect", "new/data")["valid"])
        client = self.kazoo(self.serve(data_dir=self.home / "new/data").hosts)
        self.assertEqual(self.subtree(client, "/app"), expected)
        self.assertIsNone(client.exists("/later"))
        self.assertEqual(client.create("/app/job-", sequence=True), "/app/job-0000000003")
        self.assertGreater(self.token(), last_token)
        again = self.json("backup", "restore", "b", "--data-dir", "again", "--min-epoch", 10**9)
        self.assertEqual(again["epoch"], 10**9)

    def test_sessions_of_the_backup_cannot_be_resumed_and_expire(self):
        server = self.serve()
        holder = self.kazoo(server.hosts, timeout=2)
        holder.create("/holder", ephemeral=True)
        session = holder.client_id
        self.troupe("backup", "save", "b")
        self.troupe("backup", "restore", "b", "--data-dir", "data")
        client = self.kazoo(self.serve(data_dir=self.home / "data").hosts, client_id=session)
        self.assertNotEqual(client.client_id[0], session[0])
        servers.wait_until(lambda: not client.exists("/holder"), "the end of the old session")

    def test_a_follower_saves_acknowledged_writes_and_they_found_a_new_ensemble(self):
        old = self.ensemble()
        old_id, leader = self.ensemble_id(old), old.leader()
        follower = leader % 3 + 1
        self.native = f"127.0.0.1:{old.native_ports[follower]}"
        old.send(follower, signal.SIGSTOP)
        self.create(old.address(leader), range(50))
        old.send(follower, signal.SIGCONT)
        self.troupe("backup", "save", "b")
        old.end(leader)
        link = self.connect(old.address(old.wait()))
        link.ok(wire.create("/after-the-election"))
        for number in old.running:
            old.end(number)

        new = Ensemble()
        self.addCleanup(new.remove)
        self.troupe("backup", "restore", "b", "--data-dir", self.directory(new, 2), "--id", 2)
        new.start_all()
        self.assertNotEqual(self.ensemble_id(new), old_id)
        for number in new.running:
            self.assertEqual(self.created(new.address(number)), list(range(50)))
        writer = self.connect(new.address(1))
        writer.ok(wire.create("/after-the-election"))
        self.assertGreater(writer.last_zxid, link.last_zxid)

    def test_each_backup_under_load_has_every_earlier_write(self):
        server = self.serve({"log.snapshot_transactions": 50, "log.snapshots_kept": 1})
        link, stop, acknowledged = self.connect(server.address), threading.Event(), [0]

        def write():
            while not stop.is_set():
                link.ok(wire.create("/n-", flags=2))
                acknowledged.append(link.last_zxid)

        writer = Worker(write)
        self.addCleanup(writer.finish)
        self.addCleanup(stop.set)
        for _ in range(10):
            before = acknowledged[-1]
            (self.home / "b").write_bytes(self.snapshot().data)
            self.assertGreaterEqual(int(self.json("backup", "verify", "b")["zxid"], 16), before)

    def test_the_http_route_has_zookeepers_headers_and_the_servers_own_file(self):
        server = self.serve()
        self.fill(server, 1)
        response = self.snapshot("/commands/snapshot?streaming=true")
        zxid = int(response.headers["last_zxid"])
        self.assertEqual(int(response.headers["snapshot_size"]), len(response.data))
        stored = (server.data_dir / "snapshots" / f"{zxid:016x}.snapshot").read_bytes()
        for part in (slice(12, 52), slice(64, None)):  # All but the stamp and its checksum.
            self.assertEqual(response.data[part], stored[part])
        self.assertEqual(self.snapshot(method="HEAD").status, 200)
        plain = self.snapshot("/commands/snap?streaming=false")
        self.assertEqual(json.loads(plain.data), {"command": "snapshot", "error": None})
        self.assertGreaterEqual(int(plain.headers["last_zxid"]), zxid)
        self.assertEqual(self.snapshot(method="POST").status, 405)

    def test_one_backup_at_a_time_and_a_stalled_one_is_ended(self):
        server = self.serve({"http.request_timeout": "2s", "log.snapshots_kept": 1})
        self.fill(server, 12)
        self.troupe("backup", "save", "b")
        good = contents(self.home)
        self.stalled_download()
        self.assertEqual(self.snapshot().status, 429)
        self.assertIn("another backup", self.troupe("backup", "save", "b", code=3).stderr)
        self.assertEqual(contents(self.home), good)
        servers.wait_until(lambda: self.snapshot(method="HEAD").status == 200, "the timeout")
        self.stalled_download()
        self.assertEqual(server.stop(), 0)
        self.assertIn("backup_aborted", server.log_tail())

    def test_a_failed_save_keeps_the_previous_file_and_leaves_no_other(self):
        server = self.serve()
        self.troupe("backup", "save", "b")
        (self.home / "notes").write_text("not a backup")
        good = contents(self.home)
        self.fill(server, 2)
        done = subprocess.run(
            ["prlimit", "--fsize=500000", servers.troupe_program(), "--server", self.native,
             "backup", "save", "b"], cwd=self.home, capture_output=True, timeout=30, check=False)
        self.assertRegex(done.stderr, b"cannot write .*/b: File too large")
        self.assertEqual(done.returncode, 1)
        for name in ("notes", ".", ""):
            self.troupe("backup", "save", name, code=2)
        self.assertIn("missing/b", self.troupe("backup", "save", "missing/b", code=1).stderr)
        self.assertEqual(contents(self.home), good)
        servers.wait_until(lambda: self.troupe("backup", "save", "b", code=None).returncode == 0,
                           "the next backup")
        self.assertGreater((self.home / "b").stat().st_size, 2_000_000)

    def test_every_corruption_is_found_and_nothing_is_restored(self):
        self.serve()
        self.troupe("backup", "save", "b")
        good, bad, seeded = (self.home / "b").read_bytes(), self.home / "bad", random.Random(1)
        for offset in [0, 20, 60, 64, len(good) - 1, *seeded.sample(range(len(good)), 10)]:
            bad.write_bytes(good)
            flip(bad, offset)
            self.assertRegex(self.troupe("backup", "verify", "bad", code=1).stderr, "bad: .*offset")
            bad.write_bytes(good[:offset])
            self.troupe("backup", "restore", "bad", "--data-dir", "data", code=1)
            self.assertFalse((self.home / "data").exists())

    def test_a_restore_never_overwrites_data(self):
        server = self.serve()
        self.troupe("backup", "save", "b")
        server.stop()
        before = contents(server.data_dir)
        done = self.troupe("backup", "restore", "b", "--data-dir", server.data_dir, code=1)
        self.assertIn("already holds", done.stderr)
        self.assertEqual(contents(server.data_dir), before)
        (self.home / "ensemble").touch()
        self.assertIn("former member",
                      self.troupe("backup", "restore", "b", "--data-dir", ".", code=1).stderr)
        self.troupe("backup", "restore", "b", "--data-dir", "d", "--server", self.native, code=2)

    def test_without_admins_the_acl_of_the_root_decides(self):
        server = self.serve({"http.api": "false"})
        as_boss = {"Authorization": "digest boss:pw"}
        self.assertEqual(self.snapshot().status, 401)
        self.assertEqual(self.snapshot(headers=as_boss).status, 403)
        self.troupe("backup", "save", "b")
        self.troupe("setacl", "/", f"world:anyone:cdrw,digest:{BOSS}:cdrwa")
        self.assertIn("all permissions on /", self.troupe("backup", "save", "b", code=3).stderr)
        self.troupe("backup", "save", "b", "--auth", "digest:boss:pw")
        self.assertEqual(self.snapshot(headers=as_boss).status, 200)
        self.assertEqual(self.snapshot(headers={"Authorization": "digest boss:x"}).status, 403)
        server.stop()
        self.serve({"http.commands_for_any_host": "true"})
        self.assertEqual(self.snapshot(headers={"Host": "example.org"}).status, 401)

    def test_a_secure_server_gives_admins_an_encrypted_backup_and_audits_it(self):
        server = secure.SecureServer(self.enterContext(contextlib.ExitStack()))
        server.start()
        file, key = self.home / "b", server.keys / "disk.key"
        server.shell(server.admin, "create", "/kept", "value")
        refused = server.shell(server.issue("app"), "backup", "save", file, code=3)
        self.assertIn("admins", refused.stderr)
        server.shell(server.admin, "backup", "save", file)

        def audited():
            lines = "".join(path.read_text() for path in server.home.rglob("audit*")).splitlines()
            found = [line for line in lines if '"backup"' in line]
            return len(found) == 2 and found
        denial, success = servers.wait_until(audited, "two audit records")
        self.assertRegex(denial, '"outcome":"denied".*CN=app')
        self.assertRegex(success, '"outcome":"ok".*CN=admin')

        self.assertIn("--key-file", self.troupe("backup", "verify", file, code=1).stderr)
        (self.home / "other.key").write_text(secrets.token_hex(32))
        self.assertIn("has only", self.troupe("backup", "verify", file, "--key-file", "other.key",
                                              code=1).stderr)
        self.assertTrue(self.json("backup", "verify", file, "--key-file", key)["encrypted"])
        self.troupe("backup", "restore", file, "--data-dir", "data", "--key-file", key)
        self.assertIn("--key-file", self.troupe("inspect", "data", code=1).stderr)
        restored = self.serve({"log.encryption_key_file": key}, data_dir=self.home / "data")
        self.assertEqual(self.troupe("get", "/kept").stdout, "value\n")
        restored.stop()
        self.assertTrue(self.json("inspect", "data", "--key-file", key)["valid"])

    def test_a_server_without_files_says_so(self):
        config = self.home / "memory.yaml"
        config.write_text(pathlib.Path(servers.troupe_config("single.yaml")).read_text()
                          .replace("storage.wal", "storage.memory"))
        self.native = f"127.0.0.1:{free_port()}"
        self.enterContext(servers.Troupe(str(config), {"native.listen": self.native}))
        self.assertIn("storage.wal", self.troupe("backup", "save", "b", code=3).stderr)


if __name__ == "__main__":
    main()
