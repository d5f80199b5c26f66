/// How a run is doing, for the program that has started it.
#pragma once

#include <set>
#include <string>

#include "decisions/archive/outcome.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

struct run_status {
  std::string waiting;   ///< Why an active run executes no task.
  std::string progress;  ///< Of the first executing task that has reported any.
  std::string parameters;
};

/// Reads a few znodes beyond those of `outcome`, which has a summary. Leaves out the progress and
/// the parameters unless `caller` may read their znodes.
run_status status_of_run(book& with, const std::string& job, const run_outcome& outcome,
                         const troupe::identities& caller);

/// Returns the pauses, full pools and missing workers that hold back the READY tasks of `outcome`,
/// and sets their `missing_worker`. Examines the first 100 such tasks of the job's definition.
/// For a run in the backlog, returns what stops the job's line.
std::set<std::string> explain_ready_tasks(book& with, const std::string& job, run_outcome& outcome);

}  // namespace scheduler
