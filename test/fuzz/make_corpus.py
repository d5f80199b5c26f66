#!/usr/bin/python3
"""Writes the seeds of the fuzz targets, corpus/NAME/seed-*, from the protocol and from samples.

Findings are kept beside them under names of their own; this script leaves those alone.
Usage: PYTHONPATH=test test/fuzz/make_corpus.py
"""

import gzip
import pathlib
import struct
import subprocess

from support import keeper, wire, zookeeper_files as files

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
FROZEN = ROOT / "test" / "frozen"


def write(target, name, data):
    folder = HERE / "corpus" / target
    folder.mkdir(parents=True, exist_ok=True)
    (folder / f"seed-{name}").write_bytes(data)


def requests():
    """One request of each type, in an order that makes a conversation."""
    return [
        ("create", wire.create("/a", b"data")), ("create2", wire.create2("/a/b", b"")),
        ("ephemeral", wire.create("/e", b"x", flags=1)),
        ("sequential", wire.create("/a/s-", b"", flags=2)),
        ("container", wire.create_container("/c")), ("ttl", wire.create_ttl("/t", 5000)),
        ("exists", wire.exists("/a", watch=True)), ("get_data", wire.get_data("/a", watch=True)),
        ("set_data", wire.set_data("/a", b"new", 0)), ("get_acl", wire.get_acl("/a")),
        ("set_acl", wire.set_acl("/a")), ("get_children", wire.get_children("/a")),
        ("get_children2", wire.get_children2("/", watch=True)), ("sync", wire.sync("/a")),
        ("ping", wire.ping()), ("check_watches", wire.check_watches("/a", 3)),
        ("add_watch", wire.add_watch("/a", 1)), ("remove_watches", wire.remove_watches("/a", 3)),
        ("multi", wire.multi(wire.create("/m", b"1"), wire.check("/m", 0),
                             wire.set_data("/m", b"2"), wire.delete("/m"))),
        ("multi_fails", wire.multi(wire.create2("/n", b"1"), wire.check("/none", 0))),
        ("multi_read", wire.multi_read(wire.get_data("/a"), wire.get_children("/none"))),
        ("auth", wire.auth("digest", b"user:password")),
        ("set_watches", wire.set_watches(0, ["/a"], ["/none"], ["/a"])),
        ("set_watches2", wire.set_watches2(1, ["/a"], [], ["/"], ["/a"], ["/"])),
        ("get_ephemerals", wire.get_ephemerals("/")),
        ("get_all_children_number", wire.get_all_children_number("/")),
        ("who_am_i", wire.who_am_i()), ("delete", wire.delete("/a/b")),
        ("quota", wire.create("/zookeeper/quota/a", b"")),
        ("quota_limits", wire.create("/zookeeper/quota/a/zookeeper_limits",
                                     b"count=3,bytes=-1;byteHardLimit=5;countHardLimit=4")),
        ("close", wire.close_session()),
    ]


def keeper_requests():
    """ClickHouse Keeper's extensions, which work after a read of the flags."""
    writes = [("create_if_not_exists", keeper.create_if_not_exists("/k", b"1")),
              ("check_not_exists", keeper.check_not_exists("/k", 7)),
              ("remove_recursive", keeper.remove_recursive("/k", 2))]
    return [*writes, ("filtered_list", keeper.filtered_list("/", keeper.PERSISTENT, watch=True)),
            ("multi", wire.multi(*(request for _, request in writes), wire.create("/k"))),
            ("multi_fails", wire.multi(writes[0][1], keeper.check_not_exists("/k"), writes[2][1])),
            ("multi_read", keeper.multi_read(wire.exists("/none"), wire.get_data("/"),
                                             keeper.filtered_list("/", keeper.EPHEMERAL)))]


def payload(request, xid):
    return wire.pack_int(xid) + wire.pack_int(request.opcode) + request.body


def framed(data):
    return struct.pack(">I", len(data)) + data


def jute():
    for name, request in requests():
        write("jute", name, wire.pack_int(request.opcode) + request.body)
    for name, request in (("reconfig", wire.reconfig("server.4=d:1:2", "1,\n2", version=7)),
                          ("reconfig_all", wire.reconfig(members="server.1=a:1:2"))):
        write("jute", name, wire.pack_int(request.opcode) + request.body)
    write("jute", "connect", wire.connect_record(4000))
    write("jute", "connect_old", wire.connect_record(4000, 7, b"secret", 9, None))
    write("jute", "negative_count", wire.pack_int(101) + wire.pack_long(-1) + wire.pack_int(-2) * 3)


def frames():
    write("frames", "several", b"\x05" + framed(b"one") + framed(b"") + framed(b"x" * 100)
          + b"\0\0\0\x09half")
    write("frames", "negative", b"\x01" + framed(b"one") + b"\xff\xff\xff\xfe more")
    write("frames", "too_long", b"\x02" + framed(b"x" * 300) + b"\0\0\x01\x2d")


def connection():
    """Mode, pace, stream; see targets/connection.cpp."""
    everything = b""
    for xid, (name, request) in enumerate(requests()):
        if name != "close":
            everything += framed(payload(request, request.xid or xid + 1))
            one = payload(request, request.xid or 1)
            if len(one) < 256:
                write("connection", f"piece_{name}", b"\xdf\x0b" + bytes([len(one)]) + one)
    flags = payload(keeper.FLAGS, 1)
    for name, request in keeper_requests():
        write("connection", f"keeper_{name}", b"\xdf\x0b" + b"".join(
            bytes([len(one)]) + one for one in (flags, payload(request, 2))))
    write("connection", "keeper_all", b"\x9f\x0a" + framed(flags) + b"".join(
        framed(payload(request, 2)) for _, request in keeper_requests()) + everything)
    close = framed(payload(requests()[-1][1], 99))
    hello = framed(wire.connect_record(4000))
    write("connection", "all", b"\x9f\x0a" + everything + close)
    write("connection", "all_slowly", b"\x82\x00" + everything)
    write("connection", "all_at_once", b"\x1f\x3f" + hello + everything + close)
    write("connection", "byte_by_byte", b"\x00\x01" + hello + everything[:200])
    write("connection", "resume", b"\x0f\x01" + framed(wire.connect_record(4000, 5, b"p" * 16)))
    write("connection", "unknown", b"\x9f\x01" + framed(wire.pack_int(1) + wire.pack_int(77)))
    write("connection", "half_closed", b"\xbf\x00" + everything[:60])
    for word in ("ruok", "mntr", "stmk", "cons"):
        write("connection", word, b"\x05\x01" + word.encode() + b"\0\0\0\0\0\0\x01\x32")


def journal():
    """Steps as in targets/journal.cpp: 0 segment, 1 mark, 2 transaction, 3 to 8 what is wrong."""
    def txn(body):
        return b"\x02" + bytes([len(body)]) + body
    honest = b"\x00\x01" + txn(b"first") + txn(b"second") + b"\x01" + txn(b"third")
    write("journal", "honest", b"\x00" + honest)
    write("journal", "clean", b"\x03" + honest)
    write("journal", "two_segments", b"\x00" + honest + b"\x00\x01" + txn(b"fourth") + b"\x05")
    write("journal", "sealed", b"\x00" + honest + b"\x05\x07\xff" + b"\x01" + txn(b"later"))
    write("journal", "torn", b"\x00" + honest + b"\x09\x00\xf0\x04")
    write("journal", "damaged", b"\x00" + honest + b"\x01" + txn(b"x") + b"\x09\x00\x70\x04")
    write("journal", "cut", b"\x00" + honest + b"\x0a\x01\x20")
    write("journal", "gap", b"\x00\x00\x01" + b"\x03" + struct.pack(">Q", 1 << 32 | 9) + b"\x01x")
    write("journal", "garbage", b"\x00" + honest + b"\x06\x20" + b"\xff" * 32)
    write("journal", "other_header", b"\x00\x08\x02\x01\x00\x40" + b"\0" * 16 + b"\x01" + txn(b"x"))
    log = (FROZEN / "storage" / "v1" / "log" / "0000000000000001.log").read_bytes()
    write("journal", "frozen", b"\x00\x08\x01\0\0\0" + b"\0" * 16
          + b"".join(b"\x06" + bytes([len(log[i:i + 200])]) + log[i:i + 200]
                     for i in range(64, min(len(log), 1264), 200)))


def snapshot():
    """0: records, with a byte that cuts them. 1: a file, in steps."""
    records = (FROZEN / "tree" / "snapshot-0.1.0.bin").read_bytes()
    # The frozen one is of another transaction; the first record's zxid becomes the target's.
    mine = records[:9] + struct.pack("<Q", 1 << 32 | 3) + records[17:]
    write("snapshot", "records", b"\x00\x07" + mine)
    write("snapshot", "other_zxid", b"\x00\x07" + records)
    write("snapshot", "cut", b"\x00\x07" + mine[:len(mine) // 2])
    pieces = [mine[i:i + 200] for i in range(0, len(mine), 200)]
    steps = b"".join(b"\x00" + bytes([len(p)]) + p for p in pieces)
    write("snapshot", "file", b"\x01\0\0" + steps + b"\x02")
    write("snapshot", "file_flipped", b"\x01\0\0" + steps + b"\x02\x05\x00\x90\x10")
    write("snapshot", "file_not_packed", b"\x01\0\0\x01\x08notzstd!\0\0\1\0\x02")
    write("snapshot", "file_huge", b"\x01\0\0\x01\x08notzstd!\xff\xff\xff\xff\x02")
    write("snapshot", "file_no_trailer", b"\x01\0\0" + steps[:100])


def packed_storage():
    """0: a key file. 1: a packed body. 2: records. 3: snapshot blocks. 4: the file cut."""
    write("packed_storage", "keys", b"\0\xef\xbb\xbf" + b"a" * 64 + b" # new\r\n" + b"B" * 64)
    for name in ("compressed", "encrypted"):
        log = (FROZEN / "storage" / f"v2-{name}" / "log" / "0000000000000001.log").read_bytes()[64:]
        steps = b"\x02"
        while len(log) > 32:
            length, _, last, kind = struct.unpack_from("<IQQI", log, 4)
            body, log = log[32:32 + length], log[32 + (length + 7) // 8 * 8:]
            steps += struct.pack(">BBH", {1: 0, 5: 1, 4: 2}[kind], last & 0xff, length) + body
        write("packed_storage", f"{name}_segment", steps)
        write("packed_storage", f"{name}_body", b"\x01" + struct.pack(">Q", last) + body)
    path = FROZEN / "storage" / "v2-encrypted" / "snapshots" / "0000000100000003.snapshot"
    blocks, steps = path.read_bytes()[64:], b"\x03"
    while blocks:
        stored, plain = struct.unpack_from("<II", blocks, 4)
        steps += struct.pack(">HH", plain, stored) + blocks[16:16 + stored]
        blocks = blocks[16 + stored:]
    write("packed_storage", "snapshot", steps)
    cut = (FROZEN / "storage" / "v2-cut" / "cut").read_bytes()
    write("packed_storage", "cut", b"\x04" + cut[:-4])


def transaction():
    sample = (FROZEN / "tree" / "txn-0.1.0.bin").read_bytes()
    write("transaction", "frozen", sample)
    write("transaction", "cut", sample[:len(sample) // 16 * 8])
    write("transaction", "empty", b"\0" * 8)
    write("transaction", "many_segments", b"\xff\xff\0\0" + b"\0" * 12)


def server_files():
    """0 identity, 1 epochs, 2 the mark of a clean end."""
    for number, name in enumerate(("identity", "epochs", "clean")):
        text = (FROZEN / "storage" / "v1" / name).read_bytes()
        write("server_files", name, bytes([number]) + text)
        write("server_files", f"{name}_newer", bytes([number]) + text.replace(b" 1\n", b" 2\n", 1))
        write("server_files", f"{name}_cut", bytes([number]) + text[:-9])


def peer_hello(sender, to, secret=True, versions=(2, 2), level=9):
    return capnp_message("peer", "PeerHello", f"""(
        leastVersion = {versions[0]}, newestVersion = {versions[1]}, from = {sender}, to = {to},
        channel = broadcast, hasSecret = {str(secret).lower()}, instance = {1000 + sender},
        nonce = "{'n' * 32}", level = {level})""")


def peer_refusal(reason):
    body = struct.pack("<IHH", 0, 2, 0) + struct.pack("<HHHHI", reason, 1, 1, 0, 2) + b"\0" * 4
    return struct.pack("<II", 0, len(body) // 8) + body


def peer_frame(kind, payload):
    return struct.pack("<IB3x", len(payload), kind) + payload


def peer_greeting():
    write("peer_greeting", "hello", peer_hello(2, 1))
    write("peer_greeting", "cut", peer_hello(2, 1)[:40])
    write("peer_greeting", "refusal", peer_refusal(3))
    write("peer_greeting", "unknown_refusal", peer_refusal(99))
    write("peer_greeting", "report", capnp_message("peer", "MemberReport", """(
        version = "0.3.0", plugins = [(name = "lock", value = "1")],
        components = [(name = "locks", mount = "/l", options = [(name = "a", value = "b")])])"""))


def tree_lines():
    write("tree_lines", "valid",
          b'{"path":"/a","data":null,"kind":"container"}\r\n'
          b'{"path":"/a/b","data_base64":"/w==","kind":"ttl","ttl_ms":5,'
          b'"acl":[{"scheme":"digest","id":"u:h","permissions":"ra"}]}\n')
    write("tree_lines", "orphan", b'{"path":"/","data":"x"}\n{"path":"/a/b"}')


def plugin_file():
    """A library of one loaded segment, which needs libc."""
    names = b"\0libc.so.6\0"
    dynamic = struct.pack("<6Q", 5, 224, 1, 1, 0, 0)
    size = 224 + len(names)
    library = (b"\x7fELF\2\1\1".ljust(16, b"\0")
               + struct.pack("<2HI3QI6H", 3, 62, 1, 0, 64, size, 0, 64, 56, 2, 64, 2, 1)
               + struct.pack("<2I6Q", 1, 4, 0, 0, 0, size, size, 4096)
               + struct.pack("<2I6Q", 2, 4, 176, 176, 176, len(dynamic), len(dynamic), 8)
               + dynamic + names + bytes(64) + struct.pack("<2I", 0, 3).ljust(64, b"\0"))
    write("plugin_file", "whole", library)
    write("plugin_file", "half", library[:200])


def access_file():
    write("access_file", "teams", b"teams:\n  billing: { quota: 1MiB, roles: reports }\n"
          b"  web: { owns: [ web*, /apps/web ], identities: [ 'x509:CN=web, O=Acme' ] }\n"
          b"roles:\n  reports: { read: [ '/a b', web-* ], write: /c }\n")
    write("access_file", "quotas", b"x-limits: &limits { hard_bytes: 1KiB, nodes: 5, group: a }\n"
          b"users: { ann: , bob: { identities: 'sasl:bob' } }\n"
          b"quotas: { /a: *limits, b-*: *limits }\n")
    write("access_file", "document", b"user a identity sasl:a\nuser a role r\nrole r read x*\n"
          b"group g\nquota nodes=1,group=g /q\nprune\n")


def access_record():
    write("access_record", "user", b"identity sasl:ann\nrole a\ntoken " + b"0f" * 32 + b" 1 2\n")
    grants = b"".join(b"grant read,write /a/%d*\n" % number for number in range(20))
    write("access_record", "role", b"mode off\ngrant admin /a/1\n" + grants + b"/a/17/b")


def distinguished_name():
    write("distinguished_name", "spaced", b"CN=a\\, b+UID=c,2.5.4.5=#1301\ncn = a\\, b + uid=c")


def http_framing():
    write("http_framing", "pipelined",
          b"PUT /a HTTP/1.1\r\nHost: a\r\nContent-Length: 2 \r\n\r\nhi"
          b"PUT /b HTTP/1.1\r\nHost: b\r\nTransfer-Encoding: chunked\r\n\r\n"
          b"2;a=b\r\nhi\r\n0\r\nSum: 1\r\n\r\n")


def http_parsers():
    write("http_parsers", "interim",
          b"HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\n\r\n")
    write("http_parsers", "url", b"https://example.com:8443/troupe/")


def tokens_file():
    write("tokens_file", "valid", b"\xef\xbb\xbf# ci\r\n0123456789abcdef sasl:ci\r\nsha256:"
          + b"ab" * 32 + b" x509:CN=A B")
    write("tokens_file", "password", b"0123456789abcdef digest:user:password\n")


def peer_link():
    """Bit 0: the end that dialed hears it, else the other one. Bit 1: they have greeted before."""
    magic = b"\xf2troupe\x01"
    hello, proof = peer_frame(1, peer_hello(2, 1)), peer_frame(2, b"p" * 32)
    write("peer_link", "dials", b"\x00\x01" + magic + hello + proof)
    write("peer_link", "without_secret",
          b"\x00\x02" + magic + peer_frame(1, peer_hello(2, 1, secret=False)))
    write("peer_link", "stranger", b"\x00\x03" + magic + peer_frame(1, peer_hello(9, 1)))
    write("peer_link", "versions",
          b"\x00\x04" + magic + peer_frame(1, peer_hello(2, 1, versions=(3, 9))))
    write("peer_link", "older", b"\x00\x0c" + magic + peer_frame(1, peer_hello(2, 1, level=7)))
    write("peer_link", "answers", b"\x01\x05" + magic + peer_frame(1, peer_hello(1, 2))
          + peer_frame(3, b"w" * 32))
    write("peer_link", "refuses", b"\x01\x06" + magic + peer_frame(4, peer_refusal(0)))
    write("peer_link", "other_protocol", b"\x00\x07GET / HTTP/1.1\r\n")
    messages = b"".join(peer_frame(5, b"m" * size) for size in (0, 1, 300)) + peer_frame(6, b"")
    write("peer_link", "messages", b"\x02\x08" + messages)
    write("peer_link", "too_long", b"\x03\x09" + messages + peer_frame(5, b"m" * 301))
    write("peer_link", "greets_again", b"\x02\x0a" + messages + hello + messages)
    write("peer_link", "header", b"\x03\x0b" + messages + b"\0\0\0\0\x05\0\1\0")


def capnp_message(schema, kind, text):
    """A message of schemas/SCHEMA.capnp, written as `capnp` reads it."""
    return subprocess.run(["capnp", "encode", ROOT / "schemas" / f"{schema}.capnp", kind],
                          input=text.encode(), stdout=subprocess.PIPE, check=True).stdout


ORIGIN = "(server = 2, start = 3, lane = 4, sequence = 5)"
NODE = """(path = "/a", data = "d", acl = [(permissions = 31, scheme = "world", id = "anyone")],
           kind = ttl, sequential = true, ttlMs = 1000)"""
WRITES = {
    "create": f"create = {NODE}",
    "remove": 'remove = (path = "/a", version = 7)',
    "set_data": 'setData = (path = "/a", version = -1)',
    "set_acl": 'setAcl = (path = "/a", acl = [(permissions = 1, scheme = "ip", id = "::1")])',
    "multi": f"""multi = [(create = {NODE}), (remove = (path = "/x", version = 1)),
                          (setData = (path = "/y")), (check = (path = "/z", version = 3))]""",
    "create_session": "createSession = 4000",
    "close_session": "closeSession = expired",
    "sync": 'sync = "/s"',
    "script": f"""script = [(checkAbsent = "/u"), (createIfAbsent = {NODE}),
                            (createWithParents = (node = {NODE}, ancestors = [(permissions = 31)])),
                            (deleteTree = (path = "/v", most = 100)),
                            (add = (path = "/w", amount = -5)), (guard = (path = "/l", token = 9)),
                            (choose = (when = [(check = (path = "/c"))],
                                       then = [(choose = (then = [(create = {NODE})]))],
                                       otherwise = [(remove = (path = "/x"))]))]""",
}
ZAB = {
    "join": "join = (acceptedEpoch = 1, currentEpoch = 2, last = 3, member = true, shared = true)",
    "epoch_promised": "epochPromised = (epoch = 3, currentEpoch = 2, last = 9, ends = [4, 9])",
    "leader_accepted": "leaderAccepted = 4, bound = 5000000",
    "durable": "durable = 12884901891",
    "pong": "pong = 11, bound = 0xffffffffffffffff",
    "new_epoch": "newEpoch = (epoch = 5, firstStart = true)",
    "cut": "cut = 4294967297",
    "entries": 'entries = [(zxid = 4294967298, body = "one"), (zxid = 4294967299, body = "")]',
    "new_leader": "newLeader = (epoch = 6, at = 4294967299, historyHash = 77)",
    "commit": f"""commit = (through = 9, verdicts = [
        (origin = {ORIGIN}, session = 7, after = 8, kind = multi, repeats = 11,
         results = [(error = -101, path = "/p"), (stat = (version = 9, pzxid = 3), number = -10)])])""",
    "ping": "ping = 12",
    "leave": 'leave = (reason = "why", successor = 3)',
    "touched": "touched = [1, 2]",
    "history_differs": "historyDiffers = void",
    "snapshot_taken": "snapshotTaken = void",
    "snapshot_begin": "snapshotBegin = (at = 2, treeDigest = 8, historyHash = 9)",
    "snapshot_chunk": 'snapshotChunk = "a piece"',
    "snapshot_end": "countedEnd = 1",
    "session_claims": "sessionClaims = [(token = 1, session = 4386, timeoutMs = 4000)]",
    "session_answers": "sessionAnswers = [(token = 1, alive = true, timeoutMs = 4000), ()]",
    "sessions_moved": "sessionsMoved = [1, 2]",
    "tree_digest": "treeDigest = (at = 2, digest = 5)",
    "tree_differs": "treeDiffers = 3",
    "watch_query": """watchQuery = (round = 7, subtrees = ["/a", "/b/c"],
                                    reclaimable = [(mount = "/troupe/queues", bytes = 4096)])""",
    "watch_answer": "watchAnswer = (round = 7, watched = [1, 5])",
}


def zab_message():
    for name, body in ZAB.items():
        write("zab_message", name, capnp_message("zab", "ZabMessage", f"(conversation = 9, {body})"))
    for name, op in WRITES.items():
        request = f"""(origin = {ORIGIN}, session = 7, requestId = 6, since = 8, op = ({op}),
                       who = [(scheme = "ip", id = "10.0.0.1")])"""
        write("zab_message", f"forward_{name}",
              capnp_message("zab", "ZabMessage", f"(conversation = 9, forward = [{request}])"))


def election_notification():
    sample = (FROZEN / "election" / "notification-0.1.0.bin").read_bytes()
    write("election_notification", "frozen", sample)
    write("election_notification", "cut", sample[:24])
    for name, text in {
            "first": "(version = 1, round = 1, leader = 3, blank = true, empty = true)",
            "newer": "(version = 2, round = 1)"}.items():
        write("election_notification", name,
              capnp_message("election", "ElectionNotification", text))


def recipe_message():
    call = """number = 1, mount = "/locks", capability = 2, generation = 3, interface = 4, method = 5,
              params = "p", session = 7"""
    for name, text in {
            "call": f'(call = ({call}, who = [(scheme = "ip", id = "::1")]))',
            "call_by_nobody": f"(call = ({call}, anonymous = true))",
            "cancel": "(cancel = 1)", "forget": "(forget = 1)",
            "release": '(release = (number = 2, mount = "/locks", capability = 2, generation = 3))',
            "answer": '(answer = (number = 1, error = -4, why = "w", results = "r", capabilities = [8]))',
    }.items():
        write("recipe_message", name, capnp_message("recipe_link", "RecipeMessage", text))


def native():
    """Scripts of messages: targets/native.cpp says what the bytes mean."""
    def create(path, size=5, kind=0):
        return bytes([0, path, size, kind, 1, 0])

    def set_data(path, size=20, request=0):
        return bytes([2, path, size, request])

    def get(path, watch=1):
        return bytes([3, path, watch, 0])

    def submit(question, *operations):
        return bytes([2, question, 1, len(operations)]) + b"".join(operations)

    def stream(question, path, begin):
        return bytes([7, question, 1, path, begin, 1])

    def ask(question, method):
        return bytes([8, method - 1, question, 1])

    begin = bytes([0, 0]) + bytes([1, 1, 0, 200, 0])  # bootstrap; a session with a watcher
    taken = bytes([6, 0, 1]) + bytes([6, 1, 1]) + bytes([6, 2, 1])
    everything = (create(1), create(2), set_data(1), get(1, 0), bytes([4, 0, 9, 0, 0]),
                  bytes([5, 0, 0, 0]), bytes([1, 2, 0]))
    scripts = {
        "session": begin + ask(2, 1) + ask(3, 3) + bytes([4, 1, 1]),
        "operations": begin + submit(2, *everything) + submit(3, set_data(1)) + taken,
        "watch_not_taken": begin + submit(2, create(1), bytes([5, 1, 0, 0]))
        + b"".join(submit(3 + i, set_data(1, 200)) + bytes([4, 3 + i, 1]) for i in range(40)),
        "script": begin + submit(2, create(1), bytes([6, 0, 3]) + create(2) + set_data(2)
                                 + bytes([10, 2]) + bytes(9) + bytes([0]),
                                 bytes([7, 0, 0, 1]) + create(4) + bytes([0])),
        "streams": begin + submit(2, create(1)) + stream(3, 1, 0) + stream(4, 0, 2) + stream(5, 1, 1)
        + submit(6, set_data(1), create(2), create(3)) + taken + bytes([4, 3, 0]) + taken,
        "stream_not_taken": begin + submit(2, create(1)) + stream(3, 0, 2)
        + b"".join(submit(4 + i, set_data(1, 250)) + bytes([4, 4 + i, 1]) for i in range(50)),
        "closes": begin + submit(2, create(1)) + stream(3, 1, 0) + ask(4, 4) + submit(5, get(1)),
        "never_finished": begin + b"".join(submit(2 + i, get(0)) for i in range(40)),
        "finished_early": begin + b"".join(bytes([1, 2 + i, 0, 9, 1, 4, 2 + i, 1])
                                           for i in range(40)),
        "released": begin + bytes([5, 0, 1]) + bytes([5, 1, 1]) + submit(2, get(0)),
        "wrong_session": bytes([0, 0]) + bytes([2, 1, 200, 1]) + get(0) + bytes([2, 2, 0, 1]) + get(0),
        "twice_the_same_question": begin + submit(2, get(0)) + submit(2, get(0)),
        "no_message": begin + bytes([9, 4]) + b"\xff" * 32,
        "removed_tree": begin + submit(2, create(1), create(2), bytes([8, 1, 9, 1]),
                                       bytes([9, 1, 1, 0])),
    }
    for name, data in scripts.items():
        write("native", name, b"\0" + data)
        write("native", name + "_together", b"\x60" + data)
    write("native", "bytes", b"\xa0" + bytes(7) + b"\x05" + b"GET / HTTP/1.1\r\n\r\n" + bytes(64))
    write("native", "too_long", b"\x80" + struct.pack("<II", 0, 1 << 20) + bytes(64))
    write("native", "segments", b"\xbf" + struct.pack("<II", 600, 1))


def zookeeper_files():
    for version in ((3, 4), (3, 9)):
        history = files.History(version)
        history.write_randomly(20)
        history.snapshot(fuzzy=True)
        (content,), log = history.snapshots.values(), history.logs[0].values()
        kinds = {"plain": content, "gzip": gzip.compress(content, mtime=0),
                 "snappy": files.snappy_stream(content),
                 "log": files.LOG_HEADER + b"".join(map(files.log_entry, log)) + bytes(32),
                 "transactions": b"".join(map(wire.pack_buffer, log))}
        for kind, (name, data) in enumerate(kinds.items()):
            write("zookeeper_files", f"{name}-3.{version[1]}", bytes([kind]) + data)
        write("quorum_link", f"transactions-3.{version[1]}", b"\x02" + kinds["transactions"])
    for path in sorted((FROZEN / "quorum").glob("*.from_leader")):
        recorded = path.read_bytes()
        write("quorum_link", f"sasl-{path.stem}", b"\x01" + recorded)
        write("quorum_link", f"plain-{path.stem}", b"\x1c" + recorded.split(b"rspauth=")[1][32:])


def deployment():
    golden = ROOT / "test" / "unit" / "golden" / "config"
    for path in sorted(golden.glob("*.yaml")):
        text = path.read_bytes()
        if len(text) > 2500:
            continue
        settings = [line[9:] for line in text.splitlines() if line.startswith(b"#! --set ")]
        write("deployment", path.stem, text + b"".join(b"\0" + one for one in settings))
    write("deployment", "nested_flow", b"a: " + b"[" * 600)
    write("deployment", "nested_maps", b"{a: " * 400)
    write("deployment", "nested_blocks", b"- " * 500 + b"x")
    write("deployment", "nested_keys", b"? " * 500 + b"x")
    write("deployment", "bomb", b"a: &a [x]\nb: &b [*a, *a]\nc: [*b, *b]\n")
    write("deployment", "escapes", b"a: \"\\x1b[31m\\u0000\\n\"\n\x1b[2J: x\n")


if __name__ == "__main__":
    zookeeper_files()
    for make in (jute, frames, connection, journal, snapshot, transaction, server_files,
                 peer_greeting, peer_link, zab_message, election_notification, recipe_message,
                 native, deployment, distinguished_name, access_file, access_record,
                 tokens_file, packed_storage, tree_lines, plugin_file, http_framing, http_parsers):
        make()
