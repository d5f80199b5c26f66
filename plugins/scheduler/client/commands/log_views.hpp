/// Prints the logs of tasks: `tasks logs`, and the end of `tasks run --wait`.
#pragma once

#include <string>

#include "client/commands/task_verbs.hpp"

namespace troupe::cli {

/// Without a run, takes the newest one. Without a task, prints the failed tasks, or else all.
int show_log(const task_wish& options, task_door& door, workplace& at);

/// Prints the last lines of the newest attempt's log to stderr, if it has any.
void print_log_end(const std::string& mount, const task_target& task, task_door& door,
                   workplace& at);

}  // namespace troupe::cli
