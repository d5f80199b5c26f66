"""The mapping between generated dataclasses and the API's JSON."""

import dataclasses
import functools
import math
import types
import typing
from base64 import b64decode
from collections.abc import Mapping, Sequence
from typing import Any

from .._values import Json, to_bytes


@dataclasses.dataclass(frozen=True)
class Empty:
    """The value of a field that has no content, such as a Void member of a union."""


def empty_list() -> Any:
    """Declares a field whose default is an empty list. Users' generated modules may call it."""
    return dataclasses.field(default_factory=list)


@functools.cache
def _fields(kind: Any) -> list[tuple[str, str, Any]]:
    """Returns the Python name, the JSON name and the type of each field of a dataclass."""
    renamed = getattr(kind, "JSON_NAMES", {})
    return [(name, renamed.get(name, name), hint)
            for name, hint in typing.get_type_hints(kind).items()]


def encode(value: Any) -> Any:
    """Returns dicts and lists for `encode_json`, without the fields that are None."""
    if isinstance(value, Empty):
        return None
    if dataclasses.is_dataclass(value):
        value = {key: getattr(value, name) for name, key, _ in _fields(value.__class__)}
    if isinstance(value, Mapping):
        return {key: encode(field) for key, field in value.items() if field is not None}
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if isinstance(value, Sequence) and not isinstance(value, str):
        return [encode(element) for element in value]
    if isinstance(value, float) and not math.isfinite(value):
        return "NaN" if math.isnan(value) else "Infinity" if value > 0 else "-Infinity"
    return value


def decode(value: Any, kind: Any, is_base64: bool = False) -> Any:
    """Converts parsed JSON to the type `kind`. None becomes that type's empty value."""
    origin, arguments = typing.get_origin(kind), typing.get_args(kind)
    if origin in (types.UnionType, typing.Union):
        is_unset = value is None and arguments[0] is not Empty
        return None if is_unset else decode(value, arguments[0], is_base64)
    if origin in (list, Sequence):
        return [decode(element, arguments[0], is_base64) for element in value or ()]
    if origin is typing.Literal:  # A value that the server's schema does not name is a number.
        return "" if value is None else str(value)
    if kind is bytes:
        return b64decode(value) if is_base64 else to_bytes(value or "")
    if dataclasses.is_dataclass(kind):
        return _decode_fields(value or {}, kind)
    return (origin or kind)() if value is None else (origin or kind)(value)


def _decode_fields(fields: Json, kind: Any) -> Any:
    values = {}
    for name, key, hint in _fields(kind):
        is_base64 = f"{key}_base64" in fields and _holds_bytes(hint)
        if is_base64 or key in fields:
            values[name] = decode(fields[f"{key}_base64" if is_base64 else key], hint, is_base64)
        else:
            values[name] = None if type(None) in typing.get_args(hint) else decode(None, hint)
    return kind(**values)


def _holds_bytes(kind: Any) -> bool:
    return kind is bytes or any(_holds_bytes(argument) for argument in typing.get_args(kind))
