/// How long an operator's drain keeps tasks from a worker.
#pragma once

#include <algorithm>
#include <limits>

#include "core/cron/schedule.hpp"

namespace scheduler {

/// A drain has no end while its worker is online, and lasts for a week after the worker has gone.
/// All times are elapsed time.
struct worker_drain {
  static constexpr instant forever = std::numeric_limits<instant>::max();
  static constexpr duration max_absence = duration{7} * 24 * 60 * 60 * 1'000;

  instant until = 0;  ///< 0 without a drain.

  [[nodiscard]] bool holds(instant now) const noexcept { return until > now; }
  void on_departure(instant now) noexcept { until = std::min(until, now + max_absence); }
  void on_arrival(instant now) noexcept { until = holds(now) ? forever : 0; }
  bool operator==(const worker_drain&) const = default;
};

}  // namespace scheduler
