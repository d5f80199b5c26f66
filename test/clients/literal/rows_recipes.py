"""The options of the commands config, group, queue, service, topic and trigger."""

import shlex

from frame import Effect, Refused, TestedIn
from support.servers import troupe_program

TROUPE = shlex.quote(str(troupe_program()))
VALUES = ["config set $N first", "config set $N second"]
ROLLOUT = [*VALUES, "config stage $N third --label canary"]
HISTORY = "config history $N"
STAGE = "config stage $N third --percent 5"
INSTANCES = ["service register $N one:80 --ttl 1h --weight 1000",
             "service register $N two:80 --ttl 1h --zone eu --tag new"]
REFUSED = "^exit 3"

CONFIG = (
    Effect("config get $N [--revision 1]", "first", before=VALUES),
    Effect("config get $N [--label canary]", "third", before=ROLLOUT),
    Refused("config get $N [--revision 0]", "--revision"),
    Refused("config get $N --revision 1 [--label canary]", "excludes"),
    Refused("config get $N --revision 1 [--subscriber a]", "excludes"),
    Effect("config rollback $N 1 [--message why]", "why", before=VALUES, then=HISTORY),
    Effect("config rollback $N 1 [--expect 1]", REFUSED, before=VALUES),
    Effect("config release --set $N=a [--message why]", "why", then=HISTORY),
    Effect("config delete $N [--expect 1]", REFUSED, before=VALUES),
    Effect("config import $N --prefix $N-copy [--message why]", "why",
           before=["config set $N/a 1", "config export $N --prefix $N"],
           then="config history $N-copy/a"),
    Effect("config stage $N --label canary [--file $N.txt]", "from the file", before=VALUES,
           files={"$N.txt": "from the file"}, stdin="from stdin",
           then="config get $N --label canary"),
    Effect(STAGE + " [--message why]", "why", before=VALUES, then=HISTORY),
    Effect(STAGE + " [--expect 1]", REFUSED, before=VALUES),
    Effect("config retarget $N --percent 1 [--label blue]", "blue", before=ROLLOUT,
           then="config show $N"),
    Effect("config abort $N [--revision 1]", REFUSED, before=ROLLOUT),
    Refused("config promote $N [--revision 0]", "--revision"),
    Refused("config set [--message why] 'app /$N' a", "ends with a space", code=3),
)
GROUPS = (
    Effect(f"group join $N a [--file $N.txt] -- {TROUPE} group show $N", "from the file",
           files={"$N.txt": "from the file"}),
    Effect(f"group join $N a [--weight 77] -- {TROUPE} group show $N", r"\na +alive +77 "),
    Refused("group join $N a [--max-outage 1m] -- true", "requires --rejoin"),
    Refused("group views $N [--max-outage 1m]", "requires --follow"),
    Effect("group configure $N --partitions 1 [--settle 77s]", r'"settle_ms": ?"?77000',
           then="--json group show $N"),
    Refused("group configure '$N ' [--partitions 2]", "ends with a space", code=3),
)
QUEUES = (
    Refused("queue put $N a [--ttl 0]", "--ttl must be positive"),
    Refused("queue put $N a [--group '']", "is empty"),
    Refused("queue take $N [--visibility 0]", "--visibility must be positive"),
    Refused("queue extend $N receipt [--visibility 0]", "--visibility must be positive"),
    Refused("queue put ' $N ' a [--priority 1]", "ends with a space", code=3),
    Refused("queue take '$N\u00a0' [--ack]", "ends with a space", code=3),
    Effect("queue put ' $N' a [--group stored]", "stored", then="--json queue peek ' $N'",
           before=["create -p '/troupe/queues/ $N'"]),
    Effect("queue take $N --ack [--raw]", r"\ntext\Z", before=["queue put $N text"]),
)
SERVICES = (
    Effect("service register $N h:80 --ttl 1m [--tag blue]", "blue", then="service list $N"),
    Refused("service register $N h:80 --ttl 1m [--interval 1s]", "requires --check"),
    Refused("service register $N h:80 --ttl 1m [--max-outage 1m]", "requires COMMAND"),
    Refused("service register $N h:80 [--ttl 0]", "--ttl above 0"),
    Refused("service register $N h:80 [--ttl 0] -- true", "excludes"),
    Refused("service register ' $N' h:80 [--ttl 1m]", "ends with a space", code=3),
    Refused("service pick $N [--key a]", "--key needs"),
    Effect("service pick $N [--zone eu]", "two:80", before=INSTANCES),
    Effect("service pick $N [--tag missing]", REFUSED, before=INSTANCES),
    Effect("service pick $N [--exclude one:80]", "two:80", before=INSTANCES),
    Effect("service pick $N [--canary-tag new --canary-percent 100]", "two:80", before=INSTANCES),
    Refused("service pick $N [--canary-percent 5]", "needs a canary_tag", code=3),
    TestedIn("test/recipes/test_lifecycle.py", "service watch", "--max-outage"),
)
TOPICS = (
    Effect("topic publish $N [--file $N.txt]", "from the file", files={"$N.txt": "from the file"},
           stdin="from stdin", then="topic consume $N --from earliest -n 1"),
    Effect("topic publish $N [--lines]", r"\n0\n1\n", stdin="a\nb\n"),
    Effect("topic seek $N 0 --group g [--create]", "^exit 0", before=["topic publish $N a"]),
    Refused("topic seek $N 0 [--group 'g '] --create", "ends with a space", code=3,
            before=["topic publish $N a"]),
    Refused("topic configure '$N ' --create [--max-age 1h]", "ends with a space", code=3),
    Refused("topic configure $N [--max-age 1h]", "no topic $N.* --create", code=3),
    Effect("topic configure $N [--create]", "^exit 0"),
)
TRIGGERS = (
    Effect("trigger define $N /$N [--topic news]", "topic news", then="trigger show $N"),
    Effect("trigger define $N /$N --queue mail [--max-per-minute 77]",
           r'"max_per_minute": ?"?77\b', then="--json trigger show $N"),
    Refused("trigger define $N /{a,z}/* [--queue mail]", "no alternatives in braces", code=3),
    Refused("trigger define '$N ' /a [--queue mail]", "ends with a space", code=3),
)

ROWS = (*CONFIG, *GROUPS, *QUEUES, *SERVICES, *TOPICS, *TRIGGERS)
