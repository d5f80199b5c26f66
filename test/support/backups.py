"""A base class for tests of `troupe backup`, `inspect`, `tree-export` and `tree-import`."""

import json
import pathlib
import tempfile

from kazoo.client import KazooClient

from . import servers
from .accidents import AccidentCase
from .ports import free_port
from .secure import run_troupe


def contents(directory: pathlib.Path) -> dict[str, tuple[bytes, int]]:
    """Returns the bytes and the modification time of everything below `directory`."""
    return {str(path): (path.read_bytes() if path.is_file() else b"", path.stat().st_mtime_ns)
            for path in [directory, *directory.rglob("*")]}


def flip(path: pathlib.Path, offset: int) -> None:
    data = bytearray(path.read_bytes())
    data[offset] ^= 0x10
    path.write_bytes(data)


class BackupCase(AccidentCase):
    """Runs commands in a scratch directory, by default against the newest server."""

    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.native = None

    def serve(self, options=None, **kwargs):
        """Starts a server of configs/single.yaml."""
        native, http_port = f"127.0.0.1:{free_port()}", free_port()
        server = self.single({"native.listen": native, "http.listen": f"127.0.0.1:{http_port}",
                              **(options or {})}, **kwargs).start()
        servers.wait_until(lambda: " info ready " in server.log_tail(1000), "a ready server")
        self.native, self.http_port = native, http_port
        return server

    def troupe(self, *words, **options):
        return run_troupe(*words, variables={"TROUPE_SERVER": self.native}, cwd=self.home,
                          **options)

    def json(self, *words, **options):
        return json.loads(self.troupe("--json", *words, **options).stdout)

    def kazoo(self, hosts, **options):
        """Returns a client that bypasses ACLs."""
        client = KazooClient(hosts, auth_data=[("digest", "super:test")], **options)
        client.start()
        self.addCleanup(client.close)
        self.addCleanup(client.stop)
        return client

    def subtree(self, client, path, with_stat=True):
        """Returns the data, ACL and Stat of every znode, by path."""
        data, stat = client.get(path)
        found = {path: (data, client.get_acls(path)[0], stat if with_stat else None)}
        for name in client.get_children(path):
            found |= self.subtree(client, f"{path}/{name}", with_stat)
        return found
