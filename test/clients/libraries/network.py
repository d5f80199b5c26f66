"""HAProxy, and a host name with chosen addresses, between the drivers and the members."""

import pathlib
import socket
import subprocess
import tempfile

from scenario import wait_until
from support import programs
from support.isolation import UNSHARE

ADDRESSES = ("127.0.0.2", "127.0.0.3", "127.0.0.4")  # No certificate has one of them.
# No health check or retry helps the clients.
BARE_HAPROXY = """
global
  maxconn 400
defaults
  mode tcp
  retries 0
  timeout connect 5s
  timeout client 6m
  timeout server 6m
"""


def start_haproxy(case, text, address, port):
    """Returns the process once it listens. It runs until the end of the test."""
    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((address, port)) == 0

    file = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()), "haproxy.cfg")
    file.write_text(text)
    process = case.enterContext(subprocess.Popen(
        [programs.find("haproxy"), "-q", "-f", file], stdin=subprocess.DEVNULL))
    case.addCleanup(process.kill)
    wait_until(listens, "HAProxy")
    return process


def forward(case, address, port, member_port, rules=""):
    """Gives a member's port another address."""
    return start_haproxy(case, f"{BARE_HAPROXY}listen one\n  bind {address}:{port}\n{rules}"
                               f"  server member 127.0.0.1:{member_port}\n", address, port)


class Hosts:
    """A hosts file with other addresses for `localhost`. Only what `launcher` starts sees it."""

    def __init__(self, case):
        self._file = pathlib.Path(case.enterContext(tempfile.TemporaryDirectory()), "hosts")
        self.resolve_to(*ADDRESSES)
        # By default, the JVM keeps the result of a lookup for 30 s.
        self.launcher = ["env", "JAVA_TOOL_OPTIONS=-Dsun.net.inetaddr.ttl=1",
                         *UNSHARE, "--mount", "sh", "-c",
                         'mount --bind "$0" /etc/hosts && exec "$@"', self._file]
        tried = subprocess.run([*self.launcher, "true"], capture_output=True, text=True)
        if tried.returncode != 0:
            case.skipTest(f"cannot mount a private hosts file: {tried.stderr.strip()}")

    def resolve_to(self, *addresses):
        self._file.write_text("".join(f"{address} localhost\n" for address in addresses))
