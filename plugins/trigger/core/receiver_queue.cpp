#include "core/receiver_queue.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace triggers {
namespace {

constexpr std::size_t max_receiver_calls = 100, max_sharing_rules = 30;
constexpr std::int64_t chat_interval_ms = 1'000, max_limit_pause_ms = 60'000;
constexpr std::int64_t free_refusals_ms = 3'600'000;
/// It exceeds a rule's longest backoff, so only a receiver without events stays unused that long.
constexpr std::int64_t limit_memory_ms = 600'000;

}  // namespace

void receiver_queue::add(const std::string& rule, bool can_share) {
  if (can_share_.insert_or_assign(rule, can_share).second) order_.push_back(rule);
}

std::vector<std::string>
receiver_queue::take(std::int64_t now_ms, const std::function<bool(const std::string&)>& is_idle) {
  TROUPE_CHECK(order_.size() == can_share_.size(), "a rule waits twice for its receiver");
  std::vector<std::string> taken;
  if (is_paused(now_ms) || in_flight_ >= (is_serial_ ? 1 : max_receiver_calls)) return taken;
  const bool may_share = now_ms >= next_shared_ms_;
  for (auto next = order_.begin(); next != order_.end() && taken.size() < max_sharing_rules;) {
    const bool shares = can_share_.at(*next);
    if (!(shares ? may_share : taken.empty()) || !is_idle(*next)) {
      ++next;
      continue;
    }
    taken.push_back(*next);
    can_share_.erase(*next);
    next = order_.erase(next);
    if (!shares) break;
    next_shared_ms_ = now_ms + chat_interval_ms;
  }
  if (!taken.empty()) ++in_flight_;
  return taken;
}

void receiver_queue::finish(bool is_delivered) {
  TROUPE_CHECK(in_flight_ > 0, "a request to a receiver ends twice");
  --in_flight_;
  if (is_delivered) limited_since_ms_.reset();
  if (order_.empty()) is_serial_ = false;
}

bool receiver_queue::finish_limited(std::int64_t now_ms, std::int64_t retry_after_ms) {
  finish(false);
  is_serial_ = true;
  if (now_ms > paused_until_ms_ + limit_memory_ms) limited_since_ms_.reset();
  const auto since_ms = limited_since_ms_.value_or(now_ms);
  limited_since_ms_ = since_ms;
  // A pause as long as the limit has lasted doubles with each refusal.
  const auto backoff_ms = std::clamp(now_ms - since_ms, chat_interval_ms, max_limit_pause_ms);
  paused_until_ms_ =
      std::max(paused_until_ms_, now_ms + (retry_after_ms > 0 ? retry_after_ms : backoff_ms));
  return now_ms - since_ms >= free_refusals_ms;
}

void receiver_queue::end_pause(std::int64_t now_ms) {
  paused_until_ms_ = std::min(paused_until_ms_, now_ms);
}

std::int64_t receiver_queue::pause_ms(std::int64_t now_ms) const {
  return order_.empty() ? 0 : std::max({paused_until_ms_, next_shared_ms_, now_ms}) - now_ms;
}

}  // namespace triggers
