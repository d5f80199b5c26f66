#include "core/assignment/exact_search.hpp"

#include <algorithm>
#include <limits>

namespace scheduler {

namespace {

constexpr std::size_t most_searched_tasks = 7;
/// Each of them goes to one of 4 workers, or to none: 5 to the power of 7.
constexpr std::size_t most_assignments = 78'125;

/// Of an assignment, or of the part that is made.
struct merit {
  std::int64_t placed = 0;
  std::int64_t cost = 0;

  [[nodiscard]] merit with(const open_task& task, std::int64_t price) const noexcept {
    return {placed + 1 + task.matters, cost + price};
  }
  [[nodiscard]] bool beats(const merit& other) const noexcept {
    return placed != other.placed ? placed > other.placed : cost < other.cost;
  }
};

class exact_search {
public:
  exact_search(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
               const price& of, assignment& given)
      : tasks_(tasks), price_(of), order_(by_ratio(tasks)), trial_(tasks.size()), best_(given) {
    for (std::size_t i = 0; i < workers.size(); ++i) {
      if (workers[i].slots == 0) continue;
      now_.push_back(workers[i]);
      numbers_.push_back(i);
    }
    std::vector<std::int64_t> added(workers.size());
    for (const auto task : order_) {
      if (!given[task]) continue;
      const auto to = *given[task];
      to_beat_ = to_beat_.with(tasks[task], price_(task, to, workers[to].load + added[to]));
      added[to] += tasks[task].weight;
    }
  }

  /// Tries all places for the tasks from the `next` in the order on. The one before it is on
  /// `now_[before]`, or nowhere if that is the end.
  void go_on(std::size_t next, std::size_t before, const merit& so_far) {
    if (!at_best(next, so_far).beats(to_beat_)) return;
    if (next == order_.size()) {
      to_beat_ = so_far;
      best_ = trial_;
      return;
    }
    const auto task = order_[next];
    // Equal tasks are the usual ones, and nothing comes of their changing places.
    const bool twin = next > 0 && are_equal(order_[next - 1], task);
    for (std::size_t i = twin ? before : 0; i < now_.size(); ++i) {
      if (obstacle_to(tasks_[task], now_[i]) != obstacle::none) continue;
      const auto with_it = so_far.with(tasks_[task], price_there(task, i));
      put(tasks_[task], now_[i]);
      trial_[task] = numbers_[i];
      go_on(next + 1, i, with_it);
      take(tasks_[task], now_[i]);
    }
    trial_[task].reset();
    go_on(next + 1, now_.size(), so_far);
  }

private:
  [[nodiscard]] std::int64_t price_there(std::size_t task, std::size_t worker) const {
    return price_(task, numbers_[worker], now_[worker].load);
  }

  [[nodiscard]] bool are_equal(std::size_t a, std::size_t b) const {
    const auto &one = tasks_[a], &other = tasks_[b];
    if (one.matters != other.matters || one.weight != other.weight) return false;
    for (std::size_t i = 0; i < now_.size(); ++i)
      if (price_there(a, i) != price_there(b, i)) return false;
    return one.needs == other.needs || *one.needs == *other.needs;
  }

  /// The bound: as if each of the rest were the only one to come.
  [[nodiscard]] merit at_best(std::size_t next, merit so_far) const {
    constexpr auto nowhere = std::numeric_limits<std::int64_t>::max();
    for (; next < order_.size(); ++next) {
      const auto task = order_[next];
      auto least = nowhere;
      for (std::size_t i = 0; i < now_.size(); ++i)
        if (obstacle_to(tasks_[task], now_[i]) == obstacle::none)
          least = std::min(least, price_there(task, i));
      if (least != nowhere) so_far = so_far.with(tasks_[task], least);
    }
    return so_far;
  }

  const std::vector<open_task>& tasks_;
  const price& price_;
  const std::vector<std::size_t> order_;
  std::vector<open_worker> now_;      ///< those who had a free slot, with `trial_` on them
  std::vector<std::size_t> numbers_;  ///< theirs among all
  assignment trial_;
  assignment& best_;
  merit to_beat_;
};

}  // namespace

bool is_small(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers) {
  if (tasks.size() > most_searched_tasks) return false;
  const auto free = std::count_if(workers.begin(), workers.end(),
                                  [](const open_worker& one) { return one.slots > 0; });
  std::size_t assignments = 1;
  for (std::size_t i = 0; i < tasks.size() && assignments <= most_assignments; ++i)
    assignments *= 1 + static_cast<std::size_t>(free);
  return assignments <= most_assignments;
}

void make_optimal(const std::vector<open_task>& tasks, const std::vector<open_worker>& workers,
                  const price& of, assignment& given) {
  exact_search{tasks, workers, of, given}.go_on(0, 0, {});
}

}  // namespace scheduler
