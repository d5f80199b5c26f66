#include "actors/gateway/http/api/routes.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <xxhash.h>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/json.hpp"

namespace troupe::http {
namespace {

constexpr unsigned checksum_bits = 11;

/// Keeps another write with the same key from getting the first one's response.
std::uint64_t request_checksum(const api_request& request) {
  auto text = formatted("{} {}", request.method, request.target.path);
  for (const auto& [name, value] : request.target.arguments)
    text.append("&").append(name).append("=").append(value);
  const auto seed = XXH3_64bits(text.data(), text.size());
  return XXH3_64bits_withSeed(request.body.data(), request.body.size(), seed);
}

/// The API's writes are scripts, deletions and changes of an ACL. Only a script carries a key.
script_op as_script(write_op op) {
  if (auto* script = std::get_if<script_op>(&op)) return std::move(*script);
  if (auto* deletion = std::get_if<delete_op>(&op)) return {{script_step{std::move(*deletion)}}};
  return {{script_step{std::get<set_acl_op>(std::move(op))}}};
}

/// Returns the znode path that follows `route`, or nothing if the request is for another route.
std::optional<std::string> znode_below(const api_request& request, std::string_view route) {
  if (!is_at_or_below(request.target.path, route)) return std::nullopt;
  auto path = request.target.path.substr(route.size());
  return path.empty() ? "/" : path;
}

api_plan plan_watch(const api_request& request, const std::string& path) {
  allow_methods(request, "GET, HEAD");
  allow_parameters(request, {"recursive", "after", "contents"});
  if (!is_valid_path(path)) throw error_of(error_code::bad_arguments, path);
  const bool recursive = flag_parameter(request, "recursive");
  role::api::watch watch{path, {}, flag_parameter(request, "contents")};
  if (watch.contents && !recursive)
    throw bad_request("`contents` needs `recursive`; to follow one znode, read it and pass the "
                      "header Troupe-Zxid as `after`");
  // A browser that reconnects repeats the URL, so the header is newer than the parameter.
  const auto after =
      request.headers.last_event_id ? request.headers.last_event_id : parameter(request, "after");
  if (after) {
    const auto value = after->starts_with("0x") ? parse_number<std::uint64_t>(after->substr(2), 16)
                                                : parse_number<std::uint64_t>(*after);
    if (!value)
      throw bad_request(
          "`after` and Last-Event-ID must each be a zxid, in decimal or in hexadecimal with 0x");
    watch.after = zxid{*value};
  }
  return {std::move(watch), nullptr, path, {}, recursive};
}

api_plan plan_open_session(const api_request& request) {
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  const auto timeout = fields.integer("timeout_ms", 1, std::numeric_limits<std::int32_t>::max());
  fields.finish();
  return {role::api::open_session{milliseconds{timeout.value_or(10'000)}},
          [](const role::api::reply& reply) {
            const auto& token = std::get<role::api::session_token>(reply.value);
            return json_response({{"id", std::to_string(token.session.value)},
                                  {"token", format_token(token)},
                                  {"timeout_ms", token.timeout.count()}});
          }};
}

api_plan plan_close_session(const api_request& request) {
  if (!request.headers.session) throw session_required("DELETE /v1/sessions");
  return {role::api::write{close_session_op{close_cause::client}, 0, true},
          [](const role::api::reply& reply) {
            for (const auto& result : std::get<std::vector<write_result>>(reply.value))
              if (result.error != error_code::ok) throw error_of(result.error, {});
            return api_response{204};
          }};
}

/// Closing the session of the header Troupe-Session needs no privilege.
api_plan plan_named_session(const api_request& request) {
  auto plan = plan_session_admin(request);
  const auto& action = std::get<role::api::manage_sessions>(plan.action);
  if (action.what != role::api::manage_sessions::kind::close) return plan;
  const auto own = session_of(request.headers);
  if (own && own->session == action.session) return plan_close_session(request);
  return plan;
}

api_plan plan_keep_alive(const api_request& request) {
  allow_methods(request, "POST");
  allow_parameters(request, {});
  if (!request.headers.session) throw session_required("a keepalive");
  const auto body = parse_body(request);
  object_reader{body, ""}.finish();
  return {role::api::keep_alive{}, [](const role::api::reply& reply) {
            const auto& token = std::get<role::api::session_token>(reply.value);
            return json_response({{"id", std::to_string(token.session.value)},
                                  {"timeout_ms", token.timeout.count()}});
          }};
}

}  // namespace

api_plan plan_request(const api_request& request, const api_limits& limits) {
  if (const auto path = znode_below(request, "/v1/tree")) return plan_tree(request, *path, limits);
  if (const auto path = znode_below(request, "/v1/watch")) return plan_watch(request, *path);
  if (const auto path = znode_below(request, "/v1/du")) return plan_du(request, *path);
  const auto& route = request.target.path;
  if (route == "/v1/txn") return plan_txn(request, limits);
  if (route == "/v1/sessions/keepalive") return plan_keep_alive(request);
  if (route == "/v1/sessions") {
    allow_methods(request, "GET, HEAD, POST, DELETE");
    if (request.method == "GET") return plan_session_admin(request);
    allow_parameters(request, {});
    return request.method == "POST" ? plan_open_session(request) : plan_close_session(request);
  }
  if (route.starts_with("/v1/sessions/")) return plan_named_session(request);
  if (route == "/v1/top") return plan_document(request, role::api::manage_sessions::kind::top);
  if (route == "/v1/quarantines")
    return plan_document(request, role::api::manage_sessions::kind::quarantines);
  if (route == "/v1/quarantines/resume") return plan_resume(request);
  if (route == "/v1/members/top")
    return plan_document(request, role::api::manage_sessions::kind::top_of_members);
  if (route == "/v1/members/reports")
    return plan_document(request, role::api::manage_sessions::kind::member_reports);
  if (route == "/v1/members" || route == "/v1/members/transfer-leader")
    return plan_members(request);
  throw api_error{404, "unknown_route",
                  "there is no such route; /v1/openapi.json lists the routes"};
}

void allow_methods(const api_request& request, std::string_view methods) {
  // The parser accepts only known methods, and none of them is a part of an allowed one.
  if (methods.find(request.method) != methods.npos) return;
  api_error error{405, "method_not_allowed",
                  formatted("this route allows only the methods {}", methods)};
  error.allow = methods;
  throw api_error{std::move(error)};
}

void allow_parameters(const api_request& request, std::initializer_list<std::string_view> names) {
  if (request.target.arguments.empty()) return;
  std::vector<std::string_view> unused{names};
  for (const auto& [name, value] : request.target.arguments) {
    if (std::erase(unused, std::string_view{name}) > 0) continue;
    const auto allowed = joined(names, ", ");
    throw bad_request(
        formatted("the query parameter '{}' is unknown or repeated; this request takes {}", name,
                  allowed.empty() ? "none" : allowed));
  }
}

std::optional<std::string> parameter(const api_request& request, std::string_view name) {
  for (const auto& [given, value] : request.target.arguments)
    if (given == name) return value;
  return std::nullopt;
}

bool flag_parameter(const api_request& request, std::string_view name) {
  const auto value = parameter(request, name);
  if (!value || *value == "false") return false;
  if (value->empty() || *value == "true") return true;
  throw bad_request(formatted("the query parameter '{}' must be true or false", name));
}

role::api::write write_action(const api_request& request, write_op op, bool creates_ephemeral) {
  const auto& key = request.headers.idempotency_key;
  if (creates_ephemeral && !request.headers.session) throw session_required("an ephemeral znode");
  if (!key) return {std::move(op), 0, creates_ephemeral};
  const auto checksum = request_checksum(request);
  auto script = as_script(std::move(op));
  script.is_repeated = request.headers.retry.has_value();
  // Within a session, numbers also order the writes.
  const auto number = request.headers.session ? parse_number<std::uint64_t>(*key).value_or(0) : 0;
  if (number != 0 && number >> (64 - checksum_bits) == 0) {
    script.fingerprint = (1U << checksum_bits) - 1;
    return {std::move(script), number << checksum_bits | checksum >> (64 - checksum_bits), true};
  }
  const auto conditions =
      request.headers.if_match.value_or("") + '\n' + request.headers.if_none_match.value_or("");
  script.key = request_id_for_key(request, "tree");
  script.fingerprint = XXH3_64bits_withSeed(conditions.data(), conditions.size(), checksum);
  return {std::move(script), 0, request.headers.session.has_value()};
}

acl open_acl() { return {{permission_all, {"world", "anyone"}}}; }

}  // namespace troupe::http
