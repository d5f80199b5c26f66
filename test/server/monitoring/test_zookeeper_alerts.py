#!/usr/bin/python3
"""What monitoring sees of syncs, snapshots, elections and a peer that dies."""

import re
import socket
import unittest

from support import wire
from support.case import main
from support.ensemble import Ensemble
from support.http import HttpCase
from support.servers import wait_until

# The series in the alert rules of ZooKeeper's monitor guide, without those of the JVM.
ALERT_SERIES = {"znode_count", "num_alive_connections", "approximate_data_size", "watch_count",
                "election_time_count", "open_file_descriptor_count", "fsynctime_sum",
                "snapshottime_sum", "avg_latency"}


def samples(http, path="/metrics/zookeeper"):
    return {name: value for _, _, series in http.metrics(path).values()
            for (name, _), value in series.items()}


class OneServer(HttpCase):

    options = {"log.snapshot_transactions": "100"}

    def test_times_are_in_milliseconds(self):
        self.assertLessEqual(ALERT_SERIES, set(samples(self.http)))
        client = self.wire()
        for number in range(150):
            client.ok(wire.create(f"/n{number}"))
        wait_until(lambda: samples(self.http)["snapshottime_count"], "a snapshot")
        before = samples(self.http, "/metrics")
        shown = samples(self.http)
        after = samples(self.http, "/metrics")
        for name, source in (("fsynctime", "sync"), ("snapshottime", "snapshot")):
            for part, factor in (("sum", 1000), ("count", 1)):
                own = f"troupe_storage_{source}_seconds_{part}"
                self.assertGreater(before[own], 0)
                value = shown[f"{name}_{part}"] / factor
                self.assertTrue(before[own] - 1e-6 <= value <= after[own] + 1e-6, (own, value))
        self.assertEqual(shown["election_time_count"], 0)


class Members(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)

    def test_an_election_is_counted(self):
        leader = self.ensemble.start_all()
        http = self.ensemble.http(leader % 3 + 1)
        before = samples(http)["election_time_count"]
        self.assertGreater(before, 0)
        self.ensemble.end(leader)
        self.ensemble.wait()
        self.assertGreater(samples(http)["election_time_count"], before)

    def test_a_peer_that_dies_in_the_handshake_is_a_link_failure(self):
        port = re.search(r'1: "127.0.0.1:(\d+)"', self.ensemble.files[2].read_text())[1]
        with socket.create_server(("127.0.0.1", int(port))) as listener:
            listener.settimeout(30)
            self.ensemble.start(2)
            log = self.ensemble.log_path(2)
            # A member that is still reading its history sends no hello, and a probe logs nothing.
            while not (event := re.search(r"peer_(refused|link_failed) .*", log.read_text())):
                with listener.accept()[0] as connection:  # Closes like a killed process.
                    connection.recv(1)
        self.assertRegex(event[0], r"^peer_link_failed .*server=1 ")
        http = self.ensemble.http(2)
        wait_until(http.answers, "the HTTP gateway")
        self.assertEqual(samples(http, "/metrics")["troupe_peer_refusals_total"], 0)


if __name__ == "__main__":
    main()
