#!/usr/bin/python3
"""An ensemble of release 0.1.0 gains an ensemble id while its members are upgraded one by one."""

import os
import re
import signal
import socket
import unittest

from support import servers
from support.accidents import AccidentCase
from support.case import main
from support.ensemble import Ensemble

# The first bytes that member 3 of release 0.1.0 sends to member 1.
OLD_HELLO = servers.ROOT / "test" / "frozen" / "peer" / "hello-3-to-1-0.1.0.bin"
HELLO, REFUSAL = 1, 4
OLD_PROGRAM = os.environ.get("TROUPE_OLD_PROGRAM")


class RollingUpgrade(AccidentCase):

    @staticmethod
    def answer_to_old_hello(ensemble):
        """Returns the kind of the first frame with which member 1 answers."""
        with socket.create_connection(ensemble.peers[1], timeout=20) as link:
            link.sendall(OLD_HELLO.read_bytes())
            with link.makefile("rb") as stream:
                return stream.read(16)[12]

    def test_old_member_is_accepted_until_all_have_the_id(self):
        ensemble = self.ensemble()
        self.create(ensemble.address(1), range(10))
        for number in ensemble.running:
            ensemble.end(number, signal.SIGTERM)
        for number in ensemble.ports:
            (self.directory(ensemble, number) / "ensemble").unlink(missing_ok=True)
        ensemble.start(1)
        ensemble.start(2)
        ensemble.wait()
        self.assertEqual(ensemble.facts(1, "broadcast")["ensemble_id"], "none")
        self.assertEqual(self.answer_to_old_hello(ensemble), HELLO)
        ensemble.start_all()
        self.ensemble_id(ensemble)
        self.assertEqual(self.answer_to_old_hello(ensemble), REFUSAL)
        self.assertEqual(self.created(ensemble.address(3)), list(range(10)))

    @unittest.skipUnless(OLD_PROGRAM, "TROUPE_OLD_PROGRAM does not name the program of 0.1.0")
    def test_upgrade_and_rollback_with_the_old_program(self):
        for leader_first in (False, True):
            with self.subTest(leader_first=leader_first):
                self.upgrade_and_roll_back(leader_first)

    def upgrade_and_roll_back(self, leader_first):
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        file = ensemble.files[1]
        file.write_text(re.sub(r"(?m)^(plugins:|.*recipe\.).*\n|, api: true", "", file.read_text()))
        new_program = ensemble.programs[1]
        ensemble.programs = dict.fromkeys(ensemble.ports, OLD_PROGRAM)
        leader = ensemble.start_all()
        order = sorted(ensemble.ports, key=lambda number: (number == leader) != leader_first)
        for step, number in enumerate(order):
            ensemble.end(number, signal.SIGTERM)
            ensemble.programs[number] = new_program
            ensemble.start_all()
            self.create(ensemble.address(number), [step])
        self.ensemble_id(ensemble)
        # The first old member is refused. With the second one, the old release has the quorum.
        for number in order:
            ensemble.end(number, signal.SIGTERM)
            ensemble.programs[number] = OLD_PROGRAM
            ensemble.start(number)
        ensemble.wait()
        for number in ensemble.ports:
            self.assertEqual(self.created(ensemble.address(number)), [0, 1, 2])


if __name__ == "__main__":
    main()
