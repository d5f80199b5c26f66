#!/usr/bin/python3
"""Which run a free slot gets under a backlog. A team makes all calls, through a follower."""

import json
import time
import unittest

from support.access import closed_ensemble
from support.case import main
from support.servers import wait_until
from support.task_worker import POLL_MS, TaskWorker, calls_of, keys_of

TEAM = "post"
REGIONS = ("north", "east", "south", "west")
HOUR_MS = 3_600_000


def costs(**amounts):
    return [{"name": name, "amount": amount} for name, amount in amounts.items()]


class Dispatch(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        ensemble, access = cls.enterClassContext(closed_ensemble())
        access.troupe("auth", "apply", "-", stdin=json.dumps({"teams": {TEAM: {"quota": "64MiB"}}}))
        token = access.troupe("token", "create", TEAM).stdout.strip()
        access.sync()
        cls.api = access.api(token, member=min(ensemble.ports.keys() - {ensemble.wait()}))
        cls.call = staticmethod(calls_of(cls.api))

    def define(self, name, task=None, **keys):
        job = f"{TEAM}-{name}"
        self.call("define_job", job={"name": job, "max_active": 3000, "backlog": 1000,
                                     "tasks": [{"name": "t", **(task or {})}], **keys})
        return job

    def start(self, job, keys, **inputs):
        runs = [{"key": str(key), **inputs} for key in keys]
        self.assertEqual(self.call("start_runs", job=job, runs=runs)["started"], [True] * len(runs))

    def worker(self, name, jobs, session=None, **settings):
        return TaskWorker(calls_of(session or self.api.session(40_000)), f"{jobs[0]}-{name}",
                          jobs=jobs, **settings)

    def await_tasks(self, worker, count):
        return wait_until(lambda: len(tasks := worker.poll()) >= count and tasks, f"{count} tasks")

    def waiting(self, job):
        return self.call("describe_job", job=job)["summary"]["backlog"]["runs"]

    def facts(self, worker):
        return next((facts for facts in self.call("list_workers")["workers"]
                     if facts["worker"] == worker.name), None)

    def test_an_urgent_run_passes_the_backlogs_of_its_own_job_and_of_another(self):
        ordinary, mixed = self.define("ordinary"), self.define("mixed")
        self.start(ordinary, range(300), priority=5)
        self.start(mixed, range(10), priority=0)
        worker = self.worker("only", [ordinary, mixed])
        first = worker.poll(POLL_MS)
        self.start(mixed, ["urgent"], priority=9)
        worker.report(first)
        self.assertEqual([(task["job"], task["run"]) for task in worker.complete(2)],
                         [(mixed, "k-urgent"), (ordinary, "k-1")])

    def test_regional_backlogs_go_to_their_cheap_centres(self):
        jobs = [self.define(region, {"costs": costs(**{region: 0})}) for region in REGIONS]
        for job in jobs:
            self.start(job, range(40))
        centres = {job: self.worker(region, jobs, labels=[region])
                   for job, region in zip(jobs, REGIONS)}
        cheap = sum(centre.complete(1)[0]["job"] == job
                    for _ in range(40) for job, centre in centres.items())
        self.assertGreaterEqual(cheap, 0.95 * 160)

    def test_equal_costs_go_by_load(self):
        job = self.define("level", {"costs": costs(depot=0)})
        centres = [self.worker(name, [job], slots=12, labels=["depot"], load=load)
                   for name, load in (("a", 0), ("b", 0), ("c", 50))]
        self.start(job, range(12))
        wait_until(lambda: sum(len(centre.poll()) for centre in centres) == 12, "the assignments")
        self.assertEqual([len(centre.poll()) for centre in centres], [6, 6, 0])

    def test_the_runs_of_one_call_start_in_their_order(self):
        job = self.define("ordered")
        keys = [f"{number * 17 % 40:02}" for number in range(1, 41)]
        worker = self.worker("only", [job])
        self.start(job, keys)
        self.assertEqual(keys_of(worker.complete(40)), keys)

    def test_a_run_waits_for_its_cheapest_centre_until_its_patience_ends(self):
        job, regional = self.define("placed"), costs(north=0, east=5)
        east = self.worker("east", [job], labels=["east"])
        began_ms = int(time.time() * 1000)
        self.start(job, ["patient"], costs=regional, patience_ms=HOUR_MS)
        self.start(job, ["frozen"], labels=["freezer"])
        self.start(job, ["impatient"], costs=regional, patience_ms=300)
        self.start(job, ["plain"])
        self.assertCountEqual(keys_of(east.complete(2)), ["impatient", "plain"])
        [task] = self.call("describe_run", job=job, run="k-impatient")["tasks"]
        self.assertGreaterEqual(task["attempts"][0]["assigned_ms"], began_ms + 300)
        self.assertEqual(keys_of(self.worker("north", [job], labels=["north"]).complete(1)),
                         ["patient"])
        self.assertEqual(keys_of(self.worker("cold", [job], labels=["freezer"]).complete(1)),
                         ["frozen"])

    def test_a_tenant_at_its_limit_waits_and_blocks_no_other(self):
        job = self.define("limited", tenant_limit=2)
        self.start(job, [f"a{number}" for number in range(7)], tenant="acme")
        self.start(job, ["b0"], tenant="baker")
        worker = self.worker("only", [job], slots=10)
        tasks = self.await_tasks(worker, 3)
        self.assertEqual((sorted(keys_of(tasks)), self.waiting(job)), (["a0", "a1", "b0"], 5))
        worker.report([task for task in tasks if task["run"] != "k-a1"])
        self.assertEqual((sorted(keys_of(self.await_tasks(worker, 2))), self.waiting(job)),
                         (["a1", "a2"], 4))
        self.define("limited", tenant_limit=4)
        self.assertEqual((sorted(keys_of(self.await_tasks(worker, 4))), self.waiting(job)),
                         (["a1", "a2", "a3", "a4"], 2))

    def test_the_priority_of_a_waiting_run_changes(self):
        job = self.define("changed")
        self.start(job, range(10), priority=5)
        for key, priority in ((8, 9), (2, 0)):
            self.call("control", action="set_priority", job=job, run=f"k-{key}", priority=priority)
        self.assertEqual("".join(keys_of(self.worker("only", [job]).complete(10))), "8013456792")

    def test_a_drained_worker_finishes_its_task_and_stays_drained_after_a_restart(self):
        job, session = self.define("drained"), self.api.session(40_000)
        self.start(job, range(3))
        worker = self.worker("old", [job], session)
        running = worker.poll(POLL_MS)
        worker.report(running, "running")
        self.assertEqual(self.call("drain_worker", worker=worker.name)["tasks"], 1)
        worker.report(running)
        self.assertEqual(self.call("describe_run", job=job, run="k-0")["summary"]["state"],
                         "succeeded")
        session.delete("/sessions").ok()
        wait_until(lambda: self.facts(worker)["error"] == "it is offline",
                   "the end of the registration")
        worker = self.worker("old", [job])
        self.assertEqual(keys_of(self.worker("new", [job]).poll(POLL_MS)), ["1"])
        self.assertEqual((self.facts(worker)["drained"], worker.poll()), (True, []))
        self.call("drain_worker", worker=worker.name, draining=False)
        self.assertEqual(keys_of(worker.complete(1)), ["2"])


if __name__ == "__main__":
    main()
