"""Lets pytest run the process suites.

pytest must not import a suite: many enter a private network or mount namespace as they start, and
would otherwise change the machine's. So the selected cases of each class run in a process of their
script, with the environment of its ctest entry. Any other script has one item for each entry.
"""

import functools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

import pytest

from support import selection, skips, suites

collect_ignore = ["frozen", "support"]

NO_ENTRY = ("build/release has no ctest entry for this script. If it needs test programs or "
            "arguments, register it and run it once with ./dev test PATTERN.")


def environment_of(entry: suites.Entry | None) -> dict[str, str]:
    """The user's variables take precedence. Tiers do not apply."""
    variables = {**(entry.environment if entry else {}), **os.environ}
    variables["PYTHONPATH"] = os.pathsep.join(
        filter(None, [str(selection.TEST_FOLDER), variables.get("PYTHONPATH")]))
    for name in ("TROUPE_ONLY_CASES", "TROUPE_EXCEPT_CASES"):
        variables.pop(name, None)
    if "/" in variables.get("TROUPE_PROGRAM", ""):  # A script runs in its own folder.
        variables["TROUPE_PROGRAM"] = os.path.abspath(variables["TROUPE_PROGRAM"])
    return variables


def run(command: list[str], node: pytest.Item | pytest.Collector, entry: suites.Entry | None,
        **variables: str) -> tuple[int, str]:
    """Returns the exit code and the output. With pytest's -s, the output appears at once."""
    environment = environment_of(entry) | variables
    program = environment.get("TROUPE_PROGRAM", str(suites.BUILD / "bin" / "troupe"))
    if not shutil.which(program):
        pytest.exit(f"{program} does not exist; run ./dev build, or set TROUPE_PROGRAM",
                    pytest.ExitCode.USAGE_ERROR)
    # A pipe would stay open as long as any process that the script leaves behind.
    with tempfile.TemporaryFile("w+", errors="replace") as log:
        code = subprocess.call(command, cwd=node.path.parent, env=environment,
                               stdin=subprocess.DEVNULL, stderr=subprocess.STDOUT,
                               stdout=None if node.config.getoption("capture") == "no" else log)
        log.seek(0)
        output = log.read()
    if not entry:
        return code, output + NO_ENTRY
    return code, f"{output}pytest builds nothing; ./dev test {entry.name} builds what this needs."


class Item(pytest.Item):

    def reportinfo(self) -> tuple[pathlib.Path, int, str]:
        return self.path, 0, self.nodeid.partition("::")[2]

    def repr_failure(self, excinfo: Any, style: Any = None) -> Any:
        return super().repr_failure(excinfo, "value")


class WholeScript(Item):

    def __init__(self, *, entry: suites.Entry | None, **arguments: Any) -> None:
        super().__init__(**arguments)
        self.entry = entry

    def runtest(self) -> None:
        if not self.entry:
            pytest.fail(NO_ENTRY)
        code, output = run(self.entry.command, self, self.entry)
        if code == skips.SKIP_RETURN_CODE:
            pytest.skip(output)
        if code != 0:
            pytest.fail(f"{self.name} exited with {code}:\n{output}")


class Case(Item):

    def runtest(self) -> None:
        assert isinstance(self.parent, CaseClass)
        code, output, results = self.parent.results
        self.add_report_section("call", "stdout", output)
        outcome, text = results.get(f"{self.parent.name}.{self.name}", (None, ""))
        if outcome == "failed":
            pytest.fail(text)
        if code == skips.SKIP_RETURN_CODE:
            pytest.skip(f"{self.nodeid}: {text or output}")
        has_failed_case = any(result[0] == "failed" for result in results.values())
        if outcome is None or (code != 0 and not has_failed_case):
            pytest.fail(f"{self.path.name} exited with {code}; this case has no valid result")
        if outcome == "skipped":
            pytest.skip(f"{self.nodeid}: {text}")


class CaseClass(pytest.Collector):

    def __init__(self, *, methods: list[str], entry: suites.Entry | None, **arguments: Any) -> None:
        super().__init__(**arguments)
        self.methods, self.entry = methods, entry

    def collect(self) -> list[Case]:
        return [Case.from_parent(self, name=method) for method in self.methods]

    @functools.cached_property
    def results(self) -> tuple[int, str, dict[str, list[str]]]:
        names = [f"{self.name}.{item.name}" for item in self.session.items if item.parent is self]
        with tempfile.NamedTemporaryFile("r") as file:
            code, output = run([sys.executable, "-B", "-W", "ignore", str(self.path), *names],
                               self, self.entry, TROUPE_RESULT_FILE=file.name)
            return code, output, json.loads(file.read() or "{}")


class Script(pytest.File):

    def collect(self) -> Iterator[pytest.Item | pytest.Collector]:
        entries = suites.entries_of(self.path.resolve())
        if check := suites.check_of(self.path):
            if self.session.isinitpath(self.path):
                raise self.CollectError(f"{self.path.name} runs only in ./dev check {check}")
        elif suites.has_cases(self.path) and self.path.name != "run_all.py":
            yield from self.collect_classes(entries[0] if entries else None)
        elif entries:
            for entry in entries:
                yield WholeScript.from_parent(self, name=entry.name, entry=entry)
        else:
            yield WholeScript.from_parent(self, name=self.path.stem, entry=None)

    def collect_classes(self, entry: suites.Entry | None) -> Iterator[CaseClass]:
        try:
            cases = selection.list_cases(self.path, environment_of(entry))
        except ImportError as error:
            raise self.CollectError(f"{error}{'' if entry else NO_ENTRY}") from error
        if not cases:
            raise self.CollectError(f"{self.path} has no test case")
        for argument in self.config.args:
            path, *names = argument.split("::")
            if pathlib.Path(path).resolve() == self.path.resolve():
                if hint := selection.explain_empty_choice(cases, ".".join(names)):
                    raise self.CollectError(hint)
        classes: dict[str, list[str]] = {}
        for name, releases in cases.items():
            if selection.applies(releases):
                owner, method = name.split(".")
                classes.setdefault(owner, []).append(method)
        for owner, methods in classes.items():
            yield CaseClass.from_parent(self, name=owner, methods=methods, entry=entry)


def pytest_pycollect_makemodule(module_path: pathlib.Path,
                                parent: pytest.Collector) -> Script | None:
    if module_path.name == "__init__.py":
        return None
    script: Script = Script.from_parent(parent, path=module_path)
    return script
