#!/usr/bin/python3
"""Workers that speak only ZooKeeper's protocol lose their server again and again: with their session and their inbox they
go on at another one, and do each task once."""

import contextlib
import json
import os
import pathlib
import subprocess
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NodeExistsError, NoNodeError
from kazoo.retry import KazooRetry

from support import servers, wire
from support.case import main
from support.ensemble import Ensemble
from support.servers import wait_until

DEADLINE_S = 60
TASKS = 3
WORKER, INBOX = "/tasks/workers/w", "/tasks/inbox/w"
REPORT = b"state: succeeded\nattempt: 1\nfence: 1\n\n"


class Inbox(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=["tasks.mount=/tasks"])
        self.addCleanup(self.ensemble.remove)
        self.leader = self.ensemble.start_all()
        self.begin()

    def tasks(self, *words):
        natives = ",".join(f"127.0.0.1:{port}" for port in self.ensemble.native_ports.values())
        done = subprocess.run([servers.troupe_program(), "tasks", *words], capture_output=True,
                              env={**os.environ, "TROUPE_SERVER": natives}, text=True,
                              timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def begin(self):
        """A run whose tasks follow one another: each is given out when the one before was reported."""
        tasks = [{"name": f"t{number}", "payload": "x"} for number in range(TASKS)]
        for before, task in zip(tasks, tasks[1:]):
            task["upstream"] = [before["name"]]
        file = pathlib.Path(self.ensemble.folder, "row.json")
        file.write_text(json.dumps({"name": "row", "tasks": tasks}))
        self.tasks("define", str(file))
        self.tasks("run", "row", "--key", "one")

    def judge(self):
        """The first attempt of each task was the only one."""
        wait_until(lambda: json.loads(self.tasks("--json", "runs", "row", "--state", "succeeded"))["runs"],
                   "the end of the run")
        attempts = [line for line in self.tasks("explain", "row", "k-one").splitlines()
                    if line.startswith("attempt ")]
        self.assertEqual([" completed" in line for line in attempts], [True] * TASKS, attempts)

    # -- a client that sets its watches anew, as those for Java and C do -------------------------------

    def given(self, worker, done):
        """What is new in the inbox, by its watch."""
        while True:
            entries = worker.ok(wire.get_children(INBOX, watch=True))["children"]
            for entry in entries:
                if entry not in done:
                    return entry
            self.wait_for_event(worker)

    @staticmethod
    def wait_for_event(worker):
        while not worker.take_events():
            worker.receive()

    def resumed(self, worker, member):
        """Its session at another member, which turns it away as long as it has not seen as much."""
        def attempt():
            with contextlib.suppress(wire.Closed, OSError):
                return wire.Wire.open(self.ensemble.address(member), timeout_ms=40000, session=worker,
                                      last_zxid=worker.last_zxid)
            return None
        again = wait_until(attempt, f"the session at member {member}", 40.0)
        self.addCleanup(again.drop)
        self.assertEqual(again.session_id, worker.session_id)
        again.last_zxid = worker.last_zxid
        return again

    def test_watches_are_set_anew(self):
        member, done = self.leader, []
        worker = wire.Wire.open(self.ensemble.address(member), timeout_ms=40000)
        self.addCleanup(worker.drop)
        worker.ok(wire.create(WORKER, b"jobs: *\nslots: 1\n", flags=1))
        wait_until(lambda: worker.call(wire.exists(INBOX)).err == 0, "the inbox")
        for _ in range(TASKS):
            done.append(self.given(worker, done))
            worker.ok(wire.create(f"{INBOX}/{done[-1]}/report", REPORT))
            # Nobody tells it any more that the report was taken, and what comes next.
            self.ensemble.end(member)
            worker.drop()
            victim, member = member, member % 3 + 1
            worker = self.resumed(worker, member)
            worker.ok(wire.set_watches2(worker.last_zxid, child=[INBOX]))
            self.wait_for_event(worker)
            self.ensemble.start(victim)
            self.ensemble.wait()
        self.judge()

    def test_a_report_of_an_earlier_attempt_fails_its_multi(self):
        client = KazooClient(self.ensemble.hosts, timeout=20.0)
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        client.create(WORKER, b"jobs: *\nslots: 1\n", ephemeral=True)
        wait_until(lambda: client.exists(INBOX), "the inbox")
        entry = f"{INBOX}/{wait_until(lambda: client.get_children(INBOX), 'the task')[0]}"
        client.create(f"{entry}/report", REPORT.replace(b"succeeded", b"cancelled"))

        def second_assignment():
            with contextlib.suppress(NoNodeError):
                head = client.get(entry)[0].partition(b"\n\n")[0].decode()
                task = dict(line.split(": ", 1) for line in head.splitlines())
                return task if task["fence"] != "1" else None
            return None

        def commit(report):
            multi = client.transaction()
            multi.create("/result")
            multi.create(f"{entry}/report", report)
            return multi.commit()[1]

        task = wait_until(second_assignment, "the same task again")
        self.assertIsInstance(commit(REPORT), NoAuthError)
        self.assertIsNone(client.exists("/result"))
        current = f"state: succeeded\nattempt: {task['attempt']}\nfence: {task['fence']}\n\n"
        self.assertEqual(commit(current.encode()), f"{entry}/report")

    # -- kazoo, which tells its users that watches are lost ---------------------------------------------

    def test_kazoo(self):
        forever = KazooRetry(max_tries=-1, delay=0.02, backoff=1.2, max_delay=0.2)
        client = KazooClient(self.ensemble.hosts, timeout=20.0, connection_retry=forever,
                             command_retry=forever.copy())
        client.start(30)
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        session, done = client.client_id[0], []
        client.create(WORKER, b"jobs: *\nslots: 1\n", ephemeral=True)
        wait_until(lambda: client.exists(INBOX), "the inbox")
        for victim in self.ensemble.ports:
            done.append(self.given_to(client, done))
            self.ensemble.end(victim)
            # If an answer was lost, it finds that this was said before.
            with contextlib.suppress(NodeExistsError, NoNodeError, NoAuthError):
                client.retry(client.create, f"{INBOX}/{done[-1]}/report", REPORT)
            self.ensemble.start(victim)
            self.ensemble.wait()
        self.judge()
        self.assertEqual(client.retry(client.exists, WORKER).ephemeralOwner, session)

    def given_to(self, client, done):
        while True:
            changed = client.handler.event_object()
            entries = client.retry(client.get_children, INBOX,
                                   watch=lambda _, event=changed: event.set())
            for entry in entries:
                if entry not in done:
                    return entry
            self.assertTrue(changed.wait(20), "the next task")


if __name__ == "__main__":
    main()
