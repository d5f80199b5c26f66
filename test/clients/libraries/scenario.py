"""An ensemble with TLS and access control, and clients that go through its faults side by side."""

import atexit
import contextlib
import functools
import itertools
import pathlib
import shutil
import signal
import tempfile
import unittest

from driver import DEADLINE_S, Driver, installed, selected_languages
from support import servers
from support.access import closed_ensemble
from support.case import Worker
from support.secure import run_troupe

LONG_VISIBILITY_MS = 600_000  # A message that a client forgets does not return within a test.


class Cluster:
    """Three members. Their HTTP ports take both TLS and plain connections, and need a token."""

    def __init__(self, cleanup):
        folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        for name in ("own", "foreign"):
            run_troupe("init-security", folder / name)
        self.ca, self.foreign_ca = folder / "own/ca.pem", folder / "foreign/ca.pem"
        self.ensemble, self.access = cleanup.enter_context(closed_ensemble([
            "http.tls=optional", "http.tls_client_certificates=optional", f"http.tls_ca={self.ca}",
            f"http.tls_certificate={folder}/own/server.pem",
            f"http.tls_key={folder}/own/server-key.pem"]))
        self.token = self.access.add_user("app", "read,write /")

    def ports(self):
        """The HTTP ports, the leader's first."""
        leader = self.ensemble.wait()
        numbers = sorted(self.ensemble.members, key=lambda number: number != leader)
        return [self.ensemble.members[number].http_port for number in numbers]

    def urls(self):
        return [f"https://127.0.0.1:{port}" for port in self.ports()]

    @property
    def api(self):
        """The administrator's view, which uses none of the libraries."""
        return self.access.api(member=self.ensemble.running[0])

    def call(self, component, method, /, **parameters):
        return self.api.call(component, method, **parameters).ok().json

    def children(self, path):
        names = []
        while True:
            after = f"&after={names[-1]}" if names else ""
            page = self.api.get(f"/tree{path}?children{after}").ok().json
            names += page["children"]
            if not page["more"]:
                return [f"{path}/{name}" for name in names]

    def owner(self, path):
        """The session of an ephemeral znode, or None if the znode does not exist."""
        response = self.api.get(f"/tree{path}?stat")
        return None if response.status == 404 else response.ok().json["ephemeral_owner"]

    def backlog(self, queue):
        """The numbers of a queue's messages, by the states that have any."""
        stats = self.call("queues", "stats", queue=queue)
        return {state: stats[state] for state in ("ready", "in_flight", "delayed", "dead")
                if stats[state]}

    def kill_leader(self):
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()

    def signal_all(self, number):
        for member in self.ensemble.running:
            self.ensemble.send(member, number)

    def restart_all(self):
        for member in self.ensemble.running:
            self.ensemble.end(member)
        self.ensemble.start_all()

    def restore(self, *options, survivor=None):
        """Restores a member, by default the leader, from its own directory, and empties the others.
        """
        survivor = survivor or self.ensemble.wait()
        for number, member in self.ensemble.members.items():
            if number in self.ensemble.running:
                self.ensemble.end(number, signal.SIGTERM)
            if number != survivor:
                shutil.rmtree(member.data_dir)
        source = self.ensemble.members[survivor].data_dir
        run_troupe("backup", "restore", "--from-data-dir", source, "--data-dir", source, *options)
        self.ensemble.start_all()

    def repair(self):
        self.signal_all(signal.SIGCONT)
        self.ensemble.start_all()


@functools.cache
def shared_cluster():
    cleanup = contextlib.ExitStack()
    atexit.register(cleanup.close)
    return Cluster(cleanup)


def wait_until(condition, what):
    return servers.wait_until(condition, what, DEADLINE_S, poll_s=0.1)


class Subject(Driver):
    """A client under test. Its `name` is that of its own znode, queue, job and service."""

    def __init__(self, language, name, cluster, launcher=()):
        super().__init__(language, launcher)
        self.name = name
        self.root = f"/{name}"
        self.lock_path = f"/troupe/locks/{name}"
        self.election_path = f"/troupe/locks/{name}-primary"
        self._cluster = cluster
        self._keys = itertools.count()
        cluster.api.put(f"/tree{self.root}").ok()

    def connect_securely(self, **options):
        options = {"token": self._cluster.token, "ca": self._cluster.ca, **options}
        return self.connect(self._cluster.urls(), **options)

    def watch(self):
        watch = self.send("watch", path=self.root)
        watch.next("ready")
        return watch

    def lock(self):
        return self._held(self.send("lock", path=self.lock_path))

    def elect(self, value="first"):
        return self._held(self.send("elect", path=self.election_path, data=value))

    @staticmethod
    def _held(command):
        command.token = int(command.next("held")["token"])
        return command

    def write(self, holder):
        """Creates a child of `root` under the holder's fencing token."""
        return holder.send("write", path=f"{self.root}/guarded-", data="")

    def put(self, data):
        return self.send("put", queue=self.name, data=data)

    def consume(self, visibility_ms=LONG_VISIBILITY_MS):
        return self.send("consume", queue=self.name, visibility_ms=visibility_ms)

    def wait_for_backlog(self, **counts):
        wait_until(lambda: self._cluster.backlog(self.name) == counts,
                   f"the queue {self.name} to have {counts or 'no messages'}")

    def work(self, grace_ms=600_000, secrets_dir="", **task):
        """Defines a job with one task, and starts a worker for it. `grace_ms` may be None."""
        self._cluster.call("tasks", "define_job", job={
            "name": self.name, **({"worker_grace_ms": grace_ms} if grace_ms else {}), "tasks": [
                {"name": "only", "labels": [self.name], "payload": "input", "backoff_ms": 1,
                 **task}]})
        return self.send("work", label=self.name, secrets_dir=str(secrets_dir))

    def start_run(self):
        return self._cluster.call("tasks", "start_run", job=self.name,
                                  key=str(next(self._keys)))["run"]

    def task(self, run):
        return self._cluster.call("tasks", "describe_task", job=self.name, run=run, task="only")

    def task_log(self, run, attempt):
        return self._cluster.call("tasks", "read_log", job=self.name, run=run, task="only",
                                  attempt=attempt)["text"]

    def outcome(self, run):
        """Waits for the task's success, and returns its last attempt and its result."""
        wait_until(lambda: self.task(run)["state"] == "succeeded", f"the success of {self.name}")
        task = self.task(run)
        return task["attempt"], task["result"]

    def register(self):
        registration = self.send("register", service=self.name, address="127.0.0.1", port=8080)
        registration.path = (f"/troupe/services/{self.name}/"
                             f"{registration.next('registered')['instance']}")
        return registration

    def instances(self):
        listed = self._cluster.call("services", "list", service=self.name)["instances"]
        return [(instance["address"], instance["port"]) for instance in listed]


class ScenarioCase(unittest.TestCase):
    """Runs a scenario for all selected languages at once, and reports each as a subtest."""

    numbers = itertools.count()
    launcher = ()

    @classmethod
    def setUpClass(cls):
        cls.languages = selected_languages()
        builds = [Worker(installed, language) for language in cls.languages]
        for build in builds:
            build.join()
        for build in builds:
            build.finish()
        cls.cluster = shared_cluster()

    def setUp(self):
        self.addCleanup(self.cluster.repair)

    def subject(self, language):
        name = f"{language}-{next(self.numbers)}"
        return self.enterContext(Subject(language, name, self.cluster, self.launcher))

    def play(self, scenario, *faults):
        """`scenario` takes a Subject."""
        play(self, map(self.subject, self.languages), scenario, faults)


def play(case, clients, scenario, faults):
    """`scenario` takes a client. If it is a generator, all clients meet at each `yield`, and
    the next of `faults` happens there."""
    def steps(client):
        yield from scenario(client) or ()

    running = {client: steps(client) for client in clients}
    for fault in (*faults, None):
        threads = {client: Worker(next, step, "ended") for client, step in running.items()}
        for client, thread in threads.items():
            thread.join()
            if thread.error is not None:
                del running[client]
                thread.error.add_note(f"The driver's log ends with:\n{client.log_tail()}")
            if thread.error is not None or fault is None:
                with case.subTest(client.language):
                    case.assertEqual(thread.finish(), "ended")
        if fault is not None:
            fault()
