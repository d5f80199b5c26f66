#!/usr/bin/python3
"""A report returns the worker's next task, which the usual rules have assigned."""

import unittest
from typing import Any

from support.access import closed_server
from support.api import Api
from support.case import Worker, main
from support.servers import wait_until


class HttpWorker:

    def __init__(self, api: Api, name: str, **settings: Any) -> None:
        self.api, self.name = api.session(), name
        self.call("register", **{"features": ["next-task"], **settings})

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, worker=self.name, **parameters).ok().json

    def poll(self, *known: str) -> Any:
        return self.call("poll", known=known, wait_ms=60_000)["assignments"]

    def finish(self, task: Any) -> list[Any]:
        """Every report of one task has the same idempotency key."""
        report = {key: task[key] for key in ("name", "attempt", "fence")} | {"state": "succeeded"}
        reply = self.api.with_key(task["name"]).call("tasks", "report", worker=self.name,
                                                     reports=[report])
        return list(reply.ok().json["next"])


class NextTask(unittest.TestCase):

    def start(self, *tasks: Any, **options: str) -> None:
        """Starts a run whose most urgent task is `first`."""
        _, self.access = self.enterContext(closed_server(options))
        self.api = self.access.api()
        self.call("define_job",
                  job={"name": "etl", "tasks": [{"name": "first", "priority": 9}, *tasks]})
        self.call("start_run", job="etl", key="1", parameters="May")

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, **parameters).ok().json

    def test_priorities_and_pools_hold(self) -> None:
        self.start({"name": "low"}, {"name": "paused", "priority": 8, "pool": "vans"},
                   {"name": "urgent", "priority": 7, "depends_on": ["first"], "payload": "in"})
        self.call("set_pool", pool="vans", limit=1, paused=True)
        worker = HttpWorker(self.api, "ann")
        urgent, = worker.finish(*worker.poll())
        self.assertEqual((urgent["assignment"]["payload"], urgent["details"]["parameters"]),
                         ("in", "May"))
        low, = worker.finish(urgent["assignment"])
        self.assertEqual(low["assignment"]["task"], "low")
        self.assertEqual(worker.finish(low["assignment"]), [])

    def test_a_less_loaded_worker_gets_the_task(self) -> None:
        self.start({"name": "second", "depends_on": ["first"]})
        busy = HttpWorker(self.api, "busy", load=50)
        first, = busy.poll()
        idle = HttpWorker(self.api, "idle")
        self.assertEqual(busy.finish(first), [])
        self.assertEqual(idle.poll()[0]["task"], "second")

    def test_a_waiting_poll_ends_only_when_a_report_is_repeated(self) -> None:
        self.start({"name": "second", "priority": 5}, {"name": "third"})
        worker = HttpWorker(self.api, "ann")
        first, = worker.poll()
        poll = Worker(worker.poll, first["name"])
        wait_until(lambda: self.api.page("/status").body.replace(b" ", b"").count(
            b'"workers_polling":"1"'), "the poll")
        second, = worker.finish(first)
        third, = worker.finish(second["assignment"])
        self.assertEqual(worker.finish(second["assignment"]), [])
        self.assertEqual(poll.finish(), [third["assignment"]])

    def test_a_corrupt_task_of_another_run_does_not_fail_the_report(self) -> None:
        self.start({"name": "second"}, **{"tasks.protect": "false"})
        worker = HttpWorker(self.api, "ann")
        first, = worker.poll()
        self.call("define_job", job={"name": "bad", "tasks": [{"name": "t", "priority": 9}]})
        self.call("start_run", job="bad", key="1")
        self.api.put("/tree/troupe/tasks/runs/bad/k-1/t", b"corrupt").ok()
        self.assertEqual(worker.finish(first), [])
        self.assertEqual(worker.poll()[0]["task"], "second")

    def test_it_needs_the_feature_and_level_6(self) -> None:
        for level, features in (("6", []), ("5", ["next-task"])):
            self.start({"name": "second"}, **{"broadcast.max_level": level})
            worker = HttpWorker(self.api, "ann", features=features)
            self.assertEqual(worker.finish(*worker.poll()), [])
            self.assertEqual(worker.poll()[0]["task"], "second")

    def test_a_shell_worker_states_its_load_and_runs_each_task_once(self) -> None:
        self.start({"name": "each", "shards": 20, "command": "true"})
        self.enterContext(self.access.background("worker", "--shell", "--load", 50, "--slots", 2))
        wait_until(lambda: self.call("describe_task", job="etl", run="k-1", task="each")["state"]
                   == "succeeded", "the tasks")
        self.assertEqual(self.call("list_workers")["workers"][0]["load"], 50)
        tasks = self.call("describe_run", job="etl", run="k-1")["tasks"]
        self.assertEqual(sum(len(task["attempts"]) for task in tasks), 20)


if __name__ == "__main__":
    main()
