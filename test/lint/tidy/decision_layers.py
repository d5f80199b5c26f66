"""The scheduler's decisions form layers, and no two of their modules include each other."""

from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from pathlib import PurePosixPath

from source_tree import SourceFile

PLUGIN = "plugins/scheduler/"
# Lowest first. The files directly in decisions/ are above all of them.
LAYERS = ("nodes", "archive", "tasks", "runs", "sources", "workers", "calls", "decisions")


def check_decision_layers(files: list[SourceFile]) -> Iterator[tuple[SourceFile, int, str]]:
    """Yields each include of a higher layer, and one include of the first cycle."""
    includes: dict[PurePosixPath, dict[PurePosixPath, tuple[SourceFile, int]]] = {}
    for file in files:
        if not file.path.startswith(PLUGIN + "decisions/") or not file.is_cpp:
            continue
        module = PurePosixPath(file.path.removeprefix(PLUGIN)).with_suffix("")
        layer = module.parent.name
        if layer not in LAYERS:
            yield file, 1, f"{layer} is not a layer; add it to LAYERS in decision_layers.py"
            continue
        for line, name in file.includes():  # type: ignore[no-untyped-call]
            other = PurePosixPath(name).with_suffix("")
            if other.parts[0] != "decisions" or other == module:
                continue
            if other.parent.name in LAYERS[LAYERS.index(layer) + 1:]:
                yield file, line, f"{name} is above the layer {layer}; use book::events instead"
            else:
                includes.setdefault(module, {})[other] = file, line
    try:
        TopologicalSorter(includes).prepare()
    except CycleError as error:
        cycle = error.args[1][::-1]
        file, line = includes[cycle[0]][cycle[1]]
        yield file, line, "these modules form a cycle: " + " -> ".join(map(str, cycle))
