#!/usr/bin/env python3
"""Every bench program with tiny parameters: correctness only, never time.

usage: test_mode.py NAME, where NAME is one of the functions below without `test_`.
"""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

from lying_proxy import LyingProxy
from run import exit_code, keep
from runner import (catching_up, consumers, discovery, embedded, envelope, ephemerals, http_api,
                    native, page, page_figures, paired, queues, security, single, snapshots,
                    submit_paths, tables)
from runner.backlog import backlog_costs
from runner.bulk_jobs import bullmq
from runner.client_start import python_start
from runner.cycles import cycles
from runner.dispatch import backlog_turns, regions
from runner.distant_join import distant_join
from runner.ensembles import BareEnsemble, TroupeEnsemble
from runner.failover import failover
from runner.fixed_rate import fixed_rate
from runner.idle_workers import idle_workers
from runner.jetstream import jetstream
from runner.libraries import libraries
from runner.log_restart import restart_log
from runner.neighbours import NEIGHBOURS
from runner.noise import sampled
from runner.peer_delay import peer_delay, round_trips
from runner.python_jobs import celery, process_workers
from runner.scheduler import scheduler
from runner.servers import BareEpoll, BareKj, Troupe, binary
from runner.task_crowd import task_crowd
from runner.task_logs import task_logs
from runner.task_ratios import one_slot, run_crowd
from runner.threads import threads
from runner.turns import long_turns
from runner.undo import undo
from runner.usage import du
from runner.workloads import COMPARABLE, run_load
from support.ports import FIRST_OUTGOING, free_port
from support.servers import ROOT, ServerError

TINY = {"count": 300, "warm_up": 0, "keys": 64, "stall": 60}


class Tiny(paired.Timing):
    """As little as possible."""

    def __init__(self):
        super().__init__(quick=True, rounds=1)
        self.warm_up_s = self.first_warm_up_s = self.max_warm_up_s = 0.0
        self.duration_s = 0.05
        self.starts = 1


def expect(condition, what):
    if not condition:
        raise AssertionError(what)


def expect_refusal(words, action):
    """`action` fails, and says why."""
    try:
        action()
    except ServerError as problem:
        expect(words in str(problem), f"the message lacks '{words}': {problem}")
    else:
        raise AssertionError(f"nothing was refused with '{words}'")


def verified(server, *arguments, **options):
    """Runs a workload with --verify; its reading, which must make sense."""
    reading = run_load(server, arguments, verify=True, **{**TINY, **options})
    latency = reading["latency_us"]
    expect(reading["operations"] > 0, f"{arguments}: no operation")
    expect(0 < latency["p50"] <= latency["p99"] <= latency["max"], f"{arguments}: {latency}")
    expect(reading["server_process"]["resident_kib"] > 0, f"{arguments}: no memory of the server")
    return reading


def expect_page_rows(figures, *workloads):
    """Fails if the performance page needs a figure that these workloads have not returned."""
    for workload, *cells in (row for _, rows in page_figures.TABLES.values() for row in rows):
        if workload in workloads:
            page_figures.fill({workload: {"figures": figures}}, workload, " ".join(cells))


def test_load(folder):
    """Every workload against Troupe, verified."""
    with Troupe(folder) as server:
        for name in ("read", "exists", "write", "mixed", "create"):
            verified(server, name)
            verified(server, name, "--connections", 8, "--outstanding", 4)
        verified(server, "sessions", "--connections", 8)
        verified(server, "watch", "--connections", 10)
        verified(server, "watch", "--connections", 10, "--persistent")
        verified(server, "lock", "--connections", 5, count=50)
        verified(server, "queue", "--connections", 6)
        verified(server, "load", "--connections", 3, "--batch", 7, keys=1000, count=1000)
        expect(verified(server, "hold", "--connections", 20, "--watches", 500, keys=100,
                        duration=0.05)["events_at_the_end"] == 500, "events are missing")
        last = single.known_read(1000)
        expect(first_error(server, last) == 0, "the last znode of load is not where it should be")


def first_error(server, request):
    return single.first_answer.try_once(server.port, request)[0]


def test_verify(folder):
    """--verify finds what a server gets wrong, and failures are said."""
    with BareEpoll(folder) as server:
        run_load(server, ("read", "--connections", 4, "--outstanding", 4), **TINY, keep=True)
        for workload in (("write",), ("read",), ("lock", "--connections", 2)):
            expect_refusal("verify: ", lambda w=workload: run_load(
                server, w, verify=True, keep=True, **TINY))
    with Troupe(folder / "lock") as server, LyingProxy(server) as proxy:
        expect_refusal("have the lock at the same time", lambda: run_load(
            proxy, ("lock", "--connections", 2), verify=True, keep=True, **TINY))
    expect_refusal("cannot connect to", lambda: run_load(server, ("read",), **TINY))
    for words, line in (("no workload 'reed'", ["reed"]), ("--keys takes a number", ["--keys", "x"]),
                        ("HOST:PORT", ["read", "--server", "127.0.0.1:1,x"]),
                        ("unknown option --key", ["read", "--key", "1"])):
        done = subprocess.run([binary("troupe_bench"), *line], capture_output=True, text=True,
                              check=False)
        expect(done.returncode == 1 and words in done.stderr, f"{line}: {done.stderr}")


def test_bare(folder):
    """The bare servers answer every workload that they are there for."""
    for kind in (BareEpoll, BareKj):
        with kind(folder / kind.kind) as server:
            for load in (("read",), ("write",), ("sessions",), ("watch",)):
                reading = run_load(server, (*load, "--connections", 8), keep=True, **TINY)
                expect(reading["operations"] > 0, f"{kind.kind} {load}: no operation")
    with BareEnsemble(folder / "ensemble") as ensemble:
        first, second, leader = ensemble.members
        first.process.send_signal(signal.SIGSTOP)
        run_load(ensemble, ("write", "--root", "/replicated"), keep=True, **TINY)
        logs = [(member.data_dir / "log").read_bytes() for member in (second, leader)]
        expect(logs[0] == logs[1] and b"/replicated" in logs[0], "the follower lacks the log")
        second.process.send_signal(signal.SIGSTOP)
        expect_refusal("does not answer", lambda: run_load(ensemble, ("write",), stall=0.2))


def test_runner(folder):
    """The measurements and tables of ./dev bench."""
    timing = Tiny()
    servers = paired.make_servers(["troupe"], folder)
    with servers[0]:
        results = [paired.measure(COMPARABLE[name], servers, timing, print)
                   for name in ("read-64x16", "watchers-1000")]
    expect("read-64x16" in tables.paired_table(results), "a result is not in the table")
    figures = [*single.cold_start(folder, timing, ["troupe"]),
               *single.memory_million(folder, timing, ["troupe"], 2000),
               *single.restart_million(folder, timing, ["troupe"], 2000),
               *restart_log(folder, timing, ["troupe"], 2000, baseline=servers[0].program),
               *idle_workers(folder, timing, ["troupe"], 2, 1)[:1],
               *single.watches_million(folder, timing, ["troupe"], 2000, 10),
               *single.connections_10000(folder, timing, ["troupe"], 100),
               *native.native(folder, timing, ["troupe"]),
               *native.lock(folder, timing, ["troupe"], 4)]
    expect(all(one["value"] > 0 for one in figures), f"a figure is nothing: {figures}")
    latency, taken = snapshots.measure(folder / "snapshots", {"log.snapshot_transactions": 100},
                                       1000, 0.1)
    expect(taken > 0 and latency["max"] > 0, f"{taken} snapshots, {latency}")
    for table in submit_paths.CAPABILITY_TABLES.values():
        port = free_port()
        with Troupe(folder / "submit", **{"native.listen": f"127.0.0.1:{port}"}):
            submit_paths.submit(port, submit_paths.WRITE, table, 2)


def test_scheduler(folder):
    """The scheduler's measurements of ./dev bench."""
    figures = scheduler(folder, Tiny(), ["troupe"], 2, 16, 2)
    figures += task_crowd(folder, Tiny(), ["troupe"], 20)
    figures += one_slot(folder, Tiny(), ["troupe"]) + run_crowd(folder, Tiny(), ["troupe"], 20)
    figures += celery(folder, Tiny(), ["troupe"]) + process_workers(folder, Tiny(), [], 1000)
    expect(len(bullmq(folder, Tiny(), ["troupe"], 50)) > 1, "the bulk runs have no figures")
    figures += regions(folder, Tiny(), ["troupe"], 400)
    expect_page_rows(figures, "scheduler", "task-crowd", "process-workers")
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")


def test_http_lock(folder):
    """The lock cycle over HTTP. The rest of that workload needs wrk and etcd."""
    figures = http_api.http_lock(folder, Tiny(), ["troupe"])
    expect_page_rows(figures, "http-lock")
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")


def test_client_start(folder):
    """The imports. The commands need etcd."""
    figures = python_start(folder, Tiny())
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")


def test_service_watchers(folder):
    """Every watcher receives each change. The workload `pick` needs wrk."""
    figures = discovery.service_watchers(folder, Tiny(), ["troupe"], 20, 3)
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")


def test_security(folder):
    """The measurements of TLS and of encryption at rest, for Troupe alone."""
    figures = [*security.tls(folder, Tiny(), ["troupe"]),
               *security.encryption(folder, Tiny(), ["troupe"])]
    expect_page_rows(figures, "encryption")
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")


def test_threads(folder):
    """The I/O threads take part in reads, plain and over TLS."""
    timing = Tiny()
    timing.duration_s = 0.5
    figures = threads(folder, timing, ["troupe"])
    expect(len(figures) == 8, f"figures: {figures}")
    for serving, total in zip(figures[::2], figures[1::2]):
        expect(serving["value"] <= total["value"] > 0, f"{serving} of {total}")


def test_queue(folder):
    """The queue measurements of Troupe alone, and the detection of lost and repeated messages."""
    figures = queues.queue(folder, Tiny(), ["troupe"], 500, 2000)
    figures += cycles(folder, Tiny(), ["troupe"], baseline=binary("troupe"))
    figures += consumers.consume_cost(folder, Tiny(), ["troupe"], 20)
    expect_page_rows(figures, "cycles", "consume-cost")
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")
    with queues.QueueTroupe(folder / "verify") as server:
        queue = queues.Queue("http", server.http_port, server.folder / "ledger")
        for words, states in (("acknowledged twice", "01"), ("were lost", "000")):
            queue.ledger.write_text("")
            queue.run("fill", 2)
            queue.ledger.write_text(states)
            expect_refusal(words, lambda: queue.run("drain"))


def test_consumers(folder):
    """Every library's consumer empties the queue, and one that leaves a message is found."""
    figures = consumers.consumers(folder, Tiny(), ["troupe"], 30)
    expect(len(figures) == 12 and all(one["value"] > 0 for one in figures), f"figures: {figures}")
    figures = consumers.python_cost(folder, Tiny(), ["troupe"], 10)
    expect(len(figures) == 10 and figures[0]["value"] > 0, f"figures: {figures}")
    with queues.QueueTroupe(folder / "verify") as server:
        consumers.fill(server, 3)
        expect_refusal("has not acknowledged every message",
                       lambda: consumers.Consumer("queue consume", 10, []).run(server, 2))


def test_libraries(folder):
    """Every library completes each of its loads, and reads the right results."""
    figures = libraries(folder, Tiny(), ["troupe"])
    expect(len(figures) == 94 and all(one["value"] > 0 for one in figures), f"figures: {figures}")


def test_jetstream(folder):
    """Troupe's queue and topic deliver each message once, singly and in batches."""
    figures = jetstream(folder, Tiny(), ["troupe"], 2000)
    expect(len(figures) == 4 and all(one["value"] > 0 for one in figures), f"figures: {figures}")


def test_ensemble(folder):
    """Three members, with clients at each of them."""
    timing = Tiny()
    servers = paired.make_servers(["troupe"], folder, "ensemble")
    with servers[0] as ensemble:
        expect(isinstance(ensemble, TroupeEnsemble) and len(ensemble.pids.split(",")) == 3,
               "an ensemble is something else")
        expect(ensemble.leader() in ensemble.members, "the leader is somebody else")
        for load in (("mixed",), ("sessions",), ("watch",), ("create",), ("queue",)):
            verified(ensemble, *load, "--connections", 9)
        modes = [member.mode() == "follower" for member in ensemble.members]
        expect(sum(modes) == 2, f"followers: {modes}")
        results = [paired.measure(COMPARABLE[name], servers, timing, print)
                   for name in ("ensemble-write-64x16", "ensemble-sessions")]
    of = results[0]["medians"]["troupe"]
    expect(of["resident_mb"] > 10 and of["per_second"] > 0, f"three members are less: {of}")
    for share, holds in ((0.94, False), (0.96, True)):
        check = paired.checks(COMPARABLE["ensemble-write-1"],
                              {"of_baseline": share, "medians": {"troupe": {"resident_mb": 150}}})
        expect([one["holds"] for one in check] == [holds, True], f"checks: {check}")


def test_scheduling(folder):
    """By default, the reactor uses SCHED_BATCH for a crowd of local clients, not for a lone one."""
    def policies(server, connections):
        load = pool.submit(run_load, server, ("read", "--connections", connections), warm_up=0,
                           duration=0.2, keep=True)
        seen = set()
        while concurrent.futures.wait([load], 0.002).not_done:
            seen.add(os.sched_getscheduler(server.pid))
        load.result()
        return seen
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with Troupe(folder) as server:
            expect(policies(server, 1) == {os.SCHED_OTHER}, "a lone client counts as a crowd")
            expect(any(os.SCHED_BATCH in policies(server, 64) for _ in range(50)),
                   "a crowd does not change the policy")
        with Troupe(folder, **{"runtime.scheduling": "normal"}) as server:
            expect(policies(server, 64) == {os.SCHED_OTHER}, "`normal` changes the policy")


def test_ports(folder):
    """Nobody else gets the port of a server; if somebody has it, that is said at once."""
    ports = [free_port() for _ in range(200)]
    expect(len(set(ports)) == 200, "a port was given twice")
    first = int(FIRST_OUTGOING.read_text("ascii").split()[0])
    expect(max(ports) < first, f"port {max(ports)} may become that of a connection")
    ensemble = TroupeEnsemble(folder)
    with socket.create_server(("127.0.0.1", ensemble.members[2].port)):
        expect_refusal("Address already in use", ensemble.start)
        ensemble.kill9()


def test_catching_up(folder):
    """Members that were away, and new ones, while others write at a pace."""
    timing = Tiny()
    timing.rounds, timing.duration_s = 1, 0.5
    catching_up.SHORT_LOGS.update({"log.snapshot_transactions": 100, "log.segment_bytes": "64KiB",
                                   "log.first_segment_bytes": "64KiB"})
    for figures in (catching_up.ensemble_return(folder, timing, ["troupe"], 2000),
                    catching_up.ensemble_join(folder, timing, ["troupe"], 20_000)):
        expect(all(one["value"] > 0 for one in figures), f"a figure is nothing: {figures}")


def test_envelope(folder):
    """The measurements of large states, with small ones."""
    figures = ephemerals.close_ephemerals(folder, Tiny(), ["troupe"], 2500)
    envelope.OPTIONS.update({"log.segment_bytes": "64KiB", "log.first_segment_bytes": "64KiB"})
    figures += envelope.envelope(folder, Tiny(), ["troupe"], 20_000)
    figures += distant_join(folder, Tiny(), ["troupe"], 20_000)
    figures += undo(folder, Tiny(), ["troupe"], 10_000)
    expect_page_rows(figures, "close-ephemerals", "undo", "distant-join")
    figures += backlog_costs(folder, Tiny(), ["troupe"], 2_000)
    figures += du(folder, Tiny(), ["troupe"], 5_000)
    expect_page_rows(figures, "du")
    figures += task_logs(folder, Tiny(), ["troupe"], 200_000, 1)
    expect(all(one["value"] > 0 for one in figures if one["unit"] == "s"), f"a time is zero: {figures}")


def test_turns(folder):
    """The meter sees the turns of servers with 3,000 results, 300 entities and 1,000 runs."""
    figures = long_turns(folder, Tiny(), ["troupe"], 0.001)
    figures += backlog_turns(folder, Tiny(), ["troupe"], 1000)
    expect(len(figures) == 11 and all(one["value"] > 0 for one in figures), f"figures: {figures}")


def test_neighbours(folder):
    """A quiet client beside small versions of three heavy loads."""
    for name in ("watchers", "writers", "keyed-calls"):
        figures = NEIGHBOURS[f"neighbours-{name}"](folder, Tiny(), ["troupe"], 0.01)
        expect(sum(one["unit"] == "ms" and one["value"] > 0 for one in figures) == 4,
               f"{name}: a latency is missing: {figures}")
        expect(all(one["holds"] for one in figures if one.get("bound") == 0),
               f"{name}: the quiet client was harmed: {figures}")


def test_peer_delay(folder):
    """Each request waits for the relays. The simulation checks the exact counts."""
    counts = round_trips(folder, Tiny(), ["troupe"], round_trip_s=0.02)
    expect(len(counts) == 18 and all(one["value"] >= 1 for one in counts), f"counts: {counts}")
    times = peer_delay(folder, Tiny(), ["troupe"])
    expect(len(times) == 18 and all(one["value"] >= 2 for one in times), f"times: {times}")


def test_failover(folder):
    """The killed member returns for the second round."""
    timing = Tiny()
    timing.rounds = 2
    pause, = failover(folder, timing, ["troupe"])
    expect(len(pause["rounds"]) == 2 and min(pause["rounds"]) > 0, f"pauses: {pause}")


def test_fixed_rate(folder):
    """Both protocols, with and without the leader's wait for larger batches."""
    timing = Tiny()
    timing.duration_s = 0.3
    figures = fixed_rate(folder, timing, ["troupe"])
    expect(figures and all(one["value"] > 0 for one in figures), f"a figure is zero: {figures}")


def test_page(folder):
    """Saved results become the tables and the chart of the performance page."""
    def compared(name):
        medians = {kind: {"per_second": rate, "p99_us": 1000, "resident_mb": 1, "cpu_us": 9}
                   for kind, rate in zip(page.SERVERS, (500, 100, 1000))}
        result = {"workload": name, "rounds": 3, "duration_s": 2, "medians": medians, "share": 0.5,
                  "ratios": {"per_second": 5},
                  "readings": {kind: [median] * 3 for kind, median in medians.items()}}
        return {**result, "checks": paired.checks(COMPARABLE[name], result)}
    files = [pathlib.Path(shutil.copy(ROOT / name, folder))
             for name in ("docs/operate/performance.md", "test/bench/README.md")]
    file = files[0]
    saved = [compared(name) for name in page.COMPARED]
    expect_refusal("no table has complete results", lambda: page.update(files, []))
    figures = {name: [] for name in page.WORKLOADS if name not in page.COMPARED}
    figures["encryption"] = [sampled("plain writes", (90, 100, 120), ""),
                             sampled("encrypted writes", (110, 115, 130), ""),
                             sampled("compressed writes", (45, 50, 60), "")]
    for _, rows in page_figures.TABLES.values():
        for workload, *cells in rows:
            for names in page_figures.PLACEHOLDER.findall(" ".join(cells)):
                figures[workload] += [sampled(name, [7001 + index] * 3, "")
                                      for index, name in enumerate(re.split(r"\|| [/~] ", names))]
    for index, name in enumerate(NEIGHBOURS):
        figures[name] = [single.figure("elections and exited members", 1, "", 0),
                         single.figure("quiet client refused, overrun or disconnected", 0, "", 0),
                         *(single.figure(f"{operation} p99 (alone: 1.0)", index, "ms", 1)
                           for operation in page_figures.OPERATIONS)]
    saved += [{"workload": name, "figures": of} for name, of in figures.items()]
    for result in saved:
        keep(folder, result, paired.Timing(False, 3), 0)
    expect(not page.update(files, saved), "a table was skipped")
    texts = [each.read_text("utf-8") for each in files]
    text = "".join(texts)
    for words in ("| `write-64x16` | 500 | 100 | 1,000 | 50% | 5.0 |", "| 7,001 to 7,004/s |",
                  "| writing a snapshot | 7,001 s | 7,001 s |", "| `rate-limit` | 14 |",
                  "| with encryption at rest | within the noise |",
                  "| with compression | 0.5 times |", "| 7,001 (within the noise) |",
                  "| any other load, at most | 5 |", "caused 15 elections", "## Tuning"):
        expect(words in text, f"the pages lack '{words}'")
    expect("| instructions | 7,001 | 7,001 |" in texts[1],
           "the README lacks the counts of instructions")
    expect("target" not in texts[0] and "missed" not in texts[0], "the page shows a target")
    figures["undo"].pop()
    saved[0]["rounds"], saved[-1]["version"] = 2, "0.1.0"
    skipped = page.update(files, saved)
    expect(set(skipped) == {"comparison", "operations", "isolation"}, f"skipped: {skipped}")
    expect([each.read_text("utf-8") for each in files] == texts,
           "incomplete results have changed a page")
    codes = [exit_code([{"figures": [single.figure("a", 2, "", bound) for bound in bounds]}])
             for bounds in ([2], [1], [1, 0])]
    expect(codes == [0, 3, 2], f"the codes for met, missed and wrong are {codes}")
    labels = [node.text for node in ElementTree.parse(file.with_suffix(".svg")).iter()]
    expect(set(page.COMPARED) <= set(labels), f"the chart lacks a workload: {labels}")


def test_embedded(folder):
    """An actor's calls succeed on both routes, and an unknown call is refused."""
    for route in embedded.ROUTES:
        for call in embedded.CALLS:
            embedded.run_calls(folder, route, call, 8, 50)
    expect_refusal("usage", lambda: embedded.run_calls(folder, "embedded", "guess", 1, 1))
    memory = embedded.stateless_entities(folder, 100, 100_000)[-1]
    expect(memory["holds"], f"an entity takes {memory['value']} bytes beyond its actor")
    expect(all(row["value"] > 0 for row in embedded.durable_entities(folder, 100, 200)),
           "a figure of durable entities is missing")


def test_micro(_folder):
    """Every micro-benchmark runs, and reports as JSON."""
    done = subprocess.run([binary("micro_bench"), "--test", "--json", "-"], capture_output=True,
                          text=True, check=True)
    results = json.loads(done.stdout)["results"]
    expect(len(results) > 10 and all(one["ns_per_op"] > 0 for one in results), f"{results}")


def main():
    test = globals()["test_" + sys.argv[1]]
    with tempfile.TemporaryDirectory(prefix="bench-") as folder:
        test(pathlib.Path(folder))


if __name__ == "__main__":
    main()
