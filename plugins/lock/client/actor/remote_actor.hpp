/// The actor behind `client::remote`.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/client/actor.hpp>
#include <troupe/embed/detail/native_session.hpp>

namespace troupe::client {

/// Closes all sessions, and ends the actor.
struct end_remote {};

/// Translates the messages of troupe/client/actor.hpp into native calls of session actors, which
/// track and cancel them. The session actors share this actor's reactor and keep it alive, so the
/// calls may use its members.
class remote_actor final : public sdk::pinned_actor {
public:
  remote_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::ports& ports, settings how);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "troupe.remote"; }

private:
  using client_number = std::uint64_t;
  using native_call = actor_api::native_call;
  struct open_session {
    client_number of = 0;
    role::coordinator::client opener;
    actor_api::native_session actor;
    session_id id;  ///< Zero until the session is open.
    std::map<std::string, std::unique_ptr<client::locks>> locks;  ///< by mount

    client::locks& locks_at(client::session& native, const std::string& mount);
    void report_loss() const;
  };
  using session_ptr = std::shared_ptr<open_session>;
  struct held_lease {
    session_ptr session;
    lease what;
  };

  void attach(const role::coordinator::attach& message);
  void open(const role::coordinator::open& message);
  void write(role::coordinator::write& message);
  void read(role::coordinator::read& message);
  void acquire(const acquire_locks& message);
  void acquire(const acquire_permits& message);
  void release(const release_locks& message);
  void proclaim(const proclaim_value& message);
  void observe(const observe_election& message);
  void call(call_session& message);
  void cancel(const actor_api::cancel_native_calls& calls);
  void end();
  void watch(const handle<>& who);
  void gone(const caf::actor_addr& who);
  void kill_sessions();

  /// Sends a call to the session's actor, or aborts it if `session` is null. The end of `from`
  /// cancels the call.
  void forward(const session_ptr& session, native_call::abort_handler on_abort,
               native_call::work run, const handle<>& from = {},
               std::optional<std::uint64_t> token = {});
  void close(const session_ptr& session);
  template <class Request, class Acquire>
  void take(const Request& message, Acquire acquire_at);
  /// Answers an acquisition. The call then stays open for as long as its lease.
  kj::Promise<void> hold(const session_ptr& session, const lock_client& holder, native_call& call,
                         acquired&& answer);
  /// The client's session with this id, or its first; null if there is none.
  session_ptr find(client_number of, session_id id) const;
  /// The session of any client with this id; null if there is none.
  session_ptr find(session_id id) const;

  sdk::ports& ports_;
  const settings how_;
  std::map<client_number, role::coordinator::client> clients_;
  std::vector<session_ptr> sessions_;           ///< Oldest first, until their actors have ended.
  std::map<std::uint64_t, held_lease> leases_;  ///< The end of a lease's call removes it.
  std::set<caf::actor_addr> watched_;
  std::uint64_t next_ = 1;
  sdk::timer end_deadline_;  ///< Set from `end_remote` on.
};

}  // namespace troupe::client

TROUPE_MESSAGE(troupe::client::end_remote)
