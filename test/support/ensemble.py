"""Members of one ensemble as processes of their own, from a file in configs/."""

import os
import pathlib
import re
import shutil
import signal
import subprocess
import tempfile

from . import servers
from .http import Http
from .ports import free_port
from .servers import four_letter, wait_until

START_DEADLINE_S = 30.0
LEADING = ("leader", "standalone")
# The addresses of single.yaml, as the ensembles' files write them.
SINGLE_ADDRESSES = {"127.0.0.1:2181": "127.0.0.1:218${node.id}",
                    "127.0.0.1:2180": "127.0.0.1:217${node.id}",
                    "127.0.0.1:2190": "127.0.0.1:219${node.id}"}


class Member(servers.Deployment):
    """One member. All run in the ensemble's folder, and their file takes ports from variables."""

    def __init__(self, number, host, config, data_dir):
        super().__init__(config, {"node.id": number}, folder=config.parent, host=host,
                         data_dir=config.parent / data_dir.replace("${node.id}", str(number)))
        self.log_path = self.folder / f"{number}.log"
        self.http_port, self.native_port, self.peer_port = free_port(), free_port(), free_port()
        self.configure()

    def configure(self, settings=(), variables=None):
        """For the next start."""
        self.arguments = [word for setting in settings for word in ("--set", setting)]
        self.variables = {"HOST": self.address[0], "PORT": str(self.port),
                          "HTTP_PORT": str(self.http_port), "NATIVE_PORT": str(self.native_port),
                          **(variables or {})}


class Ensemble:
    """The members of a shipped file. Only ports and directories are ours, and `settings`, which are
    given to the program as they are. With single.yaml, the server is member 1 and the leader.

    `hosts_of`: the address of each member, if not all are on 127.0.0.1. `wrapped`: what each
    command line begins with, by member; `environment`: more variables, by member.
    """

    def __init__(self, file="ensemble-3.yaml", settings=(), hosts_of=None, wrapped=None,
                 folder=None):
        text = (servers.ROOT / "configs" / file).read_text("utf-8")
        numbers = sorted(int(one) for one in re.findall(r'(\d+): "127\.0\.0\.1:288\d"', text))
        if file == "single.yaml":
            numbers = [1]
            for old, new in SINGLE_ADDRESSES.items():
                text = self._replaced(text, old, new)
        self.folder = str(folder or tempfile.mkdtemp(prefix="ensemble-"))
        os.makedirs(self.folder, exist_ok=True)
        shared = pathlib.Path(self.folder, pathlib.Path(file).name)
        hosts = hosts_of or dict.fromkeys(numbers, "127.0.0.1")
        data_dir = re.search(r'data_dir: "?([^"\s]+)', text)[1]
        self.members = {n: Member(n, hosts[n], shared, data_dir) for n in numbers}
        for number, launcher in (wrapped or {}).items():
            self.members[number].launcher = launcher
        self.settings = list(settings)
        self.environment = {}
        self.token = None  # An administrator's token, for `http` once access control is on.
        self.programs = dict.fromkeys(numbers, servers.troupe_program())
        self.ports = {n: member.port for n, member in self.members.items()}
        self.native_ports = {n: member.native_port for n, member in self.members.items()}
        self.peers = {n: (hosts[n], member.peer_port) for n, member in self.members.items()}
        text = re.sub(r'"127\.0\.0\.1:288(\d)"',
                      lambda found: '"{}:{}"'.format(*self.peers[int(found[1])]), text)
        text = self._replaced(text, "127.0.0.1:218${node.id}", "${HOST}:${PORT}")
        text = self._replaced(text, "127.0.0.1:217${node.id}", "${HOST}:${HTTP_PORT}")
        text = self._replaced(text, "127.0.0.1:219${node.id}", "${HOST}:${NATIVE_PORT}")
        shared.write_text(text)
        self.files = dict.fromkeys(numbers, shared)  # a test may give a member another one
        self._processes = {}

    @staticmethod
    def _replaced(text, old, new):
        if old not in text:
            raise AssertionError(f"{old} is not in the file any more")
        return text.replace(old, new)

    def address(self, number):
        return self.members[number].address

    def hosts_of(self, *numbers):
        """The connect string of those members; of all, without any."""
        return ",".join("{}:{}".format(*self.address(number)) for number in numbers or self.ports)

    @property
    def hosts(self):
        return self.hosts_of()

    @property
    def running(self):
        return sorted(self._processes)

    def add_slow_disks(self, sync_ms):
        """For the next starts. Returns a path for each member: while it exists, each sync of that
        member's log takes `sync_ms` longer."""
        library = os.path.join(self.folder, "slow_disk.so")
        subprocess.run(["cc", "-std=gnu11", "-O1", "-shared", "-fPIC", "-o", library,
                        servers.ROOT / "test/support/failing_disk.c", "-ldl"], check=True)
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        marks = {number: pathlib.Path(self.folder, f"slow-{number}") for number in self.ports}
        for number, mark in marks.items():
            self.environment[number] = {"LD_PRELOAD": library, "SLOW_SYNC_MS": str(sync_ms),
                                        "ASAN_OPTIONS": asan, "SLOW_WHILE": str(mark)}
        return marks

    def start(self, number):
        member = self.members[number]
        member.program, member.config = self.programs[number], self.files[number]
        member.configure(self.settings, self.environment.get(number))
        member.spawn()
        self._processes[number] = member.process

    def start_all(self):
        """All members that do not run; returns the leader."""
        for number in self.ports:
            if number not in self._processes:
                self.start(number)
        return self.wait()

    def pid(self, number):
        return self._processes[number].pid

    def send(self, number, which):
        self._processes[number].send_signal(which)

    def end(self, number, how=signal.SIGKILL):
        """Sends the signal and waits for the end."""
        process = self._processes.pop(number)
        process.send_signal(how)
        return process.wait(servers.STOP_DEADLINE_S)

    def ended(self):
        """The members that have ended by themselves, and were not waited for."""
        return [number for number, process in self._processes.items() if process.poll() is not None]

    def wait_for_end(self, number):
        """The exit code of a member that ends by itself."""
        return self._processes.pop(number).wait(servers.STOP_DEADLINE_S)

    def mode(self, number):
        return self.members[number].mode()

    def http(self, number):
        return Http(self.members[number].http_port, self.address(number)[0], self.token)

    def facts(self, number, component):
        """What that component of the member says in /status."""
        components = self.http(number).json("/status")["components"]
        return next(one["facts"] for one in components if one["name"] == component)

    def modes(self):
        return {number: self.mode(number) for number in self._processes}

    def leader(self):
        leaders = [number for number, mode in self.modes().items() if mode in LEADING]
        return leaders[0] if len(leaders) == 1 else None

    def mntr(self, number):
        lines = four_letter(self.address(number), "mntr").splitlines()
        return dict(line.removeprefix("zk_").split("\t", 1) for line in lines if "\t" in line)

    def wait(self, *only):
        """For a leader among those who run, or `only` some of them, and for all of these to serve;
        returns it."""
        def leader_of_all():
            modes = {number: self.mode(number) for number in only or self._processes}
            leaders = [number for number, mode in modes.items() if mode in LEADING]
            serving = {None, "read-only"}.isdisjoint(modes.values())
            return len(leaders) == 1 and serving and leaders[0]
        try:
            return wait_until(leader_of_all, "one leader, and the others following it",
                              START_DEADLINE_S)
        except AssertionError as gave_up:
            raise AssertionError(f"{gave_up}: {self.modes()}\n{self.tails()}") from gave_up

    def wait_until_durable(self):
        """Waits until every running member has all committed writes on its own disk. A member may
        answer a client earlier, as soon as a quorum of the others has the write."""
        def zxids(name):
            return [int(self.facts(number, "broadcast")[name], 16) for number in self.running]
        committed = max(zxids("committed_zxid"))
        wait_until(lambda: min(zxids("durable_zxid")) >= committed, "the writes on every disk")

    def log_path(self, number):
        return self.members[number].log_path

    def tails(self):
        """The ends of the logs, for messages."""
        return "\n".join(f"{number}: " + self.log_path(number).read_text()[-2500:]
                         for number in self.ports if self.log_path(number).exists())

    def remove(self):
        for number in list(self._processes):
            self.send(number, signal.SIGCONT)
            self.end(number, signal.SIGKILL)
        if not os.environ.get("CONFORMANCE_KEEP"):
            shutil.rmtree(self.folder, ignore_errors=True)
