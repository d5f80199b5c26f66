#!/usr/bin/python3
"""The method start_runs on a real server: prefixes, refusals, limits and retries."""

import re
from collections.abc import Iterable
from typing import Any

from support.api import Api
from support.case import main
from support.commands import CommandCase
from support.ports import free_port
from support.servers import wait_until


def runs_of(keys: Iterable[object], **inputs: Any) -> list[dict[str, Any]]:
    return [{"key": str(key), **inputs} for key in keys]


class ListCase(CommandCase):
    api: Api

    def define(self, job: str, **keys: Any) -> None:
        wait_until(lambda: self.api.call("tasks", "list_jobs").status == 200, "the scheduler")
        self.api.call("tasks", "define_job",
                      job={"name": job, "tasks": [{"name": "t"}], **keys}).ok()

    def start(self, job: str, runs: list[dict[str, Any]]) -> Any:
        return self.api.call("tasks", "start_runs", job=job, runs=runs)

    def start_until_refused(self, job: str, runs: list[dict[str, Any]]) -> int:
        """Returns the number of accepted runs, after it has checked the next run's refusal."""
        accepted = 0
        while (answer := self.start(job, runs[accepted:])).status == 200:
            self.assertGreater(answer.json["accepted"], 0)
            self.assertEqual(answer.json["started"], [True] * answer.json["accepted"])
            accepted += answer.json["accepted"]
        alone = self.api.call("tasks", "start_run", job=job, **runs[accepted])
        self.assertEqual(answer.outcome, alone.outcome)
        self.assertEqual(answer.json["detail"].replace("start_runs", "start_run"),
                         alone.json["detail"])
        self.assertEqual(self.describe(job, runs[accepted]["key"]).status, 404)
        return accepted

    def describe(self, job: str, key: str) -> Any:
        return self.api.call("tasks", "describe_run", job=job, run=f"k-{key}")


class Lists(ListCase):
    api = Api(free_port())
    options = {"http.listen": f"127.0.0.1:{api.port}"}

    def test_each_run_has_its_own_inputs_and_a_key_is_new_once(self) -> None:
        self.define("inputs", backlog=10, parameters="usual")
        self.api.call("tasks", "start_run", job="inputs", key="old").ok()
        answer = self.start("inputs", [
            {"key": "a", "parameters": "one", "tenant": "acme", "priority": 7}, {"key": "old"},
            {"key": "a", "parameters": "one"}, {"key": "b:1", "delay_ms": 60_000},
            {"key": "c", "allow_empty": True}]).ok().json
        self.assertEqual(answer["started"], [True, False, False, True, True])
        self.assertEqual(answer["reused_key"], [False] * 5)
        first, booked, empty = (self.describe("inputs", key).ok().json for key in ("a", "b:1", "c"))
        self.assertEqual(answer["runs"], ["k-a", "k-old", "k-a", booked["summary"]["run"], "k-c"])
        self.assertEqual((first["parameters"], first["summary"]["tenant"],
                          first["summary"]["priority"]), ("one", "acme", 7))
        self.assertIn("its start time", booked["waiting"])
        self.assertEqual(empty.get("parameters", ""), "")

    def test_a_key_with_other_parameters_ends_the_list(self) -> None:
        self.define("taken", backlog=10)
        runs = [*runs_of("a", parameters="one"), *runs_of("ab", parameters="two")]
        self.assertEqual(self.start("taken", runs).ok().json["started"], [True])
        self.assertEqual(self.start("taken", runs[1:]).outcome, (409, "key_taken"))
        self.assertEqual(self.describe("taken", "a").ok().json["parameters"], "one")
        self.assertEqual(self.describe("taken", "b").status, 404)

    def test_a_full_backlog_ends_the_list(self) -> None:
        self.define("full", max_active=4, backlog=300)
        self.assertEqual(self.start_until_refused("full", runs_of(range(1_000))), 304)

    def test_an_invalid_run_ends_the_list(self) -> None:
        self.define("invalid", backlog=100)
        for number, inputs in enumerate([{"priority": 10}, {"tenant": "t" * 65}, {"delay_ms": -1}]):
            runs = [*runs_of(f"{number}-{i}" for i in range(7)), *runs_of("xy", **inputs)]
            self.assertEqual(self.start_until_refused("invalid", runs), 7)

    def test_a_quota_ends_the_list(self) -> None:
        for job, keys in (("waiting", {"backlog": 1_000}), ("active", {"max_active": 1_000})):
            self.define(job, **keys)
            self.troupe("quota-set", f"/troupe/tasks/jobs/{job}", "--hard-bytes", "60000")
            runs = runs_of(range(1_000), parameters="p" * 1_000)
            self.assertIn(self.start_until_refused(job, runs), range(15, 60))

    def test_a_list_has_limits_and_needs_its_job(self) -> None:
        self.define("limits", backlog=2_000)
        for runs, limit in ((runs_of(range(1_001)), "1000"),
                            (runs_of(range(20), parameters="p" * 60_000), "1048576")):
            refusal = self.start("limits", runs)
            self.assertEqual(refusal.status, 400)
            self.assertIn(f"at most {limit}", refusal.json["detail"])
        self.assertEqual(self.describe("limits", "0").status, 404)
        self.assertEqual(self.start("limits", []).ok().json["accepted"], 0)
        self.assertEqual(self.start("missing", []).status, 404)
        self.start("limits", runs_of("abcd")).ok()  # These start at once, which costs more.
        self.assertEqual(self.start("limits", runs_of(range(1_000))).ok().json["accepted"], 400)

    def test_a_run_takes_few_bytes_of_the_log(self) -> None:
        def logged() -> int:
            page = self.api.page("/metrics").body.decode()
            return int(re.findall(r"^troupe_storage_appended_bytes_total\S* (\d+)", page, re.M)[0])
        self.define("small", backlog=10_000)
        self.start("small", runs_of("abcd")).ok()
        before = logged()
        runs = runs_of((f"order-{i}" for i in range(400)), parameters="p" * 100, tenant="acme")
        self.api.with_key("small").call("tasks", "start_runs", job="small", runs=runs).ok()
        wait_until(lambda: logged() > before + 100 * len(runs), "the metric")
        self.assertLess(logged() - before, 600 * len(runs))

    def test_a_retry_after_a_crash_gets_the_first_answer(self) -> None:
        self.define("crash", max_active=1, backlog=300)

        def start() -> Any:
            return self.api.with_key("list").call("tasks", "start_runs", job="crash",
                                                  runs=runs_of([0, *range(999)]))
        first = start().ok().json
        self.assertEqual(first["started"], [True, False] + [True] * 300)
        self.server.kill9()
        self.server.start()
        wait_until(lambda: self.api.serves() and start().status == 200, "the restart")
        self.assertEqual(start().ok().json, first)


if __name__ == "__main__":
    main()
