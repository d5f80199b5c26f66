#!/usr/bin/python3
"""A program defines a job, serves it with a function and follows its runs, in every library."""

from typing import Any

from handles import ECHO, HandleCase, Job
from scenario import wait_until
from support.case import main

HOUR_MS = 3_600_000


def define(job: Job, **options: Any) -> None:
    job.driver.send("define", job=job.name, **options).result()


def attempts(job: Job, key: str) -> Any:
    [task] = job.admin("describe_run", run=f"k-{key}")["tasks"]
    return task["attempts"]


class JobFunctions(HandleCase):

    grant = "admin /troupe/tasks"

    def test_all_libraries_define_the_same_job(self) -> None:
        def scenario(job: Job) -> None:
            shared = Job(self, job.driver, "shared")
            define(shared, timeout_ms=300_000, max_attempts=5)
            described = shared.admin("describe_job")
            definition, [task] = described["definition"], described["definition"]["tasks"]
            self.assertEqual(
                (described["summary"]["revision"], definition["max_active"], definition["backlog"],
                 task["name"], task["timeout_ms"], task["max_attempts"]),
                (1, 3000, 100_000, "main", 300_000, 5))
            for options, revision in (({}, 1), ({}, 1), ({"max_attempts": 9}, 2)):
                define(job, **options)
                self.assertEqual(job.admin("describe_job")["summary"]["revision"], revision)
            job.define(ECHO)
            self.assertEqual(job.driver.send("define", job=job.name).error(), "bad_version")
        self.play(scenario)

    def test_all_libraries_set_the_same_further_keys(self) -> None:
        def scenario(job: Job) -> None:
            shared = Job(self, job.driver, "further")
            define(shared, max_backoff_ms=HOUR_MS, pool="db", unique_keys=True,
                   failure_queue="failures")
            described = shared.admin("describe_job")
            definition, [task] = described["definition"], described["definition"]["tasks"]
            self.assertEqual(
                (described["summary"]["revision"], task["max_backoff_ms"], task["pool"],
                 definition["unique_keys"], definition["on_failure"]["queue"]),
                (1, HOUR_MS, "db", True, "failures"))

        self.reconnect(token=self.access.admin)
        self.play(scenario)

    def test_a_function_serves_its_job(self) -> None:
        def scenario(job: Job) -> None:
            has_json = job.language not in ("java", "cpp")
            other = Job(self, job.driver, f"{job.name}-other")
            define(other)
            unserved = other.start("1")
            define(job)
            self.assertEqual([job.send("is_new", "order:17", data=data, tenant="acme").result()
                              for data in ['{"parcel": 7}'] * 2], [True, False])
            worker = job.work(json=has_json)
            task = worker.next("task")
            self.assertEqual((task["data"], task["key"], task["tenant"]),
                             ('{"parcel": 7}', "order:17", "acme"))
            if has_json:
                self.assertEqual(task["input"], {"parcel": 7})
            worker.send("progress", data="3 of 5").result()
            wait_until(lambda: job.send("status", "order:17").result()
                       == {"state": "active", "waiting": "", "progress": "3 of 5"}, "the progress")
            worker.finish("north")
            self.assertEqual(job.result("order:17"), "north")
            self.assertEqual(job.send("status", "order:17").result()["state"], "succeeded")
            self.assertEqual(attempts(other, unserved), [])
            job.fails("status", "order:18", "no_node")
            worker.stop()
        self.play(scenario)

    def test_the_log_of_a_failure_has_the_key(self) -> None:
        def scenario(job: Job) -> None:
            if job.language == "cpp":  # A pool does not log a task's failure.
                return
            define(job, max_attempts=1)
            job.send("is_new", "order:17", data="").result()
            worker = job.work()
            worker.next("task")
            if job.language == "go":  # It logs only the failures that the handler has not seen.
                worker.finish("x" * 70_000)
            else:
                worker.finish("no luck", fail=True)
            self.assertEqual(job.send("wait", "order:17").result(), "failed")
            self.assertRegex(job.driver.log_tail(), r"task \S+ \(key .order:17.\) failed")
            worker.stop()
        self.play(scenario)

    def test_deleting_a_run_stops_its_handler(self) -> None:
        def scenario(job: Job) -> None:
            define(job)
            worker, key = job.work(), job.start("input")
            worker.next("task")
            job.send("delete", key).result()
            worker.next("cancelled")
            job.fails("status", key, "no_node")
            worker.stop()
        self.play(scenario)

    def test_a_run_says_why_it_waits(self) -> None:
        def scenario(job: Job) -> None:
            define(job)
            key = job.start()
            status = job.send("status", key).result()
            self.assertEqual(status["state"], "active")
            self.assertIn("worker", status["waiting"])
            job.await_timeout(key, "worker")
        self.play(scenario)

    def test_retry_later_uses_no_attempt(self) -> None:
        def scenario(job: Job) -> None:
            define(job, max_attempts=1)
            worker, later = job.work(), job.start("later")
            worker.next("task")
            worker.finish("closed", retry_after_ms=HOUR_MS)
            soon = job.start("soon")
            for delay_ms in (0, 1):
                self.assertEqual(worker.next("task")["data"], "soon")
                worker.finish("closed", retry_after_ms=delay_ms)
            self.assertEqual(worker.next("task")["data"], "soon")
            worker.finish("delivered")
            self.assertEqual(job.result(soon), "delivered")
            self.assertEqual(job.admin("describe_task", run=f"k-{later}", task="main")["state"],
                             "retry_wait")
            worker.stop()
        self.play(scenario)

    def test_any_error_can_be_permanent(self) -> None:
        def scenario(job: Job) -> None:
            job.define({"name": "main", "max_attempts": 6, "backoff_ms": 1})
            worker, key = job.work(), job.start("input")
            for fields in ({}, {"permanent": True}):
                worker.next("task")
                worker.finish("no such street", fail=True, **fields)
            job.fails("result", key, "run_failed", "no such street")
            self.assertEqual(len(attempts(job, key)), 2)
            worker.stop()
        self.play(scenario)

    def test_a_rule_matches_subclasses(self) -> None:
        def scenario(job: Job) -> None:
            if job.language in ("go", "cpp"):
                return  # Their error classes are plain names.
            base = "Error" if job.language == "node" else "Exception"
            job.define({"name": "main", "errors": [{"error_class": base, "retry": False}]})
            worker, key = job.work(), job.start("input")
            worker.next("task")
            worker.finish("no such street", fail=True)
            job.fails("result", key, "run_failed", "no such street")
            worker.stop()
        self.play(scenario)

    def test_a_full_job_has_its_own_error(self) -> None:
        def scenario(job: Job) -> None:
            def refusal() -> tuple[str, bool]:
                error = job.send("start", "", data="").next("error")
                return error["code"], error.get("full", False)

            self.assertEqual(refusal(), ("no_node", False))
            for backlog in (0, 1):
                define(job, max_active=1, backlog=backlog)
                job.start()
                self.assertEqual(refusal(), ("quota_exceeded", True))
        self.play(scenario)

    def test_a_cancellation_ends_a_handlers_wait(self) -> None:
        def deadlocks() -> str:
            findings = self.access.api().page("/health").json["ensemble_findings"]
            return str([each for each in findings if each["name"] == "scheduler_slots_deadlocked"])

        def scenario(job: Job) -> None:
            define(job)
            job.start("work", "inner")
            outer = job.start(f"await {job.name} inner", priority=9)
            worker = job.work()
            self.assertEqual(worker.next("task")["data"], f"await {job.name} inner")
            wait_until(lambda: job.name in deadlocks(), "the finding on the waiting handler")
            job.send("cancel", outer).result()
            worker.next("cancelled")
            self.assertEqual(job.send("wait", outer).result(), "cancelled")
            self.assertEqual(worker.next("task")["data"], "work")
            worker.finish("done")
            self.assertEqual(job.result("inner"), "done")
            worker.stop()
        self.play(scenario)


if __name__ == "__main__":
    main()
