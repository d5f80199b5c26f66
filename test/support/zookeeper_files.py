"""Writes ZooKeeper's snapshots and logs as its versions 3.4 to 3.9 do, from a model of its tree."""

import dataclasses
import gzip
import pathlib
import random
import struct
import zlib

from . import wire
from .jute import Acl, Stat, pack_acl, pack_buffer, pack_int, pack_long, pack_string, pack_vector

OPEN = (Acl(31, "world", "anyone"),)
CONTAINER = -1 << 63
TTL = -1 << 56
START_MS = 1_700_000_000_000
LONGEST_TTL_MS = (1 << 40) - 1
LOG_HEADER = b"ZKLG" + struct.pack(">iq", 2, 0)


def password_of(session):
    """`new java.util.Random(session ^ 0xB3415C00).nextBytes(16)`."""
    seed, password = session ^ 0xB3415C00 ^ 0x5DEECE66D, b""
    for _ in range(4):
        seed = (seed * 0x5DEECE66D + 11) % (1 << 48)
        password += struct.pack("<I", seed >> 16)
    return password


def snappy_stream(content):
    """snappy-java's format, with blocks that hold one literal each."""
    stream = b"\x82SNAPPY\0" + struct.pack(">ii", 1, 1)
    for start in range(0, len(content), 100):
        block = content[start:start + 100]
        stream += pack_buffer(bytes([len(block), 60 << 2, len(block) - 1]) + block)
    return stream


def sealed(content):
    return content + pack_long(zlib.adler32(content)) + pack_string("/")


def log_entry(transaction):
    return pack_long(zlib.adler32(transaction)) + pack_buffer(transaction) + b"B"


def read_tree(client, path="/"):
    """Data, Stat and ACL by path, as a client sees them outside /zookeeper and /troupe."""
    replies = [client.submit(ask(path)) for ask in (wire.get_data, wire.get_acl, wire.get_children)]
    content, access, listing = (client.wait(reply).value for reply in replies)
    # A server adds /troupe, which changes the root's Stat.
    tree = {path: (content["data"], None if path == "/" else content["stat"], tuple(access["acl"]))}
    for name in listing["children"]:
        child = f"{path.rstrip('/')}/{name}"
        if child not in ("/zookeeper", "/troupe"):
            tree.update(read_tree(client, child))
    return tree


@dataclasses.dataclass
class Node:
    data: bytes | None = b""
    acl: tuple[Acl, ...] = OPEN
    owner: int = 0
    czxid: int = 0
    mzxid: int = 0
    pzxid: int = 0
    ctime: int = 0
    mtime: int = 0
    version: int = 0
    created: int = 0
    aversion: int = 0


class History:
    """A ZooKeeper server's tree, and the snapshots and transactions that it has written."""

    def __init__(self, version=(3, 8), epoch=0, seed=0):
        self.version, self.epoch, self.zxid = version, epoch, 0
        self.random = random.Random(seed)
        self.nodes = {path: Node() for path in ("", "/zookeeper", "/zookeeper/quota")}
        if version >= (3, 5):
            self.nodes["/zookeeper/config"] = Node(acl=(Acl(1, "world", "anyone"),), aversion=-1)
        self.sessions = {}
        self.snapshots = {}
        self.logs = [{}]  # each file's transactions by zxid

    @property
    def next_zxid(self):
        return max(self.zxid, self.epoch << 32) + 1

    @property
    def now(self):
        return START_MS + (self.next_zxid & 0xffff)

    def children(self, path):
        return [one for one in self.nodes if one and one.rpartition("/")[0] == path]

    def digest(self):
        return sum(zlib.crc32(path.encode() + (node.data or b"") + struct.pack(
            ">5q3iq", node.czxid, node.mzxid, node.pzxid, node.ctime, node.mtime, node.version,
            node.created, node.aversion, node.owner))
            for path, node in self.nodes.items() if not path.startswith("/zookeeper/"))

    def log(self, operation, session=0):
        """Ends the transaction that `operation`, a result of the methods below, belongs to."""
        kind, record = operation
        header = struct.pack(">qiqqi", session, 1, self.next_zxid, self.now, kind)
        has_digest = self.version >= (3, 6) and kind != -1
        self.zxid = self.next_zxid
        self.logs[-1][self.zxid] = (
            header + record + (struct.pack(">iq", 2, self.digest()) if has_digest else b""))

    def create(self, path, data=b"", acl=OPEN, owner=0):
        at, parent = self.next_zxid, self.nodes[path.rpartition("/")[0]]
        self.nodes[path] = Node(data, acl, owner, at, at, at, self.now, self.now)
        parent.created, parent.pzxid = parent.created + 1, at
        record = pack_string(path) + pack_buffer(data) + pack_vector(acl, pack_acl)
        if owner == CONTAINER:
            return 19, record + pack_int(parent.created)
        if owner < 0:
            return 21, record + pack_int(parent.created) + pack_long(owner - TTL)
        return 1, record + bytes([owner != 0]) + pack_int(parent.created)

    def delete(self, path):
        kind = 20 if self.nodes.pop(path).owner == CONTAINER else 2
        self.nodes[path.rpartition("/")[0]].pzxid = self.next_zxid
        return kind, pack_string(path)

    def set_data(self, path, data):
        node = self.nodes[path]
        node.data, node.mzxid, node.mtime = data, self.next_zxid, self.now
        node.version += 1
        return 5, pack_string(path or "/") + pack_buffer(data) + pack_int(node.version)

    def set_acl(self, path, acl):
        node = self.nodes[path]
        node.acl, node.aversion = acl, node.aversion + 1
        return 7, pack_string(path) + pack_vector(acl, pack_acl) + pack_int(node.aversion)

    @staticmethod
    def multi(*operations):
        return 14, pack_vector(operations, lambda one: pack_int(one[0]) + pack_buffer(one[1]))

    def open_session(self, timeout_ms=20_000):
        session = 0x0100_4321_0000_0000 + (self.next_zxid & 0xffff)
        self.sessions[session] = timeout_ms
        self.log((-10, pack_int(timeout_ms)), session)
        return session

    def close_session(self, session):
        del self.sessions[session]
        paths = [path for path, node in self.nodes.items() if node.owner == session]
        for path in paths:
            self.delete(path)
        self.log((-11, pack_vector(paths, pack_string) if self.version >= (3, 6) else b""), session)

    def random_operation(self, session):
        """Few names, so that a path is often deleted and created again."""
        choice = self.random.choice
        paths = [path for path in self.nodes if not path.startswith("/zookeeper")]
        path = choice(paths)
        child = f"{path}/{choice('abü')}"
        data = choice([None, b"", self.random.randbytes(self.random.randrange(40))])
        acl = choice([OPEN, (*OPEN, Acl(5, "digest", f"user{self.random.randrange(30)}:hash"))])
        leaves = [one for one in paths if one and not self.children(one)]
        if child not in self.nodes and self.nodes[path].owner <= 0 and self.random.random() < 0.6:
            extended = [CONTAINER, TTL + LONGEST_TTL_MS] if self.version >= (3, 5) else []
            return self.create(child, data, acl, choice([0, 0, session, *extended]))
        if leaves and self.random.random() < 0.6:
            return self.delete(choice(leaves))
        if path and self.random.random() < 0.3:
            return self.set_acl(path, acl)
        return self.set_data(path, data)

    def write_randomly(self, count, closes_sessions=True):
        for _ in range(count):
            dice = self.random.random()
            if not self.sessions or dice < 0.05:
                self.open_session()
                continue
            session = self.random.choice(list(self.sessions))
            if dice < 0.09 and closes_sessions:
                self.close_session(session)
            elif dice < 0.12:
                self.log((-1, pack_int(-101)), session)
            elif dice < 0.15:
                refused = pack_string("/failed") + pack_buffer(b"") + pack_int(0) + bytes(5)
                self.log(self.multi((1, refused), (-1, pack_int(-103))), session)
            elif dice < 0.3:
                operations = [self.random_operation(session) for _ in range(3)]
                self.log(self.multi((13, pack_string("/") + pack_int(0)), *operations), session)
            else:
                self.log(self.random_operation(session), session)

    def snapshot(self, fuzzy=False):
        """Starts a new log file too. A fuzzy snapshot has writes between any two of its znodes."""
        name = self.zxid
        self.logs.append({})
        acls = sorted({node.acl for node in self.nodes.values()} - {OPEN})
        content = (b"ZKSN" + struct.pack(">iq", 2, -1)
                   + pack_vector(self.sessions.items(), lambda one: struct.pack(">qi", *one))
                   + pack_vector(list(enumerate(acls, 1)),
                                 lambda one: pack_long(one[0]) + pack_vector(one[1], pack_acl)))
        pending = [""]
        while pending:
            # Before 3.6, ZooKeeper itself cannot repeat a session's end over a fuzzy snapshot.
            self.write_randomly(5 if fuzzy else 0, closes_sessions=self.version >= (3, 6))
            path = pending.pop()
            if (node := self.nodes.get(path)) is None:
                continue
            pending += self.children(path)
            key = -1 if node.acl == OPEN else [*acls, node.acl].index(node.acl) + 1
            content += pack_string(path) + pack_buffer(node.data) + struct.pack(
                ">5q3i2q", key, node.czxid, node.mzxid, node.ctime, node.mtime, node.version,
                node.created, node.aversion, node.owner, node.pzxid)
        content = sealed(content + pack_string("/"))
        if self.version >= (3, 6):
            content = sealed(content + struct.pack(">qiq", self.zxid, 2, self.digest()))
        if self.version >= (3, 9):
            content = sealed(content + pack_long(self.zxid))
        self.snapshots[name] = content

    def save(self, data_dir, log_dir=None, suffix=""):
        """Returns the directory of the snapshots."""
        folder, logs = (pathlib.Path(one, "version-2") for one in (data_dir, log_dir or data_dir))
        for one in (folder, logs):
            one.mkdir(parents=True, exist_ok=True)
        compress = {"": bytes, ".gz": gzip.compress, ".snappy": snappy_stream}[suffix]
        for zxid, content in self.snapshots.items():
            (folder / f"snapshot.{zxid:x}{suffix}").write_bytes(compress(content))
        for log in filter(None, self.logs):
            (logs / f"log.{min(log):x}").write_bytes(
                LOG_HEADER + b"".join(map(log_entry, log.values())) + bytes(4096))
        for name in ("currentEpoch", "acceptedEpoch") if self.epoch else ():
            (folder / name).write_text(str(self.epoch))
        return folder

    def tree(self):
        """What `read_tree` must return."""
        tree = {}
        for path, node in self.nodes.items():
            count = len(self.children(path))
            stat = Stat(node.czxid, node.mzxid, node.ctime, node.mtime, node.version,
                        2 * node.created - count, node.aversion, max(node.owner, 0),
                        len(node.data or b""), count, node.pzxid)
            if not path.startswith("/zookeeper"):
                tree[path or "/"] = (node.data, stat if path else None, node.acl)
        return tree
