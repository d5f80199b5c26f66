#!/usr/bin/python3
"""Heavy clients harm no other client of three members with 512 MiB each, also in a failover."""

import json
import pathlib
import subprocess
import sys
import unittest

from support import servers
from support.api import Api
from support.case import Worker, main
from support.curator import CURATOR, curator_installed
from support.ensemble import Ensemble
from support.heavy_clients import HeavyClients, open_watches, read_all
from support.recipe_load import Caller, RecipeLoad
from support.servers import wait_until

MEMORY_CAP = ["prlimit", f"--data={512 << 20}"]
BULK_MOUNT = "  bulk: { type: recipe.queue, mount: /bulk, max_mount_bytes: 48MiB }\n"
MOUNT_FULL = 507
RETENTION_BYTES = 16 << 20
MESSAGE = "m" * 200_000
PUBLISHERS = 8
PUBLISHES = 200  # Before the failover, and again after it: more than twice the retention.
# A copy of the value for each watcher would exceed the cap.
WATCHERS = 700
VALUE = "v" * 900_000
DEADLINE_S = 60


@unittest.skipUnless(curator_installed(), "libcurator-recipes-java or javac is not installed")
class Isolation(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(wrapped=dict.fromkeys((1, 2, 3), MEMORY_CAP))
        self.addCleanup(self.ensemble.remove)
        file = self.ensemble.files[1]
        file.write_text(file.read_text() + BULK_MOUNT)
        self.leader = self.ensemble.start_all()
        # Two contenders stay on the followers, and the third may use any member.
        hosts = [self.ensemble.hosts if number == self.leader else self.ensemble.hosts_of(number)
                 for number in self.ensemble.ports]
        self.curator = self.enterContext(subprocess.Popen(
            [servers.JAVA, *servers.JVM_FLAGS, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
             "-cp", CURATOR, pathlib.Path(__file__).with_name("CuratorContenders.java"),
             *hosts], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(self.curator.kill)

    def contenders(self):
        print(file=self.curator.stdin, flush=True)
        contenders = json.loads(Worker(self.curator.stdout.readline).finish(DEADLINE_S))
        self.assertEqual([contender["failure"] for contender in contenders], [""] * 3)
        return contenders

    def wait_for(self, condition, what):
        def holds():
            self.assertEqual(self.ensemble.ended(), [], "members have exited")
            return condition()
        wait_until(holds, what, DEADLINE_S, 0.05)

    def take_turns(self):
        before = self.contenders()
        self.wait_for(lambda: all(now["turns"] >= then["turns"] + 2
                                  for now, then in zip(self.contenders(), before)),
                      "each Curator client to take the lock")

    def elections(self):
        return sum(self.ensemble.log_path(number).read_text().count(" leading ")
                   for number in self.ensemble.ports)

    def endure(self, heavy, recipes, caller):
        """Waits for a fixed amount of heavy work, and for the other clients' progress beside it."""
        published = heavy.count(200, method="publish")
        refused = heavy.count(MOUNT_FULL, method="put")
        with open_watches(Api(self.ensemble.http(self.leader).port), "/large", WATCHERS) as watches:
            readers = Worker(read_all, watches, len(VALUE))
            caller.post("/txn", {"operations": [{"op": "set", "path": "/large", "data": VALUE}]})
            self.take_turns()
            self.assertEqual(readers.finish(DEADLINE_S), WATCHERS, "watchers that got the value")
        self.wait_for(lambda: heavy.count(MOUNT_FULL, method="put") > refused, "a full queue")
        self.wait_for(lambda: heavy.count(200, method="publish") >= published + PUBLISHES,
                      "the flood of the topic")
        recipes.advance()
        self.take_turns()

    def run_scenario(self, heavy, recipes):
        caller = Caller(self.ensemble)
        caller.post_twice("/txn", {"operations": [{"op": "create", "path": "/large"}]})
        caller.call("topics/configure", topic="flood", max_bytes=RETENTION_BYTES)
        caller.headers = {}
        keyed = [("/recipes/bulk/put", {"queue": "keyed", "data": "x"}, "put"),
                 ("/recipes/topics/publish", {"topic": "keyed", "data": "x"}, "publish")]
        first_results = [caller.post(*request) for request in keyed]
        recipes.advance()
        elections = self.elections()

        heavy.flood(2, "bulk/put", queue="fill", data=MESSAGE)
        heavy.flood(PUBLISHERS, "topics/publish", topic="flood", data=MESSAGE)
        heavy.start()
        for kills in (0, 1):
            if kills:
                self.ensemble.end(self.leader)
                self.leader = self.ensemble.wait()
            self.endure(heavy, recipes, caller)
            self.assertEqual([caller.post(*request) for request in keyed], first_results)
            self.assertEqual(self.elections() - elections, kills, "elections")
            for contender in self.contenders():
                self.assertLessEqual(contender["disconnects"], kills, "disconnects of Curator")
        heavy.stop()
        rule = caller.post("/recipes/triggers/describe", {"name": "load"})
        self.assertEqual((rule["gaps"], rule["dropped"], rule["dead"]), (0, 0, 0))
        self.assertTrue(caller.post("/recipes/bulk/take", {"queue": "fill"})["messages"])

    def test_other_clients_notice_only_the_election(self):
        ports = [self.ensemble.http(number).port for number in self.ensemble.ports]
        self.take_turns()
        try:
            with RecipeLoad(self.ensemble) as recipes, HeavyClients(ports) as heavy:
                self.run_scenario(heavy, recipes)
        except Exception:
            print(self.ensemble.tails(), file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
