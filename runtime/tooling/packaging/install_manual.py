"""Copies the manual so that its links work without the source tree.

usage: install_manual.py SOURCE_TREE SHARE

The content of docs/ and the changelog go to SHARE/doc/troupe. The pages of configs/ go to
SHARE/troupe/configs, where CMake installs the examples' other files. Other files that a page links
to go to SHARE/doc/troupe/source, and the links of such pages are followed too. A link to a
directory, or to the code of the implementation or of a test, becomes text that gives the path.
"""

import os
import pathlib
import posixpath
import re
import sys

# Code blocks and spans match too, so that text in them is never taken for a link.
MARKUP = re.compile(r"^```.*?^```|`[^`\n]*`"
                    r"|\[(?P<text>(?:`[^`\n]*`|[^][`])*)\]\((?P<target>[^)\s]+)\)",
                    re.DOTALL | re.MULTILINE)
CODE_SUFFIXES = (".cpp", ".hpp", ".py")
CODE_FOR_USERS = ("configs/", "runtime/include/")
# The released packages have these folders at paths that differ from those in the source tree.
RELEASED_FOLDERS = {"runtime/base/adapter/": "runtime/adapter/",
                    "runtime/tooling/cmake/": "runtime/cmake/"}


def installed_path(path: str) -> str:
    """Returns a path below SHARE."""
    if path.startswith("docs/") or path == "CHANGELOG.md":
        return f"doc/troupe/{path.removeprefix('docs/')}"
    if path.startswith("configs/"):
        return f"troupe/{path}"
    for folder, released in RELEASED_FOLDERS.items():
        if path.startswith(folder):
            return f"doc/troupe/source/{released}{path.removeprefix(folder)}"
    return f"doc/troupe/source/{path}"


def is_shipped(root: pathlib.Path, path: str) -> bool:
    return (root / path).is_file() and (path.startswith(CODE_FOR_USERS)
                                        or not path.endswith(CODE_SUFFIXES))


def relink(root: pathlib.Path, page: str) -> tuple[str, set[str]]:
    """Returns the text of the installed page, and the source paths of the files that it needs."""
    needed = set()

    def replace(match: re.Match[str]) -> str:
        path, separator, anchor = (match["target"] or "").partition("#")
        if not path or ":" in path:
            return match[0]
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), path))
        if not is_shipped(root, target):
            if match["text"].strip("`/") == target:
                return match["text"]
            return f"{match['text']} (`{target}` in the source tree)"
        needed.add(target)
        link = posixpath.relpath(installed_path(target), posixpath.dirname(installed_path(page)))
        return f"[{match['text']}]({link}{separator}{anchor})"

    return MARKUP.sub(replace, (root / page).read_text(encoding="utf-8")), needed


def install(root: pathlib.Path, share: pathlib.Path) -> None:
    pending = {"CHANGELOG.md", *(path.relative_to(root).as_posix()
                                 for path in (root / "docs").rglob("*") if path.is_file())}
    done = set()
    while pending:
        path = pending.pop()
        done.add(path)
        output = share / installed_path(path)
        output.parent.mkdir(parents=True, exist_ok=True)
        if path.endswith(".md"):
            text, needed = relink(root, path)
            output.write_text(text, encoding="utf-8")
            pending |= needed - done
        elif not path.startswith("configs/"):
            output.write_bytes((root / path).read_bytes())


if __name__ == "__main__":
    os.umask(0o022)
    install(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]))
