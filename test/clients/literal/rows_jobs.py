"""The keys of a job file, and the options of `troupe tasks` that steer work."""

from frame import Effect, JobKey, Refused, TestedIn

SCHEDULED = {"schedule": "0 3 * * *"}
SLOW_JOB = {"job.yaml": "{name: $N, tasks: [{name: work, backoff: 1h}]}"}
POOLS = "--json tasks pools"
BACKLOG = {"job.yaml": "{name: $N, backlog: 9, tasks: [{name: work}]}"}
EXPLAIN = "--json tasks explain $N 1"
RULE = {"error_class": "exit-2", "retry": False}

ROWS = (
    *(JobKey({key: value}, f"{key}, which has no effect without a schedule", SCHEDULED)
      for key, value in (("jitter", "1m"), ("repeat_dst", True), ("misfire", "skip"),
                         ("misfire_tolerance", "5m"), ("start_deadline", "5m"))),
    JobKey(SCHEDULED | {"max_missed": 5}, "fire_all", {"misfire": "fire_all"}),
    JobKey({"max_queued": 5}, "overlap: queue", {"overlap": "queue"}),
    JobKey({"tenant_limit": 2}, "backlog", {"backlog": 9}),
    JobKey({"tenant_limit": 0, "backlog": 9}, "at least 1", {"tenant_limit": 1}),
    JobKey({"follow_rule": "all_done"}, "without `follows`"),
    JobKey({"name": ""}, "the job needs a name", {"name": "$N"}),
    JobKey({"task.name": ""}, "task 2 needs a name", {"task.name": "work"}),
    JobKey({"task.max_items": 5}, "without for_each",
           {"task.depends_on": "list", "task.for_each": "list"}),
    JobKey({"task.rule": "all_done"}, "without depends_on", {"task.depends_on": "list"}),
    JobKey({"task.spread": "by zone"}, "invalid anti_affinity, pool or spread",
           {"task.spread": "zone"}),
    JobKey({"task.cron_environment": True}, "without a command", {"task.command": "true"}),
    JobKey({"task.backoff": "1h", "task.max_backoff": "1m"}, "max_backoff below its backoff",
           {"task.max_backoff": "2h"}),
    JobKey({"task.errors": [RULE, RULE]}, "two rules", {"task.errors": [RULE]}),
    JobKey({"task.errors": [RULE | {"backoff": "1m"}]}, "a backoff and `retry: false`"),
    Effect("tasks show [--json] $N", '"longestBackoffMs": ?3600000', files=SLOW_JOB,
           before=["tasks define job.yaml"]),
    *(Effect(f"tasks run $N --key 1 {options}", pattern, then=EXPLAIN, files=BACKLOG,
             before=["tasks define job.yaml"])
      for options, pattern in (("[--label cold,big]", r'"labels": ?\[[^]]*"cold"'),
                               ("[--labels cold]", r'"labels": ?\["cold"'),
                               ("[--cost north=0,east=5]", '"east": ?5'),
                               ("[--costs east=5]", '"east": ?5'),
                               ("--cost east=5 [--patience 10m]", '"patience_ms": ?600000'))),
    Refused("tasks run $N [--cost north]", "is not NAME=COST"),
    Refused("tasks run $N [--cost north=1,north=2]", "north has two costs"),
    Refused("tasks run $N [--label '']", "--label"),
    Refused("tasks run-many $N -", "line 1 is not a JSON object", stdin="parcel-7\n"),
    Refused("tasks priority $N 1 work", "PRIORITY"),
    TestedIn("test/recipes/test_steering.py", "tasks drain", "--undo"),
    Refused("tasks release $N 1 [--no-wait]", "excludes"),
    Refused("tasks release $N [--no-wait]", "does not wait for a run", code=3, files=BACKLOG,
            before=["tasks define job.yaml"]),
    Refused("tasks pool $N", "--limit, --pause or --resume"),
    Refused("tasks pool $N --pause [--resume]", "excludes"),
    Effect("tasks pool $N --limit 2 [--resume]", r'"$N",[^}]*"state": ?""', then=POOLS,
           before=["tasks pool $N --pause"]),
    Effect("tasks pool $N --limit 2 [--pause]", r'"$N",[^}]*"state": ?"paused"', then=POOLS),
)
