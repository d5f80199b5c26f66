"""The blocking client."""

import contextlib
import functools
import os
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Literal

import troupe  # It imports the class of a feature at the first use of its name.

from . import _lazy
from ._core import client, components
from ._hints import hinted, hinted_arguments
from ._session import Session, Sessions
from ._threads import ThreadPort, blocking, run
from ._tls import File
from ._values import Event, Json, to_bytes


@hinted_arguments("connect")
def connect(servers: str | Sequence[str] = "127.0.0.1:2180", *,
            auth: tuple[str, str] | None = None, session_timeout: float | None = None,
            timeout: float = 10, token: str | None = None, tls_ca: File | None = None,
            tls_certificate: File | None = None, tls_key: File | None = None,
            tls_password: str | None = None, token_file: File | None = None,
            max_outage: float | None = None, wait_for_server: bool = False) -> "Client":
    """Opens a session with an ensemble.

    `servers` are the members' HTTP addresses, as a list or separated by commas. `auth` is the user
    and password of a digest identity, `token` a bearer token, and `token_file` a file with one.
    Without these three, TROUPE_AUTH_TOKEN or TROUPE_AUTH_TOKEN_FILE supplies the token. A call is
    retried for `timeout` seconds, beside its wait. `tls_ca` replaces the system's CAs, and
    `tls_certificate` with `tls_key` is the client certificate; all three are PEM files.
    Long-running helpers reconnect for up to `max_outage` seconds, or by default without a limit.
    With `wait_for_server`, so does this function, instead of raising Unavailable after `timeout`.

    Behind a reverse proxy, an address may end in a path prefix. With any `tls_` argument, an
    `http://` address is an error. A token or password goes to another host without TLS only if the
    address begins with `http://`, or with TROUPE_TLS=false. A `session_timeout` above the server's
    maximum raises ValueError; the default is 10 s, or that maximum if it is lower. A write that may
    have taken effect is retried for at most 120 s, the servers' default `retry_window`.
    """
    made = Client(servers, auth=auth, session_timeout=session_timeout, timeout=timeout, token=token,
                  tls_ca=tls_ca, tls_certificate=tls_certificate, tls_key=tls_key,
                  tls_password=tls_password, token_file=token_file, max_outage=max_outage)
    run(made._core._open(wait_for_server))
    return made


class Recipe:
    """The methods of a mounted recipe. They take the JSON fields as keywords and return a dict."""

    def __init__(self, client: "Client", component: str) -> None:
        self._client = client
        self._component = component

    def __getattr__(self, method: str) -> Callable[..., Json]:
        if method.startswith("_"):
            raise AttributeError(method)

        def call(**parameters: Any) -> Json:
            return run(self._client._core._call(self._component, method, parameters))
        return call


@hinted("Client")
class Client:
    """Takes the arguments of `connect`, but contacts no server before its first request.

    Threads may share a client, which sends their writes to the tree one at a time. In a forked
    child, the client opens its own connections and sessions.
    """

    def __init__(self, servers: str | Sequence[str] = "127.0.0.1:2180", *,
                 auth: tuple[str, str] | None = None, session_timeout: float | None = None,
                 timeout: float = 10, token: str | None = None, tls_ca: File | None = None,
                 tls_certificate: File | None = None, tls_key: File | None = None,
                 tls_password: str | None = None, token_file: File | None = None,
                 max_outage: float | None = None) -> None:
        self._core = core = client.Client(*client.configure(
            ThreadPort(), servers, auth, token, token_file,
            (tls_ca, tls_certificate, tls_key, tls_password), timeout, session_timeout, max_outage))
        self._find_lock = core._find_lock
        self._sessions = Sessions(core._sessions)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Ends all sessions with their locks and ephemeral znodes, and all watches and helpers."""
        run(self._sessions.core.close())

    @property
    def session(self) -> Session:
        """The current session. If the last one is lost, this opens a new one."""
        return self._sessions.shared()

    get = blocking(client.Client.get)
    exists = blocking(client.Client.exists)
    children = blocking(client.Client.children)
    get_acl = blocking(client.Client.get_acl)
    create = blocking(client.Client.create)
    put = blocking(client.Client.put)
    set = blocking(client.Client.set)
    set_acl = blocking(client.Client.set_acl)
    delete = blocking(client.Client.delete)
    transaction = blocking(client.Client.transaction)
    leader = blocking(client.Client.leader)
    invoke = blocking(client.Client.invoke)

    def watch(self, path: str, *, recursive: bool = False,
              after: int | None = None) -> "troupe.Watch":
        """Returns an iterator over the changes from now on, or after the zxid `after`."""
        core = _lazy.watch.Watch(self._core._transport, self._sessions.core, path, recursive, after)
        return troupe.Watch(run(core._start()))

    def mirror(self, path: str, *,
               on_change: Callable[[list[Event]], object] | None = None) -> "troupe.Mirror":
        """Reads a subtree into memory, and keeps the copy current in the background.

        `on_change` gets the differences as a list of events: those of the first read, of each
        transaction, and of each new read. The copy has them by then, and waits for the function.
        """
        mirror = troupe.Mirror(self._core._transport, self._sessions.core, path, on_change)
        return run(mirror._start())

    def lock(self, name: str, *, timeout: float | None = None,
             kind: Literal["exclusive", "read", "write"] = "exclusive", data: bytes | str = b"",
             on_lost: Callable[[], object] | None = None) -> "troupe.Lock":
        """Holds a lock during a `with` block. A relative name is below the lock recipe's mount.

        Entering raises LockTimeout after `timeout` seconds. If the lock is lost during the block,
        another thread calls `on_lost`, and leaving raises LockLost. The lock is not re-entrant.
        Without `timeout`, nested blocks that wait for each other raise an Error with the code
        `deadlock`.

        A `timeout` of 0 tries once; without one, the wait lasts as long as the session. An `async`
        `on_lost` runs in the event loop that entered the block, or else in a new one. A signal that
        interrupts an acquire or a release withdraws the claim, so the lock cannot stay held.
        """
        claim = _lazy.locks.Claim(*run(self._find_lock(name)), kind, to_bytes(data), timeout,
                                  on_lost, shares_session=True)
        return troupe.Lock(functools.partial(_lazy.locks.hold, self._sessions.core.shared, claim))

    def semaphore(self, name: str, permits: int, *, count: int = 1, timeout: float | None = None,
                  data: bytes | str = b"",
                  on_lost: Callable[[], object] | None = None) -> "troupe.Lock":
        """Holds `count` of a semaphore's `permits` during a `with` block, as `lock` does."""
        claim = _lazy.locks.Claim(*run(self._find_lock(name)), "", to_bytes(data), timeout,
                                  on_lost, permits, count, shares_session=True)
        return troupe.Lock(functools.partial(_lazy.locks.hold, self._sessions.core.shared, claim))

    def election(self, name: str, value: bytes | str = b"", *, timeout: float | None = None,
                 on_lost: Callable[[], object] | None = None,
                 stop: threading.Event | None = None) -> "troupe.Lock":
        """Leads an election during a `with` block. It is like `lock`, but never raises LockLost.

        The candidate has a session of its own. Without `timeout`, it waits across outages. Setting
        `stop` makes a standby raise Stopped, and makes the leader's `lost` true.
        """
        claim = _lazy.locks.Claim(*run(self._find_lock(name)), "leader", to_bytes(value), timeout,
                                  on_lost)
        return troupe.Lock(functools.partial(_lazy.locks.lead, self._sessions.core, claim, stop))

    def observe(self, name: str) -> Iterator["troupe.Term"]:
        """Yields an election's current term, and each new term or value, until `close`."""
        terms = self._core.observe(name)
        try:
            while True:
                yield run(terms.__anext__())
        except StopAsyncIteration:
            return

    def worker(self, *, labels: Sequence[str] = (), slots: int = 1, jobs: Sequence[str] = (),
               recipe: str | None = None, secrets_dir: str | os.PathLike[str] | None = None,
               name_prefix: str = "", resources: Mapping[str, int] | None = None,
               load: float | Callable[[], float] = 0, processes: bool = False,
               around: Callable[["troupe.Task"], contextlib.AbstractContextManager[object]]
               | None = None, max_tasks_per_child: int | None = None,
               ) -> Callable[[Callable[["troupe.Task"], Any]], "troupe.Worker"]:
        """Returns a decorator that makes a function a worker of the scheduler named `recipe`.

        `jobs` is required, and names the jobs that the function executes. A name may end in `*`.
        Only a worker with a `secrets_dir` takes tasks that have secrets.

        `name_prefix` begins the worker's unique name; by default the host, or a team's name.

        `resources` are the amounts that the worker's tasks share. The scheduler prefers workers
        with a low `load`: a number, or a function that is called every second in another thread.

        With `processes`, the function runs in forked children, which see the program as it was when
        the worker started. They use all cores, and are killed if they outlast their task. A child
        is replaced after `max_tasks_per_child` tasks.

        `around(task)` returns a context manager in which the worker calls the function. It ends
        before the report, and its exception fails the attempt. If Django is loaded, the worker then
        closes the thread's connections.
        """
        component = recipe or components.TASKS
        return lambda function: troupe.Worker(
            self._sessions.core, component, function, slots, labels, jobs, secrets_dir, name_prefix,
            resources, load, processes, around, max_tasks_per_child)

    def job(self, name: str, *, recipe: str | None = None) -> "troupe.Job":
        """Returns the handle of a job of the scheduler `recipe`. It sends no request."""
        return troupe.Job(self._core.job(name, recipe=recipe))

    def queue(self, name: str, *, recipe: str | None = None) -> "troupe.Queue":
        """Returns a work queue of the component `recipe`. The first put creates it."""
        return troupe.Queue(self._core.queue(name, recipe=recipe))

    def topic(self, name: str, *, recipe: str | None = None) -> "troupe.Topic":
        """Returns a topic of the component `recipe`. The first publish creates it."""
        return troupe.Topic(self._sessions, recipe or components.TOPICS, name)

    def group(self, name: str, *, recipe: str | None = None) -> "troupe.Group":
        """Returns a group of the component `recipe`. The first member creates it."""
        return troupe.Group(self._sessions, recipe or components.GROUPS, name)

    @property
    def config(self) -> "troupe.Config":
        """The configuration values. Among several components, `config(recipe=NAME)` selects one."""
        return troupe.Config(self._sessions, components.CONFIG)

    def service(self, name: str, *, recipe: str | None = None) -> "troupe.Service":
        """Returns a service of the component `recipe`. The first registration creates it."""
        return troupe.Service(self._core.service(name, recipe=recipe))

    @property
    def triggers(self) -> "troupe.Triggers":
        """The trigger rules. Among several components, `triggers(recipe=NAME)` selects one."""
        return troupe.Triggers(self._sessions.shared, components.TRIGGERS)

    @property
    def sync(self) -> "troupe.Sync":
        """Barriers, latches, counters and rate limits. `sync(recipe=NAME)` selects a component."""
        return troupe.Sync(self._sessions.shared, components.SYNC)

    def recipe(self, component: str) -> Recipe:
        """Returns the methods of any mounted recipe, by its name in the deployment file."""
        return Recipe(self, component)
