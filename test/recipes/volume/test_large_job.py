#!/usr/bin/python3
"""One job on three members has many postponed runs, many failed runs, and a handler that starts
many more. The leader is killed twice.

A size of N means N failed runs, N runs from the handler, and ten times N postponed runs.
TROUPE_LARGE_JOB_SIZE replaces the size of `test_small`.
"""

import collections
import concurrent.futures
import contextvars
import itertools
import os
import threading
import time
import unittest

from support.case import Worker, main
from support.ensemble import Ensemble
from support.python_package import troupe

JOB, TENANT = "crawl", "giant"


def start_runs(job, kind, count, threads=6):
    """Each run has its key as its parameters. The threads share the caller's task, if any."""
    def share(first):
        for number in range(first, count, threads):
            job.start(f"{kind}-{number}", key=f"{kind}-{number}", tenant=TENANT)
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        for done in [pool.submit(contextvars.copy_context().run, share, first)
                     for first in range(threads)]:
            done.result()


def attempt_of(task):
    return {key: task[key] for key in ("name", "attempt", "fence")}


class BatchWorker:
    """A worker that polls and reports many tasks in a call. `execute` returns a task's report."""

    def __init__(self, client, slots, execute):
        self.tasks, self.slots, self.execute = client.recipe("tasks"), slots, execute
        self.held = {}

    def open(self):
        self.tasks.register(worker="batches", slots=self.slots, jobs=[JOB])

    def close(self):
        assert not self.held, self.held
        self.tasks.register(worker="batches", slots=self.slots, jobs=["none"])

    def poll(self, wait_ms=200):
        """Returns the runs of the new assignments.

        It reports them as running, because a worker that keeps unstarted tasks counts as stalled.
        """
        listed = self.tasks.poll(worker="batches", known=list(self.held), wait_ms=wait_ms)
        new = {task["name"]: task for task in listed["assignments"]
               if task["name"] not in self.held}
        self.held |= new
        if new:
            self.tasks.report(worker="batches", reports=list(map(attempt_of, new.values())))
        return [task["run"] for task in new.values()]

    def finish(self, count=None):
        tasks = [self.held.pop(name) for name in list(self.held)[:count]]
        if tasks:
            self.tasks.report(worker="batches", reports=[
                attempt_of(task) | self.execute(task) for task in tasks])


class LargeJob(unittest.TestCase):

    def setUp(self):
        # Compaction then meets the failed runs before their repair.
        self.ensemble = Ensemble(settings=["tasks.keep_runs=30s"])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        servers = ",".join(f"127.0.0.1:{member.http_port}"
                           for member in self.ensemble.members.values())
        self.client = self.enterContext(troupe.connect(servers, timeout=90, session_timeout=40))
        self.tasks, self.job = self.client.recipe("tasks"), self.client.job(JOB)
        self.effects = collections.Counter()  # By the run's key.
        self.successes = collections.Counter()  # By the kind of run.
        self.failed, self.postponed = set(), set()
        self.due, self.probes, self.probes_when_full = 0, 0, 0
        self.may_crawl, self.is_crawling = threading.Event(), threading.Event()
        self.addCleanup(self.may_crawl.set)

    def execute(self, task):
        key = task["run"].removeprefix("k-")
        kind = key.split("-")[0]
        if kind == "fail" and key not in self.failed:
            self.failed.add(key)
            return {"state": "failed", "output": "the site is down", "retry": False}
        if kind == "wait" and key not in self.postponed:
            self.postponed.add(key)
            return {"state": "failed", "error_class": "RetryLater",
                    "retry_after_ms": max(int(1000 * (self.due - time.monotonic())), 1)}
        if kind == "fail":
            details = task.get("details") or self.tasks.describe_task(
                job=JOB, run=task["run"], task=task["task"])
            self.assertEqual(details["parameters"], key)
        self.effects[key] += 1
        self.successes[kind] += 1
        return {"state": "succeeded"}

    def crawl(self, task):
        """The handler of the library's worker. Its slot may get another task before it stops."""
        if task.key != "root":
            return self.execute({"run": task.run})
        self.effects["root"] += 1
        self.is_crawling.set()
        self.may_crawl.wait()
        try:
            start_runs(self.job, "page", self.size)
            return self.job.run(f"page-{self.size - 1}").wait(timeout=self.deadline_s)
        finally:
            self.crawler.stop()

    def probe(self):
        """Starts another tenant's run. If no slot is free, slots then become free one at a time."""
        worker = self.worker
        while len(worker.held) < worker.slots and worker.poll(50):
            pass
        is_full = len(worker.held) == worker.slots
        self.probes += 1
        self.probes_when_full += is_full
        run = self.job.start(key=f"probe-{self.probes}", tenant="baker")
        started, deadline = [], time.monotonic() + 90
        while run.name not in started and run.key not in self.effects:
            if time.monotonic() > deadline:
                self.fail(f"{run} does not start:\n{self.ensemble.tails()}")
            if len(worker.held) == worker.slots:
                worker.finish(1)
            # The run for which the handler waits passes the line.
            started += [name for name in worker.poll() if name != f"k-page-{self.size - 1}"]
        if is_full:
            earlier = list(itertools.takewhile(lambda name: name != run.name, started))
            self.assertLess(len(earlier), 5, f"{earlier} have started before {run}")

    def work_until(self, holds, what):
        begin = time.monotonic()
        for batch in itertools.count():
            if holds():
                break
            self.assertLess(time.monotonic() - begin, self.deadline_s, f"waiting until {what}")
            if batch % 10 == 0:
                self.probe()
            self.worker.finish()
            self.worker.poll()
        print(f"{time.monotonic() - begin:6.1f} s until {what}", flush=True)

    def kill_leader(self):
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.ensemble.start_all()

    def summary(self):
        return self.tasks.list_jobs()["jobs"][0]

    def fail_runs(self):
        start_runs(self.job, "fail", self.size)
        self.worker.open()
        self.work_until(lambda: len(self.failed) == self.size, "the runs have failed")
        self.worker.finish()
        self.worker.close()

    def postpone_runs(self):
        begin = time.monotonic()
        start_runs(self.job, "wait", 10 * self.size)
        took = time.monotonic() - begin
        print(f"{took:6.1f} s until the tenant's runs are submitted", flush=True)
        # On a loaded machine, the runs may come due earlier than planned. All checks still apply.
        self.due = time.monotonic() + took + 4
        self.worker.open()
        self.work_until(lambda: len(self.postponed) == 10 * self.size, "they are postponed")
        print(f"{10 * self.size - self.successes['wait']} runs are postponed at once, for "
              f"{self.due - time.monotonic():.0f} s more", flush=True)

    def play(self, size):
        self.size, self.deadline_s = size, 120 + size // 10
        max_active = min(3000, size // 3)
        self.job.define(max_active=max_active, backlog=1_000_000)
        self.worker = BatchWorker(self.client, min(128, max_active // 3), self.execute)
        self.crawler = self.job.worker()(self.crawl)
        self.addCleanup(self.crawler.stop)
        root = self.job.start(key="root", tenant=TENANT)
        crawler = Worker(self.crawler.run)
        self.assertTrue(self.is_crawling.wait(60))
        self.fail_runs()
        self.postpone_runs()

        self.may_crawl.set()
        self.work_until(lambda: self.successes["page"] >= size // 4, "a quarter of the pages ran")
        self.kill_leader()
        self.work_until(lambda: not crawler.is_alive(), "the handler has returned")
        crawler.finish()
        self.assertEqual(root.result(timeout=60), b"succeeded")
        self.work_until(lambda: self.successes["wait"] >= 2 * size, "a fifth has been retried")
        self.kill_leader()
        self.work_until(lambda: self.successes["page"] + self.successes["wait"] >= 11 * size,
                        "all pages and retries are done")
        self.assertEqual(self.tasks.rerun_failed(job=JOB)["runs"], size)
        self.work_until(lambda: self.successes["fail"] >= size, "the failed runs are repaired")
        self.worker.finish()

        summary = self.summary()
        self.assertEqual((summary["active_runs"], summary.get("backlog")), (0, None))
        self.assertEqual(len(self.effects), 1 + 12 * size + self.probes)
        self.assertEqual([key for key, count in self.effects.items() if count != 1], [])
        print(f"{self.probes} runs of another tenant, {self.probes_when_full} without a free slot")
        self.assertGreater(self.probes_when_full, 0)

    def test_small(self):
        self.play(int(os.environ.get("TROUPE_LARGE_JOB_SIZE", 100)))

    def test_full_size(self):
        self.play(20_000)


if __name__ == "__main__":
    main()
