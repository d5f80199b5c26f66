#!/usr/bin/python3
"""Wrote `stored`, `expected` and installed_paths.txt. Usage: PYTHONPATH=test generate.py PREFIX

PREFIX is an installation of release 0.1.0 (commit 83662f8). This script records how the files were
made. Do not run it with a later program, and do not edit the files to make a test pass.
"""

import json
import logging
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from kazoo.security import make_acl, make_digest_acl
from support.release import OWNER, Server, dump_tree, finish_task, wait_for_run
from support.servers import wait_until

HERE = Path(__file__).resolve().parent
CREATED_AT = 1748779200  # 2025-06-01T12:00:00Z, the server's wall clock.
SESSION_TIMEOUT_S = 3600

JOBS = [
    {"name": "report", "tasks": [
        {"name": "fetch", "payload": "do fetch", "demand": {"pool": "database"}},
        {"name": "pack", "upstream": ["fetch"], "mostAttempts": 1,
         "demand": {"needs": {"cpu": 2}, "labels": ["eu"], "pool": "database"}},
        {"name": "send", "payload": "do send", "upstream": ["pack"]}]},
    {"name": "nightly", "schedule": "0 3 * * *", "zone": "Europe/Berlin", "overlap": "forbid",
     "tasks": [{"name": "clean"}]},
    {"name": "paused", "schedule": "@every 90s", "tasks": [{"name": "idle"}]},
    {"name": "render", "tasks": [{"name": "frame", "demand": {"labels": ["gpu"]}}]},
]
COMMANDS = [
    "get /app/config --stat", "get /app/binary", "stat /app/queue", "ls /app/queue",
    "acl /app/private", "quota /limited", "count /app", "lock /locks/backup", "lock /locks/leader",
    "tasks jobs", "tasks show report", "tasks show nightly", "tasks runs report", "tasks workers",
    "tasks pools", "tasks waiting", "tasks explain report k-archived",
    "tasks explain report k-finished", "tasks explain report k-failed",
    "tasks explain report k-active",
]


def write_tree(server: Server) -> None:
    client = server.connect(auth_data=[("digest", OWNER)])
    client.create("/app/config", b"first", makepath=True)
    client.set("/app/config", "zweite Größe".encode())
    client.create("/app/binary", bytes(range(256)))
    client.create("/app/private", b"for ann", acl=[make_digest_acl(*OWNER.split(":"), all=True)])
    client.create("/app/read-only", b"for all")
    client.set_acls("/app/read-only", [make_acl("world", "anyone", read=True),
                                       make_acl("ip", "127.0.0.0/8", admin=True)])
    entries = [client.create("/app/queue/entry-", b"%d" % number, sequence=True, makepath=True)
               for number in range(4)]
    client.delete(entries[-1])
    server.run("create", "-c", "/app/container")
    server.run("create", "/app/container/child")
    server.run("create", "-t", 1000, "/app/ttl-second")
    server.run("create", "-t", 86_400_000, "/app/ttl-day")
    server.run("create", "/limited")
    server.run("quota-set", "/limited", "-N", 2, "-b", 1000)
    server.run("create", "/limited/only", "counted")


def define_jobs(server: Server) -> None:
    server.run("tasks", "pool", "database", "--limit", 2)
    file = server.data_dir.with_name("job.json")
    for job in [*JOBS, {**JOBS[1], "daysKept": 7}]:
        file.write_text(json.dumps(job))
        server.run("tasks", "define", file)
    server.run("tasks", "pause", "paused")


def start_worker(server: Server) -> Any:
    worker = server.connect(timeout=SESSION_TIMEOUT_S)
    worker.create("/tasks/workers/w1", b"slots: 4\nlabels: eu\nresource-cpu: 8\n", ephemeral=True)
    return worker


def complete_run(server: Server, worker: Any, key: str) -> None:
    server.run("tasks", "run", "report", "--key", key)
    for task in ("fetch", "pack", "send"):
        finish_task(worker, f"report.k-{key}.{task}", f"result of {task}".encode())
    wait_for_run(server, "report", f"k-{key}", "succeeded")


def write_runs(server: Server, worker: Any) -> None:
    complete_run(server, worker, "finished")
    server.run("tasks", "run", "report", "--key", "failed")
    finish_task(worker, "report.k-failed.fetch")
    finish_task(worker, "report.k-failed.pack", b"disk full", state="failed")
    wait_for_run(server, "report", "k-failed", "failed")
    server.run("tasks", "run", "report", "--key", "active", "--parameters", "region=eu")
    finish_task(worker, "report.k-active.fetch", b"42 rows")
    wait_until(lambda: worker.exists("/tasks/inbox/w1/report.k-active.pack"), "the assignment")
    server.run("tasks", "run", "render", "--key", "waiting")
    wait_until(lambda: "gpu" in str(server.json("tasks", "waiting")), "a waiting task")


def claim(server: Server, client: Any, path: str, count: int, *options: str) -> Any:
    """Starts a process that becomes the count-th claimant of a lock."""
    process = subprocess.Popen(
        server.command_line("--timeout", SESSION_TIMEOUT_S, "lock", path, *options, "--", "cat"),
        stdin=subprocess.PIPE)
    wait_until(lambda: client.exists(path) and len(client.get_children(path)) == count, path)
    return process


def restart(server: Server, options: dict[str, str]) -> None:
    server.close_clients()
    server.stop()
    server.options.update(options)
    server.start()


def write_data(program: Path) -> dict[str, Any]:
    """Writes `stored` and returns what a later server must know about it."""
    started = time.time()
    with Server(program, now=CREATED_AT) as server:
        write_tree(server)
        define_jobs(server)
        complete_run(server, start_worker(server), "archived")
        restart(server, {"tasks.keep_runs": "0s", "log.snapshot_transactions": "2"})
        client = server.connect()
        wait_until(lambda: not client.exists("/tasks/runs/report/k-archived"), "history", 90)
        wait_until(lambda: client.set("/app/config", "zweite Größe".encode())
                   and list(server.data_dir.rglob("*.snap*")), "a snapshot")
        # What follows is in the log only.
        restart(server, {"tasks.keep_runs": "24h", "log.snapshot_transactions": "100000"})
        worker = start_worker(server)
        write_runs(server, worker)
        server.run("lock", "/locks/released", "--", "true")
        claimants = []
        try:
            claimants.append(claim(server, worker, "/locks/backup", 1, "--data", "holder"))
            claimants.append(claim(server, worker, "/locks/backup", 2, "--data", "waiter"))
            claimants.append(claim(server, worker, "/locks/leader", 1, "--kind", "leader"))
            session, password = worker.client_id
            state = {"tree": dump_tree(server),
                     "commands": {line: server.json(*line.split()) for line in COMMANDS},
                     "context": {"time": CREATED_AT + int(time.time() - started) + 10,
                                 "worker_session": session, "worker_password": password.hex()}}
            server.kill9()  # The sessions stay open.
        finally:
            for process in claimants:
                process.kill()
                process.communicate()
        shutil.rmtree(HERE / "stored", ignore_errors=True)
        shutil.copytree(server.data_dir, HERE / "stored")
    return state


def show_job_file(program: Path, now: int) -> Any:
    server = Server(program, now=now)
    shutil.copytree(HERE / "stored", server.data_dir)
    with server:
        server.run("tasks", "define", HERE / "job.yaml")
        return server.json("tasks", "show", "everything")


def main(prefix: Path) -> None:
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    program = prefix / "bin" / "troupe"
    state = write_data(program)
    state["job"] = show_job_file(program, state["context"]["time"])
    (HERE / "expected").mkdir(exist_ok=True)
    for name, value in state.items():
        lines = ",\n".join(f" {json.dumps(key)}: {json.dumps(item)}" for key, item in value.items())
        (HERE / "expected" / f"{name}.json").write_text(f"{{\n{lines}\n}}\n")
    # TroupeTargets-release.cmake is left out: its name depends on the build type.
    paths = sorted(path.relative_to(prefix).as_posix()
                   for folder in ("include", "share/troupe/schemas", "lib/cmake")
                   for path in (prefix / folder).rglob("*")
                   if path.is_file() and not path.name.startswith("TroupeTargets-"))
    (HERE / "installed_paths.txt").write_text("".join(f"{path}\n" for path in paths))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
