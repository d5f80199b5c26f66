"""The tables of the performance page and the benchmark's README, except the first comparison."""

import re
from typing import Any

from .consumers import CONSUMERS, PREFETCHES
from .jetstream import BATCHES, RECIPES
from .neighbours import NEIGHBOURS
from .noise import WITHIN_NOISE, Figure, is_noise, median_ratio
from .servers import BenchError
from .tables import amount, grid
from .threads import IO_THREADS

# Each row is a workload, a label and further cells. In a cell, {NAME} stands for the value of
# the workload's figure NAME, and {NAME|NAME} for the range of several figures. {A / B} is a ratio,
# and {A ~ B} the value of A; both say so if the difference is within the noise. A control that
# repeats another table's measurement appears only in a ratio.
Row = tuple[str, ...]
Results = dict[str, dict[str, Any]]
PLACEHOLDER = re.compile(r"\{(.*?)\}")
OPERATIONS = ("read", "write", "lock", "watch")
SLOWEST_LOADS = 9
RESULT = ("measurement", "result")
PREFETCH_COLUMNS = tuple(f"prefetch {prefetch}" for prefetch in PREFETCHES)


def large_state(label: str, figure: str, unit: str) -> Row:
    return ("envelope", label,
            *(f"{{{figure}, {znodes:,} znodes}} {unit}" for znodes in (10**6, 10**7)))


def backlog_row(label: str, figure: str, unit: str) -> Row:
    return ("backlog", label, *(f"{{{figure}, 1,000,000 runs of {tenants:,} tenants}} {unit}"
                                for tenants in (3, 100_000)))


def consumer_rows(workload: str) -> list[Row]:
    return [(workload, name, *(f"{{{name}, {column}}}" for column in PREFETCH_COLUMNS))
            for name in CONSUMERS]


def thread_row(label: str, server: str, thread: str) -> Row:
    """Compares each thread with Troupe's serving thread when that has I/O threads."""
    return ("threads", label, *(
        cell for link in ("plain", "TLS") for cell in (
            f"{{{link}, {server}, {thread} ~ {link}, 2 I/O threads, serving thread}}",
            f"{{{link}, {server}, all threads ~ {link}, 2 I/O threads, all threads}}")))


def rival_rows(workload: str, rival: str) -> list[Row]:
    return [(workload, f"`{load}`", f"{{{load}, Troupe}}", f"{{{load}, {rival} ~ {load}, Troupe}}")
            for load in ("read-64", "write-64")]


def fixed_rate_rows(load: str, label: str, rival: str) -> list[Row]:
    return [("fixed-rate", f"{name} in ms at {label}", f"{{{load}, {figure}, Troupe}}",
             *(f"{{{load}, {figure}, {rival} ~ {load}, {figure}, Troupe}}"
               if column == rival else "" for column in ("ZooKeeper", "etcd")))
            for name, figure in (("median", "p50"), ("p99", "p99"))]


TABLES: dict[str, tuple[Row, list[Row]]] = {
    "large states": (("", "1 million znodes", "10 million znodes"), [
        large_state("memory per znode", "memory per znode", "B"),
        large_state("resident memory", "memory with sessions and watches", "MB"),
        large_state("creating the znodes", "creating the znodes", "s"),
        large_state("writing a snapshot", "snapshot", "s"),
        large_state("restart from that snapshot", "restart from the snapshot", "s"),
        large_state("restart with log replay", "restart after the load, with log replay", "s"),
        large_state("a new member, until it serves", "new member, from exec to serving", "s")]),
    "threads": (("processor µs per read", "plain, that thread", "plain, all threads",
                 "TLS, that thread", "TLS, all threads"), [
        *(thread_row(f"Troupe's serving thread, {name}", name, "serving thread")
          for name in IO_THREADS),
        thread_row("ZooKeeper's busiest serial thread", "ZooKeeper", "busiest serial thread")]),
    "tls": (("requests per s over TLS", "Troupe", "ZooKeeper"), rival_rows("tls", "ZooKeeper")),
    "encryption": (("`write-64x16`", "rate, against a plain log"), [
        ("encryption", "with encryption at rest", "{encrypted writes / plain writes}"),
        ("encryption", "with compression", "{compressed writes / plain writes}")]),
    "http": (("requests per s over HTTP", "Troupe", "etcd"), rival_rows("http", "etcd")),
    "delayed lock": (("lock cycle at a follower, with 2 ms between members", "ms"), [
        ("peer-delay", label, f"{{lock cycle at a follower, {client} ~ "
                              "lock cycle at a follower, Python on Troupe}")
        for label, client in (("Troupe's Python library", "Python on Troupe"),
                              *((client, client) for client in (
                                  "kazoo on Troupe", "kazoo on ZooKeeper",
                                  "Curator on ZooKeeper")))]),
    "failover": (("three members", "Troupe", "ZooKeeper", "etcd"), [
        ("failover", "pause in writes after the leader is killed",
         *(f"{{pause in writes, {server}}} s" for server in ("Troupe", "ZooKeeper", "etcd"))),
        *fixed_rate_rows("1,000/s", "1,000 writes a second", "ZooKeeper"),
        *fixed_rate_rows("5,000/s", "5,000 writes a second", "ZooKeeper"),
        *fixed_rate_rows("1,000/s over HTTP", "1,000 writes a second over HTTP", "etcd")]),
    "operations": (RESULT, [
        ("memory-million", "ZooKeeper's memory for a million znodes, with uncollected garbage",
         "{ZooKeeper} MB"),
        ("distant-join", "time to join a million znodes at a round trip of 80 ms, against loopback",
         "{join at 80 ms / join on loopback}"),
        ("import", "importing a million znodes",
         "{import of a million znodes} s, {peak memory} MB"),
        ("undo", "undoing 100,000 deletes among a million znodes", "{undo, median} s"),
        ("close-ephemerals", "closing a session with 400,000 ephemeral znodes",
         "{until every member has removed the znodes} s"),
        ("close-ephemerals", "other clients' longest read and write meanwhile",
         "{longest read of another client} ms, {longest write of another client} ms")]),
    "backups": (RESULT, [
        ("backup", "a backup of a million znodes", "{write-1, one backup|write-64, one backup} s"),
        *(("backup", f"p99 of `{load}`, alone and during backups",
           f"{{{load}, p99 alone}} and {{{load}, p99 during backups}} ms")
          for load in ("write-1", "write-64"))]),
    "cycles": (("32 HTTP connections", "the server's processor time"), [
        ("cycles", "lock cycle: acquire and release", "{lock cycle} µs"),
        ("cycles", "queue cycle: put, take and acknowledge", "{queue cycle} µs")]),
    "lone lock": (RESULT, [
        ("http-lock", "lock cycles of one HTTP connection", "{acquire and release}/s")]),
    "discovery": (RESULT, [
        ("pick", "picks among 1,000 instances, by strategy",
         "{weighted picks|random picks|least_loaded picks|hash picks}/s"),
        ("service-watchers", "a change among 10,000 instances reaches 100 watchers",
         "{a registration reaches 100 watchers|a deregistration reaches 100 watchers} ms")]),
    "scheduler": (RESULT, [
        ("scheduler", "tasks of four workers with 64 slots each", "{tasks done, median}/s"),
        ("scheduler", "with one slot each", "{tasks done with one slot, median}/s"),
        ("scheduler", "from a run's start to its task's start, on three members",
         "{from a run's start to its task's, median} ms, at most "
         "{from a run's start to its task's, maximum} ms"),
        ("scheduler", "from a task's failure to its webhook, at most",
         "{from a failure to its webhook, maximum} ms"),
        ("scheduler", "the same across a leader change",
         "{the same across a leader change, maximum} ms")]),
    "celery": (("empty tasks in Python", "Troupe", "Celery on Redis"), [
        ("celery", "round trip of one task in ms", "{round trip, troupe}",
         "{round trip, celery ~ round trip, troupe}"),
        *(("celery", f"tasks per s with {load}", f"{{{load}, troupe}}",
           f"{{{load}, celery ~ {load}, troupe}}") for load in ("one slot", "eight slots")),
        *(("celery", f"processor time of the {party} per task, with eight slots",
           *(f"{{eight slots, {kind}, processor time of the {party}}} ms"
             for kind in ("troupe", "celery"))) for party in ("submitter", "server", "worker"))]),
    "bullmq": (("100,000 runs in bulk", "Troupe", "BullMQ on Redis"), [
        ("bullmq", label, f"{{{figure}, troupe}}", f"{{{figure}, bullmq ~ {figure}, troupe}}")
        for label, figure in (
            ("seconds to submit them", "submitting"),
            ("server's processor µs to start and finish a run", "server time per run"),
            ("runs per s of one worker process", "runs executed"),
            ("server's bytes of memory per finished run", "memory per finished run"))]),
    "process workers": (("a Python worker with processes", "result"), [
        ("process-workers", "rate of computing tasks with two processes, against one",
         "{computing tasks in two processes / computing tasks in one process}"),
        ("process-workers", "processor time of an empty task, with processes and with threads",
         "{processor time of an empty task in a child} and "
         "{processor time of an empty task in a thread} ms")]),
    "backlog": (("a backlog of a million runs", "3 tenants", "100,000 tenants"), [
        backlog_row("memory per run", "memory per run", "B"),
        *(backlog_row(f"processor time of a {call}, against 10,000 runs",
                      f"{call}, times that at 10,000 runs", "times")
          for call in ("start", "cancellation", "list"))]),
    "entities": (RESULT, [
        *(("entities", f"requests per s with {count} in flight, to an entity and to a plain actor",
           f"{{entity, {count} in flight}} and {{plain actor, {count} in flight}}")
          for count in (1, 64)),
        ("entities", "memory of an entity beyond its actor, among 100,000",
         "{an entity beyond its actor} B"),
        ("entities", "saves per s of 64 entities, and their writes with a `guard`",
         "{saves, 64 entities} and {guarded writes, 64 entities}"),
        ("entities", "saves per s with `groups::stateful`", "{stateful, 64 entities}"),
        ("entities", "transfers per s between 64 accounts", "{transfers, 64 accounts}"),
        ("entities", "a handover with 100 stored entities", "{handover, 100 stored entities} ms"),
        ("entities", "with 100,000 entities and 10,000 alarms",
         "{handover, 100,000 stored entities} ms")]),
    "du": (("a quiet client's p99 in ms", *OPERATIONS), [
        ("du", "alone", *(f"{{{operation}, p99 alone}}" for operation in OPERATIONS)),
        ("du", "during repeated `du`, of {one du} s each",
         *(f"{{{operation}, p99 during du}}" for operation in OPERATIONS))]),
    "sampling": (("read", "pipelined, ZooKeeper's protocol", "HTTP"), [
        ("path-instructions", "added by the sampling for `top --paths`",
         "{read, added by sampling} %", "{HTTP read, added by sampling} %")]),
    "task costs": (RESULT, [
        ("task-crowd", "processor time per lone run, beside 10 idle workers and unmatched jobs",
         "{task in a small crowd} µs"),
        ("task-crowd", "beside 1,000 of each, against 10",
         "{task in a large crowd / task in a small crowd}"),
        ("idle-workers", "processor time with 50 idle Python workers", "{with idle workers} ms/s"),
        ("idle-workers", "processor time without clients", "{without clients} ms/s")]),
    "task instructions": (RESULT, [
        ("task-instructions", "instructions per task of a one-slot worker",
         "{task of a one-slot worker}")]),
    "queues": (RESULT, [
        ("queue", "single messages through ZooKeeper's queue recipe", "{cycles, ZooKeeper}/s"),
        ("queue", "Troupe's rate on the native port, against HTTP",
         "{cycles, native / cycles, HTTP}"),
        ("queue", "its rate at a backlog of a million, against 10,000",
         "{cycles, native, backlog 1,000,000 / cycles, native}"),
        ("queue", "first take after the leader's death, at that backlog",
         "{kill -9 of the leader to the first take, backlog 1,000,000} s")]),
    "commands": (("", "`queue consume`", "a loop in `sh`"), [
        ("consume-cost", "processor time per run of `/bin/true`", "{queue consume} ms",
         "{shell loop ~ queue consume} ms")]),
    "messages": (("messages per s", "Troupe over HTTP", "NATS JetStream", "Redis Streams"), [
        ("jetstream", f"{recipe}, {batch}", f"{{{recipe}, {batch}, Troupe}}",
         *(f"{{{recipe}, {batch}, {other} ~ {recipe}, {batch}, Troupe}}"
           for other in ("NATS", "Redis")))
        for recipe in RECIPES for batch in BATCHES]),
    "consumers": (("messages per s", *PREFETCH_COLUMNS), consumer_rows("consumers")),
    "consumer costs": (("the server's instructions per message", *PREFETCH_COLUMNS),
                       consumer_rows("queue-instructions")),
    "batch costs": (("put, take and ack", "instructions", "log bytes"), [
        ("queue-instructions", "per message, in batches of 100", "{message in batches of 100}",
         "{log of a message in batches of 100}")]),
    "trial": (RESULT, [
        ("follow", "attaching to a million znodes", "{attaching to a million znodes} s"),
        ("follow", "lag after ZooKeeper's highest write rate",
         "{lag after ZooKeeper's highest write rate} ms"),
        ("follow", "rate of pipelined reads, against ZooKeeper's own observer",
         "{reads at the trial / reads at the observer}"),
        ("follow", "ZooKeeper's write rate beside the trial, against that beside its observer",
         "{writes with the trial / writes with the observer}")]),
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
# The workloads of each marked block of the page.
SOURCES = {**{name: tuple(dict.fromkeys(row[0] for row in rows))
              for name, (_, rows) in TABLES.items()}, "isolation": tuple(NEIGHBOURS)}


def find(results: Results, workload: str, name: str) -> Figure:
    """A figure's name may end with a remark in parentheses, which `name` leaves out."""
    for figure in results[workload]["figures"]:
        if figure["name"].partition(" (")[0] == name:
            return dict(figure)
    raise BenchError(f"the result of {workload} lacks the figure '{name}'; run "
                     f"`./dev bench {workload}` without --only, and then with --update-docs")


def value(results: Results, workload: str, name: str) -> float:
    return float(find(results, workload, name)["value"])


def fill(results: Results, workload: str, cell: str) -> str:
    def compared(first: str, operator: str, second: str) -> str:
        ours, theirs = (find(results, workload, name)["rounds"] for name in (first, second))
        is_equal = first != second and is_noise(ours, theirs)
        if operator == "/":
            return WITHIN_NOISE if is_equal else f"{amount(median_ratio(ours, theirs))} times"
        remark = f" ({WITHIN_NOISE})" if is_equal else ""
        return f"{amount(value(results, workload, first))}{remark}"

    def text(match: re.Match[str]) -> str:
        if len(parts := re.split(" ([/~]) ", match[1])) > 1:
            return compared(*parts)
        values = [value(results, workload, name) for name in match[1].split("|")]
        return " to ".join(dict.fromkeys((amount(min(values)), amount(max(values)))))

    return PLACEHOLDER.sub(text, cell)


def isolation(results: Results) -> str:
    """The loads that delay the quiet client most, and one row for all the others."""
    loads = sorted(((f"`{name.removeprefix('neighbours-')}`",
                     [value(results, name, f"{operation} p99") for operation in OPERATIONS])
                    for name in NEIGHBOURS), key=lambda load: -max(load[1]))
    others = [max(column) for column in zip(*(p99s for _, p99s in loads[SLOWEST_LOADS:]))]
    rows = [(label, *(f"{p99:,.0f}" if p99 >= 1 else f"{p99:.1f}" for p99 in p99s))
            for label, p99s in (*loads[:SLOWEST_LOADS], ("any other load, at most", others))]
    elections, errors = (sum(value(results, name, figure) for name in NEIGHBOURS) for figure in (
        "elections and exited members", "quiet client refused, overrun or disconnected"))
    return (f"{grid(('load', *OPERATIONS), rows, True)}\n\nThe loads caused {elections:.0f} "
            f"elections or exits of a member, and {errors:.0f} errors for the quiet client.")


def block(name: str, results: Results) -> str:
    if name == "isolation":
        return isolation(results)
    head, rows = TABLES[name]
    return str(grid(head, [[fill(results, workload, cell) for cell in cells]
                           for workload, *cells in rows], True))
