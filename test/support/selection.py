"""Decides which cases of a suite apply, and lists them."""

import importlib
import json
import os
import pathlib
import subprocess
import sys
import unittest
from collections.abc import Iterator, Mapping

TEST_FOLDER = pathlib.Path(__file__).resolve().parents[1]


def cases_of(suite: unittest.TestSuite) -> Iterator[unittest.TestCase]:
    for test in suite:
        yield from cases_of(test) if isinstance(test, unittest.TestSuite) else [test]


def name_of(case: unittest.TestCase) -> str:
    """Returns Class.method."""
    return ".".join(case.id().split(".")[-2:])


def releases_of(case: unittest.TestCase) -> list[str]:
    """Returns the arguments of the method's `upgrades_from`, or else of the class's."""
    method = getattr(case, case.id().rpartition(".")[2], None)
    return list(getattr(method, "upgrades_from", getattr(case, "upgrades_from", ())))


def applies(releases: list[str]) -> bool:
    """Whether a case needs no earlier release, or the environment names one that it accepts."""
    return not releases or (bool(os.environ.get("TROUPE_PREVIOUS_PROGRAM"))
                            and os.environ.get("TROUPE_PREVIOUS_RELEASE") in releases)


def explain_empty_choice(cases: Mapping[str, list[str]], choice: str) -> str | None:
    """Returns an error if a class, a Class.method or "" (all) has cases, but none that applies."""
    chosen = {name: releases for name, releases in cases.items()
              if choice in ("", name, name.partition(".")[0])}
    if not chosen or any(map(applies, chosen.values())):
        return None
    name, releases = next(iter(chosen.items()))
    return (f"{name} needs the program of release {' or '.join(releases)}; "
            f"run ./dev check upgrade {releases[-1]}")


def list_cases(script: pathlib.Path, environment: Mapping[str, str]) -> dict[str, list[str]]:
    """Maps each Class.method to its releases. Another process imports the script."""
    done = subprocess.run([sys.executable, "-B", "-m", "support.selection", script],
                          cwd=script.parent, env=environment, capture_output=True, text=True,
                          check=False)
    if done.returncode != 0:
        raise ImportError(f"cannot import {script}:\n{done.stdout}{done.stderr}")
    return dict(json.loads(done.stdout.splitlines()[-1]))


def _print_cases(script: pathlib.Path) -> None:
    suite = unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(script.stem))
    print(json.dumps({name_of(case): releases_of(case) for case in cases_of(suite)}))


if __name__ == "__main__":
    _print_cases(pathlib.Path(sys.argv.pop()))
