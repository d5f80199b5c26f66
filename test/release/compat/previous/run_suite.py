#!/usr/bin/python3
"""usage: run_suite.py DIFFERENCES CHECKOUT SCRIPT [ARGUMENT...]

Runs a script of an earlier release. A case that DIFFERENCES lists must fail at exactly the listed
places. It continues after a failed assertion or wait, so that a changed wording hides nothing.
An omitted case is not loaded, so the fixture of its class does not run for it either.
The package `support` is the earlier release's here, so this script does not import it.
"""

import contextlib
import functools
import importlib
import inspect
import os
import pathlib
import runpy
import sys
import traceback
import unittest
from collections.abc import Iterator, Mapping
from unittest import mock

import differences


class ListedCase:
    """Collects the failures of one test method, and compares them with the expected ones."""

    def __init__(self, difference: differences.Difference, checkout: pathlib.Path) -> None:
        self.difference = difference
        self.tests = checkout / "test"
        self.places: set[str] = set()
        self.outer_frames = 0

    @contextlib.contextmanager
    def collecting(self, *_: object, **__: object) -> Iterator[None]:
        """Records an exception and continues. It also stands in for `subTest`."""
        try:
            yield
        except unittest.SkipTest:
            raise
        except Exception as error:  # pylint: disable=broad-exception-caught
            inner = error.__traceback__ and error.__traceback__.tb_next
            assert inner
            frames = traceback.extract_stack(inner.tb_frame)[self.outer_frames:-1]
            frames = [frame for frame in frames + traceback.extract_tb(inner)
                      if pathlib.Path(frame.filename).is_relative_to(self.tests)]
            place = ">".join(str(frame.lineno) for frame in frames)
            self.places.add(place)
            kind = "expected" if place in self.difference.places else "UNEXPECTED"
            print(f"\n{kind} failure at {place}:\n{''.join(traceback.format_list(frames))}"
                  f"{type(error).__name__}: {error}", file=sys.stderr)

    @contextlib.contextmanager
    def continuing(self, case: unittest.TestCase) -> Iterator[None]:
        checks: list[tuple[object, str]] = [
            (case, name) for name in dir(unittest.TestCase) if name.startswith("assert")]
        checks += [(module, "wait_until") for module in list(sys.modules.values())
                   if "wait_until" in getattr(module, "__dict__", ())]
        with contextlib.ExitStack() as patches:
            patches.enter_context(mock.patch.object(case, "subTest", self.collecting))
            for owner, name in checks:
                patches.enter_context(
                    mock.patch.object(owner, name, self.collecting()(getattr(owner, name))))
            yield

    def attach(self, case: unittest.TestCase) -> None:
        name = self.difference.case.partition(".")[2]
        method = getattr(case, name)

        @functools.wraps(method)
        def run_method() -> None:
            self.outer_frames = len(traceback.extract_stack())
            with self.continuing(case), self.collecting():
                method()
            optional = self.difference.optional_places
            if not self.places and optional and optional == self.difference.places:
                return
            case.assertTrue(self.places, "this case passes; remove it from the differences")
            case.assertEqual(sorted(self.places | self.difference.optional_places),
                             sorted(self.difference.places),
                             "the places of the failures differ from the listed ones")
            print(f"differs as listed: {self.difference.reason}", file=sys.stderr)

        setattr(case, name, run_method)


@contextlib.contextmanager
def missing_lines(listed: set[str]) -> Iterator[None]:
    """Requires that the examples of a page print all expected lines but these."""
    page = importlib.import_module("page")
    original, missing = page.first_missing, set()

    def first_missing(expected: list[str], output: str) -> object:
        while (line := original(expected, output)) in listed:
            missing.add(line)
            expected = [other for other in expected if other != line]
        return line

    try:
        with mock.patch.object(page, "first_missing", first_missing):
            yield
    except SystemExit as end:
        if not end.code and missing != listed:
            sys.exit(f"the page does not lack {listed - missing}; remove that from the differences")
        raise


@contextlib.contextmanager
def omitting(rows: list[differences.Difference], checkout: pathlib.Path) -> Iterator[None]:
    original = unittest.TestLoader.getTestCaseNames

    def case_names(loader: unittest.TestLoader, owner: type[unittest.TestCase]) -> list[str]:
        own_rows = [row for row in rows if row.is_omitted
                    and checkout / row.script == pathlib.Path(inspect.getfile(owner))]
        return [name for name in original(loader, owner)
                if not any(row.names(f"{owner.__name__}.{name}") for row in own_rows)]

    with mock.patch.object(unittest.TestLoader, "getTestCaseNames", case_names):
        yield


def main() -> None:
    file, checkout, script = map(pathlib.Path, sys.argv[1:4])
    listed = {(checkout / row.script, row.case): row for row in differences.read(file)}
    original_run, original_execvpe = unittest.TestCase.run, os.execvpe

    def run(case: unittest.TestCase, result: unittest.TestResult | None = None) -> object:
        key = pathlib.Path(inspect.getfile(type(case))), ".".join(case.id().split(".")[-2:])
        if key in listed:
            ListedCase(listed[key], checkout).attach(case)
        return original_run(case, result)

    def execvpe(program: str, words: list[str], environment: Mapping[str, str]) -> None:
        """A script that runs itself again, in a namespace, must do so through this one."""
        if words[-len(sys.argv):] == sys.argv and __file__ not in words:
            words = [*words[:-len(sys.argv)], *sys.orig_argv[1:]]
        original_execvpe(program, words, environment)

    del sys.argv[:3]
    sys.path[0] = str(script.parent)
    lines = {line for path, line in listed if str(path) in sys.argv[1:]}
    with mock.patch.object(unittest.TestCase, "run", run), contextlib.ExitStack() as stack:
        stack.enter_context(mock.patch.object(os, "execvpe", execvpe))
        stack.enter_context(omitting(list(listed.values()), checkout))
        if lines:
            stack.enter_context(missing_lines(lines))
        runpy.run_path(str(script), run_name="__main__")


if __name__ == "__main__":
    main()
