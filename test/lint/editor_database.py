#!/usr/bin/env python3
"""Writes a compilation database with an entry for each C++ source, for editors.

usage: editor_database.py ROOT BUILD OUTPUT

The build's own database lists whole modules, and precompiled headers that clangd cannot read.
"""

import json
import shutil
import sys
from pathlib import Path

from clang_tidy import Unit, parser_flags, read_units

SOURCE_FOLDERS = ("actors", "configs", "plugins", "runtime", "test")


def units_of_all_sources(root: Path, build: Path) -> dict[Path, Unit]:
    """A source that this build does not compile gets the flags of its nearest neighbour."""
    units = read_units(build)
    by_folder = {folder: unit for source, unit in units.items() for folder in source.parents}
    for name in SOURCE_FOLDERS:
        for source in (root / name).rglob("*.cpp"):
            nearest = next(folder for folder in source.parents if folder in by_folder)
            units.setdefault(source, by_folder[nearest])
    return units


def main(root: Path, build: Path, output: Path) -> None:
    compiler = shutil.which("c++") or "c++"  # The editor may have another PATH than ./dev.
    entries = [json.dumps({"directory": str(unit.directory), "file": str(source),
                           "arguments": [compiler, *parser_flags(unit), "-Wall", "-c",
                                         str(source)]})
               for source, unit in sorted(units_of_all_sources(root, build).items())]
    text = "[\n" + ",\n".join(entries) + "\n]\n"
    # An editor reads its open files again whenever the database changes.
    if not output.exists() or output.read_text("utf-8") != text:
        output.write_text(text, "utf-8")


if __name__ == "__main__":
    main(*(Path(argument).resolve() for argument in sys.argv[1:]))
