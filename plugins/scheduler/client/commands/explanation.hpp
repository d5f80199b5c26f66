/// The text of `describeRun`, which is also the stored form of the history, as fields.
#pragma once

#include <string>

#include "client/commands/json_output.hpp"
#include "core/znodes/explanation_lines.hpp"

namespace troupe::cli {

using scheduler::explanation;
using scheduler::explanation_line;
using scheduler::parse_explanation;

/// Returns the lines in their original form, with times in ISO 8601.
std::string readable_text(const explanation& lines);

/// Returns `run` and `tasks` for a run, `job` for a job, and `no_runs` for fire times without one.
json_value explanation_fields(const explanation& lines);

}  // namespace troupe::cli
