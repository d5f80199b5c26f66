#!/usr/bin/python3
"""The Python clients work on Python 3.10 and on free-threaded Python, both from conda-forge."""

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
class OtherPythons(unittest.TestCase):

    def execute(self, *command: str | pathlib.Path) -> None:
        done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def install(self, *packages: str) -> pathlib.Path:
        prefix = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "python"
        self.execute("micromamba", "create", "--quiet", "--yes", "--prefix", prefix,
                     "--override-channels", "--channel", "conda-forge", *packages)
        return prefix

    def test_the_workers_suite_passes_with_free_threading(self) -> None:
        prefix = self.install("python-freethreading")
        self.execute(prefix / "bin/python", "-B", FOLDER / "test_python_worker.py")

    def test_the_suites_pass_on_the_oldest_release(self) -> None:
        prefix = self.install("python=3.10", "pip", "pytest", "setuptools", "wheel")
        for suite in SUITES:
            with self.subTest(suite):
                self.execute(prefix / "bin/python", "-B", FOLDER / "on_python_3_10.py",
                             FOLDER / f"test_python_{suite}.py")


if __name__ == "__main__":
    main()
