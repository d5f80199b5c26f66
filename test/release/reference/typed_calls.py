"""The typed calls of the shipped recipes, in each client library."""

import json
import sys
import urllib.request

from support import ports, servers

sys.path.insert(0, str(servers.ROOT / "runtime/client/python"))
from troupe.generate import _go, _java, _model, _python, _typescript  # noqa: E402


def files() -> dict[str, str]:
    """Returns the sources by their paths in the repository."""
    address = f"127.0.0.1:{ports.free_port()}"
    with servers.Troupe(servers.troupe_config("single.yaml"), {"http.listen": address}) as server:
        servers.wait_until(lambda: " info ready " in server.log(), "all recipes to start")
        url = f"http://{address}/v1/openapi.json"
        with urllib.request.urlopen(url, timeout=30) as response:
            document = json.load(response)
    components = _model.read_components(document, with_server=True)
    folders = {"go/api": _go.files(components, None),
               "java/src/main/java/troupe/api": _java.files(components, None),
               "node/src/api": _typescript.files(components, is_library=True),
               "python/troupe/api": _python.files(components)}
    return {f"runtime/client/{folder}/{name}": text
            for folder, sources in folders.items() for name, text in sources.items()}
