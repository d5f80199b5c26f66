"""What is measured: Troupe, ZooKeeper, and the bare servers that show the limit.

All keep their data below one folder on a real disk and write it through to the disk (fsync).
"""

import os
import pathlib
import socket
import subprocess

from support import servers
from support.servers import ROOT, Server, ServerError


class BenchError(ServerError):
    """Something that the user must hear about, with what to do."""


def binary(name):
    """Path of a program of the build that is measured."""
    folder = pathlib.Path(os.environ.get("TROUPE_BENCH_BIN", ROOT / "build" / "release" / "bin"))
    path = folder / name
    if not path.exists():
        raise BenchError(f"{path} is not built; run `./dev bench`, which builds it")
    return str(path)


def version_of(program: str) -> str:
    return subprocess.run([program, "--version"], capture_output=True, text=True,
                          check=True).stdout.split()[1]


def measured_version() -> str:
    """Says so if the program comes from a quick build, which is slower than a release."""
    program = binary("troupe")
    cache = pathlib.Path(program).parent.parent / "CMakeCache.txt"
    is_quick = cache.exists() and "TROUPE_QUICK_BUILD:BOOL=ON" in cache.read_text()
    return version_of(program) + (" (quick build)" if is_quick else "")


class Troupe(servers.Troupe):
    """A ready configuration; `options` are settings such as tree.extended_types."""

    defaults = {}
    configuration = "single.yaml"

    def __init__(self, folder, **options):
        super().__init__(servers.troupe_config(self.configuration), options, folder=folder,
                         program=binary("troupe"))

    def command(self):
        self.data_dir.mkdir(parents=True, exist_ok=True)
        return super().command()


class ZooKeeper(servers.ZooKeeper):
    """A standalone ZooKeeper of Debian's package: Debian's Java options (none, so the heap is
    Java's own choice), defaults for everything that is not named here."""

    defaults = {}
    jvm_flags = []
    timing = "tickTime=2000\n"

    def __init__(self, folder):
        super().__init__(folder=folder)

    def command(self):
        if not self.installed():
            raise BenchError("ZooKeeper is not installed; `./dev setup` installs Debian's "
                             "package, or leave it out with --only troupe")
        return super().command()


class BareEpoll(Server):
    """A server that does nothing but answer, with group commit: what the machine can do."""

    kind = "bare-epoll"
    program = "bare_epoll"

    def __init__(self, folder, followers=()):
        super().__init__(folder)
        self._followers = followers

    def command(self):
        self.data_dir.mkdir(exist_ok=True)
        return [binary(self.program), str(self.port), str(self.data_dir / "log"),
                *(str(follower.port) for follower in self._followers)]

    def answers(self):
        """It knows no four-letter words."""
        try:
            socket.create_connection(self.address, timeout=2.0).close()
        except OSError:
            return False
        return True


class BareFollower(BareEpoll):
    """Syncs and acknowledges the log of a BareEpoll. It serves no clients."""

    kind = "bare-follower"
    program = "bare_follower"


class BareKj(BareEpoll):
    """The same on KJ's event loop."""

    kind = "bare-kj"
    program = "bare_kj"


KINDS = {kind.kind: kind for kind in (Troupe, ZooKeeper, BareEpoll, BareKj)}
