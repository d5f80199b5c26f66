#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt.

Usage: PYTHONPATH=SOURCE/test:SOURCE/runtime/client/python generate.py PREFIX

SOURCE is a checkout of release 0.6.0 (commit f2ef1044), and PREFIX its installation. This script
records how the files were made. Do not run it with a later program, and do not edit the files to
make a test pass.

It repeats the script of release 0.4.0. What 0.6.0 introduced is in `additions`. The tokens in these
files protect nothing else.
"""

import importlib.util
import re
import shutil
import sys
import time
from pathlib import Path

import troupe
from support.api import Api
from support.release import Server, report_task
from support.servers import wait_until

HERE = Path(__file__).resolve().parent
spec = importlib.util.spec_from_file_location("v5", HERE.with_name("release-0.5.0") / "generate.py")
v5 = importlib.util.module_from_spec(spec)
spec.loader.exec_module(v5)
v4 = v5.v4
v5.HERE, v4.HERE, v4.CONFIG = HERE, HERE, HERE / "deployment.yaml"
call, succeed, record, CREATED_AT = v4.call, v4.succeed, v4.record, v4.CREATED_AT
CONFIG = HERE / "additions.yaml"
HOUR_S = 3600
PRIORITIES = [3, 0, 9, 5, 0, 7, 5, 1, 9, 2, 8, 3]
IDLE_QUEUES = ["team-a", "team-b", "team-c"]
INSTANCE = {"service": "web", "address": "127.0.0.1", "port": 1}

JOBS = """
name: backlog
max_active: 200
tasks: [ { name: t } ]
---
name: line
max_active: 200
overlap: forbid
tasks: [ { name: t } ]
---
name: slow
cancel_grace: 1h
tasks: [ { name: t, timeout: 1s, backoff: 1ms } ]
---
name: shell
tasks: [ { name: t, command: "true" } ]
---
name: deleted
overlap: forbid
cancel_grace: 1h
tasks: [ { name: t } ]
"""


def restart(server: Server, now: int) -> None:
    """A gap of less than a day counts as elapsed time."""
    server.stop()
    server.variables["CLOCK_SHIFT_S"] = str(round(now - time.time()))
    server.start().wait_for_recipes()


def submit(server: Server, token: str, job: str, priorities: dict[str, int | None]) -> None:
    with troupe.connect(f"127.0.0.1:{server.api.port}", token=token) as client:
        for key, priority in priorities.items():
            client.job(job).start(key=key, priority=priority)


def write_team(server: Server) -> None:
    """Empty queues and six consumed messages, under quotas that are less than half full."""
    for mount in ("queues", "topics"):
        server.run("quota-set", f"/troupe/{mount}/team-*", "--hard-bytes", "16KiB")
    for queue in IDLE_QUEUES:
        server.run("queue", "put", queue, "x")
        server.run("queue", "take", queue, "--ack")
    succeed(server, "topics", "publish", topic="team-news",
            messages=[{"data": str(number) * 300} for number in range(8)])
    session, reader = server.api.session(), {"topic": "team-news", "group": "readers"}
    token = session.call("topics", "join", consumer="c1", **reader).ok().json["token"]
    succeed(server, "topics", "commit", offset=6, token=token, **reader)
    session.delete("/sessions").ok()


def write_stops(server: Server, worker: Api) -> dict:
    """Two attempts that their worker has not stopped: one has timed out, one has lost its job."""
    for job in ("slow", "deleted"):
        succeed(server, "tasks", "start_run", job=job, key="a")
        report_task(worker, f"{job}.k-a.t", "running")
    attempts = {each["job"]: {key: each[key] for key in ("name", "attempt", "fence")}
                for each in worker.call("tasks", "poll", worker="w2").ok().json["assignments"]}
    succeed(server, "tasks", "control", action="delete_job", job="deleted")
    wait_until(lambda: server.api.get("/tree/troupe/tasks/jobs/deleted").status == 404,
               "the deletion")
    server.run("tasks", "define", v4.saved(server, "job.yaml", JOBS.split("---")[-1]))
    assert succeed(server, "tasks", "start_run", job="deleted", key="b")["waiting"]
    wait_until(lambda: "cancelling" in server.run("--json", "tasks", "explain", "slow", "a").lower(),
               "the timeout")
    return attempts


def write_services(server: Server, session: Api) -> list:
    """One instance was deregistered, and the other's id is vacant. Returns their next calls."""
    tokens = {name: session.call("services", "register", id=name, **INSTANCE).ok().json["token"]
              for name in ("removed", "vacant")}
    server.run("service", "deregister", "web", "removed")
    successor = server.api.session()
    successor.call("services", "register", id="vacant", **INSTANCE).ok()
    successor.delete("/sessions").ok()
    return [call("services", "register", session.headers, id=name, resumes=token, **INSTANCE)
            for name, token in tokens.items()]


def write_entities(server: Server, session: Api) -> list:
    """Joins a group as a member of entities does. Returns later calls about the group."""
    member = {"group": "carts", "member": "host-7:4242"}
    joined = session.call("groups", "join", data="host-7:4242", fixed_partitions=4,
                          **member).ok().json
    member["incarnation"] = joined["incarnation"]
    grant = wait_until(lambda: succeed(server, "groups", "assignment", **member)["owned"],
                       "the partitions")[-1]
    path = f"{joined['guard_prefix']}{grant['partition']}"
    return [
        call("groups", "assignment", with_members=True, **member),
        *(["POST", "/txn", {"operations": [{"op": "guard", "path": path, "token": token}]}]
          for token in (grant["token"], type(grant["token"])(int(grant["token"]) - 1))),
        call("groups", "configure", group="carts", partitions=8),
        *(call("groups", "join", session.headers, group="carts", member="host-8:4242",
               fixed_partitions=count) for count in (8, 4))]


def reuse_expired(session: Api) -> list:
    """Views and generations continue, and the semaphore has kept its size."""
    return [
        call("groups", "join", session.headers, group="expired", member="bob"),
        call("groups", "describe", group="expired"),
        call("sync", "enter", session.headers, name="expired", parties=1),
        *(call("locks", "acquire_permits", session.headers, path="/troupe/locks/expired/pool",
               count=1, permits=permits) for permits in (5, 3))]


def write_additions(program: Path) -> None:
    server = Server(program, CONFIG, CREATED_AT - 27 * HOUR_S)
    timed = {f"{mount}.keep_idle": "2s" for mount in v5.IDLE}
    server.options |= timed | {"tree.reap_interval": "100ms"}
    with server:
        server.wait_for_recipes()
        root = v4.v3.write_access(server)["root"]
        for path in v5.write_idle(server, "expired"):
            wait_until(lambda: server.api.get(f"/tree{path}").status == 404, path, 120, 0.5)
        for option in timed:
            del server.options[option]
        restart(server, CREATED_AT - 26 * HOUR_S)
        write_team(server)
        idle = v5.write_idle(server, "idle")
        for job in JOBS.split("---"):
            server.run("tasks", "define", v4.saved(server, "job.yaml", job))
        restart(server, CREATED_AT - 13 * HOUR_S)
        submit(server, root, "backlog", {"old-0": 0, "old-1": 4})
        restart(server, CREATED_AT)
        wait_until(lambda: any(re.search(rb"< \d{10,}\n", segment.read_bytes())
                               for segment in server.data_dir.glob("log/*")),
                   "expired names that say which objects are idle", 120, 0.5)

        keys = {f"new-{number:02}": priority for number, priority in enumerate(PRIORITIES)}
        submit(server, root, "backlog", keys)
        submit(server, root, "line", dict.fromkeys("cb"))
        submit(server, root, "shell", {"a": None})
        session = server.api.session(HOUR_S * 1000)
        session.call("tasks", "register", worker="w2", slots=4, jobs=["slow", "deleted"],
                     features=["no-commands"]).ok()
        attempts = write_stops(server, session)
        # A backup forces a snapshot. What follows is in the log only.
        server.run("backup", "save", server.folder / "discarded")
        submit(server, root, "line", {"a": None})
        writes = (write_services(server, session) + write_entities(server, session)
                  + reuse_expired(session))
        reads = record(server, [
            *(call("tasks", "describe_job", job=job) for job in ("backlog", "line", "deleted")),
            *(call("tasks", "describe_run", job=job, run=f"k-{key}")
              for job, key in (("line", "a"), ("slow", "a"), ("deleted", "b"))),
            *(call("tasks", "describe_task", job=job, run=f"k-{key}", task="t")
              for job, key in (("backlog", "new-02"), ("shell", "a"))),
            call("tasks", "poll", session.headers, worker="w2"),
            call("groups", "describe", group="carts"), call("topics", "stats", topic="team-news"),
            call("queues", "list"), ["GET", "/quotas"],
            *(request for name in ("expired", "idle", "unknown") for request in (
                call("queues", "stats", queue=name), call("groups", "describe", group=name),
                call("sync", "get_double_barrier", name=name),
                call("services", "list", service=name)))])
        v4.freeze(server, "additions")
        ended = v4.wall_clock(server) + 2

    server = Server(program, CONFIG, ended)
    server.log_in(root)
    shutil.copytree(HERE / "additions", server.data_dir)
    with server:
        server.wait_for_recipes()
        v5.save("additions", {
            "time": ended, "token": root, "session": session.headers, "idle": idle,
            "idle_queues": IDLE_QUEUES, "priorities": keys, "stopping": attempts, "reads": reads,
            "writes": record(server, writes)})


if __name__ == "__main__":
    PREFIX = Path(sys.argv[1]).resolve()
    v4.main(PREFIX)
    write_additions(PREFIX / "bin" / "troupe")
