#include "decisions/workers/preempting.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/backlog_offers.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {

namespace {

/// Waiting tasks of one class that are looked at.
constexpr std::size_t most_of_class = 8;
/// Names of waiting tasks that are listed, about.
constexpr std::size_t max_running_listed = 1'500;
/// Classes that are looked at. Each may be compared with everything that workers have, so others
/// have their turn in the next decision.
constexpr std::size_t most_kinds = 32;

bool may_begin(book& with, const class_record& what) {
  if (with.aside().has(with.paths().pool(what.needs.pool))) return false;
  const auto* job = with.job(what.job);
  return job != nullptr && !job->paused && room_in_pool(with, what.needs.pool, 1) > 0 &&
         room_in_pool(with, std::string{all_tasks}, 1) > 0;
}

/// No other obstacle goes away when a task gives way.
bool lacks_room(const class_record& kind) {
  return kind.obstacle == to_string(obstacle::slots) ||
         kind.obstacle == to_string(obstacle::resource) ||
         kind.obstacle == to_string(obstacle::apart);
}

struct candidate {
  waiting_class::one which;
  class_record what;
  std::size_t kind = 0;  ///< the number of its class
  std::string path = {};  ///< Of its class.
};

/// The first tasks of classes that fit no worker, highest priority first.
std::vector<candidate> those_in_need(book& with, const batch_limits& limits) {
  std::vector<candidate> found;
  std::size_t listed = 0, kinds = 0;
  auto classes = classes_after(with, {}, most_classes);
  begin_anywhere(with, classes);
  if (classes.size() > limits.classes) classes.resize(limits.classes);
  for (const auto& path : classes) {
    if (listed >= max_running_listed || kinds >= most_kinds) break;
    if (with.aside().has(path) || !kind_of_class(path)) continue;
    auto of = look_into(with, path);
    if (!lacks_room(of.what) || with.aside().has_job(with.paths(), of.what.job)) continue;
    list_first(with, of, most_of_class);
    on_behalf_of(with.paths().job(of.what.job),
                 [&] { list_offered_runs(with, of, most_of_class); });
    listed += of.listed;
    ++kinds;
    for (auto& one : of.first) {
      if (one.lanes) {
        found.push_back({std::move(one), of.what, kinds, path});
        continue;
      }
      if (with.aside().has_run(with.paths(), one.name.job, one.name.run)) continue;
      const auto* task = with.task(one.name);
      const bool waits = task != nullptr && task->place == one.entry;
      if (waits) found.push_back({std::move(one), of.what, kinds});
    }
  }
  std::stable_sort(found.begin(), found.end(), [](const auto& a, const auto& b) {
    return std::pair{-a.which.priority, a.which.since} <
           std::pair{-b.which.priority, b.which.since};
  });
  return found;
}

class displacer {
public:
  displacer(book& with, std::vector<open_worker> workers)
      : with_(with), workers_(std::move(workers)) {
    inbox_reader inboxes{with};
    for (std::size_t i = 0; i < workers_.size(); ++i)
      for (auto& task : inboxes.tasks_of(workers_[i].id))
        if (!task.is_suspect && may_lose(*task.record)) held_.push_back({std::move(task), i});
    std::sort(held_.begin(), held_.end(), [](const holder& a, const holder& b) {
      const auto key = [](const task_record& task) {
        return std::tuple{task.priority, -task.attempts.back().assigned};
      };
      return key(*a.task.record) < key(*b.task.record);
    });
  }

  /// Whether the task got somebody's place.
  bool place(const waiting_class::one& which, const class_record& what, const std::string& kind) {
    const open_task wanted{1, what.weight, &what.needs, what.job};
    // Somebody may have got room since the last batch; then the next one gives it out.
    if (fits_somewhere(wanted)) return false;
    for (auto one = held_.begin(); one != held_.end(); ++one) {
      if (one->task.record->priority >= which.priority) return false;
      auto& worker = workers_[one->worker];
      take(one->task.what, worker);
      if (obstacle_to(wanted, worker) == obstacle::none) {
        const auto winners =
            which.lanes ? start_offered_run(with_, kind, which) : std::vector{which.name};
        put(winners.empty() ? one->task.what : wanted, worker);
        if (winners.empty()) return false;
        swap(one->task, winners.front(), worker.id);
        held_.erase(one);
        return true;
      }
      put(one->task.what, worker);
    }
    return false;
  }

private:
  struct holder {
    held_task task;
    std::size_t worker;
  };

  [[nodiscard]] bool fits_somewhere(const open_task& wanted) const {
    return std::any_of(workers_.begin(), workers_.end(), [&](const auto& worker) {
      return obstacle_to(wanted, worker) == obstacle::none;
    });
  }

  static bool may_lose(const task_record& task) {
    // Also what had not begun: some workers never say that. Only who gave way has an error here.
    const auto lost =
        std::count_if(task.attempts.begin(), task.attempts.end(), [](const auto& one) {
          return one.why == reason::withdrawn && !one.error.empty();
        });
    return (task.state == task_state::assigned || task.state == task_state::running) &&
           static_cast<std::size_t>(lost) < most_preemptions;
  }

  void swap(const held_task& loser, const task_name& winner, const std::string& worker) {
    auto* task = with_.task(winner);
    on_behalf_of(with_.paths().run(loser.name.job, loser.name.run), [&] {
      loser.record->attempts.back().error = "gave way to " + entry_of(winner);
      ++loser.record->forgiven;
      ++with_.seen.preempted;
      move(with_, loser.name, *loser.record, task_state::ready, reason::withdrawn);
    });
    on_behalf_of(with_.paths().run(winner.job, winner.run), [&] {
      hand_out(with_, winner, *task, worker,
               troupe::formatted("{}: in place of {}", worker, entry_of(loser.name)));
    });
  }

  book& with_;
  std::vector<open_worker> workers_;
  std::vector<holder> held_;  ///< who gives way first comes first
};

}  // namespace

std::size_t preempt(book& with, const batch_limits& limits) {
  const auto waiting = those_in_need(with, limits);
  if (waiting.empty()) return 0;
  displacer found{with, any_workers(with, limits.workers).workers};
  std::size_t placed = 0;
  std::set<std::size_t> hopeless;  // the next ones of a class ask for the same, and matter no more
  for (const auto& one : waiting) {
    if (placed == limits.tasks || !with.budget.may_write()) break;
    if (hopeless.contains(one.kind) || !may_begin(with, one.what)) continue;
    if (!one.which.lanes && is_stopping(with, one.which.name.job, one.which.name.run)) continue;
    if (found.place(one.which, one.what, one.path)) {
      ++placed;
    } else {
      hopeless.insert(one.kind);
    }
  }
  return placed;
}

}  // namespace scheduler
