"""A copy of a subtree in memory, which a watch keeps current."""

import threading
import time
from collections.abc import Callable

from .. import _django
from .._errors import Closed, Error, NoAuth, Stopped, Unavailable
from .._fork import Origin, PerProcess
from .._log import log
from .._values import Event
from .runner import Runner
from .session import Sessions
from .subtree import MirroredZnode, Update, Znodes, commit, stage
from .transport import Transport
from .watch import Watch

OnChange = Callable[[list[Event]], object]


class Mirror:
    """Always shows a state that the subtree has had. During an outage, it keeps the last one.

    In a forked child, the first use of a blocking client's mirror starts its updates again.
    """

    def __init__(self, transport: Transport, sessions: Sessions, path: str,
                 on_change: OnChange | None) -> None:
        self.path = path
        self._transport = transport
        self._sessions = sessions
        self._on_change = on_change
        self._origin = Origin()
        self._mutex = PerProcess(threading.Lock)
        self._znodes: Znodes = {}
        self._is_partial = False  # A fork can interrupt a change of `_znodes`.
        # In a child: the end of its first read, and the time until which its callers wait for that.
        self._catching_up: tuple[threading.Event, float] | None = None
        self._watch: Watch | None = None
        self._failure: Error | None = None  # The error that has ended the updates.
        self._closed = transport.port.event()
        self._runner = Runner(sessions, f"the mirror of {path}", self._closed.is_set, drains=False)

    def __enter__(self) -> "Mirror":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self) -> "Mirror":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def get(self, path: str) -> MirroredZnode | None:
        """Returns a znode by its whole path, or None. Raises the error that ended the updates."""
        self._catch_up()
        with self._mutex():
            self._check_copy()
            return self._znodes.get(path)

    def snapshot(self) -> dict[str, MirroredZnode]:
        """Returns all znodes by path, as they were after one transaction. Raises as `get` does."""
        self._catch_up()
        with self._mutex():
            self._check_copy()
            return dict(self._znodes)

    @property
    def stale(self) -> bool:
        """Whether the copy gets no updates: during an outage or a new read, and after its end."""
        self._catch_up()
        watch = self._watch
        with self._mutex():
            return (watch is None or not watch._is_mirrored or self._origin.is_inherited
                    or self._closed.is_set() or self._sessions.closed.is_set())

    def close(self) -> None:
        """Ends the updates. It does not wait for a running `on_change`."""
        self._transport.connections.cancel(self._closed)
        if (watch := self._watch) is not None:
            watch._interrupt()

    def _catch_up(self) -> None:
        """A child's copy is as old as the fork. Only a blocking caller can wait for a new one."""
        if self._origin.is_inherited and isinstance(self._closed, threading.Event):
            with self._mutex():
                if self._origin.is_inherited:
                    self._drop_watch()
                    self._watch = None
                    self._catching_up = (threading.Event(),
                                         time.monotonic() + self._transport.timeout)
                    self._origin = Origin()
                    self._transport.port.spawn(self._follow([], self._catching_up[0]),
                                               "troupe-mirror")
        if (catching_up := self._catching_up) is not None:
            catching_up[0].wait(max(catching_up[1] - time.monotonic(), 0))
            self._catching_up = None

    def _check_copy(self) -> None:
        self._check()
        if self._is_partial:
            raise Unavailable(f"{self._runner.subject} has no copy in this process yet")

    def _check(self) -> None:
        if self._failure is not None:
            raise self._failure
        if self._closed.is_set() or self._sessions.closed.is_set():
            raise Closed(f"{self._runner.subject} is closed")
        if self._origin.is_inherited:
            raise Closed(f"{self._runner.subject} belongs to the parent process; open it after the "
                         "fork, such as in the application's startup hook, or without --preload")

    async def _start(self) -> "Mirror":
        try:
            events = self._publish(await self._read())
        except BaseException:
            self._drop_watch()
            raise
        self._transport.port.spawn(self._follow(events), "troupe-mirror")
        return self

    async def _follow(self, events: list[Event], first_read: threading.Event | None = None) -> None:
        """With `first_read`, it begins with a read, and then sets that event."""
        try:
            if first_read is not None:
                events = self._publish(await self._runner.retry(self._read))
                first_read.set()
            while not self._closed.is_set():
                if events:
                    await self._notify(events)
                update = await self._next_update()
                if update is None:
                    log.info("%s reads the subtree again", self._runner.subject)
                    update = await self._runner.retry(self._read)
                events = self._publish(update)
        except (Closed, Stopped):
            pass
        except Error as error:
            self._failure = error
            log.error("%s has ended, and its reads now fail: %s", self._runner.subject, error)
        finally:
            self._closed.set()
            self._drop_watch()
            if first_read is not None:
                first_read.set()

    async def _notify(self, events: list[Event]) -> None:
        try:
            if self._on_change is not None:
                with _django.dropping_broken_connections(self._transport.port):
                    await self._transport.port.complete(self._on_change(events))
        except Exception:
            log.exception("on_change of %s has failed", self._runner.subject)

    def _publish(self, update: Update) -> list[Event]:
        assert self._watch is not None
        with self._mutex():
            self._watch._is_mirrored = True
            self._is_partial = True
            events = commit(self._znodes, update, self._position())
            self._is_partial = False
            return events

    def _position(self) -> int:
        assert self._watch is not None and self._watch._after is not None
        return self._watch._after

    async def _next_update(self) -> Update | None:
        """Waits for a transaction. Returns None if the subtree must be read again."""
        assert self._watch is not None
        try:
            return stage(self._znodes, self.path, await self._watch._next_transaction())
        except Error as error:
            if error.code != "overrun":
                raise
            return None

    async def _read(self) -> Update:
        """Starts a new watch, and returns the update that leads to its contents."""
        self._drop_watch()
        self._watch = watch = Watch(self._transport, self._sessions, self.path, True, None,
                                    contents=True)
        self._check()
        await watch._start()
        update: Update = dict.fromkeys(self._znodes)
        for event in watch._take_events():
            if event.stat is not None:
                update[event.path] = MirroredZnode(event.data, event.stat)
            elif event.path == self.path:
                raise NoAuth(f"no_auth: the ACL of {self.path} does not let this client read it")
        return update

    def _drop_watch(self) -> None:
        if self._watch is not None:
            self._watch.close()
