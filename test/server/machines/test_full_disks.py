#!/usr/bin/python3
"""A full disk shows in the health routes, and the server's own log does not fill a small one."""

import contextlib
import os

from support import isolation, skips, wire
from support.application import ImpatientApi
from support.case import main
from support.machine_case import MachineCase
from support.machine_faults import Volumes
from support.servers import wait_until

VOLUME_BYTES = 256 << 20


class FullDisks(MachineCase):

    def start_on_volumes(self, *arguments):
        self.volumes = Volumes(self, self.prepare(*arguments), VOLUME_BYTES)
        return self.start()

    def exhaust(self, *members):
        """Fills the volumes, and then the log segments that the members have allocated. A member
        frees space by deleting its history, so one filling is not enough."""
        api = ImpatientApi(self.ensemble.members[self.app.home].http_port)

        def cannot_store(member):
            facts = self.ensemble.facts(member, "broadcast")
            return "false" in (facts.get("logging"), facts.get("space_available"))

        def are_full():
            self.volumes.fill(*members)
            with contextlib.suppress(TimeoutError):
                api.put("/tree/bulk", bytes(50_000))
            return any(map(cannot_store, members))
        wait_until(are_full, "a member without space", 30, 0.05)

    def check_recovery(self, *members):
        self.volumes.free(*members)
        self.app.home = self.ensemble.wait()
        for member in self.ensemble.running:
            self.expect_status(member, "/health", 200)
            self.expect_status(member, "/health/ready", 200)
        self.expect_no_finding("disk_full")
        self.app.check()

    def test_one_follower_and_then_both(self):
        leader = self.start_on_volumes("ensemble-3.yaml")
        first, second = self.followers()
        self.exhaust(first)
        self.expect_status(first, "/health/ready", 503)
        self.expect_finding("disk_full", first)
        for member in (leader, second):
            self.expect_status(member, "/health/ready", 200)
            self.expect_status(member, "/health", 200)
        self.app.check()

        self.exhaust(second)
        for member in self.ensemble.running:
            self.expect_status(member, "/health", 503)
            self.expect_status(member, "/health/live", 200)
        self.expect_finding("disk_full", first, second)
        self.check_recovery(first, second)

    def test_all_three(self):
        self.start_on_volumes("ensemble-3.yaml")
        members = self.ensemble.running
        self.exhaust(*members)
        for member in members:
            self.expect_status(member, "/health", 503)
            self.expect_status(member, "/health/live", 200)
        # Writes end with the quorum, so a member may keep room in its last segment.
        for observe in (self.diagnosed_members, self.prometheus.alerted_members):
            self.expect(lambda: observe("disk_full"), bool, f"some {observe.__name__}")
        self.check_recovery(*members)

    def test_a_single_server(self):
        self.start_on_volumes("single.yaml")
        self.exhaust(1)
        self.expect_status(1, "/health", 503)
        self.expect_status(1, "/health/ready", 503)
        self.expect_finding("disk_full", 1)
        self.check_recovery(1)

    def test_a_small_volume_is_low_only_when_it_is_nearly_full(self):
        self.start_on_volumes("single.yaml")
        wait_until(lambda: "free_bytes" in self.ensemble.facts(1, "log"), "a measurement")
        self.expect_no_finding("disk_low")
        ballast = self.ensemble.members[1].data_dir / "ballast"
        volume = os.statvfs(ballast.parent)
        ballast.write_bytes(bytes(volume.f_bavail * volume.f_frsize - VOLUME_BYTES // 16))
        self.expect_finding("disk_low", 1)
        self.expect_status(1, "/health", 200)
        ballast.unlink()
        self.expect_no_finding("disk_low")

    def test_the_default_log_fits_a_small_volume(self):
        self.start_on_volumes("single.yaml", ["tree.extended_types=true"])
        link = wire.Wire.open(self.ensemble.address(1), 30_000)
        self.addCleanup(link.drop)
        data = os.urandom(500_000)
        link.ok(wire.create("/large"))
        write = wire.set_data("/large", data)
        for written in range(0, 3 * VOLUME_BYTES, len(data)):
            self.assertEqual(link.call(write).err, 0, f"after {written:,} bytes")
        self.expect_status(1, "/health", 200)
        self.app.check()


if __name__ == "__main__":
    try:
        isolation.enter_mount_namespace()
    except OSError as error:
        skips.skip_suite(f"no mount namespace can be made here: {error}")
    main()
