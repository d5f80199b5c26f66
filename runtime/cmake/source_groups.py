#!/usr/bin/env python3
"""Writes the files through which a target's sources are compiled in groups.

usage: source_groups.py FOLDER SOURCE...

Prints a CMake list with one entry per file to compile: `caf:FILE` if the file uses CAF and so
benefits from the precompiled header, otherwise `plain:FILE`.

Groups make a build from nothing quick, because templates are instantiated once per group. A source
that changes after the groups were formed leaves its group, so that further edits recompile that
source alone. FOLDER keeps the groups between runs.
"""

import functools
import hashlib
import json
import re
import sys
from pathlib import Path

from unity_groups import Source, group

ROOT = Path(__file__).resolve().parents[2]
INCLUDE = re.compile(r'^#include [<"]([^>"]+)[>"]', re.MULTILINE)

# Larger groups save little more time, and need more than a gigabyte of memory each.
GROUP_SIZE = 14
# With more changed sources than this, as after a pull, forming new groups is quicker.
MAX_UNGROUPED = 24

# For each group, the digests of its sources by path, in the order in which it includes them.
Groups = list[dict[str, str]]


def digest(source: Path) -> str:
    return hashlib.sha256(source.read_bytes()).hexdigest()


def find_header(name: str, includer: Path) -> Path | None:
    """Returns the project's header that an #include names, or None for a system header."""
    folders = [*(folder for folder in includer.parents if folder.is_relative_to(ROOT)),
               ROOT / "runtime/include", *ROOT.glob("plugins/*/client/include")]
    return next((folder / name for folder in folders if (folder / name).is_file()), None)


@functools.cache
def includes(file: Path) -> list[tuple[str, Path | None]]:
    names = INCLUDE.findall(file.read_text(encoding="utf-8"))
    return [(name, find_header(name, file)) for name in names]


def uses_caf(source: Path) -> bool:
    """Whether the source includes CAF's actors, directly or through the project's headers."""
    seen, pending = {source}, [source]
    while pending:
        for name, header in includes(pending.pop()):
            if name.startswith("caf/") and name != "caf/config.hpp":
                return True
            if header is not None and header not in seen:
                seen.add(header)
                pending.append(header)
    return False


def form_groups(sources: list[Path]) -> Groups:
    """Groups the sources. In a large target, those that use CAF stay apart from the others."""
    groups: Groups = []
    for with_caf in (True, False):
        paths = {Source(path.relative_to(ROOT), path.read_text(encoding="utf-8")): path
                 for path in sources
                 if (len(sources) <= GROUP_SIZE or uses_caf(path)) == with_caf}
        groups += [{str(paths[each]): digest(paths[each]) for each in members}
                   for members in group(list(paths), GROUP_SIZE)]
    return groups


def update_groups(groups: Groups, sources: list[Path]) -> Groups:
    """Removes changed and deleted sources from their groups, or forms new groups."""
    current = {str(path): digest(path) for path in sources}
    kept = [{path: old for path, old in members.items() if current.get(path) == old}
            for members in groups]
    if not groups or len(sources) - sum(map(len, kept)) > MAX_UNGROUPED:
        return form_groups(sources)
    return kept


def write_if_changed(file: Path, text: str) -> None:
    if not file.exists() or file.read_text(encoding="utf-8") != text:
        file.write_text(text, encoding="utf-8")


def files_to_compile(folder: Path, sources: list[Path]) -> list[str]:
    folder.mkdir(parents=True, exist_ok=True)
    state = folder / "groups.json"
    groups = update_groups(json.loads(state.read_text()) if state.exists() else [], sources)
    state.write_text(json.dumps(groups))
    grouped = {path for members in groups for path in members}
    units = {path: [path] for path in sources if str(path) not in grouped}
    for number, members in enumerate(groups):
        if members:
            paths = list(map(Path, members))
            units[folder / f"group_{number}.cpp"] = paths
            write_if_changed(folder / f"group_{number}.cpp",
                             "".join(f'#include "{path}"\n' for path in paths))
    return [f"{'caf' if any(map(uses_caf, paths)) else 'plain'}:{file}"
            for file, paths in units.items()]


if __name__ == "__main__":
    print(*files_to_compile(Path(sys.argv[1]), [Path(name).resolve() for name in sys.argv[2:]]),
          sep=";")
