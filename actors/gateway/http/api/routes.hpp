/// Turns requests for the tree, transactions, watches and sessions into plans. The functions do no
/// I/O, and throw `api_error` for an invalid request.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/access_policy.hpp>

#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

/// Plans every route except those of `recipe_catalog`.
api_plan plan_request(const api_request& request, const api_limits& limits);

// For the files that implement routes.

api_plan plan_tree(const api_request& request, const std::string& path, const api_limits& limits);
api_plan plan_txn(const api_request& request, const api_limits& limits);
/// Plans `/v1/members` and the routes below it.
api_plan plan_members(const api_request& request);
/// Plans `GET /v1/sessions` and the routes that inspect or close other clients' sessions.
api_plan plan_session_admin(const api_request& request);
/// Plans an administrative route whose answer is a JSON document of the host.
api_plan plan_document(const api_request& request, role::api::manage_sessions::kind kind);
api_plan plan_resume(const api_request& request);
api_plan plan_du(const api_request& request, const std::string& path);
/// Answers `/v1/identity`.
api_response identity_response(const api_request& request, const access_policy& policy,
                               bool has_admins, bool is_admin);

/// `methods` has the form of the Allow header.
void allow_methods(const api_request& request, std::string_view methods);
/// Fails if the query has another parameter, or has one twice.
void allow_parameters(const api_request& request, std::initializer_list<std::string_view> names);
std::optional<std::string> parameter(const api_request& request, std::string_view name);
/// A flag is set by `?name` or `?name=true`.
bool flag_parameter(const api_request& request, std::string_view name);

/// Adds the request's Idempotency-Key, and checks that the request has a session if it needs one.
role::api::write write_action(const api_request& request, write_op op, bool creates_ephemeral);
/// Permits everything to everybody.
acl open_acl();

}  // namespace troupe::http
