#!/usr/bin/python3
"""Each Catch2 case of a plugin becomes one ctest entry, whatever characters its name has."""

import json
import pathlib
import re
import subprocess
import tempfile
import unittest

from support.servers import ROOT
from support.skips import main

NAMES = ["one; two", "ends with;", "range [0, 9)", "after it", "range (0, 9]", "a \\; b",
         'says "yes"', '"quoted" first', "C:\\data", "~/home", "#7 first", "${NAME} and @NAME@",
         "größer"]

# The function that troupe_add_plugin calls for TESTS. A whole plugin would take longer to compile.
PROJECT = f"""
cmake_minimum_required(VERSION 4.4)
project(names LANGUAGES CXX)
enable_testing()
include("{ROOT}/runtime/tooling/cmake/TroupePlugin.cmake")
include("{ROOT}/runtime/tooling/cmake/TroupeCompiler.cmake")
_troupe_link_runtime("${{CMAKE_BINARY_DIR}}/runtime")
set(CMAKE_BUILD_RPATH "${{CMAKE_BINARY_DIR}}/runtime")
_troupe_find_catch2()
add_executable(cases cases.cpp)
target_link_libraries(cases PRIVATE Catch2::Catch2WithMain)
_troupe_add_cases(cases "plugin:" unit)
"""


class CaseNames(unittest.TestCase):

    def output_of(self, *command):
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_each_entry_runs_its_own_case(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "CMakeLists.txt").write_text(PROJECT)
        cases = (f'TEST_CASE(R"name({name})name", "[{"long" if number % 2 else "other"}]") '
                 f'{{ std::puts("ran {number}"); }}\n' for number, name in enumerate(NAMES))
        (self.folder / "cases.cpp").write_text(
            "#include <catch2/catch.hpp>\n#include <cstdio>\n" + "".join(cases), "utf-8")
        self.output_of("cmake", "-G", "Ninja", ".")
        self.output_of("ninja")
        entries = json.loads(self.output_of("ctest", "--show-only=json-v1"))["tests"]
        self.assertEqual([entry["name"] for entry in entries], [f"plugin:{name}" for name in NAMES])
        output = self.output_of("ctest", "--verbose", "--parallel", "1", "-L", "unit")
        self.assertEqual(re.findall(r"^(\d+): ran (\d+)$", output, re.MULTILINE),
                         [(str(number + 1), str(number)) for number in range(len(NAMES))])
        tagged = json.loads(self.output_of("ctest", "--show-only=json-v1", "-L", "long"))["tests"]
        self.assertEqual([entry["name"] for entry in tagged],
                         [f"plugin:{name}" for name in NAMES[1::2]])

    def test_the_error_without_catch2_names_the_package(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "CMakeLists.txt").write_text(PROJECT)
        done = subprocess.run(["cmake", "-DCMAKE_DISABLE_FIND_PACKAGE_Catch2=ON", "."], cwd=folder,
                              capture_output=True, text=True, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertRegex(" ".join(done.stderr.split()), "apt install catch2.*-DBUILD_TESTING=OFF")

    def test_sanitized_programs_with_one_prefix_get_an_entry_each(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "CMakeLists.txt").write_text(
            PROJECT + 'add_executable(more cases.cpp)\n_troupe_add_cases(more "plugin:" unit)\n')
        (self.folder / "cases.cpp").touch()
        self.output_of("cmake", "-G", "Ninja", "-DTROUPE_SANITIZE=address",
                       "-DTROUPE_TEST_ENVIRONMENT=NAME=value", ".")
        entries = json.loads(self.output_of("ctest", "--show-only=json-v1"))["tests"]
        self.assertEqual([entry["name"] for entry in entries], ["plugin:all", "plugin:all of more"])


if __name__ == "__main__":
    main()
