"""Recognises the ports of a server at which no attempt will find the HTTP API."""

import socket
import urllib.parse
from collections.abc import Sequence

from .port import Member

PROBE_TIMEOUT_S = 1.0
PROBE = b"srvr / \r\n\r\n"  # A four-letter word for ZooKeeper, and invalid in the other protocols.
ZOOKEEPER_REPLIES = (b"Zookeeper", b"This ZooKeeper", b"srvr is not")
REPLY_BYTES = 128
LOCAL_ENSEMBLE = ("; a local ensemble, such as the demo, is at "
                  "127.0.0.1:2171,127.0.0.1:2172,127.0.0.1:2173")


def address_hint(member: Member) -> str:
    """Returns the advice for a client that no member has answered."""
    return ("; check that the server runs, that this is its gateway.http port (not ZooKeeper's), "
            "and whether that needs https://"
            + (LOCAL_ENSEMBLE if member.host in ("127.0.0.1:2180", "localhost:2180") else ""))


def explain_wrong_ports(members: Sequence[Member]) -> str | None:
    """Returns a message if every member's port answers in another protocol. It blocks."""
    if not (kind := _port_kind(members[0])) or not all(map(_port_kind, members[1:])):
        return None
    host = urllib.parse.urlsplit(members[0].url).hostname or ""
    return (f"wrong address: {members[0].url} is a {kind} port; use the gateway.http port, by "
            f"default http://{f'[{host}]' if ':' in host else host}:2180"
            + (LOCAL_ENSEMBLE if host in ("127.0.0.1", "localhost") else ""))


def _port_kind(member: Member) -> str | None:
    """A closed connection proves nothing: the server may be overloaded, or start behind a proxy."""
    if member.uses_tls:
        return None
    parts = urllib.parse.urlsplit(member.url)
    try:
        with socket.create_connection((parts.hostname, parts.port or 80), PROBE_TIMEOUT_S) as link:
            link.sendall(PROBE)
            reply = link.recv(REPLY_BYTES)
    except OSError:
        return None
    if reply.startswith(ZOOKEEPER_REPLIES):
        return "ZooKeeper"
    return "native" if b"Cap'n Proto" in reply else None
