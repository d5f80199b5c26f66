#!/usr/bin/python3
"""`troupe undo` against running servers."""

import contextlib
import json
import select
import signal
import socket
import subprocess
import threading

from kazoo.security import make_digest_acl_credential

from support import secure, servers, wire
from support.backups import BackupCase
from support.case import Worker, main

BOSS = make_digest_acl_credential("boss", "pw")
# Everybody may read and delete, but only the boss may write or create.
GUARDED = (wire.Acl(wire.PERM_READ | wire.PERM_DELETE, "world", "anyone"),
           wire.Acl(wire.PERM_ALL, "digest", BOSS))
ITEMS = 2000


def pipelined(link, requests):
    """Returns the values of requests that must succeed."""
    values = []
    for first in range(0, len(requests), 200):
        replies = [link.wait(ticket) for ticket in list(map(link.submit, requests[first:][:200]))]
        assert not any(reply.err for reply in replies), replies
        values += [reply.value for reply in replies]
    return values


def contents(link, top):
    """Returns the data and the ACL of every znode, by path."""
    link.ok(wire.sync("/"))
    found, level = {}, [top]
    while level:
        data, acls, lists = (pipelined(link, list(map(read, level)))
                             for read in (wire.get_data, wire.get_acl, wire.get_children))
        found |= {path: (value["data"], acl["acl"]) for path, value, acl in zip(level, data, acls)}
        level = [f"{path}/{name}" for path, names in zip(level, lists)
                 for name in names["children"]]
    return found


def relay(listener, address, budget, resumed):
    """Forwards one connection. After `budget` bytes, the client's requests wait for `resumed`."""
    with (listener.accept()[0] as client, socket.create_connection(address) as server,
          contextlib.suppress(ConnectionError)):  # The test kills the client.
        while True:
            sources = [client, server] if budget > 0 or resumed.is_set() else [server]
            for source in select.select(sources, [], [], 0.01)[0]:
                if not (chunk := source.recv(16384)):
                    return
                budget -= len(chunk) if source is client else 0
                (server if source is client else client).sendall(chunk)


class Undo(BackupCase):

    def fill(self, link):
        """Creates /shop, and returns its contents."""
        link.ok(wire.create("/shop", None))
        link.ok(wire.create("/shop/orders", b"\xff\x00"))
        link.ok(wire.delete(link.ok(wire.create("/shop/orders/o-", flags=2))))
        link.ok(wire.set_data("/shop/orders", b"\xff\x01"))
        link.ok(wire.create("/shop/items"))
        pipelined(link, [wire.create(f"/shop/items/{number:0100}", b"price %d" % number,
                                     GUARDED if number % 2 else wire.OPEN)
                         for number in range(ITEMS)])
        link.ok(wire.set_acl("/shop/items", GUARDED))
        return contents(link, "/shop")

    def deleted_shop(self, options=None):
        """Returns a connection, the contents of /shop before its deletion, and that point."""
        self.server = self.serve(options)
        link = self.connect(self.server.address)
        original = self.fill(link)
        point = hex(link.last_zxid)
        self.delete(link, original)
        return link, original, point

    @staticmethod
    def delete(link, paths):
        pipelined(link, [wire.delete(path) for path in sorted(paths, reverse=True)])

    def spawn(self, *words):
        process = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), *words], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
            text=True, env=secure.environment({"TROUPE_SERVER": self.native})))
        self.addCleanup(process.kill)
        return process

    def write_until(self, address, name, stop):
        """Returns the data of the acknowledged writes, by path."""
        link, written = self.connect(address), {}
        while not stop.is_set():
            written[link.ok(wire.create("/shopping/n-", name, flags=2))] = name
        return written

    def test_a_deletion_is_found_and_undone_on_three_members_under_load(self):
        ensemble = self.ensemble()
        self.ensemble_id(ensemble)
        leader = ensemble.leader()
        follower = leader % 3 + 1
        self.native = f"127.0.0.1:{ensemble.native_ports[follower]}"
        link = self.connect(ensemble.address(leader))
        link.ok(wire.create("/shopping"))
        original = self.fill(link)
        epoch = link.last_zxid >> 32
        stop = threading.Event()
        self.addCleanup(stop.set)
        writers = [Worker(self.write_until, ensemble.address(number), b"%d" % number, stop)
                   for number in ensemble.ports]
        self.delete(link, original)

        listed = self.troupe("--json", "changes", "/shop", "--since", "1h").stdout.splitlines()
        point = [record["before"] for record in map(json.loads, listed)
                 if record["changes"][0]["op"] == "delete"][-len(original)]
        preview = self.troupe("undo", "/shop", "--to", point).stdout
        self.assertIn(f"Total: create {len(original)}, delete 0,", preview)
        self.assertIn(f"--to {point} --apply", preview)
        self.assertNotEqual(link.call(wire.exists("/shop", watch=True)).err, 0)
        self.assertTrue(self.json("undo", "/shop", "--to", point, "--apply")["applied"])
        stop.set()

        self.assertEqual(len(link.settled_events()), 1)
        written = [writer.finish() for writer in writers]
        self.assertTrue(all(written))
        for number in ensemble.ports:
            reader = self.connect(ensemble.address(number))
            self.assertEqual(contents(reader, "/shop"), original)
        others = {path: data for path, (data, _) in contents(link, "/shopping").items()}
        self.assertEqual(others, {"/shopping": b""} | written[0] | written[1] | written[2])
        self.assertEqual(link.ok(wire.exists("/shop/orders"))["stat"].version, 2)
        self.assertGreater(link.ok(wire.create("/shop/orders/o-", flags=2)),
                           "/shop/orders/o-0000000000")
        self.assertEqual(link.last_zxid >> 32, epoch, "there was an election")

    def test_an_interrupted_undo_can_be_repeated(self):
        link, original, point = self.deleted_shop({"native.max_batch_operations": "20"})
        words = ("undo", "/shop", "--to", point, "--apply")
        address = ("127.0.0.1", int(self.native.partition(":")[2]))
        restored = 0
        for how, code in ((signal.SIGKILL, -signal.SIGKILL), (signal.SIGINT, 130)):
            listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
            resumed = threading.Event()
            self.addCleanup(resumed.set)
            relaying = Worker(relay, listener, address, 50_000, resumed)
            process = self.spawn("--server", f"127.0.0.1:{listener.getsockname()[1]}", *words)
            servers.wait_until(lambda: self.count_items(link) > restored + 100, "some batches")
            process.send_signal(how)
            resumed.set()
            errors = process.communicate(timeout=30)[1]
            relaying.finish()
            self.assertEqual(process.returncode, code, errors)
            restored = self.count_items(link)
            self.assertLess(restored, ITEMS)
        self.assertRegex(errors, rf"stopped after \d+ of \d+ changes.*--to {point} --apply")
        self.assertEqual(self.json(*words)["totals"]["create"], ITEMS + 1 - restored)
        self.assertEqual(contents(link, "/shop"), original)
        self.assertIn("nothing that undo can change", self.troupe(*words).stdout)

    @staticmethod
    def count_items(link):
        reply = link.call(wire.exists("/shop/items"))
        return 0 if reply.err else reply.value["stat"].num_children

    def test_it_stops_if_the_subtree_changes_meanwhile(self):
        link, _, point = self.deleted_shop()
        # The difference exceeds the pipe's capacity, so the command waits before its first batch.
        process = self.spawn("undo", "/shop", "--to", point, "--apply", "--limit", str(ITEMS))
        self.assertIn("Undo of /shop", process.stdout.readline())
        link.ok(wire.create("/shop", b"newer"))
        errors = process.communicate(timeout=30)[1]
        self.assertEqual(process.returncode, 3, errors)
        self.assertRegex(errors, "(?s)stopped after 0 of.*/shop.*changed at this path while undo")
        self.assertEqual(contents(link, "/shop"), {"/shop": (b"newer", list(wire.OPEN))})

    def test_missing_recreates_a_deleted_subtree_beside_a_heartbeat_writer(self):
        link, original, point = self.deleted_shop()
        link.ok(wire.create("/shop", b"again"))
        link.ok(wire.create("/shop/heartbeat"))
        stop = threading.Event()
        self.addCleanup(stop.set)

        def beat(writer):
            while not stop.is_set():
                writer.ok(wire.set_data("/shop/heartbeat", b"alive"))
        writer = Worker(beat, self.connect(self.server.address))
        words = ("undo", "/shop", "--to", point, "--apply", "--limit", str(ITEMS))
        self.assertIn("add --missing", self.stopped_by_a_write(link, *words))

        # The difference exceeds the pipe's capacity, so the command waits before its first batch.
        process = self.spawn(*words, "--missing")
        self.assertIn("Undo of /shop", process.stdout.readline())
        link.ok(wire.create("/shop/orders", b"newer"))
        output, errors = process.communicate(timeout=30)
        stop.set()
        writer.finish()
        self.assertEqual(process.returncode, 0, errors)
        self.assertRegex(output, r"skip +/shop  \(a client has created it again")
        self.assertIn("skipped /shop/orders, which a client has just created", errors)
        left = {"/shop": b"again", "/shop/heartbeat": b"alive", "/shop/orders": b"newer"}
        self.assertEqual(contents(link, "/shop"),
                         original | {path: (data, list(wire.OPEN)) for path, data in left.items()})
        self.assertIn("nothing that undo can change", self.troupe(*words, "--missing").stdout)

    def stopped_by_a_write(self, link, *words):
        """Runs an undo whose subtree changes before its first batch, and returns its errors."""
        process = self.spawn(*words)
        process.stdout.readline()
        link.ok(wire.set_data("/shop/heartbeat", b"alive"))
        return process.communicate(timeout=30)[1]

    def test_it_skips_what_it_does_not_own_and_can_be_undone(self):
        link = self.connect(self.serve().address)
        link.ok(wire.create("/app", b"old"))
        link.ok(wire.create("/app/member", flags=1))
        point = hex(link.last_zxid)
        link.ok(wire.delete("/app/member"))
        link.ok(wire.set_data("/app", b"new"))
        link.ok(wire.set_acl("/app", wire.READ_ONLY))
        link.ok(wire.create("/added"))
        link.ok(wire.create("/zookeeper/quota/app"))
        mistaken = contents(link, "/app")
        done = self.json("undo", "/", "--to", point, "--apply")
        self.assertEqual([(change["action"], change["path"]) for change in done["changes"]],
                         [("delete", "/added"), ("set_data", "/app"), ("set_acl", "/app")])
        skipped = {entry["path"]: entry["reason"] for entry in done["skipped"]}
        skipped.pop("/troupe", None)  # The recipes may still be starting.
        self.assertEqual(skipped, {"/app/member": "ephemeral", "/zookeeper": "excluded"})
        self.assertEqual(contents(link, "/app"), {"/app": (b"old", list(wire.OPEN))})
        link.ok(wire.exists("/zookeeper/quota/app"))
        self.troupe("undo", "/app", "--to", done["before"], "--apply")
        self.assertEqual(contents(link, "/app"), mistaken)

        self.assertIn("belongs to a recipe",
                      self.troupe("undo", "/troupe/locks", "--to", point, code=3).stderr)
        self.troupe("undo", "/app/", "--to", point, "--apply", code=2)
        self.troupe("setacl", "/", f"world:anyone:cdrw,digest:{BOSS}:cdrwa")
        words = ("undo", "/app", "--to", point, "--apply")
        self.assertIn("undo bypasses ACLs", self.troupe(*words, code=3).stderr)
        self.assertEqual(contents(link, "/app"), mistaken)
        self.assertTrue(self.json(*words, "--auth", "digest:boss:pw")["applied"])

    def test_a_full_quota_does_not_stop_the_way_back(self):
        link = self.connect(self.serve({"tree.enforce_quota": "true"}).address)
        pipelined(link, [wire.create("/app"), *(wire.create(f"/app/old-{n}") for n in range(8))])
        self.troupe("setquota", "-N", 9, "/app")
        before, point = contents(link, "/app"), hex(link.last_zxid)
        pipelined(link, [wire.delete(f"/app/old-{n}") for n in range(8)])
        pipelined(link, [wire.create(f"/app/new-{n}") for n in range(8)])
        self.troupe("undo", "/app", "--to", point, "--apply")
        self.assertEqual(contents(link, "/app"), before)
        self.assertIn("QUOTAEXCEEDED", self.troupe("create", "/app/more", code=3).stderr)

    def test_a_secure_server_needs_an_admin_and_the_key_and_audits_the_undo(self):
        server = secure.SecureServer(self.enterContext(contextlib.ExitStack()))
        server.start()
        server.shell(server.admin, "create", "/kept", "value")
        server.shell(server.admin, "rm", "/kept")
        key = ("--key-file", server.keys / "disk.key")
        listed = server.shell(server.admin, "--json", "changes", "/kept", *key).stdout
        words = ("undo", "/kept", "--to", json.loads(listed.splitlines()[-1])["before"])
        app = server.issue("app")
        for flags in ((), ("--apply",)):
            self.assertIn("admins", server.shell(app, *words, *key, *flags, code=3).stderr)
        self.assertIn("--key-file", server.shell(server.admin, *words, "--apply", code=1).stderr)
        server.shell(server.admin, "get", "/kept", code=3)
        server.shell(server.admin, *words, *key, "--apply")
        self.assertEqual(server.shell(server.admin, "get", "/kept").stdout.strip(), "value")

        def audited():
            lines = "".join(path.read_text() for path in server.home.rglob("audit*")).splitlines()
            found = [line for line in lines if '"undo"' in line]
            return len(found) == 2 and found
        denial, success = servers.wait_until(audited, "two audit records")
        self.assertRegex(denial, '"outcome":"denied".*CN=app')
        self.assertRegex(success, '"outcome":"ok".*CN=admin')


if __name__ == "__main__":
    main()
