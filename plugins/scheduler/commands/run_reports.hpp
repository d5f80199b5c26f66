/// Runs as people read them on a terminal. Pipes and `--json` get other forms, which never change.
#pragma once

#include <string>

#include "commands/json_output.hpp"

namespace troupe::cli {

/// Describes a run with its failures first, or a job with the runs that it dropped.
/// @param fields has the form that `explanation_fields` returns.
std::string explanation_report(const std::string& job, const json_value& fields);

}  // namespace troupe::cli
