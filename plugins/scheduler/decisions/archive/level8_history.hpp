/// Writes the history as release 0.8.0 reads it. Only feature level 8 needs this file.
#pragma once

#include <string>

#include "decisions/archive/outcome.hpp"

namespace scheduler {

/// The outcome must have its summary.
std::string level8_history_text(const run_outcome& outcome);

}  // namespace scheduler
