#!/usr/bin/python3
"""A healthy majority replaces a leader behind a congested link. A large write elects no leader.

All timeouts have their defaults. The clients hold locks in the shortest sessions, and cannot move
to another member.
"""

import contextlib
import ipaddress
import os
import tempfile
import time

from cryptography import x509
from kazoo.client import KazooClient

from support import load, network, pki, servers, wire
from support.case import main
from support.link_case import DEADLINE_S, MAX_SESSION_S, POLL_S, LinkCase
from support.release import PREVIOUS_PROGRAM, PREVIOUS_RELEASE, upgrades_from
from support.servers import wait_until

SYNC_LIMIT_S = 2
SESSION_S = 4
DELAY_S = 5
# The delay grows by a second each second. The first slow ping thus leaves after half of
# sync_limit, and takes as long again.
FIRST_SLOW_PING_S = SYNC_LIMIT_S
THIN_BYTES_PER_S = 250_000  # 2 Mbit/s.
SHORT_QUEUE_S = 0.05


class SlowLeader(LinkCase):

    def start_voters(self, voters, previous=()):
        """The members in `previous` run the previous release. Returns the leader."""
        self.prepare(file=f"ensemble-{voters}.yaml", members=range(1, voters + 1))
        self.ensemble.programs.update(dict.fromkeys(previous, PREVIOUS_PROGRAM))
        self.network.keep_tcp_flowing()
        return self.start()

    def can_write(self, member):
        with contextlib.suppress(wire.Closed, ConnectionError), self.open_session(member) as link:
            return not link.call(wire.create(f"/at-{member}-{time.monotonic_ns()}")).err
        return False

    def check_replacement(self, slow, direction, healthy):
        holders = [holder for member in healthy for holder in self.hold_locks(member, SESSION_S)]
        began = time.monotonic()
        with self.network.congest(slow, direction, DELAY_S) as congestion:
            wait_until(lambda: "leader" in map(self.ensemble.mode, healthy), "another leader",
                       10 * SYNC_LIMIT_S, POLL_S)
            wait_until(lambda: all(map(self.can_write, healthy)), "writes", DEADLINE_S, POLL_S)
            resumed_s = time.monotonic() - began - FIRST_SLOW_PING_S
            print(f"{self.id()}: writes resumed {resumed_s:.1f} s after the first slow ping")
            congestion.wait_for_delay()
            self.outlast_a_session(healthy[0], SESSION_S)
        self.assertLessEqual(resumed_s, 3 * SYNC_LIMIT_S)
        self.assertEqual(self.lost_locks(holders), [])

    def check_voters(self, voters, direction):
        leader = self.start_voters(voters)
        self.check_replacement(leader, direction, self.others(leader))

    def test_into_the_leader_of_three(self):
        self.check_voters(3, "in")

    def test_out_of_the_leader_of_three(self):
        self.check_voters(3, "out")

    def test_into_the_leader_of_five(self):
        self.check_voters(5, "in")

    def test_out_of_the_leader_of_five(self):
        self.check_voters(5, "out")

    @upgrades_from(PREVIOUS_RELEASE)
    def test_the_leader_runs_the_previous_release(self):
        leader = self.start_voters(3, previous=(1, 2, 3))
        for member in self.others(leader):
            self.ensemble.end(member)
            self.ensemble.programs[member] = servers.troupe_program()
            self.assertEqual(self.start(), leader)
        self.check_replacement(leader, "out", self.others(leader))
        self.assertEqual(self.count_logged("message_refused"), 0)

    @upgrades_from(PREVIOUS_RELEASE)
    def test_a_follower_of_five_runs_the_previous_release(self):
        leader = self.start_voters(5, previous=(1,))
        self.assertNotEqual(leader, 1, "the highest id wins the first election")
        self.check_replacement(leader, "out", self.others(leader)[1:])
        self.assertEqual(self.count_logged("message_refused"), 0)

    def check_large_write(self, settings, voters=3):
        self.prepare(settings, f"ensemble-{voters}.yaml", range(1, voters + 1))
        leader = self.start()
        members = self.ensemble.running
        holders = [holder for member in members for holder in self.hold_locks(member, SESSION_S)]
        elections, began = self.count_logged("election_begins"), time.monotonic()
        with contextlib.ExitStack() as throttles:
            for member in members:  # The followers share the rate out of the leader.
                throttles.enter_context(self.network.throttle(member, "out", THIN_BYTES_PER_S,
                                                              SHORT_QUEUE_S))
            self.create_with_kazoo(self.others(leader)[0], os.urandom(1_000_000))
            print(f"{self.id()}: the write took {time.monotonic() - began:.1f} s")
            self.ensemble.wait_until_durable()
        self.assertEqual(self.count_logged("election_begins"), elections)
        self.assertEqual(self.lost_locks(holders), [])

    def create_with_kazoo(self, member, data):
        client = KazooClient(self.ensemble.hosts_of(member), timeout=MAX_SESSION_S)
        client.start(DEADLINE_S)
        self.addCleanup(load.end, client)
        client.create_async("/large", data).get(timeout=DEADLINE_S)

    def test_a_write_of_1_mb_over_links_of_2_mbit(self):
        self.check_large_write([])

    def test_a_write_of_1_mb_to_four_followers_that_share_2_mbit(self):
        self.check_large_write([], voters=5)

    def test_a_write_of_1_mb_over_tls_links_of_2_mbit(self):
        authority = pki.Authority(self.enterContext(tempfile.TemporaryDirectory()), "ca")
        hosts = [x509.IPAddress(ipaddress.ip_address(network.Network.host(n))) for n in (1, 2, 3)]
        member = authority.issue("member", names=hosts)
        self.check_large_write(
            ["peers.tls=required", f"peers.tls_certificate={member.pem}",
             f"peers.tls_key={member.key_file}", f"peers.tls_ca={authority.pem}"])


if __name__ == "__main__":
    network.enter()
    main()
