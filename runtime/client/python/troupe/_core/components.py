"""Finds the component for a helper or a generated call (docs/use/finding-recipes.md)."""

import copy
import dataclasses
import math
import operator
import time
import urllib.parse

from .._errors import Error, Unavailable
from .._values import Json
from .api_call import Call
from .transport import Request, Transport


@dataclasses.dataclass(frozen=True)
class Default:
    """Describes the component that a caller means if it names none."""

    name: str
    recipe_type: str
    #: Another plugin under the default name counts only if the server lacks the recipe.
    prefers_type: bool = False


CONFIG = Default("config", "recipe.config")
GROUPS = Default("groups", "recipe.group")
LOCKS = Default("locks", "recipe.lock", prefers_type=True)
QUEUES = Default("queues", "recipe.queue")
SERVICES = Default("services", "recipe.discovery")
SYNC = Default("sync", "recipe.sync", prefers_type=True)
TASKS = Default("tasks", "recipe.scheduler")
TOPICS = Default("topics", "recipe.topic")
TRIGGERS = Default("triggers", "recipe.trigger", prefers_type=True)


class Components:
    """Keeps the client's choices. A choice never changes, and a failed search is repeated."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._chosen: dict[Default, Json] = {}
        self._lock_components: list[Json] = []
        self._searching = transport.port.mutex()
        self._failure: Unavailable | None = None  # Of the last search, at `_failed_at`.
        self._failed_at = -math.inf

    def choose(self, name: str | None, default: Default) -> "Component":
        """Sends no request. Without `name`, the first call finds the component."""
        return name or DefaultComponent(self, default)

    def known(self, default: Default) -> str:
        """Returns the name of the component that `find` has chosen, or ""."""
        return str(self._chosen[default]["component"]) if default in self._chosen else ""

    async def target_of(self, call: Call) -> str:
        """Returns the call's target, with the component that the client has found."""
        if not call.recipe_type:
            return call.target
        prefix, name, method = call.target.rsplit("/", 2)
        found = await self.find(Default(urllib.parse.unquote(name), call.recipe_type),
                                "the constructor's argument `component`")
        return f"{prefix}/{urllib.parse.quote(found['component'], safe='')}/{method}"

    async def find(self, default: Default, option: str, code: str = "unknown_recipe") -> Json:
        """Returns the component with the default name, else the only one of its type. Among
        several others, it raises an error with `code`, which recommends `option`."""
        async def search() -> Json:
            """The list is large, so concurrent first calls share one search, and its timeout."""
            if default in self._chosen:
                return self._chosen[default]
            timeout = self._transport.timeout
            if self._failure is not None and self._failed_at > arrival:
                if (timeout := arrival + timeout - time.monotonic()) <= 0:
                    raise copy.copy(self._failure)
            try:
                return await self._search(default, option, code, timeout)
            except Unavailable as error:
                # A copy, because the caller may add to the message.
                self._failure, self._failed_at = copy.copy(error), time.monotonic()
                raise

        if default in self._chosen:
            return self._chosen[default]
        arrival = time.monotonic()
        return await self._searching.run(search)

    async def _search(self, default: Default, option: str, code: str, timeout: float) -> Json:
        candidates = await self._candidates(default, timeout)
        found = next((each for each in candidates if each["component"] == default.name), None)
        if found is None:
            if len(candidates) > 1:
                listed = ", ".join(f"{each['component']} at {each['mount']}" for each in candidates)
                raise Error(f"the server has several components of type {default.recipe_type}, and "
                            f"none is called {default.name}; choose one with {option}: {listed}",
                            {"code": code})
            found = candidates[0]
        return self._chosen.setdefault(default, found)

    async def find_lock(self, name: str) -> tuple[str, str]:
        """Returns the component and the whole path of a lock."""
        if not name.startswith("/"):
            found = await self.find(LOCKS, "the lock's whole path", "bad_path")
            return found["component"], f"{found['mount']}/{name}"
        for reads_again in (False, True):  # A reload of the server may have added the mount.
            if reads_again:
                self._lock_components = await self._candidates(LOCKS)
            for each in self._lock_components:
                if name.startswith(f"{each['mount']}/"):
                    return each["component"], name
        mounts = " or ".join(each["mount"] for each in self._lock_components)
        raise Error(f"the lock {name!r} must be a path below {mounts}", {"code": "bad_path"})

    async def _candidates(self, default: Default, timeout: float | None = None) -> list[Json]:
        """Returns at least one component, which need not be running."""
        request = Request("GET", "/v1/recipes", is_write=False)
        listed = (await self._transport.send(request, timeout=timeout)).json()["configured"]
        typed = [each for each in listed if each["type"] == default.recipe_type]
        named = [each for each in listed if each["component"] == default.name]
        if not (candidates := (typed or named) if default.prefers_type else (named or typed)):
            raise Error(f"the server has no component of the type {default.recipe_type}; add one "
                        "to its deployment file", {"code": "unknown_recipe"})
        return sorted(candidates, key=operator.itemgetter("component"))


@dataclasses.dataclass(frozen=True)
class DefaultComponent:
    """Stands for the component of a helper that was made without `recipe`."""

    components: Components
    default: Default

    def __str__(self) -> str:
        return self.default.name


Component = str | DefaultComponent


def known_name_of(component: Component) -> str:
    """Like `name_of`, but returns "" instead of sending a request."""
    if isinstance(component, str):
        return component
    return component.components.known(component.default)


async def name_of(component: Component) -> str:
    if isinstance(component, str):
        return component
    return str((await component.components.find(component.default, "recipe=NAME"))["component"])
