/// Repairs a run: repeats some of its tasks, or resolves a dead one.
///
/// Each function reads all tasks of the run, plans one step for each task of the job's definition,
/// and begins a bulk operation (bulk.hpp) with that plan. Each refuses a run that is partly in the
/// history or has a bulk operation.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

struct rerun_options {
  /// The task or item to repeat with all tasks below it. Empty: the tasks that ended without
  /// success, and those that have run on their outcomes.
  std::string task = {};
  bool latest = false;  ///< The run continues with the job's current definition.
  bool now = false;     ///< The run does not wait its turn.
  std::string user = {};
};

/// Returns the number of repeated tasks, whose earlier attempts do not count. If that is 0, nothing
/// has changed.
std::size_t rerun(book& with, const std::string& job, const std::string& run,
                  const rerun_options& options = {});

/// The same for the unsuccessful tasks, but returns the reason instead of refusing the decision.
std::optional<std::string> try_rerun(book& with, const std::string& job, const std::string& run,
                                     const rerun_options& options);

/// Makes a dead task, with its dead and cancelled items, SUCCEEDED or SKIPPED. The tasks that were
/// skipped because of it are judged by their rules again, and the tasks that have run on those
/// skips are repeated. Of the options, only `now` and `user` apply.
void resolve_dead_task(book& with, const task_name& name, task_state to,
                       const rerun_options& options);

/// Call it before `input` succeeds. Release 0.4.0 could start a task before an input that it needs;
/// this repeats such tasks below `input`. In other runs, it does nothing.
void repeat_premature_tasks(book& with, const task_name& input);

}  // namespace scheduler
