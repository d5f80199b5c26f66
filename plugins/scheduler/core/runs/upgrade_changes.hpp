/// Finds the tasks of a stored definition that behave differently since release 0.9.0.
#pragma once

#include <string>

#include "core/runs/job.hpp"

namespace scheduler {

/// Describes each change, with the first task that it may affect. Returns "" if there is none.
std::string upgrade_changes(const job_definition& job);

}  // namespace scheduler
