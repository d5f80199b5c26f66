/// Describes the difference between two definitions of a job, for the server's log.
#pragma once

#include <string>

#include "core/runs/job.hpp"

namespace scheduler {

/// Returns a text of bounded size, such as "max_active: 5 -> 9; task a: command changed". It has no
/// value that may hold a secret or a user's data.
std::string describe_changes(const job_definition& before, const job_definition& after);

}  // namespace scheduler
