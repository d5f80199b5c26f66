#!/usr/bin/env python3
"""The runner behind `./dev bench`; see docs/operate/performance.md."""

import argparse
import json
import os
import pathlib
import platform
import shutil
import sys
import time

from runner import noise, page, paired, tables
from runner.access_control import ACCESS_CONTROL
from runner.backlog import BACKLOG
from runner.backup import BACKUP
from runner.bulk_jobs import BULK_JOBS
from runner.catching_up import CATCHING_UP
from runner.client_start import CLIENT_START
from runner.consumers import QUEUE_CONSUMERS
from runner.cycles import CYCLES
from runner.discovery import DISCOVERY
from runner.dispatch import DISPATCH
from runner.embedded import EMBEDDED
from runner.distant_join import DISTANT_JOIN
from runner.envelope import ENVELOPE
from runner.ephemerals import EPHEMERALS
from runner.failover import FAILOVER
from runner.fixed_rate import FIXED_RATE
from runner.http_api import HTTP_API
from runner.idle_workers import IDLE_WORKERS
from runner.instructions import INSTRUCTIONS
from runner.jetstream import JETSTREAM
from runner.libraries import CLIENT_LIBRARIES
from runner.log_restart import LOG_RESTART
from runner.migration import MIGRATION
from runner.native import NATIVE
from runner.neighbours import NEIGHBOURS
from runner.peer_delay import PEER_DELAY
from runner.python_jobs import PYTHON_JOBS
from runner.queues import QUEUES
from runner.scheduler import SCHEDULER
from runner.security import SECURITY
from runner.servers import KINDS, BenchError, measured_version
from runner.single import SINGLE as ALONE
from runner.submit_paths import SUBMIT_PATHS
from runner.task_crowd import TASK_CROWD
from runner.task_logs import TASK_LOGS
from runner.task_ratios import ONE_SLOT, RUN_CROWD
from runner.threads import THREADS
from runner.turns import TURNS
from runner.undo import UNDO
from runner.usage import USAGE
from runner.waiting import WAITING
from runner.workloads import COMPARABLE, ENSEMBLE, PAIRED, disk_folder
from support.servers import ROOT, ServerError

RESULTS = ROOT / "build" / "bench"
PAGES = (ROOT / "docs/operate/performance.md", ROOT / "test/bench/README.md")
SINGLE = {**ALONE, **NATIVE, **CATCHING_UP, **HTTP_API, **QUEUES, **DISCOVERY, **SECURITY}
SINGLE |= MIGRATION | BACKUP | INSTRUCTIONS | EPHEMERALS | ENVELOPE | NEIGHBOURS | SUBMIT_PATHS
SINGLE |= DISTANT_JOIN | ONE_SLOT | RUN_CROWD | THREADS | CYCLES | PYTHON_JOBS
SINGLE |= USAGE | BACKLOG | TURNS | WAITING | BULK_JOBS | CLIENT_START | DISPATCH
SINGLE |= ACCESS_CONTROL | IDLE_WORKERS | LOG_RESTART | PEER_DELAY | FAILOVER | FIXED_RATE
SINGLE |= CLIENT_LIBRARIES
SINGLE |= UNDO | EMBEDDED | TASK_LOGS | JETSTREAM | SCHEDULER | QUEUE_CONSUMERS | TASK_CROWD
TAKES_BASELINE = {*COMPARABLE, *LOG_RESTART, *ONE_SLOT, *CYCLES, *PEER_DELAY, "http",
                  "path-instructions", *WAITING}
MOST_STOLEN = 0.02
EXIT_WRONG, EXIT_MISSED = 2, 3


def say(text):
    print(text, file=sys.stderr, flush=True)


def arguments():
    names = ", ".join([*COMPARABLE, *SINGLE])
    parser = argparse.ArgumentParser(
        prog="./dev bench",
        description="Measures Troupe beside ZooKeeper and a bare server, or by itself.",
        epilog=f"Workloads: {names}. Without any: the comparisons on one server "
               f"({', '.join(PAIRED)}); `all`: these and those of Troupe alone; `recipes`: the "
               "native protocol, locks and the scheduler; `ensemble`: three members of each; "
               "`http` compares the HTTP API with etcd's JSON gateway; `queue` compares work "
               "queues with ZooKeeper's queue recipe and Redis Streams; `jetstream` compares "
               "queues and topics with NATS JetStream and Redis Streams, also in batches of 100; "
               "`libraries` runs each library's worker, consumers and lock cycle; "
               "`consumers` runs each library's queue consumer; `queue-instructions` counts what "
               "batches and those consumers cost the server; `pick` and "
               "`service-watchers` measure service discovery; `tls` and `encryption` measure "
               "the cost of security; `instructions` counts instructions with callgrind; "
               "`round-trips` counts the round trips between members that a request takes; "
               "`peer-delay` times those requests with a round trip of 2 ms; "
               "`failover`: the pause in writes after the leader's death; "
               "`fixed-rate`: the latency of writes at a fixed arrival rate; "
               "`threads`: processor time per read and thread, without and with I/O threads; "
               "`cycles`: processor time of a queue cycle and a lock cycle; "
               "`client-start` compares `troupe get` with etcdctl, and `import troupe` with kazoo; "
               "`consume-cost` compares `queue consume` with a shell loop; "
               "`python-cost` compares Python's consumers with those of release 0.6.0; "
               "`access-instructions` counts those that access control adds; "
               "`quota-instructions` counts those that quotas add; "
               "`path-instructions` counts those that the sampling of paths adds; "
               "`waiting-instructions` counts those of calls that wait, also in a long line; "
               "`du`: a quiet client while `troupe du` measures a million znodes; "
               "`task-instructions` counts those of a scheduler's task; "
               "`task-crowd` measures a task beside 1,000 idle workers and unmatched jobs; "
               "`busy-jobs` counts a task's instructions beside 200 jobs with a backlog; "
               "`long-turns`: the serving thread's longest turn with millions of runs; "
               "`one-slot` measures the rate of workers with one slot; "
               "`celery` compares Python's submitters and workers with Celery on Redis; "
               "`bullmq` compares 100,000 runs in bulk with BullMQ on Redis; "
               "`regions`: the share of parcels that reach their cheap centre; "
               "`backlog-turns`: a new leader and the longest turn beside a million waiting runs; "
               "`dispatch`: these two, `celery` and `bullmq`; "
               "`process-workers` compares Python's workers with threads and with processes; "
               "`run-crowd` measures a start beside 3,000 active runs; "
               "`submit-paths` counts them for each way to decode a native call; "
               "`embedded` counts them for an actor's calls with and without a socket; "
               "`entities` compares entities with plain remote actors; "
               "`close-ephemerals` closes a session with 400,000 ephemeral znodes; "
               "`neighbours`: a quiet client beside each heavy load in turn; "
               "`follow` measures a trial beside ZooKeeper; "
               "`envelope` measures ten million znodes; `manual`: all that "
               "docs/operate/performance.md and test/bench/README.md show, which it then "
               "rewrites. The exit code is 3 if only targets were missed, and 2 for a wrong "
               "result or an error.")
    parser.add_argument("workloads", nargs="*", metavar="WORKLOAD")
    parser.add_argument("--rounds", type=int, help="paired rounds (default 5; quick: 2)")
    parser.add_argument("--duration", type=float, metavar="SECONDS",
                        help="length of a round (default 3; quick: 1)")
    parser.add_argument("--quick", action="store_true", help="short rounds, for a first look")
    parser.add_argument("--only", action="append", choices=sorted(KINDS),
                        help="measure only this server (can be given more than once)")
    parser.add_argument("--baseline", metavar="PROGRAM", type=os.path.abspath,
                        help="compare the throughput with another troupe program, instead of "
                             "ZooKeeper and the bare server")
    parser.add_argument("--against", metavar="RELEASE",
                        help="use the previous release, 0.8.0, as the baseline; the first "
                             "run builds it from the git history, into build/releases")
    parser.add_argument("--limit", action="store_true",
                        help="also measure the bare server on KJ's event loop")
    parser.add_argument("--data", default=str(RESULTS), help="folder on a real disk for the "
                        "servers' data (default build/bench)")
    parser.add_argument("--results", default=str(RESULTS), help="folder for WORKLOAD.json")
    parser.add_argument("--markdown", action="store_true",
                        help="measure nothing; print the results that are there as markdown")
    parser.add_argument("--update-docs", action="store_true",
                        help="measure nothing; rewrite each table of docs/operate/performance.md "
                             "and test/bench/README.md that has complete saved results")
    arguments = parser.parse_args()
    if arguments.against:  # ./dev replaces the option by --baseline.
        parser.error("only ./dev builds a release; run: ./dev bench --against RELEASE")
    if arguments.baseline and not arguments.workloads:
        arguments.workloads = [*PAIRED, *LOG_RESTART]
    return arguments


def chosen(names):
    """The names of the workloads to run."""
    if not names:
        return list(PAIRED)
    if names == ["all"]:
        return [*PAIRED, *ALONE]
    if names == ["manual"]:
        return list(page.WORKLOADS)
    if names == ["neighbours"]:
        return list(NEIGHBOURS)
    if names == ["recipes"]:
        return [*NATIVE, "scheduler"]
    if names == ["dispatch"]:
        return ["bullmq", "celery", *DISPATCH]
    if names == ["ensemble"]:
        return [*ENSEMBLE, *CATCHING_UP]
    unknown = [name for name in names if name not in COMPARABLE and name not in SINGLE]
    if unknown:
        raise BenchError(f"there is no workload {unknown[0]}; there are "
                         f"{', '.join([*COMPARABLE, *SINGLE])}")
    return names


def machine():
    """What the figures depend on, beside the programs."""
    info = pathlib.Path("/proc/cpuinfo").read_text()
    models = [line.split(":", 1)[1].strip() for line in info.splitlines()
              if line.startswith("model name")]
    return {"processor": models[0] if models else platform.machine(),
            "processors": os.cpu_count(), "kernel": platform.release()}


def processor_ticks():
    """Of all processors since the machine's start: all, and those that its host took for others."""
    ticks = [int(one) for one in pathlib.Path("/proc/stat").read_text().split()[1:9]]
    return sum(ticks), ticks[7]


def warn_if_disturbed(before):
    """A virtual machine cannot be made idle from within."""
    passed, stolen = (now - then for now, then in zip(processor_ticks(), before))
    if stolen > MOST_STOLEN * passed:
        say(f"bench: the host of this virtual machine took {stolen / passed:.0%} of its processors' "
            "time, which changes ratios too; measure again later")


def keep(folder, result, timing, started):
    """Adds the conditions to the result, and writes WORKLOAD.json."""
    result.update(machine=machine(), version=measured_version(), rounds=timing.rounds,
                  duration_s=timing.duration_s, elapsed_s=round(time.monotonic() - started))
    say(f"  {result['workload']} took {result['elapsed_s']} s")
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{result['workload']}.json"
    path.write_text(json.dumps(result, indent=1) + "\n")


def kept(folder):
    """The results that are there, in the order of the workloads."""
    for name in [*COMPARABLE, *SINGLE]:
        path = folder / f"{name}.json"
        if path.exists():
            yield json.loads(path.read_text())


def run_paired(names, kinds, timing, folder, results, baseline):
    """Measures these workloads over servers that run all the time."""
    for what in ("single", "ensemble"):
        mine = [name for name in names if COMPARABLE[name].servers == what]
        if mine:
            yield from run_over(what, mine, kinds, timing, folder, results, baseline)


def run_over(what, names, kinds, timing, folder, results, baseline):
    """The workloads that need the same servers."""
    servers = paired.make_servers(kinds, folder, what)
    if baseline:
        servers.append(paired.make_baseline(baseline, folder, what))
    try:
        for server in servers:
            say(f"starting {server.kind}")
            server.start()
        for name in names:
            started = time.monotonic()
            result = paired.measure(COMPARABLE[name], servers, timing, say)
            keep(results, result, timing, started)
            yield result
    finally:
        for server in servers:
            if server.process is not None:
                server.kill9()


def run_single(names, kinds, timing, folder, results, baseline):
    options = {"baseline": baseline} if baseline else {}
    for name in names:
        say(f"  {name}")
        started = time.monotonic()
        result = {"workload": name, "says": SINGLE[name].__doc__.split("\n")[0],
                  "figures": SINGLE[name](folder, timing, kinds, **options)}
        keep(results, result, timing, started)
        yield result


def baseline_rounds(readings):
    ours, theirs = (paired.rates_of(readings, kind) for kind in ("troupe", "baseline"))
    remark = f", {noise.WITHIN_NOISE}" if noise.is_noise(ours, theirs) else ""
    return " ".join(f"{own / other:.0%}" for own, other in zip(ours, theirs)) + remark


def show(comparable, single, markdown):
    parts = []
    if comparable:
        parts.append(tables.paired_table(comparable, markdown))
        if any("share" in result or "ratios" in result or COMPARABLE[result["workload"]].resident_mb
               for result in comparable if "checks" in result):
            parts.append(("" if markdown else "Troupe as a share of the bare server, and as a "
                          "multiple of ZooKeeper:\n") +
                         tables.ratio_table(comparable, markdown))
    if rows := [(result["workload"], tables.share_cell(check["ratio"], check),
                 baseline_rounds(result["readings"]))
                for result in comparable for check in result.get("checks", ())
                if check["name"] == "share of the baseline"]:
        parts.append(tables.grid(("workload", "throughput as a share of the baseline", "rounds"),
                                 rows, markdown))
    if single:
        parts.append(tables.single_table(single, markdown))
    print("\n" + "\n\n".join(parts))


def exit_code(results):
    verdicts = {tables.verdict(figure) for result in results
                for figure in (*result.get("checks", ()), *result.get("figures", ()))}
    if "WRONG" in verdicts:
        say("bench: a result is wrong; see WRONG above")
        return EXIT_WRONG
    if "MISSED" in verdicts:
        say("bench: no result is wrong, but a target was missed; see MISSED above")
        return EXIT_MISSED
    return 0


def update_page(results):
    for table, reason in page.update(PAGES, results).items():
        say(f"bench: the table '{table}' keeps its figures: {reason}")


def main():
    wishes = arguments()
    results = pathlib.Path(wishes.results)
    if wishes.update_docs:
        update_page(list(kept(results)))
        return 0
    if wishes.markdown:
        there = list(kept(results))
        show([r for r in there if "medians" in r], [r for r in there if "figures" in r], True)
        return 0
    names = chosen(wishes.workloads)
    bare = ["bare-epoll", "bare-kj"] if wishes.limit else []
    if wishes.baseline and not shutil.which(wishes.baseline):
        raise BenchError(f"--baseline: {wishes.baseline} is not a program")
    unpaired = [name for name in names if name not in TAKES_BASELINE]
    if wishes.baseline and unpaired:
        raise BenchError(f"a baseline does not apply to {unpaired[0]}, which has no paired rounds")
    others = [] if wishes.baseline else ["zookeeper", "bare-epoll"]
    kinds = list(dict.fromkeys([*(wishes.only or ["troupe", *others]), *bare]))
    timing = paired.Timing(wishes.quick, wishes.rounds, wishes.duration)
    folder = disk_folder(wishes.data)
    ticks = processor_ticks()
    try:
        comparable = list(run_paired([n for n in names if n in COMPARABLE], kinds, timing, folder,
                                     results, wishes.baseline))
        single = list(run_single([n for n in names if n in SINGLE], kinds, timing, folder, results,
                                 wishes.baseline))
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    show(comparable, single, False)
    warn_if_disturbed(ticks)
    if wishes.workloads == ["manual"]:
        update_page([*comparable, *single])
    return exit_code([*comparable, *single])


if __name__ == "__main__":
    try:
        sys.exit(main())
    except ServerError as problem:
        say(f"bench: {problem}")
        sys.exit(EXIT_WRONG)
