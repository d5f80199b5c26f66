"""Finds out what runs a test script: entries of ctest, or a slow check of ./dev."""

import functools
import json
import pathlib
import re
import subprocess
from dataclasses import dataclass

from .selection import TEST_FOLDER

BUILD = TEST_FOLDER.parent / "build" / "release"
# These scripts need what their check downloads or packages, so ctest has no entry for them.
_CHECKS = {
    "conformance/applications/*": "applications",
    "release/compat/test_older_peer.py": "upgrade 0.7.0",
    "release/docs/test_disaster_systemd.py": "disaster",
    "release/docs/test_service_accounts.py": "disaster",
    "release/kubernetes/test_chart_life_cycle.py": "chart",
    "release/kubernetes/test_chart_objects.py": "chart-objects",
    "release/package/test_archive.py": "archive",
    "release/package/test_arm64.py": "arm64",
}
_HARNESS_MAIN = re.compile(r"^from support\.(case|skips) import .*\bmain\b|\bskips\.main\(", re.M)


@dataclass(frozen=True)
class Entry:
    name: str
    command: list[str]
    environment: dict[str, str]


@functools.cache
def _entries(build: pathlib.Path) -> list[Entry]:
    if not (build / "CTestTestfile.cmake").exists():
        return []
    listing = subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=build)
    entries = []
    for test in json.loads(listing)["tests"]:
        properties = {each["name"]: each["value"] for each in test.get("properties", [])}
        variables = dict(text.split("=", 1) for text in properties.get("ENVIRONMENT", []))
        entries.append(Entry(test["name"], test.get("command", []), variables))
    return entries


def entries_of(script: pathlib.Path, build: pathlib.Path = BUILD) -> list[Entry]:
    """Returns the entries that run the script, or else those that run its whole folder."""
    for path in (script, script.with_name("run_all.py")):
        if found := [entry for entry in _entries(build)
                     if any(word.endswith(path.name) and pathlib.Path(word).resolve() == path
                            for word in entry.command)]:
            return found
    return []


def check_of(script: pathlib.Path) -> str | None:
    return next((check for pattern, check in _CHECKS.items() if script.match(pattern)), None)


def has_cases(script: pathlib.Path) -> bool:
    """Whether the script uses the harness's `main`, and all its arguments select cases."""
    text = script.read_text()
    return "sys.argv.pop" not in text and bool(_HARNESS_MAIN.search(text))


def scripts() -> list[pathlib.Path]:
    return sorted(path for pattern in ("test_*.py", "*_test.py")
                  for path in TEST_FOLDER.rglob(pattern)
                  if not path.is_relative_to(TEST_FOLDER / "frozen"))
