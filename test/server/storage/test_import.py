#!/usr/bin/python3
"""`troupe import`, `troupe export` and the import at the first start, on generated files."""

import contextlib
import copy
import json
import os
import pathlib
import random
import shutil
import signal
import struct
import time
import unittest

from support import servers, wire
from support.access import Access
from support.case import main
from support.ensemble import Ensemble
from support.import_case import ImportCase, contents
from support.ports import free_port
from support.servers import wait_until
from support.zookeeper_files import (CONTAINER, LOG_HEADER, TTL, History, log_entry, password_of,
                                     read_tree)

SEED = int(os.environ.get("CONFORMANCE_SEED", "20261122"))
ROUNDS = int(os.environ.get("CONFORMANCE_ROUNDS", "1"))
FROZEN = servers.ROOT / "test" / "frozen" / "import"
EMPTY = {"node.zookeeper_has_data": "false"}


def busy_history(version=(3, 8), epoch=0, seed=SEED):
    """Three snapshots, of which two are fuzzy, and a log after each."""
    history = History(version, epoch, seed)
    history.snapshot()
    for _ in range(2):
        history.write_randomly(60)
        history.snapshot(fuzzy=True)
    history.write_randomly(10)
    history.log(history.create("/last"))
    return history


def flip(path, offset):
    content = bytearray(path.read_bytes())
    content[offset] ^= 0x10
    path.write_bytes(content)


def resume(address, session, password=None):
    return wire.Wire.open(address, 20_000, session, password=password or password_of(session))


class Offline(ImportCase):

    def test_every_version_and_compression_gives_the_same_tree_as_the_model(self):
        kinds = [((3, 4), ""), ((3, 5), ""), ((3, 6), ".gz"), ((3, 7), ".snappy"), ((3, 9), "")]
        for seed, (version, suffix) in enumerate(kinds * ROUNDS, SEED):
            with self.subTest(version=version, seed=seed):
                self.clear()
                history = busy_history(version, seed=seed)
                history.save(self.source, self.home / "logs", suffix)
                before = contents(self.home)
                summary = self.imported("--log-dir", self.home / "logs")
                self.assertEqual(contents(self.source) | contents(self.home / "logs"), before)
                self.assertEqual((summary["zxid"], summary["sessions"], summary["digest"]),
                                 (hex(history.zxid), str(len(history.sessions)),
                                  "verified" if version >= (3, 6) else "not verified"))
                self.assertEqual(self.served_tree(), history.tree())

    def test_the_option_id_names_the_server(self):
        busy_history((3, 9), seed=SEED).save(self.source)
        self.assertEqual(self.imported("--id", 9)["server"], "9")

    def test_a_log_of_3_4_needs_no_snapshot_if_it_is_complete(self):
        history = History((3, 4), seed=SEED)
        history.write_randomly(50)
        history.save(self.source)
        self.imported()
        self.assertEqual(self.served_tree(), history.tree())

    def test_counters_quotas_containers_and_ttls_keep_working(self):
        history = History()
        history.snapshot()
        for path, data, owner in [
                ("/q", b"", 0), ("/q/a", b"12", 0), ("/q/b", b"", 0), ("/box", b"", CONTAINER),
                ("/box/a", b"", 0), ("/aged", b"", TTL + 1), ("/zookeeper/quota/q", b"", 0),
                ("/zookeeper/quota/q/zookeeper_limits", b"count=-1,bytes=-1=;countHardLimit=3", 0),
                ("/zookeeper/quota/q/zookeeper_stats", b"count=0,bytes=0", 0)]:
            history.log(history.create(path, data, owner=owner))
        history.log(history.delete("/q/b"))
        history.save(self.source)
        self.imported()
        with self.server({"tree.reap_interval": "100ms"}) as server:
            client = wire.Wire.open(server.address)
            self.assertEqual(client.call(wire.create("/q/n", flags=2)).value, "/q/n0000000002")
            self.assertEqual(client.call(wire.create("/q/more")).err, -125)
            client.call(wire.delete("/box/a"))
            wait_until(lambda: all(client.call(wire.exists(path)).err == -101
                                   for path in ("/box", "/aged")), "the reaper")

    def test_a_torn_last_entry_is_dropped(self):
        history = busy_history()
        expected = history.tree()
        history.log(history.create("/torn", b"B" * 30))
        entry = len(log_entry(history.logs[-1][history.zxid]))
        for missing, padding in [(1, 0), (1, 4096), (50, 4096), (entry - 7, 0)]:
            with self.subTest(missing=missing, padding=padding):
                self.clear()
                history.save(self.source)
                log = self.newest("log")
                log.write_bytes(log.read_bytes()[:-4096 - missing] + bytes(padding))
                self.assertIn("the last entry is incomplete", self.imported()["stderr"])
                self.assertEqual(self.served_tree(), expected)

    def test_no_changed_bit_of_the_log_goes_unnoticed(self):
        history = busy_history((3, 4))
        history.save(self.source)
        log, start, offsets = self.newest("log"), len(LOG_HEADER), []
        choose = random.Random(SEED)
        for number, transaction in enumerate(history.logs[-1].values(), 1):
            size = len(log_entry(transaction))
            offsets.append((start, choose.randrange(size)))
            if number in (1, len(history.logs[-1])):
                offsets += [(start, byte) for byte in (*range(12), size - 1)]
            start += size
        for start, byte in offsets[:20] + offsets[-20:]:
            flip(log, start + byte)
            self.assertIn(f"{log}, offset {start}: ", self.refusal(), f"byte {byte}")
            flip(log, start + byte)

    def test_missing_transactions_are_refused(self):
        history = busy_history()
        log = history.logs[-1]
        first, second = list(log)[:2]
        history.save(self.source)
        self.newest("log").unlink()
        self.assertIn("the end of the log is missing", self.refusal())
        history.save(self.source)
        with open(self.newest("log"), "r+b") as file:
            file.seek(len(LOG_HEADER))
            file.write(bytes(len(log_entry(log[first]))))
        self.assertIn("offset 16: the entry is missing or incomplete", self.refusal())
        del log[second]
        history.save(self.source)
        self.assertIn(f"between {first:#x} and {second + 1:#x} are missing", self.refusal())

    def test_an_older_snapshot_replaces_a_corrupt_one_only_if_nothing_is_lost(self):
        history = busy_history()
        for suffix in ("", ".gz", ".snappy"):
            with self.subTest(suffix):
                self.clear()
                folder = history.save(self.source, suffix=suffix)
                snapshot = self.newest("snapshot")
                flip(snapshot, snapshot.stat().st_size // 2)
                self.assertIn(f"warning: {snapshot}, offset ", self.imported()["stderr"])
                self.assertEqual(self.served_tree(), history.tree())
                shutil.rmtree(self.target)
                (self.source / "troupe-imported").unlink()
                for log in history.logs[-2:]:
                    (folder / f"log.{min(log):x}").unlink()
                    self.assertRegex(self.refusal(), f"{snapshot}, offset .* cannot replace")

    def test_a_wrong_digest_is_refused_unless_the_operator_accepts_it(self):
        history = busy_history()
        history.nodes["/last"].data = b"never logged"
        history.open_session()
        history.save(self.source)
        self.assertRegex(self.refusal(), r"log\.\w+, offset \d+: .* match ZooKeeper's digest")
        self.assertEqual(self.imported("--ignore-digest")["digest"], "not verified")

    def test_mistakes_of_the_operator(self):
        self.assertIn("holds no ZooKeeper data", self.refusal())
        history = busy_history(epoch=2)
        history.save(self.source, self.home / "logs")
        self.assertIn("holds no transaction log", self.refusal())
        self.assertIn("does not exist", self.refusal("--log-dir", self.home / "typo"))
        history.save(self.source)
        self.assertIn("holds transaction logs", self.refusal("--log-dir", self.home / "logs"))
        with open(self.newest("log"), "ab"):
            self.assertIn("stop ZooKeeper first", self.refusal())
        (self.source / "myid").write_bytes(b"\xef\xbb\xbf7 \r\n")
        self.source /= "version-2"
        summary = self.imported()
        self.assertEqual((summary["server"], summary["mode"]), ("7", "ensemble"))
        before = contents(self.target)
        self.assertIn("already holds the data", self.run_import().stderr)
        self.assertEqual(contents(self.target), before)

    def test_an_export_of_encrypted_data_imports_to_the_same_tree(self):
        history = busy_history(epoch=3)
        history.save(self.source)
        key = self.home / "key"
        key.write_text(os.urandom(32).hex())
        self.imported("--standalone", "--encryption-key-file", key)
        self.assertNotIn(b"/last", b"".join(contents(self.target).values()))
        export = ("export", self.target, "--encryption-key-file", key, "--zookeeper")
        with self.server({"log.encryption_key_file": key}) as server:
            client = wire.Wire.open(server.address)
            client.call(wire.create("/later", b"x"))
            expected = read_tree(client)
            self.assertEqual(expected["/later"][1].czxid >> 32, 4)
            self.assertEqual(self.troupe(*export, self.home / "back").returncode, 1)
        self.assertIn("already holds ZooKeeper's data", self.troupe(*export, self.source).stderr)
        self.source = self.home / "back"
        self.assertIn("--encryption-key-file",
                      self.troupe("export", self.target, "--zookeeper", self.source).stderr)
        self.assertIn("is not encrypted", self.troupe(*export, self.source).stderr)
        self.assertEqual((self.source / "version-2" / "currentEpoch").read_text(), "4")
        shutil.rmtree(self.target)
        self.assertEqual(self.imported("--standalone", "--allow-missing-log")["digest"], "verified")
        self.assertEqual(self.served_tree(), expected)

    def stop_amid_a_session_end(self):
        """Leaves a directory whose log ends with the mark of an ending session."""
        with self.server() as server:
            client = wire.Wire.open(server.address)
            for batch in range(11):
                client.call(wire.multi(*(wire.create(f"/e{batch}-{number}", flags=1)
                                         for number in range(1000))))
            client.close()
        lines = self.troupe("inspect", self.target, "--transactions").stdout.splitlines()
        mark = next(int(line.split()[0], 16) for line in lines if "timeout_ms=-1" in line)
        found = False
        for segment in sorted(self.target.glob("log/*.log")):
            content = segment.read_bytes()
            start = content.find(struct.pack("<QQI", int(segment.stem, 16), mark + 1, 2))
            if found:
                segment.unlink()
            elif start >= 0:
                segment.write_bytes(content[:start - 8])
                found = True
        for name in ("clean", "tail"):
            (self.target / name).unlink()
        summary = json.loads(self.troupe("inspect", self.target, "--json").stdout)
        self.assertEqual(summary["last_zxid"], hex(mark))
        return summary

    def test_an_export_completes_the_end_of_a_session(self):
        before = self.stop_amid_a_session_end()
        self.troupe("export", self.target, "--zookeeper", self.source)
        shutil.rmtree(self.target)
        after = self.imported("--allow-missing-log")
        self.assertEqual((int(after["sessions"]), int(after["znodes"]), after["digest"]),
                         (before["sessions"] - 1, before["znodes"] - 11_000, "verified"))


class FirstStart(ImportCase):

    def test_access_control_refuses_zookeepers_guessable_password(self):
        history = History()
        history.snapshot()
        session = history.open_session()
        history.save(self.source)
        port = free_port()
        server = self.importing_server({"native.listen": f"127.0.0.1:{port}"}).start()
        self.assertFalse(resume(server.address, session).expired)
        Access({1: (port, None)}).enable()
        self.assertTrue(resume(server.address, session).expired)

    def test_only_imported_sessions_have_zookeepers_password(self):
        history = History()
        history.snapshot()
        kept, silent = history.open_session(), history.open_session(1000)
        for session in (kept, silent):
            history.log(history.create(f"/{session:x}", owner=session), session)
        history.save(self.source)
        server = self.importing_server({"log.snapshot_transactions": 2}).start()
        self.assertTrue(resume(server.address, kept, b"x" * 16).expired)
        client, new = resume(server.address, kept), wire.Wire.open(server.address)
        wait_until(lambda: client.call(wire.set_data("/", b"x" * 1000)) and
                   len(list(self.target.glob("snapshots/*.snapshot"))) > 1, "a newer snapshot")
        server.stop()
        server.start()
        self.assertEqual(server.log_tail(200).count("import_finished"), 1)
        self.assertTrue(resume(server.address, new.session_id).expired)
        self.assertFalse(resume(server.address, new.session_id, new.password).expired)
        client = resume(server.address, kept)
        wait_until(lambda: client.call(wire.exists(f"/{silent:x}")).err, "one session's expiry")
        self.assertEqual(set(read_tree(client)), {"/", f"/{kept:x}"})
        self.assertTrue(resume(server.address, silent).expired)

        # A restore ends all sessions, also those with ZooKeeper's passwords.
        server.stop()
        backup, self.target = max(self.target.glob("snapshots/*.snapshot")), self.home / "restored"
        done = self.troupe("backup", "restore", backup, "--data-dir", self.target)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(resume(self.server().start().address, kept).expired)

    def test_a_start_after_zookeeper_has_run_again_is_refused(self):
        history = busy_history()
        folder = history.save(self.source)
        self.importing_server().start().stop()
        (folder / "snapshot.0").unlink()
        self.importing_server().start().stop()
        history.log(history.create("/again"))
        history.save(self.source)
        self.assertIn("ZooKeeper has probably run since", self.start_error())
        shutil.rmtree(self.target)
        with self.importing_server() as server:
            self.assertEqual(read_tree(wire.Wire.open(server.address)), history.tree())

    def test_a_lost_directory_does_not_bring_old_data_back(self):
        folder = busy_history().save(self.source)
        self.importing_server().start().stop()
        shutil.rmtree(self.target)
        self.assertIn("was imported before", self.start_error())
        shutil.rmtree(folder)
        self.assertIn("would serve an empty tree", self.start_error())
        (self.source / "troupe-imported").unlink()
        self.assertEqual(list(self.served_tree({"node.zookeeper_data_dir": self.source, **EMPTY})),
                         ["/"])

    def test_a_forgotten_log_directory_does_not_bring_an_old_snapshot_back(self):
        history = History()
        history.log(history.create("/old"))
        history.snapshot()
        history.log(history.create("/new"))
        history.save(self.source, self.home / "logs")
        self.importing_server({"node.zookeeper_log_dir": self.home / "logs"}).start().stop()
        # As when zoo.cfg loses its dataLogDir.
        former, self.target = self.target, self.source / "troupe"
        self.assertIn(f"holds no data, but {former} does", self.start_error())
        shutil.rmtree(former)
        self.assertIn("was imported before", self.start_error())

    def test_a_member_does_not_become_a_single_server_by_accident(self):
        history = busy_history(epoch=5)
        history.save(self.source)
        (self.source / "myid").write_text("1\n")
        self.assertIn("configured to run alone", self.start_error())
        (self.source / "myid").unlink()
        self.assertEqual(self.served_tree({"node.zookeeper_data_dir": self.source}), history.tree())

    def test_an_added_log_directory_does_not_hide_the_data(self):
        moved, self.target = self.target, self.source / "troupe"
        with self.importing_server(EMPTY) as server:
            wire.Wire.open(server.address).call(wire.create("/kept"))
        previous, self.target = self.target, moved
        self.assertIn(f"holds no data, but {previous} does", self.start_error())
        previous.rename(moved)
        self.assertIn("/kept", self.served_tree({"node.zookeeper_data_dir": self.source}))

    def test_a_server_that_expects_data_does_not_start_empty(self):
        with self.assertRaisesRegex(servers.ServerError, "has_data is true, but .* is none in"):
            self.importing_server({"node.zookeeper_has_data": "true"}).start()
        with self.assertRaisesRegex(servers.ServerError, "has_data is true, but .* holds no data"):
            self.served_tree({"node.zookeeper_has_data": "true"})

    def test_the_first_start_checks_the_source_of_an_offline_import(self):
        history = busy_history()
        history.save(self.source)
        self.imported()
        history.log(history.create("/later"))
        history.save(self.source)
        with self.assertRaisesRegex(servers.ServerError, "ZooKeeper has probably run since"):
            self.server().start()
        shutil.rmtree(self.target)
        self.imported()
        self.assertEqual(self.served_tree(), history.tree())
        done = self.troupe("import", self.source, "--data-dir", self.home / "again")
        self.assertEqual(done.returncode, 1)
        self.assertIn("was imported before", done.stderr)

    def test_a_mistyped_directory_is_refused_unless_an_empty_start_is_stated(self):
        busy_history().save(self.source)
        mistyped = {"node.zookeeper_data_dir": f"{self.source}s"}
        with self.assertRaisesRegex(servers.ServerError, f"none in {self.source}s/version-2"):
            self.server(mistyped).start()
        with self.server({**mistyped, **EMPTY}) as server:
            self.assertRegex(server.log_tail(200), "warning import_warning .*starts empty")

    def test_an_interrupted_import_is_repeated_and_never_served(self):
        history = busy_history()
        history.save(self.source)
        self.imported()
        (self.target / "identity").rename(self.target / "creating")
        with self.assertRaisesRegex(servers.ServerError, "identity is missing"):
            self.server().start()
        self.assertEqual(self.served_tree({"node.zookeeper_data_dir": self.source}), history.tree())

    def test_sighup_and_sigusr2_wait_for_the_end_of_the_import(self):
        history = busy_history()
        pipe = history.save(self.source) / "acceptedEpoch"
        os.mkfifo(pipe)
        server = self.importing_server()
        server.spawn()
        with open(pipe, "w", encoding="ascii") as epoch:  # The import is reading this file now.
            pipe.unlink()
            server.process.send_signal(signal.SIGHUP)
            server.process.send_signal(signal.SIGUSR2)
            epoch.write("0")
        server.wait_for_service(time.monotonic() + servers.START_DEADLINE_S)
        self.assertEqual(read_tree(wire.Wire.open(server.address)), history.tree())
        for event in ("warning reload_not_supported", "info status component="):
            wait_until(lambda event=event: event in server.log(), event)

    def test_the_frozen_import_opens(self):
        shutil.copytree(FROZEN / "zookeeper", self.source)
        shutil.copytree(FROZEN / "troupe", self.target)
        with self.importing_server() as server:
            client = resume(server.address, 0x0100_4321_0000_0001)
            self.assertEqual(client.call(wire.get_ephemerals("/")).value, {"ephemerals": ["/lock"]})


class Members(unittest.TestCase):
    """Three members whose ZooKeeper servers stopped at different zxids."""

    def setUp(self):
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.folder = pathlib.Path(self.ensemble.folder)
        file = self.ensemble.files[1]
        file.write_text(file.read_text().replace(
            "\nnode:\n", '\nnode:\n  zookeeper_data_dir: "zookeeper-${node.id}"\n'))
        self.history = busy_history((3, 4), epoch=5)
        self.session = self.history.open_session()

    def variant(self, writes, epoch=5):
        history = copy.deepcopy(self.history)
        history.epoch = epoch
        for number in range(writes):
            history.log(history.create(f"/extra-{number}"))
        return history

    def start(self, histories):
        for number, history in histories.items():
            history.save(self.folder / f"zookeeper-{number}")
            self.ensemble.start(number)
        self.ensemble.wait()

    def reconnect(self, number, seen):
        """Resumes the session as a client that has seen zxid `seen`. Like a real client, it tries
        again while the member has not applied that much and therefore closes the connection."""
        def attempt():
            with contextlib.suppress(wire.Closed):
                return wire.Wire.open(self.ensemble.address(number), 20_000, self.session, seen,
                                      password=password_of(self.session))
            return None
        return wait_until(attempt, f"the session at member {number}")

    def assert_all_serve(self, history):
        for number in self.ensemble.running:
            # ZooKeeper's replies carry the start of its epoch, even if the epoch has no write.
            client = self.reconnect(number, seen=history.epoch << 32)
            self.assertEqual(read_tree(client), history.tree())
            self.assertGreater(client.last_zxid, history.epoch << 32)
            self.assertNotRegex(self.ensemble.log_path(number).read_text(), " error ")

    def test_equal_members_need_no_snapshot_and_a_late_one_loses_its_uncommitted_writes(self):
        twin = self.variant(0)
        twin.snapshot()  # The files differ, the trees do not.
        self.start({1: self.history, 2: twin})
        self.assertNotIn("snapshot_received", self.ensemble.tails())
        self.start({3: self.variant(3)})
        self.assert_all_serve(self.history)

    def test_the_newest_of_a_quorum_wins(self):
        newest = self.variant(3)
        deposed = copy.deepcopy(newest)
        newest.epoch = deposed.epoch = self.history.epoch = 6
        deposed.log(deposed.create("/uncommitted"))
        self.start({1: newest, 2: self.history})
        self.start({3: deposed})
        self.assert_all_serve(newest)

    def test_a_quorum_forms_with_a_deposed_leader_that_has_a_higher_zxid(self):
        newest = self.variant(0, epoch=6)
        self.start({1: newest, 2: self.variant(3)})
        self.assert_all_serve(newest)
        self.ensemble.end(2)
        self.ensemble.start(2)
        self.ensemble.wait()
        self.assert_all_serve(newest)

    def test_an_emptied_member_gets_the_imported_sessions_from_the_leader(self):
        self.start(dict.fromkeys((1, 2, 3), self.history))
        self.ensemble.end(1, signal.SIGTERM)
        shutil.rmtree(self.folder / "data" / "ensemble-3" / "1")
        self.ensemble.start(1)
        self.assertEqual(self.ensemble.wait_for_end(1), 1)
        shutil.rmtree(self.folder / "zookeeper-1" / "version-2")
        self.ensemble.start_all()
        self.assert_all_serve(self.history)

    def test_an_ensemble_that_never_had_a_write(self):
        empty = History(epoch=2)
        empty.snapshot()
        self.ensemble.settings.append("node.zookeeper_allow_missing_log=true")
        self.start({1: empty, 2: empty})
        client = wire.Wire.open(self.ensemble.address(1))
        self.assertEqual(client.call(wire.create("/first")).zxid >> 32, 3)


if __name__ == "__main__":
    main()
