#!/usr/bin/python3
"""A snapshot of many chunks crosses between this release and the previous one, both ways."""

import os
import shutil
import unittest

from kazoo.client import KazooClient

from support.case import main
from support.ensemble import Ensemble
from support.release import HOLD_PREVIOUS_LEVEL, PREVIOUS_PROGRAM, PREVIOUS_RELEASE, upgrades_from

SHORT_LOG = ("log.segment_bytes=64KiB", "log.first_segment_bytes=16KiB", "log.snapshots_kept=1",
             "log.snapshot_log_bytes=64KiB", "broadcast.keep_bytes=4KiB")


@upgrades_from(PREVIOUS_RELEASE)
class Snapshots(unittest.TestCase):

    def client(self, hosts):
        client = KazooClient(hosts)
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def join(self, older):
        ensemble = Ensemble(settings=[*SHORT_LOG, HOLD_PREVIOUS_LEVEL])
        self.addCleanup(ensemble.remove)
        ensemble.programs.update(dict.fromkeys(older, PREVIOUS_PROGRAM))
        ensemble.start_all()
        ensemble.end(1)
        shutil.rmtree(ensemble.members[1].data_dir)
        writer = self.client(ensemble.hosts_of(ensemble.wait()))
        values = {f"/n{number}": os.urandom(25_000) * 2 for number in range(100)}
        for path, value in values.items():
            writer.create(path, value)
        ensemble.start_all()
        self.assertIn("snapshot_received", ensemble.members[1].log())
        self.assertNotIn("message_refused", ensemble.members[1].log())
        reader = self.client(ensemble.hosts_of(1))
        self.assertTrue(all(reader.get(path)[0] == value for path, value in values.items()))

    def test_to_an_older_learner(self):
        self.join(older=[1])

    def test_from_an_older_leader(self):
        self.join(older=[2, 3])


if __name__ == "__main__":
    main()
