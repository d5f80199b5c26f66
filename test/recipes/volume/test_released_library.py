#!/usr/bin/python3
"""The Python library of the previous release uses a job with a backlog."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

from support.case import main
from support.ensemble import Ensemble
from support.python_package import troupe
from support.release import PREVIOUS_RELEASE
from support.secure import environment
from support.servers import ROOT

PREVIOUS_COMMIT = "611a61af1"


class ReleasedLibrary(unittest.TestCase):

    def test_it_defines_starts_awaits_cancels_and_serves_waiting_runs(self) -> None:
        library = self.enterContext(tempfile.TemporaryDirectory())
        archive = subprocess.run(
            ["git", "-C", ROOT, "archive", f"{PREVIOUS_COMMIT}:runtime/client/python"],
            capture_output=True, check=False)
        if archive.returncode != 0:
            self.skipTest(f"the git history lacks release {PREVIOUS_RELEASE}")
        subprocess.run(["tar", "-xC", library], input=archive.stdout, check=True)
        ensemble = Ensemble("single.yaml")
        self.addCleanup(ensemble.remove)
        server = f"127.0.0.1:{ensemble.members[ensemble.start_all()].http_port}"
        tasks = self.enterContext(troupe.connect(server)).recipe("tasks")
        tasks.define_job(job={"name": "deliver", "max_active": 2, "backlog": 40,
                              "tasks": [{"name": "drive", "max_attempts": 1}]})
        tasks.start_run(job="deliver", key="tomorrow", tenant="acme", delay_ms=86_400_000)
        subprocess.run([sys.executable, "-B", pathlib.Path(__file__).with_name("released_user.py"),
                        server, PREVIOUS_RELEASE],
                       env=environment({"PYTHONPATH": library}), timeout=100, check=True)


if __name__ == "__main__":
    main()
