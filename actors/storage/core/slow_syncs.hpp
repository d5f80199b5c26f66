/// Remembers the slow syncs of the last minute.
#pragma once

#include <chrono>
#include <deque>
#include <optional>

#include <troupe/base/time.hpp>

namespace troupe::storage {

class slow_syncs {
public:
  static constexpr std::chrono::minutes window{1};

  void add(monotonic_time ended, nanoseconds took) {
    while (!syncs_.empty() && syncs_.back().took <= took)
      syncs_.pop_back();
    while (!syncs_.empty() && ended - syncs_.front().ended >= window)
      syncs_.pop_front();
    syncs_.push_back({ended, took});
  }

  [[nodiscard]] std::optional<nanoseconds> longest(monotonic_time now) const {
    for (const auto& sync : syncs_) {
      if (now - sync.ended < window) return sync.took;
    }
    return {};
  }

private:
  struct timed_sync {
    monotonic_time ended;
    nanoseconds took;
  };

  std::deque<timed_sync> syncs_;  ///< Each is newer and shorter than the one before it.
};

}  // namespace troupe::storage
