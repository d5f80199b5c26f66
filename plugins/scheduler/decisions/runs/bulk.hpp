/// Cancels and reruns whole runs, in as many transactions as their size requires.
///
/// Each function does the first batch at once. If tasks remain, the znode `runs/JOB/RUN/~bulk`
/// holds the operation and its cursor, so that any leader can call `continue_bulk`. While that
/// znode exists, the run does not end and does not move to the history.
#pragma once

#include <cstddef>
#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Cancels the run's unfinished tasks. Replaces a rerun that is in progress, and continues a
/// cancellation that is in progress.
void cancel_run(book& with, const std::string& job, const std::string& run, reason why);

/// Repeats the tasks that ended without success; their earlier attempts do not count. Returns the
/// number of these tasks. Refuses a run that is partly in the history or has a bulk operation.
std::size_t rerun(book& with, const std::string& job, const std::string& run);

/// Does the next batch of the run's bulk operation, if it has one. Returns true if more remains.
bool continue_bulk(book& with, const std::string& job, const std::string& run);

/// Refuses the decision if the run has a bulk operation.
void refuse_during_bulk(book& with, const std::string& job, const std::string& run);

/// Returns true while the run's blocked tasks must keep their state, because a bulk operation has
/// changed only some of the tasks that they depend on.
bool is_frozen(book& with, const std::string& job, const std::string& run);

/// Returns true while the run is being cancelled or deleted. Its tasks are not assigned then.
bool is_stopping(book& with, const std::string& job, const std::string& run);

}  // namespace scheduler
