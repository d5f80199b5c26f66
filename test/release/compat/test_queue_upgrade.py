#!/usr/bin/python3
"""Native, HTTP and kazoo consumers share one queue through an upgrade and leader kills."""

import collections
import contextlib
import itertools
import logging
import pathlib
import signal
import subprocess
import sys
import threading
import unittest

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from support import servers
from support.api import Api
from support.case import Worker, main
from support.ensemble import Ensemble
from support.recipe_load import Caller, expect
from support.release import (DEADLINE_S, PREVIOUS_LEVEL, PREVIOUS_PROGRAM, PREVIOUS_RELEASE,
                             PROGRAM_LEVEL, upgrades_from)
from support.servers import wait_until

QUEUE = "work"
KINDS = ("native", "http", "kazoo")
POISON = "poison"
MAX_DELIVERIES = 3
GROUPS = 6
HOUR_MS = 3_600_000
PACE_S = 0.05  # Between the HTTP consumer's calls, so that kazoo gets messages too.
# The command of the native consumer. Its exit code 0 is the acknowledgement.
SCRIPT = f'''data=$(cat); test "$data" != {POISON} &&
    printf "handled native %s\\nacked native %s\\n" "$data" "$data" >> "$0"'''


class Journal:
    """The lines `EVENT KIND DATA` of all consumers, in one file."""

    def __init__(self, folder):
        self.path = pathlib.Path(folder, "journal")
        self.path.touch()

    def add(self, event, kind, data):
        with open(self.path, "ab", buffering=0) as journal:
            journal.write(f"{event} {kind} {data}\n".encode())

    def entries(self):
        return [line.split() for line in self.path.read_text().split("\n")[:-1]]

    def acks_of(self, kind):
        return sum(entry[:2] == ["acked", kind] for entry in self.entries())


def take(caller, count, **options):
    return caller.call("queues/take", queue=QUEUE, max=count, visibility_ms=HOUR_MS,
                       release_with_session=True, **options)


def end_session(ensemble, caller):
    """To the servers, this is the crash of a consumer."""
    members = itertools.cycle(ensemble.ports)

    def ended():
        with contextlib.suppress(OSError):
            api = Api(ensemble.http(next(members)).port)
            return api.delete("/sessions", caller.headers).status < 500
        return False
    wait_until(ended, "the end of a session", DEADLINE_S, PACE_S)


def consume_over_http(ensemble, journal, stop):
    """Takes batches, and crashes on the poison message before it has handled any of its batch."""
    caller, handled = Caller(ensemble), {}
    while handled or not stop.is_set():
        stop.wait(PACE_S)
        results = take(caller, 5, acks=list(handled)) if handled else take(caller, 5, wait_ms=200)
        expect(results.get("stale", []), [], "the stale receipts")
        for data in handled.values():
            journal.add("acked", "http", data)
        handled = {message["receipt"]: message["data"] for message in results.get("messages", [])}
        if POISON in handled.values():
            end_session(ensemble, caller)
            caller, handled = Caller(ensemble), {}
        for data in handled.values():
            journal.add("handled", "http", data)


def consume_with_kazoo(ensemble, journal, stop):
    """Starts again with each connection, because kazoo can lose track of a claim."""
    while not stop.is_set():
        disconnected, client = threading.Event(), KazooClient(ensemble.hosts, timeout=10)
        with contextlib.suppress(KazooException, KazooTimeoutError):
            client.start()
            client.add_listener(lambda _, event=disconnected: event.set())
            queue = client.LockingQueue(f"/troupe/queues/{QUEUE}")
            while not (disconnected.is_set() or stop.is_set()):
                if (data := queue.get(0.5)) == POISON.encode():
                    queue.release()
                    stop.wait(PACE_S)
                elif data is not None:
                    journal.add("handled", "kazoo", data.decode())
                    if queue.consume():
                        journal.add("acked", "kazoo", data.decode())
        client.stop()
        client.close()


@upgrades_from(PREVIOUS_RELEASE)
class SharedQueue(unittest.TestCase):

    def setUp(self):
        logging.getLogger("kazoo").setLevel(logging.CRITICAL)
        self.ensemble = Ensemble(settings=[f"queues.max_deliveries={MAX_DELIVERIES}"])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.programs = dict.fromkeys(self.ensemble.ports, PREVIOUS_PROGRAM)
        self.ensemble.start_all()
        self.journal = Journal(self.ensemble.folder)
        self.caller, self.confirmed, self.numbers = Caller(self.ensemble), [], itertools.count()
        self.stop = threading.Event()
        self.addCleanup(self.stop.set)

    def start_consumers(self):
        members = ",".join(f"127.0.0.1:{port}" for port in self.ensemble.native_ports.values())
        self.native = self.enterContext(subprocess.Popen(
            [servers.troupe_program(), "--server", members, "--timeout", "20s", "queue", "consume",
             QUEUE, "--concurrency", "2", "--prefetch", "4", "--visibility", "1h", "--retry-delay",
             "1ms", "--", "sh", "-c", SCRIPT, self.journal.path], stdin=subprocess.DEVNULL))
        self.addCleanup(self.native.kill)
        self.threads = [
            Worker(consume_over_http, self.ensemble, self.journal, self.stop),
            Worker(consume_with_kazoo, self.ensemble, self.journal, self.stop)]

    def put(self, count, groups=(), poison=False):
        """The data of a message is `GROUP:NUMBER`. The poison message goes into the middle."""
        messages = [{"data": f"{group}:{next(self.numbers)}", "group": group}
                    for group in itertools.islice(itertools.cycle(groups or [""]), count)]
        self.confirmed += [message["data"] for message in messages]
        if poison:
            messages.insert(count // 2, {"data": POISON})
        self.caller.call("queues/put", queue=QUEUE, messages=messages)

    def hold(self, count):
        messages = take(self.caller, count)["messages"]
        for message in messages:
            self.journal.add("handled", "test", message["data"])
        return messages

    def ack(self, message):
        self.caller.call("queues/ack", queue=QUEUE, receipt=message["receipt"])
        self.journal.add("acked", "test", message["data"])

    def stats(self):
        return self.caller.call("queues/stats", queue=QUEUE)

    def keep_busy(self, until, what):
        def is_done():
            self.assertIsNone(self.native.poll())
            for thread in self.threads:
                if not thread.is_alive():
                    thread.finish()
            if self.stats()["ready"] < 20:
                self.put(4 * GROUPS, [f"g{number}" for number in range(GROUPS)])
                self.put(40)
            return until()
        return wait_until(is_done, what, DEADLINE_S, PACE_S)

    def wait_for_consumers(self):
        goals = {kind: self.journal.acks_of(kind) + 3 for kind in KINDS}
        self.keep_busy(lambda: all(self.journal.acks_of(kind) >= goals[kind] for kind in KINDS),
                       "the progress of all consumers")

    def upgrade(self, number):
        self.assertEqual(self.ensemble.end(number, signal.SIGTERM), 0)
        self.ensemble.programs[number] = servers.troupe_program()
        self.ensemble.start_all()
        self.wait_for_consumers()

    def kill_leader(self):
        self.ensemble.end(self.ensemble.wait())
        self.ensemble.wait()
        self.ensemble.start_all()
        self.wait_for_consumers()

    def wait_for_level(self, level):
        wait_until(lambda: all(self.ensemble.facts(number, "tree").get("feature_level")
                               == str(level) for number in self.ensemble.ports), f"level {level}")

    def share_the_queue(self):
        self.wait_for_level(PREVIOUS_LEVEL)
        # The previous release delivers two batches, which stay in flight, and block their groups.
        self.put(5, [f"held{number}" for number in range(5)])
        held = self.hold(5)
        self.put(4, [f"doomed{number}" for number in range(4)], poison=True)
        doomed = Caller(self.ensemble)
        self.assertEqual(len(take(doomed, 5)["messages"]), 5)
        self.put(9, [f"held{number}" for number in range(5)] + ["doomed0", "doomed3"])
        self.start_consumers()
        self.wait_for_consumers()

        for number in self.ensemble.ports:
            doomed.call("queues/stats", queue=QUEUE)  # Renews its session.
            self.upgrade(number)
            doomed.call("queues/stats", queue=QUEUE)
            self.kill_leader()
            self.ack(held.pop())
        self.wait_for_level(PROGRAM_LEVEL)

        # A partly acknowledged lease outlives its leader, beside messages of the previous release.
        def hold_a_batch():
            batch = self.hold(4)
            if len(batch) == 1:
                self.ack(batch.pop())
            return batch
        lease = self.keep_busy(hold_a_batch, "a batch")
        self.ack(lease.pop())
        doomed.call("queues/stats", queue=QUEUE)
        self.kill_leader()
        for message in held + lease:
            self.ack(message)

        end_session(self.ensemble, doomed)
        self.put(4, poison=True)
        self.keep_busy(lambda: self.stats()["dead"] >= 2, "the poison messages to be dead")

    def check_journal(self):
        entries, acked = self.journal.entries(), set()
        for event, kind, data in entries:
            self.assertNotIn(data, acked, f"{kind} has {event} an acknowledged message")
            if event == "acked":
                acked.add(data)
        # kazoo does not repeat a deletion whose answer it has lost.
        uncertain = {data for _, kind, data in entries if kind == "kazoo"}
        self.assertEqual(acked | uncertain, set(self.confirmed))
        numbers = collections.defaultdict(list)
        for event, _, data in entries:
            group, number = data.split(":")
            if group and event == "handled":
                numbers[group].append(int(number))
        for group, handled in numbers.items():
            self.assertEqual(handled, sorted(handled), group)

    def test_each_message_is_acknowledged_once_and_only_poison_dies(self):
        try:
            self.share_the_queue()
            wait_until(lambda: not any(map(self.stats().get,
                                           ("ready", "in_flight", "delayed", "blocked"))),
                       "the consumers to empty the queue", DEADLINE_S, PACE_S)
            self.stop.set()
            self.native.terminate()
            for thread in self.threads:
                thread.finish(DEADLINE_S)
            self.assertEqual(self.native.wait(DEADLINE_S), 0)
            dead = self.caller.call("queues/peek", queue=QUEUE, dead=True)["messages"]
            self.assertEqual([(message["data"], message["deliveries"]) for message in dead],
                             [(POISON, MAX_DELIVERIES)] * 2)
            self.check_journal()
            self.assertEqual(self.ensemble.ended(), [])
        except Exception:
            print(self.ensemble.tails(), file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
