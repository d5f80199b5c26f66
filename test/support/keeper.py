"""ClickHouse Keeper's extensions, as requests for `wire.Wire`."""

import struct

from . import wire
from .jute import OPEN, Stat, WireError, pack_int, pack_string

ALL, PERSISTENT, EPHEMERAL = 0, 1, 2
FLAGS = wire.get_data("/keeper/feature_flags")


def filtered_list(path, which=ALL, watch=False):
    plain = wire.get_children2(path, watch)
    return wire.raw(500, plain.body + bytes([which]), f"filteredList {path!r} {which}",
                    plain.decode)


def detailed_list(path, stats, data, which=ALL):
    """The value has a list of names, the parent's Stat, a list of Stats and a list of data."""
    def decode(reader):
        return (reader.vector(reader.string), reader.stat(), reader.vector(reader.stat),
                reader.vector(reader.buffer))
    return wire.raw(506, filtered_list(path, which).body + bytes([stats, data]),
                    f"listWithStatAndData {path!r}", decode)


def check_stat(path, expected_version=-1, **fields):
    stat = Stat(*[-1] * len(Stat._fields))._replace(**fields)
    body = pack_string(path) + pack_int(expected_version) + struct.pack(">qqqqiiiqiiq", *stat)
    return wire.raw(504, body, f"checkStat {path!r} {fields}")


def check_not_exists(path, version=-1):
    return wire.raw(501, pack_string(path) + pack_int(version),
                    f"checkNotExists {path!r} v={version}")


def create_if_not_exists(path, data=b"", acl=OPEN, flags=0):
    plain = wire.create(path, data, acl, flags)
    return wire.raw(502, plain.body, f"createIfNotExists {path!r}", plain.decode)


def remove_recursive(path, limit=1000):
    return wire.raw(503, pack_string(path) + pack_int(limit), f"removeRecursive {path!r} {limit}")


def multi_read(*requests):
    """Decodes as ClickHouse does. The value has an (error, value) pair for each request."""
    def decode(reader):
        results = []
        for request in requests:
            kind, done, error = reader.int(), reader.bool(), reader.int()
            if done or kind != (12 if request.opcode == 500 else request.opcode):
                raise WireError(f"a result of type {kind} for {request}")
            results.append((error, None if error else request.decode(reader)))
        if (reader.int(), reader.bool(), reader.int()) != (-1, True, -1):
            raise WireError("the multiRead has no end")
        return results
    plain = wire.multi_read(*requests)
    return wire.raw(plain.opcode, plain.body, plain.text, decode)
