"""Follows docs/extend/writing-a-recipe.md word for word: usage: test_guide.py BUILD [seats].

Installs the build folder BUILD below a temporary prefix, and works in an empty folder with that alone. What the page
shows is done in its order:

* a block ``console``: lines that begin with "$ " are run, one after another, by one shell; what follows each is what it
  prints, where "…" stands for anything in its line, and alone for any lines;
* a block ``diff``: is put in by ``patch``;
* a block behind a line "**NAME**, a new file:": is written.

The folder /opt/troupe is another one here, and the server listens elsewhere. In the end the stranger has what is in
plugins/example, but for the schema's id, which is new each time.

With ``seats``, it follows the README of the guide's second example instead, in a copy of plugins/seats.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

from support.ports import free_port
from support.servers import ROOT

GUIDE = ROOT / "docs/extend/writing-a-recipe.md"
EXAMPLE = ROOT / "plugins" / "example"
SEATS = ROOT / "plugins" / "seats"
PROJECT = "barrier"
ANYTHING = "…"
NEW_FILE = re.compile(r"\*\*(\S+)\*\*, a new file:")
FASTER_COMPILER = ("CMAKE_CXX_COMPILER_LAUNCHER",)  # set by ./dev test
END = "@@end of a command@@"


def fail(place, message):
    sys.exit(f"line {place}: {message}")


def blocks(text):
    """(line number, kind, the line before, lines) of each fenced block."""
    before, kind, begin, lines = "", None, 0, []
    for number, line in enumerate(text.splitlines(), 1):
        if kind is None and line.startswith("```"):
            kind, begin, lines = line[3:], number, []
        elif kind is not None and line == "```":
            yield begin, kind, before, lines
            kind = None
        elif kind is not None:
            lines.append(line)
        elif line.strip():
            before = line


def commands(first, lines):
    """(line number, command, the lines that it prints) of a console block."""
    found = []
    for number, line in enumerate(lines, first + 1):
        if line.startswith("$ "):
            found.append((number, line[2:], []))
        elif not found:
            fail(number, "a console block begins with a command")
        else:
            found[-1][2].append(line)
    return found


def matches(shown, real):
    """Whether the lines shown stand for the real ones."""
    if not shown:
        return not real
    if shown[0] == ANYTHING:
        return any(matches(shown[1:], real[skip:]) for skip in range(len(real) + 1))
    pattern = ".*".join(map(re.escape, shown[0].split(ANYTHING)))
    return bool(real) and re.fullmatch(pattern, real[0]) is not None \
        and matches(shown[1:], real[1:])


class Shell:
    """A shell that runs one command after another."""

    def __init__(self, folder, environment):
        self._process = subprocess.Popen(["bash"], cwd=folder, env=environment, text=True,
                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                         stderr=subprocess.STDOUT, start_new_session=True)

    def run(self, command):
        """Gives exit code and printed lines."""
        self._process.stdin.write(f"{command}\nprintf '\\n{END}%s\\n' $?\n")
        self._process.stdin.flush()
        lines = []
        for line in self._process.stdout:
            if line.startswith(END):
                if lines and not lines[-1]:
                    lines.pop()  # the line's end that is ours
                return int(line[len(END):]), lines
            lines.append(line.rstrip("\n"))
        sys.exit(f"the shell ended in: {command}\n" + "\n".join(lines))

    def end(self):
        """Nothing of what it began goes on."""
        try:
            os.killpg(self._process.pid, 9)
        except ProcessLookupError:
            pass  # it has ended by itself
        self._process.wait()


def run_console(shell, number, lines, local):
    for place, command, shown in commands(number, lines):
        code, real = shell.run(local(command))
        ended_by_us = command.startswith("wait ")
        if code != 0 and not ended_by_us:
            fail(place, f"exit code {code} of: {command}\n" + "\n".join(real))
        if not matches([local(line) for line in shown], real):
            fail(place, f"{command}\nprints another text:\n" + "\n".join(real))
        print(f"ok: {command}", flush=True)


def follow(page, folder, prefix):
    print(f"following {page.relative_to(ROOT)}", flush=True)
    ports = {name: f"127.0.0.1:{free_port()}" for name in ("clients", "native", "http")}

    def local(text):
        text = text.replace("/opt/troupe", str(prefix)).replace("localhost:2180", ports["http"])
        if text.startswith("troupe run "):
            settings = [f"--set {name}.listen={address}" for name, address in ports.items()]
            text = text.replace(".yaml", ".yaml " + " ".join(settings), 1)
        return text

    tools = [os.path.dirname(shutil.which(name)) for name in ("c++", "cmake")]
    path = ":".join([*tools, "/usr/bin", "/bin"])
    environment = {"PATH": path, "HOME": str(folder), "LANG": "C.UTF-8",
                   "PYTHONPATH": str(ROOT / "runtime/client/python"), "PYTHONDONTWRITEBYTECODE": "1",
                   "TROUPE_SERVER": ports["native"],
                   **{name: os.environ[name] for name in FASTER_COMPILER if name in os.environ}}
    shell = Shell(folder, environment)
    done = {"console": 0, "diff": 0, "file": 0}
    try:
        for number, kind, before, lines in blocks(page.read_text()):
            new_file = NEW_FILE.fullmatch(before)
            if kind == "console":
                run_console(shell, number, lines, local)
            elif kind == "diff":
                patch(folder / PROJECT, number, lines)
            elif new_file:
                target = folder / PROJECT / new_file.group(1)
                target.parent.mkdir(exist_ok=True)
                target.write_text("\n".join(lines) + "\n")
                kind = "file"
            else:
                continue
            done[kind] += 1
    finally:
        shell.end()
    return done


def patch(folder, number, lines):
    text = "\n".join(lines) + "\n"
    done = subprocess.run(["patch", "-p0", "--fuzz=0", "--batch"], cwd=folder, input=text,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0 or "offset" in done.stdout:
        fail(number, "this does not fit what the stranger has:\n" + done.stdout)


def compare(made):
    """What was made with what is in the tree."""
    def content(folder):
        files = {}
        for path in folder.rglob("*"):
            name = path.relative_to(folder).as_posix()
            if path.is_file() and not name.startswith(("build/", "data/")):
                text = path.read_text()
                files[name] = re.sub(r"^@0x[0-9a-f]{16};", "@0x…;", text)
        return files

    stranger, ours = content(made), content(EXAMPLE)
    for name in ("server.log", "ann.txt"):
        stranger.pop(name)
    for name in sorted(stranger.keys() | ours.keys()):
        if stranger.get(name) != ours.get(name):
            sys.exit(f"plugins/example/{name} is not what somebody gets who follows the page")
    print(f"ok: {len(ours)} files are those of plugins/example")


def check_excerpts() -> None:
    """The guide's C++ blocks about seats are parts of that example."""
    section = GUIDE.read_text().partition("## A second example")[2]
    excerpts = [part for _, kind, _, lines in blocks(section) if kind == "cpp"
                for part in "\n".join(lines).split("\n\n")]
    source = (SEATS / "seats.cpp").read_text()
    if not excerpts or any(part not in source for part in excerpts):
        sys.exit("the guide's second example differs from plugins/seats/seats.cpp")


def main(arguments):
    if len(arguments) < 2 or arguments[2:] not in ([], ["seats"]):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="troupe-guide-") as name:
        work = pathlib.Path(name).resolve()
        prefix, folder = work / "prefix", work / "stranger"
        folder.mkdir()
        subprocess.run(["cmake", "--install", arguments[1], "--prefix", str(prefix)], check=True,
                       stdout=subprocess.DEVNULL)
        if arguments[2:]:
            check_excerpts()
            shutil.copytree(SEATS, folder, dirs_exist_ok=True,
                            ignore=shutil.ignore_patterns("build", "data"))
            done = follow(SEATS / "README.md", folder, prefix)
        else:
            done = follow(GUIDE, folder, prefix)
            compare(folder / PROJECT)
        if done["console"] == 0:
            sys.exit(f"the page shows too little to follow: {done}")
        print(f"ok: {done}")


if __name__ == "__main__":
    main(sys.argv)
