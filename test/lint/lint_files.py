"""Finds the files to lint: every source file that is not part of release 0.1.0."""

import os
import re
import subprocess
import tempfile
from collections.abc import Callable
from pathlib import Path, PurePosixPath

RELEASED_LIST = "test/lint/released_files.txt"
LIST_HEADER = """\
# The current paths of the source files of release 0.1.0, which the linters do not check.
# After moving or deleting one of them, run: test/lint/lint.py . --update
"""

LANGUAGES = {".cpp": "c++", ".hpp": "c++", ".h": "c++", ".py": "python", ".sh": "shell",
             ".ts": "typescript", ".go": "go", ".java": "java"}
SHELL_SHEBANG = re.compile(rb"#!.*\b(ba|da)?sh\b")
IGNORED_FOLDERS = {"build", "data", "test/frozen", "runtime/client/node/dist",
                   "runtime/client/node/node_modules"}
TEST_SUPPORT_FOLDERS = {"kubernetes", "libraries", "literal", "permissions", "support", "steps"}

# Runs a command in a folder and returns its findings.
Runner = Callable[[Path, list[str]], str]


class LintError(Exception):
    """The linters cannot run. The message says what to do."""


def language(root: Path, path: str) -> str | None:
    """Returns a value of LANGUAGES, or None for a file that no linter reads."""
    file = root / path
    if not file.is_file():
        return None
    if file.suffix:
        return LANGUAGES.get(file.suffix)
    with file.open("rb") as stream:
        return "shell" if SHELL_SHEBANG.match(stream.readline(200)) else None


def is_python_test(path: str) -> bool:
    """Tests and their support modules need no type annotations."""
    *folders, name = PurePosixPath(path).parts
    if name.startswith("test_") or name.endswith("_test.py"):
        return True
    return "test" in folders and not TEST_SUPPORT_FOLDERS.isdisjoint(folders)


def _is_ignored(root: Path, folder: Path) -> bool:
    return (folder.relative_to(root).as_posix() in IGNORED_FOLDERS
            or (folder.name.startswith(".") and folder.name != ".ci")
            or (folder / "CMakeCache.txt").exists())


def source_files(root: Path) -> list[str]:
    """Lists the lintable files, relative to `root`. Needs no git repository."""
    paths: list[str] = []
    for folder, subfolders, names in os.walk(root):
        subfolders[:] = [name for name in subfolders if not _is_ignored(root, Path(folder, name))]
        paths += (Path(folder, name).relative_to(root).as_posix() for name in names)
    return sorted(path for path in paths if language(root, path))


def _in_deleted_plugin(root: Path, path: str) -> bool:
    parts = PurePosixPath(path).parts
    return len(parts) > 2 and parts[0] == "plugins" and not (root / "plugins" / parts[1]).exists()


def released_files(root: Path) -> set[str]:
    """Reads the list of exempt files and verifies that each of them exists."""
    try:
        lines = (root / RELEASED_LIST).read_text("utf-8").splitlines()
    except OSError as error:
        raise LintError(f"cannot read {RELEASED_LIST}: {error.strerror}") from error
    paths = [line for line in lines if line and not line.startswith("#")]
    missing = [path for path in paths
               if not (root / path).exists() and not _in_deleted_plugin(root, path)]
    if missing:
        raise LintError(f"{RELEASED_LIST} lists files that no longer exist:\n"
                        + "".join(f"  {path}\n" for path in missing)
                        + "Run `test/lint/lint.py . --update` in a full clone and commit the list.")
    return set(paths)


def _git(root: Path, index: Path, *arguments: str) -> str:
    done = subprocess.run(["git", "-C", str(root), *arguments], capture_output=True, text=True,
                          env={**os.environ, "GIT_INDEX_FILE": str(index)}, check=False)
    if done.returncode != 0:
        raise LintError(f"git {arguments[0]} failed: {done.stderr.strip()}\n"
                        "--update needs a clone in which the list is committed.")
    return done.stdout


def update_released_files(root: Path) -> int:
    """Follows the moves since the list's last commit, and returns the number of its entries.

    A comparison with the release itself would lose each moved file that has changed much since.
    """
    with tempfile.TemporaryDirectory(prefix="troupe-lint-") as folder:
        # A private index lets git see untracked files without staging them for the user.
        index = Path(folder, "index")
        commit = _git(root, index, "log", "-1", "--format=%H", "--", RELEASED_LIST).strip()
        _git(root, index, "read-tree", commit)
        paths = set(_git(root, index, "show", f"{commit}:./{RELEASED_LIST}").splitlines())
        _git(root, index, "add", "--intent-to-add", "--ignore-removal", ".")
        renames = _git(root, index, "diff", "-M30%", "-l0", "--diff-filter=R", "--name-status",
                       "-z", commit, "--")
    fields = renames.split("\0")  # Each record is: status, old path, new path.
    paths.update([new for old, new in zip(fields[1::3], fields[2::3]) if old in paths])
    released = [path for path in source_files(root) if path in paths]
    (root / RELEASED_LIST).write_text(LIST_HEADER + "".join(f"{path}\n" for path in released),
                                      "utf-8")
    return len(released)
