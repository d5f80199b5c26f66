#!/usr/bin/python3
"""Runs that release 0.4.0 started, failed or was repairing finish across a rolling upgrade."""

import signal
import unittest

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.old_runs import STORIES, Player
from support.recipe_load import Caller
from support.release import PREVIOUS_PROGRAM, PROGRAM_LEVEL, SUPER_USER, make_leader, upgrades_from


@upgrades_from("0.4.0")
class RunUpgrade(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=[SUPER_USER])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.programs = dict.fromkeys(self.ensemble.ports, PREVIOUS_PROGRAM)
        self.ensemble.start_all()
        self.caller = Caller(self.ensemble)
        self.player = Player(self.call, "w")

    def call(self, method, **fields):
        return self.caller.call(f"tasks/{method}", **fields)

    def upgrade(self, number):
        self.ensemble.end(number, signal.SIGTERM)
        self.ensemble.programs[number] = servers.troupe_program()
        self.ensemble.start_all()

    def upgrade_the_rest(self):
        self.upgrade(2)
        self.upgrade(3)
        servers.wait_until(
            lambda: self.ensemble.facts(1, "tree")["feature_level"] == str(PROGRAM_LEVEL),
            "the new feature level", 30)

    def test_runs_finish_in_order_at_each_stage(self):
        for key in ("mixed", "handed-back", "upgraded"):
            self.player.begin(key)
        self.upgrade(1)
        make_leader(self.ensemble, 1)
        # An old leader would accept the outcome of the outdated attempt in `publishing`.
        steps_done = dict.fromkeys(STORIES, 1) | {"publishing": 2}
        for job, story in STORIES.items():
            self.player.finish(job, "mixed")
            self.player.play(job, "handed-back", story.after[:steps_done[job]])
        make_leader(self.ensemble, 2)
        for job in STORIES:
            self.player.finish(job, "handed-back", steps_done[job])
        self.upgrade_the_rest()
        for job in STORIES:
            self.player.finish(job, "upgraded")

    def test_runs_take_turns_once_no_old_member_can_lead(self):
        def start(key):
            self.call("start_run", job="solo", key=key)

        def is_blocked(key):
            task, = self.call("describe_run", job="solo", run=f"k-{key}")["tasks"]
            return task["state"] == "blocked"

        self.call("define_job", job={"name": "solo", "overlap": "forbid", "tasks": [{"name": "t"}]})
        start("old")
        self.upgrade(1)
        make_leader(self.ensemble, 1)
        start("mixed")
        self.assertFalse(is_blocked("mixed"))
        self.upgrade_the_rest()
        start("new")
        for key in ("mixed", "old"):
            self.assertTrue(is_blocked("new"))
            self.player.play("solo", key, ["ok t:"])
        servers.wait_until(lambda: not is_blocked("new"), "the turn of the waiting run")
        self.player.play("solo", "new", ["ok t:"])


if __name__ == "__main__":
    main()
