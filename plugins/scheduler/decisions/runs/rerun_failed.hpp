/// Repairs all failed runs of a job, as `rerun` (repair.hpp) repairs one.
///
/// A cursor in the tree walks the job's failed runs in the order of their starts. It only moves
/// forward, so a run that fails again is not repaired twice. The job's trigger continues the walk
/// whenever the job is below `max_active`. In a job with a `backlog`, the repairs take turns with
/// the backlog's runs instead (backlog_runs.hpp).
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Begins with the runs that have failed so far, in place of an earlier request, and returns their
/// number. A run that `rerun` would refuse is skipped, with a notice.
std::size_t rerun_failed(book& with, const std::string& job, bool latest, const std::string& user);

bool is_rerunning_failed(book& with, const std::string& job);
/// Whether `continue_rerun_failed` has work to do.
bool can_rerun_failed(book& with, const std::string& job);
/// Repairs as many runs as the job's limit and this decision allow.
void continue_rerun_failed(book& with, const std::string& job);

/// Whether repairs wait for the places of the job's backlog.
bool has_repairs_in_line(book& with, const std::string& job);
/// Gives one such place to the next run. Returns false if this decision has not come to a run.
bool repair_next_in_line(book& with, const std::string& job);

}  // namespace scheduler
