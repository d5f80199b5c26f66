#!/usr/bin/python3
"""Members are upgraded one by one: from 0.1.0, and under load from the previous release."""

import itertools
import os
import re
import signal
import socket
import sys
import unittest

from support import servers
from support.accidents import AccidentCase
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.recipe_load import Caller, RecipeLoad, expect_same_result

# The first bytes that member 3 of release 0.1.0 sends to member 1.
OLD_HELLO = servers.ROOT / "test" / "frozen" / "peer" / "hello-3-to-1-0.1.0.bin"
HELLO, REFUSAL = 1, 4
OLD_PROGRAM = os.environ.get("TROUPE_OLD_PROGRAM")
PREVIOUS_PROGRAM = os.environ.get("TROUPE_PREVIOUS_PROGRAM")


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


@unittest.skipUnless(PREVIOUS_PROGRAM, "./dev upgrade-test runs this case")
class UpgradeUnderLoad(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=[f"native.super_digest={servers.SUPER_DIGEST}"])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.programs = dict.fromkeys(self.ensemble.ports, PREVIOUS_PROGRAM)
        self.ensemble.start_all()
        self.in_session, self.sessionless = Caller(self.ensemble), Caller(self.ensemble)
        self.sessionless.headers = {}
        self.keys = itertools.count(1)

    def lead(self, number):
        def leads():
            if self.ensemble.wait() == number:
                return True
            admin = Api(self.ensemble.http(number).port).as_user("super:test")
            response = admin.post("/members/transfer-leader", {"id": number})
            self.assertIn(response.status, (200, 409, 503, 504), response.body)
            return False
        servers.wait_until(leads, f"member {number} to lead", 30, 0.1)

    def upgrade(self, number):
        self.assertEqual(self.ensemble.end(number, signal.SIGTERM), 0)
        self.ensemble.programs[number] = servers.troupe_program()
        self.ensemble.start_all()

    def crash(self, number):
        self.ensemble.end(number)
        self.ensemble.wait()
        self.ensemble.start_all()

    def keyed_calls(self):
        """Yields calls to the tree and to both kinds of recipe, whose second run would differ."""
        create = {"op": "create", "path": "/keyed-", "sequential": True}
        yield self.in_session, ("/txn", {"operations": [create]}, next(self.keys))
        for caller in (self.in_session, self.sessionless):
            run = {"job": "keyed", "key": str(next(self.keys))}
            for method, body in (("queues/put", {"queue": "keyed", "data": "x"}),
                                 ("queues/take", {"queue": "keyed", "visibility_ms": 600_000}),
                                 ("sync/add", {"name": "keyed"}),
                                 ("tasks/start_run", run)):
                yield caller, (f"/recipes/{method}", body, next(self.keys))

    def take_step(self, load, action, number):
        """Calls from before the step are retried after it, through every member."""
        print(f"step: {action.__name__} {number}", file=sys.stderr)
        calls = [(caller, request, caller.post(*request)) for caller, request in self.keyed_calls()]
        action(number)
        load.advance()
        for (caller, request, first), _ in itertools.product(calls, self.ensemble.ports):
            expect_same_result(caller.post(*request), first, request[0])

    def test_every_call_takes_effect_once(self):
        self.sessionless.post("/recipes/tasks/define_job", {
            "job": {"name": "keyed", "tasks": [{"name": "t", "labels": ["absent"]}]}})
        self.lead(3)
        steps = [(self.upgrade, 1), (self.lead, 1), (self.lead, 2), (self.lead, 1),
                 (self.crash, 1),  # Only old members can succeed this leader.
                 (self.upgrade, 2), (self.lead, 2), (self.lead, 3),
                 (self.upgrade, 3), (self.lead, 3)]
        try:
            with RecipeLoad(self.ensemble) as load:
                load.advance()
                for step in steps:
                    self.take_step(load, *step)
            self.assertEqual(self.ensemble.ended(), [])
        except Exception:
            print(self.ensemble.tails(), file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
