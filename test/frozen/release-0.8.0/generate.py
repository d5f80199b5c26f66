#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt.

Usage: PYTHONPATH=SOURCE/test:SOURCE/runtime/client/python generate.py PREFIX

SOURCE is a checkout of release 0.8.0 (commit 611a61af1), and PREFIX its installation. This script
records how the files were made. Do not run it with a later program, and do not edit the files to
make a test pass.

It repeats the script of release 0.4.0. `levels` has the same work at four feature levels, with as
much as each level allows, and `ensemble` has three members at level 5. The tokens and the peers'
secret in these files protect nothing else.
"""

import importlib.util
import shutil
import signal
import subprocess
import sys
import types
from pathlib import Path

import troupe
from support.api import Api
from support.ensemble import Ensemble
from support.release import Server, dump_tree, report_task, task_counts
from support.servers import ROOT, wait_until

HERE = Path(__file__).resolve().parent
spec = importlib.util.spec_from_file_location("v7", HERE.with_name("release-0.7.0") / "generate.py")
v7 = importlib.util.module_from_spec(spec)
spec.loader.exec_module(v7)
v5, v4, restart = v7.v5, v7.v4, v7.restart
v3, v2 = v4.v3, v4.v2
v5.HERE, v4.HERE, v4.CONFIG = HERE, HERE, HERE / "deployment.yaml"
call, succeed, record, CREATED_AT = v4.call, v4.succeed, v4.record, v4.CREATED_AT
CONFIG = HERE / "levels.yaml"
HOUR_S, HOUR_MS = 3600, 3_600_000
LEVELS = (3, 5, 7, 8)
PURGED = 1200  # A transaction deletes 500 messages.
ITEMS = 600  # For each of two tasks. A repair needs several transactions for them.
DELETED_RUNS = 1500
MEMBER_SETTINGS = [*v3.MEMBER_SETTINGS, "log.compression=zstd", "queues.max_deliveries=2"]


def define(server: Server, job: str, **keys: object) -> None:
    succeed(server, "tasks", "define_job", job={
        "name": job, "tasks": [{"name": "t", "max_attempts": 1}], **keys})


def hire(server: Server, *jobs: str) -> Api:
    worker = server.api.session(HOUR_MS)
    worker.call("tasks", "register", worker="w2", jobs=jobs).ok()
    return worker


def execute(server: Server, job: str, state: str, *keys: str, **fields: object) -> None:
    worker = hire(server, job)
    for key in keys:
        succeed(server, "tasks", "start_run", job=job, key=key)
        report_task(worker, f"{job}.k-{key}.t", state, output=f"the output of {key}", **fields)
    worker.delete("/sessions").ok()


def write_waiting_runs(server: Server, level: int) -> dict[str, list[str]]:
    """No worker serves these jobs. Returns each job's keys, in the order in which they are due."""
    waiting = {"ready": ["c", "a", "b"], "evented": ["first", "event"]}
    define(server, "ready")
    define(server, "evented", overlap="queue")
    if level >= 5:
        define(server, "line", overlap="forbid")
        waiting["line"] = ["c", "a", "b"]
    for job, keys in waiting.items():
        for key in keys:
            if key != "event":
                succeed(server, "tasks", "start_run", job=job, key=key)
    server.api.put("/tree/troupe/tasks/events/evented/event?parents", b"n=1").ok()
    define(server, "messaged")
    succeed(server, "tasks", "control", action="pause_job", job="messaged")
    succeed(server, "triggers", "define", name="to-job", path="/orders/*", job="messaged")
    server.api.put("/tree/orders/17?parents", b"paid").ok()
    wait_until(lambda: succeed(server, "triggers", "describe", name="to-job")["done"], "the message")
    return waiting


def write_large_run(server: Server) -> None:
    """A cancelled run, for `interrupt` to repair."""
    succeed(server, "tasks", "define_job", job={"name": "large", "tasks": [{"name": "list"}, *(
        {"name": name, "depends_on": ["list"], "for_each": "list", "max_items": ITEMS,
         "labels": ["absent"]} for name in ("left", "right"))]})
    worker = hire(server, "large")
    succeed(server, "tasks", "start_run", job="large", key="a")
    report_task(worker, "large.k-a.list", "succeeded", items=list(map(str, range(ITEMS))))
    wait_until(lambda: task_counts(server.api, "large", "k-a").get("ready") == 2 * ITEMS, "the items")
    worker.delete("/sessions").ok()
    server.run("tasks", "cancel", "large", "a")


def write_level_8(server: Server) -> list:
    """A backlog to delete, and a subscriber that has left without confirming. Returns reads."""
    define(server, "mistake", backlog=10_000)
    runs = [{"key": str(n), "delay_ms": 100 * HOUR_MS} for n in range(DELETED_RUNS)]
    while runs:
        del runs[:succeed(server, "tasks", "start_runs", job="mistake", runs=runs[:1000])["accepted"]]
    succeed(server, "config", "set", key="rollout", data="old")
    succeed(server, "config", "stage", key="rollout", data="new", percent=100)
    subscriber = server.api.session()
    subscriber.call("config", "acknowledge", key="rollout", subscriber="gone", revision=1).ok()
    subscriber.call("config", "get", key="rollout", subscriber="gone").ok()
    subscriber.delete("/sessions").ok()
    assert succeed(server, "config", "status", key="rollout")["left_unconfirmed"] == ["gone"]
    return [call("config", "status", key="rollout")]


def interrupt(server: Server, requests: dict[str, list]) -> None:
    """Returns during the slow sync of the requests' first transactions, which contain the keys."""
    def is_logged() -> bool:
        copy = shutil.copytree(server.data_dir, server.folder / "copy", dirs_exist_ok=True)
        log = subprocess.run([server.program, "--json", "inspect", copy, "--transactions"],
                             capture_output=True, text=True, check=False).stdout
        return all(text in log.partition('"/interrupted"')[2] for text in requests)

    server.api.put("/tree/interrupted", b"").ok()
    (server.folder / "slow").touch()
    connections = [server.api.start(*request) for request in requests.values()]
    wait_until(is_logged, "the requests' transactions")
    for connection in connections:
        connection.close()


def add_slow_disk(server: Server) -> None:
    library = server.folder / "slow_disk.so"
    subprocess.run(["cc", "-std=gnu11", "-shared", "-fPIC", "-o", library,
                    ROOT / "test/support/failing_disk.c", "-ldl"], check=True)
    server.variables |= {"LD_PRELOAD": f"{server.variables['LD_PRELOAD']} {library}",
                         "SLOW_WHILE": str(server.folder / "slow"), "SLOW_SYNC_MS": "2000"}


def write_level(program: Path, level: int) -> None:
    server = Server(program, CONFIG, CREATED_AT - 3 * HOUR_S)
    server.options["broadcast.max_level"] = level
    add_slow_disk(server)
    with server:
        server.wait_for_recipes()
        tokens = v3.write_access(server)
        define(server, "invoice")
        execute(server, "invoice", "succeeded", "z", "a", "newest")
        restart(server, CREATED_AT)
        wait_until(lambda: succeed(server, "tasks", "describe_run", job="invoice",
                                   run="k-a")["summary"]["archived"], "the compaction")
        define(server, "mail")
        execute(server, "mail", "failed", "y", "x")
        execute(server, "mail", "succeeded", "sent")
        for _ in range(3):
            succeed(server, "queues", "put", queue="purged", messages=[{"data": "old"}] * (PURGED // 3))
        interrupted = {"purge\\npurged/": call("queues", "purge", queue="purged")}
        if level == 3:  # Only here, a repair has no plan. `batches` has those that do.
            write_large_run(server)
            interrupted["k-a/~bulk"] = call("tasks", "rerun", job="large", run="k-a")
        reads, writes = [], []
        if level >= 8:
            reads += write_level_8(server)
            interrupted["backlog/mistake"] = call("tasks", "delete_backlog", job="mistake",
                                                  all_tenants=True)

        session = server.api.session(HOUR_MS).headers
        del session["Authorization"]
        for name, data in (("config", "Größe".encode()), ("binary", bytes(range(256))),
                           ("count", b"0")):
            server.api.put(f"/tree/app/{name}?parents", data).ok()
        token = server.api.with_headers(session).acquire(v2.LOCK, data="holder").token
        receipt, consumer = v2.write_messages(server, session)
        receipts = v4.write_lease(server)
        member = v2.write_coordination(server, session)
        report = v2.write_jobs(server, session)
        # The worker w1 would take the tasks of the other jobs.
        succeed(server, "tasks", "register", session, worker="w1", slots=1, jobs=["etl"])
        v3.write_additions(server, session, report)
        v5.write_idle(server, "idle")
        waiting = write_waiting_runs(server, level)
        if level >= 7:
            define(server, "patient")
            execute(server, "patient", "failed", "a", retry_after_ms=v2.TIMER_MS)
            with troupe.connect(f"127.0.0.1:{server.api.port}", token=tokens["root"]) as client:
                v7.write_backlog(client)
            more_reads, writes = v7.write_states(server, server.api.with_headers(session))
            reads += [*more_reads, call("tasks", "list_runs", job="deliver", backlog=True, limit=5),
                      call("tasks", "describe_run", job="patient", run="k-a")]
        # A backup forces a snapshot. What follows is in the log only.
        server.run("backup", "save", server.folder / "last")
        v2.write_triggers(server)
        v3.append_log(server, session, report, 4112, "last line\n")
        retries = record(server, v2.keyed_calls(session, 1))
        wait_until(lambda: dump_tree(server) == dump_tree(server), "the recipes to rest")
        # A list of all queues or jobs would show the interrupted work.
        reads += [request for request in v2.reads(member, consumer) if isinstance(request, list)
                  and not request[1].endswith(("/queues/list", "/list_jobs"))]
        reads = record(server, [
            *reads, v3.read_log(0), call("queues", "in_flight", queue="mail"),
            call("queues", "in_flight", queue="leased"), call("queues", "stats", queue="idle"),
            call("groups", "describe", group="idle"), call("sync", "get_double_barrier", name="idle"),
            *(call("tasks", "list_runs", job=job) for job in ("invoice", "mail", *waiting)),
            call("tasks", "describe_task", job="mail", run="k-sent", task="t")])
        server.close_clients()
        interrupt(server, interrupted)
        v4.freeze(server, f"levels/{level}")
        ended = v4.wall_clock(server) + 2

    # The later writes run without `max_level`, as after an upgrade.
    writes += [
        call("queues", "take", queue="leased", acks=receipts[:3]),
        call("queues", "nack", queue="leased", receipt=receipts[3]),
        call("queues", "take", queue="leased", max=4),
        call("queues", "extend", queue="mail", receipt=receipt, visibility_ms=v2.TIMER_MS),
        call("tasks", "start_run", job="mail", key="sent"),
        *v2.writes(session, token, receipt, member, consumer, report)]
    server = Server(program, CONFIG, ended)
    server.log_in(tokens["root"])
    shutil.copytree(HERE / f"levels/{level}", server.data_dir)
    with server:
        server.wait_for_recipes()
        v5.save(f"level-{level}", {
            "time": ended, "timers_due": CREATED_AT + 2 * v2.TIMER_MS // 1000,
            "token": tokens["root"], "session": session, "waiting": waiting,
            "items": 2 * ITEMS, "burst": v7.BURST,
            "reads": reads, "retries": retries, "writes": record(server, writes)})


def write_ensemble(program: Path) -> None:
    ensemble = Ensemble(settings=[*MEMBER_SETTINGS, "broadcast.max_level=5",
                                  "sessions.timeout.max=1h"])
    clock = Server(program, CONFIG, CREATED_AT)  # It never starts.
    ensemble.environment = dict.fromkeys(ensemble.ports, clock.variables)
    try:
        leader = ensemble.start_all()
        server = types.SimpleNamespace(api=Api(ensemble.http(leader).port))
        wait_until(server.api.serves, "the recipes")
        session = server.api.session(HOUR_MS).headers
        token = server.api.with_headers(session).acquire(v2.LOCK, data="holder").token
        receipt, consumer = v2.write_messages(server, session)
        member = v2.write_coordination(server, session)
        report = v2.write_jobs(server, session)
        v2.write_triggers(server)
        reads = record(server, [request for request in v2.reads(member, consumer)
                                if isinstance(request, list) and request[0] == "POST"])
        ensemble.wait_until_durable()
        for number in sorted(ensemble.ports, key=lambda number: number == leader):
            assert ensemble.end(number, signal.SIGTERM) == 0
        for number, stopped in ensemble.members.items():
            shutil.rmtree(HERE / f"ensemble/{number}", ignore_errors=True)
            shutil.copytree(stopped.data_dir, HERE / f"ensemble/{number}",
                            ignore=shutil.ignore_patterns("audit.log"))
        v5.save("ensemble", {
            "time": v4.wall_clock(clock) + 2, "session": session, "lock_token": token,
            "settings": [*MEMBER_SETTINGS, "sessions.timeout.max=1h"], "receipt": receipt,
            "report": report, "reads": reads})
    finally:
        ensemble.remove()
        clock.remove()


if __name__ == "__main__":
    PREFIX = Path(sys.argv[1]).resolve()
    v4.main(PREFIX)
    for each in LEVELS:
        write_level(PREFIX / "bin" / "troupe", each)
    write_ensemble(PREFIX / "bin" / "troupe")
