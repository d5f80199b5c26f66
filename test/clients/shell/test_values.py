#!/usr/bin/python3
"""Commands take a value from an argument, a file or stdin in the same way."""

import base64
import subprocess

from support import servers
from support.case import main
from support.commands import CommandCase

BINARY = b"\x00\xff\r\ntwo lines\n"
# The command that stores a value, and the one that reads it.
STORES = (("create /NAME", "get /NAME"), ("set /NAME", "get /NAME"),
          ("multi set /NAME", "get /NAME"), ("config set NAME", "config get NAME"),
          ("config stage NAME --percent 100", "config get NAME --subscriber a"),
          ("queue put NAME", "queue take NAME --ack"),
          ("topic publish NAME", "topic consume NAME -n 1"))


class Values(CommandCase):

    def stores(self, name: str) -> list[list[list[str]]]:
        return [[line.replace("NAME", name).split() for line in pair] for pair in STORES]

    def test_a_file_keeps_its_bytes(self) -> None:
        for number, (write, read) in enumerate(self.stores("file")):
            with self.subTest(write):
                (self.home / "value").write_bytes(value := BINARY + bytes([number]))
                self.assertEqual(self.troupe(*write, "--file", "value").stderr, "")
                self.assertEqual(base64.b64decode(self.json(*read)["data_base64"]), value)

    def test_binary_output_is_exact_or_has_a_warning(self) -> None:
        def output(write: list[str], read: list[str], value: bytes) -> tuple[bytes, bool]:
            (self.home / "value").write_bytes(value)
            self.troupe(*write, "--file", "value")
            done = subprocess.run([servers.troupe_program(), *read], env=self.environment,
                                  capture_output=True, timeout=60, check=True)
            return done.stdout, b"--raw" in done.stderr

        self.troupe("create", "/raw")
        for write, read in self.stores("raw")[1::2]:  # A znode, a setting and a queue.
            with self.subTest(read):
                self.assertEqual(output(write, read, BINARY), (BINARY + b"\n", True))
                self.assertEqual(output(write, read, b"text"), (b"text\n", False))
                self.assertFalse(output(write, ["--json", *read], BINARY)[1])
                for value in (BINARY, b""):
                    self.assertEqual(output(write, [*read, "--raw"], value), (value, False))

    def test_stdin(self) -> None:
        for write, read in self.stores("stdin"):
            with self.subTest(write):
                self.troupe(*write, "--file", "-", stdin=str(write))
                self.assertEqual(self.json(*read)["data"], str(write))

    def test_a_dash_and_an_empty_pipe_are_stored_with_a_warning(self) -> None:
        for write, read in self.stores("dash"):
            with self.subTest(write):
                self.assertIn("use --file -", self.troupe(*write, "-", stdin="unread").stderr)
                self.assertEqual(self.json(*read)["data"], "-")
        self.assertIn("stdin is empty", self.troupe("config", "set", "blank").stderr)
        self.assertEqual(self.troupe("config", "get", "blank", "--raw").stdout, "")
        self.assertEqual(self.troupe("config", "set", "meant", "").stderr, "")

    def test_wrong_input_is_a_usage_error(self) -> None:
        (self.home / "large").write_bytes(bytes((2 << 20) + 1))
        for line, reason in (("config set k --file missing", "missing cannot be read"),
                             ("set /k --file .", "Is a directory"), ("set /k", "--file"),
                             ("lock k --file missing -- true", "missing cannot be read"),
                             ("tasks run k --file missing", "missing cannot be read"),
                             ("create /k v --file -", "not both"),
                             ("queue put k --file large", "more than 2 MiB"),
                             ("queue put k --lines large", "write --file"),
                             ("call queues put --file -", "one JSON object"),
                             ("multi set /a --file - , set /b --file -", "only one value")):
            with self.subTest(line):
                self.assertIn(reason, self.troupe(*line.split(), stdin="x", code=2).stderr)

    def test_the_shell_keeps_its_script(self) -> None:
        done = self.troupe("shell", stdin="create /eaten --file -\nlock k --file - -- true\n"
                           "tasks run k --file -\ncreate /next\n")
        self.assertEqual(done.stderr.count("reads its commands from stdin"), 3)
        self.assertEqual(done.stdout, "/next\n")

    def test_an_acl_beside_a_file(self) -> None:
        self.troupe("create", "/fixed", "--file", "-", "world:anyone:r", stdin="v")
        self.assertEqual(self.json("get", "/fixed")["data"], "v")
        self.troupe("set", "/fixed", "w", code=3)

    def test_the_object_of_a_call(self) -> None:
        self.troupe("call", "queues", "put", "--file", "-", stdin='\n{"queue":"c","data":"v"}\n')
        self.assertEqual(self.troupe("queue", "take", "c").stdout, "v\n")

    def test_a_repeated_import_adds_only_the_missing_lines(self) -> None:
        for write, read in self.stores("lines")[-2:]:
            words = [*write, "--lines", "--dedup-id", "import"]
            done = self.troupe(*words, stdin="a\n\n" + "x" * (3 << 20), code=2)
            self.assertIn("stopped at line 3", done.stderr)
            self.assertEqual(self.troupe(*words, stdin="a\n\nc").stdout.count("\n"), 3)
            self.assertEqual(self.troupe(*read[:3], "-n", "3").stdout, "a\n\nc\n")

    def test_a_line_is_sent_before_the_input_ends(self) -> None:
        with subprocess.Popen([servers.troupe_program(), "queue", "put", "live", "--lines"],
                              stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0,
                              env=self.environment) as sender:
            sender.stdin.write(b"first\n")
            self.assertEqual(self.troupe("queue", "take", "live", "--wait", "20s").stdout,
                             "first\n")


if __name__ == "__main__":
    main()
