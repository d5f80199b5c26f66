#!/usr/bin/python3
"""Runs the marked examples of one Markdown page as printed, in a private network namespace.

TROUPE_PROGRAM names the built program (default: build/release/bin/troupe). The exit code is 0 when
every example passed, 1 after a failure, and 77 when the page cannot run on this machine.
"""

import argparse
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from page import Example, ExampleError, first_missing, read_examples
from support import isolation
from support.servers import ROOT, troupe_program
from support.skips import skip_suite
from team import as_team

PYTHON = "/usr/bin/python3"  # Debian's python3-kazoo belongs to this interpreter.
TIMEOUT_S = 45
STARTS_SERVER = re.compile(r"^[^#\n]*(\./dev|\btroupe) run\b", re.MULTILINE)
READY = "... info ready..."
# A word in an example, and the command that succeeds if the example's dependency is installed.
DEPENDENCIES = {"kazoo": [PYTHON, "-c", "import kazoo"], "curl": ["sh", "-c", "command -v curl"]}

# Stands in for ./dev in the scratch directory: `./dev run` without the build.
DEV_SCRIPT = """#!/bin/bash
[[ $1 == run ]] || {{ echo "examples can use only ./dev run" >&2; exit 2; }}
shift
if [[ $1 == ensemble ]]; then
  exec {run_ensemble} {program} configs/ensemble-3.yaml 3 "${{@:2}}"
fi
if (($# == 0)) || [[ $1 == -* ]]; then
  set -- configs/single.yaml "$@"
fi
exec {program} run "$@"
"""


@dataclass
class Process:
    example: Example
    handle: "subprocess.Popen[bytes]"
    log: Path  # Receives stdout and stderr.

    def output(self) -> str:
        return self.log.read_text("utf-8", errors="replace")

    def failure(self, reason: str) -> ExampleError:
        return ExampleError(self.example.line,
                            f"{reason}\n{self.example.text}--- output\n{self.output()}")


class PageRunner:
    """Runs examples in a scratch directory that resembles a built clone."""

    def __init__(self, folder: Path, program: Path) -> None:
        self.folder = folder
        self.scratch = folder / "troupe"
        self.background: list[Process] = []
        shutil.copytree(ROOT / "configs", self.scratch / "configs")
        (self.scratch / "build/release").mkdir(parents=True)
        (self.scratch / "build/release/bin").symlink_to(program.parent)
        (self.scratch / "dev").write_text(DEV_SCRIPT.format(
            run_ensemble=shlex.quote(str(ROOT / "runtime/program/cli/run_ensemble.sh")),
            program=shlex.quote(str(program))))
        (self.scratch / "dev").chmod(0o755)
        (folder / "bin").mkdir()
        (folder / "bin/python3").symlink_to(PYTHON)
        # A fixed environment keeps TROUPE_SERVER, proxies and the like away from the examples.
        self.environment = {
            "PATH": f"{program.parent}:{folder / 'bin'}:{os.environ['PATH']}",
            "HOME": str(folder), "TMPDIR": str(folder), "LANG": "C.UTF-8", "PYTHONUNBUFFERED": "1",
            "PYTHONPATH": str(ROOT / "runtime/client/python"), "PYTHONDONTWRITEBYTECODE": "1",
        }

    def execute(self, example: Example) -> None:
        if example.action == "file":
            file = self.scratch / example.file_name
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(example.text, "utf-8")
            if example.text.startswith("#!"):
                file.chmod(0o755)
        elif example.action == "server":
            self._start_background(Example(example.line, "background", text="./dev run\n"))
        elif example.action == "background":
            self._start_background(example)
        else:
            self._run(example)
        for process in self.background:
            # A page may kill a process on purpose, so only an ordinary error status is a failure.
            if 0 < (process.handle.poll() or 0) < 128:
                raise process.failure(f"the background block exited {process.handle.returncode}")

    def _start(self, example: Example, epilogue: str = "") -> Process:
        script = self.folder / f"line-{example.line}"
        is_python = example.language == "python"
        script.write_text(example.text + ("" if is_python else epilogue), "utf-8")
        log = script.with_suffix(".log")
        with log.open("ab") as stream:
            handle = subprocess.Popen(
                [PYTHON, script] if is_python else ["bash", "-e", script], cwd=self.scratch,
                env=self.environment, stdin=subprocess.DEVNULL, stdout=stream, stderr=stream,
                start_new_session=True)
        return Process(example, handle, log)

    def _run(self, example: Example) -> None:
        exported = self.folder / f"line-{example.line}.env"
        process = self._start(
            example, f'\nset -- $?; env -0 >{shlex.quote(str(exported))}; exit "$1"\n')
        try:
            status = process.handle.wait(TIMEOUT_S)
        except subprocess.TimeoutExpired:
            raise process.failure(f"the block still runs after {TIMEOUT_S} s") from None
        if status != 0:
            raise process.failure(f"the block exited {status}")
        if (line := first_missing(example.expected, process.output())) is not None:
            raise process.failure(f"the output lacks the line: {line}")
        if exported.exists():
            entries = os.fsdecode(exported.read_bytes()).split("\0")[:-1]
            self.environment = dict(entry.partition("=")[::2] for entry in entries)

    def _start_background(self, example: Example) -> None:
        """Returns once the expected lines have appeared, or else once a started server is ready."""
        process = self._start(example)
        self.background.append(process)
        expected = example.expected
        if not expected and STARTS_SERVER.search(example.text) and ">" not in example.text:
            expected = [READY] * (3 if "./dev run ensemble" in example.text else 1)
        deadline = time.monotonic() + TIMEOUT_S
        while (line := first_missing(expected, process.output())) is not None:
            if process.handle.poll() or time.monotonic() > deadline:
                raise process.failure(f"the background block did not print the line: {line}")
            time.sleep(0.02)  # polling


def require_dependencies(examples: list[Example]) -> None:
    for word, probe in DEPENDENCIES.items():
        if any(re.search(rf"\b{word}\b", example.text) for example in examples):
            if subprocess.run(probe, capture_output=True, check=False).returncode != 0:
                skip_suite(f"{word} is not installed")


def run_examples(page: Path, examples: list[Example], program: Path, verbose: bool,
                 is_team: bool) -> None:
    isolation.adopt_orphans()
    with tempfile.TemporaryDirectory(prefix="troupe-docs-") as folder:
        runner = PageRunner(Path(folder), program)
        if is_team:
            examples = as_team(examples, Path(folder, "site"))
        try:
            for example in examples:
                started = time.monotonic()
                runner.execute(example)
                print(f"{page}:{example.line}: {example.action}: ok "
                      f"({time.monotonic() - started:.1f} s)", flush=True)
                if verbose and example.action == "run":
                    print(Path(folder, f"line-{example.line}.log").read_text(errors="replace"))
        except ExampleError:
            for process in runner.background:
                print(f"--- end of the output of the block at line {process.example.line}")
                print("\n".join(process.output().splitlines()[-30:]))
            raise
        finally:
            isolation.end_descendants()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("page", type=Path, metavar="PAGE", help="a Markdown file")
    parser.add_argument("-v", "--verbose", action="store_true", help="print each block's output")
    parser.add_argument("--team", action="store_true",
                        help="use a member from `troupe init`, and a team's token")
    options = parser.parse_args()
    program = Path(troupe_program()).resolve()
    if not options.page.is_file():
        parser.error(f"{options.page} is not a file")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # Unwinds through end_descendants.
    try:
        examples = read_examples(options.page.read_text("utf-8"))
        if not examples:
            raise ExampleError(1, "the page has no marked examples")
        if options.team and all(example.action != "server" for example in examples):
            raise ExampleError(1, "the page has no marker `server` that --team could replace")
        if not program.is_file():
            skip_suite(f"{program} is not built")
        require_dependencies(examples)
        try:
            isolation.enter_network_namespace()
        except OSError as error:
            skip_suite(f"cannot create a network namespace: {error.strerror}")
        run_examples(options.page, examples, program, options.verbose, options.team)
    except ExampleError as error:
        print(f"{options.page}:{error.line}: FAILED: {error}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
