"""The asyncio client."""

import asyncio
import contextlib
import functools
import os
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Mapping, Sequence
from typing import Any, Generic, Literal, TypeVar

from .._core import client, components, locks
from .._core.locks import HeldLock
from .._core.mirror import Mirror, OnChange
from .._core.port import Work
from .._core.session import RenewedSession, Session
from .._core.task_function import Around
from .._core.watch import Watch
from .._core.worker import Task, Worker
from .._core.worker_load import Load
from .._fork import Origin
from .._hints import hinted, hinted_arguments
from .._tls import File
from .._values import Json, to_bytes
from ._lock import lock_block
from ._port import AsyncioPort, settle

MAX_SPARE_SESSIONS = 4

Resource = TypeVar("Resource", "Client", Mirror, Watch)
TaskFunction = Callable[[Task], Awaitable[Any]]


class Opening(Generic[Resource]):
    """Use it with `async with`, or await it and close the result."""

    def __init__(self, start: Callable[[], Work[Resource]]) -> None:
        self._start: Callable[[], Work[Resource]] = start

    def __await__(self) -> Generator[Any, None, Resource]:
        return self._start().__await__()

    async def __aenter__(self) -> Resource:
        self._resource: Resource = await self._start()
        return self._resource

    async def __aexit__(self, *details: object) -> None:
        await self._resource.__aexit__(*details)


@hinted_arguments("connect")
def connect(servers: str | Sequence[str] = "127.0.0.1:2180", *,
            auth: tuple[str, str] | None = None, session_timeout: float | None = None,
            timeout: float = 10, token: str | None = None, tls_ca: File | None = None,
            tls_certificate: File | None = None, tls_key: File | None = None,
            tls_password: str | None = None, token_file: File | None = None,
            max_outage: float | None = None, wait_for_server: bool = False) -> "Opening[Client]":
    """Opens a session with an ensemble. The arguments are those of `troupe.connect`."""
    made = Client(servers, auth=auth, session_timeout=session_timeout, timeout=timeout, token=token,
                  tls_ca=tls_ca, tls_certificate=tls_certificate, tls_key=tls_key,
                  tls_password=tls_password, token_file=token_file, max_outage=max_outage)
    return Opening(functools.partial(made._start, wait_for_server))


class Recipe:
    """The methods of a mounted recipe. They take the JSON fields as keywords and return a dict."""

    def __init__(self, owner: "Client", component: str) -> None:
        self._client = owner
        self._component = component

    def __getattr__(self, method: str) -> Callable[..., Work[Json]]:
        if method.startswith("_"):
            raise AttributeError(method)
        return lambda **parameters: self._client._call(self._component, method, parameters)


@hinted("aio.Client", "Client")
class Client(client.Client):
    """Takes the arguments of `connect`, but needs no server or event loop before its first request.

    The tasks of one event loop may share a client. In a forked child, the client opens its own
    connections and sessions, in the child's event loop.
    """

    def __init__(self, servers: str | Sequence[str] = "127.0.0.1:2180", *,
                 auth: tuple[str, str] | None = None, session_timeout: float | None = None,
                 timeout: float = 10, token: str | None = None, tls_ca: File | None = None,
                 tls_certificate: File | None = None, tls_key: File | None = None,
                 tls_password: str | None = None, token_file: File | None = None,
                 max_outage: float | None = None) -> None:
        self._port = AsyncioPort()
        super().__init__(*client.configure(
            self._port, servers, auth, token, token_file,
            (tls_ca, tls_certificate, tls_key, tls_password), timeout, session_timeout, max_outage))
        self._spare_sessions: list[RenewedSession] = []  # These sessions hold no lock.
        self._closing: asyncio.Task[None] | None = None
        self._origin = Origin()

    async def _start(self, waits: bool) -> "Client":
        await self._open(waits)
        return self

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Ends all sessions with their locks and ephemeral znodes, and all watches and helpers."""
        async def close_in_order(caller: asyncio.Task[Any] | None) -> None:
            await settle(self._port.cleanups(), caller)
            # All at once, so that no waiter of this client gets a lock that another one frees.
            await asyncio.gather(*(session.close() for session in self._sessions.refuse_new()))
            await settle(self._port.cleanups(), caller)
            await self._sessions.close()
            await settle(self._port.jobs(), caller)

        if self._origin.is_inherited and not self._port.jobs():
            await self._sessions.close()  # A child that leaves its parent's block has no loop.
            return
        if self._closing is None:
            self._closing = asyncio.create_task(close_in_order(asyncio.current_task()))
        await asyncio.shield(self._closing)

    async def session(self) -> Session:
        """Returns the owner of new ephemeral znodes. If the last one is lost, it is a new one."""
        return await self._sessions.shared()

    def watch(self, path: str, *, recursive: bool = False,
              after: int | None = None) -> Opening[Watch]:
        """Opens an iterator over the changes from now on, or after the zxid `after`."""
        return Opening(Watch(self._transport, self._sessions, path, recursive, after)._start)

    def mirror(self, path: str, *, on_change: OnChange | None = None) -> Opening[Mirror]:
        """Reads a subtree into memory, and keeps the copy current in the background.

        `on_change` gets the differences as a list of events: those of the first read, of each
        transaction, and of each new read. The copy has them by then, and waits for the function.
        """
        return Opening(Mirror(self._transport, self._sessions, path, on_change)._start)

    @lock_block
    async def lock(self, name: str, *, timeout: float | None = None,
                   kind: Literal["exclusive", "read", "write"] = "exclusive",
                   data: bytes | str = b"",
                   on_lost: Callable[[], object] | None = None) -> AsyncIterator[HeldLock]:
        """Holds a lock during one `async with` block, as `troupe.Client.lock` does.

        No other block uses the lock's session meanwhile. A cancellation of the acquire or the
        release closes that session, which is certain to free this lock and affects nothing else.
        """
        place = await self._find_lock(name)
        claim = locks.Claim(*place, kind, to_bytes(data), timeout, on_lost)
        async with self._hold(claim) as held:
            yield held

    @lock_block
    async def semaphore(self, name: str, permits: int, *, count: int = 1,
                        timeout: float | None = None, data: bytes | str = b"",
                        on_lost: Callable[[], object] | None = None) -> AsyncIterator[HeldLock]:
        """Holds `count` of a semaphore's `permits` during one block, as `lock` does."""
        place = await self._find_lock(name)
        claim = locks.Claim(*place, "", to_bytes(data), timeout, on_lost, permits, count)
        async with self._hold(claim) as held:
            yield held

    @contextlib.asynccontextmanager
    async def _hold(self, claim: locks.Claim) -> AsyncIterator[HeldLock]:
        own = self._spare_sessions.pop() if self._spare_sessions else RenewedSession(self._sessions)
        try:
            async with locks.hold(own, claim) as held:
                try:
                    yield held
                finally:
                    await held._report_pending_loss()
        finally:
            if len(self._spare_sessions) < MAX_SPARE_SESSIONS:
                self._spare_sessions.append(own)
            else:
                await own.close()

    @lock_block
    async def election(self, name: str, value: bytes | str = b"", *, timeout: float | None = None,
                       on_lost: Callable[[], object] | None = None) -> AsyncIterator[HeldLock]:
        """Leads an election during one `async with` block. Unlike `lock`, it raises no LockLost.

        Without `timeout`, the candidate waits across outages. Cancel its task to withdraw it.
        """
        place = await self._find_lock(name)
        claim = locks.Claim(*place, "leader", to_bytes(value), timeout, on_lost)
        async with locks.lead(self._sessions, claim, None) as term:
            try:
                yield term
            finally:
                await term._report_pending_loss()

    def worker(self, *, labels: Sequence[str] = (), slots: int = 1, jobs: Sequence[str] = (),
               recipe: str | None = None, secrets_dir: str | os.PathLike[str] | None = None,
               name_prefix: str = "", resources: Mapping[str, int] | None = None,
               load: Load = 0, processes: bool = False, around: Around | None = None,
               max_tasks_per_child: int | None = None) -> Callable[[TaskFunction], Worker]:
        """Returns a decorator that makes an `async` function a worker of the scheduler `recipe`.

        `jobs` is required, and names the jobs that the function executes. A name may end in `*`.
        The function gets a CancelledError when `task.cancelled` is set. Only a worker with a
        `secrets_dir` takes tasks that have secrets.

        `name_prefix` begins the worker's unique name; by default the host, or a team's name.

        `resources` are the amounts that the worker's tasks share. The scheduler prefers workers
        with a low `load`: a number, or a function that is called every second. A function that
        waits must be `async`.

        With `processes`, the function runs in forked children, which see the program as it was when
        the worker started. They use all cores, and are killed if they outlast their task. A child
        is replaced after `max_tasks_per_child` tasks.

        `around(task)` returns a context manager, plain or `async`, in which the worker calls the
        function. It ends before the report, and its exception fails the attempt.
        """
        component = recipe or components.TASKS
        return lambda function: Worker(self._sessions, component, function, slots, labels, jobs,
                                       secrets_dir, name_prefix, resources, load, processes, around,
                                       max_tasks_per_child)

    def recipe(self, component: str) -> Recipe:
        """Returns the methods of any mounted recipe, by its name in the deployment file."""
        return Recipe(self, component)
