#!/usr/bin/python3
"""The scheduler's rules for hung handlers, outages and turns, with workers that use plain HTTP."""

import unittest
from typing import Any

from support.access import ANONYMOUS, Access, closed_server
from support.api import Api
from support.case import main
from support.ensemble import Ensemble
from support.machine_faults import Clocks
from support.servers import wait_until

FINDING = "scheduler_worker_hung"


class HttpWorker:

    def __init__(self, api: Api, name: str) -> None:
        self.api, self.name = api.session(40_000), name
        self.register()

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, worker=self.name, **parameters).ok().json

    def register(self, settings: str = "slots: 1") -> None:
        self.call("register", record=f"jobs: *\nfeatures: next-task\n{settings}\n")

    def tasks(self) -> list[Any]:
        return list(self.call("poll")["assignments"])

    def next_task(self) -> Any:
        return wait_until(self.tasks, f"a task for {self.name}", 40, 0.05)[0]

    def report(self, task: Any, state: str) -> str:
        report = {key: task[key] for key in ("name", "attempt", "fence")} | {"state": state}
        return str(self.call("report", reports=[report])["replies"][0])


class SchedulerCase(unittest.TestCase):
    access: Access

    def call(self, method: str, **parameters: Any) -> Any:
        return self.access.api().call("tasks", method, **parameters).ok().json

    def define(self, job: str = "pay", **task: Any) -> None:
        self.call("define_job", job={"name": job, "cancel_grace_ms": 100, "worker_grace_ms": 100,
                                     "tasks": [{"name": "t", "max_attempts": 1, **task}]})

    def start_run(self, key: object, job: str = "pay") -> None:
        self.call("start_run", job=job, key=str(key))

    def wait_for_state(self, state: str, job: str = "pay") -> None:
        wait_until(lambda: self.call("describe_task", job=job, run="k-1", task="t")["state"]
                   == state, f"the state {state}", 40, 0.05)


class OneServer(SchedulerCase):

    def serve(self, options: dict[str, str] | None = None) -> Api:
        _, self.access = self.enterContext(closed_server(options))
        return self.access.api()

    def finding(self, token: Any = None) -> Any:
        health = self.access.api(token).page("/health").json
        return next((found for found in health["ensemble_findings"] if found["name"] == FINDING),
                    None)

    def test_a_hung_handler_is_named_to_the_readers_of_its_worker(self) -> None:
        worker = HttpWorker(self.serve(), "w1")
        self.define(timeout_ms=100)
        self.start_run(1)
        worker.report(worker.next_task(), "running")
        self.wait_for_state("dead")
        worker.register("slots: 0\nhung-slots: 1\nhung: pay.k-1.t")

        problem = "has 1 hung handler: pay.k-1.t"
        self.assertIn(problem, self.access.troupe("tasks", "workers").stdout)
        self.assertIn("the handler is hung, and takes a slot of the worker w1",
                      self.access.troupe("tasks", "explain", "pay", "k-1").stdout)
        listed, = self.call("list_workers")["workers"]
        self.assertEqual((listed["hung_slots"], listed["hung"]), (1, ["pay.k-1.t"]))
        found, = wait_until(self.finding, "the finding", 40, 0.1)["objects"]
        self.assertEqual(found["text"], f"The worker w1 {problem}.")
        owner = self.access.add_user("ann", "read /troupe/tasks/workers/w1")
        self.assertEqual(self.finding(owner)["objects"], [found])
        for token in (ANONYMOUS, self.access.add_user("bob", "read /troupe/tasks/jobs/bob-*")):
            self.assertNotRegex(str(self.finding(token)), "w1|pay")

        worker.register()
        wait_until(lambda: self.finding() is None, "the end of the finding", 40, 0.1)

    def test_a_worker_that_offers_a_hung_slot_delays_only_one_task(self) -> None:
        api = self.serve({"tasks.rebalance": "2s"})
        trapped = HttpWorker(api, "trapped")
        self.define()
        self.start_run(1)
        trapped.next_task()
        idle = HttpWorker(api, "idle")
        for key in range(2, 6):
            self.assertEqual(idle.report(idle.next_task(), "succeeded"), "accepted")
            self.start_run(key)
            self.assertEqual(trapped.tasks(), [])
        idle.report(idle.next_task(), "succeeded")
        self.assertRegex(self.access.troupe("tasks", "workers").stdout,
                         "trapped.*has not started a task in time")
        self.assertIn("trapped", wait_until(self.finding, "the finding", 40, 0.1)["message"])

    def test_an_outcome_counts_after_the_worker_was_lost(self) -> None:
        worker = HttpWorker(self.serve(), "w1")
        self.define(heartbeat_timeout_ms=100)
        self.start_run(1)
        task = worker.next_task()
        worker.report(task, "running")
        wait_until(lambda: [new for new in worker.tasks() if new["attempt"] == 2], "the retry",
                   40, 0.05)
        self.assertEqual(worker.report(task, "succeeded"), "accepted")
        self.wait_for_state("succeeded")
        self.assertEqual(worker.tasks(), [])

    def test_a_task_that_loses_too_many_workers_names_the_cause(self) -> None:
        worker = HttpWorker(self.serve(), "w1")
        self.define(heartbeat_timeout_ms=100, max_losses=0)
        self.start_run(1)
        worker.report(worker.next_task(), "running")
        self.wait_for_state("dead")
        self.assertRegex(self.call("describe_task", job="pay", run="k-1", task="t")["error"],
                         "^lost the worker w1; .*block.*child process, or raise heartbeat_timeout$")

    def test_idle_workers_take_turns(self) -> None:
        api = self.serve()
        workers = [HttpWorker(api, name) for name in ("east", "north", "south")]
        self.define()
        names = []
        for key in range(6):
            self.start_run(key)
            worker, = wait_until(lambda: [each for each in workers if each.tasks()], "the task",
                                 40, 0.05)
            worker.report(worker.next_task(), "succeeded")
            names.append(worker.name)
        self.assertEqual(names, ["east", "north", "south"] * 2)


class Outage(SchedulerCase):

    def test_a_timeout_within_the_outage_discards_no_result(self) -> None:
        ensemble = Ensemble()
        self.addCleanup(ensemble.remove)
        clocks = Clocks(ensemble)
        self.access = Access({number: (member.native_port, member.http_port)
                              for number, member in ensemble.members.items()})
        ensemble.start_all()
        worker = HttpWorker(self.access.api(), "w1")
        self.define(timeout_ms=300_000)
        self.define("later", delay_ms=600_000, labels=["absent"])
        self.start_run(1)
        self.start_run(1, "later")
        task = worker.next_task()
        worker.report(task, "running")

        ensemble.wait_until_durable()
        for member in ensemble.running:
            ensemble.end(member)
        clocks.set(1200, *ensemble.members)  # A downtime counts as elapsed time.
        ensemble.start_all()
        self.wait_for_state("ready", "later")  # So the timeout's timer has come up too.
        self.assertEqual(worker.report(task, "succeeded"), "accepted")
        self.wait_for_state("succeeded")


if __name__ == "__main__":
    main()
