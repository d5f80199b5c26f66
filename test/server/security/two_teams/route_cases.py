"""A request for every HTTP route and page, and the caller that it is meant for."""

import dataclasses

from . import NAME, SECRET

OWNER, ADMIN, ANYONE = "team A", "administrator", "anyone"


@dataclasses.dataclass(frozen=True)
class Route:
    method: str
    template: str  # As OpenAPI or the index page has it.
    caller: str
    target: str = ""  # The template by default. `{session}` and `{token}` are filled in.
    body: dict | bytes | None = None


def transaction(operation, path=f"/{NAME}/txn", **fields):
    return Route("POST", "/v1/txn", OWNER,
                 body={"operations": [{"op": operation, "path": path, **fields}]})


def znode(method, rest="", body=None):
    return Route(method, "/v1/tree/{path}", OWNER, f"/v1/tree/{NAME}{rest}", body)


def policy(method, template, body=None):
    """The administrator's requests concern a spare user and role of team A."""
    target = template.replace("{user}", f"{NAME}-spare").replace("{role}", f"{NAME}-spare")
    return Route(method, template, ADMIN, target, body)


OPEN_ACL = [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]
GRANT = {"path": f"/{NAME}", "permissions": ["read"]}
IDENTITIES = {"identities": [f"sasl:{SECRET}"]}

ROUTES = [
    *(znode("GET", query) for query in ("", "?stat", "?acl", "?children", "?consistency=local")),
    znode("PUT", "/put", b"1"), znode("PUT", "/put", b"2"), znode("PUT", "/put/a/b?parents", b""),
    znode("PUT", "/put?acl", {"acl": OPEN_ACL}), znode("DELETE", "/put/a/b"),
    transaction("check_absent"), transaction("create", data="1"), transaction("check", version=0),
    transaction("create", if_absent=True), transaction("set", data="2"), transaction("add"),
    transaction("set_acl", acl=OPEN_ACL), transaction("delete"),
    transaction("delete_tree", f"/{NAME}/put"),
    Route("POST", "/v1/txn", OWNER, body={"operations": [
        {"op": "choose", "when": [{"op": "check", "path": f"/{NAME}"}], "then": [],
         "otherwise": []}]}),
    Route("POST", "/v1/txn", OWNER, body={"operations": [
        {"op": "guard", "path": f"/troupe/locks/{NAME}", "token": "{lock}"}]}),

    *(Route("GET", path, ANYONE) for path in (
        "/v1/identity", "/v1/openapi.json", "/v1/recipes", "/health", "/health/live",
        "/health/ready", "/metrics", "/metrics/zookeeper", "/ui/", "/v1/members",
        "/troupe/locks")),
    Route("GET", "/v1/quotas", ANYONE),
    Route("POST", "/v1/sessions", ANYONE, body={}),
    Route("POST", "/v1/sessions/keepalive", ANYONE),
    Route("DELETE", "/v1/sessions", ANYONE),
    Route("GET", "/troupe/locks", OWNER, f"/troupe/locks/{NAME}"),
    Route("GET", "/troupe/services", OWNER, f"/troupe/services/{NAME}"),

    *(Route("GET", path, ADMIN) for path in (
        "/", "/status", "/commands", "/commands/snapshot", "/v1/sessions",
        "/v1/sessions/ended", "/v1/top", "/v1/quarantines", "/v1/members/reports",
        "/v1/members/top", "/v1/auth", "/v1/users", "/v1/roles")),
    Route("GET", "/v1/du/{path}", ADMIN, "/v1/du/troupe"),
    Route("GET", "/v1/sessions/{id}", ADMIN, "/v1/sessions/{session}"),
    Route("DELETE", "/v1/sessions/{id}", ADMIN, "/v1/sessions/{session}"),
    Route("POST", "/v1/quarantines/resume", ADMIN, body={"name": "queues"}),
    Route("GET", "/v1/auth/explain", ADMIN, f"/v1/auth/explain?user={NAME}&permission=read&path=/"),
    policy("POST", "/v1/users/{user}", IDENTITIES), policy("GET", "/v1/users/{user}"),
    policy("POST", "/v1/roles/{role}/grant", GRANT), policy("GET", "/v1/roles/{role}"),
    policy("PUT", "/v1/users/{user}/roles/{role}"), policy("POST", "/v1/users/{user}/tokens", {}),
    policy("DELETE", "/v1/tokens/{token}"), policy("DELETE", "/v1/users/{user}/roles/{role}"),
    policy("POST", "/v1/users/{user}/remove-identities", IDENTITIES),
    policy("POST", "/v1/roles/{role}/revoke", GRANT), policy("DELETE", "/v1/roles/{role}"),
    policy("DELETE", "/v1/users/{user}"), policy("PUT", "/v1/auth", {"mode": "on"}),
]

# These have tests of their own: a watch does not end, and a transfer changes the leader.
WATCH = Route("GET", "/v1/watch/{path}", OWNER)
TRANSFER = Route("POST", "/v1/members/transfer-leader", ADMIN, body={})
