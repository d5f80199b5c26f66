"""A base class for the tests of permissions in recipes."""

import json
import pathlib
import tempfile
import unittest

from kazoo.client import KazooClient

from . import servers
from .access import Access
from .api import DEADLINE_S, Api
from .http import Http
from .ports import free_port
from .servers import wait_until
from .webhooks import Receiver

MORE_COMPONENTS = """  audit:     { type: audit.file, path: FOLDER/audit.log }
  dns:       { type: gateway.dns }
"""


class RecipeAccessCase(unittest.TestCase):
    """Each class has a server of configs/single.yaml with an audit log and DNS."""

    options = {}

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.receiver = Receiver()
        cls.addClassCleanup(cls.receiver.close)
        text = pathlib.Path(servers.troupe_config("single.yaml")).read_text()
        config = cls.folder / "troupe.yaml"
        config.write_text(text.replace("plugins: [", "plugins: [ dns,")
                          + MORE_COMPONENTS.replace("FOLDER", str(cls.folder)))
        native, cls.http, cls.dns_port = free_port(), Http(free_port()), free_port()
        cls.server = cls.enterClassContext(servers.Troupe(str(config), {
            "native.listen": f"127.0.0.1:{native}", "http.listen": f"127.0.0.1:{cls.http.port}",
            "dns.listen": f"127.0.0.1:{cls.dns_port}", "triggers.retry_delay": "20ms",
            "triggers.webhook_hosts": cls.receiver.host, **cls.options}))
        cls.access = Access({1: (native, cls.http.port)})
        cls.anonymous = Api(cls.http.port)
        wait_until(lambda: cls.anonymous.call("tasks", "list_jobs").status == 200, "the recipes")

    def setUp(self):
        self.receiver.reset()

    def kazoo(self, credentials=None):
        client = KazooClient(self.server.hosts,
                             auth_data=[("digest", credentials)] if credentials else None)
        client.start(DEADLINE_S)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def assert_denied(self, response):
        """Returns the reason."""
        self.assertEqual(response.status, 403, response.body)
        return response.json["detail"]

    @staticmethod
    def page(caller, path):
        """Requests a page outside the API."""
        connection = caller.connect()
        connection.request("GET", path, headers=caller.headers)
        return caller.finish(connection)

    def audited(self, **fields):
        def matching():
            lines = (self.folder / "audit.log").read_text().split("\n")[:-1]
            return [line for line in map(json.loads, lines) if fields.items() <= line.items()]
        return wait_until(matching, f"an audit line with {fields}", 5)

    @staticmethod
    def define_job(caller, name, command="true", **fields):
        job = {"name": name, "tasks": [{"name": "a", "command": command}], **fields}
        return caller.call("tasks", "define_job", job=job)

    @staticmethod
    def start_job(caller, name, key="1"):
        return caller.call("tasks", "start_run", job=name, key=key)

    @staticmethod
    def assigned_jobs(worker, name):
        inbox = worker.call("tasks", "poll", worker=name).ok().json["assignments"]
        return sorted(assignment["job"] for assignment in inbox)
