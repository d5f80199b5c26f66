#!/usr/bin/python3
"""Servers keep answering while their syncs are delayed or hang."""

import time

from support import application, wire
from support.case import main
from support.machine_case import MachineCase
from support.machine_faults import Syncs
from support.servers import wait_until

SESSION_MS = 4_000
HANG_S = 12


class SlowDisks(MachineCase):

    def connect(self, member, timeout_ms=30_000):
        link = wire.Wire.open(self.ensemble.address(member), timeout_ms)
        self.addCleanup(link.drop)
        return link

    def test_the_leaders_syncs_are_delayed(self):
        self.prepare("ensemble-3.yaml", [*application.SETTINGS, "log.slow_sync=500ms"])
        syncs = Syncs(self.ensemble, delay_ms=600)
        leader = self.start()
        with syncs.delayed(leader):
            # A busy machine can make the other members' syncs slow too.
            for observe in (self.diagnosed_members, self.prometheus.alerted_members):
                self.expect(lambda: observe("disk_slow"), lambda seen: leader in seen,
                            f"the leader among the {observe.__name__}")
            self.expect_status(leader, "/health/ready", 200)
            self.app.check()

    def test_a_single_servers_disk_hangs(self):
        # The serving thread attends to a lone writer's syncs while they are quicker than this.
        self.prepare("single.yaml", ["tree.extended_types=true", "log.reactor_sync=10ms"])
        syncs = Syncs(self.ensemble)
        self.start()
        writer, reader = self.connect(1), self.connect(1, SESSION_MS)
        reader.ok(wire.create("/reader", flags=1))
        for _ in range(100):
            writer.ok(wire.set_data("/reader"))
        with syncs.hung(1):
            write, began = writer.submit(wire.create("/written")), time.monotonic()

            def has_outlasted_the_hang():
                reader.call(wire.ping())
                reader.ok(wire.get_data("/reader"))
                self.assertEqual(self.status(1, "/health/live"), 200)
                return time.monotonic() - began > HANG_S
            wait_until(has_outlasted_the_hang, "answers during the hang", 3 * HANG_S, 0.5)
            self.assertNotEqual(reader.call(wire.exists("/written")).err, 0)
            reader.drop()
            self.expect_status(1, "/health", 503)
            self.expect_finding("disk_stalled", 1)
        self.assertEqual(writer.wait(write).err, 0)
        self.expect_status(1, "/health", 200)
        self.expect_no_finding("disk_stalled")
        self.app.check()

    def test_the_leaders_disk_hangs(self):
        syncs = Syncs(self.prepare("ensemble-3.yaml"))
        leader = self.start()
        self.app.home = self.followers()[0]
        with syncs.hung(leader):
            self.expect_status(leader, "/health/ready", 503)
            self.expect_status(leader, "/health/live", 200)
            self.expect_finding("disk_stalled", leader)
            self.expect_status(self.app.home, "/health", 200)
        self.expect_status(leader, "/health/ready", 200)
        self.app.check()

    def test_a_quiet_followers_disk_hangs_and_the_leader_dies(self):
        # Five members keep a quorum without these two. If the others waited for the hung member
        # as their leader, they would wait for `init_limit`, which outlasts the test's deadline.
        self.prepare("ensemble-5.yaml", [*application.SETTINGS, "broadcast.init_limit=5m"])
        syncs = Syncs(self.ensemble)
        leader = self.start()
        # Among members with equal logs, the highest id wins.
        *healthy, hung = self.followers()
        self.app.home = healthy[0]
        self.ensemble.wait_until_durable()
        with syncs.hung(hung):
            self.ensemble.end(leader)
            self.ensemble.wait(*healthy)
            self.connect(healthy[0]).ok(wire.create("/written"))
            self.ensemble.start(leader)
            self.expect_finding("disk_stalled", hung)
        self.ensemble.wait()
        self.app.check()


if __name__ == "__main__":
    main()
