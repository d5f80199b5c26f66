/// The inputs and the result of one task, for callers that cannot decode the scheduler's records.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

struct task_details {
  task_record record;
  task_definition definition;
  std::string parameters;     ///< Of the run.
  duration worker_grace = 0;  ///< Of the run's revision of the job.
  bool has_secrets = false;
  bool fanned_out = false;            ///< Also before the task has items.
  std::string key = {}, tenant = {};  ///< Of the run.
  bool has_dependents = false;
};

/// Refuses if the task does not exist, or if `caller` may not read the znodes that hold the data.
task_details details_of(book& with, const task_name& name, const troupe::identities& caller);

/// Returns the error for a result that a worker has cut or masked, or "" for a whole one.
std::string incomplete_result_text(const task_name& name, const task_record& task);

/// From level 9, refuses with `incomplete_result` if a worker has cut or masked the result.
void require_whole_result(book& with, const task_name& name, const task_record& task);

}  // namespace scheduler
