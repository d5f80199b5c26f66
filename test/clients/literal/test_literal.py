#!/usr/bin/python3
"""Every option of a command and every key of a job file takes effect as written, or is refused."""

import collections
import functools
import importlib
import json
import pathlib
import re
import tempfile
import unittest

from frame import JobKey
from support import servers
from support.case import main
from support.command_reference import commands
from support.commands import CommandCase
from support.secure import run_troupe

FOLDER = pathlib.Path(__file__).resolve().parent
TABLES = {file.stem.removeprefix("rows_"): importlib.import_module(file.stem).ROWS
          for file in sorted(FOLDER.glob("rows_*.py"))}
ROWS = [row for table in TABLES.values() for row in table]

# A test uses an option with a command if the command's name is among this many words before it.
MAX_DISTANCE = 25
# Each of these jobs has an unknown key in one kind of object, so the error lists the valid ones.
JOB_OBJECTS = {
    "": {"xyzzy": 1},
    "on_failure.": {"on_failure": {"xyzzy": 1}},
    "task.": {"tasks": [{"name": "work", "xyzzy": 1}]},
    "task.errors.": {"tasks": [{"name": "work", "errors": [{"xyzzy": 1}]}]},
}


class Rows(CommandCase):
    """Has a test for each table, such as test_builtin for rows_builtin.py."""

    def check_rows(self, rows):
        for row in rows:
            with self.subTest(str(row)):
                row.check(self)


for subject, table in TABLES.items():
    setattr(Rows, f"test_{subject}", lambda self, rows=table: self.check_rows(rows))


@functools.cache
def other_tests():
    """Returns the text of each test source outside this folder."""
    folders = [servers.ROOT / "test", *servers.ROOT.glob("plugins/*/test")]
    return [file.read_text(errors="replace") for folder in folders for file in folder.rglob("*")
            if file.suffix in (".py", ".cpp", ".hpp") and file.parent != FOLDER]


def option_uses():
    """Maps each option to its uses: the words close before it, and all words of the same file."""
    uses = collections.defaultdict(list)
    for text in other_tests():
        words = re.findall(r"(?<![\w-])-{0,2}[A-Za-z][\w-]*", text)
        all_words = set(words)
        for index, word in enumerate(words):
            if word.startswith("-"):
                uses[word].append((words[max(0, index - MAX_DISTANCE):index], all_words))
    for row in ROWS:
        if not isinstance(row, JobKey):
            words, options = row.uses()
            for option in options:
                uses[option].append((words, words))
    return uses


def own_options():
    """Yields a command's words and an option's label. A subcommand repeats its parent's options."""
    options = {tuple(command.words): command.options for command in commands()}
    for words, labels in options.items():
        for label in labels:
            if label not in options.get(words[:-1], ()):
                yield words, label


def job_keys():
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder, "job.yaml")
        for prefix, keys in JOB_OBJECTS.items():
            file.write_text(json.dumps({"name": "etl", "tasks": [{"name": "work"}], **keys}))
            done = run_troupe("check", file, code=None)
            valid, = re.findall(r"the valid fields are (.*)", done.stdout + done.stderr)
            yield from (prefix + key for key in re.split(", | and ", valid))


class Completeness(unittest.TestCase):

    def expect_none(self, missing_rows):
        if missing_rows:
            self.fail(f"no test uses these; complete the rows, and add them to a file rows_*.py in "
                      f"{FOLDER} (frame.py explains them):\n" + "\n".join(missing_rows))

    def test_each_option_has_a_test(self):
        uses = option_uses()
        self.expect_none([
            f'    Effect("{" ".join(words)} [{label.split(",")[-1]}]", "PATTERN"),'
            for words, label in own_options()
            if not any(words[-1] in near and all(word in in_file for word in words)
                       for spelling in label.split()[0].split(",")
                       for near, in_file in uses[spelling])])

    def test_each_job_key_has_a_test(self):
        texts = [text for text in other_tests() if "tasks" in text]
        texts += [json.dumps(row.keys) if isinstance(row, JobKey) else str(vars(row))
                  for row in ROWS]
        used = set(re.findall(r'\b(\w+)\\?"?(?:: |=)', "\n".join(texts)))
        self.expect_none([f'    JobKey({{"{key}": VALUE}}, "PATTERN", partner={{}}),'
                          for key in job_keys() if key.split(".")[-1] not in used])


if __name__ == "__main__":
    main()
