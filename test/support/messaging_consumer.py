"""A consumer process for test_messaging_failover.py: KIND SERVERS JOURNAL [stall].

It appends `EVENT KIND DATA` to the journal. With `stall`, it keeps its first message until its
stdin ends. The `python` consumer keeps its message while the test has locked the journal.
"""

import contextlib
import fcntl
import logging
import sys
import threading

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

import troupe

SESSION_TIMEOUT_S = 3
INTERRUPTIONS = (troupe.Fenced, troupe.Unavailable, troupe.OutcomeUnknown, troupe.SessionExpired)

kind, servers, journal_path, *stalls = sys.argv[1:]


def record(event, data):
    with open(journal_path, "ab", buffering=0) as journal:
        journal.write(f"{event} {kind} {data.decode()}\n".encode())


def handle(data):
    if stalls:
        print(data.decode(), flush=True)
        sys.stdin.read()
        sys.exit()
    record("handled", data)


def consume_with_python():
    def handle_and_ack(message):
        with open(journal_path, "rb") as journal:
            fcntl.flock(journal, fcntl.LOCK_SH)
        handle(message.data)
        with contextlib.suppress(*INTERRUPTIONS):
            message.ack()
            record("acked", message.data)
    client = troupe.connect(servers, session_timeout=SESSION_TIMEOUT_S, timeout=30)
    client.queue("work").consume(handle_and_ack, visibility=3600)


def consume_with_kazoo():
    """Ends with the connection, because kazoo can then lose track of a claim of its session."""
    disconnected = threading.Event()
    client = KazooClient(servers, timeout=SESSION_TIMEOUT_S)
    with contextlib.suppress(KazooException, KazooTimeoutError):
        client.start()
        client.add_listener(lambda _: disconnected.set())
        queue = client.LockingQueue("/troupe/queues/work")
        while not disconnected.is_set():
            if (data := queue.get(0.5)) is not None:
                handle(data)
                if queue.consume():
                    record("acked", data)
    client.stop()
    client.close()


def consume_topic():
    with contextlib.suppress(*INTERRUPTIONS), troupe.connect(
            servers, session_timeout=SESSION_TIMEOUT_S, timeout=30) as client:
        with client.topic("log").consumer("readers") as records:
            for message in records:
                handle(message.data)


logging.disable(logging.CRITICAL)
while True:
    {"python": consume_with_python, "kazoo": consume_with_kazoo, "topic": consume_topic}[kind]()
