#!/usr/bin/python3
"""/metrics, taken apart strictly, and compared with what was done."""

import os

from support import wire
from support.case import main
from support.http import HttpCase


class Metrics(HttpCase):
    """/metrics against what was done."""

    def value(self, families, name, **labels):
        values = [value for (_, found), value in families[name][2].items()
                  if labels.items() <= dict(found).items()]
        self.assertEqual(len(values), 1, (name, labels))
        return values[0]

    def test_series_carry_component_and_type(self):
        for name, (_, _, samples) in self.http.metrics().items():
            if name.startswith("process_") or name in ("troupe_build_info", "troupe_uptime_seconds",
                                                       "troupe_member_differences",
                                                       "troupe_health_finding",
                                                       "troupe_log_lines_dropped_total"):
                continue
            for _, labels in samples:
                self.assertLessEqual({"component", "type"}, set(dict(labels)), name)

    def test_counts_follow_what_is_done(self):
        session = self.wire()
        before = self.http.metrics()
        session.ok(wire.create("/metrics", b"12345"))
        for _ in range(7):
            session.call(wire.exists("/metrics"))
        session.call(wire.get_data("/metrics", watch=True))
        after = self.http.metrics()

        def grown(name, **labels):
            return self.value(after, name, **labels) - self.value(before, name, **labels)

        requests = "troupe_zookeeper_requests_total"
        self.assertEqual(grown(requests, operation="create"), 1)
        self.assertEqual(grown(requests, operation="exists"), 7)
        self.assertEqual(grown(requests, operation="getData"), 1)
        self.assertEqual(grown("troupe_storage_transactions_total"), 1)
        self.assertGreater(grown("troupe_storage_appended_bytes_total"), 5)
        self.assertEqual(grown("troupe_tree_znodes"), 1)
        self.assertEqual(grown("troupe_tree_watches"), 1)
        latency = after["troupe_zookeeper_request_seconds"][2]
        earlier = before["troupe_zookeeper_request_seconds"][2]
        count = [key for key in latency if key[0].endswith("_count")][0]
        self.assertEqual(latency[count] - earlier[count], 9)
        self.assertEqual(self.value(after, "troupe_broadcast_writable"), 1)
        session.ok(wire.delete("/metrics"))

    def test_counters_survive_srst(self):
        before = self.value(self.http.metrics(), "troupe_zookeeper_packets_received_total")
        self.http.command("srst")
        after = self.value(self.http.metrics(), "troupe_zookeeper_packets_received_total")
        self.assertGreaterEqual(after, before)

    def test_sessions_by_cause(self):
        closed = "troupe_session_closed_total"
        before = self.value(self.http.metrics(), closed, cause="client")
        session = wire.Wire.open(self.address)
        session.close()
        self.assertEqual(self.value(self.http.metrics(), closed, cause="client"), before + 1)

    def test_process_facts(self):
        families = self.http.metrics()
        resident = self.value(families, "process_resident_memory_bytes")
        with open(f"/proc/{self.server.pid}/statm") as statm:
            real = int(statm.read().split()[1]) * os.sysconf("SC_PAGESIZE")
        self.assertLess(abs(resident - real), 4 << 20)
        files = len(os.listdir(f"/proc/{self.server.pid}/fd"))
        self.assertLess(abs(self.value(families, "process_open_fds") - files), 5)


if __name__ == "__main__":
    main()
