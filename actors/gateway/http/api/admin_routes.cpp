// The routes for operators: members, other clients' sessions, and the caller's identity.
#include <algorithm>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/json.hpp"
#include "actors/gateway/http/api/routes.hpp"
#include "actors/gateway/sessions/session_json.hpp"
#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::http {
namespace {

using role::api::manage_sessions;
using role::api::session_report;

/// Returns the leader's answer, or throws its error.
const std::string& leader_answer(const write_result& result) {
  switch (result.error) {
  case error_code::ok:
    return result.path;
  case error_code::no_auth:
    throw api_error{403, "no_auth",
                    "the caller lacks permission on /zookeeper/config; use the credentials of a "
                    "super user of gateway.rpc (super_users or super_digest)",
                    std::string{config_path}};
  case error_code::bad_arguments:
    throw bad_request(result.path);
  case error_code::reconfig_disabled:
  case error_code::reconfig_in_progress:
  case error_code::new_config_no_quorum:
    throw api_error{409, "transfer_refused", result.path};
  default:
    throw error_of(result.error, {});
  }
}

const write_result& only_result(const role::api::reply& reply) {
  return std::get<std::vector<write_result>>(reply.value).at(0);
}

api_response document_response(const role::api::reply& reply) {
  return api_response{200, std::string{std::get<blob>(reply.value).view()} + "\n"};
}

api_response members_response(const role::api::reply& reply) {
  auto members = json::array();
  if (only_result(reply).error == error_code::reconfig_disabled)  // A single server.
    return json_response({{"members", members}});
  internal::text_input report{leader_answer(only_result(reply))};
  std::string header;
  std::getline(report, header);
  for (std::string id, role, state, lag, address, client_address;
       report >> id >> role >> state >> lag >> address >> client_address;) {
    json member = {{"id", parse_number<std::uint32_t>(id).value_or(0)},
                   {"role", role},
                   {"state", state},
                   {"address", address}};
    if (const auto transactions = parse_number<std::uint64_t>(lag)) member["lag"] = *transactions;
    if (client_address != "-") member["client_address"] = client_address;
    members.push_back(std::move(member));
  }
  return json_response({{"members", std::move(members)}});
}

session_id parse_session_id(std::string_view text) {
  const auto id = text.starts_with("0x") ? parse_number<std::uint64_t>(text.substr(2), 16)
                                         : parse_number<std::uint64_t>(text);
  if (id.value_or(0) == 0)
    throw bad_request(
        "the session id must be a positive number, in decimal or in hexadecimal with 0x");
  return {*id};
}

/// The watches of the ZooKeeper port's sessions. The document has signed ids.
class zookeeper_sessions {
public:
  explicit zookeeper_sessions(const zookeeper_clients& clients)
      : watches_(json::parse(clients.watches, nullptr, false)) {}

  /// Adds `watches` if `with_paths` is set and they are known.
  [[nodiscard]] json describe(const session_report::open& session, bool with_paths) const {
    auto shown = gateways::session_json(session);
    const auto id = static_cast<std::int64_t>(session.facts.session.value);
    if (session.is_local && session.client && session.client->protocol == "zookeeper")
      add_watches(shown, std::to_string(id), with_paths);
    return shown;
  }

private:
  void add_watches(json& shown, const std::string& id, bool with_paths) const {
    constexpr const char* key = "session_id_to_watched_paths";
    if (!watches_.contains(key) || watches_.contains("truncated")) return;
    const auto paths = watches_[key].value(id, json::array());
    shown["watch_count"] = paths.size();
    if (with_paths) shown["watches"] = paths;
  }

  const json watches_;
};

api_plan plan_session_list(const api_request& request) {
  allow_parameters(request, {"after", "limit"});
  manage_sessions action{manage_sessions::kind::list, {}, api_limits::page_names};
  if (const auto after = parameter(request, "after")) action.session = parse_session_id(*after);
  if (const auto limit = parameter(request, "limit")) {
    action.limit = std::min(action.limit, parse_number<std::uint32_t>(*limit).value_or(0));
    if (action.limit == 0) throw bad_request("`limit` must be an integer from 1 to 4294967295");
  }
  api_plan plan{action, nullptr};
  plan.render_sessions = [](const session_report& report, const zookeeper_clients& clients) {
    const zookeeper_sessions known{clients};
    auto sessions = json::array();
    for (const auto& session : report.sessions)
      sessions.push_back(known.describe(session, false));
    const auto next = report.more && !sessions.empty() ? sessions.back().at("id") : json("");
    auto unanswered = json::array();
    for (const auto member : report.unanswered)
      unanswered.push_back(member.value);
    return json_response({{"sessions", std::move(sessions)},
                          {"more", report.more},
                          {"next", next},
                          {"privileged", report.privileged},
                          {"unanswered_members", std::move(unanswered)}});
  };
  return plan;
}

api_plan plan_ended_sessions(const api_request& request) {
  allow_methods(request, "GET, HEAD");
  allow_parameters(request, {});
  return {manage_sessions{manage_sessions::kind::list_ended}, [](const role::api::reply& reply) {
            auto sessions = json::array();
            for (const auto& ended : std::get<session_report>(reply.value).recently_ended) {
              sessions.push_back({{"id", std::to_string(ended.session.value)},
                                  {"cause", std::string{to_string(ended.cause)}},
                                  {"time_ms", ended.at.ms}});
              if (!ended.user.empty()) sessions.back()["user"] = ended.user;
            }
            return json_response({{"sessions", std::move(sessions)}});
          }};
}

api_plan plan_one_session(const api_request& request, session_id session) {
  allow_methods(request, "GET, HEAD, DELETE");
  allow_parameters(request, {});
  if (request.method == "DELETE") {
    return {manage_sessions{manage_sessions::kind::close, session},
            [](const role::api::reply&) { return api_response{204}; }};
  }
  api_plan plan{manage_sessions{manage_sessions::kind::describe, session, api_limits::page_names},
                nullptr};
  plan.render_sessions = [](const session_report& report, const zookeeper_clients& clients) {
    auto shown = zookeeper_sessions{clients}.describe(report.sessions.at(0), true);
    shown["ephemerals"] = report.ephemerals;
    return json_response(shown);
  };
  return plan;
}

}  // namespace

api_plan plan_members(const api_request& request) {
  allow_parameters(request, {});
  if (request.target.path == "/v1/members") {
    allow_methods(request, "GET, HEAD");
    return {role::api::ask_leader{}, members_response};
  }
  allow_methods(request, "POST");
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  const auto id = fields.integer("id", 1, 254);
  fields.finish();
  api_plan plan{
      role::api::ask_leader{{member_request::kind::transfer, id ? std::to_string(*id) : ""}},
      [](const role::api::reply& reply) {
        const auto heir = parse_number<std::uint32_t>(leader_answer(only_result(reply)));
        return json_response({{"id", heir.value_or(0)}});
      }};
  plan.administrative = true;
  return plan;
}

api_plan plan_session_admin(const api_request& request) {
  const auto rest = std::string_view{request.target.path}.substr(sizeof "/v1/sessions" - 1);
  auto plan = rest.empty()       ? plan_session_list(request)
              : rest == "/ended" ? plan_ended_sessions(request)
                                 : plan_one_session(request, parse_session_id(rest.substr(1)));
  plan.administrative = true;
  return plan;
}

api_plan plan_document(const api_request& request, manage_sessions::kind kind) {
  allow_methods(request, "GET, HEAD");
  allow_parameters(request, {});
  api_plan plan{manage_sessions{kind}, document_response};
  plan.administrative = true;
  return plan;
}

api_plan plan_du(const api_request& request, const std::string& path) {
  allow_methods(request, "GET, HEAD");
  allow_parameters(request, {"limit"});
  manage_sessions action{.what = manage_sessions::kind::du, .path = path};
  if (const auto limit = parameter(request, "limit")) {
    action.limit = parse_number<std::uint32_t>(*limit).value_or(0);
    if (action.limit == 0) throw bad_request("`limit` must be an integer from 1 to 4294967295");
  }
  api_plan plan{std::move(action), document_response, path};
  plan.administrative = true;
  return plan;
}

api_plan plan_resume(const api_request& request) {
  allow_methods(request, "POST");
  allow_parameters(request, {});
  const auto body = parse_body(request);
  object_reader fields{body, ""};
  api_plan plan{manage_sessions{.what = manage_sessions::kind::resume_recipe,
                                .recipe = fields.text("name"),
                                .force = fields.flag("force")},
                document_response};
  fields.finish();
  plan.administrative = true;
  return plan;
}

api_response identity_response(const api_request& request, const access_policy& policy,
                               bool has_admins, bool is_admin) {
  allow_methods(request, "GET, HEAD");
  allow_parameters(request, {});
  auto subjects = json::array();
  for (const auto& [scheme, id] : *request.caller.all)
    subjects.push_back({{"scheme", scheme}, {"id", id}});
  auto grants = json::array();
  const auto held = policy.grants_of(request.caller.all);
  for (const auto* const role : held.roles) {
    for (const auto& [path, permissions] : role->grants) {
      const auto words = grant_permissions_text(permissions);
      grants.push_back({{"path", path}, {"permissions", split(words, ",")}});
    }
  }
  return json_response({{"identities", std::move(subjects)},
                        {"admin", is_admin},
                        {"has_admins", has_admins},
                        {"grants", std::move(grants)}});
}

}  // namespace troupe::http
