#!/usr/bin/python3
"""Pins what `troupe check` says about wrong options of the plugins, to the byte.

plugin_options/NAME.yaml goes wrong with the types of plugin NAME, and NAME.expected is
what is said. With TROUPE_UPDATE_GOLDEN=1 the expected texts are rewritten; read the diff.
"""

import os
import pathlib
import re
import subprocess
import unittest

from support import servers
from support.case import main

FOLDER = pathlib.Path(__file__).resolve().with_name("plugin_options")
FILES = [file for file in sorted(FOLDER.glob("*.yaml"))
         if file.stem != "scheduler" or not os.environ.get("TROUPE_WITHOUT_SCHEDULER")]


def troupe(*arguments):
    return subprocess.run([servers.troupe_program(), *arguments], capture_output=True, text=True,
                          timeout=60, check=False, cwd=FOLDER)


class PluginOptions(unittest.TestCase):

    def test_what_is_said(self):
        self.assertGreaterEqual(len(list(FOLDER.glob("*.yaml"))), 4)
        for file in FILES:
            with self.subTest(file.stem):
                checked = troupe("check", file.name)
                self.assertEqual((checked.returncode, checked.stdout), (2, ""))
                expected = file.with_suffix(".expected")
                if os.environ.get("TROUPE_UPDATE_GOLDEN"):
                    expected.write_text(checked.stderr, "utf-8")
                self.assertEqual(checked.stderr, expected.read_text("utf-8"))

    def test_no_option_is_left_out(self):
        """What `describe` lists, with its range or choices, is something to go wrong with."""
        for file in FILES:
            text = file.read_text("utf-8")
            for kind in set(re.findall(r"type: ((?:recipe|example)\.\w+)", text)):
                shown = troupe("describe", kind, "--plugin", file.stem, "--format", "yaml").stdout
                options = re.findall(r"^    (\w+):$", shown, re.MULTILINE)
                self.assertTrue(options, shown)
                for option in options:
                    with self.subTest(kind, option=option):
                        self.assertRegex(text, rf"\b{option}:")


if __name__ == "__main__":
    main()
