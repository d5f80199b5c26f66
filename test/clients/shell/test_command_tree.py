#!/usr/bin/python3
"""Walks the whole command tree, so that a new command cannot omit what all commands share."""

import functools
import re

import test_waits
from support import servers
from support.case import main
from support.command_reference import commands, labels
from support.commands import CommandCase

# For each recipe's command with a `list`: the arguments that create the object `sample`.
SAMPLES = {
    "barrier": "set sample",
    "config": "set sample 1",
    "counter": "add sample",
    "group": "configure sample --partitions 2",
    "latch": "create sample 1",
    "queue": "put sample 1",
    "ratelimit": "set sample 1",
    "service": "register sample 127.0.0.1:80 --ttl 10m",
    "topic": "publish sample 1",
    "trigger": "define sample /sample --queue sample",
}


class EveryCommand(CommandCase):

    def usage_error(self, *words: str) -> str:
        done = self.troupe(*words, code=2)
        self.assertEqual(done.stdout, "")
        self.assertRegex(done.stderr, "^troupe: ")
        return done.stderr

    def test_an_unknown_option_gives_the_usage_line_and_a_valid_form(self) -> None:
        for command in commands():
            with self.subTest(command.words):
                error = self.usage_error(*command.words, "--xyzzy")
                self.assertIn("--xyzzy", error)
                self.assertIn(command.usage, error)
                self.assertIn("Subcommands:" if command.subcommands else "Example: troupe ", error)

    def test_a_missing_or_unknown_subcommand_lists_the_subcommands(self) -> None:
        for command in (each for each in commands() if each.subcommands):
            for extra in [["xyzzy"]] + ([[]] if " SUBCOMMAND" in command.usage else []):
                with self.subTest(command.words + extra):
                    error = self.usage_error(*command.words, *extra)
                    self.assertIn(command.usage, error)
                    self.assertEqual(labels(error, "Subcommands"),
                                     labels(command.help, "Subcommands"))

    def test_common_synonyms_are_suggested(self) -> None:
        for command in commands():
            for name, synonym in (("delete", "rm"), ("show", "inspect")):
                if name in command.subcommands:
                    with self.subTest([*command.words, synonym]):
                        self.assertIn(f'did you mean "{name}"',
                                      self.usage_error(*command.words, synonym))

    def test_list_and_apply_have_their_short_forms(self) -> None:
        for command in commands():
            with self.subTest(command.words):
                self.assertEqual("ls" in command.subcommands, "list" in command.subcommands)
                if command.words[-1] == "apply":
                    self.assertRegex(command.help, r"\n  -f\b")

    def test_a_program_without_the_dashes_gives_the_corrected_line(self) -> None:
        for command in (each for each in commands() if "-- " in each.usage):
            with self.subTest(command.words):
                arguments = re.findall(r" [A-Z]+", command.usage.partition("-- ")[0])
                words = command.words + ["a:1"] * len(arguments)
                self.assertIn(f"troupe {' '.join(words)} -- echo 'b c'\n",
                              self.usage_error(*words, "echo", "b c"))

    def test_max_wait_limits_each_wait(self) -> None:
        for command in commands():
            options = "\n".join(command.options)
            if command.words[-1] == "wait" or re.search(r"--(wait|watch)\b", options):
                with self.subTest(command.words):
                    self.assertIn("--max-wait DURATION", options)

    def test_each_wait_has_a_test_of_its_explanation(self) -> None:
        for command in commands():
            if "--max-wait" in " ".join(command.options):
                name = " ".join(command.words)
                with self.subTest(name):
                    self.assertTrue(any(line.startswith(name + " ") for line in test_waits.WAITS)
                                    or name == "member promote",  # It needs an ensemble.
                                    "create a wait_notice, and add a row to test_waits.WAITS")

    def test_each_value_can_come_from_a_file(self) -> None:
        values = r"\b(DATA|VALUE|PAYLOAD|MESSAGE|BODY)\b|--(data|value|payload|parameters) "
        for command in commands():
            arguments = " ".join(labels(command.help, "Arguments") + command.options)
            # A counter's VALUE is a number, and KEY=VALUE is one of several settings.
            if re.search(values, arguments.replace("=VALUE", "")) and command.words[0] != "counter":
                with self.subTest(command.words):
                    self.assertIn("--file FILE", command.options, "declare it with add_value")
                    if re.search(r"(?m)^  [A-Z]+ +The message", command.help):
                        self.assertIn("--lines", command.options, "declare it with add_messages")

    def test_a_url_is_refused_in_place_of_each_local_path(self) -> None:
        url, placeholder = "s3://bucket/name", r"[A-Z_|]*(FILE|DIR|CONFIG|ZOO_CFG|OTHER)\b"
        lines = [["tasks", "apply", url], ["describe", "--plugin", url]]
        for command in commands():
            lines += [[*command.words, option.split()[0].split(",")[-1], url]
                      for option in command.options if re.match(rf"\S+ {placeholder}", option)]
            lines += [[*command.words, *["a"] * position, url]
                      for position, name in enumerate(labels(command.help, "Arguments"))
                      if re.match(placeholder, name)]
        lines += [["status", option, url] for option in ("--token-file", "--tls-ca", "--tls-key")]
        self.assertGreater(len(lines), 60)
        for words in lines:
            with self.subTest(words):
                self.assertRegex(self.usage_error(*words),
                                 r"s3://\.\.\. is a URL, but this must be a local path; name a",
                                 "declare it with local_path()")
        self.assertEqual(list(self.home.iterdir()), [])

    def test_each_recipe_completes_its_names(self) -> None:
        self.define("sample", {"name": "a", "command": "true"})
        self.troupe("create", "/troupe/locks/sample")
        for name, arguments in SAMPLES.items():
            self.troupe(name, *arguments.split())
        # A script that lacks the variable would not quote the names.
        for words in ("queue show sa", "tasks show sa", "get /"):
            self.assertEqual(self.troupe("__complete", *words.split()).stdout, "")
        self.environment["TROUPE_COMPLETE_NAMES"] = "1"
        for command in commands():
            if command.words[-1] == "show" and "--mount" in command.help:
                with self.subTest(command.words):
                    # A busy machine can exceed the completion's time limit.
                    complete = functools.partial(self.troupe, "__complete", *command.words, "sa")
                    servers.wait_until(lambda ask=complete: ask().stdout == "sample\n",
                                       "the name; call complete_names, and add a row to SAMPLES")


if __name__ == "__main__":
    main()
