#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>

#include "actors/gateway/http/api/access_routes.hpp"
#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/routes.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {
namespace {

std::string take_http_line(std::string_view& input) {
  const auto line = input.substr(0, input.find('\n'));
  input.remove_prefix(std::min(input.size(), line.size() + 1));
  return std::string{line};
}

void plan_access_route(const http::api_request& request) {
  const auto plan = http::plan_access(request, std::string(token_entropy_bytes, 'x'));
  const auto& op = std::get<access_op>(std::get<role::api::write>(plan.action).op);
  TROUPE_CHECK(plan.administrative, "only administrators use the routes of access control");
  TROUPE_CHECK(op.is_query() == (request.method == "GET" || request.method == "HEAD"),
               "a GET never changes the policy");
}

/// Plans the request, and renders a write with as many results as it could have.
void plan_and_render(const http::api_request& request) {
  if (http::origin_refusal(request, {"zoo"}, {})) return;
  (void)http::basic_credentials(request.headers);
  if (const auto token = http::session_of(request.headers)) {
    http::api_headers headers;
    headers.session = http::format_token(*token);
    const auto again = http::session_of(headers);
    TROUPE_CHECK(again && again->session == token->session && again->timeout == token->timeout &&
                     again->password == token->password,
                 "a token survives formatting and parsing");
  }
  if (http::is_access_route(request.target.path)) return plan_access_route(request);
  const auto plan = http::plan_request(request, {});
  const auto* write = std::get_if<role::api::write>(&plan.action);
  if (!write) return;
  TROUPE_CHECK(request.method != "GET", "a GET never writes");
  TROUPE_CHECK(!write->in_session || request.headers.session, "a session's write has a token");
  role::api::reply reply;
  reply.value = std::vector<write_result>(request.body.size() / 8 + 1);
  TROUPE_CHECK(plan.render(reply).status / 100 == 2, "a successful write gets a status 2xx");
}

}  // namespace

void http_api(std::string_view input) {
  http::api_request request;
  request.method = take_http_line(input);
  auto requested = http::parse_target(take_http_line(input));
  if (!requested) return;
  request.target = *std::move(requested);
  auto& headers = request.headers;
  for (auto* field : {&headers.host, &headers.origin, &headers.authorization, &headers.session,
                      &headers.idempotency_key, &headers.if_match, &headers.if_none_match,
                      &headers.last_event_id}) {
    if (auto value = take_http_line(input); !value.empty()) *field = std::move(value);
  }
  headers.content_type = "application/json";
  request.body = input;
  try {
    plan_and_render(request);
  } catch (const http::api_error& error) {
    TROUPE_CHECK(error.status / 100 == 4 && !error.detail.empty(), "bad input is a client error");
    TROUPE_CHECK(http::problem_json(error).find('\n') == std::string::npos,
                 "a problem fits on the data line of an event");
  }
}

}  // namespace troupe::fuzz
