#!/usr/bin/python3
"""Python, curl and Curator share one lock on three members while the leader is killed."""

import pathlib
import shutil
import tempfile
import unittest

from support import servers
from support.case import main
from support.contest import ALL_DONE_S, EXAMPLE, Contest
from support.curator import CURATOR, compile_java, curator_installed
from support.ensemble import Ensemble
from support.python_package import PACKAGE, troupe

LOCK = "/locks/shared"


@unittest.skipUnless(curator_installed() and shutil.which("curl"),
                     "libcurator-recipes-java, javac or curl is not installed")
class MixedHttpLocks(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        compile_java(EXAMPLE / "CuratorTurns.java", self.folder)
        # On a busy machine, no session may expire during an election.
        self.ensemble = Ensemble("mixed-lock/mixed-lock.yaml", ["sessions.timeout.min=20s"])
        self.addCleanup(self.ensemble.remove)
        leader = self.ensemble.start_all()
        # The HTTP clients start on the leader, so the first kill also takes their member.
        members = sorted(self.ensemble.running, key=lambda number: number != leader)
        self.urls = ",".join(f"http://127.0.0.1:{self.ensemble.http(one).port}" for one in members)

    def command(self, make):
        return {"curator": [servers.JAVA, *servers.JVM_FLAGS,
                            "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
                            "-cp", f"{CURATOR}:{self.folder}", "CuratorTurns", self.ensemble.hosts],
                "python": ["env", f"PYTHONPATH={PACKAGE}", "/usr/bin/python3", "-B",
                           EXAMPLE / "python_turns.py", self.urls],
                "curl": [EXAMPLE / "curl_turns.sh", self.urls]}[make]

    def assert_no_two_holders(self, writes):
        """Each `begin` is followed by the same holder's `end`, and the tokens grow."""
        begins, ends = writes[0::2], writes[1::2]
        for begin, end in zip(begins, ends):
            self.assertEqual((begin[0], end), ("begin", ("end", *begin[1:])))
        tokens = [token for _, _, token, _, _ in begins]
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_the_leader_is_killed_during_each_clients_turn(self):
        observer = self.enterContext(troupe.connect(self.urls))
        contest = Contest(self, LOCK, [(make, "mutex") for make in ("python", "curl", "curator")],
                          turns=10**9)
        store = contest.store

        def wait_for_queue():
            servers.wait_until(lambda: len(observer.children(LOCK)) == 3 or contest.overtaken(),
                               "the other two clients to queue", ALL_DONE_S)
        try:
            for name in contest.processes:
                store.hold(name)
                wait_for_queue()
                self.ensemble.end(self.ensemble.wait())
                self.ensemble.start_all()
                wait_for_queue()
                store.let_go()
            self.ensemble.end(self.ensemble.wait())  # This kill hits a hand-off.
            self.ensemble.wait()
            for name in contest.processes:
                store.hold(name)  # Every client still gets its turn.
                store.let_go()
        finally:
            contest.end()
            for log in self.folder.glob("*.err"):
                print(log.read_text(), end="")
        self.assertEqual(contest.fenced(), [])
        self.assert_no_two_holders(store.writes)


if __name__ == "__main__":
    main()
