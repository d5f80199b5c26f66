"""Stores marked data in the tree and in every recipe, and lists the ways to ask for it."""

import contextlib
import functools
import http.client
import json
import re

from . import wire
from .secure import exchange

NAME = "plan"  # A name that an outsider has guessed. Its data is secret.
SECRET_NAME = "classified-name"
SECRET = "classified-data"
SECRET_NUMBER = 7355608091142
LEAK = re.compile(f"classified|{SECRET_NUMBER}")

PAGING_FIELDS = ("after", "prefix")
WORDS = "conf cons dirs dump envi gtmk hash isro mntr ruok srvr stat wchc wchp wchs".split()
REFUSALS = (OSError, http.client.HTTPException, wire.Closed, wire.WireError)


def seed_calls(name):
    """The calls that store secrets, by recipe type. Add a line for a new recipe."""
    return {
        "recipe.config": [("set", {"key": name, "data": SECRET})],
        "recipe.discovery": [("register", {"service": name, "id": name, "address": "127.0.0.1",
                                           "port": 1, "tags": [SECRET]})],
        "recipe.group": [("join", {"group": name, "member": name, "data": SECRET})],
        "recipe.lock": [("acquire", {"locks": [{"path": f"/troupe/locks/{name}"}],
                                     "owner": SECRET, "data": SECRET})],
        "recipe.queue": [("put", {"queue": name, "data": SECRET})],
        "recipe.scheduler": [
            ("define_job", {"job": {"name": name, "tasks": [{"name": name, "payload": SECRET},
                                                            {"name": SECRET}]}}),
            ("start_run", {"job": name, "key": name, "parameters": SECRET})],
        "recipe.sync": [("set_counter", {"name": name, "value": SECRET_NUMBER})],
        "recipe.topic": [("publish", {"topic": name, "data": SECRET})],
        "recipe.trigger": [("define", {"name": name, "path": f"/{SECRET}", "queue": NAME})],
    }


def guessed_parameters(recipe, method):
    """Aims a method at the objects called NAME, from its description alone."""
    known = {field: NAME for field in "id member group consumer run task worker".split()}
    known |= {"with_data": True, "path": f"{recipe['mount']}/{NAME}",
              "locks": [{"path": f"{recipe['mount']}/{NAME}"}]}
    parameters = {}
    for position, field in enumerate(method["params"]):
        if field["name"] in known:
            parameters[field["name"]] = known[field["name"]]
        elif position == 0 and field["type"] == "string" and field["name"] not in PAGING_FIELDS:
            parameters[field["name"]] = NAME
    return parameters


class ClosedData:
    """Each probe takes a caller, and returns all text that the server has sent to it."""

    def __init__(self, server, cleanup, close_with_acls):
        self._server = server
        self._admin = cleanup.enter_context(contextlib.closing(server.http(server.admin)))
        self.recipes = json.loads(self._as_admin("/v1/recipes"))["recipes"]
        self._roots = ["/vault", *(recipe["mount"] for recipe in self.recipes)]
        self._as_admin("/v1/txn", {"operations": [
            {"op": "create", "path": path, "data": data, "if_absent": True}
            for path, data in (("/vault", SECRET), (f"/vault/{SECRET_NAME}", SECRET),
                               ("/troupe", ""),
                               *((recipe["mount"], "") for recipe in self.recipes))]})
        if close_with_acls:
            done = server.shell(server.admin, "shell", stdin="\n".join(
                f"setacl -R {root} x509:CN=admin:cdrwa" for root in self._roots))
            assert not done.stderr, done.stderr
        opened = self._as_admin("/v1/sessions", {"timeout_ms": 40_000})
        self._session = {"Troupe-Session": json.loads(opened)["token"]}
        for name in (NAME, SECRET_NAME):
            for recipe in self.recipes:
                for method, parameters in seed_calls(name)[recipe["type"]]:
                    self._as_admin(f"/v1/recipes/{recipe['component']}/{method}", parameters,
                                   self._session)
        # A probe that names a secret would find it again in an error message.
        self._paths = ["/", "/troupe"] + [
            path for root in self._roots
            for path in server.shell(server.admin, "ls", "-R", "--json", root).stdout.splitlines()
            for path in [json.loads(path)["path"]] if not LEAK.search(path)]
        self._commands = re.findall(r'href="[^"]*?(\w+)"', self._as_admin("/commands"))

    def _as_admin(self, path, body=None, headers=None):
        # On Debian 13, a rejected outsider's broken pipe also fails the next read of an open TLS
        # connection in this thread. A new connection is not affected.
        self._admin.close()
        status, text = exchange(self._admin, path, body, headers)
        assert status < 300, (path, status, text)
        return text

    def probes(self):
        """Returns the probes by name. Those that may change data come last."""
        table = {"ZooKeeper port": self._zookeeper, "native tree": self._native_tree,
                 "HTTP tree": self._http_tree, "HTTP pages": self._http_pages}
        for recipe in self.recipes:
            table[f"recipe {recipe['component']}"] = (
                lambda caller, recipe=recipe: self._recipe(caller, recipe))
        return {name: functools.partial(self._run, probe) for name, probe in table.items()}

    def _run(self, probe, caller):
        """Keeps the locks, members and instances alive, however long all probes take."""
        self._as_admin("/v1/sessions/keepalive", {}, self._session)
        return probe(caller)

    def _zookeeper(self, caller):
        received = []
        for word in WORDS:
            with contextlib.suppress(*REFUSALS):
                link = self._server.zookeeper(caller)
                with link._socket as raw:
                    raw.sendall(word.encode())
                    received.append(b"".join(iter(lambda raw=raw: raw.recv(65536), b"")))
        requests = [wire.get_ephemerals("/"), wire.add_watch("/", 1)]
        for path in self._paths:
            requests += [wire.get_data(path), wire.get_children(path), wire.get_children2(path),
                         wire.multi_read(wire.get_data(path), wire.get_children(path))]
        with contextlib.suppress(*REFUSALS):
            link = self._server.zookeeper(caller)
            with link._socket:
                link.handshake(10_000)
                received += [link.call(request) for request in requests]
                self._change_secret()
                received += [link.call(wire.sync("/")), link.events]
        return repr(received)

    def _change_secret(self):
        """Returns the zxid of a change that a watch must not show to an outsider."""
        change = {"op": "set", "path": f"/vault/{SECRET_NAME}", "data": SECRET}
        return int(json.loads(self._as_admin("/v1/txn", {"operations": [change]}))["zxid"])

    def _native(self, caller, lines):
        done = self._server.shell(caller, "shell", "--keep-going", stdin="\n".join(lines),
                                  code=None)
        return done.stdout + done.stderr

    def _native_tree(self, caller):
        return self._native(caller, [f"{command} {path}" for path in self._paths
                                     for command in ("get", "ls")])

    def _http(self, caller, requests):
        """Sends (path, body) pairs, in a session if the server grants one."""
        received, headers = [], {}
        with contextlib.closing(self._server.http(caller)) as connection:
            try:
                status, text = exchange(connection, "/v1/sessions", {})
            except REFUSALS as error:
                return repr(error)  # The port has rejected the connection itself.
            if status < 300:
                headers["Troupe-Session"] = json.loads(text)["token"]
            for path, body in requests:
                received.append(f"{path} {exchange(connection, path, body, headers)}")
        return "\n".join(received)

    def _http_tree(self, caller):
        reads = self._http(caller, [(f"/v1/tree{path}{query}", None) for path in self._paths
                                    for query in ("", "?children")])
        return reads + self._http_watch(caller)

    def _http_watch(self, caller):
        after = self._change_secret() - 1
        self._as_admin("/v1/txn", {"operations": [
            {"op": "create", "path": "/public-", "sequential": True}]})
        received = ""
        with contextlib.suppress(*REFUSALS), contextlib.closing(self._server.http(caller)) as link:
            link.request("GET", f"/v1/watch/?recursive&after={after}")
            with link.getresponse() as stream:
                while "/public-" not in received and (line := stream.readline()):
                    received += line.decode()
        return received

    def _http_pages(self, caller):
        pages = ["/", "/status", "/health", "/metrics", "/metrics/zookeeper", "/v1/recipes",
                 "/v1/openapi.json", *(f"/commands/{name}" for name in self._commands),
                 *self._paths]
        return self._http(caller, [(page, None) for page in pages])

    def _recipe(self, caller, recipe):
        calls = [(method["name"], guessed_parameters(recipe, method))
                 for method in recipe["methods"]]
        name = recipe["component"]
        over_http = self._http(caller, [(f"/v1/recipes/{name}/{method}", parameters)
                                        for method, parameters in calls])
        return over_http + self._native(caller, [f"call {name} {method} '{json.dumps(parameters)}'"
                                                 for method, parameters in calls])
