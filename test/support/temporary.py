"""The examples of docs/use/testing.md, which the libraries' install tests run."""

import re

from support import servers

# For each value of TROUPE_PROGRAM, what a library's error must say. Python rejects `run` as a file.
START_ERRORS = {"/nonexistent/troupe": r"/nonexistent/troupe.*; install Troupe, or set",
                "/usr/bin/python3": r"run --temporary did not start:\s+.*can't open file"}


def example(language):
    manual = (servers.ROOT / "docs/use/testing.md").read_text()
    text, = re.findall(rf"^```{language}\n(.*?)^```", manual, re.M | re.S)
    return text
