#!/usr/bin/python3
"""`troupe lock` against a real server: the lock, and the processes that run under it."""

import json
import os
import pty
import re
import select
import signal
import subprocess
import tempfile
import unittest
import uuid

from support import servers, wire
from support.case import main
from support.ports import free_port

DEADLINE_S = 60
ENDLESS = "tail -f /dev/null"
# A script whose work is done by another process, which says its id.
WITH_WORKER = f"sh -c 'echo $$; exec {ENDLESS}'; echo done"


def has_ended(handle):
    """Whether the process of this pidfd has."""
    return bool(select.select([handle], [], [], 0)[0])


class Locks(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        port = free_port()
        cls.server = servers.Troupe(config=str(servers.ROOT / "configs" / "locks.yaml"))
        cls.server.set_option("native.listen", f"127.0.0.1:{port}")
        cls.key = tempfile.NamedTemporaryFile("w", suffix=".key")
        cls.addClassCleanup(cls.key.close)
        print("0123456789abcdef" * 2, file=cls.key, flush=True)
        cls.server.set_option("locks.token_key_file", cls.key.name)
        cls.addClassCleanup(cls.server.remove)
        cls.addClassCleanup(cls.server.stop)
        cls.server.start()
        cls.environment = {**os.environ, "TROUPE_SERVER": f"127.0.0.1:{port}"}

    def start(self, *words):
        started = subprocess.Popen([servers.troupe_program(), "lock", *words], text=True,
                                   stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                   env=self.environment)
        self.addCleanup(started.stdout.close)
        self.addCleanup(started.stderr.close)
        return started

    def run_it(self, *words):
        started = self.start(*words)
        out, err = started.communicate(timeout=DEADLINE_S)
        return started.returncode, out, err

    def claims(self, path):
        code, out, err = self.run_it("--json", path)
        self.assertEqual(code, 0, err)
        return json.loads(out)["claims"]

    def test_a_command_under_a_lock(self):
        code, out, err = self.run_it("/locks/a", "--", "sh", "-c",
                                     "echo $TROUPE_LOCK_PATH $TROUPE_LOCK_TOKEN; exit 7")
        self.assertEqual(code, 7, err)
        path, token = out.split()
        self.assertEqual((path, int(token) > 0), ("/locks/a", True))
        self.assertEqual(self.run_it("/locks/a", "--", "sh", "-c", "kill -9 $$")[0], 128 + 9)
        self.assertEqual(self.run_it("/locks/a", "--", "no-such-command")[0], 127)
        self.assertEqual(self.claims("/locks/a"), [])
        self.assertEqual(self.run_it("/elsewhere/a")[0], 3)

    def background_work(self, path):
        """Returns a holder whose command has exited, its background process, and its daemon."""
        holder = self.start(
            path, "--", "sh", "-c",
            f"setsid {ENDLESS} & (tail --pid $$ -s 0.05 -f /dev/null; "
            f"exec sh -c 'echo $$; echo $0; exec {ENDLESS}' $!) &")
        return holder, self.process(holder.stdout), self.process(holder.stdout)

    def test_the_lock_is_held_for_a_background_process_but_not_for_a_daemon(self):
        holder, work, daemon = self.background_work("/locks/bg")
        self.assertEqual(self.run_it("/locks/bg", "--wait", "0", "--", "true")[0], 3)
        signal.pidfd_send_signal(work, signal.SIGTERM)
        self.assertEqual((holder.wait(DEADLINE_S), has_ended(daemon)), (0, False))

    def test_interrupted_background_work_is_no_success(self):
        holder, work, daemon = self.background_work("/locks/stopped")
        holder.terminate()
        self.assertEqual(holder.wait(DEADLINE_S), 128 + signal.SIGTERM)
        self.assertTrue(has_ended(work) and has_ended(daemon))

    def test_a_lost_lock_ends_background_work_and_daemons(self):
        holder, work, daemon = self.background_work("/locks/g")
        self.run_it("/locks/g", "--revoke", self.claims("/locks/g")[0]["token"], "--force")
        self.assertEqual(holder.wait(DEADLINE_S), 4)
        self.assertTrue(has_ended(work) and has_ended(daemon))

    def test_a_lock_inside_itself_is_a_deadlock(self):
        for chain, code in ((["own", "own"], 3), (["own", "other", "own"], 3),
                            (["own", "other"], 0), (["rw --kind read", "rw --kind write"], 3),
                            (["rw --kind read", "rw --kind read"], 0)):
            with self.subTest(chain):
                words = [word for lock in chain
                         for word in (servers.troupe_program(), "lock", *lock.split(), "--")]
                done, _, err = self.run_it(*words[2:], "true")
                self.assertEqual((done, "deadlock" in err), (code, code != 0), err)

    def test_a_store_can_check_a_token(self):
        """By the very lines that the documentation has for it."""
        text = (servers.ROOT / "docs/recipes/locks.md").read_text("utf-8")
        code = re.search(r"```python\n(import hashlib.*?)```", text, re.DOTALL)[1]
        store = {}
        exec(code.replace("/etc/troupe/lock.key", self.key.name), store)

        def tokens_of(lock):
            _, out, err = self.run_it(lock, "--", "sh", "-c",
                                      "echo $TROUPE_LOCK_TOKEN $TROUPE_LOCK_SIGNED_TOKEN")
            self.assertEqual(len(out.split()), 2, err)
            return out.split()

        token, shown = tokens_of("/locks/store")
        self.assertEqual(store["token_of"](shown, "/locks/store"), int(token))
        # Who may have a lock whose path ends with that of another has no token for the other.
        told, _, mac = tokens_of("/locks/x./locks/store")[1].rpartition(".")
        for other in ((shown, "/locks/other"), (shown[:-1], "/locks/store"), ("", "/locks/store"),
                      (f"{told}./locks/x.{mac}", "/locks/store")):
            with self.assertRaises(PermissionError):
                store["token_of"](*other)

    def test_holding_and_waiting(self):
        holder = self.start("/locks/b", "--data", "first", "--", "sleep", "1000")
        servers.wait_until(lambda: self.claims("/locks/b"), "the lock is held")
        code, _, err = self.run_it("/locks/b", "--wait", "0", "--", "true")
        self.assertEqual((code, err.split(":")[2].strip()), (3, "busy"))
        waiter = self.start("/locks/b", "--", "echo", "my turn")
        servers.wait_until(lambda: len(self.claims("/locks/b")) == 2, "somebody waits")
        states = [(one["state"], one["data"]) for one in self.claims("/locks/b")]
        self.assertEqual(states, [("holds", "first"), ("waits", "")])
        holder.send_signal(signal.SIGTERM)  # is the command's
        self.assertEqual(holder.wait(DEADLINE_S), 128 + signal.SIGTERM)
        self.assertEqual(waiter.communicate(timeout=DEADLINE_S)[0], "my turn\n")
        self.assertEqual(waiter.returncode, 0)

    def test_a_lost_lock_ends_the_command(self):
        holder = self.start("/locks/c", "--timeout", "4", "--", "sleep", "1000")
        servers.wait_until(lambda: self.claims("/locks/c"), "the lock is held")
        self.server.pause()
        self.addCleanup(self.server.unpause)
        _, err = holder.communicate(timeout=DEADLINE_S)
        self.assertEqual(holder.returncode, 4)
        self.assertIn("the lock /locks/c was lost", err)
        self.server.unpause()

    def test_a_lock_that_is_taken_away_ends_the_command(self):
        holder = self.start("/locks/d", "--", "sleep", "1000")
        servers.wait_until(lambda: self.claims("/locks/d"), "the lock is held")
        waiter = self.start("/locks/d", "--", "echo", "my turn")
        servers.wait_until(lambda: len(self.claims("/locks/d")) == 2, "somebody waits")
        token = self.claims("/locks/d")[0]["token"]
        self.assertIn("add --force", self.run_it("/locks/d", "--revoke", token)[2])
        code, _, err = self.run_it("/locks/d", "--revoke", token, "--force")
        self.assertEqual(code, 0, err)
        _, err = holder.communicate(timeout=DEADLINE_S)
        self.assertEqual(holder.returncode, 4, err)
        self.assertIn("the lease was revoked, transferred or released", err)
        self.assertRegex(self.server.log_tail(),
                         f"lock_taken_away mount=/locks lock=/locks/d token={token} by=0x")
        self.assertEqual(waiter.communicate(timeout=DEADLINE_S)[0], "my turn\n")

    def test_the_list_names_a_lock_with_too_many_claims_on_any_page(self):
        client = wire.Wire.open(self.server.address, timeout_ms=40000)
        self.addCleanup(client.close)
        for path in ("/locks", "/locks/many"):
            client.call(wire.create(path))
        # No page has room for the claims of `a`, or for both `b` and `c`.
        for name, claims in (("a", 3000), ("b", 1900), ("c", 1900)):
            client.ok(wire.create(f"/locks/many/{name}"))
            for _ in range(claims // 100):
                for xid in [client.submit(wire.create(
                        f"/locks/many/{name}/_c_{uuid.uuid4()}-lock-", flags=3))
                        for _ in range(100)]:
                    client.wait(xid)
        listed = subprocess.run([servers.troupe_program(), "locks", "list", "/locks/many"],
                                env=self.environment, text=True, capture_output=True, check=True,
                                timeout=DEADLINE_S)
        self.assertRegex(listed.stdout, "/locks/many/c +exclusive +1 +1899 ")
        self.assertIn("/locks/many/a has 3000 children, too many to list", listed.stdout)

    def process(self, told):
        """The process whose id is the next line of `told`; it does not outlive the test."""
        handle = os.pidfd_open(int(told.readline()))
        self.addCleanup(os.close, handle)
        self.addCleanup(lambda: has_ended(handle) or signal.pidfd_send_signal(handle, 9))
        return handle

    def test_a_signal_leaves_nothing_of_the_command(self):
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
            with self.subTest(number):
                path = f"/locks/{number.name}"
                holder = self.start(path, "--", "sh", "-c",
                                    f"trap 'exit 9' {number.value}; {ENDLESS} & echo $!; wait")
                worker = self.process(holder.stdout)
                holder.send_signal(number)
                self.assertEqual(holder.wait(DEADLINE_S), 9)
                self.assertTrue(has_ended(worker))
                self.assertEqual(self.claims(path), [])

    def test_a_lost_lock_ends_the_descendants_and_nobody_else(self):
        # The program inherits a child that is not the command's.
        holder = subprocess.Popen(
            ["sh", "-c", f'{ENDLESS} & echo $!; exec "$@"', "sh", servers.troupe_program(), "lock",
             "/locks/e", "--", "sh", "-c", WITH_WORKER],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=self.environment)
        self.addCleanup(holder.stdout.close)
        bystander, worker = self.process(holder.stdout), self.process(holder.stdout)
        self.run_it("/locks/e", "--revoke", self.claims("/locks/e")[0]["token"], "--force")
        self.assertEqual(holder.wait(DEADLINE_S), 4)
        self.assertEqual((has_ended(worker), has_ended(bystander)), (True, False))

    def test_a_killed_program_leaves_nothing_of_the_command(self):
        holder = self.start("/locks/f", "--", "sh", "-c", WITH_WORKER)
        worker = self.process(holder.stdout)
        holder.kill()
        holder.wait(DEADLINE_S)
        servers.wait_until(lambda: has_ended(worker), "the worker ends")

    def test_a_command_has_the_terminal(self):
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        script = f"trap 'read x; echo $x; exit 5' INT; read x; {ENDLESS} & echo $!; wait"
        holder = subprocess.Popen(
            ["setsid", "--ctty", servers.troupe_program(), "lock", "/locks/h", "--", "sh", "-c",
             script], stdin=theirs, stdout=subprocess.PIPE, env=self.environment)
        self.addCleanup(holder.stdout.close)
        os.write(ours, b"begin\n")
        worker = self.process(holder.stdout)
        os.write(ours, b"\x03typed\n")
        self.assertEqual(holder.wait(DEADLINE_S), 5)
        self.assertEqual((holder.stdout.readline(), has_ended(worker)), (b"typed\n", True))

    def test_a_waiter_that_is_ended_leaves_the_queue(self):
        holder = self.start("/locks/i", "--", "sleep", "1000")
        self.addCleanup(holder.wait, DEADLINE_S)
        self.addCleanup(holder.terminate)
        servers.wait_until(lambda: self.claims("/locks/i"), "the lock is held")
        waiter = self.start("/locks/i", "--timeout", "20", "--", "true")
        servers.wait_until(lambda: len(self.claims("/locks/i")) == 2, "somebody waits")
        waiter.terminate()
        self.assertEqual(waiter.wait(DEADLINE_S), -signal.SIGTERM)
        servers.wait_until(lambda: len(self.claims("/locks/i")) == 1, "nobody waits")

    def test_the_command_does_not_ignore_a_broken_pipe(self):
        code, _, _ = self.run_it("/locks/j", "--", "sh", "-c", "kill -PIPE $$")
        self.assertEqual(code, 128 + signal.SIGPIPE)

    def test_the_words_of_a_command(self):
        words = ["[1,2]", '["a"]', "[]", "[ -e /tmp ]", "", "--", "--json"]
        shown = "".join(f"<{word}>" for word in words)
        self.assertEqual(self.run_it("/locks/k", "--", "printf", "<%s>", *words), (0, shown, ""))
        line = "lock /locks/k -- printf '<%s>' " + " ".join(f"'{word}'" for word in words)
        for start in (["shell"], ["--timeout", "9", "lock", "/locks/k", "--", "printf", "<%s>",
                                  *words]):
            done = subprocess.run([servers.troupe_program(), *start], text=True, check=False,
                                  input=line, capture_output=True, timeout=DEADLINE_S,
                                  env=self.environment)
            self.assertEqual(done.stdout, shown, done.stderr)

    def test_a_command_that_is_missing(self):
        code, _, err = self.run_it("/locks/k", "--")
        self.assertEqual(code, 2)
        self.assertIn("a COMMAND is missing", err)
        self.assertNotIn("SIGKILL", err)  # The help's notes would bury the error.

    def test_a_missing_interpreter_is_named_as_a_cause(self):
        script = os.path.join(self.enterContext(tempfile.TemporaryDirectory()), "script")
        with open(script, "w", encoding="utf-8") as file:
            file.write("#!/no/such\n")
        os.chmod(script, 0o700)
        code, _, err = self.run_it("/locks/k", "--", script)
        self.assertEqual(code, 127)
        self.assertIn("interpreter", err)


if __name__ == "__main__":
    main()
