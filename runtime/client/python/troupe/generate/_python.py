"""Writes Python: one module for each component, for blocking and asyncio clients alike."""

import keyword
import re
import sys

from ._model import Component, Enum, Field, Method, Struct
from ._text import COLUMNS, MARKER, Scope, listed, quoted, snake, wrapped

# A member with the name of a type would hide that type from the annotations that follow it.
RESERVED_METHODS = {*keyword.kwlist, "bool", "bytes", "dict", "float", "int", "str"}
RESERVED_FIELDS = RESERVED_METHODS | {"list", "mro", "self"}
SCALARS = {"bool": "bool", "int": "int", "uint": "int", "float": "float", "string": "str",
           "bytes": "bytes", "empty": "_api.Empty", "json": "dict[str, Any]"}
BODY = " " * 8


def files(components: list[Component]) -> dict[str, str]:
    """Returns the sources by file name."""
    modules = Scope({*keyword.kwlist, *sys.stdlib_module_names, "troupe"})
    return {f"{modules.claim(snake(each.class_name))}.py": _module(each) for each in components}


def _module(component: Component) -> str:
    methods = Scope(RESERVED_METHODS)
    client = [f"class {component.class_name}(_api.Calls[_api.CallerT]):",
              *_docstring("    ", f"Calls {component.summary}.")]
    if component.name:
        client += ["", f"    COMPONENT = {quoted(component.name)}"]
    if component.recipe_type:
        client.append(f"    RECIPE_TYPE = {quoted(component.recipe_type)}")
    for method in component.methods:
        client += ["", *_method(method, component, methods)]
    enums = [line for enum in component.enums for line in _enum(enum)]
    structs = [_struct(struct) for struct in component.structs if not struct.is_params]
    blocks = [client, _error_codes(component), enums, *structs]
    body = "\n\n\n".join("\n".join(block) for block in blocks if block)
    typing = ["Any"] * (SCALARS["json"] in body) + ["Literal"] * bool(enums)
    imports = ["from collections.abc import Sequence"] * (": Sequence[" in body)
    imports += ["from dataclasses import dataclass"] * bool(structs)
    imports += [f"from typing import {', '.join(typing)}"] * bool(typing)
    head = [f"# {MARKER}\n# flake8: noqa: E501", "from __future__ import annotations",
            "\n".join(imports), "from troupe import api as _api"]
    return "\n\n".join(filter(None, head)) + f"\n\n\n{body}\n"


def _docstring(indent: str, text: str, params: dict[str, str] | None = None) -> list[str]:
    def escaped(raw: str) -> str:
        return re.sub(r'\\|"(?="|$)', r"\\\g<0>", raw)

    lines = wrapped(escaped(text), f'{indent}"""', indent)
    details = [line for name, doc in (params or {}).items() if doc
               for line in wrapped(f"{name}: {escaped(doc)}", indent, f"{indent}    ")]
    if details:
        return [*([*lines, ""] if lines else [f'{indent}"""']), *details, f'{indent}"""']
    if len(lines) == 1 and len(lines[0]) + 3 <= COLUMNS:
        return [f'{lines[0]}"""']
    return lines and [*lines, f'{indent}"""']


def _members(struct: Struct | None) -> dict[str, Field]:
    scope = Scope(RESERVED_FIELDS)
    return {scope.claim(snake(field.name)): field for field in (struct.fields if struct else [])}


def _declaration(name: str, field: Field, is_sent: bool) -> str:
    kind = SCALARS[field.type] if isinstance(field.type, str) else field.type.name
    kind = ("Sequence[" if is_sent else "list[") * field.depth + kind + "]" * field.depth
    if is_sent:
        return f"{name}: {kind}" if field.is_required else f"{name}: {kind} | None = None"
    may_be_unset = field.is_nullable or isinstance(field.type, Struct) and not field.depth
    return f"{name}: {kind}{' | None' * may_be_unset}"


def _method(method: Method, component: Component, scope: Scope) -> list[str]:
    members = _members(method.params)
    result = SCALARS["json"] if method.result == "json" else method.result and method.result.name
    declarations = [_declaration(name, field, True) for name, field in members.items()]
    if component.name:
        start = f"recipe(self, {quoted(method.name)}"
        flags = ", needs_session=True" * method.needs_session
    else:
        start = f"route({quoted(method.verb)}, {quoted(method.path)}"
        flags = ", keyed=True" * method.keyed
    head = f"    def {scope.claim(snake(method.name))}("
    return ["    @_api.method",
            *listed(head, ["self", *["*"] * bool(members), *declarations],
                    f") -> _api.Request[{result}]:", " " * len(head)),
            *_docstring(BODY, method.doc, {name: field.doc for name, field in members.items()}),
            *_braced(f"{BODY}return _api.{start}, {result}, ",
                     [f"{quoted(field.name)}: {name}" for name, field in members.items()],
                     f"{flags})")]


def _braced(start: str, items: list[str], end: str, brackets: str = "{}") -> list[str]:
    """Returns one line if that fits, and otherwise the items with a hanging indent."""
    line = f"{start}{brackets[0]}{', '.join(items)}{brackets[1]}{end}"
    if len(line) <= COLUMNS or not items:
        return [line]
    indent = " " * (len(start) - len(start.lstrip()) + 4)
    return [start + brackets[0], *listed(indent, items, brackets[1] + end, indent)]


def _struct(struct: Struct) -> list[str]:
    members = _members(struct)
    lines = _docstring("    ", struct.doc, {name: field.doc for name, field in members.items()})
    lines += [f"    {_declaration(name, field, struct.is_sent)}"
              for name, field in members.items()]
    if renamed := [f'"{name}": {quoted(field.name)}' for name, field in members.items()
                   if name != field.name]:
        lines += _braced("    JSON_NAMES = ", renamed, "")
    return ["@dataclass(frozen=True, kw_only=True)", f"class {struct.name}:",
            *(lines or ["    pass"])]


def _error_codes(component: Component) -> list[str]:
    scope = Scope()
    constants = [f"    {scope.claim(snake(code).upper())} = {quoted(code)}"
                 for code in component.error_codes]
    return constants and [f"class {component.codes_class}:",
                          '    """The values of `troupe.Error.code` that this recipe adds."""', "",
                          *constants]


def _enum(enum: Enum) -> list[str]:
    return _braced(f"{enum.name} = Literal", [quoted(value) for value in enum.values], "", "[]")
