#include "decisions/workers/rebalancing.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "core/assignment/fallback.hpp"
#include "core/runs/attempt.hpp"
#include "core/runs/stalls.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/roster.hpp"
#include "decisions/workers/worker_access.hpp"

namespace scheduler {

namespace {

/// A library lets a retry wait this long for the handler of its earlier attempt.
constexpr duration own_attempt_wait = 30'000;

bool may_wait_for_own_attempt(const task_record& task) {
  return std::ranges::any_of(task.attempts, [&](const attempt_record& earlier) {
    return earlier.worker == task.attempts.back().worker && may_outlive(earlier);
  });
}

/// Finds the tasks that their workers have not started in time, and marks those workers as stalled.
class stall_finder {
public:
  stall_finder(book& with, const rebalance_limits& limits)
      : with_(with), limits_(limits), inboxes_(with) {}

  /// Returns the last worker that it has examined.
  std::string run(std::string_view after_worker) {
    auto names = with_.tree().children(with_.paths().folder("workers"));
    std::ranges::rotate(names, std::ranges::upper_bound(names, after_worker));
    names.resize(std::min(names.size(), limits_.workers));
    for (const auto& name : names) {
      examine(name);
      if (inboxes_.is_exhausted()) return name;
    }
    return names.empty() ? "" : names.back();
  }

  std::vector<held_task> overdue;

private:
  void examine(const std::string& worker) {
    if (!is_name(worker) || with_.aside().has(with_.paths().inbox(worker))) return;
    auto* const holding = is_there(with_, worker) ? with_.holding(worker) : nullptr;
    if (holding == nullptr) return;
    if (holding->stalled_at != 0) {
      with_.common().touched->workers.insert(worker);  // The end of its pause changes no znode.
      if (with_.elapsed() >= holding->stalled_at + max_stall) end_stall(*holding);
    }
    if (!holding->begins) return;
    auto tasks = inboxes_.tasks_of(worker);
    std::erase_if(tasks,
                  [](const auto& task) { return task.record->state != task_state::assigned; });
    const auto unstarted = std::min(holding->tasks, static_cast<std::uint32_t>(tasks.size()));
    std::erase_if(tasks, [this](const auto& task) { return !is_overdue(*task.record); });
    if (tasks.empty()) return;
    note_stall(*holding, holding->tasks - unstarted, with_.elapsed());
    std::ranges::move(tasks, std::back_inserter(overdue));
  }

  [[nodiscard]] bool is_overdue(const task_record& task) const {
    const troupe::milliseconds waited{with_.elapsed() - task.attempts.back().assigned};
    const auto extra = may_wait_for_own_attempt(task) ? own_attempt_wait : 0;
    const troupe::milliseconds patience{limits_.patience + extra};
    return waited >= patience && limits_.outages.extension(patience, waited).count() == 0;
  }

  book& with_;
  const rebalance_limits& limits_;
  inbox_reader inboxes_;
};

class mover {
public:
  mover(book& with, std::size_t max_workers) : with_(with) {
    auto names = with.tree().children(with.paths().folder("workers"));
    begin_anywhere(with, names);
    names.resize(std::min(names.size(), max_workers));
    for (const auto& name : names)
      if (auto worker = available_worker(with, name)) add_target(std::move(*worker));
  }

  /// Returns whether the task has left its worker.
  bool move_away(const held_task& task) {
    if (is_exempt(task)) return false;
    const auto from = task.record->attempts.back().worker;
    // Only a batch keeps suspects apart.
    auto* const to = task.is_suspect ? nullptr : free_worker(task.what, from);
    if (to == nullptr && !fits_later(task.what, from)) return false;
    on_behalf_of(with_.paths().run(task.name.job, task.name.run), [&] {
      if (to == nullptr) return requeue_unstarted(with_, task.name, *task.record);
      hand_over(with_, task.name, *task.record, to->id,
                troupe::formatted("{}: load {}; moved from {}, which did not start it", to->id,
                                  to->load, from));
      put(task.what, *to);
    });
    ++with_.seen.moved;
    return true;
  }

private:
  /// A stalled worker counts only with the slots that it is known to use. Each further stall lowers
  /// their number, so no task can travel between stalled workers without end.
  void add_target(indexed_worker worker) {
    const auto* const holding = with_.holding(worker.id);
    const auto slots = holding ? proven_slots(*holding, worker.all_slots) : worker.all_slots;
    worker.slots = slots - std::min(slots, worker.tasks);
    if (slots > 0) workers_.push_back(std::move(worker));
  }

  [[nodiscard]] bool is_exempt(const held_task& task) {
    const auto& definition = with_.definition(task.name, *task.record);
    const auto* job = with_.job(task.name.job);
    return !definition.needs.costs.empty() || !definition.needs.spread.empty() ||
           !definition.near.empty() || job == nullptr || job->paused ||
           is_paused(definition.needs.pool) || is_paused(std::string{all_tasks});
  }

  [[nodiscard]] bool is_paused(const std::string& pool) {
    const auto* record = pool.empty() ? nullptr : with_.pool(pool);
    return record != nullptr && record->paused;
  }

  /// Returns the least loaded worker that has room for the task, or null. Fallbacks come last.
  open_worker* free_worker(const open_task& task, const std::string& from) {
    const auto rank = [&](const open_worker& to) {
      return std::pair{is_general_handler(to), to.load};
    };
    open_worker* best = nullptr;
    for (auto& to : workers_) {
      if (to.id == from || obstacle_to(task, to) != obstacle::none) continue;
      if (best == nullptr || rank(to) < rank(*best)) best = &to;
    }
    return best;
  }

  /// Whether another worker could take the task once it has finished its own.
  [[nodiscard]] bool fits_later(const open_task& task, const std::string& from) const {
    return std::ranges::any_of(workers_, [&](const open_worker& worker) {
      return worker.id != from && obstacle_to(task, as_if_idle(worker)) == obstacle::none;
    });
  }

  book& with_;
  std::vector<open_worker> workers_;
};

}  // namespace

rebalance_reply rebalance(book& with, const rebalance_limits& limits,
                          std::string_view after_worker) {
  stall_finder finder{with, limits};
  rebalance_reply reply{0, finder.run(after_worker)};
  if (finder.overdue.empty()) return reply;
  std::ranges::stable_sort(finder.overdue, std::greater{},
                           [](const held_task& task) { return task.what.matters; });
  mover targets{with, limits.workers};
  for (const auto& task : finder.overdue) {
    if (reply.moved == limits.tasks || !with.budget.may_write()) break;
    if (targets.move_away(task)) ++reply.moved;
  }
  return reply;
}

}  // namespace scheduler
