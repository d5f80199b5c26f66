#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt. Usage: PYTHONPATH=test generate.py PREFIX

PREFIX is an installation of release 0.2.0 (commit ca1278d5). This script records how the files were
made. Do not run it with a later program, and do not edit the files to make a test pass.
"""

import json
import logging
import shutil
import sys
import time
from pathlib import Path

from support.answers import answer, offered
from support.release import OWNER, Server, dump_tree
from support.servers import wait_until

HERE = Path(__file__).resolve().parent
CREATED_AT = 1780315200  # 2026-06-01T12:00:00Z, the server's wall clock.
TIMER_MS = 600_000
DAY_MS = 86_400_000
LOCK = "/troupe/locks/backup"

READ_COMMANDS = [
    "get /app/config --stat", "stat /app", "ls /app", "acl /app", f"lock {LOCK}",
    "tasks jobs", "tasks show etl", "tasks runs etl", "tasks workers", "tasks pools",
    "queue list", "queue stats mail", "queue peek mail", "queue peek poison --dead",
    "topic list", "topic stats orders", "topic consume orders -n 2",
    "trigger list", "trigger describe held", "trigger dead-letters broken",
    "counter get visits", "latch get shards", "barrier status gate", "ratelimit get mail",
    "group list", "group describe crawlers", "group views crawlers",
    "config list", "config get app/url", "config history app/url", "config status app/url",
    "service list", "service list web", "service pick web --tag v2",
    "call sync get_counter name=visits",
]
WRITE_COMMANDS = [
    "queue put shell hello", "queue take shell --ack", "topic publish orders shell",
    "counter add visits 2", "counter reserve visits 10", "config set shell/key value",
    "tasks run keyed --key shell", "service drain web a",
]


def call(component, method, headers=None, /, **parameters):
    return ["POST", f"/recipes/{component}/{method}", parameters, headers or {}]


def succeed(server, *arguments, **parameters):
    return server.api.send(*call(*arguments, **parameters)).ok().json


def write_messages(server, session):
    def queues(method, **parameters):
        return succeed(server, "queues", method, session, **parameters)

    queues("put", queue="mail", messages=[
        {"data": "first of g", "group": "g"}, {"data": "second of g", "group": "g"},
        {"data_base64": "AP8=", "priority": 200}, {"data": "unique", "dedup_id": "d1"}])
    taken, = queues("take", queue="mail", visibility_ms=3 * TIMER_MS)["messages"]
    queues("put", queue="poison", data="bad")
    for _ in range(2):
        message, = queues("take", queue="poison")["messages"]
        queues("nack", queue="poison", receipt=message["receipt"], reason="cannot parse")
    queues("put", queue="delayed", data="delayed", delay_ms=TIMER_MS)
    queues("put", queue="expiring", data="expiring", ttl_ms=TIMER_MS)
    for queue in ("invisible", "bound"):
        queues("put", queue=queue, data=queue)
        queues("take", queue=queue, visibility_ms=TIMER_MS, release_with_session=queue == "bound")

    succeed(server, "topics", "publish", topic="orders", messages=[
        {"data": "paid", "dedup_id": "d1"}, {"data": "packed"}, {"data_base64": "AP8="}])
    consumer = {"topic": "orders", "group": "billing"}
    consumer["token"] = succeed(server, "topics", "join", session, consumer="c1", **consumer)["token"]
    succeed(server, "topics", "commit", offset=1, **consumer)
    succeed(server, "topics", "configure", topic="brief", max_age_ms=TIMER_MS)
    succeed(server, "topics", "publish", topic="brief", data="old")
    return taken["receipt"], consumer


def write_triggers(server):
    for name in ("live", "held"):
        succeed(server, "triggers", "define", name=name, path="/watched/*", topic=name)
    succeed(server, "tasks", "define_job", job={"name": "gone", "tasks": [{"name": "t"}]})
    succeed(server, "triggers", "define", name="broken", path="/watched/a", job="gone",
            max_attempts=1)
    succeed(server, "tasks", "control", action="delete_job", job="gone")
    wait_until(lambda: server.api.get("/tree/troupe/tasks/jobs/gone").status == 404, "the deletion")
    succeed(server, "triggers", "pause", name="held")
    server.api.put("/tree/watched/a?parents", b"before").ok()
    for name, count in (("live", "done"), ("held", "pending"), ("broken", "dead")):
        wait_until(lambda: succeed(server, "triggers", "describe", name=name)[count] == 1, name)


def write_coordination(server, session):
    succeed(server, "sync", "add", name="visits", delta=5, encoding="i64be")
    succeed(server, "sync", "set_barrier", name="gate")
    succeed(server, "sync", "create_latch", name="shards", count=2)
    succeed(server, "sync", "enter", session, name="step", parties=2, member="ann")
    succeed(server, "sync", "set_rate_limit", name="mail", rate=3, period_ms=DAY_MS)
    succeed(server, "sync", "acquire", name="mail")

    succeed(server, "groups", "configure", group="crawlers", partitions=4)
    member = {"group": "crawlers", "member": "ann"}
    member["incarnation"] = succeed(server, "groups", "join", session, **member)["incarnation"]
    succeed(server, "groups", "join", session, group="crawlers", member="bob", data="b")

    for value in ('"a"', '"b"'):
        succeed(server, "config", "set", key="app/url", data=value, message="edited")
    succeed(server, "config", "set_schema", key="app/url", schema='{"type":"string"}')
    succeed(server, "config", "stage", key="app/url", data='"c"', label="canary")
    succeed(server, "config", "acknowledge", session, key="app/url", subscriber="web-1", revision=2)

    web = {"service": "web", "address": "127.0.0.1"}
    succeed(server, "services", "register", session, id="a", port=8081, weight=3, zone="z1",
            tags=["v2"], **web)
    succeed(server, "services", "register", id="b", port=8082, ttl_ms=TIMER_MS, **web)
    succeed(server, "services", "drain", service="web", id="b")
    succeed(server, "locks", "acquire_permits", session, path="/troupe/locks/pool", count=1,
            permits=2)
    return member


def write_jobs(server, session):
    def assigned():
        found, = succeed(server, "tasks", "poll", session, worker="w1", wait_ms=9000)["assignments"]
        return {field: found[field] for field in ("name", "attempt", "fence")}

    succeed(server, "tasks", "set_pool", pool="database", limit=2)
    succeed(server, "tasks", "define_job", job={"name": "etl", "tasks": [
        {"name": "fetch", "command": "true", "pool": "database", "max_attempts": 1}]})
    succeed(server, "tasks", "define_job", job={
        "name": "timed", "schedule": f"@at {CREATED_AT * 1000 + TIMER_MS}", "tasks": [{"name": "t"}]})
    succeed(server, "tasks", "register", session, worker="w1", slots=1)
    for state in ("succeeded", "failed", "running"):
        succeed(server, "tasks", "start_run", job="etl", key=state, parameters="region=eu")
        report = assigned()
        succeed(server, "tasks", "report", session, worker="w1",
                reports=[{**report, "state": state, "output": f"has {state}"}])
    return report


def keyed_calls(session, number):
    """Each of these gets another answer if it runs again."""
    requests = [["PUT", "/tree/app/entry-?sequential", "x", session],
                ["POST", "/txn", {"operations": [{"op": "add", "path": "/app/count"}]}, session]]
    for index, headers in enumerate((session, {})):
        job = {"name": "keyed", "tasks": [{"name": f"t{number}{index}", "labels": ["absent"]}]}
        requests += [call("queues", "put", headers, queue="keyed", data="x"),
                     call("queues", "take", headers, queue="keyed", visibility_ms=TIMER_MS),
                     call("topics", "publish", headers, topic="keyed", data="x"),
                     call("sync", "add", headers, name="keyed"),
                     call("config", "set", headers, key="keyed", data=f"{number}{index}"),
                     call("tasks", "define_job", headers, job=job),
                     call("tasks", "start_run", headers, job="keyed", key=f"{number}{index}")]
    return [[*request, {**headers, "Idempotency-Key": str(key)}]
            for key, (*request, headers) in enumerate(requests, 100 * number)]


def reads(member, consumer):
    return [
        *(["GET", "/tree" + path] for path in (
            "/app/config", "/app/binary", "/app/config?stat", "/app?children&limit=2", "/app?acl",
            "/app/private", "/missing", "/app?unknown")),
        ["GET", "/identity"], ["GET", "/members"], ["GET", "/unknown"],
        call("locks", "claims", path=LOCK), call("locks", "list", path="/troupe/locks"),
        call("tasks", "list_jobs"), call("tasks", "describe_job", job="etl"),
        call("tasks", "list_runs", job="etl"), call("tasks", "list_workers"),
        *(call("tasks", "describe_run", job="etl", run=f"k-{run}")
          for run in ("succeeded", "failed", "running")),
        call("tasks", "describe_task", job="etl", run="k-succeeded", task="fetch"),
        call("tasks", "describe_job", job="missing"),
        call("queues", "list"), call("queues", "peek", queue="mail"),
        call("queues", "peek", queue="poison", dead=True), call("queues", "stats", queue="missing"),
        call("queues", "stats", unknown=1), call("queues", "unknown"), call("unknown", "list"),
        call("topics", "list"), call("topics", "stats", topic="orders"),
        call("topics", "read", topic="live"), call("topics", "fetch", **consumer),
        call("triggers", "list"), call("triggers", "dead_letters", name="broken"),
        call("sync", "get_counter", name="keyed"), call("sync", "wait_barrier", name="gate"),
        call("sync", "wait_latch", name="shards"), call("sync", "get_double_barrier", name="step"),
        call("sync", "get_rate_limit", name="mail"),
        call("groups", "describe", group="crawlers"), call("groups", "assignment", **member),
        call("groups", "views", group="crawlers", after=0),
        call("config", "list", with_data=True), call("config", "history", key="app/url"),
        call("config", "get", key="app/url", subscriber="s", labels=["canary"]),
        call("config", "status", key="app/url"),
        call("services", "services"), call("services", "get", service="web", id="b"),
        call("services", "pick", service="web"), *READ_COMMANDS]


def writes(session, token, receipt, member, consumer, report):
    """Continues the stored work with the stored session, tokens and receipts."""
    guard = ["POST", "/txn", {"operations": [{"op": "guard", "path": LOCK, "token": token}]}]
    return [
        ["POST", "/sessions/keepalive", {}, session], ["POST", "/sessions", {"timeout_ms": 30000}],
        ["PUT", "/tree/app/new", "x"], ["PUT", "/tree/app/new", "y", {"If-Match": '"7"'}],
        ["PUT", "/tree/app/new", "y", {"If-Match": '"0"'}], ["DELETE", "/tree/app/new"],
        ["DELETE", "/tree/app"], guard,
        call("locks", "acquire", session, locks=[{"path": LOCK}], owner="other"),
        call("locks", "release", session, path=LOCK, token=token), guard,
        call("locks", "acquire", session, locks=[{"path": LOCK}], owner="other"),
        call("tasks", "poll", session, worker="w1"),
        call("tasks", "report", session, worker="w1", reports=[{**report, "state": "succeeded"}]),
        call("tasks", "start_run", job="etl", key="succeeded"),
        call("queues", "put", queue="mail", data="unique", dedup_id="d1"),
        *[call("queues", "ack", queue="mail", receipt=receipt)] * 2,
        call("queues", "take", queue="mail", max=10), call("queues", "redrive", queue="poison"),
        call("topics", "publish", topic="orders", data="paid", dedup_id="d1"),
        call("topics", "publish", topic="orders", data="sent"),
        call("topics", "commit", offset=3, **consumer), call("topics", "fetch", **consumer),
        call("triggers", "purge", name="broken", dead=True),
        call("sync", "add", name="visits"), call("sync", "count_down", name="shards"),
        call("sync", "remove_barrier", name="gate"), call("sync", "acquire", name="mail"),
        call("sync", "enter", session, name="step", parties=2, member="bob"),
        call("groups", "leave", session, **member),
        call("groups", "views", group="crawlers", after=3, wait_ms=9000),
        call("config", "promote", key="app/url"), call("config", "set", key="app/url", data="1"),
        call("config", "rollback", key="app/url", revision=1),
        call("services", "heartbeat", service="web", id="b"),
        call("services", "deregister", service="web", id="b"), *WRITE_COMMANDS]


def record(server, requests):
    return [[request, answer(server, request)] for request in requests]


def freeze(server, name):
    server.close_clients()
    server.kill9()  # The HTTP session stays open.
    shutil.rmtree(HERE / name, ignore_errors=True)
    shutil.copytree(server.data_dir, HERE / name)


def write_data(program):
    started = time.time()
    with Server(program, HERE / "deployment.yaml", CREATED_AT) as server:
        server.wait_for_recipes()
        session = server.api.session(3_600_000).headers
        for name, data in (("config", "Größe".encode()), ("binary", bytes(range(256))),
                           ("count", b"0"), ("marker", b"plain")):
            server.api.put(f"/tree/app/{name}?parents", data).ok()
        server.api.as_user(OWNER).txn({"op": "create", "path": "/app/private", "acl": [
            {"scheme": "auth", "id": "", "permissions": "cdrwa"}]}).ok()
        token = server.api.with_headers(session).acquire(LOCK, data="holder").token
        receipt, consumer = write_messages(server, session)
        member = write_coordination(server, session)
        report = write_jobs(server, session)
        retries = record(server, keyed_calls(session, 1))
        # A backup forces a snapshot. What follows is in the log only.
        server.run("backup", "save", server.data_dir.with_name("discarded"))
        write_triggers(server)
        retries += record(server, keyed_calls(session, 2))
        assert all(response["status"] < 300 for _, response in retries), retries
        wait_until(lambda: dump_tree(server) == dump_tree(server), "the recipes to rest")
        state = {"retries": retries, "tree": dump_tree(server), "offered": offered(server),
                 "reads": record(server, reads(member, consumer))}
        freeze(server, "stored")
    state["context"] = {"time": CREATED_AT + int(time.time() - started) + 2, "session": session,
                        "timers_due": CREATED_AT + 2 * TIMER_MS // 1000}
    return state, writes(session, token, receipt, member, consumer, report)


def main(prefix):
    logging.getLogger("kazoo").setLevel(logging.CRITICAL)
    program = prefix / "bin" / "troupe"
    state, later_writes = write_data(program)

    def copy():
        server = Server(program, HERE / "deployment.yaml", state["context"]["time"])
        shutil.copytree(HERE / "stored", server.data_dir)
        return server

    with copy() as server:
        server.wait_for_recipes()
        server.run("backup", "save", HERE / "state.backup")
        state["writes"] = record(server, later_writes)
    server = copy()
    server.encrypt()
    with server:
        wait_until(lambda: "encryption_complete" in server.log_tail(), "the encryption")
        server.run("set", "/app/marker", "only in the encrypted log " * 20)
        state["context"]["encrypted_marker"] = dump_tree(server)["/app/marker"]
        freeze(server, "encrypted")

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
