"""What each method and command of the recipes needs. rules.py explains the rows."""

from .rules import (ADMIN, ALL, CONSUME, GIVEN, LIST, LOCAL, OWNER, READ, SECRET,
                    SECRET_NUMBER, SEEK, USER, WRITE, Bypass, Command, Story, calls_on, route)
from .site import HAS_EXAMPLE_PLUGIN

READ_WRITE = READ | WRITE
DAY_MS = 86_400_000


def config():
    key, mount = calls_on("config", key="alpha"), calls_on("config")
    value = f'"{SECRET}"'
    yield Story("configuration", [
        (WRITE,      key("set", data=value)),
        (ADMIN,      key("set_schema", schema='{"type": "string"}')),
        (WRITE,      mount("release", changes=[{"key": "alpha", "data": f'"{SECRET} 2"'}])),
        (READ,       key("get")),
        (READ,       key("get", revision=1)),
        (READ,       key("history")),
        (WRITE,      key("rollback", revision=1)),
        (LIST,       mount("list", with_data=True)),
        (READ,       key("acknowledge", subscriber=SECRET, revision=1)),
        (READ,       key("status")),
        (WRITE,      key("stage", data=f'"{SECRET} 3"', percent=10)),
    ], [
        (WRITE,      key("retarget", percent=20)),
        (WRITE,      key("promote")),
        (GIVEN,      key("stage", data=value, percent=10)),
        (WRITE,      key("abort")),
        (READ,       key("unsubscribe", subscriber=SECRET)),
        (WRITE,      key("delete")),
        (ADMIN,      key("delete", purge=True)),
    ])
    yield Story("configuration commands", [
        (WRITE,      Command("config set alpha 1")),
        (WRITE,      Command("config release --set alpha=2")),
        (READ,       Command("config get alpha")),
        (READ,       Command("config show alpha")),
        (READ,       Command("config history alpha")),
        (READ,       Command("config diff alpha 1 2")),
        (READ,       Command("config watch alpha -n 1")),
        (USER,       Command("config")),  # The members, as in zkCli.
        (LIST,       Command("config list")),
        (LIST,       Command("config export alpha-exported")),
        (WRITE,      Command("config import settings --prefix alpha-imported")),
        (WRITE,      Command("config rollback alpha 1")),
        (WRITE,      Command("config stage alpha 3 --percent 10")),
        (WRITE,      Command("config retarget alpha --percent 20")),
        (WRITE,      Command("config promote alpha")),
        (GIVEN,      key("stage", data="4", percent=10)),
        (WRITE,      Command("config abort alpha")),
        (ADMIN,      Command("config schema alpha schema.json")),
        (WRITE,      Command("config delete alpha")),
    ])


def groups():
    group = calls_on("groups", group="alpha")
    member = calls_on("groups", group="alpha", member="one", incarnation="{join.incarnation}")
    durable = calls_on("groups", group="alpha-durable")
    grant = {"partition": 0, "token": "{assignment.owned.0.token}"}
    host = [(GIVEN, durable("join", member="host", fixed_partitions=1, durable=True)),
            (GIVEN, durable("assignment", member="host", incarnation="{join.incarnation}"))]
    save = durable("save_state", key=SECRET, token=grant["token"], state=SECRET,
                   wake_after_ms=DAY_MS)
    send = durable("save_and_send", key="a", token=grant["token"], messages=[{"key": SECRET}])
    yield Story("groups", [
        *host,
        (WRITE,      save),
        (READ,       durable("load_state", key=SECRET)),
        (READ_WRITE, durable("take_alarms", grants=[grant])),
        (WRITE,      send),
        (READ_WRITE, durable("take_messages", grants=[grant])),
        (WRITE,      durable("drop_message", key=SECRET, id="{take_messages.deliveries.0.id}")),
        (READ,       durable("list_states")),
        (ADMIN,      group("configure", partitions=1, settle_ms=0)),
        (WRITE,      group("join", member="one", data=SECRET)),
        (READ,       member("assignment")),
        (READ,       group("verify", **grant)),
        (READ,       group("views")),
        (READ,       group("describe")),
        (WRITE,      member("report", entities=1, stuck_keys=[SECRET])),
        (LIST,       calls_on("groups")("list")),
    ], [
        (WRITE,      member("mark_leaving")),
        (WRITE,      member("release", grants=[grant])),
        (WRITE,      member("leave")),
        (GIVEN,      group("join", member="two")),
        (WRITE,      group("remove", member="two")),
        (WRITE,      group("delete")),
        (WRITE,      durable("delete_state", key=SECRET)),
        (GIVEN,      durable("remove", member="host")),
        *host,
        (GIVEN,      save),
        (GIVEN,      durable("remove", member="host")),
        (ADMIN,      Bypass("delete", "groups/alpha-durable")),
        (ADMIN,      durable("delete", with_states=True)),
    ])
    yield Story("group commands", [
        (ADMIN,      Command("group configure alpha --partitions 1 --settle 0")),
        (READ_WRITE, Command("group join alpha one -- true")),
        *host,
        (GIVEN,      save),
        (READ,       Command("group verify alpha-durable 0 {assignment.owned.0.token}")),
        (READ,       Command("group views alpha-durable")),
        (READ,       Command("group show alpha-durable")),
        (READ,       Command("group states alpha-durable")),
        (READ,       Command(f"group state alpha-durable {SECRET}")),
        (LIST,       Command("group list")),
        (GIVEN,      send),
        (WRITE,      Command(f"group drop-message alpha-durable {SECRET}")),
        (WRITE,      Command(f"group delete-state alpha-durable {SECRET}")),
        (WRITE,      Command("group remove alpha-durable host")),
        (WRITE,      Command("group delete alpha")),
    ])


def locks():
    lock, path = calls_on("locks"), "/troupe/locks/alpha"
    held = calls_on("locks", path=path, token="{acquire.locks.0.token}")
    pool = calls_on("locks", path=f"{path}-pool")
    acquire = lock("acquire", locks=[{"path": path}], owner=SECRET, data=SECRET)
    yield Story("locks", [
        (WRITE,      pool("acquire_permits", count=1, permits=2, owner="a", data=SECRET)),
        (WRITE,      lock("acquire", locks=[{"path": f"{path}-leader", "kind": "leader"}],
                          owner="a")),
        (WRITE,      held("proclaim", path=f"{path}-leader", value=SECRET)),
        (READ,       lock("observe", path=f"{path}-leader")),
        (WRITE,      acquire),
        (READ,       lock("claims", path=path)),
        (WRITE,      held("sign_token")),
        (LIST,       lock("list", path="/troupe/locks")),
    ], [
        (ADMIN,      Bypass("set delete", "locks/alpha-pool")),
        (ADMIN,      pool("resize", permits=3)),
        (WRITE,      pool("release_permits", token="{acquire_permits.locks.0.token}")),
        (READ_WRITE, held("revoke")),
        (WRITE,      held("await_revoke")),
        (WRITE,      held("transfer", session="{own_session}", owner="heir")),
        (WRITE,      held("release", token="{transfer.locks.0.token}")),
        (GIVEN,      acquire),
        (ADMIN,      Bypass("delete", "locks/alpha(/.*)?")),
        (ADMIN,      held("revoke", force=True)),
    ])
    yield Story("lock commands", [
        (WRITE,      Command("lock alpha -- true")),
        (GIVEN,      lock("acquire", locks=[{"path": path, "kind": "leader"}], owner="a")),
        (READ,       Command("observe alpha -n 1")),
        (READ,       Command("locks show alpha")),
        (LIST,       Command("locks")),
        (LIST,       Command("locks list")),
        (ADMIN,      Command("lock alpha --revoke {acquire.locks.0.token} --force")),
    ])


def queues():
    queue, receipt = calls_on("queues", queue="alpha"), "{take.messages.0.receipt}"
    put = queue("put", messages=[{"data": SECRET}] * 6)
    yield Story("queues", [
        (WRITE,      put),
        (READ_WRITE, queue("take", visibility_ms=600_000)),
        (READ,       queue("peek")),
        (READ,       queue("stats")),
        (READ,       queue("in_flight")),
        (READ,       queue("activity")),
        (LIST,       calls_on("queues")("list")),
    ], [
        (READ_WRITE, Bypass("delete", "queues/alpha/entries/.*")),
        (ADMIN,      Bypass("set", "queues/alpha(/entries/.*)?")),
        (ADMIN,      Bypass("delete", "queues/alpha(/entries)?")),
        (READ_WRITE, queue("extend", receipt=receipt, visibility_ms=600_000)),
        (READ_WRITE, queue("ack", receipt=receipt)),
        (GIVEN,      queue("take")),
        (READ_WRITE, queue("nack", receipt=receipt)),
        (GIVEN,      queue("take")),
        (READ_WRITE, queue("extend_many", receipts=[receipt])),
        (READ_WRITE, queue("release", receipts=[receipt])),
        (ADMIN,      queue("redrive")),
        (ADMIN,      queue("purge")),
        (WRITE,      queue("await_purge")),
        (ADMIN,      Bypass("delete", "queues/alpha(/entries)?")),
        (ADMIN,      queue("delete")),
    ])
    yield Story("queue commands", [
        (WRITE,      Command("queue put alpha hello")),
        (WRITE,      Command("call queues put queue=alpha data=hello", sends="recipe")),
        (GIVEN,      put),
        (READ_WRITE, Command("queue take alpha --ack")),
        (READ_WRITE, Command("queue consume alpha -n 1 -- true")),
        (GIVEN,      queue("take")),
        (READ_WRITE, Command(f"queue extend alpha {receipt} --visibility 5m")),
        (READ_WRITE, Command(f"queue ack alpha {receipt}")),
        (GIVEN,      queue("take")),
        (READ_WRITE, Command(f"queue nack alpha {receipt}")),
        (READ,       Command("queue peek alpha")),
        (READ,       Command("queue show alpha")),
        (LIST,       Command("queue list")),
        (ADMIN,      Command("queue redrive alpha")),
        (ADMIN,      Command("queue purge alpha")),
        (ADMIN,      Command("queue delete alpha")),
    ])


def services():
    service = calls_on("services", service="alpha")
    instance = calls_on("services", service="alpha", id="one")
    register = instance("register", address="127.0.0.1", port=1, tags=[SECRET], ttl_ms=600_000)
    yield Story("services", [
        (WRITE,      register),
        (READ,       instance("get")),
        (READ,       service("pick")),
        (READ,       service("list")),
        (LIST,       calls_on("services")("services")),
    ], [
        (WRITE,      instance("heartbeat")),
        (WRITE,      instance("update", weight=2)),
        (WRITE,      instance("report_failure")),
        (WRITE,      instance("drain", draining=True)),
        (WRITE,      instance("deregister", token="{register.token}")),
        (WRITE,      service("delete")),
    ])
    yield Story("service commands", [
        (WRITE,      Command("service register alpha 127.0.0.1:1 --id one --ttl 10m")),
        (READ,       Command("service pick alpha")),
        (READ,       Command("service show alpha")),
        (READ,       Command("service watch alpha -n 1")),
        (LIST,       Command("service list")),
        (WRITE,      Command("service heartbeat alpha one")),
        (WRITE,      Command("service update alpha one --weight 2")),
        (WRITE,      Command("service report-failure alpha one")),
        (WRITE,      Command("service drain alpha one")),
        (WRITE,      Command("service deregister alpha one")),
        (WRITE,      Command("service delete alpha")),
    ])


def sync():
    barrier, double, latch, counter, limit = (
        calls_on("sync", name=f"alpha-{kind}")
        for kind in ("barrier", "double", "latch", "sum", "limit"))
    mount = calls_on("sync")
    yield Story("barriers, latches, counters and rate limits", [
        (WRITE,      barrier("set_barrier")),
        (READ,       barrier("wait_barrier")),
        (LIST,       mount("list_barriers")),
        (READ_WRITE, double("enter", parties=1, member=SECRET)),
        (READ,       double("get_double_barrier")),
        (LIST,       mount("list_double_barriers")),
        (WRITE,      latch("create_latch", count=2)),
        (READ,       latch("wait_latch")),
        (LIST,       mount("list_latches")),
        (ADMIN,      counter("set_counter", value=SECRET_NUMBER)),
        (READ,       counter("get_counter")),
        (LIST,       mount("list_counters")),
        (ADMIN,      limit("set_rate_limit", rate=1, period_ms=1000, burst=5)),
        (READ,       limit("get_rate_limit")),
        (LIST,       mount("list_rate_limits")),
    ], [
        (WRITE,      barrier("remove_barrier")),
        (READ_WRITE, double("leave", member=SECRET, generation="{enter.generation}")),
        (READ_WRITE, double("withdraw", member=SECRET)),
        (WRITE,      double("delete_double_barrier")),
        (READ_WRITE, latch("count_down")),
        (WRITE,      latch("delete_latch")),
        (READ_WRITE, counter("add", delta=1)),
        (READ_WRITE, counter("compare_and_set", expected=0, value=1)),
        (READ_WRITE, counter("reserve", count=1)),
        (ADMIN,      Bypass("set delete", "sync/counters/alpha-sum")),
        (ADMIN | ALL, mount("release_counters")),
        (ADMIN,      counter("delete_counter")),
        (GIVEN,      counter("add", delta=1)),
        (ADMIN,      route("DELETE /v1/tree/{path}", "/v1/tree/troupe/sync/counters/alpha-sum")),
        (WRITE,      limit("acquire", tokens=1)),
        (WRITE,      limit("delete_rate_limit")),
    ])
    yield Story("commands of barriers, latches, counters and rate limits", [
        (WRITE,      Command("barrier set alpha")),
        (READ,       Command("barrier show alpha")),
        (LIST,       Command("barrier list")),
        (WRITE,      Command("barrier remove alpha")),
        (READ,       Command("barrier wait alpha")),
        (READ_WRITE, Command("barrier enter alpha-double --parties 1")),
        (WRITE,      Command("barrier delete alpha-double")),
        (WRITE,      Command("latch create alpha 1")),
        (READ_WRITE, Command("latch count-down alpha")),
        (READ,       Command("latch get alpha")),
        (READ,       Command("latch wait alpha")),
        (READ,       Command("latch show alpha")),
        (LIST,       Command("latch list")),
        (WRITE,      Command("latch delete alpha")),
        (ADMIN,      Command("counter set alpha 1")),
        (READ_WRITE, Command("counter add alpha")),
        (READ_WRITE, Command("counter reserve alpha 2")),
        (READ,       Command("counter get alpha")),
        (READ,       Command("counter show alpha")),
        (LIST,       Command("counter list")),
        (ADMIN | ALL, Command("counter release")),
        (ADMIN,      Command("counter delete alpha")),
        (ADMIN,      Command("ratelimit set alpha 5")),
        (WRITE,      Command("ratelimit acquire alpha")),
        (READ,       Command("ratelimit show alpha")),
        (LIST,       Command("ratelimit list")),
        (WRITE,      Command("ratelimit delete alpha")),
    ])


def tasks():
    mount, job = calls_on("tasks"), calls_on("tasks", job="alpha")
    run = calls_on("tasks", job="alpha", run="{start_run.run}")
    worker, idle = calls_on("tasks", worker="alpha"), calls_on("tasks", worker="alpha-idle")
    definition = {"name": "alpha", "schedule": "0 0 1 1 *",
                  "tasks": [{"name": "t", "payload": SECRET}]}
    report = {field: f"{{poll.assignments.0.{field}}}" for field in ("name", "attempt", "fence")}
    period = {"from_ms": 1_600_000_000_000, "until_ms": 1_610_000_000_000}
    work = [
        (GIVEN,      worker("register", slots=2, labels=["gpu"], jobs=["alpha"])),
        (GIVEN,      worker("poll", wait_ms=20_000)),
        (GIVEN,      worker("append_logs", chunks=[report | {"data": f"{SECRET}\n"}])),
    ]
    succeed = worker("report", reports=[report | {"state": "succeeded", "output": f"{SECRET}\n"}])
    yield Story("jobs", [
        (ADMIN,      mount("define_job", job=definition)),
        (READ,       mount("define_job", job=definition)),  # It is identical.
        (ADMIN,      mount("set_pool", pool="alpha", limit=1)),
        (WRITE,      job("start_run", key="first", parameters=SECRET)),
        (LIST,       mount("list_waiting")),
        (WRITE,      idle("register", jobs=["alpha-other"])),
        (WRITE,      idle("poll")),
        *work,
        (WRITE,      idle("append_logs", chunks=[report])),
        (WRITE,      idle("report", reports=[report])),
        (READ,       run("read_log", task="t")),
        (READ,       run("describe_run")),
        (READ,       run("list_tasks")),
        (READ,       job("read_results", runs=["k-first"], task="t", upstream=True)),
        (READ,       run("describe_task", task="t")),
        (READ,       job("describe_job")),
        (READ,       job("check_backfill", **period)),
        (READ,       job("list_runs")),
        (LIST,       mount("list_jobs")),
        (LIST,       mount("list_workers")),
        (LIST,       mount("list_pools")),
        (WRITE,      mount("run_once", name="alpha", slot=1)),
    ], [
        (ADMIN,      Bypass("set create delete", "tasks/(jobs|pools|triggers|runs)/alpha(/.*)?")),
        (GIVEN,      succeed),
        (LIST,       mount("await_runs", waiter="w", reset=True,
                           add=[{"job": "alpha", "run": "{start_run.run}"}])),
        (WRITE,      run("rerun", task="t")),
        (WRITE,      run("control", action="cancel_run")),
        (ADMIN,      mount("check_job", job=definition | {"max_active": 7})),
        (ADMIN,      mount("define_job", job=definition | {"max_active": 7})),
        (WRITE,      job("start_runs", runs=[{"key": "listed", "parameters": SECRET}])),
        (WRITE,      job("control", action="set_priority", run="k-listed", priority=7)),
        (ADMIN,      idle("drain_worker")),
        (ADMIN,      idle("drain_worker", draining=False)),
        (WRITE,      job("rerun_failed")),
        (ADMIN,      job("delete_backlog", all_tenants=True)),
        (ADMIN,      job("control", action="pause_job")),
        (WRITE,      job("backfill", max_active=1, **period)),
        (ADMIN,      job("control", action="resume_job")),
        (ADMIN | ALL, mount("control", action="pause_all")),
        (ADMIN | ALL, mount("control", action="resume_all")),
        (ADMIN,      mount("delete_pool", pool="alpha")),
        (ADMIN,      job("control", action="delete_job")),
    ])
    yield Story("jobs with a command", [
        (ADMIN | LOCAL, mount("define_job", job={"name": "alpha-shell", "tasks": [
            {"name": "t", "command": "true"}]})),
        (GIVEN,         mount("define_job", job={"name": "alpha-plain", "tasks": [{"name": "t"}]})),
        (ADMIN | LOCAL, mount("define_job", job={"name": "alpha-plain", "tasks": [
            {"name": "t", "command": "true"}]})),
        (ADMIN | LOCAL, Bypass("set create delete", "tasks/jobs/alpha-plain(/.*)?")),
    ])
    yield Story("commands that store a command", [
        (ADMIN | LOCAL, Command("tasks define alpha-defined.yaml", or_says="wait for a worker")),
        (ADMIN | LOCAL, Command("tasks apply alpha-applied.yaml", or_says="1 created")),
        (ADMIN | LOCAL, Command("tasks apply --crontab crontab --prefix alpha",
                                or_says="1 created")),
    ])
    yield Story("job commands", [
        (GIVEN,      mount("define_job", job=definition)),
        (GIVEN,      job("start_run", key="first")),
        *work,
        (GIVEN,      succeed),
        (READ,       Command("tasks show alpha")),
        (READ,       Command("tasks runs alpha")),
        (READ,       Command("tasks explain alpha first")),
        (READ,       Command("tasks result alpha first")),
        (READ,       Command("tasks logs alpha first")),
        (LIST,       Command("tasks jobs")),
        (LIST,       Command("tasks workers")),
        (LIST,       Command("tasks waiting")),
        (WRITE,      Command("tasks rerun alpha first --task t")),
        (GIVEN,      mount("define_job", job=definition | {"tasks": [
            {"name": name, "labels": ["absent"]} for name in "abc"]})),
        (WRITE,      Command("tasks run alpha --key second")),
        (WRITE,      Command("tasks priority alpha second a 9")),
        (WRITE,      Command("tasks run-many alpha runs.jsonl")),
        (ADMIN,      Command("tasks drain alpha")),
        (WRITE,      Command("tasks skip alpha second a")),
        (WRITE,      Command("tasks succeed alpha second b")),
        (WRITE,      Command("tasks cancel alpha second")),
        (READ_WRITE, Command("tasks backfill alpha 2020-01-01 2022-01-02 --at-a-time 1")),
        (WRITE,      Command("tasks stop-backfill alpha")),
        (ADMIN,      Command("tasks dismiss alpha", or_says="has no held fire time")),
        (ADMIN,      Command("tasks release alpha", or_says="has no held run")),
        (ADMIN,      Command("tasks hand-over alpha")),
        (ADMIN,      Command("tasks pause alpha")),
        (ADMIN,      Command("tasks resume alpha")),
        (ADMIN,      Command("tasks delete alpha --force")),
        (ADMIN,      Command("tasks pool alpha --limit 1")),
        (LIST,       Command("tasks pools")),
        (ADMIN,      Command("tasks delete-pool alpha")),
        (WRITE,      Command("worker --json --name alpha-1 --job alpha -- true",
                             until='"registered"')),
    ])


def topics():
    topic = calls_on("topics", topic="alpha")
    group = calls_on("topics", topic="alpha", group="readers")
    consumer = calls_on("topics", topic="alpha", group="readers", token="{join.token}")
    yield Story("topics", [
        (WRITE,          topic("publish", data=SECRET)),
        (READ,           topic("read")),
        (READ | CONSUME, group("join", consumer="one", **{"from": "earliest"})),
        (READ,           consumer("fetch")),
        (READ,           topic("stats")),
        (LIST,           calls_on("topics")("list")),
    ], [
        (READ | CONSUME, consumer("commit", offset=1)),
        (READ | CONSUME, consumer("leave")),
        (SEEK,           group("seek", to="earliest", create=True)),
        (SEEK,           group("delete_group")),
        (READ | WRITE,   group("join", group="others", consumer="one")),
        (ADMIN,          group("seek", group="others", to="earliest", create=True)),
        (ADMIN,          Bypass("set delete", "topics/alpha(/.*)?")),
        (ADMIN,          topic("configure", max_messages=10)),
        (ADMIN,          topic("delete")),
    ])
    yield Story("topic commands", [
        (WRITE,          Command("topic publish alpha hello")),
        (READ,           Command("topic consume alpha -n 1")),
        (READ | CONSUME, Command("topic consume alpha --group readers -n 1")),
        (READ,           Command("topic show alpha")),
        (LIST,           Command("topic list")),
        (SEEK,           Command("topic seek alpha earliest --group readers")),
        (SEEK,           Command("topic delete-group alpha readers")),
        (ADMIN,          Command("topic configure alpha --max-messages 10")),
        (ADMIN,          Command("topic delete alpha")),
    ])


def triggers():
    rule = calls_on("triggers", name="alpha")
    yield Story("triggers", [
        (ADMIN,      rule("define", path=f"/alpha/{SECRET}-input", queue="alpha-events")),
        (WRITE,      rule("test_receiver")),
        (READ | ALL, calls_on("triggers")("rules_of_token", token="0" * 16)),
        (READ,       rule("describe")),
        (OWNER,      rule("dead_letters")),
        (LIST,       calls_on("triggers")("list")),
    ], [
        (WRITE,      rule("pause")),
        (WRITE,      rule("resume")),
        (WRITE,      rule("redrive")),
        (WRITE,      rule("purge")),
        (ADMIN,      Bypass("set delete", "triggers/alpha(/.*)?")),
        (ADMIN,      rule("delete")),
    ])
    yield Story("trigger commands", [
        (ADMIN,      Command("trigger define alpha /alpha/input --queue alpha-events")),
        (READ,       Command("trigger show alpha")),
        (LIST,       Command("trigger list")),
        (OWNER,      Command("trigger dead-letters alpha")),
        (WRITE,      Command("trigger test-receiver alpha", or_says="no receiver")),
        (WRITE,      Command("trigger pause alpha")),
        (WRITE,      Command("trigger resume alpha")),
        (READ,       Command("trigger redrive alpha")),  # Without dead letters, it only reads.
        (WRITE,      Command("trigger purge alpha")),
        (ADMIN,      Command("trigger delete alpha")),
    ])


def example_barrier():
    """The third-party recipe of plugins/example."""
    group = calls_on("meetings", group="alpha")
    yield Story("the example plugin", [
        (WRITE,      group("join", member=SECRET)),
        (READ_WRITE, group("meet", member="two", size=3)),
    ], [
        (READ_WRITE, group("meet", member="three", size=3)),
        (WRITE,      group("cancel", delay_ms=600_000)),
    ])


RECIPES = [*config(), *groups(), *locks(), *queues(), *services(), *sync(), *tasks(), *topics(),
           *triggers(), *(example_barrier() if HAS_EXAMPLE_PLUGIN else ())]
