"""Servers with access control on, and users with tokens and grants.

    with closed_ensemble() as (ensemble, access):    # or closed_server() as (server, access)
        ann = access.add_user("ann", "read,write /troupe/queues/invoices", "read /shop")
        access.troupe("queue", "put", "invoices", "hello", token=ann, member=2)
        access.api(ann).get("/tree/shop")
        access.troupe("token", "revoke", ann)        # as the administrator
"""

import contextlib
import subprocess

from . import servers
from .api import Api
from .ensemble import Ensemble
from .ports import free_port
from .secure import environment, run_troupe

ANONYMOUS = ""  # As a `token`.


class Access:
    """Runs commands and requests with a token, by default that of the administrator `root`."""

    def __init__(self, ports):
        """`ports` has the native port and the HTTP port of each member."""
        self.ports = ports
        self.admin = ANONYMOUS

    def enable(self):
        """Closes a new deployment, as the manual does. The first commands need no login."""
        self.admin = self.add_user("root", "admin /")
        self.troupe("auth", "enable")
        self.sync()

    def add_user(self, name, *grants, identities=()):
        """Returns a token. Each grant is "PERMISSIONS PATH", in a role with the user's name."""
        self.troupe("user", "add", name, *(f"--identity={text}" for text in identities))
        for grant in grants:
            self.troupe("role", "grant", name, *grant.split(" ", 1))
        if grants:
            self.troupe("user", "grant", name, name)
        token = self.troupe("token", "create", name).stdout.strip()
        self.sync()
        return token

    def sync(self):
        """Returns when every member has applied all earlier changes of the policy."""
        for member in self.ports:
            self.troupe("sync", member=member)

    def variables(self, token=None, member=1):
        return {"TROUPE_SERVER": f"127.0.0.1:{self.ports[member][0]}",
                "TROUPE_AUTH_TOKEN": self.admin if token is None else token}

    def troupe(self, *words, token=None, member=1, **options):
        """`options` are those of `run_troupe`, such as the expected exit `code`."""
        return run_troupe(*words, variables=self.variables(token, member), **options)

    @contextlib.contextmanager
    def background(self, *words, token=None, member=1):
        """Yields the process of a command, whose stdout and stderr are pipes."""
        with subprocess.Popen([servers.troupe_program(), *map(str, words)], text=True,
                              env=environment(self.variables(token, member)), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            try:
                yield process
            finally:
                process.kill()

    def api(self, token=None, member=1):
        token = self.admin if token is None else token
        return Api(self.ports[member][1], {"Authorization": f"Bearer {token}"} if token else {})


@contextlib.contextmanager
def closed_ensemble(settings=()):
    """Yields a running `Ensemble` of ensemble-3.yaml, and its `Access`."""
    ensemble = Ensemble(settings=settings)
    try:
        ensemble.start_all()
        access = Access({number: (member.native_port, member.http_port)
                         for number, member in ensemble.members.items()})
        access.enable()
        yield ensemble, access
    finally:
        ensemble.remove()


@contextlib.contextmanager
def closed_server(options=None, enable=True, config=None):
    """Yields a running server of single.yaml, without a super user, and its `Access`."""
    native, http = free_port(), free_port()
    settings = {"native.listen": f"127.0.0.1:{native}", "http.listen": f"127.0.0.1:{http}",
                "clients.super_digest": None, **(options or {})}
    with servers.Troupe(config or servers.troupe_config("single.yaml"), settings) as server:
        access = Access({1: (native, http)})
        servers.wait_until(access.api().serves, "the HTTP API")
        if enable:
            access.enable()
        yield server, access
