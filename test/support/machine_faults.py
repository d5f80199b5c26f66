"""Wall clocks that step, and disks that are slow, hang or fill up, for an `Ensemble`'s members.

Create these objects before the members start. Each affects only the members' own processes and
file systems.
"""

import contextlib
import errno
import glob
import os
import pathlib
import shutil
import subprocess
import unittest


def fill(path):
    """Grows a file until no page of its file system is free."""
    with open(path, "ab") as file:
        size, chunk = file.tell(), 1 << 30
        while chunk >= 4096:
            try:
                os.posix_fallocate(file.fileno(), size, chunk)
                size += chunk
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
                chunk //= 2


class Clocks:
    """A wall clock for each member, through libfaketime. The monotonic and boot clocks are real."""

    def __init__(self, ensemble):
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if not libraries:
            raise unittest.SkipTest("libfaketime is not installed")
        self._files = {number: pathlib.Path(ensemble.folder, f"clock-{number}")
                       for number in ensemble.members}
        for number, file in self._files.items():
            self.set(0, number)
            ensemble.environment[number] = {
                "LD_PRELOAD": libraries[0], "FAKETIME_TIMESTAMP_FILE": str(file),
                "FAKETIME_NO_CACHE": "1", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                "FAKETIME_FORCE_MONOTONIC_FIX": "0", "NO_FAKE_STAT": "1"}

    def set(self, offset_s, *members):
        """Puts the members' clocks `offset_s` ahead of the true time."""
        for number in members:
            staged = self._files[number].with_suffix(".new")
            staged.write_text(f"{offset_s:+d}\n")
            staged.replace(self._files[number])


class Suspends:
    """Lets minutes pass on a member's boot clock and wall clock, but not on its monotonic clock."""

    def __init__(self, ensemble):
        if not shutil.which("cc"):
            raise unittest.SkipTest("the C compiler `cc` is not installed")
        source = pathlib.Path(__file__).parents[1] / "clients/shell/suspended_clock.c"
        library = os.path.join(ensemble.folder, "suspended_clock.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
        self._files = {number: pathlib.Path(ensemble.folder, f"suspended-{number}")
                       for number in ensemble.members}
        asan = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        for number, file in self._files.items():
            ensemble.environment[number] = {"LD_PRELOAD": library, "ASAN_OPTIONS": asan,
                                            "SUSPENDED_MINUTES": str(file)}

    def add_minute(self, member):
        with open(self._files[member], "ab") as file:
            file.write(b".")


class Syncs:
    """Delays or blocks the members' disk operations, through failing_disk.c."""

    def __init__(self, ensemble, delay_ms=0):
        if not shutil.which("cc"):
            raise unittest.SkipTest("the C compiler `cc` is not installed")
        self._slow = ensemble.add_slow_disks(delay_ms)
        self._hung = {number: mark.with_name(f"hung-{number}")
                      for number, mark in self._slow.items()}
        for number, mark in self._hung.items():
            ensemble.environment[number]["HUNG_WHILE"] = str(mark)

    def delayed(self, member):
        return self._marked(self._slow[member])

    def hung(self, member):
        return self._marked(self._hung[member])

    @staticmethod
    @contextlib.contextmanager
    def _marked(mark):
        mark.touch()
        try:
            yield
        finally:
            mark.unlink()


class Volumes:
    """A tmpfs for each member's data. Call `isolation.enter_mount_namespace` first."""

    def __init__(self, case, ensemble, size_bytes):
        self._ballast = {}
        for number, member in ensemble.members.items():
            member.data_dir.mkdir(parents=True)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_bytes},mode=700", "none",
                            member.data_dir], check=True)
            case.addCleanup(subprocess.run, ["umount", "-l", member.data_dir], check=True)
            self._ballast[number] = member.data_dir / "ballast"

    def fill(self, *members):
        for number in members:
            fill(self._ballast[number])

    def free(self, *members):
        for number in members:
            self._ballast[number].unlink()
