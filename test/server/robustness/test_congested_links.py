#!/usr/bin/python3
"""A lock never has two holders when the delay of a member's link grows to several seconds.

Delayed messages keep arriving, even after a cut, so silence does not warn that member in time.
"""

import contextlib
import dataclasses

from support import network, trial, wire
from support.case import Worker, main
from support.holders import CommandHolder, PythonHolder
from support.link_case import DEADLINE_S, MAX_SESSION_S, POLL_S, LinkCase
from support.servers import wait_until


@dataclasses.dataclass(frozen=True)
class Timing:
    settings: tuple
    session_s: float
    delay_s: float  # Longer than the extra time of the sessions at a member that is cut off.


SHORT = Timing((*trial.SETTINGS, "sessions.tick=100ms", "clients.max_leader_wait=500ms"), 3, 4)
DEFAULT = Timing((), 4, 10)


class CongestedCase(LinkCase):

    timing = SHORT

    def setUp(self):
        self.prepare(self.timing.settings)
        self.network.keep_tcp_flowing()
        self.start()

    def check(self, scenario, role, direction):
        """Repeats a follower's scenario if a pause of the machine has started an election."""
        for _ in range(3):
            self.wait_until_ready()
            leader = self.ensemble.wait()
            self.elections = self.count_logged("election_begins")
            if role == "leader":  # The other members replace it.
                scenario(leader, direction)
                return
            if scenario(self.others(leader)[0], direction):
                return
        self.fail("the congestion has started an election in each attempt")

    def had_election(self):
        return self.count_logged("election_begins") > self.elections

    def wait_for_cause(self, member):
        """Returns whether the member has explained why it does not serve."""
        with contextlib.suppress(AssertionError):
            wait_until(lambda: self.lacks_proof(member) or self.had_election(), "the cause",
                       10, POLL_S)
        return self.lacks_proof(member)

    def start_rival(self, holder, member):
        """The worker's value says whether the holder still had the lock when the rival got it."""
        def take_over():
            type(holder)(self, self.ensemble, member, holder.lock, MAX_SESSION_S)
            return holder.holds()
        rival = Worker(take_over)
        wait_until(lambda: self.count_claims(member, holder) == 2 or not rival.is_alive(),
                   f"a rival for {holder.lock}", DEADLINE_S, POLL_S)
        return rival

    @contextlib.contextmanager
    def cut_off(self, member):
        pairs = [pair for other in self.others(member)
                 for pair in ((member, other), (other, member))]
        for pair in pairs:
            self.network.cut(*pair)
        try:
            yield
        finally:
            for pair in pairs:
                self.network.heal(*pair)

    def congest_and_cut(self, member, direction):
        holders = self.hold_locks(member, self.timing.session_s, (CommandHolder, PythonHolder))
        rivals = {holder.lock: self.start_rival(holder, self.others(member)[0])
                  for holder in holders}
        with self.network.congest(member, direction, self.timing.delay_s) as congestion:
            congestion.wait_for_delay()
            has_shown_cause, had_election = self.wait_for_cause(member), self.had_election()
            congestion.stop()
            with self.cut_off(member):
                shared = [lock for lock, rival in rivals.items() if rival.finish(DEADLINE_S)]
        self.assertEqual(shared, [], "these locks had two holders")
        self.assertTrue(has_shown_cause or had_election, f"member {member} has shown no cause")
        self.wait_until_ready()
        self.assertEqual(self.lost_locks(self.hold_locks(member, MAX_SESSION_S)), [])
        return not had_election

    def congest_and_drain(self, member, direction):
        holders = self.hold_locks(member, MAX_SESSION_S)
        reader = wire.Wire.open(self.ensemble.address(member), MAX_SESSION_S * 1000)
        self.addCleanup(reader.drop)
        with self.network.congest(member, direction, self.timing.delay_s) as congestion:
            congestion.wait_for_delay()
            self.assertTrue(self.wait_for_cause(member) or self.had_election(),
                            f"member {member} has shown no cause")
            if self.had_election():
                return False
            self.read_until_closed(reader)
            recoveries = self.count_logged("quorum_proven", member)
            congestion.stop()
            wait_until(lambda: self.count_logged("quorum_proven", member) > recoveries
                       or self.had_election(), "quorum_proven", DEADLINE_S, POLL_S)
            self.assertEqual(self.lost_locks(holders), [])
            return not self.had_election()


class Congested(CongestedCase):

    def test_into_the_leader_and_then_cut(self):
        self.check(self.congest_and_cut, "leader", "in")

    def test_into_a_follower_and_then_cut(self):
        self.check(self.congest_and_cut, "follower", "in")

    def test_out_of_the_leader_and_then_cut(self):
        self.check(self.congest_and_cut, "leader", "out")

    def test_out_of_a_follower_and_then_drained(self):
        self.check(self.congest_and_drain, "follower", "out")


class OtherCombinations(CongestedCase):

    def test_out_of_a_follower_and_then_cut(self):
        self.check(self.congest_and_cut, "follower", "out")

    def test_into_a_follower_and_then_drained(self):
        self.check(self.congest_and_drain, "follower", "in")


class DefaultTimeouts(Congested):

    timing = DEFAULT

    def test_a_slow_link_is_not_logged_as_a_wrong_clock(self):
        def lag_behind(member, direction):
            def seems_ahead():
                return int(self.ensemble.facts(member, "tree")["clock_skew_ms"]) > 7000
            with self.network.congest(member, direction, self.timing.delay_s):
                wait_until(lambda: seems_ahead() or self.had_election(), "a lagging time",
                           DEADLINE_S, POLL_S)
                if self.had_election():
                    return False
            self.wait_until_ready()
            self.assertEqual(self.count_logged("clock_skewed"), 0)
            return True
        self.check(lag_behind, "follower", "in")


if __name__ == "__main__":
    network.enter()
    main()
