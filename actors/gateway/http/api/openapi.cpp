#include "actors/gateway/http/api/openapi.hpp"

#include <string>

namespace troupe::http {
namespace {

/// An operation lists its parameters by their names in `components`, and its successful responses
/// as `"STATUS": "SCHEMA"`. `builtin_openapi` expands both, and `body`.
constexpr const char* openapi_paths = R"({
  "/v1/tree/{path}": {
    "get": {
      "operationId": "read_znode",
      "summary": "Reads a znode's data; or, as JSON, its stat, ACL or a page of its children.",
      "parameters": ["path", "stat", "acl", "children", "prefix", "after", "limit", "consistency",
                     "czxid", "If-Match", "If-None-Match"],
      "responses": {"200": "Znode"}},
    "put": {
      "operationId": "write_znode",
      "summary": "Creates a znode or sets its data. With acl, replaces its ACL.",
      "parameters": ["path", "parents", "ephemeral", "sequential", "acl", "czxid", "If-Match",
                     "If-None-Match", "Idempotency-Key", "Troupe-Retry"],
      "body": "NewAcl",
      "responses": {"200": "Written", "201": "Written"}},
    "delete": {
      "operationId": "delete_znode",
      "summary": "Deletes a znode that has no children.",
      "parameters": ["path", "czxid", "If-Match", "Idempotency-Key", "Troupe-Retry"],
      "responses": {"204": null}}},
  "/v1/txn": {
    "post": {
      "operationId": "txn",
      "summary": "Applies all operations or none.",
      "parameters": ["Idempotency-Key", "Troupe-Retry"],
      "body": "Txn",
      "responses": {"200": "TxnResults"}}},
  "/v1/watch/{path}": {
    "get": {
      "operationId": "watch",
      "summary": "Streams changes with their data as server-sent events.",
      "parameters": ["path", "recursive", "contents", "after", "Last-Event-ID"],
      "responses": {"200": null}}},
  "/v1/sessions": {
    "get": {
      "operationId": "list_sessions",
      "summary": "Lists a page of the open sessions, in id order. Administrative.",
      "parameters": ["after", "limit"],
      "responses": {"200": "Sessions"}},
    "post": {
      "operationId": "open_session",
      "summary": "Opens a session whose token works on every member.",
      "body": "SessionOptions",
      "responses": {"200": "Session"}},
    "delete": {
      "operationId": "close_session",
      "summary": "Ends the session, with its ephemeral znodes and locks.",
      "responses": {"204": null}}},
  "/v1/sessions/keepalive": {
    "post": {
      "operationId": "keepalive",
      "summary": "Restarts the session's timeout.",
      "responses": {"200": "Session"}}},
  "/v1/sessions/ended": {
    "get": {
      "operationId": "list_ended_sessions",
      "summary": "Lists the last 100 expired or forcibly closed sessions. Administrative.",
      "responses": {"200": "EndedSessions"}}},
  "/v1/sessions/{id}": {
    "get": {
      "operationId": "describe_session",
      "summary": "Describes a session, with up to 1000 of its ephemeral znodes. Administrative.",
      "parameters": ["id"],
      "responses": {"200": "OpenSession"}},
    "delete": {
      "operationId": "close_other_session",
      "summary": "Ends a session. Administrative, unless Troupe-Session names that session.",
      "parameters": ["id"],
      "responses": {"204": null}}},
  "/v1/top": {
    "get": {
      "operationId": "top",
      "summary": "Lists the busiest clients, mounts and paths of this member. Administrative.",
      "responses": {"200": "Top"}}},
  "/v1/du/{path}": {
    "get": {
      "operationId": "du",
      "summary": "Counts the znodes, bytes and watches below each large child. Administrative.",
      "parameters": ["path", "limit"],
      "responses": {"200": "SubtreeUsage"}}},
  "/v1/quarantines": {
    "get": {
      "operationId": "list_quarantines",
      "summary": "Lists the handlers of recipes that this member refuses to run. Administrative.",
      "responses": {"200": "Quarantines"}}},
  "/v1/quarantines/resume": {
    "post": {
      "operationId": "resume_recipe",
      "summary": "Ends the quarantines of a recipe on all members. Administrative.",
      "body": "ResumeRequest",
      "responses": {"200": "Resumed"}}},
  "/v1/members": {
    "get": {
      "operationId": "list_members",
      "summary": "Lists the members as the leader sees them. A single server lists none.",
      "responses": {"200": "Members"}}},
  "/v1/members/reports": {
    "get": {
      "operationId": "member_reports",
      "summary": "Returns what each member runs, and how the members differ. Administrative.",
      "responses": {"200": "MemberReports"}}},
  "/v1/members/top": {
    "get": {
      "operationId": "top_of_members",
      "summary": "Lists the busiest clients, mounts and paths of every member. Administrative.",
      "responses": {"200": "TopOfMembers"}}},
  "/v1/members/transfer-leader": {
    "post": {
      "operationId": "transfer_leader",
      "summary": "Starts to hand the leadership to another voter. Administrative.",
      "body": "Transfer",
      "responses": {"200": "Transfer"}}},
  "/v1/auth": {
    "get": {
      "operationId": "access_status",
      "summary": "Returns the mode of access control, and the size of its policy. Administrative.",
      "responses": {"200": "AccessStatus"}},
    "put": {
      "operationId": "set_access_mode",
      "summary": "Sets the mode: off, audit-only or on. Administrative.",
      "body": "AccessMode",
      "responses": {"204": null}}},
  "/v1/auth/explain": {
    "get": {
      "operationId": "explain_access",
      "summary": "Returns the grant and ACL entry that decide a request. Administrative.",
      "parameters": ["explained-user", "permission", "explained-path"],
      "responses": {"200": "Explanation"}}},
  "/v1/users": {
    "get": {
      "operationId": "list_users",
      "summary": "Lists the users with their roles, identities and tokens. Administrative.",
      "responses": {"200": "Users"}}},
  "/v1/users/{user}": {
    "get": {
      "operationId": "show_user",
      "summary": "Describes a user. Administrative.",
      "parameters": ["user"],
      "responses": {"200": "User"}},
    "post": {
      "operationId": "add_user",
      "summary": "Creates a user, or adds identities to one. Administrative.",
      "parameters": ["user"],
      "body": "UserIdentities",
      "responses": {"204": null}},
    "delete": {
      "operationId": "remove_user",
      "summary": "Removes a user, with its tokens and connections. Administrative.",
      "parameters": ["user"],
      "responses": {"204": null}}},
  "/v1/users/{user}/remove-identities": {
    "post": {
      "operationId": "remove_identities",
      "summary": "Removes identities from a user. Administrative.",
      "parameters": ["user"],
      "body": "UserIdentities",
      "responses": {"204": null}}},
  "/v1/users/{user}/roles/{role}": {
    "put": {
      "operationId": "assign_role",
      "summary": "Gives a role to a user. Administrative.",
      "parameters": ["user", "role"],
      "responses": {"204": null}},
    "delete": {
      "operationId": "unassign_role",
      "summary": "Takes a role from a user. Administrative.",
      "parameters": ["user", "role"],
      "responses": {"204": null}}},
  "/v1/users/{user}/tokens": {
    "post": {
      "operationId": "create_token",
      "summary": "Creates a token, which only this response shows. Administrative.",
      "parameters": ["user"],
      "body": "TokenOptions",
      "responses": {"201": "NewToken"}}},
  "/v1/tokens/{token}": {
    "delete": {
      "operationId": "revoke_token",
      "summary": "Revokes a token, and closes its connections. Administrative.",
      "parameters": ["token", "keep_rules"],
      "responses": {"204": null}}},
  "/v1/roles": {
    "get": {
      "operationId": "list_roles",
      "summary": "Lists the roles with their grants and users. Administrative.",
      "responses": {"200": "Roles"}}},
  "/v1/roles/{role}": {
    "get": {
      "operationId": "show_role",
      "summary": "Describes a role. Administrative.",
      "parameters": ["role"],
      "responses": {"200": "Role"}},
    "delete": {
      "operationId": "remove_role",
      "summary": "Removes a role that no user has. Administrative.",
      "parameters": ["role"],
      "responses": {"204": null}}},
  "/v1/roles/{role}/grant": {
    "post": {
      "operationId": "grant",
      "summary": "Gives permissions to a role, and creates it if necessary. Administrative.",
      "parameters": ["role"],
      "body": "Grant",
      "responses": {"204": null}}},
  "/v1/roles/{role}/revoke": {
    "post": {
      "operationId": "revoke",
      "summary": "Takes permissions from one grant of a role. Administrative.",
      "parameters": ["role"],
      "body": "Grant",
      "responses": {"204": null}}},
  "/v1/identity": {
    "get": {
      "operationId": "identity",
      "summary": "Returns the caller's identities and grants, and whether it is an administrator.",
      "responses": {"200": "Caller"}}},
  "/v1/quotas": {
    "get": {
      "operationId": "list_quotas",
      "summary": "Lists the quotas within the caller's grants, with their usage.",
      "responses": {"200": "Object"}}},
  "/v1/recipes": {
    "get": {
      "operationId": "list_recipes",
      "summary": "Lists the running recipes and their methods.",
      "responses": {"200": "Object"}}},
  "/v1/recipes/{component}": {
    "get": {
      "operationId": "choose_component",
      "summary": "Returns the component that Troupe-Recipe-Type chooses. It needs that header.",
      "parameters": ["component", "object-path", "Troupe-Recipe-Type"],
      "responses": {"200": "Component"}}},
  "/v1/openapi.json": {
    "get": {
      "operationId": "openapi",
      "summary": "Returns this document.",
      "responses": {"200": "Object"}}}
})";

struct openapi_parameter {
  const char* name;
  const char* place;
  const char* type;
  const char* description;
  const char* request_name = name;  ///< Differs if a parameter of another place has this name.
};

constexpr openapi_parameter openapi_parameters[] = {
    {"path", "path", "string", "The znode's path without its leading slash."},
    {"id", "path", "string", "A session's id, in decimal or in hexadecimal with 0x."},
    {"user", "path", "string", "A user's name."},
    {"role", "path", "string", "A role's name."},
    {"token", "path", "string", "A token's id."},
    {"component", "path", "string", "The component to prefer among those of the type."},
    {"object-path", "query", "string", "Chooses the component with a mount above it.", "path"},
    {"explained-user", "query", "string", "A user's name.", "user"},
    {"explained-path", "query", "string", "A znode's path.", "path"},
    {"permission", "query", "string", "The permission to check: read, write or admin."},
    {"keep_rules", "query", "boolean", "Hands the token's rules to its user, so that they go on."},
    {"stat", "query", "boolean", "Selects the znode's stat."},
    {"acl", "query", "boolean", "Selects the znode's ACL."},
    {"children", "query", "boolean", "Selects a page of children, in name order."},
    {"prefix", "query", "string", "Lists only the children with this prefix."},
    {"after", "query", "string",
     "Starts a page after this name or id, or a watch after this zxid."},
    {"limit", "query", "integer", "Maximum number of entries in a page, up to 1000."},
    {"consistency", "query", "string",
     "The consistency of the read: linearizable (the default) or local."},
    {"parents", "query", "boolean", "Also creates missing ancestors."},
    {"ephemeral", "query", "boolean", "Creates a znode that is deleted when the session ends."},
    {"sequential", "query", "boolean", "Creates a znode whose name ends with a counter."},
    {"recursive", "query", "boolean", "Includes the znode's descendants."},
    {"contents", "query", "boolean",
     "Starts a recursive watch with the subtree's znodes, unless the watch resumes."},
    {"czxid", "query", "string", "The czxid (creation zxid) that the znode must have."},
    {"If-Match", "header", "string",
     "The ETag or the version that the znode must have for a write or a GET of data, or *."},
    {"If-None-Match", "header", "string",
     "With *, a PUT only creates. A GET of data gets status 304 if the znode's ETag is listed."},
    {"Last-Event-ID", "header", "string", "The zxid after which the watch resumes."},
    {"Troupe-Recipe-Type", "header", "string", "The type of a recipe's component."},
    {"Troupe-Session", "header", "string", "The token of a session."},
    {"Troupe-Last-Zxid", "header", "string",
     "The highest Troupe-Zxid that the session has seen. If a restore has lost it, the session "
     "expires."},
    {"Idempotency-Key", "header", "string",
     "A unique text for each request, such as a UUID. Within tree.retry_window, a retry with the "
     "same key, session and credentials does not repeat the write."},
    {"Troupe-Retry", "header", "string",
     "Set it to 1 if an earlier attempt with this key got no response. Once this attempt is "
     "answered, the earlier one has no effect."}};

/// A field is `"name": "TYPE"`, where TYPE is a JSON type or a schema's name, perhaps with `[]`.
constexpr const char* openapi_objects = R"({
  "Object": {},
  "Stat": {"czxid": "string", "mzxid": "string", "pzxid": "string", "ctime_ms": "integer",
           "mtime_ms": "integer", "version": "integer", "cversion": "integer",
           "aversion": "integer", "ephemeral_owner": "string", "data_length": "integer",
           "num_children": "integer"},
  "AclEntry": {"scheme": "string", "id": "string", "permissions": "string"},
  "Acl": {"acl": "AclEntry[]", "stat": "Stat"},
  "NewAcl": {"acl": "AclEntry[]"},
  "Children": {"children": "string[]", "more": "boolean", "next": "string", "stat": "Stat"},
  "Written": {"path": "string", "stat": "Stat"},
  "Operation": {"op": "string", "path": "string", "data": "string", "data_base64": "string",
                "acl": "AclEntry[]", "version": "integer", "sequential": "boolean",
                "parents": "boolean", "if_absent": "boolean", "ephemeral": "boolean",
                "container": "boolean", "ttl_ms": "integer", "max_nodes": "integer",
                "amount": "integer", "token": "string", "czxid": "string",
                "when": "Operation[]",
                "then": "Operation[]", "otherwise": "Operation[]"},
  "Txn": {"operations": "Operation[]"},
  "Result": {"op": "string", "path": "string", "stat": "Stat", "value": "string",
             "deleted": "integer", "branch": "string", "results": "Result[]"},
  "TxnResults": {"zxid": "string", "results": "Result[]"},
  "SessionOptions": {"timeout_ms": "integer"},
  "Session": {"id": "string", "token": "string", "timeout_ms": "integer"},
  "OpenSession": {"id": "string", "timeout_ms": "integer", "ephemeral_count": "integer",
                  "member": "integer", "protocol": "string", "address": "string",
                  "connected_to": "integer", "client": "string", "user": "string",
                  "watch_count": "integer", "ephemerals": "string[]", "watches": "string[]"},
  "Sessions": {"sessions": "OpenSession[]", "more": "boolean", "next": "string",
               "privileged": "boolean", "unanswered_members": "integer[]"},
  "EndedSession": {"id": "string", "cause": "string", "time_ms": "integer", "user": "string"},
  "EndedSessions": {"sessions": "EndedSession[]"},
  "TopClient": {"session": "string", "protocol": "string", "address": "string", "user": "string",
                "requests_per_second": "number", "bytes_in_per_second": "integer",
                "bytes_out_per_second": "integer"},
  "TopMount": {"mount": "string", "component": "string", "stored_bytes": "integer",
               "requests_per_second": "number", "bytes_in_per_second": "integer",
               "bytes_out_per_second": "integer"},
  "TopPathClient": {"session": "string", "protocol": "string", "address": "string",
                    "user": "string", "requests_per_second": "number"},
  "TopPath": {"path": "string", "below": "boolean", "reads_per_second": "number",
              "writes_per_second": "number", "clients": "TopPathClient[]"},
  "Top": {"member": "integer", "window_ms": "integer", "privileged": "boolean",
          "unresponsive": "string[]", "clients": "TopClient[]", "mounts": "TopMount[]",
          "paths": "TopPath[]"},
  "MissingMember": {"member": "integer", "reason": "string"},
  "TopOfMembers": {"member": "integer", "members": "Top[]", "missing": "MissingMember[]"},
  "ChildUsage": {"name": "string", "name_truncated": "boolean", "znodes": "integer",
                 "bytes": "integer", "watches": "integer"},
  "OtherChildren": {"children": "integer", "znodes": "integer", "bytes": "integer",
                    "watches": "integer"},
  "SubtreeUsage": {"member": "integer", "path": "string", "znodes": "integer", "bytes": "integer",
                   "watches": "integer", "children": "ChildUsage[]", "others": "OtherChildren"},
  "Quarantine": {"mount": "string", "component": "string", "plugin": "string", "version": "string",
                 "kind": "string", "handler": "string", "state": "string", "cause": "string",
                 "member": "integer", "time_ms": "integer", "faults": "integer",
                 "message": "string"},
  "Quarantines": {"quarantines": "Quarantine[]"},
  "ResumeRequest": {"name": "string", "force": "boolean"},
  "Resumed": {"resumed": "Quarantine[]"},
  "Member": {"id": "integer", "role": "string", "state": "string", "lag": "integer",
             "address": "string", "client_address": "string"},
  "Members": {"members": "Member[]"},
  "ReportedComponent": {"name": "string", "type": "string", "role": "string", "plugin": "string",
                        "mount": "string", "schema_hash": "string", "ready": "boolean",
                        "answered": "boolean", "restarts": "integer", "options": "object",
                        "status": "object"},
  "MemberReport": {"age_ms": "integer", "truncated": "boolean", "plugins": "object",
                   "status": "object", "components": "ReportedComponent[]"},
  "ReportingMember": {"id": "integer", "connected": "boolean", "version": "string",
                      "report": "MemberReport"},
  "DifferingValue": {"value": "string", "members": "integer[]"},
  "Difference": {"kind": "string", "subject": "string", "values": "DifferingValue[]",
                 "message": "string", "advice": "string"},
  "MemberReports": {"member": "integer", "quorum_risk": "string", "members": "ReportingMember[]",
                    "differences": "Difference[]"},
  "Transfer": {"id": "integer"},
  "AccessMode": {"mode": "string"},
  "AccessStatus": {"mode": "string", "users": "integer", "roles": "integer", "grants": "integer",
                   "tokens": "integer"},
  "Token": {"id": "string", "created_ms": "integer", "expires_ms": "integer", "expired": "boolean"},
  "TokenOptions": {"lifetime_ms": "integer"},
  "NewToken": {"token": "string", "id": "string", "user": "string"},
  "User": {"name": "string", "admin": "boolean", "identities": "string[]", "roles": "string[]",
           "tokens": "Token[]"},
  "Users": {"users": "User[]"},
  "UserIdentities": {"identities": "string[]"},
  "Grant": {"path": "string", "permissions": "string[]"},
  "Role": {"name": "string", "users": "string[]", "grants": "Grant[]"},
  "Roles": {"roles": "Role[]"},
  "DecidingGrant": {"user": "string", "role": "string", "path": "string",
                    "permissions": "string[]"},
  "DecidingAcl": {"path": "string", "allowed": "boolean", "entry": "string"},
  "Explanation": {"allowed": "boolean", "mode": "string", "reason": "string",
                  "grant": "DecidingGrant", "acl": "DecidingAcl"},
  "Component": {"component": "string", "type": "string", "mount": "string"},
  "Identity": {"scheme": "string", "id": "string"},
  "Caller": {"identities": "Identity[]", "admin": "boolean", "has_admins": "boolean",
             "grants": "Grant[]"},
  "Problem": {"status": "integer", "title": "string", "code": "string", "detail": "string",
              "path": "string", "field": "string", "operation": "integer", "limit": "integer",
              "size": "integer", "result_gone": "boolean", "in_doubt": "boolean",
              "recipe_code": "string"}
})";

json schema_for(const std::string& type) {
  json schema;
  if (type.ends_with("[]")) {
    schema["type"] = "array";
    schema["items"] = schema_for(type.substr(0, type.size() - 2));
  } else if (type.front() >= 'a') {
    schema["type"] = type;
    if (type == "integer") schema["format"] = "int64";
  } else {
    schema["$ref"] = "#/components/schemas/" + type;
  }
  return schema;
}

void expand_operation(json& operation) {
  auto& parameters = operation["parameters"];
  parameters.push_back("Troupe-Session");
  parameters.push_back("Troupe-Last-Zxid");
  for (auto& name : parameters)
    name = json{{"$ref", "#/components/parameters/" + name.get<std::string>()}};
  if (operation.contains("body")) {
    operation["requestBody"]["content"]["application/json"]["schema"] =
        schema_for(operation["body"].get<std::string>());
    operation.erase("body");
  }
  auto& responses = operation["responses"];
  for (auto& response : responses) {
    const auto type = std::exchange(response, json{{"description", "Success."}});
    if (!type.is_null())
      response["content"]["application/json"]["schema"] = schema_for(type.get<std::string>());
  }
  responses["default"]["description"] = "An error.";
  responses["default"]["content"]["application/problem+json"]["schema"] = schema_for("Problem");
}

json openapi_components() {
  json components;
  for (const auto& [name, place, type, description, request_name] : openapi_parameters) {
    components["parameters"][name] = {{"name", request_name},
                                      {"in", place},
                                      {"required", std::string_view{place} == "path"},
                                      {"description", description},
                                      {"schema", schema_for(type)}};
  }
  auto& schemas = components["schemas"] = json::parse(openapi_objects);
  for (auto& object : schemas) {
    for (auto& field : object)
      field = schema_for(field.get<std::string>());
    object = json{{"type", "object"}, {"properties", object}};
  }
  schemas["Znode"]["anyOf"] = {schema_for("Stat"), schema_for("Acl"), schema_for("Children")};
  schemas["Token"]["properties"]["expires_ms"]["nullable"] = true;
  schemas["DecidingAcl"]["properties"]["entry"]["nullable"] = true;
  schemas["DecidingGrant"]["nullable"] = true;
  schemas["Operation"]["properties"]["op"]["enum"] = {
      "create", "set",   "set_acl",      "delete", "delete_tree",
      "add",    "check", "check_absent", "guard",  "choose"};
  components["securitySchemes"]["digest"] = {{"type", "http"}, {"scheme", "basic"}};
  components["securitySchemes"]["token"] = {{"type", "http"}, {"scheme", "bearer"}};
  return components;
}

}  // namespace

json builtin_openapi() {
  auto document = json::parse(R"({"openapi": "3.0.3", "info": {"title": "Troupe"},
                                  "security": [{}, {"digest": []}, {"token": []}]})");
  auto& paths = document["paths"] = json::parse(openapi_paths);
  for (auto& path : paths)
    for (auto& operation : path)
      expand_operation(operation);
  const json bytes = {{"type", "string"}, {"format", "binary"}};
  auto& tree = paths["/v1/tree/{path}"];
  tree["get"]["responses"]["200"]["content"]["application/octet-stream"]["schema"] = bytes;
  tree["put"]["requestBody"]["content"]["application/octet-stream"]["schema"] = bytes;
  paths["/v1/watch/{path}"]["get"]["responses"]["200"]["content"]["text/event-stream"]["schema"] =
      schema_for("string");
  document["components"] = openapi_components();
  return document;
}

}  // namespace troupe::http
