/// A leader's proof of a quorum, and the shares of it that its learners get.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "actors/broadcast/core/zab/leading/learner_table.hpp"
#include "actors/broadcast/core/zab/leading/term.hpp"

namespace troupe::broadcast::zab {

/// A member answers clients only while it has a proof (invariant 12). Every proof ends within
/// `max_unnoticed` of two events: the establishment of any later leader, and the `heard_at` that
/// this leader records for the member. Sessions get that much extra time, so no client still trusts
/// a session that has expired.
///
/// Times count from the sending of a question. An answer may have been delayed for any time, so its
/// arrival says nothing about the present.
class quorum_proof {
public:
  quorum_proof(const common& shared, const leader_term& term, const learner_table& learners)
      : shared_(shared), term_(term), learners_(learners) {}

  /// The end of the leader's own proof. It never decreases.
  [[nodiscard]] monotonic_time until() const noexcept { return until_; }
  /// Extends the proof as far as the learners' `asked_at` allow. Returns whether it has grown.
  bool extend();

  void established() noexcept { established_at_ = shared_.now; }
  void joined(const learner& from);
  /// Returns the share for a ping that is sent now; nothing before the learner's first time stamp.
  [[nodiscard]] std::optional<proof_share> share_with(const learner& to);
  [[nodiscard]] std::vector<host_overview> hosts() const;

private:
  [[nodiscard]] host_overview& host(server_id server);

  const common& shared_;
  const leader_term& term_;
  const learner_table& learners_;
  monotonic_time until_;
  monotonic_time established_at_;  ///< No earlier leader's proof counts from a later time.
  std::map<server_id, host_overview> hosts_;  ///< An entry outlives its learner.
};

}  // namespace troupe::broadcast::zab
