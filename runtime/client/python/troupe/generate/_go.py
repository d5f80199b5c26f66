"""Writes Go: one file for each component, formatted as by gofmt."""

from ._model import Component, Enum, Field, Method, Struct
from ._text import MARKER, Scope, quoted, snake, words, wrapped

LIBRARY = "troupe.example/troupe/api"
LIBRARY_NAMES = {"Call", "Caller", "DefaultRecipe", "Do", "Empty", "Marshal", "Ptr", "Recipe",
                 "Send", "Unmarshal"}
INITIALISMS = {"acl": "ACL", "dns": "DNS", "http": "HTTP", "id": "ID", "ids": "IDs", "json": "JSON",
               "ttl": "TTL", "url": "URL"}
SCALARS = {"bool": "bool", "int": "int64", "uint": "uint64", "float": "float64", "string": "string",
           "bytes": "[]byte", "json": "map[string]any"}
# These released results could be compared with ==, so the lists that they gain are pointers.
COMPARABLE_TYPES = {"TasksControlResult", "TasksRerunResult"}


def files(components: list[Component], package: str | None) -> dict[str, str]:
    """Returns the sources by file name. Without `package`, they belong to the library."""
    names = Scope(() if package else LIBRARY_NAMES, "Type")
    stems = Scope()
    return {f"{stems.claim(snake(each.class_name))}_gen.go": _File(each, package, names).text()
            for each in components}


def _exported(name: str) -> str:
    return "".join(INITIALISMS.get(word, word.capitalize()) for word in words(name))


def _comment(text: str, indent: str = "") -> list[str]:
    # gofmt would rewrite these.
    for old, new in (("``", "` `"), ("''", "' '"), ("+build", "+ build")):
        text = text.replace(old, new).replace(old, new)
    return wrapped(text, f"{indent}// ")


def _aligned(rows: list[list[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*rows)]
    return ["\t" + " ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


class _File:
    def __init__(self, component: Component, package: str | None, names: Scope) -> None:
        self._component = component
        self._package = package
        self._api = "api." if package else ""
        self._names = names  # All components share one package.
        self._class = names.claim(component.class_name)
        prefix = self._class if component.name else ""
        kinds: list[Struct | Enum] = [*component.structs, *component.enums]
        self._types = {kind: names.claim(prefix + kind.name) for kind in kinds}

    def text(self) -> str:
        imports = ['import "context"']
        if self._package:
            imports = ["import (", '\t"context"', "", f'\t"{LIBRARY}"', ")"]
        methods = Scope({"Caller", "Component"})
        blocks = [[f"// {MARKER}"], [f"package {self._package or 'api'}"], imports, self._client(),
                  *(self._method(each, methods) for each in self._component.methods),
                  *map(self._struct, self._component.structs),
                  *map(self._enum, self._component.enums), self._error_codes()]
        return "\n\n".join("\n".join(block) for block in blocks if block) + "\n"

    def _client(self) -> list[str]:
        name, component = self._class, self._component.name
        new = self._names.claim(f"New{name}")
        fields = [["Caller", f"{self._api}Caller"]] + [["Component", "string"]] * bool(component)
        values = f"caller, {quoted(component)}" if component else "caller"
        route = []
        if component and self._component.recipe_type:
            values = 'caller, ""'
            fields[-1][-1] += " // If it is empty, the client finds the component."
            route = ["", f"func (c {name}) route(method string, needsSession bool) "
                     f"{self._api}Call {{", '\tif c.Component != "" {',
                     f"\t\treturn {self._api}Recipe(c.Component, method, needsSession)", "\t}",
                     f"\treturn {self._api}DefaultRecipe({quoted(component)}, "
                     f"{quoted(self._component.recipe_type)}, method, needsSession)", "}"]
        return [*_comment(f"{name} calls {self._component.summary}."),
                f"type {name} struct {{", *_aligned(fields), "}", "",
                f"// {new} sends the calls through caller.",
                f"func {new}(caller {self._api}Caller) {name} {{", f"\treturn {name}{{{values}}}",
                "}", *route]

    def _method(self, method: Method, scope: Scope) -> list[str]:
        name, api = scope.claim(_exported(method.name)), self._api
        if self._component.name:
            start = "c.route(" if self._component.recipe_type else f"{api}Recipe(c.Component, "
            route = f"{start}{quoted(method.name)}, {str(method.needs_session).lower()})"
        else:
            route = (f"{api}Call{{Method: {quoted(method.verb)}, Target: {quoted(method.path)}"
                     f"{', Keyed: true' * method.keyed}}}")
        params = f", p {self._types[method.params]}" if method.params else ""
        returns, send = "error", f"{api}Do"
        if method.result:
            result = self._types[method.result] if method.result != "json" else SCALARS["json"]
            returns, send = f"({result}, error)", f"{api}Send[{result}]"
        return [*_comment(method.doc and f"{name}: {method.doc}"),
                f"func (c {self._class}) {name}(ctx context.Context{params}) {returns} {{",
                f"\treturn {send}(ctx, c.Caller, {route}, {'p' if params else 'nil'})", "}"]

    def _struct(self, struct: Struct) -> list[str]:
        name, scope = self._types[struct], Scope()
        lines = _comment(struct.doc and f"{name}: {struct.doc}") + [f"type {name} struct {{"]
        rows: list[list[str]] = []
        for field in struct.fields:
            if field.doc:  # A comment ends the block that gofmt aligns.
                lines += _aligned(rows) + _comment(field.doc, "\t")
                rows = []
            is_optional = struct.is_sent and not field.is_required
            tag = "json:" + quoted(field.name + ",omitempty" * is_optional)
            pointer = "*" if field.depth and name in COMPARABLE_TYPES else ""
            rows.append([scope.claim(_exported(field.name)),
                         pointer + self._type(field, is_optional),
                         quoted(tag) if "`" in tag else f"`{tag}`"])
        return [*lines, *_aligned(rows), "}"]

    def _type(self, field: Field, is_optional: bool) -> str:
        if isinstance(field.type, str):
            name = SCALARS.get(field.type, f"{self._api}Empty")
        else:
            name = self._types[field.type]
        # The document omits some defaults, so 0 and false must differ from an unset field.
        is_wait = field.name == "wait_ms" and field.doc.endswith("Default: 0.")
        may_be_unset = (is_optional and not is_wait) or field.is_nullable
        is_pointer = isinstance(field.type, Struct) or field.type == "empty" or (
            may_be_unset and field.type in ("bool", "int", "uint", "float"))
        return ("[]" * field.depth or "*" * is_pointer) + name

    def _error_codes(self) -> list[str]:
        prefix = self._class + self._component.codes_class
        rows = [[self._names.claim(prefix + _exported(code)), f"= {quoted(code)}"]
                for code in self._component.error_codes]
        comment = "// The values of troupe.Error.Code that this recipe adds."
        return [comment, "const (", *_aligned(rows), ")"] if rows else []

    def _enum(self, enum: Enum) -> list[str]:
        name = self._types[enum]
        rows = [[self._names.claim(name + _exported(value)), f"{name} = {quoted(value)}"]
                for value in enum.values]
        return [f"type {name} string", "", "const (", *_aligned(rows), ")"]
