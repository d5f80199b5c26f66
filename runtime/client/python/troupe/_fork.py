"""Separates the state of a forked child from the copies that it has inherited.

A child has none of its parent's threads, so an inherited mutex may stay locked for ever. It shares
its parent's sockets, so it must neither read, write nor shut down an inherited connection.
"""

import contextlib
import itertools
import os
import threading
import weakref
from collections.abc import Callable
from typing import Generic, Protocol, TypeVar

Value = TypeVar("Value")


class Inheritable(Protocol):
    def _forget_parent(self) -> None:
        """Runs in a child, before the package uses anything inherited. It must not block."""


class _Process:
    """The process has one instance, `_process`."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._generation = 0  # The number of forks between the import and this process.
        self._entered_pid = self._pid  # Differs from `_pid` while `enter_child` runs.
        self._mutexes: dict[int, threading.RLock] = {}  # By process id.
        self._numbers = itertools.count()
        self._objects: weakref.WeakValueDictionary[int, Inheritable] = weakref.WeakValueDictionary()

    def add(self, inheritable: Inheritable) -> None:
        self.generation()  # An object that a child has made is not inherited.
        self._objects[next(self._numbers)] = inheritable

    def generation(self) -> int:
        # A server that forks in C, such as uWSGI, may not run Python's fork handlers.
        if self._pid != (pid := os.getpid()):
            with self._mutexes.setdefault(pid, threading.RLock()):
                if self._entered_pid != pid:
                    self.enter_child()
        return self._generation

    def enter_child(self) -> None:
        self._entered_pid = os.getpid()
        self._generation += 1
        for reference in self._objects.valuerefs():
            if (inheritable := reference()) is not None:
                inheritable._forget_parent()
        self._pid = self._entered_pid


_process = _Process()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_process.enter_child)


def reset_in_children(inheritable: Inheritable) -> None:
    """Makes each forked child call `_forget_parent` on its copy of the object."""
    _process.add(inheritable)


class Origin:
    """Remembers the process that has made an object."""

    def __init__(self) -> None:
        self._generation = _process.generation()

    @property
    def is_inherited(self) -> bool:
        return self._generation != _process.generation()


class PerProcess(Generic[Value]):
    """Calling it returns this process's value, such as a mutex. A child gets a new one."""

    def __init__(self, make: Callable[[], Value]) -> None:
        self._make = make
        self._values: dict[int, Value] = {}  # By generation.

    def __call__(self) -> Value:
        if (generation := _process.generation()) in self._values:
            return self._values[generation]
        return self._values.setdefault(generation, self._make())


def detach_socket(descriptor: int) -> None:
    """Drops a child's share of a socket, so that the parent's `close` still reaches the server.

    The descriptor stays taken, because the inherited socket object closes it later.
    """
    # Without a free descriptor, the child keeps a share that it never uses.
    with contextlib.suppress(OSError), open(os.devnull, "r+b", buffering=0) as null:
        os.dup2(null.fileno(), descriptor, inheritable=False)
