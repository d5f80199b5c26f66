#include "decisions/calls/control.hpp"

#include <algorithm>

#include "decisions/nodes/ready_index.hpp"
#include "decisions/runs/runs.hpp"
#include "decisions/runs/triggers.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/promises.hpp"
#include "decisions/tasks/settle.hpp"

namespace scheduler {

using troupe::error_code;

namespace {

task_record& existing(book& with, const task_name& name) {
  auto* task = with.task(name);
  if (task == nullptr) refuse(error_code::no_node, "there is no task " + entry_of(name));
  return *task;
}

/// Takes back what those that wait for it, and its run, know of a task's end.
void take_back(book& with, const task_name& name, const task_record& task, run_record& run) {
  --run.over;
  if (task.state == task_state::dead) --run.failed;
  if (task.state == task_state::cancelled) --run.cancelled;
  if (const auto tilde = name.task.find('~'); tilde != name.task.npos) {
    auto* group = with.task({name.job, name.run, name.task.substr(0, tilde)});
    if (group != nullptr && group->expanded) group->upstream.take_back(task.state);
    return;
  }
  const auto& known = with.definition(name.job, run.revision);
  for (const auto next : known.downstream.at(task.definition)) {
    auto* successor = with.task({name.job, name.run, known.job.tasks[next].name});
    if (successor != nullptr && !successor->expanded) successor->upstream.take_back(task.state);
  }
}

/// One of many, for which somebody has said that all are done before they could begin. They never
/// will: they wait for the one that stands for them, and that stays as it is.
bool is_not_needed(book& with, const task_name& name) {
  const auto tilde = name.task.find('~');
  if (tilde == name.task.npos) return false;
  const auto& group = existing(with, {name.job, name.run, name.task.substr(0, tilde)});
  return group.state == task_state::succeeded && !group.expanded;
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
           "\"" + pool.substr(0, 80) + "\" is no pool: it is 1 to 64 of a-z A-Z 0-9 _ and -");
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

void cancel(book& with, const task_name& name, task_record& task) {
  const auto* run = with.run(name.job, name.run);
  const bool works = task.state == task_state::assigned || task.state == task_state::running;
  task.until = with.now() + with.definition(name.job, run->revision).job.cancel_grace;
  move(with, name, task, works ? task_state::cancelling : task_state::cancelled,
       reason::cancel_requested);
}

void wait_again(book& with, const task_name& name, task_record& task) {
  task.forgiven = task.attempt;
  task.losses = 0;
  task.first_ready = 0;
  move(with, name, task, task_state::blocked, reason::rerun);
}

}  // namespace

void pause_job(book& with, const std::string& job, bool paused) {
  auto* record = with.job(job);
  if (record == nullptr) refuse(error_code::no_node, "there is no job " + job);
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

void delete_pool(book& with, const std::string& pool) {
  const auto name = name_of_pool(pool);
  const auto* present = with.pool(name);
  if (present == nullptr) {
    refuse(error_code::no_node, pool.empty() ? "all tasks together have no limit"
                                             : "there is no pool \"" + pool + "\" with a limit");
  }
  if (pool.empty()) {  // what workers have is counted anew when there is a limit again
    if (present->paused) return set_pool(with, pool, no_limit, true);
    return with.drop_pool(name);
  }
  if (present->used > 0) {
    refuse(error_code::not_empty, "workers have tasks of the pool \"" + pool + "\" (" +
                                      std::to_string(present->used) +
                                      "); delete it when these are over, or cancel them");
  }
  if (const auto job = who_waits_for(with, pool); !job.empty()) {
    refuse(error_code::not_empty, "tasks of job \"" + job + "\" wait for the pool \"" + pool +
                                      "\"; delete it when these are over, or cancel them");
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
  settle(with);
}

void cancel_task(book& with, const task_name& name) {
  auto& task = existing(with, name);
  cancel(with, name, task);
  for (std::uint32_t i = 0; task.expanded && i < task.items; ++i) {
    const task_name one{name.job, name.run, name.task + "~" + std::to_string(i)};
    auto& item = existing(with, one);
    if (!is_over(item.state) && item.state != task_state::cancelling) cancel(with, one, item);
  }
  settle(with);
}

void cancel_all(book& with, const std::string& job, const std::string& run) {
  if (with.run(job, run) == nullptr) refuse(error_code::no_node, "there is no run " + run);
  cancel_run(with, job, run, reason::cancel_requested);
  settle(with);
}

void skip_task(book& with, const task_name& name) {
  move(with, name, existing(with, name), task_state::skipped, reason::skip_requested);
  settle(with);
}

void mark_success(book& with, const task_name& name) {
  move(with, name, existing(with, name), task_state::succeeded, reason::marked_success);
  settle(with);
}

std::size_t rerun(book& with, const std::string& job, const std::string& run) {
  auto* record = with.run(job, run);
  if (record == nullptr) refuse(error_code::no_node, "there is no run " + run);
  auto all = tasks_of(with, job, run);
  if (all.size() < record->tasks) {
    refuse(error_code::no_node,
           "run " + run + " is becoming history, with fewer tasks already; start another one");
  }
  std::vector<task_name> again;
  for (auto& name : all) {
    const auto state = existing(with, name).state;
    if (!is_over(state) || state == task_state::succeeded || is_not_needed(with, name)) continue;
    again.push_back(std::move(name));
  }
  if (again.empty()) return 0;
  record->withdrawn = false;
  for (const auto& name : again)
    take_back(with, name, existing(with, name), *record);
  for (const auto& name : again)
    wait_again(with, name, existing(with, name));
  if (record->state != run_state::active) {
    record->state = run_state::active;
    record->ended = 0;
    with.trigger(job)->active.push_back(run);
    arm_promise(with, job, run, *record);
  }
  for (const auto& name : again)
    reconsider(with, name, existing(with, name));
  settle(with);
  return again.size();
}

void set_priority(book& with, const task_name& name, std::int32_t priority) {
  if (priority < least_priority || priority > most_priority) {
    refuse(error_code::bad_arguments,
           "a priority is 0 to 9, higher first; this is " + std::to_string(priority));
  }
  auto& task = existing(with, name);
  task.priority = priority;
  if (task.state != task_state::ready) return;
  remove_ready(with, task);
  task.place = add_ready(with, name, task);
}

}  // namespace scheduler
