#include "core/assignment/fallback.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/assignment/spreading.hpp"

namespace scheduler {
namespace {

/// The workers as they are with the tasks of an assignment.
class occupied_workers {
public:
  occupied_workers(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                   const assignment& given)
      : workers_(workers) {
    for (std::size_t task = 0; task < tasks.size(); ++task)
      if (const auto worker = given[task]) add(tasks[task], *worker);
    // A task without a place that still fits somewhere keeps that room for the next batch.
    for (std::size_t task = 0; task < tasks.size(); ++task) {
      if (given[task]) continue;
      const auto reserved = std::ranges::find_if(workers_, [&](const open_worker& worker) {
        return obstacle_to(tasks[task], worker) == obstacle::none;
      });
      if (reserved != workers_.end()) put(tasks[task], *reserved);
    }
  }

  /// Returns the task's new worker, or nothing if it stays on `from`.
  template <class Cost>
  std::optional<std::size_t> move(const open_task& task, std::size_t from, const Cost& cost) {
    auto others = others_by_zone(task, from);
    const auto zone = [&](std::size_t at) { return zone_of(workers_[at], task.needs->spread); };
    std::optional<std::size_t> best;
    for (std::size_t to = 0; to < workers_.size(); ++to) {
      if (is_fallback(task, workers_[to]) || obstacle_to(task, workers_[to]) != obstacle::none)
        continue;
      if (best && workers_[to].load >= workers_[*best].load) continue;
      if (cost(to) <= cost(from) && others[zone(to)] <= others[zone(from)]) best = to;
    }
    if (!best) return std::nullopt;
    take(task, workers_[from]);
    count(task, from, -1);
    add(task, *best);
    return best;
  }

private:
  void add(const open_task& task, std::size_t worker) {
    put(task, workers_[worker]);
    count(task, worker, 1);
  }

  void count(const open_task& task, std::size_t worker, std::int64_t change) {
    if (task.needs->spread.empty()) return;
    workers_[worker].spread[spread_group(std::string{task.job}, *task.needs)] += change;
  }

  /// Counts the other tasks of the task's spread group. It is empty for a task without `spread`.
  [[nodiscard]] std::map<std::string_view, std::int64_t> others_by_zone(const open_task& task,
                                                                        std::size_t own) const {
    const auto& over = task.needs->spread;
    if (over.empty()) return {};
    auto counts = count_by_zone(workers_, over, spread_group(std::string{task.job}, *task.needs));
    --counts[zone_of(workers_[own], over)];
    return counts;
  }

  std::vector<open_worker> workers_;
};

}  // namespace

void leave_fallbacks(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                     const cost_matrix& cost, assignment& given) {
  if (std::ranges::all_of(workers, is_general_handler)) return;
  std::optional<occupied_workers> occupied;
  // A move can free a slot for an earlier task. Each task moves at most once.
  for (bool has_moved = true; has_moved;) {
    has_moved = false;
    for (std::size_t task = 0; task < tasks.size(); ++task) {
      const auto from = given[task];
      if (!from || !is_fallback(tasks[task], workers[*from])) continue;
      if (!occupied) occupied.emplace(tasks, workers, given);
      const auto to =
          occupied->move(tasks[task], *from, [&](std::size_t at) { return cost(task, at); });
      if (!to) continue;
      given[task] = to;
      has_moved = true;
    }
  }
}

}  // namespace scheduler
