/// Finds the keys of a valid job whose values do not take effect.
#pragma once

#include <string>
#include <vector>

#include "core/runs/job.hpp"

namespace troupe::cli {

/// Each warning names a key, and says what happens instead.
std::vector<std::string> ineffective_key_warnings(const scheduler::job_definition& job);

}  // namespace troupe::cli
