#!/usr/bin/python3
"""A suite of the previous release passes only if it fails exactly as listed."""

import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Sequence

from support.skips import main

SUITE = """\
import unittest; from support.servers import wait_until
class Old(unittest.TestCase):
    def expect(self, text):
        self.assertEqual(text, "old")
    def test_differs(self):
        self.expect("new")
        with self.subTest():
            raise KeyError("field")
        wait_until(bool, "the old text", timeout_s=0)
        self.assertEqual(1, 2)
    def test_passes(self):
        self.expect("old")
class Retired(unittest.TestCase):
    setUpClass = classmethod(lambda cls: 1 / 0)
    def test_any(self): pass
unittest.main()
"""


class Verdicts(unittest.TestCase):

    def expect(self, code: int, text: str, omitted: Sequence[str] = ("Retired",),
               **places: str) -> None:
        checkout = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        script, listed = checkout / "test" / "old.py", checkout / "differences.toml"
        script.parent.mkdir()
        script.write_text(SUITE)
        rows = {f"Old.test_{name}": f'at = "{at}"\nwording' for name, at in places.items()}
        rows |= dict.fromkeys(omitted, "omitted")
        listed.write_text("".join(f'["test/old.py"."{case}"]\n{keys} = "A reason."\n'
                                  for case, keys in rows.items()))
        done = subprocess.run(
            [sys.executable, "-B", pathlib.Path(__file__).with_name("run_suite.py"), listed,
             checkout, script], capture_output=True, text=True, check=False)
        self.assertIn(text, done.stderr)
        self.assertEqual(done.returncode, code)

    def test_listed_failures_pass(self) -> None:
        self.expect(0, "differs as listed: A reason.", differs="6>4 7? 8? 9 10")

    def test_an_unlisted_case_fails(self) -> None:
        self.expect(1, "FAIL: test_differs")

    def test_a_listed_failure_hides_no_later_one(self) -> None:
        self.expect(1, "UNEXPECTED failure at 10", differs="6>4 8 9")

    def test_a_listed_case_must_not_pass(self) -> None:
        self.expect(1, "this case passes", differs="6>4 8 9 10", passes="12>4")

    def test_a_case_whose_places_all_depend_on_timing_may_pass(self) -> None:
        self.expect(0, "OK", differs="6>4 8 9 10", passes="12>4?")

    def test_only_omitted_cases_and_classes_are_left_out(self) -> None:
        self.expect(0, "Ran 1 test", omitted=("Old.test_differs", "Retired"))
        self.expect(1, "ZeroDivisionError", omitted=("Old.test_differs",))

    def test_a_listed_place_must_not_pass(self) -> None:
        self.expect(1, "differ from the listed ones", differs="6>4 7 8 9 10")


if __name__ == "__main__":
    main()
