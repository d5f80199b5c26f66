#include "actors/tree/policy_publisher.hpp"

#include <algorithm>
#include <string>

#include <troupe/sdk/log.hpp>

namespace troupe::tree {

std::shared_ptr<const access_policy> policy_publisher::publish() {
  const auto mode = access_.mode();
  if (mode != (published_ ? published_->mode() : access_mode::off))
    sdk::log::info("access_mode_changed", {{"mode", std::string{to_string(mode)}}});
  published_at_ = time_.now(clock_);
  access_.set_time(published_at_);
  published_ = access_.share();
  next_expiry_ = published_->next_expiry();
  schedule_expiry();
  return published_;
}

void policy_publisher::expire_tokens() {
  const auto now = time_.now(clock_);
  if (next_expiry_ && *next_expiry_ <= now) {
    access_.set_time(now);
  } else {
    schedule_expiry();
  }
}

bool policy_publisher::revive_tokens() {
  const auto now = time_.now(clock_);
  if (now + std::chrono::seconds{1} >= published_at_) return false;
  access_.set_time(now);
  return true;
}

/// Timers do not follow a step of the calendar time, so no wait is long.
void policy_publisher::schedule_expiry() {
  constexpr milliseconds max_wait{1000};
  timer_.reset();
  if (!next_expiry_) return;
  const auto now = time_.now(clock_);
  const auto wait = std::min(*next_expiry_, now + max_wait) - now;
  timer_ = timers_.after(std::max(wait, milliseconds{0}), wake_);
}

void policy_publisher::log_findings() {
  for (const auto& [caller, permission, path] : access_.take_missing_grants()) {
    if (const auto left_out = findings_budget_.take(clock_.now())) {
      sdk::log::warning("access_would_be_denied",
                        {{"caller", caller},
                         {"permission", permission},
                         {"path", path},
                         {"not_told", *left_out},
                         {"do", "add the grant before you enforce access control"}});
    }
  }
}

}  // namespace troupe::tree
