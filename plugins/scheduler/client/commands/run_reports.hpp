/// Runs as people read them on a terminal. Pipes and `--json` get other forms, which never change.
#pragma once

#include <cstdint>
#include <string>

#include "client/commands/json_output.hpp"

namespace troupe::cli {

/// Describes a run with its failures first, or a job with the runs that it dropped.
/// @param fields has the form that `explanation_fields` returns.
std::string explanation_report(const std::string& job, const json_value& fields);

/// Formats a time to the second. Returns an empty text for zero.
std::string report_time(std::int64_t ms);
/// Returns a dash unless both times have passed.
std::string report_duration(std::int64_t from_ms, std::int64_t until_ms);

}  // namespace troupe::cli
