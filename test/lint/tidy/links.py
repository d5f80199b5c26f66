"""Links between the pages: each leads to a file, and to a heading, that is there."""

import posixpath
import re

FENCED = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
CODE = re.compile(r"`[^`\n]*`")
LINK = re.compile(r"\]\(([^)\s]+)\)")


def without_blocks(text):
    """The text without fenced blocks; its lines keep their numbers."""
    return FENCED.sub(lambda block: "\n" * block.group(0).count("\n"), text)


def anchors(text):
    """What links call the headings of a page; of equal ones the later ones have a number."""
    seen = {}
    for heading in re.findall(r"^#+ (.*)", without_blocks(text), re.MULTILINE):
        name = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
        seen[name] = seen.get(name, 0) + 1
        yield name if seen[name] == 1 else f"{name}-{seen[name] - 1}"


def folders_of(path):
    while path := posixpath.dirname(path):
        yield path


def check_links(files):
    pages = {file.path: set(anchors(file.text)) for file in files if file.suffix == ".md"}
    known = {file.path for file in files}
    known |= {folder for path in known for folder in folders_of(path)}
    for file in files:
        if file.suffix != ".md":
            continue
        for number, line in enumerate(without_blocks(file.text).splitlines(), 1):
            for link in LINK.findall(CODE.sub("", line)):
                path, _, anchor = link.partition("#")
                target = posixpath.normpath(posixpath.join(posixpath.dirname(file.path), path)) \
                    if path else file.path
                if ":" in link:
                    continue  # elsewhere
                if target not in known:
                    yield file, number, f"a link to {link}, which is not there"
                elif anchor and anchor not in pages.get(target, ()):
                    yield file, number, f"a link to {link}, and no such heading"
