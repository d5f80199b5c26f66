/// Handles the events of the tasks' layer, and ends a run with its last task.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Ends an active run if all its tasks have ended and it has no bulk operation.
void end_run_if_over(book& with, const std::string& job, const std::string& name);

/// Handles the blocked and ended tasks in `book::events`. Their successors become READY, SCHEDULED
/// or SKIPPED in the same transaction. A run that ends becomes an event for the sources.
void settle(book& with);

}  // namespace scheduler
