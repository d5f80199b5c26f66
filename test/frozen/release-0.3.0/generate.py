#!/usr/bin/python3
"""Wrote the data, `expected` and installed_paths.txt. Usage: PYTHONPATH=test generate.py PREFIX

PREFIX is an installation of release 0.3.0 (commit d324d9af). This script records how the files were
made. Do not run it with a later program, and do not edit the files to make a test pass.

It repeats the work of release 0.2.0's script with access control on, and adds what 0.3.0 introduced.
The tokens and the peers' secret in these files protect nothing else.
"""

import base64
import contextlib
import hashlib
import http.client
import json
import logging
import os
import runpy
import shutil
import signal
import sys
import tempfile
import time
import types
from pathlib import Path

from support import interfaces, servers
from support.accidents import AccidentCase
from support.answers import offered
from support.ensemble import Ensemble
from support.release import OWNER, Server, dump_tree
from support.secure import run_troupe
from support.servers import wait_until

HERE = Path(__file__).resolve().parent
CONFIG = HERE / "deployment.yaml"
earlier = types.SimpleNamespace(**runpy.run_path(HERE.with_name("release-0.2.0") / "generate.py"))
call, succeed, record = earlier.call, earlier.succeed, earlier.record
CREATED_AT, TIMER_MS, LOCK = earlier.CREATED_AT, earlier.TIMER_MS, earlier.LOCK
SHARED_LOCK, ELECTION = "/troupe/locks/shared", "/troupe/locks/primary"
MEMBER_SETTINGS = ["peers.secret=the-secret-of-the-frozen-members", "log.segment_bytes=16KiB",
                   "log.first_segment_bytes=16KiB"]

READ_COMMANDS = [
    "user list", "user show billing", "role list", "role show billing", "token list", "auth status",
    "auth explain billing read /troupe/queues/mail", "whoami", "locks list", f"locks show {LOCK}",
    f"locks show {SHARED_LOCK}", "queue show poison", "topic show orders", "trigger show held",
    "counter list", "counter show visits", "latch list", "barrier list", "ratelimit list",
    "group show crawlers", "config show app/url", "service show web", "tasks show quiet",
    "tasks logs etl k-running fetch", "tasks result etl k-succeeded fetch",
]


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def write_access(server):
    """Returns the tokens by their purpose."""
    name, _ = OWNER.split(":")
    digest = base64.b64encode(hashlib.sha1(OWNER.encode()).digest()).decode()
    for line in ("user add root", "role grant admins admin /", "user grant root admins",
                 f"user add {name} --identity digest:{name}:{digest}", "role grant readers read /",
                 "role grant readers write /app", f"user grant {name} readers", "user add billing",
                 "role grant billing read,write /troupe/queues/mail",
                 "role grant billing read /app/con*", "user grant billing billing"):
        server.run(*line.split())
    tokens = {purpose: server.run("token", "create", *words.split()).strip() for purpose, words in (
        ("root", "root"), ("billing", "billing"), ("revoked", "billing"),
        ("expiring", f"billing --expires {TIMER_MS}ms"))}
    server.log_in(tokens["root"])
    server.run("auth", "enable")
    server.run("token", "revoke", tokens["revoked"])
    return tokens


def write_additions(server, session, report):
    for owner in ("first", "second"):
        succeed(server, "locks", "acquire", session, owner=owner,
                locks=[{"path": SHARED_LOCK, "kind": "read"}])
    succeed(server, "locks", "acquire", session, locks=[{"path": ELECTION, "kind": "leader"}],
            data="10.0.0.7")
    succeed(server, "tasks", "define_job",
            job={"name": "quiet", "tasks": [{"name": "t", "result": "none"}]})
    append_log(server, session, report, 0, "first line\n" + "." * 4100 + "\n")


def append_log(server, session, report, offset, data):
    succeed(server, "tasks", "append_logs", session, worker="w1",
            chunks=[{**report, "offset": offset, "data": data}])


def read_log(offset):
    return call("tasks", "read_log", job="etl", run="k-running", task="fetch", offset=offset)


def reads(tokens):
    billing = bearer(tokens["billing"])
    return [
        *(["GET", path] for path in ("/auth", "/users", "/users/billing", "/users/missing", "/roles",
                                     "/roles/billing", "/quarantines")),
        *(["GET", "/tree/app/config", None, bearer(tokens[purpose])]
          for purpose in ("billing", "revoked", "expiring")),
        ["GET", "/identity", None, billing], ["GET", "/tree/app/count", None, billing],
        ["GET", "/users", None, billing], call("queues", "peek", billing, queue="mail"),
        call("queues", "peek", billing, queue="poison"),
        *(call("locks", "claims", path=path) for path in (SHARED_LOCK, ELECTION)),
        call("locks", "observe", path=ELECTION),
        *(call("queues", "in_flight", queue=queue) for queue in ("mail", "bound")),
        call("tasks", "describe_job", job="quiet"), read_log(0),
        *(call("sync", f"list_{kind}") for kind in ("barriers", "counters", "double_barriers",
                                                    "latches", "rate_limits")),
        call("groups", "list"), *READ_COMMANDS]


def writes(session, tokens, report, receipt):
    billing = bearer(tokens["billing"])
    return [
        call("tasks", "append_logs", session, worker="w1",
             chunks=[{**report, "offset": 4122, "data": "after the upgrade\n"}]), read_log(4112),
        call("queues", "extend", billing, queue="mail", receipt=receipt, visibility_ms=TIMER_MS),
        *(call("locks", "acquire", session, owner="third",
               locks=[{"path": SHARED_LOCK, "kind": kind}]) for kind in ("write", "read")),
        ["PUT", "/tree/app/config", "x", billing],
        "role grant billing write /app/config", ["PUT", "/tree/app/config", "x", billing],
        f"token revoke {tokens['billing']}", ["GET", "/tree/app/config", None, billing]]


def keep(directory, name):
    shutil.rmtree(HERE / name, ignore_errors=True)
    shutil.copytree(directory, HERE / name, ignore=shutil.ignore_patterns("audit.log"))


def freeze(server, name):
    server.close_clients()
    server.kill9()  # The HTTP session stays open.
    keep(server.data_dir, name)


def write_data(program):
    started = time.time()
    with Server(program, CONFIG, CREATED_AT) as server:
        server.wait_for_recipes()
        tokens = write_access(server)
        session = server.api.session(3_600_000).headers
        del session["Authorization"]
        for name, data in (("config", "Größe".encode()), ("binary", bytes(range(256))),
                           ("count", b"0"), ("marker", b"plain")):
            server.api.put(f"/tree/app/{name}?parents", data).ok()
        server.api.as_user(OWNER).txn({"op": "create", "path": "/app/private", "acl": [
            {"scheme": "auth", "id": "", "permissions": "cdrwa"}]}).ok()
        token = server.api.with_headers(session).acquire(LOCK, data="holder").token
        receipt, consumer = earlier.write_messages(server, session)
        member = earlier.write_coordination(server, session)
        report = earlier.write_jobs(server, session)
        write_additions(server, session, report)
        retries = record(server, earlier.keyed_calls(session, 1))
        # A backup forces a snapshot. What follows is in the log only.
        server.run("backup", "save", server.data_dir.with_name("discarded"))
        earlier.write_triggers(server)
        append_log(server, session, report, 4112, "last line\n")
        retries += record(server, earlier.keyed_calls(session, 2))
        assert all(response["status"] < 300 for _, response in retries), retries
        wait_until(lambda: dump_tree(server) == dump_tree(server), "the recipes to rest")
        state = {"retries": retries, "tree": dump_tree(server), "offered": offered(server),
                 "reads": record(server, earlier.reads(member, consumer) + reads(tokens))}
        freeze(server, "stored")
    state["context"] = {"time": CREATED_AT + int(time.time() - started) + 2, "session": session,
                        "timers_due": CREATED_AT + 2 * TIMER_MS // 1000, "tokens": tokens}
    return state, (writes(session, tokens, report, receipt)
                   + earlier.writes(session, token, receipt, member, consumer, report))


def write_faults(program):
    """Two handlers outlast a tiny watchdog. The second notice is only in its file."""
    def hang(*arguments, **parameters):
        def has_ended():
            with contextlib.suppress(OSError, http.client.HTTPException):
                server.api.call(*arguments, **parameters)
            return not server.running()
        wait_until(has_ended, "the watchdog")

    server = Server(program, CONFIG, CREATED_AT)
    server.options["tree.decision_watchdog"] = "20ms"
    with server:
        server.wait_for_recipes()
        slow = json.dumps({"allOf": [{"items": {"minimum": 0}}] * 20})
        succeed(server, "config", "set_schema", key="slow", schema=slow)
        hang("config", "set", key="slow", data=json.dumps([0] * 20000))
        server.start()
        wait_until(lambda: server.api.get("/quarantines").ok().json["quarantines"], "a quarantine")
        wait_until(lambda: not list(server.data_dir.glob("handler_fault.*")), "its replication")
        hang("config", "release", changes=[{"key": "slow", "data": json.dumps([0] * 20000)}])
        keep(server.data_dir, "faulted")
        server.start()
        wait_until(lambda: not list(server.data_dir.glob("handler_fault.*")), "its replication")
        return server.api.get("/tree/zookeeper/quarantine").ok().json


def write_histories(state):
    """Members 2 and 3 of an ensemble, a restore that supersedes it, and member 3 after that."""
    ensemble = Ensemble(settings=MEMBER_SETTINGS)
    directories = {number: member.data_dir for number, member in ensemble.members.items()}
    try:
        leader = ensemble.start_all()
        state["context"]["ensemble_id"] = old_id = AccidentCase.ensemble_id(ensemble)
        native, backup = f"127.0.0.1:{ensemble.native_ports[leader]}", Path(ensemble.folder, "backup")
        for words in (("create", "/saved"), ("backup", "save", backup), ("create", "/later")):
            run_troupe("--server", native, *words)
        state["metrics"] = interfaces.metrics(ensemble.http(leader))
        ensemble.wait_until_durable()
        for number in ensemble.ports:
            ensemble.end(number, signal.SIGTERM)
        shutil.rmtree(directories[1])
        run_troupe("backup", "restore", backup, "--data-dir", directories[1], "--id", 1,
                   "--supersede", old_id)
        for number, name in ((1, "restored-1"), (2, "member-2"), (3, "member-3")):
            keep(directories[number], f"history/{name}")
        for number in (3, 1):
            ensemble.start(number)
        assert ensemble.wait_for_end(3) == 1
        keep(directories[3], "history/superseded-3")
    finally:
        ensemble.remove()


def write_import(program, state):
    """`import-source` and `troupe-location` hold paths below the recorded directory."""
    with tempfile.TemporaryDirectory(prefix="import-") as folder:
        state["context"]["import_directory"] = folder
        source, target = Path(folder, "zookeeper"), Path(folder, "troupe")
        shutil.copytree(HERE.with_name("import") / "zookeeper" / "version-2", source / "version-2")
        run_troupe("import", source, "--data-dir", target)
        keep(target, "history/import/troupe")
        with servers.Troupe(CONFIG, {"node.zookeeper_data_dir": source}, data_dir=target):
            keep(source, "history/import/zookeeper")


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
        state["writes"] = record(server, later_writes)
    server = copy()
    server.encrypt()
    with server:
        wait_until(lambda: "encryption_complete" in server.log_tail(), "the encryption")
        server.run("set", "/app/marker", "only in the encrypted log " * 20)
        state["context"]["encrypted_marker"] = dump_tree(server)["/app/marker"]
        freeze(server, "encrypted")
    state["quarantine"] = write_faults(program)
    write_histories(state)
    write_import(program, state)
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
