#include "decisions/runs/nested_waits.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "decisions/nodes/active_runs.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/rights.hpp"
#include "decisions/runs/backlog_runs.hpp"

namespace scheduler {
namespace {

std::optional<run_in_line> find_waiting_run(book& with, const run_name& name) {
  const auto* const run = readable_run(with, name.job, name.run);
  if (run != nullptr && run->is_postponed())
    return postponed_run{name.run, run->tenant, run->postponed};
  if (auto waiting = find_in_backlog(with, name.job, name.run)) return *std::move(waiting);
  return std::nullopt;
}

bool may_start_runs(book& with, const nested_wait& wait) try {
  demand_right(with.tree(), with.paths(), wait.caller, right::to_control, {"jobs", wait.run.job});
  return true;
} catch (const troupe::decision_refused&) {
  return false;
}

/// Returns the states of the waiting tasks that belong to the run's job and have a worker.
std::vector<task_state> states_of_waiting_tasks(book& with, const nested_wait& wait) {
  std::vector<task_state> states;
  for (const auto& entry : wait.tasks) {
    const auto name = task_of(entry);
    if (!name || name->job != wait.run.job ||
        with.aside().has_run(with.paths(), name->job, name->run))
      continue;
    const auto* const task = with.task(*name);
    if (task != nullptr && is_held(task->state)) states.push_back(task->state);
  }
  return states;
}

}  // namespace

bool serve_nested_wait(book& with, const nested_wait& wait) {
  const auto& job = wait.run.job;
  if (with.aside().has_job(with.paths(), job) || with.aside().has(with.paths().trigger(job)))
    return false;
  if (with.job(job) == nullptr || with.job(job)->deleted) return true;
  const auto run = find_waiting_run(with, wait.run);
  if (!run || !may_start_runs(with, wait)) return true;
  const auto states = states_of_waiting_tasks(with, wait);
  if (states.empty()) return true;
  // A handler can begin before its report `running` has arrived. A LOST task may return.
  const bool is_running = std::ranges::any_of(states, [](task_state state) {
    return state == task_state::assigned || state == task_state::running;
  });
  return is_running && leave_line_early(with, job, *run);
}

}  // namespace scheduler
