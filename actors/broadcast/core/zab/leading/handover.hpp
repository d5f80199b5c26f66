/// Passes the leadership to another server without an election.
#pragma once

#include <optional>
#include <string>

#include "actors/broadcast/core/zab/leading/learner_table.hpp"
#include "actors/broadcast/core/zab/leading/term.hpp"

namespace troupe::broadcast::zab {

/// Owns a request to hand over. It decides when the leader leaves, and which successor it names.
class handover {
public:
  handover(const common& shared, const leader_term& term, const learner_table& learners);

  /// `heir`, unless it is zero, is the only possible successor.
  void start(const std::string& reason, server_id heir);
  [[nodiscard]] bool is_active() const noexcept { return !reason_.empty(); }
  [[nodiscard]] const std::string& reason() const noexcept { return reason_; }
  /// A leader that stops, or whose disk fails, names no heir.
  [[nodiscard]] bool leader_stays() const noexcept { return heir_ != server_id{}; }
  /// Returns nothing while the leader must wait. Otherwise it returns a learner that has the whole
  /// history, or zero. `drained`: all proposals are committed and delivered.
  [[nodiscard]] std::optional<server_id> successor(bool drained) const;

private:
  const common& shared_;
  const leader_term& term_;
  const learner_table& learners_;
  std::string reason_;
  server_id heir_;
  monotonic_time started_at_;
};

}  // namespace troupe::broadcast::zab
