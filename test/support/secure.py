"""A server of configs/secure.yaml, and callers with and without certificates."""

import dataclasses
import http.client
import json
import os
import pathlib
import ssl
import subprocess
import tempfile

from . import servers, wire
from .ports import free_port

DEADLINE_S = 30


def run_troupe(*words, variables=None, cwd=None, stdin="", code=0):
    """Runs a command with only the given TROUPE_ variables. `code=None` accepts any exit code."""
    done = subprocess.run([servers.troupe_program(), *map(str, words)], input=stdin, cwd=cwd,
                          env=environment(variables), capture_output=True, errors="replace",
                          timeout=DEADLINE_S, check=False)
    assert code in (None, done.returncode), (words, done.returncode, done.stdout, done.stderr)
    return done


def environment(variables):
    inherited = {name: value for name, value in os.environ.items()
                 if not name.startswith("TROUPE_")}
    inherited["NO_COLOR"] = "1"
    return inherited | {name: str(value) for name, value in (variables or {}).items()}


@dataclasses.dataclass(frozen=True)
class Caller:
    """Without a CA, the caller does not use TLS."""

    ca: pathlib.Path | None = None
    certificate: pathlib.Path | None = None

    @property
    def key(self):
        return self.certificate and self.certificate.with_stem(self.certificate.stem + "-key")

    @property
    def flags(self):
        files = {"--tls-ca": self.ca, "--tls-certificate": self.certificate, "--tls-key": self.key}
        return [word for flag, file in files.items() if file for word in (flag, str(file))]

    @property
    def python_arguments(self):
        return {"tls_ca": self.ca, "tls_certificate": self.certificate, "tls_key": self.key}

    def context(self):
        context = ssl.create_default_context(cafile=self.ca)
        if self.certificate:
            context.load_cert_chain(self.certificate, self.key)
        return context


class SecureServer:
    """Runs the two commands of the manual in a scratch directory, with a relative DIR."""

    def __init__(self, cleanup):
        """`cleanup` is an ExitStack."""
        self.home = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        self._server = servers.TlsDeployment(servers.troupe_config("secure.yaml"), folder=self.home)
        self._server.variables = {name: None for name in os.environ if name.startswith("TROUPE_")}
        self._server.variables["TROUPE_SECURITY_DIR"] = "keys"
        cleanup.callback(self.stop)
        self.keys = self.home / "keys"
        self.ports = {name: free_port() for name in ("clients", "native", "http")}
        self.options = {}
        run_troupe("init-security", "keys", cwd=self.home)
        self.admin = Caller(self.keys / "ca.pem", self.keys / "admin.pem")

    def issue(self, name):
        run_troupe("init-security", self.keys, "--issue-client", name)
        return Caller(self.keys / "ca.pem", self.keys / f"{name}.pem")

    def foreign_admin(self):
        """Trusts this server, and has a certificate for CN=admin from another CA."""
        other = self.home / "other"
        if not other.exists():
            run_troupe("init-security", other)
        return Caller(self.keys / "ca.pem", other / "admin.pem")

    def address(self, port):
        return f"127.0.0.1:{self.ports[port]}"

    def start(self):
        listeners = {f"{name}.listen": self.address(name) for name in self.ports}
        self._server.options = listeners | self.options
        self._server.start()

    def stop(self):
        self._server.stop()

    def log(self):
        return self._server.log()

    def shell(self, caller, *words, **options):
        return run_troupe("--server", self.address("native"), *caller.flags, *words, **options)

    def zookeeper(self, caller):
        """Returns a connection to the ZooKeeper port, before the session handshake."""
        link = wire.Wire(("127.0.0.1", self.ports["clients"]), DEADLINE_S)
        if caller.ca:
            link._socket = caller.context().wrap_socket(link._socket, server_hostname="127.0.0.1")
        return link

    def http(self, caller):
        if caller.ca:
            return http.client.HTTPSConnection(self.address("http"), timeout=DEADLINE_S,
                                               context=caller.context())
        return http.client.HTTPConnection(self.address("http"), timeout=DEADLINE_S)


def exchange(connection, path, body=None, headers=None):
    """Sends a GET, or a POST of `body` as JSON. Returns the status and the text."""
    connection.request("GET" if body is None else "POST", path,
                       None if body is None else json.dumps(body).encode(),
                       {"Content-Type": "application/json", **(headers or {})})
    with connection.getresponse() as response:
        return response.status, response.read().decode(errors="replace")
