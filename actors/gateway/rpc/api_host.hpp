/// Executes the requests of `roles/api.hpp`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include <troupe/roles/api.hpp>

#include "actors/gateway/rpc/api_admission.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/limits.hpp"
#include "actors/gateway/rpc/router/call_router.hpp"
#include "actors/gateway/rpc/session_admin.hpp"

namespace troupe::rpc {

/// Owns the requests that wait for the desk, and keeps nothing between requests. A request with a
/// token resumes its session, as a native client does after it reconnects, so a token works on
/// every member. The request follows the resume, or accompanies it (README.md, "Resumes"). A recipe
/// call moves to the router as soon as it has its session, and at once if it needs none; one that
/// accompanies its resume also stays here. The class does no I/O and reads no clock.
class api_host {
public:
  /// The arguments outlive the host. Call `abort_all` before the host is destroyed.
  api_host(desk& sessions, call_router& recipes, const link_limits& limits, session_admin& admin)
      : desk_(sessions), recipes_(recipes), limits_(limits), admin_(admin), admission_(limits) {}

  void on(role::api::request& message);
  void on(const role::api::cancel& message);
  void on(const role::api::changes_sent& message);
  /// Must be called regularly unless the host is idle.
  void tick(monotonic_time now);
  /// Ends the watches and recipe calls of the callers from which `change` takes something away.
  void end_after(const gateways::access_change& change);
  /// Ends every request with an error.
  void abort_all(const char* reason);

  [[nodiscard]] bool idle() const noexcept { return size() == 0; }
  /// Includes the recipe calls.
  [[nodiscard]] std::size_t size() const noexcept { return admission_.requests(); }

private:
  using request_key = role::api::request_key;
  class on_session;
  class on_outcome;
  class on_changes;

  enum class stage : std::uint8_t {
    admitted,
    needs_session,   ///< The desk opens or resumes the request's session.
    accompanying,    ///< The resume and the action are both unanswered.
    awaits_resume,   ///< The action has ended first, with `early_reply`.
    resume_refused,  ///< The action's reply will show whether it can have taken effect.
    running,         ///< Only the action is unanswered. A moved session is resumed again.
    watching,        ///< Only a cancellation, a lost grant or `abort_all` ends a watch.
  };
  struct pending {
    role::api::request request;  ///< `from` is null once the client has cancelled.
    api_admission::ticket ticket;
    std::uint64_t arrival = 0;  ///< The router's stamp for a recipe call; otherwise zero.
    stage state = stage::admitted;
    std::uint64_t member = 0;  ///< The desk's member for a watch; otherwise zero.
    std::uint64_t stream = 0;  ///< The desk's number of an open watch; otherwise zero.
    int resumes = 0;           ///< How often the request has resumed its session.
    std::unique_ptr<role::api::reply> early_reply = {};  ///< Set in the stage `awaits_resume`.
    bool is_heartbeat = false;                           ///< As in `role::session::resume`.
  };

  pending* find(request_key key);
  void acquire_session(pending& request);
  void verified(request_key key);
  void granted(request_key key, granted_session&& session);
  void refused(request_key key, problem&& error);
  void execute(pending& request, session_id session);
  void submit(const pending& request, session_id session, operation&& op);
  void completed(request_key key, role::api::reply&& reply);
  void start_watch(pending& request, const role::api::watch& watch);
  /// Sends the reply and keeps the request.
  void send(request_key key, role::api::reply&& reply);
  /// Sends the reply and frees everything that the request holds.
  void finish(request_key key, role::api::reply&& reply);

  desk& desk_;
  call_router& recipes_;
  const link_limits& limits_;
  session_admin& admin_;
  api_admission admission_;
  std::map<request_key, pending> requests_;
  /// The first tick of the current period without service.
  std::optional<monotonic_time> unavailable_since_;
};

}  // namespace troupe::rpc
