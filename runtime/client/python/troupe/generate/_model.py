"""Reads an OpenAPI document into the components, methods and types that all emitters share."""

import dataclasses
import re
from collections.abc import Sequence
from typing import Any, Literal

from .._values import Json
from ._text import Scope, pascal, plain

RECIPE_PATH = re.compile(r"/v1/recipes/([^/]+)/(.+)", re.DOTALL)
# The libraries implement these operations by hand: they are not JSON, need a header, or manage the
# own session.
HAND_WRITTEN = {"read_znode", "write_znode", "delete_znode", "watch", "open_session",
                "close_session", "keepalive", "openapi", "choose_component"}
# The generated code of some language uses each of these types.
RESERVED_TYPES = {"Any", "Boolean", "Caller", "Double", "Empty", "False", "Json", "JsonNode",
                  "List", "Literal", "Long", "None", "Route", "Sequence", "String", "True"}

Scalar = Literal["bool", "int", "uint", "float", "string", "bytes", "empty", "json"]
SCALARS: dict[str, Scalar] = {"boolean": "bool", "integer": "int", "number": "float",
                              "string": "string", "object": "json"}


class DocumentError(Exception):
    """The document cannot be used. The message says why."""


@dataclasses.dataclass(eq=False)
class Enum:
    name: str
    values: list[str]


@dataclasses.dataclass(eq=False)
class Struct:
    name: str
    doc: str
    is_params: bool = False  #: Only one method's parameters have this type.
    is_sent: bool = False  #: A request can contain it, so its optional fields can be unset.
    fields: list["Field"] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Field:
    name: str  #: As in JSON.
    doc: str
    type: Scalar | Enum | Struct
    depth: int  #: The number of lists around `type`.
    is_required: bool
    is_nullable: bool


@dataclasses.dataclass
class Method:
    name: str
    doc: str
    verb: str
    path: str
    needs_session: bool
    keyed: bool
    params: Struct | None
    result: Struct | Literal["json"] | None


@dataclasses.dataclass
class Component:
    name: str | None  #: None for the server's own routes.
    class_name: str
    methods: list[Method] = dataclasses.field(default_factory=list)
    structs: list[Struct] = dataclasses.field(default_factory=list)
    enums: list[Enum] = dataclasses.field(default_factory=list)
    #: Such as "recipe.queue". Calls without a name may go to the only component of this type. It is
    #: empty if the document has several of them, because their classes must stay apart.
    recipe_type: str = ""
    error_codes: list[str] = dataclasses.field(default_factory=list)  #: The recipe's own.
    codes_class: str = "ErrorCode"  #: The name of the class with their constants.

    @property
    def summary(self) -> str:
        return ("the server's own routes" if self.name is None
                else f"the recipe of the component `{plain(self.name)}`")


def read_components(document: Any, names: Sequence[str] = (),
                    with_server: bool = False) -> list[Component]:
    """Returns the recipes with these names, or without names all recipes."""
    if not isinstance(document, dict) or not isinstance(document.get("paths"), dict):
        raise DocumentError("the document has no `paths`; pass a server's /v1/openapi.json")
    paths: dict[str | None, list[str]] = {None: []}
    for path in sorted(document["paths"]):
        found = RECIPE_PATH.fullmatch(path)
        paths.setdefault(found[1] if found else None, []).append(path)
    recipes = [name for name in paths if name is not None]
    if unknown := [name for name in names if name not in recipes]:
        raise DocumentError(f"the document has no component `{unknown[0]}`; it has: "
                            f"{', '.join(recipes) or 'none'}")
    if not recipes:
        raise DocumentError("the document has no recipe; mount one in the deployment file")
    classes = Scope(RESERVED_TYPES, "Calls")
    components = []
    for name in paths:
        if with_server if name is None else not names or name in names:
            components.append(Component(name, classes.claim(pascal(name or "server"))))
            components[-1].recipe_type = _unique_type(document, name)
            _Reader(document, components[-1]).read(paths[name])
    return components


def _unique_type(document: Json, name: str | None) -> str:
    types = document.get("x-troupe-types")
    if not isinstance(types, dict) or name not in types:
        return ""
    return str(types[name]) if list(types.values()).count(types[name]) == 1 else ""


def _doc(schema: Json) -> str:
    return plain(schema.get("description") or schema.get("summary") or "")


def _mark_sent(kind: object) -> None:
    if isinstance(kind, Struct) and not kind.is_sent:
        kind.is_sent = True
        for field in kind.fields:
            _mark_sent(field.type)


class _Reader:
    """Fills one component."""

    def __init__(self, document: Json, component: Component) -> None:
        self._document = document
        self._component = component
        self._names = Scope({*RESERVED_TYPES, component.class_name}, "Type")
        self._structs: dict[str, Struct] = {}  # By reference.

    def read(self, paths: list[str]) -> None:
        for path in paths:
            try:
                for verb, operation in self._document["paths"][path].items():
                    if self._component.name or operation["operationId"] not in HAND_WRITTEN:
                        self._component.methods.append(self._method(verb, path, operation))
            except (AttributeError, LookupError, TypeError, RecursionError) as error:
                raise DocumentError(f"{path} is not described as by a Troupe server ({error!r}); "
                                    "pass an unchanged /v1/openapi.json") from error
        # A struct that the schema names keeps its name if a derived name is the same.
        named = list(self._structs.values())
        derived = [struct for struct in self._component.structs if struct not in named]
        kinds: list[Struct | Enum] = [*named, *derived, *self._component.enums]
        for kind in kinds:
            kind.name = self._names.claim(kind.name)
        # It comes last, so that a type of the schema keeps its name.
        self._component.codes_class = self._names.claim(self._component.codes_class)

    def _resolve(self, item: Json) -> Json:
        if "$ref" not in item:
            return item
        section, name = item["$ref"].removeprefix("#/components/").split("/", 1)
        return {**self._document["components"][section][name]}

    def _method(self, verb: str, path: str, operation: Json) -> Method:
        found = RECIPE_PATH.fullmatch(path)
        name = found[2] if found else operation["operationId"]
        parameters = [self._resolve(each) for each in operation.get("parameters", [])]
        headers = {each["name"]: each["required"] for each in parameters if each["in"] == "header"}
        body = self._json_schema(operation.get("requestBody", {}))
        if in_url := [each for each in parameters if each["in"] != "header"]:
            rest = self._resolve(body)
            own = {each["name"]: {**each["schema"], "description": _doc(each)} for each in in_url}
            body = {"properties": own | rest.get("properties", {}),
                    "required": [each["name"] for each in in_url if each["required"]]
                    + rest.get("required", [])}
        params = self._message(body, f"{pascal(name)}Params")
        if not isinstance(params, Struct):
            params = None
        elif "$ref" not in body:
            params.is_params = True
        _mark_sent(params)
        success = operation["responses"][min(operation["responses"])]
        result = self._message(self._json_schema(success), f"{pascal(name)}Result")
        self._add_error_codes(operation["responses"].get("default", {}))
        return Method(name, _doc(operation), verb.upper(), path,
                      bool(headers.get("Troupe-Session")), "Idempotency-Key" in headers, params,
                      result)

    def _add_error_codes(self, response: Json) -> None:
        schema = response.get("content", {}).get("application/problem+json", {}).get("schema", {})
        codes = [*self._component.error_codes, *map(str, schema.get("x-troupe-codes", []))]
        self._component.error_codes = [*dict.fromkeys(codes)]

    @staticmethod
    def _json_schema(message: Json) -> Json:
        return {**message.get("content", {}).get("application/json", {}).get("schema", {})}

    def _message(self, schema: Json, name: str) -> Struct | Literal["json"] | None:
        if "$ref" in schema:
            return self._struct(schema, name) if self._resolve(schema)["properties"] else "json"
        return self._struct(schema, name) if schema.get("properties") else None

    def _struct(self, schema: Json, name: str) -> Struct:
        reference = schema.get("$ref", "")
        if reference in self._structs:
            return self._structs[reference]
        schema = self._resolve(schema)
        struct = Struct(name, _doc(schema))
        if reference:
            name = reference.rpartition("/")[2].removeprefix(f"{self._component.name}.")
            struct.name = pascal(name)
            self._structs[reference] = struct
        self._component.structs.append(struct)
        properties = schema["properties"]
        binary = {key for key in properties if self._is_base64(properties.get(f"{key}_base64"))}
        for key, value in properties.items():
            if not (key.endswith("_base64") and key.removesuffix("_base64") in binary):
                kind, depth = self._type(value, struct.name + pascal(key))
                struct.fields.append(Field(key, _doc(value), "bytes" if key in binary else kind,
                                           depth, key in schema.get("required", []),
                                           bool(value.get("nullable"))))
        return struct

    def _is_base64(self, schema: Json | None) -> bool:
        if schema is not None and "items" in schema:
            return self._is_base64(schema["items"])
        # The server's own routes declare no format.
        return schema is not None and (schema.get("format") == "byte" or not self._component.name)

    def _type(self, schema: Json, name: str) -> tuple[Scalar | Enum | Struct, int]:
        if "allOf" in schema:
            return self._type(schema["allOf"][0], name)
        if "$ref" in schema:
            return self._struct(schema, name), 0
        if schema["type"] == "array":
            kind, depth = self._type(schema["items"], name)
            return kind, depth + 1
        if "enum" in schema:
            self._component.enums.append(Enum(name, [*dict.fromkeys(map(str, schema["enum"]))]))
            return self._component.enums[-1], 0
        if schema["type"] == "object" and schema.get("nullable"):
            return "empty", 0
        return "uint" if schema.get("format") == "uint64" else SCALARS[schema["type"]], 0
