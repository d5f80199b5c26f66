#!/usr/bin/python3
"""The Python libraries of releases 0.6.0 to 0.8.0 use a job with a backlog."""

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

COMMITS = {"0.6.0": "f2ef1044", "0.7.0": "c2ac4d753", "0.8.0": "611a61af1"}


class ReleasedLibrary(unittest.TestCase):

    def test_0_6_starts_awaits_cancels_and_serves_waiting_runs(self) -> None:
        self.run_user("0.6.0")

    def test_0_7_also_defines_a_job_and_retries_later(self) -> None:
        self.run_user("0.7.0")

    def test_0_8_does_the_same(self) -> None:
        self.run_user("0.8.0")

    def run_user(self, release: str) -> None:
        library = self.enterContext(tempfile.TemporaryDirectory())
        archive = subprocess.run(
            ["git", "-C", ROOT, "archive", f"{COMMITS[release]}:runtime/client/python"],
            capture_output=True, check=False)
        if archive.returncode != 0:
            self.skipTest(f"the git history lacks release {release}")
        subprocess.run(["tar", "-xC", library], input=archive.stdout, check=True)
        ensemble = Ensemble("single.yaml")
        self.addCleanup(ensemble.remove)
        server = f"127.0.0.1:{ensemble.members[ensemble.start_all()].http_port}"
        tasks = self.enterContext(troupe.connect(server)).recipe("tasks")
        tasks.define_job(job={"name": "deliver", "max_active": 2, "backlog": 40,
                              "tasks": [{"name": "drive", "max_attempts": 1}]})
        tasks.start_run(job="deliver", key="tomorrow", tenant="acme", delay_ms=86_400_000)
        subprocess.run([sys.executable, "-B", pathlib.Path(__file__).with_name("released_user.py"),
                        server, release],
                       env=environment({"PYTHONPATH": library}), timeout=100, check=True)


if __name__ == "__main__":
    main()
