#!/usr/bin/python3
"""Commands take a value from an argument, a file or stdin in the same way."""

import base64
import json
import pathlib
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

    def test_binary_output_is_exact_and_text_is_a_line(self) -> None:
        def output(write: list[str], read: list[str], *values: bytes) -> bytes:
            for value in values:
                (self.home / "value").write_bytes(value)
                self.troupe(*write, "--file", "value")
            done = subprocess.run([servers.troupe_program(), *read], env=self.environment,
                                  capture_output=True, timeout=60, check=True)
            self.assertEqual(done.stderr, b"")
            return done.stdout

        self.troupe("create", "/raw")
        for write, read in self.stores("raw")[1::2]:  # A znode, a setting and a queue.
            with self.subTest(read):
                for value in (BINARY, b"\0", b"caf\xe9"):
                    self.assertEqual(output(write, read, value), value)
                self.assertEqual(output(write, read, "café".encode()), "café\n".encode())
                self.assertEqual(output(write, [*read, "--raw"], b"text"), b"text")
                self.troupe(*write, "")
                self.assertEqual(output(write, [*read, "--raw"]), b"")
        # Several messages stay apart.
        self.assertEqual(output(write, [*read, "-n", "2"], b"\xfe", b"\xff"), b"\xfe\n\xff\n")

    def test_stdin(self) -> None:
        for write, read in self.stores("stdin"):
            with self.subTest(write):
                self.troupe(*write, "--file", "-", stdin=str(write))
                self.assertEqual(self.json(*read)["data"], str(write))

    def test_a_dash_and_an_empty_input_are_refused(self) -> None:
        (self.home / "blank").touch()
        for write, read in self.stores("dash"):
            with self.subTest(write):
                self.assertIn("use --file -", self.troupe(*write, "-", stdin="x", code=2).stderr)
                for file, name in (("-", "stdin"), ("/dev/stdin", "stdin"), ("blank", "blank")):
                    self.assertIn(f"{name} is empty",
                                  self.troupe(*write, "--file", file, code=2).stderr)
                self.troupe(*write, "--file", "-", stdin="-")
                self.assertEqual(self.json(*read)["data"], "-")
        self.assertIn("stdin is empty", self.troupe("config", "set", "blank", code=2).stderr)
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
        done = self.troupe("shell", "--keep-going",
                           stdin="create /eaten --file -\nlock k --file - -- true\n"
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

    def test_a_new_line_is_no_duplicate_of_the_line_that_had_its_number(self) -> None:
        for write, read in self.stores("changed")[-2:]:
            with self.subTest(write):
                for content in (b"a\na\n", b"c\na\n", b"c\na\n"):
                    self.send_list(write, content, "--dedup-id", "id")
                self.troupe(*write, "end")
                self.assertEqual(self.messages(read, 4), [b"a", b"a", b"c", b"end"])

    def test_an_empty_id_is_refused(self) -> None:
        for write, _ in self.stores("unnamed")[-2:]:
            done = self.troupe(*write, "--dedup-id", "", stdin="a", code=2)
            self.assertRegex(done.stderr, "--dedup-id.* is empty")
            self.assertEqual(self.troupe(*write, stdin="a").stderr, "")

    def send_list(self, write: list[str], content: bytes, *words: str,
                  code: int = 0) -> subprocess.CompletedProcess[str]:
        (self.home / "list").write_bytes(content)
        return self.troupe(*write, "--lines", "--file", "list", *words, code=code)

    def messages(self, read: list[str], count: int) -> list[bytes]:
        lines = self.troupe("--json", *read[:3], "-n", str(count)).stdout.splitlines()
        return [base64.b64decode(message["data_base64"]) if "data_base64" in message
                else message["data"].encode() for message in map(json.loads, lines)]

    def test_only_a_list_from_windows_is_cleaned(self) -> None:
        cleaned = [b"ann", b"", b"b\rb"]
        for name, content, expected in (
                ("both", b"\xef\xbb\xbfann\r\n\r\nb\rb\r\n", cleaned),
                ("mark", b"\xef\xbb\xbfann\n\nb\rb", cleaned),
                ("crlf", b"ann\r\n\nb\rb\r\n", cleaned),
                ("other", b"ann\n\xef\xbb\xbf\xff\r\n", [b"ann", b"\xef\xbb\xbf\xff\r"])):
            for write, read in self.stores(name)[-2:]:
                with self.subTest(write):
                    self.send_list(write, content, "--dedup-id", "id")
                    self.assertEqual(self.messages(read, len(expected)), expected)
                    again = self.send_list(write, b"\n".join(expected), "--dedup-id", "id")
                    self.assertEqual(again.stderr.count("is a duplicate"), len(expected))

    def test_a_list_in_utf_16_is_refused(self) -> None:
        done = self.send_list(["queue", "put", "wide"], "ann\r\n".encode("utf-16"), code=2)
        self.assertIn("list:1: the text is not UTF-8", done.stderr)
        self.assertEqual(done.stdout, "")

    def test_a_long_list_takes_few_transactions(self) -> None:
        def newest_zxid() -> int:
            mark = self.troupe("create", "-s", "/mark-").stdout.strip()
            return int(self.json("stat", mark)["stat"]["czxid"], 16)

        lines = [b"line %d" % number for number in range(400)]
        for write, read in self.stores("long")[-2:]:
            with self.subTest(write):
                before = newest_zxid()
                self.assertEqual(len(set(self.send_list(write, b"\n".join(lines)).stdout.split())),
                                 len(lines))
                self.assertLess(newest_zxid() - before, len(lines) / 4)
                self.assertEqual(self.messages(read, len(lines)), lines)

    def test_a_refused_line_stops_its_batch_there(self) -> None:
        for write, read in self.stores("refused")[-2:]:
            with self.subTest(write):
                # From the tenth line on, the id is one byte too long.
                done = self.send_list(write, b"x\n" * 20, "--dedup-id", "i" * 237, code=3)
                self.assertIn("stopped at line 10; the lines before it were sent", done.stderr)
                self.assertEqual(done.stdout.count("\n"), 9)
                self.troupe(*write, "end")
                self.assertEqual(self.messages(read, 10), [b"x"] * 9 + [b"end"])

    def test_each_line_reports_whether_it_is_a_duplicate(self) -> None:
        for write, _ in self.stores("mixed")[-2:]:
            with self.subTest(write):
                earlier = self.send_list(["--json", *write], b"x\nb\n", "--dedup-id", "id")
                second = json.loads(earlier.stdout.splitlines()[1])
                done = self.send_list(["--json", *write], b"a\nb\nc\n", "--dedup-id", "id")
                results = [json.loads(line) for line in done.stdout.splitlines()]
                self.assertEqual([result["duplicates"] for result in results], [0, 1, 0])
                self.assertEqual(results[1], {**second, "duplicates": 1})

    def test_the_key_list_of_an_import_may_come_from_windows(self) -> None:
        (self.home / "keys").mkdir()
        (self.home / "keys" / ".env").write_text("kept")
        (self.home / "keys" / ".troupe-keys").write_bytes(b"\xef\xbb\xbf.env\r\n")
        self.troupe("config", "import", "keys", "--prefix", "dotted")
        self.assertEqual(self.troupe("config", "get", "dotted/.env").stdout, "kept\n")
        (self.home / "keys" / ".troupe-keys").write_bytes(".env\r\n".encode("utf-16"))
        self.assertIn(".troupe-keys:1: the text is not UTF-8",
                      self.troupe("config", "import", "keys", "--prefix", "wide", code=2).stderr)

    def test_a_schema_is_a_text_file(self) -> None:
        file = self.home / "schema.json"
        file.write_bytes(b'{\n"title": "caf\xe9"}')
        self.assertIn("schema.json:2: the text is not UTF-8",
                      self.troupe("config", "schema", "typed", "schema.json", code=2).stderr)
        file.write_bytes(b'\xef\xbb\xbf{"type": "integer"}')
        self.troupe("config", "schema", "typed", "schema.json")
        self.assertEqual(self.troupe("config", "schema", "typed").stdout, '{"type": "integer"}\n')

    def test_a_local_path_may_have_a_colon(self) -> None:
        self.assertIn("is a URL", self.troupe("backup", "rotate", "s3://daily", code=2).stderr)
        self.assertEqual(list(self.home.iterdir()), [])
        self.troupe("backup", "rotate", "./s3:/daily")
        self.assertEqual(len(list((self.home / "s3:" / "daily").glob("*.backup"))), 1)
        (self.home / "s3:" / "value").write_text("local")
        for path in ("./s3:/value", "s3:/value", "./s3://value"):
            self.troupe("config", "set", "colon", "--file", path)
        self.assertIn("leave out file://",
                      self.troupe("create", "/u", "--file", "file:///value", code=2).stderr)

    def test_a_url_is_no_path_of_a_deployment(self) -> None:
        deployment = pathlib.Path(servers.troupe_config("single.yaml")).read_text()
        (self.home / "troupe.yaml").write_text(deployment + "  audit: { type: audit.file }\n")
        check = ["check", "troupe.yaml", "--set"]
        for option in ("node.data_dir", "triggers.webhook_ca_file", "audit.path"):
            with self.subTest(option):
                self.assertIn("is a URL", self.troupe(*check, f"{option}=s3://a", code=2).stderr)
        # The data that an earlier release has put there still opens.
        (self.home / "s3:" / "a").mkdir(parents=True)
        self.troupe(*check, "node.data_dir=s3://a")

    def test_a_line_is_sent_before_the_input_ends(self) -> None:
        with subprocess.Popen([servers.troupe_program(), "queue", "put", "live", "--lines"],
                              stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0,
                              env=self.environment) as sender:
            sender.stdin.write(b"first\nincomplete")
            self.assertEqual(self.troupe("queue", "take", "live", "--wait", "20s").stdout,
                             "first\n")


if __name__ == "__main__":
    main()
