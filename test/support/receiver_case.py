"""A base class for the tests of named receivers, with the team `billing` on a closed server."""

import json
import pathlib
import tempfile
import unittest

from . import servers
from .access import closed_server
from .servers import wait_until
from .webhooks import Receiver

URL_SECRET = "T0KEN-in-the-url"


def failing_job(command="echo no such table; false"):
    return {"name": "billing-etl", "on_failure": {"receiver": "billing"},
            "tasks": [{"name": "a", "command": command, "max_attempts": 1}]}


class ReceiverCase(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.receiver = Receiver()
        self.addCleanup(self.receiver.close)
        self.url_file = self.file("url", f"http://{self.receiver.host}/in/{URL_SECRET}\n")

    def file(self, name, text):
        (self.folder / name).write_text(text)
        return str(self.folder / name)

    def deployment(self, **options):
        text = pathlib.Path(servers.troupe_config("single.yaml")).read_text()
        return self.file("troupe.yaml", text.replace("webhook_hosts: []", json.dumps(
            {"retry_delay": "10ms", **options})[1:-1]))

    def start(self, settings=None, **options):
        self.server, self.access = self.enterContext(
            closed_server(settings, config=self.deployment(**options)))
        self.troupe = self.access.troupe
        self.troupe("auth", "apply", "-", stdin="teams: { billing: {} }")

    def token(self, *words):
        return self.troupe("token", "create", "billing", *words).stdout.strip()

    def define_job(self, token, *command):
        self.troupe("tasks", "define", "-", token=token, stdin=json.dumps(failing_job(*command)))

    def fail_job(self):
        with self.access.background("worker", "--shell") as worker:
            self.troupe("tasks", "run", "billing-etl", "--wait", code=1)
            worker.terminate()
            worker.wait()

    def next_post(self):
        return wait_until(lambda: self.receiver.posts, "a post").pop(0)

    def wait_for_finding(self, text):
        return wait_until(lambda: [line for line in self.troupe("doctor", code=None).stdout
                                   .splitlines() if text in line], text, poll_s=0.5)[0]
