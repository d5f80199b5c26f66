"""Starts and stops the servers that tests and benchmarks talk to.

`make` has three kinds, chosen by the environment variable CONFORMANCE_SERVER:

* unset or ``troupe``: the program named by TROUPE_PROGRAM, with the composition TROUPE_CONFIG
  (default: ``configs/memory.yaml`` of this checkout);
* ``zookeeper``: a standalone ZooKeeper from Debian's package ``zookeeper``;
* ``host:port``: something that already runs; nothing is started or stopped.

Readiness is a condition with a deadline, never a pause of a fixed length.
"""

import contextlib
import os
import pathlib
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

from .ports import free_port

ROOT = pathlib.Path(__file__).resolve().parents[2]

START_DEADLINE_S = 60.0
STOP_DEADLINE_S = 30.0

# Both servers get the same limits, so that negotiated values can be compared.
TICK_MS = 500
MIN_TIMEOUT_MS = 1000
MAX_TIMEOUT_MS = 40000
REAP_INTERVAL_MS = 100
SUPER_DIGEST = "super:D/InIHSb7yEEbrWz8b9l71RjZJU="  # of SUPER_LOGIN
SUPER_LOGIN = "super:test"

JAVA = os.environ.get("CONFORMANCE_JAVA", "/usr/bin/java")
ZOOKEEPER_CLASSPATH = (os.environ.get("TROUPE_ZOOKEEPER_CLASSPATH")
                       or "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar")
JVM_FLAGS = ["-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto"]

# The names are those that `troupe describe` prints.
TROUPE_OPTIONS = {
    "sessions.timeout.min": f"{MIN_TIMEOUT_MS}ms",
    "sessions.timeout.max": f"{MAX_TIMEOUT_MS}ms",
    "sessions.tick": f"{TICK_MS}ms",
    "tree.reap_interval": f"{REAP_INTERVAL_MS}ms",
    "tree.extended_types": "true",
    "tree.enforce_quota": "true",
    "clients.super_digest": SUPER_DIGEST,
    "clients.four_letter_words": "*",
}


# A `plain` server has ZooKeeper's defaults: no TTL nodes, quotas not enforced, no super user.
PLAIN_TROUPE = {"tree.extended_types": None, "tree.enforce_quota": "false",
                "clients.super_digest": None}
PLAIN_ZOOKEEPER = {"zookeeper.extendedTypesEnabled": "false", "zookeeper.enforceQuota": "false",
                   "zookeeper.DigestAuthenticationProvider.superDigest": None}


class ServerError(RuntimeError):
    """The server did not do what it was told to; the message holds the tail of its log."""


def troupe_program():
    """Path of the troupe program, from TROUPE_PROGRAM or the release build."""
    return os.environ.get("TROUPE_PROGRAM", str(ROOT / "build" / "release" / "bin" / "troupe"))


def troupe_config(name="memory.yaml"):
    """Path of a shipped composition."""
    return str(ROOT / "configs" / name)


def four_letter(address, word, tail=b"", half_close=False, timeout_s=10.0):
    """Sends a four-letter word and returns everything the server writes before it closes."""
    with socket.create_connection(address, timeout=timeout_s) as link:
        link.sendall(word.encode() + tail)
        if half_close:
            with contextlib.suppress(OSError):  # the whole answer may be here and the end as well
                link.shutdown(socket.SHUT_WR)
        parts = []
        while True:
            part = link.recv(65536)
            if not part:
                return b"".join(parts).decode("utf-8", "replace")
            parts.append(part)


def wait_until(condition, what, timeout_s=20.0, poll_s=0.01):
    """Polls until `condition()` is true and returns its value; names `what` when it never is."""
    deadline = time.monotonic() + timeout_s
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > deadline:
            raise AssertionError(f"gave up after {timeout_s:g} s waiting for: {what}")
        select.select([], [], [], poll_s)


def _serving(address):
    """True when the server answers `srvr` with its mode, or refuses `srvr` by its whitelist."""
    try:
        text = four_letter(address, "srvr", timeout_s=2.0)
    except OSError:
        return False
    return "Mode:" in text or "whitelist" in text


class Server:
    """One server process; subclasses say how it is started.

    It runs in `folder`, or else in a temporary one. `launcher` is the start of its command line,
    such as prlimit. `variables` are added to its environment; None removes one.
    """

    kind = "server"

    def __init__(self, folder=None, data_dir=None, port=None, host="127.0.0.1"):
        self._keep = folder is None and bool(os.environ.get("CONFORMANCE_KEEP"))
        self.folder = pathlib.Path(folder or tempfile.mkdtemp(prefix=f"{self.kind}-"))
        self.data_dir = pathlib.Path(data_dir) if data_dir else self.folder / "data"
        self.port = port or free_port()
        self.address = (host, self.port)
        self.log_path = self.folder / "server.log"
        self.launcher = []
        self.variables = {}
        self.process = None

    @property
    def hosts(self):
        """The connect string of clients."""
        return f"{self.address[0]}:{self.address[1]}"

    @property
    def pid(self):
        return self.process.pid

    @property
    def pids(self):
        """All processes, for the load generator."""
        return str(self.pid)

    def command(self):
        """The argument list that starts the server."""
        raise NotImplementedError

    def answers(self):
        """Whether the server is ready for clients."""
        return _serving(self.address)

    def spawn(self):
        """Starts the process without waiting for anything."""
        self.folder.mkdir(parents=True, exist_ok=True)
        environment = {name: value for name, value in {**os.environ, **self.variables}.items()
                       if value is not None}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.launcher, *self.command()], stdin=subprocess.DEVNULL, stdout=log,
                stderr=subprocess.STDOUT, cwd=self.folder, env=environment)

    def start(self):
        """Starts the process and returns when it serves clients."""
        self.spawn()
        self.wait_for_service(time.monotonic() + START_DEADLINE_S)
        return self

    def wait_for_service(self, deadline, needed=()):
        """Returns when it serves clients. `needed`: servers without which it never does."""
        while not self.answers():
            for server in (self, *needed):
                server.check_alive()
            if time.monotonic() > deadline:
                self.kill9()
                raise ServerError(f"{self.kind} did not serve port {self.port} in time; its log:\n"
                                  f"{self.log_tail()}")
            select.select([], [], [], 0.02)

    def check_alive(self):
        if self.process.poll() is not None:
            raise ServerError(f"{self.kind} ended with exit code {self.process.returncode} "
                              f"unexpectedly; its log:\n{self.log_tail()}")

    def running(self):
        return self.process is not None and self.process.poll() is None

    def mode(self):
        """What the server says that it is; nothing if it does not serve."""
        with contextlib.suppress(OSError):
            for line in four_letter(self.address, "srvr", timeout_s=2.0).splitlines():
                if line.startswith("Mode: "):
                    return line[len("Mode: "):]
        return None

    def resident_kib(self):
        """Resident memory of the process now."""
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text().splitlines():
            if line.startswith("VmRSS:"):
                return int(line.split()[1])
        raise ServerError(f"process {self.pid} of {self.kind} has no memory; it ended")

    def stop(self):
        """Asks the process to end (SIGTERM) and returns its exit code."""
        if self.process is None:
            return None
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(STOP_DEADLINE_S)
            except subprocess.TimeoutExpired:
                self.kill9()
                raise ServerError(f"{self.kind} ignored SIGTERM for {STOP_DEADLINE_S:g} s; its "
                                  f"log:\n{self.log_tail()}") from None
        return self.process.returncode

    def kill9(self):
        """Ends the process the way a power switch would."""
        self.process.kill()
        self.process.wait()

    def pause(self):
        self.process.send_signal(signal.SIGSTOP)

    def unpause(self):
        self.process.send_signal(signal.SIGCONT)

    def log(self):
        """Everything that the server printed."""
        return self.log_path.read_text("utf-8", "replace")

    def log_tail(self, lines=60):
        """The end of what the server printed."""
        if not self.log_path.exists():
            return "(no log)"
        return "\n".join(self.log().splitlines()[-lines:])

    def wipe(self):
        """Deletes the data and the log; the server must not run."""
        shutil.rmtree(self.data_dir, ignore_errors=True)
        self.log_path.unlink(missing_ok=True)

    def remove(self):
        """Deletes the server's folder. CONFORMANCE_KEEP keeps a temporary one."""
        if not self._keep:
            shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, error, trace):
        try:
            if kind is not None:
                print(f"---- end of the log of {self.kind} ({self.log_path}):\n{self.log_tail()}",
                      file=sys.stderr)
            self.stop()
        finally:
            self.remove()


class Deployment(Server):
    """`troupe run CONFIG`, with no other settings than `options`, and then `arguments`."""

    kind = "troupe"

    def __init__(self, config, options=None, program=None, **kwargs):
        super().__init__(**kwargs)
        self.program = program or troupe_program()
        self.config = config
        self.options = dict(options or {})
        self.arguments = []

    def set_option(self, name, value):
        """For the next start; None removes it."""
        self.options[name] = value

    def own_settings(self):
        """The settings that `options` override."""
        return {}

    def command(self):
        line = [str(self.program), "run", str(self.config)]
        chosen_options = {k: v for k, v in self.options.items() if v is not None}
        if threads := os.environ.get("TROUPE_TEST_IO_THREADS"):
            chosen_options.setdefault("runtime.io_threads", threads)
        for name, value in {**self.own_settings(), **chosen_options}.items():
            line += ["--set", f"{name}={value}"]
        return line + self.arguments


class TlsDeployment(Deployment):
    """Its ports may require TLS, so only its log shows that it is ready. A start empties the log."""

    def spawn(self):
        self.log_path.unlink(missing_ok=True)
        super().spawn()

    def answers(self):
        return " info ready " in self.log()


class Troupe(Deployment):
    """The program on ports and data of its own. `options` override `defaults`; None removes one.

    `file_limit` bounds its open files, soft and hard.
    """

    defaults = TROUPE_OPTIONS

    def __init__(self, config=None, options=None, file_limit=None, **kwargs):
        super().__init__(config or os.environ.get("TROUPE_CONFIG") or troupe_config(),
                         {**self.defaults, **(options or {})}, **kwargs)
        if file_limit is not None:
            self.launcher = ["prlimit", f"--nofile={file_limit}"]

    def own_settings(self):
        settings = {"clients.listen": self.hosts, "node.data_dir": str(self.data_dir)}
        # Servers of other tests run beside this one.
        text = pathlib.Path(self.config).read_text("utf-8")
        for kind, name in (("gateway.http", "http"), ("gateway.rpc", "native")):
            if kind in text:
                settings[f"{name}.listen"] = "127.0.0.1:0"
        return settings


class ZooKeeper(Server):
    """A standalone ZooKeeper of Debian's package, set up like TROUPE_OPTIONS."""

    kind = "zookeeper"
    jvm_flags = JVM_FLAGS
    main_class = "org.apache.zookeeper.server.ZooKeeperServerMain"
    timing = (f"tickTime={TICK_MS}\nminSessionTimeout={MIN_TIMEOUT_MS}\n"
              f"maxSessionTimeout={MAX_TIMEOUT_MS}\n")
    defaults = {
        "zookeeper.extendedTypesEnabled": "true",
        "zookeeper.enforceQuota": "true",
        "zookeeper.DigestAuthenticationProvider.superDigest": SUPER_DIGEST,
        "znode.container.checkIntervalMs": str(REAP_INTERVAL_MS),
        "zookeeper.preAllocSize": "1024",
    }

    def __init__(self, properties=None, **kwargs):
        super().__init__(**kwargs)
        self._properties = {
            "zookeeper.admin.enableServer": "false",
            "zookeeper.4lw.commands.whitelist": "*",
            # INFO would cost ZooKeeper a line per session.
            "org.slf4j.simpleLogger.defaultLogLevel": "warn",
            **self.defaults, **(properties or {})}

    @staticmethod
    def installed():
        """True when Debian's package and a Java are there."""
        return os.path.exists(JAVA) and os.path.exists(ZOOKEEPER_CLASSPATH.split(":")[0])

    def configuration(self):
        """The text of zoo.cfg."""
        return (f"{self.timing}dataDir={self.data_dir}\nclientPortAddress=127.0.0.1\n"
                f"clientPort={self.port}\nmaxClientCnxns=0\n")

    def command(self):
        self.data_dir.mkdir(parents=True, exist_ok=True)
        config = self.folder / "zoo.cfg"
        config.write_text(self.configuration())
        flags = [f"-D{k}={v}" for k, v in self._properties.items() if v is not None]
        return [JAVA, *self.jvm_flags, *flags, "-cp", ZOOKEEPER_CLASSPATH, self.main_class,
                str(config)]


class External:
    """A server that somebody else runs."""

    kind = "external"

    def __init__(self, hosts):
        host, _, port = hosts.rpartition(":")
        self.address = (host, int(port))
        self.port = int(port)

    @property
    def hosts(self):
        return f"{self.address[0]}:{self.address[1]}"

    def start(self):
        wait_until(lambda: _serving(self.address), f"a server at {self.hosts}")
        return self

    def stop(self):
        return None

    def remove(self):
        pass

    def log_tail(self, lines=0):
        return "(the server runs elsewhere)"

    def __enter__(self):
        return self.start()

    def __exit__(self, kind, error, trace):
        return None


def chosen():
    """What CONFORMANCE_SERVER names: ``troupe``, ``zookeeper`` or ``host:port``."""
    return os.environ.get("CONFORMANCE_SERVER") or "troupe"


def make(which=None, config=None, options=None, properties=None, plain=False, **kwargs):
    """A server that is not started yet, of the kind named or chosen by the environment.

    `config` and `options` are for Troupe, `properties` for ZooKeeper; `plain` leaves the optional
    features off; an external server is what it is.
    """
    which = which or chosen()
    if which == "troupe":
        return Troupe(config, {**(PLAIN_TROUPE if plain else {}), **(options or {})}, **kwargs)
    if which == "zookeeper":
        return ZooKeeper({**(PLAIN_ZOOKEEPER if plain else {}), **(properties or {})}, **kwargs)
    return External(which)


@contextlib.contextmanager
def running(which=None, **kwargs):
    """A started server for the length of a with block."""
    with make(which, **kwargs) as server:
        yield server
