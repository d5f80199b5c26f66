"""Imports the code of a feature at its first use, so that a short script starts quickly.

Sessions, the tree, the errors and `close` need nothing from here. They therefore import nothing in
a signal handler or while the interpreter exits. No module may read a lazy name while it is being
imported, because its thread would wait for `_mutex` while it holds the module's own lock.
"""

import importlib
import os
import threading
from types import ModuleType
from typing import TYPE_CHECKING

from ._fork import PerProcess

#: The modules that this module offers as attributes. All but `ssl` are in `_core`.
__all__ = ["jobs", "locks", "queues", "registrations", "scheduler", "services", "ssl", "terms",
           "watch"]

# A fork waits for this mutex. A child that inherited a half-imported module would wait for ever for
# the parent's thread. The mutex is re-entrant for signal handlers.
_mutex = PerProcess(threading.RLock)
if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=lambda: _mutex().acquire(),
                        after_in_parent=lambda: _mutex().release())


def load(module: str) -> ModuleType:
    """Imports a module. A name with a leading dot is relative to this package."""
    with _mutex():
        return importlib.import_module(module, __package__)


if TYPE_CHECKING:
    import ssl

    from ._core import jobs, locks, queues, registrations, scheduler, services, terms, watch
else:
    def __getattr__(name: str) -> ModuleType:
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        module = globals()[name] = load(name if name == "ssl" else f"._core.{name}")
        return module
