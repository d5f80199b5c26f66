/// The inputs and the result of one task, for callers that cannot decode the scheduler's records.
#pragma once

#include <string>

#include "core/runs/masking_rule.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct task_details {
  task_record record;
  task_definition definition;
  std::string parameters;     ///< Of the run.
  duration worker_grace = 0;  ///< Of the run's revision of the job.
  masking allowed = masking::any;
  bool fanned_out = false;            ///< Also before the task has items.
  std::string key = {}, tenant = {};  ///< Of the run.
  masking allowed_in_stdout = masking::any;
  bool has_dependents = false;
};

/// Refuses if the task does not exist, or if `caller` may not read the znodes that hold the data.
task_details details_of(book& with, const task_name& name, const troupe::identities& caller);

}  // namespace scheduler
