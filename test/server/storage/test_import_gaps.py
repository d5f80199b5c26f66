#!/usr/bin/python3
"""Imports and exports of files that are valid, but may lack writes."""

import copy
import json
import pathlib
import re
import shutil
import signal

from support import servers, wire
from support.case import main
from support.ensemble import Ensemble
from support.import_case import ImportCase, contents
from support.migrate import Site, findings
from support.zookeeper_files import History, read_tree

ALLOW = "node.zookeeper_allow_missing_log=true"


def forty_writes(epoch=0, snapshot_at=33):
    """Returns the whole history, and the tree of its newest snapshot."""
    history = History(epoch=epoch)
    history.snapshot()
    for number in range(40):
        if number == snapshot_at:
            history.snapshot()
            in_snapshot = history.tree()
        history.log(history.create(f"/w{number}"))
    return history, in_snapshot


def empty_logs(log_dir):
    for log in log_dir.glob("version-2/log.*"):
        log.unlink()


class MissingLog(ImportCase):

    def site(self, history):
        site = Site(self.home / "site")
        self.addCleanup(site.stop)
        site.configure()
        history.save(site.data_dir, site.log_dir)
        site.program = [servers.troupe_program(), "run", site.config]
        return site

    def assert_start_is_refused(self, site):
        before = site.files()
        with self.assertRaisesRegex(servers.ServerError, f"no transaction log.*--set {ALLOW}"):
            site.start()
        errors = findings(site.migrate("--check", code=1), "error")
        self.assertIn("no transaction log", errors["import_refused"]["message"])
        self.assertEqual(site.files(), before)

    def test_a_zoo_cfg_without_its_log_directory_starts_only_after_the_correction(self):
        history, _ = forty_writes()
        site = self.site(history)
        site.config.write_text(re.sub("dataLogDir=.*\n", "", site.config.read_text()))
        self.assert_start_is_refused(site)
        site.configure()
        self.assertEqual(read_tree(wire.Wire.open(site.start().address)), history.tree())

    def test_an_empty_log_directory_needs_the_override_at_the_first_start_only(self):
        history, in_snapshot = forty_writes()
        site = self.site(history)
        empty_logs(site.log_dir)
        self.assert_start_is_refused(site)
        site.migrate("--check", "--set", ALLOW)
        for override in (["--set", ALLOW], []):
            site.program[3:] = override
            self.assertEqual(read_tree(wire.Wire.open(site.start().address)), in_snapshot)
            site.stop()
        self.assertRegex(site.log(), r"warning import_warning .*after \S+snapshot\.21 are missing")

    def test_the_command_refuses_any_number_of_snapshots_without_a_log(self):
        logs = self.home / "logs"
        for snapshot_at, purge in ((33, False), (33, True), (0, False)):
            with self.subTest(snapshot_at=snapshot_at, purge=purge):
                self.clear()
                history, in_snapshot = forty_writes(epoch=1, snapshot_at=snapshot_at)
                folder = history.save(self.source, logs)
                if purge:
                    (folder / "snapshot.0").unlink()
                empty_logs(logs)
                for flags in ((), ("--log-dir", self.source), ("--log-dir", logs)):
                    self.assertRegex(self.refusal(*flags), "no transaction log.*--allow-missing")
                summary = self.imported("--standalone", "--allow-missing-log")
                self.assertRegex(summary["stderr"], "warning: .* no transaction log")
                self.assertEqual(self.served_tree(), in_snapshot)

    def test_3_4_without_a_snapshot_does_not_start_empty(self):
        history = History((3, 4))
        history.log(history.create("/only-in-the-log"))
        history.save(self.source, self.home / "logs")
        self.assertIn("ZooKeeper has left no snapshot", self.start_error())

    def test_a_log_directory_that_ends_before_the_snapshot_is_refused(self):
        history = History()
        history.snapshot()
        history.log(history.create("/old"))
        history.save(self.source, self.home / "former")
        history.log(history.create("/snapshot"))
        history.snapshot()
        history.log(history.create("/new"))
        history.save(self.source, self.home / "logs")
        former = ("--log-dir", self.home / "former")
        self.assertRegex(self.refusal(*former), r"ends with 0x1, before \S+snapshot\.2,")
        self.assertEqual(self.imported(*former, "--allow-missing-log")["zxid"], "0x2")

    def test_a_log_that_ends_with_the_snapshot_needs_no_override(self):
        history = History(epoch=1)
        history.log(history.create("/a"))
        history.epoch, history.zxid = 2, 2 << 32  # A new leader names its snapshot by its epoch.
        history.snapshot()
        history.save(self.source)
        self.assertNotIn("warning", self.imported()["stderr"])


class LateFirstEpoch(ImportCase):
    """ZooKeeper 3.4 writes no snapshot at its start."""

    def test_an_ensemble_that_was_restarted_before_its_first_write(self):
        history = History((3, 4), epoch=2)
        history.write_randomly(200)
        folder = history.save(self.source)
        self.assertEqual({path.name for path in folder.iterdir()},
                         {"log.200000001", "currentEpoch", "acceptedEpoch"})
        self.assertEqual(self.served_tree({"node.zookeeper_data_dir": self.source}), history.tree())
        shutil.rmtree(self.target)
        (self.source / "troupe-imported").unlink()
        self.assertNotIn("warning", self.imported()["stderr"])
        shutil.rmtree(self.target)
        folder.rename(self.home / "version-2")  # As when dataDir is wrong, and dataLogDir is right.
        self.assertIn("0x0 and 0x200000001 are missing", self.refusal("--log-dir", self.home))

    def test_a_removed_first_epoch_is_noticed(self):
        first = History((3, 4), epoch=1)
        first.log(first.create("/lost"))
        first.epoch, first.logs = 2, [{}]
        for change, path, *data in (("create", "/sibling"), ("create", "/lost/child"),
                                    ("set_data", "/lost", b""), ("set_acl", "/lost", ()),
                                    ("delete", "/lost")):
            with self.subTest(change=change, path=path):
                self.clear()
                history = copy.deepcopy(first)
                history.log(getattr(history, change)(path, *data))
                history.save(self.source)
                self.assertIn(f"its change of {path} depends on earlier writes", self.refusal())


class Members(ImportCase):

    def setUp(self):
        super().setUp()
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.folder = pathlib.Path(self.ensemble.folder)

    def test_a_member_without_its_log_cannot_win_and_rejoins_as_advised(self):
        history, _ = forty_writes(epoch=5)
        self.ensemble.settings.append("node.zookeeper_data_dir=zookeeper-${node.id}")
        self.ensemble.settings.append("node.zookeeper_log_dir=zookeeper-${node.id}")
        for number in (1, 2, 3):
            history.epoch = 6 if number == 3 else 5
            folder = history.save(self.folder / f"zookeeper-{number}")
        empty_logs(folder.parent)
        self.ensemble.start(3)
        self.assertEqual(self.ensemble.wait_for_end(3), 1)
        self.assertIn("move its version-2 directories away", self.ensemble.log_path(3).read_text())
        shutil.rmtree(folder)
        self.ensemble.start_all()
        self.assertEqual(read_tree(wire.Wire.open(self.ensemble.address(3))), history.tree())

    def test_the_export_of_a_lagging_follower_warns_and_replaces_no_other(self):
        self.ensemble.start_all()
        leader = self.ensemble.leader()
        follower = leader % 3 + 1
        self.ensemble.end(follower, signal.SIGTERM)
        wire.Wire.open(self.ensemble.address(leader)).ok(wire.create("/missed"))
        for number in self.ensemble.running:
            self.ensemble.end(number, signal.SIGTERM)
        positions = {}
        for number in (follower, leader):
            directory = self.ensemble.members[number].data_dir
            found = json.loads(self.troupe("inspect", directory, "--json").stdout)
            positions[number] = (found["epoch"], int(found["last_zxid"], 16))
            done = self.troupe("export", directory, "--zookeeper", self.home / str(number))
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stderr, f"warning: .* ends in epoch {found['epoch']} with zxid "
                                          f"{found['last_zxid']}. .* lacks committed writes")
        self.assertLess(positions[follower], positions[leader])

        before = contents(self.home)
        done = self.troupe("export", self.ensemble.members[follower].data_dir,
                           "--zookeeper", self.home / str(leader))
        self.assertEqual((done.returncode, contents(self.home)), (1, before))


class SingleServer(ImportCase):

    def test_an_export_has_no_warning(self):
        with self.server() as server:
            wire.Wire.open(server.address).ok(wire.create("/a"))
        done = self.troupe("export", self.target, "--zookeeper", self.source)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertNotIn("warning", done.stderr)


if __name__ == "__main__":
    main()
