"""The part of a client that is the same with and without asyncio."""

from collections.abc import Sequence

from .. import _lazy
from .._errors import NoNode, OlderServer, TlsError
from .._lifecycle import INTERRUPTIONS, Limits
from .._login import Login
from .._tls import File, new_context
from .._values import (Json, Stat, Znode, bytes_in, encode_json, stat_from, to_bytes,
                       unique_key, znode_target)
from .api_call import Call
from .components import QUEUES, SERVICES, TASKS, Component, LockMounts
from .port import Port
from .runner import Runner
from .session import Sessions, recipe_headers
from .transport import JSON_CONTENT, Request, Response, Transport

DEFAULT_SESSION_TIMEOUT_S = 10


def configure(port: Port, servers: str | Sequence[str], auth: tuple[str, str] | None,
              token: str | None, token_file: File | None,
              tls: tuple[File | None, File | None, File | None, str | None], timeout: float,
              session_timeout: float | None, max_outage: float | None) -> tuple[Transport, Limits]:
    """Checks the arguments of `connect`. It sends nothing."""
    is_stated = session_timeout is not None
    if session_timeout is None:
        session_timeout = DEFAULT_SESSION_TIMEOUT_S
    if timeout <= 0 or session_timeout <= 0:
        raise ValueError("timeout and session_timeout must be positive numbers of seconds")
    if max_outage is not None and not max_outage >= 0:
        raise ValueError("max_outage must be zero or more seconds, or None for no limit")
    urls = servers.split(",") if isinstance(servers, str) else list(servers)
    context = new_context(*tls) if any(value is not None for value in tls) else None
    login = Login(auth, token, token_file, urls)
    transport = Transport(port, urls, login, timeout, context)
    if context is None:
        login.check_plain_text(urls)
    return transport, Limits(session_timeout, max_outage, is_timeout_stated=is_stated)


class Client:
    """The tree, and the entry points to elections, jobs, queues and services."""

    def __init__(self, transport: Transport, limits: Limits) -> None:
        self._transport = transport
        self._sessions = Sessions(transport, limits)
        self._registrations: list[_lazy.registrations.Registrations] = []  # Only the first counts.
        self._unclaimed: list[_lazy.queues.Unclaimed] = []
        self._find_lock = LockMounts(transport).find
        self._schedulers: dict[Component, _lazy.scheduler.Scheduler] = {}

    async def _open(self, waits: bool) -> None:
        """Opens the first session. Even if it `waits`, a wrong port or certificate is an error."""
        try:
            await self._open_session(waits)
        except BaseException:
            self._transport.connections.close()
            raise

    async def _open_session(self, waits: bool) -> None:
        runner = Runner(self._sessions, "the client", drains=False)
        while True:
            try:
                await self._refuse_shorter_timeout((await self._sessions.shared()).timeout)
                return runner.succeeded()
            except INTERRUPTIONS as error:
                if isinstance(error, TlsError) or error.problem.get("wrong_address"):
                    raise
                if not waits:
                    if not isinstance(error, OlderServer):
                        error.args = (f"{error}; to wait for a server, pass wait_for_server=True",)
                    raise
                await runner.pause(runner.interrupted(error))

    async def _refuse_shorter_timeout(self, granted: float) -> None:
        """Later sessions accept any timeout, so that a server's new limit ends no program."""
        limits = self._sessions.limits
        if limits.is_timeout_stated and granted < round(limits.session_timeout * 1000) / 1000:
            await self._sessions.close()
            raise ValueError(f"session_timeout is {limits.session_timeout:g} s, but the server "
                             f"allows at most {granted:g} s; lower it, or raise the server's "
                             "sessions.timeout.max")

    async def get(self, path: str) -> Znode:
        """Reads a znode's data."""
        response = await self._read(path)
        version = response.headers["ETag"].removeprefix("W/").strip('"')
        return Znode(response.body, int(version), int(response.headers["Troupe-Zxid"]))

    async def exists(self, path: str) -> Stat | None:
        """Returns a znode's metadata, or None if there is no such znode."""
        try:
            return stat_from((await self._read(path, stat=True)).json())
        except NoNode:
            return None

    async def children(self, path: str) -> list[str]:
        """Lists the children's names in order. Each page of 1,000 is a separate read."""
        names: list[str] = []
        while True:
            after = names[-1] if names else None
            page = (await self._read(path, children=True, after=after)).json()
            names += page["children"]
            if not page["more"]:
                return names

    async def get_acl(self, path: str) -> list[Json]:
        """Returns the entries of a znode's ACL, each with `scheme`, `id` and `permissions`."""
        return list((await self._read(path, acl=True)).json()["acl"])

    async def _read(self, path: str, **query: str | int | None) -> Response:
        return await self._get(znode_target("tree", path, **query))

    async def _get(self, target: str) -> Response:
        return await self._transport.send(Request("GET", target, is_write=False))

    async def create(self, path: str, data: bytes | str = b"", *, parents: bool = False,
                     ephemeral: bool = False, sequential: bool = False,
                     acl: Sequence[Json] | None = None) -> str:
        """Creates a znode and returns its path. Without `acl`, the znode is open to all."""
        result = await self._apply("create", path, data=to_bytes(data), parents=parents, acl=acl,
                                   ephemeral=ephemeral, sequential=sequential)
        return str(result["path"])

    async def put(self, path: str, data: bytes | str, *, parents: bool = False) -> Stat:
        """Sets a znode's data, and creates the znode if it is missing."""
        request = Request("PUT", znode_target("tree", path, parents=parents), to_bytes(data))
        return stat_from((await self._write(request)).json()["stat"])

    async def set(self, path: str, data: bytes | str, *, version: int | None = None) -> Stat:
        """Sets the data of an existing znode, if it has this version."""
        condition = {"If-Match": "*" if version in (None, -1) else f'"{version}"'}
        request = Request("PUT", znode_target("tree", path), to_bytes(data), condition)
        return stat_from((await self._write(request)).json()["stat"])

    async def set_acl(self, path: str, acl: Sequence[Json]) -> Stat:
        """Replaces a znode's ACL."""
        return stat_from((await self._apply("set_acl", path, acl=acl))["stat"])

    async def delete(self, path: str, *, version: int | None = None) -> None:
        """Deletes a znode that has no children, if it has this version."""
        await self._apply("delete", path, version=version)

    async def transaction(self, *operations: Json) -> list[Json]:
        """Applies all operations or none. They and their results are those of `POST /v1/txn`."""
        request = Request("POST", "/v1/txn", encode_json({"operations": operations}), JSON_CONTENT)
        return list((await self._write(request)).json()["results"])

    async def _apply(self, operation: str, path: str, **fields: object) -> Json:
        given = {name: value for name, value in fields.items() if value is not None}
        return (await self.transaction({"op": operation, "path": path, **given}))[0]

    async def _write(self, request: Request) -> Response:
        return await (await self._sessions.shared()).write(request)

    async def _call(self, component: str, method: str, parameters: Json) -> Json:
        return (await (await self._sessions.shared()).call(component, method, parameters)).json()

    async def invoke(self, call: Call) -> bytes:
        """Sends a call of the generated classes in `troupe.api`, and returns its response."""
        is_read = call.method == "GET"
        headers = recipe_headers(call.recipe_type) if call.body or call.keyed else {}
        request = Request(call.method, call.target, call.body, headers, call.wait,
                          is_write=not is_read, is_repeatable=is_read or call.keyed)
        if call.target == "/v1/txn":
            return (await self._write(request)).body
        if call.keyed or call.needs_session:
            session = await self._sessions.shared()
            return (await session._send(request, unique_key() if call.keyed else None)).body
        return (await self._transport.send(request)).body

    async def leader(self, name: str) -> bytes | None:
        """Returns the value of an election's leader, or None if there is no leader."""
        component, path = await self._find_lock(name)
        claims = (await self._call(component, "claims", {"path": path}))["claims"]
        return next((bytes_in(claim, "data") for claim in claims
                     if claim["holds"] and not claim["ghost"]), None)

    def observe(self, name: str) -> "_lazy.terms.Terms":
        """Returns an iterator over an election's current term, and each new term or value."""
        return _lazy.terms.Terms(self._sessions, self._find_lock, name)

    def job(self, name: str, *, recipe: str | None = None) -> "_lazy.jobs.Job":
        """Returns the handle of a job of the scheduler `recipe`. It sends no request."""
        component = recipe or TASKS
        scheduler = self._schedulers.get(component) or self._schedulers.setdefault(
            component, _lazy.scheduler.Scheduler(self._transport, self._sessions, component))
        return _lazy.jobs.Job(scheduler, name)

    def queue(self, name: str, *, recipe: str | None = None) -> "_lazy.queues.Queue":
        """Returns a work queue of the component `recipe`. The first put creates it."""
        return _lazy.queues.Queue(self._sessions, recipe or QUEUES, name, self._unclaimed)

    def service(self, name: str, *, recipe: str | None = None) -> "_lazy.services.Service":
        """Returns a service of the component `recipe`. The first registration creates it."""
        component = recipe or SERVICES
        if not self._registrations:
            self._registrations.append(_lazy.registrations.Registrations(self._sessions))
        return _lazy.services.Service(self._sessions, self._registrations[0], component, name)
