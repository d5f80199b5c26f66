#!/usr/bin/python3
"""Members under load whose disk is full or slow: the others go on, and nothing is lost."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import unittest

from support.case import main
from support.load import connect, end
from support.machine_faults import fill
from support.servers import wait_until
from support.trial import Trial, rounds

# Only ballast may fill a disk. The load writes on while a member has no space, a megabyte or two
# per second, and must not fill those of the others before every deadline of the test is over.
DISK_BYTES = 512 << 20
SLOW_MS = 300
# More than all clients of the load can have begun at a time.
AHEAD = 20


def mounts_are_possible():
    return os.geteuid() == 0 and subprocess.run(
        ["unshare", "-m", "mount", "-t", "tmpfs", "none", "/mnt"], check=False,
        stderr=subprocess.DEVNULL).returncode == 0


@unittest.skipUnless(mounts_are_possible(), "mounting a disk needs root")
class FullDisk(Trial):
    """Each member's directory is a file system of its own."""

    settings = ("log.first_segment_bytes=64KiB", "log.segment_bytes=64KiB")

    def made(self):
        ensemble = super().made()
        for number in ensemble.ports:
            where = self.disk(ensemble, number)
            where.mkdir(parents=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", str(where)],
                           check=True)
            self.addCleanup(subprocess.run, ["umount", "-l", str(where)], check=True)
        self.addCleanup(ensemble.remove)  # before its disks
        return ensemble

    @staticmethod
    def disk(ensemble, number):
        return pathlib.Path(ensemble.folder, "data", "ensemble-3", str(number))

    @contextlib.contextmanager
    def without_space(self, victim):
        """Meanwhile the others go on; afterwards the member has what it missed."""
        before = self.times(victim, "not_logging")
        ballast = self.disk(self.ensemble, victim) / "ballast"
        fill(ballast)
        wait_until(lambda: self.times(victim, "not_logging") > before, "the disk to be full")
        self.load.wait_for_progress()
        yield
        ballast.unlink()
        self.ensemble.wait()

    def times(self, member, event):
        return self.ensemble.log_path(member).read_text().count(event)

    def test_leader_without_space(self):
        for _ in range(rounds(1)):
            victim = self.ensemble.wait()
            with self.without_space(victim):
                wait_until(lambda: self.ensemble.leader() not in (None, victim), "another leader")
                self.load.wait_for_progress()
        self.check()

    def test_follower_without_space(self):
        for _ in range(rounds(1)):
            victim = self.follower()
            with self.without_space(victim):
                client = connect(self.ensemble.hosts_of(victim))
                client.create("/at-", b"written", sequence=True)
                self.assertGreater(client.get("/history/0")[1].version, 0)
                end(client)
        self.check()

    def test_start_without_space(self):
        for _ in range(rounds(1)):
            victim = self.follower()
            with self.without_space(victim):
                self.ensemble.end(victim)
                self.ensemble.start(victim)
                wait_until(lambda: self.times(victim, "waiting_for_space") > 0,
                           "the start on a full disk to wait")
                self.load.wait_for_progress()
        self.check()


@unittest.skipUnless(shutil.which("cc"), "the C compiler `cc` is not installed")
class SlowDisk(Trial):
    """Every sync of one member's log takes long. A majority does not need it."""

    def made(self):
        ensemble = super().made()
        self.slow_marks = ensemble.add_slow_disks(SLOW_MS)
        return ensemble

    def slow_down(self, victim):
        """What the two others have is committed, far ahead of what the slow one has."""
        mark = self.slow_marks[victim]
        mark.touch()
        wait_until(lambda: self.ahead(victim) >= AHEAD, "commits ahead of the slow disk", 40.0)
        self.load.wait_for_progress()
        mark.unlink()
        self.load.wait_for_progress()
        self.ensemble.wait()

    def ahead(self, member):
        """How many transactions are committed that the member does not have on its disk."""
        facts = self.ensemble.facts(member, "broadcast")
        return int(facts["committed_zxid"], 16) - int(facts["durable_zxid"], 16)

    def test_leader_with_a_slow_disk(self):
        for _ in range(rounds(1)):
            self.slow_down(self.ensemble.wait())
        self.check()

    def test_follower_with_a_slow_disk(self):
        for _ in range(rounds(1)):
            self.slow_down(self.follower())
        self.check()


if __name__ == "__main__":
    main()
