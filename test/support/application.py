"""A live application on an `Ensemble`, and checks that a fault has not harmed it.

It has a ZooKeeper session on each member, service instances that send heartbeats, a schedule, a
token, and data of every kind that expires.
"""

import contextlib
import http.client
import itertools
import json
import threading
import time

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

from . import load
from .api import Api
from .secure import run_troupe
from .servers import wait_until

HOUR_MS = 3_600_000
SHORT_MS = 3_000
INSTANCES = 20
INSTANCE_TTL_MS = 50_000  # Less than the smallest clock step.
HEARTBEAT_S = 6
SESSION_S = 10
DEADLINE_S = 30.0  # Well below the smallest clock step, which would delay an expiry by a minute.
POLL_S = 0.25
# Small files, so that a few writes cause a snapshot and the pruning of the history.
SETTINGS = ("tree.extended_types=true", "tree.reap_interval=500ms", "log.retain=1h",
            "log.first_segment_bytes=64KiB", "log.segment_bytes=64KiB",
            "log.snapshot_log_bytes=256KiB", "log.snapshots_kept=1")


class ImpatientApi(Api):
    """For requests that a faulty member may never answer."""

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.port, timeout=2)


class Application:
    """Runs until the end of the test. `home` is the member that it calls, which a test may change.

    All of its data lasts an hour, except in `short_durations`.
    """

    def __init__(self, case, ensemble):
        self._case, self._ensemble = case, ensemble
        self._rounds = 0
        self.home = ensemble.wait()
        wait_until(self.api.serves, "the HTTP API")
        self._store_data()
        self._sessions = {number: self._open_session(number) for number in ensemble.members}
        for port in range(1, INSTANCES + 1):
            self.call("services", "register", service="web", id=str(port), address="127.0.0.1",
                      port=port, ttl_ms=INSTANCE_TTL_MS)
        stopped = threading.Event()
        heart = threading.Thread(target=self._send_heartbeats, args=[stopped])
        heart.start()
        case.addCleanup(heart.join)
        case.addCleanup(stopped.set)
        job = {"name": "tick", "schedule": "@every 2s", "overlap": "replace",
               "tasks": [{"name": "idle"}]}
        self.troupe("tasks", "define", "-", stdin=json.dumps(job))

    @property
    def api(self):
        return Api(self._ensemble.members[self.home].http_port)

    def troupe(self, *words, **options):
        server = f"127.0.0.1:{self._ensemble.native_ports[self.home]}"
        return run_troupe(*words, variables={"TROUPE_SERVER": server}, **options).stdout

    def call(self, component, method, /, **parameters):
        """Retries while the recipe starts on a new leader."""
        def answer():
            response = self.api.call(component, method, **parameters)
            return response.status != 503 and response
        return wait_until(answer, f"{component}/{method}", DEADLINE_S, POLL_S).ok().json

    def _store_data(self):
        self.troupe("create", "/undo", "first")
        self._undo_point = json.loads(
            self.troupe("--json", "changes", "/undo", "--since", "1h"))["zxid"]
        self.troupe("set", "/undo", "second")
        self.api.txn({"op": "create", "path": "/lasting", "ttl_ms": HOUR_MS}).ok()
        self.call("queues", "put", queue="taken", data="work")
        self.call("queues", "take", queue="taken", visibility_ms=HOUR_MS)
        self.call("queues", "put", queue="delayed", data="work", delay_ms=HOUR_MS)
        self.call("queues", "put", queue="perishable", data="work", ttl_ms=HOUR_MS)
        self.call("topics", "publish", topic="news", data="unread")
        self.call("topics", "configure", topic="news", max_age_ms=HOUR_MS)
        self.call("sync", "set_rate_limit", name="hourly", rate=1, period_ms=HOUR_MS)
        self.call("sync", "acquire", name="hourly")
        self.troupe("user", "add", "ann")
        self._token = self.troupe("token", "create", "ann", "--expires", "1h").strip()

    def _open_session(self, member):
        hosts = self._ensemble.hosts_of(member, *(self._ensemble.members.keys() - {member}))
        client = KazooClient(hosts, timeout=SESSION_S, randomize_hosts=False,
                             connection_retry=KazooRetry(max_tries=-1, max_delay=0.2))
        client.start(DEADLINE_S)
        self._case.addCleanup(load.end, client)
        client.create(f"/session-{member}", ephemeral=True)
        return client

    def _send_heartbeats(self, stopped):
        """Spreads them over the interval, as independent instances would."""
        for port in itertools.cycle(range(1, INSTANCES + 1)):
            if stopped.wait(HEARTBEAT_S / INSTANCES):
                return
            for number in (self.home, *self._ensemble.members):
                api = ImpatientApi(self._ensemble.members[number].http_port)
                with contextlib.suppress(OSError, http.client.HTTPException):
                    if api.call("services", "heartbeat", service="web", id=str(port)).status < 500:
                        break

    def token_is_valid(self):
        status = self.api.get("/tree/", {"Authorization": f"Bearer {self._token}"}).status
        self._case.assertIn(status, (200, 401))
        return status == 200

    def calendar_offset_s(self):
        """How far the time of a new write is ahead of the true time."""
        stat = self._sessions[self.home].set(f"/session-{self.home}", b"")
        return stat.mtime / 1000 - time.time()

    def check(self):
        """Checks that the schedule goes on, and that nothing has ended or expired."""
        for check in (self._check_schedule, self._check_sessions, self._check_instances,
                      self._check_data):
            with self._case.subTest(check.__name__.removeprefix("_check_")):
                check()

    def _check_schedule(self):
        def runs():
            job = self.call("tasks", "describe_job", job="tick")["summary"]
            return {run["run"] for run in job["runs"]}
        earlier = runs()
        wait_until(lambda: len(runs() - earlier) >= 2, "two more runs", DEADLINE_S, POLL_S)

    def _check_sessions(self):
        for number, client in self._sessions.items():
            wait_until(lambda: client.connected, f"the session on member {number}", DEADLINE_S)
            self._case.assertEqual(self.api.get(f"/tree/session-{number}").status, 200, number)

    def _check_instances(self):
        instances = self.call("services", "list", service="web")["instances"]
        self._case.assertEqual([each["state"] for each in instances], ["available"] * INSTANCES)

    def _check_data(self):
        def count(queue, state):
            return self.call("queues", "stats", queue=queue)[state]
        kept = {
            "TTL znode": self.api.get("/tree/lasting").status == 200,
            "taken message": count("taken", "in_flight") == 1,
            "delayed message": count("delayed", "delayed") == 1,
            "message with a TTL": count("perishable", "ready") == 1,
            "topic message": self.call("topics", "stats", topic="news")["messages"] == 1,
            "spent rate limit": not self.call("sync", "acquire", name="hourly")["granted"]}
        self._case.assertEqual([kind for kind in kept if not kept[kind]], [], "these have expired")

    def write_snapshots(self):
        """Makes the member `home` write three snapshots. Each prunes the history."""
        def snapshots():
            return self._ensemble.members[self.home].log().count(" snapshot_written ")

        def write():
            self.api.put("/tree/bulk", bytes(100_000)).ok()
            return snapshots()
        earlier = snapshots()
        wait_until(lambda: write() >= earlier + 3, "three snapshots", DEADLINE_S, 0.05)

    def check_undo_history(self):
        """Only a snapshot that is older than `retain` ends the history, so call `write_snapshots`
        before the fault too."""
        with self._case.subTest("undo history"):
            self.write_snapshots()
            self._case.assertIn("/undo", self.troupe("undo", "/undo", "--to", self._undo_point))

    @contextlib.contextmanager
    def short_durations(self):
        """Begins durations of three seconds. After the block, each must end, and none early."""
        self._rounds += 1
        name, began = f"short{self._rounds}", time.monotonic()
        self.api.txn({"op": "create", "path": f"/{name}", "ttl_ms": SHORT_MS}).ok()
        self.call("services", "register", service=name, address="127.0.0.1", port=1,
                  ttl_ms=SHORT_MS)
        self.call("queues", "put", queue=name, data="work")
        self.call("queues", "take", queue=name, visibility_ms=SHORT_MS)
        self.call("sync", "set_rate_limit", name=name, rate=1, period_ms=SHORT_MS)
        self.call("sync", "acquire", name=name)
        pending = {
            "TTL znode": lambda: self.api.get(f"/tree/{name}").status == 404,
            "instance": lambda: not self.call("services", "list", service=name)["instances"],
            "taken message": lambda: self.call("queues", "stats", queue=name)["ready"] == 1,
            "rate limit": lambda: self.call("sync", "acquire", name=name)["granted"]}
        yield

        def all_ended():
            for kind in [kind for kind, has_ended in pending.items() if has_ended()]:
                # The margin allows for rounding, and for the slewing of the server's clock.
                self._case.assertGreater(time.monotonic() - began, 0.9 * SHORT_MS / 1000, kind)
                del pending[kind]
            return not pending or time.monotonic() > deadline
        with self._case.subTest("short durations"):
            deadline = time.monotonic() + DEADLINE_S
            wait_until(all_ended, "the deadline", 2 * DEADLINE_S, POLL_S)
            self._case.assertEqual(list(pending), [], "these have not expired")
