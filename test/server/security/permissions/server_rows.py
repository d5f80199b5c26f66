"""What each route, page, built-in command and operation needs. rules.py explains the rows."""

from support import keeper, wire

from .rules import (ADMIN, ANYONE, FILES, GIVEN, GRANT, LIST, LOCAL, OPERATOR, OWN_HOST, PUBLIC,
                    READ, SECRET, SUPER, USER, WRITE, Command, Story, calls_on, keeper_opcode,
                    opcode, route)

READ_WRITE = READ | WRITE
PRIVILEGED = OPERATOR | LOCAL
OPEN_ACL = [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]
TAKE_LOCK = calls_on("locks")("acquire", locks=[{"path": "/troupe/locks/alpha"}], owner="a")
OPEN_SESSION = route("POST /v1/sessions", body={})


def znode(method, rest="", body=None):
    return route(method + " /v1/tree/{path}", f"/v1/tree/alpha{rest}", body)


def transaction(operation, path="/alpha/txn", **fields):
    return route("POST /v1/txn", body={"operations": [{"op": operation, "path": path, **fields}]})


def policy(request, body=None):
    target = request.split()[1].replace("{user}", "alpha").replace("{role}", "alpha")
    return route(request, target.replace("{token}", "{tokens.id}"), body)


def tree_routes():
    choose = {"op": "choose", "when": [{"op": "check", "path": "/alpha"}], "otherwise": []}
    set_data = {"op": "set", "path": "/alpha", "data": SECRET}
    register = calls_on("services")("register", service="alpha", address="127.0.0.1", port=1)
    return Story("the tree's routes and the recipes' pages", [
        (WRITE,      znode("PUT", "", SECRET.encode())),
        (READ,       znode("GET")),
        (GRANT,      znode("GET", "?stat")),
        (READ,       znode("GET", "?acl")),
        (READ,       znode("GET", "?children")),
        (READ,       znode("GET", "?consistency=local")),
        (READ,       route("GET /v1/watch/{path}", "/v1/watch/alpha")),
        (WRITE,      znode("PUT", "/put", b"1")),
        (WRITE,      znode("PUT", "/put", b"2")),
        (WRITE,      znode("PUT", "/put/a/b?parents", b"")),
        (ADMIN,      znode("PUT", "/put?acl", {"acl": OPEN_ACL})),
        (WRITE,      znode("DELETE", "/put/a/b")),
        (GRANT,      transaction("check_absent")),
        (WRITE,      transaction("create", data="1")),
        (READ,       transaction("check", version=0)),
        (WRITE,      transaction("create", "/alpha/new", if_absent=True)),
        (WRITE,      transaction("set", data="2")),
        (READ_WRITE, transaction("add")),
        (ADMIN,      transaction("set_acl", acl=OPEN_ACL)),
        (WRITE,      transaction("delete")),
        (READ_WRITE, transaction("delete_tree", "/alpha/put")),
        (READ,       route("POST /v1/txn", body={"operations": [choose | {"then": []}]})),
        (READ_WRITE, route("POST /v1/txn", body={"operations": [choose | {"then": [set_data]}]})),
        (GIVEN,      TAKE_LOCK),
        (READ,       transaction("guard", "/troupe/locks/alpha", token="{acquire.locks.0.token}")),
        (LIST,       route("GET /troupe/locks")),
        (READ,       route("GET /troupe/locks", "/troupe/locks/alpha")),
        (GIVEN,      register),
        (LIST,       route("GET /troupe/services")),
        (READ,       route("GET /troupe/services", "/troupe/services/alpha")),
    ])


def tree_commands():
    new = "/alpha/new"
    return Story("the tree's commands", [
        (WRITE,      Command(f"create /alpha {SECRET}", sends="create")),
        (GRANT,      Command(f"multi check --absent {new}", sends="checkAbsent")),
        (WRITE,      Command(f"multi create --if-absent {new}", sends="createIfAbsent")),
        (WRITE,      Command(f"create -p {new}/a/b", sends="createWithParents")),
        (WRITE,      Command(f"set {new} 2", sends="setData")),
        (ADMIN,      Command(f"setacl {new} world:anyone:cdrwa", sends="setAcl")),
        (READ_WRITE, Command(f"multi add {new} 1", sends="add")),
        (READ,       Command(f"multi check {new}", sends="check")),
        (READ_WRITE, Command(f"multi if check {new} , then set {new} 3 , end", sends="choose")),
        (WRITE,      Command(f"multi create {new}/m , delete {new}/m", sends="multi")),
        (GIVEN,      TAKE_LOCK),
        (READ,       Command("multi guard /troupe/locks/alpha {acquire.locks.0.token}",
                             sends="guard")),
        (READ,       Command("get /alpha", sends="get")),
        (GRANT,      Command("stat /alpha", sends="exists")),
        (READ,       Command("acl /alpha", sends="getAcl")),
        (READ,       Command("ls /alpha", sends="children")),
        (READ,       Command("tree /alpha")),
        (READ,       Command("count /alpha", sends="countDescendants")),
        (READ,       Command("watch -r -n 1 --contents /alpha", sends="stream")),
        (READ,       Command("tree-export /alpha")),
        (WRITE,      Command("tree-import tree.jsonl --to /alpha/imported")),
        (WRITE,      Command(f"delete {new}/a/b", sends="remove")),
        (READ_WRITE, Command(f"multi deleteall --most 10 {new}", sends="removeTree")),
        (READ_WRITE, Command("deleteall /alpha")),
        (ANYONE,     Command("sync /alpha", sends="sync")),
        (ANYONE,     Command("ephemerals /", sends="ephemerals")),
        (ANYONE,     Command("whoami", sends="identities")),
        (ANYONE,     Command("addauth digest guess:password", sends="authenticate")),
        (ANYONE,     Command("shell")),
        (READ,       Command("addWatch /alpha", sends="addWatch")),
        (ANYONE,     Command("removewatches /alpha -a", sends="removeWatches")),
    ])


TOP = "/alpha-wire"
WATCH_ALL = 1  # The mode of addWatch for a whole subtree.
WATCHED = ["/", "/troupe", "/troupe/queues", "/alpha", TOP]


def zookeeper_port():
    new = f"{TOP}/new"
    return Story("the ZooKeeper port", [
        (ANYONE,     opcode("sync", wire.sync(TOP))),
        (ANYONE,     opcode("ping", wire.ping())),
        (ANYONE,     opcode("who_am_i", wire.who_am_i())),
        (ANYONE,     opcode("auth", wire.auth("digest", b"guess:password"))),
        (ANYONE,     opcode("get_ephemerals", wire.get_ephemerals("/"))),
        (READ,       opcode("add_watch", wire.add_watch(TOP, 0), wire.add_watch(TOP, WATCH_ALL))),
        (ANYONE,     opcode("set_watches", wire.set_watches(0, *[WATCHED] * 3))),
        (ANYONE,     opcode("set_watches2", wire.set_watches2(0, *[WATCHED] * 5))),
        (READ,       opcode("check_watches", wire.check_watches(TOP, wire.ANY_WATCH))),
        (ANYONE,     opcode("remove_watches", wire.remove_watches(TOP, wire.ANY_WATCH))),
    ], [
        (WRITE,      opcode("create", wire.create(TOP, SECRET.encode()))),
        (WRITE,      opcode("create", wire.create(new))),
        (WRITE,      opcode("create2", wire.create2(f"{new}/e", flags=1))),
        (WRITE,      opcode("create_container", wire.create_container(f"{TOP}/container"))),
        (WRITE,      opcode("create_ttl", wire.create_ttl(f"{TOP}/ttl", 600_000))),
        (GRANT,      opcode("exists", wire.exists(TOP, watch=True))),
        (READ,       opcode("get_data", wire.get_data(TOP, watch=True))),
        (WRITE,      opcode("set_data", wire.set_data(new, b"2"))),
        (READ,       opcode("get_acl", wire.get_acl(TOP))),
        (ADMIN,      opcode("set_acl", wire.set_acl(new))),
        (READ,       opcode("get_children", wire.get_children(TOP, watch=True))),
        (READ,       opcode("get_children2", wire.get_children2(TOP, watch=True))),
        (READ,       opcode("get_all_children_number", wire.get_all_children_number(TOP))),
        (READ,       opcode("check", wire.multi(wire.check(TOP)))),
        (WRITE,      opcode("multi", wire.multi(wire.create(f"{new}/m"), wire.delete(f"{new}/m")))),
        (READ,       opcode("multi_read", wire.multi_read(wire.get_data(TOP),
                                                          wire.get_children(TOP)))),
        (WRITE,      opcode("remove", wire.delete(f"{new}/e"), wire.delete(new))),
        (READ,       keeper_opcode(
            "filtered_list", keeper.filtered_list(TOP, keeper.PERSISTENT),
            keeper.multi_read(wire.exists(TOP), keeper.filtered_list(TOP)))),
        (READ,       keeper_opcode("detailed_list", keeper.detailed_list(TOP, True, True),
                                   keeper.multi_read(keeper.detailed_list(TOP, True, True)))),
        (READ,       keeper_opcode("check_stat", keeper.check_stat(TOP),
                                   wire.multi(keeper.check_stat(TOP, version=0)))),
        (GRANT,      keeper_opcode("check_not_exists", keeper.check_not_exists(new),
                                   keeper.check_not_exists(new, 7))),
        (READ,       keeper_opcode("check_not_exists", keeper.check_not_exists(TOP, 7_000))),
        (GRANT,      keeper_opcode("create_if_not_exists", keeper.create_if_not_exists(TOP))),
        (WRITE,      keeper_opcode("create_if_not_exists", keeper.create_if_not_exists(new))),
        (WRITE,      keeper_opcode("remove_recursive", wire.multi(keeper.remove_recursive(new)))),
        (READ_WRITE, keeper_opcode("remove_recursive", keeper.remove_recursive(TOP))),
        (OPERATOR | SUPER, opcode("reconfig", wire.reconfig(leaving="9"))),
    ])


ADMIN_SERVER_COMMANDS = """
    configuration connection_stat_reset connections dirs dump environment get_trace_mask hash
    initial_configuration is_read_only last_snapshot leader monitor observer_connection_stat_reset
    observers ruok server_stats set_trace_mask stat_reset stats system_properties voting_view
    watch_summary watches watches_by_path zabstate
""".split()


def operation_routes():
    grant = {"path": "/alpha", "permissions": ["read"]}
    identities = {"identities": ["sasl:alpha"]}
    explain = "/v1/auth/explain?user=alpha&permission=read&path=/"
    return Story("the routes for operators", [
        (PUBLIC,     route("GET /health")),
        (PUBLIC,     route("GET /health/live")),
        (PUBLIC,     route("GET /health/ready")),
        (PUBLIC,     route("GET /metrics")),
        (PUBLIC,     route("GET /metrics/zookeeper")),
        (OWN_HOST,   route("GET /ui/")),
        (ANYONE,     route("GET /v1/identity")),
        (ANYONE,     route("GET /v1/openapi.json")),
        (ANYONE,     route("GET /v1/recipes")),
        (ANYONE,     route("GET /v1/recipes/{component}", "/v1/recipes/queues",
                           headers=(("Troupe-Recipe-Type", "recipe.queue"),))),
        (USER,       route("GET /v1/members")),
        (ANYONE,     route("GET /v1/quotas")),
        (ANYONE,     OPEN_SESSION),
        (USER,       route("POST /v1/sessions/keepalive")),
        (ANYONE,     route("DELETE /v1/sessions")),
        (OPERATOR,   route("GET /")),
        (OPERATOR,   route("GET /status")),
        (OPERATOR,   route("GET /commands")),
        *((OPERATOR, route(f"GET /commands/{name}")) for name in ADMIN_SERVER_COMMANDS),
        (PRIVILEGED, route("GET /commands/snapshot")),
        (OPERATOR,   route("GET /v1/sessions")),
        (OPERATOR,   route("GET /v1/sessions/ended")),
        (OPERATOR,   route("GET /v1/top")),
        (OPERATOR,   route("GET /v1/quarantines")),
        (OPERATOR,   route("GET /v1/members/reports")),
        (PRIVILEGED, route("GET /v1/members/top")),
        (PRIVILEGED, route("GET /v1/du/{path}", "/v1/du/troupe")),
        (GIVEN,      OPEN_SESSION),
        (PRIVILEGED, route("GET /v1/sessions/{id}", "/v1/sessions/{sessions.id}")),
        (PRIVILEGED, route("DELETE /v1/sessions/{id}", "/v1/sessions/{sessions.id}")),
        (PRIVILEGED, route("POST /v1/quarantines/resume", body={"name": "queues"})),
        (OPERATOR | SUPER, route("POST /v1/members/transfer-leader", body={"id": "{leader_id}"},
                                 or_says="already")),
        (PRIVILEGED, policy("POST /v1/users/{user}", identities)),
        (PRIVILEGED, policy("GET /v1/users")),
        (PRIVILEGED, policy("GET /v1/users/{user}")),
        (PRIVILEGED, policy("POST /v1/roles/{role}/grant", grant)),
        (PRIVILEGED, policy("GET /v1/roles")),
        (PRIVILEGED, policy("GET /v1/roles/{role}")),
        (PRIVILEGED, policy("PUT /v1/users/{user}/roles/{role}")),
        (PRIVILEGED, route("GET /v1/auth/explain", explain)),
        (PRIVILEGED, policy("POST /v1/users/{user}/tokens", {})),
        (PRIVILEGED, policy("DELETE /v1/tokens/{token}")),
        (PRIVILEGED, policy("DELETE /v1/users/{user}/roles/{role}")),
        (PRIVILEGED, policy("POST /v1/users/{user}/remove-identities", identities)),
        (PRIVILEGED, policy("POST /v1/roles/{role}/revoke", grant)),
        (PRIVILEGED, policy("DELETE /v1/roles/{role}")),
        (PRIVILEGED, policy("DELETE /v1/users/{user}")),
        (PRIVILEGED, policy("GET /v1/auth")),
        (PRIVILEGED, policy("PUT /v1/auth", {"mode": "{mode}"})),
    ])


def operation_commands():
    restore_mode = policy("PUT /v1/auth", {"mode": "{mode}"})
    yield Story("the commands for monitoring", [
        (ANYONE,     Command("status")),
        (USER,       Command("member list")),
        (ANYONE,     Command("quota")),
        (ANYONE,     Command("recipe list")),
        (OPERATOR,   Command("doctor", or_says="feature level")),
        (OPERATOR,   Command("top", sends="top")),
        (OPERATOR,   Command("sessions", sends="listSessions")),
        (GIVEN,      znode("PUT", "", b"")),
        (OPERATOR,   Command("quota-set /alpha --nodes 10")),
        (OPERATOR,   Command("quota-remove /alpha")),
    ])
    yield Story("the commands for operators", [
        (GIVEN,      znode("PUT", "", SECRET.encode())),
        (PRIVILEGED, Command("backup save alpha.backup", sends="backup")),
        (PRIVILEGED, Command("backup rotate alpha-backups")),
        (PRIVILEGED, Command("changes /alpha", sends="history")),
        (GIVEN,      znode("GET", "?stat")),
        (GIVEN,      znode("PUT", "/undone", b"")),
        (PRIVILEGED, Command("undo /alpha --to {zxid} --apply", sends="revert")),
        (PRIVILEGED, Command("reload --dry-run", sends="reload")),
        (PRIVILEGED, Command("du /alpha", sends="du")),
        (PRIVILEGED, Command("top --paths")),
        (PRIVILEGED, Command("top --all", sends="topOfMembers")),
        (GIVEN,      OPEN_SESSION),
        (PRIVILEGED, Command("sessions close {sessions.id}", sends="closeSession")),
        (PRIVILEGED, Command("recipe resume queues", sends="resumeRecipe")),
        (PRIVILEGED, Command("recipe timers queues", sends="recipeTimers")),
        (PRIVILEGED, Command("recipe purge /alpha", sends="purgeMount")),
        (PRIVILEGED, Command("user add alpha", sends="access")),
        (USER | LOCAL, Command("user list")),  # A team sees only itself.
        (PRIVILEGED, Command("user show alpha")),
        (PRIVILEGED, Command("role grant alpha read,write /alpha")),
        (USER | LOCAL, Command("role list")),
        (PRIVILEGED, Command("role show alpha")),
        (PRIVILEGED, Command("user grant alpha alpha")),
        (PRIVILEGED, Command("auth explain alpha read /alpha")),
        (PRIVILEGED, Command("token create alpha")),
        (PRIVILEGED, Command("token list alpha")),
        (GIVEN,      policy("POST /v1/users/{user}/tokens", {})),
        (PRIVILEGED, Command("token revoke {tokens.id}")),
        (PRIVILEGED, Command("user revoke alpha alpha")),
        (PRIVILEGED, Command("role revoke alpha write /alpha")),
        (PRIVILEGED, Command("role remove alpha")),
        (PRIVILEGED, Command("user remove alpha")),
        (PRIVILEGED, Command("auth apply alpha-users.yaml")),
        (PRIVILEGED, Command("auth export")),
        (PRIVILEGED, Command("auth status")),
        (PRIVILEGED, Command("auth disable")),
        (GIVEN,      restore_mode),
        (PRIVILEGED, Command("auth enable", or_says="would lock out")),
        (GIVEN,      restore_mode),
    ])
    note = "update `members`"
    yield Story("the commands that change the members", [
        (OPERATOR | SUPER, Command("member add 4 127.0.0.1:{spare_port}", or_says=note)),
        (OPERATOR | SUPER, Command("member remove 4", or_says=note)),
        (OPERATOR | SUPER, Command("reconfig -add {third_id}=127.0.0.1:{third_port}:1:observer")),
        (OPERATOR | SUPER, Command("member promote {third_id}", or_says=note)),
        (OPERATOR | SUPER, Command("member transfer-leader {leader_id}")),
    ])
    yield Story("the commands without a server", [
        (FILES, Command(name)) for name in (
            "run", "init", "init-security", "check", "describe", "graph", "backup verify",
            "backup restore", "inspect", "follow", "migrate", "convert", "import", "export", "help",
            "completion", "version", "new-plugin")])
    yield Story("the commands that only control the shell", [
        (FILES, Command(name))
        for name in ("connect", "close", "history", "redo", "printwatches", "quit")])


ZOOKEEPER_PORT = zookeeper_port()
SERVER = [tree_routes(), tree_commands(), ZOOKEEPER_PORT, operation_routes(), *operation_commands()]

# A login and the end of the own session name no znode.
OPCODES_WITHOUT_ROW = {"sasl", "close_session"}
NATIVE_WITHOUT_ROW = {
    # These only carry other acts.
    "hello", "openSession", "resumeSession", "submit", "keepAlive", "close",
    # No single command sends these. The rows of HTTP and of the ZooKeeper port run the same code.
    "list", "readTogether", "checkWatches", "restoreWatches", "quarantines", "memberReports",
    "sessions",
}

# The files that the commands read, with `alpha` in their names and texts as in the rows.
_JOB = 'name: alpha-%s\ntasks: [ { name: t, command: "true" } ]\n'
INPUT_FILES = {
    "alpha-defined.yaml": _JOB % "defined",
    "alpha-applied.yaml": _JOB % "applied",
    "alpha-users.yaml": "users: { alpha-applied: {} }\n",
    "crontab": "CRON_TZ=UTC\n0 0 1 1 * true\n",
    "runs.jsonl": '{"key":"listed"}\n',
    "schema.json": '{"type": "number"}',
    "settings/key": "1",
    "tree.jsonl": '{"path":"/exported","data":"1"}\n',
}
