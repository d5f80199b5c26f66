/// The component: a thin actor around the call tracker and the decisions.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/sdk/recipe.hpp>

#include "codec/locks_codec.hpp"
#include "core/calls/call_tracker.hpp"
#include "core/losses.hpp"
#include "core/observers.hpp"
#include "core/revocations.hpp"
#include "idle_semaphores.hpp"

namespace locks {

/// Serves the interface Locks.
class lock_actor final : public troupe::sdk::recipe_actor {
public:
  /// @param token_key with which tokens are signed; empty: they are not
  lock_actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
             troupe::sdk::component_context& context, std::string token_key);

  void on_exit() override;
  const char* name() const override { return "recipe.lock"; }

protected:
  void on_leader(bool leading) override;
  void on_reconfigure(const troupe::sdk::option_values& options) override;
  void on_change(const troupe::sdk::recipe_change& change) override;
  void on_cancel(std::uint64_t call) override;
  void on_forget(std::uint64_t call) override;
  void on_released(std::uint64_t capability) override;
  void add_facts(std::vector<std::pair<std::string, std::string>>& facts) override;

private:
  struct request_name {
    troupe::session_id session;
    std::string claim_id;
  };
  struct waiting_call {
    method of = method::acquire;
    std::string path;  ///< of permits
    troupe::sdk::timer limit;
    bool takes_back = false;  ///< it will drop what it gets
    /// Set if the client has abandoned an earlier attempt, which a refusal must end too.
    std::optional<request_name> retried = {};
  };
  struct observing_call {
    troupe::identities rights;
    troupe::sdk::timer limit;  ///< null without one
  };
  // The handlers of calls that may wait.
  void acquire(const troupe::sdk::recipe_call& call);
  void acquire_permits(const troupe::sdk::recipe_call& call);
  template <class Request>
  void begin_wait(std::uint64_t call, waiting_call what, timed<Request> read);
  void carry_out();
  void answer_call(const call_tracker::answer& one);
  void refuse_finally(std::uint64_t call, method called, const request_name& request,
                      const refusal& error);
  void submit_decision(call_tracker::decision decision);
  void look_for_plain_waits();
  void sweep_later(troupe::milliseconds pause);

  // lock_calls.cpp: the others.
  void serve_all();
  /// Refuses the call and returns false without this grant. A later revocation does not end it.
  bool check_grant(std::uint64_t call, const std::string& path, std::int32_t wanted);
  void release(const troupe::sdk::recipe_call& call);
  void release_permits(const troupe::sdk::recipe_call& call);
  void transfer(const troupe::sdk::recipe_call& call);
  void resize(const troupe::sdk::recipe_call& call);
  void proclaim(const troupe::sdk::recipe_call& call);
  void list_claims(const troupe::sdk::recipe_call& call);
  void list_locks(const troupe::sdk::recipe_call& call);
  void sign_token(const troupe::sdk::recipe_call& call);
  void show(const troupe::sdk::recipe_call& call);
  // lock_observe.cpp: those that wait for news of an election.
  void observe(const troupe::sdk::recipe_call& call);
  void tell_observers();
  void tell_term(const observers::answer& what, const troupe::identities& rights);
  void look_at(const observers::decision& what);

  // lock_revoke.cpp: those about holders that are to give up.
  void revoke(const troupe::sdk::recipe_call& call);
  void request_release(const troupe::sdk::recipe_call& call, const revoke_call& ask);
  void begin_grace(const troupe::sdk::recipe_call& call, const revoke_call& ask);
  void take_away(std::uint64_t call, const revoke_call& ask, troupe::session_id by);
  void await_revoke(const troupe::sdk::recipe_call& call);
  void look_for_revoke(std::uint64_t call, const release_ask& ask, bool waits);
  void tell_revoke(std::uint64_t call, const std::string& node);
  void end_listening(std::uint64_t call, const refusal& why);
  void tell_revocations(const troupe::sdk::recipe_change& change);
  void cancel_revocation(std::uint64_t call);

  // lock_losses.cpp: how sessions hear that something was taken away.
  void await_loss(const troupe::sdk::recipe_call& call);
  void tell_loss(const lease_book::lost_token& gone, troupe::zxid at);
  void look_for_ends_later();
  void look_for_ends();
  void forget_ended(std::vector<troupe::session_id> sessions);

  void give_back(const release_ask& ask, bool permits, std::uint64_t call);

  mount_rules rules_;
  std::string token_key_;
  call_tracker tracker_;
  observers observers_;
  std::map<std::uint64_t, waiting_call> waiting_;
  std::map<std::uint64_t, observing_call> observing_;
  std::map<std::string, troupe::sdk::timer> look_again_;  ///< by election
  revocations revocations_;
  losses losses_;
  troupe::sdk::timer session_ends_;  ///< until somebody looks for them
  /// Limits of calls about holders that are to give up, or had to; null without one.
  std::map<std::uint64_t, troupe::sdk::timer> revoking_;
  /// Released in this moment, by who asks for that, path and token.
  std::set<std::tuple<troupe::session_id, std::string, troupe::zxid>> releasing_now_;
  std::uint64_t lead_ = 0;                               ///< counts the times that this server led
  std::map<std::uint64_t, troupe::sdk::timer> retries_;  ///< by ticket
  std::map<std::string, troupe::sdk::timer> pauses_;     ///< by lock
  troupe::sdk::timer plain_waits_;                       ///< until somebody looks for them
  std::shared_ptr<troupe::sdk::idle_sweeper> sweeper_;   ///< Null with `keep_idle: 0s`.
  troupe::sdk::timer sweep_;
  const troupe::sdk::counter granted_, refused_, deadlocks_, orphans_;
  const troupe::sdk::gauge waits_;
};

/// Whether the same decision may come to pass a little later, after `retry_delay`.
bool passes(troupe::error_code error) noexcept;
inline constexpr troupe::nanoseconds retry_delay = std::chrono::milliseconds{20};
/// A wait without end is one that nobody lives to see.
inline constexpr std::int64_t longest_wait_ms = std::int64_t{365} * 24 * 3600 * 1000;

/// As a call of the recipe that did not come to pass.
refusal refusal_of(troupe::error_code error, const std::string& why);

}  // namespace locks
