#!/usr/bin/python3
"""The workers of every client library: their inputs, logs and secrets, and a restart of servers."""

import pathlib
import tempfile

from scenario import ScenarioCase, wait_until
from support.case import main

PASSWORD = "hunter2-größe"
DEFAULT_SESSION_S = 10
OUTAGE_S = 12


class Workers(ScenarioCase):

    def secrets_dir(self, **contents):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, content in contents.items():
            (folder / name).write_bytes(content.encode())
        return folder

    def define(self, job, *tasks):
        self.cluster.call("tasks", "define_job", job={"name": job, "tasks": tasks})

    def await_masked_result(self, client, run):
        def summary():
            return self.cluster.call("tasks", "describe_run", job=client.name, run=run)["summary"]

        wait_until(lambda: summary()["state"] == "succeeded", "the run's success")
        reply = self.cluster.api.call("tasks", "describe_task", job=client.name, run=run,
                                      task="only")
        self.assertEqual(reply.outcome, (409, "incomplete_result"))

    def test_log(self):
        self.play(self.log)

    def log(self, client):
        client.connect_securely().result()
        worker, run = client.work(), client.start_run()
        worker.next("task")
        worker.log("grüße\n")
        wait_until(lambda: client.task_log(run, 1) == "grüße\n", "the log of the running task")
        worker.finish("no luck", fail=True)
        worker.next("task")
        self.assertRegex(client.task_log(run, 1), r"(?s)^grüße\n.*no luck")
        for chunk in (*["x" * 50_000] * 8, "the end"):  # More than one call can carry.
            worker.log(chunk)
        worker.finish()
        client.outcome(run)
        self.assertTrue(client.task_log(run, 2).endswith("x" * 50_000 + "the end"))

    def test_record_announces_the_features(self):
        self.play(self.features)

    def features(self, client):
        def record():
            return next((text for path in self.cluster.children("/troupe/tasks/workers")
                         if f"labels: {client.name}\n" in (
                             text := self.cluster.api.get(f"/tree{path}").body.decode())), "")

        client.connect_securely().result()
        for folder, features in (("", "env"), (self.secrets_dir(), "env,secrets,masking")):
            worker = client.work(secrets_dir=folder)
            wait_until(lambda line=f"features: {features},no-commands,next-task,brief-polls\n":
                       line in record(), features)
            worker.stop()

    def test_the_name_has_its_prefix(self):
        def scenario(client):
            client.connect_securely().result()
            worker, run = client.work(), client.start_run()
            worker.next("task")
            summary = self.cluster.call("tasks", "describe_run", job=client.name, run=run)
            self.assertRegex(summary["tasks"][0]["attempts"][0]["worker"], r"^team-\d+-\w+$")
            worker.finish()

        self.play(scenario)

    def test_a_teams_worker_needs_no_prefix(self):
        def scenario(client):
            team = f"team-of-{client.name}"
            client.connect_securely(token=self.cluster.access.add_user(
                team, f"read,write /troupe/tasks/workers/{team}-*",
                f"read /troupe/tasks/jobs/{client.name}")).result()
            self.define(client.name, {"name": "only", "labels": [client.name]})
            worker = client.send("work", label=client.name, secrets_dir="", default_name=True)
            run = client.start_run()
            worker.next("task")
            summary = self.cluster.call("tasks", "describe_run", job=client.name, run=run)
            self.assertRegex(summary["tasks"][0]["attempts"][0]["worker"], rf"^{team}-\d+-\w+$")
            worker.finish()

        self.play(scenario)

    def test_a_refused_name_recommends_a_prefix(self):
        def scenario(client):
            client.connect_securely(token=self.cluster.access.add_user(
                f"user-of-{client.name}", "read,write /troupe/tasks/workers/other-*")).result()
            worker = client.send("work", label="any", secrets_dir="", default_name=True)
            error = worker.next("error")
            self.assertEqual(error["code"], "no_auth")
            self.assertRegex(error["message"], "(?i)name_?prefix that the user owns")

        self.play(scenario)

    def test_a_handler_cannot_read_a_masked_result(self):
        """`only` does not depend on `up`, so the masking does not fail `up` itself."""
        def scenario(client):
            client.connect_securely().result()
            worker = client.work(secrets_dir=self.secrets_dir(NAME="app"))
            keys = {"labels": [client.name], "max_attempts": 1}
            self.define(client.name, {"name": "up", "secrets": ["NAME"], "priority": 9, **keys},
                        {"name": "only", "payload": "read up", **keys})
            run = client.start_run()
            worker.next("task")
            worker.finish("as ***")
            self.assertEqual(client.outcome(run), (1, "as ***"))
            run = client.start_run()
            worker.next("task")
            worker.finish("as app")
            wait_until(lambda: client.task(run)["state"] == "dead", "the failure")
            self.assertIn("secret", client.task(run)["error"])

        self.play(scenario)

    def test_inputs(self):
        self.play(self.inputs)

    def inputs(self, client):
        client.connect_securely().result()
        folder = self.secrets_dir(PASSWORD=f"{PASSWORD}\r\n", KEY="a\nb\n\n", EMPTY="", OTHER="no")
        worker = client.work(secrets_dir=folder, secrets=["PASSWORD", "KEY", "EMPTY"],
                             env=[{"name": "STAGE", "value": "a=b\nü"}])
        client.start_run()
        task = worker.next("task")
        self.assertEqual(task["env"], {"STAGE": "a=b\nü"})
        self.assertEqual(task["secrets"], {"PASSWORD": PASSWORD, "KEY": "a\nb\n", "EMPTY": ""})
        self.assertRegex(task["date"], r"^\d{4}-\d\d-\d\d$")
        self.assertRegex(task["fire_time"], f"^{task['date']}T")

    def test_masking(self):
        self.play(self.masking)

    def masking(self, client):
        client.connect_securely().result()
        folder = self.secrets_dir(PASSWORD=PASSWORD, PIN="größe-42")
        worker = client.work(secrets_dir=folder, secrets=["PASSWORD", "PIN"], max_attempts=1)
        run = client.start_run()
        worker.next("task")
        worker.log(f"one {PASSWORD[:4]}")
        wait_until(lambda: client.task_log(run, 1) == "one ", "the log up to a possible secret")
        worker.log(f"{PASSWORD[4:]}-42 two {PASSWORD[:4]}")
        worker.finish(f"<{PASSWORD}>")
        self.await_masked_result(client, run)
        note = "masked a secret in the result"
        self.assertEqual(client.task_log(run, 1), f"one *** two {PASSWORD[:4]}\n[troupe: {note}]\n")
        self.assertIn(f'note="{note}"',
                      self.cluster.call("tasks", "describe_run", job=client.name, run=run)["text"])

        # Each library would cut this message within a value.
        run = client.start_run()
        worker.next("task")
        worker.finish(f"{PASSWORD * 100} is wrong", fail=True)
        wait_until(lambda: client.task(run)["state"] == "dead", "the failure")
        for text in (client.task(run)["error"], client.task_log(run, 1)):
            self.assertIn("*** is wrong", text)
        self.assertNotIn(PASSWORD[:7], client.log_tail())

    def test_masking_ignores_white_space(self):
        def scenario(client):
            client.connect_securely().result()
            folder = self.secrets_dir(PASSWORD=f" {PASSWORD} \n\n", KEY="first\n\tsecond\n\n")
            worker = client.work(secrets_dir=folder, secrets=["PASSWORD", "KEY"])
            run = client.start_run()
            worker.next("task")
            worker.log(f"<{PASSWORD}> <first\n\tsecond> <first second>")
            worker.finish(f"<{PASSWORD}>")
            self.await_masked_result(client, run)
            self.assertEqual(client.task_log(run, 1).splitlines()[0], "<***> <***> <***>")

        self.play(scenario)

    def test_each_line_of_a_secret_is_masked(self):
        hidden = ["MC4CAQAwBQYDK2Vw", "password: x", "größe", '["abcdef"]', "s3cret:"]
        trivial = ["-----BEGIN PRIVATE KEY-----", "}", "false", "########", "- cluster:",
                   '"web": {', "[default]"]

        def scenario(client):
            client.connect_securely().result()
            folder = self.secrets_dir(KEY=",\r\n\t".join(hidden + trivial),
                                      FILE=r'{"key": "A\nBCIEIJ+DYvh6\r\nB"}')
            worker = client.work(secrets_dir=folder, secrets=["KEY", "FILE"])
            run = client.start_run()
            worker.next("task")
            worker.log("".join(f"> {line}\n" for line in [*hidden, "BCIEIJ+DYvh6", *trivial]))
            worker.finish(f"<{hidden[0]}>")
            self.await_masked_result(client, run)
            expected = "".join(f"> {line}\n" for line in ["***"] * (len(hidden) + 1) + trivial)
            self.assertEqual(client.task_log(run, 1)[:len(expected)], expected)

        self.play(scenario)

    def test_a_command_waits_for_a_shell_worker(self):
        def scenario(client):
            client.connect_securely().result()
            worker, labels = client.work(), {"labels": [client.name]}
            self.define(client.name, {"name": "shell", "command": "true", "priority": 9},
                        {"name": "labelled", "command": "true", "priority": 9, **labels},
                        {"name": "only", **labels})
            run = client.start_run()
            worker.next("task")
            worker.finish("handled")
            self.assertEqual(client.outcome(run), (1, "handled"))
            text = self.cluster.call("tasks", "describe_run", job=client.name, run=run)["text"]
            for name in ("shell", "labelled"):
                self.assertRegex(text, f"task {name} READY .* attempts=0")
            self.cluster.call("tasks", "control", action="cancel_run", job=client.name, run=run)

        self.play(scenario)

    def test_masked_data(self):
        self.play(self.masked_data)

    def masked_data(self, client):
        """The driver returns the result of the task `list` also as an item."""
        def outcome(name, result):
            def ended_task():
                task = self.cluster.call("tasks", "describe_task", job=client.name, run=run,
                                         task=name)
                return task["state"] in ("succeeded", "dead") and task

            self.cluster.call("tasks", "define_job", job={"name": client.name, "tasks": [
                {"name": name, "labels": [client.name], "secrets": ["PASSWORD"]},
                {"name": "each", "labels": ["none"], "depends_on": [name], "for_each": name}]})
            run = client.start_run()
            worker.next("task")
            worker.finish(result)
            task = wait_until(ended_task, "the end of the only attempt")
            return task["result"] or task["error"].partition(" contains the value")[0]

        client.connect_securely().result()
        worker = client.work(secrets_dir=self.secrets_dir(PASSWORD=PASSWORD))
        self.assertEqual(outcome("a", "a***b\n"), "a***b\n")
        for result in (f"a/{PASSWORD}", f"as {PASSWORD}\n", f"a\n {PASSWORD}\r\nb"):
            self.assertEqual(outcome("a", result), "the result")
        self.assertEqual(outcome("list", f"as {PASSWORD}"), "an item")

    def test_missing_secret(self):
        self.play(self.missing_secret)

    def missing_secret(self, client):
        def fail():
            run = client.start_run()
            wait_until(lambda: client.task(run)["state"] == "dead", "the failure")
            self.assertEqual(client.task(run)["attempt"], 1)
            self.assertIn(str(folder / "TOKEN"), client.task(run)["error"])

        client.connect_securely().result()
        folder = self.secrets_dir()
        worker = client.work(secrets_dir=folder, secrets=["TOKEN"],
                             errors=[{"error_class": "missing_secret", "retry": False}])
        fail()
        for content in (b"\xff", b"a\0b", b"x" * ((64 << 10) + 1)):
            (folder / "TOKEN").write_bytes(content)
            fail()
        (folder / "TOKEN").write_text("new")
        client.start_run()
        self.assertEqual(worker.next("task")["secrets"], {"TOKEN": "new"})

    def test_work_with_a_64_bit_fence(self):
        """A double cannot hold the fence either. The server ignores reports with a wrong one."""
        def scenario(client):
            client.connect_securely().result()
            worker, run = client.work(), client.start_run()
            worker.next("task")
            worker.log("output")
            worker.finish("paid")
            self.assertEqual(client.outcome(run), (1, "paid"))
            self.assertEqual(client.task_log(run, 1), "output")
            summary = self.cluster.call("tasks", "describe_run", job=client.name, run=run)
            fence = int(summary["tasks"][0]["attempts"][0]["fence"])
            self.assertNotEqual(fence, int(float(fence)))

        self.cluster.restore("--min-epoch", "100000000")
        self.play(scenario)

    def test_task_runs_once_across_a_restart(self):
        def kill_all():
            for member in self.cluster.ensemble.running:
                self.cluster.ensemble.end(member)

        self.play(self.restart, kill_all, self.cluster.ensemble.start_all)

    def restart(self, client):
        """The servers are away for longer than the session's timeout, with the default grace."""
        client.connect_securely(session_timeout_s=DEFAULT_SESSION_S, timeout_s=OUTAGE_S).result()
        worker, run = client.work(grace_ms=None), client.start_run()
        worker.next("task")
        worker.log("before ")
        wait_until(lambda: client.task_log(run, 1), "the log")
        yield

        # The driver abandons a call after OUTAGE_S, which is the length of the fault.
        self.assertEqual(client.send("get", path=client.root).error(), "unavailable")
        yield

        worker.log("and after")
        wait_until(lambda: client.task_log(run, 1) == "before and after", "the worker's return")
        self.assertTrue(worker.events.empty(), worker.events.queue)
        worker.finish("once")
        self.assertEqual(client.outcome(run), (1, "once"))

    def retry_beside_a_stubborn_handler(self, client):
        """Returns the worker once a later task has overtaken the retry."""
        def task():
            return self.cluster.call("tasks", "describe_task", job=client.name, run=run,
                                     task="stubborn")

        def start(name, **keys):
            self.cluster.call("tasks", "define_job", job={
                "name": client.name, "cancel_grace_ms": 1,
                "tasks": [{"name": name, "payload": name, "labels": [client.name], **keys}]})
            return client.start_run()

        client.connect_securely().result()
        worker = client.send("work", label=client.name, secrets_dir="", concurrency=3)
        run = start("stubborn", timeout_ms=2000, backoff_ms=1, max_attempts=2)
        worker.next("ignoring")
        wait_until(lambda: task()["attempt"] == 2, "the retry's assignment")
        later = start("only")
        self.assertEqual(worker.next("task")["data"], "only")
        worker.finish()
        client.outcome(later)
        self.assertEqual(task()["state"], "assigned")
        return worker

    def test_a_retry_waits_for_the_earlier_attempt(self):
        def scenario(client):
            worker = self.retry_beside_a_stubborn_handler(client)
            worker.finish(message="old")
            self.assertEqual(worker.next("task")["attempt"], 2)
            worker.finish()
            self.assertNotIn("beside its earlier attempt", client.log_tail())

        self.play(scenario)

    def test_a_hung_handler_only_delays_its_retry(self):
        def scenario(client):
            worker = self.retry_beside_a_stubborn_handler(client)
            self.assertEqual(worker.next("task")["attempt"], 2)
            self.assertIn("beside its earlier attempt", client.log_tail())
            worker.finish()
            worker.finish(message="old")

        self.play(scenario)


if __name__ == "__main__":
    main()
