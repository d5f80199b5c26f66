#!/usr/bin/python3
"""Members that need a proof of a quorum work beside those of a release that has no such proof."""

from support import network, servers, wire
from support.case import main
from support.link_case import DEADLINE_S, MAX_SESSION_S, POLL_S, LinkCase
from support.release import PREVIOUS_PROGRAM, SUPER_USER, upgrades_from
from support.secure import run_troupe
from support.servers import wait_until

LEADER = 3
SESSION_S = 4
DELAY_S = 6  # Longer than a proof lasts.


class Mixed:
    """The cases for each choice of `old_members`. All timeouts have their defaults."""

    def setUp(self):
        self.prepare([SUPER_USER])
        self.network.keep_tcp_flowing()
        self.ensemble.programs |= dict.fromkeys(self.old_members, PREVIOUS_PROGRAM)
        self.start()
        wait_until(self.transfer_leadership, f"member {LEADER} to lead", DEADLINE_S, POLL_S)
        self.wait_until_ready()

    def transfer_leadership(self):
        if self.ensemble.wait() != LEADER:
            server = f"{self.network.host(LEADER)}:{self.ensemble.native_ports[LEADER]}"
            run_troupe("--server", server, "--auth", f"digest:{servers.SUPER_LOGIN}", "member",
                       "transfer-leader", LEADER, code=None, variables={"TROUPE_TLS": "false"})
        return self.ensemble.wait() == LEADER

    def test_idle_members_keep_live_sessions_and_expire_abandoned_ones(self):
        members = self.ensemble.running
        holders = [holder for member in members for holder in self.hold_locks(member, SESSION_S)]
        for member in members:
            self.outlast_a_session(member, SESSION_S)
        self.assertEqual(self.lost_locks(holders), [])
        self.assertEqual(self.count_logged("quorum_unproven"), 0)
        self.assertEqual(self.ensemble.wait(), LEADER)


@upgrades_from("0.7.0")
class OldLeader(Mixed, LinkCase):

    old_members = (1, LEADER)


@upgrades_from("0.7.0")
class NewLeaderOfOldFollowers(Mixed, LinkCase):

    old_members = (1, 2)


@upgrades_from("0.7.0")
class NewLeader(Mixed, LinkCase):

    old_members = (1,)

    def test_a_new_follower_behind_a_congested_link_stops_answering(self):
        holders = self.hold_locks(1, SESSION_S) + self.hold_locks(LEADER, SESSION_S)
        reader = wire.Wire.open(self.ensemble.address(2), MAX_SESSION_S * 1000)
        self.addCleanup(reader.drop)
        with self.network.congest(2, "in", DELAY_S) as congestion:
            wait_until(lambda: self.lacks_proof(2), "quorum_unproven", DEADLINE_S, POLL_S)
            self.read_until_closed(reader)
            self.assertEqual(self.ensemble.mode(2), "follower")
            congestion.stop()
            self.assertEqual(self.lost_locks(holders), [])
        self.assertEqual(self.count_logged("quorum_unproven", LEADER), 0)


if __name__ == "__main__":
    network.enter()
    main()
