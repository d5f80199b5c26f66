"""Which sources can be compiled as one.

No source of a group mentions what an earlier one declares for itself, so everything means what it
means if each is compiled alone.
"""

import functools
import os
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TEST_HEADER = re.compile(r'^#include "((?:test|plugins/\w+/test)/[^"]+)"', re.MULTILINE)

# One alternative per kind of thing that is not code; strings keep their quotes.
NOT_CODE = re.compile(
    r"""//[^\n]* | /\*.*?\*/
      | R"(?P<tag>[^(\s]{0,16})\(.*?\)(?P=tag)"
      | "(?:\\.|[^"\\\n])*"
      | '(?:\\.|[^'\\\n])+'(?!\w)""",
    re.DOTALL | re.VERBOSE,
)

UNNAMED = re.compile(r"^namespace \{\n(.*?)^\}  // namespace$", re.MULTILINE | re.DOTALL)
# Nothing in a namespace is indented, so its declarations begin in the first column.
DECLARATION = re.compile(r"^[\w\[].*(?:\n {4,}.*)*", re.MULTILINE)
# A name stands before parameters, a value, a base class or a body; these words are none.
NAME = re.compile(r"(?<!::)\b(\w+)(?: final)? ?([({=;\[]|:(?!:))")
WORDS = {"CHECK", "REQUIRE", "TEST_CASE", "TEST_CASE_METHOD", "bool", "char", "decltype", "int",
         "operator", "private", "public", "sizeof", "static_assert", "struct", "void"}
ALIAS = re.compile(r"^(?:using|namespace) (?:(\w+) =[^;]*|[\w:]*::(\w+));", re.MULTILINE)
# The name of a member or of something in std cannot mean another source's declaration.
WORD = re.compile(r"(?<![^.]\.)(?<![^ ]->)(?<!\bstd::)\b\w+")
DIRECTIVE = re.compile(r"^using namespace (?!std::).*;", re.MULTILINE)


def blank(match):
    """Keeps the lines of what is cut out, so that line numbers stay true."""
    literal = not match.group(0).startswith("/")
    return ('""' if literal else " ") + "\n" * match.group(0).count("\n")


def declared(declaration):
    """The names of a declaration: one, or those of several variables."""
    found = [match for match in NAME.finditer(declaration) if match[1] not in WORDS]
    if not found:
        return set()
    more = re.findall(r",\s+(\w+) ?[{=;]", declaration) if found[0][2] in "={" else []
    return {found[0][1], *more}


@functools.cache
def helper_names(header):
    """What a header of test helpers declares. These have short names that tests also define."""
    file = ROOT / header
    code = NOT_CODE.sub(blank, file.read_text(encoding="utf-8")) if file.is_file() else ""
    return set().union(*map(declared, DECLARATION.findall(code)))


class Source:
    """What a source mentions, and what it declares for itself."""

    def __init__(self, path, text):
        code = NOT_CODE.sub(blank, text)
        self.folders = Path(path).parent.parts
        self.words = set(WORD.findall(code))
        self.aliases = {match[0]: match[1] or match[2] for match in ALIAS.finditer(code)}
        self.directives = set(DIRECTIVE.findall(code))
        self.in_namespace = re.search(r"^namespace \w", code, re.MULTILINE) is not None
        self.helpers = set(TEST_HEADER.findall(text))
        self.names = set(re.findall(r"^int (main)\(", code, re.MULTILINE))
        for unnamed in UNNAMED.findall(text):
            for declaration in DECLARATION.findall(NOT_CODE.sub(blank, unnamed)):
                if not ALIAS.match(declaration):
                    self.names |= declared(declaration)

    def disturbs(self, other):
        """Whether something in `other` may have another meaning behind this source."""
        if self.in_namespace == other.in_namespace and not self.directives <= other.directives:
            return True
        if any(helper_names(header) & other.names for header in self.helpers - other.helpers):
            return True
        aliases = {name for line, name in self.aliases.items() if line not in other.aliases}
        return not other.words.isdisjoint(self.names | aliases)

    def nearness(self, other):
        return len(os.path.commonprefix([self.folders, other.folders]))


def group(sources, size):
    """Returns groups of sources from one module each, in the order in which to include them.

    Sources with the most conflicts choose first, and prefer their own folder.
    """
    near = {one: {other for other in sources if one is not other and one.nearness(other) >= 2}
            for one in sources}
    disturbed = {one: {other for other in near[one] if one.disturbs(other)} for one in sources}

    def ordered(members):
        """Puts each source behind those that it disturbs. None if there is a cycle."""
        order, rest = [], list(members)
        while ready := [one for one in rest if disturbed[one].isdisjoint(rest)]:
            order += ready
            rest = [one for one in rest if one not in ready]
        return None if rest else order

    def conflicts(one):
        return sum((other in disturbed[one]) + (one in disturbed[other]) for other in near[one])

    groups = []
    for one in sorted(sources, key=conflicts, reverse=True):
        free = [each for each in groups
                if len(each) < size and near[one].issuperset(each) and ordered([*each, one])]
        if free:
            max(free, key=lambda each: sum(map(one.nearness, each)) / len(each)).append(one)
        else:
            groups.append([one])
    return [ordered(members) for members in groups]
