#!/usr/bin/python3
"""The tests of both Python clients pass on Python 3.10, which micromamba takes from conda-forge."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from support.case import main

FOLDER = pathlib.Path(__file__).resolve().parent
SUITES = ("install", "client", "aio", "aio_http", "applications", "fork", "helpers", "hints",
          "imports", "nesting", "processes", "scripts", "waits", "worker")


@unittest.skipUnless(shutil.which("micromamba"), "micromamba is not installed")
class OldestPython(unittest.TestCase):

    def execute(self, *command: str | pathlib.Path) -> None:
        done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_suites_pass(self) -> None:
        prefix = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "python"
        self.execute("micromamba", "create", "--quiet", "--yes", "--prefix", prefix,
                     "--override-channels", "--channel", "conda-forge", "python=3.10", "pip",
                     "pytest", "setuptools", "wheel")
        for suite in SUITES:
            with self.subTest(suite):
                self.execute(prefix / "bin/python", "-B", FOLDER / "on_python_3_10.py",
                             FOLDER / f"test_python_{suite}.py")


if __name__ == "__main__":
    main()
