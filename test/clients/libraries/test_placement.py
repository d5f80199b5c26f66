#!/usr/bin/python3
"""A run's placement and priority, a tenant limit and a drain, in all libraries and in C++."""

from handles import HandleCase, Job
from scenario import wait_until
from support.case import main

HOUR_MS = 3_600_000


class PlacedRuns(HandleCase):

    grant = "admin /troupe/tasks"

    def test_the_options_of_dispatch_reach_the_scheduler(self) -> None:
        def placement(job: Job, key: str) -> tuple[list[str], dict[str, int], int]:
            found = job.summary(key)["placement"]
            costs = {cost["name"]: cost["amount"] for cost in found["costs"]}
            return found["labels"], costs, found["patience_ms"]

        def own_workers(job: Job) -> list[dict[str, object]]:
            api = self.access.api(member=self.ensemble.running[0])
            workers = api.call("tasks", "list_workers").ok().json["workers"]
            return [worker for worker in workers if worker["jobs"] == [job.name]]

        def scenario(job: Job) -> None:
            job.driver.send("define", job=job.name, tenant_limit=2).result()
            self.assertEqual(job.admin("describe_job")["definition"]["tenant_limit"], 2)

            options = {"labels": ["van"], "patience_ms": HOUR_MS}
            north, east = {"north": 0, "east": 5}, {"east": 0}
            job.start(key="single", costs=north, **options)
            runs = [{"key": "north", "data": "", "costs": north},
                    {"key": "east", "data": "", "costs": east}]
            job.driver.send("start_many", job=job.name, runs=runs, **options).result()
            for key, costs in (("single", north), ("north", north), ("east", east)):
                self.assertEqual(placement(job, key), (["van"], costs, HOUR_MS))

            for costs, pattern in (({"north": -1}, "0 to 10000"), ({"a b": 0}, "a b")):
                runs = [{"key": "valid", "data": ""}, {"key": "bad", "data": "", "costs": costs}]
                error = job.driver.send("start_many", job=job.name, runs=runs,
                                        labels=["van"]).next("error")
                self.assertEqual(error["code"], job.invalid)
                self.assertRegex(error["message"], pattern)
            job.fails("status", "bad", "no_node")

            for priority in (9, 0):
                job.send("set_priority", "east", priority=priority).result()
                self.assertEqual(job.summary("east")["priority"], priority)
            job.fails("set_priority", "east", job.invalid, "priority 10", priority=10)
            job.fails("set_priority", "missing", "no_node", priority=1)

            working = job.work()
            worker, = wait_until(lambda: own_workers(job), "the worker")
            job.driver.send("drain_worker", worker=worker["worker"]).result()
            self.assertTrue(own_workers(job)[0]["drained"])
            working.stop()
        self.play(scenario)


if __name__ == "__main__":
    main()
