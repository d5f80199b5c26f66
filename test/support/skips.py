"""Reports skipped tests, so that a skip is never counted as a pass.

* A suite in which every case is skipped exits with 77, the SKIP_RETURN_CODE of its ctest entry.
* A partly skipped suite appends one line, `suite: case: reason`, for each skipped case to the file
  that TROUPE_SKIP_LOG names.
* With CI=true, a skip for a missing package or program fails the suite. The reason of such a skip
  must contain the words "not installed" or "not built". Other skips, such as those for a missing
  privilege, remain skips.

A suite that is split between two tiers gets the same names of classes or methods twice: in
TROUPE_ONLY_CASES and in TROUPE_EXCEPT_CASES. Each case therefore runs in exactly one tier.

A case that is marked `upgrades_from` is left out unless its release is given. For conftest.py, the
outcome of each case goes to the file that TROUPE_RESULT_FILE names.
"""

import json
import logging
import os
import pathlib
import re
import sys
import unittest

from . import selection

SKIP_RETURN_CODE = 77
MISSING_DEPENDENCY = re.compile(r"\bnot (installed|built)\b")


def suite_name():
    """The name of the ctest entry, or else of the script."""
    return os.environ.get("TROUPE_SUITE") or pathlib.Path(sys.argv[0]).stem


def report(skipped, any_passed):
    """Reports the (case, reason) pairs of a suite without failures and returns its exit code."""
    lines = [f"{suite_name()}: {case}: {' '.join(reason.split())}" for case, reason in skipped]
    if os.environ.get("CI", "false") not in ("", "false"):
        missing = [line for line, (_, reason) in zip(lines, skipped)
                   if MISSING_DEPENDENCY.search(reason)]
        for line in missing:
            print(f"FAILED: {line} (CI requires every test dependency; run ./dev setup)")
        if missing:
            return 1
    for line in lines:
        print(f"SKIPPED: {line}")
    if not any_passed:
        if not skipped:
            print(f"FAILED: {suite_name()} ran no test")
        return SKIP_RETURN_CODE if skipped else 1
    if lines and os.environ.get("TROUPE_SKIP_LOG"):
        # One unbuffered append keeps the lines of parallel suites apart.
        with open(os.environ["TROUPE_SKIP_LOG"], "ab", buffering=0) as log:
            log.write("".join(f"{line}\n" for line in lines).encode())
    return 0


def skip_suite(reason):
    """Ends a test script that does not use unittest and cannot run here."""
    sys.exit(report([("all cases", reason)], any_passed=False))


class _Result(unittest.TextTestResult):
    """Records whether anything passed. `testsRun` cannot tell: it omits skips in setUpClass."""

    any_passed = False

    def addSuccess(self, test):
        self.any_passed = True
        super().addSuccess(test)

    def addSubTest(self, test, subtest, err):
        self.any_passed |= err is None
        super().addSubTest(test, subtest, err)


def _applicable(cases: list[unittest.TestCase]) -> list[unittest.TestCase]:
    releases = {selection.name_of(case): selection.releases_of(case) for case in cases}
    for choice in ("", *sys.argv[1:]):
        if error := selection.explain_empty_choice(releases, choice):
            sys.exit(f"FAILED: {error}")
    return [case for case in cases if selection.applies(selection.releases_of(case))]


def _outcomes(cases: list[unittest.TestCase],
              result: unittest.TestResult) -> dict[str, tuple[str, str]]:
    """A subtest counts for its case. A fixture of a class or module counts for all cases."""
    outcomes = {selection.name_of(case): ("passed", "") for case in cases}
    for outcome, reports in (("skipped", result.skipped),
                             ("failed", result.failures + result.errors)):
        for test, text in reports:
            case = getattr(test, "test_case", test)
            for name in map(selection.name_of, [case] if case in cases else cases):
                outcomes[name] = (outcome, f"{outcomes[name][1]}\n{text}".strip())
    return outcomes


def _part_for_tier(suite):
    # A script that a case starts must not inherit the selection.
    only, excepted = (os.environ.pop(f"TROUPE_{kind}_CASES", "") for kind in ("ONLY", "EXCEPT"))
    cases, named = list(selection.cases_of(suite)), set()
    for name in (only or excepted).split():
        matches = {case.id() for case in cases if f".{name}." in f".{case.id()}."}
        if not matches:
            sys.exit(f"FAILED: {suite_name()} has no case {name}; correct SPLIT in CMakeLists.txt")
        named |= matches
    return [case for case in cases if (case.id() in named) == bool(only)]


class _Runner(unittest.TextTestRunner):
    resultclass = _Result

    def run(self, test):
        result_file = os.environ.pop("TROUPE_RESULT_FILE", None)
        cases = _applicable(_part_for_tier(test))
        result = super().run(unittest.TestSuite(cases))
        if result_file:
            pathlib.Path(result_file).write_text(json.dumps(_outcomes(cases, result)))
        self.stream.writeln(f"Processor time, with ended children: {sum(os.times()[:4]):.1f} s")
        return result


def main():
    """Replaces `unittest.main`: runs the cases of the main module and exits."""
    # kazoo warns about every connection attempt, which buries the report of a failure.
    logging.getLogger("kazoo").setLevel(logging.ERROR)
    result = unittest.main(testRunner=_Runner, verbosity=2, exit=False).result
    skipped = [(test.id().replace("__main__.", ""), reason) for test, reason in result.skipped]
    if not result.wasSuccessful():
        report(skipped, any_passed=True)
        sys.exit(1)
    sys.exit(report(skipped, result.any_passed))
