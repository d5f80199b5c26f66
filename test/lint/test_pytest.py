#!/usr/bin/python3
"""pytest runs the process suites and reports their outcomes, and every script has a runner."""

import importlib.util
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from support import selection, servers, suites
from support.case import main

SAMPLE = """
import os, unittest
from support import skips
from support.release import upgrades_from as marked

class Base(unittest.TestCase): pass

class Mixed(Base):
    def test_passes(self): assert os.environ["FROM_CTEST"] and __name__ == "__main__"
    def test_skips(self): self.skipTest("needs root")
    def test_fails(self):
        with self.subTest(): self.fail("planted")
    @marked("0.2.0")
    def test_upgrade(self): pass

class BrokenFixture(Base):
    @classmethod
    def setUpClass(cls): raise OSError
    def test_any(self): pass

class Exits(Base):
    def test_any(self): os._exit(0)

if __name__ == "__main__":
    skips.main()
"""


@unittest.skipUnless(importlib.util.find_spec("pytest"), "python3-pytest is not installed")
class Pytest(unittest.TestCase):
    """A checkout with the real harness and sample suites."""

    def setUp(self) -> None:
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(selection.TEST_FOLDER / "support", root / "test/support")
        for name in ("conftest.py", "pytest.ini"):
            shutil.copy(selection.TEST_FOLDER / name, root / "test")
        self.folder, self.program = root / "test/server", root / "build/release/bin/troupe"
        self.folder.mkdir()
        self.program.parent.mkdir(parents=True)
        self.program.symlink_to(servers.troupe_program())
        (self.folder / "test_sample.py").write_text(SAMPLE)
        (self.folder / "test_plain.py").write_text("import sys; sys.exit(int(sys.argv[1]))")
        (root / "build/release/CTestTestfile.cmake").write_text(f"""
            add_test(good {sys.executable} {self.folder}/test_plain.py 0)
            add_test(bad {sys.executable} {self.folder}/test_plain.py 1)
            add_test(sample {sys.executable} {self.folder}/test_sample.py)
            set_tests_properties(sample PROPERTIES
                                 ENVIRONMENT "FROM_CTEST=1;TROUPE_ONLY_CASES=Exits")
            """)

    def python(self, code: int, *arguments: str, **variables: str) -> str:
        done = subprocess.run([sys.executable, *arguments], cwd=self.folder, text=True, check=False,
                              env={"PATH": os.environ["PATH"], **variables}, capture_output=True)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def test_each_case_and_each_entry_of_a_plain_script_has_its_outcome(self) -> None:
        output = self.python(1, "-m", "pytest", "-v")
        for text in ("good PASSED", "test_passes PASSED", "test_skips SKIPPED", "planted",
                     "4 failed, 2 passed, 1 skipped"):
            self.assertIn(text, output)

    def test_a_missing_build_names_the_command(self) -> None:
        self.program.unlink()
        self.assertIn("run ./dev build", self.python(4, "-m", "pytest", "test_sample.py"))

    def test_an_upgrade_case_runs_only_with_its_release(self) -> None:
        hint = "run ./dev check upgrade 0.2.0"
        named = ("-m", "pytest", "test_sample.py::Mixed::test_upgrade")
        self.assertIn(hint, self.python(4, *named))
        self.python(0, *named, TROUPE_PREVIOUS_PROGRAM="old", TROUPE_PREVIOUS_RELEASE="0.2.0")
        self.assertIn(hint, self.python(1, "test_sample.py", "Mixed.test_upgrade", PYTHONPATH=".."))
        self.assertIn("Ran 3 tests", self.python(1, "test_sample.py", "Mixed", PYTHONPATH=".."))


@unittest.skipIf(os.environ.get("TROUPE_WITHOUT_SCHEDULER"), "built without the scheduler")
class Registration(unittest.TestCase):

    def test_a_tier_or_a_check_runs_every_script(self) -> None:
        build = pathlib.Path(os.environ.get("TROUPE_BUILD", suites.BUILD))
        for script in suites.scripts():
            if not suites.entries_of(script, build) and not suites.check_of(script):
                with self.subTest(script.name):
                    releases = selection.list_cases(script, os.environ).values()
                    self.assertTrue(releases and all(releases),
                                    f"register {script} with troupe_process_test")


if __name__ == "__main__":
    main()
