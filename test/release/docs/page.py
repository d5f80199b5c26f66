"""Reads the marked examples of a Markdown page. CONTRIBUTING.md describes the markers."""

import itertools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import PurePosixPath

MARKER = re.compile(r"\s*<!--\s*test:\s*(.*?)\s*-->\s*")
FENCE = re.compile(r"(\s*)(`{3,})(\S*)\s*")
PROGRAM_LANGUAGES = ("sh", "bash", "python")


class ExampleError(Exception):
    """An example is malformed or has failed."""

    def __init__(self, line: int, message: str) -> None:
        super().__init__(message)
        self.line = line


@dataclass
class Example:
    line: int  # The line of the marker, counted from 1.
    action: str  # run, background, file, server or output.
    file_name: str = ""
    language: str = ""
    text: str = ""
    expected: list[str] = field(default_factory=list)  # From the `output` block that follows.


def _read_block(lines: Iterator[tuple[int, str]], start: int, indent: str, ticks: str) -> str:
    text = ""
    for _, line in lines:
        if line.strip() == ticks:
            return text
        text += line.removeprefix(indent) + "\n"
    raise ExampleError(start, "the fenced block is not closed")


def _read_table(lines: Iterator[tuple[int, str]], start: int) -> str:
    """Returns the code spans of the table's last column, one on each line."""
    commands = []
    for _, row in itertools.takewhile(lambda line: line[1].startswith("|"), lines):
        commands += re.findall(r"`([^`]+)`", row.rstrip("| ").rpartition("|")[2])
    if not commands:
        raise ExampleError(start, "a table with commands must start on the next line")
    return "\n".join([*commands, ""])


def _read_marker(line: int, text: str) -> Example:
    match text.split():
        case [("run" | "background" | "server" | "output" | "table") as action]:
            return Example(line, action)
        case ["file", name] if not name.startswith("/") and ".." not in PurePosixPath(name).parts:
            return Example(line, "file", name)
    raise ExampleError(line, f"invalid marker '{text}'; write run, background, output, server, "
                             "table, or file with a name inside the scratch directory")


def _marked_blocks(page: str) -> Iterator[Example]:
    """Yields each marker with its block. Markers inside fenced blocks are plain text."""
    lines = enumerate([*page.splitlines(), ""], 1)
    pending: Example | None = None
    for number, line in lines:
        if fence := FENCE.fullmatch(line):
            text = _read_block(lines, number, fence[1], fence[2])
            if pending:
                pending.language, pending.text = fence[3], text
                yield pending
            pending = None
        elif pending:
            raise ExampleError(pending.line, "a fenced block must start on the next line")
        elif marker := MARKER.fullmatch(line):
            pending = _read_marker(number, marker[1])
            if pending.action == "server":
                yield pending
                pending = None
            elif pending.action == "table":
                yield Example(number, "run", language="sh", text=_read_table(lines, number))
                pending = None


def read_examples(page: str) -> list[Example]:
    """Returns the examples in page order, each with its expected output."""
    examples: list[Example] = []
    for block in _marked_blocks(page):
        if block.action in ("run", "background") and block.language not in PROGRAM_LANGUAGES:
            raise ExampleError(block.line, f"cannot run a '{block.language}' block; "
                                           "only sh and python blocks run")
        if block.action != "output":
            examples.append(block)
        elif examples and examples[-1].action in ("run", "background"):
            examples[-1].expected += [line for line in block.text.splitlines()
                                      if line.strip() not in ("", "...")]
        else:
            raise ExampleError(block.line, "an output block must follow a run or background block")
    return examples


def first_missing(expected: list[str], output: str) -> str | None:
    """Returns the first expected line that `output` lacks. The lines must appear in order.

    A line matches as a whole. `...` matches any text, and the amount of white space is ignored.
    """
    remaining = (" ".join(line.split()) for line in output.splitlines())
    for line in expected:
        pattern = ".*".join(re.escape(part) for part in " ".join(line.split()).split("..."))
        if not any(re.fullmatch(pattern, candidate) for candidate in remaining):
            return line
    return None
