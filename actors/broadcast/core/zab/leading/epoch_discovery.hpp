/// Takes a leader from its election to its establishment.
#pragma once

#include "actors/broadcast/core/zab/leading/ping_rounds.hpp"

namespace troupe::broadcast::zab {

/// Owns the `leader_term` and the learners' promises. It chooses an unused epoch, finds a quorum
/// that ignores all earlier ones, and decides when a quorum has accepted the leader.
class epoch_discovery {
public:
  epoch_discovery(const common& shared, leader_term& term, learner_table& learners,
                  ping_rounds& pings);

  [[nodiscard]] step_down begin();
  [[nodiscard]] step_down joined(const learner& from);
  /// Proposes an epoch if a quorum has joined.
  [[nodiscard]] step_down choose_epoch();
  /// Returns the reason to step down when no quorum has joined in time.
  [[nodiscard]] std::string time_out();

  [[nodiscard]] bool expects(const learner& from, const epoch_promised& report) const noexcept;
  /// Requires `expects`.
  [[nodiscard]] step_down promised(learner& from, epoch_promised report);
  [[nodiscard]] step_down claim_if_promised();
  /// Returns whether the leader has become established.
  [[nodiscard]] bool establish_if_accepted();
  /// Enters the phase that follows the write.
  [[nodiscard]] step_down epochs_written();

  /// After a step down: the voter that has the longest history or must found the ensemble, or zero.
  [[nodiscard]] server_id outdone_by() const noexcept { return outdone_by_; }

private:
  [[nodiscard]] bool may_found() const noexcept;
  [[nodiscard]] bool counts_for_founder(const learner& subject) const noexcept;
  [[nodiscard]] bool has_backed_founder(const learner& subject) const noexcept;
  [[nodiscard]] bool is_first_start() const;
  void request_promise(const learner& from) const;
  [[nodiscard]] bool outranks_leader(const learner& subject, const epoch_promised& report) const;
  [[nodiscard]] server_id best_candidate() const;
  [[nodiscard]] server_id founder() const;
  [[nodiscard]] bool promise_counts(const learner& subject) const noexcept;
  [[nodiscard]] bool quorum_remembers_promises() const;
  void store(leader_phase next, const epochs& record);

  const common& shared_;
  leader_term& term_;
  learner_table& learners_;
  ping_rounds& pings_;
  server_id outdone_by_;
  bool has_met_all_voters_ = false;
};

}  // namespace troupe::broadcast::zab
