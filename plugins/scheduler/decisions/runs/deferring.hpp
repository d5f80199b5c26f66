/// Finds the runs that only wait for RetryLater, and so do not count against `max_active`.
#pragma once

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Call it after a task has changed in a run that has, or has just had, a deferred task.
void review_deferral(book& with, const run_name& name);

}  // namespace scheduler
