"""One life of team A's objects in each recipe, which calls every method. Add new methods here."""

import dataclasses

from . import NAME, SECRET, SECRET_NUMBER


@dataclasses.dataclass(frozen=True)
class Call:
    method: str
    params: dict
    lists: bool = False  # Every user may call it, and gets only its own objects.
    admin: bool = False  # It affects all teams, so it needs a grant for the whole mount.


class Result:
    """Stands for a field in the newest result of a method."""

    def __init__(self, method, *path):
        self.method, self.path = method, path


def resolve(value, results):
    """Replaces each Result in `value`. One that does not exist yet becomes a guess."""
    if isinstance(value, dict):
        return {key: resolve(item, results) for key, item in value.items()}
    if isinstance(value, list):
        return [resolve(item, results) for item in value]
    if not isinstance(value, Result):
        return value
    if value.method not in results:
        return "1"
    found = results[value.method]
    for key in value.path:
        found = found[key]
    return found


def calls_on(**subject):
    """Returns a function that makes calls with these parameters, and further ones."""
    return lambda method, /, **params: Call(method, subject | params)


def config():
    key = calls_on(key=NAME)
    value = f'"{SECRET}"'
    return [key("set", data=value), key("set_schema", schema='{"type": "string"}'),
            Call("release", {"changes": [{"key": NAME, "data": f'"{SECRET} 2"'}]}),
            key("get"), key("get", revision=1), key("history"), key("rollback", revision=1),
            Call("list", {"with_data": True}, lists=True),
            key("acknowledge", subscriber=SECRET, revision=1), key("status"),
            key("stage", data=f'"{SECRET} 3"', percent=10)], [
            key("retarget", percent=20), key("promote"), key("stage", data=value, percent=10),
            key("abort"), key("unsubscribe", subscriber=SECRET), key("delete")]


def groups():
    group = calls_on(group=NAME)
    member = calls_on(group=NAME, member="one", incarnation=Result("join", "incarnation"))
    grant = {"partition": 0, "token": Result("assignment", "owned", 0, "token")}
    durable = calls_on(group=f"{NAME}-durable")
    return [durable("join", member="host", fixed_partitions=1, durable=True),
            durable("assignment", member="host", incarnation=Result("join", "incarnation")),
            durable("save_state", key=SECRET, token=grant["token"], state=SECRET,
                    wake_after_ms=86_400_000),
            durable("load_state", key=SECRET), durable("take_alarms", grants=[grant]),
            durable("list_states"),
            group("configure", partitions=1, settle_ms=0), group("join", member="one", data=SECRET),
            member("assignment"), group("verify", **grant), group("views"), group("describe"),
            member("report", entities=1, stuck_keys=[SECRET]), Call("list", {}, lists=True)], [
            member("mark_leaving"), member("release", grants=[grant]), member("leave"),
            group("join", member="two"), group("remove", member="two"), group("delete"),
            durable("delete_state", key=SECRET), durable("remove", member="host"),
            durable("delete", with_states=True)]


def locks():
    mutex, permits, leader = (f"/troupe/locks/{NAME}{kind}" for kind in ("", "-pool", "-leader"))
    held = calls_on(token=Result("acquire", "locks", 0, "token"))
    return [Call("acquire_permits", {"path": permits, "count": 1, "permits": 2, "data": SECRET}),
            Call("acquire", {"locks": [{"path": leader, "kind": "leader"}], "data": SECRET}),
            held("proclaim", path=leader, value=SECRET), Call("observe", {"path": leader}),
            Call("acquire", {"locks": [{"path": mutex}], "owner": SECRET, "data": SECRET}),
            Call("claims", {"path": mutex}), held("sign_token", path=mutex),
            Call("list", {"path": "/troupe/locks"}, lists=True)], [
            Call("resize", {"path": permits, "permits": 3}),
            Call("release_permits",
                 {"path": permits, "token": Result("acquire_permits", "locks", 0, "token")}),
            held("revoke", path=mutex), held("await_revoke", path=mutex),
            held("transfer", path=mutex, session=Result("session", "id"), owner="heir"),
            Call("release", {"path": mutex, "token": Result("transfer", "locks", 0, "token")})]


def queues():
    queue = calls_on(queue=NAME)
    taken = calls_on(queue=NAME, receipt=Result("take", "messages", 0, "receipt"))
    batch = calls_on(queue=NAME, receipts=[Result("take", "messages", 0, "receipt")])
    return [queue("put", messages=[{"data": SECRET}] * 3), queue("take", visibility_ms=600_000),
            queue("peek"), queue("stats"), queue("in_flight"), queue("activity"),
            Call("list", {}, lists=True)], [
            taken("extend", visibility_ms=600_000), taken("ack"), queue("take"), taken("nack"),
            queue("take"), batch("extend_many"), batch("release"),
            queue("redrive"), queue("purge"), queue("await_purge"), queue("delete")]


def services():
    service, instance = calls_on(service=NAME), calls_on(service=NAME, id="one")
    return [instance("register", address="127.0.0.1", port=1, tags=[SECRET], ttl_ms=600_000),
            instance("get"), service("pick"), service("list"), Call("services", {}, lists=True)], [
            instance("heartbeat"), instance("update", weight=2), instance("report_failure"),
            instance("drain", draining=True),
            instance("deregister", token=Result("register", "token")), service("delete")]


def sync():
    barrier, double, latch, counter, limit = (
        calls_on(name=f"{NAME}-{kind}") for kind in ("barrier", "double", "latch", "sum", "limit"))
    return [barrier("set_barrier"), barrier("wait_barrier"),
            double("enter", parties=1, member=SECRET), double("get_double_barrier"),
            latch("create_latch", count=2), latch("wait_latch"),
            counter("set_counter", value=SECRET_NUMBER), counter("get_counter"),
            limit("set_rate_limit", rate=1, period_ms=1000, burst=5), limit("get_rate_limit"),
            *(Call(f"list_{kind}", {}, lists=True) for kind in (
                "barriers", "double_barriers", "latches", "counters", "rate_limits"))], [
            barrier("remove_barrier"),
            double("leave", member=SECRET, generation=Result("enter", "generation")),
            double("withdraw", member=SECRET), double("delete_double_barrier"),
            latch("count_down"), latch("delete_latch"), counter("add", delta=1),
            counter("compare_and_set", expected=0, value=1), counter("reserve", count=1),
            counter("delete_counter"), limit("acquire", tokens=1), limit("delete_rate_limit")]


def tasks():
    job, run = calls_on(job=NAME), calls_on(job=NAME, run=Result("start_run", "run"))
    worker = calls_on(worker=NAME)
    definition = {"name": NAME, "schedule": "0 0 1 1 *",
                  "tasks": [{"name": "t", "payload": SECRET}]}
    report = {field: Result("poll", "assignments", 0, field)
              for field in ("name", "attempt", "fence")}
    return [Call("define_job", {"job": definition}),
            Call("set_pool", {"pool": NAME, "limit": 1}),
            job("start_run", key="first", parameters=SECRET), Call("list_waiting", {}, lists=True),
            worker("register", slots=2, labels=["gpu"]), worker("poll", wait_ms=20_000),
            worker("append_logs", chunks=[report | {"data": SECRET}]), run("read_log", task="t"),
            run("describe_run"), run("describe_task", task="t"), job("describe_job"),
            job("check_backfill", from_ms=1_600_000_000_000, until_ms=1_610_000_000_000),
            job("list_runs"), Call("list_jobs", {}, lists=True),
            Call("list_workers", {}, lists=True), Call("run_once", {"name": NAME, "slot": 1})], [
            worker("report", reports=[report | {"state": "succeeded", "output": SECRET}]),
            Call("await_runs", {"waiter": "w", "reset": True,
                                "add": [{"job": NAME, "run": Result("start_run", "run")}]},
                 lists=True),  # A forbidden run looks like a missing one.
            run("rerun", task="t"), Call("check_job", {"job": definition}),
            job("start_runs", runs=[{"key": "listed", "parameters": SECRET}]),
            job("rerun_failed"), job("delete_backlog", all_tenants=True),
            job("control", action="pause_job"),
            job("backfill", from_ms=1_600_000_000_000, until_ms=1_610_000_000_000, max_active=1),
            Call("control", {"action": "pause_all"}, admin=True),
            Call("control", {"action": "resume_all"}, admin=True),
            Call("delete_pool", {"pool": NAME}), job("control", action="delete_job")]


def topics():
    topic, group = calls_on(topic=NAME), calls_on(topic=NAME, group="readers")
    consumer = calls_on(topic=NAME, group="readers", token=Result("join", "token"))
    return [topic("publish", data=SECRET), topic("read"),
            group("join", consumer="one", **{"from": "earliest"}), consumer("fetch"),
            topic("stats"), Call("list", {}, lists=True)], [
            consumer("commit", offset=1), consumer("leave"), group("seek", to="earliest"),
            topic("configure", max_messages=10), group("delete_group"), topic("delete")]


def triggers():
    rule = calls_on(name=NAME)
    return [rule("define", path=f"/{NAME}/{SECRET}-input", queue=f"{NAME}-events"),
            rule("test_receiver"), Call("rules_of_token", {"token": "0" * 16}, admin=True),
            rule("describe"), rule("dead_letters"), Call("list", {}, lists=True)], [
            rule("pause"), rule("resume"), rule("redrive"), rule("purge"), rule("delete")]


def example_barrier():
    """The third-party recipe of plugins/example."""
    group = calls_on(group=NAME)
    return [group("join", member=SECRET), group("meet", member="two", size=3)], [
            group("meet", member="three", size=3), group("cancel", delay_ms=600_000)]


# By recipe type: the calls that leave the objects at rest, and those that change and remove them.
LIVES = {"recipe.config": config(), "recipe.group": groups(), "recipe.lock": locks(),
         "recipe.queue": queues(), "recipe.discovery": services(), "recipe.sync": sync(),
         "recipe.scheduler": tasks(), "recipe.topic": topics(), "recipe.trigger": triggers(),
         "recipe.barrier": example_barrier()}


def grants_of(team):
    folders = ["config", "groups", "locks", "meetings", "queues", "services", "topics", "triggers",
               *(f"tasks/{kind}" for kind in ("jobs", "workers", "pools", "once")),
               *(f"sync/{kind}" for kind in ("barriers", "double-barriers", "latches", "counters",
                                             "rate-limits"))]
    return [f"/troupe/{folder}/{team}*" for folder in folders]


# Team B's own objects, by component. Its worker has free slots, and only team A's fits its job.
OWN_CALLS = [
    ("config", Call("set", {"key": "beta", "data": "1"})),
    ("groups", Call("join", {"group": "beta", "member": "one"})),
    ("locks", Call("acquire", {"locks": [{"path": "/troupe/locks/beta"}]})),
    ("queues", Call("put", {"queue": "beta", "data": "1"})),
    ("services", Call("register", {"service": "beta", "address": "127.0.0.1", "port": 1})),
    ("topics", Call("publish", {"topic": "beta", "data": "1"})),
    ("triggers", Call("define", {"name": "beta", "path": "/beta", "queue": "beta"})),
    ("tasks", Call("register", {"worker": "beta", "slots": 5})),
    ("tasks", Call("define_job", {"job": {"name": "beta",
                                          "tasks": [{"name": "t", "labels": ["gpu"]}]}})),
    ("tasks", Call("start_run", {"job": "beta", "key": "first"})),
]
# What they show while team A's objects exist.
OWN_READS = [("tasks", Call("poll", {"worker": "beta"})),
             ("tasks", Call("describe_run", {"job": "beta", "run": Result("start_run", "run")})),
             ("queues", Call("peek", {"queue": "beta"}))]

# Calls about an object of team B's that also name one of team A's.
CROSSINGS = [
    ("config", Call("release", {"changes": [{"key": key, "data": '"1"'}
                                            for key in ("beta", NAME)]})),
    ("locks", Call("acquire", {"locks": [{"path": f"/troupe/locks/{name}"}
                                         for name in ("beta-2", f"{NAME}-2")]})),
    *(("triggers", Call("define", {"name": "beta-2", "path": path, "queue": "beta"}))
      for path in (f"/{NAME}", f"/{NAME}/*", f"/troupe/config/{NAME}")),
    *(("triggers", Call("define", {"name": "beta-2", "path": "/beta", target: NAME}))
      for target in ("queue", "topic", "job")),
    *(("tasks", Call("define_job", {"job": {"name": "beta-2", **fields}})) for fields in (
        {"tasks": [{"name": "t", "pool": NAME}]},
        {"tasks": [{"name": "t"}], "schedule": "0 0 1 1 *", "follows": [NAME]})),
]
