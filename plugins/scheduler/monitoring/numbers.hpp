/// What the scheduler counts and measures.
#pragma once

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/metrics.hpp>

#include "decisions/work.hpp"

namespace scheduler {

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
      dropped_, missed_, missed_fire_times_, dropped_log_bytes_, unannounced_;
  const troupe::sdk::counter runs_succeeded_, runs_failed_, runs_cancelled_, runs_overdue_;
  const troupe::sdk::histogram lateness_, waited_;
  const troupe::sdk::gauge classes_, stuck_, slots_, free_slots_, idle_, busy_, full_;
};

}  // namespace scheduler
