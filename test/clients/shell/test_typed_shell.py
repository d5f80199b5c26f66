#!/usr/bin/python3
"""Shell lines and scripts, as people type and save them."""

import os
import pty
import select
import subprocess

from support import servers
from support.case import main
from support.commands import DEADLINE_S, CommandCase


class TypedShell(CommandCase):

    def shell(self, lines, code=0):
        return self.troupe("shell", stdin=lines, code=code)

    def open_terminal(self):
        """Starts a shell in an ASCII locale, and returns the process and its terminal."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        shell = subprocess.Popen(["setsid", "--ctty", servers.troupe_program(), "shell"],
                                 stdin=theirs, stdout=theirs, stderr=theirs,
                                 env={**self.environment, "TERM": "xterm", "LC_ALL": "C"})
        os.close(theirs)
        self.addCleanup(shell.wait)
        self.addCleanup(shell.kill)
        self.read_until(ours, "troupe> ")
        return shell, ours

    def enter(self, terminal, keys, expected):
        os.write(terminal, keys.encode())
        self.read_until(terminal, expected)

    def test_data_is_stored_as_typed(self):
        self.troupe("create", "/data")
        for word in ('{"leader":1,"isr":[1,2]}', r"C:\data\zk", "C:\\", "it's", r"^\d+$", "a='b'"):
            self.assertEqual(self.shell(f"set /data {word}\nget /data\n").stdout, word + "\n")
        for typed, stored in ((r'"C:\Program Files\zk"', r"C:\Program Files\zk"),
                              (r'"a \"b\" \\"', 'a "b" \\'), ("""'{"a": 1}'""", '{"a": 1}'),
                              (r"'it'\''s'", "it's")):
            self.assertEqual(self.shell(f"set /data {typed}\nget /data\n").stdout, stored + "\n")

    def test_ambiguous_lines_are_refused_with_their_cause(self):
        for line, cause in (('create /csv "a","b"', "text follows the closing quote"),
                            ("create /pasted\u00a0data", "no-break space"),
                            ("#\r\n" + "\0".join("ls /"), "stdin:2: the text is not UTF-8")):
            self.assertIn(cause, self.shell(line, code=2).stderr)

    def test_a_script_may_have_any_line_end_and_a_byte_order_mark(self):
        for start, end in (("\ufeff", "\r\n"), ("\ufeff# comment\n", "\n"), ("", "\r")):
            done = self.shell(f"{start}create -e /saved x{end}get /saved{end}")
            self.assertEqual((done.stdout, done.stderr), ("/saved\nx\n", ""))

    def test_create_makes_parents(self):
        self.assertEqual(self.troupe("create", "-p", "/p/b/c", "x").stdout, "/p/b/c\n")
        self.assertEqual(self.shell("create -p /p/d/e\nget /p/b/c\n").stdout, "/p/d/e\nx\n")
        self.assertIn("already exists", self.troupe("create", "-p", "/p/b/c", code=3).stderr)

    def test_a_trailing_slash_names_the_node(self):
        done = self.shell("create /dir/\ncreate -s /dir/\nmulti set /dir/ x/ , check /dir/\n"
                          "ls /dir/\nget /dir/\n")
        self.assertEqual((done.stdout, done.stderr),
                         ("/dir\n/dir/0000000000\n0000000000\nx/\n", ""))
        self.assertIn("remove the slash", self.troupe("deleteall", "/dir/", code=2).stderr)

    def test_a_leading_zero_is_not_octal(self):
        self.shell("create /counted\n" + "set /counted x\n" * 10 + "set -v 010 /counted y\n")

    def test_the_line_editor_keeps_utf8_and_the_history_file(self):
        history = self.home / "troupe/history"
        history.parent.mkdir()
        history.write_text("create -s /recalled\n")
        shell, terminal = self.open_terminal()
        self.enter(terminal, "\x10\n", "/recalled0")  # Ctrl-P recalls the previous line.
        self.enter(terminal, "create /utf8 caf\u00e9\naddauth digest a:b\nstat /utf8\n", "version")
        os.write(terminal, b"quit\n")
        self.assertEqual(shell.wait(DEADLINE_S), 0)
        self.assertEqual(self.troupe("get", "/utf8").stdout, "caf\u00e9\n")
        self.assertEqual(history.read_text(), "create -s /recalled\n" * 2
                         + "create /utf8 caf\u00e9\nstat /utf8\nquit\n")

    def test_the_program_does_not_link_gnu_readline(self):
        self.assertNotIn("libreadline",
                         subprocess.check_output(["ldd", servers.troupe_program()], text=True))

    def test_ctrl_c_cancels_a_line_or_a_command_and_keeps_the_session(self):
        shell, terminal = self.open_terminal()
        self.enter(terminal, "create -e -s /kept\n", "/kept0")
        self.enter(terminal, "create /half", "/half")
        self.enter(terminal, "\x03", "troupe> ")
        self.enter(terminal, "watch -r --contents /zookeeper\n", "present")
        self.enter(terminal, "\x03", "troupe> ")
        self.troupe("create", "/watched")
        self.enter(terminal, "watch /watched\n", "\n")

        def change_is_shown():
            self.troupe("set", "/watched", "x")
            return select.select([terminal], [], [], 0)[0] and b"changed" in os.read(terminal, 4096)
        servers.wait_until(change_is_shown, "the watch is set")
        self.enter(terminal, "\x03", "troupe> ")
        self.enter(terminal, "ephemerals\n", "/kept0")
        os.write(terminal, b"quit\n")
        self.assertEqual(shell.wait(DEADLINE_S), 0)
        self.troupe("get", "/half", code=3)

    def test_ctrl_c_cancels_the_commands_of_the_lock_plugin(self):
        holder = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "lock", "boss", "--kind", "leader", "--", "cat"],
            stdin=subprocess.PIPE, env=self.environment))
        shell, terminal = self.open_terminal()
        self.enter(terminal, "observe boss\n", "elected")
        self.enter(terminal, "\x03", "troupe> ")
        os.write(terminal, b"lock boss --kind leader -- true\n")
        servers.wait_until(lambda: "waits" in self.troupe("lock", "boss").stdout, "the shell waits")
        self.enter(terminal, "\x03", "troupe> ")
        self.enter(terminal, "create -s /after\n", "/after0")
        self.assertNotIn("waits", self.troupe("lock", "boss").stdout)
        self.assertEqual((shell.poll(), holder.poll()), (None, None))


if __name__ == "__main__":
    main()
