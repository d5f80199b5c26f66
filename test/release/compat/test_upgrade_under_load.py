#!/usr/bin/python3
"""Three members change their release one by one, while clients use the tree and all recipes."""

import itertools
import signal
import sys
import unittest
from collections.abc import Iterator

from support import servers
from support.access import ANONYMOUS, Access
from support.case import main
from support.ensemble import Ensemble
from support.recipe_load import Caller, RecipeLoad, expect, expect_same_result
from support.release import (HOLD_PREVIOUS_LEVEL, PREVIOUS_LEVEL, PREVIOUS_PROGRAM,
                             PREVIOUS_RELEASE, PROGRAM_LEVEL, SUPER_USER, make_leader,
                             marked_level, upgrades_from)

MAX_STEPS = 12


# Each generator below begins its work under the previous release, and continues it after each step.

def keep_users(access):
    def status(token, member, path):
        def answer():
            response = access.api(token, member).get(f"/tree{path}")
            return response.status < 500 and response.status
        return servers.wait_until(answer, f"an answer of member {member}")

    access.troupe("create", "/shop")
    ann, revoked = (access.add_user(name, "read /shop") for name in ("ann", "bob"))
    access.troupe("token", "revoke", revoked)
    while True:
        for member in access.ports:
            expect([status(token, member, "/shop") for token in (ann, revoked, ANONYMOUS)]
                   + [status(ann, member, "/troupe")], [200, 401, 401, 403],
                   f"the statuses of member {member}")
        yield


def keep_task_log(caller):
    caller.call("tasks/define_job", job={"name": "logged", "tasks": [
        {"name": "t", "labels": ["logged"]}]})
    caller.call("tasks/register", worker="logger", labels=["logged"], jobs=["logged"])
    run = caller.call("tasks/start_run", job="logged", key="a")["run"]
    task, = servers.wait_until(
        lambda: caller.call("tasks/poll", worker="logger", wait_ms=1000)["assignments"], "the task")
    attempt, text = {name: task[name] for name in ("name", "attempt", "fence")}, ""
    caller.call("tasks/report", worker="logger", reports=[attempt | {"state": "running"}])
    for step in itertools.count():
        line = f"step {step} {'.' * 1000}\n"
        caller.call("tasks/append_logs", worker="logger",
                    chunks=[attempt | {"offset": len(text), "data": line}])
        text += line
        yield expect(caller.call("tasks/read_log", job="logged", run=run, task="t")["text"], text,
                     "the task's log")


def keep_messages_in_flight(caller):
    caller.call("queues/put", queue="kept", messages=[{"data": "x"}] * (MAX_STEPS + 1))
    messages = caller.call("queues/take", queue="kept", max=MAX_STEPS + 1, visibility_ms=3_600_000,
                           release_with_session=True)["messages"]
    while True:
        caller.call("queues/ack", queue="kept", receipt=messages.pop()["receipt"])
        stats = caller.call("queues/stats", queue="kept")
        yield expect((stats["ready"], stats["in_flight"]), (0, len(messages)), "the queue's counts")


def keep_leases_and_definitions(caller):
    caller.call("queues/put", queue="leased", messages=[{"data": "x"}] * (MAX_STEPS + 1))
    receipts = []
    for revision in itertools.count(1):
        taken = caller.call("queues/take", queue="leased", acks=receipts, visibility_ms=3_600_000)
        receipts = [message["receipt"] for message in taken["messages"]]
        expect(caller.call("queues/stats", queue="leased")["in_flight"], 1, "the leased messages")
        defined = caller.call("tasks/define_job", job={
            "name": "announced", "tasks": [{"name": "t"}], "on_failure": {"queue": "failures"},
            "env": [{"name": "REVISION", "value": str(revision)}]})
        yield expect(defined["revision"], revision, "the job's revision")


def keep_waiting_runs(caller: Caller) -> Iterator[None]:
    for step in itertools.count():
        caller.call("tasks/define_job", job={
            "name": "solo", "overlap": "forbid", "unique_keys": True, "parameters": str(step),
            "tasks": [{"name": "t", "labels": ["absent"]}]})
        run = caller.call("tasks/start_run", job="solo", key=str(step))
        yield expect(bool(run["waiting"]), step > 0, "whether the run waits")


def keep_active_runs_and_a_fixed_group(caller: Caller) -> Iterator[None]:
    caller.call("tasks/define_job", job={"name": "many", "max_active": 200, "tasks": [
        {"name": "t", "labels": ["absent"]}]})
    member = {"group": "fixed", "member": "ann"}
    joined = caller.call("groups/join", fixed_partitions=1, **member)
    grant, = caller.call("groups/assignment", incarnation=joined["incarnation"], **member)["owned"]
    for count in itertools.count(1):
        caller.post("/txn", {"operations": [
            {"op": "guard", "path": f"{joined['guard_prefix']}0", "token": grant["token"]}]})
        caller.call("tasks/start_run", job="many", key=str(count), priority=count % 10)
        runs = caller.call("tasks/list_runs", job="many", state="active")["runs"]
        yield expect(len(runs), count, "the active runs")


def keep_backlog_and_entity(caller: Caller) -> Iterator[None]:
    caller.call("tasks/define_job", by_program=True, job={
        "name": "burst", "max_active": 1, "backlog": 100,
        "tasks": [{"name": "t", "labels": ["absent"]}]})
    member = {"group": "durable", "member": "ann"}
    joined = caller.call("groups/join", fixed_partitions=1, durable=True, **member)
    grants = caller.call("groups/assignment", incarnation=joined["incarnation"], **member)["owned"]
    entity, version = {"group": "durable", "key": "k", "token": grants[0]["token"]}, 0
    for step in itertools.count():
        for key, is_new in ((f"order: {step}", True), ("order: 0", False)):
            run = caller.call("tasks/start_run", job="burst", key=key, tenant=str(step % 2))
            expect(run["started"], is_new, f"the start of {key}")
        runs = caller.call("tasks/list_runs", job="burst", backlog=True)["runs"]
        expect(len(runs), step, "the runs in the backlog")
        if step > 0:
            expect(caller.call("groups/load_state", **entity)["state"], str(step - 1), "the state")
            alarms = caller.call("groups/take_alarms", group="durable", grants=grants)["alarms"]
            expect([alarm["alarm"] for alarm in alarms], [version], "the due alarms")
        version = caller.call("groups/save_state", version=version, state=str(step),
                              wake_after_ms=0, **entity)["version"]
        yield


def keep_bulk_calls(caller: Caller) -> Iterator[None]:
    runs = [{"key": str(number), "delay_ms": 3_600_000} for number in range(3)]
    caller.call("tasks/define_job", job={"name": "listed", "tasks": [{"name": "t"}]})
    while True:
        expect(caller.call("tasks/start_runs", job="listed", runs=runs)["started"], [True] * 3,
               "the starts of the deleted keys")
        for _ in range(2):
            caller.call("queues/put", queue="purged", messages=[{"data": "x"}] * 300)
        yield
        expect(caller.call("tasks/delete_backlog", job="listed", all_tenants=True)["runs"], 3,
               "the deleted runs")
        expect(caller.call("queues/purge", queue="purged")["messages"], 600, "the purged messages")
        expect(caller.call("queues/take", queue="purged")["messages"], [], "the purged queue")


def keep_lock(caller):
    path = "/troupe/locks/kept"
    token = caller.call("locks/acquire", locks=[{"path": path}])["locks"][0]["token"]
    while True:
        yield caller.post("/txn", {"operations": [{"op": "guard", "path": path, "token": token}]})


@upgrades_from(PREVIOUS_RELEASE)
class UpgradeUnderLoad(unittest.TestCase):

    def setUp(self):
        self.ensemble = Ensemble(settings=[SUPER_USER])
        self.addCleanup(self.ensemble.remove)
        self.ensemble.programs = dict.fromkeys(self.ensemble.ports, PREVIOUS_PROGRAM)
        self.ensemble.start_all()
        access = Access({number: (member.native_port, member.http_port)
                         for number, member in self.ensemble.members.items()})
        access.enable()
        self.login = access.api().headers
        self.kept = [keep_users(access), *(keep(self.caller()) for keep in (
            keep_task_log, keep_leases_and_definitions, keep_waiting_runs,
            keep_active_runs_and_a_fixed_group, keep_backlog_and_entity, keep_bulk_calls,
            keep_messages_in_flight, keep_lock))]
        self.in_session, self.sessionless = self.caller(), self.caller()
        self.sessionless.headers = {}
        self.keys = itertools.count(1)

    def caller(self):
        return Caller(self.ensemble, self.login)

    def lead(self, number):
        make_leader(self.ensemble, number)

    def restart(self, number, program, *settings):
        self.assertEqual(self.ensemble.end(number, signal.SIGTERM), 0)
        self.ensemble.programs[number] = program
        self.ensemble.settings = [SUPER_USER, *settings]
        self.ensemble.start_all()

    def upgrade(self, number):
        self.restart(number, servers.troupe_program())

    def upgrade_and_hold(self, number):
        self.restart(number, servers.troupe_program(), HOLD_PREVIOUS_LEVEL)

    def downgrade(self, number):
        self.restart(number, PREVIOUS_PROGRAM)

    def crash(self, number):
        self.ensemble.end(number)
        self.ensemble.wait()
        self.ensemble.start_all()

    def keyed_calls(self):
        """Yields calls to the tree and to both kinds of recipe, whose second run would differ."""
        create = {"op": "create", "path": "/keyed-", "sequential": True}
        yield self.in_session, ("/txn", {"operations": [create]}, next(self.keys))
        for caller in (self.in_session, self.sessionless):
            run = {"job": "keyed", "key": str(next(self.keys))}
            for method, body in (("queues/put", {"queue": "keyed", "data": "x"}),
                                 ("queues/take", {"queue": "keyed", "visibility_ms": 600_000}),
                                 ("sync/add", {"name": "keyed"}),
                                 ("tasks/start_run", run)):
                yield caller, (f"/recipes/{method}", body, next(self.keys))

    def advance(self, load):
        load.advance()
        for work in self.kept:
            next(work)

    def take_step(self, load, action, number):
        """Calls from before the step are retried after it, through every member."""
        print(f"step: {action.__name__} {number}", file=sys.stderr)
        calls = [(caller, request, caller.post(*request)) for caller, request in self.keyed_calls()]
        action(number)
        self.advance(load)
        for (caller, request, first), _ in itertools.product(calls, self.ensemble.ports):
            expect_same_result(caller.post(*request), first, request[0])

    def take_steps(self, *steps):
        self.sessionless.post("/recipes/tasks/define_job", {
            "job": {"name": "keyed", "tasks": [{"name": "t", "labels": ["absent"]}]}})
        self.lead(3)
        try:
            with RecipeLoad(self.ensemble, self.login) as load:
                self.advance(load)
                for step in steps:
                    self.take_step(load, *step)
            self.assertEqual(self.ensemble.ended(), [])
        except Exception:
            print(self.ensemble.tails(), file=sys.stderr)
            raise

    def await_level(self, level):
        servers.wait_until(lambda: all(marked_level(member.data_dir) == level
                                       for member in self.ensemble.members.values()),
                           f"level {level} in every directory")

    def test_every_call_takes_effect_once(self):
        self.take_steps((self.upgrade, 1), (self.lead, 1), (self.lead, 2), (self.lead, 1),
                        (self.crash, 1),  # Only old members can succeed this leader.
                        (self.upgrade, 2), (self.lead, 2), (self.lead, 3),
                        (self.upgrade, 3), (self.lead, 3), (self.crash, 3))
        self.await_level(PROGRAM_LEVEL)

    def test_max_level_keeps_the_way_back(self):
        self.take_steps(*((self.upgrade_and_hold, number) for number in (1, 2, 3)),
                        (self.lead, 1), (self.crash, 1),
                        (self.downgrade, 1), (self.lead, 1), (self.downgrade, 2), (self.lead, 3),
                        (self.downgrade, 3))
        self.await_level(PREVIOUS_LEVEL)


if __name__ == "__main__":
    main()
