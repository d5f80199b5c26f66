"""Gives the calling process a private network or private mounts, and ends its descendants."""

import contextlib
import ctypes
import fcntl
import os
import signal
import socket
import struct
import subprocess
from pathlib import Path

CLONE_NEWNS = 0x00020000
CLONE_NEWUSER = 0x10000000
CLONE_NEWNET = 0x40000000
PR_SET_CHILD_SUBREAPER = 36
SIOCSIFFLAGS = 0x8914
IFF_UP = 1

# The command for new namespaces. Root needs no user namespace, and cannot make one in a chroot.
UNSHARE = ("unshare",) if os.getuid() == 0 else ("unshare", "--map-root-user")
_libc = ctypes.CDLL(None, use_errno=True)


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def _unshare(namespace: int) -> None:
    if _libc.unshare(namespace) != 0:
        uid, gid = os.getuid(), os.getgid()
        _check(_libc.unshare(CLONE_NEWUSER | namespace))
        Path("/proc/self/setgroups").write_text("deny")
        Path("/proc/self/uid_map").write_text(f"{uid} {uid} 1")
        Path("/proc/self/gid_map").write_text(f"{gid} {gid} 1")


def enter_mount_namespace() -> None:
    """Hides this process's later mounts from the machine. Raises OSError if it cannot."""
    _unshare(CLONE_NEWNS)
    if subprocess.run(["mount", "--make-rprivate", "/"], check=False).returncode != 0:
        raise OSError("mount --make-rprivate / failed")


def enter_network_namespace() -> None:
    """Moves this process to a network that has only loopback. Raises OSError if it cannot."""
    _unshare(CLONE_NEWNET)
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def adopt_orphans() -> None:
    """Makes every orphaned descendant a child of this process, so that `end_descendants` has it."""
    _check(_libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0))


def _children() -> list[int]:
    children = []
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):  # The process has ended since the listing.
            if int(stat.read_bytes().rpartition(b")")[2].split()[1]) == os.getpid():
                children.append(int(stat.parent.name))
    return children


def end_descendants() -> None:
    """Kills one generation at a time. The id of an unreaped child cannot have been reused."""
    while children := _children():
        for pid in children:
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)
