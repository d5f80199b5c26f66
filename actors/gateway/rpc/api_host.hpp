/// Executes the requests of `roles/api.hpp` on the gateway's two desks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/roles/api.hpp>

#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/limits.hpp"
#include "actors/gateway/rpc/recipe_desk.hpp"
#include "actors/gateway/rpc/session_admin.hpp"

namespace troupe::rpc {

/// The desk sees all requests as one connection. Real connections are numbered from 1.
inline constexpr std::uint64_t api_link = 0;

/// Owns the requests in progress, and keeps nothing between requests. A request with a token first
/// resumes its session, as a native client does after it reconnects, so a token works on every
/// member. The class does no I/O and reads no clock.
class api_host {
public:
  /// The arguments outlive the host.
  api_host(desk& sessions, recipe_desk& recipes, const link_limits& limits, session_admin& admin)
      : desk_(sessions), recipes_(recipes), limits_(limits), admin_(admin) {}

  void on(role::api::request& message);
  void on(const role::api::cancel& message);
  void on(const role::api::changes_sent& message);
  /// Ends the recipe calls of the sessions that have ended.
  void on(const role::tree::output& message);
  /// Must be called regularly unless the host is idle.
  void tick(monotonic_time now);
  /// Ends the watches and recipe calls of the callers from which `change` takes something away.
  void end_after(const gateways::access_change& change);
  /// Ends every request with an error.
  void abort_all(const char* reason);

  [[nodiscard]] bool idle() const noexcept { return requests_.empty(); }
  [[nodiscard]] std::size_t size() const noexcept { return requests_.size(); }

private:
  using request_key = role::api::request_key;
  class on_session;
  class on_outcome;
  class on_changes;
  class on_answer;

  struct pending {
    role::api::request request;  ///< `from` is null once the client has cancelled.
    identities caller;
    /// The desk's member for a watch or a temporary session; otherwise zero.
    std::uint64_t member = 0;
    std::uint64_t stream = 0;  ///< The desk's number of an open watch; otherwise zero.
    std::uint64_t call = 0;    ///< The number of an unanswered recipe call; otherwise zero.
    session_id call_session;   ///< The session under which `calls_by_session_` lists the request.
    int resumes = 0;           ///< How often the request has resumed its session.
  };

  pending* find(request_key key);
  void acquire_session(pending& request);
  void granted(request_key key, granted_session&& session);
  void execute(pending& request, session_id session);
  void submit(const pending& request, session_id session, operation&& op);
  void completed(request_key key, outcome&& result);
  void start_watch(pending& request, const role::api::watch& watch);
  void start_call(pending& request, const role::api::call& call, session_id session);
  void answered(request_key key, role::recipe::answered&& answer);
  void close_session(std::uint64_t member);
  /// Sends the reply and keeps the request.
  void send(request_key key, role::api::reply&& reply);
  /// Sends the reply and frees everything that the request holds.
  void finish(request_key key, role::api::reply&& reply);

  desk& desk_;
  recipe_desk& recipes_;
  const link_limits& limits_;
  session_admin& admin_;
  std::map<request_key, pending> requests_;
  std::set<std::pair<session_id, request_key>> calls_by_session_;
  std::size_t bytes_ = 0;  ///< The sum of `request.bytes` over `requests_`.
  /// The first tick of the current period without service.
  std::optional<monotonic_time> unavailable_since_;
};

}  // namespace troupe::rpc
