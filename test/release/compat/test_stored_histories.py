#!/usr/bin/python3
"""The current program reads the history files of release 0.3.0, and keeps the names of 0.8.0."""

import contextlib
import shutil
import unittest

from support import interfaces
from support.case import main
from support.import_case import ImportCase
from support.release import FROZEN_0_3, expected_of, missing_names
from support.restores import HistoryCase
from support.secure import run_troupe
from support.servers import troupe_program, wait_until

HISTORY = FROZEN_0_3 / "history"
CONTEXT = expected_of(FROZEN_0_3, "context")


class Members(HistoryCase):

    def with_directories(self, *names):
        """Each name ends in its member's id."""
        ensemble = self.stopped_ensemble(["peers.secret=the-secret-of-the-frozen-members"])
        for name in names:
            shutil.copytree(HISTORY / name, self.directory(ensemble, int(name[-1])))
        return ensemble

    @staticmethod
    def top_znodes(ensemble, number):
        listed = run_troupe("--server", f"127.0.0.1:{ensemble.native_ports[number]}", "ls", "/")
        return set(listed.stdout.split()) - {"troupe", "zookeeper"}

    def test_members_keep_their_ensemble_and_its_metrics(self):
        def missing():
            return missing_names("metrics", interfaces.metrics(ensemble.http(leader)))

        ensemble = self.with_directories("member-2", "member-3")
        leader = ensemble.start_all()
        self.assertEqual(self.ensemble_id(ensemble), CONTEXT["ensemble_id"])
        self.assertEqual(self.top_znodes(ensemble, leader), {"saved", "later"})
        with contextlib.suppress(AssertionError):  # The comparison below names what is missing.
            wait_until(lambda: not missing(), "the metrics of the leader's recipes", poll_s=0.1)
        self.assertEqual(missing(), set())

    def test_a_restore_supersedes_the_old_members(self):
        ensemble = self.with_directories("restored-1", "member-2", "superseded-3")
        for number in (3, 2, 1):
            ensemble.start(number)
        for number, text in ((3, "that another one has superseded"),
                             (2, f"It supersedes ensemble {CONTEXT['ensemble_id']}")):
            self.assertEqual(ensemble.wait_for_end(number), 1)
            self.wait_for_log(ensemble, number, text)
        for number in (2, 3):
            self.empty(ensemble, number)
        self.assertEqual(self.top_znodes(ensemble, ensemble.start_all()), {"saved"})


class Import(ImportCase):

    def setUp(self):
        super().setUp()
        shutil.copytree(HISTORY / "import", self.home, dirs_exist_ok=True)
        for file in (self.source / "troupe-location", self.target / "import-source"):
            file.write_text(file.read_text().replace(CONTEXT["import_directory"], str(self.home)))

    def test_an_empty_directory_is_refused_for_the_recorded_one(self):
        recorded, self.target = self.target, self.home / "empty"
        self.assertIn(str(recorded), self.start_error())

    def test_the_imported_directory_serves(self):
        self.server().start()
        wait_until(lambda: not (self.target / "import-source").exists(), "the end of the import")


class Names(unittest.TestCase):

    def test_commands_flags_and_options_remain(self):
        self.assertEqual(missing_names("commands", interfaces.commands(troupe_program())), set())
        self.assertEqual(missing_names("options", interfaces.options(troupe_program())), set())


if __name__ == "__main__":
    main()
