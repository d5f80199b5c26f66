"""The values that calls return, and their mapping to the API's JSON."""

import base64
import dataclasses
import json
import os
import sys
import urllib.parse
from typing import Any

Json = dict[str, Any]

_TEXT_TYPES = (("uuid", "UUID"), ("decimal", "Decimal"), ("datetime", "date"), ("datetime", "time"))


def _as_text(value: Any) -> str:
    """Looks the types up in `sys.modules`, because importing their modules is slow."""
    if not any(isinstance(value, getattr(sys.modules.get(module), name, ()))
               for module, name in _TEXT_TYPES):
        raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")
    return str(value.isoformat() if hasattr(value, "isoformat") else value)


_VALUE_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, default=_as_text)


@dataclasses.dataclass(frozen=True)
class Stat:
    """The metadata of a znode, as in ZooKeeper."""

    czxid: int
    mzxid: int
    pzxid: int
    ctime_ms: int
    mtime_ms: int
    version: int
    cversion: int
    aversion: int
    ephemeral_owner: int
    data_length: int
    num_children: int


@dataclasses.dataclass(frozen=True)
class Znode:
    """The result of a read."""

    data: bytes
    version: int
    zxid: int  #: The state of the tree that the read saw. A watch can start after it.


@dataclasses.dataclass(frozen=True)
class Event:
    """A change of a znode."""

    type: str  #: created, data_changed, acl_changed, deleted, or skipped for a closed subtree.
    path: str
    zxid: int
    data: bytes  #: Empty if the change carries no data.
    stat: Stat | None


def stat_from(fields: Json) -> Stat:
    return Stat(*(int(fields[field.name]) for field in dataclasses.fields(Stat)))


def event_from(fields: Json) -> Event:
    stat = stat_from(fields["stat"]) if fields.get("stat") else None
    return Event(fields["type"], fields["path"], int(fields["zxid"]), bytes_in(fields, "data"),
                 stat)


def to_bytes(data: bytes | str) -> bytes:
    if not isinstance(data, (bytes, str)):
        raise TypeError(f"expected bytes or str, not {type(data).__name__}")
    return data.encode() if isinstance(data, str) else data


def encode_value(value: object) -> bytes:
    """Every type but bytes and str becomes JSON, with a UUID, Decimal, date or time as text."""
    if isinstance(value, (bytes, str)):
        return to_bytes(value)
    return _VALUE_ENCODER.encode(value).encode()


def bytes_in(fields: Json, name: str) -> bytes:
    """Reads a field that the server sends as text, or as base64 if it is not UTF-8."""
    if f"{name}_base64" in fields:
        return base64.b64decode(fields[f"{name}_base64"])
    return to_bytes(fields.get(name, ""))


def unique_key() -> str:
    """Returns 32 random hexadecimal digits. The module `uuid` is slow to import."""
    return os.urandom(16).hex()


def wait_seconds(wait_ms: float) -> float:
    """Returns how long a call may wait. A negative `wait_ms` sets no limit, which means a year."""
    year_s = 365 * 86400
    return year_s if wait_ms < 0 else min(wait_ms / 1000, year_s)


def encode_json(document: Json) -> bytes:
    """Serialises a request. A field with bytes, or a list of them, becomes NAME_base64."""
    return json.dumps(_with_base64(document)).encode()


def _with_base64(value: Any) -> Any:
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, dict):
        fields = {}
        for name, field in value.items():
            if type(field) in (str, int, bool):  # Most fields need no further look.
                fields[name] = field
            else:
                fields[f"{name}_base64" if _is_binary(field) else name] = _with_base64(field)
        return fields
    if isinstance(value, (list, tuple)):
        return [_with_base64(element) for element in value]
    return value


def _is_binary(value: Any) -> bool:
    if not isinstance(value, (list, tuple)):
        return isinstance(value, bytes)
    kinds = {_is_binary(element) for element in value if element != []}
    if len(kinds) > 1:
        raise TypeError("a list mixes bytes with other values; encode all of its elements")
    return True in kinds


def znode_target(route: str, path: str, **query: str | int | None) -> str:
    """Returns the URL path of a znode. True in `query` is a flag; False and None are omitted."""
    if not path.startswith("/"):
        raise ValueError(f"the znode path {path!r} must start with a slash")
    parameters = [name if value is True else f"{name}={urllib.parse.quote(str(value), safe='')}"
                  for name, value in query.items() if value is not None and value is not False]
    target = f"/v1/{route}{urllib.parse.quote(path)}"
    return f"{target}?{'&'.join(parameters)}" if parameters else target
