/// Shows operators the memory of watches, and the clients whose watches are refused.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/ports.hpp>
#include <troupe/sdk/recent_refusals.hpp>

#include "actors/tree/core/reading/watch_budget.hpp"

namespace troupe::tree {

class watch_monitor {
public:
  /// `budget` and `clock` outlive the monitor.
  watch_monitor(const watch_budget& budget, const sdk::clock& clock, sdk::metrics& metrics);

  /// Call after reads have run. Counts and logs their refusals.
  void observe();
  /// Sets the gauges, and adds status facts.
  void report(std::vector<std::pair<std::string, std::string>>& facts) const;

private:
  const watch_budget& budget_;
  const sdk::clock& clock_;
  const sdk::gauge bytes_, max_bytes_;
  const sdk::counter refusals_;
  std::uint64_t observed_ = 0;  ///< The budget's refusals at the last `observe`.
  sdk::recent_refusals recent_;
  sdk::log_budget lines_{1, std::chrono::seconds{10}};
};

}  // namespace troupe::tree
