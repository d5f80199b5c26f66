/// Reports what the leader has removed to make room.
#pragma once

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/log_budget.hpp>

#include "actors/tree/core/deciding/removal_history.hpp"

namespace troupe::tree {

/// Collects the removals of several seconds in one log line for each limit.
class room_monitor {
public:
  void log(removal_history& removals, monotonic_time now);

private:
  sdk::log_budget lines_{1, std::chrono::seconds{10}};
};

/// Adds the findings `quota_idle_data_removed` and `quota_watched_object_removed`.
void add_room_findings(const removal_history& removals, wall_time elapsed,
                       std::vector<std::pair<std::string, std::string>>& facts);

}  // namespace troupe::tree
