#include "core/assignment/fallback.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/assignment/spreading.hpp"

namespace scheduler {
namespace {

/// The reasons against a worker for one task. Less is better.
struct drawback {
  bool is_fallback = false;
  std::size_t failure = 0;  ///< The number of the task's last failure there; 0 if it has none.
  auto operator<=>(const drawback&) const = default;
};

drawback drawback_of(const std::vector<std::string_view>& failed, const open_worker& worker) {
  const auto last = std::find(failed.rbegin(), failed.rend(), worker.id);
  return {is_general_handler(worker), static_cast<std::size_t>(failed.rend() - last)};
}

/// Changes an assignment, and keeps the workers as they are with its tasks.
class occupied_workers {
public:
  occupied_workers(const std::vector<open_task>& tasks, std::vector<open_worker> workers,
                   const cost_matrix& cost, const failed_workers& failed, assignment& given)
      : tasks_(tasks), cost_(cost), failed_(failed), given_(given), workers_(std::move(workers)) {
    for (std::size_t task = 0; task < tasks.size(); ++task)
      if (const auto worker = given[task]) add(task, *worker);
    // A task without a place that still fits somewhere keeps that room for the next batch.
    for (std::size_t task = 0; task < tasks.size(); ++task) {
      if (given[task]) continue;
      const auto reserved = std::ranges::find_if(workers_, [&](const open_worker& worker) {
        return obstacle_to(tasks[task], worker) == obstacle::none;
      });
      if (reserved != workers_.end()) put(tasks[task], *reserved);
    }
  }

  /// Returns false if no better worker has room.
  bool move(std::size_t task) {
    const auto from = remove(task);
    const auto rank = [&](std::size_t at) {
      return std::pair{drawback_at(task, at), workers_[at].load};
    };
    auto best = from;
    for (std::size_t to = 0; to < workers_.size(); ++to) {
      if (drawback_at(task, to) < drawback_at(task, from) && rank(to) < rank(best) &&
          may_move(task, from, to) && keeps_spread(task, from, to))
        best = to;
    }
    add(task, best);
    return best != from;
  }

  /// Trades places with the least important task that has a better worker, and loses nothing.
  bool trade(std::size_t task) {
    const auto from = given_[task].value();
    for (auto other = tasks_.size(); other-- > 0;) {
      const auto to = given_[other].value_or(from);
      if (drawback_at(task, to) >= drawback_at(task, from) ||
          drawback_at(other, from) > drawback_at(other, to))
        continue;
      remove(task);
      remove(other);
      const bool trades = may_move(task, from, to) && may_move(other, to, from) &&
                          (group_of(task) == group_of(other) ||
                           (keeps_spread(task, from, to) && keeps_spread(other, to, from)));
      add(task, trades ? to : from);
      add(other, trades ? from : to);
      if (trades) return true;
    }
    return false;
  }

private:
  [[nodiscard]] drawback drawback_at(std::size_t task, std::size_t worker) const {
    return drawback_of(failed_[task], workers_[worker]);
  }

  /// It is empty for a task without `spread`.
  [[nodiscard]] std::string group_of(std::size_t task) const {
    const auto& needs = *tasks_[task].needs;
    return needs.spread.empty() ? "" : spread_group(std::string{tasks_[task].job}, needs);
  }

  /// These two are for a task that has been removed from its worker.
  [[nodiscard]] bool may_move(std::size_t task, std::size_t from, std::size_t to) const {
    return obstacle_to(tasks_[task], workers_[to]) == obstacle::none &&
           cost_(task, to) <= cost_(task, from);
  }

  [[nodiscard]] bool keeps_spread(std::size_t task, std::size_t from, std::size_t to) const {
    const auto& over = tasks_[task].needs->spread;
    if (over.empty()) return true;
    auto others = count_by_zone(workers_, over, group_of(task));
    return others[zone_of(workers_[to], over)] <= others[zone_of(workers_[from], over)];
  }

  void add(std::size_t task, std::size_t worker) {
    given_[task] = worker;
    put(tasks_[task], workers_[worker]);
    count(task, worker, 1);
  }

  /// Returns the task's worker.
  std::size_t remove(std::size_t task) {
    const auto worker = given_[task].value();
    take(tasks_[task], workers_[worker]);
    count(task, worker, -1);
    return worker;
  }

  void count(std::size_t task, std::size_t worker, std::int64_t change) {
    if (const auto group = group_of(task); !group.empty()) workers_[worker].spread[group] += change;
  }

  const std::vector<open_task>& tasks_;
  const cost_matrix& cost_;
  const failed_workers& failed_;
  assignment& given_;
  std::vector<open_worker> workers_;
};

}  // namespace

void leave_worse_workers(const std::vector<open_task>& tasks,
                         const std::vector<open_worker>& workers, const cost_matrix& cost,
                         const failed_workers& failed, assignment& given) {
  const bool has_only_fallbacks = std::ranges::all_of(workers, is_general_handler);
  std::optional<occupied_workers> occupied;
  // A move can free a slot for an earlier task. Each lessens one drawback, and increases none.
  for (bool has_moved = true; has_moved;) {
    has_moved = false;
    for (std::size_t task = 0; task < tasks.size(); ++task) {
      const auto from = given[task];
      if (!from) continue;
      const auto own = drawback_of(failed[task], workers[*from]);
      if (own.failure == 0 && (!own.is_fallback || has_only_fallbacks)) continue;
      if (!occupied) occupied.emplace(tasks, workers, cost, failed, given);
      if (occupied->move(task) || (own.failure > 0 && occupied->trade(task))) has_moved = true;
    }
  }
}

}  // namespace scheduler
