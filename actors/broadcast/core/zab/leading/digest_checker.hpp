/// Compares the trees of a leader and its learners.
#pragma once

#include <cstdint>
#include <map>

#include "actors/broadcast/core/zab/leading/learner_table.hpp"
#include "actors/broadcast/core/zab/leading/term.hpp"

namespace troupe::broadcast::zab {

/// Owns the recent tree digests. Equal histories give equal trees, so a difference means faulty
/// memory, a faulty disk or a bug. A quorum decides which tree is right.
class digest_checker {
public:
  digest_checker(const common& shared, const leader_term& term, learner_table& learners);

  /// `server` is a learner or the leader itself. A learner that differs from a quorum is removed.
  [[nodiscard]] step_down record(server_id server, const tree_digest& report);
  void forget(server_id server);
  /// Whether the leader's tree differs from a quorum's.
  [[nodiscard]] bool distrusts_tree() const noexcept { return distrusts_tree_; }

private:
  using digests = std::map<server_id, std::uint64_t>;
  [[nodiscard]] step_down compare(zxid at);
  [[nodiscard]] bool quorum_has(const digests& reported, std::uint64_t digest) const;

  const common& shared_;
  const leader_term& term_;
  learner_table& learners_;
  std::map<zxid, digests> digests_;
  bool distrusts_tree_ = false;
};

}  // namespace troupe::broadcast::zab
