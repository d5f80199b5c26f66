"""No stored, sent or parsed text follows the locale, which an embedding application may set.

The rule cannot see types, so it misses `std::to_string` of a floating-point variable.
"""

import re
from collections.abc import Iterator

from source_tree import SourceFile

# Only Troupe's own programs run this code. They keep the classic locale, except that the shell's
# prompt sets LC_CTYPE.
PROGRAM_CODE = re.compile(r"runtime/(program/cli|server/offline)/|plugins/\w+/(client/)?commands/")
EXEMPT = ("runtime/tooling/generator/", "runtime/base/internal/classic_stream.hpp")
PROMPT = "runtime/program/cli/prompt.cpp"

SETS_LOCALE = re.compile(r"\bsetlocale\(\w*|\blocale::global\b")
CHARACTER_CALL = re.compile(
    r"\b(to(lower|upper)|is(alnum|alpha|blank|cntrl|graph|lower|print|punct|space|upper)"
    r"|strn?casecmp)\b")
LIBRARY_CALLS = (
    (re.compile(r"\b(sto(f|d|ld)|strto(f|d|ld)|atof|[sf]scanf|lexical_cast)\b"),
     "use parse_number (troupe/base/text.hpp)"),
    (re.compile(r"\b(str[fp]time|strcoll|std::(put|get)_time)\b"),
     "use internal::format_utc, or the function's _l form with internal::c_locale()"),
    (re.compile(r"\bto_string(?=\((static_cast<(float|double)>|\d+\.))"),
     "use formatted (troupe/base/text.hpp)"),
    (re.compile(r"\bYAML::(Node|Load\w*|Emitter)\b"), "use troupe/config/yaml_reader.hpp"),
    (re.compile(r"\bstd::regex(?=( \w+)?[({](?![)}]|[\w:&]+ \w))"),
     "call imbue(std::locale::classic()) on an empty std::regex, then assign the pattern"),
)
PRINTF = re.compile(r"printf\([^;]*")
LOCAL_CONVERSION = re.compile(r"%[-+#0-9.*]*('|[lL]?[aAeEfFgG])")
STREAM = re.compile(r"\bstd::[io]?(?:string|f)stream(?: (\w+)|(?=[({]))")


def formatting_streams(code: str) -> Iterator[re.Match[str]]:
    """Yields the streams that lack the classic locale and are, or may be, used with << or >>."""
    for match in STREAM.finditer(code):
        name, rest = match.group(1), code[match.end():].partition("\n}")[0]
        if name is None:
            if re.match(r"(?![^;]*rdbuf)[^;]*(<<|>>)", rest):
                yield match
        elif f"{name}.imbue(std::locale::classic())" not in rest:
            # A copy of another stream's buffer is not formatted.
            formats = re.search(rf"\b{name}\s*(<<|>>)(?![^;]*rdbuf)", rest)
            if formats or re.match(r"std::o?stringstream", match.group()):
                yield match


def locale_uses(file: SourceFile, code: str) -> Iterator[tuple[re.Match[str], str]]:
    for match in SETS_LOCALE.finditer(code):
        if (file.path, match.group()) != (PROMPT, "setlocale(LC_CTYPE"):
            yield match, "only an application may set the process's locale"
    for match in CHARACTER_CALL.finditer(code):
        yield match, f"{match.group()} follows the locale; use troupe::ascii (troupe/base/text.hpp)"
    if PROGRAM_CODE.match(file.path):
        return
    for pattern, advice in LIBRARY_CALLS:
        for match in pattern.finditer(code):
            yield match, f"{match.group()} follows the locale; {advice}"
    for match in PRINTF.finditer(code):
        first, last = (code.count("\n", 0, offset) for offset in match.span())
        if LOCAL_CONVERSION.search("".join(file.lines[first:last + 1])):
            yield match, ("this printf conversion follows the locale; use formatted "
                          "(troupe/base/text.hpp)")
    for match in formatting_streams(code):
        yield match, ("this stream follows the locale; use formatted, split and parse_number "
                      "(troupe/base/text.hpp), or call imbue(std::locale::classic())")


def check_locale(file: SourceFile) -> Iterator[tuple[int, str]]:
    is_product = file.parts[0] in {"runtime", "actors", "plugins"} and "test" not in file.parts
    if file.is_cpp and is_product and not file.path.startswith(EXEMPT):
        code = "\n".join(file.code)
        for match, message in locale_uses(file, code):
            yield code.count("\n", 0, match.start()) + 1, message
