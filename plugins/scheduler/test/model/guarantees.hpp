/// The manual's guarantees, checked on the observed history alone. They find a flaw that the
/// scheduler and the model share.
#pragma once

#include "stored_state.hpp"

namespace scheduler_model {

inline void check_one_run_executes(const stored_runs& runs) {
  std::string executing;
  for (const auto& [name, run] : runs) {
    if (run.state != run_state::active || run.may_overlap) continue;
    const bool executes = std::ranges::any_of(run.parts, [](const auto& part) {
      return is_held(part.second.state) || part.second.state == task_state::ready;
    });
    if (!executes) continue;
    MODEL_EXPECT(executing.empty(), "two runs execute at once: " + executing + " and " + name);
    executing = name;
  }
}

/// Returns the task, followed by its items.
inline std::vector<const stored_task*> with_items(const stored_run& run, const std::string& name) {
  std::vector parts{&run.parts.at(name)};
  for (std::uint32_t i = 0; i < parts.front()->items; ++i)
    parts.push_back(&run.parts.at(name + "~" + std::to_string(i)));
  return parts;
}

inline bool is_marked(const task_record& task) {
  return task.why == reason::marked_success || task.why == reason::skip_requested;
}

/// Whether an attempt that began at this zxid had the final outcomes that the task's rule needs.
inline bool had_inputs(const stored_run& run, const task_definition& task, std::uint64_t began_at) {
  const auto was_final = [&](const std::string& input) {
    const auto& record = run.parts.at(input);
    return is_marked(record) || (record.state == task_state::skipped && !record.expanded) ||
           std::ranges::all_of(with_items(run, input),
                               [&](const auto* part) { return part->ended_at < began_at; });
  };
  const auto had_succeeded = [&](const std::string& input) {
    return was_final(input) && run.parts.at(input).state == task_state::succeeded;
  };
  if (!task.each_of.empty() && !had_succeeded(task.each_of)) return false;
  if (task.rule == dependency_rule::one_success && !task.upstream.empty())
    return std::ranges::any_of(task.upstream, had_succeeded);
  return task.rule == dependency_rule::all_success
             ? std::ranges::all_of(task.upstream, had_succeeded)
             : std::ranges::all_of(task.upstream, was_final);
}

inline void check_every_item_ran(const stored_run& run, const task_definition& task) {
  const auto &group = run.parts.at(task.name), &source = run.parts.at(task.each_of);
  if (group.state != task_state::succeeded || source.why != reason::completed) return;
  std::vector<std::string> done;
  for (const auto* part : with_items(run, task.name))
    if (part != &group && part->state == task_state::succeeded) done.push_back(part->item);
  MODEL_EXPECT(done == source.listed, "a group succeeded without its source's items: " + task.name);
}

inline void check_succeeded_run(const job_definition& job, const stored_run& run) {
  for (const auto& task : job.tasks) {
    if (is_marked(run.parts.at(task.name))) continue;
    if (!task.each_of.empty()) check_every_item_ran(run, task);
    for (const auto* part : with_items(run, task.name)) {
      MODEL_EXPECT(part->why != reason::completed || had_inputs(run, task, part->began_at),
                   "a run succeeded with a task that began before its inputs: " + task.name);
    }
  }
}

}  // namespace scheduler_model
