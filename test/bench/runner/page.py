"""Writes saved results into docs/operate/performance.md: its tables and its chart."""

import html
import pathlib
from typing import Any

from . import page_figures
from .servers import BenchError
from .tables import amount, grid

COMPARED = ("read-1", "read-64", "read-64x16", "write-1", "write-64", "write-64x16",
            "ensemble-read-64", "ensemble-write-1", "ensemble-write-64", "ensemble-write-64x16")
WORKLOADS = (*COMPARED, *page_figures.WORKLOADS)
SERVERS = ("troupe", "zookeeper", "bare-epoll")
# The chart's layout, in pixels.
WIDTH, LEFT, TOP, ROW, PLOT = 720, 170, 56, 32, 490
TROUPE_COLOR, ZOOKEEPER_COLOR, INK = "#1f6fb5", "#a9b1ba", "#1f2328"

Result = dict[str, Any]


def zookeeper_share(result: Result) -> float:
    medians = result["medians"]
    return float(medians["zookeeper"]["per_second"] / medians["bare-epoll"]["per_second"])


def row(result: Result) -> list[str]:
    troupe, zookeeper, bare = (result["medians"][kind] for kind in SERVERS)
    return [f"`{result['workload']}`",
            *(amount(server["per_second"]) for server in (troupe, zookeeper, bare)),
            f"{result['share']:.0%}",
            f"{result['ratios']['per_second']:.1f}",
            f"{troupe['p99_us'] / 1000:.2f} / {zookeeper['p99_us'] / 1000:.2f}",
            f"{amount(troupe['cpu_us'])} / {amount(zookeeper['cpu_us'])}"]


def comparison(results: dict[str, Result]) -> str:
    table = grid(("workload", "Troupe per s", "ZooKeeper per s", "bare server per s", "share",
                  "× ZooKeeper", "p99 in ms, Troupe / ZooKeeper",
                  "processor µs per request, Troupe / ZooKeeper"),
                 [row(results[name]) for name in COMPARED], True)
    run = results[COMPARED[0]]
    machine = run["machine"]
    return (f"{table}\n\nMeasured in {run['rounds']} rounds of {run['duration_s']:g} s on "
            f"{machine['processors']} processors ({machine['processor']}).")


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
                  box(LEFT, y + 14, zookeeper_share(result) * scale, 9, ZOOKEEPER_COLOR),
                  text(WIDTH - 12, y + 11, f"{result['share']:.0%}", "end")]
    return "\n".join([*parts, "</svg>\n"])


def update(page: pathlib.Path, saved: list[Result]) -> None:
    """Replaces the marked figures of `page`, and writes the chart beside it."""
    results = {result["workload"]: result for result in saved}
    missing = [name for name in WORKLOADS if name not in results or
               (name in COMPARED and not {"share", "ratios"} <= results[name].keys())]
    if missing:
        raise BenchError(f"there are no complete results for {', '.join(missing)}; run "
                         "`./dev bench manual` without --only first")
    updated = page.read_text("utf-8")
    for name, block in {"comparison": comparison(results), **page_figures.blocks(results)}.items():
        begin, end = f"<!-- {name}: begin -->", f"<!-- {name}: end -->"
        before, _, rest = updated.partition(begin)
        _, found, after = rest.partition(end)
        if not found:
            raise BenchError(f"{page} lacks {begin} and {end}")
        updated = f"{before}{begin}\n{block}\n{end}{after}"
    page.with_suffix(".svg").write_text(chart([results[name] for name in COMPARED]), "utf-8")
    page.write_text(updated, "utf-8")
