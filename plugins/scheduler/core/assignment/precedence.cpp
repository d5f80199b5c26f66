#include "core/assignment/precedence.hpp"

#include <algorithm>

namespace scheduler {

namespace {

/// An assignment with the workers as they are with it.
class seating {
public:
  seating(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
          assignment& given)
      : tasks_(tasks), given_(given), now_(workers) {
    for (std::size_t task = 0; task < tasks.size(); ++task)
      if (given[task]) put(tasks[task], now_[*given[task]]);
  }

  /// Whether there is room that nobody has.
  bool keep_room_for(std::size_t task) {
    for (std::size_t worker = 0; worker < now_.size(); ++worker)
      if (enter(task, worker)) return true;
    return false;
  }

  /// Those behind it leave, the last one first, until it fits; who still fits then comes back.
  /// Whether it has a place now.
  bool push_in(std::size_t task) {
    auto other = tasks_.size();
    while (!given_[task] && other > task + 1) {
      const auto worker = given_[--other];
      if (!worker) continue;
      take(tasks_[other], now_[*worker]);
      if (enter(task, *worker)) given_[task] = worker;
    }
    for (; other < tasks_.size(); ++other)
      if (given_[other] && !enter(other, *given_[other])) given_[other].reset();
    return given_[task].has_value();
  }

private:
  bool enter(std::size_t task, std::size_t worker) {
    if (obstacle_to(tasks_[task], now_[worker]) != obstacle::none) return false;
    put(tasks_[task], now_[worker]);
    return true;
  }

  const std::vector<open_task>& tasks_;
  assignment& given_;
  std::vector<open_worker> now_;
};

}  // namespace

bool give_precedence(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                     assignment& given) {
  const auto has_place = [](const auto& worker) { return worker.has_value(); };
  if (std::is_partitioned(given.begin(), given.end(), has_place)) return false;  // as usual
  seating seats{tasks, workers, given};
  bool changed = false;
  for (std::size_t task = 0; task < tasks.size(); ++task)
    if (!given[task] && !seats.keep_room_for(task) && seats.push_in(task)) changed = true;
  return changed;
}

}  // namespace scheduler
