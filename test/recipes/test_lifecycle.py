#!/usr/bin/python3
"""Every long-running command and Python helper, side by side on three members, through a rolling
restart, an outage longer than its session, and a SIGTERM in the middle of its work."""

import contextlib
import dataclasses
import enum
import fcntl
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

from support import servers
from support.case import Worker, main
from support.ensemble import Ensemble
from support.lifecycle_subjects import (ConsumerGroup, DrainedInstance, Election, Holder, Instance,
                                        Job, Key, Member, MissingKey, Queue, Run, Service, Standby,
                                        TaskLog, Topic, Views, Znode, ZnodeWithoutData)
from support.python_package import PACKAGE, troupe

SESSION_S = 6
DEADLINE_S = 60
POLL_S = 0.1
# Without -P, support/http.py would hide the standard library's package.
PROGRAM = [sys.executable, "-BPS", str(servers.ROOT / "test/support/lifecycle_program.py")]
INTERRUPTIONS = (troupe.Unavailable, troupe.OutcomeUnknown)


class InOutage(enum.Enum):
    IDLES = enum.auto()
    WORKS = enum.auto()  # It is in the middle of an item until its old session has expired.
    DRAINS = enum.auto()  # It gets a SIGTERM, and finishes its item while no server can know.


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    subject: type
    # The words after `troupe`, or after `python` a role of lifecycle_program.py. NAME is the row's
    # name, and JOB and SERVICE are roles as commands.
    line: str
    works: bool = True  # False if it only prints what it sees.
    on_sigterm: str = "draining"  # What it says while it finishes its work.
    exit_code: int = 0  # After the SIGTERM.
    in_outage: InOutage = InOutage.IDLES
    ends_in_outage: tuple = ()  # Its exit code and its last words, unless it outlasts the outage.
    environment: dict = dataclasses.field(default_factory=dict)


DRAINS = "received SIGTERM"
FOLLOWER = {"works": False, "exit_code": -signal.SIGTERM}  # It has nothing to drain.
WORKS, DRAINED = {"in_outage": InOutage.WORKS}, {"in_outage": InOutage.DRAINS}
ROWS = [
    Row("worker", Job, "worker --job NAME-* --label NAME -- JOB", **WORKS),
    Row("worker-drained", Job, "worker --job NAME-* --label NAME -- JOB", **DRAINED),
    Row("worker-limited", Job, "worker --job NAME-* --label NAME --max-outage 1s -- JOB",
        ends_in_outage=(4, "no session for")),
    Row("queue", Queue, "queue consume NAME --visibility 10m -- JOB", **WORKS),
    Row("queue-drained", Queue, "queue consume NAME --visibility 10m -- JOB", **DRAINED),
    Row("queue-limited", Queue, "queue consume NAME --max-outage 1s -- JOB",
        ends_in_outage=(4, "no session for")),
    Row("topic", ConsumerGroup, "topic consume NAME --group g -- JOB"),
    Row("topic-drained", ConsumerGroup, "topic consume NAME --group g -- JOB", **DRAINED),
    Row("topic-printer", Topic, "topic consume NAME", works=False),
    Row("instance", Instance, "service register NAME 127.0.0.1:80 --id i -- SERVICE"),
    Row("drained", DrainedInstance, "service register NAME 127.0.0.1:80 --id i -- SERVICE"),
    Row("member", Member, "group join NAME m --rejoin -- SERVICE"),
    Row("member-once", Member, "group join NAME m --wait 1m -- SERVICE",
        ends_in_outage=(4, "troupe: ")),
    Row("lock", Holder, "lock NAME -- SERVICE", on_sigterm="", ends_in_outage=(4, "troupe: ")),
    Row("config", MissingKey, "config watch NAME --subscriber s -- JOB"),
    Row("service-watch", Service, "service watch NAME", **FOLLOWER),
    Row("service-watch-limited", Service, "service watch NAME --max-outage 1s",
        ends_in_outage=(4, "no session for"), **FOLLOWER),
    Row("views", Views, "group views NAME --after 0 --follow", **FOLLOWER),
    Row("observe", Election, "observe NAME", **FOLLOWER),
    Row("observe-limited", Election, "observe NAME --max-outage 1s",
        ends_in_outage=(4, "no session for"), **FOLLOWER),
    Row("watch", ZnodeWithoutData, "watch /NAME", **FOLLOWER),
    Row("stream", Znode, "watch -r /NAME", **FOLLOWER),
    Row("run", Run, "tasks run NAME --key 1 --wait", ends_in_outage=(4, "not stop the run"),
        **FOLLOWER),
    Row("logs", TaskLog, "tasks logs NAME 1 only --follow", **FOLLOWER),

    Row("py-worker", Job, "python worker", on_sigterm=DRAINS, **WORKS),
    Row("py-worker-drained", Job, "python worker", on_sigterm=DRAINS, **DRAINED),
    Row("py-queue", Queue, "python queue_consumer", on_sigterm=DRAINS, **WORKS),
    Row("py-queue-drained", Queue, "python queue_consumer", on_sigterm=DRAINS, **DRAINED),
    Row("py-queue-limited", Queue, "python queue_consumer", on_sigterm=DRAINS,
        ends_in_outage=(1, "MaxOutageExceeded"), environment={"MAX_OUTAGE": "0"}),
    Row("py-topic", ConsumerGroup, "python topic_consumer", on_sigterm=DRAINS),
    Row("py-topic-drained", ConsumerGroup, "python topic_consumer", on_sigterm=DRAINS, **DRAINED),
    Row("py-instance", Instance, "python instance", on_sigterm=""),
    Row("py-ttl", Instance, "python ttl_instance", on_sigterm=""),
    Row("py-drained", DrainedInstance, "python instance", on_sigterm=""),
    Row("py-member", Member, "python member", on_sigterm=DRAINS),
    Row("py-member-once", Member, "python member_without_rejoin", on_sigterm=DRAINS,
        ends_in_outage=(1, "pass rejoin=True")),
    Row("py-leader", Holder, "python candidate", on_sigterm=DRAINS),
    Row("py-standby", Standby, "python candidate", works=False),
    Row("py-subscriber", Key, "python subscriber", on_sigterm=DRAINS),
    Row("py-views", Views, "python group_watch", on_sigterm=DRAINS),
    Row("py-watch", Znode, "python watch", **FOLLOWER),
    Row("py-mirror", Znode, "python mirror", **FOLLOWER),
    Row("py-observer", Election, "python observer", **FOLLOWER),
    Row("py-balancer", Service, "python balancer", **FOLLOWER),

    Row("aio-worker", Job, "python aio_worker", **WORKS),
    Row("aio-queue", Queue, "python aio_queue_consumer", **WORKS),
    Row("aio-instance", Instance, "python aio_instance"),
    Row("aio-leader", Holder, "python aio_candidate"),
    Row("aio-watch", Znode, "python aio_watch", **FOLLOWER),
    Row("aio-balancer", Service, "python aio_balancer", **FOLLOWER),
]


class Running:
    """A row with its process, its subject and its files."""

    def __init__(self, row, client, home):
        self.row = row
        self.folder = home / row.name
        (self.folder / "inbox").mkdir(parents=True)
        (self.folder / "journal").touch()
        self._gate = os.open(self.folder / "gate", os.O_CREAT)
        self.items = []
        self.subject = row.subject(client, row.name, self.folder)
        self.process = None
        self._output_before_offer = 0

    def start(self, native, http):
        words = self.row.line.replace("NAME", self.row.name).split()
        if words[0] == "python":
            command = [*PROGRAM, words[1], self.row.name, http, str(SESSION_S)]
        else:
            if words[-1] in ("JOB", "SERVICE"):
                words[-1:] = [*PROGRAM, words[-1].lower()]
            command = [servers.troupe_program(), "--server", native, "--timeout", f"{SESSION_S}s",
                       *words]
        with open(self.folder / "output", "wb") as output:
            self.process = subprocess.Popen(
                command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                start_new_session=True,
                env={**os.environ, "PYTHONPATH": str(PACKAGE), **self.row.environment})

    def kill(self):
        if self.process is not None and self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        os.close(self._gate)

    @property
    def output(self):
        return (self.folder / "output").read_text()

    @property
    def journal(self):
        return (self.folder / "journal").read_text().splitlines()

    def offer(self, item):
        """The row cannot finish the item before `release`."""
        fcntl.flock(self._gate, fcntl.LOCK_EX)
        self.items.append(item)
        self._output_before_offer = len(self.output)
        if self.subject.offer is not None:
            self.subject.offer(item)

    def release(self):
        fcntl.flock(self._gate, fcntl.LOCK_UN)

    def has_begun(self, item):
        if self.subject.offer is None:
            return True
        if self.row.works:
            return f"begin {item}" in self.journal
        is_shown = self.subject.shown_as(item) in self.output[self._output_before_offer:]
        if not is_shown and not self.subject.keeps_offers:
            self.subject.offer(item)
        return is_shown

    def has_ended(self):
        item = self.items[-1]
        return f"end {item}" in self.journal if self.row.works else self.has_begun(item)


class Lifecycle(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble()
        self.addCleanup(self.ensemble.remove)
        self.ensemble.start_all()
        members = self.ensemble.members.values()
        self.addresses = (",".join(f"127.0.0.1:{member.native_port}" for member in members),
                          ",".join(f"127.0.0.1:{member.http_port}" for member in members))
        # The test's own sessions outlast the outage.
        self.client = self.enterContext(
            troupe.connect(self.addresses[1], session_timeout=40, timeout=DEADLINE_S))
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.rows = [Running(row, self.client, self.home) for row in ROWS]
        cleanup = self.enterContext(contextlib.ExitStack())
        for running in self.rows:
            running.subject.prepare(cleanup)
            self.addCleanup(running.kill)
            running.start(*self.addresses)

    def wait_for(self, what, condition, rows=None, may_end=False):
        """Waits until the condition has held for each row, and names the rows for which not."""
        def is_over():
            pending[:] = [running for running in pending if not condition(running)]
            return not pending or not may_end and any(
                running.process.poll() is not None for running in pending)
        pending = list(self.rows if rows is None else rows)
        with contextlib.suppress(AssertionError):  # The next statement reports more.
            servers.wait_until(is_over, what, DEADLINE_S, POLL_S)
        details = "".join(f"\n---- {running.row.name}, exit code {running.process.poll()}, journal "
                          f"{running.journal}:\n{running.output[-2000:]}" for running in pending)
        self.assertFalse([running.row.name for running in pending], f"waited for {what}{details}")

    def begin(self, item, rows):
        for running in rows:
            running.offer(item)
        self.wait_for(f"the start of {item}", lambda running: running.has_begun(item), rows)

    def finish(self, rows):
        for running in rows:
            running.release()
        self.wait_for("the end of the item", Running.has_ended, rows)
        self.wait_for("the state on the server", lambda running: running.subject.is_served(), rows)
        self.wait_for("a live process", lambda running: running.process.poll() is None, rows)

    def serve(self, item, rows):
        self.begin(item, rows)
        self.finish(rows)

    def drain(self, rows):
        """Sends SIGTERM in the middle of the work, and then lets the work end."""
        for running in rows:
            running.process.terminate()
        self.wait_for("a report of the drain",
                      lambda running: running.row.on_sigterm in running.output,
                      [running for running in rows if running.row.works])
        for running in rows:
            running.release()

    def expect_clean_exit(self, rows):
        self.wait_for("the exit", lambda running: running.process.poll() is not None, rows, True)
        for running in rows:
            with self.subTest(row=running.row.name):
                self.assertEqual(running.process.returncode, running.row.exit_code, running.output)
                self.assertTrue(running.subject.is_left_clean(), running.output)
                if running.row.works:
                    self.assertEqual(running.journal,
                                     [f"{step} {item}" for item in running.items
                                      for step in ("begin", "end")])

    @contextlib.contextmanager
    def no_instance_disappears(self):
        """Reads the instances whenever the ensemble answers."""
        def sample():
            while not done.wait(POLL_S):
                with contextlib.suppress(*INTERRUPTIONS):
                    wrong.update(subject.name for subject in subjects if not subject.is_served())
        subjects = [running.subject for running in self.rows
                    if isinstance(running.subject, Instance)]
        for subject in subjects:
            if isinstance(subject, DrainedInstance):
                subject.drain()
        wrong, done = set(), threading.Event()
        sampler = Worker(sample)
        try:
            yield
        finally:
            done.set()
        sampler.finish()
        self.assertEqual(wrong, set())

    def rolling_restart(self):
        self.begin("item-restart", self.rows)
        for number in self.ensemble.ports:
            self.ensemble.end(number, signal.SIGTERM)
            self.ensemble.start_all()
        self.finish(self.rows)
        self.serve("item-later", self.rows)

    def labels_of_workers(self):
        workers = self.client.recipe("tasks").list_workers()["workers"]
        return {label for worker in workers for label in worker["labels"]}

    def outage(self):
        working, draining = ([running for running in self.rows if running.row.in_outage is kind]
                             for kind in (InOutage.WORKS, InOutage.DRAINS))
        ending = [running for running in self.rows if running.row.ends_in_outage]
        lasting = [running for running in self.rows if running not in ending]
        self.begin("item-held", working + draining)
        known = {running: len(running.output) for running in self.rows}

        def says(pattern):
            return lambda running: re.search(pattern, running.output[known[running]:])
        for number in self.ensemble.running[:2]:
            self.ensemble.end(number)
        self.drain(draining)
        self.wait_for("a report of the lost session", says("reconnecting|is lost"), lasting)
        self.wait_for("the exit", lambda running: running.process.poll() is not None, ending, True)
        for running in ending:
            with self.subTest(row=running.row.name):
                exit_code, last_words = running.row.ends_in_outage
                self.assertEqual(running.process.returncode, exit_code, running.output)
                self.assertIn(last_words, running.output[known[running]:])
        self.ensemble.start_all()
        # A new leader renews all sessions. Until they expire, an ended worker still gets tasks.
        ended = {running.row.name for running in ending}
        servers.wait_until(lambda: not self.labels_of_workers() & ended,
                           "the expiry of the lost sessions", DEADLINE_S, POLL_S)
        self.expect_clean_exit(draining)
        # The leader has only lost its term, and its next wait may have had no failure.
        self.wait_for("a report of the new session", says("reconnected|is lost"),
                      [running for running in lasting if running not in draining])
        for running in ending + draining:
            running.start(*self.addresses)
        # A member gets its item only after the sessions from before the outage have expired.
        self.serve("item-outage", [running for running in self.rows if running not in working])
        self.finish(working)

    def test_a_rolling_restart_an_outage_and_a_sigterm(self):
        self.serve("item-first", self.rows)
        with self.no_instance_disappears():
            self.rolling_restart()
            self.outage()
        self.begin("item-sigterm", self.rows)
        self.drain(self.rows)
        self.expect_clean_exit(self.rows)


if __name__ == "__main__":
    main()
