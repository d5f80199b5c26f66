#!/usr/bin/python3
"""An ensemble of the real release 0.7.0, whose operator tries to skip 0.8.0."""

import os
import re
import signal
import subprocess
import unittest

from support.case import main
from support.ensemble import Ensemble
from support.release import MIN_LEVEL, PROGRAM_LEVEL, marked_level
from support.restores import HistoryCase
from support.servers import troupe_program, wait_until

OLDER_PROGRAM = os.environ.get("TROUPE_OLDER_PROGRAM", "")
ADVICE = "upgrade it to 0.8.0 first, or stop all members once"


@unittest.skipUnless(OLDER_PROGRAM, "TROUPE_OLDER_PROGRAM names no program of release 0.7.0; "
                                    "run ./dev check upgrade 0.7.0")
class OlderPeer(HistoryCase):

    def setUp(self) -> None:
        self.assertIn("0.7.0", subprocess.check_output([OLDER_PROGRAM, "version"], text=True))
        self.members: Ensemble = self.stopped_ensemble()
        file = self.members.files[1]  # The older program may lack the recipes.
        file.write_text(re.sub(r"(?m)^(plugins:|.*recipe\.).*\n", "", file.read_text()))
        self.members.programs = dict.fromkeys(self.members.ports, OLDER_PROGRAM)
        self.members.start_all()
        self.ensemble_id(self.members)
        self.create(self.members.address(1), range(3))
        self.members.wait_until_durable()

    def restart(self, number: int, program: str) -> None:
        self.assertEqual(self.members.end(number, signal.SIGTERM), 0)
        self.members.programs[number] = program
        self.members.start(number)

    def expect_refusal(self, new: int, old: int) -> None:
        self.wait_for_log(self.members, new, ADVICE)
        self.wait_for_log(self.members, old, "peer_refused_this_server")

    def await_level(self, level: int, *numbers: int) -> None:
        wait_until(lambda: all(marked_level(self.directory(self.members, number)) == level
                               for number in numbers), f"level {level}")

    def test_the_older_majority_serves_and_the_refused_upgrade_can_be_undone(self) -> None:
        self.restart(1, troupe_program())
        self.members.wait(2, 3)
        self.expect_refusal(new=1, old=2)
        self.create(self.members.address(2), range(3, 6))
        self.assertIsNone(self.members.mode(1))

        self.restart(1, OLDER_PROGRAM)
        self.members.wait()
        self.assertEqual(self.created(self.members.address(1)), list(range(6)))

    def test_the_newer_majority_serves_and_the_refused_member_joins_after_its_upgrade(self) -> None:
        for number in (1, 2):
            self.restart(number, troupe_program())
        self.members.wait(1, 2)
        self.expect_refusal(new=2, old=3)
        self.create(self.members.address(1), range(3, 6))
        self.await_level(MIN_LEVEL, 1, 2)
        wait_until(lambda: self.members.mode(3) is None, "the older member to stop serving")

        self.restart(3, troupe_program())
        self.members.wait()
        self.assertEqual(self.created(self.members.address(3)), list(range(6)))
        self.await_level(PROGRAM_LEVEL, 1, 2, 3)


if __name__ == "__main__":
    main()
