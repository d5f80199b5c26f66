"""The tables of docs/operate/performance.md other than the comparison with ZooKeeper."""

import re
from typing import Any

from .consumers import CONSUMERS, PREFETCHES
from .jetstream import BATCHES, RECIPES
from .neighbours import NEIGHBOURS
from .servers import BenchError
from .tables import amount, grid

# Each row is a workload, a label and further cells. In a cell, {NAME} stands for the value of
# the workload's figure NAME, and {NAME|NAME} for the range of several figures.
Row = tuple[str, ...]
Results = dict[str, dict[str, Any]]
PLACEHOLDER = re.compile(r"\{(.*?)\}")
OPERATIONS = ("read", "write", "lock", "watch")
SLOWEST_LOADS = 9
PREFETCH_COLUMNS = tuple(f"prefetch {prefetch}" for prefetch in PREFETCHES)


def large_state(label: str, figure: str, unit: str) -> Row:
    return ("envelope", label,
            *(f"{{{figure}, {znodes:,} znodes}} {unit}" for znodes in (10**6, 10**7)))


def consumer_rows(workload: str) -> list[Row]:
    return [(workload, name, *(f"{{{name}, {column}}}" for column in PREFETCH_COLUMNS))
            for name in CONSUMERS]


TABLES: dict[str, tuple[Row, list[Row]]] = {
    "large states": (("", "1 million znodes", "10 million znodes"), [
        large_state("memory per znode", "memory per znode", "B"),
        large_state("resident memory", "memory with sessions and watches", "MB"),
        large_state("creating the znodes", "creating the znodes", "s"),
        large_state("writing a snapshot", "snapshot", "s"),
        large_state("restart from that snapshot", "restart from the snapshot", "s"),
        large_state("restart with log replay", "restart after the load, with log replay", "s"),
        large_state("a new member, until it serves", "new member, from exec to serving", "s")]),
    "features": (("measurement", "Troupe", "for comparison"), [
        ("http", "HTTP reads", "{read-64, Troupe}/s", "etcd: {read-64, etcd}/s"),
        ("http", "HTTP writes", "{write-64, Troupe}/s", "etcd: {write-64, etcd}/s"),
        ("http-lock", "lock cycles over HTTP", "{acquire and release}/s",
         "writes: {single writes}/s"),
        ("queue", "queue cycles, native and HTTP", "{cycles, native}/s, {cycles, HTTP}/s",
         "ZooKeeper: {cycles, ZooKeeper}/s; Redis: {cycles, Redis}/s"),
        ("queue", "native, with a backlog of a million", "{cycles, native, backlog 1,000,000}/s",
         ""),
        ("queue", "first take after the leader's death",
         "{kill -9 of the leader to the first take, backlog 1,000,000} s", ""),
        ("scheduler", "tasks of four workers with 64 slots each", "{tasks done, median}/s",
         "with one slot each: {tasks done with one slot, median}/s"),
        ("task-instructions", "instructions per task of a one-slot worker",
         "{task of a one-slot worker}", ""),
        ("task-crowd", "processor time per task beside 1,000 idle workers and unmatched jobs",
         "{task in a large crowd} µs", "beside 10: {task in a small crowd} µs"),
        ("idle-workers", "processor time for 50 idle Python workers", "{with idle workers} ms/s",
         "without clients: {without clients} ms/s"),
        ("scheduler", "from a run's start to its task's start, on three members",
         "{from a run's start to its task's, median} ms",
         "slowest: {from a run's start to its task's, maximum} ms"),
        ("scheduler", "from a task's failure to its webhook, at most",
         "{from a failure to its webhook, maximum} ms",
         "across a leader change: {the same across a leader change, maximum} ms"),
        ("pick", "picks among 1,000 instances",
         "{weighted picks|random picks|least_loaded picks|hash picks}/s", ""),
        ("service-watchers", "a change among 10,000 instances reaches 100 watchers",
         "{a registration reaches 100 watchers|a deregistration reaches 100 watchers} ms", ""),
        ("tls", "`read-64` over TLS", "{read-64, Troupe}/s", "ZooKeeper: {read-64, ZooKeeper}/s"),
        ("tls", "`write-64` over TLS", "{write-64, Troupe}/s",
         "ZooKeeper: {write-64, ZooKeeper}/s"),
        ("encryption", "writes with encryption at rest", "{encrypted writes}/s",
         "plain: {plain writes}/s"),
        ("encryption", "writes with compression", "{compressed beside plain} × plain", ""),
        ("memory-million", "memory with a million znodes", "{resident with the znodes} MB",
         "ZooKeeper, with uncollected garbage: {ZooKeeper} MB"),
        ("distant-join", "joining a million znodes, through a proxy that adds 80 ms",
         "{join at 80 ms} s", "without the delay: {join on loopback} s"),
        ("import", "importing a million znodes",
         "{import of a million znodes} s, {peak memory} MB", ""),
        ("backup", "a backup of a million znodes", "{write-1, one backup|write-64, one backup} s",
         ""),
        ("backup", "p99 of `write-1`, `write-64` during backups",
         "{write-1, p99 during backups} ms, {write-64, p99 during backups} ms",
         "alone: {write-1, p99 alone} ms, {write-64, p99 alone} ms"),
        ("undo", "undoing 100,000 deletes among a million znodes", "{undo, median} s",
         "a restart: {restart, median} s"),
        ("close-ephemerals", "closing a session with 400,000 ephemeral znodes",
         "{until every member has removed the znodes} s",
         "other clients' longest read: {longest read of another client} ms; "
         "write: {longest write of another client} ms")]),
    "messages": (("messages per s", "Troupe over HTTP", "NATS JetStream", "Redis Streams"), [
        ("jetstream", f"{recipe}, {batch}", f"{{{recipe}, {batch}, Troupe}}",
         f"{{{recipe}, {batch}, NATS}}", f"{{{recipe}, {batch}, Redis}}")
        for recipe in RECIPES for batch in BATCHES]),
    "consumers": (("messages per s", *PREFETCH_COLUMNS), consumer_rows("consumers")),
    "consumer costs": (("the server's instructions per message", *PREFETCH_COLUMNS),
                       consumer_rows("queue-instructions")),
    "batch costs": (("put, take and ack", "instructions", "log bytes"), [
        ("queue-instructions", "per message, in batches of 100", "{message in batches of 100}",
         "{log of a message in batches of 100}")]),
    "trial": (("measurement", "result"), [
        ("follow", "attaching to a million znodes",
         "{attaching to a million znodes} s, {as a multiple of their import} times their import"),
        ("follow", "lag after ZooKeeper's highest write rate",
         "{lag after ZooKeeper's highest write rate} ms"),
        ("follow", "pipelined reads through ZooKeeper's own observer",
         "{ZooKeeper's read rate, as a share of the trial's} times the trial's rate"),
        ("follow", "ZooKeeper's writes beside its own observer",
         "{write rate with ZooKeeper's observer, as a share of that with the trial} times the rate "
         "beside the trial")]),
    "quotas": (("request", "write", "create", "HTTP queue put"), [
        ("quota-instructions", "added by a hard quota on a pattern, beside 101 other quotas",
         *(f"{{{load}, added by a quota}} %" for load in ("write", "create", "HTTP queue put")))]),
    "requests": (("pipelined ZooKeeper request", "read", "write"), [
        ("instructions", "instructions", "{pipelined read}", "{pipelined write}"),
        *(("access-instructions", f"added by access control, {label}",
           *(f"{{{load} {where}, added when on}} %" for load in ("read", "write")))
          for label, where in (("one grant", "below one grant"),
                               ("11 grants at random", "below 11 grants at random")))]),
    "http requests": (("request over HTTP", "read", "write", "queue put"), [
        ("instructions", "instructions", "{HTTP read}", "{HTTP write}", "{HTTP queue put}")]),
    "native calls": (("path", "get", "setData"), [
        ("submit-paths", label, f"{{get, {path}}}", f"{{setData, {path}}}")
        for label, path in (("Cap'n Proto's RPC system", "RPC system"),
                            ("`direct_calls`", "direct_calls"),
                            ("`plain_calls`", "plain_calls"))]),
    "embedded calls": (("client and server", "embedded", "native port", "embedded, 64 in flight",
                        "native port, 64 in flight"), [
        ("embedded", label, *(f"{{{call}, {count} in flight, {route}}}"
                              for count in (1, 64) for route in ("embedded", "native port")))
        for label, call in (("get", "get"), ("set", "set"), ("queue put", "put"))]),
}
WORKLOADS = (*dict.fromkeys(row[0] for _, rows in TABLES.values() for row in rows), *NEIGHBOURS)


def value(results: Results, workload: str, name: str) -> float:
    """A figure's name may end with a remark in parentheses, which `name` leaves out."""
    for figure in results[workload]["figures"]:
        if figure["name"].partition(" (")[0] == name:
            return float(figure["value"])
    raise BenchError(f"the result of {workload} lacks the figure '{name}'; run "
                     f"`./dev bench {workload}` without --only, and then with --update-docs")


def fill(results: Results, workload: str, cell: str) -> str:
    def text(match: re.Match[str]) -> str:
        values = [value(results, workload, name) for name in match[1].split("|")]
        return " to ".join(dict.fromkeys((amount(min(values)), amount(max(values)))))

    return PLACEHOLDER.sub(text, cell)


def isolation(results: Results) -> str:
    """The loads that delay the quiet client most, and one row for all the others."""
    loads = sorted(((f"`{name.removeprefix('neighbours-')}`",
                     [value(results, name, f"{operation} p99") for operation in OPERATIONS])
                    for name in NEIGHBOURS), key=lambda load: -max(load[1]))
    others = [max(column) for column in zip(*(p99s for _, p99s in loads[SLOWEST_LOADS:]))]
    rows = [(label, *(f"{p99:,.0f}" for p99 in p99s))
            for label, p99s in (*loads[:SLOWEST_LOADS], ("any other load, at most", others))]
    elections, errors = (sum(value(results, name, figure) for name in NEIGHBOURS) for figure in (
        "elections and exited members", "quiet client refused, overrun or disconnected"))
    return (f"{grid(('load', *OPERATIONS), rows, True)}\n\nThe loads caused {elections:.0f} "
            f"elections or exits of a member, and {errors:.0f} errors for the quiet client.")


def blocks(results: Results) -> dict[str, str]:
    """Returns the text of each marked block of the page, by the name in its markers."""
    tables = {name: grid(head, [[fill(results, workload, cell) for cell in cells]
                                for workload, *cells in rows], True)
              for name, (head, rows) in TABLES.items()}
    return {**tables, "isolation": isolation(results)}
