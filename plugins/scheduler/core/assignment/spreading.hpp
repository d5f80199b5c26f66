/// Tasks that are spread over zones, so that whoever loses a zone loses a part of them only.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/assignment/assignment.hpp"

namespace scheduler {

/// The zone of a worker: "a" if it has the label zone-a, for `over` = "zone". Empty if it has none;
/// such workers are a zone together.
std::string_view zone_of(const open_worker& worker, const std::string& over);

/// What a task is counted with: all of its job that are spread over the same.
std::string spread_group(const std::string& job, const demand& needs);

/// Returns the number of the group's tasks in each zone.
std::map<std::string_view, std::int64_t> count_by_zone(const std::vector<open_worker>& workers,
                                                       const std::string& over,
                                                       const std::string& group);

/// One after the other, each task goes to a worker that it fits: in the zone that has the fewest of
/// its group, and there to the one with the least load.
/// @param groups of the tasks
assignment spread_out(const std::vector<open_task>& tasks, const std::vector<std::string>& groups,
                      const std::vector<open_worker>& workers);

}  // namespace scheduler
