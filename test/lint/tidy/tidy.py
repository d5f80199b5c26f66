#!/usr/bin/env python3
"""Checks the rules of the house: usage: tidy.py ROOT. Prints each violation with its place."""

import re
import sys

from caf_adapter import check_caf_internals
from decision_layers import check_decision_layers
from essential_suites import check_essential_suites
from include_cycles import check_include_cycles
from inline_objects import check_inline_objects
from layering import check_layering
from links import check_links
from locales import check_locale
from private_names import check_private_names
from recipe_names import check_recipe_names
from runtime_layers import check_runtime_layers
from scheduler_client import check_scheduler_client
from source_tree import read_tree
from text_helpers import check_text_helpers

MAX_FILE_LINES = 500
MAX_LINE_COLUMNS = 100
LIMITED_SUFFIXES = {".cpp", ".hpp", ".h", ".py", ".sh", ".cmake", ".ts", ".go", ".java"}
GENERATED = re.compile(r"Code generated .* DO NOT EDIT\.")  # In a file's first line.

# These two files spell out what they forbid.
OWN_FILES = {"test/lint/tidy/tidy.py", "test/lint/tidy/tidy_test.py"}

# test/ has at most twelve folders; test/README.md says what belongs in each.
TEST_FOLDERS = {"bench", "clients", "conformance", "frozen", "fuzz", "lint", "recipes", "release",
                "server", "simulation", "support", "unit"}

PAST_BUGS = "test/unit/README.md"

SLEEP = re.compile(
    r"\b(sleep_for|sleep_until|usleep|nanosleep)\b"
    r"|\b(time|asyncio|Thread|TimeUnit\.\w+)\.[sS]leep\b|(^|[;&|({]|\bdo)\s*sleep[ (]"
)
# A helper that waits for a condition needs one sleep; it says so on the same line.
POLLING_MARK = re.compile(r"(//|#) polling\b")

FORBIDDEN_CODE = (
    (re.compile(r"\bdlclose\b"), "plugins are never unloaded: no dlclose"),
    (re.compile(r"\bdelayed_(anon_)?send\b"), "timers are the reactor's: no delayed_send"),
    (re.compile(r"\bevalLast\b"), "evalLast is last-in-first-out and starves the loop"),
    (re.compile(r"\bcatch\s*\([^)]*\)\s*\{\s*\}"), "a swallowed exception"),
)
FORBIDDEN_TEXT = (
    (re.compile(r"\b(TODO|FIXME|XXX)\b(?!\([a-z-]+\):)"),
     "write TODO(kind): with a kind, such as TODO(ensemble):"),
    (re.compile(r"/(home|Users)/\w"), "a path of somebody's own machine"),
    (re.compile(r"^(<{7}|>{7}) "), "a merge that was not finished"),
)


def check_length(file):
    if file.lines and GENERATED.search(file.lines[0]):
        return
    if file.suffix in LIMITED_SUFFIXES or file.path == "dev":
        if len(file.lines) > MAX_FILE_LINES:
            yield MAX_FILE_LINES + 1, f"{len(file.lines)} lines; at most {MAX_FILE_LINES}"


def check_width(file):
    if file.is_cpp:
        for number, line in enumerate(file.lines, 1):
            if len(line) > MAX_LINE_COLUMNS:
                yield number, f"{len(line)} columns; at most {MAX_LINE_COLUMNS}"


def check_tabs(file):
    if file.path.startswith("test/unit/golden/"):  # wrong input is their purpose
        return
    if file.suffix == ".go":  # gofmt wants them
        return
    for number, line in enumerate(file.lines, 1):
        if "\t" in line:
            yield number, "a tab"


def check_pragma_once(file):
    if file.suffix in {".hpp", ".h"} and "#pragma once" not in file.lines:
        yield 1, "a header without #pragma once"


def check_sleeps(file):
    if not file.is_test or file.path in OWN_FILES or file.suffix in {".md", ".service"}:
        return
    for number, (code, line) in enumerate(zip(file.code, file.lines), 1):
        if SLEEP.search(code) and not POLLING_MARK.search(line):
            yield number, "a fixed sleep in a test; wait for a condition instead"


def check_code(file):
    if not file.is_cpp:
        return
    # The whole text at once, because a catch block spans lines.
    code = "\n".join(file.code)
    for pattern, message in FORBIDDEN_CODE:
        for match in pattern.finditer(code):
            yield code.count("\n", 0, match.start()) + 1, message


def check_words(file):
    if file.path in OWN_FILES:
        return
    for number, line in enumerate(file.lines, 1):
        for pattern, message in FORBIDDEN_TEXT:
            if pattern.search(line):
                yield number, message


def check_test_folder(file):
    if file.is_test and len(file.parts) > 2 and file.parts[1] not in TEST_FOLDERS:
        yield 1, (f"test/{file.parts[1]} is not one of the twelve test folders; move the file to "
                  "the folder of its subject (test/README.md)")


FILE_RULES = {
    "layering": check_layering,
    "runtime-layers": check_runtime_layers,
    "decision-layers": check_decision_layers,
    "scheduler-client": check_scheduler_client,
    "private-names": check_private_names,
    "inline-objects": check_inline_objects,
    "caf-adapter": check_caf_internals,
    "locale": check_locale,
    "text": check_text_helpers,
    "length": check_length,
    "width": check_width,
    "tabs": check_tabs,
    "pragma-once": check_pragma_once,
    "sleeps": check_sleeps,
    "code": check_code,
    "words": check_words,
    "test-folders": check_test_folder,
}


def check_configs(files):
    """Every ready composition is started by a test, so some test names it."""
    tests = "\n".join(file.text for file in files
                      if file.is_test and not file.path.startswith("test/lint/tidy/"))
    for file in files:
        if file.parts[0] == "configs" and file.suffix == ".yaml" and file.parts[-1] not in tests:
            yield file, 1, "no test mentions this configuration"


def test_names(file):
    """The names of the test cases in a C++ file, as they come out of the compiler."""
    for match in re.finditer(r'\bTEST_CASE\(\s*((?:"(?:\\.|[^"\\])*"\s*)+)', file.text):
        yield "".join(re.findall(r'"((?:\\.|[^"\\])*)"', match.group(1)))


def check_past_bugs(files):
    """Every issue in the list of ZooKeeper's bugs has tests that exist, one of them with its number."""
    lists = [file for file in files if file.path == PAST_BUGS]
    tests = {name for file in files if file.is_test and file.is_cpp
             for name in test_names(file)} if lists else set()
    for file in lists:
        for number, line in enumerate(file.lines, 1):
            cells = [cell.strip() for cell in line.strip("|").split("|")]
            if not re.match(r"[0-9]", cells[0]):
                continue
            named = re.findall(r"`([^`]+)`", cells[3]) if len(cells) == 4 else []
            yield from ((file, number, f"no test is named '{name}'")
                        for name in named if name not in tests)
            yield from ((file, number, f"its tests do not name ZOOKEEPER-{issue}")
                        for issue in cells[0].split(", ")
                        if not re.search(rf"ZOOKEEPER-(?:[0-9]+, )*{issue}\b", " ".join(named))
                        and "(no test:" not in line)


def check_schema_names(files):
    """Types of all schemas with one namespace of C++ have different names: they meet in one program."""
    seen = {}
    for file in files:
        if file.suffix != ".capnp":
            continue
        space = re.search(r'\$Cxx\.namespace\("([^"]+)"\)', file.text)
        for number, line in enumerate(file.lines, 1):
            # Those that begin a line: what is nested has its parent's name.
            named = re.match(r"(?:struct|enum|interface)\s+(\w+)", line)
            if named is None or space is None:
                continue
            name = f"{space.group(1)}::{named.group(1)}"
            if name in seen:
                yield file, number, f"{seen[name]} has a type {name}, too"
            seen.setdefault(name, file.path)


TREE_RULES = {
    "configs": check_configs,
    "essential-suites": check_essential_suites,
    "include-cycles": check_include_cycles,
    "past-bugs": check_past_bugs,
    "links": check_links,
    "schema-names": check_schema_names,
    "recipe-names": check_recipe_names,
}


def check(files):
    """Returns (path, line, rule, message) for every violation, in the order of the files."""
    found = [
        (file.path, line, name, message)
        for file in files
        for name, rule in FILE_RULES.items()
        for line, message in rule(file)
    ]
    found += [
        (file.path, line, name, message)
        for name, rule in TREE_RULES.items()
        for file, line, message in rule(files)
    ]
    return found


def main(arguments):
    if len(arguments) != 2:
        print("usage: tidy.py ROOT", file=sys.stderr)
        return 2
    files = read_tree(arguments[1])
    if not files:
        print(f"tidy: no source files below {arguments[1]}", file=sys.stderr)
        return 2
    found = check(files)
    for path, line, rule, message in found:
        print(f"{path}:{line}: {rule}: {message}")
    print(f"tidy: {len(files)} files, {len(found)} violations")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv))
