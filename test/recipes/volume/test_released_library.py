#!/usr/bin/python3
"""The Python library of release 0.6.0 uses a job with a backlog."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from support.case import main
from support.ensemble import Ensemble
from support.python_package import troupe
from support.secure import environment
from support.servers import ROOT

RELEASED_LIBRARY = "f2ef1044:runtime/client/python"


class ReleasedLibrary(unittest.TestCase):

    def test_it_starts_awaits_cancels_and_serves_waiting_runs(self) -> None:
        library = self.enterContext(tempfile.TemporaryDirectory())
        archive = subprocess.run(["git", "-C", ROOT, "archive", RELEASED_LIBRARY],
                                 capture_output=True, check=False)
        if archive.returncode != 0:
            self.skipTest("the git history lacks release 0.6.0")
        subprocess.run(["tar", "-xC", library], input=archive.stdout, check=True)
        ensemble = Ensemble("single.yaml")
        self.addCleanup(ensemble.remove)
        server = f"127.0.0.1:{ensemble.members[ensemble.start_all()].http_port}"
        tasks = self.enterContext(troupe.connect(server)).recipe("tasks")
        tasks.define_job(job={"name": "deliver", "max_active": 2, "backlog": 40,
                              "tasks": [{"name": "drive", "max_attempts": 1}]})
        tasks.start_run(job="deliver", key="tomorrow", tenant="acme", delay_ms=86_400_000)
        subprocess.run([sys.executable, "-B", pathlib.Path(__file__).with_name("released_user.py"),
                        server], env=environment({"PYTHONPATH": library}), timeout=100, check=True)


if __name__ == "__main__":
    main()
