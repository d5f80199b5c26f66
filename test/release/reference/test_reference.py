#!/usr/bin/python3
"""The generated files are current, and the generator notices what its pages would miss."""

import difflib
import unittest

from support.case import main

import commands
import generate
import limits
import log_events
import metrics
import options
import sources
from markdown import SourceError


class GeneratedFiles(unittest.TestCase):

    def test_they_are_current(self):
        for path, text in generate.generate().items():
            with self.subTest(path):
                stored = (generate.ROOT / path).read_text("utf-8")
                changes = list(difflib.unified_diff(stored.splitlines(), text.splitlines(), n=0))
                self.assertTrue(stored == text,
                                "\n".join([*changes[2:12], f"{path} is stale; run ./dev docs"]))


class LogEvents(unittest.TestCase):

    @staticmethod
    def rows(code, *events, indirect=None, path="actors/a/a.cpp"):
        module = {"sections": {"A": {event: {"meaning": "It happened."} for event in events}},
                  "indirect": indirect or {}}
        rows = log_events.rows_by_section({path: sources.without_comments(code)},
                                          {"actors/a/": module})
        return [row[:2] for row in rows["A"]]

    def test_the_levels_come_from_the_calls(self):
        code = ('log::warning(bad ? "one" : "two", {{"key", "value"}}); // log::info("three");\n'
                'log::write(ok ? log::level::info : log::level::error,\n"two", fields);')
        self.assertEqual(self.rows(code, "one", "two"),
                         [["`one`", "warning"], ["`two`", "error, warning, info"]])

    def test_a_new_event_needs_a_declaration(self):
        with self.assertRaisesRegex(SourceError, "a.cpp logs two; describe it"):
            self.rows('log::info("one"); raw_event line{log::level::error, "two"};', "one")

    def test_a_declaration_needs_a_call_in_its_module(self):
        with self.assertRaisesRegex(SourceError, "does not log one"):
            self.rows('log::info("one");', "one", path="actors/b/b.cpp")

    def test_a_name_in_a_variable_is_followed(self):
        code = 'log::info(event, {}); note("one", reason);'
        with self.assertRaisesRegex(SourceError, "logs a name from a variable"):
            self.rows(code)
        self.assertEqual(self.rows(code, "one", indirect={"a.cpp": {r"note\(": "info"}}),
                         [["`one`", "info"]])


class Limits(unittest.TestCase):

    def test_constants_are_evaluated(self):
        code = {"a.hpp": "int a = 20'000, b = 64 * 1024; auto c = std::size_t{4} << 20U; ms d{5};"}
        self.assertEqual([limits.constant(code, f"a.hpp {name}") for name in "abcd"],
                         [20_000, 65_536, 4 << 20, 5])

    def test_a_constant_must_be_one_number(self):
        for code in ("int other = 1;", "int a = 1; int a = 2;", "int a = 2 * b;", "int a = 1 + 1;"):
            with self.subTest(code), self.assertRaisesRegex(SourceError, "not once"):
                limits.constant({"a.hpp": code}, "a.hpp a")

    def test_types_that_share_a_row_need_one_default(self):
        types = {name: {"options": {"max": {"default": name}}} for name in ("a", "b")}
        self.assertEqual(limits.default(types, "a max"), "a")
        with self.assertRaisesRegex(SourceError, "different defaults"):
            limits.default(types, "a b max")


class Options(unittest.TestCase):

    def test_a_shared_option_is_described_once_unless_a_type_differs(self):
        def recipe(default):
            option = {"required": "false", "default": default, "takes": "size", "doc": "A limit."}
            return {"summary": "", "needs": {}, "on_failure": "restart", "options": {"max": option}}

        types = {f"recipe.{name}": recipe(default) for name, default in zip("abcd", "1112")}
        no_keys = {"properties": {}}
        page = options.page(types, {"properties": {"node": no_keys, "runtime": no_keys}})
        shared, *sections = page.split("\n## recipe.")
        self.assertIn("| `max` | `1` |", shared)
        self.assertEqual([("): `max`." in text, "| `max` |" in text) for text in sections],
                         [(True, False)] * 3 + [(False, True)])


class Commands(unittest.TestCase):

    def test_a_subcommand_keeps_only_its_own_options(self):
        mount = "  --mount TEXT  The mount,\n                or its name\n"
        wait = "  --wait  Wait\n"
        helps = {"q": f"\nSubcommands:\n  put  Add\n  list, ls  List\n\nOptions:\n{mount}",
                 "q put": f"\nOptions:\n{wait}{mount}", "q list": f"\nOptions:\n{mount}",
                 "other": f"\nOptions:\n{mount}"}
        page = commands.page(commands.PROGRAMS_NOTICE + "".join(
            f"\n### troupe {name}\n\n```text\nSummary\n{text}```\n"
            for name, text in helps.items()))
        _, *sections = page.split("\n### ")
        self.assertEqual([(mount in text, wait in text, "Options:" in text) for text in sections],
                         [(True, False, True), (False, True, True), (False, False, False),
                          (True, False, True)])
        self.assertIn("[`put`](#troupe-q-put), [`list`](#troupe-q-list) or `ls`.", sections[0])


class Metrics(unittest.TestCase):

    def test_a_metric_that_no_server_has_exported_is_noticed(self):
        with self.assertRaisesRegex(SourceError, "a.cpp registers rare_total"):
            metrics.check_complete({}, {"a.cpp": 'all.counter(\n"rare_total", "Help.");'})


if __name__ == "__main__":
    main()
