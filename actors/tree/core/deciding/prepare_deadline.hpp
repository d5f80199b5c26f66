/// Keeps one slow write from deposing leader after leader.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>
#include <functional>
#include <utility>

#include <troupe/base/time.hpp>
#include <troupe/base/txn.hpp>

namespace troupe::tree {

/// A leader sends no pings while it prepares, and a member forwards its unanswered writes to each
/// new leader. A multi is therefore aborted when its batch has used up the time. A single step
/// cannot be interrupted, so a write that overran is remembered and refused when it comes again.
class prepare_deadline {
public:
  /// `limit` applies to each batch. Zero: no limit, and `now` is never called.
  void set(nanoseconds limit, std::function<monotonic_time()> now) {
    limit_ = limit;
    now_ = std::move(now);
  }

  void begin_batch() {
    if (limited()) batch_began_ = request_began_ = now_();
  }
  [[nodiscard]] bool expired() const { return limited() && now_() - batch_began_ > limit_; }
  /// Call after each request of the batch.
  void finished(const origin& request) {
    if (!limited()) return;
    const auto now = now_();
    if (now - std::exchange(request_began_, now) <= limit_ || request == origin{}) return;
    if (overran_.size() == max_remembered) overran_.pop_front();
    overran_.push_back(request);
  }
  [[nodiscard]] bool overran_before(const origin& request) const {
    return !overran_.empty() &&
           std::find(overran_.begin(), overran_.end(), request) != overran_.end();
  }

private:
  static constexpr std::size_t max_remembered = 16;

  [[nodiscard]] bool limited() const noexcept { return limit_ > nanoseconds{0}; }

  nanoseconds limit_{0};
  std::function<monotonic_time()> now_;
  monotonic_time batch_began_, request_began_;
  std::deque<origin> overran_;  ///< Oldest first. Outlives a term as leader.
};

}  // namespace troupe::tree
