"""Connects generated methods to a blocking or an asyncio client."""

import dataclasses
import functools
import inspect
import json
import re
import types
import urllib.parse
from collections.abc import Callable, Coroutine
from typing import Any, Concatenate, Generic, ParamSpec, Protocol, TypeVar, cast, overload

from .._core.api_call import Call
from .._values import Json, encode_json, wait_seconds
from ._codec import decode, encode


class Caller(Protocol):
    def invoke(self, call: Call) -> bytes:
        """Sends a call to an ensemble, and returns the body of the successful response."""


class AsyncCaller(Protocol):
    async def invoke(self, call: Call) -> bytes:
        """Sends a call to an ensemble, and returns the body of the successful response."""


CallerT = TypeVar("CallerT", bound=Caller | AsyncCaller, covariant=True)
Params = ParamSpec("Params")
Result = TypeVar("Result")


@dataclasses.dataclass(frozen=True)
class Request(Generic[Result]):
    """A call, and the type of its result."""

    call: Call
    result_type: Any

    def result(self, body: bytes) -> Result:
        return cast(Result, self.result_type and decode(json.loads(body), self.result_type))


class Calls(Generic[CallerT]):
    """The base of a generated class. `component` selects another mount of the same recipe."""

    COMPONENT = ""
    RECIPE_TYPE = ""

    def __init__(self, caller: CallerT, component: str | None = None) -> None:
        self._caller = caller
        self._component = component or self.COMPONENT
        self._recipe_type = "" if component else self.RECIPE_TYPE


class Method(Generic[Params, Result]):
    """Sends the request that a function builds. It is a coroutine if the client's `invoke` is."""

    def __init__(self, build: Callable[Concatenate[Any, Params], Request[Result]]) -> None:
        self._build: Callable[..., Request[Result]] = build

    @overload
    def __get__(self, calls: Calls[Caller], owner: object) -> Callable[Params, Result]: ...

    @overload
    def __get__(self, calls: Calls[AsyncCaller],
                owner: object) -> Callable[Params, Coroutine[Any, Any, Result]]: ...

    def __get__(self, calls: Any, owner: object) -> Any:
        def blocking(calls: Calls[Caller], /, **params: Any) -> Result:
            request = self._build(calls, **params)
            return request.result(calls._caller.invoke(request.call))

        async def awaiting(calls: Calls[AsyncCaller], /, **params: Any) -> Result:
            request = self._build(calls, **params)
            return request.result(await calls._caller.invoke(request.call))

        if calls is None:
            return self._build
        send: Any = awaiting if inspect.iscoroutinefunction(calls._caller.invoke) else blocking
        return types.MethodType(functools.wraps(self._build)(send), calls)


def method(build: Callable[Concatenate[Any, Params], Request[Result]]) -> Method[Params, Result]:
    """Decorates the methods of a generated class."""
    return Method(build)


def recipe(calls: Calls[Any], name: str, result_type: Any, params: Json, *,
           needs_session: bool = False) -> Request[Any]:
    """Builds the request for a recipe's method."""
    call = route("POST", f"/v1/recipes/{_escape(calls._component)}/{_escape(name)}", result_type,
                 params, needs_session=needs_session, keyed=True).call
    return Request(dataclasses.replace(call, recipe_type=calls._recipe_type), result_type)


def route(verb: str, path: str, result_type: Any, params: Json, *, needs_session: bool = False,
          keyed: bool = False) -> Request[Any]:
    """Builds a request. `params` fill the {names} in `path`. The remaining ones become the query
    of a GET, and otherwise the body."""
    fields = encode(params)

    def segment(found: re.Match[str]) -> str:
        text = str(fields.pop(found[1], ""))
        if text in ("", ".", ".."):
            raise ValueError(f"{path}: {found[1]} must be a name, not {text!r}")
        return _escape(text)

    target, body = re.sub(r"\{(.+?)\}", segment, path), None
    if fields and verb == "GET":
        target += "?" + urllib.parse.urlencode(fields, quote_via=urllib.parse.quote)
    elif fields:
        body = encode_json(fields)
    wait_ms = fields.get("wait_ms")
    wait = wait_seconds(wait_ms) if isinstance(wait_ms, int) else 0
    return Request(Call(verb, target, body, needs_session, keyed, wait), result_type)


def _escape(text: str) -> str:
    return urllib.parse.quote(text, safe="")
