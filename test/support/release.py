"""Runs a server with the files of an earlier release and reads its state."""

import collections
import fnmatch
import functools
import json
import os
import pathlib
import re
import subprocess
import tempfile
import time
import tomllib
import unittest
from collections.abc import Iterable

from kazoo.client import KazooClient

from . import servers
from .api import Api
from .http import Http
from .ports import free_port

FROZEN = servers.ROOT / "test" / "frozen" / "release-0.1.0"
FROZEN_0_2 = FROZEN.with_name("release-0.2.0")
FROZEN_0_3 = FROZEN.with_name("release-0.3.0")
FROZEN_0_4 = FROZEN.with_name("release-0.4.0")
FROZEN_0_5 = FROZEN.with_name("release-0.5.0")
FROZEN_0_6 = FROZEN.with_name("release-0.6.0")
FROZEN_0_7 = FROZEN.with_name("release-0.7.0")
FROZEN_0_8 = FROZEN.with_name("release-0.8.0")
REMOVED_NAMES = servers.ROOT / "test/release/compat/removed_names.toml"
STORAGE_KEY = bytes(range(32)).hex()  # The key of the frozen encrypted directory.
OWNER = "ann:secret"  # The digest identity that may read every stored znode.
DEADLINE_S = 60
PREVIOUS_RELEASE, PREVIOUS_LEVEL = "0.8.0", 8
PREVIOUS_COMMIT = "611a61af1"
PREVIOUS_PROGRAM = os.environ.get("TROUPE_PREVIOUS_PROGRAM")  # `./dev check upgrade` sets it.
HOLD_PREVIOUS_LEVEL = f"broadcast.max_level={PREVIOUS_LEVEL}"
MIN_LEVEL = 8  # A server records at least this feature level.
PROGRAM_LEVEL = 9  # The feature level of this tree.
SUPER_USER = f"native.super_digest={servers.SUPER_DIGEST}"
RUN_INDEX = re.compile(r"(?P<job>.*/tasks/triggers/[^/]+)/(order|started|failed|keys)(/[^/]+)?")


def upgrades_from(*releases):
    """Marks a class or a method for the upgrade check of these releases. Other runs omit it."""
    def mark(test):
        test.upgrades_from = releases
        return test
    return mark


def previous_files(case: unittest.TestCase, folder: str) -> pathlib.Path:
    """Returns a copy of a folder of the previous release, which lasts until the case ends."""
    copy = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()))
    archive = subprocess.run(["git", "-C", servers.ROOT, "archive", f"{PREVIOUS_COMMIT}:{folder}"],
                             capture_output=True, check=False)
    if archive.returncode != 0:
        case.skipTest(f"the git history lacks release {PREVIOUS_RELEASE}")
    subprocess.run(["tar", "-xC", copy], input=archive.stdout, check=True)
    return copy


def make_leader(ensemble, number):
    """The members need the setting SUPER_USER."""
    def leads():
        if ensemble.wait() == number:
            return True
        admin = Api(ensemble.http(number).port).as_user("super:test")
        response = admin.post("/members/transfer-leader", {"id": number})
        assert response.status in (200, 409, 503, 504), response.body
        return False
    servers.wait_until(leads, f"member {number} to lead", 30, 0.1)


def marked_level(directory: pathlib.Path) -> int:
    """From level 4 on, the version of the file `identity` is the level."""
    return int((directory / "identity").read_text().split()[1])


def missing_names(kind: str, actual: Iterable[str]) -> set[str]:
    """Returns the previous release's names that are gone, apart from those removed on purpose."""
    removed = tomllib.loads(REMOVED_NAMES.read_text("utf-8")).get(kind, [])
    released = ((FROZEN_0_8 / "installed_paths.txt").read_text("utf-8").splitlines()
                if kind == "paths" else expected_of(FROZEN_0_8, kind))
    return {name for name in set(released) - set(actual)
            if not any(fnmatch.fnmatchcase(name, pattern) for pattern in removed)}


def expected_of(frozen, name):
    """Reads what the release in the folder `frozen` has answered."""
    return json.loads((frozen / "expected" / f"{name}.json").read_text("utf-8"))


@functools.cache
def _clock_library() -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        library = pathlib.Path(folder, "shifted_clock.so")
        source = pathlib.Path(__file__).with_name("shifted_clock.c")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
        return library.read_bytes()


def shifted_clock(folder: pathlib.Path, now: float) -> dict[str, str]:
    """Returns the variables that start a program's wall clock at `now`."""
    library = folder / "shifted_clock.so"
    library.unlink(missing_ok=True)  # A running program may have mapped it.
    library.write_bytes(_clock_library())
    return {"LD_PRELOAD": str(library), "CLOCK_SHIFT_S": str(round(now - time.time()))}


class Server(servers.Troupe):
    """`program` on free loopback ports. If `now` is given, its wall clock starts at that time."""

    defaults = {}

    def __init__(self, program, config=FROZEN / "deployment.yaml", now=None):
        self.native = f"127.0.0.1:{free_port()}"
        self.api = Api(free_port())
        super().__init__(config, {"native.listen": self.native,
                                  "http.listen": f"127.0.0.1:{self.api.port}"},
                         program=str(program))
        self._clients = []
        self._login = {}
        if now is not None:
            self.variables = shifted_clock(self.folder, now)

    def fill_in(self, placeholder: str, path: pathlib.Path) -> None:
        """Uses a copy of the deployment file, with a path in place of the placeholder."""
        copy = self.folder / "filled-in.yaml"
        copy.write_text(pathlib.Path(self.config).read_text().replace(placeholder, str(path)))
        self.config = copy

    def encrypt(self):
        """Turns on encryption and compression for the next start."""
        file = self.folder / "storage.key"
        file.touch(0o600)
        file.write_text(STORAGE_KEY + "\n")
        self.options.update({"log.encryption_key_file": file, "log.compression": "zstd"})

    def log_in(self, token):
        """Sends the token with all later commands and HTTP requests."""
        self.api = self.api.with_headers({"Authorization": f"Bearer {token}"})
        self._login = {"TROUPE_AUTH_TOKEN": token}

    def wait_for_recipes(self):
        servers.wait_until(lambda: Http(self.api.port).answers("/health") and self.api.serves(),
                           "all components to serve")

    def command_line(self, *words):
        return [self.program, "--server", self.native, *map(str, words)]

    def run(self, *words, expect=0):
        """Runs a command of the program against this server and returns its output."""
        done = subprocess.run(self.command_line(*words), capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, env=os.environ | self._login,
                              timeout=DEADLINE_S, check=False)
        if done.returncode != expect:
            raise AssertionError(f"troupe {' '.join(map(str, words))} exited with "
                                 f"{done.returncode}, not {expect}: {done.stdout}{done.stderr}")
        return done.stdout

    def json(self, *words):
        return json.loads(self.run("--json", "--auth", f"digest:{OWNER}", *words))

    def connect(self, **options):
        """Returns a connected ZooKeeper client, which `close_clients` closes."""
        client = KazooClient(self.hosts, **options)
        self._clients.append(client)
        client.start(DEADLINE_S)
        return client

    def close_clients(self):
        while self._clients:
            client = self._clients.pop()
            client.stop()
            client.close()

    def __exit__(self, kind, error, trace):
        self.close_clients()
        super().__exit__(kind, error, trace)


def dump_tree(server):
    """Maps every path to its data, ACL and stat. Data is decoded as Latin-1, which is lossless.

    It leaves out `.sdk` and the access policy, which no client may read.
    """
    client = server.connect(auth_data=[("digest", OWNER)])
    nodes = {}
    pending = ["/"]
    while pending:
        path = pending.pop()
        data, stat = client.get(path)
        nodes[path] = {
            "data": None if data is None else data.decode("latin-1"),
            "acl": [f"{acl.id.scheme}:{acl.id.id}:{acl.perms}" for acl in client.get_acls(path)[0]],
            "stat": stat._asdict(),
        }
        pending += (f"{path.rstrip('/')}/{child}" for child in client.get_children(path)
                    if child != ".sdk" and (path, child) != ("/zookeeper", "access"))
    return dict(sorted(nodes.items()))


def assert_same_tree(case, actual, frozen):
    """Compares two results of `dump_tree`, apart from the indexes that a leader adds to a job."""
    indexes = {path: found for path in actual
               if path not in frozen and (found := RUN_INDEX.fullmatch(path))}
    parents = {found["job"] for found in indexes.values()}
    case.assertEqual([path for path in actual if path not in indexes], list(frozen))
    for path, node in frozen.items():
        fields = ("cversion", "numChildren", "pzxid") if path in parents else ()
        stat = node["stat"] | {field: actual[path]["stat"][field] for field in fields}
        case.assertEqual(actual[path], node | {"stat": stat}, path)


def finish_task(worker, name, result=b"", state="succeeded"):
    """Waits until the worker `w1` is assigned JOB.RUN.TASK and reports its outcome."""
    path = f"/tasks/inbox/w1/{name}"
    servers.wait_until(lambda: worker.exists(path) and not worker.exists(f"{path}/report"),
                       f"the assignment {name}")
    header = worker.get(path)[0].split(b"\n\n")[0].splitlines()
    attempt = [line for line in header if line.startswith((b"attempt:", b"fence:"))]
    worker.create(f"{path}/report",
                  b"\n".join([f"state: {state}".encode(), *attempt, b"", result]))


def report_task(worker, name, state, **fields):
    """Waits until `w2`, whose HTTP session is `worker`, is assigned JOB.RUN.TASK, and reports."""
    def assigned():
        assignments = worker.call("tasks", "poll", worker="w2").ok().json["assignments"]
        return next((each for each in assignments if each["name"] == name), None)

    assignment = servers.wait_until(assigned, f"the assignment {name}")
    report = {key: assignment[key] for key in ("name", "attempt", "fence")} | fields
    answer = worker.call("tasks", "report", worker="w2", reports=[report | {"state": state}])
    assert answer.ok().json["replies"] == ["accepted"], answer.json


def task_counts(api, job, run):
    """Counts the tasks of a run by their state."""
    tasks = api.call("tasks", "describe_run", job=job, run=run).ok().json["tasks"]
    return dict(collections.Counter(task["state"] for task in tasks))


def wait_for_run(server, job, run, state):
    servers.wait_until(
        lambda: run in [row["run"]
                        for row in server.json("tasks", "runs", job, "--state", state)["runs"]],
        f"run {run} of job {job} to reach the state {state}", poll_s=0.05)
