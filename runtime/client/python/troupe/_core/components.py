"""Names the component for a helper or a generated call (docs/use/finding-recipes.md)."""

import urllib.parse
from typing import NamedTuple

from .._values import Json
from .transport import Request, Transport

TYPE_HEADER = "Troupe-Recipe-Type"


class Default(NamedTuple):
    """The component that a caller means if it names none. The server chooses it."""

    name: str
    recipe_type: str

    def __str__(self) -> str:
        return self.name


Component = str | Default

CONFIG = Default("config", "recipe.config")
GROUPS = Default("groups", "recipe.group")
LOCKS = Default("locks", "recipe.lock")
QUEUES = Default("queues", "recipe.queue")
SERVICES = Default("services", "recipe.discovery")
SYNC = Default("sync", "recipe.sync")
TASKS = Default("tasks", "recipe.scheduler")
TOPICS = Default("topics", "recipe.topic")
TRIGGERS = Default("triggers", "recipe.trigger")


class LockMounts:
    """Keeps the mounts that the server has named, so that a lock cycle needs no extra request."""

    def __init__(self, transport: Transport) -> None:
        self._transport = transport
        self._default: Json | None = None
        self._components: dict[str, str] = {}  # By their mounts.

    async def find(self, name: str) -> tuple[str, str]:
        """Returns the component and the whole path of a lock."""
        if not name.startswith("/"):
            self._default = self._default or await self._resolve("")
            return self._default["component"], f"{self._default['mount']}/{name}"
        for mount, component in list(self._components.items()):
            if name.startswith(f"{mount}/"):
                return component, name
        return (await self._resolve(f"?path={urllib.parse.quote(name)}"))["component"], name

    async def _resolve(self, query: str) -> Json:
        found = (await self._transport.send(Request(
            "GET", f"/v1/recipes/{LOCKS}{query}", headers={TYPE_HEADER: LOCKS.recipe_type},
            is_write=False))).json()
        self._components[found["mount"]] = found["component"]
        return found
