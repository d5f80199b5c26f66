"""Runs a command in a private mount namespace in which some files below /usr do not exist."""

import os
import stat
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Sequence
from pathlib import Path

from support.isolation import UNSHARE


def files_of(*patterns: str) -> list[Path]:
    """The files of the installed Debian packages whose names match."""
    try:
        listing = subprocess.check_output(["dpkg-query", "-W", "-f=${db-fsys:Files}", *patterns],
                                          text=True)
    except (FileNotFoundError, subprocess.CalledProcessError) as error:
        raise unittest.SkipTest(f"one of {', '.join(patterns)} is not installed") from error
    paths = {Path(line.strip()) for line in listing.splitlines()}
    return [path for path in paths if path.is_relative_to("/usr") and path.is_file()]


def run(*command: str | Path, hidden: Sequence[Path] = (), status: int = 0) -> str:
    """Runs `command` in an empty folder, and returns its output with single spaces."""
    if hidden:
        command = (*UNSHARE, "--mount", sys.executable, __file__, *command)
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run(command, cwd=folder, input="\n".join(map(str, hidden)), text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    if hidden and done.stdout.startswith(("unshare: ", "mount: ")):
        raise unittest.SkipTest(f"cannot hide files here: {done.stdout.splitlines()[0]}")
    if done.returncode != status:
        raise AssertionError(f"{command} exited with {done.returncode}:\n{done.stdout}")
    return " ".join(done.stdout.split())


def _hide(paths: Sequence[Path]) -> None:
    layer = Path("layer").resolve()
    layer.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", layer], check=True)
    for path in paths:
        # In an overlay, the character device 0:0 hides the file of the layer below.
        whiteout = layer / path.relative_to("/usr")
        whiteout.parent.mkdir(parents=True, exist_ok=True)
        os.mknod(whiteout, stat.S_IFCHR)
    subprocess.run(["mount", "-t", "overlay", "overlay", "-o", f"lowerdir={layer}:/usr", "/usr"],
                   check=True)
    assert not any(path.exists() for path in paths)


if __name__ == "__main__":
    _hide([Path(line) for line in sys.stdin.read().splitlines()])
    os.execvp(sys.argv[1], sys.argv[1:])
