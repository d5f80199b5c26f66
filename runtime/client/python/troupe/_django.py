"""Manages Django's connections around a handler, as Django does around a request.

Nothing here imports Django: it uses only the modules that the application has loaded.
"""

import concurrent.futures
import contextlib
import sys
from collections.abc import Iterator
from typing import Any

from ._core.port import Port
from ._fork import Origin
from ._log import log

_inherited: list[object] = []  # Finalising a parent's connection could roll its transaction back.


def _handler() -> Any:
    """Returns `django.db.connections`, or None if the program does not use it."""
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    if settings is None or not settings.configured:
        return None
    return getattr(sys.modules.get("django.db"), "connections", None)


def is_atomic(function: object) -> bool:
    module = sys.modules.get("django.db.transaction")
    return module is not None and function is module.atomic


def _databases() -> Iterator[tuple[str, Any]]:
    """Yields the aliases and connection objects that this thread has used."""
    if (handler := _handler()) is not None:
        for alias in handler:
            # `all(initialized_only=True)` needs Django 4.1.
            if (database := getattr(handler._connections, alias, None)) is not None:
                yield alias, database


@contextlib.contextmanager
def closing_connections() -> Iterator[None]:
    """Closes this thread's connections after the block. Its outcome counts even if that fails."""
    origin = Origin()
    try:
        yield
    finally:
        if not origin.is_inherited and _handler() is not None:  # The block may have forked.
            _close_connections()


def _close_connections() -> None:
    for alias, database in _databases():
        with _logging_errors(f"database {alias}"):
            database.close()
        if database.in_atomic_block:  # Django would refuse all later queries of this thread.
            del _handler()[alias]
    if cache := sys.modules.get("django.core.cache"):
        with _logging_errors("caches"):
            cache.close_caches()


@contextlib.contextmanager
def _logging_errors(subject: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        log.warning("cannot close the connection to Django's %s: %s", subject, error)


def drop_broken_connections() -> None:
    """Closes this thread's broken connections, which Django would otherwise use for ever."""
    for alias, database in _databases():
        with _logging_errors(f"database {alias}"):
            if database.errors_occurred and database.connection:
                if database.is_usable():
                    database.errors_occurred = False
                else:
                    database.close()


@contextlib.contextmanager
def dropping_broken_connections(port: Port) -> Iterator[None]:
    """Surrounds a handler that shares its connections, so a working connection stays open.

    The handler may catch the database's error, so a return needs the check too. The tasks of an
    event loop share one other thread for their queries.
    """
    def check() -> None:
        if origin.is_inherited or _handler() is None:  # The block may have forked.
            return
        if port.has_event_loop:
            drop = sys.modules["asgiref.sync"].sync_to_async(drop_broken_connections)
            port.spawn(drop(), "troupe-django")
        else:
            drop_broken_connections()

    origin = Origin()
    try:
        yield
    except Exception:  # After a cancellation, the event loop may be ending.
        check()
        raise
    check()


def forget_inherited_connections() -> None:
    """Makes a forked child open its own connections and pools. It closes none of its parent's."""
    if (handler := _handler()) is None:
        return
    for alias, database in _databases():
        if not (database.vendor == "sqlite" and database.is_in_memory_db()):
            _inherited.append(database)
            del handler[alias]
    base = sys.modules.get("django.db.backends.base.base")
    kinds = [base.BaseDatabaseWrapper] if base else []
    for kind in kinds:
        kinds += kind.__subclasses__()
        if pools := vars(kind).get("_connection_pools"):  # Django 5.1 and later.
            _inherited.extend(pools.values())
            pools.clear()
    if bridge := sys.modules.get("asgiref.sync"):  # The thread of its queries is gone.
        _inherited.append(bridge.SyncToAsync.single_thread_executor)
        bridge.SyncToAsync.single_thread_executor = concurrent.futures.ThreadPoolExecutor(1)
