"""Builds and runs the drivers of the client libraries. README.md describes their protocol."""

import atexit
import contextlib
import functools
import importlib.util
import itertools
import json
import os
import pathlib
import queue
import shutil
import signal
import subprocess
import tempfile
import threading
import unittest

from support import servers
from support.curator import curator_installed
from support.secure import environment

DRIVERS = pathlib.Path(__file__).resolve().parent / "drivers"
LANGUAGES = ("python", "aio", "java", "go", "node")
NODE_TOOLS = servers.ROOT / "runtime/client/node/node_modules/.bin"
DEADLINE_S = 60
BUILD_DEADLINE_S = 600


def selected_languages():
    names = (os.environ.get("TROUPE_LANGUAGES") or ",".join(LANGUAGES)).split(",")
    if unknown := set(names) - set(LANGUAGES):
        raise ValueError(f"TROUPE_LANGUAGES has {sorted(unknown)}; choose from {LANGUAGES}")
    return [name for name in LANGUAGES if name in names]


def _missing_tools(language):
    if language == "cpp":
        return []  # CMake builds this driver.
    if language == "curator":
        return [] if curator_installed() else ["libcurator-recipes-java"]
    if language == "node":
        return [] if (NODE_TOOLS / "tsc").exists() else ["runtime/client/node/node_modules"]
    if language in ("python", "aio"):
        return [f"python3-{name}" for name in ("pip", "setuptools", "wheel")
                if not importlib.util.find_spec(name)]
    return [name for name in {"java": ("javac", "mvn"), "go": ("go", "git")}[language]
            if not shutil.which(name)]


@functools.cache
def installed(language):
    """Returns the directory outside the checkout in which the language's build.sh has run."""
    if missing := _missing_tools(language):
        raise unittest.SkipTest(f"{' or '.join(missing)} is not installed")
    folder = pathlib.Path(tempfile.mkdtemp(prefix=f"troupe-{language}-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    done = subprocess.run(["sh", DRIVERS / language / "build.sh", servers.ROOT], cwd=folder,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, errors="replace", timeout=BUILD_DEADLINE_S,
                          check=False)
    assert done.returncode == 0, f"the build of the {language} driver failed:\n{done.stdout}"
    return folder


class Command:
    """A command that was sent to a driver, and its events in order."""

    def __init__(self, driver, fields):
        self.events = queue.Queue()
        self._driver = driver
        self._fields = fields

    def next(self, *kinds):
        """Returns the next event, which must be of one of these kinds."""
        try:
            event = self.events.get(timeout=DEADLINE_S)
        except queue.Empty:
            event = {"event": f"nothing for {DEADLINE_S} s"}
        assert event["event"] in kinds, \
            f"{self._driver.language}: {self._fields}: expected {' or '.join(kinds)}, got {event}"
        return event

    def result(self):
        return self.next("done").get("result")

    def error(self):
        """Returns the code of the error with which the command must end."""
        return self.next("error")["code"]

    def send(self, op, **fields):
        """Sends a command that has this one as its target."""
        return self._driver.send(op, target=self._fields["id"], **fields)

    def finish(self, data="", fail=False, message="", **fields):
        self.send("finish", data=data, fail=fail, message=message, **fields).result()

    def log(self, data):
        self.send("log", data=data).result()

    def stop(self):
        """Stops the command, which must end without another event."""
        self.send("stop").result()
        self.result()


class Driver:
    """One process with one client. Threads may share it."""

    def __init__(self, language, launcher=()):
        """`launcher` has the words before the driver's program."""
        self.language = language
        self._ids = itertools.count(1)
        self._commands = {}
        self._mutex = threading.Lock()
        folder = installed(language)
        self._log = tempfile.TemporaryFile("a+", errors="replace")
        self._process = subprocess.Popen(
            [*launcher, folder / "run"], cwd=folder, env=environment({"PYTHONPATH": ""}),
            encoding="utf-8", stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._log)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._process.kill()
        self._process.wait()
        self._reader.join(DEADLINE_S)
        for stream in (self._process.stdin, self._process.stdout, self._log):
            with contextlib.suppress(BrokenPipeError):
                stream.close()

    def _read(self):
        for line in self._process.stdout:
            try:
                event = json.loads(line)
                self._commands[event["id"]].events.put(event)
            except (ValueError, KeyError, TypeError):
                print(f"not an event: {line}", end="", file=self._log, flush=True)
        with self._mutex:
            for command in self._commands.values():
                command.events.put({"event": "the end of the driver's output"})

    def send(self, op, **fields):
        with self._mutex:
            fields = {"id": str(next(self._ids)), "op": op, **fields}
            command = self._commands[fields["id"]] = Command(self, fields)
            print(json.dumps(fields), file=self._process.stdin, flush=True)
        return command

    def connect(self, urls, session_timeout_s=40, timeout_s=DEADLINE_S / 2, token="", ca="",
                **fields):
        return self.send("connect", servers=urls, session_timeout_ms=int(session_timeout_s * 1000),
                         timeout_ms=int(timeout_s * 1000), token=token, ca=str(ca), **fields)

    def create(self, path, data="", ephemeral=False, sequential=False):
        return self.send("create", path=path, data=data, ephemeral=ephemeral, sequential=sequential)

    def pause(self):
        self._process.send_signal(signal.SIGSTOP)

    def resume(self):
        self._process.send_signal(signal.SIGCONT)

    def close(self):
        """Makes the driver close its client, and returns the exit code."""
        self._process.stdin.close()
        return self._process.wait(DEADLINE_S)

    def log_tail(self):
        self._log.seek(0)
        return self._log.read()[-4000:]
