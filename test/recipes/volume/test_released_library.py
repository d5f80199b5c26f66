#!/usr/bin/python3
"""The Python library of the previous release uses a job with a backlog."""

import pathlib
import subprocess
import sys
import unittest

from support.case import main
from support.ensemble import Ensemble
from support.python_package import troupe
from support.release import PREVIOUS_RELEASE, previous_files
from support.secure import environment


class ReleasedLibrary(unittest.TestCase):

    def test_it_defines_starts_awaits_cancels_and_serves_waiting_runs(self) -> None:
        library = previous_files(self, "runtime/client/python")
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
