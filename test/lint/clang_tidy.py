"""Runs clang-tidy with flags derived from the compile_commands.json of a build.

Most of clang-tidy's time goes into parsing library headers. Sources that the build compiles as one
unit are therefore checked in one run, through a temporary file that includes them. The headers that
the build precompiles are precompiled for clang too, and are checked in a run of their own. A check
of many units also loads a plugin that skips the libraries' function bodies.
"""

import ctypes.util
import json
import os
import re
import shlex
import subprocess
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from lint_files import LintError

PROGRAM = "clang-tidy-22"
COMPILER = "clang++-22"
# Precompiling a header and checking it separately pays from this number of units on.
MIN_PRECOMPILED_UNITS = 6
PRECOMPILED = "runtime/tooling/cmake/pch.hpp"
PLUGIN = Path(__file__).resolve().with_name("own_code_plugin.cpp")
PLUGIN_FLAGS = ("-std=c++23", "-isystem", "/usr/lib/llvm-22/include")
FLAGS_WITH_VALUE = {"-D", "-U", "-I", "-isystem", "-iquote", "-idirafter", "-include"}
# The flags that change what the parser sees. All others are dropped.
PARSER_FLAG = re.compile(r"-[DUI].+|-std=.+|-O\w?|-pthread|-fPI[CE]|-f(no-)?(exceptions|rtti)")
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
HEADER_FILTER = re.compile(r"^HeaderFilterRegex:.*\n", re.MULTILINE)
# clang-tidy is about a sixth faster with this allocator, which the build needs anyway.
ENVIRONMENT = {**os.environ, "LD_PRELOAD": ctypes.util.find_library("mimalloc") or "",
               "MIMALLOC_LARGE_OS_PAGES": "1"}
# A line of the include trace that -H prints.
TRACED_INCLUDE = re.compile(r"^\.+ (.+)\n", re.MULTILINE)


@dataclass(frozen=True)
class Unit:
    """A translation unit of the build: one source, or a generated group of sources."""

    file: Path
    directory: Path  # The working directory of the compiler.
    flags: tuple[str, ...]  # Already translated for clang.
    precompiled: Path | None = None  # The header that the build precompiles for this unit.


@dataclass(frozen=True)
class Outcome:
    """The result of one clang-tidy run."""

    findings: str  # Empty when the run passed.
    covered: frozenset[str]  # The included files whose findings the run could report.


def clang_flags(arguments: list[str], directory: Path) -> tuple[str, ...]:
    """Translates a command line. clang-tidy cannot read another compiler's precompiled headers."""
    flags: list[str] = []
    remaining = (argument for argument in arguments[1:] if argument != "-Xclang")
    for flag in remaining:
        if flag in FLAGS_WITH_VALUE:
            value = next(remaining)
            precompiled = flag == "-include" and (
                "pch" in Path(value).name or (directory / f"{value}.gch").exists())
            if not precompiled:
                flags += (flag, value)
        elif PARSER_FLAG.fullmatch(flag):
            flags.append(flag)
    return tuple(flags)


def _precompiled_header(arguments: list[str]) -> Path | None:
    return next((Path(word) for word in arguments if word.endswith("/cmake_pch.hxx")), None)


def _includes(file: Path) -> list[str]:
    return INCLUDE.findall(file.read_text("utf-8", "replace")) if file.exists() else []


def read_units(build: Path) -> dict[Path, Unit]:
    """Maps each .cpp file to the unit that compiles it, preferring a group to its own entry."""
    database = build / "compile_commands.json"
    try:
        entries = json.loads(database.read_text("utf-8"))
    except (OSError, ValueError) as error:
        raise LintError(f"cannot read {database}: {error}; build the project first") from error
    single: dict[Path, Unit] = {}
    grouped: dict[Path, Unit] = {}
    for entry in entries:
        directory = Path(entry["directory"])
        arguments = entry.get("arguments") or shlex.split(entry["command"])
        file = (directory / entry["file"]).resolve()
        unit = Unit(file, directory, clang_flags(arguments, directory),
                    _precompiled_header(arguments))
        if file.is_relative_to(build):
            grouped.update((Path(name).resolve(), unit) for name in _includes(file)
                           if name.endswith(".cpp") and os.path.isabs(name))
        elif file.suffix == ".cpp":
            single.setdefault(file, unit)
    return single | grouped


def _unit_for_header(header: Path, units: dict[Path, Unit]) -> Unit:
    """Picks the unit of a source that includes `header`, or else of the nearest source."""
    def rank(source: Path) -> tuple[bool, int]:
        return (any(header.as_posix().endswith(f"/{name}") for name in _includes(source)),
                len(Path(os.path.commonpath([source, header])).parts))
    if not units:
        raise LintError(f"cannot check {header}: compile_commands.json lists no C++ source")
    return units[max(units, key=rank)]


def parser_flags(unit: Unit) -> tuple[str, ...]:
    """Returns all flags with which clang's tools read a source of the unit."""
    return (*unit.flags, "-fsized-deallocation")


def _configuration(root: Path, reported: list[Path]) -> str:
    """Returns the project's settings, restricted to findings in `reported`.

    The filter is in a file, because Linux limits a single argument to 128 KiB.
    """
    names = "|".join(re.sub(r"([][.^$*+?(){}|\\])", r"\\\1", str(file)) for file in reported)
    settings = HEADER_FILTER.sub("", (root / ".clang-tidy").read_text("utf-8"))
    return f"{settings}\nHeaderFilterRegex: {json.dumps(f'^({names})$', ensure_ascii=False)}\n"


def _compile(source: Path, directory: Path, arguments: list[str]) -> None:
    done = subprocess.run([COMPILER, "-w", *arguments], cwd=directory, env=ENVIRONMENT,
                          capture_output=True, text=True, errors="replace", check=False)
    if done.returncode != 0:
        raise LintError(f"{done.stderr}{COMPILER} cannot compile {source}")


def _build_plugin(build: Path) -> Path:
    library = build / f"{PLUGIN.stem}.so"
    if not library.exists() or library.stat().st_mtime < PLUGIN.stat().st_mtime:
        _compile(PLUGIN, build,
                 [*PLUGIN_FLAGS, "-shared", "-fPIC", str(PLUGIN), "-o", str(library)])
    return library


def _precompile(units: list[Unit], folder: Path, plugin: Path) -> tuple[str, ...]:
    """Precompiles the header that `units` share into `folder`, and returns the flags to use it."""
    unit = units[0]
    # Through this wrapper, CMake's pragma makes them system headers, which the checks skip.
    wrapper, output = folder / "wrapper.hpp", folder / "wrapper.pch"
    wrapper.write_text(f'#include "{unit.precompiled}"\n', "utf-8")
    flags = [flag for flag in parser_flags(unit)
             if not flag.startswith("-D") or all(flag in other.flags for other in units)]
    _compile(wrapper, unit.directory,
             [*flags, f"-fplugin={plugin}", "-fpch-instantiate-templates", "-x", "c++-header",
              str(wrapper), "-o", str(output)])
    return ("-include-pch", str(output))


def _run(root: Path, reported: list[Path], plugin: Path | None, unit: Unit, files: list[Path],
         extra_flags: tuple[str, ...] = ()) -> Outcome:
    """Checks `files` together with the flags of `unit`, reporting only on `reported`."""
    with tempfile.TemporaryDirectory(prefix="troupe-lint-") as folder:
        configuration = Path(folder, "settings.yaml")
        configuration.write_text(_configuration(root, reported), "utf-8")
        main = files[0]
        if len(files) > 1 or main.suffix != ".cpp":
            main = Path(folder, "group.cpp")
            main.write_text("".join(f'#include "{file}"  // NOLINT\n' for file in files), "utf-8")
        done = subprocess.run(
            [PROGRAM, "--quiet", f"--config-file={configuration}", "--warnings-as-errors=*",
             *([f"--load={plugin}"] if plugin else []),
             str(main), "--", *parser_flags(unit), *extra_flags, "-w", "-H"],
            cwd=unit.directory, env=ENVIRONMENT, capture_output=True, text=True, errors="replace",
            check=False)
    system = tuple(f"{value}/" for flag, value in zip(unit.flags, unit.flags[1:])
                   if flag == "-isystem")
    covered = frozenset(name for name in TRACED_INCLUDE.findall(done.stderr)
                        if not name.startswith(system))
    if done.returncode == 0:
        return Outcome("", covered)
    return Outcome(done.stdout or f"{TRACED_INCLUDE.sub('', done.stderr)}clang-tidy exited with "
                   f"{done.returncode} on {', '.join(map(str, files))}\n", covered)


def check(root: Path, build: Path, paths: list[str], jobs: int) -> str:
    """Checks the sources and headers in `paths` and returns the findings as text."""
    units = read_units(build)
    files = [root / path for path in paths]
    findings: list[str] = []
    groups: dict[Unit, list[Path]] = defaultdict(list)
    for file in files:
        if file in units:
            groups[units[file]].append(file)
        elif file == PLUGIN:
            groups[Unit(PLUGIN, build, PLUGIN_FLAGS)].append(file)
        elif file.suffix == ".cpp":
            findings.append(f"{file}: no entry in {build / 'compile_commands.json'}; "
                            "add the file to a target and build again\n")

    by_header: dict[Path | None, list[Unit]] = defaultdict(list)
    for unit in groups:
        by_header[unit.precompiled].append(unit)
    shared = [header for header, users in by_header.items()
              if header and len(users) >= MIN_PRECOMPILED_UNITS]
    plugin = _build_plugin(build) if shared else None

    with (tempfile.TemporaryDirectory(prefix="troupe-lint-") as folder,
          ThreadPoolExecutor(jobs) as pool):
        flags: dict[Path | None, tuple[str, ...]] = dict(zip(shared, pool.map(
            lambda header: _precompile(by_header[header], Path(tempfile.mkdtemp(dir=folder)),
                                       _build_plugin(build)),
            shared)))
        outcomes = list(pool.map(
            lambda unit: _run(root, files, plugin, unit, groups[unit],
                              flags.get(unit.precompiled, ())),
            sorted(groups, key=lambda unit: -len(groups[unit]))))
        if shared:
            outcomes.append(
                _run(root, files, plugin, by_header[shared[0]][0], [root / PRECOMPILED]))
        # A header that none of the checked sources includes needs a run of its own.
        covered = {name for outcome in outcomes for name in outcome.covered}
        headers: dict[Unit, list[Path]] = defaultdict(list)
        for file in files:
            if file.suffix != ".cpp" and str(file) not in covered:
                headers[_unit_for_header(file, units)].append(file)
        outcomes += pool.map(lambda unit: _run(root, files, plugin, unit, headers[unit]), headers)
    return "".join(dict.fromkeys(findings + [outcome.findings for outcome in outcomes]))
