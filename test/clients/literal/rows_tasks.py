"""The options of `troupe tasks`, `worker`, `lock` and the consumer commands."""

from frame import Effect, Refused, TestedIn
from support.servers import troupe_program

JOB = {"$N.yaml": "{ name: $N, overlap: queue, tasks: [ { name: a }, { name: b } ] }"}
CANCELLED = ["tasks define $N.yaml", "tasks run $N --key 1", "tasks cancel $N 1"]
DYING = {"$N.yaml": """{ name: $N, overlap: queue, tasks: [
  { name: a, total_timeout: 1ms }, { name: b },
  { name: c, depends_on: a, rule: none_failed } ] }"""}
# The first run has failed, and the second one is active. `sh` ignores the failure.
BEHIND_A_RUN = ["tasks define $N.yaml", "tasks run $N --key 1", "tasks cancel $N 1 b",
                f"lock $N -c '{troupe_program()} tasks run $N --key 1 --wait || true'",
                "tasks run $N --key 2"]
AT_ONCE = r"(?s)\Aexit 0(?!.*waits its turn)"

ROWS = (
    *(Refused(f"lock $N [{option}]", "requires COMMAND or -c")
      for option in ("--wait 60s", "-w 60", "-n", "--kind read", "--owner ann", "--data text",
                     "--file text")),
    Refused("lock $N [-c '']", "the value is empty"),
    Refused("lock $N [--force] -- true", "requires --revoke"),
    Refused("lock $N [--revoke 1] -- true", "excludes"),
    Refused("lock $N [--revoke 1] -c true", "excludes"),
    Refused("lock $N --revoke 1 --force [--wait -1]", "needs a limit"),
    TestedIn("test/recipes/test_lifecycle.py", "observe", "--max-outage"),

    Refused("worker [--slots 2] -- true", "needs --job"),
    Refused("worker --shell [--log-dir-limit 1MiB]", "requires --log-dir"),
    Refused("worker --shell [--timeout 5m]", "--timeout: .*session timeout.* at most"),
    *(Refused(f"worker --shell [{option} '']", option)
      for option in ("--job", "--label", "--resource")),

    Refused("tasks apply $N.yaml [--force]", "requires --prune or --crontab", files=JOB),
    Refused("tasks delete $N 1 [--force]", "excludes"),
    Refused("tasks logs $N [--max-outage 1m]", "requires --follow"),
    Effect("tasks rerun $N 1 [--max-wait 100ms]", "^exit 3", before=CANCELLED, files=JOB),
    Effect("tasks skip $N 1 a [--now]", AT_ONCE, before=BEHIND_A_RUN, files=DYING),
    Effect("tasks succeed $N 1 a [--now]", AT_ONCE, before=BEHIND_A_RUN, files=DYING),

    Refused("queue consume $N [--visibility 0] -- true", "--visibility"),
    Refused("topic consume $N [--time-limit 1m]", "needs a command"),
    Refused("topic consume $N [--takeover]", "needs --group"),
)
