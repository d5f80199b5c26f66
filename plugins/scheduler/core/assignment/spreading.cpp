#include "core/assignment/spreading.hpp"

#include <map>
#include <utility>

namespace scheduler {

std::map<std::string_view, std::int64_t> count_by_zone(const std::vector<open_worker>& workers,
                                                       const std::string& over,
                                                       const std::string& group) {
  std::map<std::string_view, std::int64_t> counts;
  for (const auto& worker : workers)
    if (const auto found = worker.spread.find(group); found != worker.spread.end()) {
      counts[zone_of(worker, over)] += found->second;
    }
  return counts;
}

std::string_view zone_of(const open_worker& worker, const std::string& over) {
  const auto prefix = over + "-";
  const auto label = worker.labels.lower_bound(prefix);
  if (label == worker.labels.end() || !label->starts_with(prefix)) return {};
  return std::string_view{*label}.substr(prefix.size());
}

std::string spread_group(const std::string& job, const demand& needs) {
  return job + "." + needs.spread;
}

assignment spread_out(const std::vector<open_task>& tasks, const std::vector<std::string>& groups,
                      const std::vector<open_worker>& workers) {
  assignment given(tasks.size());
  auto now = workers;
  for (std::size_t task = 0; task < tasks.size(); ++task) {
    const auto& over = tasks[task].needs->spread;
    auto counts = count_by_zone(now, over, groups[task]);
    std::pair<std::int64_t, std::int64_t> least{};
    for (std::size_t i = 0; i < now.size(); ++i) {
      if (obstacle_to(tasks[task], now[i]) != obstacle::none) continue;
      const std::pair score{counts[zone_of(now[i], over)], now[i].load};
      if (given[task] && score >= least) continue;
      given[task] = i;
      least = score;
    }
    if (!given[task]) continue;
    put(tasks[task], now[*given[task]]);
    ++now[*given[task]].spread[groups[task]];
  }
  return given;
}

}  // namespace scheduler
