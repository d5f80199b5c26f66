#!/usr/bin/python3
"""Runs small suites and checks how support/skips.py reports their skips."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from support.case import main

PASSES = "    def test_passes(self): pass\n"
FAILS = "    def test_fails(self): self.fail()\n"
NEEDS_ROOT = "    def test_root(self): self.skipTest('mounting\\nneeds root')\n"
NEEDS_PACKAGE = "    def test_package(self): self.skipTest('zookeeper is not installed')\n"
SKIPS_CLASS = ("    @classmethod\n"
               "    def setUpClass(cls): raise unittest.SkipTest('needs root')\n")
SKIPS_SUBTEST = ("    def test_parts(self):\n"
                 "        with self.subTest('a'): pass\n"
                 "        with self.subTest('b'): self.skipTest('needs root')\n")


class Skips(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.log = self.folder / "skips.log"

    def run_script(self, text, ci="false", **variables):
        script = self.folder / "sample.py"
        script.write_text(text)
        environment = {**os.environ, "CI": ci, "TROUPE_SUITE": "a:suite",
                       "TROUPE_SKIP_LOG": str(self.log), **variables}
        return subprocess.run([sys.executable, "-B", script], env=environment, text=True,
                              capture_output=True, timeout=60, check=False)

    def run_suite(self, body, ci="false", **variables):
        return self.run_script("import unittest\nfrom support.case import main\n"
                               f"class Sample(unittest.TestCase):\n{body}main()\n", ci, **variables)

    def test_a_suite_without_skips_passes_and_logs_nothing(self):
        self.assertEqual(self.run_suite(PASSES, ci="true").returncode, 0)
        self.assertFalse(self.log.exists())

    def test_a_wholly_skipped_suite_exits_77_and_is_not_counted_twice(self):
        for body in (NEEDS_ROOT + NEEDS_PACKAGE, SKIPS_CLASS + PASSES):
            self.assertEqual(self.run_suite(body).returncode, 77)
        self.assertFalse(self.log.exists())

    def test_a_partly_skipped_suite_appends_one_line_for_each_case(self):
        self.log.write_text("earlier\n")
        self.assertEqual(self.run_suite(PASSES + NEEDS_ROOT + NEEDS_PACKAGE).returncode, 0)
        self.assertEqual(self.log.read_text().splitlines(), [
            "earlier",
            "a:suite: Sample.test_package: zookeeper is not installed",
            "a:suite: Sample.test_root: mounting needs root"])

    def test_a_skipped_subtest_is_a_partial_skip(self):
        self.assertEqual(self.run_suite(SKIPS_SUBTEST).returncode, 0)
        self.assertEqual(self.log.read_text(), "a:suite: Sample.test_parts [b]: needs root\n")

    def test_a_skip_does_not_hide_a_failure(self):
        done = self.run_suite(FAILS + NEEDS_ROOT)
        self.assertEqual(done.returncode, 1)
        self.assertIn("FAILED (failures=1, skipped=1)", done.stderr)

    def test_an_empty_suite_fails(self):
        done = self.run_suite("    pass\n")
        self.assertEqual((done.returncode, done.stdout), (1, "FAILED: a:suite ran no test\n"))

    def test_a_missing_package_fails_in_ci(self):
        for body in (NEEDS_PACKAGE, PASSES + NEEDS_PACKAGE):
            done = self.run_suite(body, ci="true")
            self.assertEqual(done.returncode, 1)
            self.assertIn("FAILED: a:suite: Sample.test_package: zookeeper is not", done.stdout)

    def test_a_missing_privilege_remains_a_skip_in_ci(self):
        self.assertEqual(self.run_suite(NEEDS_ROOT, ci="true").returncode, 77)
        self.assertEqual(self.run_suite(PASSES + NEEDS_ROOT, ci="true").returncode, 0)

    def test_each_case_of_a_split_suite_runs_in_one_tier(self):
        body = PASSES + PASSES.replace("passes", "passes_too")
        for kind, ran in (("ONLY", ["test_passes"]), ("EXCEPT", ["test_passes_too"])):
            done = self.run_suite(body, **{f"TROUPE_{kind}_CASES": "test_passes"})
            self.assertEqual((done.returncode, re.findall(r"(?m)^test_\w+", done.stderr)), (0, ran))

    def test_a_split_that_names_no_case_fails_in_both_tiers(self):
        for kind in ("ONLY", "EXCEPT"):
            done = self.run_suite(PASSES, **{f"TROUPE_{kind}_CASES": "Sample test_renamed"})
            self.assertEqual(done.returncode, 1)
            self.assertIn("a:suite has no case test_renamed", done.stderr)

    def test_a_script_without_unittest_follows_the_same_rules(self):
        script = "from support import skips\nskips.skip_suite('go_client is not built')\n"
        self.assertEqual(self.run_script(script).returncode, 77)
        self.assertEqual(self.run_script(script, ci="true").returncode, 1)


if __name__ == "__main__":
    main()
