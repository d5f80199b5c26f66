"""One header converts numbers, hexadecimal and base64, and skips a byte order mark."""

import re
from collections.abc import Iterator

from source_tree import NOT_CODE, SourceFile

HEADER = "troupe/base/text.hpp"
EXEMPT = (
    f"runtime/include/{HEADER}",
    "runtime/base/io/text.cpp",
    # This code links none of Troupe's libraries.
    "runtime/tooling/",
    "plugins/lock/client/include/troupe/client/fencing_token.hpp",
    # This file reports U+FEFF inside a value, where it is an invisible character.
    "runtime/base/config/tree_builder.cpp",
)

CALLS = (
    (re.compile(r"\bfrom_chars\b"), "parse_number or take_number"),
    (re.compile(r"\b((en|de)codeBase64|Base64(Une|E)scape|EVP_(En|De)codeBlock|BIO_f_base64"
                r"|base64::(en|de)code)\b"), "to_base64 or from_base64"),
    (re.compile(r"\b(en|de)codeHex\b"), "to_hex or from_hex"),
)
LITERALS = (
    (re.compile(r'^"0123456789(abcdef){1,2}"$', re.IGNORECASE), "a table of hexadecimal digits",
     "to_hex, from_hex, hex_number or is_lower_hex"),
    (re.compile(r"\\xef\\xbb\\xbf|\\ufeff|\\357\\273\\277", re.IGNORECASE), "a byte order mark",
     "read_text_file, decode_text or without_byte_order_mark"),
)


def check_text_helpers(file: SourceFile) -> Iterator[tuple[int, str]]:
    is_product = file.parts[0] in {"runtime", "actors", "plugins"} and "test" not in file.parts
    if not file.is_cpp or not is_product or file.path.startswith(EXEMPT):
        return
    code = "\n".join(file.code)
    for pattern, functions in CALLS:
        for match in pattern.finditer(code):
            yield (code.count("\n", 0, match.start()) + 1,
                   f"a direct call of {match[0]}; use {functions} ({HEADER})")
    for match in NOT_CODE.finditer(file.text):
        for pattern, subject, functions in LITERALS:
            if not match[0].startswith("/") and pattern.search(match[0]):
                yield (file.text.count("\n", 0, match.start()) + 1,
                       f"this string spells {subject}; use {functions} ({HEADER})")
