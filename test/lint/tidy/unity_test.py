#!/usr/bin/env python3
"""Builds a small project with unity.cmake, and looks at what each build compiles."""

import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

PROJECT = f"""
cmake_minimum_required(VERSION 4.4)
project(sample CXX)
file(GLOB_RECURSE sources actors/*.cpp)
add_library(sample SHARED ${{sources}})
include("{Path(__file__).resolve().parents[3]}/runtime/tooling/cmake/unity.cmake")
set(TROUPE_MAX_EDITED_SOURCES 2)
troupe_unity_build(sample)
"""
TREE, HTTP = "tree", "http"


class Modules(unittest.TestCase):

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.root / "CMakeLists.txt").write_text(PROJECT)
        (self.root / ".gitignore").write_text("build\n")
        self.edits = 0
        self.edit("tree/a", "tree/b", "tree/core/c", "gateway/http/d", "gateway/http/e",
                  "gateway/rpc/f")
        self.call("git", "init")
        self.commit()
        self.assertEqual(self.build(), {TREE, HTTP, "f"})

    def call(self, *command):
        return subprocess.check_output(command, cwd=self.root, text=True, stderr=subprocess.STDOUT)

    def commit(self):
        self.call("git", "add", ".")
        self.call("git", "-c", "user.name=Test", "-c", "user.email=test@example.org",
                  "-c", "commit.gpgSign=false", "commit", "--message=Edit")

    def edit(self, *names):
        self.edits += 1
        for name in names:
            source = self.root / "actors" / f"{name}.cpp"
            source.parent.mkdir(parents=True, exist_ok=True)
            source.write_text(f"int {source.stem} = {self.edits};\n")

    def build(self, ci="false"):
        """Returns the names of the files that the build compiles."""
        self.call("env", f"CI={ci}", "cmake", "-G", "Ninja", "-B", "build")
        return set(re.findall(r"(\w+)\.cpp\.o$", self.call("ninja", "-C", "build"), re.MULTILINE))

    def test_an_edited_source_compiles_alone_and_its_commit_compiles_nothing(self):
        self.edit("tree/b")
        self.assertEqual(self.build(), {TREE, "b"})
        self.edit("tree/b")
        self.assertEqual(self.build(), {"b"})
        self.edit("tree/added")
        self.assertEqual(self.build(), {"added"})
        self.commit()
        self.assertEqual(self.build(), set())
        self.assertEqual(self.build(ci="true"), {TREE})
        self.assertEqual(self.build(), set())

    def test_a_committed_source_rejoins_its_module_at_the_edit_of_another(self):
        self.edit("tree/b")
        self.build()
        self.commit()
        self.edit("tree/a")
        self.assertEqual(self.build(), {TREE, "a"})
        self.edit("tree/b")
        self.commit()
        self.assertEqual(self.build(), {TREE})

    def test_many_edits_or_a_tree_without_git_compile_the_module(self):
        self.edit("tree/a", "tree/b", "tree/core/c")
        self.assertEqual(self.build(), {TREE})
        shutil.rmtree(self.root / ".git")
        self.edit("gateway/http/d")
        self.assertEqual(self.build(), {HTTP})


if __name__ == "__main__":
    unittest.main()
