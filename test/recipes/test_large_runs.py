#!/usr/bin/python3
"""Operations on a run with more tasks than one transaction can change, in an ensemble."""

import json
import subprocess
import threading

from kazoo.client import KazooClient

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase
from support.ensemble import Ensemble
from support.servers import wait_until

MOUNT = "/troupe/tasks"
GROUPS = 6
ITEMS = 1000


class LargeRuns(CommandCase):

    def setUp(self):
        super().setUp()
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.leader = self.ensemble.start_all()
        followers = [number for number in self.ensemble.running if number != self.leader]
        self.environment["TROUPE_SERVER"] = ",".join(
            f"127.0.0.1:{self.ensemble.native_ports[number]}" for number in followers)
        self.client = KazooClient(self.ensemble.hosts_of(*followers), timeout=30)
        self.client.start(DEADLINE_S)
        self.addCleanup(self.client.close)
        self.addCleanup(self.client.stop)

    def start(self, *words):
        process = subprocess.Popen([servers.troupe_program(), *words], env=self.environment,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def children(self, path):
        self.client.retry(self.client.sync, MOUNT)
        stat = self.client.retry(self.client.exists, f"{MOUNT}/{path}")
        return stat.numChildren if stat else None

    def state(self, run):
        runs = self.json("tasks", "runs", "big")["runs"]
        return next((each["state"] for each in runs if each["run"] == run), None)

    def start_large_run(self):
        """No worker has the label of the items, so they stay READY."""
        tasks = []
        for i in range(GROUPS):
            tasks += [{"name": f"list{i}", "command": f'seq {ITEMS} > "$TROUPE_ITEMS_FILE"'},
                      {"name": f"each{i}", "depends_on": f"list{i}", "for_each": f"list{i}",
                       "max_items": ITEMS, "labels": "absent"}]
        self.define("big", *tasks, overlap="replace")
        worker = self.start("worker", "--shell")
        self.troupe("tasks", "run", "big", "--key", "1")
        wait_until(lambda: self.children("runs/big/k-1") == GROUPS * (ITEMS + 2), "all items",
                   DEADLINE_S)
        worker.terminate()
        worker.wait(DEADLINE_S)

    def test_replace_rerun_cancel_and_delete_with_a_leader_change(self):
        self.start_large_run()
        self.client.retry(self.client.create, f"{MOUNT}/events/big/2")
        wait_until(lambda: (self.state("k-1"), self.state("k-2")) == ("cancelled", "active"),
                   "the replacement", DEADLINE_S)

        self.assertEqual(json.loads(self.troupe("tasks", "rerun", "big", "1", "--now").stdout),
                         GROUPS * (ITEMS + 1))
        self.assertEqual(self.state("k-1"), "active")

        started = threading.Event()
        self.client.exists(f"{MOUNT}/runs/big/k-1/~bulk", watch=lambda _: started.set())
        cancel = self.start("tasks", "cancel", "big", "1")
        wait_until(lambda: started.is_set() or cancel.poll() is not None, "the first batch")
        self.ensemble.end(self.leader)
        self.assertEqual(cancel.wait(DEADLINE_S), 0, cancel.stdout.read())
        self.assertEqual(self.state("k-1"), "cancelled")

        self.troupe("tasks", "delete", "big", "1")
        self.assertIsNone(self.children("runs/big/k-1"))
        for number in self.ensemble.running:
            self.assertNotRegex(self.ensemble.log_path(number).read_text(),
                                "scheduler_(set_aside|work_left)")


if __name__ == "__main__":
    main()
