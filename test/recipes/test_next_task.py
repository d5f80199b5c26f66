#!/usr/bin/python3
"""A start or a report assigns tasks by the usual rules, and its decision delivers them."""

import unittest
from typing import Any

from support.access import closed_server
from support.api import Api
from support.case import Worker, main
from support.servers import wait_until


class HttpWorker:

    def __init__(self, api: Api, name: str, **settings: Any) -> None:
        self.api, self.name = api.session(), name
        self.call("register", **{"jobs": ["*"], "features": ["next-task"], **settings})

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, worker=self.name, **parameters).ok().json

    def poll(self, *known: str) -> Any:
        return self.call("poll", known=known, wait_ms=60_000)["assignments"]

    def finish(self, task: Any, **fields: Any) -> list[Any]:
        """Every report of one task has the same idempotency key."""
        report = {key: task[key] for key in ("name", "attempt", "fence")} | {"state": "succeeded"}
        reply = self.api.with_key(task["name"]).call("tasks", "report", worker=self.name,
                                                     reports=[report], **fields)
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

    def test_a_brief_poll_or_a_report_delivers_one_large_task(self) -> None:
        def delivered(tasks: list[Any]) -> list[str]:
            self.assertEqual([not task["payload"] for task in tasks],
                             [task["brief"] for task in tasks])
            return [task["name"] for task in tasks if not task["brief"]]

        self.start(*({"name": name, "payload": "x" * 60_000, "depends_on": ["first"]}
                     for name in "abc"))
        worker = HttpWorker(self.api, "ann", slots=3, features=["next-task", "brief-polls"])
        known = delivered([task["assignment"] for task in worker.finish(*worker.poll())])
        for count in (1, 2):
            self.assertEqual(len(known), count)
            inbox = worker.poll(*known)
            self.assertEqual(len(inbox), 3)
            known += delivered(inbox)
        self.assertEqual(sorted(known), [f"etl.k-1.{name}" for name in "abc"])
        worker.call("register", jobs=["*"], slots=3, features=["next-task"])
        self.assertEqual(len(delivered(worker.poll(known[0]))), 3)

    def test_a_report_starts_as_many_first_attempts_as_its_worker_promises(self) -> None:
        def states(tasks: list[Any]) -> list[tuple[bool, str]]:
            return [(task["started"], self.call("describe_task", job="etl", run="k-1",
                                                task=task["assignment"]["task"])["state"])
                    for task in tasks]

        self.start({"name": "each", "shards": 3, "depends_on": ["first"], "backoff_ms": 1})
        worker = HttpWorker(self.api, "ann", slots=2)
        tasks = worker.finish(*worker.poll(), start_next=1)
        self.assertEqual(states(tasks), [(True, "running"), (False, "assigned")])
        failure = {key: tasks[0]["assignment"][key] for key in ("name", "attempt", "fence")}
        third = worker.call("report", reports=[failure | {"state": "failed"}])["next"]
        self.assertEqual(states(third), [(False, "assigned")])
        wait_until(lambda: states(tasks)[0][1] == "ready", "the retry")
        self.assertEqual(states(worker.finish(third[0]["assignment"], start_next=1)),
                         [(False, "assigned")])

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
        self.api.put("/tree/troupe/tasks/runs/bad/k-1", b"corrupt").ok()
        self.assertEqual(worker.finish(first), [])
        self.assertEqual(worker.poll()[0]["task"], "second")

    def test_it_needs_the_feature(self) -> None:
        self.start({"name": "second"})
        worker = HttpWorker(self.api, "ann", features=[])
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


class WaitingPoll(unittest.TestCase):

    def serve(self, *tasks: Any, **options: str) -> None:
        _, self.access = self.enterContext(closed_server(options))
        self.api = self.access.api()
        self.call("define_job", job={"name": "etl", "tasks": tasks})

    def call(self, method: str, **parameters: Any) -> Any:
        return self.api.call("tasks", method, **parameters).ok().json

    def start_for(self, worker: HttpWorker, *known: str, key: str = "1", **start: Any) -> Any:
        """Starts a run while the worker's poll waits, and returns the poll's assignments."""
        poll = Worker(worker.poll, *known)
        wait_until(lambda: b'"workers_polling":"1"' in
                   self.api.page("/status").body.replace(b" ", b""), "the poll")
        self.assertTrue(self.call("start_run", job="etl", key=key, **start)["started"])
        return poll.finish()

    def is_assigned_by_start(self, worker: HttpWorker, task: Any) -> bool:
        created = [self.api.get(f"/tree/troupe/tasks/{path}").ok().headers["Troupe-Czxid"]
                   for path in (f"runs/etl/{task['run']}", f"inbox/{worker.name}/{task['name']}")]
        return bool(created[0] == created[1])

    def test_only_a_new_assignment_has_details(self) -> None:
        self.serve({"name": "t", "payload": "in"})
        worker = HttpWorker(self.api, "ann", slots=2)
        first, = self.start_for(worker, parameters="May")
        self.assertTrue(self.is_assigned_by_start(worker, first))
        described = self.call("describe_task", job="etl", run="k-1", task="t")
        self.assertEqual((first["payload"], first["details"]), ("in", described | {"payload": ""}))
        for inbox in (self.start_for(worker, first["name"], key="2"), worker.poll(first["name"])):
            self.assertEqual(["details" in task for task in inbox], [False, True])

    def test_the_details_of_one_answer_are_limited(self) -> None:
        self.serve({"name": "t", "shards": 4})
        worker = HttpWorker(self.api, "ann", slots=4)
        for inbox in (self.start_for(worker, parameters="p" * 40_000), worker.poll()):
            self.assertEqual(["details" in task for task in inbox], [True, True, False, False])

    def test_a_large_inbox_arrives_whole(self) -> None:
        self.serve({"name": "t", "shards": 6, "payload": "p" * 60_000})
        inbox = self.start_for(HttpWorker(self.api, "ann", slots=6))
        self.assertEqual([len(task["payload"]) for task in inbox], [60_000] * 6)

    def test_details_need_the_workers_permission_and_not_the_starters(self) -> None:
        self.serve({"name": "t"})
        token = self.access.add_user("ann", "read /troupe/tasks/jobs/etl",
                                     "read,write /troupe/tasks/workers/ann")
        worker = HttpWorker(self.access.api(token), "ann", slots=2)
        first, = self.start_for(worker, parameters="May")
        self.assertEqual(first["details"]["parameters"], "May")
        self.access.troupe("setacl", "/troupe/tasks/jobs/etl/1", "user:root:cdrwa")
        for inbox in (self.start_for(worker, first["name"], key="2"), worker.poll()):
            self.assertEqual(["details" in task for task in inbox], [False, False])
        self.assertEqual(worker.api.call("tasks", "describe_task", job="etl", run="k-2",
                                         task="t").status, 403)

    def test_a_corrupt_task_only_lacks_its_details(self) -> None:
        self.serve({"name": "a"}, {"name": "b"}, **{"tasks.protect": "false"})
        worker = HttpWorker(self.api, "ann", slots=2)
        self.start_for(worker)
        self.api.put("/tree/troupe/tasks/runs/etl/k-1/a", b"corrupt").ok()
        self.assertEqual(["details" in task for task in worker.poll()], [False, True])
        self.assertEqual(self.api.get("/tree/troupe/tasks/runs/etl/k-1/a").body, b"corrupt")

    def test_a_start_succeeds_although_its_batch_exceeds_a_quota(self) -> None:
        self.serve({"name": "t", "shards": 3, "payload": "p" * 60_000})
        worker = HttpWorker(self.api, "ann", slots=3)
        self.access.troupe("quota-set", "/troupe/tasks/workers/ann", "--hard-bytes", "100000")
        inbox = self.start_for(worker)
        self.assertEqual([task["attempt"] for task in inbox], [1, 1, 1])
        self.assertFalse(self.is_assigned_by_start(worker, inbox[0]))


if __name__ == "__main__":
    main()
