/// The order in which waiting tasks get scarce slots.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace scheduler {

struct planned_start {
  std::size_t task = 0;
  /// Set if the task is ahead only through waiting: the most urgent task that it overtakes.
  std::optional<std::size_t> overtakes = {};
};

/// Keeps the order of importance, but the task with the highest priority follows each task that
/// overtakes it. So old tasks cannot starve, and get at most every second start.
/// @param priorities of the tasks, in the order of their importance
/// @param follows_overtaking whether the previous start has overtaken a task
std::vector<planned_start> start_order(std::span<const std::int32_t> priorities,
                                       bool follows_overtaking);

}  // namespace scheduler
