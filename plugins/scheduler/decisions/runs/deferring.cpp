#include "decisions/runs/deferring.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "decisions/archive/archive.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {
namespace {

/// A larger run is never postponed, because a decision would have to read all its tasks.
constexpr std::uint32_t max_postponed_tasks = 100;
/// A decision reads the tasks of so small a run whatever it has read before.
constexpr std::uint32_t max_cheap_tasks = 8;
constexpr duration quarantined_run_delay = 60'000;
constexpr duration min_unfit_delay = 1'000, max_unfit_delay = 60'000;

using task_list = std::vector<std::pair<task_name, task_record*>>;

/// Unlike `tasks_of`, this does not write the decision's records first.
task_list list_task_records(book& with, const run_name& name, const run_record& run) {
  task_list tasks;
  for (const auto& defined : with.definition(name.job, run.revision).job.tasks) {
    const task_name whole{name.job, name.run, defined.name};
    auto* record = with.task(whole);
    if (record == nullptr) continue;  // The run is being deleted.
    tasks.emplace_back(whole, record);
    for (std::uint32_t i = 0; i < record->items; ++i)
      if (auto* item = with.task(item_name(whole, i)))
        tasks.emplace_back(item_name(whole, i), item);
  }
  return tasks;
}

task_list read_tasks(book& with, const run_name& name, const run_record& run) {
  with.budget.spend(work_kind::search, 2 * std::size_t{run.tasks});
  return list_task_records(with, name, run);
}

bool may_read_tasks(const book& with, const run_record& run) {
  return run.tasks <= max_cheap_tasks ||
         (run.tasks <= max_postponed_tasks && (run.is_postponed() || may_look_back(with)));
}

bool only_wait_for_retry(const task_list& tasks) {
  return std::ranges::all_of(tasks, [](const auto& entry) {
    const auto& task = *entry.second;
    return task.deferred || is_over(task.state) || task.state == task_state::blocked;
  });
}

/// If the answer needs too many reads, it is false, and the run keeps its place.
bool is_deferrable(book& with, const run_name& name, const run_record& run) {
  if (run.deferred_tasks == 0) return false;
  if (run.deferred_tasks + run.over == run.tasks) return true;
  return may_read_tasks(with, run) && only_wait_for_retry(read_tasks(with, name, run));
}

/// The run is due with its first retry, and waits with the highest priority of its tasks.
postponement postponement_of(const task_list& tasks) {
  postponement place;
  for (const auto& [name, task] : tasks) {
    place.rank = std::max(place.rank, task->priority);
    if (task->deferred && (place.until == 0 || task->until < place.until))
      place.until = task->until;
  }
  return place;
}

void postpone(book& with, const run_name& name, run_record& run, const task_list& tasks) {
  auto place = postponement_of(tasks);
  if (is_held_by_restore(run.postponed)) place.until = run.postponed.until;
  if (!run.is_postponed()) {
    remove_active_run(with, name.job, name.run);
  } else if (place.until == run.postponed.until && place.rank == run.postponed.rank) {
    return;
  }
  end_postponement(with, name.job, name.run, run);
  run.postponed = add_postponed(with, name.job, {name.run, run.tenant, place});
  for (const auto& [task, record] : tasks) {
    if (!record->deferred) continue;
    arm(with, timer_of(task), 0, record->timer);  // `rearm` would keep the earlier timer.
    rearm(with, task, *record);
  }
  with.events.freed_jobs.push_back(name.job);
}

/// Gives a postponed run a place, whether or not one is free.
void reactivate(book& with, const run_name& name, run_record& run) {
  end_postponement(with, name.job, name.run, run);
  add_active_run(with, name.job, name.run);
  for (const auto& [task, record] : read_tasks(with, name, run)) {
    if (record->deferred && record->until <= with.elapsed())
      move(with, task, *record, task_state::ready, reason::backoff_over);
    else if (record->deferred)
      rearm(with, task, *record);
  }
}

void review_postponement(book& with, const run_name& name, run_record& run) {
  const bool has_room = run.is_postponed() ||
                        trigger_of(with, name.job).backlog.postponed < with.common().counts.backlog;
  if (run.deferred_tasks > 0 && has_room && may_read_tasks(with, run)) {
    const auto tasks = read_tasks(with, name, run);
    if (only_wait_for_retry(tasks)) return postpone(with, name, run, tasks);
  }
  if (!run.is_postponed()) {
    set_deferred(with, name.job, name.run, false);  // It may have been deferred before.
    return;
  }
  reactivate(with, name, run);
  with.events.backlog_jobs.insert(name.job);  // The next run of its lane may need the timer.
}

}  // namespace

void review_deferral(book& with, const run_name& name) {
  auto* run = with.run(name.job, name.run);
  if (run == nullptr || run->state != run_state::active || run->cause == run_cause::backfill ||
      is_being_deleted(with, name.job, name.run))
    return;
  if (run->is_postponed() ||
      newest_definition(with, name.job).overlap.policy == overlap_policy::allow)
    return review_postponement(with, name, *run);
  const bool is_deferred = is_deferrable(with, name, *run);
  if (set_deferred(with, name.job, name.run, is_deferred) && is_deferred)
    with.events.freed_jobs.push_back(name.job);
}

bool fits_its_lane(book& with, const run_name& name) {
  const auto& newest = with.definition(name.job, with.job(name.job)->revision);
  const auto* run = readable_run(with, name.job, name.run);
  if (run == nullptr || !run->is_postponed() || !newest.first_task) return false;
  const auto offered = class_of_task(newest, *newest.first_task, {}, false);
  const auto& own = with.definition(name.job, run->revision);
  return std::ranges::any_of(read_tasks(with, name, *run), [&](const auto& entry) {
    const auto& task = *entry.second;
    return task.deferred && task.until <= with.elapsed() &&
           task.definition < own.job.tasks.size() &&
           class_of_task(own, task.definition, run->placement, false) == offered;
  });
}

bool is_unfit(book& with, const run_name& name, const unfit_work& unfit) {
  const auto* run = unfit.demands.empty() ? nullptr : readable_run(with, name.job, name.run);
  if (run == nullptr || !run->is_postponed()) return false;
  const auto& own = with.definition(name.job, run->revision);
  bool has_due_task = false;
  for (const auto& [task_id, task] : read_tasks(with, name, *run)) {
    if (!task->deferred || task->until > with.elapsed()) continue;
    if (task->definition >= own.job.tasks.size()) return false;
    const auto kind =
        class_of_task(own, task->definition, run->placement, with.elapsed() < run->patient_until);
    if (!std::ranges::contains(unfit.demands, kind.needs)) return false;
    has_due_task = true;
  }
  return has_due_task;
}

bool put_back_if_unfit(book& with, const std::string& job, postponed_run entry) {
  if (with.aside().has_run(with.paths(), job, entry.run)) return false;
  const run_name name{job, entry.run};
  const auto unfit = unfit_work_of(with, job);
  if (!unfit.is_at_limit || !is_unfit(with, name, unfit)) return false;
  with.budget.spend(work_kind::backlog_start);
  auto& run = *with.run(job, entry.run);
  const auto overdue = with.elapsed() - postponement_of(list_task_records(with, name, run)).until;
  entry.place.until = with.elapsed() + std::clamp(overdue, min_unfit_delay, max_unfit_delay);
  run.postponed = add_postponed(with, job, entry);
  return true;
}

std::vector<task_name> ready_tasks_of(book& with, const run_name& name) {
  std::vector<task_name> names;
  const auto* run = readable_run(with, name.job, name.run);
  if (run == nullptr) return names;
  for (auto& [task, record] : list_task_records(with, name, *run))
    if (record->state == task_state::ready) names.push_back(std::move(task));
  return names;
}

void continue_postponed(book& with, const std::string& job, postponed_run entry) {
  with.budget.spend(work_kind::backlog_start);
  if (with.aside().has_run(with.paths(), job, entry.run)) {
    entry.place.until = with.elapsed() + quarantined_run_delay;
    add_postponed(with, job, entry);
    return;
  }
  auto* run = with.run(job, entry.run);
  if (run == nullptr || !run->is_postponed()) return;  // The entry has outlived its run.
  with.budget.spend(work_kind::run_task, run->tasks);
  reactivate(with, {job, entry.run}, *run);
  with.events.deferring_runs.emplace(job, entry.run);  // Such an entry may be due before its run.
}

}  // namespace scheduler
