#!/usr/bin/python3
"""A job's `on_failure`, from a real worker's failure to each kind of receiver."""

import json
import pathlib
import re
import subprocess
import tempfile
import unittest

from kazoo.exceptions import KazooException

from support.api import Api
from support.case import main
from support.messaging import MessagingCase, drain
from support.ports import free_port
from support.python_package import DEADLINE_S, troupe
from support.servers import Troupe, troupe_config, troupe_program, wait_until
from support.webhooks import Receiver

FAILING = {"name": "load", "command": "echo no such table; exit 3", "max_attempts": 1}


class JobFailures(MessagingCase):

    @classmethod
    def setUpClass(cls):
        cls.receiver = Receiver()
        cls.addClassCleanup(cls.receiver.close)
        cls.options = {"triggers.webhook_hosts": cls.receiver.host, "triggers.retry_delay": "1ms"}
        super().setUpClass()

    def setUp(self):
        super().setUp()
        self.receiver.reset()

    def fail_once(self, **action):
        self.define(self.name, FAILING, on_failure=action)
        worker = self.enterContext(subprocess.Popen(
            [troupe_program(), "worker", "--shell"], env=self.environment, cwd=self.home,
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(worker.terminate)
        self.troupe("tasks", "run", self.name, "--key", "1")

    def rules(self):
        return [rule for rule in self.json("trigger", "list")["rules"]
                if rule["name"] == f"on_failure:tasks:{self.name}"]

    def refusal(self, name, **action):
        job = json.dumps({"name": name, "tasks": [FAILING], "on_failure": action})
        done = subprocess.run([troupe_program(), "tasks", "define", "-"], input=job, text=True,
                              env=self.environment, capture_output=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_a_webhook_gets_each_failure_of_a_run(self):
        self.fail_once(webhook=self.receiver.url)
        event = wait_until(lambda: self.receiver.posts, "the webhook")[0].event
        self.assertEqual((event["event"], event["job"], event["run"]),
                         ("run_failed", self.name, "k-1"))
        self.assertIn(f"Job {self.name} failed in run k-1: task load", event["text"])
        self.assertIn("no such table", event["failed_tasks"][0]["log"])
        self.troupe("tasks", "rerun", self.name, "k-1")
        wait_until(lambda: len({post.event["id"] for post in self.receiver.posts}) == 2,
                   "the second failure")
        wait_until(lambda: not self.rules(), "the end of the drained rule")
        self.assertRegex(self.server.log(), f"scheduler_run_failed .*job={self.name}")
        self.assertNotIn('task=""', self.server.log())
        wait_until(lambda: self.name in json.dumps(self.http.json("/health")), "the finding")

    def test_the_logs_show_the_key_of_a_failed_run(self) -> None:
        self.define(self.name, FAILING)
        worker = self.background("worker", "--shell", "--job", self.name)
        self.troupe("tasks", "run", self.name, "--key", "order:17")
        while " failed " not in (line := self.line_of(worker)):
            self.assertTrue(line)
        self.assertIn('attempt 1 (key "order:17"): ', line)
        event = f'scheduler_run_failed .*job={self.name} run=h-\\w+ key="?order:17'
        wait_until(lambda: re.search(event, self.server.log()), "the server's event")

    def test_a_dead_letter_goes_to_the_corrected_action(self):
        self.receiver.answer = lambda event: 500
        self.fail_once(webhook=self.receiver.url)
        wait_until(lambda: [rule for rule in self.rules() if rule["dead"] == 1], "a dead letter")
        self.define(self.name, FAILING, on_failure={"queue": self.name})
        self.troupe("trigger", "redrive", f"on_failure:tasks:{self.name}")
        wait_until(lambda: not self.rules(), "the delivery")
        self.assertEqual([json.loads(data)["job"] for data in drain(self.client.queue(self.name))],
                         [self.name])

    def test_a_topic_gets_the_failure_once(self):
        self.fail_once(topic=self.name)
        topic = self.client.topic(self.name)
        wait_until(lambda: re.search(f"scheduler_run_failed .*job={self.name}", self.server.log()),
                   "the failure")
        wait_until(lambda: not self.rules(), "the delivery")
        (record,) = topic.read(wait=DEADLINE_S).messages
        self.assertEqual(json.loads(record.data)["job"], self.name)

    def test_a_handler_runs_and_cannot_start_a_loop(self):
        handler = f"{self.name}-handler"
        self.define(handler, {"name": "page", "command": "true"})
        self.fail_once(job=handler)
        wait_until(lambda: "k-" in self.troupe("tasks", "runs", handler).stdout, "the handler")
        self.assertIn(f"{handler} -> {self.name} -> {handler}",
                      self.refusal(handler, job=self.name))

    def test_only_the_json_of_the_job_has_the_whole_url(self):
        masked = f"http://{self.receiver.host}/***"
        self.receiver.answer = lambda event: 500
        self.fail_once(webhook=self.receiver.url)
        wait_until(self.rules, "the undelivered event")
        file = self.home / "shown.json"
        whole = self.troupe("tasks", "show", self.name, "--json").stdout
        file.write_text(whole.replace("secret", "secret2"))
        self.assertIn(f"{self.receiver.url}2", file.read_text())
        described = self.client.recipe("tasks").describe_job(job=self.name)
        for shown in (self.troupe("trigger", "list").stdout, json.dumps(described),
                      self.troupe("trigger", "show", f"on_failure:tasks:{self.name}").stdout,
                      self.troupe("tasks", "show", self.name).stdout,
                      self.troupe("tasks", "apply", file).stdout):
            self.assertIn(masked, shown)
            self.assertNotIn("key=secret", shown)
        self.assertNotIn("key=secret", self.server.log())
        self.assertIn("write the whole URL", self.refusal(self.name, webhook=masked))
        self.troupe("trigger", "delete", f"on_failure:tasks:{self.name}")

    def test_a_new_tenant_limit_keeps_a_masked_url(self):
        self.define(self.name, FAILING, backlog=10, on_failure={"webhook": self.receiver.url})
        tasks = self.client.recipe("tasks")
        limited = {**tasks.describe_job(job=self.name)["definition"], "tenant_limit": 2}
        with self.assertRaisesRegex(troupe.Error, "write the whole URL"):
            tasks.define_job(job={**limited, "backlog": 20})
        tasks.define_job(job=limited)
        self.assertEqual(tasks.describe_job(job=self.name)["definition"]["tenant_limit"], 2)
        self.assertIn(self.receiver.url, self.troupe("tasks", "show", self.name, "--json").stdout)

    def test_define_refuses_what_could_not_be_delivered(self):
        self.assertIn("webhook_hosts", self.refusal(self.name, webhook="http://127.0.0.1:1/"))
        self.assertIn('no job "absent"', self.refusal(self.name, job="absent"))


class FullTree(MessagingCase):

    options = {"tree.max_bytes": "1MiB"}

    def test_a_finding_names_the_job_whose_tasks_do_not_fit(self):
        self.define("oversized", {"name": "t", "shards": 3, "payload": "x" * 64_000})
        self.define("small", {"name": "t"})
        for job in ("oversized", "small"):
            self.troupe("tasks", "run", job, "--key", "1")
        client = self.kazoo()
        with self.assertRaises(KazooException):
            for number in range(100):
                client.create(f"/filler{number}", bytes(20_000))
        client.delete("/filler0")
        client.create("/troupe/tasks/workers/w", b"jobs: *\nslots: 4", ephemeral=True)
        wait_until(lambda: client.exists("/troupe/tasks/inbox/w/small.k-1.t"), "the other job")
        wait_until(lambda: "oversized" in json.dumps(self.http.json("/health")), "the finding")


class WithoutTriggers(unittest.TestCase):

    def test_define_names_the_missing_component(self):
        config = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "troupe.yaml"
        shipped = pathlib.Path(troupe_config("single.yaml")).read_text()
        config.write_text(re.sub(r"(?m)^  triggers:.*\n(    .*\n)*", "", shipped))
        port = free_port()
        self.enterContext(Troupe(str(config), {"http.listen": f"127.0.0.1:{port}"}))
        api = Api(port)
        wait_until(api.serves, "the API")
        job = {"name": "etl", "tasks": [{"name": "load", "command": "false"}]}
        refused = api.call("tasks", "define_job", job={**job, "on_failure": {"queue": "q"}})
        self.assertIn("no component has the type recipe.trigger", refused.json["detail"])
        self.assertEqual(api.call("tasks", "define_job", job=job).ok().json["revision"], 1)


if __name__ == "__main__":
    main()
