"""The code in runtime/ and actors/ knows no recipe. Comments may name one as an example."""

import re
from collections.abc import Iterator

from source_tree import NOT_CODE, SourceFile

# ZooKeeper has a command or a setting with each of these names.
AMBIGUOUS = {"config", "sync", "group"}


def recipe_pattern(files: list[SourceFile]) -> re.Pattern[str]:
    """Matches a recipe's component type, command, mount or environment variable."""
    builds = [file for file in files
              if file.parts[0] == "plugins" and file.parts[2:] == ("CMakeLists.txt",)]
    forms = [r'^"recipe\."$']
    for name in (file.parts[1] for file in builds):
        forms += [rf"\brecipe\.{name}\b", rf"\bTROUPE_{name.upper()}_"]
        if name not in AMBIGUOUS:
            forms += [rf"\btroupe {name}\b", rf'^[=!]= "{name}"$']
    for file in builds:
        forms += [rf"{mount}\b" for mount in re.findall(r"mount: ([\w/]+)", file.text)]
    return re.compile("|".join(forms))


def check_recipe_names(files: list[SourceFile]) -> Iterator[tuple[SourceFile, int, str]]:
    pattern = recipe_pattern(files)
    for file in files:
        if not file.is_cpp or file.parts[0] not in {"runtime", "actors"}:
            continue
        for literal in NOT_CODE.finditer(file.text):
            if literal[0].startswith("/"):  # a comment
                continue
            compared = file.text[literal.start() - 3:literal.end()]
            if named := pattern.search(literal[0]) or pattern.search(compared):
                yield (file, file.text.count("\n", 0, literal.start()) + 1,
                       f"{named[0]} names a recipe; let its plugin declare this")
