"""Reads differences.toml, which lists where the previous release's tests must fail."""

import pathlib
import tomllib
from dataclasses import dataclass

FILE = pathlib.Path(__file__).with_suffix(".toml")


@dataclass(frozen=True)
class Difference:
    script: str  # Relative to the release's root.
    case: str  # Class.method
    places: frozenset[str]
    reason: str


def read(file: pathlib.Path) -> list[Difference]:
    differences = []
    for script, cases in tomllib.loads(file.read_text("utf-8")).items():
        for case, row in cases.items():
            if set(row) not in ({"at", "corrected"}, {"at", "wording"}) or not all(row.values()):
                raise SystemExit(f"{file}: {case} needs `at`, and either `corrected` or `wording`")
            differences.append(Difference(script, case, frozenset(row["at"].split()),
                                          row.get("corrected") or row["wording"]))
    return differences
