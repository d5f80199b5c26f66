#!/usr/bin/env python3
"""Tests of the scripts behind the build: source groups, the progress line and failed tests."""

import contextlib
import io
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).parents[3] / "runtime" / "cmake"))

import build_progress  # noqa: E402
import failed_tests  # noqa: E402
import source_groups  # noqa: E402


class SourceGroups(unittest.TestCase):

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.enterContext(mock.patch.object(source_groups, "ROOT", self.root))
        self.folder = self.root / "actors" / "tree"
        self.folder.mkdir(parents=True)
        self.groups = self.root / "groups"

    def source(self, name, text=""):
        (self.folder / name).write_text(text)
        return self.folder / name

    def units(self):
        """Returns the kind and the source names of each file to compile."""
        found = []
        for unit in source_groups.files_to_compile(self.groups, sorted(self.folder.glob("*.cpp"))):
            kind, _, file = unit.partition(":")
            names = source_groups.INCLUDE.findall(Path(file).read_text()) \
                if Path(file).parent == self.groups else [file]
            found.append((kind, [Path(name).stem for name in names]))
        return sorted(found)

    def test_only_sources_that_reach_caf_get_its_header(self):
        self.source("actor.hpp", "#include <caf/behavior.hpp>\n")
        self.source("a.cpp", '#include "actors/tree/actor.hpp"\n')
        self.source("b.cpp")
        self.source("c.cpp", "#include <caf/config.hpp>\n")
        with mock.patch.object(source_groups, "GROUP_SIZE", 2):
            self.assertEqual(self.units(), [("caf", ["a"]), ("plain", ["b", "c"])])

    def test_a_small_target_is_one_group(self):
        self.source("a.cpp", "#include <caf/behavior.hpp>\n")
        self.source("b.cpp")
        self.assertEqual(self.units(), [("caf", ["a", "b"])])

    def test_an_edited_source_leaves_its_group_once(self):
        for name in "abc":
            self.source(f"{name}.cpp")
        self.assertEqual(self.units(), [("plain", ["a", "b", "c"])])
        self.source("b.cpp", "int b;\n")
        self.assertEqual(self.units(), [("plain", ["a", "c"]), ("plain", ["b"])])
        written = (self.groups / "group_0.cpp").stat().st_mtime_ns
        self.source("b.cpp", "")
        self.assertEqual(self.units(), [("plain", ["a", "c"]), ("plain", ["b"])])
        self.assertEqual((self.groups / "group_0.cpp").stat().st_mtime_ns, written)

    def test_many_changes_form_new_groups(self):
        self.source("first.cpp")
        self.units()
        for number in range(source_groups.MAX_UNGROUPED + 1):
            self.source(f"s{number}.cpp")
        self.assertEqual(len(self.units()), 2)


class Progress(unittest.TestCase):

    def test_the_estimate_follows_the_compilations_and_errors_pass_through(self):
        lines = ["[1/21] Compiling schema\n",
                 *(f"[{n}/21] Building CXX object\n" for n in range(2, 12)), "a.cpp:1: error\n"]
        times = iter([0, 0, *range(10, 110, 10), 100])
        out = io.StringIO()
        build_progress.follow(lines, out, lambda: next(times))
        self.assertIn("build: 11 of 21 steps, 1:40 elapsed, about 1:40 left\na.cpp:1: error\n",
                      out.getvalue())


class FailedTests(unittest.TestCase):

    def test_only_failed_tests_appear_with_their_last_lines(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "CTestTestfile.cmake").write_text("""
            add_test(passes /bin/true)
            add_test(skips /bin/sh -c "exit 77")
            set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 77)
            add_test(fails /bin/sh -c "seq 100 && false")
            add_test(absent ./no-such-program)
        """)
        subprocess.run(["ctest", "--output-junit", "results.xml"], cwd=folder,
                       capture_output=True, check=False)
        with contextlib.redirect_stdout(io.StringIO()) as out:
            failed_tests.main("release", str(folder / "results.xml"))
        lines = out.getvalue().splitlines()
        self.assertEqual([line.split()[1] for line in lines if line.startswith("FAILED")],
                         ["fails", "absent"])
        self.assertEqual(lines[1:16], [f"    {number}" for number in range(86, 101)])


if __name__ == "__main__":
    unittest.main()
