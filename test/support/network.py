"""A network of its own for the members of an ensemble, in which any of them can be cut off from any other.

This process must be in a private network namespace (`enter`); each member gets one more, connected by a bridge. Nothing
of it is seen outside, and everything is gone with the processes.
"""

import contextlib
import ctypes
import json
import os
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import Literal

from .case import Worker
from .isolation import CLONE_NEWNET
from .servers import wait_until

CLIENTS = "10.99.0.254"
_INSIDE = "TROUPE_PRIVATE_NETWORK"
Direction = Literal["in", "out"]
_CONGESTED_BYTES_PER_S = 125_000
_BULK_FRAME_BYTES = 1000
_UDP_FRAMING_BYTES = 42
_DISCARD_PORT = 9
_SO_SNDBUFFORCE = 32


def impossible():
    """Why there can be no such network here, or None."""
    if os.geteuid() != 0:
        return "network namespaces need root"
    if not shutil.which("ip"):
        return "iproute2 is not installed"
    try:
        tried = subprocess.run(["unshare", "-n", "sh", "-c", "ip link add type veth && "
                                "ip link add type bridge && ip route add blackhole 10.99.0.1/32"],
                               capture_output=True, text=True, check=False)
    except FileNotFoundError as missing:
        return f"{missing.filename} is not installed"
    return f"no network namespaces here: {tried.stderr.strip()}" if tried.returncode else None


def cannot_throttle() -> str | None:
    """Returns the reason why `Network.throttle` does not work here, or None."""
    if reason := impossible():
        return reason
    if not shutil.which("tc"):
        return "iproute2's tc is not installed"
    tried = subprocess.run(["unshare", "-n", "tc", "qdisc", "add", "dev", "lo", "root", "tbf",
                            "rate", "1mbit", "burst", "4k", "limit", "4k"],
                           capture_output=True, text=True, check=False)
    return f"this kernel has no tbf: {tried.stderr.strip()}" if tried.returncode else None


def enter():
    """Runs this program again in a private network namespace, unless it is in one or cannot be."""
    if not os.environ.get(_INSIDE) and not impossible():
        os.environ[_INSIDE] = "1"
        os.execvp("unshare", ["unshare", "-n", sys.executable, *sys.orig_argv[1:]])


def ip(*words):
    subprocess.run(["ip", *words], check=True)


class Network:
    """One bridge, and a namespace with an address for each member. Clients are where this process is."""

    def __init__(self, members):
        ip("link", "set", "lo", "up")
        ip("link", "add", "members", "type", "bridge")
        ip("address", "add", f"{CLIENTS}/24", "dev", "members")
        ip("link", "set", "members", "up")
        self._keepers = {}
        self._bypassed = []
        for member in members:
            self._add(member)

    def _add(self, member):
        # The namespace lives as long as a process is in it.
        keeper = self._keepers[member] = subprocess.Popen(["unshare", "-n", "cat"],
                                                          stdin=subprocess.PIPE)
        own = os.readlink("/proc/self/ns/net")
        wait_until(lambda: os.readlink(f"/proc/{keeper.pid}/ns/net") != own, "a namespace")
        ip("link", "add", f"member{member}", "type", "veth", "peer", "name", "up0", "netns",
           str(keeper.pid))
        ip("link", "set", f"member{member}", "master", "members", "up")
        for words in (("link", "set", "lo", "up"), ("link", "set", "up0", "up"),
                      ("address", "add", f"{self.host(member)}/24", "dev", "up0")):
            subprocess.run([*self.inside(member), "ip", *words], check=True)

    @staticmethod
    def host(member):
        return CLIENTS if member == "clients" else f"10.99.0.{member}"

    def inside(self, member):
        """What a command begins with that runs at the member's."""
        return ["nsenter", "-t", str(self._keepers[member].pid), "-n", "--"]

    @contextlib.contextmanager
    def at(self, member: int) -> Iterator[None]:
        """The sockets that this thread makes meanwhile are at the member's."""
        def move(namespace):
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), f"cannot enter the namespace {namespace.name}")

        with (open("/proc/thread-self/ns/net", "rb") as own,
              open(f"/proc/{self._keepers[member].pid}/ns/net", "rb") as other):
            move(other)
            try:
                yield
            finally:
                move(own)

    def cut(self, sender, receiver):
        """Nothing that `sender` sends arrives at `receiver`; each a member, or "clients"."""
        self._route("add", sender, receiver)

    def heal(self, sender, receiver):
        self._route("del", sender, receiver)

    def _route(self, verb, sender, receiver):
        inside = [] if sender == "clients" else self.inside(sender)
        subprocess.run([*inside, "ip", "route", verb, "blackhole", f"{self.host(receiver)}/32"],
                       check=True)

    def bypass(self, member: int) -> None:
        """Gives the clients a link of their own to the member, which `throttle` does not slow."""
        ip("link", "add", f"bypass{member}", "up", "type", "veth", "peer", "name", "clients",
           "netns", str(self._keepers[member].pid))
        self._bypassed.append(member)
        for words in (("link", "set", "clients", "up"),
                      ("route", "add", CLIENTS, "dev", "clients", "src", self.host(member))):
            subprocess.run([*self.inside(member), "ip", *words], check=True)
        ip("route", "add", self.host(member), "dev", f"bypass{member}", "src", CLIENTS)

    def keep_tcp_flowing(self) -> None:
        """Makes the members' later connections send each message at once, however long the round
        trip is. Otherwise TCP turns a long queue into pauses, which a receiver takes for a cut."""
        for member in self._keepers:
            subprocess.run([*self.inside(member), "sh", "-ec",
                            "echo 0 > /proc/sys/net/ipv4/tcp_autocorking; ip route replace "
                            "10.99.0.0/24 dev up0 congctl reno initcwnd 1000000 rto_min 30s"],
                           check=True)

    @contextlib.contextmanager
    def throttle(self, member: int, direction: Direction, bytes_per_s: int,
                 queue_s: float) -> Iterator[None]:
        """Limits the traffic into or out of a member. A full queue drops packets."""
        self._qdisc(member, direction, "add", "root", "tbf", "rate", f"{bytes_per_s}bps",
                    "burst", "8k", "limit", str(round(bytes_per_s * queue_s)))
        try:
            yield
        finally:
            self._qdisc(member, direction, "delete", "root")

    @contextlib.contextmanager
    def congest(self, member: int, direction: Direction, delay_s: float) -> Iterator["Congestion"]:
        """Throttles a link with a queue that drops nothing, and begins to fill it."""
        other = next(number for number in self._keepers if number != member)
        sender, receiver = (other, member) if direction == "in" else (member, other)

        def queued_s() -> float:
            (queue,) = json.loads(self._qdisc(member, direction, "show"))
            return int(queue["backlog"]) / _CONGESTED_BYTES_PER_S
        with (self.throttle(member, direction, _CONGESTED_BYTES_PER_S, 10 * delay_s),
              self._open_udp_socket(sender) as bulk):
            congestion = Congestion(bulk, self.host(receiver), delay_s, queued_s)
            try:
                yield congestion
            finally:
                congestion.stop()

    def _qdisc(self, member: int, direction: Direction, verb: str, *words: str) -> str:
        inside = [] if direction == "in" else self.inside(member)
        device = f"member{member}" if direction == "in" else "up0"
        return subprocess.run([*inside, "tc", "-s", "-j", "qdisc", verb, "dev", device, *words],
                              stdout=subprocess.PIPE, text=True, check=True).stdout

    def _open_udp_socket(self, member: int) -> socket.socket:
        with self.at(member):
            return socket.socket(type=socket.SOCK_DGRAM)

    def remove(self):
        for member in self._bypassed:
            ip("link", "delete", f"bypass{member}")
        for member, keeper in self._keepers.items():
            # A namespace takes its end of the pair away, but only some time after its last process.
            ip("link", "delete", f"member{member}")
            keeper.stdin.close()
            keeper.wait()
        ip("link", "delete", "members")


class Congestion:
    """Bulk traffic that makes a link's delay grow by a second each second, up to `delay_s`.

    The gaps between other packets only double meanwhile, so their receiver notices no silence.
    """

    def __init__(self, bulk: socket.socket, host: str, delay_s: float,
                 queued_s: Callable[[], float]) -> None:
        self._delay_s, self._queued_s = delay_s, queued_s
        self._stopped = threading.Event()
        bulk.setsockopt(socket.SOL_SOCKET, _SO_SNDBUFFORCE, 1 << 28)  # Queued packets count here.
        self._sender = Worker(self._send, bulk, host)

    def _send(self, bulk: socket.socket, host: str) -> None:
        began, sent_s = time.monotonic(), 0.0
        while not self._stopped.wait(0.02):
            elapsed_s = time.monotonic() - began
            while sent_s < elapsed_s + min(elapsed_s, self._delay_s):
                bulk.sendto(bytes(_BULK_FRAME_BYTES - _UDP_FRAMING_BYTES), (host, _DISCARD_PORT))
                sent_s += _BULK_FRAME_BYTES / _CONGESTED_BYTES_PER_S

    def wait_for_delay(self) -> None:
        wait_until(lambda: self._queued_s() >= 0.95 * self._delay_s,
                   f"a delay of {self._delay_s:g} s", self._delay_s + 20, 0.1)

    def stop(self) -> None:
        """Ends the bulk traffic. The packets in the queue still arrive."""
        self._stopped.set()
        self._sender.finish()
