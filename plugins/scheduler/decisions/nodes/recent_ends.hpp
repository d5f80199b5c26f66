/// The leader's count of the runs that have ended in the last minute.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "core/cron/schedule.hpp"

namespace scheduler {

struct end_counts {
  std::uint32_t succeeded = 0, failed = 0;
  bool operator==(const end_counts&) const = default;
};

/// The counts are only displayed, so they are not stored, and a decision that runs again may count
/// a run twice. For decisions, which run on one thread. All times are elapsed time.
class recent_ends {
public:
  void add(const std::string& job, bool has_failed, instant now) {
    const auto period = now / period_ms;
    if (std::exchange(last_period_, period) != period) forget_quiet_jobs(now);
    auto& slot = jobs_[job].at(static_cast<std::uint64_t>(period) % periods);
    if (slot.period != period) slot = {period, {}};
    ++(has_failed ? slot.counts.failed : slot.counts.succeeded);
  }

  /// Covers the last 50 to 60 seconds.
  [[nodiscard]] end_counts of(const std::string& job, instant now) const {
    end_counts sum;
    const auto found = jobs_.find(job);
    if (found == jobs_.end()) return sum;
    for (const auto& slot : found->second) {
      if (static_cast<std::uint64_t>(now / period_ms - slot.period) >= periods) continue;
      sum.succeeded += slot.counts.succeeded;
      sum.failed += slot.counts.failed;
    }
    return sum;
  }

  void forget(const std::string& job) { jobs_.erase(job); }
  [[nodiscard]] std::size_t size() const noexcept { return jobs_.size(); }

private:
  static constexpr duration period_ms = 10'000;
  static constexpr std::size_t periods = 6;

  struct period_counts {
    std::int64_t period = 0;
    end_counts counts;
  };

  /// `forget` misses the jobs that were deleted while another member was the leader.
  void forget_quiet_jobs(instant now) {
    std::erase_if(jobs_, [&](const auto& entry) { return of(entry.first, now) == end_counts{}; });
  }

  std::map<std::string, std::array<period_counts, periods>> jobs_;
  std::int64_t last_period_ = 0;  ///< Of the last `add`.
};

}  // namespace scheduler
