#!/usr/bin/python3
"""The load generator at a follower, beside kazoo's clients, while things happen to the other members: its connections stay,
and nothing that it asked for is refused or lost."""

import unittest

from support.case import main
from support.generator import LOCKS, PACED, PIPELINED, WHY_NOT, beside
from support.trial import Trial, rounds


@unittest.skipIf(WHY_NOT, WHY_NOT)
class Verified(Trial):

    def go_on(self, fault, *workloads):
        """While this happens to one after the other."""
        for _ in range(rounds(1)):
            with beside(self, *workloads) as others:
                for victim in others:
                    fault(victim)
                    self.load.wait_for_progress()
        self.check()

    def test_while_others_are_killed(self):
        self.go_on(self.kill, PIPELINED, LOCKS)

    def test_while_others_are_stopped(self):
        self.go_on(self.pause, PACED, LOCKS)

    def test_while_others_are_restarted(self):
        self.go_on(self.restart, PACED, LOCKS)


if __name__ == "__main__":
    main()
