#!/usr/bin/env python3
"""Tests which CAF the build accepts, against prefixes that hold only CAF's version and targets."""

import subprocess
import tempfile
import unittest
from pathlib import Path

MODULES = Path(__file__).resolve().parents[3] / "runtime" / "tooling" / "cmake"

PROJECT = """
cmake_minimum_required(VERSION 4.4)
project(probe LANGUAGES NONE)
list(PREPEND CMAKE_MODULE_PATH "{modules}")
{commands}
get_directory_property(options COMPILE_OPTIONS)
message("uses ${{CAF_VERSION}} with [${{options}}]")
"""
VERSION_FILE = """
set(PACKAGE_VERSION {version})
if(PACKAGE_FIND_VERSION STREQUAL PACKAGE_VERSION)
  set(PACKAGE_VERSION_COMPATIBLE TRUE)
  set(PACKAGE_VERSION_EXACT TRUE)
endif()
"""


class FindCaf(unittest.TestCase):

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def like_debian(self):
        self.write("old/include/caf/config.hpp", "#define CAF_VERSION 1706\n")
        self.write("old/lib/libcaf_core.so", "")
        return self.root / "old"

    def with_config(self, version, kind="SHARED"):
        self.write("new/lib/cmake/CAF/CAFConfig.cmake", f"add_library(CAF::core {kind} IMPORTED)")
        self.write("new/lib/cmake/CAF/CAFConfigVersion.cmake", VERSION_FILE.format(version=version))
        return self.root / "new"

    def configure(self, *options, commands="include(caf)", status=0):
        """Returns CMake's messages, on one line."""
        self.write("probe/CMakeLists.txt", PROJECT.format(modules=MODULES, commands=commands))
        done = subprocess.run(["cmake", "-G", "Ninja", "-S", "probe", "-B", "build", *options],
                              cwd=self.root, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return " ".join(done.stderr.split())

    def test_finds_0_17_without_a_config(self):
        self.assertIn("uses 0.17.6 with []", self.configure(f"-DCAF_ROOT={self.like_debian()}"))

    def test_finds_1_1_by_its_config(self):
        self.assertIn("uses 1.1.0 with [-Wno-deprecated-declarations]",
                      self.configure(f"-DCMAKE_PREFIX_PATH={self.with_config('1.1.0')}"))

    def test_caf_root_wins_over_a_config_elsewhere(self):
        self.assertIn("uses 0.17.6",
                      self.configure(f"-DCMAKE_PREFIX_PATH={self.with_config('1.1.0')}",
                                     f"-DCAF_ROOT={self.like_debian()}"))

    def test_an_installed_troupe_gets_the_version_that_it_was_built_with(self):
        prefixes = f"{self.with_config('1.1.0')};{self.like_debian()}"
        self.assertIn("uses 0.17.6",
                      self.configure(f"-DCMAKE_PREFIX_PATH={prefixes}",
                                     commands="find_package(CAF 0.17.6 EXACT REQUIRED)"))

    def test_warns_only_of_an_untested_1_x(self):
        for version, warns in (("1.0.2", True), ("1.1.3", False), ("1.10.0", True)):
            messages = self.configure(f"-DCAF_ROOT={self.with_config(version)}")
            self.assertEqual(f"not tested with CAF {version}" in messages, warns, messages)

    def test_refuses_an_unsupported_version(self):
        self.assertIn("but CMake found 0.19.5",
                      self.configure(f"-DCAF_ROOT={self.with_config('0.19.5')}", status=1))

    def test_refuses_a_static_library(self):
        self.assertIn("is a static library",
                      self.configure(f"-DCAF_ROOT={self.with_config('1.1.0', 'STATIC')}", status=1))


if __name__ == "__main__":
    unittest.main()
