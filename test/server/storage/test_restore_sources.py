#!/usr/bin/python3
"""`troupe backup restore` from a backup, a survivor and a copy, as clients see it."""

import shutil
import time

from support import servers, wire
from support.api import Api
from support.backups import BackupCase, contents, flip
from support.case import main
from support.python_package import troupe
from support.http import Http
from support.ports import free_port
from support.servers import wait_until

BACKUP = servers.ROOT / "test/frozen/backup/with-source.backup"


def minutes_since_2026():
    return int(time.time() - 1_767_225_600) // 60


class Sources(BackupCase):

    def token(self, address):
        link = self.connect(address)
        link.ok(wire.create("/holder-", flags=2))
        return link.last_zxid

    def test_tokens_grow_and_a_mirror_follows_on_every_way_back(self):
        server = self.serve()
        data = server.data_dir
        client = self.enterContext(troupe.connect(f"127.0.0.1:{self.http_port}"))
        client.create("/kept")
        self.troupe("backup", "save", "b")
        server.stop()
        shutil.copytree(data, self.home / "copy")
        shutil.rmtree(self.home / "copy/snapshots")  # Some tools copy no empty directory.
        server.start()
        mirror = self.enterContext(client.mirror("/kept"))

        def copy_with_min_epoch():
            shutil.rmtree(data)
            shutil.copytree(self.home / "copy", data)
            server.set_option("broadcast.min_epoch", 1_999_000_000)  # No double holds these zxids.

        restore = ("backup", "restore", "--data-dir", data)
        for go_back in (lambda: self.troupe(*restore, "b", "--replace"),
                        lambda: self.troupe(*restore, "--from-data-dir", "copy"),
                        copy_with_min_epoch):
            self.connect(server.address).ok(wire.create("/kept/lost"))
            wait_until(lambda: mirror.get("/kept/lost"), "the write in the mirror")
            last = self.token(server.address)
            server.stop()
            wait_until(lambda: mirror.stale, "a stale mirror")
            go_back()
            self.assertGreater(self.token(server.start().address), last)
            wait_until(lambda: not mirror.stale, "a current mirror", 30.0)
            self.assertEqual(list(mirror.snapshot()), ["/kept"])
        link = self.connect(server.address)
        link.ok(wire.create("/kept/new"))
        new = wait_until(lambda: mirror.get("/kept/new"), "the write in the mirror")
        self.assertEqual(new.stat.czxid, link.last_zxid)
        for position in (link.last_zxid + 2**32, (1_999_000_000 << 32) + 2):
            with self.assertRaisesRegex(troupe.Error, "overrun"):
                client.watch("/kept", after=position)

    def test_the_newest_survivor_founds_an_ensemble_with_its_sessions(self):
        ensemble = self.ensemble()
        old_id, leader = self.ensemble_id(ensemble), ensemble.leader()
        behind, lost = (number for number in (1, 2, 3) if number != leader)
        holder = self.kazoo(ensemble.hosts_of(leader), timeout=40)
        holder.create("/holder", ephemeral=True)
        session = holder.client_id[0]
        ensemble.end(behind)
        self.create(ensemble.address(leader), range(3))
        ensemble.end(lost)
        older, newer = (self.directory(ensemble, number) for number in (behind, leader))
        restore = ("backup", "restore", "--from-data-dir", newer, "--data-dir")
        for target in (newer, "elsewhere"):
            self.assertRegex(self.troupe(*restore, target, code=1).stderr, "server (uses|is using)")
        ensemble.end(leader)

        self.assertEqual(self.json("inspect", older, newer)["newest"], str(newer))
        before, minute = self.json("inspect", newer), minutes_since_2026()
        self.assertEqual(before["ensemble"], old_id)
        self.troupe("backup", "save", "b", "--from-data-dir", newer)
        self.assertEqual(self.json("backup", "verify", "b")["zxid"], before["last_zxid"])
        done = self.json(*restore, newer, "--supersede", old_id)
        self.assertIn(done["epoch"], range(minute, minutes_since_2026() + 1))
        self.assertEqual(done["lost_from"], before["last_time"])
        self.assertEqual(self.json("inspect", done["kept"]), before | {"data_dir": done["kept"]})

        for number in (behind, lost):
            shutil.rmtree(self.directory(ensemble, number))
        ensemble.start_all()
        self.assertEqual(self.created(ensemble.address(behind)), [0, 1, 2])
        wait_until(lambda: holder.connected, "the client to reconnect", 30.0)
        self.assertEqual((holder.client_id[0], holder.exists("/holder").ephemeralOwner),
                         (session, session))

    def test_a_session_that_saw_a_lost_write_expires_at_a_follower(self):
        ensemble = self.ensemble()
        leader = ensemble.leader()
        survivor, other = (number for number in (1, 2, 3) if number != leader)
        holder, bystander = (self.kazoo(ensemble.hosts_of(other), timeout=40) for _ in range(2))
        holder.create("/holder", ephemeral=True)
        bystander.create("/bystander", ephemeral=True)
        states, kept = [], bystander.client_id
        holder.add_listener(states.append)
        api = Api(ensemble.members[other].http_port)
        session = api.session(40_000)
        known = session.put("/tree/http?ephemeral").ok().headers["Troupe-Zxid"]
        ensemble.wait_until_durable()
        ensemble.end(survivor)
        holder.Lock("/lock").acquire()
        lost = holder.last_zxid
        for number in (leader, other):
            ensemble.end(number)
            shutil.rmtree(self.directory(ensemble, number))
        data = self.directory(ensemble, survivor)
        for _ in range(2):  # Only the older restore has lost a write.
            self.troupe("backup", "restore", "--from-data-dir", data, "--data-dir", data)
        ensemble.start_all()

        wait_until(lambda: len(states) > 1, "the holder to reconnect", 30.0)
        self.assertEqual(states[:2], ["SUSPENDED", "LOST"])
        wait_until(lambda: api.get("/tree/holder").status == 404, "the end of the session")
        wait_until(lambda: bystander.connected, "the bystander to reconnect", 30.0)
        self.assertEqual(bystander.client_id, kept)

        def keep_alive(zxids, caller=session):
            return caller.post("/sessions/keepalive", headers={"Troupe-Last-Zxid": str(zxids)})

        wrong_password = session.headers["Troupe-Session"][:-22] + "A" * 22
        self.assertEqual(
            keep_alive(lost, api.with_headers({"Troupe-Session": wrong_password})).outcome[1],
            "session_expired")
        for invalid in ("0x1", "-1", "1,,2", ",".join("1" * 17)):
            self.assertEqual(keep_alive(invalid).status, 400)
        new = api.get("/tree/http").ok().headers["Troupe-Zxid"]
        keep_alive(f"{known}, {new}, {int(new) + 100}").ok()  # A member may be behind its client.
        self.assertEqual(keep_alive(f"{lost},{new}").outcome[1], "session_expired")
        wait_until(lambda: api.get("/tree/http").status == 404, "the end of the session")

    def test_no_compare_and_set_takes_restored_data_for_lost_data(self):
        self.serve()
        api, counter = Api(self.http_port), "/tree/troupe/sync/counters/ids"
        api.put("/tree/value", b"saved").ok()
        api.call("sync", "add", name="ids").ok()
        self.troupe("backup", "save", "saved")
        lost = {"If-Match": api.put("/tree/value", b"lost").ok().headers["ETag"]}
        self.troupe("backup", "restore", "saved", "--data-dir", "data")
        self.serve(data_dir=self.home / "data")
        api = Api(self.http_port)
        repeated = {"If-Match": api.put("/tree/value", b"repeated").ok().headers["ETag"]}
        self.assertEqual(api.put("/tree/value", b"stale", lost).status, 412)
        self.assertEqual(api.delete("/tree/value", lost).status, 412)
        api.put("/tree/value", b"current", repeated).ok()

        unchanged = {"If-Match": api.get(counter).ok().headers["ETag"]}
        swap = api.call("sync", "compare_and_set", name="ids", expected=1, value=2)
        self.assertEqual(swap.outcome[1], "fenced")
        self.assertEqual(api.put(counter, b"2", unchanged).outcome[1], "no_auth")
        self.troupe("counter", "release")
        api.put(counter, b"2", unchanged).ok()

    def test_view_numbers_begin_above_the_stored_epoch(self):
        frozen = (servers.ROOT / "test/frozen/restores/group-epoch-v1").read_bytes()
        self.troupe("backup", "restore", BACKUP, "--data-dir", "data", "--min-epoch", int(frozen))
        server = self.serve(data_dir=self.home / "data")
        api = Api(self.http_port)
        api.call("groups", "configure", group="g", partitions=1).ok()
        page = api.call("groups", "views", group="g", after=0).ok().json
        self.assertEqual((page["views"][0]["number"], page["missed"]), (100_000_000_000_001, 0))
        stored, _ = self.kazoo(server.hosts).get("/troupe/groups/.sdk/data/restore_epoch")
        self.assertEqual(stored, frozen)

    def test_supersede_finishes_an_interrupted_installation_and_restores(self):
        self.troupe("backup", "restore", BACKUP, "--data-dir", "data")
        (snapshot,) = self.home.glob("data/snapshots/*.snapshot")
        snapshot.rename(snapshot.with_suffix(".received"))
        self.serve({"broadcast.supersede": "5f0c2a9e4b7d1c36"}, data_dir=self.home / "data")
        self.assertEqual(self.troupe("get", "/zookeeper/restores").stdout.count("epoch="), 2)

    def test_replaced_data_is_reported_until_it_is_deleted(self):
        restore = ("backup", "restore", BACKUP, "--replace", "--data-dir")
        http = Http(free_port())
        of_the_chart = self.home / "data-before-20270101T000000Z"
        self.troupe(*restore, of_the_chart)
        self.troupe(*restore, "data")
        kept = self.home / self.json(*restore, "data")["kept"]
        (self.home / "key").write_text("5a" * 32)
        (self.home / "key").chmod(0o600)
        server = self.serve({"log.encryption_key_file": str(self.home / "key"),
                             "http.listen": f"127.0.0.1:{http.port}"}, data_dir=self.home / "data")
        self.assertIn(f"encryption_incomplete path={kept} ", server.log_tail(1000))

        def doctor():
            return self.troupe("doctor", code=None).stdout
        for directory, text in ((of_the_chart, f"{of_the_chart} and 1 more"), (kept, str(kept))):
            wait_until(lambda: text in doctor(), f"a finding with {text}", poll_s=0.2)
            health = http.get("/health")[2]
            self.assertIn("before a restore", health)
            self.assertNotIn(str(directory), health)
            shutil.rmtree(directory)
        wait_until(lambda: "before a restore" not in doctor(), "the finding's end", poll_s=0.2)

    def test_a_bad_source_changes_nothing(self):
        shutil.copy(servers.ROOT / "test/frozen/release-0.4.0/state.backup", self.home / "b")
        restore = ("backup", "restore", "--data-dir", "data")
        self.assertRegex(self.troupe(*restore, "b").stderr,
                         r"(?s)between 20\S+ and 20\S+ is lost.*Unfinished runs .* are held"
                         r".*can be delivered again.*--min-epoch \d+")
        shutil.copytree(self.home / "data", self.home / "copy")
        for file in (self.home / "b", *self.home.glob("copy/snapshots/*")):
            flip(file, 200)

        def state():
            return contents(self.home / "data") | {str(self.home / "data/lock"): None}
        before = state()
        for source in (["b", "--replace"], ["--from-data-dir", "copy"], ["--from-data-dir", "no"]):
            self.troupe(*restore, *source, code=1)
        for sources in ([], ["b", "--from-data-dir", "copy"]):
            self.troupe(*restore, *sources, code=2)
        self.assertEqual(state(), before)
        self.assertEqual(self.json("inspect", "copy", "data", code=1)["newest"], "data")


if __name__ == "__main__":
    main()
