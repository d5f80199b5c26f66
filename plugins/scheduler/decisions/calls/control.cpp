#include "decisions/calls/control.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/backlog_runs.hpp"
#include "decisions/sources/events.hpp"
#include "decisions/sources/jobs.hpp"
#include "decisions/sources/triggers.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/stopping.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

task_record& existing(book& with, const task_name& name) {
  refuse_during_bulk(with, name.job, name.run);
  auto* task = with.task(name);
  if (task == nullptr) {
    refuse_if_in_backlog(with, name.job, name.run);
    refuse(error_code::no_node,
           troupe::formatted("there is no task {}, or its run has moved to the history; `troupe "
                             "tasks explain` lists the tasks",
                             entry_of(name)));
  }
  return *task;
}

void override_outcome(book& with, const task_name& name, task_state to,
                      const rerun_options& options) {
  auto& task = existing(with, name);
  if (task.state == task_state::dead) return resolve_dead_task(with, name, to, options);
  end_by_request(with, name, task, to);
  with.run(name.job, name.run)->repaired_by = options.user;
  handle_events(with);
}

void change_priority(book& with, const task_name& name, task_record& task, std::int32_t priority) {
  task.priority = priority;
  if (task.state != task_state::ready) return;
  remove_ready(with, task);
  task.place = add_ready(with, name, task);
}

/// How many tasks workers have.
std::uint32_t handed_out(book& with) {
  std::uint32_t tasks = 0;
  for (const auto& worker : with.tree().children(with.paths().folder("inbox"))) {
    if (with.aside().has(with.paths().inbox(worker))) continue;
    if (const auto* holding = with.holding(worker)) tasks += holding->tasks;
  }
  return tasks;
}

/// How a pool is called below pools/.
std::string name_of_pool(const std::string& pool) {
  if (pool.empty()) return std::string{all_tasks};
  if (!is_name(pool))
    refuse(error_code::bad_arguments,
           troupe::formatted(
               "\"{}\" is not a valid pool name; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
               pool.substr(0, 80)));
  return pool;
}

/// A job with tasks that wait for workers and are of this pool; empty: none.
std::string who_waits_for(book& with, const std::string& pool) {
  for (const auto& path : classes_after(with, {}, most_classes)) {
    if (with.aside().has(path)) continue;
    auto one = look_into(with, path).what;
    if (one.needs.pool == pool) return std::move(one.job);
  }
  return {};
}

}  // namespace

void pause_job(book& with, const std::string& job, bool paused) {
  auto* record = with.job(job);
  if (record == nullptr) refuse_missing_job(job);
  if (record->paused && !paused) end_pause(with, job);
  record->paused = paused;
  arm_trigger(with, job);
}

void pause_all(book& with, bool paused) {
  const auto* present = with.pool(all_tasks);
  const auto limit = present != nullptr ? present->limit : no_limit;
  if (paused || limit != no_limit) return set_pool(with, {}, limit, paused);
  if (present != nullptr) with.drop_pool(all_tasks);  // it was made to be paused
}

void set_pool(book& with, const std::string& pool, std::uint32_t limit, bool paused) {
  const auto name = name_of_pool(pool);
  if (auto* present = with.pool(name)) {
    present->limit = limit;
    present->paused = paused;
  } else {
    with.add_pool(name, {limit, pool.empty() ? handed_out(with) : 0, paused});
  }
}

void change_pool(book& with, const std::string& pool, const pool_change& change) {
  const auto* const present = with.pool(name_of_pool(pool));
  if (!change.limit && !change.paused) {
    refuse(error_code::bad_arguments,
           "the call changes nothing in the pool; give `limit`, `paused` or `reset`");
  }
  if (pool.empty() && !change.limit) return pause_all(with, change.paused.value_or(false));
  if (present == nullptr && !change.limit && change.paused == false) {
    refuse(error_code::no_node,
           troupe::formatted("there is no pool \"{}\" to resume; see `troupe tasks pools`", pool));
  }
  const auto stored = present != nullptr ? *present : pool_record{.limit = no_limit};
  set_pool(with, pool, change.limit.value_or(stored.limit), change.paused.value_or(stored.paused));
}

void delete_pool(book& with, const std::string& pool) {
  const auto name = name_of_pool(pool);
  const auto* present = with.pool(name);
  if (present == nullptr) {
    refuse(error_code::no_node,
           pool.empty()
               ? "the pool of all tasks has no limit to remove"
               : troupe::formatted("there is no pool \"{}\" with a limit; see `troupe tasks pools`",
                                   pool));
  }
  if (pool.empty()) {  // what workers have is counted anew when there is a limit again
    if (present->paused) return set_pool(with, pool, no_limit, true);
    return with.drop_pool(name);
  }
  if (present->used > 0) {
    refuse(error_code::not_empty,
           troupe::formatted("the pool \"{}\" has {}{}; delete the pool when it has none", pool,
                             present->used,
                             present->used == 1 ? " assigned task" : " assigned tasks"));
  }
  if (const auto job = who_waits_for(with, pool); !job.empty()) {
    refuse(
        error_code::not_empty,
        troupe::formatted(
            "tasks of job \"{}\" wait for the pool \"{}\"; delete the pool after they have ended",
            job, pool));
  }
  with.drop_pool(name);
}

void pause_task(book& with, const task_name& name) {
  auto& task = existing(with, name);
  const auto before = task.state;
  move(with, name, task, task_state::paused, reason::paused);
  task.before = before;
}

void resume_task(book& with, const task_name& name) {
  auto& task = existing(with, name);
  move(with, name, task, task.before, reason::resumed);
  reconsider(with, name, task);
  handle_events(with);
}

void cancel_task(book& with, const task_name& name) {
  auto& task = existing(with, name);
  stop_task(with, name, task, reason::cancel_requested);
  if (task.expanded) cancel_items(with, name, task);
  handle_events(with);
}

void cancel_all(book& with, const std::string& job, const std::string& run) {
  if (with.run(job, run) == nullptr) {
    if (cancel_in_backlog(with, job, run)) return;
    refuse(error_code::no_node, troupe::formatted("there is no run {}, or it has moved to the "
                                                  "history; `troupe tasks runs` lists the runs",
                                                  run));
  }
  cancel_run(with, job, run, reason::cancel_requested);
}

void skip_task(book& with, const task_name& name, const rerun_options& options) {
  override_outcome(with, name, task_state::skipped, options);
}

void mark_success(book& with, const task_name& name, const rerun_options& options) {
  override_outcome(with, name, task_state::succeeded, options);
}

void set_priority(book& with, const task_name& name, std::int32_t priority) {
  check_priority(priority);
  auto& task = existing(with, name);
  change_priority(with, name, task, priority);
  if (with.run(name.job, name.run)->is_postponed())
    with.events.deferring_runs.emplace(name.job, name.run);
  for (std::uint32_t i = 0; i < task.items; ++i) {
    const auto item = item_name(name, i);
    // Succeeded items are left out, because their results could exceed a decision's bytes.
    if (auto* record = with.task(item); record != nullptr && record->state != task_state::succeeded)
      change_priority(with, item, *record, priority);
  }
}

std::uint32_t set_run_priority(book& with, const run_name& name, std::int32_t priority) {
  constexpr std::uint32_t max_tasks = 1'000;
  check_priority(priority);
  auto* const run = with.run(name.job, name.run);
  if (auto waiting = run == nullptr ? find_in_backlog(with, name.job, name.run) : std::nullopt) {
    set_priority_in_backlog(with, name.job, std::move(*waiting), priority);
    with.events.backlog_jobs.insert(name.job);
    return 0;
  }
  if (run == nullptr || run->state != run_state::active) {
    refuse(error_code::no_node,
           troupe::formatted("job {} has no active run {}; `troupe tasks runs` lists the runs",
                             name.job, name.run));
  }
  refuse_during_bulk(with, name.job, name.run);
  if (run->tasks > max_tasks) {
    refuse(error_code::limit_exceeded,
           troupe::formatted("run {} has {} tasks, and one call changes at most {}; change the "
                             "priority of each task, which includes its items",
                             name.run, run->tasks, max_tasks));
  }
  run->priority = priority;
  if (run->is_postponed()) with.events.deferring_runs.emplace(name.job, name.run);
  std::uint32_t changed = 0;
  for (const auto& part : tasks_of(with, name.job, name.run)) {
    auto* const task = with.task(part);
    if (task == nullptr || task->state == task_state::succeeded) continue;
    change_priority(with, part, *task, priority);
    ++changed;
  }
  return changed;
}

}  // namespace scheduler
