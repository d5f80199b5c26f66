"""Requests for every operation of the ZooKeeper port and the native port."""

from support import keeper, wire

from . import NAME

TOP = f"/{NAME}"
NEW = f"{TOP}/new"
WATCH_ALL = 1  # The mode of addWatch for a whole subtree.

# By the name of the opcode. Team A runs them in this order.
ZOOKEEPER_DENIED = {
    "create": [wire.create(NEW, b"1")],
    "create2": [wire.create2(f"{NEW}/e", flags=1)],
    "create_container": [wire.create_container(f"{TOP}/container")],
    "create_ttl": [wire.create_ttl(f"{TOP}/ttl", 600_000)],
    "exists": [wire.exists(TOP, watch=True)],
    "get_data": [wire.get_data(TOP, watch=True)],
    "set_data": [wire.set_data(NEW, b"2")],
    "get_acl": [wire.get_acl(TOP)],
    "set_acl": [wire.set_acl(NEW)],
    "get_children": [wire.get_children(TOP, watch=True)],
    "get_children2": [wire.get_children2(TOP, watch=True)],
    "get_all_children_number": [wire.get_all_children_number(TOP)],
    "check": [wire.multi(wire.check(TOP))],
    "multi": [wire.multi(wire.create(f"{NEW}/m"), wire.delete(f"{NEW}/m"))],
    "multi_read": [wire.multi_read(wire.get_data(TOP), wire.get_children(TOP))],
    "remove": [wire.delete(path) for path in (f"{NEW}/e", NEW, f"{TOP}/container", f"{TOP}/ttl")],
}

# The same, once the connections have read Keeper's flags.
KEEPER_DENIED = {
    "filtered_list": [keeper.filtered_list(TOP, keeper.PERSISTENT),
                      keeper.multi_read(wire.exists(TOP), keeper.filtered_list(TOP))],
    "check_not_exists": [keeper.check_not_exists(NEW), keeper.check_not_exists(NEW, 7),
                         keeper.check_not_exists(TOP, 7_000)],
    "create_if_not_exists": [keeper.create_if_not_exists(path) for path in (TOP, NEW)],
    "remove_recursive": [keeper.remove_recursive(NEW), wire.multi(keeper.remove_recursive(NEW))],
}

# These may succeed for any caller. Their replies, and the events of their watches, must be empty.
WATCHED = ["/", "/troupe", "/troupe/queues", TOP, NEW]
ZOOKEEPER_OPEN = {
    "sync": [wire.sync(TOP)],
    "ping": [wire.ping()],
    "who_am_i": [wire.who_am_i()],
    "auth": [wire.auth("digest", f"{NAME}-guess:password".encode())],
    "get_ephemerals": [wire.get_ephemerals("/")],
    "add_watch": [wire.add_watch(path, mode) for path in WATCHED for mode in (0, WATCH_ALL)],
    "set_watches": [wire.set_watches(0, WATCHED, WATCHED, WATCHED)],
    "set_watches2": [wire.set_watches2(0, WATCHED, WATCHED, WATCHED, WATCHED, WATCHED)],
    "check_watches": [wire.check_watches("/", wire.ANY_WATCH)],
    "remove_watches": [wire.remove_watches("/troupe", wire.CHILD_WATCH)],
}
RECONFIG = wire.reconfig(leaving="3")
# A login and the end of the own session name no znode.
ZOOKEEPER_WITHOUT_PATH = {"sasl", "close_session"}


def requests_for(path):
    """Every way to read or change one existing znode."""
    return ([wire.get_data(path), wire.get_children2(path), wire.get_acl(path)],
            [wire.set_data(path, b"changed"), wire.set_acl(path), wire.create(f"{path}/child"),
             wire.delete(path)])


# Lines of `troupe shell`, by the member of `Operation` or the method of `Session` that they send.
NATIVE_DENIED = {
    "checkAbsent": f"multi check --absent {NEW}",
    "create": f"create {NEW} 1",
    "createIfAbsent": f"multi create --if-absent {NEW}",
    "createWithParents": f"create -p {NEW}/a/b",
    "setData": f"set {NEW} 2",
    "setAcl": f"setacl {NEW} world:anyone:cdrwa",
    "add": f"multi add {NEW} 1",
    "check": f"multi check {NEW}",
    "choose": f"multi if check {NEW} , then set {NEW} 3 , end",
    "multi": f"multi create {NEW}/m , delete {NEW}/m",
    "guard": f"multi guard /troupe/locks/{NAME} {{lock}}",
    "get": f"get {TOP}",
    "exists": f"stat {TOP}",
    "getAcl": f"acl {TOP}",
    "children": f"ls {TOP}",
    "countDescendants": f"count {TOP}",
    "stream": f"watch -r -n 1 --contents {TOP}",
    "remove": f"delete {NEW}/a/b",
    "removeTree": f"multi deleteall --most 10 {NEW}",
}
NATIVE_OPEN = {"sync": f"sync {TOP}", "ephemerals": "ephemerals /", "identities": "whoami",
               "addWatch": "addWatch /", "removeWatches": "removewatches / -a"}
# Whole commands, by the same names.
NATIVE_ADMIN = {
    "listSessions": ["sessions"],
    "closeSession": ["sessions", "close", "{session}"],
    "access": ["user", "show", "root"],
    "top": ["top"],
    "topOfMembers": ["top", "--all", "--paths"],
    "du": ["du", TOP],
    "backup": ["backup", "save", "{folder}/backup"],
    "history": ["changes", TOP],
    "revert": ["undo", TOP, "--to", "{zxid}", "--apply"],
    "resumeRecipe": ["recipe", "resume", "queues"],
    "recipeTimers": ["recipe", "timers", "queues"],
    "purgeMount": ["recipe", "purge", TOP],
    "reload": ["reload", "--dry-run"],
}
# No command sends these alone. The HTTP gateway or the ZooKeeper port runs the same code for the
# case that is named here.
NATIVE_ELSEWHERE = {
    "list": "?children", "readTogether": "multi_read", "checkWatches": "check_watches",
    "restoreWatches": "set_watches2", "quarantines": "/v1/quarantines",
    "memberReports": "/v1/members/reports", "sessions": "/v1/sessions",
}
# These only carry the other cases.
NATIVE_WITHOUT_PATH = {"hello", "openSession", "resumeSession", "submit", "keepAlive",
                       "authenticate", "close", "recipe"}
