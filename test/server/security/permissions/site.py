"""An ensemble with all recipes, and callers that do the acts of the table on it."""

import base64
import contextlib
import dataclasses
import functools
import http.client
import json
import os
import pathlib
import re
import shlex
import socket
import subprocess
import threading

from support import keeper, servers, wire
from support.api import DEADLINE_S
from support.ensemble import Ensemble
from support.secure import environment, run_troupe

NOAUTH = -102
# ctest builds it, but a release that TROUPE_PROGRAM names lacks it.
HAS_EXAMPLE_PLUGIN = run_troupe("version", "--plugin", "barrier", code=None).returncode == 0


def as_user(uid):
    """The start of a command line. The capability lets the user reach a checkout in root's home."""
    return ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups",
            "--inh-caps=+dac_override", "--ambient-caps=+dac_override"]


def start_ensemble(cleanup, uid=None, listen="${HOST}"):
    ensemble = Ensemble(wrapped=uid and dict.fromkeys((1, 2, 3), as_user(uid)), settings=[
        "sessions.timeout.max=10m", "tree.reap_interval=1h", "broadcast.reconfig=true",
        "locks.token_key_file=./lock.key", f"clients.super_digest={servers.SUPER_DIGEST}",
        f"native.super_digest={servers.SUPER_DIGEST}", "tree.extended_types=true",
        "tree.enforce_quota=true", "http.idle_timeout=10m", "clients.keeper_extensions=true",
        "queues.max_deliveries=1",  # So one `nack` makes a dead letter.
        # The clients keep their connections for minutes, also if a busy machine stalls.
        "broadcast.sync_limit=10s", "peers.silence=10s"])
    cleanup.callback(ensemble.remove)
    pathlib.Path(ensemble.folder, "lock.key").write_text("k" * 64)
    file = ensemble.files[1]
    text = file.read_text().replace("${HOST}", listen)
    if HAS_EXAMPLE_PLUGIN:
        text = (text.replace("plugins: [", "plugins: [ barrier,")
                + "  meetings: { type: recipe.barrier, mount: /troupe/meetings }\n")
    audit_log = ensemble.folder + "/audit-${node.id}.log"
    file.write_text(text + f'  audit: {{ type: audit.file, path: "{audit_log}" }}\n')
    if uid:
        for path in (ensemble.folder, *pathlib.Path(ensemble.folder).iterdir()):
            os.chown(path, uid, uid)
    ensemble.start_all()
    return ensemble


def error_of(reply):
    """A multi has its errors in the results."""
    return reply.err or (NOAUTH if re.search(rf"{NOAUTH}\b", repr(reply.value)) else 0)


@dataclasses.dataclass
class Reply:
    """`status` is that of HTTP, or an exit code."""

    status: int
    text: str
    headers: http.client.HTTPMessage | None = None

    @property
    def json(self):
        return json.loads(self.text)

    def ok(self):
        assert self.status < 300, (self.status, self.text)
        return self


@dataclasses.dataclass(frozen=True)
class Place:
    """Where a caller runs. By default, it is this process's user on the server's machine."""

    server: str = "127.0.0.1"
    launcher: tuple = ()
    enter: object = contextlib.nullcontext  # The caller's sockets are made in this context.


class Caller:
    """One caller's connections to a member. A page sends `page_headers`, and only uses HTTP."""

    def __init__(self, name, member, cleanup, *, folder=None, place=Place(), token="", login="",
                 page_headers=None):
        self.name, self.member, self.token = name, member, token
        self.is_page = page_headers is not None
        self._cleanup, self._folder, self._place, self._login = cleanup, folder, place, login
        self._headers = dict(page_headers or {})
        if token:
            self._headers["Authorization"] = f"Bearer {token}"
        if login:
            self._headers["Authorization"] = f"Basic {base64.b64encode(login.encode()).decode()}"
        self._http = http.client.HTTPConnection(place.server, member.http_port)
        cleanup.callback(self._http.close)

    @functools.cached_property
    def session(self):
        return self._exchange("POST", "/v1/sessions", {"timeout_ms": 600_000}, {}).ok().json

    @functools.cached_property
    def zookeeper(self):
        return self._connect_to_zookeeper_port()

    @functools.cached_property
    def keeper(self):
        """A connection with the operations of ClickHouse Keeper."""
        link = self._connect_to_zookeeper_port()
        link.ok(keeper.FLAGS)
        return link

    def _connect_to_zookeeper_port(self):
        with self._place.enter():
            link = wire.Wire.open((self._place.server, self.member.port), 600_000)
        self._cleanup.callback(link.drop)
        if login := self._login or self.token and f"{self.name}:{self.token}":
            link.ok(wire.auth("digest", login.encode()))
        return link

    def send(self, method, target, body=None, headers=()):
        """With access control, only a user may continue a session, so others name one if they must.
        """
        if not self.token:
            reply = self._exchange(method, target, body, dict(headers))
            if self.is_page or not (reply.status == 400 and "session" in reply.text.lower()):
                return reply
        reply = self._exchange(method, target, body,
                               dict(headers) | {"Troupe-Session": self.session["token"]})
        if (method, target) == ("DELETE", "/v1/sessions"):
            del self.session
        return reply

    def _exchange(self, method, target, body, headers):
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body).encode(), "application/json"
        if self._http.sock is None:
            with self._place.enter():
                self._http.sock = socket.create_connection((self._http.host, self._http.port),
                                                           DEADLINE_S)
            self._http.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._http.request(method, target, body, headers | self._headers)
        with self._http.getresponse() as response:
            if response.headers["Content-Type"] == "text/event-stream":
                self._http.close()
                return Reply(response.status, "", response.headers)
            return Reply(response.status, response.read().decode(errors="replace"),
                         response.headers)

    def _start(self, line):
        variables = {"TROUPE_SERVER": f"{self._place.server}:{self.member.native_port}",
                     "TROUPE_TLS": "false", "TROUPE_AUTH_TOKEN": self.token,
                     "TROUPE_AUTH": self._login and f"digest:{self._login}"}
        return subprocess.Popen(
            [*self._place.launcher, servers.troupe_program(), *shlex.split(line)], cwd=self._folder,
            env=environment(variables), errors="replace", stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def command(self, line, until=""):
        """Runs a command in this caller's `troupe shell` if it can, which saves a process.

        A command that prints `until` is ended, and has the exit code 0.
        """
        if not until and line.split()[0] in self.shell_commands:
            reply = self._type(line)
            if "run it outside the shell" not in reply.text:
                return reply
        with self._start(line) as process:
            process.stdin.close()
            text, found = _read_until(process, until and re.escape(until))
            if found:
                process.kill()
            return Reply(0 if found else process.wait(), text)

    @functools.cached_property
    def _shell(self):
        process = self._cleanup.enter_context(self._start("shell --keep-going"))
        self._cleanup.callback(process.kill)
        return process

    @functools.cached_property
    def shell_commands(self):
        lists = re.findall(r"(?m)^  .{17} (.*)", self._type("help").text)
        return set(" ".join(lists).replace(",", " ").split())

    def _type(self, line):
        print(line, "version", sep="\n", file=self._shell.stdin, flush=True)
        text, found = _read_until(self._shell, r"^\d+\.\d+\.\d+$")
        assert found, f"the shell of {self.name} has ended at `{line}`: {text}"
        return Reply(3 if re.search("(?m)^troupe: (?!warning)", text) else 0, text)


def _read_until(process, pattern):
    """Returns the output up to the first line that matches, and whether there is such a line."""
    watchdog, text = threading.Timer(DEADLINE_S, process.kill), ""
    watchdog.start()
    try:
        while printed := process.stdout.readline():
            text += printed
            if pattern and re.search(pattern, printed):
                return text, True
        return text, False
    finally:
        watchdog.cancel()


def read_tree(link, top, read):
    """Returns, for each path of a subtree, the values of `read(path)`. They begin with a list of
    the children."""
    found, level = {}, [top]
    while level:
        tickets = {path: [link.submit(request) for request in read(path)] for path in level}
        found |= {path: [link.wait(one).value for one in own] for path, own in tickets.items()}
        level = [f"{path.rstrip('/')}/{name}" for path in level if found[path][0]
                 for name in found[path][0]["children"]]
    return found
