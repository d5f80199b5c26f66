"""Results as tables, for people and for docs/operate/performance.md."""


def grid(head, rows, markdown):
    """Text columns, or a markdown table."""
    cells = [head, *rows]
    widths = [max(len(str(row[i])) for row in cells) for i in range(len(head))]
    if markdown:
        lines = ["| " + " | ".join(map(str, row)) + " |" for row in cells]
        return "\n".join([lines[0], "|" + "---|" * len(head), *lines[1:]])
    return "\n".join("  ".join(f"{cell!s:{'<' if i == 0 else '>'}{widths[i]}}"
                               for i, cell in enumerate(row)).rstrip() for row in cells)


def amount(value):
    """A number with as many digits as mean something."""
    if value is None:
        return "-"
    return f"{value:,.0f}" if abs(value) >= 100 else f"{value:.3g}"


def verdict(figure):
    """A figure with the bound 0 counts errors. Every other bound is a target for speed or size."""
    if figure.get("holds", True):
        return "ok"
    return "WRONG" if figure.get("bound") == 0 else "MISSED"


def spread(rounds):
    return f"{amount(min(rounds))} to {amount(max(rounds))}" if len(rounds) > 1 else ""


def paired_table(results, markdown=False):
    """One row per workload and server."""
    rows = []
    for result in results:
        for kind, of in result["medians"].items():
            rows.append((result["workload"], kind, amount(of["per_second"]), amount(of["p50_us"]),
                         amount(of["p99_us"]), amount(of["p99_9_us"]), f"{of['cpu_us']:.2f}",
                         f"{of['load_cpu_us']:.2f}", amount(of["resident_mb"])))
    return grid(("workload", "server", "per second", "p50 µs", "p99 µs", "p99.9 µs",
                 "server CPU µs/op", "load CPU µs/op", "RSS MB"), rows, markdown)


def ratio_table(results, markdown=False):
    """One row per workload: the share of the bare server, and multiples of ZooKeeper's figures."""
    rows = []
    for result in results:
        ratio = result.get("ratios", {})
        bounds = {check["name"]: check for check in result.get("checks", ())}
        rows.append((result["workload"],
                     share_cell(result.get("share"), None),
                     *(cell(ratio.get(name)) for name in ("per_second", "p99_us", "cpu_us")),
                     memory_cell(ratio.get("resident_mb"), bounds.get("resident memory"))))
    return grid(("workload", "share of bare", "throughput", "p99", "server CPU per op", "RSS"),
                rows, markdown)


def cell(value):
    return "-" if value is None else f"{value:.2f}×"


def share_cell(share, check):
    if share is None:
        return "-"
    if check is None:
        return f"{share:.0%}"
    return f"{share:.0%} (≥ {check['bound']:.0%} {verdict(check)})"


def memory_cell(ratio, check):
    """The ratio; where there is a bound, that is one for the megabytes."""
    if check is None:
        return cell(ratio)
    return (f"{cell(ratio)} ({check['ratio']:.0f} MB a member ≤ {check['bound']:.0f} "
            f"{verdict(check)})")


def single_table(results, markdown=False):
    """One row per figure of the workloads that have no rounds beside ZooKeeper."""
    rows = [(result["workload"], figure["name"], amount(figure["value"]), figure["unit"],
             spread(figure.get("rounds", ())), wanted(figure))
            for result in results for figure in result["figures"]]
    return grid(("workload", "figure", "value", "unit", "rounds", "target"), rows, markdown)


def wanted(figure):
    """What must hold for a figure, and whether it does; empty if nothing must."""
    for sign, name in (("≤", "bound"), ("≥", "least")):
        if figure.get(name) is not None:
            return f"{sign} {amount(figure[name])} {verdict(figure)}"
    return ""
