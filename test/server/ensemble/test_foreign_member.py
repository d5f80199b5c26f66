#!/usr/bin/python3
"""A member of another ensemble is refused, and neither side loses data."""

import shutil
import signal

from support.accidents import TRIMMED_LOG, AccidentCase
from support.case import main

OURS, THEIRS = list(range(20)), list(range(1000, 1300))


class ForeignMember(AccidentCase):

    def setUp(self):
        self.production = self.ensemble(TRIMMED_LOG)
        self.create(self.production.address(1), OURS)
        self.our_id = self.ensemble_id(self.production)

    def outgrow(self, staging):
        """Gives `staging` a higher epoch than production and a trimmed log, and stops it."""
        for _ in range(4):
            leader = staging.wait()
            staging.end(leader, signal.SIGTERM)
            staging.start_all()
        self.create(staging.address(3), THEIRS)
        their_id = self.ensemble_id(staging)
        self.stop(staging)
        return their_id

    @staticmethod
    def stop(ensemble):
        for number in ensemble.running:
            ensemble.end(number, signal.SIGTERM)

    def swap_directories(self, staging):
        ours, theirs = self.directory(self.production, 3), self.directory(staging, 3)
        spare = ours.with_name("spare")
        ours.rename(spare)
        theirs.rename(ours)
        spare.rename(theirs)

    def force_election(self):
        """Restarts the leader of members 1 and 2, while the foreign member 3 runs."""
        leader = self.production.wait(1, 2)
        self.production.end(leader, signal.SIGTERM)
        self.production.start(leader)
        self.production.wait(1, 2)

    def check_refusal(self, ensemble, number, their_id):
        line = self.wait_for_log(ensemble, number, "belongs to ensemble")
        self.assertIn(self.our_id, line)
        self.assertIn(their_id, line)

    def test_member_started_with_our_peers(self):
        staging = self.ensemble(TRIMMED_LOG)
        their_id = self.outgrow(staging)
        self.assertNotEqual(their_id, self.our_id)
        self.production.end(3, signal.SIGTERM)
        own_file, staging.files[3] = staging.files[3], self.production.files[3]
        staging.start(3)
        self.check_refusal(staging, 3, their_id)
        self.check_refusal(self.production, 1, their_id)
        self.force_election()
        self.assertIsNone(staging.mode(3))
        self.assertEqual(self.created(self.production.address(1)), OURS)
        staging.end(3, signal.SIGTERM)
        staging.files[3] = own_file
        staging.start_all()
        self.assertEqual(self.created(staging.address(3)), THEIRS)

    def test_directory_from_before_ensemble_ids(self):
        staging = self.ensemble(TRIMMED_LOG)
        self.outgrow(staging)
        (self.directory(staging, 3) / "ensemble").unlink()
        self.production.end(3, signal.SIGTERM)
        self.swap_directories(staging)
        self.production.start(3)
        self.check_refusal(self.production, 3, "has data but no ensemble id")
        self.force_election()
        self.assertEqual(self.created(self.production.address(2)), OURS)
        # The advice in the message works.
        self.production.end(3)
        shutil.rmtree(self.directory(self.production, 3))
        self.production.start_all()
        self.assertEqual(self.ensemble_id(self.production), self.our_id)

    def check_origin_is_refused(self, edit_id_files):
        staging = self.ensemble(TRIMMED_LOG)
        self.outgrow(staging)
        self.stop(self.production)
        self.swap_directories(staging)
        edit_id_files([self.directory(self.production, n) / "ensemble" for n in (1, 2, 3)])
        for number in (3, 1, 2):
            self.production.start(number)
        self.wait_for_log(self.production, 3, "histories have different origins")
        self.production.wait(1, 2)
        self.assertEqual(self.created(self.production.address(1)), OURS)

    def test_neither_ensemble_has_an_id_yet(self):
        self.check_origin_is_refused(lambda files: [file.unlink() for file in files])

    def test_id_file_copied_to_a_foreign_directory(self):
        self.check_origin_is_refused(lambda files: shutil.copy(files[0], files[2]))

    def copy_of_production(self):
        """Returns a stopped ensemble with copies of production's directories."""
        staging = self.ensemble(TRIMMED_LOG)
        self.stop(staging)
        self.stop(self.production)
        for number in staging.ports:
            shutil.rmtree(self.directory(staging, number))
            shutil.copytree(self.directory(self.production, number),
                            self.directory(staging, number))
        self.production.start_all()
        return staging

    def test_ensemble_restored_from_our_backup_has_its_own_id(self):
        staging = self.copy_of_production()
        for number in (1, 2):
            shutil.rmtree(self.directory(staging, number))
        with self.single({"node.id": "3", "node.data_dir": str(self.directory(staging, 3)),
                          "broadcast.leave_ensemble": "true"}):
            pass
        staging.start_all()
        self.assertEqual(self.created(staging.address(1)), OURS)
        self.assertNotEqual(self.ensemble_id(staging), self.our_id)

    def test_clone_with_our_id_cannot_destroy_our_history(self):
        staging = self.copy_of_production()
        self.create(self.production.address(1), [20])
        self.assertEqual(self.created(self.production.address(3)), OURS + [20])
        staging.start_all()
        self.assertEqual(self.outgrow(staging), self.our_id)
        self.production.end(3, signal.SIGTERM)
        self.swap_directories(staging)
        # The clone's member now joins an ensemble whose leader has a newer history than its own.
        for _ in range(6):
            self.force_election()
        self.create(self.production.address(1), range(21, 321))
        self.force_election()
        self.production.start_all()
        self.assertEqual(self.created(self.production.address(3)), list(range(321)))
        kept = self.directory(self.production, 3) / "replaced"
        self.assertIn("replaced", self.wait_for_log(self.production, 3, "kept_in="))
        with self.single({"node.id": "3", "node.data_dir": str(kept)}) as server:
            self.assertEqual(self.created(server.address), OURS + THEIRS)

    def test_corrupt_id_file_stops_the_start(self):
        self.production.end(3)
        file = self.directory(self.production, 3) / "ensemble"
        file.write_text("troupe-ensemble 1\n")
        self.production.start(3)
        self.assertEqual(self.production.wait_for_end(3), 1)
        self.wait_for_log(self.production, 3, "Copy the file from another member")
        shutil.copy(self.directory(self.production, 1) / "ensemble", file)
        self.production.start_all()


if __name__ == "__main__":
    main()
