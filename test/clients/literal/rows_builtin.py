"""The options of the built-in commands, and those that all recipes' commands share."""

from frame import Effect, Refused, TestedIn

ZNODE = ["create /$N v"]
SUBTREE = ["create -p /$N/a/b"]
QUOTA = [*ZNODE, "quota-set /$N -n 11 -b 22 -N 33 -B 44"]
EMPTY = "the value is empty"

GLOBAL_OPTIONS = (
    *(Refused(line, "does not use this option") for line in (
        "help [--json]", "completion bash [--server 127.0.0.1:1]", "new-plugin $N [--timeout 5s]",
        "version [--tls]", "describe [--auth digest:a:b]")),
    Refused("ls [--server '']", EMPTY),
    *(Refused(f"[--timeout 5m] {line}", "--timeout: .*session timeout.* at most")
      for line in ("get -w / --max-wait 1ms", "lock $N -- true",
                   "service register $N 127.0.0.1:80 -- true")),
    Effect("[--json] --timeout 5m get /$N", '"data":"v"', before=ZNODE),
)

READS = (
    Effect("get [-s] /$N", "acl version", before=ZNODE),
    Effect("get [--raw] /$N", r"v\Z", before=ZNODE),
    Effect("ls [-R] /$N", "/$N/a/b", before=SUBTREE),
    Effect("ls [-s] /$N", "acl version", before=ZNODE),
    Refused("ls -R [-s] /", "excludes"),
    Refused("ls -R [-w] /", "excludes"),
    *(Refused(f"{command} / [--max-wait 1s]", "requires --watch; add that")
      for command in ("get", "ls", "stat")),
    Refused("watch / [--contents]", "requires --recursive"),
    Refused("watch / [--after 0x1]", "requires --recursive"),
    Refused("watch -r -n 1 / --contents [--after '']", EMPTY),
    Effect("acl [-s] /$N", "acl version", before=ZNODE),
    Effect("config [-s]", "acl version"),
    Refused("config [-w]", "not expected"),
    Refused("config [-s] list", "excludes a subcommand"),
    Effect("du /$N [--limit 1]", "1 more child", before=[*SUBTREE, "create /$N/c"]),
)

WRITES = (
    Effect("create [-s] /$N", r"/$N\d{10}"),
    Effect("create [-e] /$N", "NONODE", then="get /$N"),
    Effect("create [-p] /$N/a", "^exit 0"),
    Refused("create /$N -e [--ttl 1h]", "excludes .*; leave out one of them"),
    Effect("set /$N w [--version 7]", "BADVERSION", before=ZNODE),
    Effect("set /$N w [--stat]", "acl version", before=ZNODE),
    Effect("delete /$N [--version 7]", "BADVERSION", before=ZNODE),
    Effect("setacl /$N world:anyone:cdrwa [--version 7]", "BADVERSION", before=ZNODE),
    Effect("setacl /$N world:anyone:cdrwa [--stat]", "version", before=ZNODE),
    Effect("setacl /$N world:anyone:ra [-R]", r"anyone +ra\n", then="acl /$N/a/b", before=SUBTREE),
    Effect("deleteall /$N [--batch 1]", r"(0x\w+) .*delete /$N/a\b.*\n(?!.*\1 ).*delete /$N ",
           then="changes /$N --all", before=SUBTREE),
    Refused("quota-set /$N [--hard-nodes -5]", "-1 for no limit", before=ZNODE),
    *(Effect(f"quota-remove /$N [--{option}]", left, then="quota /$N", before=QUOTA)
      for option, left in (("nodes", "count=-1,bytes=22"), ("bytes", "count=11,bytes=-1"),
                           ("hard-nodes", "byteHardLimit=44;countHardLimit=-1"),
                           ("hard-bytes", "byteHardLimit=-1;countHardLimit=33"))),
    *(Refused(f"quota-set /$N{pattern} [--nodes 5]", "no braces or brackets", code=3)
      for pattern in ("{a,z}/*", "x[1*")),
    *(Refused(f"{line} [--version '']", EMPTY, before=ZNODE)
      for line in ("set /$N new", "delete /$N")),
    Refused("quota-set /$N* [--nodes 5]", "only the znode with a", code=3,
            before=["create /$N*", "create -p /zookeeper/quota/$N*/zookeeper_limits count=1"]),
)

SHELL = (
    Effect("shell [--keep-going]", "/$N\n", stdin="get /absent\ncreate /$N\n"),
    Refused("shell", "--max-wait: the shell", stdin="get -w / --max-wait 1s\n"),
    Refused("shell", "--max-outage: the shell",
            stdin="watch -r --contents -n 1 / --max-outage 1s\n"),
    Refused("shell", "excludes", stdin="removewatches / -d -c\n"),
)

OPERATIONS = (
    Refused("describe tree.znode [--all-options]", "excludes"),
    Refused("describe --all-options [--format text]", "excludes"),
    Refused("describe --json-schema [--format yaml]", "excludes"),
    Refused("describe [--plugin-path .]", "requires --plugin or --json-schema; add that"),
    Refused("version [--plugin-path .]", "requires --plugin"),
    Refused("check job.yaml [--plugin-path .]", "only to a deployment file",
            files={"job.yaml": "name: etl\ntasks: [{name: a}]\n"}),
    Refused("call queues [--wait 1s]", "requires METHOD"),
    Refused("call queues [--file -]", "requires METHOD", stdin="{}"),
    Refused("recipe timers queues [--force]", "requires --drop"),
    Refused("recipe timers queues [--drop '']", EMPTY),
    Refused("recipe purge /$N [--force]", "requires --apply", before=ZNODE),
    Refused("reconfig -remove 2 [-remove 3]", "given twice"),
    Refused("reconfig -members a [-file members]", "excludes", files={"members": "b"}),
    Refused("tree-export / [--key-file key]", "requires --from"),
    Refused("import old --data-dir new [--encryption-key-file '']", EMPTY),
    Refused("import old --data-dir new [--log-dir '']", EMPTY),
    Refused("backup restore file --data-dir $N [--plugin-path .]", "--config"),
    Refused("follow absent.cfg [--plugin-path .]", "not expected"),
    TestedIn("test/server/security/test_secure_deployment.py", "init-security", "--host",
             "--issue-server"),
    TestedIn("test/server/storage/test_undo.py", "undo", "--key-file"),
    TestedIn("test/server/storage/test_import.py", "import", "--standalone", "--ignore-digest",
             "--allow-missing-log", "--id"),
    TestedIn("test/server/storage/test_export_protection.py", "export", "--drop-access-control"),
)

MOUNTS = (
    *(Refused(f"{line} [--mount /absent]", "/absent is not a mount") for line in (
        *(f"{recipe} list" for recipe in ("barrier", "counter", "group", "latch", "ratelimit",
                                          "service", "topic", "trigger")),
        *(f"config {words}" for words in (
            "history k", "diff k 1 2", "rollback k 1", "release --set k=v", "delete k",
            "schema k", "import .", "export $N", "watch k", "stage k v --percent 1",
            "retarget k --percent 1", "promote k", "abort k")))),
    Refused("queue list [--mount '']", EMPTY),
    Refused("config list [--mount '']", EMPTY),
)

ROWS = (*GLOBAL_OPTIONS, *READS, *WRITES, *SHELL, *OPERATIONS, *MOUNTS)
