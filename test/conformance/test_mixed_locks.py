#!/usr/bin/python3
"""Unmodified Curator and kazoo beside native callers on the same locks, three servers, and what may
happen to them. Who excludes whom is judged by a store that compares tokens (configs/mixed-lock)."""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

from kazoo.client import KazooClient

from support import servers
from support.case import main
from support.ensemble import Ensemble
from support.servers import wait_until

EXAMPLE = servers.ROOT / "configs" / "mixed-lock"
sys.path.insert(0, str(EXAMPLE))
import store as example_store  # noqa: E402  pylint: disable=wrong-import-position

JAVAC = shutil.which("javac")
CURATOR = ":".join(f"/usr/share/java/{name}.jar" for name in (
    "curator-recipes", "curator-framework", "curator-client", "zookeeper", "zookeeper-jute",
    "slf4j-simple"))
NATIVE = os.environ.get("NATIVE_TURNS_PROGRAM",
                        str(servers.ROOT / "build" / "release" / "bin" / "native_turns"))
ALL_DONE_S = 60
PERMITS = 2


def curator_installed():
    return JAVAC and all(map(os.path.exists, CURATOR.split(":")))


class Store(example_store.Store):
    """Whoever is named by `hold` gets no answer to the first write of its turn, until it is let
    go."""

    def __init__(self):
        super().__init__()
        self._held = self.last_held = None
        self._in = threading.Event()
        self._go = threading.Event()
        self._thread = threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True)
        self._thread.start()

    def before_answer(self, part, name):
        if part == "begin" and name == self._held:
            self._held = None
            go = self._go  # the next `hold` may come before this thread waits
            self._in.set()
            go.wait(ALL_DONE_S)

    def hold(self, name):
        """Returns when `name` is in the middle of a turn."""
        self._in.clear()
        self._go = threading.Event()
        self._held = self.last_held = name
        if not self._in.wait(ALL_DONE_S):
            raise AssertionError(f"{name} never got its turn: {self.writes[-10:]}")

    def let_go(self):
        self._go.set()

    def newest_of_others(self, name):
        with self.lock:
            return max([token for _, _, token, who, _ in self.writes if who != name], default=0)

    def close(self):
        self._go.set()
        self.shutdown()
        self.server_close()
        self._thread.join()


class Contest:
    """Programs of several makes that take turns at one path, and their store."""

    def __init__(self, case, path, callers, turns):
        self.path, self.turns = path, turns
        self.store = Store()
        case.addCleanup(self.store.close)
        self.processes = {}
        for make, kind in callers:
            name = f"{make}-{kind}-{len(self.processes)}"
            errors = open(case.folder / f"{path.replace('/', '_')}-{name}.err", "w+b")
            case.addCleanup(errors.close)
            self.processes[name] = subprocess.Popen(
                [*case.command(make), path, kind, name, str(self.store.port), str(turns)],
                stdin=subprocess.DEVNULL, stdout=errors, stderr=errors)
            case.addCleanup(self._end, self.processes[name])

    @staticmethod
    def _end(process):
        if process.poll() is None:
            process.send_signal(signal.SIGCONT)
            process.kill()
            process.wait()

    def wait(self):
        """Until all have had their turns."""
        for name, process in self.processes.items():
            try:
                code = process.wait(ALL_DONE_S)
            except subprocess.TimeoutExpired:
                raise AssertionError(f"{self.path}: {name} has not had its turns: "
                                     f"{self.store.writes[-10:]}") from None
            if code != 0:
                raise AssertionError(f"{self.path}: {name} ended with {code}")

    def end(self):
        for process in self.processes.values():
            self._end(process)

    def fenced(self):
        return [name for *_, name, taken in self.store.writes if not taken]

    def judge(self, case, fenced=()):
        """Who was turned away, and whether every holder had a newer token than those before whom
        it excludes. Of two who hold together though they must not, the older is turned away."""
        case.assertEqual(sorted(self.fenced()), sorted(fenced), self.path)
        case.assertLessEqual(self.store.most_inside, PERMITS, self.path)
        newest = writer = 0
        for part, kind, token, name, taken in self.store.writes:
            if kind == "permit" or not taken or part != "begin":
                continue
            case.assertGreater(token, writer if kind == "read" else newest,
                               f"{self.path}: {name} got an old token")
            newest = max(newest, token)
            if kind != "read":
                writer = token

    def wait_for_line(self, client):
        """Until everybody has a claim, and the same one as at the look before; or somebody has got
        past the one whom the store holds, which is for `judge` to report."""
        looks = [None]

        def stands():
            looks.append(sorted(client.get_children(self.path)))
            return len(looks[-1]) == len(self.processes) and looks[-1] == looks[-2]
        wait_until(lambda: stands() or self.overtaken(), "everybody in the line", ALL_DONE_S)

    def overtaken(self):
        """Whether others have written since the one who is held began."""
        return self.store.writes[-1][3] != self.store.last_held

    def turns_of(self, name):
        return sum(who == name and part == "begin" for part, _, _, who, _ in self.store.writes)


@unittest.skipUnless(curator_installed(), "libcurator-recipes-java or javac is not installed")
class MixedLocks(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="mixed-locks-"))
        cls.ensemble = None
        try:
            subprocess.run([JAVAC, "-cp", CURATOR, "-d", str(cls.folder),
                            str(EXAMPLE / "CuratorTurns.java")], check=True, timeout=ALL_DONE_S)
            cls.ensemble = Ensemble("mixed-lock/mixed-lock.yaml")
            cls.ensemble.start_all()
        except BaseException:
            cls.tearDownClass()
            raise

    @classmethod
    def tearDownClass(cls):
        if cls.ensemble is not None:
            cls.ensemble.remove()
        shutil.rmtree(cls.folder, ignore_errors=True)

    def command(self, make):
        natives = ",".join(f"127.0.0.1:{port}" for port in self.ensemble.native_ports.values())
        return {"curator": [servers.JAVA, *servers.JVM_FLAGS, "-Xmx96m",
                            "-Dorg.slf4j.simpleLogger.defaultLogLevel=off",
                            "-cp", f"{CURATOR}:{self.folder}", "CuratorTurns", self.ensemble.hosts],
                "kazoo": ["/usr/bin/python3", "-W", "ignore", "-B",
                          str(EXAMPLE / "kazoo_turns.py"), self.ensemble.hosts],
                "native": [NATIVE, natives]}[make]

    def test_every_recipe(self):
        contests = [Contest(self, path, callers, turns=10) for path, callers in (
            ("/locks/mutex", [("curator", "mutex"), ("kazoo", "curator-mutex"),
                              ("native", "mutex"), ("native", "mutex")]),
            ("/locks/shared", [("curator", "write"), ("curator", "read"), ("native", "write"),
                               ("native", "read")]),
            ("/locks/permits", [("curator", "permit"), ("native", "permit"),
                                ("native", "permit")]),
            ("/locks/latch", [("curator", "latch"), ("native", "latch")]),
            ("/locks/selector", [("curator", "selector"), ("native", "mutex")]),
            ("/kazoo/mutex", [("kazoo", "mutex"), ("native", "mutex")]),
            ("/kazoo/shared", [("kazoo", "write"), ("native", "write"), ("native", "read")]),
            # Kazoo's readers wait for writers that come later, and these for them (docs/locks.md).
            ("/kazoo/readers", [("kazoo", "read"), ("native", "read")]),
            ("/kazoo/permits", [("kazoo", "permit"), ("native", "permit"), ("native", "permit")]),
            ("/kazoo/election", [("kazoo", "leader"), ("native", "leader")]))]
        for contest in contests:
            contest.wait()
            contest.judge(self)
            for name in contest.processes:
                self.assertEqual(contest.turns_of(name), contest.turns, name)

    def test_a_foreign_dialect(self):
        contests = [Contest(self, path, [caller], turns=1) for path, caller in (
            ("/kazoo/foreign", ("curator", "mutex")), ("/locks/foreign", ("kazoo", "mutex")),
            ("/kazoo/stranger", ("kazoo", "curator-mutex")))]
        for contest in contests:
            contest.wait()
            self.assertEqual(contest.store.writes, [], contest.path)
            refused = next(self.folder.glob(contest.path.replace("/", "_") + "*.err")).read_text()
            self.assertIn("NoAuth", refused)

    def test_nobody_gets_in_beside_a_writer_or_a_reader(self):
        # Turns are too short to meet by chance: here each lasts until all others have asked.
        client = KazooClient(self.ensemble.hosts)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.start(ALL_DONE_S)
        for path, callers in (
                ("/locks/slow", [("curator", "write"), ("native", "write"), ("native", "read")]),
                ("/locks/slower", [("native", "write"), ("curator", "read")]),
                ("/kazoo/slow", [("kazoo", "write"), ("native", "write"), ("native", "read")])):
            contest = Contest(self, path, callers, turns=10**9)
            for name in contest.processes:
                contest.store.hold(name)
                contest.wait_for_line(client)
                contest.store.let_go()
            contest.end()
            contest.judge(self)

    def test_kills_pauses_and_expiry(self):
        self.suffer("/locks/faults",
                    [("curator", "mutex"), ("kazoo", "curator-mutex"), ("native", "mutex")])

    def test_kills_pauses_and_expiry_in_the_dialect_of_kazoo(self):
        self.suffer("/kazoo/faults", [("kazoo", "write"), ("native", "write"), ("native", "read")])

    def suffer(self, path, callers):
        """A contest in which each caller is paused once, and loses the ensemble's leader once."""
        contest = Contest(self, path, callers, turns=10**9)
        store = contest.store
        for name, process in contest.processes.items():
            # Paused in the middle of its turn, longer than its session lives: others go on, and
            # what it writes afterwards is refused.
            store.hold(name)
            process.send_signal(signal.SIGSTOP)
            mine = max(token for _, _, token, who, _ in store.writes if who == name)
            wait_until(lambda: store.newest_of_others(name) > mine, "the next one's turn",
                       ALL_DONE_S)
            process.send_signal(signal.SIGCONT)
            store.let_go()
        for name in contest.processes:
            # The leader's power goes in the middle of a turn: it goes on, and nobody else begins.
            store.hold(name)
            leader = self.ensemble.wait()
            self.ensemble.end(leader)
            self.ensemble.wait()
            store.let_go()
            self.ensemble.start_all()
        for name in contest.processes:
            store.hold(name)  # everybody gets its turn again
            store.let_go()
        contest.end()
        contest.judge(self, fenced=contest.processes)


if __name__ == "__main__":
    main()
