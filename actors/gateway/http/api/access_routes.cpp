#include "actors/gateway/http/api/access_routes.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/json.hpp"
#include "actors/gateway/http/api/routes.hpp"

namespace troupe::http {
namespace {

using access_action = access_op::action;
using route_segments = std::vector<std::string_view>;

[[noreturn]] void throw_unknown_access_route() {
  throw api_error{404, "unknown_route",
                  "there is no such route; /v1/openapi.json lists the routes"};
}

/// Returns the leader's answer, or throws its error.
const std::string& access_answer(const role::api::reply& reply) {
  const auto& result = std::get<std::vector<write_result>>(reply.value).at(0);
  if (result.error == error_code::ok) return result.path;
  auto error = error_of(result, {});
  if (!result.path.empty()) error.detail = result.path;
  throw api_error{std::move(error)};
}

/// `respond` takes the leader's answer.
template <class Respond>
api_plan plan_access_op(access_op op, Respond respond) {
  api_plan plan{role::api::write{std::move(op)},
                [respond](const role::api::reply& reply) { return respond(access_answer(reply)); }};
  plan.administrative = true;
  return plan;
}

/// A query gets its JSON, and a change gets status 204.
api_plan plan_access_op(access_op op) {
  return plan_access_op(std::move(op), [](const std::string& answer) {
    return answer.empty() ? api_response{204} : api_response{200, answer + "\n"};
  });
}

/// Plans a query whose answer is the only element of `list`.
api_plan plan_one_of(const char* list, access_op op) {
  return plan_access_op(std::move(op), [list](const std::string& answer) {
    return json_response(json::parse(answer).at(list).at(0));
  });
}

std::vector<std::string> texts_in(object_reader& fields, const char* name) {
  const auto* const list = fields.array(name);
  if (list == nullptr) return {};
  if (!std::ranges::all_of(*list, &json::is_string))
    throw fields.invalid(name, "must be an array of strings");
  return list->get<std::vector<std::string>>();
}

std::vector<identity> identities_in(object_reader& fields) {
  std::vector<identity> subjects;
  for (const auto& text : texts_in(fields, "identities")) {
    const auto colon = text.find(':');
    if (colon == text.npos)
      throw fields.invalid("identities", "must have the form SCHEME:ID, such as x509:CN=ann");
    subjects.push_back({text.substr(0, colon), text.substr(colon + 1)});
  }
  return subjects;
}

std::int32_t permissions_in(object_reader& fields) {
  const auto permissions = parse_grant_permissions(joined(texts_in(fields, "permissions"), ","));
  if (!permissions) throw fields.invalid("permissions", "must list read, write or admin");
  return *permissions;
}

api_plan plan_explanation(const api_request& request) {
  allow_methods(request, "GET, HEAD");
  allow_parameters(request, {"user", "permission", "path"});
  const auto user = parameter(request, "user");
  const auto path = parameter(request, "path");
  const auto word = parameter(request, "permission").value_or("");
  const auto permission = parse_grant_permissions(word);
  if (!user || !path || !permission || word.find(',') != word.npos)
    throw bad_request("this route needs the query parameters `user`, `path` and `permission` "
                      "(read, write or admin)");
  return plan_access_op(
      {.what = access_action::explain, .user = *user, .path = *path, .permissions = *permission});
}

api_plan plan_access_mode(const api_request& request) {
  allow_methods(request, "GET, HEAD, PUT");
  if (request.method == "GET") return plan_access_op({.what = access_action::status});
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  const auto name = fields.text("mode");
  fields.finish();
  for (const auto mode : {access_mode::off, access_mode::audit_only, access_mode::on})
    if (name == to_string(mode))
      return plan_access_op({.what = access_action::set_mode, .mode = mode});
  throw fields.invalid("mode", "must be off, audit-only or on");
}

api_plan plan_new_token(const api_request& request, const std::string& user,
                        std::string_view entropy) {
  allow_methods(request, "POST");
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  const auto lifetime = fields.integer("lifetime_ms", 1, std::numeric_limits<std::int64_t>::max());
  fields.finish();
  const auto token = make_token(entropy);
  const auto hash = token_hash(token);
  const json created = {{"token", token}, {"id", token_id(hash)}, {"user", user}};
  return plan_access_op({.what = access_action::create_token,
                         .user = user,
                         .token = hash,
                         .lifetime = milliseconds{lifetime.value_or(0)}},
                        [created](const std::string&) { return json_response(created, 201); });
}

/// `what` is `add_user` or `remove_identities`.
api_plan plan_identities(const api_request& request, access_action what, const std::string& user) {
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  auto subjects = identities_in(fields);
  fields.finish();
  return plan_access_op({.what = what, .user = user, .subjects = std::move(subjects)});
}

/// `names` follow `/v1/users`.
api_plan plan_users(const api_request& request, const route_segments& names,
                    std::string_view entropy) {
  if (names.empty()) {
    allow_methods(request, "GET, HEAD");
    return plan_access_op({.what = access_action::list_users});
  }
  const std::string user{names[0]};
  if (names.size() == 1) {
    allow_methods(request, "GET, HEAD, POST, DELETE");
    if (request.method == "POST") return plan_identities(request, access_action::add_user, user);
    if (request.method != "GET")
      return plan_access_op({.what = access_action::remove_user, .user = user});
    auto plan = plan_one_of("users", {.what = access_action::list_users, .user = user});
    const identity own{std::string{user_scheme}, user};
    plan.administrative = !request.caller.all || std::ranges::count(*request.caller.all, own) == 0;
    return plan;
  }
  if (names.size() == 2 && names[1] == "tokens") return plan_new_token(request, user, entropy);
  if (names.size() == 2 && names[1] == "remove-identities") {
    allow_methods(request, "POST");
    return plan_identities(request, access_action::remove_identities, user);
  }
  if (names.size() != 3 || names[1] != "roles") throw_unknown_access_route();
  allow_methods(request, "PUT, DELETE");
  const auto what =
      request.method == "PUT" ? access_action::assign_role : access_action::unassign_role;
  return plan_access_op({.what = what, .user = user, .role = std::string{names[2]}});
}

/// `names` follow `/v1/roles`.
api_plan plan_roles(const api_request& request, const route_segments& names) {
  if (names.empty()) {
    allow_methods(request, "GET, HEAD");
    return plan_access_op({.what = access_action::list_roles});
  }
  const std::string name{names[0]};
  if (names.size() == 1) {
    allow_methods(request, "GET, HEAD, DELETE");
    if (request.method == "GET")
      return plan_one_of("roles", {.what = access_action::list_roles, .role = name});
    return plan_access_op({.what = access_action::remove_role, .role = name});
  }
  if (names.size() != 2 || (names[1] != "grant" && names[1] != "revoke"))
    throw_unknown_access_route();
  allow_methods(request, "POST");
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  access_op op{.what = names[1] == "grant" ? access_action::grant : access_action::revoke,
               .role = name,
               .path = fields.text("path"),
               .permissions = permissions_in(fields)};
  fields.finish();
  return plan_access_op(std::move(op));
}

}  // namespace

std::string with_token_ids(std::string text) {
  for (auto token = find_token(text); !token.empty(); token = find_token(text))
    text.replace(text.find(token), token.size(), token_id(token_hash(token)));
  return text;
}

bool is_access_route(std::string_view path) noexcept {
  constexpr std::array roots{"/v1/auth", "/v1/users", "/v1/roles", "/v1/tokens", "/v1/quotas"};
  return std::ranges::any_of(roots, [&](const char* root) { return is_at_or_below(path, root); });
}

api_plan plan_access(const api_request& request, std::string_view entropy) {
  const auto& route = request.target.path;
  if (route == "/v1/auth/explain") return plan_explanation(request);
  if (!route.starts_with("/v1/tokens/")) allow_parameters(request, {});
  if (route == "/v1/quotas") {
    allow_methods(request, "GET, HEAD");
    auto plan = plan_access_op({.what = access_action::list_quotas});
    plan.administrative = false;
    return plan;
  }
  if (route == "/v1/auth") return plan_access_mode(request);
  const auto segments = split(std::string_view{route}.substr(sizeof "/v1/" - 1), "/");
  // With an empty name, a request for one role of a user could become one for the whole user.
  if (std::ranges::count(segments, "") != 0) throw_unknown_access_route();
  const route_segments names{segments.begin() + 1, segments.end()};
  if (segments[0] == "users") return plan_users(request, names, entropy);
  if (segments[0] == "roles") return plan_roles(request, names);
  if (segments[0] != "tokens" || names.size() != 1) throw_unknown_access_route();
  allow_methods(request, "DELETE");
  allow_parameters(request, {"keep_rules"});
  auto id = with_token_ids(std::string{names[0]});
  if (flag_parameter(request, "keep_rules")) id += keep_rules_suffix;
  return plan_access_op({.what = access_action::revoke_token, .token = std::move(id)});
}

}  // namespace troupe::http
