"""Runs calls through all clients while leaders die, and records their history."""

import collections
import contextlib
import http.client
import queue
import random
import threading
import time
import uuid

from driver import DEADLINE_S, Driver
from support.api import Api
from support.case import Worker
from support.servers import wait_until

from .history import (CLEANUP_S, LOCK_KINDS, PERMITS, Call, Claim, History, Listing, QueueTotals,
                      is_orphan)
from .proxy import Proxy, dial, recipe_of
from .raw_client import REPETITION_HEADER, RETRIED, RawClient, read_response, result_in

SYNC_MS = 20
SESSION_TIMEOUT_S = 40
WAIT_MS = DEADLINE_S * 1000 // 2
THREADS_PER_CLIENT = 3
CALLS_PER_KILL = 250
CANCELLED_SHARE = 0.15
REPLAYED_SHARE = 0.25

CLIENTS = ("http", "python", "aio", "go", "java", "cpp", "cpp-lease")
#: The kinds of calls of each recipe. A recipe has the targets NAME-0 and NAME-1, but each purge
#: has a queue of its own.
RECIPES = {"exclusive": ["exclusive"], "read-write": ["read", "write"], "election": ["leader"],
           "semaphore": ["permits"], "queue": ["take"], "counter": ["add"], "purge": ["purge"]}
#: The calls that a library can cancel with a promise to leave nothing behind.
CANCELLABLE = {"aio": ("exclusive", "read", "write", "leader", "take"),
               "go": ("exclusive", "read", "write", "leader"),
               "java": ("exclusive", "read", "write", "leader"), "cpp-lease": LOCK_KINDS}
# A take on the first queue finds a message. On the second, it waits for one.
FULL_QUEUE, EMPTY_QUEUE = "queue-0", "queue-1"


def plan(count, clients, chance):
    """Yields calls that are spread evenly over the clients and recipes."""
    for number in range(count):
        recipe = list(RECIPES)[number // len(clients) % len(RECIPES)]
        kind, target = chance.choice(RECIPES[recipe]), f"{recipe}-{chance.randrange(2)}"
        if kind == "purge":
            target += f"-call-{number}"  # A proxy recognises the call by this name.
        yield Call(f"call-{number}", clients[number % len(clients)], kind,
                   f"/troupe/locks/{target}" if kind in LOCK_KINDS else target,
                   chance.randint(1, 2) if kind == "permits" else 1)


def _command(call):
    """Returns the op and the fields that make a driver perform the call."""
    # Only the raw client needs the name of a call that has no data.
    name = {"data": call.name} if call.kind in LOCK_KINDS or call.client == "http" else {}
    op, fields = {
        "leader": ("elect", {"path": call.target}),
        "permits": ("permits", {"path": call.target, "count": call.count, "permits": PERMITS,
                                "wait_ms": WAIT_MS}),
        "take": ("take", {"queue": call.target, "visibility_ms": 3_600_000, "wait_ms": WAIT_MS}),
        "add": ("add", {"counter": call.target}),
        "purge": ("purge", {"queue": call.target}),
    }.get(call.kind, ("lock", {"path": call.target, "kind": call.kind}))
    return op, fields | name


class Admin:
    """The trial's own requests. They pass no proxy, and are repeated until a member serves them."""

    def __init__(self, ensemble):
        self._apis = [Api(member.http_port) for member in ensemble.members.values()]

    def send(self, method, path, body=None, headers=None):
        def attempt():
            with contextlib.suppress(OSError, http.client.HTTPException):
                response = random.choice(self._apis).send(method, path, body, headers)
                return response.status not in RETRIED and response
            return None
        return wait_until(attempt, f"a member that serves {method} {path}", DEADLINE_S)

    def call(self, method, /, **parameters):
        return self.send("POST", f"/recipes/{method}", parameters,
                         {"Idempotency-Key": str(uuid.uuid4())}).ok().json


class Trial:
    """One run on a started ensemble."""

    def __init__(self, ensemble, clients, count, seed):
        self.ensemble = ensemble
        self.admin = Admin(ensemble)
        self.random = random.Random(seed)
        self.history = History({call.name: call for call in plan(count, clients, self.random)})
        self.copies = collections.defaultdict(list)  # The HTTP requests of each call.
        self.counts = collections.Counter()  # By client, recipe and event.
        self._clients = clients
        self._start = time.monotonic()
        self._mutex = threading.Lock()
        self._puts = collections.Counter()
        self._finished = 0
        self._is_over = threading.Event()

    def now(self):
        return time.monotonic() - self._start

    def pause(self, max_syncs):
        """Returns a random number of seconds, on the scale of a commit."""
        return self.random.uniform(0, max_syncs * SYNC_MS / 1000)

    def delay(self, max_syncs):
        """Shifts the next step by a random time, or until the trial ends. No check relies on it."""
        self._is_over.wait(self.pause(max_syncs))

    def note(self, call, text):
        if call:
            self.history.calls[call].notes.append((self.now(), text))

    def count(self, client, recipe, event):
        with self._mutex:
            self.counts[client, recipe, event] += 1

    def run(self):
        self._put(FULL_QUEUE, 50)
        self._put(EMPTY_QUEUE, 1)
        with contextlib.ExitStack() as cleanup:
            drivers = {client: self._connect(client, cleanup) for client in self._clients}
            services = [self._spawn(self._kill_leaders), self._spawn(self._remove_orphans)]
            threads = []
            for client, driver in drivers.items():
                calls = [call for call in self.history.calls.values() if call.client == client]
                self.random.shuffle(calls)
                remaining = iter(calls)
                threads += [self._spawn(self._work, driver, remaining)
                            for _ in range(THREADS_PER_CLIENT)]
            try:
                for thread in threads:
                    thread.finish(None)
            finally:
                self._is_over.set()
                for service in services:
                    service.finish(None)
            self._record_final_state()  # While the sessions still keep what they have leaked.

    def _spawn(self, work, *arguments):
        """Starts a thread whose failure ends the trial."""
        def guarded():
            try:
                work(*arguments)
            except BaseException:
                self._is_over.set()
                raise
        return Worker(guarded)

    def _connect(self, client, cleanup):
        if client == "http":
            return cleanup.enter_context(RawClient(self, SESSION_TIMEOUT_S))
        language = client.removesuffix("-lease")
        addresses = [cleanup.enter_context(Proxy(self, client, member, language != "cpp")).address
                     for member in self.ensemble.members]
        driver = cleanup.enter_context(Driver(language))
        leases = {"leases": True} if client == "cpp-lease" else {}
        driver.connect(addresses, SESSION_TIMEOUT_S, **leases).result()
        return driver

    def _work(self, driver, calls):
        for call in calls:
            if self._is_over.is_set():
                return
            self._perform(driver, call)
            copies = self.copies[call.name]
            if call.result and call.kind == "purge":
                self._put(call.target, 1)
                # A call that changed nothing leaves a record only if it was repeated.
                if any(REPETITION_HEADER.lower() in copy.lower() for copy in copies):
                    self._replay(call, copies[0])
            elif call.result and copies and self.random.random() < REPLAYED_SHARE:
                self._replay(call, self.random.choice(copies))
            self._count_for(call, "calls")
            with self._mutex:
                self._finished += 1

    def _count_for(self, call, event):
        self.count(call.client, recipe_of(call.target.encode()), event)

    def _perform(self, driver, call):
        if call.target == FULL_QUEUE:
            self._put(FULL_QUEUE, 1)
        elif call.kind == "purge":
            self._create_empty_queue(call.target)
        op, fields = _command(call)
        call.began = self.now()
        command = driver.send(op, **fields)
        if call.target == EMPTY_QUEUE:
            self.delay(8)
            self._put(EMPTY_QUEUE, 1)
        event = self._first_event(call, command)
        if event["event"] == "held":
            call.result, call.granted = event["token"], self.now()
            if not call.is_cancelled:
                self.delay(3)
                if call.kind in LOCK_KINDS:
                    self._list_locks()
                call.releasing = self.now()
                command.send("stop")
            event = self._next_event(command)
        elif event["event"] == "done" and call.kind in ("add", "purge"):
            call.result, call.granted = event["result"], self.now()
        elif event["event"] == "done" and call.is_cancelled:
            self._count_for(call, "cancelled")
        elif event["event"] == "done":
            call.error = "its wait has ended without a result"
        if event["event"] != "done":
            call.error = " ".join(event.get(key, "") for key in ("event", "code", "message"))
        if event["event"] == "lost":
            self._next_event(command)
        call.ended = self.now()

    def _first_event(self, call, command):
        """Cancels some of the calls before their first event."""
        if (call.kind in CANCELLABLE.get(call.client, ()) and call.target != EMPTY_QUEUE
                and self.random.random() < CANCELLED_SHARE):
            with contextlib.suppress(queue.Empty):
                return command.events.get(timeout=self.pause(8))
            call.is_cancelled, call.releasing = True, self.now()
            command.send("stop")
        return self._next_event(command)

    def _next_event(self, command):
        try:
            return command.events.get(timeout=DEADLINE_S)
        except queue.Empty:
            self._is_over.set()
            return {"event": f"no event for {DEADLINE_S} s, so the trial stops"}

    def _replay(self, call, request):
        """Delivers a copy of an attempt after the call's end, as a slow network could."""
        self.delay(3)
        member = self.random.choice(list(self.ensemble.members))
        with contextlib.suppress(OSError), \
                dial(self.ensemble.members[member].http_port) as connection:
            connection.sendall(request)
            self.note(call.name, f"has a late copy sent to member {member}")
            self._count_for(call, "replayed")
            response = read_response(connection)
            call.replayed_result = result_in(response)
            self.note(call.name, f"gets for the late copy: {response and response.body.decode()}")

    def _put(self, name, count):
        self.admin.call("queues/put", queue=name, messages=[{"data": "x"}] * count)
        with self._mutex:
            self._puts[name] += count

    def _create_empty_queue(self, name):
        self.admin.call("queues/put", queue=name, data="x")
        self.admin.call("queues/purge", queue=name)

    def _list_locks(self):
        """Records all claims, and returns them by their znodes."""
        began, page = self.now(), self.admin.call("locks/list")
        assert not page["truncated"], page
        claims = {claim["node"]: Claim(claim["data"], claim["token"], claim["holds"])
                  for lock in page["locks"] for claim in lock["claims"]}
        self.history.listings.append(Listing(began, self.now(), list(claims.values())))
        return claims

    def _remove_orphans(self):
        """Frees the locks that are taken for no client, so that the trial can go on."""
        while not self._is_over.wait(0.1):
            began = self.now()
            for node, claim in self._list_locks().items():
                if is_orphan(claim, self.history.calls[claim.call], began):
                    self.note(claim.call, f"has left {claim}, which the trial deletes")
                    self.admin.send("DELETE", f"/tree{node}")

    def _kill_leaders(self):
        total = len(self.history.calls)
        step = max(min(CALLS_PER_KILL, total // 3), 1)
        for threshold in range(step // 2, total, step):
            while self._finished < threshold:
                if self._is_over.wait(0.01):
                    return
            leader = self.ensemble.wait()
            self.history.kills.append((self.now(), leader))
            self.ensemble.end(leader)
            self.ensemble.wait()
            self.ensemble.start_all()

    def _record_final_state(self):
        def totals(name):
            stats = self.admin.call("queues/stats", queue=name)
            return QueueTotals(self._puts[name], stats["ready"], stats["in_flight"])

        deadline = self.now() + CLEANUP_S
        while True:
            is_last = self.now() > deadline
            self.history.queues = {name: totals(name) for name in (FULL_QUEUE, EMPTY_QUEUE)}
            is_busy = self._list_locks() or any(each.in_flight
                                                for each in self.history.queues.values())
            if is_last or not is_busy:
                break
            time.sleep(0.1)  # polling
        self.history.queues |= {call.target: totals(call.target)
                                for call in self.history.calls.values()
                                if call.kind == "purge" and call.result is not None}
        self.history.counters = {name: self.admin.call("sync/get_counter", name=name)["value"]
                                 for name in ("counter-0", "counter-1")}
