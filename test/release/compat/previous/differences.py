"""Reads differences.toml, which lists where the previous release's tests must fail."""

import pathlib
import tomllib
from dataclasses import dataclass

FILE = pathlib.Path(__file__).with_suffix(".toml")
KINDS = ("corrected", "changed", "wording", "added", "omitted")


@dataclass(frozen=True)
class Difference:
    script: str  # Or a page of the manual. Relative to the release's root.
    case: str  # Class.method, a line of the page's expected output, or an omitted Class.
    places: frozenset[str]
    optional_places: frozenset[str]  # Those of `places` that depend on timing.
    reason: str
    is_omitted: bool  # The case is not run.

    def names(self, case: str) -> bool:
        """Whether this row is about Class.method."""
        return self.case == case or (self.is_omitted and self.case == case.partition(".")[0])


def read(file: pathlib.Path) -> list[Difference]:
    differences = []
    for script, cases in tomllib.loads(file.read_text("utf-8")).items():
        for case, row in cases.items():
            words = row.get("at", "").split()
            places = frozenset(word.removesuffix("?") for word in words)
            reasons = [row[kind] for kind in KINDS if row.get(kind)]
            if len(reasons) != 1:
                raise SystemExit(f"{file}: {case} needs one reason: {', '.join(KINDS)}")
            differences.append(Difference(script, case, places, places - set(words), reasons[0],
                                          "omitted" in row))
    return differences
