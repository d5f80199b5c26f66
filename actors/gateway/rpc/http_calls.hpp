/// The recipe calls of HTTP clients. Their only records are those of the router.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include <troupe/roles/api.hpp>

#include "actors/gateway/rpc/api_admission.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/router/call_router.hpp"
#include "actors/gateway/sessions/access_change.hpp"

namespace troupe::rpc {

/// A session whose token no client has. It is closed when this object is destroyed.
class temporary_session {
public:
  temporary_session(desk& sessions, identities caller, session_id session)
      : desk_(sessions), member_(sessions.join(api_link, std::move(caller), session)) {}
  ~temporary_session();
  temporary_session(const temporary_session&) = delete;
  temporary_session& operator=(const temporary_session&) = delete;

  /// Restarts the session's timeout.
  void touch();

private:
  desk& desk_;
  const std::uint64_t member_;
};

/// Moves the `role::api::call` of `request` to the router. The call keeps `ticket` and `temporary`,
/// which may be null, until its client has the reply or has cancelled it. `arrival` is the router's
/// `stamp` from when the request came.
void start_http_call(call_router& router, role::api::request& request, api_admission::ticket ticket,
                     session_id session, std::unique_ptr<temporary_session> temporary,
                     std::uint64_t arrival);
/// Starts the call of `request` beside the resume of its session. `done` gets the reply, perhaps at
/// once, unless the call is cancelled.
void start_accompanying_call(call_router& router, role::api::request& request, identities caller,
                             std::uint64_t arrival, std::function<void(role::api::reply&&)> done);
/// See `call_router::resume_answered`. Does nothing unless `key` is that of an unanswered call.
void report_resume(call_router& router, role::api::request_key key, bool is_granted);
/// Does nothing unless `key` is that of an unanswered call.
void cancel_http_call(call_router& router, role::api::request_key key);
/// Ends the calls of the sessions that have ended, except those whose resume is not granted.
void end_http_calls(call_router& router, const role::tree::output& output);
/// Ends the calls of the callers that have lost their login. A recipe checks the grants of its
/// waiting calls itself, because only it knows their paths.
void end_http_calls(call_router& router, const gateways::access_change& change);
/// Answers every call with `operation_timeout`. It cancels none, because a cancellation could reach
/// the leader after the client's retry on another member.
void abort_http_calls(call_router& router, const std::string& reason);

}  // namespace troupe::rpc
