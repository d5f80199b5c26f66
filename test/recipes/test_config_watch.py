#!/usr/bin/python3
"""`troupe config watch`. test_lifecycle.py covers its outages and signals."""

import subprocess

from support.case import main
from support.messaging import MessagingCase
from support.python_package import DEADLINE_S
from support.servers import wait_until

ECHO = ("--", "sh", "-c", 'echo "$TROUPE_CONFIG_REVISION $(cat)"')


class ConfigWatch(MessagingCase):

    def config(self, verb: str, *words: str) -> None:
        self.troupe("config", verb, self.name, *words)

    def applied(self) -> list[int]:
        return [row["applied"] for row in self.json("config", "show", self.name)["subscribers"]]

    def test_it_waits_for_the_key_and_prints_each_value(self) -> None:
        watcher = self.background("config", "watch", self.name, "-n", "2", stderr=subprocess.STDOUT)
        self.assertIn("has no value", self.line_of(watcher))
        for value in ("a", "b"):
            self.config("set", value)
            self.assertEqual(self.line_of(watcher), f"{value}\n")
        self.assertEqual(watcher.wait(DEADLINE_S), 0)

    def test_a_subscriber_follows_a_rollout_and_outlasts_a_purge(self) -> None:
        self.config("set", "old")
        watcher = self.background("config", "watch", self.name, "--subscriber", "web-1", "--label",
                                  "canary", *ECHO)
        self.assertEqual(self.line_of(watcher), "1 old\n")
        self.config("stage", "new", "--label", "canary")
        self.assertEqual(self.line_of(watcher), "2 new\n")
        wait_until(lambda: self.applied() == [2], "the acknowledgement")
        self.config("abort")
        self.assertEqual(self.line_of(watcher), "1 old\n")
        self.config("set", "last")
        self.assertIn("last", self.line_of(watcher))
        self.config("delete", "--purge")
        self.config("set", "again")
        self.assertEqual(self.line_of(watcher), "1 again\n")
        wait_until(lambda: self.applied() == [1], "the acknowledgement after the purge")
        watcher.terminate()
        self.assertEqual(watcher.wait(DEADLINE_S), 0)

    def test_show_counts_the_canaries_that_the_staged_value_has_ended(self) -> None:
        def watch(name: str) -> tuple[str, ...]:
            return "config", "watch", self.name, "--subscriber", name, "--label", "canary"

        check = ("--", "sh", "-c", 'value=$(cat); echo "$value"; test "$value" = old')
        self.config("set", "old")
        running = self.background(*watch("running"), *check, stderr=subprocess.DEVNULL)
        self.assertEqual(self.line_of(running), "old\n")
        self.config("stage", "bad", "--label", "canary")
        self.assertEqual(running.wait(DEADLINE_S), 1)
        self.troupe(*watch("starting"), *check, code=1)
        self.troupe(*watch("finished"), "-n", "1")
        shown = self.troupe("config", "show", self.name).stdout
        self.assertRegex(shown, r"(?s)left.unconfirmed +2\n.*\n  running\n  starting\n")
        self.troupe(*watch("running"), "-n", "1")
        self.assertEqual(self.json("config", "show", self.name)["left_unconfirmed"], ["starting"])
        self.assertRegex(self.troupe("config", "promote", self.name, code=3).stderr,
                         r"1 subscriber has not confirmed .* \(starting\)")
        self.assertEqual(self.troupe("config", "get", self.name).stdout, "old\n")
        self.assertEqual(self.troupe("config", "promote", self.name, "--force").stderr, "")

    def test_a_failed_command_ends_it(self) -> None:
        self.config("set", "a")
        done = self.troupe("config", "watch", self.name, "--", "sh", "-c",
                           "printenv TROUPE_CONFIG_KEY; exit 7", code=7)
        self.assertEqual(done.stdout, f"{self.name}\n")
        self.assertIn("revision 1", done.stderr)


if __name__ == "__main__":
    main()
