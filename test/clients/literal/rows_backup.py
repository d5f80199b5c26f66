"""The options of the commands for backups, restores, counters and rate limits."""

from frame import Effect, Refused

ROWS = (
    Effect("counter show $N [--encoding i64be]", "i64be"),
    Effect("counter set $N 5 [--encoding i64be]", "i64be", then="counter show $N"),
    Effect("counter reserve $N 5 [--encoding i32be]", "i32be", then="counter show $N"),
    Effect("counter add $N 5 [--min 6]", "^exit 3"),
    Effect("counter add $N 5 --max 3 [--overflow saturate]", "^exit 0"),
    Refused("ratelimit set $N 5 [--burst 0]", "--burst"),
    Refused("backup restore saved --data-dir $N [--plugin-path plugins]", "--config"),
    Refused("inspect data --transactions [--top 3]", "excludes"),
    Refused("inspect data other [--depth 2]", "excludes"),
    Refused("tasks release $N [--all]", "excludes"),
)
