"""Adapts the standard library's state in a worker's child, which has none of its parent's threads
or processes."""

import copy
import functools
import logging
import pickle
import sys
from collections.abc import Callable
from typing import Any

from .._fork import Origin
from .._log import log


def reset_multiprocessing() -> None:
    """Does what `multiprocessing` does in its own children, and disowns the parent's fork server,
    which is the default way to start a process since Python 3.14."""
    modules: dict[str, Any] = sys.modules
    if "multiprocessing.process" in modules:
        modules["multiprocessing.process"]._children = set()
    if "multiprocessing.forkserver" in modules:
        server = modules["multiprocessing.forkserver"]._forkserver
        preloaded = server._preload_modules
        type(server).__init__(server)
        server._preload_modules = preloaded
    if "multiprocessing.util" in modules:
        modules["multiprocessing.util"]._finalizer_registry.clear()
        modules["multiprocessing.util"]._run_after_forkers()


def _queue_handlers() -> dict[int, Any]:
    """Returns the loggers' QueueHandlers by their id, which a fork preserves."""
    if (module := sys.modules.get("logging.handlers")) is None:
        return {}
    loggers = [logging.root, *list(logging.root.manager.loggerDict.values())]
    return {id(handler): handler for logger in loggers
            for handler in getattr(logger, "handlers", ())
            if isinstance(handler, module.QueueHandler)}


def forward_log_records(send: Callable[[tuple[int, bytes]], None]) -> None:
    """Diverts what the QueueHandlers enqueue, because their listeners run only in the worker."""
    def enqueue(handler: Any, record: object) -> None:
        if origin.is_inherited:  # The function has forked.
            type(handler).enqueue(handler, record)
        else:
            send((id(handler), _pickled(record)))

    origin = Origin()
    for handler in _queue_handlers().values():
        handler.enqueue = functools.partial(enqueue, handler)


def _pickled(record: object) -> bytes:
    """An attribute that cannot be pickled, such as Django's `request`, travels as its repr."""
    if isinstance(record, logging.LogRecord):
        record = copy.copy(record)
        vars(record).update({name: _portable(value) for name, value in vars(record).items()})
    return pickle.dumps(record)


def _portable(value: object) -> object:
    if value is None or type(value) in (str, int, float):
        return value
    try:
        return pickle.loads(pickle.dumps(value))
    except Exception:
        return repr(value)


@functools.lru_cache
def _queue_handler(identity: int) -> Any:
    return _queue_handlers()[identity]


def enqueue_log_record(handler: int, record: bytes) -> None:
    """Runs in the worker. As in `logging`, a lost record does not fail the function."""
    try:
        _queue_handler(handler).enqueue(pickle.loads(record))
    except Exception as error:
        log.warning("a child's record for a QueueHandler is lost: %r", error)
