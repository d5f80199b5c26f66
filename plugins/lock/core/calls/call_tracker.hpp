/// The leader's open calls for the locks and permits of one mount. It has no I/O and no clock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/calls/call_table.hpp"
#include "core/calls/grant_ledger.hpp"
#include "core/calls/turn_monitor.hpp"
#include "core/wait_graph.hpp"

namespace locks {

/// Moves each `lock_call` through its states, and submits the decisions that they need. The znodes
/// are the durable state: at a new leader, a retry finds its claims by party and request id.
///
/// Two rules keep a grant until its release or its session's end:
///
/// 1. A claim is removed only if no lease and no other open call uses it.
/// 2. The tracker chooses the claims to remove only while the party has no decision about those
///    locks in flight. A later decision of the party sees the removal, because the leader runs
///    decisions in order. A throttled removal is therefore chosen again, and never resubmitted.
///
/// The caller must deliver changes and outcomes in the order of the history.
class call_tracker {
public:
  /// Its result must come back through `decided`, `failed` or `retry`.
  struct decision {
    std::uint64_t ticket = 0;
    call_decision ask;
  };
  using outcome = call_result;
  struct answer {
    call_number call = 0;  ///< The number of the attempt.
    outcome result;
    std::uint64_t lease = 0;  ///< Zero unless the result is a grant.
  };
  /// Requests a call of `wake` after `length`.
  struct pause {
    std::string path;
    troupe::milliseconds length{0};
  };
  struct effects {
    std::vector<decision> decisions;
    std::vector<answer> answers;
    std::vector<pause> pauses;
  };
  /// For tests of the checkers.
  enum class planted_bug : std::uint8_t {
    none,
    separate_attempts,  ///< A retry is a call of its own, and removals overlook its grant.
  };

  explicit call_tracker(mount_rules rules, std::uint64_t first_lease = 0,
                        planted_bug bug = planted_bug::none);
  /// Only the limits may differ from the present rules.
  void use(mount_rules rules) { rules_ = std::move(rules); }

  /// A new attempt, which gets one answer unless it is forgotten.
  void acquire(call_number attempt, call_request request);
  void time_out(call_number attempt);
  /// Removes the call's claims, unless another attempt is open or may have received the grant.
  void cancel(call_number attempt);
  /// The attempt cannot be answered. The claims stay for a retry.
  void forget(call_number attempt);
  void drop_lease(std::uint64_t number, const grant_ledger::drop_guard& guard = nullptr);
  std::uint64_t empty_lease() noexcept { return grants_.empty_lease(); }

  /// A znode at or below the mount has changed. Returns the token that has lost its leases, if any.
  std::optional<lease_book::lost_token> changed(const std::string& path, bool deleted,
                                                troupe::zxid at);
  /// The decision saw the history up to `as_of`.
  void decided(std::uint64_t number, decision_outcome result, troupe::zxid as_of);
  void failed(std::uint64_t number, refusal error) { decided(number, std::move(error), {}); }
  /// The decision was throttled, and a delay has passed.
  void retry(std::uint64_t number);
  void wake(const std::string& path);

  /// Announces a decision that the tracker has not submitted, but that will report this lock's
  /// holders through `learned`, or fail with `not_learned`.
  void expect(const std::string& path) { turns_.expect(path); }
  void learned(const lock_state& state, troupe::zxid as_of);
  void not_learned(const std::string& path);
  /// A transfer has replaced a waiter's claim with one that holds. Must precede `learned`.
  void moved(const std::string& replaced, const taken& given);

  /// Whether a deadlock may involve ZooKeeper clients, whose waits the caller must then poll.
  [[nodiscard]] bool needs_plain_waits() const noexcept { return graph_.needs_plain_waits(); }
  void plain_waits(const std::vector<plain_line>& lines);

  effects take_effects();

  [[nodiscard]] std::size_t waiting() const noexcept { return calls_.all().size(); }
  [[nodiscard]] const call_table& calls() const noexcept { return calls_; }
  [[nodiscard]] const turn_monitor& turns() const noexcept { return turns_; }
  [[nodiscard]] const grant_ledger& grants() const noexcept { return grants_; }

private:
  struct ticket {
    call_id call = 0;                ///< Zero for a look or a release.
    std::vector<std::string> paths;  ///< The locks whose holders the outcome reports.
    std::optional<grant_ledger::pending_release> releases = {};
  };

  void answer_all(const std::vector<lock_call::attempt>& attempts, const refusal& error);

  void advance(call_id id, std::optional<call_event> event = {});
  void enter_state(call_id id, lock_call& call);
  void submit_claim(call_id id, const lock_call& call);
  std::optional<call_event> start_removal(call_id id, lock_call& call);
  void start_release(grant_ledger::pending_release pending);
  bool hand_over(const std::string& node, call_id from);
  void submit(ticket about, call_decision request);
  std::optional<ticket> take_ticket(std::uint64_t number);

  void claim_decided(call_id id, decision_outcome result, bool is_first);
  void removal_decided(call_id id, decision_outcome result, troupe::zxid as_of);
  void look_decided(const std::string& path, decision_outcome result, troupe::zxid as_of);

  void observe(const lock_state& state, troupe::zxid as_of);
  void give_turn(const std::string& node, const taken& lock);
  void lose(const std::string& node);
  void catch_up(const std::string& path, troupe::zxid as_of);
  void look(const std::string& path);
  void submit_look(const std::string& path);
  [[nodiscard]] call_id first_for_permits(const std::string& path) const;
  void break_deadlock(const std::string& path, call_id newcomer = 0);

  void index_claims(call_id id, const lock_call& call);
  void unindex_claims(call_id id, const lock_call& call);
  [[nodiscard]] bool answers_are_final() const;
  [[nodiscard]] bool indexes_match_calls() const;

  mount_rules rules_;
  planted_bug bug_;
  effects effects_;
  call_table calls_;
  std::set<call_id> blocked_;  ///< Calls whose removal waits because of rule 2.
  std::map<std::uint64_t, ticket> tickets_;
  std::uint64_t last_ticket_ = 0;
  turn_monitor turns_;
  grant_ledger grants_;
  wait_graph graph_;
  step_budget steps_;  ///< For all deadlock searches between two calls of `take_effects`.
};

}  // namespace locks
