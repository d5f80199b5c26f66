#!/usr/bin/env python3
"""Shows that unity_groups.py keeps sources apart that would disturb one another, and no others."""

import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "runtime" / "cmake"))

from unity_groups import Source, group  # noqa: E402


def unnamed(declarations):
    return f"namespace a {{\nnamespace {{\n{declarations}\n}}  // namespace\n}}  // namespace a\n"


APART = [
    ("int main() {}\n", "int main(int, char**) {}\n"),
    (unnamed("constexpr int most = 1;"), unnamed("constexpr int most = 2;")),
    (unnamed("[[noreturn]] void most(int x) {"), unnamed("using most = int;")),
    ("using most = int;\n", "using most = char;\n"),
    ("using namespace a;\n", "using namespace b;\n"),
]
# The first of each pair would disturb the second, so it must come behind it.
ORDERED = [
    ('#include "test/unit/tree/fixture.hpp"\n', unnamed("constexpr int open_acl = 1;")),
    (unnamed("constexpr int least = 1,\n              most = 2;"), "int f(int most);\n"),
    (unnamed("struct most final : base {"), unnamed("int f() { return a::most(); }")),
    ("using a::most;\n", "int f() { return most; }\n"),
    ("using a::most;\n", "template <class... T> void f(T...most);\n"),
]
TOGETHER = [
    (unnamed("int x = a.y + b->y + std::y;"), unnamed("int y = a.x + b->x + std::x;")),
    (unnamed("int f(int most) {\n  return most;\n}"), unnamed("int g(int most) {\n  return 1;\n}")),
    (unnamed("constexpr int most = 1;"), 'const char* text = "most";  // most\n'),
    (unnamed("using most = int;"), unnamed("using most = int;")),
    ("using namespace a;\n", unnamed("void f();")),
    ("using namespace std::chrono_literals;\n", "void f();\n"),
]


def groups_of(texts, folders=("runtime/base", "runtime/base"), size=2):
    return len(group([Source(f"{folder}/a.cpp", text)
                      for folder, text in zip(folders, texts)], size))


class Groups(unittest.TestCase):
    def test_apart(self):
        for texts in APART:
            for pair in (texts, texts[::-1]):
                with self.subTest(pair):
                    self.assertEqual(groups_of(pair), 2)

    def test_together(self):
        for texts in TOGETHER:
            for pair in (texts, texts[::-1]):
                with self.subTest(pair):
                    self.assertEqual(groups_of(pair), 1)

    def test_order(self):
        for texts in ORDERED:
            late, early = (Source("runtime/base/a.cpp", text) for text in texts)
            for pair in ([late, early], [early, late]):
                with self.subTest(texts):
                    self.assertEqual(group(pair, 2), [[early, late]])

    def test_a_cycle_of_three_is_split(self):
        texts = [unnamed(f"int {own} = {used};") for own, used in ("xy", "yz", "zx")]
        self.assertEqual(groups_of(texts, ("runtime/base",) * 3, size=3), 2)

    def test_limits(self):
        self.assertEqual(groups_of(("", ""), ("runtime/base", "runtime/cli")), 2)
        self.assertEqual(groups_of(("", ""), ("runtime/cli", "runtime/cli/shell")), 1)
        self.assertEqual(groups_of(("", "", ""), ("runtime/cli",) * 3), 2)


if __name__ == "__main__":
    unittest.main()
