"""A public header defines no object that has a destructor to run at exit.

With -fvisibility=hidden, GCC can export an inline variable and hide its guard. The program and each
library then construct and destroy the same object.
"""

import re
from collections.abc import Iterator

from source_tree import SourceFile

INLINE_OBJECT = re.compile(r"\binline (?!constexpr|namespace|bool )[^(={;]*(?<!operator)[={;]")


def check_inline_objects(file: SourceFile) -> Iterator[tuple[int, str]]:
    if file.path.startswith("runtime/include/"):
        for number, line in enumerate(file.code, 1):
            if INLINE_OBJECT.search(line):
                yield number, "an inline variable may be destroyed twice; use constexpr or extern"
