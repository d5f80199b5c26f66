/// Tells a leader's decisions when workers could last not reach the scheduler.
#pragma once

#include "core/runs/job.hpp"

namespace scheduler {

/// After an outage, workers have this long to report, before a timer takes their tasks.
inline constexpr duration worker_return_time = 10'000;

/// The times are elapsed time. A new leader begins with the defaults.
struct uptime {
  /// An idle leader decides every five seconds. After a longer gap, it was paused or had no disk.
  static constexpr duration max_gap = 8'000;

  instant since = 0;
  instant last_decision = 0;

  [[nodiscard]] uptime with_decision_at(instant now) const noexcept {
    return {last_decision == 0 || now - last_decision > max_gap ? now : since, now};
  }
};

}  // namespace scheduler
