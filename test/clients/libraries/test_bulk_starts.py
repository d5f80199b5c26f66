#!/usr/bin/python3
"""The bulk start, in all libraries and in C++. Each library has only a team's token."""

import contextlib
import time
from typing import Any

from driver import Command, Driver
from handles import ECHO, HandleCase, Job
from scenario import wait_until
from support.case import main
from support.python_package import CuttingProxy

HOUR_MS = 3_600_000


def numbered(count: int) -> list[str]:
    return [f"n{number}" for number in range(count)]


def send_many(job: Job, keys: list[str], data: str | None = None, **options: Any) -> Command:
    """By default, a run's parameters are its key."""
    runs = [{"key": key, "data": key if data is None else data} for key in keys]
    return job.driver.send("start_many", job=job.name, runs=runs, **options)


def all_new(keys: list[str]) -> list[list[Any]]:
    return [[key, True] for key in keys]


def unfinished(job: Job) -> int:
    summary = job.admin("describe_job")["summary"]
    return int(summary["active_runs"] + (summary.get("backlog") or {}).get("runs", 0))


def parameters(job: Job, key: str) -> str:
    return str(job.admin("describe_run", run=f"k-{key}")["parameters"])


class BulkStarts(HandleCase):

    def test_the_runs_keep_their_order_and_each_key_starts_one(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, max_active=1, backlog=10, paused=True)
            job.start("b ü", "b")
            keys = ["z", "b", 'order "📦"', "z", "a"]
            runs = [{"key": key, "data": f"{key} ü"} for key in keys]
            self.assertEqual(job.driver.send("start_many", job=job.name, runs=runs).result(),
                             [[key, index not in (1, 3)] for index, key in enumerate(keys)])
            job.resume()
            order = ["b", "z", keys[2], "a"]
            self.assertEqual([job.result(key) for key in order], [f"{key} ü" for key in order])
            self.assertEqual(job.driver.send("results_many", job=job.name, keys=order).result(),
                             [f"{key} ü" for key in order])
            ends = [job.summary(key)["ended_ms"] for key in order]
            self.assertEqual(ends, sorted(ends))
            self.assertEqual(send_many(job, []).result(), [])
        self.play(scenario)

    def test_random_keys_tenants_and_options(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO)
            at = int(time.time() * 1000) + HOUR_MS
            runs = [{"key": "", "data": "same", "tenant": tenant} for tenant in ("a", "", "ü")]
            started = job.driver.send("start_many", job=job.name, runs=runs, start_at_ms=at,
                                      priority=7).result()
            self.assertEqual(
                [(is_new, run["tenant"], run["due_ms"], run["priority"])
                 for key, is_new in started for run in [job.summary(key)]],
                [(True, tenant, at, 7) for tenant in ("a", "", "ü")])
            send_many(job, ["later"], delay_ms=2 * HOUR_MS).result()
            self.assertEqual(round((job.summary("later")["due_ms"] - at) / HOUR_MS), 1)
            send_many(job, ["now"], delay_ms=-100).result()
            self.assertEqual(job.result("now"), "now")
        self.play(scenario)

    def test_empty_parameters(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, parameters="all")
            runs = [{"key": key, "data": data} for key, data in zip("abc", ("", "one", ""))]
            job.driver.send("start_many", job=job.name, runs=runs).result()
            self.assertEqual([job.result(key) for key in "abc"], ["", "one", ""])
        self.play(scenario)

    def test_a_taken_key_in_the_middle_of_a_list(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            keys = numbered(5)
            job.start("other", keys[3])
            error = send_many(job, keys).next("error")
            self.assertEqual((error["code"], error["started"], error["in_doubt"]),
                             ("key_taken", keys[:3], []))
            if job.language != "cpp":
                self.assertEqual(error["key"], keys[3])
            self.assertEqual(unfinished(job), 4)
        self.play(scenario)

    def test_a_full_backlog_in_the_middle_of_a_list(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, max_active=2, backlog=5, paused=True)
            keys = numbered(10)
            error = send_many(job, keys).next("error")
            self.assertEqual((error["code"], error["full"], error["started"], error["in_doubt"]),
                             ("quota_exceeded", True, keys[:7], []))
            self.assertIn("7 of 10 runs", error["message"])
            self.assertEqual(unfinished(job), 7)
            job.define(ECHO, max_active=2, backlog=8)
            self.assertEqual(send_many(job, keys).result(),
                             [[key, key in keys[7:]] for key in keys])
        self.play(scenario)

    def test_an_invalid_item_starts_no_run(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            for invalid in ({"key": "ü" * 129}, {"tenant": "ü" * 33}, {"data": "a" * 65537}):
                runs = [{"key": "a", "data": "1"}, {"key": "b", "data": "2", **invalid}]
                error = job.driver.send("start_many", job=job.name, runs=runs).next("error")
                self.assertEqual((error["code"], error["started"]), (job.invalid, []))
                self.assertRegex(error["message"], r"(item|input) 1 is invalid: the \w+ ha")
            self.assertEqual(unfinished(job), 0)
        self.play(scenario)

    def test_a_missing_job_and_another_teams_job(self) -> None:
        def scenario(job: Job) -> None:
            foreign = Job(self, job.driver, f"other-{job.language}")
            foreign.define(ECHO, paused=True)
            for subject, code in ((job, "no_node"), (foreign, "no_auth")):
                error = send_many(subject, numbered(2)).next("error")
                self.assertEqual((error["code"], error["started"], error["in_doubt"]),
                                 (code, [], []))
            self.assertEqual(unfinished(foreign), 0)
        self.play(scenario)

    def test_a_handlers_runs_pass_its_own_run(self) -> None:
        """A C++ handler asks for that with `now`, as it does in a single start."""
        def scenario(job: Job) -> None:
            job.define({"name": "main"}, overlap="queue")
            worker = job.work()
            job.start("outer")
            worker.next("task")
            send_many(job, ["outside"]).result()
            if job.language == "cpp":
                send_many(job, ["a", "b"], now=True).result()
            worker.finish(f"many {job.name}")
            worker.next("task")
            self.assertEqual([job.summary(key)["waiting"] for key in "ab"], ["", ""])
            self.assertNotEqual(job.summary("outside")["waiting"], "")

        self.reconnect(token=self.access.admin)
        self.play(scenario)

    def through_proxies(self, member: int, **options: Any) -> dict[str, CuttingProxy]:
        """Gives this test drivers of its own, each with a proxy before the member."""
        proxies = {}
        self.drivers = [self.enterContext(Driver(language)) for language in self.languages]
        for driver in self.drivers:
            proxy = CuttingProxy(self.access.ports[member][driver.language != "cpp"])
            proxies[driver.language] = self.enterContext(contextlib.closing(proxy))
            driver.connect([proxy.url.removeprefix("http://")], token=self.token,
                           **options).result()
        return proxies

    def test_long_and_large_lists_need_few_calls(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, max_active=1, backlog=3000, paused=True)
            keys, large = numbered(2100), "ü" * 32768
            self.assertEqual(send_many(job, keys[:40], large).result(), all_new(keys[:40]))
            self.assertEqual(send_many(job, keys[40:]).result(), all_new(keys[40:]))
            self.assertEqual(unfinished(job), len(keys))
            self.assertEqual([parameters(job, keys[index]) for index in (39, -1)],
                             [large, keys[-1]])

        singles, lists = self.calls("start_run"), self.calls("start_runs")
        self.play(scenario)
        self.assertEqual(self.calls("start_run"), singles)
        self.assertLess(self.calls("start_runs") - lists, 100 * len(self.drivers))

    def test_a_lost_response_starts_nothing_twice(self) -> None:
        def scenario(job: Job) -> None:
            proxy, keys = proxies[job.language], numbered(20)
            job.define(ECHO, paused=True)
            job.start(keys[3], keys[3])
            proxy.cut_before = b"k-n0"
            self.assertEqual(send_many(job, keys + keys[:1]).result(),
                             [[key, key != keys[3]] for key in keys] + [[keys[0], False]])
            self.assertEqual((proxy.cuts, unfinished(job)), (1, len(keys)))

        proxies = self.through_proxies(self.ensemble.wait())
        self.play(scenario)

    def test_the_error_names_the_runs_in_doubt(self) -> None:
        def scenario(job: Job) -> None:
            proxy, keys = proxies[job.language], numbered(5)
            job.define(ECHO, paused=True)
            proxy.cut_before, proxy.keeps_cutting = b"k-n0", True
            limit = {"timeout_ms": 5000} if job.language == "cpp" else {}
            error = send_many(job, keys, **limit).next("error")
            self.assertEqual((error["code"], error["started"], error["in_doubt"]),
                             ("connection_lost" if limit else "outcome_unknown", [], keys))
            self.assertIn("the next 5 may have", error["message"])
            wait_until(lambda: unfinished(job) == len(keys), "the runs in doubt")

        proxies = self.through_proxies(self.ensemble.wait(), timeout_s=5)
        self.play(scenario)

    def test_a_leader_dies_in_the_middle_of_a_list(self) -> None:
        """The leader's first response is lost, so the new leader gets that call again."""
        def scenario(job: Job) -> Any:
            proxy, keys = proxies[job.language], numbered(1200)
            job.define(ECHO, max_active=1, backlog=3000, paused=True)
            proxy.cut_before, proxy.keeps_cutting = b"k-n0", True
            limit = {"timeout_ms": 50_000} if job.language == "cpp" else {}
            start = send_many(job, keys, **limit)
            wait_until(lambda: proxy.cuts, "a lost response")
            yield
            proxy.keeps_cutting = False
            self.assertEqual(start.result(), all_new(keys))
            self.assertEqual(unfinished(job), len(keys))

        def kill_leader() -> None:
            self.ensemble.end(leader)
            self.ensemble.wait()

        leader = self.ensemble.wait()
        follower = next(number for number in self.ensemble.members if number != leader)
        proxies = self.through_proxies(follower, timeout_s=50)
        self.addCleanup(self.ensemble.start_all)
        self.play(scenario, kill_leader)


class BulkStartsWithSmallBodies(HandleCase):

    settings = ("http.max_body_bytes=200KiB",)

    def test_the_calls_shrink_until_the_gateway_accepts_them(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            keys = numbered(40)
            self.assertEqual(send_many(job, keys, "a" * 30_000).result(), all_new(keys))
        self.play(scenario)


if __name__ == "__main__":
    main()
