#!/usr/bin/python3
"""The shortest sessions survive a distant link, a thin link, a stalled disk and a heavy load.

All timeouts have their defaults. kazoo, the Python library and `troupe lock` hold a lock at each
member, and cannot move to another. A case leaves out only holders that release 0.7.0 loses too.
"""

import contextlib
import os
import subprocess
import time
import unittest

from kazoo.client import KazooClient

from support import generator, load, network
from support.case import main
from support.far_link import FarLink
from support.holders import CommandHolder, KazooHolder
from support.link_case import DEADLINE_S, KINDS, MAX_SESSION_S, POLL_S, LinkCase
from support.machine_faults import Syncs
from support.servers import wait_until

SESSION_S = 4
THIN_BYTES_PER_S = 500_000  # 4 Mbit/s.
SHORT_QUEUE_S = 0.05
FAULT_S = 15  # Longer than a session with its extra time.
# A keepalive over HTTP needs the leader's answer, which waits behind a follower's backlog.
WITHOUT_HTTP = (CommandHolder, KazooHolder)


class KeptCase(LinkCase):

    @contextlib.contextmanager
    def keeping_sessions(self, kinds=None):
        """`kinds` has the holders of each member that does not get all kinds."""
        holders = [holder for member in self.ensemble.running
                   for holder in self.hold_locks(member, SESSION_S,
                                                 (kinds or {}).get(member, KINDS))]
        yield
        self.assertEqual(self.lost_locks(holders), [])


class BurstCase(KeptCase):

    burst_bytes = 12_000_000

    def setUp(self):
        self.prepare()
        self.leader = self.start()
        self.followers = self.others(self.leader)

    def burst(self, writer, thin_members, kinds=None):
        client = KazooClient(self.ensemble.hosts_of(writer), timeout=MAX_SESSION_S)
        client.start(DEADLINE_S)
        self.addCleanup(load.end, client)
        with self.keeping_sessions(kinds), contextlib.ExitStack() as throttles:
            for member in thin_members:
                for direction in ("in", "out"):
                    throttles.enter_context(self.network.throttle(member, direction,
                                                                  THIN_BYTES_PER_S, SHORT_QUEUE_S))
            writes = [client.create_async(f"/value-{number}", os.urandom(self.value_bytes))
                      for number in range(self.burst_bytes // self.value_bytes)]
            wait_until(lambda: self.has_arrived(writes), "the burst to reach all members",
                       3 * DEADLINE_S, 0.25)

    def has_arrived(self, writes):
        self.assertEqual(self.ensemble.ended(), [], "these members have ended")
        self.assertEqual(self.count_logged("sent invalid"), 0, "a link has corrupted its frames")
        return all(write.ready() for write in writes) and 1 == len(
            {self.ensemble.facts(member, "broadcast")["durable_zxid"]
             for member in self.ensemble.running})


class ShortBurst(BurstCase):

    burst_bytes = 3_000_000  # The transfer outlasts a proof of a quorum.
    value_bytes = 10_000

    def test_at_the_leader_with_one_thin_link(self):
        thin = self.followers[0]
        self.burst(self.leader, [thin], {thin: WITHOUT_HTTP})


class MediumValues(BurstCase):

    value_bytes = 100_000

    def test_at_the_leader_with_one_thin_link(self):
        thin = self.followers[0]
        self.burst(self.leader, [thin], {thin: WITHOUT_HTTP})

    def test_at_the_leader_with_two_thin_links(self):
        self.burst(self.leader, self.followers)

    def test_at_the_follower_behind_the_thin_link(self):
        self.burst(self.followers[0], self.followers[:1])


class SmallValues(MediumValues):

    value_bytes = 10_000

    def test_at_the_leader_behind_a_thin_link(self):
        self.burst(self.leader, [self.leader], dict.fromkeys(self.followers, WITHOUT_HTTP))


class LargeValues(BurstCase):
    """One value takes almost `sync_limit`, so a follower behind a thin link can lose its leader."""

    value_bytes = 900_000

    def test_at_the_leader_with_one_thin_link(self):
        thin = self.followers[0]
        self.burst(self.leader, [thin], {thin: ()})

    def test_at_the_leader_with_two_thin_links(self):
        self.burst(self.leader, self.followers, dict.fromkeys(self.followers, ()))

    def test_at_the_follower_behind_the_thin_link(self):
        thin = self.followers[0]
        self.burst(thin, [thin], {thin: WITHOUT_HTTP})


class OtherFaults(KeptCase):

    @unittest.skipUnless(os.path.exists("/dev/net/tun"), "this kernel has no tap devices")
    def test_an_observer_is_200_ms_away(self):
        self.prepare(file="observers.yaml", members=range(1, 6))
        self.addCleanup(FarLink([5], 0.2).close)
        self.start()
        with self.keeping_sessions():
            for _ in range(3):
                self.outlast_a_session(5, SESSION_S)

    def stall_disks(self, choose):
        syncs = Syncs(self.prepare())
        leader = self.start()
        writer = load.connect(self.ensemble.hosts_of(leader))
        self.addCleanup(load.end, writer)
        stalled = choose(leader)
        # A leader whose disk alone stalls steps down, and cannot follow its successor.
        kinds = {leader: ()} if stalled == [leader] else {}
        with self.keeping_sessions(kinds), contextlib.ExitStack() as hangs:
            for member in stalled:
                hangs.enter_context(syncs.hung(member))
            writer.create_async("/written")
            began = time.monotonic()
            wait_until(lambda: time.monotonic() - began > FAULT_S, "the end of the stall",
                       DEADLINE_S, POLL_S)

    def test_the_leaders_disk_stalls(self):
        self.stall_disks(lambda leader: [leader])

    def test_a_followers_disk_stalls(self):
        self.stall_disks(lambda leader: self.others(leader)[:1])

    def test_all_disks_stall(self):
        self.stall_disks(lambda _: self.ensemble.running)

    def generate_load(self, *words):
        self.prepare()
        self.start()
        with self.keeping_sessions():
            subprocess.run([generator.PROGRAM, *words, "--server", self.ensemble.hosts, "--warm-up",
                            "0", "--duration", str(FAULT_S)], timeout=2 * DEADLINE_S, check=True)

    @unittest.skipIf(generator.WHY_NOT, generator.WHY_NOT)
    def test_64_connections_pipeline_16_writes(self):
        self.generate_load("write", "--connections", "64", "--outstanding", "16")

    @unittest.skipIf(generator.WHY_NOT, generator.WHY_NOT)
    def test_8_connections_pipeline_1000_writes(self):
        self.generate_load("write", "--connections", "8", "--outstanding", "1000")


if __name__ == "__main__":
    network.enter()
    main()
