"""Programs that take turns at one lock, judged by the store of configs/mixed-lock."""

import runpy
import signal
import subprocess
import threading

from .servers import ROOT, wait_until

EXAMPLE = ROOT / "configs" / "mixed-lock"
EXAMPLE_STORE = runpy.run_path(str(EXAMPLE / "store.py"))["Store"]
ALL_DONE_S = 60
PERMITS = 2


class Store(EXAMPLE_STORE):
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
