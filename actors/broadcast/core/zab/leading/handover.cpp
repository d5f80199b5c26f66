#include "actors/broadcast/core/zab/leading/handover.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::broadcast::zab {

handover::handover(const common& shared, const leader_term& term, const learner_table& learners)
    : shared_(shared), term_(term), learners_(learners) {}

void handover::start(const std::string& reason, server_id heir) {
  reason_ = reason;
  heir_ = heir;
  started_at_ = shared_.now;
}

std::optional<server_id> handover::successor(bool drained) const {
  server_id best;
  for (const auto& each : learners_.all()) {
    const bool may_lead = heir_ == server_id{} ? each.votes : each.id == heir_;
    if (may_lead && each.accepted() && each.durable >= shared_.log.last()) best = each.id;
  }
  const bool awaits_successor =
      best == server_id{} && std::ranges::any_of(learners_.all(), &learner::votes);
  // A stopping component has 10 s, however long sync_limit is.
  const auto timeout = std::min<nanoseconds>(shared_.fixed.sync_limit / 2, std::chrono::seconds{5});
  const bool may_wait = term_.established() && shared_.now - started_at_ <= timeout;
  if (may_wait && (!drained || awaits_successor)) return std::nullopt;
  return best;
}

}  // namespace troupe::broadcast::zab
