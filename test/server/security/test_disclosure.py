#!/usr/bin/python3
"""Reports escape clients' text, leave out secrets, and obey the list of enabled commands."""

import contextlib
import os
import pty
import subprocess

from support import servers, wire
from support.case import main
from support.commands import CommandCase
from support.http import HttpCase

CONTROL = "a\x1b[2J\nb"
ESCAPED = r"a\x1b[2J\x0ab"


class ClientText(CommandCase):

    def test_acl_ids_and_identities(self):
        self.troupe("create", "/acl")
        self.troupe("setacl", "/acl", f"world:anyone:ra,digest:{CONTROL}:hash:r")
        lines = self.troupe("acl", "/acl").stdout.splitlines()
        self.assertEqual([line.split() for line in lines],
                         [["world:anyone", "ra"], [f"digest:{ESCAPED}:hash", "r"]])
        self.assertIn(ESCAPED, self.troupe("--auth", f"digest:{CONTROL}:pw", "whoami").stdout)

    def test_data_is_escaped_on_a_terminal_and_exact_in_a_pipe(self):
        data = "a\x1b]0;title\x07\tb\nc"
        self.troupe("create", "/escapes", data)
        self.assertEqual(self.troupe("get", "/escapes").stdout, data + "\n")
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        subprocess.run([servers.troupe_program(), "--server", self.native, "get", "/escapes"],
                       stdout=terminal, timeout=30, check=True)
        os.close(terminal)
        shown = b""
        with contextlib.suppress(OSError):  # The end of a terminal's output is an error.
            while chunk := os.read(screen, 4096):
                shown += chunk
        self.assertEqual(shown, b"a\\x1b]0;title\\x07\tb\r\nc\r\n")

    def test_errors(self):
        self.assertIn(ESCAPED, self.troupe("get", f"/{CONTROL}", code=3).stderr)
        self.assertNotIn("\x1b", self.troupe("lock", f"/troupe/locks/{CONTROL}", code=3).stderr)

    def test_watched_paths(self):
        session = wire.Wire.open(self.server.address)
        self.addCleanup(session.close)
        session.call(wire.exists(f"/{CONTROL}", watch=True))
        for word in ("wchc", "wchp"):
            self.assertIn(f"/{ESCAPED}\n", servers.four_letter(self.server.address, word))


class Secrets(HttpCase):
    options = {"tasks.alerts": "http://127.0.0.1:9/hook/in-path?token=in-query"}

    def test_the_alerts_url(self):
        for text in (self.http.get("/status")[2], self.server.log_tail(1000)):
            self.assertNotRegex(text, "in-path|in-query")


class DisabledCommands(HttpCase):
    options = {"clients.four_letter_words": "gtmk,srvr"}

    def test_a_disabled_command_changes_nothing(self):
        before = self.ask("gtmk")
        answer = self.http.command("set_trace_mask?traceMask=16")
        self.assertIn("add stmk to the option four_letter_words", answer["error"] or "")
        self.assertEqual(self.ask("gtmk"), before)

    def test_every_name_of_a_disabled_command(self):
        for name in ("stmk", "stat_reset", "connection_stat_reset", "dump", "watches", "wchp",
                     "config", "env", "monitor", "monitor?for_metrics", "monitor?all_commands"):
            with self.subTest(name):
                answer = self.http.command(name)
                self.assertEqual(set(answer), {"command", "error"})
                self.assertIn("disabled", answer["error"] or "")

    def test_other_pages_are_served(self):
        for name in ("get_trace_mask", "zabstate"):
            self.assertIsNone(self.http.command(name)["error"])
        self.assertIn("znode_count", self.http.get("/metrics/zookeeper")[2])


if __name__ == "__main__":
    main()
