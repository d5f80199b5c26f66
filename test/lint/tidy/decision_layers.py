"""The scheduler's folders form layers, and each includes only itself and the lower ones."""

from collections.abc import Iterator
from pathlib import PurePosixPath

from source_tree import SourceFile

SCHEDULER = "plugins/scheduler/"
# Lowest first. The files directly in decisions/ are above its folders, and only the component and
# its actor are directly in scheduler/.
LAYERS = ("core", "nodes", "archive", "tasks", "runs", "sources", "workers", "calls", "decisions",
          "zones", "monitoring", "methods", "leader", "scheduler")
TOP_MODULES = ("component", "scheduler_actor")


def _layer_of(path: PurePosixPath) -> str:
    """`path` is relative to the plugin."""
    if len(path.parts) == 1:
        return "scheduler"
    return path.parent.name if path.parts[0] == "decisions" else path.parts[0]


def check_decision_layers(file: SourceFile) -> Iterator[tuple[int, str]]:
    if not file.path.startswith(SCHEDULER) or not file.is_cpp:
        return
    path = PurePosixPath(file.path.removeprefix(SCHEDULER))
    layer = _layer_of(path)
    if layer == "scheduler" and path.stem not in TOP_MODULES:
        yield 1, "the file is in no layer; move it into the folder for its job"
    if layer not in LAYERS:
        if path.parts[0] == "decisions":
            yield 1, f"{layer} is not a layer; add it to LAYERS in decision_layers.py"
        return
    for line, name in file.includes():  # type: ignore[no-untyped-call]
        other = PurePosixPath(name)
        is_local = len(other.parts) > 1 or other.stem in TOP_MODULES
        if is_local and _layer_of(other) in LAYERS[LAYERS.index(layer) + 1:]:
            yield line, f"{name} is above the layer {layer}; move the code, or use book::events"
