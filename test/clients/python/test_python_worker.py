#!/usr/bin/python3
"""The Python package's scheduler workers against one server."""

import concurrent.futures
import contextvars
import datetime
import decimal
import gc
import logging
import pathlib
import queue
import random
import re
import sys
import tempfile
import threading
import unittest.mock
import uuid

from support.case import Worker, main
from support.python_package import DEADLINE_S, PythonCase, troupe
from support.servers import wait_until

logging.getLogger("troupe").addHandler(logging.NullHandler())  # Some tasks fail on purpose.


def close_session(task):
    troupe._threads.run(task._core._registration.session.close())


class Secrets(unittest.TestCase):

    def test_every_occurrence_is_hidden_in_any_chunks(self):
        def word(max_length):
            return "".join(source.choices("ab", k=source.randint(0, max_length)))
        source = random.Random(1)
        for _ in range(2000):
            values, text = [word(5), word(5)], word(20)
            hidden = {start + offset for value in values for start in range(len(text))
                      if text.startswith(value, start) for offset in range(len(value))}
            marked = "".join("#" if at in hidden else letter for at, letter in enumerate(text))
            stream = troupe._secrets.MaskedStream(troupe._secrets.Mask(values))
            rest, masked = text.encode(), b""
            while rest:
                length = source.randint(1, len(rest))
                masked, rest = masked + stream.feed(rest[:length]), rest[length:]
            masked += stream.feed(b"", is_last=True)
            self.assertEqual(masked.decode(), re.sub("#+", "***", marked), (values, text))

    def test_a_value_is_hidden_in_a_json_result(self):
        value = 'a"b\nü'
        self.assertEqual(troupe._secrets.Mask([value]).apply(troupe._values.encode_value([value])),
                         b'["***"]')

    def test_a_name_cannot_leave_the_directory(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "secrets").mkdir()
        (folder / "outside").write_text("value")
        for name in ("../outside", str(folder / "outside")):
            with self.assertRaisesRegex(troupe._secrets.MissingSecret, "not a valid name"):
                troupe._secrets.read_secret(folder / "secrets", name)


class PythonWorker(PythonCase):

    def start(self, function, tasks, slots=1, parameters="", **job):
        """Runs a job named like the test, on a worker that gets only this job's tasks."""
        self.job = self.id().rpartition(".")[2].replace("_", "-")[:40]
        self.tasks = self.client.recipe("tasks")
        self.worker = self.client.worker(jobs=[self.job], slots=slots)(function)
        self.thread = Worker(self.worker.run)
        self.addCleanup(self.thread.finish)
        self.addCleanup(self.worker.stop)
        self.tasks.define_job(job={"name": self.job, **job, "tasks": [
            {"backoff_ms": 1, **task} for task in tasks]})
        self.run_name = self.tasks.start_run(job=self.job, key="1", parameters=parameters)["run"]

    def outcome(self):
        def state():
            found = self.tasks.describe_run(job=self.job, run=self.run_name)["summary"]["state"]
            return found != "active" and found
        return wait_until(state, "the end of the run", DEADLINE_S)

    def task(self, name):
        return self.tasks.describe_task(job=self.job, run=self.run_name, task=name)

    def test_a_graph_with_a_fan_out(self):
        together = threading.Barrier(2)

        def work(task):
            if task.name == "list":
                task.items = [task.payload, task.parameters()]
                return "listed"
            together.wait(DEADLINE_S)
            return task.result_of("list") + b" %d" % len(task.item)
        self.start(work, [{"name": "list", "payload": b"\xff\x00\xfe"},
                          {"name": "size", "depends_on": ["list"], "for_each": "list"}],
                   slots=2, parameters="hello")
        self.assertEqual(self.outcome(), "succeeded")
        self.assertEqual([self.task(f"size~{item}")["result"] for item in (0, 1)],
                         ["listed 3", "listed 5"])

    def test_a_command_never_reaches_the_function(self):
        """A leader of the previous release can assign one. The patch imitates its replies."""
        registration, calls = troupe._core.worker_registration.Registration, []
        call_in = registration.call_in

        async def with_command(*arguments, **fields):
            reply = await call_in(*arguments, **fields)
            for each in (reply, *reply.get("assignments", ())):
                (each.get("details") or each)["command"] = "true"
            return reply
        self.enterContext(unittest.mock.patch.object(registration, "call_in", with_command))
        self.start(calls.append, [{"name": "only", "max_attempts": 1}])
        self.assertEqual((self.outcome(), calls), ("failed", []))
        self.assertIn("only `troupe worker --shell` runs", self.task("only")["error"])

    def test_a_run_of_the_own_job_waits_only_on_request(self):
        def work(task):
            return [bool(self.tasks.start_run(job=task.job, **fields).get("waiting"))
                    for fields in ({"key": "2"}, {"key": "3", "now": False})]
        self.start(work, [{"name": "only"}], overlap="forbid")
        self.assertEqual(self.outcome(), "succeeded")
        self.assertEqual(self.task("only")["result"], "[false, true]")

    def test_other_values_than_text_become_json(self):
        def work(task):
            if task.name == "list":
                task.items = [{"id": 1}]
                return {"größe": [1, None]}
            return {1, 2} if task.name == "set" else task.item
        self.start(work, [{"name": "list"}, {"name": "set", "max_attempts": 1},
                          {"name": "echo", "depends_on": ["list"], "for_each": "list"}])
        self.assertEqual(self.outcome(), "failed")
        self.assertEqual([self.task(name)["result"] for name in ("list", "echo~0")],
                         ['{"größe": [1, null]}', '{"id": 1}'])
        self.assertIn("set is not JSON serializable", self.task("set")["error"])

    def test_a_uuid_a_decimal_and_a_date_become_text(self):
        values = [uuid.UUID(int=1), decimal.Decimal("1.10"), datetime.date(2027, 1, 2),
                  datetime.datetime(2027, 1, 2, 3, tzinfo=datetime.timezone.utc)]
        texts = [str(values[0]), "1.10", "2027-01-02", "2027-01-02T03:00:00+00:00"]
        self.start(lambda task: [task.json(), values], [{"name": "only"}])
        self.assertEqual(self.client.job(self.job).start(values).json(timeout=DEADLINE_S),
                         [texts, texts])

    def test_waiting_handlers_share_a_timer_and_their_calls(self):
        def work(task):
            waiting.append(task)
            print("waiting")
            task.cancelled.wait(DEADLINE_S)
        proxy, waiting, slots = self.proxy(), [], 300
        self.client, proxy.requests = self.connect(proxy.url), []
        threads = threading.active_count()
        self.start(work, [{"name": "t", "shards": slots}], slots=slots)
        wait_until(lambda: b"".join(proxy.requests).count(b'"offset"') >= slots, "all logs",
                   DEADLINE_S, poll_s=0.1)
        self.assertLess(sum(thread.name.startswith("troupe-") for thread in threading.enumerate()),
                        threads + slots + 10)
        self.assertLess(b"".join(proxy.requests).count(b"/append_logs "), slots / 4)
        wait_until(lambda: b'"cursor"' in b"".join(proxy.requests), "a poll of changes",
                   DEADLINE_S, poll_s=0.1)
        self.client.job(self.job).run("1").delete()
        wait_until(lambda: all(task.cancelled for task in waiting), "all cancellations", DEADLINE_S)

    def test_a_value_that_json_lacks_fails_its_task_once(self):
        values = {"timedelta": datetime.timedelta(1), "float": float("nan"), "complex": 1j}
        attempts = []

        def work(task):
            attempts.append(task.name)
            if task.name == "complex":
                task.items = [values[task.name]]
                return None
            return {"charged": values[task.name]}
        self.start(work, [{"name": name} for name in values])
        self.assertEqual(self.outcome(), "failed")
        self.assertCountEqual(attempts, values)
        for name in values:
            self.assertRegex(self.task(name)["error"], f"cannot be encoded.*{name}")

    def test_failures(self):
        attempts = []

        def work(task):
            attempts.append(task.name)
            if task.name == "flaky" and task.attempt > 1:
                return None
            if task.name == "huge":
                return bytes(3 << 20)
            raise (ValueError if task.name == "hopeless" else OSError)("no luck")
        self.start(work, [{"name": "flaky"}, {"name": "huge"}, {
            "name": "hopeless", "errors": [{"error_class": "ValueError", "retry": False}]}])
        self.assertEqual(self.outcome(), "failed")
        self.assertEqual(sorted(attempts), ["flaky", "flaky", "hopeless", "huge"])
        self.assertEqual(self.task("flaky")["state"], "succeeded")
        self.assertIn("ValueError: no luck", self.task("hopeless")["error"])
        self.assertIn("at most 65536", self.task("huge")["error"])

    def test_rules_match_subclasses_and_any_error_can_be_permanent(self):
        class Declined(troupe.PermanentError):
            pass
        errors = {"subclass": KeyError("parcel"), "nearer": IndexError("parcel"),
                  "marked": troupe.PermanentError(OSError("no luck")), "derived": Declined("card")}
        attempts = []

        def work(task):
            attempts.append(task.name)
            raise errors.get(task.name) or task.json()
        rules = [{"error_class": "LookupError", "retry": False}, {"error_class": "IndexError"}]
        self.start(work, [{"name": name, "errors": rules, "max_attempts": 2}
                          for name in (*errors, "json")], parameters="{")
        self.assertEqual(self.outcome(), "failed")
        self.assertCountEqual(attempts, [*errors, "json", "nearer"])
        self.assertEqual([self.task(name)["error"] for name in ("subclass", "marked")],
                         ["KeyError: 'parcel'", "OSError: no luck"])
        self.assertIn("are not JSON", self.task("json")["error"])

    def test_a_task_knows_its_run_and_can_retry_later(self):
        def work(task):
            if task.attempt < 3:
                raise troupe.RetryLater(datetime.timedelta(milliseconds=1), "closed")
            return [task.json(), task.key, task.tenant]
        self.start(work, [{"name": "only", "max_attempts": 1}])
        self.assertEqual(self.client.job(self.job).run("1").json(timeout=DEADLINE_S),
                         [None, "1", ""])
        run = self.client.job(self.job).start({"parcel": 7}, key="order:17", tenant="acme")
        self.assertEqual(run.json(timeout=DEADLINE_S), [{"parcel": 7}, "order:17", "acme"])

    def test_a_refused_report_does_not_harm_those_that_share_its_call(self):
        proxy, together = self.proxy(), threading.Barrier(9)
        self.client = self.connect(proxy.url)
        proxy.rewrites[b'"retry_after_ms"'] = b'"retry_after_ms '  # The JSON becomes invalid.

        def work(task):
            together.wait(DEADLINE_S)
            if task.name == "t7":
                wait_until(lambda: len(waiting()) == 6, "six waiting reports", DEADLINE_S)
                raise troupe.RetryLater(600)
            return task.name

        def waiting():
            return reports._queue
        self.start(work, [{"name": f"t{index}", "max_attempts": 1} for index in range(8)], slots=8)
        wait_until(lambda: together.n_waiting == 8, "all tasks", DEADLINE_S)
        reports, = (each for each in gc.get_objects()
                    if isinstance(each, troupe._core.worker_reports.Reports)
                    and each._registration._sessions is self.client._core._sessions)
        proxy.answering.clear()
        proxy.requests = []
        together.wait(DEADLINE_S)
        wait_until(lambda: len(waiting()) == 7, "seven waiting reports", DEADLINE_S)
        proxy.answering.set()
        names = [f"t{number}" for number in range(7)]
        wait_until(lambda: [self.task(name)["result"] for name in names] == names,
                   "the other results", DEADLINE_S)
        self.assertIn(7, [request.count(b'"fence"') for request in proxy.requests])
        self.assertEqual(self.task("t7")["state"], "running")

    def test_the_next_task_needs_no_report_of_its_start(self):
        proxy, names = self.proxy(), []
        self.client, proxy.requests = self.connect(proxy.url), []
        self.start(lambda task: names.append(task.name), [{"name": "t", "shards": 20}])
        self.assertEqual(self.outcome(), "succeeded")
        self.assertCountEqual(names, [f"t~{index}" for index in range(20)])
        # A poll that overtakes a reply costs one report.
        self.assertLess(b"".join(proxy.requests).count(b'"state": "running"'), 20)

    def test_a_task_whose_reply_a_poll_has_overtaken_runs_once(self):
        registration = troupe._core.worker_registration.Registration
        names, started, call = [], [], registration.call

        async def delayed(caller, method, /, **fields):
            reply = await call(caller, method, **fields)
            if method == "report" and fields["reports"][0].get("items"):  # It shares no call.
                attempts, = (each for each in gc.get_objects()
                             if isinstance(each, troupe._core.worker._Attempts)
                             and each._registration is caller)
                started.append(reply["next"][0]["started"])
                wait_until(lambda: self.task("second")["state"] == "succeeded", "the poll",
                           DEADLINE_S)
                wait_until(lambda: not attempts._attempts, "the reply", DEADLINE_S)
            return reply

        def work(task):
            names.append(task.name)
            task.items = ["item"] if task.name == "first" else []
        self.enterContext(unittest.mock.patch.object(registration, "call", delayed))
        self.start(work, [{"name": "first"},
                          {"name": "second", "depends_on": ["first"], "for_each": "first"}])
        self.assertEqual(self.outcome(), "succeeded")
        wait_until(lambda: not any(self.job in thread.name for thread in threading.enumerate()),
                   "the end of all attempts", DEADLINE_S)
        self.assertEqual((names, started), (["first", "second~0"], [True]))

    def test_output_and_the_traceback_reach_the_log_of_their_task(self):
        def log_of(name):
            return self.tasks.read_log(job=self.job, run=self.run_name, task=name)["text"]
        seen = threading.Event()

        def work(task):
            print("I am", task.name)
            seen.wait(DEADLINE_S)
            print("disk full", file=sys.stderr)
            task.log.write(b"bytes\n")
            raise OSError("no luck")
        stdout = sys.stdout
        self.start(work, [{"name": name, "max_attempts": 1} for name in "ab"], slots=2)
        wait_until(lambda: [log_of("a"), log_of("b")] == ["I am a\n", "I am b\n"],
                   "the output of the running tasks", DEADLINE_S)
        seen.set()
        self.assertEqual(self.outcome(), "failed")
        self.assertRegex(log_of("a"),
                         r"(?s)^I am a\ndisk full\nbytes\nTraceback.*in work.*OSError: no luck\n$")
        self.assertIs(sys.stdout, stdout)

    def test_a_shared_pool_logs_for_no_other_task(self):
        """In free-threaded Python, the pool's thread starts with the context of the task `a`."""
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(1))
        started, printed = threading.Event(), threading.Event()

        def work(task):
            if task.name == "b":
                started.wait(DEADLINE_S)
            pool.submit(print, "shared", task.name).result()
            pool.submit(contextvars.copy_context().run, print, "passed", task.name).result()
            (started if task.name == "a" else printed).set()
            printed.wait(DEADLINE_S)
            return pool.submit(troupe._core.own_job.current_task).result() is None
        self.start(work, [{"name": name} for name in "ab"], slots=2)
        self.assertEqual(self.outcome(), "succeeded")
        for name in "ab":
            log = self.tasks.read_log(job=self.job, run=self.run_name, task=name)["text"]
            self.assertEqual((log, self.task(name)["result"]), (f"passed {name}\n", "true"))

    def test_heartbeats_outlast_their_timeout_until_the_run_is_cancelled(self):
        started = queue.Queue()

        def work(task):
            started.put(task)
            task.cancelled.wait(DEADLINE_S)
        # The second task is a clock: it starts after the first one's heartbeat timeout.
        self.start(work, [{"name": "long", "heartbeat_timeout_ms": 1200},
                          {"name": "clock", "delay_ms": 2000}], slots=2)
        tasks = [started.get(timeout=DEADLINE_S) for _ in range(2)]
        self.assertEqual(sorted(task.name for task in tasks), ["clock", "long"])
        self.assertEqual([self.task("long")[key] for key in ("state", "attempt")], ["running", 1])
        self.assertFalse(any(task.cancelled for task in tasks))
        self.tasks.control(action="cancel_run", job=self.job, run=self.run_name)
        self.assertTrue(all(task.cancelled.wait(DEADLINE_S) and task.cancelled for task in tasks))
        self.assertEqual(self.outcome(), "cancelled")

    def test_stop_finishes_the_running_task(self):
        def work(task):
            self.worker.stop()
            name, = self.client.children("/troupe/tasks/workers")
            wait_until(lambda: b"draining: yes" in self.client.get(
                f"/troupe/tasks/workers/{name}").data, "the worker to drain")
            return "finished"
        self.start(work, [{"name": "only", "max_attempts": 1}])
        self.thread.finish()
        self.assertEqual(self.task("only")["result"], "finished")
        self.assertEqual(self.client.children("/troupe/tasks/workers"), [])

    def test_the_end_of_the_grace_period_cancels_the_task(self):
        fences = []

        def work(task):
            fences.append(task.fence)
            if len(fences) == 1:
                close_session(task)
                fences.append(task.cancelled.wait(DEADLINE_S))
            return str(task.fence)
        self.start(work, [{"name": "only"}], worker_grace_ms=1)
        self.assertEqual(self.outcome(), "succeeded")
        first, was_cancelled, second = fences
        self.assertTrue(was_cancelled)
        self.assertGreater(second, first)
        self.assertEqual(self.task("only")["result"], str(second))

    def test_a_task_outlasts_its_session_within_the_grace_period(self):
        fences = []

        def work(task):
            fences.append(task.fence)
            close_session(task)
            print(task.parameters().decode())  # This waits for the new session.
            wait_until(lambda: self.task("only")["state"] == "running", "the reclaim", DEADLINE_S)
            return str(task.cancelled.is_set())
        self.start(work, [{"name": "only", "max_attempts": 1}], parameters="hello",
                   worker_grace_ms=600_000)
        self.assertEqual(self.outcome(), "succeeded")
        self.assertEqual((len(fences), self.task("only")["result"]), (1, "False"))
        self.assertEqual(self.tasks.read_log(job=self.job, run=self.run_name, task="only")["text"],
                         "hello\n")


if __name__ == "__main__":
    main()
