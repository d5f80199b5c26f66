"""The kinds of rows in rows_*.py. Each row shows that an option takes effect, or is refused.

A line has the words after `troupe`, quoted as for a shell. Brackets mark the option under test, as
in `ls [-R] /app`. `$N` is a fresh name in each run. Patterns are regular expressions. No command
may block.
"""

import dataclasses
import itertools
import json
import re
import shlex
import subprocess

from support import servers
from support.commands import DEADLINE_S

MARKED = re.compile(r"(?<!\S)\[(-.*?)\](?!\S)")
NAMES = (f"n{number}" for number in itertools.count(1))
USAGE_ERROR = 2


@dataclasses.dataclass
class CommandRow:
    line: str
    pattern: str
    _: dataclasses.KW_ONLY
    before: list[str] = dataclasses.field(default_factory=list)  # Each line must succeed.
    files: dict[str, str] = dataclasses.field(default_factory=dict)
    stdin: str = ""

    def __str__(self):
        return self.line

    def uses(self):
        """Returns the line's words, and the options among them that the row tests."""
        marked = " ".join(MARKED.findall(self.line))
        return MARKED.sub("", self.line).split(), re.findall(r"(?<!\S)--?[\w-]+", marked)

    def run(self, case, *lines):
        """Returns the results of `lines`, and the pattern for them."""
        name = next(NAMES)

        def troupe(line):
            return subprocess.run(
                [servers.troupe_program(), *shlex.split(line.replace("$N", name))],
                input=self.stdin.replace("$N", name), capture_output=True, errors="replace",
                timeout=DEADLINE_S, env=case.environment, cwd=case.home, check=False)

        for path, text in self.files.items():
            (case.home / path.replace("$N", name)).write_text(text.replace("$N", name))
        for line in self.before:
            done = troupe(line)
            case.assertEqual(done.returncode, 0, f"{line}: {done.stderr}")
        return [troupe(line) for line in lines if line], self.pattern.replace("$N", name)


@dataclasses.dataclass
class Refused(CommandRow):
    """The line exits with `code`, and its error matches the pattern."""

    code: int = USAGE_ERROR

    def check(self, case):
        (done,), pattern = self.run(case, MARKED.sub(r"\1", self.line))
        case.assertEqual(done.returncode, self.code, done.stdout + done.stderr)
        # The usage line and the example after the error repeat the options' names.
        case.assertRegex(done.stderr.partition("\nUsage: ")[0], pattern)


@dataclasses.dataclass
class Effect(CommandRow):
    """The pattern matches with the marked option, and does not match without it.

    The text has "exit CODE", stdout and stderr of the line, and then those of the line `then`.
    """

    then: str | None = None

    def check(self, case):
        case.assertRegex(self.line, MARKED, "the row marks no option")
        results, pattern = self.run(case, MARKED.sub(r"\1", self.line), self.then)
        case.assertNotEqual(results[0].returncode, USAGE_ERROR, results[0].stderr)
        case.assertNotIn("warning:", results[0].stderr)
        case.assertRegex(transcript(results), pattern)
        results, pattern = self.run(case, MARKED.sub("", self.line), self.then)
        case.assertNotRegex(transcript(results), pattern, "this is the result without the option")


@dataclasses.dataclass
class JobKey:
    """A job with `keys` is refused, and is accepted once `partner` is added.

    The job has the tasks `list` and `work`. The key `task.KEY` belongs to `work`.
    """

    keys: dict
    pattern: str
    partner: dict | None = None

    def __str__(self):
        return json.dumps(self.keys)

    def check(self, case):
        for done in offer_job(case, self.keys):
            case.assertNotEqual(done.returncode, 0, done.args)
            case.assertRegex(done.stdout + done.stderr, self.pattern)
        if self.partner is not None:
            for done in offer_job(case, self.keys | self.partner):
                case.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                case.assertNotIn("warning:", done.stdout + done.stderr)


class TestedIn:
    """Names the test of options that are written too far from their command to be found."""

    def __init__(self, file, command, *options):
        self.file, self.command, self.options = file, command, options

    def __str__(self):
        return f"{self.command} in {self.file}"

    def uses(self):
        return self.command.split(), self.options

    def check(self, case):
        text = (servers.ROOT / self.file).read_text()
        for option in self.options:
            case.assertTrue(re.search(rf"(?<![\w-]){option}(?![\w-])", text), f"no {option}")


def transcript(results):
    return "".join(f"exit {done.returncode}\n{done.stdout}{done.stderr}" for done in results)


def offer_job(case, keys):
    """Returns the results of `troupe check` and of `troupe tasks define`."""
    job, task = {"name": "$N"}, {"name": "work"}
    for key, value in keys.items():
        (task if key.startswith("task.") else job)[key.removeprefix("task.")] = value
    text = json.dumps({"tasks": [{"name": "list"}, task], **job})
    row = CommandRow("", "", files={"job.yaml": text})
    return row.run(case, "check job.yaml", "tasks define job.yaml")[0]
