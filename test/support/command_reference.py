"""Lists the commands and their options, from the program's own help."""

import dataclasses
import functools
import re

from .secure import run_troupe


@dataclasses.dataclass
class Command:
    words: list[str]
    usage: str
    options: list[str]  # Such as "-n,--count N".
    subcommands: list[str]  # With their aliases.
    help: str


def labels(text: str, heading: str) -> list[str]:
    section = text.partition(f"\n{heading}:\n")[2].partition("\n\n")[0]
    return re.findall(r"(?m)^  (\S+(?: \S+)*)", section)


@functools.cache
def commands() -> list[Command]:
    reference = run_troupe("help", "--format", "markdown").stdout
    found = [
        Command(name.split(), re.findall(r"(?m)^Usage: .*\n", text)[0], labels(text, "Options"),
                re.findall(r"[\w-]+", " ".join(labels(text, "Subcommands"))), text)
        for name, text in re.findall(r"(?ms)^#+ troupe ([^\n]+)\n\n```text\n(.*?)^```", reference)
    ]
    assert len(found) == reference.count("\nUsage: ") - 1 > 150
    return found
