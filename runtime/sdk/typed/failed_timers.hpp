/// The timers whose handlers have failed under this leader, and when each is tried again.
#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/time.hpp>

namespace troupe::sdk::typed {

/// An entry ends with its timer, so the tree's limit bounds the table. The recipe's thread writes
/// it, and decisions read it on the tree's thread.
class failed_timers {
public:
  static constexpr nanoseconds first_delay = std::chrono::seconds{10};
  static constexpr nanoseconds max_delay = std::chrono::minutes{5};

  /// Returns the time of the next attempt, or nothing if the timer already waits for one.
  std::optional<monotonic_time> add(const std::string& id, monotonic_time now, nanoseconds limit) {
    const std::scoped_lock lock{mutex_};
    auto& timer = timers_[id];
    if (timer.retry_at) return std::nullopt;
    timer.delay = std::clamp(2 * timer.delay, first_delay, limit);
    timer.retry_at = now + timer.delay;
    return timer.retry_at;
  }
  void remove(std::string_view id) {
    const std::scoped_lock lock{mutex_};
    if (const auto found = timers_.find(id); found != timers_.end()) timers_.erase(found);
  }
  /// Ends the waits that last until `time` at most. Returns when the next one ends.
  std::optional<monotonic_time> release_until(monotonic_time time) {
    const std::scoped_lock lock{mutex_};
    std::optional<monotonic_time> next;
    for (auto& [id, timer] : timers_) {
      if (timer.retry_at && *timer.retry_at <= time) timer.retry_at.reset();
      if (timer.retry_at && (!next || *timer.retry_at < *next)) next = timer.retry_at;
    }
    return next;
  }

  [[nodiscard]] bool waits(std::string_view id) const {
    const std::scoped_lock lock{mutex_};
    const auto found = timers_.find(id);
    return found != timers_.end() && found->second.retry_at;
  }
  [[nodiscard]] std::size_t size() const {
    const std::scoped_lock lock{mutex_};
    return timers_.size();
  }

private:
  struct backoff {
    nanoseconds delay{0};
    std::optional<monotonic_time> retry_at = {};  ///< Unset while the timer may run.
  };

  mutable std::mutex mutex_;
  std::map<std::string, backoff, std::less<>> timers_;
};

}  // namespace troupe::sdk::typed
