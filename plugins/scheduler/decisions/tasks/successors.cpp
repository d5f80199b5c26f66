#include "decisions/tasks/successors.hpp"

#include <algorithm>

#include "decisions/nodes/job_state.hpp"
#include "decisions/tasks/life.hpp"
#include "decisions/tasks/stopping.hpp"

namespace scheduler {

namespace {

/// The stored size of an attempt without its error, explanation and log, at most.
constexpr std::size_t bytes_per_attempt = 160;

/// The one that stands for this one of many; nothing if it is not one of many.
std::optional<task_name> group_of(const task_name& name) {
  const auto tilde = name.task.find('~');
  if (tilde == name.task.npos) return std::nullopt;
  return task_name{name.job, name.run, name.task.substr(0, tilde)};
}

/// The one that stands for many ends with the last of them.
void judge_group(book& with, const task_name& name, task_record& group) {
  if (group.state != task_state::blocked || !group.expanded) return;
  const auto state = state_of_group(group.upstream);
  if (!is_over(state) || is_frozen(with, name.job, name.run)) return;
  move(with, name, group, state,
       state == task_state::succeeded ? reason::upstream_done : reason::upstream_rule);
}

/// An item follows its group. Any other task follows the graph.
readiness stored_readiness(book& with, const task_name& name, const task_record& task) {
  if (const auto group = group_of(name)) {
    const auto& record = task_in(with, *group);
    if (record.expanded) return readiness::go;
    return is_over(record.state) ? readiness::skip : readiness::wait;
  }
  const auto& known = with.definition(name.job, with.run(name.job, name.run)->revision);
  const auto read = [&](std::uint32_t other) {
    return standing_of(task_in(with, {name.job, name.run, known.job.tasks[other].name}));
  };
  return derive_readiness(known.graph, task.definition, read, task.upstream);
}

/// The tasks that this one stands for, each with its item.
void make_many(book& with, const task_name& name, task_record& group,
               const std::vector<std::string>& items) {
  group.items = static_cast<std::uint32_t>(items.size());
  with.run(name.job, name.run)->tasks += group.items;
  for (std::uint32_t number = 0; number < group.items; ++number) {
    task_record one;
    one.definition = group.definition;
    one.priority = group.priority;
    one.fence = group.fence;
    one.item = items[number];
    with.budget.add_bytes(one.item.size());
    with.add_task(item_name(name, number), std::move(one));
  }
}

/// Whether this decision has done enough for tasks that are many. Then the group's timer goes on.
bool put_off(book& with, const task_name& name, task_record& group) {
  if (!is_batch_full(with)) return false;
  group.behind = true;
  rearm(with, name, group);
  return true;
}

/// It has gone: those of its many that still wait for it follow.
void let_many_go(book& with, const task_name& name, task_record& group) {
  for (std::uint32_t i = 0; i < group.items; ++i) {
    const auto one = item_name(name, i);
    auto& task = task_in(with, one);
    if (task.state != task_state::blocked) continue;
    if (put_off(with, name, group)) return;
    count_in_batch(with, task);
    reconsider(with, one, task);
  }
}

/// It may go: now its many may.
void expand(book& with, const task_name& name, task_record& group) {
  if (group.items > 0 && put_off(with, name, group)) return;
  group.expanded = true;
  group.upstream = {group.items, 0, 0, 0};
  for (std::uint32_t i = 0; i < group.items; ++i) {
    // Somebody may have ended it before.
    const auto state = task_in(with, item_name(name, i)).state;
    if (is_over(state)) group.upstream.add(state);
  }
  let_many_go(with, name, group);
  judge_group(with, name, group);
}

/// It is over and never went, for whatever reason: its many are not needed.
void skip_group(book& with, const task_name& name, task_record& group) {
  for (std::uint32_t i = 0; i < group.items; ++i) {
    const auto one = item_name(name, i);
    auto& task = task_in(with, one);
    if (task.state != task_state::blocked && task.state != task_state::paused) continue;
    if (put_off(with, name, group)) return;
    count_in_batch(with, task);
    if (task.state == task_state::paused)
      move(with, one, task, task_state::blocked, reason::resumed);
    move(with, one, task, task_state::skipped, reason::upstream_rule);
  }
}

}  // namespace

task_name item_name(const task_name& group, std::uint32_t number) {
  return {group.job, group.run, group.task + "~" + std::to_string(number)};
}

bool is_batch_full(const book& with) {
  return !with.budget.allows(work_kind::batch_task) || !with.budget.may_write();
}

void count_in_batch(book& with, const task_record& task) {
  // For a held task, the worker's inbox and the timers change too.
  with.budget.spend(work_kind::batch_task, is_held(task.state) ? 2 : 1);
  with.budget.add_bytes(task.item.size() + task.progress.size());
  for (const auto& attempt : task.attempts)
    with.budget.add_bytes(bytes_per_attempt + attempt.error.size() + attempt.explanation.size() +
                   attempt.log.size() + attempt.note.size());
}

void cancel_unfinished(book& with, const task_name& name, task_record& task, reason why) {
  if (is_over(task.state) || (task.state == task_state::cancelling && !is_timeout(task.why)))
    return;
  count_in_batch(with, task);
  stop_task(with, name, task, why);
}

void cancel_items(book& with, const task_name& name, task_record& group) {
  for (std::uint32_t i = 0; i < group.items; ++i) {
    if (put_off(with, name, group)) return;
    const auto item = item_name(name, i);
    cancel_unfinished(with, item, task_in(with, item), group.why);
  }
}

void reconsider(book& with, const task_name& name, task_record& task) {
  if (task.state != task_state::blocked || is_frozen(with, name.job, name.run)) return;
  if (task.expanded) return judge_group(with, name, task);
  const auto& definition = with.definition(name, task);
  const auto verdict = stored_readiness(with, name, task);
  if (verdict == readiness::wait) return;
  const bool many = !group_of(name) && (!definition.each_of.empty() || definition.shards > 0);
  const bool executes = verdict == readiness::go && (!many || task.items > 0);
  if (executes && with.run(name.job, name.run)->waiting) return;
  if (verdict == readiness::skip) {
    move(with, name, task, task_state::skipped, reason::upstream_rule);
  } else if (many) {
    expand(with, name, task);
  } else if (definition.delay > 0) {
    task.until = with.elapsed() + definition.delay;
    move(with, name, task, task_state::scheduled, reason::upstream_done);
  } else {
    move(with, name, task, task_state::ready, reason::upstream_done);
  }
}

void catch_up(book& with, const task_name& name, task_record& group) {
  group.behind = false;
  const auto* run = with.run(name.job, name.run);
  // Then its many may be gone already.
  if (run == nullptr || run->state != run_state::active) return;
  if (is_being_deleted(with, name.job, name.run)) return;
  if (group.expanded && group.state == task_state::cancelled)
    return cancel_items(with, name, group);
  if (group.expanded) return let_many_go(with, name, group);
  if (is_over(group.state)) return skip_group(with, name, group);
  reconsider(with, name, group);
}

void make_items(book& with, const task_name& name, const std::vector<std::string>& items) {
  if (items.empty() || is_being_deleted(with, name.job, name.run)) return;
  const auto revision = with.run(name.job, name.run)->revision;
  const auto& tasks = with.definition(name.job, revision).job.tasks;
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    if (tasks[i].each_of != name.task) continue;
    const task_name group{name.job, name.run, tasks[i].name};
    auto& many = task_in(with, group);
    if (many.items > 0) continue;
    // Release 0.4.0 could end a group before its source.
    if (many.state == task_state::succeeded) many.expanded = false;
    make_many(with, group, many, items);
    if (is_over(many.state)) skip_group(with, group, many);  // a rerun needs them
  }
}

void make_shards(book& with, const task_name& name, task_record& task) {
  std::vector<std::string> items(with.definition(name, task).shards);
  for (std::size_t i = 0; i < items.size(); ++i)
    items[i] = std::to_string(i);
  make_many(with, name, task, items);
}

std::size_t most_items_of(book& with, const task_name& name, const task_record& task) {
  const auto& run = *with.run(name.job, name.run);
  const auto& job = with.definition(name.job, run.revision).job;
  if (group_of(name)) return 0;
  std::size_t most = most_made, groups = 0;
  for (const auto& one : job.tasks) {
    if (one.each_of != job.tasks[task.definition].name) continue;
    most = std::min<std::size_t>(most, one.most_items);
    ++groups;
  }
  const auto room = most_tasks_of_run - std::min<std::size_t>(most_tasks_of_run, run.tasks);
  return groups == 0 ? 0 : std::min(most, std::min(most_made, room) / groups);
}

std::size_t most_item_bytes_of(book& with, const task_name& name) {
  const auto& tasks = with.definition(name.job, with.run(name.job, name.run)->revision).job.tasks;
  const auto groups = std::count_if(tasks.begin(), tasks.end(),
                                    [&](const auto& one) { return one.each_of == name.task; });
  return most_bytes_made / std::max<std::size_t>(static_cast<std::size_t>(groups), 1);
}

task_record& task_in(book& with, const task_name& name) {
  auto* task = with.task(name);
  if (task == nullptr) refuse_unreadable(with.paths().task(name));
  return *task;
}

void tell_successors(book& with, const task_name& name, task_record& task) {
  const auto& run = *with.run(name.job, name.run);
  const auto& known = with.definition(name.job, run.revision);
  if (const auto group = group_of(name)) {
    auto& many = task_in(with, *group);
    if (!many.expanded) return;  // skipped together with the group
    many.upstream.add(task.state);
    judge_group(with, *group, many);
    return;
  }
  if (!task.expanded) skip_group(with, name, task);
  for (const auto next : known.downstream.at(task.definition)) {
    const task_name successor{name.job, name.run, known.job.tasks[next].name};
    auto& record = task_in(with, successor);
    if (!counts_upstream(record)) continue;
    record.upstream.add(task.state);
    reconsider(with, successor, record);
  }
}

}  // namespace scheduler
