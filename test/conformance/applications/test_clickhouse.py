#!/usr/bin/python3
"""Embedded ClickHouse on Troupe, with and without Keeper's extensions.

See ./dev check applications. TROUPE_CHDB names the directory of the npm package chdb.
"""

import json
import os
import pathlib
import select
import subprocess
import unittest

from object_store import ObjectStore

from support import servers, wire
from support.case import main
from support.http import Http
from support.ports import free_port

QUERY_DEADLINE_S = 120
CONFIG = """<clickhouse>
  <zookeeper><node><host>127.0.0.1</host><port>{port}</port></node></zookeeper>
  <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
  <s3><region>us-east-1</region><use_environment_credentials>0</use_environment_credentials></s3>
  <send_crash_reports><enabled>false</enabled></send_crash_reports>
</clickhouse>"""


class Engines:
    """The cases that must pass on any deployment."""

    config = None

    @classmethod
    def setUpClass(cls):
        cls.http = Http(free_port())
        server = servers.Troupe(servers.troupe_config(cls.config),
                                {"http.listen": f"127.0.0.1:{cls.http.port}"})
        cls.server = cls.enterClassContext(server)
        config = server.folder / "clickhouse.xml"
        config.write_text(CONFIG.format(port=server.port))
        # Without these two precautions, the S3 client would contact hosts other than the store.
        environment = {name: value for name, value in os.environ.items()
                       if not name.lower().endswith("_proxy") and not name.startswith("AWS_")}
        environment["AWS_EC2_METADATA_DISABLED"] = "true"
        cls.engine = cls.enterClassContext(subprocess.Popen(
            ["node", pathlib.Path(__file__).with_name("clickhouse.mjs"), os.environ["TROUPE_CHDB"],
             server.folder / "clickhouse", config],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment))
        cls.addClassCleanup(cls.engine.kill)

    def query(self, sql):
        print(json.dumps(sql), file=self.engine.stdin, flush=True)
        if not select.select([self.engine.stdout], [], [], QUERY_DEADLINE_S)[0]:
            self.engine.kill()  # Its late answer must not reach another case.
            self.fail(f"no answer to {sql}; Troupe's log:\n{self.server.log_tail()}")
        answer = json.loads(self.engine.stdout.readline())
        self.assertNotIn("error", answer, sql)
        return answer["rows"].strip()

    def requests(self):
        """Counts all requests but pings."""
        samples = self.http.metrics()["troupe_zookeeper_requests_total"][2]
        counts = {dict(labels)["operation"]: count for (_, labels), count in samples.items()}
        return int(sum(counts.values()) - counts["ping"])

    def requests_of(self, sql):
        before = self.requests()
        self.query(sql)
        return self.requests() - before

    def children(self, path):
        client = wire.Wire.open(self.server.address)
        self.addCleanup(client.close)
        return client.ok(wire.get_children(path))["children"]

    def create_map(self, name):
        self.query(f"CREATE TABLE {name} (key UInt64, value String) "
                   f"ENGINE = KeeperMap('/{name}') PRIMARY KEY key")

    def drop_queue(self, name):
        self.query(f"DROP TABLE {name} SYNC")

    def requests_for_1000_keys(self):
        self.create_map("counted")
        count = self.requests_of("INSERT INTO counted SELECT number, 'v' FROM numbers(1000)")
        self.assertEqual(self.query("SELECT count(), sum(key) FROM counted"), "1000\t499500")
        print(f"{count} requests ", end="", flush=True)
        return count

    def test_version(self):
        self.assertRegex(self.query("SELECT version()"), r"^26\.7\.")

    def test_keeper_map(self):
        self.create_map("map")
        self.query("INSERT INTO map SELECT number, 'old' FROM numbers(100)")
        self.query("INSERT INTO map SELECT number, 'new' FROM numbers(90, 20)")
        self.query("ALTER TABLE map UPDATE value = 'updated' WHERE key < 5")
        self.query("ALTER TABLE map DELETE WHERE key BETWEEN 5 AND 9")
        self.assertEqual(self.query("SELECT value, count() FROM map GROUP BY 1 ORDER BY 1"),
                         "new\t20\nold\t80\nupdated\t5")
        self.assertEqual(self.query("SELECT key FROM map WHERE key IN (1, 7, 500)"), "1")
        self.assertEqual(len(self.children("/maps/map/data")), 105)
        self.query("DROP TABLE map SYNC")
        self.assertNotIn("map", self.children("/maps"))

    def test_s3_queue_takes_each_file_once(self):
        store = self.enterContext(ObjectStore())
        for mode in ("unordered", "ordered"):
            with self.subTest(mode):
                self.query(f"CREATE TABLE {mode}_rows (n UInt64) ENGINE = Memory")
                self.query(f"CREATE TABLE {mode} (n UInt64) "
                           f"ENGINE = S3Queue('{store.url}/{mode}/*.csv', NOSIGN, 'CSV') "
                           f"SETTINGS mode = '{mode}', keeper_path = '/queues/{mode}', "
                           "polling_min_timeout_ms = 100, polling_max_timeout_ms = 500")
                self.query(f"CREATE MATERIALIZED VIEW {mode}_view TO {mode}_rows "
                           f"AS SELECT n FROM {mode}")
                # The second batch is listed together with the files that have been processed.
                for total in (20, 30):
                    store.objects |= {f"{mode}/{n:02}.csv": b"%d\n" % n for n in range(total)}
                    servers.wait_until(
                        lambda: int(self.query(f"SELECT uniqExact(n) FROM {mode}_rows")) == total,
                        f"the rows of {total} files", QUERY_DEADLINE_S, 0.2)
                self.assertIn(mode, self.children("/queues"))
                self.query(f"DROP TABLE {mode}_view SYNC")
                self.drop_queue(mode)
                self.assertEqual(self.query(f"SELECT count() FROM {mode}_rows"), "30")
                self.assertNotIn(mode, self.children("/queues"))

    def test_replicated_table_is_created_and_dropped(self):
        """Embedded ClickHouse has no port for other replicas, so the table takes no inserts."""
        self.query("CREATE TABLE replicated (n UInt64) "
                   "ENGINE = ReplicatedMergeTree('/tables/replicated', 'r1') ORDER BY n")
        self.assertEqual(self.children("/tables/replicated/replicas"), ["r1"])
        self.query("DROP TABLE replicated SYNC")
        self.assertEqual(self.children("/tables"), [])


class WithoutExtensions(Engines, unittest.TestCase):
    config = "single.yaml"

    def test_each_key_takes_a_request(self):
        self.assertGreater(self.requests_for_1000_keys(), 1000)


class WithExtensions(Engines, unittest.TestCase):
    config = "clickhouse.yaml"

    def drop_queue(self, name):
        """ClickHouse sends removeRecursive in a multi. If that fails, it lists each znode."""
        self.assertLessEqual(self.requests_of(f"DROP TABLE {name} SYNC"), 5)

    def test_1000_keys_take_at_most_5_requests(self):
        self.assertLessEqual(self.requests_for_1000_keys(), 5)

    def test_1500_rows_of_a_kilobyte(self):
        self.create_map("large")
        self.query("INSERT INTO large SELECT number, repeat('x', 1000) FROM numbers(1500)")
        self.assertEqual(self.query("SELECT count(), sum(length(value)) FROM large"),
                         "1500\t1500000")


if __name__ == "__main__":
    main()
