#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt. Usage: PYTHONPATH=test generate.py PREFIX

PREFIX has the program of release 0.4.0 (commit dc12339f), and the files that its install rules name.
This script records how the files were made. Do not run it with a later program, and do not edit the
files to make a test pass.

It repeats the work of the earlier releases' scripts, and adds what 0.4.0 introduced. The tokens in
these files protect nothing else.
"""

import json
import logging
import os
import runpy
import shutil
import sys
import time
import types
from pathlib import Path

from support import interfaces
from support.answers import offered
from support.ensemble import Ensemble
from support.release import OWNER, Server, dump_tree, report_task, task_counts
from support.servers import wait_until

HERE = Path(__file__).resolve().parent
CONFIG = HERE / "deployment.yaml"
v3 = types.SimpleNamespace(**runpy.run_path(HERE.with_name("release-0.3.0") / "generate.py"))
v2 = v3.earlier
call, succeed, record = v2.call, v2.succeed, v2.record
CREATED_AT, TIMER_MS = v2.CREATED_AT, v2.TIMER_MS
RUNS = ("failed", "skipped", "repaired", "active")
UNDELIVERED = "on_failure:tasks:unheard"

REPORT_JOB = """
name: report
parameters: region=eu
env: { STAGE: prod }
secrets: [ DATABASE ]
on_failure: { queue: failures }
tasks:
  - { name: count, max_attempts: 1 }
  - { name: send, depends_on: count, max_attempts: 1, env: { TO: ann }, secrets: [ SMTP ] }
  - { name: archive, depends_on: send }
"""


def wall_clock(server):
    return int(time.time()) + int(server.variables["CLOCK_SHIFT_S"])


def step_clock(server, now):
    """A restart records a step if the clock has gone back, or forward by over a day."""
    server.close_clients()
    server.kill9()
    steps = server.log().count("clock_stepped")
    server.variables["CLOCK_SHIFT_S"] = str(round(now - time.time()))
    server.start().wait_for_recipes()
    wait_until(lambda: server.log().count("clock_stepped") > steps, "the clock step")


def saved(server, name, text):
    (server.folder / name).write_text(text)
    return server.folder / name


def write_quotas(server):
    """A team's group of quotas, and a pattern that is full. Returns the team's token."""
    server.run("auth", "apply", saved(server, "teams.yaml", "teams: { search: { quota: 1MiB } }"))
    succeed(server, "topics", "publish", topic="search-news", data="x" * 100, dedup_id="d1")
    succeed(server, "queues", "put", queue="full-a", data="x" * 100)
    server.run("quota-set", "/troupe/queues/full-*", "--hard-bytes", 100)
    return server.run("token", "create", "search").strip()


def write_lease(server):
    """Of four messages, 0 is acknowledged and 1 is extended. Returns the receipts."""
    succeed(server, "queues", "put", queue="leased", messages=[{"data": n} for n in "0123"])
    taken = succeed(server, "queues", "take", queue="leased", max=4, visibility_ms=TIMER_MS)
    receipts = [message["receipt"] for message in taken["messages"]]
    succeed(server, "queues", "ack", queue="leased", receipt=receipts[0])
    succeed(server, "queues", "extend", queue="leased", receipt=receipts[1],
            visibility_ms=3 * TIMER_MS)
    return receipts


def write_departure(server):
    succeed(server, "groups", "configure", group="patient", partitions=2)
    member = server.api.session()
    member.call("groups", "join", group="patient", member="gone").ok()
    member.delete("/sessions").ok()


def write_runs(server, session):
    worker = server.api.with_headers(session)
    server.run("tasks", "apply", saved(server, "report.yaml", REPORT_JOB), "--job-set", "frozen")
    succeed(server, "tasks", "register", session, worker="w2", slots=8, labels=["w2"],
            jobs=["report", "unheard"], features=["env", "secrets"])
    for run in RUNS:
        succeed(server, "tasks", "start_run", job="report", key=run)
        report_task(worker, f"report.k-{run}.count", "succeeded", output="7")
        report_task(worker, f"report.k-{run}.send", "running" if run == "active" else "failed",
                    output="no answer")
    wait_until(lambda: server.api.call("queues", "stats", queue="failures").json.get("ready") == 3,
               "the announcements")
    server.run("tasks", "skip", "report", "skipped", "send")
    succeed(server, "tasks", "rerun", job="report", run="k-repaired", task="count")
    report_task(worker, "report.k-repaired.count", "running")

    # The full quota keeps this announcement in its rule.
    succeed(server, "tasks", "define_job", job={
        "name": "unheard", "on_failure": {"queue": "full-failures"},
        "tasks": [{"name": "t", "labels": ["w2"], "max_attempts": 1}]})
    succeed(server, "tasks", "start_run", job="unheard", key="a")
    report_task(worker, "unheard.k-a.t", "failed")
    wait_until(lambda: server.api.call("triggers", "pause", name=UNDELIVERED).status == 200,
               "the announcing rule")


def reads(tokens):
    team = v3.bearer(tokens["search"])
    return [
        ["GET", "/quotas"], ["GET", "/quotas", None, team], ["GET", "/roles/search"],
        call("queues", "list", team), call("queues", "in_flight", queue="leased"),
        call("queues", "peek", queue="failures"), call("groups", "describe", group="patient"),
        *(call("tasks", "describe_job", job=job) for job in ("report", "nightly")),
        *(call("tasks", "describe_run", job="report", run=f"k-{run}") for run in RUNS),
        call("tasks", "describe_task", job="report", run="k-failed", task="send"),
        call("tasks", "list_jobs", failing=True),
        "quota", "auth export", "tasks show report", "tasks runs --state failed"]


def writes(session, tokens, receipts):
    team = v3.bearer(tokens["search"])
    return [
        call("tasks", "poll", session, worker="w2"),
        call("queues", "take", queue="leased", acks=receipts[:3]),
        call("queues", "nack", queue="leased", receipt=receipts[3]),
        call("queues", "take", queue="leased", max=4),
        *(call("topics", "publish", team, topic=topic, data="x" * 100, dedup_id="d1")
          for topic in ("search-news", "orders"))]


def freeze(server, name):
    server.close_clients()
    server.kill9()  # The HTTP session stays open.
    shutil.rmtree(HERE / name, ignore_errors=True)
    shutil.copytree(server.data_dir, HERE / name, ignore=shutil.ignore_patterns("audit.log"))


def write_data(program):
    with Server(program, CONFIG, CREATED_AT - 3 * 86_400) as server:
        server.wait_for_recipes()
        succeed(server, "tasks", "define_job", job={
            "name": "nightly", "schedule": "0 3 * * *", "misfire": "skip", "skip_dates": ["12-25"],
            "tasks": [{"name": "t", "labels": ["absent"]}]})
        step_clock(server, CREATED_AT + 20)
        step_clock(server, CREATED_AT)
        tokens = v3.write_access(server)
        session = server.api.session(3_600_000).headers
        del session["Authorization"]
        for name, data in (("config", "Größe".encode()), ("binary", bytes(range(256))),
                           ("count", b"0"), ("marker", b"plain")):
            server.api.put(f"/tree/app/{name}?parents", data).ok()
        server.api.as_user(OWNER).txn({"op": "create", "path": "/app/private", "acl": [
            {"scheme": "auth", "id": "", "permissions": "cdrwa"}]}).ok()
        token = server.api.with_headers(session).acquire(v2.LOCK, data="holder").token
        receipt, consumer = v2.write_messages(server, session)
        member = v2.write_coordination(server, session)
        report = v2.write_jobs(server, session)
        v3.write_additions(server, session, report)
        tokens["search"] = write_quotas(server)
        receipts = write_lease(server)
        write_departure(server)
        write_runs(server, session)
        retries = record(server, v2.keyed_calls(session, 1))
        # A backup forces a snapshot. What follows is in the log only.
        server.run("backup", "save", server.data_dir.with_name("discarded"))
        before_step = wall_clock(server)
        step_clock(server, before_step - 5)
        # Release 0.4.0 omits runs that are due in the future from a job's summary.
        wait_until(lambda: wall_clock(server) > before_step + 1, "the time of the newest run")
        server.api.with_headers(v3.bearer(tokens["search"])).session(3_600_000)
        v2.write_triggers(server)
        v3.append_log(server, session, report, 4112, "last line\n")
        retries += record(server, v2.keyed_calls(session, 2))
        assert all(response["status"] < 300 for _, response in retries), retries
        wait_until(lambda: dump_tree(server) == dump_tree(server), "the recipes to rest")
        state = {"retries": retries, "tree": dump_tree(server), "offered": offered(server),
                 "reads": record(server, v2.reads(member, consumer) + v3.reads(tokens)
                                 + reads(tokens))}
        freeze(server, "stored")
        ended = wall_clock(server)
    state["context"] = {"time": ended + 2, "session": session,
                        "timers_due": CREATED_AT + 2 * TIMER_MS // 1000, "tokens": tokens}
    return state, (writes(session, tokens, receipts) + v3.writes(session, tokens, report, receipt)
                   + v2.writes(session, token, receipt, member, consumer, report))


def write_batches(program):
    """Saves the state after the first batches of operations on a run of 1,203 tasks.

    Returns for each backup the states in which the operation has left the tasks.
    """
    def batches():
        return server.run("--json", "changes", "/troupe/tasks/runs/large/k-a/~bulk",
                          "--since", "2026-06-01T00:00:00Z").splitlines()

    def operate(command, *names):
        before = len(batches())
        server.run("tasks", *command.split())
        changes = batches()[before:]
        assert len(changes) > len(names), changes  # The last batch deletes that znode.
        for name, change in zip(names, changes):
            server.run("backup", "save", HERE / "batches" / f"{name}.backup",
                       "--at", json.loads(change)["zxid"])
            outcomes[name] = task_counts(server.api, "large", "k-a")

    outcomes = {}
    shutil.rmtree(HERE / "batches", ignore_errors=True)
    (HERE / "batches").mkdir()
    server = Server(program, CONFIG, CREATED_AT - 60)
    server.options |= {"log.retain": "1h", "log.segment_bytes": "4MiB"}
    with server:
        server.wait_for_recipes()
        succeed(server, "tasks", "define_job", job={"name": "large", "tasks": [{"name": "list"}, *(
            {"name": name, "depends_on": ["list"], "for_each": "list", "max_items": 600,
             "labels": ["absent"]} for name in ("left", "right"))]})
        worker = server.api.session()
        worker.call("tasks", "register", worker="w2").ok()
        succeed(server, "tasks", "start_run", job="large", key="a")
        report_task(worker, "large.k-a.list", "succeeded", items=list(map(str, range(600))))
        wait_until(lambda: task_counts(server.api, "large", "k-a").get("ready") == 1200, "the items")
        worker.delete("/sessions").ok()
        operate("cancel large a", "cancel")
        operate("rerun large a", "rerun-reset", "rerun-release")
        operate("cancel large a")
        operate("rerun large a --task list", "rerun-plan")
    return outcomes


def leader_metrics():
    ensemble = Ensemble()
    try:
        http = ensemble.http(ensemble.start_all())
        earlier = set(json.loads((v3.HERE / "expected" / "metrics.json").read_text()))
        wait_until(lambda: earlier <= set(interfaces.metrics(http)), "the recipes' metrics")
        return interfaces.metrics(http)
    finally:
        ensemble.remove()


def main(prefix):
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    program = prefix / "bin" / "troupe"
    os.environ["TROUPE_PROGRAM"] = str(program)
    state, later_writes = write_data(program)

    def copy():
        server = Server(program, CONFIG, state["context"]["time"])
        server.log_in(state["context"]["tokens"]["root"])
        shutil.copytree(HERE / "stored", server.data_dir)
        return server

    with copy() as server:
        server.wait_for_recipes()
        (HERE / "state.backup").unlink(missing_ok=True)
        server.run("backup", "save", HERE / "state.backup")
        state["context"]["time"] = wall_clock(server) + 2  # An earlier start would be a step.
        state["writes"] = record(server, later_writes)
    server = copy()
    server.encrypt()
    with server:
        wait_until(lambda: "encryption_complete" in server.log_tail(), "the encryption")
        server.run("set", "/app/marker", "only in the encrypted log " * 20)
        state["context"]["encrypted_marker"] = dump_tree(server)["/app/marker"]
        freeze(server, "encrypted")
        state["context"]["time"] = wall_clock(server) + 2
    state["batches"] = write_batches(program)
    state["metrics"] = leader_metrics()
    state |= {"commands": interfaces.commands(program), "options": interfaces.options(program),
              "schemas": interfaces.schemas(prefix)}

    (HERE / "expected").mkdir(exist_ok=True)
    for name, value in state.items():
        if isinstance(value, dict):
            form, lines = "{\n%s\n}\n", [json.dumps({key: value[key]})[1:-1] for key in value]
        else:
            form, lines = "[\n%s\n]\n", map(json.dumps, value)
        (HERE / "expected" / f"{name}.json").write_text(form % ",\n".join(lines))
    # TroupeTargets-release.cmake is left out: its name depends on the build type.
    paths = sorted(path.relative_to(prefix).as_posix()
                   for folder in ("bin", "include", "share/troupe/schemas", "lib/cmake")
                   for path in (prefix / folder).rglob("*")
                   if path.is_file() and not path.name.startswith("TroupeTargets-"))
    (HERE / "installed_paths.txt").write_text("".join(f"{path}\n" for path in paths))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
