"""A base class for tests that type `troupe` commands against the shipped configuration."""

import contextlib
import json
import os
import pathlib
import pty
import select
import subprocess
import tempfile
import time
import unittest

from . import servers
from .ports import free_port

DEADLINE_S = 60


class CommandCase(unittest.TestCase):
    """Each class has a server of configs/single.yaml, and each test a working directory."""

    deployment_file = "single.yaml"
    options = {}

    @classmethod
    def setUpClass(cls):
        cls.native = f"127.0.0.1:{free_port()}"
        cls.server = servers.Troupe(config=servers.troupe_config(cls.deployment_file),
                                    options={"native.listen": cls.native, **cls.options})
        cls.addClassCleanup(cls.server.remove)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {**os.environ, "TROUPE_SERVER": self.native, "HOME": str(self.home),
                            "TMPDIR": str(self.home), "XDG_STATE_HOME": str(self.home),
                            "NO_COLOR": "1", "TZ": "UTC"}

    def troupe(self, *words, stdin="", code=0):
        done = subprocess.run([servers.troupe_program(), *words], input=stdin, text=True,
                              capture_output=True, timeout=DEADLINE_S, env=self.environment,
                              cwd=self.home, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done

    def json(self, *words, **kwargs):
        return json.loads(self.troupe("--json", *words, **kwargs).stdout)

    def define(self, name, *tasks, **keys):
        job = {"name": name, "tasks": tasks, **keys}
        self.troupe("tasks", "define", "-", stdin=json.dumps(job))

    def expect_completion(self, typed, expected):
        """Types the start of a line and Tab into `troupe shell`, until `expected` is shown."""
        ours, theirs = pty.openpty()
        shell = subprocess.Popen([servers.troupe_program(), "shell"], stdin=theirs, stdout=theirs,
                                 stderr=theirs, env={**self.environment, "TERM": "xterm"})
        os.close(theirs)
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(os.close, ours)
            cleanup.callback(shell.wait)
            cleanup.callback(shell.kill)
            self.read_until(ours, "troupe> ")
            os.write(ours, typed.encode() + b"\t")
            self.read_until(ours, expected)

    def read_until(self, terminal, text):
        shown, deadline = "", time.monotonic() + DEADLINE_S
        while text not in shown:
            ready = select.select([terminal], [], [], max(0, deadline - time.monotonic()))[0]
            self.assertTrue(ready, f"{text!r} is not in {shown!r}")
            shown += os.read(terminal, 4096).decode(errors="replace")
