#include "actors/broadcast/core/copy_freshness.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace troupe::broadcast {

void copy_freshness::joined(std::uint64_t conversation, monotonic_time now) {
  conversation_ = conversation;
  joined_at_ = now;
  waiting_.clear();  // The new leader may truncate the log.
}

void copy_freshness::pinged(std::uint64_t conversation, monotonic_time now,
                            std::optional<wall_time> leader_time, std::optional<zxid> last) {
  if (conversation != conversation_) return;
  TROUPE_CHECK(joined_at_ <= now, "a ping follows the join of its conversation");
  const auto sent = leader_time ? send_time(now, *leader_time) : now;
  if (!last) return;
  if (!waiting_.empty()) {
    auto& newest = waiting_.back();
    if (newest.last == *last) newest.sent = std::max(newest.sent, sent);
    if (sent - newest.sent < resolution || waiting_.size() == max_waiting) return;
  }
  waiting_.push_back({sent, *last});
}

/// Pings leave as far apart as their times say, so the fastest one dates all later ones. The limits
/// hold even if a new leader has another time: a ping is sent after the join and before it arrives.
monotonic_time copy_freshness::send_time(monotonic_time now, wall_time leader_time) {
  auto sent = now;
  if (previous_) {
    constexpr double max_gap_ms = 1e12;  // Keeps a peer's value from overflowing the sum.
    const auto gap_ms = std::clamp(static_cast<double>(leader_time.ms) -
                                       static_cast<double>(previous_->leader_time.ms),
                                   -max_gap_ms, max_gap_ms);
    const auto drift = (now - previous_->received) / drift_divisor;
    sent = std::clamp(previous_->sent + milliseconds{static_cast<std::int64_t>(gap_ms)} + drift,
                      joined_at_, now);
  }
  previous_ = reading{leader_time, sent, now};
  return sent;
}

void copy_freshness::advance(bool serves, zxid durable) {
  // A learner serves only when it has stored the history that its leader had at the join.
  if (serves && conversation_) raise(joined_at_);
  for (; !waiting_.empty() && waiting_.front().last <= durable; waiting_.pop_front())
    raise(waiting_.front().sent);
}

void copy_freshness::raise(monotonic_time time) {
  current_at_ = std::max(current_at_.value_or(time), time);
}

}  // namespace troupe::broadcast
