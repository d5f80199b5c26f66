/// The order in which waiting tasks get scarce slots.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

namespace scheduler {

struct planned_start {
  std::size_t task = 0;
  /// Set if the task is ahead only through waiting: the most urgent task that it overtakes.
  std::optional<std::size_t> overtakes = {};
  std::int64_t matters = 0;  ///< Set by `order_of_starts`. No later start matters more.
};

/// Keeps the order of importance, but the task with the highest priority follows each task that
/// overtakes it. So old tasks cannot starve, and get at most every second start.
/// @param priorities of the tasks, in the order of their importance
/// @param follows_overtaking whether the previous start has overtaken a task
std::vector<planned_start> start_order(std::span<const std::int32_t> priorities,
                                       bool follows_overtaking);

/// Orders the work of one priority: the smallest starts first.
struct wait_rank {
  std::int64_t since = 0;   ///< When a task became READY, or when a backlog's lane last had a turn.
  std::uint32_t round = 0;  ///< 0 for a READY task, and N for the Nth run of a lane.
  std::uint64_t sequence = 0;  ///< The order of the events within one millisecond.
  auto operator<=>(const wait_rank&) const = default;
};

/// A waiting task or run; for `leading_kinds`, the first of one priority in one class.
struct ranked_head {
  std::string_view kind;  ///< The name of the class, which breaks ties.
  std::int64_t matters = 0, since = 0;
  std::int32_t priority = 0;
  wait_rank waits = {};
};

/// Orders all of `work`. Ageing and `start_order` give each start its priority, and `waits` selects
/// the work of that priority. The order in `work` breaks the remaining ties.
std::vector<planned_start> order_of_starts(std::span<const ranked_head> work,
                                           bool follows_overtaking);

/// Returns the classes that decide the first `count` of those starts.
std::set<std::string_view> leading_kinds(std::vector<ranked_head> heads, std::size_t count);

}  // namespace scheduler
