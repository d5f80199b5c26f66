"""A copy of a subtree in memory, which a watch keeps current."""

import threading
from collections.abc import Callable

from .._errors import Closed, Error, NoAuth, NoNode, Stopped
from .._fork import Origin, PerProcess
from .._log import log
from .._values import Event, stat_from, znode_target
from .runner import Runner
from .session import Sessions
from .subtree import MirroredZnode, Update, Znodes, commit, stage
from .transport import Request, Response, Transport
from .watch import Watch

OnChange = Callable[[list[Event]], object]


class Mirror:
    """Always shows a state that the subtree has had. During an outage, it keeps the last one."""

    def __init__(self, transport: Transport, sessions: Sessions, path: str,
                 on_change: OnChange | None) -> None:
        self.path = path
        self._transport = transport
        self._sessions = sessions
        self._on_change = on_change
        self._origin = Origin()
        self._mutex = PerProcess(threading.Lock)
        self._znodes: Znodes = {}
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
        with self._mutex():
            self._check()
            return self._znodes.get(path)

    def snapshot(self) -> dict[str, MirroredZnode]:
        """Returns all znodes by path, as they were after one transaction. Raises as `get` does."""
        with self._mutex():
            self._check()
            return dict(self._znodes)

    def close(self) -> None:
        """Ends the updates. It does not wait for a running `on_change`."""
        self._transport.connections.cancel(self._closed)
        if (watch := self._watch) is not None:
            watch._interrupt()

    def _check(self) -> None:
        if self._origin.is_inherited:
            raise Closed(f"{self._runner.subject} belongs to the parent process; a forked child "
                         "must start its own")
        if self._failure is not None:
            raise self._failure
        if self._closed.is_set() or self._sessions.closed.is_set():
            raise Closed(f"{self._runner.subject} is closed")

    async def _start(self) -> "Mirror":
        try:
            events = self._publish(await self._read())
        except BaseException:
            self._drop_watch()
            raise
        self._transport.port.spawn(self._follow(events), "troupe-mirror")
        return self

    async def _follow(self, events: list[Event]) -> None:
        try:
            while not self._closed.is_set():
                if events:
                    await self._notify(events)
                update = await self._next_update(self._znodes, is_exact=True)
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

    async def _notify(self, events: list[Event]) -> None:
        try:
            if self._on_change is not None:
                await self._transport.port.complete(self._on_change(events))
        except Exception:
            log.exception("on_change of %s has failed", self._runner.subject)

    def _publish(self, update: Update) -> list[Event]:
        with self._mutex():
            return commit(self._znodes, update, self._position())

    def _position(self) -> int:
        assert self._watch is not None and self._watch._after is not None
        return self._watch._after

    async def _next_update(self, znodes: Znodes, *, is_exact: bool) -> Update | None:
        """Waits for a transaction. Returns None if the subtree must be read again."""
        assert self._watch is not None
        try:
            return stage(znodes, self.path, await self._watch._next_transaction(),
                         is_exact=is_exact)
        except Error as error:
            if error.code != "overrun":
                raise
            return None

    async def _read(self) -> Update:
        """Returns the update that leads to the subtree's state at the watch's position."""
        while True:
            await self._open_watch(None)
            znodes, vanished = await self._walk()
            try:
                newest = await self._newest_change(znodes, vanished)
                if newest is not None and await self._catch_up(znodes, newest):
                    return {**dict.fromkeys(self._znodes), **znodes}
            except Error as error:
                if error.code != "overrun":
                    raise

    async def _walk(self) -> tuple[Znodes, set[str]]:
        """Reads one znode after another. Also returns those that were deleted meanwhile."""
        znodes: Znodes = {}
        vanished, unread = set(), [self.path]
        while unread:
            path = unread.pop()
            try:
                # The stat comes last, so that it reveals any change of the data or the children.
                data, names, has_more = (await self._get(path)).body, list[str](), True
                while has_more:
                    after = names[-1] if names else None
                    page = (await self._get(path, children=True, after=after)).json()
                    names += page["children"]
                    has_more = page["more"]
            except NoNode:
                vanished.add(path)
            except NoAuth:
                if path == self.path:
                    raise
            else:
                znodes[path] = MirroredZnode(data, stat_from(page["stat"]))
                unread += (f"{path.rstrip('/')}/{name}" for name in names)
        return znodes, vanished - {self.path}

    async def _newest_change(self, znodes: Znodes, vanished: set[str]) -> int | None:
        """Returns a zxid that covers all that a walk has seen, or None if it must start again."""
        stats = [znode.stat for znode in znodes.values()]
        while vanished:  # The stream may hide a deletion, but the parent's pzxid covers it.
            if self.path in vanished:
                return None
            parents, vanished = {path.rpartition("/")[0] or "/" for path in vanished}, set()
            for parent in parents:
                try:
                    stats.append(stat_from((await self._get(parent, stat=True)).json()))
                except NoNode:
                    vanished.add(parent)
                except NoAuth:
                    return None
        return max((max(stat.mzxid, stat.pzxid) for stat in stats), default=0)

    async def _catch_up(self, znodes: Znodes, newest: int) -> bool:
        """Replays the changes since the start of a walk, up to the newest one that it has seen."""
        if self._position() < newest:
            await self._open_watch(self._position())  # The old stream may hold stale keepalives.
        # A hidden znode's change never arrives. A silent stream has sent all the others.
        while self._position() < newest and self._watch is not None and not self._watch._is_silent:
            if (update := await self._next_update(znodes, is_exact=False)) is None:
                return False
            commit(znodes, update, 0)
        return True

    async def _get(self, path: str, **query: str | int | None) -> Response:
        return await self._transport.send(
            Request("GET", znode_target("tree", path, **query), is_write=False), self._closed)

    async def _open_watch(self, after: int | None) -> None:
        # The server keeps a subtree's changes while it has a watch, so the old one ends last.
        watch = await Watch(self._transport, self._sessions, self.path, True, after)._start()
        self._drop_watch()
        self._watch = watch
        self._check()

    def _drop_watch(self) -> None:
        if self._watch is not None:
            self._watch.close()
