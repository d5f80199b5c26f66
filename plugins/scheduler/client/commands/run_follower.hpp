/// Shows the progress of a run for `--wait`.
#pragma once

#include <optional>

#include "client/commands/task_verbs.hpp"

namespace troupe::cli {

/// Prints the changes of the run's tasks, and why they wait, until the run has ended or
/// `--max-wait` has passed. Returns the run's last description, or nothing if the run is gone.
std::optional<tasks::describe_run_result> follow_run(const task_wish& wish, task_door& door,
                                                     workplace& at);

}  // namespace troupe::cli
