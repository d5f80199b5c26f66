#!/usr/bin/python3
"""Checks out a release, and registers its process tests with ctest to run the new program.

The scripts, the harness, the client libraries, the deployment files and the manual are the
release's. Each suite takes its name, tier, timeout and environment from the build's entry for the
same script, because C++ clients and plugins must be compiled for each release.
Prints the CMake targets that the suites need.
"""

import argparse
import functools
import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import differences
from support import selection, suites

ROOT = selection.TEST_FOLDER.parent
FAILED_WAIT_S = 60  # An expected failure can be a wait that runs into its limit.
# A suite is left out if its subject is not the program. The keys match the start of its name.
LEFT_OUT = {
    "lint:|tidy|bench:|docs:runner": "test the release's linters and test tools",
    "cmake:|package:|docs:reference": "test the release's build, packages and generated files",
    "install:|embedded:|compat:installed_api": "test C++ programs that are built with the SDK",
    "compat:feature_level": "set max_level below 8 in every case",
}
# The build has no suite for these scripts of the release, because their programs are deleted.
WITHOUT_PROGRAM = ("test/release/embedded/test_carts.py", "test/release/embedded/test_released.py")


@dataclass(frozen=True)
class Suite:
    name: str
    script: Path  # In the release's checkout.
    arguments: list[str]
    environment: dict[str, str]
    properties: dict[str, Any]


def check_out(commit: str, checkout: Path, build: Path) -> None:
    """Makes a clone, because some suites read the git history."""
    shutil.rmtree(checkout, ignore_errors=True)
    subprocess.run(["git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, checkout],
                   check=True)
    subprocess.run(["git", "-C", checkout, "checkout", "--quiet", "--detach", commit], check=True)
    (checkout / "build").mkdir()
    (checkout / "build" / "release").symlink_to(build)


def registered_suites(build: Path, checkout: Path) -> Iterator[Suite]:
    """Yields the build's process suites whose script the release has."""
    listing = subprocess.check_output(["ctest", "--show-only=json-v1", "-L", "^process$"],
                                      cwd=build)
    for test in json.loads(listing)["tests"]:
        properties = {item["name"]: item["value"] for item in test["properties"]}
        environment = dict(item.split("=", 1) for item in properties.pop("ENVIRONMENT"))
        path, *arguments = test["command"][3:]  # After `python3 -W ignore`.
        script = checkout / Path(path).resolve().relative_to(ROOT)
        if not script.exists():
            continue
        suite = Suite(test["name"], script, arguments, environment, properties)
        if script.name != "run_page.py":
            yield suite
        elif suite.name == "docs:README.md":
            yield from (replace(suite, name=f"docs:{page.relative_to(checkout)}",
                                arguments=[str(page)]) for page in pages(checkout))


@functools.cache
def pages(checkout: Path) -> list[Path]:
    """Returns the pages with examples, except those that have a script of their own."""
    scripts = checkout / "test/release/docs"
    return [page for page in (checkout / "README.md", *sorted(checkout.glob("docs/*/*.md")))
            if re.search(r"^ *<!-- *test:", page.read_text("utf-8"), re.MULTILINE)
            and not (scripts / f"test_{page.stem.replace('-', '_')}.py").exists()]


def scripts_of(suite: Suite) -> list[Path]:
    whole_folder = suite.script.name == "run_all.py"
    return sorted(suite.script.parent.glob("test_*.py")) if whole_folder else [suite.script]


@functools.cache
def cases_of(script: Path, checkout: Path) -> list[str]:
    """Returns each Class.method, as the release's harness finds them."""
    code = "import runpy, sys; runpy.run_path(sys.argv.pop(1), run_name='__main__')"
    output = subprocess.check_output(
        [sys.executable, "-B", "-c", code, selection.__file__, script], cwd=script.parent,
        env=os.environ | {"PYTHONPATH": str(checkout / "test")})
    return list(json.loads(output.splitlines()[-1]))


def without_new_cases(suite: Suite, checkout: Path) -> Suite | None:
    """Removes the names that the release lacks from a SPLIT. Returns None if no case remains."""
    for variable, wanted in (("TROUPE_ONLY_CASES", True), ("TROUPE_EXCEPT_CASES", False)):
        if variable in suite.environment:
            cases = [case for script in scripts_of(suite) for case in cases_of(script, checkout)]
            names = [name for name in suite.environment[variable].split()
                     if any(f".{name}." in f".{case}." for case in cases)]
            if wanted and not names:
                return None
            return replace(suite, environment=suite.environment | {variable: " ".join(names)})
    return suite


def ctest_entry(suite: Suite, checkout: Path) -> str:
    def quoted(*values: object) -> str:
        return " ".join(f"[=[{';'.join(value) if isinstance(value, list) else value}]=]"
                        for value in values)

    # Colours depend on the caller's terminal, so the list of differences cannot name them.
    environment = suite.environment | {"PYTHONPATH": checkout / "test", "TROUPE_SUITE": suite.name,
                                       "NO_COLOR": "1"}
    failures = sum(len(row.places) for row in differences.read(differences.FILE)
                   if checkout / row.script in scripts_of(suite))
    properties = suite.properties | {
        "TIMEOUT": suite.properties["TIMEOUT"] + failures * FAILED_WAIT_S,
        "WORKING_DIRECTORY": suite.script.parent,
        "ENVIRONMENT": [f"{name}={value}" for name, value in environment.items()]}
    command = quoted(sys.executable, "-W", "ignore", differences.FILE.with_name("run_suite.py"),
                     differences.FILE, checkout, suite.script, *suite.arguments)
    return (f"add_test({quoted(suite.name)} {command})\n"
            f"set_tests_properties({quoted(suite.name)} PROPERTIES "
            f"{' '.join(quoted(*item) for item in properties.items())})\n")


def report_left_out(known: list[Suite], checkout: Path) -> None:
    """Fails if a script of the release has no suite and no reason to lack one."""
    for pattern, reason in LEFT_OUT.items():
        names = [suite.name for suite in known if re.match(pattern, suite.name)]
        print(f"left out, because they {reason}:", *names, file=sys.stderr)
    covered = {script for suite in known for script in scripts_of(suite)}
    for script in sorted(set(checkout.glob("test/**/test_*.py")) - covered):
        path = script.relative_to(checkout)
        if path.is_relative_to("test/frozen"):
            continue
        if str(path) in WITHOUT_PROGRAM:
            print(f"left out, because its program is deleted: {path}", file=sys.stderr)
            continue
        is_upgrade = script.match("compat/*upgrade*") or script.match("compat/test_mixed_*")
        check = "upgrade" if is_upgrade else suites.check_of(script)
        if check is None:
            sys.exit(f"the build has no suite for the release's {path}; register that script again")
        print(f"left out, because it needs ./dev check {check}: {path}", file=sys.stderr)


def check_differences(chosen: list[Suite], checkout: Path) -> None:
    scripts = {script for suite in chosen for script in scripts_of(suite)}
    for row in differences.read(differences.FILE):
        script = checkout / row.script
        if script in pages(checkout):
            continue
        if script not in scripts or not any(map(row.names, cases_of(script, checkout))):
            sys.exit(f"{differences.FILE}: no suite runs {row.case} of {row.script}; remove it")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit")
    parser.add_argument("build", type=Path, help="the configured build of the new program")
    parser.add_argument("folder", type=Path, help="gets the checkout and CTestTestfile.cmake")
    options = parser.parse_args()
    build, checkout = options.build.resolve(), options.folder.resolve() / "source"
    check_out(options.commit, checkout, build)
    known = list(registered_suites(build, checkout))
    report_left_out(known, checkout)
    chosen = [part for suite in known if not re.match("|".join(LEFT_OUT), suite.name)
              and (part := without_new_cases(suite, checkout))]
    check_differences(chosen, checkout)
    (options.folder / "CTestTestfile.cmake").write_text(
        "".join(ctest_entry(suite, checkout) for suite in chosen), "utf-8")
    print(*sorted({target for suite in chosen
                   for target in suite.environment["TROUPE_NEEDS"].split()}))


if __name__ == "__main__":
    main()
