#!/usr/bin/python3
"""The programs of configs/embedded. EXAMPLE_PROGRAMS is their folder in the build TROUPE_BUILD."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

from support.case import main
from support.ports import free_port
from support.servers import ROOT, troupe_program, wait_until

EXAMPLES = ROOT / "configs" / "embedded"
BUILD = pathlib.Path(os.environ.get("TROUPE_BUILD", ROOT / "build" / "release"))
PROGRAMS = pathlib.Path(os.environ.get("EXAMPLE_PROGRAMS", BUILD / "bin"))
DEADLINE_S = 60
ELECTION = "/troupe/locks/bookkeeper"


def run(*command, **variables):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True,
                          check=False, timeout=900, env={**os.environ, **variables})
    if done.returncode != 0:
        raise AssertionError(f"{command}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


class Application:
    """A running example. Its output goes to files, so a pause of the reader never blocks it."""

    def __init__(self, case, name, command, plugins=BUILD / "lib/troupe/plugins"):
        self._output, self._log = case.folder / f"{name}.out", case.folder / f"{name}.log"
        self._lines_read = 0
        environment = {**os.environ, "TROUPE_PLUGIN_PATH": str(plugins)} if plugins else None
        with open(self._output, "wb") as output, open(self._log, "ab") as log:
            self.process = subprocess.Popen(command, cwd=case.folder, env=environment,
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=log)
        case.addCleanup(self.kill)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def lines(self):
        """The complete lines so far."""
        return self._output.read_text("utf-8").split("\n")[:-1]

    def unread_lines(self):
        return self.lines()[self._lines_read:]

    def read_lines(self):
        lines = self.unread_lines()
        self._lines_read += len(lines)
        return lines

    def log_tail(self):
        return self._log.read_text("utf-8", "replace")[-2000:]


class ExampleCase(unittest.TestCase):

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check_orders(self, program, **options):
        """Every order is handled once, and each under a grant of its own."""
        server = f"127.0.0.1:{free_port()}"
        text = (EXAMPLES / "orders.yaml").read_text("utf-8")
        (self.folder / "orders.yaml").write_text(text.replace("127.0.0.1:2190", server), "utf-8")
        shop = Application(self, "orders", [program], **options)
        troupe = [troupe_program(), "--server", server]
        wait_until(lambda: subprocess.run([*troupe, "queue", "list"], capture_output=True,
                                          check=False).returncode == 0, "the server", DEADLINE_S)

        # While the test holds the lock, each of the three clerks has one order and waits.
        orders = [f"order {number}" for number in range(7)]
        holder = subprocess.Popen([*troupe, "lock", "stock", "--", "sh", "-c", "echo held; cat"],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        with holder:
            self.assertEqual(holder.stdout.readline(), "held\n")
            for order in orders:
                run(*troupe, "queue", "put", "orders", order)
            wait_until(lambda: len(run(*troupe, "ls", "/troupe/locks/stock").split()) == 4,
                       "three clerks to wait for the lock", DEADLINE_S)
            self.assertEqual(shop.lines(), [])

        wait_until(lambda: len(shop.lines()) >= len(orders), "all orders", DEADLINE_S)
        handled = [line.split(": token ") for line in shop.lines()]
        self.assertEqual(sorted(order for order, _ in handled), orders, shop.log_tail())
        tokens = [int(token) for _, token in handled]
        self.assertEqual(tokens, sorted(set(tokens)))


class Orders(ExampleCase):

    def test_the_manual_opens_with_the_whole_example(self):
        source = (EXAMPLES / "orders.cpp").read_text("utf-8")
        page = (ROOT / "docs/use/embedding.md").read_text("utf-8")
        self.assertEqual(re.search(r"```\w+\n(.*?)```", page, re.DOTALL)[1], source)
        self.assertLessEqual(len(source.splitlines()), 50)

    def test_three_actors_handle_orders_under_the_lock(self):
        self.check_orders(PROGRAMS / "orders")


class Reception(ExampleCase):

    def test_the_manual_shows_the_whole_example(self):
        page = (ROOT / "docs/use/embedding.md").read_text("utf-8")
        for name in ("reception.hpp", "reception.cpp", "reception_test.cpp"):
            self.assertIn((EXAMPLES / name).read_text("utf-8"), page)

    def test_another_process_orders_through_the_middleman(self):
        server = f"127.0.0.1:{free_port()}"
        text = (EXAMPLES / "orders.yaml").read_text("utf-8")
        (self.folder / "orders.yaml").write_text(text.replace("127.0.0.1:2190", server), "utf-8")
        command = [PROGRAMS / "reception", f"--port={free_port()}"]
        wait_until(Application(self, "reception", command).lines, "the port", DEADLINE_S)
        self.assertRegex(run(*command, "--order=two chairs"), r"^order \S+\n$")
        self.assertIn("two chairs",
                      run(troupe_program(), "--server", server, "queue", "peek", "orders"))

    def test_the_unit_test_passes_and_writes_no_file(self):
        test = Application(self, "test", [PROGRAMS / "reception_test", "-n"])
        self.assertEqual(test.process.wait(DEADLINE_S), 0, test.log_tail())
        self.assertRegex("\n".join(test.lines()) + test.log_tail(), r"checks: +2")
        self.assertEqual(sorted(os.listdir(self.folder)), ["test.log", "test.out"])


class Auction(ExampleCase):

    def test_the_manual_shows_the_rules_and_their_test(self) -> None:
        page = (ROOT / "docs/use/embedding.md").read_text("utf-8")
        for name, start in (("auction.hpp", "struct auction"), ("auction_test.cpp", "CAF_TEST")):
            source = (EXAMPLES / name).read_text("utf-8")
            self.assertIn(source[source.index(start):], page)

    def test_the_unit_test_passes(self) -> None:
        output = run(PROGRAMS / "auction_test", "-n")
        self.assertIn("vase sold: 20\n", output)


class Installed(ExampleCase):

    def test_the_examples_build_against_the_installed_package(self):
        prefix, source = self.folder / "prefix", self.folder / "application"
        run("cmake", "--install", BUILD, "--prefix", prefix)
        shutil.copytree(EXAMPLES, source)
        upgraded = pathlib.Path(__file__).with_name("upgraded_examples.cmake").read_text("utf-8")
        with (source / "CMakeLists.txt").open("a", encoding="utf-8") as project:
            project.write(f'set(EXAMPLES_DIR "{source}")\n{upgraded}')
        run("cmake", "-G", "Ninja", "-S", source, "-B", source / "build",
            f"-DCMAKE_PREFIX_PATH={prefix}",
            f"-DCMAKE_CXX_FLAGS={os.environ.get('CXXFLAGS', '')} -Wall -Wextra -Wpedantic -Werror")
        run("cmake", "--build", source / "build", "--parallel", "1")
        self.check_orders(source / "build" / "orders", plugins=None)
        run(sys.executable, "-B", pathlib.Path(__file__).with_name("test_bank.py"), "Compact",
            "WithAuctions", BANK_PROGRAM=str(source / "build" / "bank"))


class FencedStore:
    """An external store that refuses a token below the largest one that it has seen."""

    def __init__(self):
        self.writers = {}  # The member that has used each token.
        self.accepted, self.refused = [], []

    def write(self, member, token):
        if self.writers.setdefault(token, member) != member:
            raise AssertionError(f"members {self.writers[token]} and {member} had token {token}")
        is_stale = bool(self.accepted) and token < self.accepted[-1]
        (self.refused if is_stale else self.accepted).append(token)


class Singleton(ExampleCase):
    """Three processes each embed a member. Their lines `entry TOKEN` are writes to the store."""

    def setUp(self):
        super().setUp()
        self.store, self.members, self.servers, self.starts = FencedStore(), {}, {}, 0
        text = (EXAMPLES / "bookkeeper.yaml").read_text("utf-8")
        text = re.sub(r"127\.0\.0\.1:288\d", lambda _: f"127.0.0.1:{free_port()}", text)
        text = text.replace("127.0.0.1:219${node.id}", "${NATIVE_ADDRESS}")
        (self.folder / "bookkeeper.yaml").write_text(text, "utf-8")
        for member in (1, 2, 3):
            self.servers[member] = f"127.0.0.1:{free_port()}"
            self.start(member)

    def start(self, member):
        self.starts += 1
        self.members[member] = Application(
            self, f"member-{member}-start-{self.starts}",
            ["env", f"NATIVE_ADDRESS={self.servers[member]}", PROGRAMS / "bookkeeper", str(member)])

    def troupe(self, *words):
        return run(troupe_program(), "--server", ",".join(self.servers.values()), *words)

    def wait(self, condition, what):
        try:
            return wait_until(condition, what, DEADLINE_S)
        except AssertionError as error:
            logs = "\n".join(f"{n}: {member.log_tail()}" for n, member in self.members.items())
            raise AssertionError(f"{error}\n{logs}") from error

    def deliver_writes(self, *members):
        for member in members:
            for line in self.members[member].read_lines():
                if line.startswith("entry "):
                    self.store.write(member, int(line.split()[1]))

    def await_term(self, after, without=None):
        """Returns the token and the member of the newest term, once it is newer than `after` and
        has written twice. An instance writes again only when the tree has accepted its entry."""
        def newer_token():
            self.deliver_writes(*(member for member in self.members if member != without))
            newest = self.store.accepted[-2:]
            return len(newest) == 2 and newest[0] == newest[1] > after
        self.wait(newer_token, f"a term after token {after}")
        token = self.store.accepted[-1]
        return token, self.store.writers[token]

    def await_candidates(self):
        def claims():
            done = subprocess.run(
                [troupe_program(), "--server", ",".join(self.servers.values()), "ls", ELECTION],
                capture_output=True, text=True, check=False)
            return done.stdout.split()
        self.wait(lambda: len(claims()) == 3, "three candidates")

    def await_stop(self, member, token):
        self.wait(lambda: f"stopped {token}" in self.members[member].lines(),
                  f"member {member} to stop its instance")

    def kill_leader(self, token, member):
        self.members[member].kill()
        successor = self.await_term(token)
        self.start(member)
        return successor

    def pause_leader(self, token, member):
        """A write of the paused leader reaches the store after one of its successor."""
        paused = self.members[member]
        self.wait(paused.unread_lines, "a write in flight")
        paused.process.send_signal(signal.SIGSTOP)
        in_flight = [line for line in paused.unread_lines() if line.startswith("entry ")]
        newest = max([token, *(int(line.split()[1]) for line in in_flight)])
        successor = self.await_term(newest, without=member)
        refused = len(self.store.refused)
        paused.process.send_signal(signal.SIGCONT)
        self.await_stop(member, newest)
        self.deliver_writes(member)
        self.assertGreaterEqual(len(self.store.refused), refused + len(in_flight))
        return successor

    def revoke_leader(self, token, member):
        """The session survives, so only the guard stops the old instance's writes to the tree."""
        if f"stopped {token}" not in self.members[member].lines():
            self.troupe("lock", ELECTION, "--revoke", token, "--force")
        self.await_stop(member, token)
        return self.await_term(token)

    def stop_leader(self, token, member):
        self.members[member].process.terminate()
        self.assertEqual(self.members[member].process.wait(DEADLINE_S), 0)
        self.await_stop(member, token)
        successor = self.await_term(token)
        self.start(member)
        return successor

    def test_no_store_accepts_a_stale_token_through_kills_and_pauses(self):
        faults = [self.kill_leader, self.pause_leader, self.revoke_leader, self.stop_leader]
        rounds = int(os.environ.get("TROUPE_ROBUSTNESS_ROUNDS", "1"))
        term = self.await_term(0)
        for fault in faults * rounds:
            self.await_candidates()
            term = self.await_term(term[0] - 1)  # A slow machine may have ended it meanwhile.
            term = fault(*term)

        self.assertTrue(self.store.refused)
        self.assertGreater(len(set(self.store.accepted)), len(faults) * rounds)
        # The sequence numbers give the order in which the tree has accepted the entries.
        entries = sorted((int(sequence), int(token)) for token, sequence in
                         (name.split("-") for name in self.troupe("ls", "/ledger").split()))
        tokens = [token for _, token in entries]
        self.assertEqual(tokens, sorted(tokens))
        self.assertGreater(len(set(tokens)), len(faults) * rounds)


if __name__ == "__main__":
    main()
