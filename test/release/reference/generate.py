#!/usr/bin/python3
"""Writes the files that are generated from the program and its sources; `./dev docs` runs this.

TROUPE_PROGRAM selects the program. test_reference.py fails while one of the files is stale.
"""

import json
import sys
from pathlib import Path

from support import servers
from support.secure import run_troupe

import commands
import limits
import log_events
import markdown
import metrics
import options
import sources
import typed_calls

ROOT: Path = servers.ROOT
EXAMPLE_PLUGINS = ("example", "queue_handler", "seats")


def output(*words: str) -> str:
    text: str = run_troupe(*words).stdout
    return text


def generate() -> dict[str, str]:
    """Returns the content of each generated file by its path in the repository."""
    plugins = sorted(path.parent.name for path in ROOT.glob("plugins/*/CMakeLists.txt"))
    flags = [f"--plugin={name}" for name in plugins if name not in EXAMPLE_PLUGINS]
    types = options.parse(output("describe", "--format", "yaml", *flags))
    schema = json.loads(output("describe", "--json-schema", *flags))
    all_options = output("describe", "--all-options", *flags)
    code = sources.read(ROOT)
    families = metrics.merge([metrics.scrape_single_server(all_options), metrics.scrape_leader(),
                              metrics.scrape_follower()])
    examples = tuple(f"plugins/{name}/" for name in EXAMPLE_PLUGINS)
    metrics.check_complete(families, {path: text for path, text in code.items()
                                      if not path.startswith(examples)})
    return {
        "configs/all-options.yaml": all_options,
        "docs/reference/commands.md": commands.page(output("help", "--format", "markdown")),
        "docs/reference/limits.md": limits.page(types, code),
        "docs/reference/log-events.md": log_events.page(code, log_events.read_declarations(ROOT)),
        "docs/reference/metrics.md": metrics.page(families),
        "docs/reference/options.md": options.page(types, schema),
        "runtime/tooling/packaging/troupe.1": output("help", "--format", "man"),
        **typed_calls.files(),
    }


def main() -> int:
    try:
        files = generate()
    except markdown.SourceError as error:
        print(error, file=sys.stderr)
        return 1
    for path, text in files.items():
        if not (ROOT / path).exists() or (ROOT / path).read_text("utf-8") != text:
            (ROOT / path).write_text(text, "utf-8")
            print(f"docs: wrote {path}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
