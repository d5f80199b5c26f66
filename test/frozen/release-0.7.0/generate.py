#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt.

Usage: PYTHONPATH=SOURCE/test:SOURCE/runtime/client/python generate.py PREFIX

SOURCE is a checkout of release 0.7.0 (commit c2ac4d753), and PREFIX its installation. This script
records how the files were made. Do not run it with a later program, and do not edit the files to
make a test pass.

It repeats the script of release 0.4.0. What 0.7.0 introduced is in `additions` and `copies`. The
tokens in these files protect nothing else.
"""

import datetime
import importlib.util
import os
import re
import shutil
import sys
from pathlib import Path

import troupe
from support.api import Api
from support.release import Server, report_task
from support.servers import wait_until

HERE = Path(__file__).resolve().parent
spec = importlib.util.spec_from_file_location("v6", HERE.with_name("release-0.6.0") / "generate.py")
v6 = importlib.util.module_from_spec(spec)
spec.loader.exec_module(v6)
v5, v4, restart = v6.v5, v6.v4, v6.restart
v5.HERE, v4.HERE, v4.CONFIG = HERE, HERE, HERE / "deployment.yaml"
call, succeed, record, CREATED_AT = v4.call, v4.succeed, v4.record, v4.CREATED_AT
CONFIG = HERE / "additions.yaml"
HOUR_S = 3600
COPY_FAILED = 6
BURST = 60  # More entries than one chunk of the backlog's index holds.
IDLE_QUEUES = [f"idle-{number}" for number in range(10)]  # As many as `max_queues`.
MEMBER = {"group": "accounts", "member": "host-7:4242"}
TAKEOVER_KEY = "the secret of the frozen process"

JOBS = """
name: invoice
unique_keys: true
tasks: [ { name: t, max_attempts: 1 } ]
---
name: mail
backlog: 10
tasks: [ { name: t, max_attempts: 1 } ]
---
name: patient
tasks: [ { name: t, max_attempts: 1 } ]
---
name: handed
tasks: [ { name: t } ]
"""


def write_copies(server: Server) -> None:
    """Two copies on a remote. A third one fails, which the tree records."""
    def rotate(remote: str, expect: int = 0) -> None:
        server.run("backup", "rotate", server.folder / "rotated", "--copy-to", remote, expect=expect)

    shutil.rmtree(HERE / "copies", ignore_errors=True)
    os.environ["RCLONE_CONFIG"] = str(v4.saved(
        server, "rclone.conf", f"[far]\ntype = alias\nremote = {HERE}\n"))
    for text in ("older", "newer"):
        server.api.put("/tree/copied?parents", text.encode()).ok()
        rotate("far:copies")
    rotate("far:generate.py/copies", COPY_FAILED)


def execute(server: Server, worker: Api, job: str, key: str, state: str, **fields: object) -> None:
    run = succeed(server, "tasks", "start_run", job=job, key=key, tenant="acme", priority=7)["run"]
    report_task(worker, f"{job}.{run}.t", state, **fields)


def hire(server: Server) -> Api:
    worker = server.api.session(HOUR_S * 1000)
    worker.call("tasks", "register", worker="w2", jobs=["invoice", "mail", "patient"]).ok()
    return worker


def write_backlog(client: troupe.Client) -> None:
    """Without a worker, `first` takes the job's one place, and the other runs wait behind it."""
    job = client.job("deliver").define(max_active=1, backlog=100)
    job.start(key="first")
    for number in range(BURST):
        job.start({"parcel": number}, key=f"acme-{number:02}", tenant="acme")
    for number in range(2):
        job.start(key=f"bakery/Größe {number}", tenant="bakery")
    job.start(key="urgent", tenant="acme", priority=9)
    job.start(key="delayed", delay=HOUR_S)
    for key, hours in (("dated", 2), ("cancelled", 1), ("distant", 100)):
        job.start(key=key, at=datetime.datetime.fromtimestamp(CREATED_AT + hours * HOUR_S,
                                                              datetime.UTC))
    job.run("cancelled").cancel()


def write_states(server: Server, session: Api) -> tuple[list, list]:
    """Joins and saves as a member of durable entities does. Returns later reads and writes."""
    def save(**fields: object) -> dict:
        return succeed(server, "groups", "save_state", **owner, **fields)

    join = {**MEMBER, "data": MEMBER["member"], "fixed_partitions": 1, "durable": True,
            "takeover_key": TAKEOVER_KEY}
    member = MEMBER | {"incarnation": session.call("groups", "join", **join).ok().json["incarnation"]}
    grants = wait_until(lambda: succeed(server, "groups", "assignment", **member)["owned"],
                        "the partition")
    owner = {"group": "accounts", "token": grants[0]["token"]}
    plain = save(key="plain", state="balance 10")
    save(key_base64="/wo=", state_base64="AP8=")
    save(key="fired", state="balance 20", wake_after_ms=0)
    assert succeed(server, "groups", "take_alarms", group="accounts", grants=grants)["alarms"]
    # A backup forces a snapshot. What follows is in the log only.
    server.run("backup", "save", server.folder / "discarded")
    save(key="sleeping", state="balance 30", wake_after_ms=HOUR_S * 1000)
    save(key="distant", wake_after_ms=100 * HOUR_S * 1000)
    session.call("groups", "report", entities=5, stuck_keys=["plain"], **member).ok()
    reads = [
        call("groups", "describe", group="accounts"), call("groups", "list_states", group="accounts"),
        call("groups", "load_state", key_base64="/wo=", **owner),
        *(call("groups", "load_state", key=key, **owner)
          for key in ("plain", "fired", "sleeping", "distant", "unknown"))]
    writes = [
        *(call("groups", "save_state", key="plain", state="balance 11", version=plain["version"],
               **owner | other) for other in ({"token": 1}, {}, {})),
        call("groups", "delete", group="accounts")]
    return reads, writes


def write_additions(program: Path) -> None:
    def summary(job: str, key: str) -> dict:
        return succeed(server, "tasks", "describe_run", job=job, run=f"k-{key}")["summary"]

    with Server(program, CONFIG, CREATED_AT - 3 * HOUR_S) as server:
        server.wait_for_recipes()
        root = v4.v3.write_access(server)["root"]
        write_copies(server)
        for job in JOBS.split("---"):
            server.run("tasks", "define", v4.saved(server, "job.yaml", job))
        server.run("tasks", "hand-over", "handed")
        worker = hire(server)
        for key in ("z", "order: 17/ä", "a"):
            execute(server, worker, "invoice", key, "succeeded", output=f"paid {key}")
        worker.delete("/sessions").ok()
        for queue in IDLE_QUEUES:
            server.run("queue", "put", queue, "x")
            server.run("queue", "take", queue, "--ack")

        restart(server, CREATED_AT)
        wait_until(lambda: summary("invoice", "order: 17/ä")["archived"], "the compaction")
        wait_until(lambda: any(re.search(rb"@ \d+:\d{13}\n", segment.read_bytes())
                               for segment in server.data_dir.glob("log/*")),
                   "expired names with a reading of the clock", 120, 0.5)
        session = hire(server)
        for key, state in (("y", "failed"), ("sent: 1", "succeeded"), ("x", "failed")):
            execute(server, session, "mail", key, state, output=f"the output of {key}")
        server.run("tasks", "pause", "mail")
        assert succeed(server, "tasks", "rerun_failed", job="mail")["runs"] == 2
        execute(server, session, "patient", "a", "failed", retry_after_ms=HOUR_S * 1000)
        with troupe.connect(f"127.0.0.1:{server.api.port}", token=root) as client:
            write_backlog(client)
            reads, writes = write_states(server, session)
            client.job("deliver").start(key="last", tenant="acme")
        reads = record(server, [
            *(call("tasks", "describe_job", job=job)
              for job in ("deliver", "invoice", "mail", "patient")),
            *(call("tasks", "list_runs", job=job, newest_first=True) for job in ("invoice", "mail")),
            call("tasks", "list_runs", job="deliver", backlog=True, limit=5),
            *(call("tasks", "describe_run", job=job, run=f"k-{key}") for job, key in (
                ("deliver", "acme-07"), ("deliver", "bakery/Größe 1"), ("deliver", "delayed"),
                ("deliver", "dated"), ("deliver", "cancelled"), ("invoice", "order: 17/ä"),
                ("patient", "a"))),
            *(call("tasks", "describe_task", job=job, run=f"k-{key}", task="t")
              for job, key in (("mail", "sent: 1"), ("patient", "a"))),
            *(call("tasks", "start_run", job=job, key=key) for job, key in (
                ("invoice", "z"), ("invoice", "order: 17/ä"), ("mail", "sent: 1"),
                ("deliver", "first"), ("deliver", "acme-07"))),
            ["GET", "/tree/zookeeper/backup-copy-failed"], *reads])
        v4.freeze(server, "additions")
        ended = v4.wall_clock(server) + 2

    # A program may replace a definition that a program has made, or that was handed over.
    writes += [call("tasks", "define_job", by_program=True,
                    job={"name": job, "backlog": 200, "tasks": [{"name": "main"}]})
               for job in ("deliver", "handed", "mail")]
    server = Server(program, CONFIG, ended)
    server.log_in(root)
    shutil.copytree(HERE / "additions", server.data_dir)
    with server:
        server.wait_for_recipes()
        v5.save("additions", {
            "time": ended, "token": root, "session": session.headers, "burst": BURST,
            "member": MEMBER, "takeover_key": TAKEOVER_KEY, "reads": reads,
            "writes": record(server, writes)})


if __name__ == "__main__":
    PREFIX = Path(sys.argv[1]).resolve()
    v4.main(PREFIX)
    write_additions(PREFIX / "bin" / "troupe")
