#include "core/assignment/start_order.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <tuple>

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

std::set<std::string_view> leading_kinds(std::vector<ranked_head> heads, std::size_t count) {
  const auto is_more_important = [](const ranked_head& a, const ranked_head& b) {
    return std::tie(b.matters, a.since, b.priority, a.kind) <
           std::tie(a.matters, b.since, a.priority, b.kind);
  };
  const auto is_more_urgent = [&](const ranked_head& a, const ranked_head& b) {
    return a.priority != b.priority ? a.priority > b.priority : is_more_important(a, b);
  };
  std::set<std::string_view> kinds;
  std::map<std::int32_t, std::size_t> starts;  // The most that each priority may get.
  const auto add_first = [&](const auto& is_before) {
    const auto end = heads.begin() + static_cast<std::ptrdiff_t>(std::min(count, heads.size()));
    std::partial_sort(heads.begin(), end, heads.end(), is_before);
    for (auto head = heads.begin(); head != end; ++head) {
      kinds.insert(head->kind);
      starts[head->priority] = count;
    }
  };
  add_first(is_more_important);
  add_first(is_more_urgent);
  std::ranges::sort(heads, {},
                    [](const ranked_head& head) { return std::tie(head.waits, head.kind); });
  for (const auto& head : heads) {
    auto& left = starts[head.priority];
    if (left == 0) continue;
    --left;
    kinds.insert(head.kind);
  }
  return kinds;
}

}  // namespace scheduler
