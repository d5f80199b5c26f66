#include "core/assignment/start_order.hpp"

#include <algorithm>
#include <functional>
#include <numeric>

namespace scheduler {

std::vector<planned_start> start_order(std::span<const std::int32_t> priorities,
                                       bool follows_overtaking) {
  std::vector<std::size_t> by_priority(priorities.size());
  std::iota(by_priority.begin(), by_priority.end(), std::size_t{0});
  std::ranges::stable_sort(by_priority, std::greater{},
                           [&](std::size_t task) { return priorities[task]; });
  std::vector<bool> is_planned(priorities.size());
  std::vector<planned_start> order;
  order.reserve(priorities.size());
  std::size_t most_important = 0;
  auto most_urgent = by_priority.begin();
  while (order.size() < priorities.size()) {
    while (is_planned[most_important])
      ++most_important;
    while (is_planned[*most_urgent])
      ++most_urgent;
    const bool overtakes = most_important != *most_urgent && !follows_overtaking;
    order.push_back(overtakes ? planned_start{most_important, *most_urgent}
                              : planned_start{*most_urgent});
    is_planned[order.back().task] = true;
    follows_overtaking = overtakes;
  }
  return order;
}

}  // namespace scheduler
