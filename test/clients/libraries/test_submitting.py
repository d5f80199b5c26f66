#!/usr/bin/python3
"""Keys, tenants, start times and waits on the server, in all libraries and in C++."""

import contextlib
import hashlib
import time
from typing import Any

from driver import Driver
from handles import ECHO, HandleCase, Job
from scenario import wait_until
from support.case import main
from support.python_package import CuttingProxy

HOUR_MS = 3_600_000
READS = ("describe_run", "describe_task", "list_runs")


class SubmittedWork(HandleCase):

    def test_any_text_is_a_key(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO)
            names = {key: "h-" + hashlib.sha256(key.encode()).hexdigest()[:32]
                     for key in ("order:17", "größe/../📦 a@b.c", "a\n", "a" * 65, "ü" * 128)}
            names["a" * 64] = "k-" + "a" * 64
            for key, name in names.items():
                self.assertEqual([job.start(name, key) for _ in range(2)], [key] * 2)
                self.assertEqual((job.send("name", key).result(), job.result(key)), (name, name))
            self.assertCountEqual(job.runs(), names.values())
            job.fails("start", "ü" * 129, job.invalid, "key", data="")
            job.fails("wait", "order:18", "no_node", "never started")
        self.play(scenario)

    def test_one_of_two_starts_is_new_although_responses_and_sessions_are_lost(self) -> None:
        def scenario(job: Job) -> Any:
            proxy = proxies[job.language]
            job.define(ECHO, paused=True)
            job.start(key="before")  # It opens the session, if the library uses one.
            proxy.cut_before, proxy.keeps_cutting = b"k-contested", True
            starts = [job.send("is_new", "contested", data="") for _ in range(2)]
            wait_until(lambda: proxy.cuts >= 2, "lost responses")
            yield
            proxy.keeps_cutting = False
            self.assertCountEqual([start.result() for start in starts], [True, False])
            self.assertFalse(job.send("is_new", "contested", data="").result())

        def sessions() -> set[str]:
            return {session["id"] for session in api.get("/sessions").ok().json["sessions"]}

        def end_sessions() -> None:
            for session in sessions() - others:
                api.delete(f"/sessions/{session}")

        api, proxies = self.access.api(member=self.ensemble.wait()), {}
        others = sessions()
        self.drivers = [self.enterContext(Driver(language)) for language in self.languages]
        for driver in self.drivers:
            proxy = CuttingProxy(int(self.addresses(driver.language)[0].rpartition(":")[2]))
            proxies[driver.language] = self.enterContext(contextlib.closing(proxy))
            driver.connect([proxy.url.removeprefix("http://")], token=self.token).result()
        self.play(scenario, end_sessions)

    def test_tenants_take_turns(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, max_active=1, backlog=10, paused=True)
            keys = [job.start(tenant=tenant) for tenant in ("large",) * 4 + ("small ü",)]
            job.resume()
            for key in keys:
                job.result(key)
            runs = sorted(map(job.summary, keys), key=lambda run: run["ended_ms"])
            # The first run has not waited, so it was no turn of its tenant.
            self.assertEqual([run["tenant"] for run in runs].index("small ü"), 2)
        self.play(scenario)

    def test_start_times(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO)
            at = int(time.time() * 1000) + HOUR_MS
            job.fails("start", "", job.invalid, data="", delay_ms=1, start_at_ms=at)
            booked, delayed = job.start(start_at_ms=at), job.start(delay_ms=2 * HOUR_MS)
            waits = [job.send("result", key) for key in (booked, delayed)]
            self.assertEqual(job.result(job.start("soon", delay_ms=20)), "soon")
            self.assertEqual(job.result(job.start("overdue", delay_ms=-100)), "overdue")
            self.assertEqual(job.result(job.start("past", start_at_ms=at - 2 * HOUR_MS)), "past")
            self.assertEqual(job.summary(booked)["due_ms"], at)
            self.assertEqual(round((job.summary(delayed)["due_ms"] - at) / HOUR_MS), 1)
            job.send("cancel", booked).result()
            job.admin("control", action="delete_run", run=f"k-{delayed}")
            self.assertEqual([wait.error() for wait in waits], ["run_cancelled", "no_node"])
        self.play(scenario)

    def test_a_cancelled_run_keeps_its_key_until_it_is_deleted(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO)
            job.result(job.start(key="done"))
            job.start("old", "moved", delay_ms=HOUR_MS)
            self.assertFalse(job.send("is_new", "moved", data="old").result())
            job.send("cancel", "moved").result()
            job.fails("start", "moved", "key_taken", "was cancelled", data="old")
            for key in ("done", "moved"):
                job.send("delete", key).result()
                job.fails("delete", key, "no_node")
                self.assertEqual(job.result(job.start("new", key, delay_ms=1)), "new")
        self.play(scenario)

    def test_slow_waits_cost_a_quick_run_nothing(self) -> None:
        """No wait polls, and the reply that ends it has the result."""
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            quick = Job(self, job.driver, f"{job.name}-quick")
            quick.define(ECHO)
            for key in set(keys):
                job.start(key, key)
            slow = [job.send("result", key) for key in keys]
            for number in map(str, range(3)):
                self.assertEqual(quick.result(quick.start(number)), number)
            job.resume()
            self.assertEqual([wait.result() for wait in slow], keys)

        keys = [str(number % 10) for number in range(40)]
        reads = self.calls(*READS)
        self.play(scenario)
        self.assertEqual(self.calls(*READS), reads)

    def test_waits_move_to_a_new_leader(self) -> None:
        """The clients keep their member, whose new leader does not know their runs."""
        def scenario(job: Job) -> Any:
            job.define(ECHO, paused=True)
            waits = [job.send("result", job.start(key, key)) for key in ("a", "b")]
            job.fails("wait", "missing", "no_node")  # The old leader has had the earlier waits.
            yield
            job.resume()
            self.assertEqual([wait.result() for wait in waits], ["a", "b"])

        def transfer() -> None:
            def has_moved() -> bool:
                self.access.api(member=successor).post("/members/transfer-leader",
                                                       {"id": successor})
                return bool(self.ensemble.wait() == successor)
            wait_until(has_moved, "the new leader")
            reads.append(self.calls(*READS))

        leader, reads = self.ensemble.wait(), []
        successor = next(number for number in self.ensemble.members if number != leader)
        self.play(scenario, transfer)
        self.assertEqual([self.calls(*READS)], reads)


if __name__ == "__main__":
    main()
