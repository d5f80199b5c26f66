#include "decisions/workers/rebalancing.hpp"

#include <algorithm>
#include <vector>

#include "core/assignment/assignment.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {

namespace {

class mover {
public:
  mover(book& with, const rebalance_limits& limits, std::vector<open_worker> workers)
      : with_(with), limits_(limits), workers_(std::move(workers)), inboxes_(with) {}

  std::size_t run() {
    // The busiest first, until nobody has much more to do than the one with the least.
    std::sort(workers_.begin(), workers_.end(),
              [](const auto& a, const auto& b) { return a.load > b.load; });
    for (auto& from : workers_) {
      if (from.load <= least_load() + 2) break;
      for (const auto& task : waiting_at(from))
        if (moved_ < limits_.tasks && with_.copied < most_copied) move_from(from, task);
    }
    return moved_;
  }

private:
  [[nodiscard]] std::int64_t least_load() const {
    return std::min_element(workers_.begin(), workers_.end(),
                            [](const auto& a, const auto& b) { return a.load < b.load; })
        ->load;
  }

  /// What waits there for long enough; what matters most first.
  std::vector<held_task> waiting_at(const open_worker& worker) {
    const auto* holding = with_.holding(worker.id);
    if (holding == nullptr || !holding->begins) return {};
    auto found = inboxes_.tasks_of(worker.id);
    std::erase_if(found, [&](const held_task& one) { return !may_move(one); });
    std::stable_sort(found.begin(), found.end(),
                     [](const auto& a, const auto& b) { return a.what.matters > b.what.matters; });
    return found;
  }

  [[nodiscard]] bool may_move(const held_task& one) {
    const auto& task = *one.record;
    if (task.state != task_state::assigned ||
        with_.elapsed() - task.attempts.back().assigned < limits_.patience) {
      return false;
    }
    const auto& definition = with_.definition(one.name, task);
    const auto* job = with_.job(one.name.job);
    return definition.needs.costs.empty() && definition.needs.spread.empty() &&
           definition.near.empty() && job != nullptr && !job->paused &&
           !is_paused(definition.needs.pool) && !is_paused(std::string{all_tasks});
  }

  [[nodiscard]] bool is_paused(const std::string& pool) {
    const auto* record = pool.empty() ? nullptr : with_.pool(pool);
    return record != nullptr && record->paused;
  }

  /// The one with the least load that never had the task, if that is worth it.
  open_worker* better_than(const open_worker& from, const held_task& task) {
    const auto& before = task.record->attempts;
    open_worker* best = nullptr;
    for (auto& to : workers_) {
      const bool had_it = std::any_of(before.begin(), before.end(),
                                      [&](const auto& one) { return one.worker == to.id; });
      const auto cost = task.what.matters * task.what.weight;
      if (had_it || !worth_moving(task.what, from, to, cost)) continue;
      if (best == nullptr || to.load < best->load) best = &to;
    }
    return best;
  }

  void move_from(open_worker& from, const held_task& task) {
    auto* to = better_than(from, task);
    if (to == nullptr) return;
    const auto why = to->id + ": load " + std::to_string(to->load) + "; moved from " + from.id +
                     ": load " + std::to_string(from.load);
    on_behalf_of(with_.paths().run(task.name.job, task.name.run),
                 [&] { hand_over(with_, task.name, *task.record, to->id, why); });
    take(task.what, from);
    put(task.what, *to);
    ++moved_;
  }

  book& with_;
  const rebalance_limits& limits_;
  std::vector<open_worker> workers_;
  inbox_reader inboxes_;
  std::size_t moved_ = 0;
};

}  // namespace

rebalance_reply rebalance(book& with, const rebalance_limits& limits,
                          std::string_view after_worker) {
  auto present = workers_after(with, after_worker, limits.workers);
  if (present.workers.size() < 2) return {0, present.last};
  return {mover{with, limits, std::move(present.workers)}.run(), present.last};
}

}  // namespace scheduler
