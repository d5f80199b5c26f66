"""The generator's command line."""

import argparse
import http.client
import json
import re
import sys
import urllib.request
from pathlib import Path
from typing import Any

from . import _go, _java, _python, _typescript
from ._model import DocumentError, read_components
from ._text import MARKER

DOCUMENT_ROUTE = "/v1/openapi.json"
MAX_DOCUMENT_BYTES = 64 << 20
TIMEOUT_S = 30
PACKAGE_NAMES = {"go": r"[a-z]\w*", "java": r"[a-zA-Z]\w*(\.[a-zA-Z]\w*)*"}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="python3 -m troupe.generate", allow_abbrev=False,
        description="Generates typed calls for the recipes of a Troupe server.")
    parser.add_argument("source", metavar="URL|FILE",
                        help=f"a server's HTTP address, or a saved copy of its {DOCUMENT_ROUTE}")
    parser.add_argument("--language", required=True,
                        choices=("go", "java", "python", "typescript"))
    parser.add_argument("--output", required=True, type=Path, metavar="DIR",
                        help="the directory that gets one file for each component")
    parser.add_argument("--package", help="the package of the files; required for Go and Java")
    parser.add_argument("--component", action="append", default=[], metavar="NAME",
                        help="a recipe's name in the deployment file; repeatable (default: all)")
    arguments = parser.parse_args()
    pattern = PACKAGE_NAMES.get(arguments.language)
    if pattern is None and arguments.package is not None:
        parser.error(f"{arguments.language} takes its package from the directory; remove --package")
    if pattern and not re.fullmatch(pattern, arguments.package or "", re.ASCII):
        parser.error(f"{arguments.language} needs a valid --package, such as `--package calls`")
    return arguments


def load(source: str) -> Any:
    is_url = source.startswith(("http://", "https://"))
    if is_url and not source.endswith(".json"):
        source = source.rstrip("/") + DOCUMENT_ROUTE
    try:
        with (urllib.request.urlopen(source, timeout=TIMEOUT_S) if is_url
              else open(source, "rb")) as stream:
            return json.loads(stream.read(MAX_DOCUMENT_BYTES))
    except (OSError, ValueError, RecursionError, http.client.HTTPException) as error:
        raise DocumentError(f"cannot read an OpenAPI document ({error}); pass a JSON file, or the "
                            "http:// or https:// URL of a gateway.http with `api: true`") from error


def write(folder: Path, files: dict[str, str]) -> None:
    for path in (folder / name for name in files):
        if path.exists() and MARKER.encode() not in path.read_bytes().partition(b"\n")[0]:
            raise FileExistsError(f"{path} is not a generated file; choose another --output")
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (folder / name).write_text(text, "utf-8", newline="\n")
        print(folder / name)


def main() -> None:
    arguments = parse_arguments()
    try:
        components = read_components(load(arguments.source), arguments.component)
        if arguments.language == "python":
            files = _python.files(components)
        elif arguments.language == "typescript":
            files = _typescript.files(components)
        else:
            files = (_go if arguments.language == "go" else _java).files(components,
                                                                         arguments.package)
        write(arguments.output, files)
    except DocumentError as error:
        sys.exit(f"troupe.generate: {arguments.source}: {error}")
    except OSError as error:
        sys.exit(f"troupe.generate: {error}")


if __name__ == "__main__":
    main()
