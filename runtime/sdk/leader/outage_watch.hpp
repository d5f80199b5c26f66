/// Notices when a leader's recipe cannot take heartbeats.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include <troupe/roles/broadcast.hpp>
#include <troupe/sdk/outages.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/sdk/leader/pending_decisions.hpp"

namespace troupe::sdk::leader {

/// Ticks from `start` to `stop`, so a recipe without leases has no timer. A tick shows progress
/// unless the oldest decision is that of the previous tick. A gap in the progress is a pause.
class outage_watch {
public:
  outage_watch(sdk::clock& clock, sdk::timers& timers, const pending_decisions& decisions)
      : clock_(clock), timers_(timers), decisions_(decisions) {}

  /// Begins a log unless one is open, and returns its reader.
  [[nodiscard]] outage_reader start();
  /// The term ends. Its readers report an endless outage.
  void stop();
  void on(const role::broadcast::serving_changed& message);

private:
  class term_log;

  void tick_later();

  sdk::clock& clock_;
  sdk::timers& timers_;
  const pending_decisions& decisions_;
  role::broadcast::serving_changed serving_;
  std::shared_ptr<term_log> log_;  ///< Set exactly while `tick_` runs.
  timer tick_;
  std::optional<std::uint64_t> oldest_decision_;  ///< As of the previous tick.
};

}  // namespace troupe::sdk::leader
