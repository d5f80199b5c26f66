"""A client without a library, which retries as docs/use/http-api.md says, but impatiently."""

import contextlib
import http.client
import itertools
import json
import select
import threading
import time
import uuid

from driver import DEADLINE_S, Command
from support.api import Response
from support.case import Worker

from .proxy import ABANDONED_SHARE, dial, recipe_of

RETRIED = (429, 503, 504)
REPETITION_HEADER = b"Troupe-Retry: 1\r\n"


def read_response(connection):
    """Closes the connection. Returns None if it ends without a response."""
    with connection, contextlib.suppress(OSError, http.client.HTTPException):
        connection.settimeout(DEADLINE_S)
        answer = http.client.HTTPResponse(connection)
        answer.begin()
        return Response(answer)
    return None


def result_in(response):
    """Returns the token, message id, counter value or purged number of a response, or None."""
    if response is None or response.status != 200:
        return None
    fields = response.json
    if "value" in fields:
        return str(fields["value"])
    if isinstance(fields.get("messages"), int):
        return str(fields["messages"])
    return next((entry.get("token") or entry["id"]
                 for entry in fields.get("locks") or fields.get("messages") or ()), None)


class Refused(Exception):
    """Has the code and the message of an error that no retry cures."""


class RawClient:
    """Has the interface of a Driver. The field `data` of each command names its call."""

    language = "http"

    def __init__(self, trial, session_timeout_s):
        self._trial = trial
        opened = trial.admin.send("POST", "/sessions", {"timeout_ms": session_timeout_s * 1000})
        self._session = opened.ok().json["token"]
        self._ids = itertools.count()
        self._stops = {}
        self._closed = threading.Event()
        self._keeper = Worker(self._keep_alive, session_timeout_s / 10)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._closed.set()
        self._keeper.finish(DEADLINE_S)

    def _keep_alive(self, interval_s):
        while not self._closed.wait(interval_s):
            self._trial.admin.send("POST", "/sessions/keepalive", None,
                                   {"Troupe-Session": self._session})

    def send(self, op, **fields):
        if op == "stop":
            return self._stops[fields["target"]].set()
        number = next(self._ids)
        command = Command(self, {"id": number, "op": op, **fields})
        self._stops[number] = threading.Event()

        def hold(token):
            command.events.put({"event": "held", "token": token})
            self._stops[number].wait()

        def run():
            try:
                event = {"event": "done", "result": getattr(self, f"_{op}")(hold, **fields)}
            except Refused as error:
                event = {"event": "error", "code": error.args[0], "message": error.args[1]}
            command.events.put(event)
        threading.Thread(target=run, daemon=True).start()
        return command

    def _lock(self, hold, path, kind, data):
        token = self._call(data, "locks/acquire", locks=[{"path": path, "kind": kind}], owner=data,
                           data=data, wait_ms=DEADLINE_S * 1000).token
        hold(token)
        self._call(None, "locks/release", path=path, token=token)

    def _elect(self, hold, path, data):
        self._lock(hold, path, "leader", data)

    def _permits(self, hold, path, data, **fields):
        token = self._call(data, "locks/acquire_permits", path=path, owner=data, data=data,
                           **fields).token
        hold(token)
        self._call(None, "locks/release_permits", path=path, token=token)

    def _take(self, hold, queue, data, **fields):
        for message in self._call(data, "queues/take", queue=queue, **fields).json["messages"]:
            hold(message["id"])
            self._call(None, "queues/ack", queue=queue, receipt=message["receipt"])

    def _add(self, _, counter, data):
        return result_in(self._call(data, "sync/add", name=counter))

    def _purge(self, _, queue, data):
        return result_in(self._call(data, "queues/purge", queue=queue))

    def _call(self, call, method, /, **parameters):
        """Returns the response of the newest attempt. `call` is None for a release."""
        body = json.dumps(parameters)
        request = (f"POST /v1/recipes/{method} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                   f"Troupe-Session: {self._session}\r\nIdempotency-Key: {uuid.uuid4()}\r\n"
                   f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n"
                   f"{body}").encode()
        repetition = request.replace(b"\r\n", b"\r\n" + REPETITION_HEADER, 1)
        attempts, deadline = [], time.monotonic() + DEADLINE_S
        try:
            while time.monotonic() < deadline:
                if response := self._attempt(call, request, attempts):
                    return response
                request = repetition
            raise Refused("unavailable", f"no member served {method}")
        finally:
            for connection in attempts:
                Worker(self._drain, call, connection)

    def _attempt(self, call, request, attempts):
        """Returns None if a retry is due. `attempts` has the connections that are still open."""
        trial = self._trial
        member = trial.random.choice(list(trial.ensemble.members))
        try:
            newest = dial(trial.ensemble.members[member].http_port)
            newest.sendall(request)
        except OSError:
            return None  # The member is being restarted.
        trial.note(call, f"sends an attempt to member {member}")
        if call:
            trial.copies[call].append(request)
        patience_s = trial.pause(3) if trial.random.random() < ABANDONED_SHARE else DEADLINE_S
        if select.select([newest], [], [], patience_s)[0]:
            response = read_response(newest)
            if response and response.status == 200:
                return response
            trial.note(call, f"gets {response.outcome if response else 'no response'}")
            if response and response.status not in RETRIED:
                raise Refused(response.json["code"], response.json["detail"])
            trial.delay(2)
            return None
        trial.count(self.language, recipe_of(request), "abandoned")
        if trial.random.random() < 0.6:
            newest.close()
            trial.note(call, f"closes its connection to member {member}")
        else:
            attempts.append(newest)
        return None

    def _drain(self, call, connection):
        """Records the result of a surplus attempt, or closes its connection while it runs."""
        with connection:
            if select.select([connection], [], [], self._trial.pause(5))[0]:
                result = result_in(read_response(connection))
                if call and result:
                    self._trial.history.calls[call].other_results.append(result)
