#include "core/assignment/start_order.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <ranges>
#include <tuple>
#include <utility>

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

std::vector<planned_start> order_of_starts(std::span<const ranked_head> work,
                                           bool follows_overtaking) {
  std::vector<std::size_t> by_importance(work.size());
  std::iota(by_importance.begin(), by_importance.end(), std::size_t{0});
  auto by_wait = by_importance;
  std::ranges::stable_sort(by_importance, {}, [&](std::size_t i) {
    return std::tuple{-work[i].matters, work[i].since, -work[i].priority};
  });
  std::ranges::stable_sort(
      by_wait, {}, [&](std::size_t i) { return std::pair{work[i].priority, work[i].waits}; });
  std::map<std::int32_t, std::size_t> next;  // For each priority, a position in `by_wait`.
  for (std::size_t i = 0; i < by_wait.size(); ++i)
    next.try_emplace(work[by_wait[i]].priority, i);
  std::vector<std::int32_t> priorities;
  std::vector<std::size_t> members;
  for (const auto i : by_importance) {
    priorities.push_back(work[i].priority);
    members.push_back(by_wait[next[work[i].priority]++]);
  }
  auto order = start_order(priorities, follows_overtaking);
  std::int64_t matters = 0;
  for (auto& start : std::views::reverse(order)) {
    // Placement goes by importance, so that must not contradict the order.
    start.matters = matters = std::max(matters, work[by_importance[start.task]].matters);
    start.task = members[start.task];
    if (start.overtakes) start.overtakes = members[*start.overtakes];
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
