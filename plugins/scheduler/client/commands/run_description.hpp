/// Completes what `describe_run` cuts, and describes a run's tasks in words.
#pragma once

#include <string>

#include "client/tasks.hpp"
#include "core/runs/task_state.hpp"

namespace troupe::cli {

/// Returns the state that a call names, such as `retry_wait`. An unknown one counts as BLOCKED.
scheduler::task_state task_state_named(const std::string& name);

/// Describes a task's state in a few words, with its worker or its last error.
std::string task_status(const tasks::task_facts& task);

// `request` is the call that has returned `run`. These two change nothing once the run has moved to
// the history, or if the caller may not read its tasks.

/// Replaces the errors that the description has cut.
void add_whole_errors(tasks::describe_run_result& run, const tasks::describe_run& request,
                      task_door& door);
/// Adds the tasks of a large run that the description lacks. Returns false if some stay missing.
bool add_undescribed_tasks(tasks::describe_run_result& run, const tasks::describe_run& request,
                           task_door& door);

}  // namespace troupe::cli
