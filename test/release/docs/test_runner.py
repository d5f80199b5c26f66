"""The runner must fail on a wrong example, and must leave no process behind."""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from page import ExampleError, first_missing, read_examples
from support.skips import main

FOLDER = pathlib.Path(__file__).resolve().parent


def block(marker, text, language="sh"):
    return f"<!-- test: {marker} -->\n```{language}\n{text}\n```\n\n"


class Parsing(unittest.TestCase):
    def test_unmarked_blocks_and_quoted_markers_are_ignored(self):
        self.assertEqual(read_examples(f"```sh\nfalse\n```\n````text\n{block('run', 'x')}````"), [])

    def test_malformed_markers_are_errors(self):
        for page in (block("rnu", "true"), block("output", "x"), block("run", "a: 1", "yaml"),
                     block("file ../x", ""), "<!-- test: run -->", "<!-- test: run -->\n```sh\n",
                     "<!-- test: table -->\n\n| `true` |"):
            with self.subTest(page), self.assertRaises(ExampleError):
                read_examples(page)

    def test_a_table_gives_the_commands_of_its_last_column(self):
        example, = read_examples("<!-- test: table -->\n| a | b |\n|---|---|\n"
                                 "| `name` | `one &`<br>`two` |\n| c | `three` |\n\n`four`")
        self.assertEqual((example.action, example.text), ("run", "one &\ntwo\nthree\n"))

    def test_the_readme_quotes_its_cpp_examples_from_their_sources(self):
        def code(text):
            return " ".join(re.sub(r"//.*", "", text).split())

        root = FOLDER.parents[2]
        blocks = re.findall(r"```cpp\n(.*?)```", (root / "README.md").read_text("utf-8"), re.S)
        sources = ("docs/extend/handlers.md", "configs/embedded/orders.cpp")
        for text, source in zip(blocks, sources, strict=True):
            self.assertIn(code(text), code((root / source).read_text("utf-8")))

    def test_expected_lines_match_whole_lines_in_order(self):
        self.assertIsNone(first_missing(["a ... c", "d  e"], "a b c\nother\nd e\n"))
        self.assertEqual(first_missing(["b", "a"], "a\nb\n"), "a")
        self.assertEqual(first_missing(["4"], "42\n"), "4")


class Running(unittest.TestCase):
    def check(self, page, status, message=""):
        with tempfile.NamedTemporaryFile("w", suffix=".md") as file:
            file.write(page)
            file.flush()
            # These pages never call the program, so any file can stand in for it.
            done = subprocess.run([sys.executable, "-B", FOLDER / "run_page.py", "-v", file.name],
                                  env={**os.environ, "TROUPE_PROGRAM": "/bin/true"},
                                  capture_output=True, text=True, check=False)
        if done.returncode == 77:
            self.skipTest(done.stdout)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertIn(message, done.stdout)
        return done.stdout

    def test_files_and_exported_variables_reach_later_blocks(self):
        self.check(block("file a.txt", "one") + block("run", "export B=two")
                   + block("run", 'echo "$(cat a.txt) $B"') + block("output", "one two"), 0)

    def test_a_failing_block_fails_the_page(self):
        self.check(block("run", "false\ntrue"), 1, "exited 1")
        self.check(block("run", "false && true"), 1, "exited 1")
        self.check(block("run", "raise SystemExit(3)", "python"), 1, "exited 3")
        self.check(block("background", "exit 2") + block("output", "up"), 1, "did not print")

    def test_wrong_output_fails_the_page(self):
        self.check(block("run", "echo a") + block("output", "b"), 1, "lacks the line: b")

    def test_detached_processes_end_with_the_page(self):
        output = self.check(block("run", "setsid tail -f /dev/null &\necho $!"), 0)
        self.assertFalse(pathlib.Path("/proc", output.split()[-1]).exists())


if __name__ == "__main__":
    main()
