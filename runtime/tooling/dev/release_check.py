#!/usr/bin/env python3
"""`./dev check release`: runs the checks that CI leaves out, one after another.

Each result is kept in build/release-check with its commit and its log. A later call runs only the
parts that have not passed, and of the longest suites only the tests that failed. A pass counts
while the project's version is the same and its commit is in the history of HEAD; the table shows
how many commits have followed it.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path


@dataclass(frozen=True)
class Part:
    arguments: tuple[str, ...]  # of ./dev
    environment: Mapping[str, str] = field(default_factory=dict)
    repeat: tuple[str, ...] = ()  # A command that takes a pattern of ctest's names.
    further: tuple[tuple[str, ...], ...] = ()  # More commands, which also run after a failure.

    @property
    def commands(self) -> list[tuple[str, ...]]:
        return [self.arguments, *self.further]


IN_DEBIAN_13 = ("in-debian", "13", "./dev")
# The parts that need no second build come first.
PARTS = {
    "long-tests": Part(("check", "long"), repeat=("check", "long")),
    "previous-tests": Part(("check", "previous-tests"), repeat=("check", "previous-tests")),
    "io-threads": Part(("check", "io-threads"), repeat=("check", "io-threads")),
    "history": Part(("check", "history")),
    "seeds": Part(("check", "seeds"), {"TROUPE_SEEDS": "1000"}, repeat=("check", "seeds")),
    "applications": Part(("check", "applications")),
    "archive": Part(("check", "archive")),
    "disaster": Part(("check", "disaster")),
    "chart-objects": Part(("check", "chart-objects")),
    "chart": Part(("check", "chart")),
    "upgrade": Part(("check", "upgrade")),
    "older-peer": Part(("check", "upgrade", "0.7.0")),
    "subproject": Part(("check", "subproject")),
    "arm64": Part(("check", "arm64")),
    "fuzz": Part(("check", "fuzz", "20")),
    "gcc": Part(("check", "gcc"), repeat=("check", "gcc")),
    "caf": Part(("check", "caf"), repeat=("check", "caf")),
    "sanitizers": Part(("check", "sanitizers"), repeat=("check", "sanitizers")),
    "threads": Part(("check", "threads"), repeat=("check", "threads")),
    "debian-13": Part((*IN_DEBIAN_13, "test", "--all"), repeat=(*IN_DEBIAN_13, "check", "long"),
                      further=((*IN_DEBIAN_13, "test", "--integration"), (*IN_DEBIAN_13, "lint"))),
}


@dataclass(frozen=True)
class Result:
    passed: bool
    version: str
    commit: str
    modified: bool  # The work tree had uncommitted changes, or HEAD moved during the run.
    seconds: int
    failed_tests: Sequence[str] = ()  # The next run repeats only these.
    repeated: int = 0  # So many tests failed at `commit`, and ran again later.


def ctest_summary(log: str) -> tuple[int, list[str]]:
    """Returns how many tests ran, and the names of those that failed."""
    total = re.findall(r"^\d+% tests passed\b.* out of (\d+)$", log, re.MULTILINE)
    failures = log.partition("\nThe following tests FAILED:\n")[2]
    return (int(total[-1]) if total else 0,
            re.findall(r"^\t *\d+ - (.*) \([\w ]+\)[\w ]*$", failures, re.MULTILINE))


def only_tests_failed(log: str) -> bool:
    """The closing report of ./dev also counts other steps, such as the build."""
    counts = re.findall(r"^\d+ passed, (\d+) failed, \d+ skipped$", log, re.MULTILINE)
    return bool(counts) and 0 < int(counts[-1]) == len(ctest_summary(log)[1])


def ctest_pattern(names: Sequence[str]) -> str:
    return "|".join(f"^{re.escape(name)}$" for name in names)


class Checkout:
    """A work tree of the project, and the results that are kept in it."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.folder = root / "build" / "release-check"

    def git(self, *arguments: str) -> str | None:
        done = subprocess.run(["git", *arguments], cwd=self.root, capture_output=True, text=True,
                              check=False)
        return done.stdout.strip() if done.returncode == 0 else None

    def version(self) -> str:
        project = re.search(r"^project\(troupe VERSION (\S+)",
                            (self.root / "CMakeLists.txt").read_text("utf-8"), re.MULTILINE)
        return project[1] if project else ""

    def log(self, name: str) -> Path:
        return self.folder / f"{name}.log"

    def result(self, name: str) -> Result | None:
        """Returns the last result of a part, unless it belongs to another release or branch."""
        try:
            result = Result(**json.loads((self.folder / f"{name}.json").read_text("utf-8")))
        except (OSError, ValueError, TypeError):
            return None
        in_history = self.git("merge-base", "--is-ancestor", result.commit, "HEAD") is not None
        return result if in_history and result.version == self.version() else None

    def call_dev(self, name: str, arguments: Sequence[str]) -> tuple[bool, str]:
        """Appends to the part's log. Returns whether the command passed, and its output."""
        with self.log(name).open("ab") as log:
            start = log.tell()
            # With CI=true, a test that is skipped for a missing package fails.
            done = subprocess.run([self.root / "dev", *arguments], cwd=self.root, check=False,
                                  env={**os.environ, "CI": "true", **PARTS[name].environment},
                                  stdout=log, stderr=subprocess.STDOUT)
        return done.returncode == 0, self.log(name).read_bytes()[start:].decode("utf-8", "replace")

    def run(self, name: str) -> None:
        """Runs a part, or its failed tests. An interrupted run of a whole part has no result."""
        part, record = PARTS[name], self.folder / f"{name}.json"
        earlier = self.result(name)
        selected = earlier.failed_tests if earlier and not earlier.modified else ()
        self.folder.mkdir(parents=True, exist_ok=True)
        if not selected:
            record.unlink(missing_ok=True)
        commit, start = self.git("rev-parse", "HEAD") or "", time.monotonic()
        modified = bool(self.git("status", "--porcelain"))
        subject = f"the {len(selected)} failed tests of {name}" if selected else name
        print(f"release-check: running {subject}; the output is in {self.log(name)}", flush=True)
        commands = [(*part.repeat, ctest_pattern(selected))] if selected else part.commands
        self.log(name).write_bytes(b"")
        calls = [self.call_dev(name, command) for command in commands]
        modified = modified or self.git("rev-parse", "HEAD") != commit
        total = sum(ctest_summary(output)[0] for _, output in calls)
        failures = [output for passed, output in calls if not passed]
        failed = sorted({test for output in failures for test in ctest_summary(output)[1]})
        repeatable = failed if part.repeat and all(map(only_tests_failed, failures)) else ()
        result = Result(not failures, self.version(), commit, modified,
                        round(time.monotonic() - start), repeatable)
        if earlier and selected:
            if modified or total != len(selected):
                print("release-check: this run does not count, because it had uncommitted changes "
                      f"or did not run every test; to run all of {name}, delete {record}")
                return
            result = replace(result, commit=earlier.commit, repeated=earlier.repeated or total,
                             seconds=earlier.seconds + result.seconds)
        record.write_text(json.dumps(asdict(result)), "utf-8")

    def has_passed(self, name: str) -> bool:
        result = self.result(name)
        return result is not None and result.passed and not result.modified

    def row(self, name: str) -> list[str]:
        result = self.result(name)
        if result is None:
            return [name, "not run", "", "", ""]
        verdict = "passed" if result.passed else "FAILED"
        verdict += f", {result.repeated} repeated" if result.repeated else ""
        return [name, verdict + (" with uncommitted changes" if result.modified else ""),
                result.commit[:8], self.git("rev-list", "--count", f"{result.commit}..HEAD") or "",
                f"{result.seconds // 60}:{result.seconds % 60:02}"]


def table(rows: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows)


def main(root: Path, arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(
        prog="./dev check release", formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Runs the parts that have not passed yet, or the named parts, and prints the\n"
        "results of all. The exit code is 0 once every part has passed on committed code.",
        epilog="parts:\n" + table([[f"  {name}", " ".join(
            [*(f"{key}={value}" for key, value in part.environment.items()), "./dev",
             *command])] for name, part in PARTS.items() for command in part.commands]))
    parser.add_argument("parts", nargs="*", metavar="PART", help="run it, even if it has passed")
    parser.add_argument("--table", action="store_true", help="only print the results")
    options = parser.parse_args(arguments)
    for name in options.parts:
        if name not in PARTS:
            parser.error(f"there is no part {name}; there are {', '.join(PARTS)}")
    checkout = Checkout(root)
    if checkout.git("rev-parse", "HEAD") is None:
        parser.error(f"{root} is not a git checkout; each result needs its commit")
    pending = options.parts or [name for name in PARTS if not checkout.has_passed(name)]
    try:
        for name in [] if options.table else pending:
            checkout.run(name)
    except KeyboardInterrupt:
        print("release-check: interrupted; run it again to continue")
    print(table([["part", "result", "commit", "commits since", "minutes"],
                 *map(checkout.row, PARTS)]))
    return 0 if all(map(checkout.has_passed, PARTS)) else 1


if __name__ == "__main__":
    sys.exit(main(Path(__file__).resolve().parents[3], sys.argv[1:]))
