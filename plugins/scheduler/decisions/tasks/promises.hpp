/// Runs and tasks that take longer than promised: told once, as soon as they do.
#pragma once

#include <string>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// Sees to it that a run which is not over when its job promises it is told of. Does nothing
/// without a promise, or if it was told.
void arm_promise(book& with, const std::string& job, const std::string& run, run_record& record);

/// A run's timer has come up, or the run is over: tells of it if it is late by now, and disarms.
void check_promise(book& with, const std::string& job, const std::string& run, run_record& record);

/// The same for a task, whose promise shares the timer of its timeouts.
void check_promise(book& with, const task_name& name, task_record& task);

/// Whether a run that has been in line since the date `since` is overdue. Such a run has no timer.
bool is_overdue_in_line(book& with, const std::string& job, instant since);

}  // namespace scheduler
