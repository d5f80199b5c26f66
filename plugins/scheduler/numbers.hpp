/// What the scheduler counts and measures.
#pragma once

#include <chrono>
#include <cstdint>

#include <troupe/base/time.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/metrics.hpp>

#include "decisions/work.hpp"

namespace scheduler {

/// Counts events until an hour passes without one.
class recent_count {
public:
  void add(std::uint64_t events, troupe::monotonic_time now) {
    if (events == 0) return;
    count_ = at(now) + events;
    last_ = now;
  }
  [[nodiscard]] std::uint64_t at(troupe::monotonic_time now) const {
    return now - last_ < std::chrono::hours{1} ? count_ : 0;
  }

private:
  std::uint64_t count_ = 0;
  troupe::monotonic_time last_;
};

/// The metrics of a mount. They count what this server has decided while it led.
class numbers {
public:
  explicit numbers(troupe::sdk::component_context& context);

  void count(const tally& seen) const;
  /// What the last look at all that waits and works has found.
  void show(const batch_reply& found) const;

  const troupe::sdk::counter given_out, reports;
  const troupe::sdk::gauge set_aside, oldest;

private:
  const troupe::sdk::counter succeeded_, retried_, dead_, lost_, moved_, preempted_, overdue_,
      dropped_, missed_, dropped_log_bytes_;
  const troupe::sdk::counter runs_succeeded_, runs_failed_, runs_cancelled_, runs_overdue_;
  const troupe::sdk::histogram lateness_, waited_;
  const troupe::sdk::gauge classes_, stuck_, slots_, free_slots_, idle_, busy_, full_;
};

}  // namespace scheduler
