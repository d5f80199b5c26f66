#!/usr/bin/python3
"""The handles of jobs and runs, in all libraries and in C++."""

import contextlib
import signal
from typing import Any

from driver import Driver, selected_languages
from handles import ECHO, HandleCase, Job
from scenario import wait_until
from support import servers
from support.case import main
from support.python_package import CuttingProxy

FAIL = {"name": "fail", "command": "exit 7", "max_attempts": 1}
ITEM = {"name": "item", "command": 'printf %s "$TROUPE_ITEM"'}
PRICE = {"name": "price", "shards": 3, "max_attempts": 1,
         "command": 'test "$TROUPE_ITEM" != "$TROUPE_PARAMETERS" && printf "p$TROUPE_ITEM"'}


class JobHandles(HandleCase):

    def test_a_key_starts_one_run(self) -> None:
        def scenario(job: Job) -> None:
            job.fails("start", "", "no_node", job.name, data="")
            job.define(ECHO, parameters="default")
            job.fails("start", "a" * 257, job.invalid, "key", data="")
            self.assertEqual([job.start("größe", "k-7") for _ in range(2)], ["k-7"] * 2)
            keys = ["k-7", job.start("random"), job.start(use_default=True)]
            self.assertEqual(list(map(job.result, keys)), ["größe", "random", "default"])
            self.assertCountEqual(job.runs(), [f"k-{key}" for key in keys])
        self.play(scenario)

    def test_a_key_refuses_other_parameters(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, parameters="default")
            job.start("Lima", "order:17")
            for other in ("Oslo", ""):
                error = job.send("start", "order:17", data=other).next("error")
                self.assertEqual(error["code"], "key_taken")
                if job.language != "cpp":
                    self.assertEqual(error["key"], "order:17")
            self.assertFalse(job.send("is_new", "order:17", data="", use_default=True).result())
            self.assertEqual(job.result("order:17"), "Lima")
        self.play(scenario)

    def test_final_and_named_tasks(self) -> None:
        def scenario(job: Job) -> None:
            last = {"name": "a-last", "command": "printf last", "depends_on": ["echo"]}
            job.define(ECHO, last)
            chain = job.start("first")
            job.define(ECHO, last, last | {"name": "other"}, paused=True)
            fork = job.start()
            job.admin("control", action="skip_task", run=f"k-{fork}", task="other")
            job.resume()
            self.assertEqual((job.result(chain), job.result(chain, task="echo")), ("last", "first"))
            job.fails("result", chain, "no_node", "no task other", task="other")
            job.fails("result", fork, "no_result", "2 final tasks.*a-last or other")
            job.fails("result", fork, "no_result", "other .* is skipped", task="other")
        self.play(scenario)

    def test_fan_outs(self) -> None:
        def scenario(job: Job) -> None:
            job.define({"name": "list", "command": 'seq $TROUPE_PARAMETERS > "$TROUPE_ITEMS_FILE"'},
                       ITEM | {"depends_on": ["list"], "for_each": "list"})
            keys = {count: job.start(str(count)) for count in (0, 2, 12)}
            job.define(ECHO)  # A run's own revision decides which task is final.
            for count, key in keys.items():
                self.assertEqual(job.send("results", key).result(),
                                 [str(item + 1) for item in range(count)])
                job.fails("result", key, "no_result", "item .* is fanned out")
            self.assertEqual(job.result(keys[2], task="item~1"), "2")
            self.assertEqual(job.send("results", job.start("one")).result(), ["one"])
        self.play(scenario)

    def test_repaired_fan_outs(self) -> None:
        def scenario(job: Job) -> None:
            job.define(PRICE)
            repairs = [(action, task, job.start(str(failing)), failing)
                       for action in ("mark_success", "skip_task")
                       for task, failing in (("price", 1), ("price~1", 1), ("price~0", 0))]
            for action, task, key, failing in repairs:
                job.fails("results", key, "run_failed", f"task price~{failing} ")
                job.control(action, key, task)
                self.assertEqual(job.results(key),
                                 ["" if item == failing else f"p{item}" for item in range(3)])
                job.fails("result", key, "no_result", "price .* is fanned out")
        self.play(scenario)

    def test_fan_outs_that_never_began(self) -> None:
        def scenario(job: Job) -> None:
            job.define(FAIL, PRICE | {"depends_on": ["fail"]}, paused=True)
            failed, marked = job.start(), job.start()
            job.control("mark_success", marked, "price")
            job.resume()
            job.fails("results", failed, "run_failed", "task fail ", task="price")
            self.assertEqual(job.results(marked, task="price"), [""] * 3)
        self.play(scenario)

    def test_an_item_that_fails_after_its_fan_out_was_marked(self) -> None:
        def scenario(job: Job) -> None:
            job.define(PRICE | {"delay_ms": 600_000})
            key = job.start()
            job.control("mark_success", key, "price")
            job.send("cancel", key).result()
            job.fails("results", key, "run_cancelled", task="price")
        self.play(scenario)

    def test_a_cut_result(self) -> None:
        def scenario(job: Job) -> None:
            command = 'printf "[%${TROUPE_PARAMETERS}s]" 7'
            job.define({"name": "list", "command": command})
            whole, cut = job.start("65534"), job.start("70000")
            job.define({"name": "list", "shards": 2, "command": "seq $((TROUPE_ITEM * 20000))"})
            items = job.start()
            self.assertEqual(len(job.result(whole)), 65536)
            job.fails("result", cut, "incomplete_result", "the command wrote 70002 bytes")
            job.fails("results", items, "incomplete_result", "list~1")
            self.assertEqual(job.send("wait", cut).result(), "succeeded")
            if job.language in ("java", "cpp"):
                return
            self.assertEqual(job.send("json", whole).result(), [7])
            job.fails("json", cut, "incomplete_result", "the command wrote 70002 bytes")
            job.fails("json", items, "no_result", "is fanned out")
            job.define(ECHO)
            job.fails("json", job.start("text"), "no_result", "task echo .* is not JSON")
        self.play(scenario)

    def test_a_cut_result_leaves_the_other_tasks_readable(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, {"name": "long", "command": "seq 100000"})
            key = job.start("whole")
            job.fails("result", key, "no_result", "2 final tasks")
            self.assertEqual(job.result(key, task="echo"), "whole")
        self.play(scenario)

    def test_the_error_names_a_lost_worker(self) -> None:
        def scenario(job: Job) -> None:
            job.define({"name": "only", "labels": [job.name], "max_losses": 0}, worker_grace_ms=1)
            key = job.start()
            session = self.access.api(member=self.ensemble.running[0]).session(60_000)
            worker = f"doomed-{job.language}"
            session.call("tasks", "register", worker=worker, jobs=[job.name],
                         labels=[job.name]).ok()
            [task] = wait_until(lambda: session.call(
                "tasks", "poll", worker=worker).ok().json["assignments"], "the assignment")
            report = {name: task[name] for name in ("name", "attempt", "fence")}
            session.call("tasks", "report", worker=worker, reports=[report]).ok()
            session.delete("/sessions").ok()
            job.fails("result", key, "run_failed", f"has failed: (?=.*lost ).*the worker {worker}")
        self.play(scenario)

    def test_a_failed_run(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, FAIL | {"shards": 1}, ITEM | {"depends_on": ["echo", "fail"]},
                       FAIL | {"name": "second", "command": "exit 8"})
            key = job.start("kept")
            self.assertEqual(job.send("wait", key).result(), "failed")
            job.fails("result", key, "run_failed", "task fail~0 .* has failed: .*7")
            job.fails("result", key, "run_failed", "task fail~0 ", task="item")
            job.fails("result", key, "run_failed", "task second .* has failed: .*8", task="second")
            self.assertEqual(job.result(key, task="echo"), "kept")
        self.play(scenario)

    def test_errors_name_their_causes(self) -> None:
        def scenario(job: Job) -> None:
            job.define(FAIL | {"command": "sleep 600", "total_timeout_ms": 3000})
            job.fails("result", job.start(key="a"), "run_failed", "the last attempt timed out")
            for op in ("wait", "cancel"):
                job.fails(op, "b", "no_node", r"lost in a restore.*\)$")
                job.fails(op, "k-a", "no_node", "pass its key without `k-`")
        self.play(scenario)

    def test_timeout_cancellation_and_deletion(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            waits = {key: job.send("result", job.start(key, key))
                     for key in ("slow", "cancelled", "deleted")}
            for op in ("wait", "result"):
                job.fails(op, "slow", "timed_out", "k-slow .*does not stop the run", timeout_ms=50)
            job.send("cancel", "cancelled").result()
            self.assertEqual(waits["cancelled"].error(), "run_cancelled")
            self.assertEqual(job.send("wait", "cancelled").result(), "cancelled")
            job.admin("control", action="delete_run", run="k-deleted")
            self.assertEqual(waits["deleted"].error(), "no_node")
            job.fails("wait", "deleted", "no_node", "was deleted")
            job.fails("cancel", "deleted", "no_node")
            job.resume()
            self.assertEqual(waits["slow"].result(), "slow")
            job.send("cancel", "slow").result()
            self.assertEqual(job.result("slow"), "slow")
        self.play(scenario)

    def test_a_denied_wait_ends_alone(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            allowed = job.send("result", job.start("mine"))
            other = Job(self, job.driver, f"secret-{job.language}")
            other.define(ECHO, paused=True)
            other.admin("start_run", key="theirs")
            for op in ("wait", "result"):
                other.fails(op, "theirs", "no_auth")
            job.resume()
            self.assertEqual(allowed.result(), "mine")
        self.play(scenario)

    def test_a_wait_after_a_repair(self) -> None:
        def scenario(job: Job) -> None:
            job.define(FAIL)
            key = job.start()
            self.assertEqual(job.send("wait", key).result(), "failed")
            job.control("mark_success", key, "fail")
            self.assertEqual(job.send("wait", key).result(), "succeeded")
        self.play(scenario)

    def test_priority(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO | {"priority": 5, "anti_affinity": job.name}, paused=True)
            for priority in (-1, 10):
                job.fails("start", "", job.invalid, "priority", data="", priority=priority)
            keys = [job.start(priority=0), job.start(), job.start(priority=9)]
            job.resume()
            assigned = {}
            for key in keys:
                job.result(key)
                [task] = job.admin("describe_run", run=f"k-{key}")["tasks"]
                assigned[key] = task["attempts"][0]["assigned_ms"]
            self.assertEqual(sorted(keys, key=assigned.get), keys[::-1])
        self.play(scenario)

    def test_empty_parameters(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, parameters="all")
            keys = [job.start(use_default=True), job.start(""), job.start("one")]
            self.assertEqual(list(map(job.result, keys)), ["all", "", "one"])
        self.play(scenario)

    def test_a_fan_out_that_was_marked_before_it_had_items(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, ITEM | {"depends_on": ["echo"], "for_each": "echo"}, paused=True)
            key = job.start()
            job.control("mark_success", key, "item")
            job.resume()
            self.assertEqual(job.results(key), [])
        self.play(scenario)

    def test_through_a_leader_kill(self) -> None:
        def scenario(job: Job) -> Any:
            job.define(ECHO, paused=True)
            wait = job.send("result", job.start("before"))
            starts = [job.send("start", "", data=str(number)) for number in range(10)]
            yield
            keys = [start.result() for start in starts]
            job.resume()
            self.assertEqual(wait.result(), "before")
            self.assertEqual(list(map(job.result, keys)), list(map(str, range(10))))
            self.assertEqual(len(job.runs()), 11)

        def kill_leader() -> None:
            self.ensemble.end(leader)
            self.ensemble.start_all()

        leader = self.ensemble.wait()
        self.play(scenario, kill_leader)


class JobHandleFaults(HandleCase):

    settings = ("tasks.keep_runs=0s",)

    def signal_all(self, number: int) -> None:
        for member in self.ensemble.running:
            self.ensemble.send(member, number)

    def test_a_wait_outlasts_its_session(self) -> None:
        def scenario(job: Job) -> Any:
            job.define(ECHO, paused=True)
            wait = job.send("result", job.start("late", "one"))
            yield
            job.fails("wait", "one", "timed_out", "does not stop the run", timeout_ms=6000)
            yield
            job.resume()
            self.assertEqual(wait.result(), "late")

        def end_outage() -> None:
            for member in self.ensemble.running:
                self.ensemble.end(member)
            self.ensemble.start_all()

        self.reconnect(session_timeout_s=4, timeout_s=3)
        self.play(scenario, lambda: self.signal_all(signal.SIGSTOP), end_outage)

    def test_errors_name_an_outage(self) -> None:
        def scenario(job: Job) -> Any:
            job.define(ECHO, paused=True)
            key = job.start()
            yield
            job.await_timeout(key, "no member")
            job.fails("start", "", "connection_lost" if job.language == "cpp" else "unavailable",
                      "not sent", data="")
            yield
            self.assertEqual(job.runs(), [f"k-{key}"])

        def end_all() -> None:
            for member in self.ensemble.running:
                self.ensemble.end(member)

        self.reconnect(session_timeout_s=4, timeout_s=4)
        self.play(scenario, end_all, self.ensemble.start_all)

    def test_the_timeout_of_a_start_in_cpp(self) -> None:
        """The session outlasts the driver's deadline, so only the option can end the calls."""
        job = Job(self, self.enterContext(Driver("cpp")), "test-timeout")
        job.driver.connect(self.addresses("cpp"), session_timeout_s=120, token=self.token).result()
        job.define(ECHO, paused=True)
        job.start(timeout_ms=30_000)
        self.signal_all(signal.SIGSTOP)
        self.addCleanup(self.ensemble.start_all)
        job.fails("start", "one", "connection_lost", "may have started", data="", timeout_ms=100)
        for member in self.ensemble.running:
            self.ensemble.end(member)
        wait_until(lambda: "not sent" in job.send("start", "two", data="", timeout_ms=100)
                   .next("error")["message"], "the error of an unsent start")

    def test_a_start_whose_responses_are_lost(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            with contextlib.closing(CuttingProxy(self.access.ports[1][1])) as proxy:
                job.driver.connect([proxy.url], token=self.token, timeout_s=3).result()
                proxy.drops = {b"/start_run": 2}
                key = job.start()
                self.assertEqual((proxy.dropped, job.runs()), ([200, 200], [f"k-{key}"]))
                proxy.drops = {b"/start_run": 10**6}
                error = job.send("start", "", data="").next("error")
            [other] = set(job.runs()) - {f"k-{key}"}
            self.assertEqual(error["code"], "outcome_unknown")
            self.assertIn(f"with the key {other[2:]} ", error["message"])

        self.drivers = [self.enterContext(Driver(language)) for language in selected_languages()]
        self.play(scenario)

    def test_a_run_in_the_history(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO)
            for key in ("old", "new"):
                self.assertEqual(job.result(job.start(key, key)), key)
            servers.wait_until(  # The move can take a minute.
                lambda: job.admin("describe_run", run="k-old")["summary"]["archived"],
                "the run in the history", 180, poll_s=0.5)
            job.send("cancel", "old").result()
            self.assertEqual(job.send("wait", "old").result(), "succeeded")
            job.fails("result", "old", "no_result", "history.*keep_runs")
            job.fails("result", "old", "no_result", "history", task="echo")
        self.play(scenario)

    def test_a_removed_user_stops_waiting(self) -> None:
        def scenario(job: Job) -> Any:
            job.define(ECHO, paused=True)
            wait = job.send("wait", job.start())
            yield
            self.assertIn(wait.error(), ("auth_failed", "no_auth"))

        self.reconnect(token=self.access.add_user("guest", "read,write /troupe/tasks"))
        self.play(scenario, lambda: self.access.troupe("user", "remove", "guest"))

    def test_closing_with_a_waiter(self) -> None:
        def scenario(job: Job) -> None:
            job.define(ECHO, paused=True)
            job.send("wait", job.start(key="one"))
            job.fails("wait", "one", "timed_out", timeout_ms=50)
            self.assertEqual(job.driver.close(), 0)
            self.assertEqual(job.admin("describe_run", run="k-one")["summary"]["state"], "active")

        self.reconnect()
        self.play(scenario)


if __name__ == "__main__":
    main()
