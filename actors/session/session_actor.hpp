/// The volatile side of sessions.
#pragma once

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <optional>
#include <string>
#include <vector>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/session/core/deadlines.hpp"
#include "actors/session/core/hearsay.hpp"
#include "actors/session/core/id_generator.hpp"

namespace troupe::session {

/// Gives ids to new sessions, keeps deadlines, and asks for the end of those that expire. Which
/// sessions exist it learns only from the tree, so it is never ahead of what is committed. Whether
/// one still lives, only the leader knows: it may be about to expire. So the others ask it before a
/// client goes on with a session (session_moves.cpp).
///
/// Deadlines count `clock::uptime`, because they are compared with the broadcast's times.
class session_actor final : public sdk::pinned_actor {
public:
  session_actor(caf::actor_config& config, sdk::reactor_unit& home,
                sdk::component_context& context);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "session.replicated"; }

private:
  void start();
  void serving_changed(const role::broadcast::serving_changed& message);
  void sessions_changed(const role::tree::session_changes& message);

  void open(const role::session::open& message);
  void touch(const role::session::touch& message);
  void inspect(const role::session::inspect& message);
  void report_status(std::uint64_t token);

  // session_moves.cpp
  void resume(const role::session::resume& message);
  void expire_after_restore(const role::session::resume& message, zxid lost);
  [[nodiscard]] bool can_renew_in_place(const role::session::resume& message) const;
  void renew_in_place(role::session::resume message);
  void abandon_renewals();
  void resume_here(const role::session::resume& message);
  /// Returns the session's record, or null if this server cannot have checked the password.
  [[nodiscard]] const session_record* find_verified(session_id session) const;
  void verify(const role::session::resume& message);
  void send_notice(const role::session::resume& message);
  void confirm(const role::session::resume& message);
  void withdraw(const role::session::withdraw& message);
  void accept(const role::session::resume& message, milliseconds timeout, session_owner former);
  void refuse(const role::session::resume& message);
  void ask_leader(const std::map<std::uint64_t, role::session::resume>& all);
  void go_on_with_resumes();
  void resume_again();
  void claims_asked(const role::broadcast::claims_asked& message);
  /// Nothing if the answer has to wait for the history.
  [[nodiscard]] std::optional<claim_answer> judge(server_id from, const session_claim& claim);
  void claims_answered(const role::broadcast::claims_answered& message);
  void sessions_moved(const role::broadcast::sessions_moved& message);
  [[nodiscard]] bool waits_for_history(server_id from, const session_claim& claim);
  void judge_again(session_id session);
  void hand_over(session_id session, server_id former, server_id to);
  void tell_lanes(session_id session, session_owner former, std::uint32_t but = 0);
  /// Whether this server knows which sessions live.
  [[nodiscard]] bool decides() const noexcept { return leading_ || !ensemble_; }
  /// ZooKeeper's passwords need no key.
  [[nodiscard]] bool knows_passwords() const noexcept { return is_trial_ || !secret_.empty(); }

  void tell_leader_later();
  void tell_leader();
  void tell_new_leader();
  void repeat_unconfirmed();

  // session_expiry.cpp
  void schedule();
  void expire_due();
  void held_up(nanoseconds late);
  void ask_who_is_heard();
  void listen(const role::broadcast::inspection& around);
  void expire_unheard(const role::broadcast::inspection& around);
  void close_all(const std::vector<session_id>& expired);

  [[nodiscard]] milliseconds negotiate(milliseconds wanted) const;

  const role::broadcast::actor broadcast_;
  const role::tree::actor tree_;
  sdk::clock& clock_;
  sdk::timers& timers_;
  const server_id server_;
  const nanoseconds tick_;
  const milliseconds shortest_;
  milliseconds longest_;
  /// For so long a member that is cut off may go on answering its clients.
  nanoseconds unnoticed_{0};
  std::shared_ptr<const std::atomic<monotonic_time>> valid_until_;  ///< As in `serving_changed`.
  monotonic_time serves_since_;
  /// A leader may lack the heartbeats that this server has received since this time.
  std::optional<monotonic_time> unconfirmed_since_;

  id_generator ids_;
  deadlines deadlines_;
  hearsay hearsay_;
  std::string secret_;
  std::set<session_id> imported_;  ///< The sessions that ZooKeeper opened.
  std::vector<restore_info> restores_;
  bool serving_ = false;
  bool leading_ = false;
  bool ensemble_ = false;  ///< there are other servers
  bool is_trial_ = false;  ///< This server follows a ZooKeeper ensemble.
  bool writable_ = false;  ///< false while there is no space for the log
  /// Resumes that wait for the leader's word, for a leader, or for the key of passwords, by the
  /// token of the claim. Bounded by the connections of the gateways.
  std::map<std::uint64_t, role::session::resume> waiting_;
  /// Counted from the clock: a leader may still answer what this server asked before a restart.
  std::uint64_t last_claim_ = static_cast<std::uint64_t>(clock_.now().since_start.count());
  /// Claims that came before this server knew that it leads.
  std::deque<role::broadcast::claims_asked> early_claims_;
  /// Claims, this server's too, that wait until the history has another timeout for their session,
  /// or its end.
  std::map<session_id, std::vector<role::broadcast::claims_asked>> held_claims_;
  std::map<std::uint32_t, role::session::lane> lanes_;
  sdk::timer timer_;
  monotonic_time timer_due_;
  std::vector<session_id> heard_;  ///< that the leader does not know of yet
  sdk::timer heard_timer_;
  bool asking_ = false;   ///< expiry waits for the broadcast's word who is heard
  monotonic_time asked_;  ///< the tick for which
  sdk::log_budget expiry_lines_{
      100, std::chrono::milliseconds{100}};  ///< clients can vanish by the thousand
  std::uint64_t opened_ = 0, expired_ = 0, resumed_ = 0;
  const sdk::gauge open_now_;
  const sdk::counter opened_total_, resumed_total_;
  std::vector<sdk::counter> closed_;  ///< by cause
};

}  // namespace troupe::session
