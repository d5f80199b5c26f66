#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt.

Usage: PYTHONPATH=test generate.py PREFIX PLUGIN

PREFIX is an installation of release 0.5.0 (commit 34f78051), and PLUGIN that release's
configs/shows/v2, built against it. This script records how the files were made. Do not run it with
a later program, and do not edit the files to make a test pass.

It repeats the script of release 0.4.0. What 0.5.0 introduced is in `additions` and `versions`.
The tokens in these files protect nothing else.
"""

import importlib.util
import json
import subprocess
import sys
import time
from pathlib import Path

from support.release import Server, report_task
from support.servers import wait_until
from support.webhooks import Receiver

HERE = Path(__file__).resolve().parent
spec = importlib.util.spec_from_file_location("v4", HERE.with_name("release-0.4.0") / "generate.py")
v4 = importlib.util.module_from_spec(spec)
spec.loader.exec_module(v4)
v4.HERE, v4.CONFIG = HERE, HERE / "deployment.yaml"
call, succeed, record, CREATED_AT = v4.call, v4.succeed, v4.record, v4.CREATED_AT
IDLE = ("locks", "queues", "sync", "groups", "config", "services")
EVICTED = {"from_ms": 1777593600000, "until_ms": 1780272000000}  # 1 May to 1 June 2026.

JOBS = """
name: solo
overlap: forbid
unique_keys: true
on_failure: { receiver: ops }
tasks: [ { name: t, max_attempts: 1 } ]
---
name: cron
tasks:
  - { name: t, command: "true", strict_secrets: true, wait_for_children: true, cron_environment: true }
---
name: pay
schedule: 30 9-11 * * *
misfire: fire_all
tasks: [ { name: t } ]
---
name: small
schedule: 0 0 * * *
unique_keys: true
history_days: 365
tasks: [ { name: t } ]
"""


def save(name: str, value: object) -> None:
    lines = json.dumps(value).replace(', [["', ',\n[["')
    (HERE / "expected" / f"{name}.json").write_text(lines + "\n")


def write_idle(server: Server, name: str) -> list[str]:
    """Leaves an unused object in each recipe that removes them. Returns the paths."""
    session = server.api.session()
    session.call("locks", "acquire_permits", path=f"/troupe/locks/{name}/pool", count=1,
                 permits=3).ok()
    server.run("queue", "put", name, "x")
    server.run("queue", "take", name, "--ack")
    entered = session.call("sync", "enter", name=name, parties=1).ok().json
    session.call("sync", "leave", name=name, generation=entered["generation"]).ok()
    session.call("groups", "join", group=name, member="ann").ok()
    session.call("services", "register", service=name, id="a", address="127.0.0.1", port=1).ok()
    succeed(server, "config", "set", key=f"{name}/key", data="1")
    succeed(server, "config", "delete", key=f"{name}/key", purge=True)
    session.delete("/sessions").ok()
    paths = [f"/troupe/{mount.replace('sync', 'sync/double-barriers')}/{name}" for mount in IDLE]
    for path in paths:
        server.api.get(f"/tree{path}").ok()
    return paths


def write_eviction(server: Server) -> None:
    def finish_all() -> bool:
        for task in worker.call("tasks", "poll", worker="w2", wait_ms=500).ok().json["assignments"]:
            report_task(worker, task["name"], "succeeded")
            finished.add(task["name"])
        return len(finished) == 33

    finished: set[str] = set()
    worker = server.api.session(60_000)
    worker.call("tasks", "register", worker="w2", jobs=["small"]).ok()
    succeed(server, "tasks", "start_run", job="small", key="evicted")
    finish_all()
    succeed(server, "tasks", "backfill", job="small", max_active=1, **EVICTED)
    wait_until(finish_all, "the backfill", 60)
    server.run("quota-set", "/troupe/tasks/jobs/small", "--hard-bytes", 4000)
    wait_until(lambda: succeed(server, "tasks", "check_backfill", job="small", **EVICTED)["left_out"],
               "the eviction", 120, 0.5)
    server.run("quota-remove", "/troupe/tasks/jobs/small")
    worker.delete("/sessions").ok()


def write_restore(server: Server) -> dict:
    """Loses three hours and two messages. Returns the position of a reader that had them."""
    succeed(server, "topics", "publish", topic="news", data="kept")
    server.run("backup", "save", server.folder / "saved")
    succeed(server, "topics", "publish", topic="news", messages=[{"data": "lost"}] * 2)
    page = succeed(server, "topics", "read", topic="news")
    server.stop()
    server.variables["CLOCK_SHIFT_S"] = str(round(CREATED_AT - time.time()))
    server.data_dir.rename(server.folder / "lost")
    subprocess.run([server.program, "backup", "restore", server.folder / "saved", "--data-dir",
                    server.data_dir], env=server.variables, check=True)
    server.start().wait_for_recipes()
    succeed(server, "topics", "publish", topic="news", messages=[{"data": n} for n in "abc"])
    wait_until(lambda: "it is held" in server.run("tasks", "explain", "pay"), "the held fire times")
    server.run("tasks", "dismiss", "pay", "20260601T093000Z")
    return {"offset": page["next_offset"], "generation": page["generation"]}


def write_receivers(server: Server, receiver: Receiver) -> str:
    """A paused rule with an event, whose owner's token is retired. Returns that token."""
    server.run("auth", "apply", v4.saved(server, "teams.yaml", "teams: { search: { quota: 1MiB } }"))
    server.run("role", "grant", "search", "read", "/watched")
    token = server.run("token", "create", "search").strip()
    team = v4.v3.bearer(token)
    succeed(server, "topics", "publish", team, topic="search-news", data="x")
    succeed(server, "triggers", "define", team, name="search-rule", path="/watched/*", receiver="ops")
    succeed(server, "triggers", "pause", name="search-rule")
    server.api.put("/tree/watched/a?parents", b"before").ok()
    server.run("token", "revoke", token, "--keep-rules")
    server.run("trigger", "test-receiver", "ops")
    wait_until(lambda: any(post.event.get("finding") == "scheduler_runs_held"
                           for post in receiver.posts), "the finding", 180, 0.5)
    return token


def write_additions(program: Path) -> None:
    receiver = Receiver()
    server = Server(program, HERE / "additions.yaml", CREATED_AT - 3 * 3600)
    server.fill_in("URL_FILE", v4.saved(server, "url", receiver.url))
    server.options |= {f"{mount}.keep_idle": "2s" for mount in IDLE}
    with server:
        server.wait_for_recipes()
        root = v4.v3.write_access(server)["root"]
        expired = write_idle(server, "expired")
        for job in JOBS.split("---"):
            server.run("tasks", "define", v4.saved(server, "job.yaml", job))
        write_eviction(server)
        for path in expired:
            wait_until(lambda: server.api.get(f"/tree{path}").status == 404, path, 120, 0.5)
        server.options |= {f"{mount}.keep_idle": "10m" for mount in IDLE}
        position = write_restore(server)
        idle = write_idle(server, "idle")
        server.run("backup", "rotate", server.folder / "rotated")  # It also forces a snapshot.
        worker = server.api.session(3_600_000)
        worker.call("tasks", "register", worker="w2", slots=4, jobs=["solo"]).ok()
        for key in ("noted", "active", "waiting"):
            succeed(server, "tasks", "start_run", job="solo", key=key)
        report_task(worker, "solo.k-noted.t", "succeeded", note="a remark")
        report_task(worker, "solo.k-active.t", "running")
        retired = write_receivers(server, receiver)
        reads = record(server, [
            *(call("tasks", "describe_job", job=job) for job in ("solo", "cron", "pay", "small")),
            *(call("tasks", "describe_run", job="solo", run=f"k-{key}")
              for key in ("noted", "active", "waiting")),
            call("tasks", "poll", worker.headers, worker="w2"),
            call("tasks", "check_backfill", job="small", **EVICTED),
            call("tasks", "check_backfill", job="pay", from_ms=(CREATED_AT - 3 * 3600) * 1000,
                 until_ms=CREATED_AT * 1000),
            *(call("tasks", "start_run", job=job, key=key)
              for job, key in (("small", "evicted"), ("solo", "noted"))),
            call("topics", "read", topic="news", **position),
            call("topics", "stats", topic="search-news"),
            call("triggers", "describe", name="search-rule"),
            ["GET", "/identity", None, v4.v3.bearer(retired)],
            ["GET", "/tree/zookeeper/restores"], ["GET", "/tree/zookeeper/backup"],
            *(request for name in ("expired", "idle", "unknown") for request in (
                call("queues", "stats", queue=name), call("groups", "describe", group=name),
                call("sync", "get_double_barrier", name=name),
                call("services", "list", service=name))),
            "token list"])
        v4.freeze(server, "additions")
        save("additions", {"time": v4.wall_clock(server) + 2, "token": root, "idle": idle,
                           "session": worker.headers, "reads": reads})
    receiver.close()


def write_versions(program: Path, plugin: Path) -> None:
    """A stray znode stops the conversion of 250 records after its first step."""
    def await_listed(text: str) -> None:
        wait_until(lambda: text in server.run("recipe", "list"), text, 60, 0.2)

    server = Server(program, HERE / "versions.yaml.in")
    server.fill_in("PLUGIN", plugin)
    server.options["shows.max_data_version"] = 1
    with server:
        server.wait_for_recipes()
        for number in range(250):
            succeed(server, "shows", "add", show=f"{number:03}", title="Lear", seats=90)
        server.run("create", "/shows/stray", "text")
        server.run("backup", "save", server.folder / "discarded")
        server.stop()
        del server.options["shows.max_data_version"]
        server.start()
        await_listed("data version 2; offered: 2; upgrade failed")
        v4.freeze(server, "versions/converting")
        server.start()
        server.run("delete", "/shows/stray")
        await_listed("data version 2; offered: 2\n")
        v4.freeze(server, "versions/converted")


if __name__ == "__main__":
    PREFIX, PLUGIN = (Path(word).resolve() for word in sys.argv[1:])
    v4.main(PREFIX)
    write_additions(PREFIX / "bin" / "troupe")
    write_versions(PREFIX / "bin" / "troupe", PLUGIN)
