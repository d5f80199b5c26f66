"""Starts and ends the processes of a worker that has `processes=True`.

    worker ── fork server ── keeper ── child ── the function's subprocesses

The worker forks once, when it starts. The fork server has one thread and never changes, so a child
that starts days later has the same code as the first one, and inherits no new mutex or connection.

Each child has a keeper, which runs none of the application's code. When the child ends, or the
worker closes the control socket or dies, the keeper kills the child and all its descendants. It
then writes the child's exit status, or the reason why there is no child, to that socket.
"""

import contextlib
import ctypes
import functools
import gc
import io
import os
import pathlib
import selectors
import signal
import socket
import stat
import sys
import threading
import traceback
import warnings
from collections.abc import Callable
from typing import Any

from .._fork import detach_socket, reset_in_children
from .port import Port

END_WAIT_S = 5
_PR_SET_PDEATHSIG, _PR_SET_CHILD_SUBREAPER = 1, 36

#: The life of a child. It gets its end of the channel to the worker.
ChildMain = Callable[[socket.socket], None]


class PrivateSocket(socket.socket):
    """One end of a pair. No forked process shares it, so the other end notices its owner's end."""

    def __init__(self, end: socket.socket) -> None:
        super().__init__(end.family, end.type, fileno=end.detach())
        self.setblocking(True)
        reset_in_children(self)

    def _forget_parent(self) -> None:
        if self.fileno() >= 0:
            detach_socket(self.fileno())

    def end_output(self) -> None:
        with contextlib.suppress(OSError):  # The other end is gone already.
            self.shutdown(socket.SHUT_WR)


def _pair() -> tuple[PrivateSocket, socket.socket]:
    own, other = socket.socketpair()
    return PrivateSocket(own), other


class ForkServer:
    """The worker's handle of its fork server."""

    def __init__(self, main: ChildMain) -> None:
        # A child must not load a library: another thread may have held the loader's mutex.
        prctl = getattr(ctypes.CDLL(None), "prctl", None)
        self._requests, other = _pair()
        flush_output()
        with other, warnings.catch_warnings():
            warnings.filterwarnings("ignore", ".*multi-threaded.*fork", DeprecationWarning)
            self._pid = _fork(lambda: _Server(main, prctl).serve(other))

    def start_child(self) -> tuple[PrivateSocket, PrivateSocket]:
        """Returns the child's channel and its keeper's control socket. Raises OSError."""
        with contextlib.ExitStack() as own_ends, contextlib.ExitStack() as other_ends:
            pairs = []
            for _ in range(2):
                own, other = _pair()
                pairs.append((own_ends.enter_context(own), other_ends.enter_context(other)))
            socket.send_fds(self._requests, [b"c"], [other.fileno() for _, other in pairs])
            own_ends.pop_all()
        return pairs[0][0], pairs[1][0]

    async def close(self, port: Port) -> None:
        """Waits for the server, which exits after its last keeper."""
        with self._requests:
            self._requests.end_output()
            if await port.readable(self._requests, END_WAIT_S):
                with contextlib.suppress(ChildProcessError):  # The application has reaped it.
                    os.waitpid(self._pid, 0)


def flush_output() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):  # It is None, or closed.
            stream.flush()


def _fork(main: Callable[[], None]) -> int:
    """The new process never returns into the program, so it runs no `finally` and no `atexit`.

    It begins with all signals blocked, so that none reaches a handler of the program.
    """
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
    try:
        if pid := os.fork():
            return pid
        code = 1
        try:
            main()
            code = 0
        except SystemExit as end:  # From a process that the function has forked.
            code = end.code if isinstance(end.code, int) else int(end.code is not None)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(code)
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _ignore(*_: object) -> None:
    """Unlike SIG_IGN, this handler is not inherited by the programs that a function starts."""


class _Server:
    """Runs in the fork server, and then in the keepers and the children."""

    def __init__(self, main: ChildMain, prctl: Any) -> None:
        self._main = main
        self._prctl = prctl

    def serve(self, requests: socket.socket) -> None:
        """All signals stay blocked here and in the keepers, so only the worker stops them."""
        os.setsid()  # Ctrl-C, and a SIGKILL of the worker's group, reach only the worker.
        signal.set_wakeup_fd(-1)  # It belongs to the worker's event loop.
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # The kernel reaps the keepers.
        _renew_output_buffers()
        _disconnect_sockets()
        gc.freeze()  # No collection copies the shared pages, or finalises the worker's objects.
        requests = PrivateSocket(requests)
        while descriptors := socket.recv_fds(requests, 1, 2)[1]:
            with socket.socket(fileno=descriptors[0]) as channel, \
                    socket.socket(fileno=descriptors[1]) as control:
                try:
                    _fork(functools.partial(self._keep, channel, control))
                except OSError as error:
                    _send_status(control, error)
        with contextlib.suppress(ChildProcessError):
            os.wait()  # It fails when the last keeper has ended.

    def _keep(self, channel: socket.socket, control: socket.socket) -> None:
        self._set_option(_PR_SET_CHILD_SUBREAPER, 1)
        signal.signal(signal.SIGCHLD, _ignore)
        control = PrivateSocket(control)
        try:
            with channel:
                child = _fork(functools.partial(self._become_child, channel, os.getpid()))
        except OSError as error:
            return _send_status(control, error)
        with contextlib.suppress(OSError):  # The child does the same, and may have ended.
            os.setpgid(child, child)
        status = _await_end(child, control)
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(child, signal.SIGKILL)
        if status is None:
            os.kill(child, signal.SIGKILL)  # It may have left its group.
            status = os.waitpid(child, 0)[1]
        _kill_orphans()
        _send_status(control, os.waitstatus_to_exitcode(status))

    def _become_child(self, channel: socket.socket, keeper: int) -> None:
        os.setpgid(0, 0)
        self._set_option(_PR_SET_PDEATHSIG, signal.SIGKILL)
        if os.getppid() != keeper:
            return
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)
        _ignore_stop_signals()
        signal.pthread_sigmask(signal.SIG_SETMASK, ())
        channel.set_inheritable(False)
        self._main(channel)

    def _set_option(self, option: int, value: int) -> None:
        if self._prctl is not None:  # Only Linux has these options.
            self._prctl(option, *map(ctypes.c_ulong, (value, 0, 0, 0)))


def _send_status(control: socket.socket, status: int | OSError) -> None:
    with contextlib.suppress(OSError):  # The worker is gone.
        control.sendall(str(status).encode())


def _await_end(child: int, control: socket.socket) -> int | None:
    """Returns the child's status, or None if the worker wants its end. Reaps orphans meanwhile."""
    woken, wake = socket.socketpair()
    with woken, wake, selectors.DefaultSelector() as selector:
        wake.setblocking(False)
        signal.set_wakeup_fd(wake.fileno(), warn_on_full_buffer=False)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGCHLD])
        for link in (woken, control):
            selector.register(link, selectors.EVENT_READ)
        try:
            while True:
                pid, status = os.waitpid(-1, os.WNOHANG)
                if pid == child:
                    return status
                if pid == 0:
                    if any(key.fileobj is control for key, _ in selector.select()):
                        return None
                    woken.recv(4096)
        finally:
            signal.set_wakeup_fd(-1)


def _ignore_stop_signals() -> None:
    """A service manager signals all processes of the worker, which then drains.

    A process that a function forks gets the default handlers, because `multiprocessing` needs
    SIGTERM. The signals stay blocked during that fork, so that an early one is not ignored.
    """
    defaults: dict[int, Any] = {signal.SIGTERM: signal.SIG_DFL,
                                signal.SIGINT: signal.default_int_handler}
    forking = threading.local()

    def block() -> None:
        forking.mask = signal.pthread_sigmask(signal.SIG_BLOCK, defaults)

    def unblock() -> None:
        signal.pthread_sigmask(signal.SIG_SETMASK, forking.mask)

    def restore_defaults() -> None:
        for number, default in defaults.items():
            if signal.getsignal(number) is _ignore:
                signal.signal(number, default)
        unblock()

    for number in defaults:
        signal.signal(number, _ignore)
    os.register_at_fork(before=block, after_in_parent=unblock, after_in_child=restore_defaults)


def _kill_orphans() -> None:
    """On Linux, a keeper adopts the descendants that have left the child's process group."""
    while orphans := [pid for pid in _own_children() if _kill(pid)]:
        for pid in orphans:
            os.waitpid(pid, 0)


def _kill(pid: int) -> bool:
    try:
        os.kill(pid, signal.SIGKILL)
    except PermissionError:  # For example, `sudo` has started it.
        return False
    return True


def _own_children() -> list[int]:
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        return []
    children = []
    for status in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):  # The process has just ended.
            if int(status.read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                children.append(int(status.parent.name))
    return children


def _renew_output_buffers() -> None:
    """Another thread of the worker may have held a buffer's mutex during the fork."""
    for stream in (sys.__stdout__, sys.__stderr__):
        buffer = getattr(stream, "buffer", None)
        if isinstance(buffer, io.BufferedWriter) and not buffer.closed:
            io.BufferedWriter.__init__(buffer, buffer.raw)


def _disconnect_sockets() -> None:
    """Makes the program's connections and listeners look as if their peer had closed them.

    Children that shared a connection, such as one to a database, would read each other's replies.
    Socket pairs, datagram sockets and the standard streams stay.
    """
    timeout = socket.getdefaulttimeout()
    socket.setdefaulttimeout(None)  # Otherwise, opening a descriptor would change its shared mode.
    closed, peer = socket.socketpair()
    peer.close()
    with closed, contextlib.suppress(FileNotFoundError):
        for descriptor in map(int, os.listdir("/dev/fd")):
            with contextlib.suppress(OSError):  # It was the descriptor of the listing.
                if descriptor > 2 and _is_named_stream(descriptor):
                    os.dup2(closed.fileno(), descriptor, inheritable=False)
    socket.setdefaulttimeout(timeout)


def _is_named_stream(descriptor: int) -> bool:
    if not stat.S_ISSOCK(os.fstat(descriptor).st_mode):
        return False
    link = socket.socket(fileno=descriptor)
    try:
        return link.type == socket.SOCK_STREAM and bool(link.getsockname() or link.getpeername())
    finally:
        link.detach()
