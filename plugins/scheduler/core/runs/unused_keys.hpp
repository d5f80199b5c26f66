/// Finds the keys of a definition that would not take effect as they are written.
#pragma once

#include <string>

#include "core/runs/job.hpp"

namespace scheduler {

/// Raises a `max_backoff` that has its default value to a larger `backoff`.
void raise_default_max_backoff(retry_rules& retry);

/// Returns an error about the first such key, or "". A key that has its default value counts as
/// omitted. Stored definitions may have such keys, so only new ones are checked.
std::string problem_of_unused_keys(const job_definition& job);

}  // namespace scheduler
