#!/usr/bin/python3
"""Runs the linters for C++, Python, shell, TypeScript, Go and Java on the files added since 0.1.0.

The files in test/lint/released_files.txt and below test/frozen are exempt. The last line of output
is `N passed, N failed` and counts the linters that had files to check. The exit code is 0 when all
of them passed, 1 after a finding, and 2 when the linters could not run.
"""

import argparse
import os
import subprocess
import sys
import tomllib
from collections import defaultdict
from pathlib import Path

import clang_tidy
import go
import java
import lint_files
import typescript
from lint_files import LintError

MYPY_CONFIG = Path(__file__).resolve().parent / "mypy.ini"
# Versions format differently, and both Debian 12 and 13 have this one.
CLANG_FORMAT = "clang-format-19"
COMMANDS = {
    "clang-format": [CLANG_FORMAT, "--dry-run", "-Werror"],
    "flake8": [sys.executable, "-m", "flake8", "--config=.flake8", "--jobs=1"],
    "shellcheck": ["shellcheck", "--external-sources", "--source-path=SCRIPTDIR", "--format=gcc"],
}


def run(root: Path, command: list[str]) -> str:
    """Runs a linter and returns its findings, which are empty only when it passed."""
    done = subprocess.run(command, cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace", check=False)
    if done.returncode == 0:
        return ""
    return done.stdout or f"{command[0]} exited with {done.returncode}\n"


def oldest_python(folder: Path) -> str | None:
    """Returns the oldest version of Python that the package in this folder promises to run on."""
    project = folder / "pyproject.toml"
    if not project.exists():
        return None
    required: str = tomllib.loads(project.read_text())["project"]["requires-python"]
    return required.removeprefix(">=")


def run_mypy(root: Path, build: Path | None, paths: list[str]) -> str:
    """Runs mypy once for each import root, because module names repeat between folders."""
    by_import_root: dict[Path, list[str]] = defaultdict(list)
    for path in paths:
        folder = (root / path).parent
        while (folder / "__init__.py").exists():
            folder = folder.parent
        by_import_root[folder].append(path)
    cache = build / "mypy-cache" if build else os.devnull
    command = [sys.executable, "-m", "mypy", f"--config-file={MYPY_CONFIG}", f"--cache-dir={cache}"]
    output = "".join(run(root, command + group) for group in by_import_root.values())
    for folder, group in by_import_root.items():
        if version := oldest_python(folder):
            output = output or run(root, [*command, f"--python-version={version}", *group])
    return output


def run_linter(name: str, root: Path, build: Path | None, paths: list[str], jobs: int) -> str:
    """Returns the findings of one linter. A linter that is not installed fails."""
    try:
        if name == "mypy":
            return run_mypy(root, build, paths)
        if name == "tsc":
            return typescript.check_types(root, paths, run)
        if name == "eslint":
            return typescript.check_style(root, paths, run)
        if name == "node-tsc":
            return typescript.check_library_types(root, run)
        if name == "node-eslint":
            return typescript.check_library_style(root, paths, run)
        if name == "gofmt":
            return go.check_format(root, paths)
        if name == "go-vet":
            return go.vet(root, paths, run)
        if name == "javac":
            return java.check(root, paths, run)
        if name != "clang-tidy":
            return run(root, COMMANDS[name] + paths)
        if build is None:
            return "clang-tidy needs the compiler flags of a finished build; pass --build\n"
        return clang_tidy.check(root, build, paths, jobs)
    except FileNotFoundError as error:
        return f"{error.filename} was not found; run ./dev setup\n"
    except LintError as error:
        return f"{error}\n"


def select_files(root: Path, requested: list[Path]) -> list[str]:
    """Returns the files that are not exempt, restricted to `requested` if that is not empty."""
    released = lint_files.released_files(root)
    paths = [path for path in lint_files.source_files(root) if path not in released]
    if not requested:
        return paths
    selected: set[str] = set()
    for file in requested:
        target = file.resolve()
        if not target.exists() or not target.is_relative_to(root):
            raise LintError(f"{file} does not exist below {root}")
        matches = [path for path in paths if (root / path).is_relative_to(target)]
        if not matches:
            print(f"lint: {file} is exempt or has no linter", file=sys.stderr)
        selected.update(matches)
    return sorted(selected)


def assign_linters(root: Path, paths: list[str]) -> dict[str, list[str]]:
    """Maps each linter that has work to its files, with the slowest linter last."""
    cpp, python, shell, scripts, go_files, java_files = (
        [path for path in paths if lint_files.language(root, path) == language]
        for language in ("c++", "python", "shell", "typescript", "go", "java"))
    node_files = [path for path in scripts if path.startswith(typescript.NODE_FOLDERS)]
    scripts = [path for path in scripts if path not in node_files]
    work = {
        "clang-format": cpp,
        "flake8": python,
        "shellcheck": shell,
        "eslint": [path for path in scripts if not path.endswith(".d.ts")],
        "tsc": scripts,
        "node-tsc": node_files,
        "node-eslint": node_files,
        "gofmt": go_files,
        "go-vet": go_files,
        "javac": java_files,
        "mypy": [path for path in python if not lint_files.is_python_test(path)],
        "clang-tidy": cpp,
    }
    return {name: files for name, files in work.items() if files}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("root", type=Path, metavar="ROOT", help="the source tree")
    parser.add_argument("files", type=Path, nargs="*", metavar="FILE",
                        help="check only these files or folders")
    parser.add_argument("--build", type=Path, metavar="BUILD_DIR",
                        help="a finished build with a compile_commands.json, for clang-tidy")
    parser.add_argument("--jobs", type=int, default=os.cpu_count() or 1, metavar="N",
                        help="parallel clang-tidy runs (default: all cores)")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--list", action="store_true", help="print each linter's files and exit")
    mode.add_argument("--format", action="store_true", help="format the C++ files in place")
    mode.add_argument("--update", action="store_true",
                      help="rewrite the list of exempt files after a move or deletion")
    options = parser.parse_intermixed_args()
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    return options


def lint(options: argparse.Namespace) -> int:
    root = options.root.resolve()
    if options.update:
        count = lint_files.update_released_files(root)
        print(f"lint: {lint_files.RELEASED_LIST} lists {count} files")
        return 0
    work = assign_linters(root, select_files(root, options.files))
    if options.list:
        for name, paths in work.items():
            print("\n".join(f"{name} {path}" for path in paths))
        return 0
    if options.format:
        paths = work.get("clang-format", [])
        errors = run(root, [CLANG_FORMAT, "-i", *paths]) if paths else ""
        print(errors or f"lint: formatted {len(paths)} files")
        return 1 if errors else 0

    build = options.build.resolve() if options.build else None
    failed = 0
    for name, paths in work.items():
        findings = run_linter(name, root, build, paths, options.jobs)
        failed += bool(findings)
        print(f"{findings}lint: {name} {'FAILED' if findings else 'passed'} ({len(paths)} files)",
              flush=True)
    print(f"{len(work) - failed} passed, {failed} failed")
    return 1 if failed else 0


def main() -> int:
    try:
        return lint(parse_arguments())
    except (LintError, OSError) as error:
        print(f"lint: {error}\n0 passed, 1 failed")
        return 2


if __name__ == "__main__":
    sys.exit(main())
