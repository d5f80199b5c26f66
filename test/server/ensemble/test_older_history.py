#!/usr/bin/python3
"""No mistake around a restore, a recovery or a migration serves an older or empty tree."""

import copy
import pathlib
import re
import shutil
import signal

from support import wire
from support.case import main
from support.ensemble import Ensemble
from support.restores import HistoryCase
from support.servers import wait_until
from support.zookeeper_files import History

SECRET = "peers.secret=the-same-secret-for-both-ensembles"


class Restores(HistoryCase):

    def test_one_restored_member_does_not_roll_the_ensemble_back(self):
        ensemble = self.ensemble()
        self.restore(ensemble, 1, self.outdated_backup(ensemble))
        ensemble.start(1)
        for number in (1, 2, 3):
            reason = self.alarm(ensemble, number, "from a backup")
            self.assertRegex(reason, r"server 1 (\(this server\) )?was restored at 2\d{3}-")
            self.assertEqual(set(re.findall(r"stop server (\d)", reason)), {"1"})
        ensemble.wait(2, 3)
        self.assertEqual(ensemble.http(3).get("/health/ready")[0], 200)

        # The operator empties a healthy member anyway, and restarts the restored one with it.
        self.empty(ensemble, 2)
        ensemble.end(1)
        offsets = {n: len(ensemble.log_path(n).read_text()) for n in (1, 2)}
        for number in offsets:
            ensemble.start(number)
        for number, offset in offsets.items():
            self.alarm(ensemble, number, "Leave the data of server 3 as it is")
            self.assert_never_served(ensemble, number, offset)

        # Member 3 still has every write.
        self.empty(ensemble, 1)
        ensemble.end(3)
        with self.single({"node.id": 3, "broadcast.leave_ensemble": "true"},
                         data_dir=self.directory(ensemble, 3)):
            pass
        ensemble.start_all()
        self.assertEqual(self.created(ensemble.address(2)), list(range(6)))

    def test_a_blocked_member_does_not_serve_its_backup_read_only(self):
        ensemble = self.stopped_ensemble(["clients.read_only_mode=true",
                                          "clients.max_leader_wait=100ms"])
        ensemble.start_all()
        self.restore(ensemble, 1, self.outdated_backup(ensemble))
        ensemble.start(1)
        self.alarm(ensemble, 1, "from a backup")
        # Member 3 loses its quorum later than member 1, and shows that the mode has had its time.
        ensemble.end(2)
        self.wait_for_log(ensemble, 3, "read_only_started")
        self.assertIsNone(ensemble.mode(1))

    def test_empty_voters_wait_for_the_data_of_an_observer(self):
        ensemble = Ensemble("observers.yaml")
        self.addCleanup(ensemble.remove)
        ensemble.start_all()
        self.create(ensemble.address(4), range(3))
        ensemble.wait_until_durable()
        for number in (1, 2, 3):
            self.empty(ensemble, number)
        offsets = {n: len(ensemble.log_path(n).read_text()) for n in (1, 2, 3)}
        for number in offsets:
            ensemble.start(number)
        for number, offset in offsets.items():
            self.alarm(ensemble, number, "no reachable voter has data, but the observer")
            self.assert_never_served(ensemble, number, offset)

    def test_a_voter_that_never_joined_does_not_side_with_the_backup(self):
        ensemble = self.stopped_ensemble()
        with self.single({"node.id": 3}, data_dir=self.directory(ensemble, 3)):
            pass
        for number in (1, 3):
            ensemble.start(number)
        ensemble.wait()
        self.restore(ensemble, 1, self.outdated_backup(ensemble))
        for number in (1, 2):
            ensemble.start(number)
        self.alarm(ensemble, 2, "server 1 was restored")
        self.assert_never_served(ensemble, 2)

    def test_a_backup_on_all_members_gets_advice_that_leads_to_a_leader(self):
        ensemble = self.ensemble()
        backup = self.outdated_backup(ensemble)
        for number in (1, 2, 3):
            self.restore(ensemble, number, backup)
        for number in (1, 2, 3):
            ensemble.start(number)
        self.alarm(ensemble, 1, "To keep the data of server 1")
        for number in (2, 3):
            self.alarm(ensemble, number, f"To keep the data of server 1, stop server {number}")
        for number in (2, 3):
            self.empty(ensemble, number)
        ensemble.start_all()
        self.assertEqual(self.created(ensemble.address(3)), list(range(3)))
        wait_until(lambda: ensemble.http(1).answers("/health"), "the end of the alarm")

    def test_a_restore_with_supersede_stops_the_old_members(self):
        ensemble = self.ensemble([SECRET])
        old_id = self.ensemble_id(ensemble)
        self.restore(ensemble, 1, self.outdated_backup(ensemble), "--supersede", old_id)
        ensemble.start(1)
        for number in (2, 3):
            self.assertEqual(ensemble.wait_for_end(number), 1)
            self.empty(ensemble, number)
        ensemble.start_all()
        self.assertEqual(self.created(ensemble.address(3)), list(range(3)))

    def test_an_empty_start_beside_data_is_refused(self):
        above = self.single().start()
        self.create(above.address, range(3))
        above.stop()
        below = self.single(data_dir=above.data_dir / "data")
        self.assertIn(f"holds no data, but {above.data_dir}", self.refusal(below))
        parent = self.single(data_dir=above.data_dir.parent)
        self.assertIn(f"holds no data, but {above.data_dir} does", self.refusal(parent))
        self.single(data_dir=above.data_dir.with_name("sibling")).start()
        self.assertEqual(self.created(above.start().address), list(range(3)))


class Recoveries(HistoryCase):
    """Member 3 survives. The old members still reach it, but it dials only the new ones."""

    def recover(self, settings, supersede):
        """Returns the new ensemble and the old one, whose two lost members have just booted."""
        old = self.ensemble(settings)
        self.old_id = self.ensemble_id(old)
        self.create(old.address(3), range(3))
        old.wait_until_durable()
        for number in (1, 2, 3):
            old.end(number)
        new = self.stopped_ensemble(settings)
        file = new.files[1]
        file.write_text(file.read_text().replace(f':{new.peers[3][1]}"', f':{old.peers[3][1]}"'))
        shutil.move(self.directory(old, 3), self.directory(new, 3))
        alone = self.single({"node.id": 3}, data_dir=self.directory(new, 3))
        if supersede:
            alone.arguments = ["--supersede", "0123456789abcdef"]
            self.assertIn(f"comes from ensemble {self.old_id}", self.refusal(alone))
            alone.arguments = ["--supersede", self.old_id]
        else:
            alone.arguments = ["--set", "broadcast.leave_ensemble=true"]
        self.assertEqual(alone.start().stop(), 0)
        new.start_all()
        for number in (1, 2):
            old.start(number)
        return new, old

    def test_both_sides_raise_an_alarm(self):
        new, old = self.recover([SECRET], supersede=False)
        for ensemble, number in ((old, 1), (old, 2), (new, 3)):
            self.assertIn(f"from ensemble {self.old_id}",
                          self.alarm(ensemble, number, "was recovered at"))
        old.wait()
        self.assertEqual(self.created(new.address(1)), list(range(3)))

    def test_superseded_members_stop_and_stay_stopped(self):
        new, old = self.recover([SECRET], supersede=True)
        for number in (1, 2):
            self.assertEqual(old.wait_for_end(number), 1)
            self.wait_for_log(old, number, f"It supersedes ensemble {self.old_id}")
        self.wait_for_log(new, 3, "The older ensemble was superseded")
        self.assertEqual(self.created(new.address(3)), list(range(3)))
        new.end(3)
        old.start(1)
        self.assertEqual(old.wait_for_end(1), 1)
        self.wait_for_log(old, 1, "that another one has superseded")

    def test_supersede_skips_the_epochs_that_the_lost_members_may_have_used(self):
        new, _ = self.recover([SECRET], supersede=True)
        link = self.connect(new.address(3))
        link.ok(wire.create("/token"))
        self.assertGreater(link.last_zxid >> 32, 10_000)

    def test_an_unauthenticated_peer_stops_no_member(self):
        _, old = self.recover([], supersede=True)
        self.alarm(old, 1, "The older ensemble was superseded")
        old.wait()

    def test_the_flag_needs_an_id_and_a_single_server(self):
        file = self.stopped_ensemble().files[1]
        self.assertIn("16 hexadecimal digits",
                      self.troupe("run", file, "--supersede", "none", code=2))
        ensemble = self.stopped_ensemble()
        member = ensemble.members[1]
        member.arguments = ["--supersede", "0123456789abcdef"]
        member.spawn()
        self.addCleanup(member.stop)
        self.assertEqual(member.process.wait(30), 2)
        self.assertIn("needs the deployment file of a single server", member.log_tail())


class Migrations(HistoryCase):
    """The directories of zoo.cfg: Troupe's data is in `troupe` inside the log directory."""

    def setUp(self):
        self.members = self.stopped_ensemble()
        self.folder = pathlib.Path(self.members.folder)
        self.template = self.members.files[1].read_text()
        self.history = History(epoch=5)
        self.history.snapshot()
        self.history.log(self.history.create("/all"))
        self.use_log_dir("logs")

    def use_log_dir(self, name):
        log_dir = f"{self.folder}/{name}-${{node.id}}"
        self.members.files[1].write_text(re.sub(
            r'  data_dir: ".*"', f'  data_dir: "{log_dir}/troupe"\n  zookeeper_log_dir: "{log_dir}"'
            '\n  zookeeper_data_dir: "zookeeper-${node.id}"', self.template))

    def migrate(self, history, numbers):
        for number in numbers:
            history.save(self.folder / f"zookeeper-{number}", self.folder / f"logs-{number}")
            self.members.start(number)
        self.members.wait(*numbers)

    def stop(self):
        for number in self.members.running:
            self.members.end(number, signal.SIGTERM)

    def finish_migration(self):
        self.migrate(self.history, (1, 2, 3))
        self.create(self.members.address(1), range(3))
        self.stop()
        for files in list(self.folder.glob("*/version-2")):
            shutil.rmtree(files)

    def assert_refused(self, number, text):
        self.members.start(number)
        self.assertEqual(self.members.wait_for_end(number), 1)
        self.wait_for_log(self.members, number, text)

    def test_a_changed_log_directory_is_refused(self):
        self.finish_migration()
        self.use_log_dir("other")
        for number in (1, 2, 3):
            (self.folder / f"other-{number}").mkdir()
            self.assert_refused(number, f"but {self.folder}/logs-{number}/troupe does")
            shutil.copytree(self.folder / f"logs-{number}/troupe",
                            self.folder / f"other-{number}/troupe")
        self.members.start_all()
        self.assertEqual(self.created(self.members.address(2)), list(range(3)))
        self.stop()
        self.use_log_dir("logs")
        self.assert_refused(1, "is an older copy of")

    def test_missing_log_disks_do_not_found_an_empty_ensemble(self):
        self.finish_migration()
        for number in (1, 2, 3):
            (self.folder / f"logs-{number}").rename(self.folder / f"disk-{number}")
        self.assert_refused(1, "Mount the disk")
        for number in (1, 2, 3):
            (self.folder / f"logs-{number}").mkdir()  # An empty mount point.
            self.members.start(number)
        for number in (1, 2, 3):
            self.alarm(self.members, number, "would serve an empty tree")
            self.assertIsNone(self.members.mode(number))
        # Two disks come back, and the third member gets the data from their leader.
        for number in (1, 2):
            self.members.end(number)
            shutil.rmtree(self.folder / f"logs-{number}")
            (self.folder / f"disk-{number}").rename(self.folder / f"logs-{number}")
        self.members.start_all()
        self.assertEqual(self.created(self.members.address(3)), list(range(3)))

    def test_a_missing_data_directory_does_not_found_an_empty_ensemble(self):
        self.members.settings.append("node.zookeeper_has_data=true")
        for number in (1, 2, 3):
            self.members.start(number)
        for number in (1, 2, 3):
            self.alarm(self.members, number, "would serve an empty tree")
            self.assert_never_served(self.members, number)

    def test_members_expect_data_without_a_zookeeper_directory(self):
        self.members.files[1].write_text(self.template)
        self.test_a_missing_data_directory_does_not_found_an_empty_ensemble()
        self.stop()
        self.members.settings.remove("node.zookeeper_has_data=true")
        self.members.start_all()
        self.create(self.members.address(1), range(3))

    def test_members_that_import_again_do_not_outvote_the_later_data(self):
        self.migrate(self.history, (1, 2, 3))
        self.ensemble_id(self.members)
        self.create(self.members.address(1), range(3))
        for number in (2, 3):
            self.members.end(number)
            shutil.rmtree(self.folder / f"logs-{number}/troupe")
            (self.folder / f"zookeeper-{number}/troupe-imported").unlink()
        offsets = {n: len(self.members.log_path(n).read_text()) for n in (2, 3)}
        for number in offsets:
            self.members.start(number)
        for number, offset in offsets.items():
            self.alarm(self.members, number, "Leave the data of server 1 as it is")
            self.assert_never_served(self.members, number, offset)

    def test_a_leftover_directory_does_not_replace_a_second_import(self):
        for _ in range(3):  # Each election raises the epoch. Without member 2 there is no id.
            self.migrate(self.history, (1, 3))
            self.stop()
        (self.folder / "logs-3/troupe/origin").unlink(missing_ok=True)  # As in release 0.2.0.
        later = copy.deepcopy(self.history)
        later.epoch = 6
        later.log(later.create("/later"))
        shutil.rmtree(self.folder / "logs-1/troupe")
        later.save(self.folder / "zookeeper-1", self.folder / "logs-1")
        for number in (3, 1):
            self.members.start(number)
        self.alarm(self.members, 3, "The data of server 3 is left over")
        self.assertIsNone(self.members.mode(3))
        self.members.end(3)
        later.save(self.folder / "zookeeper-2", self.folder / "logs-2")
        for name in ("logs-3/troupe", "logs-3/version-2", "zookeeper-3/version-2"):
            shutil.rmtree(self.folder / name)
        self.members.start_all()
        self.connect(self.members.address(3)).ok(wire.exists("/later"))


if __name__ == "__main__":
    main()
