#include "actors/gateway/http/api/errors.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/http/api/json.hpp"

namespace troupe::http {
namespace {

struct error_mapping {
  error_code error;
  unsigned status;
  const char* code;
  const char* detail;
};

constexpr error_mapping error_mappings[] = {
    {error_code::bad_arguments, 400, "bad_request",
     "the path is invalid or reserved, another argument is invalid, or the znode of an `add` holds "
     "no integer; check the request against /v1/openapi.json, and the path for empty, . or .. "
     "segments"},
    {error_code::invalid_acl, 400, "invalid_acl",
     "the ACL is empty, is too large or has an invalid identity; check its size, and each entry's "
     "scheme and id"},
    {error_code::auth_failed, 401, "auth_failed",
     "the credentials are invalid; check the header Authorization"},
    {error_code::no_auth, 403, "no_auth",
     "the ACL, or a recipe that guards this path, does not permit this; send the credentials of a "
     "permitted identity, or use the recipe's methods"},
    {error_code::no_node, 404, "no_node",
     "the znode or its parent does not exist; check the path, or create the missing znode"},
    {error_code::node_exists, 409, "node_exists",
     "the znode already exists; use another path, or update the existing znode"},
    {error_code::bad_version, 409, "bad_version",
     "the znode has a different version or czxid; read it again"},
    {error_code::not_empty, 409, "not_empty", "the znode has children; delete them first"},
    {error_code::no_children_for_ephemerals, 409, "no_children_for_ephemerals",
     "an ephemeral znode cannot have children; use a persistent parent"},
    {error_code::fenced, 409, "fenced",
     "the token is not that of the lock's holder; acquire the lock again"},
    {error_code::key_taken, 409, "key_taken", "the key names other work; use another key"},
    {error_code::incomplete_result, 409, "incomplete_result",
     "the stored result was cut or masked; repeat the work with a smaller result"},
    {error_code::new_config_no_quorum, 409, "quorum_at_risk",
     "too few voters are serving; start the missing members first"},
    {error_code::session_expired, 410, "session_expired",
     "the session has ended, or the token is wrong; open a new session"},
    {error_code::limit_exceeded, 413, "limit_exceeded",
     "the operation exceeds a limit, such as the max_nodes of a `delete_tree` or the 64-bit range "
     "of an `add`; ask for less, or see docs/reference/limits.md"},
    {error_code::key_reused, 422, "key_reused",
     "the Idempotency-Key belongs to a different request; use a new key for each request"},
    {error_code::quarantined, 423, "quarantined",
     "the recipe's handler has crashed, hung or stalled; fix the cause that GET /v1/quarantines "
     "shows, then POST /v1/quarantines/resume"},
    {error_code::throttled, 429, "throttled", "the server is busy; retry later"},
    {error_code::decision_failed, 500, "internal", "the recipe failed; see the leader's log"},
    {error_code::unimplemented, 501, "unimplemented",
     "the server does not support this request; check the release of all members, and for a TTL "
     "set extended_types of tree.znode"},
    {error_code::not_leader, 503, "unavailable", "this member has no leader; retry"},
    {error_code::not_read_only, 503, "not_writable",
     "the server cannot log writes now; check its free disk space, and retry"},
    {error_code::session_moved, 503, "session_moved",
     "the session kept moving between members; send its concurrent writes to one member"},
    {error_code::operation_timeout, 504, "outcome_unknown",
     "the request may or may not have taken effect; check the result before you repeat it"},
    {error_code::quota_exceeded, 507, "quota_exceeded",
     "the write exceeds a quota or a size limit; write less, delete znodes, or raise the quota "
     "with `troupe quota-set`"}};

constexpr std::pair<unsigned, const char*> status_texts[] = {
    {200, "OK"},
    {201, "Created"},
    {204, "No Content"},
    {302, "Found"},
    {304, "Not Modified"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {410, "Gone"},
    {412, "Precondition Failed"},
    {413, "Content Too Large"},
    {415, "Unsupported Media Type"},
    {422, "Unprocessable Content"},
    {423, "Locked"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {501, "Not Implemented"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
    {507, "Insufficient Storage"}};

}  // namespace

api_error bad_request(std::string detail) { return {400, "bad_request", std::move(detail)}; }

api_error session_required(std::string_view purpose) {
  return {400, "session_required",
          formatted("{} needs a session; open one with POST /v1/sessions and send its token in the "
                    "header Troupe-Session",
                    purpose)};
}

api_error error_of(error_code code, std::string path) {
  const auto* found = std::ranges::find(error_mappings, code, &error_mapping::error);
  if (found == std::end(error_mappings))
    return {500, "internal",
            formatted("the request failed with the unexpected error {}; check the server's log, "
                      "and report a bug if this recurs",
                      to_string(code)),
            std::move(path)};
  return {found->status, found->code, found->detail, std::move(path)};
}

api_error error_of(const write_result& result, std::string path) {
  auto error = error_of(result.error, std::move(path));
  if (const auto reason = denial_of(result); !reason.empty()) error.detail = reason;
  if (result.error == error_code::operation_timeout && result.number != 0) {
    error.detail = "this Idempotency-Key has no stored response, but its request may have taken "
                   "effect; check the result, and use a new key for the next request";
    error.result_gone = true;
    return error;
  }
  if (result.error == error_code::not_read_only && result.number != 0) {
    error.status = 507;
    error.code = "tree_full";
    error.detail = result.path.empty()
                       ? "the tree has reached max_bytes of tree.znode; delete znodes"
                       : formatted("the mount {} has reached its max_mount_bytes, or the share of "
                                   "max_bytes for messages; consume or delete its data",
                                   result.path);
  } else if (result.error == error_code::throttled && result.number != 0) {
    error.detail =
        "the records kept for retries have reached max_retry_bytes of tree.znode; retry later";
  } else {
    return error;
  }
  error.limit = static_cast<std::uint64_t>(result.number);
  return error;
}

api_error error_of(const role::api::reply& reply, const std::string& path) {
  if (reply.overrun) {
    return {410, "overrun",
            "the server does not have these changes; read the znodes again, then watch after "
            "the Troupe-Zxid of the first read",
            path};
  }
  auto error = error_of(reply.error, reply.about.path.empty() ? path : reply.about.path);
  if (!reply.reason.empty()) error.detail = reply.reason;
  // A full disk has the same error code, but no path or limit.
  if (reply.error == error_code::not_read_only &&
      (reply.about.limit != 0 || !reply.about.path.empty())) {
    error.status = 507;
    error.code = "tree_full";
  }
  error.limit = reply.about.limit;
  error.size = reply.about.size;
  error.zxid = reply.zxid;
  error.result_gone = reply.about.result_gone;
  error.recipe_code = reply.about.recipe_code;
  return error;
}

void note_unsettled_repetition(api_error& error) {
  constexpr unsigned statuses[] = {401, 403, 408, 423, 429, 500, 501, 503};
  constexpr std::string_view codes[] = {"session_expired", "unknown_recipe", "unknown_method"};
  if (!std::ranges::contains(statuses, error.status) && !std::ranges::contains(codes, error.code))
    return;
  error.in_doubt = true;
  error.detail += "; the outcome is unknown, because an earlier attempt with this Idempotency-Key "
                  "may have taken effect, or may still do so";
}

std::string problem_json(const api_error& error) {
  json problem = {{"title", status_text(error.status)},
                  {"status", error.status},
                  {"code", error.code},
                  {"detail", error.detail}};
  if (!error.recipe_code.empty()) problem["recipe_code"] = error.recipe_code;
  if (!error.path.empty()) problem["path"] = error.path;
  if (!error.field.empty()) problem["field"] = error.field;
  if (error.operation) problem["operation"] = *error.operation;
  if (error.limit != 0) problem["limit"] = error.limit;
  if (error.size != 0) problem["size"] = error.size;
  if (error.result_gone) problem["result_gone"] = true;
  if (error.in_doubt) problem["in_doubt"] = true;
  return dump(problem);
}

api_error creation_error(const write_result& result, std::string path) {
  if (result.error != error_code::bad_version) return error_of(result, std::move(path));
  return {409, "bad_version",
          "the znode has a different czxid, so it may have been deleted and created again; read it "
          "again",
          std::move(path)};
}

api_response problem_response(api_error error, bool has_credentials) {
  if (error.code == "no_auth" && !has_credentials) error.status = 401;
  api_response response{error.status, problem_json(error) + "\n", "application/problem+json"};
  auto& headers = response.headers;
  if (error.status == 401)
    headers.emplace_back("WWW-Authenticate", R"(Basic realm="troupe", charset="UTF-8")");
  if (error.status == 405) headers.emplace_back("Allow", error.allow);
  if (error.status == 429 || error.status == 503) headers.emplace_back("Retry-After", "1");
  if (error.zxid != zxid{}) headers.emplace_back("Troupe-Zxid", std::to_string(error.zxid.value));
  return response;
}

const char* status_text(unsigned status) noexcept {
  for (const auto& [number, text] : status_texts)
    if (number == status) return text;
  return "Internal Server Error";
}

}  // namespace troupe::http
