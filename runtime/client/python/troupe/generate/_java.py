"""Writes Java: one class for each component, with its types nested."""

import json
import re

from ._model import Component, Enum, Field, Method, Struct
from ._text import COLUMNS, MARKER, Scope, camel, listed, snake, wrapped

LIBRARY = "troupe.api"
KEYWORDS = set("""
    abstract assert boolean break byte case catch char class const continue default do double else
    enum extends false final finally float for goto if implements import instanceof int interface
    long native new null package private protected public return short static strictfp super switch
    synchronized this throw throws transient true try void volatile while""".split())
RESERVED = KEYWORDS | {"clone", "equals", "finalize", "getClass", "hashCode", "notify", "notifyAll",
                       "toString", "wait", "yield"}
SCALARS = {"bool": "Boolean", "int": "Long", "uint": "Long", "float": "Double", "string": "String",
           "bytes": "byte[]", "empty": "Empty", "json": "JsonNode"}
MAX_RECORD_FIELDS = 127  # A constructor has 255 slots, and a long takes two.
MEMBER = " " * 4


def files(components: list[Component], package: str | None) -> dict[str, str]:
    """Returns the sources by file name. Without `package`, they belong to the library."""
    return {f"{each.class_name}.java": _file(each, package or LIBRARY) for each in components}


def _file(component: Component, package: str) -> str:
    methods = Scope(RESERVED)
    blocks = [_constructors(component),
              *(_method(each, component, methods) for each in component.methods),
              *(_class(each) if each.is_sent or len(each.fields) > MAX_RECORD_FIELDS
                else _record(each) for each in component.structs),
              *map(_enum, component.enums), _error_codes(component)]
    body = "\n\n".join("\n".join(block) for block in blocks if block)
    imports = ["com.fasterxml.jackson.databind.JsonNode", "java.util.List"]
    if package != LIBRARY:
        imports += [f"{LIBRARY}.{name}" for name in ("Caller", "Empty", "Json", "Route")]
    used = set(re.findall(r"\w+", re.sub(r"/\*\*.*?\*/\n", "", body, flags=re.DOTALL)))
    used_imports = "".join(f"import {each};\n" for each in imports if each.split(".")[-1] in used)
    return "\n".join([f"// {MARKER}", f"package {package};", "", used_imports,
                      *_javadoc("", f"Calls {component.summary}."),
                      f"public final class {component.class_name} {{", body, "}", ""])


def _javadoc(indent: str, text: str, params: dict[str, str] | None = None) -> list[str]:
    def escaped(raw: str) -> str:
        # A backslash could begin a Unicode escape, which the compiler also reads in comments.
        return re.sub(r"[<>&@\\]|(?<=\*)/|[^ -~]", lambda found: f"&#{ord(found[0])};", raw)

    lines = wrapped(escaped(text), f"{indent} * ")
    for name, doc in (params or {}).items():
        lines += wrapped(doc and f"@param {name} {escaped(doc)}", f"{indent} * ", f"{indent} *   ")
    if len(lines) == 1 and len(lines[0]) + 4 <= COLUMNS:
        return [f"{indent}/*{lines[0].lstrip()} */"]
    return lines and [f"{indent}/**", *lines, f"{indent} */"]


def _constructors(component: Component) -> list[str]:
    name = component.class_name
    if component.name is None:
        return ["  private final Caller caller;", "",
                f"  public {name}(Caller caller) {{ this.caller = caller; }}"]
    default, route = json.dumps(component.name), []
    if component.recipe_type:
        route = ["", "  private Route route(String method, boolean needsSession) {",
                 "    return component != null ? Route.recipe(component, method, needsSession)",
                 f"        : Route.defaultRecipe({default}, {json.dumps(component.recipe_type)}, "
                 "method, needsSession);", "  }"]
        default = "null"
    return ["  private final Caller caller;", "  private final String component;", "",
            f"  public {name}(Caller caller) {{ this(caller, {default}); }}", "",
            "  /** Calls another component with the same recipe. */",
            f"  public {name}(Caller caller, String component) {{", "    this.caller = caller;",
            "    this.component = component;", "  }", *route]


def _method(method: Method, component: Component, scope: Scope) -> list[str]:
    if component.name:
        start = "route(" if component.recipe_type else "Route.recipe(component, "
        route = f"{start}{json.dumps([method.name, method.needs_session])[1:-1]})"
    else:
        arguments = [method.verb, method.path, method.needs_session, method.keyed]
        route = f"new Route({json.dumps(arguments)[1:-1]})"
    result = "JsonNode" if method.result == "json" else method.result and method.result.name
    params = f"{method.params.name} params" if method.params else ""
    return [*_javadoc("  ", method.doc),
            f"  public {result or 'void'} {scope.claim(camel(method.name))}({params}) {{",
            *listed(f"    {'return ' if result else ''}{route}.send(",
                    ["caller", "params" if params else "new Empty()", f"{result or 'Empty'}.class"],
                    ");", " " * 8), "  }"]


def _type(field: Field, is_boxed: bool) -> str:
    name = SCALARS[field.type] if isinstance(field.type, str) else field.type.name
    if not is_boxed and not field.depth and field.type in ("bool", "int", "uint", "float"):
        return name.lower()
    return "List<" * field.depth + name + ">" * field.depth


def _annotation(json_name: str, derived_name: str, is_unsigned: bool = False) -> str:
    values = [f"name = {json.dumps(json_name)}"] * (json_name != derived_name)
    values += ["unsigned = true"] * is_unsigned
    return f"@Json({', '.join(values)}) " if values else ""


def _members(struct: Struct) -> list[tuple[Field, str, str]]:
    """Returns each field with its Java name and its annotation."""
    scope = Scope(RESERVED)
    names = [scope.claim(camel(field.name)) for field in struct.fields]
    return [(field, name, _annotation(field.name, re.sub("[A-Z]", r"_\g<0>", name).lower(),
                                      field.type == "uint"))
            for field, name in zip(struct.fields, names)]


def _record(struct: Struct) -> list[str]:
    members = _members(struct)
    return [*_javadoc("  ", struct.doc, {name: field.doc for field, name, _ in members}),
            *listed(f"  public record {struct.name}(",
                    (f"{annotation}{_type(field, field.is_nullable)} {name}"
                     for field, name, annotation in members), ") {}", " " * 6)]


def _class(struct: Struct) -> list[str]:
    members = _members(struct)
    lines = [*_javadoc("  ", struct.doc), f"  public static final class {struct.name} {{",
             *(f"{MEMBER}{annotation}private {_type(field, True)} {name};"
               for field, name, annotation in members)]
    for field, name, _ in members:
        lines += _javadoc(MEMBER, ("Required. " * field.is_required + field.doc).strip())
        lines.append(f"{MEMBER}public {struct.name} {name}({_type(field, False)} value) "
                     f"{{ {'this.' * (name == 'value')}{name} = value; return this; }}")
        if not struct.is_params:
            lines.append(f"{MEMBER}public {_type(field, True)} {name}() {{ return {name}; }}")
    return [*lines, "  }"]


def _error_codes(component: Component) -> list[str]:
    name, scope = component.codes_class, Scope()
    constants = [f"{MEMBER}public static final String {scope.claim(snake(code).upper())} = "
                 f"{json.dumps(code)};" for code in component.error_codes]
    return constants and [
        "  /** The values of {@code TroupeException.code()} that this recipe adds. */",
        f"  public static final class {name} {{", *constants, "", f"{MEMBER}private {name}() {{}}",
        "  }"]


def _enum(enum: Enum) -> list[str]:
    scope = Scope({"UNRECOGNIZED"})
    names = [scope.claim(snake(value).upper()) for value in enum.values]
    constants = [_annotation(value, name.lower()) + name for value, name in zip(enum.values, names)]
    if "unrecognized" in enum.values:  # The extra constant must not take that value's JSON name.
        constants.append('@Json(name = "?") UNRECOGNIZED')
    else:
        constants.append("UNRECOGNIZED")
    return listed(f"  public enum {enum.name} {{ ", constants, " }", MEMBER)
