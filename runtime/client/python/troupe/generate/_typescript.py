"""Writes TypeScript: one module for each component."""

import re

from ._model import Component, Enum, Field, Method, Struct
from ._text import MARKER, Scope, camel, listed, quoted, snake, wrapped

LIBRARY = "troupe/api"
GLOBAL_TYPES = {"Buffer", "Promise", "Record"}
SCALARS = {"bool": "boolean", "int": "number", "uint": "bigint", "float": "number",
           "string": "string", "bytes": "Buffer", "empty": "null",
           "json": "Record<string, unknown>"}
CONVERTED = ("bytes", "uint", "float")  # The codec converts these, and JSON has the others.


def files(components: list[Component], is_library: bool = False) -> dict[str, str]:
    """Returns the sources by file name."""
    stems, library = Scope(), "./call.ts" if is_library else LIBRARY
    return {f"{stems.claim(snake(each.class_name))}_gen.ts": _File(each, library).text()
            for each in components}


def _comment(text: str, indent: str = "") -> list[str]:
    # The first would end the comment, and the second would begin a tag.
    text = text.replace("*/", "* /").replace("@", "\\@")
    if len(line := f"{indent}/** {text} */") <= 100:
        return [line] if text else []
    return [f"{indent}/**", *wrapped(text, f"{indent} * "), f"{indent} */"]


def _key(name: str) -> str:
    return name if re.fullmatch(r"[A-Za-z_]\w*", name, re.ASCII) else quoted(name)


def _reachable(kind: object, found: list[Struct]) -> None:
    if isinstance(kind, Struct) and kind not in found:
        found.append(kind)
        for field in kind.fields:
            _reachable(field.type, found)


class _File:
    """A struct that is both sent and received has two types, because more of it may be omitted
    in a request than in a result."""

    def __init__(self, component: Component, library: str) -> None:
        self._component = component
        self._library = library
        self._received: list[Struct] = []
        for method in component.methods:
            _reachable(method.result, self._received)
        names = Scope(GLOBAL_TYPES, "Type")
        self._class = names.claim(component.class_name)
        kinds: list[Struct | Enum] = [*component.structs, *component.enums]
        self._types = {kind: names.claim(kind.name) for kind in kinds}
        self._inputs = {struct: names.claim(f"{struct.name}Input") if struct in self._received
                        else self._types[struct]
                        for struct in component.structs if struct.is_sent}
        self._codes = names.claim(component.codes_class)

    def text(self) -> str:
        component = self._component
        blocks = [[f"// {MARKER}"], [f"import * as api from {quoted(self._library)};"],
                  self._client(),
                  *(self._struct(struct, True) for struct in self._inputs),
                  *(self._struct(struct, False) for struct in self._received),
                  *(self._union(self._types[enum], enum.values) for enum in component.enums),
                  self._union(self._codes, component.error_codes),
                  *map(self._shape, self._received)]
        return "\n\n".join("\n".join(block) for block in blocks if block) + "\n"

    def _client(self) -> list[str]:
        component, methods = self._component, Scope({"constructor"})
        parameters, target = "caller: api.Caller", "caller"
        if component.name:
            parameters += ", component?: string"
            target += f", component, {quoted(component.name)}, {quoted(component.recipe_type)}"
        lines = [*_comment(f"Calls {component.summary}."), f"export class {self._class} {{",
                 "  readonly #target: api.Target;", "", f"  constructor({parameters}) {{",
                 f"    this.#target = new api.Target({target});", "  }"]
        for method in component.methods:
            lines += ["", *self._method(method, methods.claim(camel(method.name)))]
        return [*lines, "}"]

    def _method(self, method: Method, name: str) -> list[str]:
        parameters, result, shape = ["options?: api.CallOptions"], "void", "undefined"
        if method.params:
            default = "" if any(each.is_required for each in method.params.fields) else " = {}"
            parameters.insert(0, f"params: {self._inputs[method.params]}{default}")
        if isinstance(method.result, Struct):
            result, shape = self._types[method.result], f"shapeOf{self._types[method.result]}"
        elif method.result:
            result, shape = SCALARS["json"], "{}"
        route = ([quoted(method.name)] if self._component.name
                 else [quoted(method.verb), quoted(method.path), str(method.keyed).lower()])
        start = f"    return this.#target.{'recipe' if self._component.name else 'route'}("
        return [*_comment(method.doc, "  "),
                *listed(f"  {name}(", parameters, f"): Promise<{result}> {{", "    "),
                *listed(start, [*route, "params" if method.params else "{}", shape, "options"],
                        ");", "      "), "  }"]

    def _struct(self, struct: Struct, is_input: bool) -> list[str]:
        name = self._inputs[struct] if is_input else self._types[struct]
        if not struct.fields:
            return [*_comment(struct.doc), f"export type {name} = Record<string, never>;"]
        lines = [*_comment(struct.doc), f"export interface {name} {{"]
        for field in struct.fields:
            mark = "" if self._is_present(field, is_input) else "?"
            lines += [*_comment(field.doc, "  "),
                      f"  {_key(field.name)}{mark}: {self._type(field, is_input)};"]
        return [*lines, "}"]

    def _is_present(self, field: Field, is_input: bool) -> bool:
        """A recipe's result omits only structs and the other members of a union."""
        if field.is_required or is_input:
            return field.is_required
        if field.is_nullable:
            return False
        return field.type == "bytes" and not field.depth or bool(self._component.name) and (
            bool(field.depth) or not isinstance(field.type, Struct))

    def _type(self, field: Field, is_input: bool) -> str:
        if isinstance(field.type, str):
            name = "api.Bytes" if is_input and field.type == "bytes" else SCALARS[field.type]
        elif is_input and isinstance(field.type, Struct):
            name = self._inputs[field.type]
        else:
            name = self._types[field.type]
        may_be_null = field.is_nullable and not is_input and field.type != "empty"
        return name + "[]" * field.depth + " | null" * may_be_null

    @staticmethod
    def _union(name: str, values: list[str]) -> list[str]:
        lines = [f"export type {name} =", *(f"  | {quoted(value)}" for value in values)]
        return [*lines[:-1], f"{lines[-1]};"] if values else []

    def _shape(self, struct: Struct) -> list[str]:
        fields = [f"{_key(field.name)}: " + (f"() => shapeOf{self._types[field.type]}"
                                             if isinstance(field.type, Struct)
                                             else quoted(str(field.type)))
                  for field in struct.fields
                  if isinstance(field.type, Struct) or field.type in CONVERTED]
        start = f"const shapeOf{self._types[struct]}: api.Shape = {{"
        return listed(f"{start} ", fields, " };", "  ") if fields else [f"{start}}};"]
