"""Writes saved results into the performance page and the benchmark's README."""

import html
import pathlib
from collections.abc import Sequence
from typing import Any

from . import page_figures
from .noise import MIN_ROUNDS, WITHIN_NOISE, is_noise
from .paired import rates_of
from .servers import BenchError
from .tables import amount, grid

COMPARED = ("read-1", "read-64", "read-64x16", "write-1", "write-64", "write-64x16",
            "ensemble-read-64", "ensemble-write-1", "ensemble-write-64", "ensemble-write-64x16")
SOURCES: dict[str, tuple[str, ...]] = {"comparison": COMPARED, **page_figures.SOURCES}
WORKLOADS = tuple(dict.fromkeys(name for names in SOURCES.values() for name in names))
SERVERS = ("troupe", "zookeeper", "bare-epoll")
# The chart's layout, in pixels.
WIDTH, LEFT, TOP, ROW, PLOT = 720, 170, 56, 32, 490
TROUPE_COLOR, ZOOKEEPER_COLOR, INK = "#1f6fb5", "#a9b1ba", "#1f2328"

Result = dict[str, Any]


def zookeeper_share(result: Result) -> float:
    medians = result["medians"]
    return float(medians["zookeeper"]["per_second"] / medians["bare-epoll"]["per_second"])


def unless_noise(result: Result, other: str, ratio: str) -> str:
    ours, theirs = (rates_of(result["readings"], kind) for kind in ("troupe", other))
    return WITHIN_NOISE if is_noise(ours, theirs) else ratio


def row(result: Result) -> list[str]:
    troupe, zookeeper, bare = (result["medians"][kind] for kind in SERVERS)
    return [f"`{result['workload']}`",
            *(amount(server["per_second"]) for server in (troupe, zookeeper, bare)),
            unless_noise(result, "bare-epoll", f"{result['share']:.0%}"),
            unless_noise(result, "zookeeper", f"{result['ratios']['per_second']:.1f}"),
            f"{troupe['p99_us'] / 1000:.2f} / {zookeeper['p99_us'] / 1000:.2f}",
            f"{amount(troupe['cpu_us'])} / {amount(zookeeper['cpu_us'])}"]


def comparison(results: dict[str, Result]) -> str:
    if not all({"share", "ratios"} <= results[name].keys() for name in COMPARED):
        raise BenchError("a result lacks a server; measure without --only and --baseline")
    return str(grid(("workload", "Troupe per s", "ZooKeeper per s", "bare server per s", "share",
                     "× ZooKeeper", "p99 in ms, Troupe / ZooKeeper",
                     "processor µs per request, Troupe / ZooKeeper"),
                    [row(results[name]) for name in COMPARED], True))


def block(name: str, results: dict[str, Result]) -> str:
    """A table and the conditions of its measurement."""
    if missing := [workload for workload in SOURCES[name] if workload not in results]:
        raise BenchError(f"it needs {MIN_ROUNDS} rounds of `./dev bench {' '.join(missing)}`")
    runs = [results[workload] for workload in SOURCES[name]]
    origins = {f"Troupe {run['version']} on {run['machine']['processors']} processors"
               for run in runs}
    if len(origins) > 1:
        raise BenchError(f"its results mix {' and '.join(sorted(origins))}; measure them again")
    if name != "comparison":
        return f"{page_figures.block(name, results)}\n\n*{origins.pop()}.*"
    return (f"{comparison(results)}\n\n*{origins.pop()} ({runs[0]['machine']['processor']}), in "
            f"{runs[0]['rounds']} rounds of {runs[0]['duration_s']:g} s.*")


def text(x: float, y: float, words: str, anchor: str = "start") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}">{html.escape(words)}</text>'


def box(x: float, y: float, width: float, height: float, color: str) -> str:
    return (f'<rect x="{x:.0f}" y="{y:.0f}" width="{width:.0f}" height="{height:.0f}" '
            f'fill="{color}"/>')


def chart(results: list[Result]) -> str:
    """Two bars per workload, as shares of the bare server."""
    scale = PLOT / max(1, *(max(result["share"], zookeeper_share(result)) for result in results))
    bottom = TOP + ROW * len(results)
    title = "Throughput as a share of the bare server"
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{bottom + 28}" '
             f'role="img" font-family="sans-serif" font-size="12" fill="{INK}">',
             f"<title>{title}</title>", box(0, 0, WIDTH, bottom + 28, "#fff"),
             f'<text x="{LEFT}" y="20" font-size="14" font-weight="bold">{title}</text>',
             box(LEFT, 31, 12, 12, TROUPE_COLOR), text(LEFT + 18, 41, "Troupe"),
             box(LEFT + 80, 31, 12, 12, ZOOKEEPER_COLOR), text(LEFT + 98, 41, "ZooKeeper")]
    for share in (0, 0.25, 0.5, 0.75, 1):
        parts += [box(LEFT + share * scale, TOP - 4, 1, bottom - TOP + 4, "#dde1e6"),
                  text(LEFT + share * scale, bottom + 16, f"{share:.0%}", "middle")]
    for index, result in enumerate(results):
        y = TOP + ROW * index
        parts += [text(LEFT - 8, y + 15, result["workload"], "end"),
                  box(LEFT, y, result["share"] * scale, 13, TROUPE_COLOR),
                  box(LEFT, y + 14, zookeeper_share(result) * scale, 9, ZOOKEEPER_COLOR)]
    return "\n".join([*parts, "</svg>\n"])


def update(pages: Sequence[pathlib.Path], saved: list[Result]) -> dict[str, str]:
    """Replaces each table that has complete results. Returns what each other table lacks.

    The chart belongs to the first page.
    """
    results = {result["workload"]: result for result in saved
               if "version" in result and result["rounds"] >= MIN_ROUNDS}
    texts, skipped = {page: page.read_text("utf-8") for page in pages}, {}
    for name in SOURCES:
        begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
        page = next((each for each in pages if begin in texts[each]), pages[0])
        before, _, rest = texts[page].partition(begin)
        _, found, after = rest.partition(end)
        if not found:
            raise BenchError(f"{page} lacks {begin} and {end}")
        try:
            texts[page] = f"{before}{begin}\n{block(name, results)}\n{end}{after}"
        except BenchError as lack:
            skipped[name] = str(lack)
    if len(skipped) == len(SOURCES):
        raise BenchError(f"no table has complete results of at least {MIN_ROUNDS} rounds; run "
                         "`./dev bench manual` first")
    if "comparison" not in skipped:
        pages[0].with_suffix(".svg").write_text(chart([results[name] for name in COMPARED]),
                                                "utf-8")
    for page, updated in texts.items():
        page.write_text(updated, "utf-8")
    return skipped
