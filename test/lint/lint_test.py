#!/usr/bin/python3
"""Runs lint.py with the real linters on small source trees."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

import clang_tidy
from support.skips import main

HERE = pathlib.Path(__file__).resolve().parent
LIST = "test/lint/released_files.txt"
CLEAN_CPP = "int twice(int value) { return 2 * value; }\n"
REDUNDANT_CPP = "inline bool same(int value) { return value == value; }\n"
UNTYPED_PYTHON = "def twice(value):\n    return 2 * value\n"
TYPED_PYTHON = "def twice(value: int) -> int:\n    return 2 * value\n"
UNQUOTED_SHELL = "#!/bin/sh\nls $1\n"


def needs(*programs):
    missing = [program for program in programs if not shutil.which(program)]
    return unittest.skipIf(missing, f"not installed: {', '.join(missing)}")


class Tree(unittest.TestCase):

    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="lint+test-"))
        self.root = pathlib.Path(folder).resolve()
        for name in (".clang-format", ".clang-tidy", ".flake8"):
            shutil.copy(HERE.parents[1] / name, self.root)
        self.write(LIST, "")
        self.compile()

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def compile(self, *paths):
        """Writes a compilation database with flags that clang rejects."""
        self.write("build/forced.hxx", "#error the precompiled header must be dropped\n")
        self.write("build/forced.hxx.gch", "not for clang")
        flags = (f"-I{self.root} -DFROM_BUILD=1 -std=c++23 -Werror -Wlogical-op -fno-gnu-unique "
                 f"-fpch-preprocess -include {self.root}/build/forced.hxx")
        self.write("build/compile_commands.json", json.dumps([
            {"directory": f"{self.root}/build", "file": f"{self.root}/{path}",
             "command": f"/usr/bin/c++ {flags} -o out.o -c {self.root}/{path}"} for path in paths]))

    def compile_group(self, *paths):
        self.write("build/group.cxx", "".join(f'#include "{self.root}/{path}"\n' for path in paths))
        self.compile("build/group.cxx")

    def lint(self, *arguments, expect=0, **environment):
        done = subprocess.run(
            [sys.executable, "-B", HERE / "lint.py", ".", "--build", "build", *arguments],
            cwd=self.root, env={**os.environ, **environment}, capture_output=True, text=True,
            timeout=120, check=False)
        self.assertEqual(done.returncode, expect, done.stdout + done.stderr)
        return done.stdout

    def assert_only_failure(self, linter, finding):
        output = self.lint(expect=1)
        self.assertIn(f"lint: {linter} FAILED", output)
        self.assertRegex(output, finding)
        self.assertRegex(output, r"\n\d passed, 1 failed\n\Z")
        return output


@needs("tsc", "esbuild", "eslint")
class TypeScript(Tree):

    def test_type_errors_and_html_from_strings_are_found(self):
        self.write("plugins/a/console/page.ts", 'import type { Page } from "troupe/console";\n'
                   "export const page: Page = { title: 1, render: () => null };\n"
                   "document.body.innerHTML = page.title;\n")
        output = self.lint(expect=1)
        self.assertRegex(output, r"page\.ts\(2,\d+\): error TS2322")
        self.assertRegex(output, r"plugins/a/console/page\.js:.*innerHTML")
        self.assertRegex(output, r"\n0 passed, 2 failed\n\Z")


@needs("go", "gofmt", "javac")
class GoAndJava(Tree):

    def test_gofmt_and_go_vet(self):
        self.write("a/main.go", "package main\n\nfunc main()  {}\n")
        self.assert_only_failure("gofmt", r"a/main\.go: not formatted")
        self.write("a/main.go", "package main\n\nfunc main() {\n\tx := 1\n\tx = x\n}\n")
        self.assert_only_failure("go-vet", r"main\.go:5:.*self-assignment")

    def test_a_warning_of_javac_fails(self):
        self.write("A.java", "class A {\n  java.util.List names;\n}\n")
        self.assert_only_failure("javac", r"A\.java:2: warning: \[rawtypes\]")


@needs("clang-format-19", clang_tidy.PROGRAM, "flake8", "mypy", "shellcheck")
class Findings(Tree):

    def test_clean_files_pass_all_five_linters(self):
        self.write("a.cpp", "static_assert(FROM_BUILD == 1);\n" + CLEAN_CPP)
        self.write("tool.py", TYPED_PYTHON + "\n\n# " + "x " * 48 + "xx\n")
        self.write("other/tool.py", TYPED_PYTHON)
        self.write("run.sh", '#!/bin/sh\nls "$1"\n')
        self.compile("a.cpp")
        self.assertEqual(self.lint().splitlines()[-1], "5 passed, 0 failed")

    def test_clang_format_fails_until_the_file_is_formatted(self):
        for name in ("a.cpp", "old.cpp"):
            self.write(name, "int  spaced ;\n")
        self.write(LIST, "old.cpp\n")
        self.compile("a.cpp")
        self.assert_only_failure("clang-format", r"a\.cpp:1:")
        self.lint("--format")
        self.lint()
        self.assertEqual((self.root / "old.cpp").read_text(), "int  spaced ;\n")

    def test_clang_tidy_checks_a_source(self):
        self.write("a.cpp", REDUNDANT_CPP)
        self.compile("a.cpp")
        self.assert_only_failure("clang-tidy", r"a\.cpp:1:.*misc-redundant-expression")

    def test_clang_tidy_checks_only_the_new_sources_of_a_group(self):
        self.write("a.cpp", CLEAN_CPP)
        self.write("b.cpp", REDUNDANT_CPP)
        self.write("old.cpp", REDUNDANT_CPP.replace("same", "old"))
        self.write(LIST, "old.cpp\n")
        self.compile_group("a.cpp", "old.cpp", "b.cpp")
        output = self.assert_only_failure("clang-tidy", r"b\.cpp:1:.*misc-redundant-expression")
        self.assertEqual(output.count("error:"), 1, output)

    def test_clang_tidy_checks_a_new_header_but_not_a_released_one(self):
        self.write("test/new.hpp", REDUNDANT_CPP)
        self.write("test/old.hpp", REDUNDANT_CPP.replace("same", "old"))
        self.write("a.cpp", '#include "test/new.hpp"\n#include "test/old.hpp"\n')
        self.compile("a.cpp")
        for released in ("test/old.hpp\n", "test/old.hpp\na.cpp\n"):
            with self.subTest(released):
                self.write(LIST, released)
                output = self.assert_only_failure("clang-tidy", r"new\.hpp:1:.*misc-redundant")
                self.assertEqual(output.count("error:"), 1, output)

    def test_clang_tidy_takes_more_paths_than_fit_one_argument(self):
        headers = [f"{'long' * 50}/{'name' * 50}{number}.hpp" for number in range(400)]
        for number, header in enumerate(headers):
            self.write(header, "" if number else REDUNDANT_CPP)
        self.write("a.cpp", "".join(f'#include "{header}"\n' for header in headers))
        self.compile("a.cpp")
        findings = clang_tidy.check(self.root, self.root / "build", ["a.cpp", *headers], 1)
        self.assertRegex(findings, r"name0\.hpp:1:.*misc-redundant-expression")

    def test_clang_tidy_fails_on_a_source_that_is_not_built(self):
        self.write("a.cpp", CLEAN_CPP)
        self.assert_only_failure("clang-tidy", r"a\.cpp: no entry in")

    def test_flake8_checks_tests_too(self):
        self.write("test/test_a.py", "# " + "x " * 49 + "x\n")
        self.assert_only_failure("flake8", r"test_a\.py:1:101: E501")

    def test_mypy_is_strict(self):
        self.write("tool.py", UNTYPED_PYTHON)
        self.assert_only_failure("mypy", r"tool\.py:1:.*no-untyped-def")

    def test_mypy_checks_a_package_for_its_oldest_python(self) -> None:
        self.write("client/pyproject.toml", '[project]\nrequires-python = ">=3.10"\n')
        self.write("client/a/__init__.py", "import enum\n\nKIND = enum.StrEnum\n")
        self.assert_only_failure("mypy", r"__init__\.py:3:.*StrEnum")

    def test_shellcheck_checks_a_script_without_a_suffix(self):
        self.write(".ci/job", UNQUOTED_SHELL)
        self.assert_only_failure("shellcheck", r"\.ci/job:2:.*SC2086")

    def test_a_missing_linter_fails(self):
        self.write("run.sh", "#!/bin/sh\n")
        self.assertIn("shellcheck was not found", self.lint(expect=1, PATH=str(self.root)))


class Selection(Tree):

    def test_released_frozen_and_generated_files_are_exempt(self):
        for path in ("old.sh", "new.sh", "test/frozen/a.sh", "build/a.sh"):
            self.write(path, UNQUOTED_SHELL)
        self.write(LIST, "# comment\nold.sh\n")
        self.assertEqual(self.lint("--list"), "shellcheck new.sh\n")

    def test_mypy_gets_tools_but_not_tests_or_their_support(self):
        for path in ("test/test_a.py", "test/a_test.py", "test/x/support/a.py", "test/x/tool.py"):
            self.write(path, UNTYPED_PYTHON)
        lines = self.lint("--list").splitlines()
        self.assertEqual([line for line in lines if "mypy" in line], ["mypy test/x/tool.py"])
        self.assertEqual(len([line for line in lines if "flake8" in line]), 4)

    def test_file_arguments_restrict_the_run(self):
        for path in ("a.sh", "b.sh"):
            self.write(path, UNQUOTED_SHELL)
        self.assertEqual(self.lint("--list", "b.sh"), "shellcheck b.sh\n")
        self.assertIn("c.sh does not exist", self.lint("c.sh", expect=2))

    def test_a_listed_file_must_exist_unless_its_whole_plugin_is_deleted(self):
        self.write(LIST, "plugins/gone/a.cpp\n")
        self.lint()
        self.write("plugins/gone/CMakeLists.txt", "")
        self.assertRegex(self.lint(expect=2), r"no longer exist:\n  plugins/gone/a.cpp\n.*--update")

    @needs("git")
    def test_update_follows_an_unstaged_move_and_leaves_the_index_alone(self):
        def git(*arguments):
            return subprocess.check_output(
                ["git", "-c", "user.name=Test", "-c", "user.email=test@example.org",
                 "-c", "commit.gpgsign=false", *arguments], cwd=self.root, text=True)
        moved = "".join(f"int value_{number};\n" for number in range(20))
        self.write("moved.cpp", moved)
        self.write("kept.py", UNTYPED_PYTHON)
        self.write("deleted.sh", UNQUOTED_SHELL)
        self.write("later.py", UNTYPED_PYTHON * 3)
        self.write(LIST, "deleted.sh\nkept.py\nmoved.cpp\n")
        self.assertIn("needs a clone", self.lint("--update", expect=2))
        git("init", "--quiet")
        git("add", ".")
        git("commit", "--quiet", "--message=Release")
        for name in ("moved.cpp", "deleted.sh"):
            (self.root / name).unlink()
        self.write("lib/renamed.cpp", moved + moved.upper())
        self.write("lib/new.cpp", CLEAN_CPP)
        (self.root / "later.py").rename(self.root / "lib/later.py")
        self.lint("--update")
        self.assertEqual((self.root / LIST).read_text().splitlines()[2:],
                         ["kept.py", "lib/renamed.cpp"])
        self.assertIn("?? lib/", git("status", "--short"))


if __name__ == "__main__":
    main()
