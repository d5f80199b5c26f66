/// Cancels and repairs (repair.hpp) whole runs, in as many transactions as their size requires.
///
/// Each function does the first batch at once. If tasks remain, the znode `runs/JOB/RUN/~bulk`
/// holds the operation and its cursor, so that any leader can call `continue_bulk`. While that
/// znode exists, the run does not end and does not move to the history.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Cancels the run's unfinished tasks. Replaces a rerun that is in progress, and continues a
/// cancellation that is in progress.
void cancel_run(book& with, const std::string& job, const std::string& run, reason why);

/// Makes a task BLOCKED, and takes its outcome back from its run and its successors. Its earlier
/// attempts do not count. A task that has a worker or is paused becomes BLOCKED when that ends.
/// The run must be in the phase `reset`.
void reset_task(book& with, const task_name& name, task_record& task);

/// Makes an unfinished task without a worker SUCCEEDED or SKIPPED, as an operator has asked.
void end_by_request(book& with, const task_name& name, task_record& task, task_state to);

/// Does the next batch of the run's bulk operation, if it has one. Returns true if more remains.
bool continue_bulk(book& with, const std::string& job, const std::string& run);

/// Refuses the decision if the run has a bulk operation.
void refuse_during_bulk(book& with, const std::string& job, const std::string& run);

/// Makes a finished run active again, in its turn. An active run stays as it is.
void admit_repair(book& with, const std::string& job, const std::string& run, bool now);

}  // namespace scheduler
