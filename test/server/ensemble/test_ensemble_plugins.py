#!/usr/bin/python3
"""Members of one ensemble that do not have the same plugins, or one that hangs."""

import concurrent.futures
import os
import re
import signal
import subprocess
import unittest

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.servers import wait_until

DEADLINE_S = 60


class Plugins(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble("mixed-lock/mixed-lock.yaml")
        self.addCleanup(self.ensemble.remove)
        self.shipped = self.ensemble.files[1]

    def changed(self, pattern, instead):
        """Another deployment file than the one that all begin with."""
        text, found = re.subn(pattern, instead, self.shipped.read_text(), flags=re.MULTILINE)
        self.assertGreater(found, 0)
        file = self.shipped.with_name("changed.yaml")
        file.write_text(text)
        return file

    def lock(self, *members, path="/locks/a"):
        """Runs a command under a lock, through these members; exit code and what went wrong."""
        address = ",".join(f"127.0.0.1:{self.ensemble.native_ports[one]}" for one in members)
        done = subprocess.run([servers.troupe_program(), "lock", path, "--", "true"],
                              env={**os.environ, "TROUPE_SERVER": address}, capture_output=True,
                              text=True, timeout=DEADLINE_S, check=False)
        return done.returncode, done.stderr

    def test_a_member_without_its_plugin(self):
        """It cannot be elected, because it does not start; the others go on without it."""
        victim = self.ensemble.start_all()
        self.ensemble.end(victim)
        self.ensemble.files[victim] = self.changed(r"^plugins:.*", "plugins: [ { path: gone.so } ]")
        self.ensemble.start(victim)
        self.assertEqual(self.ensemble.wait_for_end(victim), 2)
        self.assertRegex(self.ensemble.log_path(victim).read_text(), r"cannot open plugin .*gone\.so")
        self.assertEqual(self.lock(self.ensemble.wait()), (0, ""))

    def without_recipes(self):
        return self.changed(r"^(plugins:|.*type: recipe\.).*\n", "")

    def test_a_tie_breaker_hands_over(self):
        """It wins each election by its id. A call waits for the handover."""
        self.ensemble.files[3] = self.without_recipes()
        self.ensemble.start_all()
        self.assertEqual(self.lock(1), (0, ""))
        first = self.ensemble.wait()
        self.ensemble.wait_until_durable()
        self.ensemble.end(first, signal.SIGTERM)
        self.assertEqual(self.lock(3 - first), (0, ""))
        self.assertEqual(self.ensemble.wait(), 3 - first)
        self.assertIn("recipe_handover", self.ensemble.log_path(3).read_text())

    def test_a_leader_stays_if_no_voter_has_all_recipes(self):
        other = self.changed(r"mount: /locks\b", "mount: /other")
        self.ensemble.files.update({2: other, 3: other})
        leader = self.ensemble.start_all()
        self.assertNotEqual(leader, 1)  # 2 and 3 prefer each other
        code, why = self.lock(1)
        self.assertEqual(code, 3, why)
        self.assertIn("no recipe is mounted at /locks on the leader", why)
        self.assertIn("leads without the recipe at /locks", self.ensemble.http(1).get("/health")[2])
        wait_until(lambda: "recipe_missing" in self.ensemble.log_path(leader).read_text(),
                   "a line for the operator")

    def lock_and_restart(self, path):
        """Like `lock`, while members that end are started again; and who these were."""
        ended = []

        def restart():
            for number in self.ensemble.ended():
                self.assertEqual(self.ensemble.wait_for_end(number), -signal.SIGABRT)
                ended.append(number)
                self.ensemble.start(number)

        with concurrent.futures.ThreadPoolExecutor(1) as beside:
            outcome = beside.submit(self.lock, 1, 2, 3, path=path)
            wait_until(lambda: restart() or (ended and outcome.done()), "the end of the call",
                       DEADLINE_S)
        return *outcome.result(), ended

    def test_a_call_that_hangs_ends_one_member(self):
        """The client makes it again at the next leader, which has the notice."""
        hanging = self.changed(r"^plugins:[\s\S]*", lambda rest: (
            re.sub(r"(?m)^(plugins:|.*type: recipe\.).*\n", "", rest[0])
            .replace("tree.znode", "tree.znode, decision_watchdog: 300ms") +
            "  handler: { type: recipe.hanging, mount: /handler, watchdog: 300ms }\n"
            "  decision: { type: recipe.hanging, mount: /decision }\n"
            f"plugins: [ {{ path: {os.environ['HANGING_PLUGIN']} }} ]\n"))
        self.ensemble.files.update({1: hanging, 2: hanging, 3: hanging})
        self.ensemble.start_all()
        for mount, event in (("/handler", "recipe_hangs"), ("/decision", "decision_hangs")):
            code, why, ended = self.lock_and_restart(mount + "/a")
            self.assertNotEqual(code, 0)
            # A client of the member that has ended cannot know what its first attempt did.
            self.assertRegex(why, "QUARANTINED|may have taken effect.* refused with quarantined")
            self.assertEqual(len(ended), 1)
            for number in ended:
                self.assertRegex(self.ensemble.log_path(number).read_text(),
                                 f"{event} .*{mount}.*acquire .*stored=yes")
            self.ensemble.wait()


if __name__ == "__main__":
    main()
