"""ClickHouse Keeper's extensions, as requests for `wire.Wire`."""

from . import wire
from .jute import OPEN, WireError, pack_int, pack_string

ALL, PERSISTENT, EPHEMERAL = 0, 1, 2
FLAGS = wire.get_data("/keeper/feature_flags")


def filtered_list(path, which=ALL, watch=False):
    plain = wire.get_children2(path, watch)
    return wire.raw(500, plain.body + bytes([which]), f"filteredList {path!r} {which}",
                    plain.decode)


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
